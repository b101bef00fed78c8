//! Sums the samples of a block for several trees or profiles in one pass.
//!
//! The merges of a read are computed one after the other, so that only one is in memory. Their sums are computed ahead, in all
//! blocks at the same time, and their names are loaded into the cache. The merges then wait for no request. A full cache evicts
//! new entries first, so the symbols for profiles, which are large, are also held here.

use std::collections::{BTreeSet, HashMap};
use std::sync::Arc;

use flamestore_memory::Reservation;
use flamestore_model::{Fault, Filter, TreeQuery};
use futures::FutureExt;
use parking_lot::Mutex;

use crate::read::Block;
use crate::read::batches::Keeps;
use crate::read::naming::NameSources;
use crate::read::rollup::Joining;
use crate::read::sums::{StackSums, SumsPlan};
use crate::read::symbols::AllSymbols;
use crate::ulid::Ulid;

/// The sums that wait for the queries of one read.
pub struct SumsAhead {
    state: Mutex<State>,
    max_bytes: usize,
    /// The share of one query in one block.
    max_bytes_of_each: usize,
}

struct State {
    sums: HashMap<SumsKey, Stored>,
    /// By block and dataset.
    symbols: HashMap<(Ulid, usize), (Arc<AllSymbols>, NameSources)>,
    /// Counts the stored sums, and those that are being computed.
    memory: Reservation,
    memory_of_symbols: Reservation,
    /// The unused part of the shares of earlier plans. Each batch of a block gets new shares, and `max_bytes` limits the sum.
    spare_bytes: usize,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
struct SumsKey {
    query: usize,
    block: Ulid,
    dataset: usize,
}

#[derive(Debug)]
struct Stored {
    sums: StackSums,
    bytes: usize,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum MergeKind {
    Tree,
    Profile,
}

/// The place of a query among those of its read.
#[derive(Clone, Copy)]
pub struct QueryPlace<'a> {
    pub ahead: &'a SumsAhead,
    pub index: usize,
}

impl SumsAhead {
    /// `count` is the number of pairs of a query and a block.
    pub fn new(max_bytes: usize, count: usize, memory: Reservation) -> Self {
        let memory_of_symbols = memory.budget().empty();
        let state = Mutex::new(State {
            sums: HashMap::new(),
            symbols: HashMap::new(),
            memory,
            memory_of_symbols,
            spare_bytes: 0,
        });
        SumsAhead { state, max_bytes, max_bytes_of_each: max_bytes / count.max(1) }
    }

    /// Whether the sums of a query can be computed together with those of others.
    pub fn can_share(query: &TreeQuery) -> bool {
        !query.uncached && query.select.profile_ids.is_empty() && !query.select.filters_samples()
    }

    fn take(&self, key: SumsKey) -> Option<StackSums> {
        let State { sums, memory, .. } = &mut *self.state.lock();
        let Stored { sums, bytes } = sums.remove(&key)?;
        memory.set(memory.bytes() - bytes);
        Some(sums).filter(|sums| !matches!(sums, StackSums::Dropped))
    }

    /// Returns false if there is no room.
    fn reserve(&self, bytes: usize) -> bool {
        let memory = &mut self.state.lock().memory;
        memory.bytes().saturating_add(bytes) <= self.max_bytes && memory.try_grow(bytes)
    }

    /// Returns the memory that each plan of a block may take. Large plans also get what small ones leave of their shares.
    fn limit_of_plans(&self, mut sizes: Vec<usize>, queries: usize) -> usize {
        sizes.sort_unstable();
        let spare_bytes = &mut self.state.lock().spare_bytes;
        let mut left = self.max_bytes_of_each * queries + std::mem::take(spare_bytes);
        for (at, size) in sizes.iter().enumerate() {
            let share = left / (sizes.len() - at);
            if *size > share {
                return share.max(self.max_bytes_of_each);
            }
            left -= size;
        }
        *spare_bytes = left;
        usize::MAX
    }
}

impl Block {
    /// Prepares the merges of some queries that [can share](SumsAhead::can_share) a pass, each with its index in the read.
    /// A query whose sums have no room reads them itself.
    pub async fn sum_ahead(
        &self,
        kind: MergeKind,
        queries: &[(usize, &TreeQuery)],
        ahead: &SumsAhead,
    ) -> Result<(), Fault> {
        let filters = Vec::from_iter(queries.iter().map(|(_, query)| Filter::new(&query.select)));
        let datasets: BTreeSet<usize> = filters.iter().flat_map(|it| self.candidates(it)).map(|(at, _)| at).collect();
        for batch in self.series_batches(datasets, Keeps::Series) {
            let mut plain = BTreeSet::new();
            let mut with_origins = BTreeSet::new();
            for ((_, query), filter) in queries.iter().zip(&filters) {
                let own = Vec::from_iter(batch.iter().copied().filter(|dataset| self.is_candidate(*dataset, filter)));
                let names = if query.origins { &mut with_origins } else { &mut plain };
                names.extend(self.with_matching_series(&own, filter).await?);
            }
            let batch = Vec::from_iter(plain.union(&with_origins).copied());
            let (names, with_origins, symbols, joining) = match kind {
                MergeKind::Tree => (Vec::from_iter(plain), Vec::from_iter(with_origins), &[][..], Joining::Lines),
                MergeKind::Profile => (Vec::new(), Vec::new(), &batch[..], Joining::Series),
            };
            futures::try_join!(
                self.store_sums(&batch, queries, &filters, joining, ahead).boxed(),
                self.hold_symbols(symbols, ahead).boxed(),
                self.load_in_parts(&names, |block, part| block.names_of(part).boxed()).boxed(),
                self.load_in_parts(&with_origins, |block, part| block.names_with_origins_of(part).boxed()).boxed(),
            )?;
        }
        Ok(())
    }

    /// Holds at most as much as the cache could.
    async fn hold_symbols(&self, datasets: &[usize], ahead: &SumsAhead) -> Result<(), Fault> {
        let loaded = self.load_in_parts(datasets, |block, part| block.symbols_with_sources(part).boxed()).await?;
        let State { symbols: held, memory_of_symbols: memory, .. } = &mut *ahead.state.lock();
        for (dataset, (symbols, sources)) in datasets.iter().zip(loaded) {
            let fits = (memory.bytes() + symbols.bytes()) as u64 <= self.cache.max_bytes();
            if fits && memory.try_grow(symbols.bytes()) {
                held.insert((self.meta.ulid, *dataset), (symbols, sources));
            }
        }
        Ok(())
    }

    /// Returns the symbols of each dataset for one query.
    pub(crate) async fn symbols_at(
        &self,
        batch: &[usize],
        place: Option<QueryPlace<'_>>,
    ) -> Result<Vec<Arc<AllSymbols>>, Fault> {
        let held: Option<(Vec<_>, Vec<_>)> = place.and_then(|place| {
            let state = place.ahead.state.lock();
            batch.iter().map(|dataset| state.symbols.get(&(self.meta.ulid, *dataset)).cloned()).collect()
        });
        let Some((symbols, sources)) = held else {
            return self.load_in_parts(batch, |block, part| block.symbols_of(part).boxed()).await;
        };
        self.record_sources(&Vec::from_iter(&sources)).await?;
        Ok(symbols)
    }

    async fn store_sums(
        &self,
        batch: &[usize],
        queries: &[(usize, &TreeQuery)],
        filters: &[Filter<'_>],
        joining: Joining,
        ahead: &SumsAhead,
    ) -> Result<(), Fault> {
        let mut keys = Vec::new();
        let mut plans = Vec::new();
        let all = self.plan_sums(batch, &Vec::from_iter(filters), joining).await?;
        let max_bytes = ahead.limit_of_plans(all.iter().map(SumsPlan::bytes).collect(), queries.len());
        for (mut plan, ((query, _), filter)) in all.into_iter().zip(queries.iter().zip(filters).cycle()) {
            plan.max_bytes = max_bytes;
            if self.is_candidate(plan.dataset, filter) && ahead.reserve(plan.bytes()) {
                keys.push((SumsKey { query: *query, block: self.meta.ulid, dataset: plan.dataset }, plan.bytes()));
                plans.push(plan);
            }
        }
        let sums = self.stack_sums(&plans, &filters[0]).await?;
        let stored = keys.into_iter().zip(sums).map(|((key, bytes), sums)| (key, Stored { sums, bytes }));
        ahead.state.lock().sums.extend(stored);
        Ok(())
    }

    /// Returns the sums of each dataset for one query.
    pub(crate) async fn stack_sums_at(
        &self,
        batch: &[usize],
        filter: &Filter<'_>,
        joining: Joining,
        place: Option<QueryPlace<'_>>,
    ) -> Result<Vec<StackSums>, Fault> {
        let take = |&dataset: &usize| {
            place.and_then(|place| place.ahead.take(SumsKey { query: place.index, block: self.meta.ulid, dataset }))
        };
        let stored: Vec<Option<StackSums>> = batch.iter().map(take).collect();
        let missing = Vec::from_iter(batch.iter().zip(&stored).filter(|(_, sums)| sums.is_none()).map(|(at, _)| *at));
        let plans = self.plan_sums(&missing, &[filter], joining).await?;
        let mut computed = self.stack_sums(&plans, filter).await?.into_iter();
        Ok(stored.into_iter().filter_map(|sums| sums.or_else(|| computed.next())).collect())
    }
}

#[cfg(test)]
mod tests {
    use flamestore_memory::Budget;

    use super::*;

    #[test]
    fn large_plans_get_what_small_ones_leave() {
        // Four queries and five blocks.
        let ahead = SumsAhead::new(2000, 20, Budget::unlimited().empty());
        assert_eq!(ahead.limit_of_plans(vec![0, 200, 0, 200], 4), usize::MAX);
        assert_eq!(ahead.limit_of_plans(vec![500, 40, 500, 60], 4), 150);
        assert_eq!(ahead.limit_of_plans(Vec::new(), 4), usize::MAX);
        assert_eq!(ahead.limit_of_plans(vec![500; 4], 4), 200);
        // Each query has two datasets in the block.
        assert_eq!(ahead.limit_of_plans(vec![500; 8], 4), 100);
    }
}
