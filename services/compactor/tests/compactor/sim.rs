//! A simulation with random steps and faults. Queries must return every acknowledged profile within the retention
//! period exactly once. Each seed is deterministic; a failure prints its seed, and `FLAMESTORE_SIM_SEED=n` runs only
//! that seed.

use std::num::NonZero;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, AtomicUsize, Ordering::SeqCst};
use std::time::Duration;

use flamestore_clock::Clock;
use flamestore_index::Index;
use flamestore_model::TimeRange;
use futures::TryStreamExt;

use flamestore_admin::receipt::DeletionState;
use flamestore_compactor::CompactorConfig;
use flamestore_compactor::lost::CLEANUPS_UNTIL_LOST;

use crate::call_order::CallOrder;
use crate::same::live;
use crate::support::{EventCounts, World, tenant_of};

const SEEDS: u64 = 200;
const STEPS: usize = 30;

impl World {
    /// Deletes the profiles of one service since a random time. If the request fails, it is repeated until it succeeds.
    async fn delete(&mut self) {
        let tenant = self.below(2) as u8;
        let service = self.below(3);
        let now_ms = self.clock.now_millis();
        let from_ms = now_ms - self.below(60 * 60) as i64 * 1000;
        let selector = format!("{{service_name=\"svc-{service}\"}}");
        let with_faults = match self.below(4) {
            0 => {
                self.calls_left.store(1 + self.below(20) as i64, SeqCst);
                let _ = self.compactor().admin.delete(&tenant_of(tenant), &selector, from_ms, now_ms).await;
                self.crash().await;
                false
            }
            what => what == 1,
        };
        if with_faults {
            self.injector.begin();
        }
        let asked = self.compactor().admin.delete(&tenant_of(tenant), &selector, from_ms, now_ms).await;
        self.injector.end();
        let receipt = match asked {
            Err(_) if with_faults => {
                self.compactor().admin.delete(&tenant_of(tenant), &selector, from_ms, now_ms).await.unwrap()
            }
            asked => asked.unwrap(),
        };
        self.events.deletions.fetch_add(u64::from(receipt.blocks_to_rewrite > 0), SeqCst);
        let range = TimeRange::from_millis(from_ms, now_ms);
        self.pushed.retain(|p| p.tenant != tenant || p.service != service || !range.contains(p.time));
    }

    /// Runs a few steps while the bucket injects faults.
    async fn run_with_faults(&mut self) {
        self.injector.begin();
        for _ in 0..=self.below(2) {
            match self.below(5) {
                0 => drop(self.engine().flush().await),
                1 => drop(self.compactor().clean_all().await),
                2 => self.crash().await,
                _ => {
                    let _ = self.engine().flush().await;
                    let _ = self.compactor().compact_all().await;
                }
            }
        }
        self.injector.end();
    }

    /// Another process compacts the same bucket. It may also run a cleanup after this process has seen the changes.
    async fn run_other_process(&mut self) {
        let other = World::beside(self).await;
        other.compactor().compact_all().await.unwrap();
        self.events.other_processes.fetch_add(1, SeqCst);
        if self.below(2) == 0 {
            self.compactor().clean_all().await.unwrap();
            other.compactor().clean_all().await.unwrap();
        }
    }

    /// Deletes objects of a block by hand, runs some steps, and restores the objects. Queries must never return wrong
    /// profiles, and at the end none may be missing.
    async fn delete_objects_by_hand(&mut self, when: &str) {
        let tenant = self.below(2) as u8;
        self.compactor().clean_all().await.unwrap();
        let blocks = live(self, tenant).await;
        if blocks.is_empty() {
            return;
        }
        let block = &blocks[self.below(blocks.len() as u64) as usize];
        let folder = format!("{}/blocks/{}", tenant_of(tenant), block.ulid);
        let mut keys: Vec<String> = self.bucket.list(&folder).map_ok(|o| o.key).try_collect().await.unwrap();
        keys.sort();
        if self.below(2) == 0 {
            keys = vec![keys.swap_remove(self.below(keys.len() as u64) as usize)];
        }
        let mut kept = Vec::new();
        for key in keys {
            kept.push((key.clone(), self.bucket.get(&key).await.unwrap()));
            self.bucket.delete(&key).await.unwrap();
        }
        self.events.missing_objects.fetch_add(1, SeqCst);
        for _ in 0..self.below(9) {
            match self.below(8) {
                0 => self.push().await,
                1 => self.engine().flush().await.unwrap(),
                2 => drop(self.compactor().compact_all().await),
                3 => self.crash().await,
                4 => self.delete().await,
                5 => self.run_with_faults().await,
                _ => self.compactor().clean_all().await.unwrap(),
            }
            self.clock.advance(Duration::from_secs(1));
            for t in 0..2 {
                for (id, value) in self.answered(t, when).await.0 {
                    let is_known = self.pushed.iter().any(|p| p.tenant == t && p.id == id && p.value == value);
                    assert!(is_known, "{when}: {id:?} is answered");
                }
            }
        }
        if self.below(2) == 0 {
            for _ in 0..=CLEANUPS_UNTIL_LOST {
                self.answered(tenant, when).await;
                self.compactor().clean_all().await.unwrap();
                self.clock.advance(Duration::from_secs(1));
            }
        }
        let index = Index::new(self.bucket.clone(), tenant_of(tenant), self.clock.clone());
        let given_up = index.view(4).await.unwrap().snapshot.is_lost(block.ulid);
        self.events.given_up.fetch_add(u64::from(given_up), SeqCst);
        for (key, content) in kept {
            self.bucket.put(&key, content).await.unwrap();
        }
        self.compactor().clean_all().await.unwrap();
    }

    /// Flushes profiles of half of the services twice, sometimes for an hour that is compacted already.
    async fn flush_fleet(&mut self) {
        let minutes_ago = if self.below(4) == 0 { self.below(180) } else { 0 };
        for _ in 0..2 {
            let time = self.clock.now_nanos() - minutes_ago as i64 * 60_000_000_000;
            self.push_fleet((self.below(2)..20).step_by(2), time).await;
            self.engine().flush().await.unwrap();
        }
    }

    async fn step(&mut self, when: &str) {
        match self.below(18) {
            0..=3 => {
                for _ in 0..=self.below(3) {
                    self.push().await;
                }
            }
            4..=5 => self.engine().flush().await.unwrap(),
            6 => self.compactor().compact_all().await.unwrap(),
            7 => self.compactor().clean_all().await.unwrap(),
            12 => self.delete().await,
            8 => self.clock.advance(Duration::from_secs(600 + self.below(4 * 3600))),
            9 => self.crash().await,
            13..=14 => self.run_with_faults().await,
            16 => self.run_other_process().await,
            17 => self.delete_objects_by_hand(when).await,
            15 => {
                let tenant = self.below(2) as u8;
                let many = [1, 2, usize::MAX][self.below(3) as usize];
                match self.manifests(tenant).await.iter().rev().nth(self.below(4) as usize) {
                    Some(manifest) if many == 1 => self.bucket.delete(manifest).await.unwrap(),
                    Some(manifest) if many == 2 => self.flip_bit(manifest).await,
                    _ => self.damage_index(tenant, many).await,
                }
                if self.below(2) == 0 {
                    self.crash().await;
                }
            }
            // The bucket fails during a step, and the process may crash afterwards.
            what => {
                self.calls_left.store(1 + self.below(if what == 10 { 12 } else { 60 }) as i64, SeqCst);
                match self.below(4) {
                    0 => drop(self.engine().flush().await),
                    1 => drop(self.compactor().clean_all().await),
                    _ => {
                        let _ = self.engine().flush().await;
                        let _ = self.compactor().compact_all().await;
                    }
                }
                if self.below(2) == 0 {
                    self.crash().await;
                }
                self.calls_left.store(-1, SeqCst);
                // Compaction must continue from changes whose response was lost.
                if self.below(3) == 0 {
                    self.clock.advance(Duration::from_secs(3 * 3600));
                    self.compactor().compact_all().await.unwrap();
                }
            }
        }
    }
}

/// [`CallOrder`] needs a paused clock.
fn runtime() -> tokio::runtime::Runtime {
    tokio::runtime::Builder::new_current_thread().enable_all().start_paused(true).build().unwrap()
}

/// In these seeds, tenant 0 has so many profiles that each level has several jobs and cuts their results.
fn has_fleet(seed: u64) -> bool {
    seed % 8 == 3
}

/// Returns every call of the bucket.
async fn simulate(seed: u64, events: Arc<EventCounts>) -> Vec<String> {
    // Only one job at a time, because the order of calls of concurrent jobs is not deterministic.
    let small: fn(&mut CompactorConfig) = |config| config.concurrency = 1;
    let large: fn(&mut CompactorConfig) = |config| {
        config.concurrency = 1;
        config.plan.limits.max_bytes = 32 << 10;
        // About six sources.
        config.plan.max_memory_bytes = 6 << 20;
    };
    let mut world = World::tuned(seed, events, if has_fleet(seed) { large } else { small }).await;
    world.injector.order.get_or_init(|| CallOrder::start(seed));
    for step in 0..STEPS {
        let when = format!("seed {seed}, step {step}");
        if has_fleet(seed) && world.below(2) == 0 {
            world.flush_fleet().await;
        }
        world.step(&when).await;
        if step % 3 == 0 {
            world.check(&when).await;
        }
    }
    world.crash().await;
    world.check(&format!("seed {seed}, started again")).await;
    world.engine().flush().await.unwrap();
    // First all time windows end, then all profiles expire.
    world.clock.advance(Duration::from_secs(10 * 3600));
    let before = world.answers().await;
    world.compactor().compact_all().await.unwrap();
    world.check(&format!("seed {seed}, all compacted")).await;
    assert_eq!(world.answers().await, before, "seed {seed}: compaction changes an answer");
    for t in 0..2 {
        let open = world.compactor().admin.deletions(&tenant_of(t)).await.unwrap();
        assert!(open.iter().all(|r| r.state != DeletionState::Hidden), "seed {seed}: {open:?}");
    }
    world.compactor().clean_all().await.unwrap();
    world.check(&format!("seed {seed}, cleaned")).await;
    world.clock.advance(Duration::from_secs(26 * 3600));
    world.compactor().clean_all().await.unwrap();
    world.clock.advance(Duration::from_secs(3600));
    world.compactor().clean_all().await.unwrap();
    for t in 0..2 {
        let index = Index::new(world.bucket.clone(), tenant_of(t), world.clock.clone());
        let view = index.view(4).await.unwrap();
        assert!(view.live.is_empty() && view.snapshot.dead.is_empty(), "seed {seed}: {view:?}");
        let folders = world.bucket.list_dirs(&format!("tenant-{t}/blocks")).await.unwrap();
        assert!(folders.is_empty(), "seed {seed}: bytes are left in {folders:?}");
        let leases: Vec<_> = world.bucket.list(&format!("tenant-{t}/leases")).try_collect().await.unwrap();
        assert_eq!(leases, [], "seed {seed}");
    }
    world.injector.trace()
}

#[test]
fn simulations_are_deterministic() {
    for seed in [1, 2, 3] {
        let run = || runtime().block_on(simulate(seed, Arc::default()));
        let one = run();
        let other = run();
        assert!(one.len() > 200, "{} calls", one.len());
        let differs = one.iter().zip(&other).position(|(a, b)| a != b);
        assert_eq!(differs.map(|at| (at, &one[at], &other[at])), None, "seed {seed}");
        assert_eq!(one.len(), other.len(), "seed {seed}");
    }
}

#[test]
fn answers_are_correct_while_a_large_tenant_is_sorted_through_faults() {
    let events = Arc::new(EventCounts::default());
    for seed in (0..SEEDS).filter(|seed| has_fleet(*seed)).take(4) {
        runtime().block_on(simulate(seed, events.clone()));
    }
    let metrics = events.compactor();
    let blocks = ["1", "2", "3"].map(|level| metrics.compactions_total.with([level]).get());
    let jobs = metrics.group_compaction_runs_started_total.get();
    assert!(
        blocks.iter().all(|blocks| *blocks > 8) && blocks.iter().sum::<u64>() > 2 * jobs,
        "{blocks:?} of {jobs} jobs"
    );
}

#[test]
#[ignore = "long: takes minutes"]
fn answers_are_correct_after_any_order_of_steps_and_faults() {
    let events = Arc::new(EventCounts::default());
    let one = std::env::var("FLAMESTORE_SIM_SEED").ok().and_then(|s| s.parse::<u64>().ok());
    let seeds: Vec<u64> = one.map_or_else(|| (0..SEEDS).collect(), |seed| vec![seed]);
    // Seeds are independent, so they run in parallel.
    let next = AtomicUsize::new(0);
    std::thread::scope(|scope| {
        for _ in 0..std::thread::available_parallelism().map_or(1, NonZero::get) {
            scope.spawn(|| {
                let runtime = runtime();
                while let Some(seed) = seeds.get(next.fetch_add(1, SeqCst)) {
                    runtime.block_on(simulate(*seed, events.clone()));
                }
            });
        }
    });
    let count = |counter: &AtomicU64| counter.load(SeqCst);
    let mut corrupt = events.corrupt.lock().clone();
    // Missing objects are reported too, so ignore them.
    corrupt.retain(|fault| !fault.contains("/index/") && !fault.contains("not there"));
    assert_eq!(corrupt, Vec::<String>::new(), "no other object in the bucket is damaged");
    if one.is_none() {
        for (what, count) in [
            ("checks", count(&events.checks)),
            ("compactions", events.compactor().compactor_compactions_total.get()),
            ("failed compactions", events.compactor().group_compactions_failures_total.get()),
            ("faults", count(&events.faults)),
            ("crashes", count(&events.crashes)),
            ("restarts with a log", count(&events.restarts_with_log)),
            ("blocks past retention", events.compactor().blocks_marked_for_deletion_total.with(["retention"]).get()),
            ("deleted blocks", events.compactor().blocks_cleaned_total.get()),
            ("deletions on request", count(&events.deletions)),
            ("damaged snapshots", count(&events.damaged)),
            ("blocks that lost objects", count(&events.missing_objects)),
            ("blocks marked as lost", count(&events.given_up)),
            ("uses of the bucket by another process", count(&events.other_processes)),
            ("indexes rebuilt from the blocks", count(&events.rebuilt)),
            ("roll-ups", count(&events.rolled_up)),
            ("starts with injected faults", count(&events.starts_with_faults)),
            ("calls that failed before their effect", count(&events.failed_before)),
            ("lost responses", count(&events.failed_after)),
            ("calls that were throttled", count(&events.throttled)),
            ("delayed calls", count(&events.delayed)),
            ("truncated reads", count(&events.partial_reads)),
            ("flipped bits", count(&events.flipped_bits)),
            ("outdated listings", count(&events.stale_lists)),
        ] {
            println!("{count} {what}");
            assert!(count >= SEEDS / 10, "too few {what}: {count}");
        }
    }
}
