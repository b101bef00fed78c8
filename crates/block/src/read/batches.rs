//! Reads small datasets of a block in batches. Pages contain rows of many small datasets. If these are read
//! together, each page is fetched and decoded only once.

use std::ops::Range;
use std::sync::Arc;

use flamestore_flamegraph::SharedStacks;
use flamestore_model::{Fault, Filter};
use flamestore_symbols::Symbols;
use futures::{StreamExt, TryStreamExt};

use crate::layout::Table;
use crate::meta::DatasetMeta;
use crate::read::cache::{CachedItem, Entry, Key};
use crate::read::rollup::{Rolled, joined};
use crate::read::samples::{Ids, SampleBatch};
use crate::read::series::{self, SeriesRows};
use crate::read::symbols::entries;
use crate::read::{Block, MAX_PARALLEL_DATASETS, blocking};
use crate::refusal::corrupt;

/// Maximum total number of samples, stacks and function nodes of a batch. Larger datasets are read alone.
const BATCH_ROWS: u64 = 256 << 10;

/// Maximum number of function nodes of a dataset that shares its functions with others. For larger ones, reading
/// samples dominates the cost of a query.
const MAX_SHARED_NODES: u64 = 32 << 10;

/// Returns whether a dataset does not share its functions with others. Such a dataset is read alone.
fn has_own_names(dataset: &DatasetMeta) -> bool {
    dataset.rows.fn_tree.1 > MAX_SHARED_NODES
}

/// The names of a dataset's stacks.
pub(crate) enum Names {
    Own(Arc<Symbols>),
    Shared(Arc<SharedStacks>),
}

impl Block {
    /// Returns the datasets that may have matching profiles, grouped into batches.
    pub(crate) fn batches(&self, filter: &Filter<'_>) -> Vec<Vec<usize>> {
        let rows = |dataset: &DatasetMeta| {
            let rows = &dataset.rows;
            if has_own_names(dataset) {
                // It does not fit into a batch with others.
                return BATCH_ROWS + 1;
            }
            rows.samples.1.saturating_add(rows.stacktraces.1).saturating_add(rows.fn_tree.1)
        };
        let (mut batches, mut remaining_rows) = (Vec::<Vec<usize>>::new(), 0);
        for (i, dataset) in self.candidates(filter) {
            let needs = rows(dataset);
            match batches.last_mut().filter(|_| needs <= remaining_rows) {
                Some(batch) => {
                    batch.push(i);
                    remaining_rows -= needs;
                }
                None => {
                    batches.push(vec![i]);
                    remaining_rows = BATCH_ROWS.saturating_sub(needs);
                }
            }
        }
        batches
    }

    /// Returns the totals of matching samples of each dataset of a batch by stack id, limited to `i64::MAX`. `None` if
    /// a dataset has none.
    pub(crate) async fn sums_of(&self, batch: &[usize], filter: &Filter<'_>) -> Result<Vec<Option<Vec<i64>>>, Fault> {
        match *batch {
            [dataset] => Ok(vec![self.sums(dataset, filter).await?]),
            _ => self.sums_together(batch, filter).await,
        }
    }

    /// Returns the names of each dataset of a batch.
    pub(crate) async fn names_of(&self, batch: &[usize]) -> Result<Vec<Names>, Fault> {
        if let [dataset] = *batch
            && has_own_names(self.dataset(dataset)?)
        {
            return Ok(vec![Names::Own(self.own_names(dataset).await?)]);
        }
        let mut cached = Cached::look(self, batch, |i| CachedItem::SharedNames(i as u32));
        if !cached.missing.is_empty() {
            let services = cached.missing.iter().map(|i| Ok::<_, Fault>(self.dataset(*i)?.service_name.clone()));
            let services = services.collect::<Result<Vec<_>, Fault>>()?;
            let (cache, tenant) = (self.cache.clone(), self.tenant.clone());
            let share = move |symbols: Vec<Symbols>| {
                let share = |(service, symbols): (&String, &Symbols)| {
                    Entry::SharedNames(Arc::new(cache.share(&tenant, service, symbols)))
                };
                services.iter().zip(&symbols).map(share).collect()
            };
            let loaded = self.load_symbols(&cached.missing, false, share).await?;
            cached.fill(self, loaded);
        }
        let names = cached.entries.into_iter().map(|entry| match entry {
            Some(Entry::SharedNames(names)) => Ok(Names::Shared(names)),
            _ => Err(Fault::internal("block cache: the entry of names has another type")),
        });
        names.collect()
    }

    async fn sums_together(&self, batch: &[usize], filter: &Filter<'_>) -> Result<Vec<Option<Vec<i64>>>, Fault> {
        let ahead = async {
            if let Some(first) = batch.first() {
                self.footers_ahead(*first, filter).await;
            }
        };
        let (rows, ()) = futures::join!(self.series_together(batch), ahead);
        let rows = rows?;
        let mut sums: Vec<Option<Vec<i64>>> = vec![None; batch.len()];
        // For each table, the row ranges in ascending order, and for each range the index of its dataset in the batch.
        let mut reads: Vec<(Table, Vec<Range<u64>>, Vec<usize>)> = Vec::new();
        // The futures are created before the first await, so that the compiler can prove that the combined future is
        // `Send`.
        let rolling: Vec<_> = batch
            .iter()
            .zip(&rows)
            .map(|(&dataset, rows)| async move {
                let matching = self.matching(dataset, rows, filter)?;
                self.roll_up(dataset, rows, filter, matching).await
            })
            .collect();
        let rolled: Vec<Rolled> = futures::stream::iter(rolling).buffered(MAX_PARALLEL_DATASETS).try_collect().await?;
        let (taken, left): (Vec<_>, Vec<_>) = rolled.into_iter().map(|rolled| (rolled.taken, rolled.left)).unzip();
        let left = rows.iter().map(|rows| &**rows).zip(left).collect();
        let picked = self.pick_from_each(left, filter, false).await?;
        for (place, ((&dataset, taken), picked)) in batch.iter().zip(taken).zip(picked).enumerate() {
            if picked.samples.is_empty() && taken.is_empty() {
                continue;
            }
            sums[place] = Some(vec![0; self.stack_count(dataset)?]);
            let taken = taken.into_iter().map(|(resolution, rows)| (Table::RollUpSamples(resolution), rows));
            for (table, rows) in taken.chain([(Table::Samples, joined(picked.samples))]) {
                let at = reads.iter().position(|(known, ..)| *known == table).unwrap_or_else(|| {
                    reads.push((table, Vec::new(), Vec::new()));
                    reads.len() - 1
                });
                let (_, ranges, places) = &mut reads[at];
                places.extend(rows.iter().map(|_| place));
                ranges.extend(rows);
            }
        }
        for (table, rows, places) in reads {
            let object = self.meta.key(table.file());
            let add = move |sums: &mut Vec<Option<Vec<i64>>>, range: usize, wanted: SampleBatch<'_>| {
                let Some(place) = places.get(range) else { return Ok(()) };
                let Some(Some(sums)) = sums.get_mut(*place) else { return Ok(()) };
                wanted.each(|stack, value| {
                    let sum = sums.get_mut(stack as usize);
                    let sum = sum.ok_or_else(|| corrupt(&object, "a stack id is too large"))?;
                    *sum = sum.saturating_add(value);
                    Ok(())
                })
            };
            sums = self.scan(table, &rows, filter, Ids::AsFiltered, sums, add).await?;
        }
        Ok(sums)
    }

    /// Returns the series of each dataset of a batch. The missing ones are decoded together and added to the cache.
    async fn series_together(&self, batch: &[usize]) -> Result<Vec<Arc<SeriesRows>>, Fault> {
        let mut cached = Cached::look(self, batch, |i| CachedItem::Series(i as u32));
        if !cached.missing.is_empty() {
            let rows = cached.missing.iter().map(|i| Ok::<_, Fault>(self.dataset(*i)?.rows.series.range()));
            let rows = rows.collect::<Result<Vec<_>, Fault>>()?;
            let columns = self.columns(Table::Series, &series::PATHS, &rows).await?;
            let decode = move || {
                let columns = columns.check()?.going_forward();
                let decode = |rows| series::decode(&columns, rows).map(|rows| Entry::Series(Arc::new(rows)));
                rows.into_iter().map(decode).collect::<Result<Vec<_>, Fault>>()
            };
            cached.fill(self, blocking(decode).await?);
        }
        let series = cached.entries.into_iter().map(|entry| match entry {
            Some(Entry::Series(rows)) => Ok(rows),
            _ => Err(Fault::internal("block cache: the entry of a list of series has another type")),
        });
        series.collect()
    }

    /// Returns all symbols of each dataset of a batch. The missing ones are decoded together and added to the cache.
    pub(crate) async fn symbols_of(&self, batch: &[usize]) -> Result<Vec<Arc<Symbols>>, Fault> {
        if let [dataset] = *batch {
            return Ok(vec![self.all_symbols(dataset).await?]);
        }
        let mut cached = Cached::look(self, batch, |i| CachedItem::Symbols(i as u32));
        if !cached.missing.is_empty() {
            let loaded = self.load_symbols(&cached.missing, true, entries).await?;
            cached.fill(self, loaded);
        }
        let symbols = cached.entries.into_iter().map(|entry| match entry {
            Some(Entry::Symbols(symbols)) => Ok(symbols),
            _ => Err(Fault::internal("block cache: the entry of symbols has another type")),
        });
        symbols.collect()
    }
}

/// The cache entries of a batch, one per dataset. If two queries need the same missing entries at the same time, both
/// load them.
struct Cached {
    keys: Vec<Key>,
    entries: Vec<Option<Entry>>,
    /// The datasets without an entry.
    missing: Vec<usize>,
}

impl Cached {
    fn look(block: &Block, batch: &[usize], item: impl Fn(usize) -> CachedItem) -> Self {
        let key = |i: &usize| Key { tenant: block.tenant.clone(), block: block.meta.ulid, item: item(*i) };
        let keys: Vec<Key> = batch.iter().map(key).collect();
        let entries: Vec<_> = keys.iter().map(|key| block.cache.look(block.account(), key)).collect();
        let missing = batch.iter().zip(&entries).filter(|(_, entry)| entry.is_none()).map(|(i, _)| *i).collect();
        Cached { keys, entries, missing }
    }

    /// Adds the missing entries to the result and to the cache. `loaded` has them in the order of `missing`.
    fn fill(&mut self, block: &Block, loaded: Vec<Entry>) {
        let places = self.keys.iter().zip(&mut self.entries).filter(|(_, entry)| entry.is_none());
        let new = places.zip(loaded).map(|((key, place), entry)| {
            *place = Some(entry.clone());
            (key.clone(), entry)
        });
        block.cache.keep(new);
    }
}
