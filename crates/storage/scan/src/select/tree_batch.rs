//! Reads the blocks for the next trees of a read together: each block once, and all at the same time.

use std::collections::{BTreeSet, HashMap};
use std::sync::Arc;

use flamestore_block::{Block, SumsAhead, Ulid};
use flamestore_contract::{Answer, Query};
use flamestore_flamegraph::Tree;
use flamestore_head::DatasetHead;
use flamestore_model::labels::names::SERVICE_NAME;
use flamestore_model::{Fault, FaultId, Matcher, Reads, Select, TenantId, TimeRange, TreeQuery};

use crate::read_context::ReadContext;
use crate::select::Gather;
use crate::select::memory::Costs;
use crate::select::trees::{PlacedTree, TreeSum};
use crate::snapshot::ReadSnapshot;

/// Maximum number of queries that are prepared together. Their names must stay in the cache until their turn.
const MAX_QUERIES: usize = 64;

/// The queries for trees of one read.
pub(crate) struct TreeBatch<'a> {
    context: &'a ReadContext,
    tenant: &'a TenantId,
    queries: &'a [Query],
    /// The index of the first query that is not prepared.
    prepared_until: usize,
    ahead: Option<Arc<SumsAhead>>,
}

impl<'a> TreeBatch<'a> {
    pub(crate) fn new(context: &'a ReadContext, tenant: &'a TenantId, queries: &'a [Query]) -> Self {
        TreeBatch { context, tenant, queries, prepared_until: 0, ahead: None }
    }

    /// Must be called for each query for a tree, in their order.
    pub(crate) async fn answer(
        &mut self,
        snapshot: ReadSnapshot,
        query: &TreeQuery,
        index: usize,
    ) -> Result<Answer<Tree>, Fault> {
        let mut reads = Reads::default();
        if index >= self.prepared_until {
            reads = Box::pin(self.prepare(&snapshot, index)).await?;
        }
        let place = self.ahead.clone().map(|ahead| (ahead, index));
        let mut answer = self.context.tree(self.tenant, snapshot, query, place).await?;
        answer.reads += reads;
        Ok(answer)
    }

    async fn prepare(&mut self, snapshot: &ReadSnapshot, first: usize) -> Result<Reads, Fault> {
        let TreeBatch { context, tenant, queries, .. } = *self;
        self.ahead = None;
        self.prepared_until = queries.len().min(first + MAX_QUERIES);
        let tree = |index: usize| match &queries[index] {
            Query::Tree(query) if SumsAhead::can_share(query) => Some((index, query.clone())),
            _ => None,
        };
        let trees = Vec::from_iter((first..self.prepared_until).filter_map(tree));
        if trees.len() < 2 {
            return Ok(Reads::default());
        }
        let mut by_block = HashMap::<Ulid, Vec<usize>>::new();
        for (at, (_, query)) in trees.iter().enumerate() {
            let placed = PlacedTree { query: query.clone(), place: None };
            for block in context.uncached_blocks::<TreeSum>(tenant, &snapshot.blocks, &placed) {
                by_block.entry(block).or_default().push(at);
            }
        }
        let blocks = snapshot.blocks.iter().filter(|block| by_block.contains_key(&block.meta().ulid));
        let snapshot = ReadSnapshot { heads: Vec::new(), blocks: Arc::new(blocks.cloned().collect()), partial: false };
        let ahead = Arc::new(SumsAhead::new(context.bounds.large_bytes(), context.bounds.memory.empty()));
        self.ahead = Some(ahead.clone());
        let query = Arc::new(AheadQuery { select: including_all(&trees), trees, by_block, ahead });
        // Each tree finds out by itself what is missing or too large.
        match context.gather::<Prepared>(tenant, snapshot, &query).await {
            Ok(answer) => Ok(Reads { blocks: 0, ..answer.reads }),
            Err(fault) if fault.id == FaultId::MergeTooLarge => Ok(Reads::default()),
            Err(fault) => Err(fault),
        }
    }
}

/// Returns a selection that includes those of all queries.
fn including_all(trees: &[(usize, TreeQuery)]) -> Select {
    let selects = || trees.iter().map(|(_, query)| &query.select);
    let mut all = Select::everything(selects().map(|it| it.range).reduce(TimeRange::span).unwrap_or(TimeRange::EMPTY));
    all.selector = trees[0].1.select.selector.clone();
    all.selector.matchers.retain(|matcher| selects().all(|select| select.selector.matchers.contains(matcher)));
    // The memory of a read is planned by its services.
    let services: Option<BTreeSet<&str>> = selects().map(|select| select.selector.service()).collect();
    all.selector.matchers.extend(services.and_then(|names| Matcher::any_of(SERVICE_NAME, names).ok()));
    all
}

struct AheadQuery {
    select: Select,
    /// Each with its index in the read.
    trees: Vec<(usize, TreeQuery)>,
    /// The positions of the trees that need a block.
    by_block: HashMap<Ulid, Vec<usize>>,
    ahead: Arc<SumsAhead>,
}

/// The result is in the [`SumsAhead`] and in the cache.
struct Prepared;

impl Gather for Prepared {
    type Query = Arc<AheadQuery>;
    type Part = Self;

    fn costs(query: &Self::Query) -> Costs {
        Costs::of_tree(query.trees.iter().any(|(_, tree)| tree.needs_files()))
    }

    fn select(query: &Self::Query) -> &Select {
        &query.select
    }

    fn empty() -> Self {
        Prepared
    }

    fn add_head(&mut self, _: &Self::Query, _: &DatasetHead) {}

    async fn of_block(query: &Self::Query, block: &Block) -> Result<Self, Fault> {
        let trees = query.by_block[&block.meta().ulid].iter().map(|at| (query.trees[*at].0, &query.trees[*at].1));
        block.sum_ahead(&Vec::from_iter(trees), &query.ahead).await.map(|()| Prepared)
    }

    fn add(&mut self, _: Arc<Self>) {}

    fn into_part(self) -> Self {
        self
    }
}
