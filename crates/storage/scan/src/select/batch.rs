//! Divides the queries of a read into batches. The blocks for the merges of a batch are read together: each block once, and
//! all at the same time.

use std::collections::{BTreeSet, HashMap};
use std::ops::Range;
use std::sync::Arc;

use flamestore_block::{Block, MergeKind, QueryPlace, SumsAhead, Ulid};
use flamestore_contract::Query;
use flamestore_flamegraph::ProfileMerge;
use flamestore_head::DatasetHead;
use flamestore_model::labels::names::SERVICE_NAME;
use flamestore_model::{Fault, FaultId, Matcher, Reads, Select, TenantId, TimeRange, TreeQuery};

use crate::read_context::ReadContext;
use crate::select::Gather;
use crate::select::memory::Costs;
use crate::select::trees::TreeSum;
use crate::snapshot::{ReadSnapshot, selected_datasets};

/// Maximum number of queries of a batch, and of its further services.
const MAX_QUERIES: usize = 640;
const MAX_SERVICES: usize = 63;
/// The usual memory of all symbols of a dataset for each of its stacks, and for each of its functions.
const STACK_BYTES: u64 = 20;
const FUNCTION_BYTES: u64 = 256;

/// A query for a tree or a profile.
#[derive(Clone)]
pub(crate) struct PlacedQuery {
    pub(crate) query: TreeQuery,
    /// The sums of its batch.
    pub(crate) ahead: Option<Arc<SumsAhead>>,
    /// Its place in the batch.
    pub(crate) index: usize,
}

impl PlacedQuery {
    pub(crate) fn alone(query: TreeQuery) -> Self {
        PlacedQuery { query, ahead: None, index: 0 }
    }

    pub(super) fn place(&self) -> Option<QueryPlace<'_>> {
        self.ahead.as_ref().map(|ahead| QueryPlace { ahead, index: self.index })
    }
}

/// Returns a query if it can share a pass over the samples with others of its kind.
fn shared_merge(query: &Query) -> Option<(MergeKind, &TreeQuery)> {
    match query {
        Query::Tree(query) if SumsAhead::can_share(query) => Some((MergeKind::Tree, query)),
        Query::Profile(query) if SumsAhead::can_share(query) => Some((MergeKind::Profile, query)),
        _ => None,
    }
}

impl ReadContext {
    /// Returns consecutive ranges of the queries. Symbols must stay in memory until their query has its turn, so the further
    /// services of a batch may take only half as much as the cache.
    pub(crate) fn plan_batches(&self, queries: &[Query], blocks: &[Arc<Block>]) -> Vec<Range<usize>> {
        let mut batches = Vec::<Range<usize>>::new();
        let (mut services, mut bytes) = (0, 0);
        for (at, query) in queries.iter().enumerate() {
            let merge = shared_merge(query);
            let previous = at.checked_sub(1).and_then(|before| shared_merge(&queries[before]));
            let continued = merge.zip(previous).filter(|((kind, _), (before, _))| kind == before);
            if let Some(((_, query), (_, before))) = continued
                && query.select.selector.service() != before.select.selector.service()
            {
                services += 1;
                bytes += symbol_bytes(blocks, &query.select);
            }
            let fits = services <= MAX_SERVICES && bytes <= self.cache.max_bytes() / 2;
            match batches.last_mut() {
                Some(batch) if continued.is_some() && batch.len() < MAX_QUERIES && fits => {
                    batch.end += 1;
                }
                _ => {
                    batches.push(at..at + 1);
                    (services, bytes) = (0, 0);
                }
            }
        }
        batches
    }

    /// Computes the sums of a batch, unless it has only one query. Also returns what that has read.
    pub(crate) async fn prepare(
        &self,
        tenant: &TenantId,
        snapshot: &ReadSnapshot,
        batch: &[Query],
    ) -> Result<(Option<Arc<SumsAhead>>, Reads), Fault> {
        let (kinds, merges): (Vec<MergeKind>, Vec<&TreeQuery>) = batch.iter().filter_map(shared_merge).unzip();
        let [kind, _, ..] = kinds[..] else { return Ok((None, Reads::default())) };
        let mut by_block = HashMap::<Ulid, Vec<usize>>::new();
        for (index, query) in merges.iter().enumerate() {
            let placed = PlacedQuery::alone((*query).clone());
            let uncached = match kind {
                MergeKind::Tree => self.uncached_blocks::<TreeSum>(tenant, &snapshot.blocks, &placed),
                MergeKind::Profile => self.uncached_blocks::<ProfileMerge>(tenant, &snapshot.blocks, &placed),
            };
            uncached.into_iter().for_each(|block| by_block.entry(block).or_default().push(index));
        }
        let blocks = snapshot.blocks.iter().filter(|block| by_block.contains_key(&block.meta().ulid));
        let snapshot = ReadSnapshot { heads: Vec::new(), blocks: Arc::new(blocks.cloned().collect()), partial: false };
        let count = by_block.values().map(Vec::len).sum();
        let ahead = Arc::new(SumsAhead::new(self.bounds.max_bytes / 2, count, self.bounds.memory.empty()));
        let merges = Vec::from_iter(merges.into_iter().cloned());
        let query = AheadQuery { select: including_all(&merges), kind, merges, by_block, ahead: ahead.clone() };
        // Each merge finds out by itself what is missing or too large.
        let reads = match self.gather::<Prepared>(tenant, snapshot, &Arc::new(query)).await {
            Ok(answer) => Reads { blocks: 0, ..answer.reads },
            Err(fault) if fault.id == FaultId::MergeTooLarge => Reads::default(),
            Err(fault) => return Err(fault),
        };
        Ok((Some(ahead), reads))
    }
}

fn symbol_bytes(blocks: &[Arc<Block>], select: &Select) -> u64 {
    let rows = selected_datasets(blocks, select).map(|dataset| dataset.rows);
    rows.map(|rows| rows.stacktraces.count * STACK_BYTES + rows.functions.count * FUNCTION_BYTES).sum()
}

/// Returns a selection that includes those of all queries.
fn including_all(merges: &[TreeQuery]) -> Select {
    let selects = || merges.iter().map(|query| &query.select);
    let mut all = Select::everything(selects().map(|it| it.range).reduce(TimeRange::span).unwrap_or(TimeRange::EMPTY));
    all.selector = merges[0].select.selector.clone();
    all.selector.matchers.retain(|matcher| selects().all(|select| select.selector.matchers.contains(matcher)));
    // The memory of a read is planned by its services.
    let services: Option<BTreeSet<&str>> = selects().map(|select| select.selector.service()).collect();
    all.selector.matchers.extend(services.and_then(|names| Matcher::any_of(SERVICE_NAME, names).ok()));
    all
}

struct AheadQuery {
    select: Select,
    kind: MergeKind,
    merges: Vec<TreeQuery>,
    /// The indexes of the merges that need a block.
    by_block: HashMap<Ulid, Vec<usize>>,
    ahead: Arc<SumsAhead>,
}

/// The result is in the [`SumsAhead`] and in the cache.
struct Prepared;

impl Gather for Prepared {
    type Query = Arc<AheadQuery>;
    type Part = Self;

    fn costs(query: &Self::Query) -> Costs {
        match query.kind {
            MergeKind::Tree => Costs::of_tree(query.merges.iter().any(TreeQuery::needs_files)),
            MergeKind::Profile => Costs::OF_EXPORTS,
        }
    }

    fn select(query: &Self::Query) -> &Select {
        &query.select
    }

    fn empty() -> Self {
        Prepared
    }

    fn add_head(&mut self, _: &Self::Query, _: &DatasetHead) {}

    async fn of_block(query: &Self::Query, block: &Block) -> Result<Self, Fault> {
        let merges = query.by_block[&block.meta().ulid].iter().map(|index| (*index, &query.merges[*index]));
        block.sum_ahead(query.kind, &Vec::from_iter(merges), &query.ahead).await.map(|()| Prepared)
    }

    fn add(&mut self, _: Arc<Self>) {}

    fn into_part(self) -> Self {
        self
    }
}
