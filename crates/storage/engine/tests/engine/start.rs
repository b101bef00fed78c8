//! Measures the start with many tenants and a remote bucket.

use std::sync::Arc;
use std::time::Duration;

use flamestore_clock::{Clock, SystemClock};
use flamestore_objstore_testing::{Faulty, Verdict};
use futures::FutureExt;

use crate::support::{Disk, Model, Spec, runtime, shared_fail_points};

const TENANTS: u8 = 250;
const ROUND_TRIP: Duration = Duration::from_millis(50);

/// The duration is proportional to the number of tenants.
#[test]
#[ignore = "a benchmark: cargo test -p flamestore-engine --test engine many_tenants -- --ignored --nocapture"]
fn a_start_with_many_tenants() {
    let _shared = shared_fail_points();
    runtime().block_on(async {
        let mut disk = Disk::in_memory();
        let mut model = Model::default();
        let engine = disk.start().await;
        for tenant in 0..TENANTS {
            model.push(&engine, Spec { tenant, ..Spec::simple(1) }).await.unwrap();
        }
        engine.flush().await.unwrap();
        drop(engine);
        disk.bucket = disk.bucket.clone().through(|store| {
            let delay = |_| tokio::time::sleep(ROUND_TRIP).boxed();
            Arc::new(Faulty::by_rule(store, |_, _| Verdict::Pass).delayed(delay))
        });
        let clock = SystemClock::default();
        let engine = disk.start().await;
        let took = Duration::from_nanos(clock.monotonic_nanos());
        assert_eq!(engine.stats().tenants, usize::from(TENANTS));
        println!("{TENANTS} tenants, {ROUND_TRIP:?} for each call: {took:?}");
    });
}
