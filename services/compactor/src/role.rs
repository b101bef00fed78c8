//! The compactor as a role of a process.

use std::sync::Arc;
use std::time::Duration;

use async_trait::async_trait;
use flamestore_admin::Admin;
use flamestore_block::Ulid;
use flamestore_config::Role;
use flamestore_contract::UnreadableBlock;
use flamestore_memory::MemoryUse;
use flamestore_model::{Fault, ProfileId};
use flamestore_remote::CompactorHandler;
use flamestore_server::{Component, Context, Endpoints, RoleSpec};
use tokio_util::sync::CancellationToken;

use crate::metrics::Recorder;
use crate::{Compactor, CompactorConfig, CompactorParts, FileSystem, debug_info};

/// The first protocol whose members read version 3 of the index.
const BRIEF_INDEX_SINCE: u32 = 4;
/// Time after its start in which a process may not know all members.
const GOSSIP_TIME: Duration = Duration::from_secs(60);

pub const ROLE: RoleSpec = RoleSpec {
    role: Role::Compactor,
    memory: &[MemoryUse::Compaction],
    needs: None,
    member_id: None,
    build: |context| Box::pin(async move { build(&context) }),
};

fn build(context: &Arc<Context>) -> Result<Arc<dyn Component>, Fault> {
    let memory = context.memory.budget.part("compaction", context.memory.parts.compaction);
    let (cluster, is_standalone, started) =
        (context.cluster.clone(), context.is_standalone, context.clock.monotonic_nanos());
    let is_upgraded = move || {
        let knows_members = is_standalone || cluster.clock().since(started) >= GOSSIP_TIME;
        knows_members && cluster.members().iter().all(|member| member.protocol >= BRIEF_INDEX_SINCE)
    };
    let parts = CompactorParts {
        name: context.me().id,
        reads: context.compactor_reads(&memory)?,
        is_upgraded: Box::new(is_upgraded),
        memory,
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
