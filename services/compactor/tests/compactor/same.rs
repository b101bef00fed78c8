//! Repeated and concurrent compactions, and duplicate profiles.

use std::sync::Arc;
use std::sync::atomic::AtomicU64;
use std::sync::atomic::Ordering::SeqCst;
use std::time::Duration;

use flamestore_block::{Block, BlockCache, Meta};
use flamestore_clock::Clock;
use flamestore_index::Index;
use flamestore_index::LocalStore;
use flamestore_model::ProfileId;
use flamestore_objstore::BucketOperation;
use flamestore_objstore_testing::{Faulty, Verdict};
use flamestore_remote::CompactorHandler;
use futures::{FutureExt, TryStreamExt};

use crate::support::{START_NANOS, World, compactor, runtime, tenant_of};

/// A store with six flushed blocks per tenant, all in one past hour.
pub(crate) async fn filled(tune: fn(&mut flamestore_compactor::CompactorConfig)) -> World {
    let mut world = World::tuned(5, Arc::default(), tune).await;
    for i in 0..6 {
        for j in 0..6 {
            let id = ProfileId::v7(0, (i * 10 + j + 1) << 64);
            let time = START_NANOS + (i as i64 * 60 + j as i64) * 1_000_000_000;
            let n = j as u64;
            world.push_one((j % 2) as u8, n % 3, n % 2, (i as u64 + n) % 4, time, id, 100 + n as i64).await;
        }
        world.engine().flush().await.unwrap();
    }
    world.clock.advance(Duration::from_secs(3 * 3600));
    world
}

pub(crate) async fn live(world: &World, tenant: u8) -> Vec<Meta> {
    Index::new(world.bucket.clone(), tenant_of(tenant), world.clock.clone()).view(4).await.unwrap().live
}

#[test]
fn compaction_is_deterministic() {
    runtime().block_on(async {
        let a = filled(|_| {}).await;
        let b = filled(|_| {}).await;
        // Block ids depend on the name of the store, so the second store gets a copy of the blocks of the first.
        for key in a.bucket.list("").map_ok(|o| o.key).try_collect::<Vec<_>>().await.unwrap() {
            b.bucket.put(&key, a.bucket.get(&key).await.unwrap()).await.unwrap();
        }
        for t in 0..2 {
            let mine = live(&a, t).await;
            let theirs = live(&b, t).await;
            for meta in theirs.iter().filter(|m| !mine.iter().any(|n| n.ulid == m.ulid)) {
                let folder = format!("tenant-{t}/blocks/{}", meta.ulid);
                for key in b.bucket.list(&folder).map_ok(|o| o.key).try_collect::<Vec<_>>().await.unwrap() {
                    b.bucket.delete(&key).await.unwrap();
                }
            }
        }
        a.compactor().compact_all().await.unwrap();
        b.compactor().compact_all().await.unwrap();
        for t in 0..2 {
            let one = live(&a, t).await;
            let other = live(&b, t).await;
            assert_eq!(one.len(), 1);
            assert_eq!(one, other, "the files\' checksums are part of it");
            assert_eq!((one[0].sources.len(), one[0].origins.len()), (6, 6));
            assert!(one[0].files.iter().any(|f| f.path.starts_with("rollup_")));
            let mut damages = Vec::new();
            let cache = BlockCache::new(1 << 20);
            let block = Block::open(a.bucket.clone(), tenant_of(t), one[0].clone().into(), cache).unwrap();
            block.verify(&mut damages, &|_| {}).await.unwrap();
            assert_eq!(damages, [], "the compacted block is consistent");
        }
    });
}

#[test]
fn concurrent_compactors_do_not_duplicate_profiles() {
    runtime().block_on(async {
        let mut world = filled(|_| {}).await;
        let before = world.answers().await;
        let engine = world.process.as_ref().unwrap().0.clone();
        let dir = &world.dir;
        let name = Some("elsewhere");
        let second = compactor(dir, &world.bucket, &world.clock, &world.events, &world.setup, engine, name);
        // Either compactor may fail with a conflict.
        let _ = futures::join!(world.compactor().compact_all(), second.compact_all());
        assert_eq!(world.answers().await, before);
        drop(second);
        world.crash().await;
        assert_eq!(world.answers().await, before);
        for t in 0..2 {
            assert_eq!(live(&world, t).await.len(), 1);
        }
    });
}

#[test]
fn profiles_with_the_same_id_are_merged() {
    runtime().block_on(async {
        let mut world = World::new(1, Arc::default()).await;
        let id = ProfileId::v7(0, 77 << 64);
        for _ in 0..2 {
            world.push_one(0, 1, 1, 1, world.clock.now_nanos() - 5_000_000_000, id, 40).await;
            world.engine().flush().await.unwrap();
        }
        world.push_one(0, 1, 1, 1, world.clock.now_nanos() - 5_000_000_000, ProfileId::v7(0, 78 << 64), 40).await;
        world.engine().flush().await.unwrap();
        world.clock.advance(Duration::from_secs(3 * 3600));
        world.compactor().compact_all().await.unwrap();
        let live = live(&world, 0).await;
        assert_eq!(
            (live.len(), live[0].stats.profiles),
            (1, 2),
            "profiles with equal content but different ids are not merged"
        );
    });
}

/// Stores a profile in a block of its own, even if the store had it before.
async fn flush_copy(world: &mut World, id: ProfileId, minutes: i64) {
    world.push_one(0, 1, 1, 1, START_NANOS + minutes * 60_000_000_000, id, 40).await;
    world.engine().flush().await.unwrap();
    // After a restart without the saved ids, the store does not recognise the retry.
    for file in world.bucket.list("recovery@flamestore").try_collect::<Vec<_>>().await.unwrap() {
        world.bucket.delete(&file.key).await.unwrap();
    }
    world.crash().await;
}

#[test]
fn a_request_to_merge_copies_does_not_wait_for_the_end_of_a_round() {
    runtime().block_on(async {
        let mut world = World::new(1, Arc::default()).await;
        let id = ProfileId::of_content(7, 77);
        // No planned merge has blocks of two days.
        for minutes in [-1, 1] {
            flush_copy(&mut world, id, minutes).await;
        }
        let profiles = async || live(&world, 0).await.iter().map(|meta| meta.stats.profiles).sum::<u64>();
        let compactor = world.compactor();
        compactor.compact_all().await.unwrap();
        assert_eq!(profiles().await, 2);
        assert!(compactor.deduplicate(&[id]).now_or_never().is_none(), "the request waits");
        compactor.compact_all().await.unwrap();
        assert_eq!(profiles().await, 1);
    });
}

#[test]
fn copies_of_a_retry_are_merged_on_request_whatever_their_times_days_and_sizes() {
    runtime().block_on(async {
        let mut world = World::new(1, Arc::default()).await;
        world.setup.tune = |config| config.plan.limits.max_service_profiles = 1;
        let id = ProfileId::of_content(7, 77);
        // The third copy has come too late to be a retry. The fourth block has no copy.
        for (id, minutes) in [(id, -1), (id, 1), (id, 32), (ProfileId::of_content(7, 78), 1)] {
            flush_copy(&mut world, id, minutes).await;
        }
        for _ in 0..2 {
            world.compactor().merge_duplicates(vec![id]).await.unwrap();
        }
        let mut blocks: Vec<_> = live(&world, 0).await.iter().map(|meta| (meta.level, meta.stats.profiles)).collect();
        blocks.sort_unstable();
        assert_eq!((blocks, world.events.compactor().compactor_compactions_total.get()), (vec![(0, 1), (1, 2)], 1));
    });
}

#[test]
fn a_block_compacted_before_its_flush_is_confirmed_is_not_duplicated() {
    runtime().block_on(async {
        let mut compacted = 0;
        for calls in 1..60 {
            let mut world = World::new(3, Arc::default()).await;
            for minute in 0..2 {
                let id = ProfileId::v7(0, (minute + 1) << 64);
                let time = START_NANOS + minute as i64 * 60_000_000_000;
                world.push_one(0, 1, 1, 1, time, id, 40).await;
                // The response of the last call of the second flush is lost.
                world.calls_left.store(if minute == 1 { calls } else { -1 }, SeqCst);
                let _ = world.engine().flush().await;
                world.calls_left.store(-1, SeqCst);
            }
            world.clock.advance(Duration::from_secs(3 * 3600));
            world.compactor().compact_all().await.unwrap();
            compacted += u64::from(live(&world, 0).await[0].sources.len() == 2);
            world.check(&format!("{calls} calls: compacted")).await;
            world.engine().flush().await.unwrap();
            world.check(&format!("{calls} calls: flushed")).await;
        }
        assert!(compacted > 5, "{compacted}");
    });
}

#[test]
fn a_store_learns_of_an_unconfirmed_compaction_before_its_sources_are_deleted() {
    runtime().block_on(async {
        const MANY: i64 = 1 << 40;
        let world = filled(|_| {}).await;
        world.calls_left.store(MANY, SeqCst);
        world.compactor().compact_all().await.unwrap();
        let all = MANY - world.calls_left.load(SeqCst);
        // Starts with the last call. One of the calls is the commit of a compaction, which succeeds but whose response
        // is lost.
        let mut lost_responses = 0;
        for calls in (1..=all).rev().take(40) {
            let world = filled(|_| {}).await;
            world.calls_left.store(calls, SeqCst);
            let _ = world.compactor().compact_all().await;
            world.calls_left.store(-1, SeqCst);
            let listed = live(&world, 1).await;
            let read = world.engine().block_ids(&tenant_of(1));
            if listed.iter().map(|b| b.ulid).eq(read) {
                continue;
            }
            lost_responses += 1;
            for hour in 0..3 {
                world.compactor().compact_all().await.unwrap();
                world.compactor().clean_all().await.unwrap();
                world.check(&format!("{calls} calls, {hour} hours later")).await;
                world.clock.advance(Duration::from_secs(3600));
            }
            break;
        }
        assert_eq!(lost_responses, 1, "{all} calls");
    });
}

#[test]
fn a_cleanup_passes_changes_of_other_processes_to_the_store() {
    runtime().block_on(async {
        let world = filled(|_| {}).await;
        let mut other = World::beside(&world).await;
        other.push_one(0, 1, 1, 1, START_NANOS, ProfileId::v7(0, 901 << 64), 77).await;
        other.engine().flush().await.unwrap();
        other.compactor().compact_all().await.unwrap();
        for _ in 0..3 {
            world.clock.advance(Duration::from_secs(3600));
            other.compactor().clean_all().await.unwrap();
            world.compactor().clean_all().await.unwrap();
            assert_eq!(world.answers().await, other.answers().await);
        }
        let count = |tenant| live(&world, tenant);
        assert_eq!((count(0).await.len(), count(1).await.len()), (1, 1));
    });
}

#[test]
fn an_idle_tenant_costs_few_requests() {
    assert_requests_of_idle_tenants(|config| config.manifests = Some(Default::default()), (4, 4), (3, 2));
}

#[test]
fn with_manifests_a_plan_reads_them_and_lists_no_blocks() {
    assert_requests_of_idle_tenants(|_| {}, (5, 6), (2, 4));
}

/// Takes the listings and the other requests for each tenant.
fn assert_requests_of_idle_tenants(
    tune: fn(&mut flamestore_compactor::CompactorConfig),
    cleanup: (u64, u64),
    plan: (u64, u64),
) {
    runtime().block_on(async {
        let world = filled(tune).await;
        world.compactor().compact_all().await.unwrap();
        for _ in 0..3 {
            world.compactor().clean_all().await.unwrap();
            world.clock.advance(Duration::from_secs(3 * 3600));
        }
        let lists = Arc::new(AtomicU64::new(0));
        let others = Arc::new(AtomicU64::new(0));
        let counts = [lists.clone(), others.clone()];
        let rule = move |op: BucketOperation, _: &_| {
            counts[usize::from(op != BucketOperation::List)].fetch_add(1, SeqCst);
            Verdict::Pass
        };
        let bucket = world.bucket.clone().through(|store| Arc::new(Faulty::by_rule(store, rule)));
        let engine = world.process.as_ref().unwrap().0.clone();
        let idle = compactor(&world.dir, &bucket, &world.clock, &world.events, &world.setup, engine, None);
        idle.clean_all().await.unwrap();
        let asked = || (lists.swap(0, SeqCst), others.swap(0, SeqCst));
        assert_eq!(asked(), (1 + 2 * cleanup.0, 2 * cleanup.1), "a cleanup of two tenants");
        idle.compact_all().await.unwrap();
        assert_eq!(asked(), (1 + 2 * plan.0, 2 * plan.1), "planning compactions for two tenants");
    });
}
