//! Scans samples. This code is hot; `benches/block.rs` measures it.

use std::ops::Range;

use flamestore_model::{Fault, Filter, Links};
use flamestore_tasks::try_blocking;
use parquet::data_type::{DataType, FixedLenByteArray, FixedLenByteArrayType, Int32Type, Int64Type};

use crate::layout::{SPAN_FILTER_SAMPLES, SPAN_ID, TRACE_ID, Table};
use crate::read::Block;
use crate::read::columns::{Checked, Cursor, Decoded};
use crate::read::pieces::{joined, overlaps};
use crate::read::sums::total_length;
use crate::refusal::corrupt;

/// The rows that are fetched at once take about this much in their file.
const FETCH_BYTES: u64 = 16 << 20;
/// Number of rows that are decoded at once. Their columns fit into the cache of a core.
const DECODE_ROWS: u64 = 8 << 10;
/// Fewer samples are read at once, without asking the span filters first.
const MIN_FILTERED_ROWS: u64 = 4 * SPAN_FILTER_SAMPLES;

/// A sample with a span or a trace. 0 means none.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Linked {
    /// Its position in its batch.
    pub(crate) at: usize,
    pub(crate) span: u64,
    pub(crate) trace: u128,
}

/// Decoded samples of one range. The columns that the scan does not read are empty.
pub(crate) struct SampleBatch<'s> {
    pub(crate) first_row: u64,
    stacks: &'s [i32],
    pub(crate) values: &'s [i64],
    /// The matching samples that have an id. `None` if ids are not read.
    pub(crate) linked: Option<&'s [Linked]>,
}

impl SampleBatch<'_> {
    /// Calls `f` with the stack and the value of every matching sample. The scan must read [`Wanted::Stacks`].
    pub(crate) fn each(&self, mut f: impl FnMut(u32, i64) -> Result<(), Fault>) -> Result<(), Fault> {
        match self.linked {
            None => self.stacks.iter().zip(self.values).try_for_each(|(stack, value)| f(*stack as u32, *value)),
            Some(linked) => linked.iter().try_for_each(|it| f(self.stacks[it.at] as u32, self.values[it.at])),
        }
    }
}

/// The columns that a scan reads in addition to the ids that its filter needs.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Wanted {
    Nothing,
    /// With their values.
    Stacks,
    /// With their traces and values.
    Spans,
}

/// The columns of a scan.
#[derive(Clone, Copy)]
struct Paths {
    stacks: Option<&'static str>,
    values: Option<&'static str>,
    spans: Option<&'static str>,
    traces: Option<&'static str>,
}

impl Paths {
    fn of(wanted: Wanted, links: &Links) -> Self {
        Paths {
            stacks: (wanted == Wanted::Stacks).then_some("stacktrace_id"),
            values: (wanted != Wanted::Nothing).then_some("value"),
            spans: (wanted == Wanted::Spans || links.looks_at_spans()).then_some(SPAN_ID.path),
            traces: (wanted == Wanted::Spans || links.looks_at_traces()).then_some(TRACE_ID.path),
        }
    }
}

impl Block {
    /// Scans the samples (or totals of a roll-up) of `ranges`, which must be sorted. `visit` is called with the state,
    /// the index of the range and a batch of some thousand samples. Batches without a matching sample are skipped.
    pub(crate) async fn scan<S: Send + 'static>(
        &self,
        table: Table,
        ranges: &[Range<u64>],
        filter: &Filter<'_>,
        wanted: Wanted,
        state: S,
        visit: impl Fn(&mut S, usize, SampleBatch<'_>) -> Result<(), Fault> + Send + Sync + 'static,
    ) -> Result<S, Fault> {
        let mut parts: Vec<(usize, Range<u64>)> = ranges.iter().cloned().enumerate().collect();
        if table == Table::Samples && self.uses_span_filters(filter) && total_length(ranges) >= MIN_FILTERED_ROWS {
            let found = Box::pin(self.rows_with_ids(ranges, filter.links())).await?;
            let parts_of = |(at, rows): (usize, Range<u64>)| overlaps(&found, rows).map(move |rows| (at, rows));
            parts = parts.into_iter().flat_map(parts_of).collect();
        }
        self.scan_parts(table, parts, filter.links(), wanted, state, visit).await
    }

    /// Like [`Block::scan`] without span filters. Each range has the index that `visit` gets.
    pub(crate) async fn scan_parts<S: Send + 'static>(
        &self,
        table: Table,
        parts: Vec<(usize, Range<u64>)>,
        links: &Links,
        wanted: Wanted,
        mut state: S,
        visit: impl Fn(&mut S, usize, SampleBatch<'_>) -> Result<(), Fault> + Send + Sync + 'static,
    ) -> Result<S, Fault> {
        if parts.iter().all(|(_, rows)| rows.is_empty()) {
            return Ok(state);
        }
        let paths = Paths::of(wanted, links);
        let names = Vec::from_iter([paths.stacks, paths.values, paths.spans, paths.traces].into_iter().flatten());
        let visit = std::sync::Arc::new(visit);
        for portion in split_batches(parts, self.rows_in(FETCH_BYTES, table).await?) {
            let rows = joined(portion.iter().map(|(_, rows)| rows.clone()));
            let columns = self.columns(table, &names, &rows).await?;
            let links = links.clone();
            let visit = visit.clone();
            state = try_blocking(move || {
                let columns = columns.check()?;
                let mut scan = Scan::new(&columns, &links, paths);
                for (i, rows) in portion {
                    scan.range(rows, |wanted| visit(&mut state, i, wanted))?;
                }
                Ok(state)
            })
            .await?;
        }
        Ok(state)
    }

    /// The number of average rows of a table that take some bytes, and at least one.
    pub(crate) async fn rows_in(&self, bytes: u64, table: Table) -> Result<u64, Fault> {
        let rows = self.open_file(table).await?.footer.rows();
        Ok((bytes.saturating_mul(rows) / self.meta.file(table)?.size.max(1)).max(1))
    }
}

/// Splits ranges into batches of at most `max_rows`. Each part has the index of its range.
fn split_batches(ranges: Vec<(usize, Range<u64>)>, max_rows: u64) -> Vec<Vec<(usize, Range<u64>)>> {
    let mut batches: Vec<Vec<(usize, Range<u64>)>> = Vec::new();
    let mut left = 0;
    for (i, range) in ranges {
        let mut at = range.start;
        while at < range.end {
            if left == 0 {
                batches.push(Vec::new());
                left = max_rows;
            }
            let end = range.end.min(at.saturating_add(left));
            if let Some(batch) = batches.last_mut() {
                batch.push((i, at..end));
            }
            left -= end - at;
            at = end;
        }
    }
    batches
}

/// A column, and its rows that were decoded last.
struct Decoder<T: DataType> {
    /// `None` if it is not read.
    path: Option<&'static str>,
    cursor: Option<Cursor<T>>,
    decoded: Decoded<T::T>,
}

impl<T: DataType> Decoder<T> {
    fn new(path: Option<&'static str>) -> Self {
        Decoder { path, cursor: None, decoded: Decoded::none() }
    }

    fn read(&mut self, columns: &Checked, group: usize, rows: &Range<u64>) -> Result<(), Fault> {
        let Some(path) = self.path else { return Ok(()) };
        self.decoded.values.clear();
        self.decoded.definition_levels.clear();
        Cursor::at(&mut self.cursor, columns, path, group, rows.start)?.read(rows.end - rows.start, &mut self.decoded)
    }

    /// Like [`Decoder::read`], for a column without nulls.
    fn read_required(&mut self, columns: &Checked, group: usize, rows: &Range<u64>) -> Result<(), Fault> {
        self.read(columns, group, rows)?;
        match self.path {
            Some(path) if self.decoded.values.len() as u64 != rows.end - rows.start => {
                Err(corrupt(columns.name(), format_args!("column {path} does not have one value per row")))
            }
            _ => Ok(()),
        }
    }
}

struct Scan<'c> {
    columns: &'c Checked,
    links: &'c Links,
    reads_ids: bool,
    stacks: Decoder<Int32Type>,
    values: Decoder<Int64Type>,
    spans: Decoder<FixedLenByteArrayType>,
    traces: Decoder<FixedLenByteArrayType>,
    linked: Vec<Linked>,
}

impl<'c> Scan<'c> {
    fn new(columns: &'c Checked, links: &'c Links, paths: Paths) -> Self {
        Scan {
            columns,
            links,
            reads_ids: paths.spans.or(paths.traces).is_some(),
            stacks: Decoder::new(paths.stacks),
            values: Decoder::new(paths.values),
            // A file without such ids lacks their column.
            spans: Decoder::new(paths.spans.filter(|path| columns.has(path))),
            traces: Decoder::new(paths.traces.filter(|path| columns.has(path))),
            linked: Vec::new(),
        }
    }

    fn range(
        &mut self,
        rows: Range<u64>,
        mut visit: impl FnMut(SampleBatch<'_>) -> Result<(), Fault>,
    ) -> Result<(), Fault> {
        let columns = self.columns;
        for (group, rows) in columns.footer().by_group(&rows) {
            for start in rows.clone().step_by(DECODE_ROWS as usize) {
                let rows = start..rows.end.min(start + DECODE_ROWS);
                if self.reads_ids && !self.find_linked(group, &rows)? {
                    continue;
                }
                self.stacks.read_required(columns, group, &rows)?;
                self.values.read_required(columns, group, &rows)?;
                visit(SampleBatch {
                    first_row: columns.footer().group_rows[group] + start,
                    stacks: &self.stacks.decoded.values,
                    values: &self.values.decoded.values,
                    linked: self.reads_ids.then_some(&self.linked),
                })?;
            }
        }
        Ok(())
    }

    /// Returns whether a matching sample has an id.
    fn find_linked(&mut self, group: usize, rows: &Range<u64>) -> Result<bool, Fault> {
        let columns = self.columns;
        self.spans.read(columns, group, rows)?;
        self.traces.read(columns, group, rows)?;
        self.linked.clear();
        let spans = &self.spans.decoded;
        let traces = &self.traces.decoded;
        let mut next_span = 0;
        let mut next_trace = 0;
        for at in 0..(rows.end - rows.start) as usize {
            if next_span >= spans.values.len() && next_trace >= traces.values.len() {
                break;
            }
            let span = spans.take(at, &mut next_span);
            let trace = traces.take(at, &mut next_trace);
            if span.is_none() && trace.is_none() {
                continue;
            }
            let span = span.map_or(Ok(0), |id| bytes(id, columns).map(u64::from_be_bytes))?;
            let trace = trace.map_or(Ok(0), |id| bytes(id, columns).map(u128::from_be_bytes))?;
            if self.links.hold(span, trace) {
                self.linked.push(Linked { at, span, trace });
            }
        }
        Ok(!self.linked.is_empty())
    }
}

fn bytes<const N: usize>(id: &FixedLenByteArray, columns: &Checked) -> Result<[u8; N], Fault> {
    <[u8; N]>::try_from(id.data()).map_err(|_| corrupt(columns.name(), "an id has a wrong length"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn batches_are_limited_and_complete() {
        const MAX_ROWS: u64 = 100;
        let ranges = [0..10, 10..10, 20..20 + 2 * MAX_ROWS, 30 + 2 * MAX_ROWS..31 + 2 * MAX_ROWS];
        let batches = split_batches(ranges.into_iter().enumerate().collect(), MAX_ROWS);
        assert!(batches.iter().all(|batch| batch.iter().map(|(_, r)| r.end - r.start).sum::<u64>() <= MAX_ROWS));
        let rows: Vec<_> = batches.concat();
        assert_eq!(rows.first(), Some(&(0, 0..10)));
        assert_eq!(rows.iter().map(|(_, r)| r.end - r.start).sum::<u64>(), 11 + 2 * MAX_ROWS);
        assert!(rows.iter().all(|(i, _)| *i != 1));
    }
}
