//! Tests that blocks with missing objects are reported, are marked as lost after several cleanups, and can be restored.

use std::sync::Arc;
use std::time::Duration;

use flamestore_admin::receipt::DeletionState;
use flamestore_block::{Meta, Ulid};
use flamestore_compactor::lost::CLEANUPS_UNTIL_LOST;
use flamestore_index::snapshot::KEEP_LOST_MS;
use flamestore_index::{Index, Snapshot};
use flamestore_objstore::{Bucket, BucketOperation};
use flamestore_objstore_testing::{Faulty, Verdict};
use futures::TryStreamExt;

use crate::same::{filled, live};
use crate::support::{World, compactor, runtime, tenant_of};

async fn listed(world: &World) -> Snapshot {
    let index = Index::new(world.bucket.clone(), tenant_of(0), world.clock.clone());
    index.latest().await.unwrap().snapshot.unwrap()
}

/// Deletes the objects of a block from the bucket: all of them, or only `file`. Returns them.
async fn delete_objects(bucket: &Bucket, block: &Meta, file: Option<&str>) -> Vec<(String, Vec<u8>)> {
    let keys: Vec<String> = match file {
        Some(file) => vec![block.key(file)],
        None => {
            let folder = format!("{}/blocks/{}", block.tenant, block.ulid);
            bucket.list(&folder).map_ok(|o| o.key).try_collect().await.unwrap()
        }
    };
    let mut removed = Vec::new();
    for key in keys {
        removed.push((key.clone(), bucket.get(&key).await.unwrap().to_vec()));
        bucket.delete(&key).await.unwrap();
    }
    removed
}

async fn restore_objects(bucket: &Bucket, removed: &[(String, Vec<u8>)]) {
    for (key, content) in removed {
        bucket.put(key, content.clone().into()).await.unwrap();
    }
}

async fn clean(world: &World, times: u32) {
    for _ in 0..times {
        world.compactor().clean_all().await.unwrap();
        world.clock.advance(Duration::from_secs(1));
    }
}

#[test]
fn answers_are_partial_until_a_lost_block_is_restored() {
    runtime().block_on(async {
        for file in [None, Some("samples.parquet"), Some("profiles.parquet"), Some("series.parquet")] {
            let mut world = filled(|_| {}).await;
            clean(&world, 1).await;
            let block = live(&world, 0).await.swap_remove(2);
            let removed = delete_objects(&world.bucket, &block, file).await;
            world.crash().await;
            let answers = world.answered(0, "objects deleted").await;
            // This query reads time series, which do not need `samples.parquet`. Without other files, the answer is
            // partial.
            let says_so = !answers.1 || file == Some("samples.parquet");
            assert!(says_so, "{file:?}");
            // Runs queries of all kinds, so that one of them finds the missing objects and reports the block.
            world.answers().await;
            for cleanup in 1..CLEANUPS_UNTIL_LOST {
                clean(&world, 1).await;
                assert_eq!(
                    listed(&world).await.quarantined.first().map(|q| (q.ulid, q.gone)),
                    Some((block.ulid, cleanup))
                );
                world.crash().await;
                assert_eq!(world.answered(0, "before the block is lost").await.1, answers.1, "{file:?}");
            }
            clean(&world, 1).await;
            let now = listed(&world).await;
            assert!(now.block(block.ulid).is_none() && now.quarantined.is_empty(), "{file:?}");
            assert_eq!(now.lost.first().map(|l| (l.ulid, l.profiles)), Some((block.ulid, block.stats.profiles)));
            for restart in [false, true] {
                if restart {
                    world.crash().await;
                }
                let (found, whole) = world.answered(0, "after the block is lost").await;
                assert!(!whole, "{file:?}, after a restart: {restart}");
                assert_eq!(found.len() as u64, world.pushed.len() as u64 / 2 - block.stats.profiles);
            }
            world.compactor().compact_all().await.unwrap();
            clean(&world, 1).await;
            // Restoring only some of the objects is not enough.
            restore_objects(&world.bucket, &removed[1..]).await;
            clean(&world, 1).await;
            assert!(listed(&world).await.is_lost(block.ulid));
            restore_objects(&world.bucket, &removed).await;
            clean(&world, 1).await;
            world.check("restored").await;
            world.crash().await;
            world.check("restored, after a restart").await;
            world.compactor().compact_all().await.unwrap();
            world.check("restored and compacted").await;
        }
    });
}

#[test]
fn compaction_skips_blocks_with_missing_objects() {
    runtime().block_on(async {
        for file in [None, Some("functions.parquet")] {
            let world = filled(|_| {}).await;
            clean(&world, 1).await;
            let block = live(&world, 0).await.swap_remove(2);
            delete_objects(&world.bucket, &block, file).await;
            world.compactor().compact_all().await.unwrap();
            let after = listed(&world).await.blocks;
            assert_eq!(after.len(), 2, "{file:?}: {after:?}");
            assert!(after.iter().any(|b| b.sources.len() == 5) && after.iter().any(|b| b.ulid == block.ulid));
        }
    });
}

#[test]
fn a_missing_meta_is_restored_from_the_index() {
    runtime().block_on(async {
        let world = filled(|_| {}).await;
        clean(&world, 1).await;
        let block = live(&world, 0).await.swap_remove(2);
        let removed = delete_objects(&world.bucket, &block, Some("meta.json")).await;
        // Queries do not read `meta.json`, so they do not report that it is missing. This marks the block as missing,
        // so that the next cleanup checks it.
        let index = Index::new(world.bucket.clone(), tenant_of(0), world.clock.clone());
        let base = listed(&world).await;
        let watched = |snapshot: &mut Snapshot| {
            snapshot.miss(block.ulid, "?", 0, 1);
            Ok(())
        };
        index.edit(&base, watched).await.unwrap();
        clean(&world, CLEANUPS_UNTIL_LOST).await;
        assert_eq!(world.bucket.get(&removed[0].0).await.unwrap(), removed[0].1);
        assert!(listed(&world).await.quarantined.is_empty() && listed(&world).await.lost.is_empty());
        world.check("meta.json restored").await;
    });
}

#[test]
fn errors_and_outdated_listings_do_not_make_blocks_lost() {
    runtime().block_on(async {
        for (what, verdict) in [
            (BucketOperation::Head, Verdict::FailBefore),
            (BucketOperation::Head, Verdict::Throttle),
            (BucketOperation::List, Verdict::StaleList),
        ] {
            let mut world = filled(|_| {}).await;
            let faulty = world.bucket.clone().through(|store| {
                Arc::new(Faulty::by_rule(store, move |op, path| {
                    if op == what && path.as_ref().contains("/blocks") { verdict } else { Verdict::Pass }
                }))
            });
            let engine = world.process.as_ref().unwrap().0.clone();
            let other = compactor(&world.dir, &faulty, &world.clock, &world.events, &world.setup, engine, None);
            let _ = other.clean_all().await;
            world.compactor().compact_all().await.unwrap();
            for _ in 0..2 * CLEANUPS_UNTIL_LOST {
                let _ = other.clean_all().await;
                world.clock.advance(Duration::from_secs(1));
            }
            let now = listed(&world).await;
            assert!(now.lost.is_empty() && now.quarantined.is_empty(), "{what:?} {verdict:?}");
            // Releases the lock of the data folder, which the restarted process needs.
            drop(other);
            world.crash().await;
            world.check("no block is lost").await;
        }
    });
}

#[test]
fn deletions_apply_to_lost_blocks_after_they_are_restored() {
    runtime().block_on(async {
        let mut world = filled(|_| {}).await;
        clean(&world, 1).await;
        let block = live(&world, 0).await.swap_remove(2);
        let removed = delete_objects(&world.bucket, &block, None).await;
        let until = i64::MAX / 1_000_000;
        let before = world.compactor().admin.delete(&tenant_of(0), "{service_name=\"svc-0\"}", 0, until).await.unwrap();
        clean(&world, CLEANUPS_UNTIL_LOST).await;
        let after = world.compactor().admin.delete(&tenant_of(0), "{service_name=\"svc-2\"}", 0, until).await.unwrap();
        world.pushed.retain(|p| p.tenant != 0 || p.service == 1);
        world.compactor().compact_all().await.unwrap();
        world.clock.advance(Duration::from_secs(3600));
        clean(&world, 1).await;
        let states = world.compactor().admin.deletions(&tenant_of(0)).await.unwrap();
        assert!(states.iter().all(|r| r.state == DeletionState::Done), "{states:?}");
        assert!(states.iter().all(|r| r.remains[0].place.contains(&block.ulid.to_string())), "{states:?}");
        restore_objects(&world.bucket, &removed).await;
        clean(&world, 1).await;
        world.check("restored, without the deleted profiles").await;
        let states = world.compactor().admin.deletions(&tenant_of(0)).await.unwrap();
        let hidden = states.iter().filter(|r| r.state == DeletionState::Hidden);
        assert!(hidden.map(|r| &r.id).eq([&after.id, &before.id]), "{states:?}");
        world.compactor().compact_all().await.unwrap();
        world.crash().await;
        world.check("rewritten without the deleted profiles").await;
    });
}

#[test]
fn remaining_objects_of_a_lost_block_are_deleted_after_the_restore_period() {
    runtime().block_on(async {
        let world = filled(|_| {}).await;
        clean(&world, 1).await;
        let block = live(&world, 0).await.swap_remove(2);
        delete_objects(&world.bucket, &block, Some("samples.parquet")).await;
        world.answers().await;
        clean(&world, CLEANUPS_UNTIL_LOST + 2).await;
        let left = || async { world.bucket.list_dirs("tenant-0/blocks").await.unwrap() };
        let folder = block.ulid.to_string();
        assert!(listed(&world).await.is_lost(block.ulid) && left().await.contains(&folder));
        world.clock.advance(Duration::from_millis(KEEP_LOST_MS as u64));
        clean(&world, 1).await;
        assert!(listed(&world).await.lost.is_empty() && !left().await.contains(&folder));
    });
}

#[test]
fn a_tenant_without_any_remaining_block_is_cleaned_too() {
    runtime().block_on(async {
        let world = filled(|_| {}).await;
        clean(&world, 1).await;
        for block in live(&world, 0).await {
            delete_objects(&world.bucket, &block, None).await;
        }
        assert!(!world.answered(0, "all objects deleted").await.1);
        clean(&world, CLEANUPS_UNTIL_LOST).await;
        assert_eq!(listed(&world).await.lost.len(), 6);
        assert!(!world.answered(0, "after all blocks are lost").await.1);
        world.clock.advance(Duration::from_secs(25 * 3600));
        clean(&world, 1).await;
        assert_eq!(listed(&world).await.losses, [], "they have expired");
    });
}

#[test]
fn retention_applies_to_missing_blocks() {
    runtime().block_on(async {
        let world = filled(|_| {}).await;
        clean(&world, 1).await;
        let block = live(&world, 0).await.swap_remove(2);
        delete_objects(&world.bucket, &block, None).await;
        world.clock.advance(Duration::from_secs(25 * 3600));
        clean(&world, 1).await;
        world.clock.advance(Duration::from_secs(3600));
        clean(&world, 2).await;
        let now = listed(&world).await;
        assert!(now.blocks.is_empty() && now.dead.is_empty() && now.lost.is_empty());
    });
}

#[test]
fn a_damaged_block_is_released_after_its_files_were_replaced() {
    runtime().block_on(async {
        let mut world = filled(|_| {}).await;
        let block = live(&world, 0).await.swap_remove(2);
        let key = block.key("samples.parquet");
        let sound = world.bucket.get(&key).await.unwrap();
        let mut broken = sound.to_vec();
        broken[50] ^= 1;
        world.bucket.put(&key, broken.into()).await.unwrap();
        world.compactor().compact_all().await.unwrap();
        clean(&world, 2).await;
        assert!(listed(&world).await.is_quarantined(block.ulid), "the block is still damaged");
        // The repaired file must have a later write time, which has a resolution of one millisecond.
        tokio::time::sleep(Duration::from_millis(5)).await;
        world.bucket.put(&key, sound).await.unwrap();
        clean(&world, 1).await;
        assert_eq!(listed(&world).await.quarantined, []);
        world.compactor().compact_all().await.unwrap();
        assert!(live(&world, 0).await.iter().all(|b| b.ulid != block.ulid), "the repaired block is compacted");
        world.check("repaired").await;
        assert!(world.events.compactor().compactor_compactions_total.get() > 2);
        world.crash().await;
        world.check("repaired, after a restart").await;
    });
}

#[test]
fn an_unknown_block_cannot_be_marked_lost_or_missing() {
    let mut snapshot = Snapshot::empty("t");
    assert!(!snapshot.lose(Ulid(1), "?", 1) && snapshot.lost.is_empty());
    snapshot.miss(Ulid(1), "?", 1, 1);
    assert!(snapshot.quarantined.is_empty());
}
