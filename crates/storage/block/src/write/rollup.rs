//! Computes roll-ups, the totals of time buckets by stack, while samples are written.
//!
//! The totals of an hour are computed from those of five minutes, those of a series from its hours, and those of a
//! profile type from its series. So each sample is added only once. The tree of a profile type is computed from the hours.
//! Memory is needed for the open buckets and, for each resolution, the rows of the next row group.

mod by_function;
mod sink;
mod sums;

use flamestore_model::Fault;
use parquet::data_type::ByteArray;

use crate::layout::{Resolution, Table};
use crate::meta::DatasetRows;
use crate::write::input::ProfileInput;
use crate::write::series::changed;
use crate::write::table::{EncodeOptions, Encoded};
pub(crate) use by_function::SameFunctions;
use sink::{Row, Sink};
use sums::Sums;

/// A roll-up is written only if it has at most one row per this number of samples. Then it saves readers most of the
/// work and adds little to the block. Queries use short buckets less often, so these must save more. This is decided
/// separately for each profile type of a service.
const fn min_fold(resolution: Resolution) -> u64 {
    match resolution {
        Resolution::Tree | Resolution::Block => 8,
        Resolution::Hour => 16,
        Resolution::FiveMinutes => 32,
    }
}

/// The totals of all series of a profile type are written only if they have at most one row per this number of rows of
/// the single series. The same holds for its tree against these totals.
const MIN_JOIN: u64 = 2;

/// Indexes of the open buckets, from short to long.
const FIVE_MINUTES: usize = 0;
const HOUR: usize = 1;
const SERIES: usize = 2;
const TYPE: usize = 3;

/// A time bucket of one series, or of all series of a type. Its rows are consecutive in profiles.parquet and
/// samples.parquet.
#[derive(Debug, Clone, Copy)]
struct Bucket {
    /// Start of the bucket, or the time of its first profile if it has no fixed length.
    time: i64,
    first_time: i64,
    first_profile: u32,
    profiles: u32,
    first_sample: u64,
    samples: u64,
    total: i64,
}

impl Bucket {
    /// Merges the bucket with the following one.
    fn and(self, next: Bucket) -> Bucket {
        Bucket {
            first_time: self.first_time.min(next.first_time),
            profiles: self.profiles + next.profiles,
            samples: self.samples + next.samples,
            total: self.total.saturating_add(next.total),
            ..self
        }
    }
}

/// A bucket that is not complete yet.
struct Open {
    /// The length of the buckets, which start at multiples of it.
    grid: Option<i64>,
    bucket: Option<Bucket>,
    sums: Sums,
}

impl Open {
    fn new(resolution: Resolution) -> Self {
        Open { grid: resolution.nanos(), bucket: None, sums: Sums::new(resolution) }
    }

    fn holds(&self, time: i64) -> bool {
        match (self.grid, self.bucket) {
            (Some(grid), Some(bucket)) => bucket.first_time.div_euclid(grid) == time.div_euclid(grid),
            _ => true,
        }
    }

    fn add(&mut self, next: Bucket, sums: Option<&[(u32, i64)]>) {
        self.bucket = Some(match self.bucket {
            Some(bucket) => bucket.and(next),
            None => Bucket { time: self.start(next.first_time), ..next },
        });
        self.sums.add(sums);
    }

    fn start(&self, time: i64) -> i64 {
        self.grid.map_or(time, |grid| time.div_euclid(grid).checked_mul(grid).unwrap_or(i64::MIN))
    }
}

/// Computes the roll-ups of a block. Its methods must be called for datasets, series and profiles in the order in which
/// they are written.
pub(crate) struct RollUps {
    open: [Open; 4],
    /// The totals of the current profile type by function.
    tree: Sums,
    /// The writer of symbols fills it before the profiles of a dataset.
    pub(crate) same_functions: SameFunctions,
    /// In the order of [`Resolution::ALL`].
    sinks: [Sink; 4],
    service: ByteArray,
    profile_type: ByteArray,
    series: u32,
    /// Number of series of the current profile type, and of the rows of their totals.
    series_of_type: u64,
    rows_of_series: u64,
    /// Number of the totals of all its series together, if it has them.
    rows_of_type: Option<u64>,
    next_profile: u32,
    next_sample: u64,
}

impl RollUps {
    pub(crate) fn new(options: &EncodeOptions) -> Result<Self, Fault> {
        let [tree, block, hour, five_minutes] = Resolution::ALL.map(|resolution| Sink::new(resolution, options));
        Ok(RollUps {
            open: [Resolution::FiveMinutes, Resolution::Hour, Resolution::Block, Resolution::Block].map(Open::new),
            tree: Sums::new(Resolution::Tree),
            same_functions: SameFunctions::default(),
            sinks: [tree?, block?, hour?, five_minutes?],
            service: ByteArray::from(""),
            profile_type: ByteArray::from(""),
            series: 0,
            series_of_type: 0,
            rows_of_series: 0,
            rows_of_type: None,
            next_profile: 0,
            next_sample: 0,
        })
    }

    /// Heap memory of the data that is not written to disk yet.
    pub(crate) fn held_bytes(&self) -> usize {
        let open: usize = self.open.iter().map(|open| open.sums.held_bytes()).sum();
        open + self.tree.held_bytes()
            + self.same_functions.held_bytes()
            + self.sinks.iter().map(Sink::held_bytes).sum::<usize>()
    }

    /// Starts a series. Must be called only for series with profiles.
    pub(crate) fn series(&mut self, service: &ByteArray, profile_type: &ByteArray, id: u32) -> Result<(), Fault> {
        self.end_series()?;
        if (&self.service, &self.profile_type) != (service, profile_type) {
            self.end_type()?;
            (self.service, self.profile_type) = (service.clone(), profile_type.clone());
        }
        self.series = id;
        self.series_of_type += 1;
        Ok(())
    }

    /// Adds the next profile.
    pub(crate) fn profile(&mut self, profile: &ProfileInput<'_>) -> Result<(), Fault> {
        let time = profile.time_nanos;
        for level in [FIVE_MINUTES, HOUR] {
            if !self.open[level].holds(time) {
                self.close(level, false)?;
            }
        }
        let n = profile.stacks.len() as u64;
        let sums = &mut self.open[FIVE_MINUTES].sums;
        profile.values.each(|i, value| {
            if let Some(stack) = profile.stacks.get(i) {
                sums.add_one(*stack, value);
            }
        });
        let bucket = Bucket {
            time,
            first_time: time,
            first_profile: self.next_profile,
            profiles: 1,
            first_sample: self.next_sample,
            samples: n,
            total: profile.values.total(),
        };
        self.open[FIVE_MINUTES].add(bucket, Some(&[]));
        self.next_profile = self.next_profile.checked_add(1).ok_or_else(changed)?;
        self.next_sample += n;
        Ok(())
    }

    /// Ends the dataset and returns the rows of its roll-ups.
    pub(crate) fn end_dataset(&mut self) -> Result<DatasetRows, Fault> {
        self.end_series()?;
        self.end_type()?;
        let mut rows = DatasetRows::default();
        (self.tree, self.same_functions) = (Sums::new(Resolution::Tree), SameFunctions::default());
        let [tree, block, hour, five_minutes] = &mut self.sinks;
        (rows.rollup_tree, rows.rollup_tree_samples) = tree.end_dataset();
        (rows.rollup_block, rows.rollup_block_samples) = block.end_dataset();
        (rows.rollup_1h, rows.rollup_1h_samples) = hour.end_dataset();
        (rows.rollup_5m, rows.rollup_5m_samples) = five_minutes.end_dataset();
        Ok(rows)
    }

    /// Returns the files of the resolutions that have rows.
    pub(crate) fn finish(self) -> Result<Vec<(Table, Encoded)>, Fault> {
        let mut files = Vec::new();
        for sink in self.sinks {
            files.extend(sink.finish()?);
        }
        Ok(files)
    }

    fn end_series(&mut self) -> Result<(), Fault> {
        [FIVE_MINUTES, HOUR, SERIES].into_iter().try_for_each(|level| self.close(level, true))
    }

    fn end_type(&mut self) -> Result<(), Fault> {
        let bucket = self.open[TYPE].bucket;
        self.close(TYPE, true)?;
        let [tree, block, hour, five_minutes] = &mut self.sinks;
        // The rows that a query reads without the tree.
        let summed = block.end_run()?;
        let totals = if summed > 0 { self.rows_of_type.unwrap_or(self.rows_of_series) } else { 0 };
        let by_stack = totals + bucket.map_or(0, |bucket| bucket.samples) - summed;
        let saves_rows = |sums: &&[(u32, i64)]| sums.len() as u64 * MIN_JOIN <= by_stack;
        if let Some((bucket, sums)) = bucket.zip(self.tree.take().filter(saves_rows)) {
            let (service, profile_type, count) = (self.service.clone(), self.profile_type.clone(), sums.len() as u32);
            tree.push(Row { service, profile_type, series: None, bucket, first: 0, count }, sums)?;
        }
        (self.series_of_type, self.rows_of_series, self.rows_of_type) = (0, 0, None);
        [tree, hour, five_minutes].into_iter().try_for_each(|sink| sink.end_run().map(drop))
    }

    /// Writes the open bucket of a level and adds it to the next level. `last` is true if its series ends.
    fn close(&mut self, level: usize, last: bool) -> Result<(), Fault> {
        let (below, above) = self.open.split_at_mut(level + 1);
        let Some(open) = below.last_mut() else { return Ok(()) };
        let Some(bucket) = open.bucket.take() else { return Ok(()) };
        // A bucket that covers the whole series is skipped, because the totals of the series are the same.
        let is_whole_series = last && level < SERIES && above[..SERIES - level].iter().all(|o| o.bucket.is_none());
        let sums = open.sums.take();
        if let Some(next) = above.first_mut() {
            next.add(bucket, sums);
        }
        if level == HOUR {
            let same = &self.same_functions;
            match sums.filter(|_| !same.is_too_large()) {
                Some(sums) => sums.iter().for_each(|(stack, value)| self.tree.add_one(same.first_like(*stack), *value)),
                None => self.tree.add(None),
            }
        }
        let Some(sums) = sums.filter(|_| !is_whole_series) else { return Ok(()) };
        let [_, block, hour, five_minutes] = &mut self.sinks;
        let sink = match level {
            FIVE_MINUTES => five_minutes,
            HOUR => hour,
            _ => block,
        };
        let rows = sums.len() as u64;
        if level == SERIES {
            self.rows_of_series += rows;
        }
        if level == TYPE && (self.series_of_type < 2 || rows * MIN_JOIN > self.rows_of_series) {
            return Ok(());
        }
        self.rows_of_type = (level == TYPE).then_some(rows);
        let row = Row {
            service: self.service.clone(),
            profile_type: self.profile_type.clone(),
            series: (level < TYPE).then_some(self.series),
            bucket,
            first: 0,
            count: sums.len() as u32,
        };
        sink.push(row, sums)
    }
}
