//! Reads the largest spans of whole hours from rollup_spans.parquet.

use std::ops::Range;

use flamestore_flamegraph::heatmap::{Observation, ObservedSeries, OmittedSpans};
use flamestore_model::{Fault, Filter, Labels, ProfileId};
use flamestore_tasks::try_blocking;
use foldhash::HashSet;

use crate::layout::{ROLLED_SPANS, Table};
use crate::read::columns::Checked;
use crate::read::pieces::{Matching, Piece, joined};
use crate::read::{Block, hidden};
use crate::refusal::corrupt;

const PATHS: [&str; 6] = ["time", "profile_id", "span_id", "trace_id", "value", "omitted_spans"];

#[derive(Default)]
pub(super) struct RolledSpans {
    pub(super) series: Vec<ObservedSeries>,
    /// The first profile of each piece that they stand for.
    pub(super) pieces: HashSet<u64>,
}

impl Block {
    pub(super) fn uses_span_roll_up(&self, filter: &Filter<'_>, largest: usize) -> bool {
        largest <= ROLLED_SPANS
            && !filter.looks_at_samples()
            && !filter.looks_at_ids()
            && !self.raw_only
            && self.meta.file(Table::RollUpSpans).is_ok()
    }

    pub(super) fn may_be_rolled(&self, of: &Matching, piece: &Piece, filter: &Filter<'_>) -> bool {
        piece.is_hour && filter.takes_all(piece.range) && hidden::times(&self.hidden, &of.rows, piece.row).is_empty()
    }

    /// Reads the pieces that match completely and are in the roll-up.
    pub(super) async fn rolled_spans(&self, datasets: &[Matching], filter: &Filter<'_>) -> Result<RolledSpans, Fault> {
        let mut whole = Vec::new();
        for of in datasets {
            for piece in of.pieces.iter().filter(|piece| self.may_be_rolled(of, piece, filter)) {
                whole.push((piece.profiles.start, of.rows.labels(piece.row).to_labels()));
            }
        }
        if whole.is_empty() {
            return Ok(RolledSpans::default());
        }
        let first_profiles = self.first_profiles_of_spans().await?;
        let mut pieces = HashSet::default();
        let mut wanted = Vec::new();
        for (first_profile, labels) in whole {
            let rows_before = |profile: u64| first_profiles.partition_point(|it| u64::from(*it) < profile) as u64;
            let rows = rows_before(first_profile)..rows_before(first_profile + 1);
            if !rows.is_empty() {
                pieces.insert(first_profile);
                wanted.push((rows, labels));
            }
        }
        let rows = joined(wanted.iter().map(|(rows, _)| rows.clone()));
        let columns = self.columns(Table::RollUpSpans, &PATHS, &rows).await?;
        let series = try_blocking(move || decode(&columns.check()?, &rows, wanted)).await?;
        Ok(RolledSpans { series, pieces })
    }

    async fn first_profiles_of_spans(&self) -> Result<Vec<u32>, Fault> {
        let all = 0..self.open_file(Table::RollUpSpans).await?.footer.rows();
        let columns = self.columns(Table::RollUpSpans, &["first_profile"], std::slice::from_ref(&all)).await?;
        try_blocking(move || {
            let values = columns.check()?.u32s("first_profile", std::slice::from_ref(&all))?;
            Ok(values.into_iter().map(i32::cast_unsigned).collect())
        })
        .await
    }
}

/// `pieces` has the rows and the labels of each piece. `rows` has all their rows.
fn decode(
    columns: &Checked,
    rows: &[Range<u64>],
    pieces: Vec<(Range<u64>, Labels)>,
) -> Result<Vec<ObservedSeries>, Fault> {
    let times = columns.i64s("time", rows)?;
    let profile_ids = fixed(columns, "profile_id", rows)?;
    let span_ids = fixed(columns, "span_id", rows)?;
    let trace_ids = fixed(columns, "trace_id", rows)?;
    let values = columns.i64s("value", rows)?;
    let omitted_spans = columns.i64s("omitted_spans", rows)?;
    let observation = |at: usize| Observation {
        time_nanos: times[at],
        value: values[at],
        profile_id: ProfileId(profile_ids[at]),
        span_id: u64::from_be_bytes(span_ids[at]),
        trace_id: u128::from_be_bytes(trace_ids[at]),
    };
    let mut found = Vec::new();
    let mut first = 0;
    for (rows, labels) in pieces {
        let end = first + (rows.end - rows.start) as usize;
        let omitted = OmittedSpans { count: omitted_spans[first].cast_unsigned(), total: values[first] };
        if end > first + 1 {
            found.push(ObservedSeries { labels, observed: (first + 1..end).map(observation).collect(), omitted });
        }
        first = end;
    }
    Ok(found)
}

fn fixed<const N: usize>(columns: &Checked, path: &str, rows: &[Range<u64>]) -> Result<Vec<[u8; N]>, Fault> {
    let values: Result<_, _> = columns.fixed(path, rows)?.iter().map(|value| value.data().try_into()).collect();
    values.map_err(|_| corrupt(columns.name(), format_args!("{path} has a wrong length")))
}
