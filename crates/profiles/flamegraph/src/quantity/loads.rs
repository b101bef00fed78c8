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
    // Two profiles are no schedule, even if a third one would be outside of the range.
    let always = Extent { from: i64::MIN, until: i64::MAX };
    let mut instances = readings::of_service(&service, kind, always, MAX_INTERVAL);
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

#[cfg(test)]
mod tests {
    use flamestore_model::{Labels, Point, ProfileId};

    use super::*;

    const HOUR: i64 = 3600 * SECOND;

    /// Returns the amount of the fourth hour, for profiles of 6 s with the value 6 in some hours.
    fn amount(hours: &[i64]) -> f64 {
        let point = |hour: &i64| {
            let profile_id = ProfileId::v7(*hour as u64, 0);
            Point { time_nanos: hour * HOUR, duration_nanos: 6 * SECOND, total: 6, profile_id }
        };
        let series = SeriesPoints {
            labels: Labels::from_pairs([("a", "b")]),
            points: hours.iter().map(point).collect(),
            notes: vec![],
        };
        let window = TimeRange { from_nanos: 3 * HOUR, to_nanos: 4 * HOUR - 1 };
        loads(QuantityKind::Rate, window, HOUR, &[&series]).iter().map(|load| load.amount).sum::<f64>().round()
    }

    #[test]
    fn an_hourly_profile_holds_for_an_hour_but_two_profiles_are_no_schedule() {
        assert_eq!([amount(&[0, 1, 2, 3]), amount(&[3, 4]), amount(&[2, 3])], [3600.0, 6.0, 6.0]);
    }
}
