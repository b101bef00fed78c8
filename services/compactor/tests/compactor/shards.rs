//! Tests of blocks that are split by service, and of the brief index that lists them.

use std::sync::Arc;
use std::sync::atomic::Ordering::SeqCst;
use std::time::Duration;

use flamestore_block::Meta;
use flamestore_clock::{Clock, Rng};
use flamestore_compactor::CompactorConfig;
use flamestore_index::Snapshot;
use flamestore_model::ProfileId;
use futures::TryStreamExt;

use crate::same::live;
use crate::support::{START_NANOS, World, runtime, tenant_of};

const SERVICES: u64 = 12;
const MAX_BYTES: u64 = 80_000;

fn split(config: &mut CompactorConfig) {
    config.plan.limits.max_bytes = MAX_BYTES;
}

/// Pushes eight hours with two flushes each.
async fn filled(tune: fn(&mut CompactorConfig), compacts_each_hour: bool) -> World {
    let mut world = World::tuned(1, Arc::default(), tune).await;
    for half in 0..16 {
        world.clock.advance(Duration::from_secs(1800));
        for (service, minute) in (0..SERVICES).flat_map(|service| [(service, 2), (service, 29)]) {
            let time = world.clock.now_nanos() - minute * 60_000_000_000;
            let id = ProfileId::v7(0, world.rng.next_u128());
            world.push_one(0, service, 0, half % 4, time, id, 400).await;
        }
        world.engine().flush().await.unwrap();
        if compacts_each_hour {
            world.compactor().clean_all().await.unwrap();
            world.compactor().compact_all().await.unwrap();
        }
    }
    world.clock.advance(Duration::from_secs(600));
    world
}

async fn index(world: &World) -> Snapshot {
    world.compactor().admin.index(&tenant_of(0)).latest().await.unwrap().snapshot.unwrap()
}

async fn detailed(world: &World) -> Vec<Meta> {
    world.compactor().admin.with_details(&tenant_of(0), &live(world, 0).await).await.unwrap()
}

fn assert_split(blocks: &[Meta]) {
    let sizes: Vec<_> = blocks.iter().map(|block| (block.level, block.stats.bytes, block.datasets.len())).collect();
    assert!(blocks.len() > 2 && sizes.iter().all(|size| size.0 == 3 && size.1 < 2 * MAX_BYTES), "{sizes:?}");
    assert_eq!(sizes.iter().map(|size| size.2 as u64).sum::<u64>(), SERVICES, "one block for each service: {sizes:?}");
}

#[test]
fn a_large_tenant_gets_blocks_by_service_and_a_deletion_rewrites_one() {
    runtime().block_on(async {
        let mut world = filled(split, true).await;
        world.compactor().compact_all().await.unwrap();
        assert_split(&detailed(&world).await);
        assert!(index(&world).await.is_brief());
        world.crash().await;
        world.check("after a start with a brief index").await;

        let (before, from_ms) = (live(&world, 0).await, START_NANOS / 1_000_000);
        let (admin, selector) = (world.compactor().admin.clone(), "{service_name=~\"svc-7\"}");
        let receipt = admin.delete(&tenant_of(0), selector, from_ms, from_ms + 120_000).await.unwrap();
        assert_eq!((receipt.profiles, receipt.blocks_to_rewrite), (Some(1), 1));
        drop(admin);
        world.pushed.retain(|pushed| pushed.service != 7 || pushed.time > START_NANOS + 120_000_000_000);

        // The replaced blocks are still in the bucket, and the new index must choose among them.
        world.damage_index(0, usize::MAX).await;
        world.crash().await;
        world.check("without an index").await;
        world.compactor().compact_all().await.unwrap();
        let after = live(&world, 0).await;
        let kept = after.iter().filter(|block| before.iter().any(|old| old.ulid == block.ulid)).count();
        assert_eq!(kept, before.len() - 1);
        world.check("after the rewrite").await;
    });
}

#[test]
fn a_large_block_of_an_earlier_version_is_split_across_crashes() {
    runtime().block_on(async {
        let mut world = filled(|_| {}, false).await;
        world.compactor().compact_all().await.unwrap();
        assert_eq!(live(&world, 0).await.len(), 1);
        let before = world.answers().await;
        assert!(live(&world, 0).await[0].stats.bytes > 60_000);
        world.setup.tune = |config| config.plan.limits.max_bytes = 30_000;
        let mut uploaded = Vec::new();
        for calls in (40..).step_by(8).take(20) {
            world.crash().await;
            world.calls_left.store(calls, SeqCst);
            drop(world.compactor().compact_all().await);
            world.calls_left.store(-1, SeqCst);
            uploaded = world.compactor().admin.index(&tenant_of(0)).view(4).await.unwrap().orphans;
            if uploaded.len() > 1 {
                break;
            }
        }
        world.crash().await;
        assert_eq!(world.answered(0, "during the split").await.0.len(), world.pushed.len());
        let earlier_calls = world.injector.trace().len();
        world.compactor().compact_all().await.unwrap();
        let (calls, blocks) = (world.injector.trace()[earlier_calls..].join("\n"), live(&world, 0).await);
        assert!(uploaded.len() > 1 && uploaded.iter().all(|block| blocks.contains(block)));
        assert!(uploaded.iter().all(|block| !calls.contains(&block.ulid.to_string())), "they are not written again");
        assert_eq!(world.answers().await, before);
        assert_split(&detailed(&world).await);
    });
}

#[test]
fn one_huge_service_is_split_by_time() {
    runtime().block_on(async {
        let mut world = World::new(1, Arc::default()).await;
        world.clock.advance(Duration::from_secs(9 * 3600));
        for minute in 0..400 {
            let (time, id) = (START_NANOS + minute * 60_000_000_000, ProfileId::v7(0, world.rng.next_u128()));
            world.push_one(0, 0, 0, minute as u64, time, id, 400).await;
            if minute % 200 == 199 {
                world.engine().flush().await.unwrap();
            }
        }
        world.compactor().compact_all().await.unwrap();
        let (whole, before) = (live(&world, 0).await, world.answers().await);
        assert!(matches!(&whole[..], [only] if only.stats.bytes > 2 * MAX_BYTES), "{:?}", whole[0].stats);
        world.setup.tune = split;
        world.crash().await;
        world.compactor().compact_all().await.unwrap();
        let blocks = live(&world, 0).await;
        assert!(blocks.len() > 2 && blocks.iter().all(|block| block.stats.bytes <= 2 * MAX_BYTES));
        assert_eq!(world.answers().await, before);
    });
}

#[test]
fn a_brief_block_without_its_meta_makes_answers_partial() {
    runtime().block_on(async {
        let mut world = filled(split, true).await;
        world.crash().await;
        let folder = format!("{}/blocks/{}", tenant_of(0), live(&world, 0).await[0].ulid);
        let objects: Vec<_> = world.bucket.list(&folder).try_collect().await.unwrap();
        world.bucket.delete(&objects.iter().find(|it| it.key.ends_with("meta.json")).unwrap().key).await.unwrap();
        let (found, is_complete) = world.answered(0, "without a meta").await;
        assert!(!is_complete && !found.is_empty() && found.len() < world.pushed.len());
    });
}
