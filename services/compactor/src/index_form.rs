//! Makes the entries of a large index brief.

use flamestore_index::{Index, Snapshot, View};
use flamestore_model::Fault;

use crate::run::Compactor;

/// Number of services, summed over all blocks, from which an index is brief. They take about 3 MB of JSON.
const MAX_DATASETS: usize = 4096;

impl Compactor {
    pub(crate) fn needs_conversion(&self, snapshot: &Snapshot) -> bool {
        if snapshot.is_brief() {
            return false;
        }

        let datasets: usize = snapshot.blocks.iter().map(|meta| meta.datasets.len()).sum();
        datasets > MAX_DATASETS || snapshot.blocks.iter().any(|meta| meta.shard.is_range())
    }

    pub(crate) async fn convert_index(&self, index: &Index, view: &View) -> Result<(), Fault> {
        if !self.needs_conversion(&view.snapshot) {
            return Ok(());
        }
        let edit = |snapshot: &mut Snapshot| {
            snapshot.set_brief(true);
            Ok(())
        };
        self.admin.edit(index, view, edit).await?;
        tracing::info!(target: "compactor", tenant = %index.tenant(), "compactor: the index is now brief (version 3)");
        Ok(())
    }
}
