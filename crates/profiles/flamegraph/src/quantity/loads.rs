//! Integrates the readings of a service over buckets of time, for a summary.

use std::collections::{BTreeMap, BTreeSet};
use std::slice;

use flamestore_model::{Labels, Selector, SeriesPoints, TimeRange};

use super::extent::Extent;
use super::instances::Service;
use super::presence::Presence;
use super::readings::{Instance, Reading};
use super::weights::{TOLERATED_IN_HOURS, TreePlan, Weights};
use super::{QuantityKind, presence, readings};
use crate::group::LabelList;
use crate::summary::LoadRow;

/// One profile type of a service or of an instance in the window of a summary.
#[derive(Default)]
pub struct WindowLoad {
    /// Sorted by time.
    pub rows: Vec<LoadRow>,
    /// The times of the first and the last profile in the window.
    pub times: Option<TimeRange>,
    pub has_annotations: bool,
}

pub struct InstanceLoad {
    pub series: Vec<Labels>,
    /// Its missing data has [rows of its own](LoadRow::is_gap).
    pub load: WindowLoad,
}

/// Computes the loads of a service from consecutive parts of a window.
pub struct LoadSum {
    kind: QuantityKind,
    bucket_nanos: i64,
    weights: Weights,
    pub whole: WindowLoad,
    /// Those that ran in the window, once for each part.
    pub instances: Vec<InstanceLoad>,
}

impl LoadSum {
    pub fn new(kind: QuantityKind, window: TimeRange, bucket_nanos: i64) -> Self {
        let weights = Weights::new(Extent::of(window));
        LoadSum { kind, bucket_nanos, weights, whole: WindowLoad::default(), instances: Vec::new() }
    }

    /// `series` has all timed points of one service in the [`read_range`](super::read_range) of the part.
    pub fn add(&mut self, part: TimeRange, series: &[&SeriesPoints]) {
        let part = Extent::of(part);
        let service = Service::of(series, &Selector::default());
        let instances = readings::of_service(&service, self.kind, None);
        let presences = presence::within(part, &instances);
        let has_note = |one: &&&SeriesPoints| one.notes.iter().any(|note| part.contains(note.time_nanos));
        let annotated: BTreeSet<&Labels> = series.iter().filter(has_note).map(|one| &one.labels).collect();

        let mut rows = Rows::new(&presence::covered(&presences), self.bucket_nanos);
        for (instance, presence) in instances.iter().zip(&presences) {
            rows.add_instance(instance, presence, part);
            presence.missing.iter().for_each(|gap| rows.spread(*gap, |row, seconds| row.instance_seconds += seconds));
            let load = self.load_of(instance, presence, part);
            if load.times.is_none() && presence.running.is_empty() {
                continue;
            }
            let parts = instance.readings.iter().flat_map(|reading| reading.parts);
            let numbers: BTreeSet<u32> = parts.map(|part| part.series).collect();
            let series: Vec<Labels> = numbers.into_iter().map(|at| service.series[at as usize].clone()).collect();
            let has_annotations = series.iter().any(|labels| annotated.contains(labels));
            self.whole.times = self.whole.times.into_iter().chain(load.times).reduce(TimeRange::span);
            self.instances.push(InstanceLoad { series, load: WindowLoad { has_annotations, ..load } });
        }
        self.weights.add(part, &service.series, instances.iter().flat_map(|instance| &instance.readings));

        for row in rows.rows {
            row.append_to(&mut self.whole.rows, row.from_nanos == part.from && part.from % self.bucket_nanos != 0);
        }
        self.whole.has_annotations |= !annotated.is_empty();
    }

    fn load_of(&self, instance: &Instance<'_>, presence: &Presence, part: Extent) -> WindowLoad {
        let mut own = Rows::new(&presence::covered(slice::from_ref(presence)), self.bucket_nanos);
        own.add_instance(instance, presence, part);
        let gaps = presence.missing.iter().map(|gap| LoadRow {
            from_nanos: gap.from,
            until_nanos: gap.until,
            instance_seconds: gap.seconds(),
            ..LoadRow::default()
        });
        own.rows.extend(gaps);
        LoadRow::unite(&mut own.rows);
        let times = instance.readings.iter().map(Reading::time).filter(|time| part.contains(*time));
        let times = times.map(|time| TimeRange { from_nanos: time, to_nanos: time }).reduce(TimeRange::span);
        WindowLoad { rows: own.rows, times, has_annotations: false }
    }

    /// Returns the merges that divide the amount among the stacks.
    pub fn plan(&self) -> TreePlan {
        self.plans_by(&[]).into_values().next().unwrap_or_default()
    }

    /// The same for each combination of the values of some labels.
    pub fn plans_by(&self, labels: &[String]) -> BTreeMap<LabelList, TreePlan> {
        self.weights.plans_by(labels, TOLERATED_IN_HOURS)
    }
}

struct Rows {
    /// Sorted by time.
    rows: Vec<LoadRow>,
    bucket_nanos: i64,
}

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
        Rows { rows, bucket_nanos }
    }

    fn add_instance(&mut self, instance: &Instance<'_>, presence: &Presence, window: Extent) {
        for (extent, count) in &presence.running {
            self.spread(*extent, |row, seconds| {
                row.profiled_seconds += count * seconds;
                row.instance_seconds += count * seconds;
            });
        }
        instance.readings.iter().for_each(|reading| self.add_reading(reading, window));
    }

    fn add_reading(&mut self, reading: &Reading<'_>, window: Extent) {
        let total = reading.total();
        self.spread(reading.extent, |row, seconds| {
            let amount = total as f64 * reading.factor * seconds;
            row.amount += amount;
            row.measured_amount += amount * reading.measured_share;
        });
        if window.contains(reading.time()) {
            self.count(reading.time(), total);
        }
    }

    /// Calls `add` with each row that an extent overlaps, and the seconds of the overlap.
    fn spread(&mut self, extent: Extent, mut add: impl FnMut(&mut LoadRow, f64)) {
        let first = self.rows.partition_point(|row| row.until_nanos <= extent.from);
        for row in self.rows[first..].iter_mut().take_while(|row| row.from_nanos < extent.until) {
            if let Some(overlap) = extent.cut(Extent { from: row.from_nanos, until: row.until_nanos }) {
                add(row, overlap.seconds());
            }
        }
    }

    /// Counts a profile. It gets a row without a length if its time is the end of the covered time, or the start of a bucket:
    /// a point of `SelectSeries` includes the end of its step.
    fn count(&mut self, time: i64, total: i64) {
        let at = self.rows.partition_point(|row| row.from_nanos < time && row.until_nanos <= time);
        let is_on_border = time % self.bucket_nanos == 0;
        if self.rows.get(at).is_none_or(|row| row.from_nanos > time || (is_on_border && row.until_nanos > time)) {
            self.rows.insert(at, LoadRow { from_nanos: time, until_nanos: time, ..LoadRow::default() });
        }
        let row = &mut self.rows[at];
        row.total = row.total.saturating_add(total);
        row.profiles += 1;
    }
}
