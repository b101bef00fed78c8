//! Tests the work on summaries beside merges and other compactors.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering::SeqCst};
use std::time::Duration;

use flamestore_compactor::{Compactor, CompactorConfig};
use flamestore_objstore::BucketOperation;
use flamestore_objstore_testing::{Faulty, Verdict};
use futures::FutureExt;
use futures::future::{BoxFuture, join_all};
use object_store::path::Path;
use tokio::sync::{Barrier, Notify};

use crate::same::live;
use crate::summaries::{HOUR_MS, MINUTE_MS, START_MS, costs, maintain, profile, push, run};
use crate::support::{EventCounts, TYPE, World, compactor, runtime, tenant_of};
use crate::tenant::{DAY_MS, Tenant, divided, usual};

/// A test that waits longer has a deadlock.
const MAX_WAIT: Duration = Duration::from_secs(300);

/// Returns a further compactor, which waits for `before_upload` when it is about to finish a summary or a part with data.
fn other_compactor(
    world: &World,
    name: &str,
    events: &Arc<EventCounts>,
    before_upload: impl Fn() -> BoxFuture<'static, ()> + Send + Sync + 'static,
) -> Compactor {
    let delay = move |operation, path: &Path| {
        let is_upload = operation == BucketOperation::PutCreate && path.as_ref().ends_with("/services.parquet");
        if is_upload { before_upload() } else { async {}.boxed() }
    };
    let faulty = |store| Faulty::by_rule(store, |_, _: &Path| Verdict::Pass).delayed_by_path(delay);
    let bucket = world.bucket.clone().through(|store| Arc::new(faulty(store)));
    let engine = world.process.as_ref().unwrap().0.clone();
    let other = compactor(&world.dir, &bucket, &world.clock, events, &world.setup, engine, Some(name));
    let limits = world.compactor().admin.parts.overrides.of(&tenant_of(0));
    other.admin.parts.overrides.replace([(tenant_of(0), (*limits).clone())]);
    other
}

/// Stops a compactor before its first upload.
#[derive(Default)]
struct Pause {
    was_reached: AtomicBool,
    reached: Notify,
    ended: Notify,
}

impl Pause {
    fn compactor(self: &Arc<Self>, world: &World) -> Compactor {
        let pause = self.clone();
        other_compactor(world, "paused", &world.events, move || pause.clone().wait().boxed())
    }

    async fn wait(self: Arc<Self>) {
        if !self.was_reached.swap(true, SeqCst) {
            self.reached.notify_one();
            self.ended.notified().await;
        }
    }
}

/// Runs a compaction, and `meanwhile` during its first job on a summary.
async fn compact_around(paused: &Compactor, pause: &Pause, meanwhile: impl Future<Output = ()>) {
    let meanwhile = async {
        pause.reached.notified().await;
        meanwhile.await;
        pause.ended.notify_one();
    };
    let both = async { tokio::join!(Box::pin(paused.compact_all()), Box::pin(meanwhile)).0 };
    tokio::time::timeout(MAX_WAIT, both).await.unwrap().unwrap();
}

const WHOLE_AND_DIVIDED: [fn(&mut CompactorConfig); 2] = [usual, divided];

#[test]
fn merges_and_late_profiles_during_a_job_discard_no_work() {
    for tune in WHOLE_AND_DIVIDED {
        runtime().block_on(async {
            let mut tenant = Tenant::start(1, tune).await;
            tenant.send(0..3, 4..6).await;
            let pause = Arc::<Pause>::default();
            let paused = pause.compactor(&tenant.world);
            let meanwhile = async {
                let sources = live(&tenant.world, 0).await;
                tenant.send([1], 5..6).await;
                tenant.world.compactor().compact_all().await.unwrap();
                let merged = live(&tenant.world, 0).await;
                assert!(sources.iter().all(|source| merged.iter().all(|block| block.ulid != source.ulid)));
            };
            compact_around(&paused, &pause, meanwhile).await;
            let index = tenant.index().await;
            let hour = index.summaries.iter().find(|it| it.ulid.unix_ms() as i64 == START_MS + 5 * HOUR_MS).unwrap();
            assert_eq!(Vec::from_iter(&hour.changed), ["svc-1"]);
            tenant.assert_whole().await;

            tenant.pass(40).await;
            tenant.assert_whole().await;
            assert_eq!(run(&tenant.world, costs("{}", START_MS, START_MS + DAY_MS), true).await.reads.blocks, 0);
            assert_eq!(tenant.world.events.compactor().summaries_discarded_total.get(), 0);
        });
    }
}

#[test]
fn a_deletion_during_a_job_waits_for_its_summary() {
    for tune in WHOLE_AND_DIVIDED {
        runtime().block_on(async {
            let mut tenant = Tenant::start(2, tune).await;
            tenant.send(0..3, 4..5).await;
            let pause = Arc::<Pause>::default();
            let paused = pause.compactor(&tenant.world);
            let is_done = async |tenant: &Tenant| tenant.index().await.deletions[0].done_ms.is_some();
            let meanwhile = async {
                tenant.delete("{service_name=\"svc-0\"}", 0..24).await;
                for _ in 0..3 {
                    // The lease of the job is still valid.
                    tenant.pass(2).await;
                }
                assert!(!is_done(&tenant).await);
            };
            compact_around(&paused, &pause, meanwhile).await;
            tenant.sent.remove("svc-0");
            tenant.assert_whole().await;
            tenant.expire().await;
            tenant.assert_whole().await;
            assert!(is_done(&tenant).await);
        });
    }
}

#[test]
fn work_whose_draft_the_index_has_lost_is_counted_and_done_again() {
    for tune in WHOLE_AND_DIVIDED {
        runtime().block_on(async {
            let mut tenant = Tenant::start(3, tune).await;
            tenant.send(0..3, 4..5).await;
            let pause = Arc::<Pause>::default();
            let paused = pause.compactor(&tenant.world);
            // Version 0.7 drops the drafts with each edit.
            let meanwhile = async {
                let index = paused.admin.index(&tenant_of(0));
                let drop_drafts = |snapshot: &mut flamestore_index::Snapshot| {
                    snapshot.summary_drafts.clear();
                    Ok(())
                };
                index.amend(1, drop_drafts).await.unwrap();
            };
            compact_around(&paused, &pause, meanwhile).await;
            assert!(tenant.world.events.compactor().summaries_discarded_total.get() > 0);
            tenant.expire().await;
            tenant.assert_whole().await;
        });
    }
}

#[test]
fn another_compactor_finishes_the_parts_of_one_that_was_killed() {
    runtime().block_on(async {
        let mut tenant = Tenant::start(4, divided).await;
        tenant.send(0..3, 4..5).await;
        let pause = Arc::<Pause>::default();
        let killed = pause.compactor(&tenant.world);
        tokio::select! {
            ended = Box::pin(killed.compact_all()) => panic!("it has not paused: {ended:?}"),
            () = pause.reached.notified() => {}
        }
        maintain(&tenant.world).await;
        assert_eq!(tenant.index().await.summary_drafts.len(), 1, "the lease of one part is still valid");
        tenant.pass(10).await;
        assert_eq!(tenant.index().await.summary_drafts, []);
        assert_eq!(run(&tenant.world, costs("{}", START_MS, START_MS + DAY_MS), true).await.reads.blocks, 0);
        assert_eq!(tenant.world.events.compactor().summaries_discarded_total.get(), 0);
        tenant.assert_whole().await;
    });
}

#[test]
fn the_drafts_of_a_day_end_when_all_its_profiles_are_deleted() {
    runtime().block_on(async {
        let mut tenant = Tenant::start(7, divided).await;
        tenant.send(0..3, 0..24).await;
        let pause = Arc::<Pause>::default();
        let killed = pause.compactor(&tenant.world);
        tokio::select! {
            ended = Box::pin(killed.compact_all()) => panic!("it has not paused: {ended:?}"),
            () = pause.reached.notified() => {}
        }
        assert_eq!(tenant.index().await.summaries, []);
        tenant.delete("{service_name=~\"svc-.*\"}", 0..24).await;
        for _ in 0..3 {
            tenant.pass(40).await;
        }
        let index = tenant.index().await;
        assert!(index.summary_drafts.is_empty() && index.deletions[0].done_ms.is_some(), "{index:?}");
    });
}

/// The barrier gives all jobs the same duration. It opens only if four different parts are in work.
#[test]
fn four_compactors_write_a_quarter_of_the_parts_each() {
    runtime().block_on(async {
        let world = World::tuned(5, Arc::default(), divided).await;
        crate::summaries::set_limits(&world, "10d");
        world.clock.advance(Duration::from_secs(90 * 60));
        push(&world, (0..12).map(|service| profile(&world, service, 0, START_MS + 10 * MINUTE_MS, TYPE)).collect())
            .await;
        world.engine().flush().await.unwrap();
        let barrier = Arc::new(Barrier::new(4));
        let events: [Arc<EventCounts>; 4] = Default::default();
        let work = async |number: usize| {
            let barrier = barrier.clone();
            let wait = move || {
                let barrier = barrier.clone();
                async move { _ = barrier.wait().await }.boxed()
            };
            let compactor = other_compactor(&world, &format!("compactor-{number}"), &events[number], wait);
            let index = compactor.admin.index(&tenant_of(0));
            while index.latest().await.unwrap().snapshot.unwrap().summaries.is_empty() {
                compactor.compact_all().await.unwrap();
                tokio::time::sleep(Duration::from_millis(10)).await;
            }
        };
        tokio::time::timeout(MAX_WAIT, join_all((0..4).map(|number| Box::pin(work(number))))).await.unwrap();
        assert_eq!(events.each_ref().map(|it| it.compactor().summaries_computed_total.get()), [3; 4]);
    });
}

#[test]
fn a_compactor_keeps_merging_while_it_summarises() {
    runtime().block_on(async {
        let mut tenant = Tenant::start(6, |config| config.compaction_interval = Duration::from_millis(50)).await;
        tenant.send([0], 4..5).await;
        let pause = Arc::<Pause>::default();
        let paused = pause.compactor(&tenant.world);
        let merges_in_pause = async {
            pause.reached.notified().await;
            tenant.send([1], 4..5).await;
            while live(&tenant.world, 0).await.len() > 1 {
                tokio::time::sleep(Duration::from_millis(10)).await;
            }
        };
        tokio::time::timeout(MAX_WAIT, Box::pin(paused.run(Box::pin(merges_in_pause)))).await.unwrap();
        assert_eq!(tenant.index().await.summaries, []);
    });
}
