//! Integrates the readings of a service over buckets of time, for a summary.

use std::collections::BTreeMap;

use flamestore_model::marks::Marks;
use flamestore_model::{Labels, TimeRange};

use super::extent::{NanosRange, cover, unite};
use super::instance::Instance;
use super::weights::{TOLERATED_IN_HOURS, TreePlan, Weights};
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
    pub marks: Marks,
}

pub struct InstanceLoad {
    pub series: Vec<Labels>,
    /// Its missing data has [rows of its own](LoadRow::is_gap).
    pub load: WindowLoad,
}

/// Computes the loads of a service from its instances.
pub struct LoadSum {
    bucket_nanos: i64,
    weights: Weights,
    /// The time in which any instance ran.
    covered: Vec<NanosRange>,
    /// Those that ran in the window, each with its gaps.
    instances: Vec<(InstanceLoad, Vec<NanosRange>)>,
    /// The gaps of those that did not.
    other_gaps: Vec<NanosRange>,
}

impl LoadSum {
    pub fn new(window: TimeRange, bucket_nanos: i64) -> Self {
        let weights = Weights::new(NanosRange::of(window));
        LoadSum { bucket_nanos, weights, covered: Vec::new(), instances: Vec::new(), other_gaps: Vec::new() }
    }

    pub fn add(&mut self, instance: &Instance<'_>) {
        // No label that divides a service into groups divides an instance.
        self.weights.add(instance, Some(&[]));
        if !instance.is_present() {
            self.other_gaps.extend(&instance.presence.missing);
            return;
        }
        instance.presence.covered.iter().for_each(|extent| cover(&mut self.covered, *extent));
        let mut rows = Rows::new(&instance.presence.covered, self.bucket_nanos);
        rows.add_instance(instance);
        let times = instance.readings.iter().map(|reading| reading.time).filter(|time| instance.contains(*time));
        let times = times.map(|time| TimeRange { from_nanos: time, to_nanos: time }).reduce(TimeRange::span);
        let counted = instance.readings.iter().filter(|reading| reading.extent.cut(instance.window).is_some());
        let marks = counted.fold(Marks::default(), |marks, reading| marks | reading.marks);
        let load = WindowLoad { rows: rows.rows, times, has_annotations: instance.notes().next().is_some(), marks };
        let series = instance.series().map(|series| series.labels.clone()).collect();
        self.instances.push((InstanceLoad { series, load }, instance.presence.missing.clone()));
    }

    /// Returns the load of the service, and those of its instances. An instance can have several consecutive ones.
    pub fn take_loads(&mut self) -> (WindowLoad, Vec<InstanceLoad>) {
        unite(&mut self.covered);
        let mut rows = Rows::new(&self.covered, self.bucket_nanos);
        for gap in self.instances.iter().flat_map(|(_, gaps)| gaps).chain(&self.other_gaps) {
            rows.spread(*gap, |row, seconds| row.instance_seconds += seconds);
        }
        let mut whole = WindowLoad::default();
        let mut instances = Vec::new();
        for (mut instance, gaps) in self.instances.drain(..) {
            let load = &mut instance.load;
            load.rows.iter().for_each(|row| rows.add_row(row));
            whole.times = whole.times.into_iter().chain(load.times).reduce(TimeRange::span);
            whole.has_annotations |= load.has_annotations;
            whole.marks |= load.marks;
            load.rows.extend(gaps.iter().flat_map(|gap| gap.within(&self.covered)).map(|gap| LoadRow {
                from_nanos: gap.from,
                until_nanos: gap.until,
                instance_seconds: gap.seconds(),
                ..LoadRow::default()
            }));
            LoadRow::unite(&mut load.rows);
            instances.push(instance);
        }
        (WindowLoad { rows: rows.rows, ..whole }, instances)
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
    fn new(covered: &[NanosRange], bucket_nanos: i64) -> Self {
        let mut rows = Vec::new();
        for NanosRange { mut from, until } in covered.iter().copied() {
            while from < until {
                let end = until.min(from - from.rem_euclid(bucket_nanos) + bucket_nanos);
                rows.push(LoadRow { from_nanos: from, until_nanos: end, ..LoadRow::default() });
                from = end;
            }
        }
        Rows { rows, bucket_nanos }
    }

    fn add_instance(&mut self, instance: &Instance<'_>) {
        for (extent, count) in &instance.presence.running {
            self.spread(*extent, |row, seconds| {
                row.profiled_seconds += count * seconds;
                row.instance_seconds += count * seconds;
            });
        }
        for part in &instance.whole {
            let reading = &instance.readings[part.reading as usize];
            self.spread(reading.extent, |row, seconds| {
                let amount = part.total as f64 * reading.factor * seconds;
                row.amount += amount;
                row.measured_amount += amount * reading.measured_share;
            });
            if instance.contains(reading.time) {
                self.counting(reading.time).add(&LoadRow { total: part.total, profiles: 1, ..LoadRow::default() });
            }
        }
    }

    /// Adds a row of an instance, which lies within one row of its service.
    fn add_row(&mut self, own: &LoadRow) {
        if own.from_nanos == own.until_nanos {
            self.counting(own.from_nanos).add(own);
        } else {
            self.spread(NanosRange { from: own.from_nanos, until: own.until_nanos }, |row, _| row.add(own));
        }
    }

    /// Calls `add` with each row that an extent overlaps, and the seconds of the overlap.
    fn spread(&mut self, extent: NanosRange, mut add: impl FnMut(&mut LoadRow, f64)) {
        let first = self.rows.partition_point(|row| row.until_nanos <= extent.from);
        for row in self.rows[first..].iter_mut().take_while(|row| row.from_nanos < extent.until) {
            if let Some(overlap) = extent.cut(NanosRange { from: row.from_nanos, until: row.until_nanos }) {
                add(row, overlap.seconds());
            }
        }
    }

    /// Returns the row that counts the profiles of a time. It has no length if that time is the end of the covered time, or the
    /// start of a bucket: a point of `SelectSeries` includes the end of its step.
    fn counting(&mut self, time: i64) -> &mut LoadRow {
        let at = self.rows.partition_point(|row| row.from_nanos < time && row.until_nanos <= time);
        let is_on_border = time % self.bucket_nanos == 0;
        if self.rows.get(at).is_none_or(|row| row.from_nanos > time || (is_on_border && row.until_nanos > time)) {
            self.rows.insert(at, LoadRow { from_nanos: time, until_nanos: time, ..LoadRow::default() });
        }
        &mut self.rows[at]
    }
}
