//! Tests two compactors on one bucket, where leases avoid duplicate work.

use std::sync::Arc;
use std::sync::atomic::Ordering::SeqCst;
use std::time::Duration;

use flamestore_clock::ManualClock;
use flamestore_compactor::Compactor;
use flamestore_compactor::lease::{LEASE_FOR, SKEW};
use flamestore_objstore::{Bucket, BucketOperation};
use flamestore_objstore_testing::{Faulty, Verdict};
use futures::TryStreamExt;

use crate::same::{filled, live};
use crate::summaries::{set_limits, summary_objects};
use crate::support::{World, compactor, runtime, tenant_of};

const JOBS: u64 = 2;

/// Creates another compactor for the same store.
fn another(world: &World, bucket: &Bucket, clock: &Arc<ManualClock>, name: &str) -> Compactor {
    let engine = world.process.as_ref().unwrap().0.clone();
    compactor(&world.dir, bucket, clock, &world.events, &world.setup, engine, Some(name))
}

async fn leases(world: &World) -> usize {
    let mut found = 0;
    for t in 0..2 {
        let objects: Vec<_> = world.bucket.list(&format!("tenant-{t}/leases")).try_collect().await.unwrap();
        found += objects.len();
    }
    found
}

/// Checks that the six blocks of each tenant were compacted into one.
async fn assert_compacted(world: &World) {
    for t in 0..2 {
        assert_eq!(live(world, t).await.len(), 1);
    }
}

fn both_clocks(world: &World, other: &ManualClock, by: Duration) {
    world.clock.advance(by);
    other.advance(by);
}

#[test]
fn two_compactors_do_each_job_only_once() {
    runtime().block_on(async {
        let mut conflicts = 0;
        for round in 0..8 {
            let world = filled(|_| {}).await;
            let before = world.answers().await;
            let elsewhere = another(&world, &world.bucket, &world.clock, "elsewhere");
            let (one, other) = futures::join!(world.compactor().compact_all(), elsewhere.compact_all());
            assert!(one.is_ok() && other.is_ok(), "round {round}: {one:?} {other:?}");
            assert_eq!(
                world.events.compactor().group_compaction_runs_started_total.get(),
                JOBS,
                "round {round}: no work is done twice"
            );
            conflicts += world.events.of_tenants(|metrics| &metrics.lease_conflicts_total);
            assert_eq!(world.answers().await, before);
            assert_compacted(&world).await;
        }
        assert!(conflicts > 8, "the compactors must compete for most jobs: {conflicts}");
    });
}

#[test]
fn a_job_of_a_crashed_compactor_is_taken_over_after_its_lease_expires() {
    runtime().block_on(async {
        let world = filled(|_| {}).await;
        // The compactor fails at the first file of each block.
        let rule = |op: BucketOperation, path: &_| match (op, format!("{path}")) {
            (BucketOperation::PutCreate, path) if path.contains("/blocks/") => Verdict::FailBefore,
            (BucketOperation::Delete, _) => Verdict::FailBefore,
            _ => Verdict::Pass,
        };
        let dying = world.bucket.clone().through(|store| Arc::new(Faulty::by_rule(store, rule)));
        let elsewhere = another(&world, &dying, &world.clock, "elsewhere");
        elsewhere.compact_all().await.unwrap_err();
        drop(elsewhere);
        assert_eq!((world.events.compactor().group_compaction_runs_started_total.get(), leases(&world).await), (2, 2));

        world.compactor().compact_all().await.unwrap();
        assert_eq!(world.events.compactor().group_compaction_runs_started_total.get(), 2, "the lease is still valid");
        world.clock.advance(LEASE_FOR);
        world.compactor().compact_all().await.unwrap();
        assert_eq!(
            world.events.compactor().group_compaction_runs_started_total.get(),
            2,
            "the clock of the owner may be behind"
        );
        world.clock.advance(SKEW + Duration::from_secs(1));
        world.compactor().compact_all().await.unwrap();
        assert_eq!(world.events.compactor().group_compaction_runs_started_total.get(), 4);
        assert_compacted(&world).await;
        assert_eq!(leases(&world).await, 4, "each job has a second term");

        world.clock.advance(Duration::from_secs(2 * 3600));
        world.compactor().clean_all().await.unwrap();
        assert_eq!(leases(&world).await, 0, "expired leases are deleted");
    });
}

#[test]
fn summaries_wait_for_the_lease_of_another_compactor() {
    runtime().block_on(async {
        let world = filled(|_| {}).await;
        world.compactor().compact_all().await.unwrap();
        let rule = |op: BucketOperation, path: &_| match (op, format!("{path}")) {
            (BucketOperation::PutCreate | BucketOperation::Put, path) if path.contains("/summaries/") => {
                Verdict::FailBefore
            }
            (BucketOperation::Delete, _) => Verdict::FailBefore,
            _ => Verdict::Pass,
        };
        let dying = world.bucket.clone().through(|store| Arc::new(Faulty::by_rule(store, rule)));
        let elsewhere = another(&world, &dying, &world.clock, "elsewhere");
        set_limits(&world, "10d");
        let limits = world.compactor().admin.parts.overrides.of(&tenant_of(0));
        elsewhere.admin.parts.overrides.replace([(tenant_of(0), (*limits).clone())]);
        let of_merges = leases(&world).await;
        let _ = elsewhere.compact_all().await;
        assert_eq!(leases(&world).await, of_merges + 1);

        world.compactor().compact_all().await.unwrap();
        assert_eq!(summary_objects(&world).await, Vec::<String>::new());
        world.clock.advance(LEASE_FOR + SKEW + Duration::from_secs(1));
        world.compactor().compact_all().await.unwrap();
        assert!(!summary_objects(&world).await.is_empty());
    });
}

#[test]
fn a_restarted_process_keeps_its_leases() {
    runtime().block_on(async {
        let mut world = filled(|_| {}).await;
        // The bucket fails after the calls that acquire the first lease.
        let mut calls = 8;
        while leases(&world).await == 0 {
            world.calls_left.store(calls, SeqCst);
            let _ = world.compactor().compact_all().await;
            world.crash().await;
            calls += 1;
        }
        assert!(live(&world, 0).await.len() + live(&world, 1).await.len() > 2, "the job was interrupted");
        world.compactor().compact_all().await.unwrap();
        assert_eq!(world.events.of_tenants(|metrics| &metrics.lease_conflicts_total), 0);
        assert_compacted(&world).await;
    });
}

#[test]
fn a_wrong_clock_only_causes_duplicate_work() {
    runtime().block_on(async {
        let day = 86_400_000_000_000;
        for ahead in [-day, day] {
            let world = filled(|_| {}).await;
            let before = world.answers().await;
            let now = flamestore_clock::Clock::now_nanos(&*world.clock);
            let clock = ManualClock::at_nanos(now + ahead);
            let rule = |op: BucketOperation, path: &_| match (op, format!("{path}")) {
                (BucketOperation::PutCreate, path) if path.contains("/blocks/") => Verdict::FailBefore,
                (BucketOperation::Delete, _) => Verdict::FailBefore,
                _ => Verdict::Pass,
            };
            let dying = world.bucket.clone().through(|store| Arc::new(Faulty::by_rule(store, rule)));
            // If the clock is a day behind, no job is due yet.
            let elsewhere = another(&world, &dying, &clock, "elsewhere");
            if ahead > 0 {
                elsewhere.compact_all().await.unwrap_err();
                world.compactor().compact_all().await.unwrap();
                assert_eq!(
                    world.events.compactor().group_compaction_runs_started_total.get(),
                    2,
                    "a lease from a fast clock is valid for the normal duration"
                );
                both_clocks(&world, &clock, LEASE_FOR + SKEW + Duration::from_secs(1));
            } else {
                // With this clock, leases have expired when they are created.
                clock.advance(Duration::from_nanos(day as u64) - LEASE_FOR - SKEW - Duration::from_secs(1));
                elsewhere.compact_all().await.unwrap_err();
            }
            assert_eq!(leases(&world).await, 2);
            world.compactor().compact_all().await.unwrap();
            assert_eq!(world.events.compactor().group_compaction_runs_started_total.get(), 4, "{ahead}");
            assert_eq!(world.answers().await, before);
            assert_compacted(&world).await;
        }
    });
}

#[test]
fn compaction_works_without_leases() {
    runtime().block_on(async {
        for verdict in
            [Verdict::FailBefore, Verdict::FailAfter, Verdict::Throttle, Verdict::StaleList, Verdict::FlipBit]
        {
            let world = filled(|_| {}).await;
            let rule = move |_: BucketOperation, path: &_| match format!("{path}") {
                path if path.contains("/leases") => verdict,
                _ => Verdict::Pass,
            };
            let bucket = world.bucket.clone().through(|store| Arc::new(Faulty::by_rule(store, rule)));
            for name in ["one", "other"] {
                another(&world, &bucket, &world.clock, name).compact_all().await.unwrap();
            }
            assert_compacted(&world).await;
            let failed = world.events.of_tenants(|metrics| &metrics.lease_failures_total);
            let lies = matches!(verdict, Verdict::StaleList | Verdict::FlipBit);
            assert_eq!(failed > 0, !lies, "{verdict:?}: {failed}");
        }
    });
}

#[test]
fn a_damaged_lease_is_reported_and_ignored() {
    runtime().block_on(async {
        let world = filled(|_| {}).await;
        let rule = |op: BucketOperation, path: &_| match (op, format!("{path}")) {
            (BucketOperation::PutCreate, path) if path.contains("/blocks/") => Verdict::FailBefore,
            (BucketOperation::Delete, _) => Verdict::FailBefore,
            _ => Verdict::Pass,
        };
        let dying = world.bucket.clone().through(|store| Arc::new(Faulty::by_rule(store, rule)));
        another(&world, &dying, &world.clock, "elsewhere").compact_all().await.unwrap_err();
        let mut keys: Vec<String> = world.bucket.list("").map_ok(|o| o.key).try_collect().await.unwrap();
        keys.retain(|key| key.contains("/leases/"));
        assert_eq!(keys.len(), 2);
        for key in &keys {
            let mut bytes = world.bucket.get(key).await.unwrap().to_vec();
            let at = bytes.len() / 3;
            bytes[at] ^= 1;
            world.bucket.put(key, bytes.into()).await.unwrap();
        }
        world.compactor().compact_all().await.unwrap();
        assert_compacted(&world).await;
        let reports = world.events.corrupt.lock().clone();
        assert!(keys.iter().all(|key| reports.iter().any(|t| t.contains(key.as_str()))), "{reports:?}");
    });
}
