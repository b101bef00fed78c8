//! Reads blocks: finds the rows that a query needs and aggregates them.
//!
//! Queries have the same semantics as those of a head. Only the required ranges of the files are fetched. Footers,
//! series and symbols are cached in a [`BlockCache`]. Decoding runs on tokio's blocking threads.

mod annotations;
mod batches;
mod cache;
mod columns;
mod cost;
mod file;
mod hidden;
mod inside;
mod object;
mod pick;
mod rollup;
mod samples;
mod series;
pub mod source;
mod symbols;
mod verify;

use std::collections::BTreeMap;
use std::ops::Range;
use std::sync::Arc;

use flamestore_flamegraph::heatmap::{Observation, ObservedSeries};
use flamestore_flamegraph::{ProfileMerge, SharedSums, TreeMerger};
use flamestore_model::labels::names;
use flamestore_model::{
    Fault, Filter, Labels, Note, Point, Select, SeriesPoints, StackFilter, TenantId, TimeRange, TreeQuery,
};
use flamestore_objstore::Bucket;
use flamestore_symbols::Symbols;
use flamestore_symbols::wanted::wanted;
use futures::future::BoxFuture;
use futures::{StreamExt, TryStreamExt};

pub use cache::BlockCache;
pub use file::WHOLE_FILE_BYTES;
pub use hidden::Hidden;
pub use inside::{ColumnChunk, ParquetLayout, RowGroup};
pub use samples::FETCH_ROWS;
pub use verify::{BlockDamage, CHUNK_BYTES, MAX_PARALLEL_CHUNKS};

use crate::layout::Table;
use crate::meta::{DatasetMeta, Meta};
use crate::refusal::corrupt;
use batches::Names;
use pick::PickedProfile;
use rollup::{Rolled, joined};
use samples::{Ids, SampleBatch};

/// Number of datasets of one block that are read concurrently.
pub const MAX_PARALLEL_DATASETS: usize = 4;

/// Loads something for each dataset of a batch.
type Loading<'a, T> = BoxFuture<'a, Result<Vec<T>, Fault>>;

/// A committed block that can be queried. It is cheap to clone, and opening it reads nothing.
#[derive(Debug, Clone)]
pub struct Block {
    bucket: Bucket,
    tenant: TenantId,
    meta: Arc<Meta>,
    cache: Arc<BlockCache>,
    hidden: Arc<[Hidden]>,
    /// Whether to ignore roll-ups.
    raw_only: bool,
    /// The datasets that queries read, as indexes in [`Meta::datasets`].
    datasets: Range<usize>,
}

impl Block {
    /// Fails if `meta` belongs to another tenant.
    pub fn open(bucket: Bucket, tenant: TenantId, meta: Arc<Meta>, cache: Arc<BlockCache>) -> Result<Self, Fault> {
        if meta.tenant != tenant.as_str() {
            return Err(Fault::internal(format!("block {} does not belong to tenant {tenant}", meta.ulid)));
        }
        Ok(Block { bucket, tenant, meta, cache, hidden: Arc::default(), raw_only: false, datasets: 0..usize::MAX })
    }

    /// Returns the same block without the `hidden` profiles.
    #[must_use]
    pub fn hiding(&self, hidden: Arc<[Hidden]>) -> Self {
        Block { hidden, ..self.clone() }
    }

    /// Returns the same block restricted to some datasets, given as indexes in [`Meta::datasets`].
    #[must_use]
    pub fn with_datasets(&self, datasets: Range<usize>) -> Self {
        Block { datasets, ..self.clone() }
    }

    pub fn meta(&self) -> &Arc<Meta> {
        &self.meta
    }

    /// The labels of the series with a matching profile. If the query selects spans or traces, a profile matches if one
    /// of its samples does.
    pub async fn series(&self, select: &Select) -> Result<Vec<Labels>, Fault> {
        let filter = &Filter::new(select);
        let found = self.each_dataset(filter, |dataset| async move {
            let rows = self.series_of(dataset).await?;
            let mut pieces = self.matching(dataset, &rows, filter)?;
            let mut found = Vec::new();
            if !filter.looks_at_samples() {
                pieces.retain(|piece| {
                    let row = &rows[piece.row];
                    let certain = filter.takes_some(row.range) && hidden::times(&self.hidden, row).is_empty();
                    found.extend(certain.then(|| row.labels.clone()));
                    !certain
                });
            }
            if pieces.is_empty() {
                return Ok(found);
            }
            let picked = self.pick_from(&rows, filter, pieces, filter.looks_at_samples()).await?;
            let labels = picked.series.iter().map(|s| rows[s.row].labels.clone());
            if filter.looks_at_samples() {
                let totals = self.totals(&picked, filter, None).await?;
                let matching =
                    picked.group(totals.iter().map(Option::is_some)).map(|mut group| group.any(|there| there));
                found.extend(labels.zip(matching).filter_map(|(labels, there)| there.then_some(labels)));
            } else {
                found.extend(labels);
            }
            Ok(found)
        });
        Ok(found.await?.into_iter().flatten().collect())
    }

    /// The times of the first and the last profile since `from_nanos` that is not hidden.
    pub async fn range_since(&self, from_nanos: i64) -> Result<Option<TimeRange>, Fault> {
        if self.hidden.is_empty() && self.meta.range().from_nanos >= from_nanos {
            return Ok(Some(self.meta.range()));
        }
        let select = Select::everything(TimeRange { from_nanos, to_nanos: i64::MAX });
        let filter = &Filter::new(&select);
        let found = self.each_dataset(filter, |dataset| async move {
            let rows = self.series_of(dataset).await?;
            let mut pieces = self.matching(dataset, &rows, filter)?;
            let mut ranges = Vec::new();
            pieces.retain(|piece| {
                let row = &rows[piece.row];
                let whole = filter.takes_all(row.range) && hidden::times(&self.hidden, row).is_empty();
                ranges.extend(whole.then_some(row.range));
                !whole
            });
            let picked = self.pick_from(&rows, filter, pieces, true).await?;
            let at = |p: &PickedProfile| TimeRange { from_nanos: p.time_nanos, to_nanos: p.time_nanos };
            ranges.extend(picked.profiles.iter().map(at));
            Ok(ranges.into_iter().reduce(TimeRange::span))
        });
        Ok(found.await?.into_iter().flatten().reduce(TimeRange::span))
    }

    /// The times and totals of the matching profiles, sorted by time. Totals include only matching samples. Profiles
    /// without a matching sample are skipped.
    pub async fn points(&self, query: &TreeQuery) -> Result<Vec<SeriesPoints>, Fault> {
        let filter = &Filter::new(&query.select);
        let found = self.each_dataset(filter, |dataset| async move {
            let rows = self.series_of(dataset).await?;
            let picked = self.pick(dataset, &rows, filter, true).await?;
            let stacks = self.wanted_stacks(dataset, &query.stacks).await?;
            let totals = if stacks.is_some() || filter.looks_at_samples() {
                self.totals(&picked, filter, stacks).await?
            } else {
                picked.profiles.iter().map(|p| Some(p.total)).collect()
            };
            let points = picked.profiles.iter().zip(totals).map(|(p, total)| {
                total.map(|total| (p, Point { time_nanos: p.time_nanos, total, profile_id: p.profile_id }))
            });
            Ok(picked
                .series
                .iter()
                .zip(picked.group(points))
                .map(|(s, points)| {
                    let (profiles, points): (Vec<_>, Vec<_>) = points.flatten().unzip();
                    let notes = |p: &PickedProfile| {
                        let time_nanos = p.time_nanos;
                        p.annotations.clone().into_iter().map(move |annotation| Note { time_nanos, annotation })
                    };
                    let notes = profiles.into_iter().flat_map(notes).collect();
                    SeriesPoints { labels: rows[s.row].labels.clone(), points, notes }
                })
                .filter(|series| !series.points.is_empty())
                .collect::<Vec<_>>())
        });
        Ok(found.await?.into_iter().flatten().collect())
    }

    /// The total of each span in each matching profile. Samples without a span are skipped.
    pub async fn spans(&self, select: &Select) -> Result<Vec<ObservedSeries>, Fault> {
        let filter = &Filter::new(select);
        let found = self.each_dataset(filter, |dataset| async move {
            let rows = self.series_of(dataset).await?;
            let picked = self.pick(dataset, &rows, filter, true).await?;
            let sums = self.span_sums(&picked, filter).await?;
            let observed = picked.profiles.iter().zip(sums).map(|(p, sums)| {
                let (time_nanos, profile_id) = (p.time_nanos, p.profile_id);
                sums.into_iter().map(move |((span_id, trace_id), value)| Observation {
                    time_nanos,
                    value,
                    profile_id,
                    span_id,
                    trace_id,
                })
            });
            Ok(picked
                .series
                .iter()
                .zip(picked.group(observed))
                .map(|(s, profiles)| ObservedSeries {
                    labels: rows[s.row].labels.clone(),
                    observed: profiles.flatten().collect(),
                })
                .filter(|series| !series.observed.is_empty())
                .collect::<Vec<_>>())
        });
        Ok(found.await?.into_iter().flatten().collect())
    }

    /// Adds the matching samples to `into`, merged by function name.
    pub async fn add_tree(&self, query: &TreeQuery, into: &mut TreeMerger) -> Result<(), Fault> {
        let mut shared = SharedSums::default();
        self.add_shared_tree(query, into, &mut shared).await?;
        while shared.move_next(&query.stacks, into) {}
        Ok(())
    }

    /// Like [`Block::add_tree`], but adds small datasets to `shared`. So a query over many blocks needs the names of a
    /// service only once.
    pub async fn add_shared_tree(
        &self,
        query: &TreeQuery,
        into: &mut TreeMerger,
        shared: &mut SharedSums,
    ) -> Result<(), Fault> {
        let filter = &Filter::new(&query.select);
        for batch in self.each_batch(filter, |block, batch| Box::pin(block.names_of(batch))).await? {
            let (mut merger, mut sums, stacks) = (std::mem::take(into), std::mem::take(shared), query.stacks.clone());
            (*into, *shared) = blocking(move || {
                for (values, names) in batch {
                    match names {
                        Names::Own(symbols) => merger.add_stacks(&symbols, values, &stacks),
                        Names::Shared(names) => sums.add(&names, &values),
                    }
                }
                Ok((merger, sums))
            })
            .await?;
        }
        Ok(())
    }

    /// Adds the matching samples to `into`, merged by location.
    pub async fn add_profile(&self, query: &TreeQuery, into: &mut ProfileMerge) -> Result<(), Fault> {
        let filter = &Filter::new(&query.select);
        for batch in self.each_batch(filter, |block, batch| Box::pin(block.symbols_of(batch))).await? {
            let (mut merge, stacks) = (std::mem::take(into), query.stacks.clone());
            *into = blocking(move || {
                for (values, symbols) in batch {
                    merge.add(&symbols, values, &stacks);
                }
                Ok(merge)
            })
            .await?;
        }
        Ok(())
    }

    /// Returns the sums of matching samples by stack, with what `load` returns for the datasets. Reads several batches
    /// concurrently. Datasets without matching samples are omitted.
    async fn each_batch<T>(
        &self,
        filter: &Filter<'_>,
        load: for<'a> fn(&'a Block, &'a [usize]) -> Loading<'a, T>,
    ) -> Result<Vec<Vec<(Vec<i64>, T)>>, Fault> {
        // The futures are created before the first await, so that the compiler can prove that the combined future is
        // `Send`.
        let asked: Vec<_> = self
            .batches(filter)
            .into_iter()
            .map(|batch| async move {
                let (sums, loaded) = futures::try_join!(Box::pin(self.sums_of(&batch, filter)), load(self, &batch))?;
                Ok::<_, Fault>(sums.into_iter().zip(loaded).filter_map(|(sums, item)| Some((sums?, item))).collect())
            })
            .collect();
        futures::stream::iter(asked).buffered(MAX_PARALLEL_DATASETS).try_collect().await
    }

    /// The datasets of this view of the block that may have matching profiles, with their indexes.
    fn candidates(&self, filter: &Filter<'_>) -> impl Iterator<Item = (usize, &DatasetMeta)> {
        let datasets = self.meta.datasets.iter().enumerate();
        datasets.filter(move |(i, dataset)| self.datasets.contains(i) && admits(filter, dataset))
    }

    /// Runs `ask` for the datasets that may have matching profiles, several concurrently. The results are in the order
    /// of the datasets.
    async fn each_dataset<T, F: Future<Output = Result<T, Fault>> + Send>(
        &self,
        filter: &Filter<'_>,
        ask: impl Fn(usize) -> F,
    ) -> Result<Vec<T>, Fault> {
        // The futures are created before the first await, so that the compiler can prove that the combined future is
        // `Send`.
        let asked: Vec<F> = self.candidates(filter).map(|(i, _)| ask(i)).collect();
        futures::stream::iter(asked).buffered(MAX_PARALLEL_DATASETS).try_collect().await
    }

    /// The totals of the matching samples of a dataset by stack id, limited to `i64::MAX`. `None` if no profile
    /// matches.
    async fn sums(&self, dataset: usize, filter: &Filter<'_>) -> Result<Option<Vec<i64>>, Fault> {
        let (rows, ()) = futures::join!(self.series_of(dataset), self.footers_ahead(dataset, filter));
        let rows = rows?;
        let matching = self.matching(dataset, &rows, filter)?;
        let Rolled { taken, left } = self.roll_up(dataset, &rows, filter, matching).await?;
        let picked = self.pick_from(&rows, filter, left, false).await?;
        if picked.samples.is_empty() && taken.is_empty() {
            return Ok(None);
        }
        let mut reads = vec![(Table::Samples, joined(picked.samples))];
        reads.extend(taken.into_iter().map(|(resolution, rows)| (Table::RollUpSamples(resolution), rows)));
        let mut sums = vec![0i64; self.stack_count(dataset)?];
        for (table, rows) in reads {
            let object = self.meta.key(table.file());
            let add = move |sums: &mut Vec<i64>, _: usize, wanted: SampleBatch<'_>| {
                wanted.each(|stack, value| {
                    let sum =
                        sums.get_mut(stack as usize).ok_or_else(|| corrupt(&object, "a stack id is too large"))?;
                    *sum = sum.saturating_add(value);
                    Ok(())
                })
            };
            sums = self.scan(table, &rows, filter, Ids::AsFiltered, sums, add).await?;
        }
        Ok(Some(sums))
    }

    /// The sum of the matching samples of each picked profile, or `None` if it has none.
    async fn totals(
        &self,
        picked: &pick::Picked,
        filter: &Filter<'_>,
        stacks: Option<WantedStacks>,
    ) -> Result<Vec<Option<i64>>, Fault> {
        let object = self.meta.key("samples.parquet");
        self.scan(
            Table::Samples,
            &picked.samples,
            filter,
            Ids::AsFiltered,
            vec![None; picked.samples.len()],
            move |totals, profile, wanted: SampleBatch<'_>| {
                let Some(total) = totals.get_mut(profile) else { return Ok(()) };
                wanted.each(|stack, value| {
                    let wanted = match &stacks {
                        Some(stacks) => {
                            stacks.hold(stack).ok_or_else(|| corrupt(&object, "a stack id is too large"))?
                        }
                        None => true,
                    };
                    if wanted {
                        *total = Some(total.unwrap_or(0i64).saturating_add(value));
                    }
                    Ok(())
                })
            },
        )
        .await
    }

    /// The sums of the matching samples of each picked profile by span and trace.
    async fn span_sums(
        &self,
        picked: &pick::Picked,
        filter: &Filter<'_>,
    ) -> Result<Vec<BTreeMap<(u64, u128), i64>>, Fault> {
        let sums = vec![BTreeMap::new(); picked.samples.len()];
        let visit = |sums: &mut Vec<BTreeMap<(u64, u128), i64>>, profile: usize, wanted: SampleBatch<'_>| {
            if let Some(sums) = sums.get_mut(profile) {
                wanted.each_span(|span, trace, value| {
                    let sum = sums.entry((span, trace)).or_insert(0i64);
                    *sum = sum.saturating_add(value);
                });
            }
            Ok(())
        };
        self.scan(Table::Samples, &picked.samples, filter, Ids::All, sums, visit).await
    }

    async fn wanted_stacks(&self, dataset: usize, filter: &StackFilter) -> Result<Option<WantedStacks>, Fault> {
        if filter.wants_all() {
            return Ok(None);
        }
        let symbols = self.own_names(dataset).await?;
        let filter = filter.clone();
        let found = blocking(move || {
            let nodes = wanted(&symbols.strings, &symbols.fn_tree.parent, &symbols.fn_tree.name, &filter);
            Ok(WantedStacks { symbols, nodes })
        });
        found.await.map(Some)
    }
}

/// Returns whether a dataset may have matching profiles. All its series have the same `service_name`.
fn admits(filter: &Filter<'_>, dataset: &DatasetMeta) -> bool {
    let select = filter.select();
    select.range.overlaps(dataset.range())
        && filter.admits_types(&dataset.profile_types)
        && select.selector.admits(names::SERVICE_NAME, &dataset.service_name)
}

/// The stacks that match a filter.
struct WantedStacks {
    symbols: Arc<Symbols>,
    nodes: Vec<bool>,
}

impl WantedStacks {
    fn hold(&self, stack: u32) -> Option<bool> {
        let node = *self.symbols.stacks.fn_node.get(stack as usize)?;
        self.nodes.get(node as usize).copied()
    }
}

/// Runs long computations on the blocking thread pool.
async fn blocking<T: Send + 'static>(work: impl FnOnce() -> Result<T, Fault> + Send + 'static) -> Result<T, Fault> {
    match tokio::task::spawn_blocking(work).await {
        Ok(done) => done,
        Err(e) => Err(Fault::internal("a task that reads a block panicked").caused_by(e)),
    }
}
