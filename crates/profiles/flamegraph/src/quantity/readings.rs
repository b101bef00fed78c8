//! Turns each profile into a reading: a rate or a level, and the time for which it holds.
//!
//! A reading holds until the next profile of its instance, unless that one is overdue. Whether it is overdue depends
//! only on the profiles nearby, so that the result is the same for every range and after a change of the interval.

use super::QuantityKind;
use super::extent::{Extent, SECOND};
use super::instances::{Part, Service};

/// The interval of a service in which no instance has two profiles or a duration. Most clients have it by default.
const DEFAULT_INTERVAL: i64 = 15 * SECOND;
/// Number of profiles on each side from which the usual interval is taken.
const NEIGHBOURS: usize = 4;
/// A long distance between profiles is normal if `MIN_RECURRENCES` others are within `RECURRENCE_WINDOW` on both sides.
/// Processes that send with equal labels have such distances.
const MIN_RECURRENCES: usize = 4;
const RECURRENCE_WINDOW: i64 = 120 * SECOND;
/// Maximum number of profiles that are searched on each side for that.
const MAX_SEARCHED: usize = 256;

/// One profile of an instance.
#[derive(Debug, Clone, Copy)]
pub(super) struct Reading<'a> {
    pub(super) parts: &'a [Part<'a>],
    /// The time that the profile stands for. Never empty.
    pub(super) measured: Extent,
    /// The same, with the gaps that it fills.
    pub(super) held: Extent,
    /// A stored value times this factor is the rate or the level.
    pub(super) factor: f64,
    /// The number of instances that it counts as. Simultaneous snapshots of one instance share a count of 1.
    pub(super) instances: f64,
}

/// The profiles of an instance that start at the same time.
pub(super) struct Tick<'a> {
    time: i64,
    /// The longest duration. 0 if there is none.
    duration: i64,
    parts: &'a [Part<'a>],
}

/// Returns the readings of each instance, sorted by time. Profiles that are more than `max_interval` apart are never
/// consecutive. The service has all its profiles that start in `read`.
pub(super) fn of_service<'a>(
    service: &'a Service<'a>,
    kind: QuantityKind,
    read: Extent,
    max_interval: i64,
) -> Vec<Vec<Reading<'a>>> {
    let schedule = |parts| Schedule::new(ticks(parts), read, max_interval);
    let schedules: Vec<Schedule<'a>> = service.parts.chunk_by(|a, b| a.instance == b.instance).map(schedule).collect();
    // An instance with a single profile probably has the interval of the others.
    let intervals = schedules.iter().filter_map(|schedule| schedule.usual_distance(0));
    let of_others = median(&mut intervals.collect::<Vec<_>>());
    let readings = |schedule: Schedule<'a>| {
        let mut readings = Vec::with_capacity(schedule.ticks.len());
        for (at, tick) in schedule.ticks.iter().enumerate() {
            let nanos = match kind {
                QuantityKind::Rate if tick.duration > 0 => schedule.length_with_duration(at),
                _ => {
                    let own = (tick.duration > 0).then_some(tick.duration.min(max_interval));
                    schedule.length_without_duration(at, of_others.or(own).unwrap_or(DEFAULT_INTERVAL))
                }
            };
            readings.extend(tick.readings(kind, nanos));
        }
        readings
    };
    schedules.into_iter().map(readings).filter(|readings| !readings.is_empty()).collect()
}

fn ticks<'a>(instance: &'a [Part<'a>]) -> Vec<Tick<'a>> {
    let tick = |parts: &'a [Part<'a>]| {
        let duration = parts.iter().map(|part| part.point.duration_nanos).fold(0, i64::max);
        Tick { time: parts[0].time, duration, parts }
    };
    let mut ticks = Vec::with_capacity(instance.len());
    ticks.extend(instance.chunk_by(|a, b| a.time == b.time).map(tick));
    ticks
}

impl<'a> Tick<'a> {
    /// `nanos` is the time that the longest profile stands for.
    fn readings(&self, kind: QuantityKind, nanos: i64) -> impl Iterator<Item = Reading<'a>> {
        let (from, longest, all) = (self.time, self.duration, self.parts);
        let profiles = move || all.chunk_by(Part::is_same_profile);
        let share = if kind == QuantityKind::Level { 1.0 / profiles().count() as f64 } else { 1.0 };
        let per_second = |nanos: i64| SECOND as f64 / nanos as f64;
        profiles().filter_map(move |parts| {
            let (nanos, factor, instances) = match (kind, parts[0].point.duration_nanos) {
                (QuantityKind::Level, _) => (nanos, share, share),
                (QuantityKind::Rate, ..=0) => (nanos, per_second(nanos), 1.0),
                (QuantityKind::Rate, duration) => {
                    (if duration == longest { nanos } else { duration }, per_second(duration), 1.0)
                }
            };
            let measured = Extent { from, until: from.saturating_add(nanos) };
            (measured.nanos() > 0).then_some(Reading { parts, measured, held: measured, factor, instances })
        })
    }
}

/// The times at which an instance was profiled.
struct Schedule<'a> {
    ticks: Vec<Tick<'a>>,
    shortest_pause: i64,
    read: Extent,
    max_interval: i64,
}

impl<'a> Schedule<'a> {
    fn new(ticks: Vec<Tick<'a>>, read: Extent, max_interval: i64) -> Self {
        let schedule = Schedule { ticks, shortest_pause: 0, read, max_interval };
        let shortest_pause = (0..schedule.ticks.len()).filter_map(|at| schedule.pause(at)).fold(i64::MAX, i64::min);
        Schedule { shortest_pause, ..schedule }
    }

    /// The time from the start of a profile to the start of the next one.
    fn distance(&self, at: usize) -> Option<i64> {
        Some(self.ticks.get(at + 1)?.time.saturating_sub(self.ticks[at].time))
    }

    /// The time from the end of a profile to the start of the next one. It is negative if they overlap.
    fn pause(&self, at: usize) -> Option<i64> {
        Some(self.distance(at)?.saturating_sub(self.ticks[at].duration))
    }

    /// Fills `found` with the values of the profiles around `at` that are at most the maximum interval.
    fn nearby<'f>(&self, at: usize, found: &'f mut Nearby, value: impl Fn(usize) -> Option<i64>) -> &'f mut [i64] {
        let values = (at.saturating_sub(NEIGHBOURS)..=at + NEIGHBOURS).filter_map(value);
        let mut count = 0;
        for value in values.filter(|value| *value <= self.max_interval) {
            found[count] = value;
            count += 1;
        }
        &mut found[..count]
    }

    fn usual_distance(&self, at: usize) -> Option<i64> {
        median(self.nearby(at, &mut Nearby::default(), |at| self.distance(at)))
    }

    /// The time that a profile with a duration stands for. It includes the pause of a profiler that runs only for a
    /// part of each interval.
    fn length_with_duration(&self, at: usize) -> i64 {
        let duration = self.ticks[at].duration;
        let mut found = Nearby::default();
        // Profiles that overlap so much are those of several processes with equal labels.
        let overlaps = |pause: &i64| *pause <= -duration / 2;
        if overlaps(&self.shortest_pause) && self.nearby(at, &mut found, |at| self.pause(at)).iter().any(overlaps) {
            return duration;
        }
        // This is the usual case, and needs no median.
        if let Some(distance) = self.distance(at).filter(|distance| is_on_time(*distance, duration)) {
            return distance;
        }
        let pauses = self.nearby(at, &mut found, |at| self.pause(at));
        let pause = median(pauses).unwrap_or(0).max(0);
        let interval = duration.saturating_add(pause);
        let alike = pauses.iter().filter(|other| other.abs_diff(pause) <= (interval / 10).unsigned_abs()).count();
        // Two profiles alone are no schedule, and pauses between bursts of profiles are idle time.
        let is_regular = (alike >= 2 || self.may_continue(interval))
            && alike * 2 > pauses.len()
            && pauses.iter().all(|other| *other >= pause.saturating_sub(interval / 4));
        let usual = if is_regular { interval } else { duration };
        self.distance(at).filter(|distance| is_on_time(*distance, usual)).unwrap_or(usual)
    }

    /// Whether the profile before the first one, or that after the last one, would not have been read.
    fn may_continue(&self, interval: i64) -> bool {
        let (first, last) = (self.ticks[0].time, self.ticks[self.ticks.len() - 1].time);
        !self.read.contains(first.saturating_sub(interval)) || !self.read.contains(last.saturating_add(interval))
    }

    /// The time that a snapshot, or a profile without a duration, stands for.
    fn length_without_duration(&self, at: usize, default: i64) -> i64 {
        let usual = self.usual_distance(at).unwrap_or(default);
        match self.distance(at) {
            Some(distance) if is_on_time(distance, usual) || self.recurs(at, distance) => distance,
            _ => {
                let long = |other: usize| {
                    self.distance(other)
                        .filter(|distance| !is_on_time(*distance, usual) && self.recurs(other, *distance))
                };
                self.before(at).find_map(long).unwrap_or(usual)
            }
        }
    }

    /// Whether other profiles nearby are followed by about the same distance, or a longer one.
    fn recurs(&self, at: usize, distance: i64) -> bool {
        let after = (at + 1..self.ticks.len()).take(MAX_SEARCHED).take_while(|other| self.is_near(at, *other));
        let others = self.before(at).chain(after).filter_map(|other| self.distance(other));
        others.filter(|other| is_on_time(distance, *other)).take(MIN_RECURRENCES).count() == MIN_RECURRENCES
    }

    /// The profiles shortly before `at`, the nearest first.
    fn before(&self, at: usize) -> impl Iterator<Item = usize> {
        (0..at).rev().take(MAX_SEARCHED).take_while(move |other| self.is_near(at, *other))
    }

    fn is_near(&self, a: usize, b: usize) -> bool {
        self.ticks[a].time.abs_diff(self.ticks[b].time) <= RECURRENCE_WINDOW.unsigned_abs()
    }
}

type Nearby = [i64; 2 * NEIGHBOURS + 1];

/// Whether a profile is late by at most half of the interval.
fn is_on_time(distance: i64, interval: i64) -> bool {
    distance <= interval.saturating_add(interval / 2)
}

/// The lower median.
fn median(values: &mut [i64]) -> Option<i64> {
    values.sort_unstable();
    values.get(values.len().checked_sub(1)? / 2).copied()
}
