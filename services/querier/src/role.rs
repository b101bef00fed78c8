//! The querier as a role of a process.

use std::sync::Arc;

use flamestore_memory::MemoryUse;
use flamestore_model::Fault;
use flamestore_ring::Role;
use flamestore_server::{Component, Context, RoleSpec};

use crate::read::ClusterReader;

pub const ROLE: RoleSpec = RoleSpec {
    role: Role::Querier,
    memory: &[MemoryUse::Queries],
    needs: Some(Role::StoreGateway),
    member_id: None,
    build: |context| Box::pin(async move { build(&context) }),
};

fn build(context: &Context) -> Result<Arc<dyn Component>, Fault> {
    let Context { cluster, peers, clock, config, .. } = context;
    let (bucket, max_bytes) = (context.bucket()?, config.querier.max_query_bytes);
    let reader = Arc::new(ClusterReader::new(cluster.clone(), peers.clone(), bucket, clock.clone(), max_bytes));
    // The ingester of a standalone process answers whole queries: see ADR 10.
    if !context.is_standalone {
        peers.local.querier.set(reader.clone());
    }
    Ok(reader)
}

impl Component for ClusterReader {}
