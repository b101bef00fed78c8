//! Integrates the readings of a service over buckets of time, for a summary.

use flamestore_model::{Labels, Selector, SeriesPoints, TimeRange};

use super::extent::Extent;
use super::instances::Service;
use super::weights::{TreePlan, Weights, tolerated_error};
use super::{QuantityKind, presence, readings};
use crate::summary::LoadRow;

/// One profile type of a service in the window of a summary.
pub struct WindowLoad {
    /// Sorted by time.
    pub rows: Vec<LoadRow>,
    /// The series of the instances that ran in the window.
    pub series: Vec<Labels>,
    /// The merges that divide the amount among the stacks.
    pub plan: TreePlan,
}

/// `series` has all timed points of one service in the [`read_range`](super::read_range) of the window.
pub fn window_load(kind: QuantityKind, window: TimeRange, bucket_nanos: i64, series: &[&SeriesPoints]) -> WindowLoad {
    let tolerated = tolerated_error(window, window);
    let window = Extent::of(window);
    let service = Service::of(series, &Selector::default());
    let instances = readings::of_service(&service, kind, None);
    let presences = presence::within(window, &instances);
    let mut rows = Rows::new(&presence::covered(&presences), bucket_nanos);
    let mut is_present = vec![false; service.series.len()];
    for (instance, presence) in instances.iter().zip(&presences) {
        for (extent, count) in &presence.running {
            rows.spread(*extent, |row, seconds| {
                row.profiled_seconds += count * seconds;
                row.instance_seconds += count * seconds;
            });
        }
        for gap in &presence.missing {
            rows.spread(*gap, |row, seconds| row.instance_seconds += seconds);
        }
        let mut has_profile = false;
        for reading in &instance.readings {
            let total = reading.total();
            rows.spread(reading.extent, |row, seconds| {
                let amount = total as f64 * reading.factor * seconds;
                row.amount += amount;
                row.measured_amount += amount * reading.measured_share;
            });
            if window.contains(reading.time()) {
                rows.count(reading.time(), total);
                has_profile = true;
            }
        }
        if has_profile || !presence.running.is_empty() {
            let parts = instance.readings.iter().flat_map(|reading| reading.parts);
            parts.for_each(|part| is_present[part.series as usize] = true);
        }
    }
    let mut weights = Weights::new(window);
    weights.add(window, &service.series, instances.iter().flat_map(|instance| &instance.readings));
    let present = service.series.iter().zip(is_present).filter(|(_, is_present)| *is_present);
    WindowLoad {
        rows: rows.0,
        series: present.map(|(labels, _)| (*labels).clone()).collect(),
        plan: weights.plan(Some(tolerated)),
    }
}

/// Sorted by time.
struct Rows(Vec<LoadRow>);

impl Rows {
    /// Divides the covered time at the ends of buckets.
    fn new(covered: &[Extent], bucket_nanos: i64) -> Self {
        let mut rows = Vec::new();
        for Extent { mut from, until } in covered.iter().copied() {
            while from < until {
                let end = until.min(from - from.rem_euclid(bucket_nanos) + bucket_nanos);
                rows.push(LoadRow { from_nanos: from, until_nanos: end, ..LoadRow::default() });
                from = end;
            }
        }
        Rows(rows)
    }

    /// Calls `add` with each row that an extent overlaps, and the seconds of the overlap.
    fn spread(&mut self, extent: Extent, mut add: impl FnMut(&mut LoadRow, f64)) {
        let first = self.0.partition_point(|row| row.until_nanos <= extent.from);
        for row in self.0[first..].iter_mut().take_while(|row| row.from_nanos < extent.until) {
            if let Some(overlap) = extent.cut(Extent { from: row.from_nanos, until: row.until_nanos }) {
                add(row, overlap.seconds());
            }
        }
    }

    /// Counts a profile. Its time can be the end of the covered time; it then gets a row without a length.
    fn count(&mut self, time: i64, total: i64) {
        let at = self.0.partition_point(|row| row.from_nanos < time && row.until_nanos <= time);
        if self.0.get(at).is_none_or(|row| row.from_nanos > time) {
            self.0.insert(at, LoadRow { from_nanos: time, until_nanos: time, ..LoadRow::default() });
        }
        let row = &mut self.0[at];
        row.total = row.total.saturating_add(total);
        row.profiles += 1;
    }
}
