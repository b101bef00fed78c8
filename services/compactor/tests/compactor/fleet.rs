//! Tests the compaction of one large tenant.

use std::sync::Arc;
use std::time::Duration;

use flamestore_compactor::CompactorConfig;
use flamestore_model::ProfileId;

use crate::same::live;
use crate::support::{EventCounts, START_NANOS, World, compactor, runtime};

const HOURS: u64 = 4;

/// A tenant with three flushed blocks in each hour. In each, `svc-0` has four stacks, and two other services have one.
async fn filled(tune: fn(&mut CompactorConfig)) -> World {
    let mut world = World::tuned(5, Arc::default(), tune).await;
    for block in 0..3 * HOURS {
        for (n, (service, stack)) in (0u64..).zip([(0, 0), (0, 1), (0, 2), (0, 3), (1, 0), (2, 0)]) {
            let time = START_NANOS + ((block / 3 * 3600 + block % 3 * 60 + n) * 1_000_000_000) as i64;
            world
                .push_one(0, service, 0, stack, time, ProfileId::v7(0, u128::from(block * 10 + n + 1) << 64), 10)
                .await;
        }
        world.engine().flush().await.unwrap();
    }
    world.clock.advance(Duration::from_secs(12 * 3600));
    world
}

/// The services of each live block, sorted.
async fn services(world: &World) -> Vec<String> {
    let blocks = live(world, 0).await;
    let mut found: Vec<String> =
        blocks.iter().map(|meta| Vec::from_iter(meta.datasets.iter().map(|d| &*d.service_name)).join(" ")).collect();
    found.sort();
    found
}

#[test]
fn a_large_service_does_not_keep_the_others_from_being_compacted() {
    runtime().block_on(async {
        // A block has 14 nodes of `svc-0` and 6 of each other service.
        let mut world = filled(|config| {
            config.plan.limits.max_service_nodes = 27;
            config.plan.ranges = vec![Duration::from_secs(3600), Duration::from_secs(24 * 3600)];
        })
        .await;
        let before = world.answers().await;
        world.compactor().compact_all().await.unwrap();
        let expected = [vec!["svc-0"; 12], vec!["svc-1 svc-2"; HOURS as usize]].concat();
        assert_eq!(services(&world).await, expected);
        assert_eq!(world.answers().await, before);

        // Without an index, the blocks themselves say which of them count.
        world.damage_index(0, usize::MAX).await;
        world.crash().await;
        assert_eq!(services(&world).await, expected);
        assert_eq!(world.answers().await, before);
    });
}

#[test]
fn two_compactors_share_the_jobs_of_one_tenant() {
    runtime().block_on(async {
        let world = filled(|config| {
            config.concurrency = 1;
            config.plan.ranges.truncate(1);
        })
        .await;
        let (before, events) = (world.answers().await, Arc::<EventCounts>::default());
        let engine = world.process.as_ref().unwrap().0.clone();
        let other = compactor(&world.dir, &world.bucket, &world.clock, &events, &world.setup, engine, Some("other"));
        // Both run in one task, so each takes a lease while the other waits for its first merge.
        futures::try_join!(world.compactor().compact_all(), other.compact_all()).unwrap();
        let jobs = [&world.events, &events].map(|events| events.compactor().group_compaction_runs_started_total.get());
        assert!(jobs[0] > 0 && jobs[1] > 0 && jobs[0] + jobs[1] == HOURS, "{jobs:?}");
        assert_eq!(world.answers().await, before);
    });
}
