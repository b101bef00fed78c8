//! The store-gateway as a role of a process.

use std::sync::Arc;
use std::time::Duration;

use async_trait::async_trait;
use flamestore_memory::MemoryUse;
use flamestore_model::Fault;
use flamestore_ring::{Role, key};
use flamestore_server::{Component, Context, RoleSpec};
use flamestore_telemetry::metrics::gauge;
use tokio_util::sync::CancellationToken;

use crate::read::BlockReader;

const REPORT_INTERVAL: Duration = Duration::from_millis(500);
const RETRY_DELAY: Duration = Duration::from_secs(30);

pub const ROLE: RoleSpec = RoleSpec {
    role: Role::StoreGateway,
    memory: &[MemoryUse::Queries],
    needs: None,
    member_id: None,
    build: |context| Box::pin(build(context)),
};

struct StoreGatewayRole {
    context: Arc<Context>,
    reader: Arc<BlockReader>,
}

async fn build(context: Arc<Context>) -> Result<Arc<dyn Component>, Fault> {
    let reader = Arc::new(BlockReader::new(context.reads().await?));
    context.peers.local.store_gateway.set(reader.clone());
    Ok(Arc::new(StoreGatewayRole { context, reader }))
}

#[async_trait]
impl Component for StoreGatewayRole {
    async fn run(&self, stop: CancellationToken) -> Result<(), Fault> {
        while stop.run_until_cancelled(self.report_unreadable()).await.is_some() {}
        Ok(())
    }

    fn update_metrics(&self) {
        if !self.context.is_standalone {
            self.context.metrics.query.blocks_loaded.set(gauge(self.reader.metas.len()));
        }
    }
}

impl StoreGatewayRole {
    /// Reports the blocks that queries of this process could not read to a compactor, which quarantines them.
    async fn report_unreadable(&self) {
        let (unreadable, mut delay) = (&self.reader.reads.unreadable, REPORT_INTERVAL);
        for block in unreadable.unreported() {
            let compactors = self.context.cluster.ring(Role::Compactor);
            let Some(compactor) = compactors.owners(key(&[block.tenant.as_str()])).next() else { break };
            match self.context.peers.of(compactor).report(&block).await {
                Ok(()) => unreadable.reported(block),
                Err(fault) => {
                    tracing::warn!(tenant = %block.tenant, %fault, "cannot report an unreadable block; will retry");
                    delay = RETRY_DELAY;
                }
            }
        }
        tokio::time::sleep(delay).await;
    }
}
