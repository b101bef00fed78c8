//! Connects [`Admin`] to the configuration, the ingesters and the metrics of a process.

use std::sync::Arc;
use std::time::Duration;

use async_trait::async_trait;
use flamestore_config::{Config, Role};
use flamestore_contract::{Query, Scope, produce};
use flamestore_index::Index;
use flamestore_model::{Fault, FaultId, Select, TenantId, TimeRange};
use flamestore_remote::Peer;
use flamestore_server::{Context, DamageMetrics};
use futures::StreamExt;
use futures::future::join_all;

use crate::admin::{Admin, AdminConfig, AdminObserver, AdminParts, DeletionPeers};

/// A deletion does not wait longer for queriers.
const REFRESH_TIMEOUT: Duration = Duration::from_secs(2);

impl AdminConfig {
    pub fn of(Config { compactor, .. }: &Config) -> Self {
        AdminConfig {
            cleanup_interval: compactor.cleanup_interval,
            deletion_delay: compactor.deletion_delay,
            cleanup_enabled: compactor.block_cleanup_enabled,
            max_tenant_bytes: Some(compactor.max_tenant_bytes).filter(|n| *n > 0),
            max_parallel_metas: 16,
        }
    }
}

impl Admin {
    /// In a standalone process, the ingester must be built first.
    pub fn of(context: &Arc<Context>) -> Result<Arc<Self>, Fault> {
        let parts = AdminParts {
            bucket: context.bucket()?,
            overrides: context.overrides.clone(),
            clock: context.clock.clone(),
            rng: context.rng.clone(),
            peers: context.clone(),
            store: context.is_standalone.then(|| context.local_store.get()).transpose()?,
            observer: context.clone(),
        };
        Ok(Admin::new(AdminConfig::of(&context.config), parts))
    }
}

#[async_trait]
impl DeletionPeers for Context {
    async fn flush(&self, tenant: &TenantId) -> Result<(), Fault> {
        let latest = Index::new(self.bucket()?, tenant.clone(), self.clock.clone()).latest_root().await?;
        if self.is_standalone {
            self.peers.local.flush(Some(tenant)).await?;
        }
        // A single process finds writers only if a cluster has used its bucket.
        let writers = match latest {
            Err(_) if self.is_standalone => Vec::new(),
            latest => latest?.writers().to_vec(),
        };
        for writer in writers {
            let Some(member) = self.cluster.member(&writer.ingester) else {
                let message = format!(
                    "ingester {} may have profiles of the tenant but is not a member of the cluster: start it again, or \
                     forget it",
                    writer.ingester
                );
                return Err(Fault::of(FaultId::PartUnreachable, message));
            };
            self.peers.of(&member).flush(Some(tenant)).await?;
        }
        Ok(())
    }

    async fn refresh_queriers(&self, tenant: &TenantId) {
        if self.is_standalone {
            return;
        }
        // Any query reads the index. This one has a range that needs no block.
        let query = &[Query::Cost { select: Select::everything(TimeRange::from_millis(0, 0)), exact: false }];
        let mut reads = Vec::new();
        for querier in self.cluster.healthy(Role::Querier).iter().map(|querier| self.peers.of(querier)) {
            reads.push(
                produce(|out| async move { querier.read(tenant, &Scope::Everything, query, &out).await }).count(),
            );
        }
        let _ = tokio::time::timeout(REFRESH_TIMEOUT, join_all(reads)).await;
    }

    async fn remove_debug_info(&self, tenant: &TenantId) -> Result<(), Fault> {
        self.debuginfo()?.delete_all(tenant).await
    }
}

impl AdminObserver for Context {
    fn corrupt(&self, tenant: &TenantId, _: &Fault) {
        self.metrics.get::<DamageMetrics>().corrupt_objects_total.with([tenant.as_str()]).inc();
    }
}
