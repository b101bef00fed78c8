//! Reads the datasets of a block in batches. Pages have rows of many datasets. If these are read together, only the pages
//! at the ends of a batch are fetched and decoded more than once.

use flamestore_model::{Fault, Filter};
use futures::future::BoxFuture;
use futures::{FutureExt, StreamExt, TryStreamExt};

use crate::layout::{Resolution, Table};
use crate::read::Block;
use crate::read::cache::{CachedItem, Entry, Key};
use crate::read::pieces::Matching;

/// Maximum number of rows of samples or symbols in a batch. Larger datasets are read alone.
const BATCH_ROWS: u64 = 1 << 20;
/// A profile or a bucket of a roll-up needs as much memory as this many such rows.
pub(crate) const ROWS_PER_PROFILE: u64 = 8;
const ROWS_PER_SERIES: u64 = 32;
/// Number of batches of one block that are read concurrently.
pub(crate) const MAX_PARALLEL_BATCHES: usize = 4;

/// Divides items into consecutive batches, given the number of rows of each.
pub(crate) fn batches<T>(items: impl IntoIterator<Item = T>, rows: impl Fn(&T) -> u64) -> Vec<Vec<T>> {
    batches_of(BATCH_ROWS, items, rows)
}

/// Divides items into consecutive batches of at most `max_rows`. A larger item is alone.
pub fn batches_of<T>(max_rows: u64, items: impl IntoIterator<Item = T>, rows: impl Fn(&T) -> u64) -> Vec<Vec<T>> {
    let mut batches = Vec::<Vec<T>>::new();
    let mut remaining_rows = 0;
    for item in items {
        let needs = rows(&item).max(1);
        match batches.last_mut().filter(|_| needs <= remaining_rows) {
            Some(batch) => {
                batch.push(item);
                remaining_rows -= needs;
            }
            None => {
                batches.push(vec![item]);
                remaining_rows = max_rows.saturating_sub(needs);
            }
        }
    }
    batches
}

/// Divides the series of a large dataset, because a read decodes the times of all their profiles.
fn divided(Matching { dataset, rows, pieces }: Matching) -> Vec<Matching> {
    let parts = batches(pieces, |piece| piece.profile_count().saturating_mul(ROWS_PER_PROFILE));
    parts.into_iter().map(|pieces| Matching { dataset, rows: rows.clone(), pieces }).collect()
}

/// Reads several batches concurrently, and concatenates their results in order.
pub(crate) async fn read_all<T>(reads: Vec<BoxFuture<'_, Result<Vec<T>, Fault>>>) -> Result<Vec<T>, Fault> {
    futures::stream::iter(reads).buffered(MAX_PARALLEL_BATCHES).try_concat().await
}

/// The data that a query keeps in memory for a whole batch.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Keeps {
    /// Series and the buckets of their roll-ups.
    Series,
    Profiles,
}

/// The matching profiles that a query needs.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Needed {
    AllProfiles,
    /// Those without a sample of the selected spans or traces may be left out.
    ProfilesWithIds,
}

impl Block {
    /// The datasets that may have matching profiles, in batches for reading their series and profiles.
    pub(crate) fn candidate_batches(&self, filter: &Filter<'_>, keeps: Keeps) -> Vec<Vec<usize>> {
        self.series_batches(self.candidates(filter).map(|(dataset, _)| dataset), keeps)
    }

    /// Finds the matching series of several batches concurrently.
    pub(crate) async fn matching_of(
        &self,
        batches: &[Vec<usize>],
        filter: &Filter<'_>,
    ) -> Result<Vec<Matching>, Fault> {
        read_all(batches.iter().map(|batch| self.matching(batch, filter).boxed()).collect()).await
    }

    /// Calls `read` concurrently for batches of the matching series, and concatenates the results. The size of a batch
    /// follows the profiles of these series, and not those of their datasets.
    pub(crate) async fn read_profiles<'a, T>(
        &'a self,
        filter: &'a Filter<'a>,
        needed: Needed,
        read: impl Fn(Vec<Matching>) -> BoxFuture<'a, Result<Vec<T>, Fault>>,
    ) -> Result<Vec<T>, Fault> {
        let uses_filters = needed == Needed::ProfilesWithIds && self.uses_span_filters(filter);
        let mut tables = vec![Table::Profiles];
        tables.extend([Table::SpanFilters, Table::Samples].into_iter().filter(|_| uses_filters));
        let mut found = Vec::new();
        for some in self.candidate_batches(filter, Keeps::Series).chunks(MAX_PARALLEL_BATCHES) {
            let mut matching = futures::join!(self.matching_of(some, filter), self.open_ahead(tables.clone())).0?;
            if uses_filters {
                Box::pin(self.keep_pieces_with_ids(&mut matching, filter.links())).await?;
            }
            let selected = matching.into_iter().flat_map(divided);
            let reads =
                batches(selected, |of| of.profile_rows().saturating_mul(ROWS_PER_PROFILE)).into_iter().map(&read);
            found.extend(read_all(reads.collect()).await?);
        }
        Ok(found)
    }

    pub(crate) fn series_batches(&self, datasets: impl IntoIterator<Item = usize>, keeps: Keeps) -> Vec<Vec<usize>> {
        batches(datasets, |dataset| {
            let rows = self.rows_of(*dataset);
            let kept = match keeps {
                Keeps::Series => {
                    Resolution::ALL.iter().map(|of| rows.of(Table::RollUp(*of)).count).fold(0, u64::saturating_add)
                }
                Keeps::Profiles => rows.profiles.count,
            };
            rows.series.count.saturating_mul(ROWS_PER_SERIES).saturating_add(kept.saturating_mul(ROWS_PER_PROFILE))
        })
    }

    /// Returns a cache entry for each dataset or row group. `load` gets those without one and returns their entries, which
    /// are then cached. Concurrent queries for a single entry load it only once.
    pub(crate) async fn cached<'a>(
        &'a self,
        datasets: &[usize],
        item: impl Fn(usize) -> CachedItem,
        load: impl FnOnce(Vec<usize>) -> BoxFuture<'a, Result<Vec<Entry>, Fault>>,
    ) -> Result<Vec<Entry>, Fault> {
        let key = |dataset: &usize| Key { tenant: self.tenant.clone(), block: self.meta.ulid, item: item(*dataset) };
        let incomplete = || Fault::internal("block cache: an entry was not loaded");
        if let [dataset] = *datasets {
            let load = async { load(vec![dataset]).await?.pop().ok_or_else(incomplete) };
            return Ok(vec![self.cache.get(self.account(), key(&dataset), load).await?]);
        }
        let found: Vec<_> = datasets.iter().map(|dataset| self.cache.look(self.account(), &key(dataset))).collect();
        let missing: Vec<usize> =
            datasets.iter().zip(&found).filter(|(_, entry)| entry.is_none()).map(|(dataset, _)| *dataset).collect();
        let mut loaded = Vec::new();
        if !missing.is_empty() {
            loaded = load(missing.clone()).await?;
            self.cache.keep(missing.iter().map(key).zip(loaded.iter().cloned()));
        }
        let mut loaded = loaded.into_iter();
        found.into_iter().map(|entry| entry.or_else(|| loaded.next()).ok_or_else(incomplete)).collect()
    }
}

/// Extracts the content of cache entries that must have the same type.
pub(crate) fn contents<T>(entries: Vec<Entry>, content: impl Fn(Entry) -> Option<T>) -> Result<Vec<T>, Fault> {
    let contents: Option<Vec<T>> = entries.into_iter().map(content).collect();
    contents.ok_or_else(|| Fault::internal("block cache: an entry has another type"))
}
