//! Chooses the stored form of an index: brief entries for a large tenant, and manifests for its settled days.

use flamestore_index::{Index, PartsOfSummaries, Snapshot, View};
use flamestore_model::Fault;
use flamestore_summary::{Period, SummaryInfo};
use futures::StreamExt;

use crate::run::Compactor;
use crate::sweep::PARALLEL_FOLDERS;

/// Number of services, summed over all blocks, from which an index is brief. They take about 3 MB of JSON.
const MAX_DATASETS: usize = 4096;

/// When the entries of an index move into manifests.
#[derive(Debug, Clone, Copy)]
pub struct ManifestRules {
    /// The number of days, including today, whose entries stay in the snapshot.
    pub open_days: i64,
    /// Fewer entries of earlier days are not worth the additional objects.
    pub min_entries: usize,
}

impl Default for ManifestRules {
    /// Yesterday is still compacted and summarised, and a query of the last 24 hours reads it.
    fn default() -> Self {
        ManifestRules { open_days: 2, min_entries: 32 }
    }
}

/// The other processes that use the bucket, as far as gossip shows them.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Members {
    /// This process has only just started.
    Unknown,
    Alone,
    /// Some run version 0.7, which takes an index with manifests for damaged.
    WithOld,
    Current,
}

impl Compactor {
    pub(crate) fn needs_conversion(&self, snapshot: &Snapshot) -> bool {
        needs_brief_entries(snapshot) || self.open_from_nanos(snapshot) != snapshot.open_from_nanos
    }

    /// Returns the value that [`Snapshot::open_from_nanos`] should have.
    fn open_from_nanos(&self, snapshot: &Snapshot) -> Option<i64> {
        let rules = self.config.manifests?;
        let can_all_read = match (self.parts.members)() {
            Members::WithOld => return None,
            Members::Unknown => false,
            // Another writer shows that this process is cut off from a cluster.
            Members::Alone => snapshot.writers.iter().all(|writer| writer.ingester == self.parts.name),
            Members::Current => true,
        };
        let today = Period::Day.around(self.clock.now_nanos());
        let open_from_nanos = today.from_nanos.saturating_add((1 - rules.open_days) * Period::Day.nanos());
        // SQL finds the parts of a day in the list of ids, which only such an index has.
        let lacks_list = snapshot.open_from_nanos.is_none() && divided_days(snapshot).next().is_some();
        if can_all_read && (lacks_list || snapshot.entries_to_settle(open_from_nanos) >= rules.min_entries) {
            Some(open_from_nanos)
        } else {
            snapshot.open_from_nanos
        }
    }

    /// Converts an index if that is due, and updates its list of ids. A cleanup calls this before it deletes blocks.
    pub(crate) async fn maintain_index(&self, index: &Index, view: &View) -> Result<(), Fault> {
        if self.needs_conversion(&view.snapshot) {
            self.convert_index(index, view).await
        } else if view.snapshot.open_from_nanos.is_some() || view.has_live_ids {
            Box::pin(self.publish_live_ids(index, &view.snapshot)).await
        } else {
            Ok(())
        }
    }

    /// Moves the entries of settled days into manifests, if that is due. Merges of an import can add years of them.
    pub(crate) async fn settle_days(&self, index: &Index, view: &View) -> Result<(), Fault> {
        if self.open_from_nanos(&view.snapshot) == view.snapshot.open_from_nanos {
            return Ok(());
        }
        self.convert_index(index, view).await
    }

    async fn convert_index(&self, index: &Index, view: &View) -> Result<(), Fault> {
        let edit = |snapshot: &mut Snapshot| {
            if needs_brief_entries(snapshot) {
                snapshot.set_brief(true);
            }
            snapshot.open_from_nanos = self.open_from_nanos(snapshot);
            Ok(())
        };
        let converted = self.admin.edit(index, view, edit).await?;
        let tenant = index.tenant();
        if converted.is_brief() && !view.snapshot.is_brief() {
            tracing::info!(target: "compactor", %tenant, "compactor: the index is now brief");
        }
        match (view.snapshot.open_from_nanos, converted.open_from_nanos) {
            (None, None) => return Ok(()),
            (None, Some(_)) => tracing::info!(target: "compactor", %tenant, "compactor: the index has manifests now"),
            (Some(_), None) => {
                tracing::info!(target: "compactor", %tenant, "compactor: the index has no manifests now: 0.7 can read it");
            }
            (Some(_), Some(_)) => {}
        }
        Box::pin(self.publish_live_ids(index, &converted)).await
    }

    /// A day whose parts cannot be found stays in the list, so that SQL fails and does not omit it.
    async fn publish_live_ids(&self, index: &Index, snapshot: &Snapshot) -> Result<(), Fault> {
        let store = self.parts.reads.summaries(index.tenant());
        let days = Vec::from_iter(divided_days(snapshot));
        let reads = Vec::from_iter(days.iter().map(|day| store.parts(day)));
        let found: Vec<_> = futures::stream::iter(reads).buffered(PARALLEL_FOLDERS).collect().await;
        let mut divided = PartsOfSummaries::new();
        for (day, parts) in days.into_iter().zip(found) {
            match parts {
                Err(fault) if fault.is_data_loss() => {}
                parts => drop(divided.insert(day.ulid, parts?)),
            }
        }
        index.publish_live_ids(snapshot, &divided).await
    }
}

fn divided_days(snapshot: &Snapshot) -> impl Iterator<Item = &SummaryInfo> {
    snapshot.summaries.iter().filter(|info| info.period == Period::Day && info.is_divided())
}

fn needs_brief_entries(snapshot: &Snapshot) -> bool {
    if snapshot.is_brief() {
        return false;
    }
    let datasets: usize = snapshot.blocks.iter().map(|meta| meta.datasets.len()).sum();
    datasets > MAX_DATASETS || snapshot.blocks.iter().any(|meta| meta.shard.is_range())
}
