//! Merges the results of heads and blocks into one answer. Cached results of blocks are merged first, then the other
//! blocks are read and their results cached.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use flamestore_block::{Block, Ulid};
use flamestore_contract::Answer;
use flamestore_memory::Reservation;
use flamestore_model::{Fault, Missing, TenantId, TimeRange};
use flamestore_stacks::native::{AddedNames, UsedTables};
use flamestore_tasks::blocking;
use futures::StreamExt;
use futures::future::BoxFuture;
use tokio::runtime::Handle;
use tokio::sync::Semaphore;

use crate::block_reads::{BlockReads, spawned};
use crate::naming::{BlockNaming, QueryTables};
use crate::read_context::ReadContext;
use crate::results::{CachedOrCompute, CachedPart, Key, PartCache};
use crate::select::Gather;
use crate::select::groups::{BlockGroup, groups, singles};
use crate::select::memory::{Bounds, QueryMemory, steps};
use crate::snapshot::Heads;
use crate::snapshot::ReadSnapshot;

impl ReadContext {
    pub(super) async fn gather<G: Gather>(
        &self,
        tenant: &TenantId,
        snapshot: ReadSnapshot,
        query: &G::Query,
    ) -> Result<Answer<G>, Fault> {
        self.gather_within(tenant, snapshot, query, self.bounds.clone()).await
    }

    /// Returns the blocks that a query would read now, because the result cache has nothing for them.
    pub(super) fn uncached_blocks<G: Gather>(
        &self,
        tenant: &TenantId,
        blocks: &[Arc<Block>],
        query: &G::Query,
    ) -> Vec<Ulid> {
        let query = BlockQuery::<G>::new(self, tenant, query, blocks, self.bounds.clone());
        let mut groups = query.groups();
        let mut found = Vec::new();
        while let Some(group) = groups.pop() {
            if query.key(&group).is_some_and(|key| self.results.has(&key)) {
                continue;
            }
            if group.parts.is_empty() {
                found.extend(query.of(&group).iter().map(|block| block.meta().ulid));
            }
            groups.extend(group.parts);
        }
        found
    }

    pub(super) async fn gather_within<G: Gather>(
        &self,
        tenant: &TenantId,
        snapshot: ReadSnapshot,
        query: &G::Query,
        bounds: Arc<Bounds>,
    ) -> Result<Answer<G>, Fault> {
        let (mut answer, tables) = self.gather_with_tables(tenant, snapshot, query, bounds).await?;
        // Filters and comparisons would take the missing names for missing cost.
        answer.completeness.add_if(tables.has_failed(), Missing::Names);
        Ok(answer)
    }

    /// Also returns the lookup tables on which the result of the blocks depends. Their failure does not make it partial.
    pub(crate) async fn gather_with_tables<G: Gather>(
        &self,
        tenant: &TenantId,
        snapshot: ReadSnapshot,
        query: &G::Query,
        bounds: Arc<Bounds>,
    ) -> Result<(Answer<G>, UsedTables), Fault> {
        let mut completeness = snapshot.completeness();
        let block_query = Arc::new(BlockQuery::<G>::new(self, tenant, query, &snapshot.blocks, bounds.clone()));
        let tables = block_query.reads.tables.clone();
        let heads =
            gather_heads::<G>(snapshot.heads, query.clone(), tables, bounds.clone(), block_query.memory.clone());
        let gathered = futures::try_join!(heads, block_query.clone().run());
        let of_blocks = block_query.reads.finish(self);
        let (of_heads, Sum { value, tables, mut reservation, .. }) = gathered?;
        completeness.merge(&of_blocks.completeness);
        completeness.add_if(block_query.reads.tables.head_lacks_names(), Missing::Names);
        let value = match value {
            None => of_heads,
            Some(sum) => {
                let complete = move || {
                    let mut sum = merged(sum, Arc::new(of_heads.into_part()), &bounds)?;
                    sum.complete(&bounds)?;
                    reservation.set(sum.bytes());
                    Ok::<_, Fault>(sum)
                };
                blocking(complete).await??
            }
        };
        Ok((Answer { value, completeness, reads: of_blocks.reads }, tables))
    }
}

/// The execution of one query over blocks.
struct BlockQuery<G: Gather> {
    reads: BlockReads,
    query: G::Query,
    canonical_query: Option<Arc<str>>,
    /// All blocks that may match the selector, regardless of the time range, sorted by time.
    blocks: Vec<Arc<Block>>,
    now_nanos: i64,
    results: Arc<PartCache>,
    bounds: Arc<Bounds>,
    memory: QueryMemory,
    parallel: usize,
    /// Limits the number of blocks that are read concurrently.
    permits: Semaphore,
}

/// The merged results of several groups. `value` is `None` if there were none.
struct Sum<G> {
    value: Option<G>,
    /// A block could not be read.
    partial: bool,
    tables: UsedTables,
    /// The memory of the value.
    reservation: Reservation,
}

/// The result of one group of blocks.
struct ComputedPart<P> {
    /// `None` if no block of the group can be read.
    part: Option<Arc<P>>,
    partial: bool,
    tables: UsedTables,
    /// Reserved memory of the part. `None` if the part is in the cache, which counts its own memory.
    _held: Option<Reservation>,
}

impl<G: Gather> BlockQuery<G> {
    fn new(
        context: &ReadContext,
        tenant: &TenantId,
        query: &G::Query,
        blocks: &[Arc<Block>],
        bounds: Arc<Bounds>,
    ) -> Self {
        let reads = BlockReads::new(context, tenant);
        let select = G::select(query);
        let asked = blocks.iter().filter(|block| block.meta().may_have(select, None));
        let mut blocks: Vec<Arc<Block>> = asked.map(|block| Arc::new(block.on(reads.account.clone()))).collect();
        blocks.sort_unstable_by_key(|block| (block.meta().min_time_nanos, block.meta().ulid));
        let parallel = context.max_parallel_blocks.max(1);
        BlockQuery {
            reads,
            query: query.clone(),
            canonical_query: G::canonical_query(query).filter(|_| context.results.is_enabled()).map(Into::into),
            blocks,
            now_nanos: context.clock.now_nanos(),
            results: context.results.clone(),
            bounds,
            memory: QueryMemory::new(context.memory.clone()),
            parallel,
            permits: Semaphore::new(parallel),
        }
    }

    fn range(&self) -> TimeRange {
        G::select(&self.query).range
    }

    /// Merges the results of all blocks.
    async fn run(self: Arc<Self>) -> Result<Sum<G>, Fault> {
        let groups = self.groups();
        self.reads.account.blocks(groups.iter().map(|group| group.blocks.len() as u64).sum());
        let (mut cached, missing) = self.split_cached(groups).await;
        let mut value = None;
        if !cached.is_empty() {
            // The merge starts with a copy of the largest result and adds the smaller ones, which is cheapest.
            cached.sort_by_key(|(_, bytes)| std::cmp::Reverse(*bytes));
            let bounds = self.bounds.clone();
            let add = move || cached.into_iter().try_fold(G::empty(), |sum, (part, _)| merged(sum, part, &bounds));
            value = Some(blocking(add).await??);
        }
        self.merge_groups(missing, value).await
    }

    /// The groups of blocks that overlap the time range of the query.
    fn groups(&self) -> Vec<BlockGroup> {
        let select = G::select(&self.query);
        let mut found = if self.canonical_query.is_some() {
            let ranges: Vec<TimeRange> = self.blocks.iter().map(|block| block.meta().range()).collect();
            groups(&ranges, select.range, self.now_nanos)
        } else {
            singles(0..self.blocks.len())
        };
        let is_selected = |block: &Arc<Block>| block.meta().may_have(select, Some(select.range));
        found.retain(|group| self.of(group).iter().any(is_selected));
        found
    }

    /// Returns the cached results with their sizes, and the groups without one.
    async fn split_cached(&self, mut groups: Vec<BlockGroup>) -> (Vec<(Arc<G::Part>, usize)>, Vec<BlockGroup>) {
        let mut cached = Vec::new();
        let mut missing = Vec::new();
        groups.reverse();
        while let Some(group) = groups.pop() {
            let found = match self.key(&group) {
                Some(key) => self.results.get(&key, &self.reads.tables).await,
                None => CachedPart::Missing,
            };
            match found {
                CachedPart::Cached(part, bytes) => {
                    self.reads.account.record_cached_blocks(group.blocks.len() as u64);
                    cached.push((part, bytes));
                }
                CachedPart::TooLarge if !group.parts.is_empty() => groups.extend(group.parts.into_iter().rev()),
                _ => missing.push(group),
            }
        }
        (cached, missing)
    }

    async fn merge_groups(self: Arc<Self>, groups: Vec<BlockGroup>, value: Option<G>) -> Result<Sum<G>, Fault> {
        let mut sum = Sum::new(value, &self.bounds);
        sum.count();
        // One task per group, to use several cores. Dropping the query aborts them.
        let mut parts = futures::stream::iter(groups)
            .map(|group| spawned(self.clone().part(group)))
            .buffer_unordered(self.parallel);
        while let Some(computed) = parts.next().await {
            let ComputedPart { part, partial, tables, _held } = computed?;
            sum.tables = UsedTables::union([&sum.tables, &tables]);
            sum.partial |= partial;
            if let Some(part) = part {
                let value = sum.value.take().unwrap_or_else(G::empty);
                let bounds = self.bounds.clone();
                sum.value = Some(blocking(move || merged(value, part, &bounds)).await??);
                sum.count();
            }
        }
        Ok(sum)
    }

    /// Returns the result of a group from the cache, or computes it. A computation waits only for the subgroups of its
    /// group, so there is no deadlock.
    fn part(self: Arc<Self>, group: BlockGroup) -> BoxFuture<'static, Result<ComputedPart<G::Part>, Fault>> {
        let part = async move {
            let Some(key) = self.key(&group) else { return self.clone().compute(group).await };
            match self.results.get_or_compute(&key, &self.reads.tables).await {
                CachedOrCompute::Cached(part, tables) => {
                    self.reads.account.record_cached_blocks(group.blocks.len() as u64);
                    Ok(ComputedPart { part: Some(part), partial: false, tables, _held: None })
                }
                CachedOrCompute::TooLarge => self.clone().compute(group).await,
                CachedOrCompute::Compute(permit) => {
                    let parts: Vec<Key> = group.parts.iter().filter_map(|part| self.key(part)).collect();
                    let computed = self.clone().compute(group).await?;
                    if let Some(part) =
                        computed.part.as_ref().filter(|_| !computed.partial && !computed.tables.has_failed())
                        && permit.insert(part, G::part_bytes(part), computed.tables.clone())
                    {
                        parts.iter().for_each(|part| self.results.forget(part));
                    }
                    Ok(computed)
                }
            }
        };
        Box::pin(part)
    }

    async fn compute(self: Arc<Self>, group: BlockGroup) -> Result<ComputedPart<G::Part>, Fault> {
        let Sum { value, partial, tables, mut reservation } = match self.of(&group) {
            [block] if group.parts.is_empty() => self.read(block).await?,
            _ => self.clone().merge_groups(group.parts, None).await?,
        };
        let part = match value {
            None => None,
            Some(value) => Some(Arc::new(blocking(move || value.into_part()).await?)),
        };
        reservation.shrink_to(part.as_deref().map_or(0, G::part_bytes));
        Ok(ComputedPart { part, partial, tables, _held: Some(reservation) })
    }

    async fn read(&self, block: &Block) -> Result<Sum<G>, Fault> {
        let permit = self.permits.acquire().await;
        let _permit = permit.map_err(|e| Fault::internal("a query has been closed while it runs").caused_by(e))?;
        let mut sum = Sum::new(None, &self.bounds);
        let costs = G::costs(&self.query);
        for step in steps(block, G::select(&self.query), costs, self.memory.budget.max_bytes()).await {
            let (_turn, memory) = self.memory.reserve(step.bytes).await?;
            let naming = BlockNaming::new(self.reads.tables.clone(), costs, memory);
            let query = &step.during.map_or_else(|| self.query.clone(), |range| G::during(&self.query, range));
            let block = block.with_datasets(step.datasets).named_by(naming.clone());
            let read = |block| async move { G::of_block(query, &block).await };
            let Some(more) = self.reads.read(&block, read).await? else {
                sum.partial = true;
                continue;
            };
            sum.tables = UsedTables::union([&sum.tables, &naming.used_tables()]);
            let bounds = self.bounds.clone();
            sum.value = Some(match sum.value.take() {
                None if !bounds.is_large(more.bytes()) => more,
                before => {
                    let add = move || match before {
                        None => within_budget(more, &bounds),
                        Some(sum) => merged(sum, Arc::new(more.into_part()), &bounds),
                    };
                    blocking(add).await??
                }
            });
            sum.count();
        }
        Ok(sum)
    }

    fn of(&self, group: &BlockGroup) -> &[Arc<Block>] {
        self.blocks.get(group.blocks.clone()).unwrap_or_default()
    }

    /// The cache key of a group. `None` if the results of this query are not cached.
    fn key(&self, group: &BlockGroup) -> Option<Key> {
        let canonical_query = self.canonical_query.clone()?;
        Some(Key::new(&self.reads.tenant, canonical_query, self.range(), self.of(group)))
    }
}

impl<G: Gather> Sum<G> {
    fn new(value: Option<G>, bounds: &Bounds) -> Self {
        Sum { value, partial: false, tables: UsedTables::default(), reservation: bounds.memory.empty() }
    }

    fn count(&mut self) {
        self.reservation.set(self.value.as_ref().map_or(0, G::bytes));
    }
}

fn merged<G: Gather>(mut sum: G, part: Arc<G::Part>, bounds: &Bounds) -> Result<G, Fault> {
    sum.add(part);
    within_budget(sum, bounds)
}

fn within_budget<G: Gather>(mut sum: G, bounds: &Bounds) -> Result<G, Fault> {
    sum.keep_within(bounds)?;
    Ok(sum)
}

async fn gather_heads<G: Gather>(
    heads: Vec<Arc<dyn Heads>>,
    query: G::Query,
    tables: Arc<QueryTables>,
    bounds: Arc<Bounds>,
    memory: QueryMemory,
) -> Result<G, Fault> {
    let cancelled = CancelOnDrop::default();
    let flag = cancelled.0.clone();
    let gathered = blocking(move || {
        let mut sum = G::empty();
        let mut reservation = bounds.memory.empty();
        for (_, dataset) in heads.iter().flat_map(|heads| heads.matching(G::select(&query))) {
            if flag.load(Ordering::Relaxed) {
                break;
            }
            let names = if G::uses_names(&query) { dataset.named(&tables, G::select(&query)) } else { None };
            let needs = {
                let head = dataset.read();
                let added = names.as_ref().map(|names| AddedNames::between(head.symbols(), names.symbols()));
                let costs = G::costs(&query);
                costs.of_head(&head).saturating_add(costs.of_added(added.unwrap_or_default()))
            };
            let (_turn, _memory) = Handle::current().block_on(memory.reserve(needs))?;
            match names {
                Some(names) => sum.add_named_head(&query, &dataset, &names),
                None => sum.add_head(&query, &dataset.read()),
            }
            sum.keep_within(&bounds)?;
            reservation.set(sum.bytes());
        }
        Ok(sum)
    });
    gathered.await?
}

/// Sets a flag when it is dropped. Blocking work cannot be aborted, so it checks the flag.
#[derive(Default)]
pub(super) struct CancelOnDrop(pub(super) Arc<AtomicBool>);

impl Drop for CancelOnDrop {
    fn drop(&mut self) {
        self.0.store(true, Ordering::Relaxed);
    }
}
