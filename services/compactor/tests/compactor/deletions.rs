//! A deletion covers earlier profiles wherever they appear later, and no later ones.

use std::fs;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use flamestore_admin::receipt::{DeletionReceipt, DeletionState};
use flamestore_block::{Meta, Ulid};
use flamestore_clock::{Clock, Rng};
use flamestore_model::ProfileId;
use futures::TryStreamExt;

use crate::same::live;
use crate::support::{World, runtime, tenant_of};

const HOUR: Duration = Duration::from_secs(3600);

async fn push(world: &mut World, service: u64) {
    let id = ProfileId::v7(0, world.rng.next_u128());
    world.push_one(0, service, 0, 0, world.clock.now_nanos(), id, 5).await;
    world.clock.advance(Duration::from_secs(1));
}

/// Deletes the profiles of a service in all time.
async fn delete(world: &mut World, service: u64) -> DeletionReceipt {
    world.pushed.retain(|profile| profile.service != service);
    let selector = format!("{{service_name=\"svc-{service}\"}}");
    world.compactor().admin.delete(&tenant_of(0), &selector, 0, i64::MAX / 1_000_000).await.unwrap()
}

async fn finish(world: &World) {
    world.compactor().compact_all().await.unwrap();
    world.clock.advance(HOUR);
    world.compactor().clean_all().await.unwrap();
    let receipts = world.compactor().admin.deletions(&tenant_of(0)).await.unwrap();
    assert!(receipts.iter().all(|receipt| receipt.state == DeletionState::Done), "{receipts:?}");
}

fn files(dir: &Path) -> Vec<(PathBuf, Vec<u8>)> {
    let of = |path: PathBuf| if path.is_dir() { files(&path) } else { vec![(path.clone(), fs::read(path).unwrap())] };
    fs::read_dir(dir).unwrap().flat_map(|entry| of(entry.unwrap().path())).collect()
}

async fn block_objects(world: &World) -> usize {
    world.bucket.list(&format!("{}/blocks", tenant_of(0))).try_collect::<Vec<_>>().await.unwrap().len()
}

#[test]
fn an_old_copy_of_the_data_folder_does_not_restore_deleted_profiles() {
    runtime().block_on(async {
        let mut world = World::new(1, Arc::default()).await;
        push(&mut world, 0).await;
        let old_disk = files(world.dir.path());
        delete(&mut world, 0).await;
        finish(&world).await;
        drop(world.process.take());
        fs::remove_dir_all(world.dir.path().join("data")).unwrap();
        for (path, content) in old_disk {
            fs::create_dir_all(path.parent().unwrap()).unwrap();
            fs::write(path, content).unwrap();
        }
        world.crash().await;
        push(&mut world, 0).await;
        world.check("with the old disk").await;
        world.engine().flush().await.unwrap();
        finish(&world).await;
        world.check("after the flush").await;
    });
}

#[test]
fn a_deletion_applies_to_the_log_of_a_process_that_was_down() {
    runtime().block_on(async {
        let mut world = World::new(1, Arc::default()).await;
        push(&mut world, 0).await;
        push(&mut world, 1).await;
        drop(world.process.take());
        delete(&mut World::beside(&world).await, 0).await;
        world.pushed.retain(|profile| profile.service != 0);
        world.crash().await;
        world.check("after the replay").await;
    });
}

#[test]
fn a_tenant_that_another_single_process_has_removed_keeps_its_later_profiles() {
    runtime().block_on(async {
        let mut world = World::new(1, Arc::default()).await;
        // The other process knows the tenant only by its blocks.
        push(&mut world, 0).await;
        world.engine().flush().await.unwrap();
        push(&mut world, 0).await;
        world.pushed.clear();
        World::beside(&world).await.compactor().admin.remove_tenant(&tenant_of(0)).await.unwrap();
        world.clock.advance(Duration::from_secs(1));
        push(&mut world, 0).await;
        world.engine().flush().await.unwrap();
        world.compactor().clean_all().await.unwrap();
        world.check("both were in one epoch").await;
    });
}

#[test]
fn a_request_from_before_an_interrupted_removal_does_not_return() {
    runtime().block_on(async {
        let mut world = World::new(1, Arc::default()).await;
        push(&mut world, 0).await;
        delete(&mut world, 0).await;
        let folder = format!("{}/deletions", tenant_of(0));
        let key = world.bucket.list(&folder).try_next().await.unwrap().unwrap().key;
        let request = world.bucket.get(&key).await.unwrap();
        world.compactor().admin.remove_tenant(&tenant_of(0)).await.unwrap();
        world.bucket.put(&key, request).await.unwrap();
        finish(&world).await;
        let receipts = world.compactor().admin.deletions(&tenant_of(0)).await.unwrap();
        assert!(matches!(&receipts[..], [removal] if removal.removes_tenant), "{receipts:?}");
        assert_eq!(world.bucket.head(&key).await.unwrap(), None);
    });
}

#[test]
fn a_second_block_of_a_deleted_flush_stays_deleted() {
    runtime().block_on(async {
        let mut world = World::new(1, Arc::default()).await;
        push(&mut world, 0).await;
        world.engine().flush().await.unwrap();
        let first = live(&world, 0).await.remove(0);
        let second = Meta { ulid: Ulid(first.ulid.0 + 1), ..first.clone() };
        let mut objects = vec![(second.key("meta.json"), second.to_json().unwrap().into())];
        for file in &first.files {
            objects.push((second.key(&file.path), world.bucket.get(&first.key(&file.path)).await.unwrap()));
        }
        delete(&mut world, 0).await;
        finish(&world).await;
        for (key, content) in objects {
            world.bucket.put(&key, content).await.unwrap();
        }
        world.crash().await;
        world.check("before it is listed").await;
        world.compactor().clean_all().await.unwrap();
        world.check("after it is listed").await;
        finish(&world).await;
        assert_eq!(block_objects(&world).await, 0);
    });
}

#[test]
fn later_profiles_are_kept_although_the_clock_goes_back() {
    runtime().block_on(async {
        for restarts in [false, true] {
            let mut world = World::new(1, Arc::default()).await;
            world.clock.jump_ahead(HOUR);
            delete(&mut World::beside(&world).await, 0).await;
            world.clock.jump_back(HOUR);
            match restarts {
                true => world.crash().await,
                false => world.compactor().clean_all().await.unwrap(),
            }
            push(&mut world, 0).await;
            world.engine().flush().await.unwrap();
            world.compactor().clean_all().await.unwrap();
            world.check(&format!("restarts: {restarts}")).await;
        }
    });
}

#[test]
fn a_request_is_done_only_when_leftovers_and_the_log_have_no_bytes() {
    runtime().block_on(async {
        let mut world = World::new(1, Arc::default()).await;
        let leftover = Ulid::new(world.clock.now_millis() as u64, 1);
        world.bucket.put(&format!("{}/blocks/{leftover}/series.parquet", tenant_of(0)), "svc-0".into()).await.unwrap();
        world.clock.advance(HOUR);
        assert_eq!(delete(&mut world, 0).await.state, DeletionState::Rewritten);
        push(&mut world, 0).await;
        let is_on_disk = |world: &World| {
            files(world.dir.path()).iter().any(|(_, bytes)| bytes.windows(5).any(|text| text == b"svc-0"))
        };
        assert!(is_on_disk(&world));
        delete(&mut world, 0).await;
        finish(&world).await;
        assert_eq!((block_objects(&world).await, is_on_disk(&world)), (0, false));
    });
}

#[test]
fn a_request_waits_for_blocks_that_were_dead_before_it() {
    runtime().block_on(async {
        let mut world = World::new(1, Arc::default()).await;
        push(&mut world, 0).await;
        world.engine().flush().await.unwrap();
        world.clock.advance(25 * HOUR);
        world.compactor().clean_all().await.unwrap();
        assert_eq!(delete(&mut world, 0).await.state, DeletionState::Rewritten, "retention has only marked the block");
        finish(&world).await;
        assert_eq!(block_objects(&world).await, 0);
    });
}
