//! Query execution. Heads and blocks of one snapshot are read concurrently.

pub(crate) mod batch;
mod bounds;
pub(crate) mod by_service;
mod cost;
mod dropped;
mod gather;
mod groups;
mod label_hash;
mod labels;
pub(crate) mod lists;
pub(crate) mod memory;
mod quantities;
mod samples;
mod series;
pub(crate) mod trees;

use std::sync::Arc;

use flamestore_block::Block;
use flamestore_contract::Answer;
use flamestore_flamegraph::{ProfileMerge, Tree};
use flamestore_head::DatasetHead;
use flamestore_model::{Fault, FaultId, Missing, Select, TenantId, TimeRange};
use flamestore_stacks::{Reinterner, sum_by_id};
use flamestore_tasks::blocking;

use crate::naming::SharedHead;
use crate::read_context::ReadContext;
use crate::results::canonical_query;
use crate::select::batch::PlacedQuery;
use crate::select::memory::{Bounds, Costs};
use crate::select::trees::TreeSum;
use crate::snapshot::ReadSnapshot;

/// A query result that is merged from heads and blocks.
pub(crate) trait Gather: Send + Sized + 'static {
    type Query: Clone + Send + Sync + 'static;
    /// The cacheable result for some blocks.
    type Part: Send + Sync + 'static;
    /// Estimated memory for computing a result.
    fn costs(_: &Self::Query) -> Costs {
        Costs::NONE
    }

    fn select(query: &Self::Query) -> &Select;
    /// The canonical text of the query without its time range. `None` if its results are not cached.
    fn canonical_query(_: &Self::Query) -> Option<String> {
        None
    }

    /// Restricts a query to a part of its range. Results whose [`Gather::costs`] count profiles must implement it.
    fn during(query: &Self::Query, _: TimeRange) -> Self::Query {
        query.clone()
    }

    fn empty() -> Self;
    fn add_head(&mut self, query: &Self::Query, head: &DatasetHead);

    /// Whether the result depends on the names of functions.
    fn uses_names(_: &Self::Query) -> bool {
        false
    }

    /// Like [`Gather::add_head`], with the names of native code. It locks the head only to read its samples.
    fn add_named_head(&mut self, query: &Self::Query, head: &SharedHead, _: &Reinterner) {
        self.add_head(query, &head.read());
    }

    fn of_block(query: &Self::Query, block: &Block) -> impl Future<Output = Result<Self, Fault>> + Send;
    fn add(&mut self, part: Arc<Self::Part>);
    fn into_part(self) -> Self::Part;

    /// Heap size of a cacheable result. 0 for kinds that are not cached.
    fn part_bytes(_: &Self::Part) -> usize {
        0
    }

    /// Heap size of the result. 0 for kinds that are always small.
    fn bytes(&self) -> usize {
        0
    }

    /// Ensures that the result stays within the memory limits. Fails if it is too large, or moves it to a file or to
    /// the caller.
    fn keep_within(&mut self, bounds: &Bounds) -> Result<(), Fault> {
        bounds.refuse_over(self.bytes())
    }

    /// Does the work that is deferred until all parts are added.
    fn complete(&mut self, _: &Bounds) -> Result<(), Fault> {
        Ok(())
    }
}

impl ReadContext {
    pub(crate) async fn tree(
        &self,
        tenant: &TenantId,
        snapshot: ReadSnapshot,
        placed: PlacedQuery,
    ) -> Result<Answer<Tree>, Fault> {
        let (sum, mut rest) = self.tree_sum(tenant, snapshot, placed).await?.split();
        let bounds = self.bounds.clone();
        let tree =
            if sum.is_in_memory() { sum.finish(&bounds)? } else { blocking(move || sum.finish(&bounds)).await?? };
        rest.completeness.add_if(tree.has_cut_nodes(), Missing::Stacks);
        Ok(rest.map(|()| tree))
    }

    /// Leaves the origins out if all symbols of a service do not fit into memory. The names alone then decide them, and
    /// the answer is partial. Without their files, namesakes are merged, but no value is missing.
    async fn tree_sum(
        &self,
        tenant: &TenantId,
        mut snapshot: ReadSnapshot,
        mut placed: PlacedQuery,
    ) -> Result<Answer<TreeSum>, Fault> {
        if placed.query.only_loads_names {
            snapshot.heads.clear();
        }
        let wants_origins = placed.query.origins;
        if wants_origins || placed.query.files {
            match Box::pin(self.gather(tenant, snapshot.clone(), &placed)).await {
                Err(fault) if fault.id == FaultId::MergeTooLarge => {
                    tracing::warn!(%tenant, %fault, "cannot read the source files of a tree");
                    placed.query.origins = false;
                    placed.query.files = false;
                }
                answer => return answer,
            }
        }
        let mut answer = self.gather(tenant, snapshot, &placed).await?;
        answer.completeness.add_if(wants_origins, Missing::Stacks);
        Ok(answer)
    }

    pub(crate) async fn profile(
        &self,
        tenant: &TenantId,
        snapshot: ReadSnapshot,
        placed: PlacedQuery,
    ) -> Result<Answer<ProfileMerge>, Fault> {
        match self.gather(tenant, snapshot.clone(), &placed).await {
            // A tree of functions can have any size, because it can be moved to files.
            Err(fault) if fault.id == FaultId::MergeTooLarge => {
                tracing::info!(%tenant, %fault, "a merged profile has functions only");
                let (tree, mut rest) =
                    Box::pin(self.tree(tenant, snapshot, PlacedQuery::alone(placed.query))).await?.split();
                let profile = blocking(move || ProfileMerge::from(tree)).await?;
                rest.completeness.add(Missing::Stacks);
                Ok(rest.map(|()| profile))
            }
            answer => answer,
        }
    }
}

impl Gather for ProfileMerge {
    type Query = PlacedQuery;
    type Part = Self;

    fn costs(_: &Self::Query) -> Costs {
        Costs::OF_EXPORTS
    }

    fn select(PlacedQuery { query, .. }: &PlacedQuery) -> &Select {
        &query.select
    }

    fn canonical_query(PlacedQuery { query, .. }: &PlacedQuery) -> Option<String> {
        canonical_query("profile", query)
    }

    fn empty() -> Self {
        ProfileMerge::default()
    }

    fn add_head(&mut self, PlacedQuery { query, .. }: &PlacedQuery, head: &DatasetHead) {
        head.add_profile(query, self);
    }

    fn uses_names(_: &PlacedQuery) -> bool {
        true
    }

    fn add_named_head(&mut self, PlacedQuery { query, .. }: &PlacedQuery, head: &SharedHead, names: &Reinterner) {
        let Some(sums) = head.read().sums_of_stacks(&query.select, names.stack_ids().len()) else { return };
        let sums = sum_by_id(names.stack_ids().iter().copied(), &sums, names.symbols().stacks.parent.len());
        ProfileMerge::add(self, names.symbols(), sums, &query.stacks);
    }

    async fn of_block(placed: &PlacedQuery, block: &Block) -> Result<Self, Fault> {
        let mut merge = Self::empty();
        block.add_profiles(&placed.query, placed.place(), &mut merge, |merge, _| merge).await?;
        Ok(merge)
    }

    fn add(&mut self, part: Arc<Self>) {
        match Arc::try_unwrap(part) {
            Ok(part) => self.merge(part),
            Err(shared) => self.merge_copy(&shared),
        }
    }

    fn into_part(mut self) -> Self {
        self.shrink_to_fit();
        self
    }

    fn part_bytes(part: &Self) -> usize {
        ProfileMerge::bytes(part)
    }

    fn bytes(&self) -> usize {
        ProfileMerge::bytes(self)
    }
}
