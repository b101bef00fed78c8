//! The heads and blocks that one query reads.

use std::collections::BTreeMap;
use std::sync::Arc;

use flamestore_block::Block;
use flamestore_block::meta::DatasetMeta;
use flamestore_contract::Query;
use flamestore_model::labels::names::SERVICE_NAME;
use flamestore_model::{Completeness, Missing, Select, TimeRange};

use crate::naming::SharedHead;

/// A read keeps the heads of at most this many services apart from the others. They no longer count after their flush.
const MAX_CHOSEN_SERVICES: usize = 4;

/// Heads and blocks of a tenant at one moment. Each profile occurs once.
#[derive(Clone)]
pub struct ReadSnapshot {
    pub heads: Vec<Arc<dyn Heads>>,
    pub blocks: Arc<Vec<Arc<Block>>>,
    /// Further blocks cannot be read.
    pub partial: bool,
}

impl ReadSnapshot {
    pub(crate) fn completeness(&self) -> Completeness {
        self.partial.then_some(Missing::Block).into_iter().collect()
    }
}

/// Returns the selected services of the blocks that overlap the range.
pub(crate) fn selected_datasets<'a>(
    blocks: &'a [Arc<Block>],
    select: &'a Select,
) -> impl Iterator<Item = &'a DatasetMeta> {
    blocks.iter().filter(|block| block.meta().range().overlaps(select.range)).flat_map(move |block| {
        let is_selected = move |(at, dataset): &(usize, &DatasetMeta)| {
            block.has_dataset(*at) && select.selector.admits(SERVICE_NAME, &dataset.service_name)
        };
        block.meta().datasets.iter().enumerate().filter(is_selected).map(|(_, dataset)| dataset)
    })
}

/// The heads of all services of a tenant.
pub trait Heads: Send + Sync {
    /// The services that the selector may match with their heads, sorted by service.
    fn matching(&self, select: &Select) -> Vec<(Arc<str>, Arc<SharedHead>)>;
    /// The times of the first and the last profile since `from_nanos`.
    fn range_since(&self, from_nanos: i64) -> Option<TimeRange>;
}

impl ReadSnapshot {
    /// Keeps only the heads that some queries need, if they are few. The memory of flushed heads is free only after their last
    /// query, and pushes wait for it.
    pub(crate) fn with_heads_of(self, queries: &[Query]) -> ReadSnapshot {
        let Some(mut selects) = queries.iter().map(Query::select).collect::<Option<Vec<_>>>() else { return self };
        selects.dedup_by_key(|select| &select.selector);
        let mut heads: Vec<Arc<dyn Heads>> = Vec::new();
        for all in &self.heads {
            let chosen = BTreeMap::from_iter(selects.iter().flat_map(|select| all.matching(select)));
            heads.push(if chosen.len() > MAX_CHOSEN_SERVICES { all.clone() } else { Arc::new(ChosenHeads(chosen)) });
        }
        ReadSnapshot { heads, ..self }
    }
}

struct ChosenHeads(BTreeMap<Arc<str>, Arc<SharedHead>>);

impl Heads for ChosenHeads {
    fn matching(&self, select: &Select) -> Vec<(Arc<str>, Arc<SharedHead>)> {
        let matching = self.0.iter().filter(|(service, _)| select.selector.admits(SERVICE_NAME, service));
        matching.map(|(service, head)| (service.clone(), head.clone())).collect()
    }

    fn range_since(&self, from_nanos: i64) -> Option<TimeRange> {
        self.0.values().filter_map(|head| head.read().range_since(from_nanos)).reduce(TimeRange::span)
    }
}
