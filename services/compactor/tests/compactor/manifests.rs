//! The conversion of an index to manifests, and back.

use std::sync::Arc;
use std::time::Duration;

use flamestore_clock::Clock;
use flamestore_compactor::{CompactorConfig, ManifestRules, Members};
use flamestore_index::{Index, Snapshot};
use flamestore_model::ProfileId;

use crate::same::filled;
use crate::support::{World, runtime, tenant_of};

const DAY_NANOS: i64 = 86_400_000_000_000;

fn index(world: &World) -> Index {
    Index::new(world.bucket.clone(), tenant_of(0), world.clock.clone())
}

/// Returns whether the last object of the index has all entries, as version 0.7 and its SQL expect.
async fn is_one_object(world: &World) -> bool {
    let mut objects = world.bucket.list_files("tenant-0/index").await.unwrap();
    objects.retain(|object| object.key.ends_with(".json.zst"));
    let last = objects.into_iter().map(|object| object.key).max().unwrap();
    let whole = index(world).latest().await.unwrap().snapshot.unwrap();
    Snapshot::from_bytes(&world.bucket.get(&last).await.unwrap()).is_ok_and(|last| last == whole)
}

async fn run_with(world: &World, members: Members) {
    *world.setup.members.lock() = members;
    world.compactor().compact_all().await.unwrap();
    world.compactor().clean_all().await.unwrap();
    world.check(&format!("{members:?}")).await;
}

#[test]
fn an_index_has_manifests_only_while_all_members_can_read_them() {
    runtime().block_on(async {
        let world = filled(|_| {}).await;
        for (members, expected) in [
            (Members::Unknown, true),
            (Members::WithOld, true),
            (Members::Current, false),
            (Members::Unknown, false),
            (Members::WithOld, true),
        ] {
            run_with(&world, members).await;
            assert_eq!(is_one_object(&world).await, expected, "{members:?}");
        }
        index(&world).list_flushed(&[], |root| root.enter_writer("unreachable", 1, None)).await.unwrap();
        run_with(&world, Members::Alone).await;
        assert!(is_one_object(&world).await, "the version of the writer is unknown");
    });
}

#[test]
fn an_idle_tenant_is_converted_when_the_members_change() {
    runtime().block_on(async {
        let world = filled(|_| {}).await;
        run_with(&world, Members::WithOld).await;
        for (members, expected) in [(Members::WithOld, true), (Members::Current, false), (Members::WithOld, true)] {
            *world.setup.members.lock() = members;
            for _ in 0..3 {
                world.compactor().clean_changed(false).await.unwrap();
            }
            assert_eq!(is_one_object(&world).await, expected, "{members:?}");
        }
    });
}

#[test]
fn the_setting_for_a_rollback_converts_an_index_back() {
    runtime().block_on(async {
        let mut world = filled(|_| {}).await;
        run_with(&world, Members::Alone).await;
        assert!(!is_one_object(&world).await);
        world.setup.tune = |config| config.manifests = None;
        world.crash().await;
        world.compactor().clean_changed(false).await.unwrap();
        assert!(is_one_object(&world).await);
        world.check("converted back").await;
        // A process has died before it could delete the list of ids.
        world.bucket.put(&format!("tenant-0/index/live-{:020}.json.zst", 1), "".into()).await.unwrap();
        world.compactor().clean_all().await.unwrap();
        assert!(is_one_object(&world).await);
    });
}

#[test]
fn by_default_only_days_before_yesterday_settle_and_only_with_enough_entries() {
    runtime().block_on(async {
        let tune = |config: &mut CompactorConfig| {
            config.manifests = Some(ManifestRules::default());
            config.admin.cleanup_enabled = false;
            config.plan.limits.day_nanos = DAY_NANOS;
        };
        let mut world = World::tuned(1, Arc::default(), tune).await;
        let min_entries = ManifestRules::default().min_entries as i64;
        for (ages, settled) in [(1..=min_entries, 0), (min_entries + 1..=min_entries + 1, min_entries as usize)] {
            for flush in 0..2 {
                for age in ages.clone() {
                    let time = world.clock.now_nanos() - age * DAY_NANOS + flush;
                    world.push_one(0, 0, 0, 0, time, ProfileId::v7(0, (time as u128) << 64), 1).await;
                }
                world.engine().flush().await.unwrap();
            }
            world.clock.advance(Duration::from_secs(600));
            world.compactor().compact_all().await.unwrap();
            let root = Arc::new(index(&world).latest_root().await.unwrap().unwrap());
            let open = index(&world).excerpt(root, &Default::default()).await.unwrap().blocks().count();
            let all = index(&world).latest().await.unwrap().snapshot.unwrap().blocks.len();
            assert_eq!(all - open, settled, "{open} of {all} blocks are open");
        }
    });
}
