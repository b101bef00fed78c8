//! Tests that the memory of a read follows the profiles that it selects, and not those of their block.

use flamestore_contract::{Ingester, Reader};
use flamestore_memory::Budget;
use flamestore_model::{ProfileId, TimeRange};

use crate::support::{Disk, Spec, everything, query, runtime, shared_fail_points, tenant};

const PROFILES: i64 = 8000;

#[test]
fn a_block_whose_profiles_exceed_the_memory_is_read_in_parts() {
    let _shared = shared_fail_points();
    runtime().block_on(async {
        let disk = Disk { read_memory: Budget::new("process", 1 << 20), ..Disk::in_memory() };
        let spec = |second: i64| Spec { pod: (second % 4) as u8, second, ..Spec::simple(1) };
        let engine = disk.reading_with(|config| config.max_query_memory_bytes = 512 << 10);
        engine.start().await.unwrap();
        let profile = |second: i64| spec(second).pushed(ProfileId::v7(0, (second as u128) << 50));
        for first in (0..PROFILES).step_by(100) {
            let pushed = engine.push(&tenant(0), (first..first + 100).map(profile).collect()).await;
            assert!(pushed.iter().all(Result::is_ok), "{pushed:?}");
        }
        engine.flush().await.unwrap();

        let minute = TimeRange { from_nanos: spec(100).time_nanos(), to_nanos: spec(159).time_nanos() };
        for (range, count) in [(minute, 60), (everything(), PROFILES as usize)] {
            let answer = engine.points(&tenant(0), &query(Some(0), 0, range)).await.unwrap();
            assert_eq!(answer.value.iter().map(|series| series.points.len()).sum::<usize>(), count);
        }
    });
}
