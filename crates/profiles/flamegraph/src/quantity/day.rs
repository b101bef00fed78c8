//! Computes the [minutes](crate::minutes) of a day for one group of instances.

use flamestore_model::time::{HOUR_NANOS, MILLISECOND_NANOS, MINUTE_MS, MINUTE_NANOS};
use flamestore_model::{Selector, TimeRange};

use super::QuantityKind;
use super::extent::{NanosRange, Steps};
use super::instance::Instance;
use crate::minutes::{HOURS_OF_DAY, HourSums, Level, MINUTES_OF_HOUR, MinuteProfile};
use crate::summary::LoadRow;

/// The amounts of an hour can differ by this part if they were added in another order.
const MAX_ROUNDING: f64 = 1e-6;

/// Adds up instances.
pub struct DaySum {
    kind: QuantityKind,
    steps: Steps,
    minutes: Vec<HourSums>,
    /// The time and the total of each.
    profiles: Vec<(i64, i64)>,
    changes: Vec<Change>,
}

/// A change of the level of a gauge.
struct Change {
    by: Level,
    /// The readings and runs that begin, less those that end.
    begun: i32,
}

/// The result of a [`DaySum`]. Its methods take the number of a minute in the day.
pub struct DayMinutes {
    start_nanos: i64,
    before: Vec<HourSums>,
    hours: Vec<HourSums>,
    profiles: Vec<(i64, i64)>,
    levels: Vec<Level>,
}

impl Instance<'_> {
    /// The labels of the selector must have one value in all its series.
    pub fn matches(&self, selector: &Selector) -> bool {
        self.series().next().is_some_and(|series| selector.matches(&series.labels))
    }
}

impl DaySum {
    pub fn new(kind: QuantityKind, day: TimeRange) -> Self {
        let steps = Steps::new(NanosRange::of(day), Some(MINUTE_MS));
        let minutes = vec![HourSums::default(); HOURS_OF_DAY * MINUTES_OF_HOUR];
        DaySum { kind, steps, minutes, profiles: Vec::new(), changes: Vec::new() }
    }

    pub fn bytes(&self) -> usize {
        size_of_val(&*self.minutes) + size_of_val(&*self.profiles) + size_of_val(&*self.changes)
    }

    /// Its window must be within the day.
    pub fn add(&mut self, instance: &Instance<'_>) {
        for (extent, instances) in &instance.presence.running {
            self.add_level(*extent, 0.0, *instances);
        }
        for part in &instance.whole {
            let reading = &instance.readings[part.reading as usize];
            if let Some(extent) = reading.extent.cut(instance.window) {
                self.add_level(extent, part.total as f64 * reading.factor, 0.0);
            }
            if instance.contains(reading.time) && reading.time % HOUR_NANOS != 0 {
                // A minute includes its end, like a point of `SelectSeries`.
                let minute = self.steps.index_of(reading.time - 1);
                self.minutes[minute] += HourSums { total: part.total, profiles: 1, ..HourSums::default() };
                self.profiles.push((reading.time, part.total));
            }
        }
    }

    fn add_level(&mut self, extent: NanosRange, value: f64, instances: f64) {
        for (minute, seconds) in self.steps.overlaps(extent) {
            self.minutes[minute].amount += value * seconds;
            self.minutes[minute].profiled_seconds += instances * seconds;
        }
        if self.kind != QuantityKind::Level {
            return;
        }
        let start = Change { by: Level { from_nanos: extent.from, value, instances }, begun: 1 };
        match self.changes.last_mut().filter(|last| last.by.from_nanos == extent.from) {
            Some(last) => last.add(&start),
            None => self.changes.push(start),
        }
        let by = Level { from_nanos: extent.until, value: -value, instances: -instances };
        self.changes.push(Change { by, begun: -1 });
    }

    pub fn finish(self) -> DayMinutes {
        let DaySum { steps, minutes: mut before, mut profiles, changes, .. } = self;
        let mut hours = Vec::new();
        for of_hour in before.chunks_mut(MINUTES_OF_HOUR) {
            let mut sums = HourSums::default();
            for minute in of_hour {
                sums += std::mem::replace(minute, sums);
            }
            hours.push(sums);
        }
        profiles.sort_unstable();
        DayMinutes { start_nanos: steps.range.from, before, hours, profiles, levels: levels(changes) }
    }
}

impl Change {
    fn add(&mut self, other: &Change) {
        self.by.value += other.by.value;
        self.by.instances += other.by.instances;
        self.begun += other.begun;
    }
}

fn levels(mut changes: Vec<Change>) -> Vec<Level> {
    changes.sort_by_key(|change| change.by.from_nanos);
    let mut levels = Vec::<Level>::new();
    let mut sum = Change { by: Level::default(), begun: 0 };
    for simultaneous in changes.chunk_by(|a, b| a.by.from_nanos == b.by.from_nanos) {
        simultaneous.iter().for_each(|change| sum.add(change));
        if sum.begun == 0 {
            // Rounding errors must not outlast the instances.
            sum.by = Level::default();
        }
        if levels.last().is_none_or(|last| (last.value, last.instances) != (sum.by.value, sum.by.instances)) {
            levels.push(Level { from_nanos: simultaneous[0].by.from_nanos, ..sum.by });
        }
    }
    levels
}

fn factor(own: f64, stored: f64) -> Option<f64> {
    let is_close = (own - stored).abs() <= MAX_ROUNDING * stored;
    is_close.then(|| if own > 0.0 { stored / own } else { 1.0 })
}

impl DayMinutes {
    /// The sums of its hour up to the start of a minute.
    pub fn before(&self, minute: usize) -> HourSums {
        self.before[minute]
    }

    pub fn profiles(&self, minute: usize) -> impl ExactSizeIterator<Item = MinuteProfile> {
        let start = self.start_of(minute);
        let count_until = |nanos: i64| self.profiles.partition_point(|(time, _)| *time <= nanos);
        self.profiles[count_until(start)..count_until(start + MINUTE_NANOS)].iter().map(move |(time, total)| {
            MinuteProfile { millis: (time - start + MILLISECOND_NANOS - 1) / MILLISECOND_NANOS, total: *total }
        })
    }

    /// Their times count from the start of the minute.
    pub fn levels(&self, minute: usize) -> impl ExactSizeIterator<Item = Level> {
        let start = self.start_of(minute);
        let first = self.levels.partition_point(|level| level.from_nanos <= start).saturating_sub(1);
        let end = self.levels.partition_point(|level| level.from_nanos < start + MINUTE_NANOS);
        self.levels[first..end]
            .iter()
            .map(move |level| Level { from_nanos: (level.from_nanos - start).max(0), ..*level })
    }

    /// Removes the rounding errors between each hour and a load. Returns `None` if that has other profiles.
    pub fn fitted_to(mut self, load: &[LoadRow]) -> Option<Self> {
        let mut stored = [HourSums::default(); HOURS_OF_DAY];
        for row in load {
            *stored.get_mut(((row.from_nanos - self.start_nanos) / HOUR_NANOS) as usize)? += HourSums::of_load(row);
        }
        for ((own, stored), minutes) in self.hours.iter().zip(stored).zip(self.before.chunks_mut(MINUTES_OF_HOUR)) {
            if (own.total, own.profiles) != (stored.total, stored.profiles) {
                return None;
            }
            let of_amount = factor(own.amount, stored.amount)?;
            let of_seconds = factor(own.profiled_seconds, stored.profiled_seconds)?;
            for before in minutes {
                before.amount *= of_amount;
                before.profiled_seconds *= of_seconds;
            }
        }
        Some(self)
    }

    fn start_of(&self, minute: usize) -> i64 {
        self.start_nanos + minute as i64 * MINUTE_NANOS
    }
}
