//! Compares roll-ups with samples.parquet while that is read.

use std::collections::VecDeque;
use std::ops::Range;

use flamestore_model::Fault;
use flamestore_tasks::try_blocking;

use crate::layout::{Resolution, Table};
use crate::meta::DatasetRows;
use crate::read::Block;
use crate::read::columns::Checked;
use crate::read::pieces::joined;
use crate::read::rollup::{self, Bucket};
use crate::refusal::corrupt;

pub(super) const SUM_PATHS: [&str; 3] = ["rollup_row", "stacktrace_id", "value"];

/// The buckets of one resolution of a dataset, either for single series or for all series of a type. They are sorted
/// and do not overlap.
pub(super) struct Tally {
    table: Table,
    /// Key of the bucket file.
    name: String,
    nanos: Option<i64>,
    buckets: Vec<CheckedBucket>,
    /// Index of the bucket of the next profile.
    at_profile: usize,
    at_sample: usize,
    /// Totals of the buckets that start in the current samples: (bucket, stack, total).
    held: VecDeque<(u64, u32, i64)>,
    /// Totals of the current bucket: stack, stored total, and the sum of its samples so far, if there are any.
    open: Vec<(u32, i64, Option<i64>)>,
}

/// A bucket with its stored totals.
struct CheckedBucket {
    bucket: Bucket,
    row: u64,
    series: Option<u32>,
    total: i64,
    /// The sum of its profiles so far.
    seen: i64,
}

/// The rows of totals that are needed to check some samples.
pub(super) struct RollUpRows {
    pub(super) tally: usize,
    pub(super) table: Table,
    pub(super) rows: Vec<Range<u64>>,
}

impl Block {
    /// Reads the buckets of a dataset. The result is empty if it has no roll-ups.
    pub(super) async fn tallies(&self, dataset: usize) -> Result<Vec<Tally>, Fault> {
        let known = self.dataset(dataset)?.rows;
        let mut tallies = Vec::new();
        for resolution in Resolution::ALL {
            let rows = known.of(Table::RollUp(resolution)).range();
            if !rows.is_empty() {
                let one = std::slice::from_ref(&rows);
                let columns = self.columns(Table::RollUp(resolution), &rollup::PATHS_AND_TOTAL, one).await?;
                tallies.extend(try_blocking(move || Tally::of(&columns.check()?, rows, &known, resolution)).await?);
            }
        }
        Ok(tallies)
    }
}

impl Tally {
    fn of(
        columns: &Checked,
        rows: Range<u64>,
        known: &DatasetRows,
        resolution: Resolution,
    ) -> Result<Vec<Self>, Fault> {
        let one = std::slice::from_ref(&rows);
        let wrong = |row: u64, what: &str| Err(corrupt(columns.name(), format_args!("row {row}: {what}")));
        let series = columns.optional_u32s("series_id", one)?;
        let (numbers, totals) = (columns.u32s("rollup_row", one)?, columns.i64s("total_value", one)?);
        let buckets = rollup::decode(columns, rows.clone(), known, resolution)?;
        let (mut of_series, mut of_types) = (buckets.of_series.into_iter(), buckets.of_types.into_iter());
        let sums = known.of(Table::RollUpSamples(resolution)).range();
        let (mut tallies, mut next_sum) = ([Vec::new(), Vec::new()], sums.start);
        for (i, row) in rows.enumerate() {
            let (next, list) = match series[i] {
                Some(_) => (of_series.next(), 0),
                None => (of_types.next(), 1),
            };
            let Some(bucket) = next else { return wrong(row, "it refers to a missing bucket") };
            if u64::from(numbers[i] as u32) != row {
                return wrong(row, "its rollup_row is wrong");
            }
            if bucket.sums.start != next_sum {
                return wrong(row, "its totals do not follow those of the previous row");
            }
            next_sum = bucket.sums.end;
            let sums = bucket.sums.end - bucket.sums.start;
            let max_sums = (bucket.samples.end - bucket.samples.start).min(resolution.max_totals() as u64);
            if bucket.profiles.is_empty() || sums > max_sums {
                return wrong(row, "it has no profiles, or too many totals");
            }
            tallies[list].push(CheckedBucket {
                bucket,
                row,
                series: series[i].map(|id| id as u32),
                total: totals[i],
                seen: 0,
            });
        }
        if next_sum != sums.end {
            return Err(corrupt(columns.name(), "the totals do not match the counts of the buckets"));
        }
        let name = columns.name().to_owned();
        let tally = |buckets| Tally {
            table: Table::RollUpSamples(resolution),
            name: name.clone(),
            nanos: resolution.nanos(),
            buckets,
            at_profile: 0,
            at_sample: 0,
            held: VecDeque::new(),
            open: Vec::new(),
        };
        Ok(tallies.into_iter().filter(|buckets| !buckets.is_empty()).map(tally).collect())
    }

    fn wrong(&self, row: u64, what: &str) -> Fault {
        corrupt(&self.name, format_args!("row {row}: {what}"))
    }

    /// Checks the next profile. `samples` has its rows in samples.parquet.
    pub(super) fn profile(
        &mut self,
        row: u64,
        series: u64,
        time: i64,
        samples: &Range<u64>,
        total: i64,
    ) -> Result<(), Fault> {
        let Some(checked) =
            self.buckets.get_mut(self.at_profile).filter(|checked| checked.bucket.profiles.start <= row)
        else {
            return Ok(());
        };
        let (bucket, of) = (&checked.bucket, checked.row);
        checked.seen = checked.seen.saturating_add(total);
        let (first, last) = (row == bucket.profiles.start, row + 1 == bucket.profiles.end);
        let adds_up = checked.seen == checked.total;
        let in_time = self.nanos.is_none_or(|nanos| (bucket.time..bucket.time.saturating_add(nanos)).contains(&time));
        let what = if (first && samples.start != bucket.samples.start) || (last && samples.end != bucket.samples.end) {
            "its samples do not match its profiles"
        } else if checked.series.is_some_and(|id| u64::from(id) != series) {
            "it has a profile of another series"
        } else if !in_time {
            "it has a profile of another time"
        } else if last && !adds_up {
            "its total_value does not match its profiles"
        } else {
            self.at_profile += usize::from(last);
            return Ok(());
        };
        Err(self.wrong(of, what))
    }

    /// The rows of totals of the buckets that start in these samples.
    pub(super) fn wanted(&self, tally: usize, samples: &Range<u64>) -> Option<RollUpRows> {
        let begin = |checked: &&CheckedBucket| {
            !checked.bucket.samples.is_empty() && samples.contains(&checked.bucket.samples.start)
        };
        let rest = self.buckets.get(self.at_sample..).unwrap_or_default();
        let near = rest.iter().take_while(|checked| checked.bucket.samples.start < samples.end);
        let rows = joined(near.filter(begin).map(|checked| checked.bucket.sums.clone()));
        (!rows.is_empty()).then_some(RollUpRows { tally, table: self.table, rows })
    }

    /// Adds the totals that [`Self::wanted`] requested.
    pub(super) fn hold(&mut self, columns: &Checked, rows: &[Range<u64>]) -> Result<(), Fault> {
        let (of, stacks) = (columns.u32s("rollup_row", rows)?, columns.u32s("stacktrace_id", rows)?);
        let values = columns.i64s("value", rows)?;
        let sums = of.into_iter().zip(stacks).zip(values);
        self.held.extend(sums.map(|((row, stack), value)| (u64::from(row as u32), stack as u32, value)));
        Ok(())
    }

    /// Checks the next sample.
    pub(super) fn sample(&mut self, row: u64, stack: u32, value: i64) -> Result<(), Fault> {
        while self.buckets.get(self.at_sample).is_some_and(|checked| checked.bucket.samples.is_empty()) {
            self.at_sample += 1;
        }
        let Some(checked) = self.buckets.get(self.at_sample).filter(|checked| checked.bucket.samples.start <= row)
        else {
            return Ok(());
        };
        let (of, first, end) = (checked.row, checked.bucket.samples.start == row, checked.bucket.samples.end);
        if first {
            self.open(of)?;
        }
        let stack = if self.table.is_tree() { 0 } else { stack };
        let found = self.open.binary_search_by_key(&stack, |(stack, _, _)| *stack).ok();
        let Some((_, _, seen)) = found.and_then(|at| self.open.get_mut(at)) else {
            return Err(self.wrong(of, "a stack of its samples has no total"));
        };
        *seen = Some(seen.unwrap_or(0).saturating_add(value));
        if row + 1 == end {
            if self.open.iter().any(|(_, sum, seen)| *seen != Some(*sum)) {
                return Err(self.wrong(of, "its totals do not match its samples"));
            }
            self.at_sample += 1;
        }
        Ok(())
    }

    /// Starts a bucket: moves its totals from `held` to `open`.
    fn open(&mut self, row: u64) -> Result<(), Fault> {
        self.open.clear();
        while let Some((_, stack, value)) = self.held.front().copied().filter(|(of, _, _)| *of == row) {
            self.held.pop_front();
            if self.open.last().is_some_and(|(last, _, _)| *last >= stack) {
                return Err(self.wrong(row, "its totals are out of order"));
            }
            self.open.push((stack, value, None));
        }
        // The totals of a tree stand for other stacks too, so only their sum is checked.
        if self.table.is_tree() {
            self.open = vec![(0, self.open.iter().map(|(_, sum, _)| *sum).fold(0, i64::saturating_add), None)];
        }
        Ok(())
    }

    /// Ends the check after the last profile and sample.
    pub(super) fn finish(&self) -> Result<(), Fault> {
        let empty = |checked: &CheckedBucket| checked.bucket.samples.is_empty();
        let rest = self.buckets.get(self.at_sample..).unwrap_or_default();
        if self.at_profile < self.buckets.len() || !self.held.is_empty() || !rest.iter().all(empty) {
            return Err(corrupt(&self.name, "its buckets refer to missing profiles or samples"));
        }
        Ok(())
    }
}
