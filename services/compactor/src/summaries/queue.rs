//! Runs the work on summaries beside the merges. A tenant joins the queue when its merges have ended.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::time::Duration;

use flamestore_index::View;
use flamestore_model::{Fault, TenantId};
use parking_lot::Mutex;
use tokio::sync::Notify;
use tokio::time::{Instant, sleep_until};

use super::{Progress, Run, Scope};
use crate::index_form::Members;
use crate::run::Compactor;

/// Number of tenants at the front of the queue that keep the view of their merges. The others read it again.
const MAX_KEPT_VIEWS: usize = 4;
/// While other compactors have the remaining work, the pause is this share of the time waited so far, within these bounds.
const PAUSES_PER_WAIT: u32 = 4;
const MIN_PAUSE: Duration = Duration::from_millis(250);
const MAX_PAUSE: Duration = Duration::from_secs(30);

/// The merges of a compaction run. The run ends with the summaries that they have queued.
pub(crate) struct MergeRound {
    pub(crate) processed: usize,
    pub(crate) failed: BTreeSet<TenantId>,
    pub(crate) skipped: usize,
}

struct Visit {
    tenant: TenantId,
    scope: Scope,
    view: Option<Box<View>>,
}

enum Task {
    Visit(Visit),
    End(MergeRound),
}

/// It has each tenant at most once, and at most one end of a run.
#[derive(Default)]
pub(crate) struct SummaryQueue {
    tasks: Mutex<VecDeque<Task>>,
    added: Notify,
    /// The tenants whose summaries have failed since the last end of a run.
    failed: Mutex<BTreeSet<TenantId>>,
}

/// A tenant whose remaining work other compactors have.
struct Wait {
    since: Instant,
    until: Option<Instant>,
    scope: Scope,
}

struct Visited {
    progress: Progress,
    has_worked: bool,
}

impl SummaryQueue {
    pub(super) fn push(&self, tenant: &TenantId, scope: Scope, view: Option<View>) {
        let mut tasks = self.tasks.lock();
        let queued = tasks.iter_mut().find_map(|task| match task {
            Task::Visit(visit) if visit.tenant == *tenant => Some(visit),
            _ => None,
        });
        if let Some(visit) = queued {
            visit.scope = visit.scope.max(scope);
            visit.view = None;
        } else {
            let view = view.filter(|_| tasks.len() < MAX_KEPT_VIEWS).map(Box::new);
            tasks.push_back(Task::Visit(Visit { tenant: tenant.clone(), scope, view }));
        }
        self.added.notify_one();
    }

    fn pop(&self) -> Option<Task> {
        self.tasks.lock().pop_front()
    }
}

impl Compactor {
    pub(crate) fn queue_summaries(&self, tenant: &TenantId, view: View) {
        let snapshot = &view.snapshot;
        let needs_summaries = self.needs_summaries(snapshot, self.ages(tenant, snapshot));
        if needs_summaries || !snapshot.summary_drafts.is_empty() || self.is_large(&view) {
            self.summary_queue.push(tenant, Scope::Due, Some(view));
        }
    }

    /// An earlier run whose summaries are still queued ends at once.
    pub(crate) fn queue_end_of_run(&self, round: MergeRound) {
        let mut tasks = self.summary_queue.tasks.lock();
        let earlier = tasks.iter().position(|task| matches!(task, Task::End(_)));
        if let Some(Task::End(earlier)) = earlier.and_then(|at| tasks.remove(at)) {
            self.end_run(earlier);
        }
        tasks.push_back(Task::End(round));
        self.summary_queue.added.notify_one();
    }

    fn end_run(&self, MergeRound { processed, mut failed, skipped }: MergeRound) {
        failed.append(&mut self.summary_queue.failed.lock());
        self.metrics.run_ended(processed, failed.len(), skipped, self.clock.now_millis());
    }

    /// Visits each queued tenant once. Returns the last error.
    pub(crate) async fn summarise_queued(&self) -> Result<(), Fault> {
        let mut last = Ok(());
        while let Some(task) = self.summary_queue.pop() {
            match task {
                Task::Visit(visit) => last = Box::pin(self.visit(visit)).await.map(drop).and(last),
                Task::End(round) => self.end_run(round),
            }
        }
        last
    }

    /// Visits the queued tenants, and again as long as they have work left. Never returns.
    pub(crate) async fn summarise_continually(&self) {
        let queue = &self.summary_queue;
        let mut waits = BTreeMap::<TenantId, Wait>::new();
        loop {
            for (tenant, wait) in &mut waits {
                if wait.until.take_if(|until| *until <= Instant::now()).is_some() {
                    queue.push(tenant, wait.scope, None);
                }
            }
            let visit = match queue.pop() {
                Some(Task::Visit(visit)) => visit,
                Some(Task::End(round)) => {
                    self.end_run(round);
                    continue;
                }
                None => {
                    let next = waits.values().filter_map(|wait| wait.until).min();
                    tokio::select! {
                        biased;
                        () = queue.added.notified() => {}
                        () = sleep_until(next.unwrap_or_else(Instant::now)), if next.is_some() => {}
                    }
                    continue;
                }
            };
            let tenant = visit.tenant.clone();
            let scope = visit.scope;
            let is_new_member = (self.parts.members)() == Members::Unknown;
            let earlier = waits.remove(&tenant);
            // An error has been logged, and the next run retries.
            let Ok(Visited { progress, has_worked }) = Box::pin(self.visit(visit)).await else { continue };
            match progress {
                Progress::Done => {}
                Progress::OutOfTime => queue.push(&tenant, scope, None),
                Progress::Waiting => {
                    let now = Instant::now();
                    let since = earlier.filter(|_| !has_worked).map_or(now, |wait| wait.since);
                    let pause = ((now - since) / PAUSES_PER_WAIT).clamp(MIN_PAUSE, MAX_PAUSE);
                    // A process that does not know the members yet has not started the divided hours.
                    let scope = if is_new_member { scope } else { Scope::Started };
                    waits.insert(tenant, Wait { since, until: Some(now + pause), scope });
                }
            }
        }
    }

    async fn visit(&self, Visit { tenant, scope, view }: Visit) -> Result<Visited, Fault> {
        let visited = Box::pin(self.try_visit(&tenant, scope, view)).await;
        if visited.is_err() {
            self.summary_queue.failed.lock().insert(tenant);
        }
        visited
    }

    async fn try_visit(&self, tenant: &TenantId, scope: Scope, view: Option<Box<View>>) -> Result<Visited, Fault> {
        let report = |fault: &Fault| {
            tracing::warn!(
                target: "compactor", %tenant, %fault,
                "compactor: a summary cannot be written; queries read the samples, and the next run will retry it"
            );
        };
        let index = self.admin.index(tenant);
        let view = match view {
            Some(view) => *view,
            None => self.admin.view_for_plans(&index).await.inspect_err(report)?,
        };
        let needs_recent = scope == Scope::Due && self.is_large(&view);
        let mut run = Run::new(self, &index, view, self.config.compaction_interval / 2);
        let progress = Box::pin(run.summarise(scope)).await.inspect_err(report);
        let has_worked = run.jobs > 0;
        drop(run);
        let recent = if needs_recent { Box::pin(self.summarise_recent(tenant)).await } else { Ok(()) };
        Ok(Visited { progress: recent.and(progress)?, has_worked })
    }
}
