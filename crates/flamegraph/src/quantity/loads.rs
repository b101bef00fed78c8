//! Integrates the readings of a service over buckets of time, for a summary.

use flamestore_model::{SeriesPoints, TimeRange};

use super::extent::{Extent, SECOND};
use super::instances::Service;
use super::sum::read_range;
use super::{QuantityKind, gaps, readings};
use crate::summary::LoadRow;

/// The longest interval between profiles that a summary recognises: an hour, with some delay.
const MAX_INTERVAL: i64 = 3_720 * SECOND;

/// The range of the profiles that [`loads`] needs. Long intervals are recognised from earlier profiles alone, so that a
/// window can be summed soon after its end.
pub fn summary_range(window: TimeRange) -> TimeRange {
    let end = TimeRange { from_nanos: window.to_nanos, ..window };
    TimeRange { from_nanos: window.from_nanos.saturating_sub(3 * MAX_INTERVAL), to_nanos: read_range(end).to_nanos }
}

/// Returns the loads in a window, sorted. `series` has all timed points of one service in [`summary_range`].
pub fn loads(kind: QuantityKind, window: TimeRange, bucket_nanos: i64, series: &[&SeriesPoints]) -> Vec<LoadRow> {
    let service = Service::of(series);
    let mut instances = readings::of_service(&service, kind, Extent::of(summary_range(window)), MAX_INTERVAL);
    let mut pieces = Vec::new();
    for Extent { mut from, until } in Extent::of(window).within(&gaps::fill(&mut instances)) {
        while from < until {
            let end = until.min(from - from.rem_euclid(bucket_nanos) + bucket_nanos);
            pieces.push(Extent { from, until: end });
            from = end;
        }
    }
    let empty = |piece: &Extent| LoadRow { from_nanos: piece.from, until_nanos: piece.until, ..LoadRow::default() };
    let mut loads: Vec<LoadRow> = pieces.iter().map(empty).collect();
    for reading in instances.iter().flatten() {
        let total = reading.parts.iter().map(|part| part.point.total).fold(0, i64::saturating_add);
        let first = pieces.partition_point(|piece| piece.until <= reading.held.from);
        for (piece, load) in pieces[first..].iter().zip(&mut loads[first..]) {
            let Some(held) = piece.cut(reading.held) else { break };
            load.amount += total as f64 * reading.factor * held.seconds();
            load.instance_seconds += reading.instances * held.seconds();
            load.profiled_seconds += reading.instances * piece.cut(reading.measured).map_or(0.0, Extent::seconds);
            if piece.contains(reading.measured.from) {
                (load.total, load.profiles) = (load.total.saturating_add(total), load.profiles + 1);
            }
        }
    }
    loads
}
