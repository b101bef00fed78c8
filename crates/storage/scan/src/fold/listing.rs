//! Lists the series of a query, for some services at a time.

use std::collections::BTreeMap;
use std::ops::RangeInclusive;
use std::sync::Arc;

use flamestore_block::Block;
use flamestore_block::read::restricted_to_services;
use flamestore_block::read::{ProfileIds, SeriesRun, batches_of};
use flamestore_flamegraph::quantity::InstanceFinder;
use flamestore_memory::Budget;
use flamestore_model::{Fault, Labels, TreeQuery};
use futures::{Stream, StreamExt};

use super::RowScan;
use crate::block_reads::spawned;
use crate::select::memory::reserve;
use crate::snapshot::selected_datasets;

/// Services are listed together while their blocks have at most this many series, of all profile types. One that is sorted
/// by hour counts for each hour. Store-gateways that share the instances of a query must agree on it, so a change needs a new
/// protocol.
const MAX_LISTED_SERIES: u64 = 128 << 10;

/// Consecutive services. Blocks store neighbours in the same pages.
pub(crate) struct ServiceBatch {
    names: RangeInclusive<Arc<str>>,
    /// They have only these services, and are sorted by time.
    pub(crate) blocks: Vec<Arc<Block>>,
}

impl ServiceBatch {
    pub(crate) fn has(&self, service: &str) -> bool {
        (&**self.names.start()..=&**self.names.end()).contains(&service)
    }
}

type Listed = Vec<(Labels, SeriesRun)>;

impl RowScan<'_> {
    /// Divides the selected services of the blocks, and some `others`.
    pub(crate) fn service_batches(&self, blocks: &[Arc<Block>], others: &[&str]) -> Vec<ServiceBatch> {
        let select = &self.query.select;
        let selected = blocks.iter().filter(|block| block.meta().may_have(select, Some(select.range)));
        let mut blocks: Vec<Arc<Block>> =
            selected.map(|block| Arc::new(block.on(self.reads.account.clone()))).collect();
        blocks.sort_unstable_by_key(|block| (block.meta().min_time_nanos, block.meta().ulid));
        self.reads.account.blocks(blocks.len() as u64);

        let mut series: BTreeMap<&str, u64> = others.iter().map(|service| (*service, 0)).collect();
        for block in &blocks {
            let places = block.meta().places_of_series();
            for dataset in selected_datasets(std::slice::from_ref(block), select) {
                *series.entry(&dataset.service_name).or_default() += dataset.rows.series.count * places;
            }
        }
        let mut batches = Vec::new();
        for services in batches_of(MAX_LISTED_SERIES, series, |(_, count)| *count) {
            let names = services[0].0.into()..=services[services.len() - 1].0.into();
            batches.push(ServiceBatch { blocks: restricted_to_services(&blocks, &names), names });
        }
        batches
    }

    /// Returns the series of each block, also those of the queries `others`. A block that cannot be read has none.
    pub(crate) fn list(
        &self,
        batch: &ServiceBatch,
        others: &[TreeQuery],
    ) -> impl Stream<Item = Result<Listed, Fault>> + Send + use<> {
        let queries: Arc<[TreeQuery]> = [&*self.query].into_iter().chain(others).cloned().collect();
        let needs_instances = self.ids != ProfileIds::None;
        let reads = self.reads.clone();
        let memory = self.context.memory.clone();
        let tasks = batch.blocks.clone().into_iter().map(move |block| {
            let queries = queries.clone();
            let reads = reads.clone();
            let memory = memory.clone();
            spawned(async move {
                let listed = reads.read(&block, |block| list_block(block, &queries, needs_instances, &memory)).await?;
                Ok(listed.unwrap_or_default())
            })
        });
        futures::stream::iter(tasks).buffered(self.max_parallel().max(1)).boxed()
    }
}

async fn list_block(
    block: Block,
    queries: &[TreeQuery],
    needs_instances: bool,
    memory: &Budget,
) -> Result<Listed, Fault> {
    let mut listed = block.series_runs(queries).await?;
    if needs_instances && listed.iter().any(|(_, run)| run.instance.is_none()) {
        let range = queries[0].select.range;
        let rows: u64 = listed.iter().map(|(_, run)| run.rows_within(range)).sum();
        let _memory = reserve(memory, InstanceFinder::max_bytes(rows as usize).min(memory.max_bytes())).await?;
        block.find_instances(&mut listed, range).await?;
    }
    Ok(listed)
}
