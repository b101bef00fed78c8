//! Tells from `meta.json` how much a selection would read from blocks, so that a query can choose summaries instead.

use std::sync::Arc;

use flamestore_block::{Block, Meta};
use flamestore_contract::BlockSize;
use flamestore_model::labels::names::SERVICE_NAME;
use flamestore_model::{Fault, Select, TenantId};
use futures::{StreamExt, TryStreamExt};

use crate::details::PARALLEL_METAS;
use crate::read_context::ReadContext;

impl ReadContext {
    /// Implements [`Reader::block_sizes`](flamestore_contract::Reader::block_sizes). The query itself reports a block that
    /// cannot be read.
    pub async fn block_sizes(
        &self,
        tenant: &TenantId,
        mut blocks: Vec<&Meta>,
        select: &Select,
        max_blocks: usize,
    ) -> Option<Vec<BlockSize>> {
        blocks.retain(|meta| meta.may_have(select, Some(select.range)));
        if blocks.len() > max_blocks {
            return None;
        }
        let sizes = Vec::from_iter(blocks.into_iter().map(|meta| self.block_size(tenant, meta, select)));
        futures::stream::iter(sizes).buffered(PARALLEL_METAS).try_collect().await.ok()
    }

    async fn block_size(&self, tenant: &TenantId, meta: &Meta, select: &Select) -> Result<BlockSize, Fault> {
        if !meta.is_brief() {
            return Ok(selected_size(meta, select));
        }
        let block = Block::open(self.bucket.clone(), tenant.clone(), Arc::new(meta.clone()), self.cache.clone())?;
        Ok(selected_size(block.detailed().await?.meta(), select))
    }
}

fn selected_size(meta: &Meta, select: &Select) -> BlockSize {
    let mut size = BlockSize { range: meta.range(), services: 0, series: 0, profiles: 0, samples: 0 };
    for dataset in meta.datasets.iter().filter(|it| select.selector.admits(SERVICE_NAME, &it.service_name)) {
        let selected = |rows| if select.profile_type.is_some() { dataset.per_type(rows) } else { rows.count };
        size.services += 1;
        size.series += selected(dataset.rows.series);
        size.profiles += selected(dataset.rows.profiles);
        size.samples += selected(dataset.rows.samples);
    }
    size
}
