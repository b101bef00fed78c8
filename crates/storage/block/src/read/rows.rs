//! Reads the times, durations and totals of profiles in their stored order. This code is hot: a timeline reads millions.

use std::ops::Range;
use std::sync::Arc;
use std::vec;

use flamestore_flamegraph::quantity::ProfileRows;
use flamestore_model::{Fault, Filter, Note, Select, TreeQuery};
use flamestore_tasks::try_blocking;
use parquet::data_type::{Int32Type, Int64Type};

use crate::layout::Table;
use crate::read::columns::Checked;
use crate::read::ids::IdCursor;
use crate::read::pieces::joined;
use crate::read::runs::{RunStart, SeriesRun};
use crate::read::source::rows::Column;
use crate::read::sums::SampleRanges;
use crate::read::{Block, annotations, hidden};
use crate::refusal::corrupt;

/// One fetch should have at most this many rows. Their pages take a few megabytes.
pub const MAX_FETCHED_ROWS: u64 = 512 << 10;
/// The columns of this many rows stay in the cache of the processor.
const DECODED_ROWS: u64 = 8 << 10;

/// The series whose rows get their ids, which are most of the bytes of the file.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum ProfileIds {
    None,
    /// Those in which the time does not identify a profile of the instance.
    Ambiguous,
    All,
}

impl ProfileIds {
    fn are_read(self, run: &SeriesRun) -> bool {
        match self {
            ProfileIds::None => false,
            ProfileIds::Ambiguous => run.instance.is_none_or(|instance| !instance.has_unique_times),
            ProfileIds::All => true,
        }
    }
}

/// The selected rows of some runs.
pub struct FetchedRows(Content);

enum Content {
    Encoded(Box<RowDecoder>, vec::IntoIter<RunStart>),
    Summed(vec::IntoIter<DecodedRun>),
}

struct DecodedRun {
    dataset: usize,
    parts: Vec<ProfileRows>,
    /// The samples of each profile, if they are summed.
    samples: Vec<Range<u64>>,
    rest: Option<SeriesRun>,
}

impl FetchedRows {
    /// Passes on the rows of the next run, and returns its rest. This takes CPU time.
    pub fn next_run(&mut self, visit: &mut dyn FnMut(&ProfileRows)) -> Result<Option<SeriesRun>, Fault> {
        match &mut self.0 {
            Content::Encoded(decoder, starts) => starts.next().map_or(Ok(None), |start| decoder.decode(start, visit)),
            Content::Summed(runs) => {
                let Some(run) = runs.next() else { return Ok(None) };
                run.parts.iter().for_each(visit);
                Ok(run.rest)
            }
        }
    }
}

impl Block {
    /// The runs must be in the order of their rows. The result has the same profiles and totals as [`Block::points`].
    pub async fn fetch_rows(
        &self,
        starts: Vec<RunStart>,
        query: &TreeQuery,
        ids: ProfileIds,
    ) -> Result<FetchedRows, Fault> {
        let ids = if query.select.profile_ids.is_empty() { ids } else { ProfileIds::All };
        let mut paths = vec!["time", "total_value"];
        paths.extend(query.timed.then_some("duration_nanos"));
        paths.extend(query.reads_samples().then_some("sample_count"));
        paths.extend(annotations::PATHS);
        let rows_of = |start: &RunStart| start.run.profiles.start..start.run.profiles.start + start.rows;
        let rows = joined(starts.iter().map(rows_of));
        let id_rows = joined(starts.iter().filter(|start| ids.are_read(&start.run)).map(rows_of));
        let id_column = async {
            if id_rows.is_empty() {
                return Ok(None);
            }
            self.columns(Table::Profiles, &["profile_id"], &id_rows).await.map(Some)
        };
        let (columns, id_column) = futures::try_join!(self.columns(Table::Profiles, &paths, &rows), id_column)?;
        let own_query = query.clone();
        let decoder = try_blocking(move || {
            let id_column = id_column.map(|column| column.check()).transpose()?;
            Ok(Box::new(RowDecoder::new(columns.check()?, id_column, own_query, ids)))
        });
        let decoder = decoder.await?;
        if !query.reads_samples() {
            return Ok(FetchedRows(Content::Encoded(decoder, starts.into_iter())));
        }
        let mut runs = try_blocking(move || decoder.decode_all(starts)).await?;
        Box::pin(self.sum_samples(&mut runs, query)).await?;
        Ok(FetchedRows(Content::Summed(runs.into_iter())))
    }

    /// Replaces the stored totals with the sums of the selected samples.
    async fn sum_samples(&self, runs: &mut [DecodedRun], query: &TreeQuery) -> Result<(), Fault> {
        let of_dataset = |runs: &[DecodedRun]| SampleRanges {
            dataset: runs[0].dataset,
            rows: runs.iter().flat_map(|run| &run.samples).cloned().collect(),
        };
        let samples = runs.chunk_by(|a, b| a.dataset == b.dataset).map(of_dataset).collect();
        let sums = self.range_sums(Table::Samples, samples, &Filter::new(&query.select), &query.stacks).await?;
        let mut later = &sums[..];
        for rows in runs.iter_mut().filter(|run| !run.samples.is_empty()).flat_map(|run| &mut run.parts) {
            let own;
            (own, later) = later.split_at(rows.times.len());
            rows.totals = own.iter().map(|sum| sum.unwrap_or(0)).collect();
            if !query.timed {
                rows.retain(&Vec::from_iter(own.iter().map(Option::is_some)));
            }
        }
        Ok(())
    }
}

struct RowDecoder {
    columns: Arc<Checked>,
    select: Select,
    wanted_ids: ProfileIds,
    times: Column<Int64Type>,
    durations: Option<Column<Int64Type>>,
    totals: Column<Int64Type>,
    sample_counts: Column<Int32Type>,
    ids: Option<IdCursor>,
    rows: ProfileRows,
    /// The samples of each profile that was passed on, if they are summed.
    samples: Vec<Range<u64>>,
}

impl RowDecoder {
    fn new(columns: Checked, id_column: Option<Checked>, query: TreeQuery, wanted_ids: ProfileIds) -> Self {
        let columns = Arc::new(columns);
        RowDecoder {
            select: query.select,
            wanted_ids,
            times: Column::from(&columns, "time", 0),
            durations: query.timed.then(|| Column::from(&columns, "duration_nanos", 0)),
            totals: Column::from(&columns, "total_value", 0),
            sample_counts: Column::from(&columns, "sample_count", 0),
            ids: id_column.map(IdCursor::new),
            rows: ProfileRows::default(),
            samples: Vec::new(),
            columns,
        }
    }

    fn decode_all(mut self: Box<Self>, starts: Vec<RunStart>) -> Result<Vec<DecodedRun>, Fault> {
        let mut runs = Vec::with_capacity(starts.len());
        for start in starts {
            let dataset = start.run.dataset as usize;
            let mut parts = Vec::new();
            let rest = self.decode(start, &mut |rows| parts.push(rows.clone()))?;
            runs.push(DecodedRun { dataset, parts, samples: std::mem::take(&mut self.samples), rest });
        }
        Ok(runs)
    }

    /// Returns the rest of the run, unless that is after the selected time.
    fn decode(&mut self, start: RunStart, visit: &mut dyn FnMut(&ProfileRows)) -> Result<Option<SeriesRun>, Fault> {
        let RunStart { mut run, rows } = start;
        let end = run.profiles.start + rows;
        while run.profiles.start < end {
            let count = DECODED_ROWS.min(end - run.profiles.start);
            self.decode_next(&mut run, count)?;
            if !self.rows.times.is_empty() {
                visit(&self.rows);
            }
            if run.range.from_nanos > self.select.range.to_nanos {
                return Ok(None);
            }
        }
        Ok((run.rows() > 0).then_some(run))
    }

    /// Removes some rows from the start of a run, and decodes the selected ones.
    fn decode_next(&mut self, run: &mut SeriesRun, count: u64) -> Result<(), Fault> {
        let stored = run.profiles.start..run.profiles.start + count;
        let samples = if run.sums_samples { self.take_samples(run, stored.clone())? } else { Vec::new() };
        let rows = &mut self.rows;
        self.times.values_of(stored.clone(), &mut rows.times)?;
        run.profiles.start = stored.end;
        run.range.from_nanos = rows.times[rows.times.len() - 1];

        let range = self.select.range;
        rows.times.truncate(rows.times.partition_point(|time| *time <= range.to_nanos));
        let skipped = rows.times.partition_point(|time| *time < range.from_nanos);
        let wanted = stored.start + skipped as u64..stored.start + rows.times.len() as u64;
        rows.times.drain(..skipped);
        if wanted.is_empty() {
            return Ok(());
        }
        self.totals.values_of(wanted.clone(), &mut rows.totals)?;
        if let Some(durations) = &mut self.durations {
            durations.values_of(wanted.clone(), &mut rows.durations)?;
        }
        rows.ids.clear();
        if let Some(ids) = &mut self.ids
            && self.wanted_ids.are_read(run)
        {
            ids.read(wanted.clone(), &mut rows.ids)?;
        }
        rows.notes.clear();
        for (&time_nanos, annotations) in rows.times.iter().zip(annotations::of(&self.columns, &[wanted])?) {
            rows.notes.extend(annotations.into_iter().map(|annotation| Note { time_nanos, annotation }));
        }

        let samples = samples.into_iter().skip(skipped).take(rows.times.len());
        if run.deleted.is_empty() && self.select.profile_ids.is_empty() {
            self.samples.extend(samples);
            return Ok(());
        }
        let filter = Filter::new(&self.select);
        let is_selected = |(at, &time)| filter.takes(time, rows.ids.get(at)) && !hidden::is_in(&run.deleted, time);
        let is_kept: Vec<bool> = rows.times.iter().enumerate().map(is_selected).collect();
        rows.retain(&is_kept);
        self.samples.extend(samples.zip(is_kept).filter_map(|(rows, is_kept)| is_kept.then_some(rows)));
        Ok(())
    }

    /// Removes the samples of the first profiles from a run, and returns them.
    fn take_samples(&mut self, run: &mut SeriesRun, profiles: Range<u64>) -> Result<Vec<Range<u64>>, Fault> {
        let mut counts = Vec::new();
        self.sample_counts.values_of(profiles, &mut counts)?;
        let mut samples = Vec::with_capacity(counts.len());
        for count in counts {
            let end = run.samples.start.saturating_add(u64::from(count.cast_unsigned()));
            samples.push(run.samples.start..end);
            run.samples.start = end;
        }
        if run.samples.start > run.samples.end {
            return Err(corrupt(self.columns.name(), "its profiles have more samples than their series"));
        }
        Ok(samples)
    }
}
