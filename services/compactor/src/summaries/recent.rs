//! Summarises the last two hours of large tenants by five minutes. The summary of an hour comes up to an hour after its end,
//! and until then the costs of functions would need the stacks of every service.

use std::collections::BTreeSet;
use std::time::Duration;

use flamestore_block::Meta;
use flamestore_block::ulid::block_id;
use flamestore_flamegraph::summary::FEW_SERVICES;
use flamestore_index::{Index, Snapshot, View};
use flamestore_model::{Fault, TenantId, TimeRange};
use flamestore_summary::{ListedSummary, Period, SummaryInfo, SummaryJob};
use flamestore_tasks::Periodic;

use super::{Update, new_info};
use crate::run::Compactor;

const KEPT_NANOS: i64 = 2 * Period::Hour.nanos();
const CHECK_INTERVAL: Duration = Duration::from_secs(150);
/// A flush has the profiles of a window if it has some that are this much later.
const LATER_NANOS: i64 = 60_000_000_000;

impl Compactor {
    /// Runs beside compactions, which can take many minutes. These find the large tenants.
    pub(crate) async fn summarise_recent_periodically(&self) {
        let round = || async {
            let tenants = self.large_tenants.lock().await.clone();
            for tenant in tenants {
                // The error is logged.
                drop(Box::pin(self.summarise_recent(&tenant)).await);
            }
        };
        Periodic::every(CHECK_INTERVAL).after(CHECK_INTERVAL).run(round).await;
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
        let view = self.listed_view(index).await?;
        if !self.is_large(&view) {
            large_tenants.remove(tenant);
            return Ok(());
        }
        large_tenants.insert(tenant.clone());
        let due = self.due_windows(&view.snapshot);
        if due.is_empty() {
            return Ok(());
        }
        let job = block_id(0, &[b"recent summaries"]);
        let leases = Box::pin(self.leases.tenant_leases(tenant)).await;
        if !leases.is_free(job) {
            return Ok(());
        }
        let Some(lease) = Box::pin(self.leases.lease(tenant, job, vec![job], &leases)).await else { return Ok(()) };
        let started = self.clock.monotonic_nanos();
        let work = async {
            for window in due.into_iter().take_while(|_| self.clock.since(started) <= CHECK_INTERVAL) {
                // A merge in the meantime would fail the commit.
                let view = self.listed_view(index).await?;
                let written = Vec::from_iter(Box::pin(self.summarise_window(tenant, &view.snapshot, window)).await?);
                Box::pin(self.commit_summaries(index, &view, Update { written, ..Update::default() })).await?;
            }
            Ok(())
        };
        let ended = self.leases.hold_during(&lease, Box::pin(work)).await;
        self.leases.release(&lease).await;
        ended
    }

    /// Returns a view whose snapshot has the newest flushes.
    async fn listed_view(&self, index: &Index) -> Result<View, Fault> {
        let mut view = self.admin.view_for_plans(index).await?;
        if view.unlisted > 0 {
            view.snapshot = Box::pin(self.list(index, &view)).await?;
        }
        Ok(view)
    }

    /// Returns `None` if a block cannot be opened.
    async fn summarise_window(
        &self,
        tenant: &TenantId,
        base: &Snapshot,
        window: TimeRange,
    ) -> Result<Option<SummaryInfo>, Fault> {
        let mut info = new_info(base, Period::FiveMinutes, window.from_nanos, self.clock.now_nanos());
        info.is_evicted = Some(false);
        let (blocks, are_all_open) = Box::pin(self.open_blocks(tenant, base, info.inputs())).await?;
        if !are_all_open {
            return Ok(None);
        }
        let job = SummaryJob {
            blocks,
            blocks_of_day: Vec::new(),
            has_all_blocks: true,
            visible: self.visible_series(tenant),
            ..SummaryJob::of_summaries(info, Vec::new())
        };
        Ok(Some(self.write_summary(tenant, job, |_| Vec::new()).await?.0))
    }

    /// Returns the windows with blocks that have no usable summary, the newest first.
    fn due_windows(&self, index: &Snapshot) -> Vec<TimeRange> {
        let recent = self.recent_range();
        let starts = (recent.from_nanos..recent.to_nanos).step_by(Period::FiveMinutes.nanos() as usize);
        // Queries read a few changed services from samples.
        let is_usable = |summary: &ListedSummary| summary.info.is_valid() && summary.hidden.is_empty();
        let is_due = |window: &TimeRange| {
            index.blocks.iter().any(|block| block.range().overlaps(*window))
                && !index.recent_summaries_in(*window).iter().any(is_usable)
                && self.is_flushed(index, *window)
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
