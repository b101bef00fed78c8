//! Sums the matching samples of a batch of datasets: by stack, or by ranges of rows such as those of each profile.

use std::collections::BTreeMap;
use std::ops::Range;
use std::sync::Arc;

use flamestore_flamegraph::{stacks_with_value, wanted_stacks};
use flamestore_model::{Fault, Filter, StackFilter};
use flamestore_tasks::blocking;
use foldhash::HashMap;
use futures::FutureExt;
use futures::future::try_join_all;
use parking_lot::Mutex;

use crate::layout::Table;
use crate::read::Block;
use crate::read::batches::{batches, read_all};
use crate::read::pick::{Detail, Picked, Selected};
use crate::read::pieces::{Matching, joined};
use crate::read::rollup::{Joining, by_table};
use crate::read::samples::{SampleBatch, Wanted};
use crate::refusal::corrupt;

/// The memory of an entry of a hash table, which is at least half full.
const SPARSE_STACK_BYTES: usize = 32;

/// The totals of the matching samples of a dataset, limited to `i64::MAX`.
#[derive(Debug)]
pub(crate) enum StackSums {
    /// No profile matches.
    Nothing,
    ByStack(Vec<i64>),
    /// The samples themselves, if they are far fewer than the stacks of the dataset.
    Listed {
        samples: Vec<(u32, i64)>,
        stacks: usize,
    },
    /// Only the stacks that occur. The snapshots of a gauge have many samples, but few different stacks.
    Sparse {
        sums: HashMap<u32, i64>,
        max_stacks: usize,
        stacks: usize,
    },
    /// They have exceeded their memory.
    Dropped,
}

impl StackSums {
    /// Returns false if the dataset has no such stack.
    fn add(&mut self, stack: u32, value: i64) -> bool {
        match self {
            StackSums::Nothing => false,
            StackSums::ByStack(sums) => {
                sums.get_mut(stack as usize).map(|sum| *sum = sum.saturating_add(value)).is_some()
            }
            StackSums::Listed { samples, stacks } => {
                samples.push((stack, value));
                (stack as usize) < *stacks
            }
            StackSums::Sparse { sums, max_stacks, stacks } => {
                let is_known = (stack as usize) < *stacks;
                let sum = sums.entry(stack).or_default();
                *sum = sum.saturating_add(value);
                if sums.len() > *max_stacks {
                    *self = StackSums::Dropped;
                }
                is_known
            }
            StackSums::Dropped => true,
        }
    }

    /// `None` if no profile matches.
    pub(crate) fn by_stack(self) -> Option<Vec<i64>> {
        match self {
            StackSums::Nothing | StackSums::Dropped => None,
            StackSums::ByStack(sums) => Some(sums),
            StackSums::Listed { samples, stacks } => Some(spread(samples, stacks)),
            StackSums::Sparse { sums, stacks, .. } => Some(spread(sums, stacks)),
        }
    }

    /// Returns the ids of stacks with values. An id can occur several times.
    pub(crate) fn listed(self) -> Vec<(u32, i64)> {
        match self {
            StackSums::Nothing | StackSums::Dropped => Vec::new(),
            StackSums::ByStack(sums) => stacks_with_value(&sums),
            StackSums::Listed { samples, .. } => samples,
            StackSums::Sparse { sums, .. } => sums.into_iter().collect(),
        }
    }
}

fn spread(samples: impl IntoIterator<Item = (u32, i64)>, stacks: usize) -> Vec<i64> {
    let mut sums = vec![0i64; stacks];
    for (stack, value) in samples {
        sums[stack as usize] = sums[stack as usize].saturating_add(value);
    }
    sums
}

/// The rows of samples and totals that a query reads of one dataset.
pub(crate) struct SumsPlan {
    pub(crate) dataset: usize,
    stacks: usize,
    rows: BTreeMap<Table, Vec<Range<u64>>>,
    /// If the sums may need more, they can be dropped.
    pub(crate) max_bytes: usize,
}

impl SumsPlan {
    fn row_count(&self) -> u64 {
        self.rows.values().map(|rows| total_length(rows)).sum()
    }

    fn listed_bytes(&self) -> usize {
        (self.row_count() as usize).saturating_mul(size_of::<(u32, i64)>())
    }

    /// The memory of the sums.
    pub(crate) fn bytes(&self) -> usize {
        self.listed_bytes().min(self.dense_bytes()).min(self.max_bytes)
    }

    fn dense_bytes(&self) -> usize {
        self.stacks.saturating_mul(size_of::<i64>())
    }

    fn empty_sums(&self) -> StackSums {
        if self.rows.is_empty() {
            StackSums::Nothing
        } else if self.bytes() == self.listed_bytes() {
            StackSums::Listed { samples: Vec::with_capacity(self.row_count() as usize), stacks: self.stacks }
        } else if self.bytes() == self.dense_bytes() {
            StackSums::ByStack(vec![0; self.stacks])
        } else {
            let max_stacks = self.max_bytes / SPARSE_STACK_BYTES;
            StackSums::Sparse { sums: HashMap::default(), max_stacks, stacks: self.stacks }
        }
    }
}

/// Sorted ranges of rows of a dataset, each of which gets a sum.
pub(crate) struct SampleRanges {
    pub(crate) dataset: usize,
    pub(crate) rows: Vec<Range<u64>>,
}

impl SampleRanges {
    /// The samples of each picked profile.
    pub(crate) fn of(matching: &[Matching], picked: &[Picked]) -> Vec<Self> {
        let each = matching.iter().zip(picked);
        each.map(|(of, picked)| SampleRanges { dataset: of.dataset, rows: picked.samples.clone() }).collect()
    }
}

/// Whether each stack of a dataset matches a filter.
type WantedStacks = Vec<bool>;

pub(crate) fn total_length(ranges: &[Range<u64>]) -> u64 {
    ranges.iter().map(|range| range.end.saturating_sub(range.start)).sum()
}

/// Cuts ranges that may overlap into sorted ones that do not. Each has the positions of the ranges that it is a part of.
fn disjoint(wanted: &[(Range<u64>, usize)]) -> (Vec<Range<u64>>, Vec<Vec<usize>>) {
    let mut limits: Vec<u64> = wanted.iter().flat_map(|(rows, _)| [rows.start, rows.end]).collect();
    limits.sort_unstable();
    limits.dedup();
    let mut positions = vec![Vec::new(); limits.len()];
    for (rows, position) in wanted {
        let [first, end] = [rows.start, rows.end].map(|row| limits.partition_point(|limit| *limit < row));
        positions[first..end].iter_mut().for_each(|positions| positions.push(*position));
    }
    let parts = limits.windows(2).map(|pair| pair[0]..pair[1]).zip(positions);
    parts.filter(|(_, positions)| !positions.is_empty()).unzip()
}

impl Block {
    /// Returns the plan of each dataset for each filter: first all plans of the first dataset. Several filters can select
    /// neither profiles, spans nor traces by id.
    pub(crate) async fn plan_sums(
        &self,
        batch: &[usize],
        filters: &[&Filter<'_>],
        joining: Joining,
    ) -> Result<Vec<SumsPlan>, Fault> {
        let mut tables = Vec::new();
        for filter in filters {
            let first = batch.iter().find(|dataset| self.is_candidate(**dataset, filter));
            tables.extend(first.into_iter().flat_map(|dataset| self.tables_for_sums(*dataset, filter, joining)));
        }
        let series = futures::join!(self.series_of(batch), self.open_ahead(tables)).0?;
        let roll_up = async |filter: &Filter<'_>| {
            let mut matching = self.matching_among(batch, &series, filter)?;
            Ok::<_, Fault>((self.roll_up(&mut matching, filter, joining).await?, matching))
        };
        let rolled_up: Vec<_> = filters.iter().map(|filter| roll_up(filter).boxed()).collect();
        let (totals, matching): (Vec<_>, Vec<_>) = try_join_all(rolled_up).await?.into_iter().unzip();
        let selected: Vec<_> =
            matching.iter().zip(filters).map(|(datasets, filter)| Selected { datasets, filter }).collect();
        let mut picked = self.pick_each(&selected, Detail::Samples).await?;
        let mut plans = Vec::with_capacity(batch.len() * filters.len());
        for (at, &dataset) in batch.iter().enumerate() {
            for (totals, picked) in totals.iter().zip(&mut picked) {
                let mut rows = by_table(&totals[at]);
                let samples = std::mem::take(&mut picked[at].samples);
                rows.extend((!samples.is_empty()).then(|| (Table::Samples, joined(samples))));
                plans.push(SumsPlan { dataset, stacks: self.stack_count(dataset)?, rows, max_bytes: usize::MAX });
            }
        }
        Ok(plans)
    }

    /// Returns the sums of each plan. Rows that consecutive plans of a dataset share are read once.
    pub(crate) async fn stack_sums(&self, plans: &[SumsPlan], filter: &Filter<'_>) -> Result<Vec<StackSums>, Fault> {
        let by_dataset = plans.chunk_by(|a, b| a.dataset == b.dataset);
        let scans = batches(by_dataset, |plans| plans.iter().map(SumsPlan::row_count).sum()).into_iter();
        read_all(
            scans.map(|plans| self.scan_stack_sums(plans.into_iter().flatten().collect(), filter).boxed()).collect(),
        )
        .await
    }

    async fn scan_stack_sums(&self, plans: Vec<&SumsPlan>, filter: &Filter<'_>) -> Result<Vec<StackSums>, Fault> {
        // For each table, the ranges, each with the position of its sums.
        let mut by_table: BTreeMap<Table, Vec<(Range<u64>, usize)>> = BTreeMap::new();
        for (position, plan) in plans.iter().enumerate() {
            for (table, rows) in &plan.rows {
                by_table.entry(*table).or_default().extend(rows.iter().map(|rows| (rows.clone(), position)));
            }
        }
        let sums = Arc::new(Mutex::new(Vec::from_iter(plans.iter().map(|plan| plan.empty_sums()))));
        let mut scans = Vec::new();
        for (table, wanted) in by_table {
            let (object, (ranges, positions)) = (self.meta.key(table.file()), disjoint(&wanted));
            let too_large = move || corrupt(&object, "a stack id is too large");
            let sums = sums.clone();
            let add = move |(): &mut (), range: usize, samples: SampleBatch<'_>| {
                let mut sums = sums.lock();
                positions[range].iter().try_for_each(|position| {
                    let sums = &mut sums[*position];
                    samples.each(|stack, value| if sums.add(stack, value) { Ok(()) } else { Err(too_large()) })
                })
            };
            scans.push(async move { self.scan(table, &ranges, filter, Wanted::Stacks, (), add).await }.boxed());
        }
        try_join_all(scans).await?;
        Ok(std::mem::take(&mut *sums.lock()))
    }

    /// Returns the sum of the matching rows of each range of all datasets, or `None` if it has none.
    pub(crate) async fn range_sums(
        &self,
        table: Table,
        datasets: Vec<SampleRanges>,
        filter: &Filter<'_>,
        stacks: &StackFilter,
    ) -> Result<Vec<Option<i64>>, Fault> {
        let datasets = datasets.into_iter().filter(|of| !of.rows.is_empty());
        let symbol_rows = |dataset: usize| if stacks.wants_all() { 0 } else { self.symbol_rows(dataset) };
        let all = batches(datasets, |of| total_length(&of.rows).saturating_add(symbol_rows(of.dataset)));
        read_all(all.into_iter().map(|batch| self.scan_range_sums(table, batch, filter, stacks).boxed()).collect())
            .await
    }

    async fn scan_range_sums(
        &self,
        table: Table,
        batch: Vec<SampleRanges>,
        filter: &Filter<'_>,
        stacks: &StackFilter,
    ) -> Result<Vec<Option<i64>>, Fault> {
        let datasets: Vec<usize> = batch.iter().map(|of| of.dataset).collect();
        let wanted = self.wanted_stacks(&datasets, stacks).await?;
        let (mut ranges, mut positions) = (Vec::new(), Vec::new());
        for (position, of) in batch.into_iter().enumerate() {
            ranges.extend(of.rows);
            positions.resize(ranges.len(), position);
        }
        let object = self.meta.key(table.file());
        let add = move |totals: &mut Vec<Option<i64>>, range: usize, samples: SampleBatch<'_>| {
            let Some((total, position)) = totals.get_mut(range).zip(positions.get(range)) else { return Ok(()) };
            let (wanted, mut sum, mut is_found) = (wanted.get(*position), total.unwrap_or(0), total.is_some());
            samples.each(|stack, value| {
                let is_wanted = wanted.map_or(Some(&true), |wanted| wanted.get(stack as usize));
                // The processor could not predict a branch.
                let is_wanted = *is_wanted.ok_or_else(|| corrupt(&object, "a stack id is too large"))?;
                (sum, is_found) = (sum.saturating_add(value * i64::from(is_wanted)), is_found | is_wanted);
                Ok(())
            })?;
            *total = is_found.then_some(sum);
            Ok(())
        };
        self.scan(table, &ranges, filter, Wanted::Stacks, vec![None; ranges.len()], add).await
    }

    /// The result is empty if all stacks are wanted.
    async fn wanted_stacks(&self, datasets: &[usize], filter: &StackFilter) -> Result<Vec<WantedStacks>, Fault> {
        if filter.wants_all() {
            return Ok(Vec::new());
        }
        let filter = filter.clone();
        if filter.needs_files() {
            let symbols = self.symbols_of(datasets).await?;
            return blocking(move || symbols.iter().map(|all| all.wanted_stacks(&filter)).collect()).await;
        }
        let names = self.plain_names_of(datasets).await?;
        blocking(move || names.iter().map(|names| wanted_stacks(names, &filter)).collect()).await
    }

    /// The number of rows of both trees of a dataset.
    pub(crate) fn symbol_rows(&self, dataset: usize) -> u64 {
        let rows = self.rows_of(dataset);
        rows.stacktraces.count.saturating_add(rows.fn_tree.count)
    }
}
