//! Computes roll-ups, the totals of time buckets by stack, while samples are written.
//!
//! The totals of a series are computed from those of its hours, and those of a profile type from its series. The tree of a
//! profile type is computed from the hours too. If a type is sorted by hour, each hour gets such a tree too.
//! Memory is needed for the open buckets and, for each resolution, the rows of the next row group.

mod by_function;
mod sink;
mod sums;

use flamestore_model::Fault;
use flamestore_model::time::HOUR_NANOS;
use parquet::data_type::ByteArray;

use crate::layout::{Resolution, Table, hour_of};
use crate::meta::DatasetRows;
use crate::write::hours::Place;
use crate::write::input::ProfileInput;
use crate::write::table::{EncodeOptions, Encoded};
pub(crate) use by_function::SameFunctions;
use sink::{Row, Sink};
use sums::Sums;

/// A roll-up is written only if it has at most one row per this number of samples. Then it saves readers most of the
/// work and adds little to the block. This is decided separately for each profile type of a service.
const MIN_FOLD: u64 = 8;
/// Queries use the hours of single series less often, so these must save more.
const MIN_FOLD_OF_SERIES_HOURS: u64 = 16;

/// The totals of all series of a profile type are written only if they have at most one row per this number of rows of
/// the single series. The same holds for its tree against these totals.
const MIN_JOIN: u64 = 2;

/// Maximum number of totals of a bucket. Adding them up needs up to 13 MiB.
const MAX_TOTALS: usize = 1 << 18;
/// The same for a tree, which needs up to 32 MiB.
const MAX_TREE_TOTALS: usize = 900_000;

/// A time bucket of one series, or of all series of a type.
#[derive(Debug, Clone, Copy)]
struct Bucket {
    /// The time of its first profile, until it is written.
    time: i64,
    first_profile: u32,
    profiles: u32,
    first_sample: u64,
    samples: u64,
    total: i64,
}

impl Bucket {
    fn and(self, other: Bucket) -> Bucket {
        Bucket {
            time: self.time.min(other.time),
            first_profile: self.first_profile.min(other.first_profile),
            profiles: self.profiles + other.profiles,
            first_sample: self.first_sample.min(other.first_sample),
            samples: self.samples + other.samples,
            total: self.total.saturating_add(other.total),
        }
    }

    fn at_start_of_hour(self) -> Bucket {
        Bucket { time: hour_of(self.time).checked_mul(HOUR_NANOS).unwrap_or(i64::MIN), ..self }
    }
}

/// A bucket that is not complete yet.
struct Open {
    bucket: Option<Bucket>,
    sums: Sums,
}

impl Open {
    fn new(max_totals: usize) -> Self {
        Open { bucket: None, sums: Sums::new(max_totals) }
    }

    fn is_of_other_hour(&self, time: i64) -> bool {
        self.bucket.is_some_and(|bucket| hour_of(bucket.time) != hour_of(time))
    }

    fn add(&mut self, next: Bucket, sums: Option<&[(u32, i64)]>) {
        self.bucket = Some(self.bucket.map_or(next, |bucket| bucket.and(next)));
        self.sums.add(sums);
    }

    fn add_profile(&mut self, profile: &ProfileInput<'_>, place: Place, counts_for: impl Fn(u32) -> u32) {
        profile.values.each(|i, value| {
            if let Some(stack) = profile.stacks.get(i) {
                self.sums.add_one(counts_for(*stack), value);
            }
        });
        let bucket = Bucket {
            time: profile.time_nanos,
            first_profile: place.profile,
            profiles: 1,
            first_sample: place.sample,
            samples: profile.stacks.len() as u64,
            total: profile.values.total(),
        };
        self.add(bucket, Some(&[]));
    }
}

/// The profile type of some buckets.
struct Names {
    service: ByteArray,
    profile_type: ByteArray,
}

impl Names {
    fn row(&self, series: Option<u32>, bucket: Bucket, sums: &[(u32, i64)]) -> Row {
        let service = self.service.clone();
        Row { service, profile_type: self.profile_type.clone(), series, bucket, first: 0, count: sums.len() as u32 }
    }
}

/// Computes the roll-ups of a block.
pub(crate) struct RollUps {
    hour: Open,
    series: Open,
    of_type: Open,
    hour_of_type: Open,
    /// The totals of the current profile type by function.
    tree: Sums,
    /// The writer of symbols fills it before the profiles of a dataset.
    pub(crate) same_functions: SameFunctions,
    tree_sink: Sink,
    block_sink: Sink,
    hour_sink: Sink,
    names: Names,
    series_id: u32,
    /// Number of series of the current profile type, and of the rows of their totals.
    series_of_type: u64,
    rows_of_series: u64,
}

impl RollUps {
    pub(crate) fn new(options: &EncodeOptions) -> Result<Self, Fault> {
        Ok(RollUps {
            hour: Open::new(MAX_TOTALS),
            series: Open::new(MAX_TOTALS),
            of_type: Open::new(MAX_TOTALS),
            hour_of_type: Open::new(MAX_TREE_TOTALS),
            tree: Sums::new(MAX_TREE_TOTALS),
            same_functions: SameFunctions::default(),
            tree_sink: Sink::new(Resolution::Tree, options)?,
            block_sink: Sink::new(Resolution::Block, options)?,
            hour_sink: Sink::new(Resolution::Hour, options)?,
            names: Names { service: ByteArray::from(""), profile_type: ByteArray::from("") },
            series_id: 0,
            series_of_type: 0,
            rows_of_series: 0,
        })
    }

    /// Heap memory of the data that is not written to disk yet.
    pub(crate) fn held_bytes(&self) -> usize {
        let sums = [&self.hour.sums, &self.series.sums, &self.of_type.sums, &self.hour_of_type.sums, &self.tree];
        let sinks = [&self.tree_sink, &self.block_sink, &self.hour_sink];
        sums.map(Sums::held_bytes).into_iter().chain(sinks.map(Sink::held_bytes)).sum::<usize>()
            + self.same_functions.held_bytes()
    }

    pub(crate) fn start_type(&mut self, service: &ByteArray, profile_type: &ByteArray) {
        self.names = Names { service: service.clone(), profile_type: profile_type.clone() };
    }

    /// Must be called only for series with profiles.
    pub(crate) fn start_series(&mut self, id: u32) -> Result<(), Fault> {
        self.end_series()?;
        self.series_id = id;
        self.series_of_type += 1;
        Ok(())
    }

    /// Adds the next profile of the series.
    pub(crate) fn add(&mut self, profile: &ProfileInput<'_>, place: Place) -> Result<(), Fault> {
        if self.hour.is_of_other_hour(profile.time_nanos) {
            self.end_hour(false)?;
        }
        self.hour.add_profile(profile, place, |stack| stack);
        Ok(())
    }

    pub(crate) fn end_type(&mut self) -> Result<(), Fault> {
        self.end_series()?;
        let Some(bucket) = self.of_type.bucket.take() else { return Ok(()) };
        let mut rows_by_stack = self.rows_of_series;
        let joins = |sums: &&[(u32, i64)]| self.series_of_type > 1 && sums.len() as u64 * MIN_JOIN <= rows_by_stack;
        if let Some(sums) = self.of_type.sums.take().filter(joins) {
            rows_by_stack = sums.len() as u64;
            self.block_sink.push(self.names.row(None, bucket, sums), sums, MIN_FOLD)?;
        }
        // The rows that a query reads without the tree.
        let summed = self.block_sink.end_run()?;
        let by_stack = if summed > 0 { rows_by_stack } else { 0 } + bucket.samples - summed;
        if let Some(sums) = self.tree.take().filter(|sums| sums.len() as u64 * MIN_JOIN <= by_stack) {
            self.tree_sink.push(self.names.row(None, bucket, sums), sums, MIN_FOLD)?;
        }
        self.tree = Sums::new(MAX_TREE_TOTALS);
        self.series_of_type = 0;
        self.rows_of_series = 0;
        self.tree_sink.end_run()?;
        self.hour_sink.end_run().map(drop)
    }

    /// Adds the profiles of a type again after its end, sorted by hour.
    pub(crate) fn add_by_hour(&mut self, profile: &ProfileInput<'_>, place: Place) -> Result<(), Fault> {
        if self.hour_of_type.is_of_other_hour(profile.time_nanos) {
            self.end_hour_of_type()?;
        }
        if !self.same_functions.is_too_large() {
            self.hour_of_type.add_profile(profile, place, |stack| self.same_functions.first_like(stack));
        }
        Ok(())
    }

    pub(crate) fn end_hours(&mut self) -> Result<(), Fault> {
        self.end_hour_of_type()?;
        self.hour_of_type = Open::new(MAX_TREE_TOTALS);
        self.hour_sink.end_run().map(drop)
    }

    /// Returns the rows of the roll-ups of a dataset whose last type has ended.
    pub(crate) fn end_dataset(&mut self) -> DatasetRows {
        let mut rows = DatasetRows::default();
        self.same_functions = SameFunctions::default();
        (rows.rollup_tree, rows.rollup_tree_samples) = self.tree_sink.end_dataset();
        (rows.rollup_block, rows.rollup_block_samples) = self.block_sink.end_dataset();
        (rows.rollup_1h, rows.rollup_1h_samples) = self.hour_sink.end_dataset();
        rows
    }

    /// Returns the files of the resolutions that have rows.
    pub(crate) fn finish(self) -> Result<Vec<(Table, Encoded)>, Fault> {
        let mut files = Vec::new();
        for sink in [self.tree_sink, self.block_sink, self.hour_sink] {
            files.extend(sink.finish()?);
        }
        Ok(files)
    }

    fn end_hour(&mut self, ends_series: bool) -> Result<(), Fault> {
        let Some(bucket) = self.hour.bucket.take() else { return Ok(()) };
        let is_whole_series = ends_series && self.series.bucket.is_none();
        let sums = self.hour.sums.take();
        self.series.add(bucket, sums);
        let same = &self.same_functions;
        match sums.filter(|_| !same.is_too_large()) {
            Some(sums) => sums.iter().for_each(|(stack, value)| self.tree.add_one(same.first_like(*stack), *value)),
            None => self.tree.add(None),
        }
        // The totals of the series would be the same.
        let Some(sums) = sums.filter(|_| !is_whole_series) else { return Ok(()) };
        let row = self.names.row(Some(self.series_id), bucket.at_start_of_hour(), sums);
        self.hour_sink.push(row, sums, MIN_FOLD_OF_SERIES_HOURS)
    }

    fn end_series(&mut self) -> Result<(), Fault> {
        self.end_hour(true)?;
        let Some(bucket) = self.series.bucket.take() else { return Ok(()) };
        let sums = self.series.sums.take();
        self.of_type.add(bucket, sums);
        let Some(sums) = sums else { return Ok(()) };
        self.rows_of_series += sums.len() as u64;
        self.block_sink.push(self.names.row(Some(self.series_id), bucket, sums), sums, MIN_FOLD)
    }

    fn end_hour_of_type(&mut self) -> Result<(), Fault> {
        let (Some(bucket), Some(sums)) = (self.hour_of_type.bucket.take(), self.hour_of_type.sums.take()) else {
            return Ok(());
        };
        self.hour_sink.push(self.names.row(None, bucket.at_start_of_hour(), sums), sums, MIN_FOLD)
    }
}
