//! Adds up the rows of profiles.parquet in their stored order, for timelines, weights and summaries. See ADR 34.
//!
//! 1. [`listing`] lists the series of some services in all blocks.
//! 2. [`plan`] divides their rows into reads that fit into memory: at the borders of blocks, and by instances.
//! 3. [`read`] fetches and decodes them, and [`instances`] passes each complete instance to the sum.

mod instances;
pub(crate) mod listing;
mod plan;
pub(crate) mod read;

use std::sync::Arc;

use flamestore_block::read::ProfileIds;
use flamestore_model::{TenantId, TreeQuery};

use crate::block_reads::BlockReads;
use crate::read_context::ReadContext;
use crate::select::memory::QueryMemory;

/// The reads of one query.
pub(crate) struct RowScan<'a> {
    context: &'a ReadContext,
    pub(crate) reads: Arc<BlockReads>,
    query: Arc<TreeQuery>,
    ids: ProfileIds,
    memory: QueryMemory,
}

impl<'a> RowScan<'a> {
    pub(crate) fn new(context: &'a ReadContext, tenant: &TenantId, query: &TreeQuery, ids: ProfileIds) -> Self {
        RowScan {
            context,
            reads: Arc::new(BlockReads::new(context, tenant)),
            query: Arc::new(query.clone()),
            ids,
            memory: QueryMemory::new(context.memory.clone()),
        }
    }
}
