//! Loads the details of the blocks that a read needs, if the index has only brief entries of them.

use std::sync::Arc;

use flamestore_block::Block;
use flamestore_contract::Query;
use flamestore_model::{Fault, FaultId, TenantId};
use futures::StreamExt;

use crate::read_context::ReadContext;
use crate::snapshot::ReadSnapshot;

/// Number of `meta.json` files that a read fetches concurrently.
pub(crate) const PARALLEL_METAS: usize = 64;

fn needs_details(block: &Block, query: &Query) -> bool {
    match query {
        Query::Bounds { from_nanos } => !block.hidden().is_empty() || block.meta().range().contains(*from_nanos),
        query => query.select().is_some_and(|select| block.meta().may_have(select, Some(select.range))),
    }
}

impl ReadContext {
    /// A block whose `meta.json` cannot be read is left out, and the snapshot is partial.
    pub(crate) async fn with_details(
        &self,
        tenant: &TenantId,
        mut snapshot: ReadSnapshot,
        queries: &[Query],
    ) -> Result<ReadSnapshot, Fault> {
        let is_needed = |block: &Block| block.meta().is_brief() && queries.iter().any(|it| needs_details(block, it));
        let (needed, mut blocks): (Vec<Arc<Block>>, _) = match snapshot.blocks.iter().any(|block| is_needed(block)) {
            true => snapshot.blocks.iter().cloned().partition(|block| is_needed(block)),
            false => return Ok(snapshot),
        };
        let load = |block: Arc<Block>| async move { (block.meta().ulid, block.detailed().await) };
        let mut loaded = futures::stream::iter(needed).map(load).buffered(PARALLEL_METAS);
        while let Some((ulid, block)) = loaded.next().await {
            match block {
                Ok(block) => blocks.push(Arc::new(block)),
                Err(fault) if fault.is_data_loss() => {
                    self.unreadable.found(&*self.observer, tenant, ulid, &fault);
                    snapshot.partial = true;
                }
                Err(fault) if fault.id == FaultId::BucketFailing => {
                    tracing::warn!(%tenant, %fault, "the bucket fails: the answer is partial");
                    snapshot.partial = true;
                    break;
                }
                Err(fault) => return Err(fault),
            }
        }
        Ok(ReadSnapshot { blocks: Arc::new(blocks), ..snapshot })
    }
}
