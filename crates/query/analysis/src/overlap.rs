//! Finds spans in profiles that overlap a range, but whose time is outside of it.
//!
//! A query selects a profile by its time. But the view of a trace asks only for the seconds around a span, which can be deep
//! within a long profile.

use flamestore_contract::Query;
use flamestore_flamegraph::quantity::reach_range;
use flamestore_model::senders::{Timing, USUAL_DURATION_MS};
use flamestore_model::{Fault, Point, Select, SeriesPoints, TimeRange, TreeQuery};
use flamestore_plan::Session;

/// Reads a selection. If profiles beside its range reach into it and have its spans, reads it again with them.
pub(crate) async fn with_overlapping<T, F>(
    session: &Session,
    select: Select,
    read: impl Fn(Select) -> F,
) -> Result<T, Fault>
where
    F: Future<Output = Result<T, Fault>>,
{
    let (found, range) = futures::try_join!(read(select.clone()), Box::pin(overlapping_range(session, &select)))?;
    if range == select.range {
        return Ok(found);
    }
    drop(found);
    read(Select { range, ..select }).await
}

/// Returns the range of a selection, extended to the times of the profiles that reach into it and have its spans.
pub(crate) async fn overlapping_range(session: &Session, select: &Select) -> Result<TimeRange, Fault> {
    let asked = select.range;
    if asked.is_empty() || !(select.filters_samples() || select.selector.names_ids()) {
        return Ok(asked);
    }
    let reach = reach_range(asked);
    let kept_from_nanos = session.limits.profiles_from_ms().max(session.limits.oldest_ms(0)).saturating_mul(1_000_000);
    let before = TimeRange { from_nanos: reach.from_nanos.max(kept_from_nanos), to_nanos: asked.from_nanos - 1 };
    let after = TimeRange { from_nanos: asked.to_nanos.saturating_add(1), ..reach };
    let (before, after) =
        futures::try_join!(overlapping_in(session, select, before), overlapping_in(session, select, after))?;
    Ok(before.span(after))
}

/// Returns the range of the selection, extended to the overlapping profiles in `margin`.
async fn overlapping_in(session: &Session, select: &Select, margin: TimeRange) -> Result<TimeRange, Fault> {
    let instant = |nanos: i64| TimeRange { from_nanos: nanos, to_nanos: nanos };
    // Filters make this read cheap. One with durations needs the rows of all profiles.
    let with_spans = read_points(session, TreeQuery::whole(Select { range: margin, ..select.clone() })).await?;
    let times = with_spans.iter().flat_map(|series| &series.points).map(|point| instant(point.time_nanos));
    let Some(range) = times.reduce(TimeRange::span) else { return Ok(select.range) };
    let timed =
        read_points(session, TreeQuery { timed: true, ..TreeQuery::whole(Select { range, ..select.clone() }) }).await?;
    let mut extended = select.range;
    for SeriesPoints { labels, points, .. } in &timed {
        let timing = Timing::of(labels);
        for point in points.iter().filter(|point| point.total != 0 && extent(point, timing).overlaps(select.range)) {
            extended = extended.span(instant(point.time_nanos));
        }
    }
    Ok(extended)
}

async fn read_points(session: &Session, query: TreeQuery) -> Result<Vec<SeriesPoints>, Fault> {
    Ok(session.read(Query::Points(query)).await?.points()?.value)
}

/// Returns the time that a profile may have measured.
fn extent(point: &Point, timing: Timing) -> TimeRange {
    let has_duration = point.duration_nanos > 0;
    let length = if has_duration { point.duration_nanos } else { USUAL_DURATION_MS * 1_000_000 };
    let from_nanos = point.time_nanos.saturating_sub(if timing.time_is_end(has_duration) { length } else { 0 });
    TimeRange { from_nanos, to_nanos: from_nanos.saturating_add(length - 1) }
}
