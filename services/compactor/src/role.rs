//! The compactor as a role of a process.

use std::sync::Arc;

use async_trait::async_trait;
use flamestore_admin::Admin;
use flamestore_api::UnreadableBlock;
use flamestore_block::Ulid;
use flamestore_config::Role;
use flamestore_memory::MemoryUse;
use flamestore_model::{Fault, ProfileId};
use flamestore_remote::CompactorHandler;
use flamestore_server::{Component, Context, Endpoints, RoleSpec};
use tokio_util::sync::CancellationToken;

use crate::metrics::Recorder;
use crate::{Compactor, CompactorConfig, CompactorParts, FileSystem, debug_info};

pub const ROLE: RoleSpec = RoleSpec {
    role: Role::Compactor,
    memory: &[MemoryUse::Compaction],
    needs: None,
    member_id: None,
    build: |context| Box::pin(async move { build(&context) }),
};

fn build(context: &Arc<Context>) -> Result<Arc<dyn Component>, Fault> {
    let parts = CompactorParts {
        name: context.me().id,
        memory: context.memory.budget.part("compaction", context.memory.parts.compaction),
        pacing: context.pacing(),
        disk: Arc::new(FileSystem),
        observer: Recorder::new(context.clone()),
    };
    let compactor = Arc::new(Compactor::new(CompactorConfig::of(&context.config), Admin::of(context)?, parts));
    context.peers.local.compactor.set(compactor.clone());
    Ok(Arc::new(CompactorRole { context: context.clone(), compactor }))
}

struct CompactorRole {
    context: Arc<Context>,
    compactor: Arc<Compactor>,
}

#[async_trait]
impl Component for CompactorRole {
    fn routes(&self, public: &mut Endpoints, _: &mut Endpoints) -> Result<(), Fault> {
        public.add_http(self.compactor.admin.clone().routes());
        Ok(())
    }

    async fn prepare(&self) {
        if let Err(fault) = self.compactor.make_room().await {
            tracing::warn!(%fault, "the disk of the bucket is full, and not enough space could be freed");
        }
    }

    async fn run(&self, stop: CancellationToken) -> Result<(), Fault> {
        let sweeps = stop.run_until_cancelled(debug_info::sweep_periodically(&self.context, &self.compactor.admin));
        tokio::join!(self.compactor.run(stop.cancelled()), sweeps);
        Ok(())
    }
}

#[async_trait]
impl CompactorHandler for Compactor {
    async fn report(&self, UnreadableBlock { tenant, id, is_missing }: &UnreadableBlock) -> Result<(), Fault> {
        if *is_missing {
            self.note_missed(tenant, Ulid(*id));
            return Ok(());
        }
        self.check_reported_block(tenant, Ulid(*id)).await
    }

    async fn deduplicate(&self, ids: &[ProfileId]) -> Result<(), Fault> {
        self.duplicates.send(ids).await
    }
}
