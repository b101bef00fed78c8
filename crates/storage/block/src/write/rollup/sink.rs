//! Writes the two files of one resolution: the buckets, and their totals by stack.

use flamestore_model::{Fault, Values};
use parquet::data_type::ByteArray;

use crate::layout::{Resolution, Table};
use crate::meta::Rows;
use crate::write::rollup::Bucket;
use crate::write::runs::{Distinct, MIN_GROUP_ROWS};
use crate::write::series::changed;
use crate::write::table::{EncodeOptions, Encoded, TableWriter};

/// Buffered rows of totals are written at this number (3 MiB). The totals of one bucket can exceed it.
const MAX_WAITING_SUMS: usize = 256 << 10;
/// Maximum number of buffered buckets.
const MAX_WAITING_BUCKETS: usize = 64 << 10;
/// Cost of a bucket in addition to its totals, expressed in rows of totals.
const BUCKET_COST: u64 = 8;
const VALUE: usize = 3;

/// A row of the bucket file.
pub(crate) struct Row {
    pub(crate) service: ByteArray,
    pub(crate) profile_type: ByteArray,
    /// `None` for the totals of all series of the type.
    pub(crate) series: Option<u32>,
    pub(crate) bucket: Bucket,
    /// Its first row in the file of totals, set when they are written.
    pub(crate) first: u64,
    pub(crate) count: u32,
}

/// State of the current profile type.
#[derive(Default)]
struct Run {
    /// Start of its rows in the buffers, until it is decided whether to write them.
    first_bucket: usize,
    first_sum: usize,
    samples: u64,
    cost: u64,
    keep: Option<bool>,
}

pub(crate) struct Sink {
    resolution: Resolution,
    buckets: TableWriter,
    sums: TableWriter,
    waiting: Vec<Row>,
    /// Number of buffered buckets whose totals are written.
    summed: usize,
    stacks: Vec<u32>,
    values: Vec<i64>,
    run: Run,
    rows_written: u32,
    sums_written: u64,
    /// Start of the current dataset in both files.
    dataset: (u64, u64),
}

impl Sink {
    pub(crate) fn new(resolution: Resolution, options: &EncodeOptions) -> Result<Self, Fault> {
        Ok(Sink {
            resolution,
            buckets: TableWriter::new(Table::RollUp(resolution), options)?,
            sums: TableWriter::new(Table::RollUpSamples(resolution), options)?,
            waiting: Vec::new(),
            summed: 0,
            stacks: Vec::new(),
            values: Vec::new(),
            run: Run::default(),
            rows_written: 0,
            sums_written: 0,
            dataset: (0, 0),
        })
    }

    /// Heap memory of the data that is not written to disk yet.
    pub(crate) fn held_bytes(&self) -> usize {
        let sums = self.stacks.capacity() * size_of::<u32>() + self.values.capacity() * size_of::<i64>();
        let waiting = self.waiting.capacity() * size_of::<Row>() + sums;
        waiting + self.buckets.held_bytes() + self.sums.held_bytes()
    }

    /// Adds a bucket. Its totals must be sorted by stack and unique. The run is written if it has `min_fold` samples for each
    /// of its rows.
    pub(crate) fn push(&mut self, row: Row, sums: &[(u32, i64)], min_fold: u64) -> Result<(), Fault> {
        if self.run.keep == Some(false) {
            return Ok(());
        }
        // The samples of a type are counted with its series, if there are buckets for them.
        let is_counted = row.series.is_none() && self.resolution == Resolution::Block;
        self.run.samples += if is_counted { 0 } else { row.bucket.samples };
        self.run.cost += (BUCKET_COST + sums.len() as u64) * min_fold;
        self.waiting.push(row);
        self.stacks.extend(sums.iter().map(|(stack, _)| *stack));
        self.values.extend(sums.iter().map(|(_, value)| *value));
        if self.stacks.len() >= MAX_WAITING_SUMS || self.waiting.len() >= MAX_WAITING_BUCKETS {
            self.decide();
            self.write_sums()?;
            self.write_buckets_from(MAX_WAITING_BUCKETS)?;
        }
        Ok(())
    }

    /// Ends the profile type. Returns the number of its samples that are in written buckets.
    pub(crate) fn end_run(&mut self) -> Result<u64, Fault> {
        self.decide();
        let summed = if self.run.keep == Some(true) { self.run.samples } else { 0 };
        if self.stacks.len() as u64 >= MIN_GROUP_ROWS {
            self.write_sums()?;
        }
        self.write_buckets_from(MAX_WAITING_BUCKETS)?;
        self.run = Run { first_bucket: self.waiting.len(), first_sum: self.stacks.len(), ..Run::default() };
        Ok(summed)
    }

    /// Ends the dataset and returns its rows in both files.
    pub(crate) fn end_dataset(&mut self) -> (Rows, Rows) {
        let end =
            (u64::from(self.rows_written) + self.waiting.len() as u64, self.sums_written + self.stacks.len() as u64);
        let start = std::mem::replace(&mut self.dataset, end);
        if start.0 == end.0 {
            return Default::default();
        }
        (Rows { first: start.0, count: end.0 - start.0 }, Rows { first: start.1, count: end.1 - start.1 })
    }

    /// Returns the two files, or nothing if they would be empty.
    pub(crate) fn finish(mut self) -> Result<Vec<(Table, Encoded)>, Fault> {
        self.write_sums()?;
        self.write_buckets_from(1)?;
        if self.rows_written == 0 {
            return Ok(Vec::new());
        }
        Ok(vec![
            (Table::RollUp(self.resolution), self.buckets.finish()?),
            (Table::RollUpSamples(self.resolution), self.sums.finish()?),
        ])
    }

    /// Decides whether the roll-up of the current profile type is written. If it has too many rows for its samples, its
    /// buffered and future rows are dropped.
    fn decide(&mut self) {
        if self.run.keep.is_none() {
            let keep = self.run.cost <= self.run.samples;
            self.run.keep = Some(keep);
            if !keep {
                self.waiting.truncate(self.run.first_bucket);
                self.stacks.truncate(self.run.first_sum);
                self.values.truncate(self.run.first_sum);
            }
        }
    }

    /// Writes the buffered totals as a row group.
    fn write_sums(&mut self) -> Result<(), Fault> {
        let mut distinct = Distinct::default();
        self.values.iter().for_each(|value| distinct.add(*value));
        let few = !self.values.is_empty() && distinct.few(self.values.len() as u64);
        let dictionary = if few { &[VALUE][..] } else { &[] };
        let mut first = self.sums_written;
        for row in self.waiting.iter_mut().skip(self.summed) {
            row.first = first;
            first += u64::from(row.count);
        }
        // Without samples there are no totals, so no row group is needed.
        if !self.stacks.is_empty() {
            self.sums.open(dictionary)?;
            let mut at = 0;
            for (id, row) in (self.rows_written..).zip(&self.waiting).skip(self.summed) {
                let sums = at..at + row.count as usize;
                at = sums.end;
                let g = self.sums.group()?;
                g.same_text(0, &row.service, sums.len());
                g.same_u32(1, id, sums.len());
                g.u32s(2, &self.stacks[sums.clone()]);
                g.i64s(VALUE, Values::Wide(&self.values[sums.clone()]));
                g.rows(sums.len())?;
            }
        }
        self.sums_written += self.stacks.len() as u64;
        self.summed = self.waiting.len();
        self.stacks.clear();
        self.values.clear();
        Ok(())
    }

    /// Writes the buffered buckets as a row group if there are at least `least`.
    fn write_buckets_from(&mut self, least: usize) -> Result<(), Fault> {
        if self.waiting.len() < least {
            return Ok(());
        }
        self.write_sums()?;
        let mut next = self.rows_written;
        self.buckets.open(&[])?;
        for row in &self.waiting {
            let (g, bucket) = (self.buckets.group()?, &row.bucket);
            g.text(0, &row.service);
            g.text(1, &row.profile_type);
            g.set_present(2, row.series.is_some());
            if let Some(series) = row.series {
                g.u32(2, series);
            }
            g.u32(3, next);
            g.i64(4, bucket.time);
            g.u32(5, bucket.profiles);
            g.u32(6, bucket.first_profile);
            g.u64(7, bucket.samples);
            g.u64(8, bucket.first_sample);
            g.u32(9, row.count);
            g.u64(10, row.first);
            g.i64(11, bucket.total);
            g.rows(1)?;
            next = next.checked_add(1).ok_or_else(changed)?;
        }
        self.rows_written = next;
        self.waiting.clear();
        self.summed = 0;
        Ok(())
    }
}
