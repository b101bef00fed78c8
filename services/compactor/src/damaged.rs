//! Quarantines blocks that queries found damaged. Compaction may never find them, because it does not read the largest
//! blocks again.

use flamestore_block::Ulid;
use flamestore_index::Snapshot;
use flamestore_model::{Fault, TenantId};

use crate::run::Compactor;

impl Compactor {
    /// Quarantines a block if it is damaged, so that the API shows it and compaction skips it.
    pub async fn check_reported_block(&self, tenant: &TenantId, block: Ulid) -> Result<(), Fault> {
        let index = self.admin.index(tenant);
        let view = self.admin.view(&index).await?;
        let Some(meta) = view.listed().find(|meta| meta.ulid == block) else { return Ok(()) };
        if view.snapshot.is_quarantined(block) {
            return Ok(());
        }
        let Some(found) = self.damage(tenant, meta, meta.level).await? else { return Ok(()) };
        let written_ms = self.last_written(tenant, block).await?;
        let now_ms = self.clock.now_millis();
        tracing::error!(
            target: "compactor", %tenant, %block, fault = %found,
            "compactor: a query found a damaged block; restore its files from a copy, or delete its folder"
        );
        let edit = |snapshot: &mut Snapshot| {
            view.list_in(snapshot);
            if snapshot.block(block).is_some() {
                snapshot.quarantine(block, &found, now_ms, written_ms);
            }
            Ok(())
        };
        self.admin.edit(&index, &view, edit).await?;
        self.count(tenant, &self.admin.view(&index).await?);
        Ok(())
    }
}
