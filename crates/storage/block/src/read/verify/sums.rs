//! Compares roll-ups with the samples. It keeps a digest for each bucket, so the order of their rows does not matter.

use std::ops::Range;

use flamestore_model::Fault;
use flamestore_tasks::try_blocking;
use xxhash_rust::xxh3::xxh3_64;

use super::{SAMPLE_ROWS, batches};
use crate::layout::{Resolution, Table};
use crate::meta::DatasetRows;
use crate::read::Block;
use crate::read::columns::Checked;
use crate::read::rollup::{self, Bucket, Buckets};
use crate::refusal::corrupt;

const SUM_PATHS: [&str; 3] = ["rollup_row", "stacktrace_id", "value"];

/// It is the same for some samples and for their totals by stack.
#[derive(Debug, Clone, Copy, Default)]
pub(super) struct Digest {
    /// Limited to `i64::MAX`.
    pub(super) total: i64,
    /// The sum of the values, each multiplied by an odd hash of its stack.
    by_stack: u64,
}

impl Digest {
    pub(super) fn add(&mut self, stack: u32, value: i64) {
        let by_stack = (xxh3_64(&stack.to_le_bytes()) | 1).wrapping_mul(value.cast_unsigned());
        self.merge(Digest { total: value, by_stack });
    }

    fn merge(&mut self, other: Digest) {
        self.total = self.total.saturating_add(other.total);
        self.by_stack = self.by_stack.wrapping_add(other.by_stack);
    }
}

pub(super) struct CheckedProfile {
    pub(super) row: u64,
    /// The index of its series in the dataset.
    pub(super) series: usize,
    pub(super) time: i64,
    pub(super) total: i64,
    pub(super) samples: Range<u64>,
    /// That of its samples so far.
    pub(super) digest: Digest,
}

/// The buckets of one resolution of a dataset.
pub(super) struct Tally {
    resolution: Resolution,
    /// Key of the bucket file.
    name: String,
    /// The row of the first bucket in that file.
    first_row: u64,
    buckets: Buckets,
    /// In the order of the file.
    checked: Vec<CheckedBucket>,
    /// The stack of the last total that was read.
    last_stack: u32,
}

struct CheckedBucket {
    bucket: Bucket,
    total: i64,
    of_totals: Digest,
    of_samples: Digest,
    profiles: u64,
    samples: u64,
}

impl Block {
    /// Reads the buckets of a dataset and their totals. The result is empty if it has no roll-ups.
    pub(super) async fn tallies(&self, dataset: usize) -> Result<Vec<Tally>, Fault> {
        let known = self.dataset(dataset)?.rows;
        let mut tallies = Vec::new();
        for resolution in Resolution::ALL.into_iter().filter(|it| known.of(Table::RollUp(*it)).count > 0) {
            let rows = known.of(Table::RollUp(resolution)).range();
            let one = std::slice::from_ref(&rows);
            let columns = self.columns(Table::RollUp(resolution), &rollup::PATHS_AND_TOTAL, one).await?;
            let mut tally = try_blocking(move || Tally::of(&columns.check()?, rows, &known, resolution)).await?;
            let table = Table::RollUpSamples(resolution);
            for rows in batches(known.of(table).range(), SAMPLE_ROWS) {
                let columns = self.columns(table, &SUM_PATHS, std::slice::from_ref(&rows)).await?;
                tally = try_blocking(move || tally.add_totals(&columns.check()?, rows).map(|()| tally)).await?;
            }
            tallies.push(tally);
        }
        Ok(tallies)
    }
}

impl Tally {
    fn of(columns: &Checked, rows: Range<u64>, known: &DatasetRows, resolution: Resolution) -> Result<Self, Fault> {
        let one = std::slice::from_ref(&rows);
        let wrong = |row: u64, what: &str| Err(corrupt(columns.name(), format_args!("row {row}: {what}")));
        let (numbers, totals) = (columns.u32s("rollup_row", one)?, columns.i64s("total_value", one)?);
        let all = rollup::decode(columns, rows.clone(), known, resolution)?;
        let sums = known.of(Table::RollUpSamples(resolution)).range();
        let mut next_sum = sums.start;
        let mut checked = Vec::new();
        for (bucket, row) in all.iter().zip(rows.clone()) {
            if u64::from(numbers[bucket.number] as u32) != row {
                return wrong(row, "its rollup_row is wrong");
            }
            if bucket.sums.start != next_sum {
                return wrong(row, "its totals do not follow those of the previous row");
            }
            next_sum = bucket.sums.end;
            let bucket = bucket.clone();
            let total = totals[bucket.number];
            let empty = Digest::default();
            checked.push(CheckedBucket { bucket, total, of_totals: empty, of_samples: empty, profiles: 0, samples: 0 });
        }
        if next_sum != sums.end {
            return Err(corrupt(columns.name(), "the totals do not match the counts of the buckets"));
        }
        let buckets = Buckets::new(all, resolution, columns.name())?;
        Ok(Tally {
            resolution,
            name: columns.name().to_owned(),
            first_row: rows.start,
            buckets,
            checked,
            last_stack: 0,
        })
    }

    fn wrong(&self, bucket: &Bucket, what: &str) -> Fault {
        corrupt(&self.name, format_args!("row {}: {what}", self.first_row + bucket.number as u64))
    }

    fn add_totals(&mut self, columns: &Checked, rows: Range<u64>) -> Result<(), Fault> {
        let one = std::slice::from_ref(&rows);
        let of = columns.u32s("rollup_row", one)?;
        let stacks = columns.u32s("stacktrace_id", one)?;
        let values = columns.i64s("value", one)?;
        for (i, row) in rows.enumerate() {
            let at = u64::from(of[i] as u32).wrapping_sub(self.first_row) as usize;
            let Some(checked) = self.checked.get_mut(at).filter(|it| it.bucket.sums.contains(&row)) else {
                return Err(corrupt(&self.name, format_args!("total {row} belongs to another bucket")));
            };
            let stack = stacks[i] as u32;
            checked.of_totals.add(stack, values[i]);
            if std::mem::replace(&mut self.last_stack, stack) >= stack && row > checked.bucket.sums.start {
                return Err(self.wrong(&self.checked[at].bucket, "its totals are out of order"));
            }
        }
        Ok(())
    }

    pub(super) fn add(&mut self, profile: &CheckedProfile) -> Result<(), Fault> {
        for bucket in self.buckets.of_profile(profile.series, profile.row) {
            let is_in_time = |nanos: i64| (bucket.time..bucket.time.saturating_add(nanos)).contains(&profile.time);
            if profile.row == bucket.profiles.start && profile.samples.start != bucket.samples.start {
                return Err(self.wrong(bucket, "its samples do not match its profiles"));
            }
            if bucket.series.is_some_and(|series| series != profile.series) {
                return Err(self.wrong(bucket, "it has a profile of another series"));
            }
            if !self.resolution.nanos().is_none_or(is_in_time) {
                return Err(self.wrong(bucket, "it has a profile of another time"));
            }
            let checked = &mut self.checked[bucket.number];
            checked.of_samples.merge(profile.digest);
            checked.profiles += 1;
            checked.samples += profile.samples.end - profile.samples.start;
        }
        Ok(())
    }

    /// Ends the check after the last profile and sample.
    pub(super) fn finish(&self) -> Result<(), Fault> {
        for CheckedBucket { bucket, total, of_totals, of_samples, profiles, samples } in &self.checked {
            if [*profiles, *samples] != [&bucket.profiles, &bucket.samples].map(|rows| rows.end - rows.start) {
                return Err(self.wrong(bucket, "it refers to missing profiles or samples"));
            }
            if *total != of_samples.total {
                return Err(self.wrong(bucket, "its total_value does not match its profiles"));
            }
            // The totals of a tree stand for other stacks too, and limited totals are no sums.
            let is_tree = bucket.series.is_none() && self.resolution != Resolution::Block;
            let has_same_stacks = is_tree || *total == i64::MAX || of_totals.by_stack == of_samples.by_stack;
            if of_totals.total != *total || !has_same_stacks {
                return Err(self.wrong(bucket, "its totals do not match its samples"));
            }
        }
        Ok(())
    }
}
