//! Tests that rounds skip idle tenants.

use std::sync::Arc;
use std::time::Duration;

use flamestore_clock::Clock;
use flamestore_compactor::Compactor;
use flamestore_model::ProfileId;
use flamestore_objstore::BucketOperation;
use flamestore_objstore_testing::{Faulty, Verdict};
use parking_lot::Mutex;

use crate::same::filled;
use crate::support::{START_NANOS, World, compactor, runtime};

/// Returns a compactor that has nothing to do, and the list of its requests to the bucket.
async fn resting(world: &World) -> (Compactor, Arc<Mutex<Vec<String>>>) {
    for _ in 0..3 {
        world.compactor().compact_all().await.unwrap();
        world.compactor().clean_all().await.unwrap();
        world.clock.advance(Duration::from_secs(3 * 3600));
    }
    let asked = Arc::new(Mutex::new(Vec::new()));
    let rule = {
        let asked = asked.clone();
        move |op: BucketOperation, path: &_| {
            asked.lock().push(format!("{} {path}", op.as_str()));
            Verdict::Pass
        }
    };
    let bucket = world.bucket.clone().through(|store| Arc::new(Faulty::by_rule(store, rule)));
    let engine = world.process.as_ref().unwrap().0.clone();
    let compactor = compactor(&world.dir, &bucket, &world.clock, &world.events, &world.setup, engine, None);
    compactor.clean_changed(false).await.unwrap();
    assert!(asked.lock().len() > 10, "the first cleanup checks all tenants");
    asked.lock().clear();
    (compactor, asked)
}

#[test]
fn tenants_in_which_nothing_happens_cost_nothing_but_a_look_now_and_then() {
    runtime().block_on(async {
        let mut world = filled(|_| {}).await;
        let (compactor, asked) = resting(&world).await;
        let asked = || std::mem::take(&mut *asked.lock());
        compactor.clean_changed(false).await.unwrap();
        compactor.compact_changed().await.unwrap();
        assert_eq!(asked(), ["list ", "list "], "each round only lists the tenants");
        compactor.clean_changed(true).await.unwrap();
        assert_eq!(asked().len(), 1 + 2 * 2, "a check lists the index and the blocks of each tenant");

        let now = world.clock.now_nanos();
        world.push_one(1, 0, 0, 0, now, ProfileId::v7(0, 901 << 64), 77).await;
        world.engine().flush().await.unwrap();
        asked();
        compactor.clean_changed(false).await.unwrap();
        let asked = asked();
        assert!(asked.iter().any(|path| path.contains("tenant-1/")), "{asked:?}");
        assert!(asked.iter().all(|path| !path.contains("tenant-0")), "{asked:?}");
    });
}

#[test]
fn what_others_change_is_found_by_the_next_check() {
    runtime().block_on(async {
        let world = filled(|_| {}).await;
        let (compactor, _) = resting(&world).await;
        let mut other = World::beside(&world).await;
        other.push_one(0, 1, 1, 1, START_NANOS, ProfileId::v7(0, 902 << 64), 77).await;
        other.engine().flush().await.unwrap();
        compactor.clean_changed(true).await.unwrap();
        assert_eq!(world.answers().await, other.answers().await);
    });
}
