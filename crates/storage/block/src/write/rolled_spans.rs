//! Writes rollup_spans.parquet: the largest spans of each hour of a series, and the sum of the others.

use flamestore_flamegraph::heatmap::Observation;
use flamestore_model::{Fault, Point, ProfileId};

use crate::layout::{ROLLED_SPANS, Table, hour_of};
use crate::span_list::{SpanList, SpanSample};
use crate::write::hours::Place;
use crate::write::input::ProfileInput;
use crate::write::table::{EncodeOptions, Encoded, TableWriter};

/// The file lists at most one span for this many samples with spans. A row is larger than a sample.
const MIN_FOLD: usize = 16;
/// An hour of a series with more samples in spans is left out. They would need over 16 MiB.
const MAX_SAMPLES: usize = 1 << 18;

pub(crate) struct RolledSpans {
    table: TableWriter,
    piece: Option<OpenPiece>,
    list: SpanList,
    /// The number of samples with spans so far, and that of listed spans.
    samples: usize,
    listed: usize,
}

struct OpenPiece {
    series: u32,
    hour: i64,
    first_profile: u32,
    profiles: Vec<Point>,
}

impl RolledSpans {
    pub(crate) fn new(options: &EncodeOptions) -> Result<Self, Fault> {
        let table = TableWriter::new(Table::RollUpSpans, options)?;
        Ok(RolledSpans { table, piece: None, list: SpanList::default(), samples: 0, listed: 0 })
    }

    pub(crate) fn held_bytes(&self) -> usize {
        self.table.held_bytes() + self.list.held_bytes()
    }

    /// Adds the next profile of a type that is sorted by hour.
    pub(crate) fn profile(&mut self, series: u32, profile: &ProfileInput<'_>, place: Place) -> Result<(), Fault> {
        let ProfileInput { time_nanos, profile_id, .. } = *profile;
        let hour = hour_of(time_nanos);
        if self.piece.as_ref().is_some_and(|piece| piece.series != series || piece.hour != hour) {
            self.end_piece()?;
        }
        let first_profile = place.profile;
        let piece = self.piece.get_or_insert_with(|| OpenPiece { series, hour, first_profile, profiles: Vec::new() });
        profile.values.each(|at, value| {
            let span = profile.span_ids.get(at).copied().unwrap_or(0);
            if span != 0 && self.list.samples.len() < MAX_SAMPLES {
                let trace = profile.trace_ids.get(at).copied().unwrap_or(0);
                self.list.samples.push(SpanSample { profile: piece.profiles.len(), span, trace, value });
            }
        });
        piece.profiles.push(Point { time_nanos, duration_nanos: 0, total: 0, profile_id });
        Ok(())
    }

    fn end_piece(&mut self) -> Result<(), Fault> {
        let Some(piece) = self.piece.take() else { return Ok(()) };
        let is_complete = self.list.samples.len() < MAX_SAMPLES;
        self.samples += self.list.samples.len();
        let (listed, omitted) = self.list.end_piece(&piece.profiles, Some(ROLLED_SPANS));
        if !is_complete || (self.listed + listed.len()) * MIN_FOLD > self.samples {
            return Ok(());
        }
        self.listed += listed.len();
        let others = Observation {
            time_nanos: piece.profiles[0].time_nanos,
            value: omitted.total,
            profile_id: ProfileId::default(),
            span_id: 0,
            trace_id: 0,
        };
        self.write_row(piece.first_profile, others, omitted.count)?;
        listed.into_iter().try_for_each(|span| self.write_row(piece.first_profile, span, 0))
    }

    fn write_row(&mut self, first_profile: u32, span: Observation, omitted_spans: u64) -> Result<(), Fault> {
        let group = self.table.next_row()?;
        group.u32(0, first_profile);
        group.i64(1, span.time_nanos);
        group.fixed(2, &span.profile_id.0);
        group.fixed(3, &span.span_id.to_be_bytes());
        group.fixed(4, &span.trace_id.to_be_bytes());
        group.i64(5, span.value);
        group.u64(6, omitted_spans);
        group.rows(1)
    }

    /// Returns `None` if the file would list no span.
    pub(crate) fn finish(mut self) -> Result<Option<Encoded>, Fault> {
        self.end_piece()?;
        (self.listed > 0).then(|| self.table.finish()).transpose()
    }
}
