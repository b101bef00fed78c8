//! Full disks: blocks are deleted only if that frees space, and the newest ones are kept.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering::SeqCst};
use std::time::Duration;

use flamestore_block::Meta;
use flamestore_bucket_config::DiskRules;
use flamestore_clock::Clock;
use flamestore_compactor::CompactorConfig;
use flamestore_contract::Reader;
use flamestore_index::{Index, Loss, LostPart};
use flamestore_model::{Missing, ProfileId, TimeRange};
use futures::TryStreamExt;

use crate::disk::free;
use crate::same::{filled, live};
use crate::support::{EventCounts, Pushed, RETENTION_NANOS, World, all, runtime, tenant_of};

/// Returns the blocks of both tenants, the oldest first.
async fn blocks(world: &World) -> Vec<Meta> {
    let mut blocks = [live(world, 0).await, live(world, 1).await].concat();
    blocks.sort_by_key(|b| (b.max_time_nanos, b.ulid));
    blocks
}

fn bytes(blocks: &[Meta]) -> u64 {
    blocks.iter().map(|b| b.stats.bytes).sum()
}

async fn losses(world: &World, tenant: u8) -> Vec<Loss> {
    Index::new(world.bucket.clone(), tenant_of(tenant), world.clock.clone()).view(1).await.unwrap().snapshot.losses
}

#[test]
fn no_block_is_deleted_for_the_files_of_another_program() {
    runtime().block_on(async {
        let world = filled(|config| config.disk = Some(free(80_000))).await;
        let before = blocks(&world).await;
        world.setup.disk.fill_with_foreign_files(0);
        world.compactor().make_room().await.unwrap();
        assert_eq!(blocks(&world).await, before);
        world.check("on a full disk").await;
    });
}

#[test]
fn a_deletion_for_space_is_a_loss_until_the_retention_has_passed() {
    for part in [LostPart::DISK, LostPart::SIZE] {
        runtime().block_on(async {
            let change: fn(&mut CompactorConfig) = match part {
                LostPart::DISK => |config| config.disk = Some(free(20_000)),
                _ => |config| config.admin.max_tenant_bytes = Some(15_000),
            };
            let world = filled(change).await;
            let before = [live(&world, 0).await, live(&world, 1).await];
            world.setup.disk.fill_up_to(if part == LostPart::DISK { 1_000 } else { 1 << 30 });
            world.compactor().make_room().await.unwrap();
            for _ in 0..2 {
                world.compactor().clean_all().await.unwrap();
            }
            for (tenant, before) in (0..).zip(before) {
                let left = live(&world, tenant).await;
                let gone = before.iter().filter(|block| left.iter().all(|kept| kept.ulid != block.ulid));
                let range = gone.map(Meta::range).reduce(TimeRange::span).expect("each tenant has lost a block");
                assert_eq!(losses(&world, tenant).await, [Loss { part: part.clone(), range }]);
                let later = TimeRange { from_nanos: range.to_nanos + 1, to_nanos: world.clock.now_nanos() };
                for (asked, is_marked) in [(range, true), (later, false)] {
                    let answer = world.engine().points(&tenant_of(tenant), &all(asked)).await.unwrap();
                    assert_eq!(answer.completeness.lacks(&Missing::DeletedForSpace), is_marked);
                }
            }
            world.clock.advance(Duration::from_nanos(RETENTION_NANOS as u64));
            world.compactor().clean_all().await.unwrap();
            assert_eq!(losses(&world, 0).await.len(), 1, "a corrected retention could still restore the later blocks");
            world.clock.advance(Duration::from_secs(3600));
            for _ in 0..2 {
                world.compactor().clean_all().await.unwrap();
            }
            assert_eq!([losses(&world, 0).await, losses(&world, 1).await], [[], []]);
        });
    }
}

#[test]
fn deleting_stops_after_the_first_block_if_it_frees_no_space() {
    runtime().block_on(async {
        let world = filled(|config| config.disk = Some(free(5_000))).await;
        let before = blocks(&world).await;
        world.setup.disk.take_snapshot();
        world.setup.disk.fill_up_to(4_000);
        for _ in 0..20 {
            world.compactor().make_room().await.unwrap();
            world.clock.advance(Duration::from_secs(600));
        }
        let left = blocks(&world).await;
        assert_eq!(
            left.iter().map(|b| b.ulid).collect::<Vec<_>>(),
            before[1..].iter().map(|b| b.ulid).collect::<Vec<_>>()
        );
        // Without the file system snapshots, deleting frees space again.
        world.setup.disk.drop_snapshots();
        world.compactor().make_room().await.unwrap();
        world.setup.disk.fill_up_to(4_000);
        world.compactor().make_room().await.unwrap();
        assert!(blocks(&world).await.len() < left.len());
    });
}

#[test]
fn the_newest_blocks_are_kept_if_other_writers_use_all_freed_space() {
    runtime().block_on(async {
        let world = filled(|config| config.disk = Some(free(80_000))).await;
        let before = blocks(&world).await;
        assert!(bytes(&before) > 40_000, "{}", bytes(&before));
        for _ in 0..40 {
            world.setup.disk.fill_up_to(0);
            // If the index cannot be written, the next round writes it.
            let _ = world.compactor().make_room().await;
            world.clock.advance(Duration::from_secs(600));
        }
        let left = blocks(&world).await;
        let kept = bytes(&left);
        let largest = before.iter().map(|b| b.stats.bytes).max().unwrap();
        assert!((20_000 - largest..=20_000).contains(&kept), "{kept}");
        assert!(before.ends_with(&left), "the newest are left");
    });
}

#[test]
fn answers_stay_whole_if_the_index_cannot_be_written() {
    runtime().block_on(async {
        let mut world = filled(|config| config.disk = Some(free(5_000))).await;
        world.compactor().clean_all().await.unwrap();
        let before = blocks(&world).await.len();
        // Nothing that is deleted becomes free, so there is no space for the next snapshot of the index.
        world.setup.disk.take_snapshot();
        world.setup.disk.fill_up_to(0);
        world.compactor().make_room().await.unwrap_err();
        for round in ["in the same process", "after a cleanup", "after a restart"] {
            match round {
                "after a cleanup" => _ = world.compactor().clean_all().await.unwrap_err(),
                "after a restart" => world.crash().await,
                _ => {}
            }
            for tenant in 0..2 {
                assert!(world.answered(tenant, round).await.1, "{round}");
            }
            assert_eq!(blocks(&world).await.len(), before - 1, "{round}");
        }
        world.setup.disk.drop_snapshots();
        world.setup.disk.fill_up_to(1 << 30);
        world.compactor().clean_all().await.unwrap();
        let left: Vec<String> = world.bucket.list("").map_ok(|o| o.key).try_collect().await.unwrap();
        assert!(left.iter().all(|key| !key.contains("/removed-")), "{left:?}");
    });
}

#[test]
fn the_oldest_blocks_are_deleted_if_no_more_files_can_be_created() {
    runtime().block_on(async {
        let mut world = filled(|config| config.disk = Some(DiskRules { min_free_share: 0.1, ..free(1) })).await;
        let before = blocks(&world).await;
        world.setup.disk.limit_files(0);
        world.push().await;
        world.engine().flush().await.unwrap_err();
        world.compactor().make_room().await.unwrap();
        world.engine().flush().await.unwrap();
        let left = blocks(&world).await;
        assert!(!left.contains(&before[0]) && left.contains(&before[before.len() - 1]), "{} are left", left.len());
        assert!(left.len() > before.len() / 2, "{} of {} are left", left.len(), before.len());
        for tenant in 0..2 {
            assert!(world.answered(tenant, "afterwards").await.1);
        }
    });
}

/// Counts of events in all seeds.
#[derive(Default)]
struct Seen {
    deleted_for_room: AtomicU64,
    in_vain: AtomicU64,
    failed_flushes: AtomicU64,
    failed_compactions: AtomicU64,
}

const REQUIRED: u64 = 8_000;

impl World {
    /// Frees disk space. Checks that only the oldest blocks are deleted and that the minimum size is kept.
    async fn makes_room(&mut self, snapshots: bool, seen: &Seen, when: &str) -> Vec<Pushed> {
        let before = blocks(self).await;
        // If the index cannot be written, the next round writes it.
        let _ = self.compactor().make_room().await;
        let left = blocks(self).await;
        let gone: Vec<&Meta> = before.iter().filter(|b| left.iter().all(|l| l.ulid != b.ulid)).collect();
        seen.deleted_for_room.fetch_add(gone.len() as u64, SeqCst);
        let Some(newest_gone) = gone.iter().map(|b| b.max_time_nanos).max() else { return vec![] };
        assert!(
            left.iter().all(|b| b.max_time_nanos >= newest_gone),
            "{when}: a block was deleted before an older one"
        );
        assert!(!left.is_empty(), "{when}: nothing is left");
        let largest = before.iter().map(|b| b.stats.bytes).max().unwrap_or(0);
        assert!(bytes(&left) + largest >= REQUIRED / 4, "{when}: {} bytes are left", bytes(&left));
        if snapshots {
            seen.in_vain.fetch_add(1, SeqCst);
            assert_eq!(gone.len(), 1, "{when}: more than one block was deleted although this freed nothing");
        }
        self.forget_until(newest_gone, when).await
    }

    /// Removes the profiles that queries no longer return from the model, and returns them. They must not be newer than
    /// `newest_gone`.
    async fn forget_until(&mut self, newest_gone: i64, when: &str) -> Vec<Pushed> {
        let mut answered = BTreeSet::new();
        for tenant in 0..2 {
            let (found, is_whole) = self.answered(tenant, when).await;
            assert!(is_whole, "{when}: partial");
            answered.extend(found.into_keys());
        }
        let is_there = |p: &Pushed| answered.contains::<ProfileId>(&p.id);
        assert!(
            self.pushed.iter().all(|p| is_there(p) || p.time <= newest_gone),
            "{when}: a recent profile is missing"
        );
        self.pushed.extract_if(.., |p| !is_there(p)).collect()
    }

    /// Adds profiles back to the model that a replay has restored, because their block was deleted before the index was
    /// updated.
    async fn take_back(&mut self, forgotten: &[Pushed], when: &str) {
        for tenant in 0..2 {
            let answered = self.answered(tenant, when).await.0;
            let is_new = |p: &&Pushed| answered.contains_key(&p.id) && self.pushed.iter().all(|known| known.id != p.id);
            let back: Vec<Pushed> = forgotten.iter().filter(is_new).cloned().collect();
            self.pushed.extend(back);
        }
    }
}

async fn simulate(seed: u64, seen: &Seen) {
    let events = Arc::new(EventCounts::default());
    let mut world = World::tuned(seed, events, |config| {
        config.concurrency = 1;
        config.disk = Some(free(REQUIRED));
    })
    .await;
    let mut snapshots = false;
    let mut forgotten = Vec::new();
    for step in 0..40 {
        let when = format!("seed {seed}, step {step}");
        match world.below(12) {
            0..=3 => {
                for _ in 0..=world.below(4) {
                    world.push().await;
                }
            }
            4..=5 => {
                let failed = world.engine().flush().await.is_err();
                seen.failed_flushes.fetch_add(u64::from(failed), SeqCst);
            }
            6 => {
                let failed = world.compactor().compact_all().await.is_err();
                seen.failed_compactions.fetch_add(u64::from(failed), SeqCst);
            }
            7 => world.clock.advance(Duration::from_secs(600 + world.below(3600))),
            8 => {
                world.crash().await;
                world.take_back(&forgotten, &when).await;
            }
            // Fills the disk completely, or leaves space for a few writes.
            9 => world.setup.disk.fill_up_to(world.below(2) * world.below(2 * REQUIRED)),
            10 if snapshots => {
                world.setup.disk.drop_snapshots();
                snapshots = false;
            }
            // An earlier step may have removed the file system snapshots.
            10 => {
                world.setup.disk.take_snapshot();
                snapshots = true;
            }
            _ => forgotten.extend(world.makes_room(snapshots, seen, &when).await),
        }
        if step % 4 == 0 {
            world.check(&when).await;
        }
    }
    // Free the disk space that other writers used.
    world.setup.disk.drop_snapshots();
    world.setup.disk.fill_up_to(1 << 30);
    world.crash().await;
    world.take_back(&forgotten, "at the end").await;
    world.engine().flush().await.unwrap();
    world.clock.advance(Duration::from_secs(10 * 3600));
    world.compactor().compact_all().await.unwrap();
    world.compactor().clean_all().await.unwrap();
    world.check(&format!("seed {seed}, at the end")).await;
}

#[test]
#[ignore = "long: fills the disk at each step"]
fn a_full_disk_at_any_step_loses_only_the_oldest_blocks() {
    let seen = Seen::default();
    let one = std::env::var("FLAMESTORE_SIM_SEED").ok().and_then(|s| s.parse::<u64>().ok());
    let seeds = one.map_or(0..16, |seed| seed..seed + 1);
    let runtime = runtime();
    for seed in seeds {
        runtime.block_on(simulate(seed, &seen));
    }
    if one.is_none() {
        let happened = [&seen.deleted_for_room, &seen.in_vain, &seen.failed_flushes, &seen.failed_compactions];
        let counts = happened.map(|count| count.load(SeqCst));
        assert!(counts.iter().all(|count| *count > 0), "some events did not happen: {counts:?}");
    }
}
