//! Reads blocks: finds the rows that a query needs and aggregates them.
//!
//! Queries have the same semantics as those of a head. Only the required ranges of the files are fetched. Footers,
//! series and symbols are cached in a [`BlockCache`]. Decoding runs on tokio's blocking threads.

mod ahead;
mod annotations;
mod batches;
mod cache;
pub(crate) mod columns;
mod cost;
mod details;
mod file;
pub(crate) mod folder;
mod footer;
mod hidden;
mod ids;
mod inside;
mod labels;
mod local;
mod naming;
mod object;
mod pages;
mod pick;
pub(crate) mod pieces;
mod points;
mod rolled_spans;
mod rollup;
mod rows;
mod runs;
mod sampled;
mod samples;
mod series;
mod shared_pieces;
pub mod source;
mod span_filters;
mod spans;
mod sums;
pub(crate) mod symbols;
pub(crate) mod texts;
mod verify;

use std::borrow::Cow;
use std::ops::{Range, RangeInclusive};
use std::sync::Arc;

use flamestore_flamegraph::{ProfileMerge, TreeMerger};
use flamestore_model::labels::names;
use flamestore_model::time::DAY_NANOS;
use flamestore_model::{Fault, Filter, Select, TenantId, TimeRange, TreeQuery};
use flamestore_objstore::Bucket;
use flamestore_tasks::try_blocking;
use futures::FutureExt;
use futures::future::BoxFuture;

pub use ahead::{MergeKind, QueryPlace, SumsAhead};
pub use batches::batches_of;
pub use cache::BlockCache;
pub use file::WHOLE_FILE_BYTES;
pub use hidden::Hidden;
pub use inside::{ColumnChunk, ParquetLayout, RowGroup};
pub use naming::{NameSources, Naming};
pub use rows::{FetchedRows, MAX_FETCHED_ROWS, ProfileIds};
pub use runs::{RunStart, SeriesRun};
pub use sampled::SampleRead;
pub use verify::{BlockDamage, CHUNK_BYTES, MAX_PARALLEL_CHUNKS};

use crate::meta::{DatasetMeta, Meta};
use batches::{Keeps, batches, read_all};
use pick::Detail;
use pieces::Matching;
use rollup::Joining;
use sums::StackSums;
use symbols::StackNames;

/// A service has few large blocks in a range of this length.
const FEW_BLOCKS_NANOS: i64 = 2 * DAY_NANOS;

/// Loads something for each dataset of a batch.
type Loading<'a, T> = BoxFuture<'a, Result<Vec<T>, Fault>>;
type Load<T> = for<'a> fn(&'a Block, &'a [usize]) -> Loading<'a, T>;

/// A committed block that can be queried. It is cheap to clone, and opening it reads nothing.
#[derive(Debug, Clone)]
pub struct Block {
    bucket: Bucket,
    tenant: TenantId,
    /// The folder of the tenant in which the block is.
    folder: Cow<'static, str>,
    meta: Arc<Meta>,
    cache: Arc<BlockCache>,
    hidden: Arc<[Hidden]>,
    /// Whether to ignore roll-ups and span filters.
    raw_only: bool,
    /// The datasets that this process answers for, as sorted ranges of indexes in [`Meta::datasets`]. `None` means all.
    share: Option<Arc<[Range<usize>]>>,
    /// The datasets that one step of a query reads.
    datasets: Range<usize>,
    /// `None` if native code is shown as addresses.
    naming: Option<Arc<dyn Naming>>,
}

/// Returns the blocks that have services in a range of names, without their other services.
pub fn restricted_to_services(blocks: &[Arc<Block>], services: &RangeInclusive<Arc<str>>) -> Vec<Arc<Block>> {
    let of_block = |block: &Arc<Block>| {
        let datasets = &block.meta().datasets;
        let first = datasets.partition_point(|dataset| *dataset.service_name < **services.start());
        let end = datasets.partition_point(|dataset| *dataset.service_name <= **services.end());
        (first < end).then(|| Arc::new(block.restricted_to(std::slice::from_ref(&(first..end)))))
    };
    blocks.iter().filter_map(of_block).collect()
}

impl Block {
    /// Fails if `meta` belongs to another tenant.
    pub fn open(bucket: Bucket, tenant: TenantId, meta: Arc<Meta>, cache: Arc<BlockCache>) -> Result<Self, Fault> {
        if meta.tenant != tenant.as_str() {
            return Err(Fault::internal(format!("block {} does not belong to tenant {tenant}", meta.ulid)));
        }
        Ok(Block {
            bucket,
            tenant,
            folder: "blocks".into(),
            meta,
            cache,
            hidden: Arc::default(),
            raw_only: false,
            share: None,
            datasets: 0..usize::MAX,
            naming: None,
        })
    }

    /// Returns the same block without the `hidden` profiles.
    #[must_use]
    pub fn hiding(&self, hidden: Arc<[Hidden]>) -> Self {
        Block { hidden, ..self.clone() }
    }

    /// Returns the same block without the datasets outside of some sorted ranges of indexes in [`Meta::datasets`].
    #[must_use]
    pub fn restricted_to(&self, ranges: &[Range<usize>]) -> Self {
        let all = 0..usize::MAX;
        let before = self.restriction().unwrap_or(std::slice::from_ref(&all));
        let common = before.iter().flat_map(|a| ranges.iter().map(move |b| a.start.max(b.start)..a.end.min(b.end)));
        Block { share: Some(common.filter(|range| !range.is_empty()).collect()), ..self.clone() }
    }

    pub fn restriction(&self) -> Option<&[Range<usize>]> {
        self.share.as_deref()
    }

    /// Returns whether a dataset is in the share.
    pub fn has_dataset(&self, dataset: usize) -> bool {
        self.restriction().is_none_or(|ranges| ranges.iter().any(|range| range.contains(&dataset)))
    }

    /// Returns the same block for one step of a query, which reads only some of its datasets.
    #[must_use]
    pub fn with_datasets(&self, datasets: Range<usize>) -> Self {
        Block { datasets, ..self.clone() }
    }

    fn key(&self, file: &str) -> String {
        format!("{}/{}/{}/{file}", self.tenant, self.folder, self.meta.ulid)
    }

    pub fn meta(&self) -> &Arc<Meta> {
        &self.meta
    }

    /// Returns the same block without the files that only make queries faster: roll-ups and span filters.
    #[must_use]
    pub fn without_optional_files(&self) -> Self {
        Block { raw_only: true, ..self.clone() }
    }

    pub fn has_optional_files(&self) -> bool {
        !self.raw_only && self.meta.has_optional_files()
    }

    /// The times of the first and the last profile since `from_nanos` that is not hidden.
    pub async fn range_since(&self, from_nanos: i64) -> Result<Option<TimeRange>, Fault> {
        if self.hidden.is_empty() && self.meta.range().from_nanos >= from_nanos {
            return Ok(Some(self.meta.range()));
        }
        let select = Select::everything(TimeRange { from_nanos, to_nanos: i64::MAX });
        let filter = &Filter::new(&select);
        let mut found = None;
        for batch in self.candidate_batches(filter, Keeps::Profiles) {
            let mut matching = self.matching(&batch, filter).await?;
            for Matching { rows, pieces, .. } in &mut matching {
                let whole = pieces.extract_if(.., |piece| {
                    filter.takes_all(piece.range) && hidden::times(&self.hidden, rows, piece.row).is_empty()
                });
                found = whole.map(|piece| piece.range).chain(found).reduce(TimeRange::span);
            }
            let profiles =
                self.pick(&matching, filter, Detail::Profiles).await?.into_iter().flat_map(|picked| picked.profiles);
            let times = profiles.map(|p| TimeRange { from_nanos: p.time_nanos, to_nanos: p.time_nanos });
            found = times.chain(found).reduce(TimeRange::span);
        }
        Ok(found)
    }

    /// Adds the matching samples to `into`, merged by function name.
    pub async fn add_tree(&self, query: &TreeQuery, into: &mut TreeMerger) -> Result<(), Fault> {
        self.add_tree_at(query, None, into).await
    }

    /// The same for a query whose sums may have been computed ahead.
    pub async fn add_tree_at(
        &self,
        query: &TreeQuery,
        place: Option<QueryPlace<'_>>,
        into: &mut TreeMerger,
    ) -> Result<(), Fault> {
        let filter = &Filter::new(&query.select);
        for batch in self.candidate_batches(filter, Keeps::Series) {
            let has_origins = query.origins || (query.files && self.may_need_files(&batch, filter).await?);
            let load: Load<StackNames> = match (has_origins, query.uncached) {
                (true, _) => |block, batch| block.names_with_origins_of(batch).boxed(),
                _ if query.stacks.needs_files() => |block, batch| block.names_with_files_of(batch).boxed(),
                (false, true) => |block, batch| block.uncached_names_of(batch).boxed(),
                (false, false) => |block, batch| block.names_of(batch).boxed(),
            };
            if query.only_loads_names {
                let batch = self.with_matching_series(&batch, filter).await?;
                let Some(&first) = batch.first() else { continue };
                let footers = self.open_ahead(self.tables_for_sums(first, filter, Joining::Lines));
                futures::join!(self.load_in_parts(&batch, load), footers).0?;
                continue;
            }
            let mut with_sums = self.sums_with(&batch, filter, Joining::Lines, place, load).await?;
            // Most programs have no namesakes, so the sums do not wait for the names that tell.
            if with_sums
                .iter()
                .any(|(dataset, _, names)| names.splits_functions() && self.joins_lines(*dataset, filter))
            {
                drop(with_sums);
                with_sums = self.sums_with(&batch, filter, Joining::Series, None, load).await?;
            }
            let mut merger = std::mem::take(into);
            let stacks = query.stacks.clone();
            *into = try_blocking(move || {
                for (_, sums, names) in with_sums {
                    names.add_to(&mut merger, sums, &stacks);
                }
                Ok(merger)
            })
            .await?;
        }
        Ok(())
    }

    /// The names tell it, and for most programs they are all that a tree needs.
    async fn may_need_files(&self, batch: &[usize], filter: &Filter<'_>) -> Result<bool, Fault> {
        let batch = self.with_matching_series(batch, filter).await?;
        let names = self.load_in_parts(&batch, |block, part| block.names_of(part).boxed()).await?;
        Ok(names.iter().any(StackNames::may_need_files))
    }

    /// Adds the matching samples to `into`, merged by location. `of_service` chooses the sum of a service.
    pub async fn add_profiles<T: Default + Send + 'static>(
        &self,
        query: &TreeQuery,
        place: Option<QueryPlace<'_>>,
        into: &mut T,
        of_service: for<'a> fn(&'a mut T, &str) -> &'a mut ProfileMerge,
    ) -> Result<(), Fault> {
        let filter = &Filter::new(&query.select);
        for batch in self.candidate_batches(filter, Keeps::Series) {
            let batch = self.with_matching_series(&batch, filter).await?;
            let (by_dataset, symbols) = futures::try_join!(
                self.stack_sums_at(&batch, filter, Joining::Series, place).boxed(),
                self.symbols_at(&batch, place).boxed(),
            )?;
            let mut sums = std::mem::take(into);
            let stacks = query.stacks.clone();
            let meta = self.meta.clone();
            *into = try_blocking(move || {
                for ((dataset, values), all) in batch.into_iter().zip(by_dataset).zip(symbols) {
                    let Some(values) = values.by_stack() else { continue };
                    let sum = of_service(&mut sums, &meta.datasets[dataset].service_name);
                    sum.add(&all.symbols, all.translate(values), &stacks);
                }
                Ok(sums)
            })
            .await?;
        }
        Ok(())
    }

    pub async fn add_profile(&self, query: &TreeQuery, into: &mut ProfileMerge) -> Result<(), Fault> {
        self.add_profiles(query, None, into, |sum, _| sum).await
    }

    /// Returns each dataset with the sums of its matching samples by stack, and with the symbols that `load` returns.
    async fn sums_with<T>(
        &self,
        batch: &[usize],
        filter: &Filter<'_>,
        joining: Joining,
        place: Option<QueryPlace<'_>>,
        load: Load<T>,
    ) -> Result<Vec<(usize, StackSums, T)>, Fault> {
        let batch = &self.with_matching_series(batch, filter).await?;
        let sums = self.stack_sums_at(batch, filter, joining, place).boxed();
        let (sums, symbols) = futures::try_join!(sums, self.load_in_parts(batch, load))?;
        Ok(batch.iter().zip(sums).zip(symbols).map(|((dataset, sums), symbols)| (*dataset, sums, symbols)).collect())
    }

    async fn load_in_parts<T>(&self, batch: &[usize], load: Load<T>) -> Result<Vec<T>, Fault> {
        let parts = batches(batch.iter().copied(), |dataset| self.symbol_rows(*dataset));
        let loads = parts.iter().map(|part| load(self, part)).collect();
        read_all(loads).await
    }

    /// Drops the datasets that a label such as `namespace` or `version` excludes, so that their symbols are not loaded. That
    /// costs a round trip, which a query for a few blocks of one service saves.
    async fn with_matching_series(&self, batch: &[usize], filter: &Filter<'_>) -> Result<Vec<usize>, Fault> {
        let Select { selector, range, .. } = filter.select();
        let has_few_blocks = selector.service().is_some() && range.nanos() <= FEW_BLOCKS_NANOS;
        let mut names = selector.matchers.iter().map(|matcher| &matcher.name);
        if has_few_blocks || !names.any(|name| names::is_within_service(name)) {
            return Ok(batch.to_vec());
        }
        let matching = self.matching(batch, filter).await?;
        Ok(matching.iter().filter(|it| !it.pieces.is_empty()).map(|it| it.dataset).collect())
    }

    /// The datasets of this view of the block that may have matching profiles, with their indexes.
    fn candidates(&self, filter: &Filter<'_>) -> impl Iterator<Item = (usize, &DatasetMeta)> {
        self.meta.datasets.iter().enumerate().filter(move |(dataset, _)| self.is_candidate(*dataset, filter))
    }

    fn is_candidate(&self, dataset: usize, filter: &Filter<'_>) -> bool {
        self.datasets.contains(&dataset) && self.has_dataset(dataset) && admits(filter, &self.meta.datasets[dataset])
    }
}

/// Returns whether a dataset may have matching profiles. All its series have the same `service_name`.
fn admits(filter: &Filter<'_>, dataset: &DatasetMeta) -> bool {
    let select = filter.select();
    select.range.overlaps(dataset.range())
        && select.selector.admits(names::SERVICE_NAME, &dataset.service_name)
        && filter.admits_types(&dataset.profile_types)
}
