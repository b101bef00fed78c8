//! Damaged objects, full disks and size limits affect as few blocks as possible.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::sync::atomic::Ordering::SeqCst;
use std::time::Duration;

use flamestore_admin::receipt::DeletionState;
use flamestore_block::{Block, BlockCache, Meta};
use flamestore_clock::Clock;
use flamestore_compaction::{MergeResources, merge};
use flamestore_contract::Reader;
use flamestore_index::{Index, Snapshot, Why};
use flamestore_memory::Scratch;
use flamestore_model::{ProfileId, ProfileType, Select, TenantId, TimeRange, TreeQuery};
use flamestore_objstore::BucketOperation;
use flamestore_objstore_testing::{Faulty, Verdict};
use futures::{FutureExt, TryStreamExt};

use crate::disk::one_byte_free;
use crate::same::{filled, live};
use crate::support::{START_NANOS, TYPE, World, compactor, runtime, tenant_of};

async fn flip_bit(world: &World, key: &str) {
    let mut bytes = world.bucket.get(key).await.unwrap().to_vec();
    let at = bytes.len() / 3;
    bytes[at] ^= 1;
    world.bucket.put(key, bytes.into()).await.unwrap();
}

#[test]
fn a_damaged_block_is_reported_and_the_others_are_compacted() {
    runtime().block_on(async {
        for file in
            ["samples.parquet", "profiles.parquet", "series.parquet", "stacktraces.parquet", "functions.parquet"]
        {
            let mut world = filled(|_| {}).await;
            let bad = live(&world, 0).await.swap_remove(2);
            flip_bit(&world, &bad.key(file)).await;
            world.compactor().compact_all().await.unwrap();
            let after = live(&world, 0).await;
            assert_eq!(after.len(), 2, "{file}: the damaged block and the compacted one");
            assert!(after.iter().any(|b| b.ulid == bad.ulid) && after.iter().any(|b| b.sources.len() == 5));
            assert_eq!(live(&world, 1).await.len(), 1, "{file}");
            let reports = world.events.corrupt.lock().clone();
            assert!(
                reports.iter().any(|t| t.contains(&bad.ulid.to_string()) && t.contains(file)),
                "{file}: {reports:?}"
            );
            // The quarantine persists after a restart.
            world.crash().await;
            world.compactor().compact_all().await.unwrap();
            assert_eq!(live(&world, 0).await.len(), 2);
        }
    });
}

#[test]
fn queries_skip_a_damaged_block_and_are_partial() {
    runtime().block_on(async {
        let world = filled(|_| {}).await;
        let select = || {
            let mut select = Select::everything(TimeRange { from_nanos: 0, to_nanos: i64::MAX });
            select.profile_type = Some(ProfileType::parse(TYPE).unwrap());
            TreeQuery::whole(select)
        };
        let whole = world.engine().tree(&tenant_of(0), &select()).await.unwrap();
        let bad = live(&world, 0).await.swap_remove(2);
        flip_bit(&world, &bad.key("samples.parquet")).await;
        // The restart clears the caches, so that the block is read again.
        let mut world = world;
        world.crash().await;
        let answer = world.engine().tree(&tenant_of(0), &select()).await.unwrap();
        assert!(!whole.is_partial() && answer.is_partial());
        // The six blocks of a tenant have equal totals.
        assert_eq!(answer.value.total() * 6, whole.value.total() * 5);
        let other = world.engine().tree(&tenant_of(1), &select()).await.unwrap();
        assert!(!other.is_partial(), "another tenant\'s answer is whole");
        // The block is quarantined at once, before compaction reads it.
        let damaged = flamestore_contract::UnreadableBlock { tenant: tenant_of(0), id: bad.ulid.0, is_missing: false };
        assert_eq!(world.engine().reads().unreadable.unreported(), [damaged]);
        world.compactor().check_reported_block(&tenant_of(0), bad.ulid).await.unwrap();
        let sound = live(&world, 0).await.into_iter().find(|meta| meta.ulid != bad.ulid).unwrap();
        world.compactor().check_reported_block(&tenant_of(0), sound.ulid).await.unwrap();
        let index = Index::new(world.bucket.clone(), tenant_of(0), world.clock.clone());
        let listed = index.latest().await.unwrap().snapshot.unwrap();
        assert!(listed.is_quarantined(bad.ulid) && !listed.is_quarantined(sound.ulid));
    });
}

#[test]
fn queries_are_complete_without_roll_ups() {
    runtime().block_on(async {
        let mut world = filled(|_| {}).await;
        let before = world.answers().await;
        world.compactor().compact_all().await.unwrap();
        let made = live(&world, 0).await.swap_remove(0);
        let files = made.files.iter().filter(|f| f.path.starts_with("rollup_"));
        let files: Vec<String> = files.map(|f| made.key(&f.path)).collect();
        assert!(files.len() >= 2, "{made:?}");
        for key in &files {
            flip_bit(&world, key).await;
        }
        world.crash().await;
        assert_eq!(world.answers().await, before);
        for key in &files {
            world.bucket.delete(key).await.unwrap();
        }
        world.crash().await;
        assert_eq!(world.answers().await, before);
        world.check("roll-ups deleted").await;
    });
}

/// Offsets in an object at which a bit is flipped, in percent.
const PLACES: [usize; 4] = [3, 33, 66, 97];

/// Sums of the first tenant by each kind of answer, and whether it is partial.
async fn sums(world: &World) -> [(i64, bool); 3] {
    let mut select = Select::everything(TimeRange { from_nanos: 0, to_nanos: i64::MAX });
    select.profile_type = Some(ProfileType::parse(TYPE).unwrap());
    let query = TreeQuery::whole(select);
    let tenant = tenant_of(0);
    let tree = world.engine().tree(&tenant, &query).await.unwrap();
    let profile = world.engine().profile(&tenant, &query).await.unwrap();
    let points = world.engine().points(&tenant, &query).await.unwrap();
    let sum = points.value.iter().flat_map(|s| &s.points).map(|p| p.total).sum();
    [(tree.value.total(), tree.is_partial()), (profile.value.total(), profile.is_partial()), (sum, points.is_partial())]
}

/// Returns the error that a merge reports for a block.
async fn found_in(world: &World, meta: &Meta) -> Option<String> {
    let bucket = world.bucket.clone();
    let cache = BlockCache::new(1 << 20);
    let block = Block::open(bucket, tenant_of(0), meta.clone().into(), cache).unwrap();
    let spill = Scratch::new(world.dir.path().join("spill"), "compactor.data_dir");
    let resources = MergeResources {
        pacing: flamestore_tasks::Pacing::default(),
        limits: Default::default(),
        max_bytes: 64 << 20,
        spill,
        memory: flamestore_memory::Budget::unlimited(),
    };
    let merged = Box::pin(merge(&[block], &tenant_of(0), 1, &BTreeSet::new(), &resources)).await;
    merged.err().map(|fault| fault.to_string())
}

#[test]
fn a_flipped_bit_in_any_object_is_detected_and_affects_only_its_block() {
    runtime().block_on(async {
        let mut world = filled(|_| {}).await;
        let whole = sums(&world).await;
        assert!(whole.iter().all(|(sum, partial)| *sum == whole[0].0 && !partial));
        // No index lists it yet, so its meta.json is read too.
        let block = live(&world, 0).await.swap_remove(2);
        let mut keys: Vec<String> = block.files.iter().map(|f| block.key(&f.path)).collect();
        keys.push(block.key("meta.json"));
        assert!(keys.len() >= 8, "{keys:?}");
        for (key, place) in keys.iter().flat_map(|key| PLACES.map(|place| (key, place))) {
            let sound = world.bucket.get(key).await.unwrap();
            let mut broken = sound.to_vec();
            let at = broken.len() * place / 100;
            broken[at] ^= 4;
            world.bucket.put(key, broken.into()).await.unwrap();
            world.events.corrupt.lock().clear();
            world.crash().await;
            for ((sum, partial), (whole, _)) in sums(&world).await.into_iter().zip(whole) {
                let left = if partial { whole / 6 * 5 } else { whole };
                assert_eq!(sum, left, "{key} at {place} %, partial: {partial}");
            }
            let mut reports = world.events.corrupt.lock().clone();
            reports.extend(found_in(&world, &block).await);
            assert!(reports.iter().any(|t| t.contains(key.as_str())), "{key} at {place} %: {reports:?}");
            world.bucket.put(key, sound).await.unwrap();
        }
    });
}

#[test]
fn a_damaged_index_does_not_change_answers() {
    runtime().block_on(async {
        let mut world = filled(|_| {}).await;
        let before = world.answers().await;
        world.compactor().compact_all().await.unwrap();
        let keys: Vec<String> = world.bucket.list("tenant-0/index").map_ok(|o| o.key).try_collect().await.unwrap();
        for key in keys {
            flip_bit(&world, &key).await;
        }
        world.crash().await;
        assert_eq!(world.answers().await, before);
        world.compactor().compact_all().await.unwrap();
        world.compactor().clean_all().await.unwrap();
        assert!(!world.events.corrupt.lock().is_empty());
        world.crash().await;
        assert_eq!(world.answers().await, before);
    });
}

/// Profiles of a service of the first tenant are deleted on request.
async fn delete(world: &mut World, service: u64) -> String {
    let selector = format!("{{service_name=\"svc-{service}\"}}");
    let now_ms = world.clock.now_millis();
    let receipt = world.compactor().admin.delete(&tenant_of(0), &selector, 0, now_ms).await.unwrap();
    world.pushed.retain(|p| p.tenant != 0 || p.service != service);
    receipt.id
}

#[test]
fn deleted_profiles_stay_deleted_if_the_index_is_damaged() {
    runtime().block_on(async {
        for (many, compacts_first, restarts) in
            [(1, false, true), (1, true, false), (usize::MAX, false, false), (usize::MAX, true, true)]
        {
            let when = format!("{many} damaged, compacted before: {compacts_first}, restarts: {restarts}");
            let mut world = filled(|_| {}).await;
            world.compactor().clean_all().await.unwrap();
            let id = delete(&mut world, 2).await;
            if compacts_first {
                world.compactor().compact_all().await.unwrap();
            }
            world.damage_index(0, many).await;
            if restarts {
                world.crash().await;
            }
            world.check(&when).await;
            for hour in 0..3 {
                world.compactor().compact_all().await.unwrap();
                world.compactor().clean_all().await.unwrap();
                world.check(&format!("{when}, {hour} hours later")).await;
                world.clock.advance(Duration::from_secs(3600));
            }
            let receipts = world.compactor().admin.deletions(&tenant_of(0)).await.unwrap();
            assert_eq!(
                receipts.iter().map(|r| (r.id.clone(), r.state)).collect::<Vec<_>>(),
                [(id, DeletionState::Done)]
            );
            let left = live(&world, 0).await;
            assert!(
                left.iter().all(|b| b.deletions.len() == 1 && b.datasets.iter().all(|d| d.service_name != "svc-2"))
            );
        }
    });
}

#[test]
fn an_orphan_block_does_not_restore_deleted_profiles_if_the_index_is_damaged() {
    runtime().block_on(async {
        let mut left_over = 0;
        for calls in (11..200).step_by(2) {
            let mut world = filled(|_| {}).await;
            world.compactor().clean_all().await.unwrap();
            world.calls_left.store(calls, SeqCst);
            let ended = world.compactor().compact_all().await;
            world.calls_left.store(-1, SeqCst);
            if ended.is_ok() {
                break;
            }
            let index = Index::new(world.bucket.clone(), tenant_of(0), world.clock.clone());
            if index.view(4).await.unwrap().orphans.is_empty() {
                continue;
            }
            left_over += 1;
            delete(&mut world, 2).await;
            world.compactor().compact_all().await.unwrap();
            world.damage_index(0, usize::MAX).await;
            world.crash().await;
            world.check(&format!("{calls} calls")).await;
            world.compactor().compact_all().await.unwrap();
            world.check(&format!("{calls} calls, compacted")).await;
            world.crash().await;
            world.check(&format!("{calls} calls, started again")).await;
            if left_over == 2 {
                break;
            }
        }
        assert!(left_over > 0);
    });
}

#[test]
fn a_deletion_request_missing_in_the_index_is_restored_from_its_object() {
    runtime().block_on(async {
        let mut world = filled(|_| {}).await;
        world.compactor().clean_all().await.unwrap();
        let before = world.pushed.clone();
        delete(&mut world, 2).await;
        let index = Index::new(world.bucket.clone(), tenant_of(0), world.clock.clone());
        let base = index.view(4).await.unwrap().snapshot;
        let lose = |snapshot: &mut Snapshot| {
            snapshot.deletions.clear();
            Ok(())
        };
        index.edit(&base, lose).await.unwrap();
        world.crash().await;
        let remaining = std::mem::replace(&mut world.pushed, before);
        world.check("the request is missing in the index").await;
        world.pushed = remaining;
        world.compactor().clean_all().await.unwrap();
        world.check("found").await;
        let request = index.kept().await.unwrap().pop_first().unwrap();
        index.forget(request).await.unwrap();
        world.compactor().clean_all().await.unwrap();
        assert_eq!(index.kept().await.unwrap().first(), Some(&request), "the object is restored");
        world.compactor().compact_all().await.unwrap();
        for _ in 0..2 {
            world.clock.advance(Duration::from_secs(31 * 86_400));
            world.push_one(0, 0, 1, 1, world.clock.now_nanos(), ProfileId::v7(0, 77 << 64), 40).await;
            world.engine().flush().await.unwrap();
            world.compactor().clean_all().await.unwrap();
        }
        assert_eq!((index.kept().await.unwrap().len(), index.view(4).await.unwrap().snapshot.deletions.len()), (0, 0));
    });
}

#[test]
fn cleanup_does_not_delete_an_unfinished_flush() {
    runtime().block_on(async {
        let mut begun = 0;
        for calls in 2..40 {
            let mut world = World::new(3, Arc::default()).await;
            world.push_one(0, 1, 1, 1, START_NANOS, ProfileId::v7(0, 1 << 64), 40).await;
            world.calls_left.store(calls, SeqCst);
            let ended = world.engine().flush().await;
            world.calls_left.store(-1, SeqCst);
            if ended.is_ok() {
                break;
            }
            let files = world.bucket.list("tenant-0/blocks").map_ok(|o| o.key);
            let files: Vec<String> = files.try_collect().await.unwrap();
            begun += usize::from(!files.is_empty());
            // The files are years old by the manual clock.
            world.compactor().clean_all().await.unwrap();
            for file in &files {
                assert!(world.bucket.head(file).await.unwrap().is_some(), "{file}");
            }
            world.engine().flush().await.unwrap();
            world.crash().await;
            world.check(&format!("{calls} calls")).await;
        }
        assert!(begun > 5, "{begun}");
    });
}

#[test]
fn a_full_disk_deletes_only_as_many_of_the_oldest_blocks_as_needed() {
    runtime().block_on(async {
        let world = filled(one_byte_free).await;
        world.setup.disk.fill_up_to(1);
        world.compactor().make_room().await.unwrap();
        assert_eq!(live(&world, 0).await.len() + live(&world, 1).await.len(), 12, "the disk has enough free space");
        // One byte of free space is missing, so the oldest block of all tenants is deleted.
        let oldest = (0..2).map(|t| live(&world, t));
        let mut oldest: Vec<_> = futures::future::join_all(oldest).await.concat();
        oldest.sort_by_key(|b| (b.max_time_nanos, b.ulid));
        let before = profiles(&world).await;
        world.setup.disk.fill_up_to(0);
        world.compactor().make_room().await.unwrap();
        let left: Vec<_> = futures::future::join_all((0..2).map(|t| live(&world, t))).await.concat();
        assert_eq!(left.len(), 11);
        assert!(left.iter().all(|b| b.ulid != oldest[0].ulid));
        let gone = world.bucket.list(&format!("{}/blocks/{}", oldest[0].tenant, oldest[0].ulid));
        assert_eq!(gone.try_collect::<Vec<_>>().await.unwrap(), []);
        assert_eq!(
            profiles(&world).await,
            before - oldest[0].stats.profiles as usize,
            "answers are complete except for the deleted block"
        );
    });
}

/// Returns the number of profiles of both tenants in query results, which must be complete.
async fn profiles(world: &World) -> usize {
    let mut found = 0;
    for t in 0..2 {
        let (answered, whole) = world.answered(t, "the disk is full").await;
        assert!(whole);
        found += answered.len();
    }
    found
}

#[test]
fn a_full_disk_skips_blocks_that_cannot_be_deleted() {
    runtime().block_on(async {
        let world = filled(one_byte_free).await;
        let mut blocks: Vec<_> = futures::future::join_all((0..2).map(|t| live(&world, t))).await.concat();
        blocks.sort_by_key(|b| (b.max_time_nanos, b.ulid));
        let stuck = blocks[0].ulid.to_string();
        let rule = move |op: BucketOperation, path: &str| op == BucketOperation::Delete && path.contains(&stuck);
        let clumsy =
            world.bucket.clone().through(|store| {
                Arc::new(Faulty::by_rule(store, move |op, path| {
                    if rule(op, path.as_ref()) { Verdict::FailBefore } else { Verdict::Pass }
                }))
            });
        let engine = world.process.as_ref().unwrap().0.clone();
        let compactor = compactor(&world.dir, &clumsy, &world.clock, &world.events, &world.setup, engine, None);
        world.setup.disk.fill_up_to(0);
        compactor.make_room().await.unwrap_err();
        assert_eq!(world.events.compactor().blocks_cleaned_total.get(), 1, "only the block that can be deleted");
        profiles(&world).await;
        let left = futures::future::join_all((0..2).map(|t| live(&world, t))).await.concat();
        assert_eq!(left.len(), 10, "queries skip the block that could not be deleted");
        // The next run deletes it as a marked block.
        drop(compactor);
        world.setup.disk.fill_up_to(0);
        world.compactor().make_room().await.unwrap();
        let gone = world.bucket.list(&format!("{}/blocks/{}", blocks[0].tenant, blocks[0].ulid));
        assert_eq!(gone.try_collect::<Vec<_>>().await.unwrap(), []);
    });
}

#[test]
fn a_block_deleted_on_a_full_disk_during_its_merge_stays_deleted() {
    runtime().block_on(async {
        let world = filled(one_byte_free).await;
        // The merge blocks on its reads until the gate opens.
        let (gate, opened) = tokio::sync::watch::channel(false);
        let reads = move |op| {
            let mut opened = opened.clone();
            async move {
                if op == BucketOperation::GetRange {
                    let _ = opened.wait_for(|open| *open).await;
                }
            }
            .boxed()
        };
        let pass = |_: BucketOperation, _: &_| Verdict::Pass;
        let slow = world.bucket.clone().through(|store| Arc::new(Faulty::by_rule(store, pass).delayed(reads)));
        let engine = world.process.as_ref().unwrap().0.clone();
        let merging = compactor(&world.dir, &slow, &world.clock, &world.events, &world.setup, engine, None);
        let mut first = Vec::new();
        let free_disk_space = async {
            while world.events.compactor().group_compaction_runs_started_total.get() == 0 {
                tokio::time::sleep(Duration::from_millis(5)).await;
            }
            first = futures::future::join_all((0..2).map(|t| live(&world, t))).await.concat();
            first.sort_by_key(|b| (b.max_time_nanos, b.ulid));
            world.setup.disk.fill_up_to(0);
            merging.make_room().await.unwrap();
            gate.send_replace(true);
        };
        let (merged, ()) = tokio::join!(merging.compact_all(), free_disk_space);
        let gone = first[0].ulid;
        let index = Index::new(world.bucket.clone(), TenantId::parse(&first[0].tenant).unwrap(), world.clock.clone());
        let snapshot = index.view(4).await.unwrap().snapshot;
        assert!(snapshot.block(gone).is_none() && snapshot.is_dead(gone), "{merged:?}");
        assert!(snapshot.blocks.iter().all(|b| !b.sources.contains(&gone)), "{merged:?}");
        profiles(&world).await;
        world.compactor().clean_all().await.unwrap();
        profiles(&world).await;
    });
}

#[test]
fn disk_space_is_freed_while_a_merge_is_running() {
    runtime().block_on(async {
        let world = filled(one_byte_free).await;
        // Range reads never finish, so the merge blocks forever.
        let reads =
            |op| if op == BucketOperation::GetRange { std::future::pending().boxed() } else { async {}.boxed() };
        let pass = |_: BucketOperation, _: &_| Verdict::Pass;
        let stuck = world.bucket.clone().through(|store| Arc::new(Faulty::by_rule(store, pass).delayed(reads)));
        let engine = world.process.as_ref().unwrap().0.clone();
        let merging = compactor(&world.dir, &stuck, &world.clock, &world.events, &world.setup, engine, None);
        let fills_and_empties = async {
            while world.events.compactor().group_compaction_runs_started_total.get() == 0 {
                tokio::time::sleep(Duration::from_millis(20)).await;
            }
            world.setup.disk.fill_up_to(0);
            while world.events.compactor().blocks_cleaned_total.get() == 0 {
                tokio::time::sleep(Duration::from_millis(20)).await;
            }
        };
        merging.run(fills_and_empties).await;
        assert_eq!(world.events.compactor().compactor_compactions_total.get(), 0);
    });
}

#[test]
fn a_full_disk_deletes_replaced_blocks_first() {
    runtime().block_on(async {
        let world = filled(one_byte_free).await;
        let before = world.answers().await;
        world.compactor().compact_all().await.unwrap();
        world.setup.disk.fill_up_to(0);
        world.compactor().make_room().await.unwrap();
        assert_eq!(world.answers().await, before, "replaced blocks were enough");
        let index = Index::new(world.bucket.clone(), tenant_of(0), world.clock.clone());
        assert_eq!(index.view(4).await.unwrap().snapshot.dead, []);
    });
}

#[test]
fn the_oldest_blocks_over_the_size_limit_of_a_tenant_are_deleted() {
    runtime().block_on(async {
        let world = filled(|config| config.admin.max_tenant_bytes = Some(20_000)).await;
        world.compactor().clean_all().await.unwrap();
        let index = Index::new(world.bucket.clone(), tenant_of(0), world.clock.clone());
        let view = index.view(4).await.unwrap();
        let bytes: u64 = view.live.iter().map(|b| b.stats.bytes).sum();
        assert!(bytes <= 20_000 && !view.live.is_empty(), "{bytes}");
        assert!(view.snapshot.dead.iter().all(|d| d.why == Why::Size));
        let oldest_left = view.live.iter().map(|b| b.min_time_nanos).min();
        assert_eq!(world.engine().stats().blocks, view.live.len() + live(&world, 1).await.len());
        assert!(oldest_left > Some(crate::support::START_NANOS));
    });
}
