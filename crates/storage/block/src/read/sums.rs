//! Sums the matching samples of a batch of datasets: by stack, by profile or by span.

use std::collections::BTreeMap;
use std::ops::Range;
use std::sync::Arc;

use flamestore_model::{Fault, Filter, StackFilter};
use flamestore_stacks::Symbols;
use flamestore_stacks::wanted::wanted;
use flamestore_tasks::blocking;
use futures::FutureExt;

use crate::layout::Table;
use crate::read::Block;
use crate::read::batches::{batches, read_all};
use crate::read::pick::{Detail, Picked, Selected};
use crate::read::pieces::{Matching, joined};
use crate::read::rollup::Totals;
use crate::read::samples::{Ids, SampleBatch};
use crate::refusal::corrupt;

/// The sums of a profile by span and trace.
pub(crate) type SpanSums = BTreeMap<(u64, u128), i64>;

/// The totals of the matching samples of a dataset by stack id, limited to `i64::MAX`. `None` if no profile matches.
pub(crate) type StackSums = Option<Vec<i64>>;

/// The rows of samples and totals that a query reads of one dataset.
struct Reads {
    dataset: usize,
    rows: Vec<(Table, Vec<Range<u64>>)>,
}

/// The rows of the samples of each of some profiles of a dataset.
pub(crate) struct ProfileSamples {
    pub(crate) dataset: usize,
    pub(crate) rows: Vec<Range<u64>>,
}

impl ProfileSamples {
    pub(crate) fn of(matching: &[Matching], picked: &[Picked]) -> Vec<Self> {
        let each = matching.iter().zip(picked);
        each.map(|(of, picked)| ProfileSamples { dataset: of.dataset, rows: picked.samples.clone() }).collect()
    }
}

/// Whether each stack of a dataset matches a filter.
type WantedStacks = Vec<bool>;

pub(crate) fn row_count(ranges: &[Range<u64>]) -> u64 {
    ranges.iter().map(|rows| rows.end.saturating_sub(rows.start)).sum()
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
    /// Returns the sums of each dataset for each filter. Samples that several filters select are read once. Several
    /// filters can select neither profiles, spans nor traces by id.
    pub(crate) async fn stack_sums(
        &self,
        batch: &[usize],
        filters: &[&Filter<'_>],
    ) -> Result<Vec<Vec<StackSums>>, Fault> {
        let (Some(&first), Some(&filter)) = (batch.first(), filters.first()) else {
            return Ok(vec![Vec::new(); filters.len()]);
        };
        let rolled_up = async {
            let mut each = Vec::with_capacity(filters.len());
            for filter in filters {
                let mut matching = self.matching(batch, filter).await?;
                each.push((self.roll_up(&mut matching, filter).await?, matching));
            }
            Ok::<_, Fault>(each)
        };
        let (rolled_up, ()) = futures::join!(rolled_up, self.footers_ahead(first, filter));
        let (mut totals, matching): (Vec<_>, Vec<_>) = rolled_up?.into_iter().unzip();
        let selected: Vec<_> =
            matching.iter().zip(filters).map(|(datasets, filter)| Selected { datasets, filter }).collect();
        let mut picked = self.pick_each(&selected, Detail::Samples).await?;
        let reads_of = |(at, &dataset): (usize, &usize)| -> Vec<Reads> {
            let of_filter = |(totals, picked): (&mut Vec<Totals>, &mut Vec<Picked>)| {
                let samples = std::mem::take(&mut picked[at].samples);
                let samples = (!samples.is_empty()).then(|| (Table::Samples, joined(samples)));
                let totals = totals[at].drain(..).map(|(resolution, rows)| (Table::RollUpSamples(resolution), rows));
                Reads { dataset, rows: totals.chain(samples).collect() }
            };
            totals.iter_mut().zip(&mut picked).map(of_filter).collect()
        };
        let rows = |each: &Vec<Reads>| each.iter().flat_map(|reads| &reads.rows).map(|(_, rows)| row_count(rows)).sum();
        let scans = batches(batch.iter().enumerate().map(reads_of), rows).into_iter();
        let scans =
            scans.map(|reads| self.scan_stack_sums(reads.into_iter().flatten().collect(), filter).boxed()).collect();
        let mut by_filter = vec![Vec::new(); filters.len()];
        for (at, sums) in read_all(scans).await?.into_iter().enumerate() {
            by_filter[at % filters.len()].push(sums);
        }
        Ok(by_filter)
    }

    async fn scan_stack_sums(&self, reads: Vec<Reads>, filter: &Filter<'_>) -> Result<Vec<StackSums>, Fault> {
        let mut sums = Vec::with_capacity(reads.len());
        // For each table, the ranges, each with the position of its sums.
        let mut by_table: BTreeMap<Table, Vec<(Range<u64>, usize)>> = BTreeMap::new();
        for (position, Reads { dataset, rows }) in reads.into_iter().enumerate() {
            sums.push(if rows.is_empty() { None } else { Some(vec![0i64; self.stack_count(dataset)?]) });
            for (table, rows) in rows {
                by_table.entry(table).or_default().extend(rows.into_iter().map(|rows| (rows, position)));
            }
        }
        for (table, wanted) in by_table {
            let (object, (ranges, positions)) = (self.meta.key(table.file()), disjoint(&wanted));
            let add = move |sums: &mut Vec<StackSums>, range: usize, samples: SampleBatch<'_>| {
                for position in &positions[range] {
                    let Some(sums) = &mut sums[*position] else { continue };
                    samples.each(|stack, value| {
                        let sum =
                            sums.get_mut(stack as usize).ok_or_else(|| corrupt(&object, "a stack id is too large"))?;
                        *sum = sum.saturating_add(value);
                        Ok(())
                    })?;
                }
                Ok(())
            };
            sums = self.scan(table, &ranges, filter, Ids::AsFiltered, sums, add).await?;
        }
        Ok(sums)
    }

    /// Returns the sum of the matching samples of each profile of all datasets, or `None` if it has none.
    pub(crate) async fn profile_sums(
        &self,
        datasets: Vec<ProfileSamples>,
        filter: &Filter<'_>,
        stacks: &StackFilter,
    ) -> Result<Vec<Option<i64>>, Fault> {
        let datasets = datasets.into_iter().filter(|of| !of.rows.is_empty());
        let symbol_rows = |dataset: usize| if stacks.wants_all() { 0 } else { self.symbol_rows(dataset) };
        let all = batches(datasets, |of| row_count(&of.rows).saturating_add(symbol_rows(of.dataset)));
        read_all(all.into_iter().map(|batch| self.scan_profile_sums(batch, filter, stacks).boxed()).collect()).await
    }

    async fn scan_profile_sums(
        &self,
        batch: Vec<ProfileSamples>,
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
        let object = self.meta.key(Table::Samples.file());
        let add = move |totals: &mut Vec<Option<i64>>, profile: usize, samples: SampleBatch<'_>| {
            let Some((total, position)) = totals.get_mut(profile).zip(positions.get(profile)) else { return Ok(()) };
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
        self.scan(Table::Samples, &ranges, filter, Ids::AsFiltered, vec![None; ranges.len()], add).await
    }

    /// The result is empty if all stacks are wanted.
    async fn wanted_stacks(&self, datasets: &[usize], filter: &StackFilter) -> Result<Vec<WantedStacks>, Fault> {
        if filter.wants_all() {
            return Ok(Vec::new());
        }
        let (names, filter) = (self.own_names_of(datasets).await?, filter.clone());
        let evaluate = move |names: Arc<Symbols>| {
            let nodes = wanted(&names.strings, &names.fn_tree.parent, &names.fn_tree.name, &filter);
            names.stacks.fn_node.iter().map(|node| nodes[*node as usize]).collect()
        };
        blocking(move || names.into_iter().map(evaluate).collect()).await
    }

    /// Returns the sums of the matching samples of each picked profile of all datasets.
    pub(crate) async fn span_sums(&self, picked: &[Picked], filter: &Filter<'_>) -> Result<Vec<SpanSums>, Fault> {
        let ranges: Vec<Range<u64>> = picked.iter().flat_map(|picked| picked.samples.iter().cloned()).collect();
        let add = |sums: &mut Vec<SpanSums>, profile: usize, samples: SampleBatch<'_>| {
            if let Some(sums) = sums.get_mut(profile) {
                samples.each_span(|span, trace, value| {
                    let sum = sums.entry((span, trace)).or_insert(0);
                    *sum = sum.saturating_add(value);
                });
            }
            Ok(())
        };
        self.scan(Table::Samples, &ranges, filter, Ids::All, vec![SpanSums::new(); ranges.len()], add).await
    }

    /// The number of rows of both trees of a dataset.
    pub(crate) fn symbol_rows(&self, dataset: usize) -> u64 {
        let rows = self.rows_of(dataset);
        rows.stacktraces.count.saturating_add(rows.fn_tree.count)
    }
}
