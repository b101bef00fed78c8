//! Summarises the last two hours of large tenants by five minutes. The summary of an hour comes up to an hour after its end,
//! and until then the costs of functions would need the stacks of every service.

use std::collections::BTreeSet;
use std::time::Duration;

use flamestore_block::ulid::block_id;
use flamestore_block::{Meta, Shard};
use flamestore_flamegraph::summary::FEW_SERVICES;
use flamestore_index::{Index, Snapshot, View};
use flamestore_model::{Fault, TenantId, TimeRange};
use flamestore_summary::{Draft, ListedSummary, Period, SummaryInfo, SummaryJob, summary_range};
use flamestore_tasks::Periodic;

use super::job::Built;
use super::{Run, Scope, Wanted};
use crate::run::Compactor;

const KEPT_NANOS: i64 = 2 * Period::Hour.nanos();
const CHECK_INTERVAL: Duration = Duration::from_secs(150);
/// Interval at which a compactor looks for the parts of summaries that others have started.
const HELP_INTERVAL: Duration = Duration::from_secs(30);
/// A flush has the profiles of a window if it has some that are this much later.
const LATER_NANOS: i64 = 60_000_000_000;

impl Compactor {
    /// Runs beside compactions, which can take many minutes. These find the large tenants.
    pub(crate) async fn watch_large_tenants(&self) {
        let mut checked = self.clock.monotonic_nanos();
        let round = || {
            let checks = self.clock.since(checked) >= CHECK_INTERVAL;
            if checks {
                checked = self.clock.monotonic_nanos();
            }
            async move {
                let tenants = self.large_tenants.lock().await.clone();
                for tenant in tenants {
                    Box::pin(self.watch(&tenant, checks)).await;
                }
            }
        };
        Periodic::every(HELP_INTERVAL).after(HELP_INTERVAL).run(round).await;
    }

    /// Joins the work on divided summaries. If `checks` is set, it also starts those of five minutes that are due.
    async fn watch(&self, tenant: &TenantId, checks: bool) {
        // The next compaction run reports an index that cannot be read.
        let mut drafts = match self.admin.index(tenant).latest_root().await {
            Ok(Ok(root)) => root.summary_drafts().to_vec(),
            _ => Vec::new(),
        };
        drafts.retain(|draft| draft.summary.is_divided());
        if !drafts.iter().all(is_recent) {
            self.summary_queue.push(tenant, Scope::Started, None);
        }
        if checks || drafts.iter().any(is_recent) {
            // The error is logged.
            drop(Box::pin(self.summarise_recent(tenant)).await);
        }
    }

    /// Returns whether a tenant has many services now.
    pub(crate) fn is_large(&self, view: &View) -> bool {
        let recent = || view.live.iter().filter(|block| block.range().overlaps(self.recent_range()));
        let services: BTreeSet<&String> =
            recent().flat_map(|block| block.datasets.iter()).map(|it| &it.service_name).collect();
        // Only a large index has brief entries.
        services.len() > FEW_SERVICES || recent().any(Meta::is_brief)
    }

    /// Writes those that are due, the newest first, for at most the interval of the checks.
    pub(crate) async fn summarise_recent(&self, tenant: &TenantId) -> Result<(), Fault> {
        self.try_summarise_recent(&self.admin.index(tenant)).await.inspect_err(|fault| {
            tracing::warn!(target: "compactor", %tenant, %fault, "compactor: the last minutes cannot be summarised; queries read the samples");
        })
    }

    async fn try_summarise_recent(&self, index: &Index) -> Result<(), Fault> {
        let tenant = index.tenant();
        // The lock also keeps a compaction run and a check apart, which a lease of this process would not.
        let mut large_tenants = self.large_tenants.lock().await;
        let view = self.admin.view_for_plans(index).await?;
        if !self.is_large(&view) {
            large_tenants.remove(tenant);
            return Ok(());
        }
        large_tenants.insert(tenant.clone());
        let mut run = Run::new(self, index, view, CHECK_INTERVAL);
        run.prepare().await?;
        for window in self.due_windows(&run.view.snapshot) {
            if !run.has_time() {
                break;
            }
            Box::pin(run.write_recent(window)).await?;
        }
        Ok(())
    }

    /// Returns the windows with blocks that have no usable summary, the newest first.
    fn due_windows(&self, index: &Snapshot) -> Vec<TimeRange> {
        let recent = self.recent_range();
        let starts = (recent.from_nanos..recent.to_nanos).step_by(Period::FiveMinutes.nanos() as usize);
        // Queries read a few changed services from samples.
        let is_usable = |summary: &ListedSummary| summary.info.is_valid() && summary.hidden.is_empty();
        let is_due = |window: &TimeRange| {
            let is_needed = index.blocks.iter().any(|block| block.range().overlaps(*window))
                && !index.recent_summaries_in(*window).iter().any(is_usable);
            index.draft_of(*window).is_some() || (is_needed && self.is_flushed(index, *window))
        };
        let mut due: Vec<TimeRange> = starts.map(|start| Period::FiveMinutes.around(start)).filter(is_due).collect();
        due.reverse();
        due
    }

    /// Returns whether the profiles of a window are probably in blocks. Later ones would outdate its summary.
    fn is_flushed(&self, index: &Snapshot, window: TimeRange) -> bool {
        let age_nanos = self.clock.now_nanos() - window.to_nanos;
        let later = || index.blocks.iter().filter(|block| block.max_time_nanos > window.to_nanos + LATER_NANOS);
        if index.writers.is_empty() {
            return (age_nanos > 0 && later().next().is_some()) || age_nanos > Period::FiveMinutes.nanos();
        }
        let has_flushed =
            |ingester: &str| later().flat_map(Meta::origins).any(|origin| origin.flushed_by() == ingester);
        age_nanos > self.config.plan.settle.as_nanos() as i64
            || index.writers.iter().all(|it| has_flushed(&it.ingester))
    }

    /// From the start of the oldest window that is kept until now.
    pub(crate) fn recent_range(&self) -> TimeRange {
        let to_nanos = self.clock.now_nanos();
        TimeRange { from_nanos: Period::FiveMinutes.around(to_nanos - KEPT_NANOS).from_nanos, to_nanos }
    }
}

fn is_recent(draft: &Draft) -> bool {
    draft.summary.period == Period::FiveMinutes
}

impl Run<'_> {
    /// Leaves the commit to the compactor that finishes the last part.
    async fn write_recent(&mut self, window: TimeRange) -> Result<(), Fault> {
        let in_parts = |run: &Self| run.view.snapshot.draft_of(window).filter(|it| it.summary.is_divided()).cloned();
        if in_parts(self).is_none() {
            // Another compactor may have written the window during the earlier ones.
            let is_due = self.compactor.due_windows(&self.view.snapshot).contains(&window);
            let inputs = TimeRange { to_nanos: window.to_nanos, ..summary_range(window) };
            if !is_due || !Box::pin(self.open_blocks(inputs, &Shard::default())).await?.1 {
                return Ok(());
            }
            let wanted = [Wanted::new(Period::FiveMinutes, window.from_nanos)];
            Box::pin(self.start(block_id(0, &[b"recent summaries"]), &wanted)).await?;
        }
        self.write_drafts(Vec::from_iter(in_parts(self))).await.map(drop)
    }

    pub(super) async fn build_recent(&self, mut info: SummaryInfo, services: &Shard) -> Result<Built, Fault> {
        info.is_evicted = Some(false);
        let (blocks, are_all_open) = Box::pin(self.open_blocks(info.inputs(), services)).await?;
        info.is_outdated = !are_all_open;
        let job = SummaryJob {
            blocks,
            has_all_blocks: true,
            visible: self.visible_series(),
            ..SummaryJob::of_summaries(info, services.clone(), Vec::new())
        };
        Ok(Built::without_holes(self.compute(job).await?.0))
    }
}
