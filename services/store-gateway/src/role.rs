//! The store-gateway as a role of a process.

use std::sync::Arc;
use std::time::Duration;

use async_trait::async_trait;
use flamestore_memory::MemoryUse;
use flamestore_model::Fault;
use flamestore_reads::{ReadMetrics, SharedReads};
use flamestore_ring::{Role, key};
use flamestore_server::{Component, Context, RoleSpec};
use flamestore_tasks::Periodic;
use flamestore_telemetry::Metrics;
use flamestore_telemetry::metrics::gauge;
use tokio_util::sync::CancellationToken;

use crate::read::BlockReader;

const REPORT_INTERVAL: Duration = Duration::from_millis(500);
const RETRY_DELAY: Duration = Duration::from_secs(30);

pub const ROLE: RoleSpec = RoleSpec {
    role: Role::StoreGateway,
    memory: &[MemoryUse::Queries],
    metrics: &[Metrics::add::<ReadMetrics>],
    needs: None,
    member_id: None,
    ui_constants: None,
    build: |context| Box::pin(build(context)),
};

struct StoreGatewayRole {
    context: Arc<Context>,
    reader: Arc<BlockReader>,
    reads: SharedReads,
}

async fn build(context: Arc<Context>) -> Result<Arc<dyn Component>, Fault> {
    let reads = SharedReads::of(&context).await?;
    let reader = Arc::new(BlockReader::new(reads.context.clone()));
    context.peers.local.store_gateway.set(reader.clone());
    Ok(Arc::new(StoreGatewayRole { context, reader, reads }))
}

#[async_trait]
impl Component for StoreGatewayRole {
    async fn run(&self, stop: CancellationToken) -> Result<(), Fault> {
        let reports = Periodic::pausing(REPORT_INTERVAL).retrying(RETRY_DELAY, || self.report_unreadable());
        stop.run_until_cancelled(async { tokio::join!(reports, self.reads.clean_disk_cache(&self.context)) }).await;
        Ok(())
    }

    fn update_metrics(&self) {
        self.reads.update_metrics();
        if !self.context.is_standalone {
            self.reads.metrics.blocks_loaded.set(gauge(self.reader.metas.len()));
        }
    }
}

impl StoreGatewayRole {
    /// Reports the blocks that queries of this process could not read to a compactor, which quarantines them.
    async fn report_unreadable(&self) -> Result<(), Fault> {
        let (unreadable, mut result) = (&self.reads.context.unreadable, Ok(()));
        for block in unreadable.unreported() {
            let compactors = self.context.cluster.ring(Role::Compactor);
            let Some(compactor) = compactors.owners(key(&[block.tenant.as_str()])).next() else { break };
            match self.context.peers.of(compactor).report(&block).await {
                Ok(()) => unreadable.reported(block),
                Err(fault) => {
                    tracing::warn!(tenant = %block.tenant, %fault, "cannot report an unreadable block; will retry");
                    result = Err(fault);
                }
            }
        }
        result
    }
}
