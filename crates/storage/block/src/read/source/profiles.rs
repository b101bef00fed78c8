//! Reads the series, profiles and samples of a dataset together.

use std::ops::Range;
use std::sync::Arc;

use flamestore_model::{Annotation, Fault, Labels, ProfileId, TimeRange, Values};
use parquet::data_type::{FixedLenByteArray, FixedLenByteArrayType, Int32Type, Int64Type};

use super::DatasetSource;
use super::rows::{Column, Portions};
use crate::layout::{MAX_HOURS, Table};
use crate::read::columns::{Checked, Decoded};
use crate::read::pieces::Piece;
use crate::read::series::{SeriesRows, decode};
use crate::read::{annotations, hidden};
use crate::refusal::corrupt;
use crate::write::ProfileInput;

/// Number of series that are decoded at once.
const SERIES: u64 = 1 << 8;
/// Number of profiles that are decoded at once.
const PROFILES: u64 = 1 << 10;

const WRONG_PROFILE_COUNTS: &str = "the profiles do not match the counts of the series";
const WRONG_SAMPLE_COUNTS: &str = "the samples do not match the counts of the profiles";

/// Time and id of a profile, which are available before its samples are read.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct ProfileHead {
    pub time_nanos: i64,
    pub profile_id: ProfileId,
}

/// A cursor over series, their profiles and the samples of the current profile. Deleted profiles are skipped.
pub struct ProfileReader {
    source: DatasetSource,
    series: SeriesColumns,
    /// One for each hour if the current profile type is sorted by hour, and otherwise one.
    cursors: Vec<Cursor>,
    /// The index of the cursor of the current piece.
    cursor: usize,
    /// The pieces of the current series that have not begun.
    pieces: std::vec::IntoIter<Piece>,
    /// The numbers of remaining profiles and samples of the current piece.
    left: (u64, u64),
    /// The numbers of profiles and samples of all pieces that have begun.
    begun: (u64, u64),
    deleted: Vec<TimeRange>,
    duration_nanos: i64,
    head: Option<ProfileHead>,
}

struct Cursor {
    profiles: ProfileColumns,
    samples: SampleColumns,
}

struct SeriesColumns {
    columns: Arc<Checked>,
    left: Range<u64>,
    portion: Option<SeriesRows>,
    at: usize,
    /// The labels of the current series.
    labels: Labels,
}

struct ProfileColumns {
    columns: Arc<Checked>,
    portions: Portions,
    next: u64,
    times: (Column<Int64Type>, Decoded<i64>),
    durations: (Column<Int64Type>, Decoded<i64>),
    ids: (Column<FixedLenByteArrayType>, Decoded<FixedLenByteArray>),
    counts: (Column<Int32Type>, Decoded<i32>),
    /// The annotations of each row of the current portion. Empty if the file has none.
    annotations: Vec<Vec<Annotation>>,
}

struct SampleColumns {
    columns: Arc<Checked>,
    next: u64,
    /// Number of samples of the current profile that were not read yet.
    waiting: u64,
    stacks: (Column<Int32Type>, Decoded<i32>),
    values: (Column<Int64Type>, Decoded<i64>),
    spans: Option<(Column<FixedLenByteArrayType>, Decoded<FixedLenByteArray>)>,
    traces: Option<(Column<FixedLenByteArrayType>, Decoded<FixedLenByteArray>)>,
    stack_ids: Vec<u32>,
    span_ids: Vec<u64>,
    trace_ids: Vec<u128>,
}

impl Cursor {
    fn at(of: &DatasetSource, piece: &Piece) -> Result<Self, Fault> {
        let columns = of.columns(Table::Profiles)?;
        let rows = piece.profiles.start..of.range(Table::Profiles).end;
        let profiles = ProfileColumns {
            next: rows.start,
            times: (Column::from(&columns, "time", rows.start), Decoded::none()),
            durations: (Column::from(&columns, "duration_nanos", rows.start), Decoded::none()),
            ids: (Column::from(&columns, "profile_id", rows.start), Decoded::none()),
            counts: (Column::from(&columns, "sample_count", rows.start), Decoded::none()),
            annotations: Vec::new(),
            portions: Portions::of(rows, PROFILES),
            columns,
        };
        let columns = of.columns(Table::Samples)?;
        let rows = &piece.samples;
        let ids = |path| columns.has(path).then(|| (Column::from(&columns, path, rows.start), Decoded::none()));
        let samples = SampleColumns {
            next: rows.start,
            waiting: 0,
            stacks: (Column::from(&columns, "stacktrace_id", rows.start), Decoded::none()),
            values: (Column::from(&columns, "value", rows.start), Decoded::none()),
            spans: ids("span_id"),
            traces: ids("trace_id"),
            stack_ids: Vec::new(),
            span_ids: Vec::new(),
            trace_ids: Vec::new(),
            columns,
        };
        Ok(Cursor { profiles, samples })
    }

    fn is_at(&self, piece: &Piece) -> bool {
        (self.profiles.next, self.samples.next) == (piece.profiles.start, piece.samples.start)
    }
}

impl ProfileReader {
    pub(super) fn new(of: &DatasetSource) -> Result<Self, Fault> {
        let (columns, left) = (of.columns(Table::Series)?, of.range(Table::Series));
        Ok(ProfileReader {
            source: of.clone(),
            series: SeriesColumns { columns, left, portion: None, at: 0, labels: Labels::default() },
            cursors: Vec::new(),
            cursor: 0,
            pieces: Vec::new().into_iter(),
            left: (0, 0),
            begun: (0, 0),
            deleted: Vec::new(),
            duration_nanos: 0,
            head: None,
        })
    }

    fn damaged(&self, what: &str) -> Fault {
        corrupt(&self.source.meta().key(Table::Profiles.file()), what)
    }

    /// Moves to the next series and skips the rest of the current one. Returns false at the end.
    pub fn next_series(&mut self) -> Result<bool, Fault> {
        while self.next_profile()?.is_some() {}
        let series = &mut self.series;
        let last_type = series.portion.as_ref().map(|portion| portion[series.at].profile_type.clone());
        series.at += 1;
        if series.portion.as_ref().is_none_or(|portion| series.at >= portion.len()) {
            let n = SERIES.min(series.left.end - series.left.start);
            if n == 0 {
                series.portion = None;
                let is_read = self.begun == (self.source.rows.profiles.count, self.source.rows.samples.count);
                return if is_read { Ok(false) } else { Err(self.damaged(WRONG_PROFILE_COUNTS)) };
            }
            series.portion = Some(decode(&series.columns, series.left.start..series.left.start + n)?);
            series.left.start += n;
            series.at = 0;
        }
        let Some(portion) = &series.portion else { return Ok(false) };
        let pieces = Vec::from_iter(portion.pieces(series.at));
        if last_type.as_ref() != Some(&portion[series.at].profile_type) {
            self.cursors.retain(|cursor| pieces.iter().any(|piece| cursor.is_at(piece)));
        }
        self.pieces = pieces.into_iter();
        self.deleted = hidden::times(&self.source.source.hidden, portion, series.at);
        series.labels = portion.labels(series.at).to_labels();
        Ok(true)
    }

    /// Moves to the next piece of the series. Returns false at its end.
    fn next_piece(&mut self) -> Result<bool, Fault> {
        if self.left.1 > 0 {
            return Err(self.damaged(WRONG_SAMPLE_COUNTS));
        }
        let Some(piece) = self.pieces.next() else { return Ok(false) };
        let rows = &self.source.rows;
        let follows = (piece.profiles.start, piece.samples.start)
            == (rows.profiles.first + self.begun.0, rows.samples.first + self.begun.1);
        let found = self.cursors.iter().position(|cursor| cursor.is_at(&piece));
        self.cursor = found.unwrap_or(self.cursors.len());
        if !piece.is_inside(rows) || !(follows || piece.is_hour) || self.cursor > MAX_HOURS {
            return Err(self.damaged("the profiles of its series are not contiguous"));
        }
        if found.is_none() {
            self.cursors.push(Cursor::at(&self.source, &piece)?);
        }
        self.left = (piece.profile_count(), piece.samples.end - piece.samples.start);
        self.begun = (self.begun.0 + self.left.0, self.begun.1 + self.left.1);
        Ok(true)
    }

    /// Profile type and labels of the current series.
    pub fn series(&self) -> Option<(&str, &Labels)> {
        let row = self.series.portion.as_ref()?.get(self.series.at)?;
        Some((&row.profile_type, &self.series.labels))
    }

    /// Returns the sampling period of the current series, or 0 if it is unknown.
    pub fn period(&self) -> i64 {
        self.series.portion.as_ref().and_then(|rows| rows.get(self.series.at)).map_or(0, |row| row.period)
    }

    /// Moves to the next profile of the series.
    pub fn next_profile(&mut self) -> Result<Option<ProfileHead>, Fault> {
        self.head = None;
        loop {
            self.cursors.get_mut(self.cursor).into_iter().for_each(|cursor| cursor.samples.skip());
            while self.left.0 == 0 {
                if !self.next_piece()? {
                    return Ok(None);
                }
            }
            let cursor = &mut self.cursors[self.cursor];
            let Some((head, duration, samples)) = cursor.profiles.next()? else {
                return Err(self.damaged(WRONG_PROFILE_COUNTS));
            };
            if samples > self.left.1 {
                return Err(self.damaged(WRONG_SAMPLE_COUNTS));
            }
            self.left = (self.left.0 - 1, self.left.1 - samples);
            cursor.samples.waiting = samples;
            if !hidden::is_in(&self.deleted, head.time_nanos) {
                (self.head, self.duration_nanos) = (Some(head), duration);
                return Ok(self.head);
            }
        }
    }

    /// Reads the current profile. It can be read only once. Stack ids are those of this block; they are valid and
    /// sorted.
    pub fn profile(&mut self) -> Result<ProfileInput<'_>, Fault> {
        let Some(head) = self.head.take() else {
            return Err(Fault::internal("a profile of a block was read twice"));
        };
        self.cursors[self.cursor].samples.read(self.source.rows.stacktraces.count + 1)?;
        let samples = &self.cursors[self.cursor].samples;
        Ok(ProfileInput {
            stacks: &samples.stack_ids,
            values: Values::Wide(&samples.values.1.values),
            span_ids: &samples.span_ids,
            trace_ids: &samples.trace_ids,
            ..self.without_samples(head)
        })
    }

    /// The current profile without its samples, which are not decoded.
    pub fn without_samples(&self, head: ProfileHead) -> ProfileInput<'_> {
        ProfileInput {
            time_nanos: head.time_nanos,
            duration_nanos: self.duration_nanos,
            profile_id: head.profile_id,
            stacks: &[],
            values: Values::Wide(&[]),
            span_ids: &[],
            trace_ids: &[],
            annotations: self.cursors[self.cursor].profiles.annotations(),
        }
    }
}

impl ProfileColumns {
    /// The annotations of the last row.
    fn annotations(&self) -> &[Annotation] {
        let at = self.portions.taken.checked_sub(1);
        at.and_then(|at| self.annotations.get(at)).map_or(&[], Vec::as_slice)
    }

    /// Returns head, duration and number of samples of the next profile.
    fn next(&mut self) -> Result<Option<(ProfileHead, i64, u64)>, Fault> {
        let (more, fill) = self.portions.more();
        if let Some(rows) = fill {
            self.times.0.required(rows, &mut self.times.1)?;
            self.durations.0.required(rows, &mut self.durations.1)?;
            self.ids.0.required(rows, &mut self.ids.1)?;
            self.counts.0.required(rows, &mut self.counts.1)?;
            self.annotations = annotations::of(&self.columns, std::slice::from_ref(&(self.next..self.next + rows)))?;
        }
        if !more {
            return Ok(None);
        }
        let i = self.portions.take();
        let id = <[u8; 16]>::try_from(self.ids.1.values[i].data());
        let id = id.map_err(|_| corrupt(self.columns.name(), "a profile id is too short"))?;
        self.next += 1;
        let head = ProfileHead { time_nanos: self.times.1.values[i], profile_id: ProfileId(id) };
        Ok(Some((head, self.durations.1.values[i], u64::from(self.counts.1.values[i] as u32))))
    }
}

impl SampleColumns {
    fn skip(&mut self) {
        let n = std::mem::take(&mut self.waiting);
        self.next += n;
        self.stacks.0.skip(n);
        self.values.0.skip(n);
        for (column, _) in self.spans.iter_mut().chain(&mut self.traces) {
            column.skip(n);
        }
    }

    fn read(&mut self, known: u64) -> Result<(), Fault> {
        let n = std::mem::take(&mut self.waiting);
        self.next += n;
        self.stacks.0.required(n, &mut self.stacks.1)?;
        self.values.0.required(n, &mut self.values.1)?;
        self.stack_ids.clear();
        self.stack_ids.extend(self.stacks.1.values.iter().map(|id| *id as u32));
        if !self.stack_ids.is_sorted() {
            return Err(corrupt(self.columns.name(), "the samples of a profile are out of order"));
        }
        if self.stack_ids.last().is_some_and(|id| u64::from(*id) >= known) {
            return Err(corrupt(self.columns.name(), "a stack id is too large"));
        }
        self.span_ids.clear();
        if let Some((column, portion)) = &mut self.spans {
            column.read(n, portion)?;
            ids(&self.columns, portion, n, &mut self.span_ids, u64::from_be_bytes)?;
        }
        self.trace_ids.clear();
        if let Some((column, portion)) = &mut self.traces {
            column.read(n, portion)?;
            ids(&self.columns, portion, n, &mut self.trace_ids, u128::from_be_bytes)?;
        }
        Ok(())
    }
}

/// Decodes one number per row, with 0 for null. `out` stays empty if all rows are null.
fn ids<const N: usize, T: Default>(
    columns: &Checked,
    portion: &Decoded<FixedLenByteArray>,
    rows: u64,
    out: &mut Vec<T>,
    number: impl Fn([u8; N]) -> T,
) -> Result<(), Fault> {
    if portion.values.is_empty() {
        return Ok(());
    }
    let mut next = 0;
    for i in 0..rows as usize {
        out.push(match portion.take(i, &mut next) {
            None => T::default(),
            Some(id) => <[u8; N]>::try_from(id.data())
                .map(&number)
                .map_err(|_| corrupt(columns.name(), "an id has a wrong length"))?,
        });
    }
    Ok(())
}
