//! Turns each profile into a reading: a rate or a level, and the time for which it holds.
//!
//! A profile stands for its duration, and its amount is its value. There is one exception, which is marked as an estimate:
//! the sender is known to pause, or sampling has dropped other profiles.

use flamestore_model::labels::names;
use flamestore_model::senders::Timing;
use flamestore_model::{Point, SeriesPoints};

use super::QuantityKind;
use super::extent::{Extent, SECOND};
use super::instances::{Part, Service};
use super::presence::MAX_GAP;
use super::schedule::{MAX_INTERVAL, NEIGHBOURHOOD, Schedule};

/// The length of a profile that has neither a duration nor neighbours. Most clients have it by default.
const DEFAULT_INTERVAL: i64 = 15 * SECOND;
/// A profile stands for at most an hour, with some delay, because a query looks only that far before its range.
pub(super) const LONGEST_PROFILE: i64 = 3_720 * SECOND;
/// An interval that exceeds the duration of a scrape by one part in this many has only jitter, and no pause.
const JITTER_FRACTION: i64 = 1000;
/// A longer duration is a mistake of the sender, such as a missing start time, and counts as none.
const MAX_DURATION: i64 = 86_400 * SECOND;

/// Returns whether the readings of a series depend on the times of all profiles of its instance, selected or not.
pub fn needs_schedule(series: &SeriesPoints) -> bool {
    let timing = Timing::of(&series.labels);
    timing.interval_nanos.is_none() && (timing.pauses || series.points.iter().any(|point| duration(point).is_none()))
}

fn duration(point: &Point) -> Option<i64> {
    Some(point.duration_nanos).filter(|nanos| (1..=MAX_DURATION).contains(nanos))
}

/// One profile of an instance.
#[derive(Debug, Clone, Copy)]
pub(super) struct Reading<'a> {
    pub(super) parts: &'a [Part<'a>],
    /// The time that the profile stands for. Never empty.
    pub(super) extent: Extent,
    /// A stored value times this factor is the rate or the level.
    pub(super) factor: f64,
    /// The part of its amount that is no estimate.
    pub(super) measured_share: f64,
    /// The number of instances that it counts as. The threads of a process share a count of 1.
    pub(super) instances: f32,
    /// Sampling has dropped other profiles of the instance.
    pub(super) is_sampled: bool,
}

impl Reading<'_> {
    /// The stored time of the profile.
    pub(super) fn time(&self) -> i64 {
        self.parts[0].time
    }

    pub(super) fn total(&self) -> i64 {
        self.parts.iter().map(|part| part.point.total).fold(0, i64::saturating_add)
    }
}

/// A process, or several with equal labels.
pub(super) struct Instance<'a> {
    pub(super) kind: QuantityKind,
    pub(super) timing: Timing,
    /// Sorted by their start.
    pub(super) readings: Vec<Reading<'a>>,
}

/// `present` is the end of the range if that is now.
pub(super) fn of_service<'a>(service: &'a Service<'a>, kind: QuantityKind, present: Option<i64>) -> Vec<Instance<'a>> {
    let instances = service.parts.chunk_by(|a, b| a.instance == b.instance);
    instances.map(|parts| Profiles::new(service, parts, kind).into_instance(present)).collect()
}

/// Returns the end of the time in which the process of a reading ran: the start of the reading that continues it, or else
/// its own end. Clocks and uploads have some jitter, so a reading continues another one if it starts within half a length
/// of its end.
pub(super) fn continued_until(readings: &[Reading<'_>], at: usize) -> i64 {
    let Extent { until, .. } = readings[at].extent;
    let later = &readings[at + 1..];
    // Usually the next reading is the first that starts after the end.
    let first_after = match later {
        [next, ..] if next.extent.from >= until => 0,
        _ => later.partition_point(|other| other.extent.from < until),
    };
    let candidates = later.iter().skip(first_after.saturating_sub(1)).take(2).map(|other| other.extent.from);
    let tolerance = (readings[at].extent.nanos() / 2).min(MAX_INTERVAL / 2).unsigned_abs();
    candidates.filter(|from| from.abs_diff(until) < tolerance).min_by_key(|from| from.abs_diff(until)).unwrap_or(until)
}

/// The profiles of one instance.
struct Profiles<'a> {
    service: &'a Service<'a>,
    parts: &'a [Part<'a>],
    kind: QuantityKind,
    timing: Timing,
    schedule: Schedule,
    /// The times of the profiles that sampling has stripped of their stacks, sorted.
    stripped: Vec<i64>,
}

impl<'a> Profiles<'a> {
    fn new(service: &'a Service<'a>, parts: &'a [Part<'a>], kind: QuantityKind) -> Self {
        let Part { instance, series, .. } = parts[0];
        let first_unselected = service.unselected.partition_point(|(other, _)| *other < instance);
        let unselected = service.unselected[first_unselected..].iter().take_while(|(other, _)| *other == instance);
        let schedule = Schedule::new(parts.iter().map(|part| part.time).chain(unselected.map(|(_, time)| *time)));
        let is_stripped = |part: &&Part<'_>| service.series[part.series as usize].get(names::SAMPLED).is_some();
        let may_be_stripped = if service.kept_shares.is_empty() { &[] } else { parts };
        let stripped = may_be_stripped.iter().filter(is_stripped).map(|part| part.time).collect();
        Profiles { service, parts, kind, timing: Timing::of(service.series[series as usize]), schedule, stripped }
    }

    fn into_instance(self, present: Option<i64>) -> Instance<'a> {
        let mut readings = Vec::with_capacity(self.parts.len());
        for simultaneous in self.parts.chunk_by(|a, b| a.time == b.time) {
            let instances = share_of_instance(simultaneous);
            let profiles = simultaneous.chunk_by(Part::is_same_profile);
            readings.extend(profiles.filter_map(|parts| self.reading(parts, instances)));
        }
        // A file that was just uploaded can have the time of its upload as its start.
        for reading in readings.iter_mut().filter(|_| self.kind == QuantityKind::Rate) {
            let Some(present) = present.filter(|present| reading.extent.contains(*present)) else { continue };
            let is_over = match duration(reading.parts[0].point) {
                Some(nanos) => nanos >= reading.extent.nanos(),
                None => self.schedule.usual_interval(reading.time()).is_none(),
            };
            if is_over {
                reading.extent = Extent { from: present - reading.extent.nanos(), until: present };
            }
        }
        readings.sort_by_key(|reading| reading.extent.from);
        if self.kind == QuantityKind::Level {
            for at in 0..readings.len() {
                readings[at].extent.until = continued_until(&readings, at);
            }
        }
        Instance { kind: self.kind, timing: self.timing, readings }
    }

    fn reading(&self, parts: &'a [Part<'a>], instances: f32) -> Option<Reading<'a>> {
        let Part { time, point, .. } = parts[0];
        let duration = duration(point);
        let kept_share = self.kept_share(&parts[0]);
        let length = self.length(time, duration, kept_share < 1.0);
        let (from, length, factor, measured_share) = match self.kind {
            QuantityKind::Rate => {
                let measured = duration.unwrap_or(length);
                let is_end = self.timing.time_is_end(duration.is_some());
                let from = if is_end { time.saturating_sub(measured.min(MAX_INTERVAL)) } else { time };
                let factor = SECOND as f64 / measured as f64 / kept_share;
                (from, length, factor, kept_share * measured as f64 / length as f64)
            }
            QuantityKind::Level if kept_share < 1.0 => {
                let held = self.until_next(time).unwrap_or(length).max(length);
                (time, held, 1.0, length as f64 / held as f64)
            }
            QuantityKind::Level => (time, length, 1.0, 1.0),
        };
        let extent = Extent { from, until: from.saturating_add(length.min(LONGEST_PROFILE)) };
        // A longer profile keeps its amount and its cost for each instance.
        let compression = if self.kind == QuantityKind::Rate { length as f64 / extent.nanos() as f64 } else { 1.0 };
        (extent.nanos() > 0).then_some(Reading {
            parts,
            extent,
            factor: factor * compression,
            measured_share,
            instances: instances * compression as f32,
            is_sampled: kept_share < 1.0,
        })
    }

    /// The length of time that a profile stands for.
    fn length(&self, time: i64, duration: Option<i64>, is_sampled: bool) -> i64 {
        let declared = self.timing.interval_nanos.map(|nanos| nanos.min(LONGEST_PROFILE));
        // Sampling leaves no plan, but the distances are multiples of the interval.
        let planned = |of_all: fn(&Schedule, i64) -> Option<i64>| match is_sampled {
            true => self.schedule.shortest_interval(time),
            false => of_all(&self.schedule, time),
        };
        let Some(duration) = duration else {
            let until_next = || self.until_next(time).filter(|_| self.kind == QuantityKind::Level);
            let rare = || until_next().filter(|nanos| *nanos > MAX_INTERVAL);
            return declared.or_else(|| planned(Schedule::usual_interval)).or_else(rare).unwrap_or(DEFAULT_INTERVAL);
        };
        let has_pause = |interval: &i64| interval - duration > duration / JITTER_FRACTION;
        let scraped = || self.timing.pauses.then(|| planned(Schedule::fixed_interval)).flatten().filter(has_pause);
        declared.or_else(scraped).unwrap_or(duration).max(duration)
    }

    fn until_next(&self, time: i64) -> Option<i64> {
        Some(self.schedule.after(time)?.saturating_sub(time)).filter(|nanos| *nanos <= MAX_GAP)
    }

    /// The share of the profiles that sampling has kept. It is 1 if the selection has the others too, without their stacks.
    fn kept_share(&self, part: &Part<'_>) -> f64 {
        if self.service.kept_shares.is_empty() {
            return 1.0;
        }
        let first_near = self.stripped.partition_point(|time| *time < part.time.saturating_sub(NEIGHBOURHOOD));
        let has_others =
            self.stripped.get(first_near).is_some_and(|time| time.abs_diff(part.time) <= NEIGHBOURHOOD as u64);
        self.service.kept_shares.get(&(part.series, part.time)).filter(|_| !has_others).copied().unwrap_or(1.0)
    }
}

/// Profiles of one instance at one time are processes with equal labels if they are in one series, and otherwise threads.
/// Returns the number of instances that each counts as.
fn share_of_instance(simultaneous: &[Part<'_>]) -> f32 {
    let profiles = simultaneous.chunk_by(Part::is_same_profile).count();
    if profiles == 1 {
        return 1.0;
    }
    let mut series: Vec<u32> = simultaneous.iter().map(|part| part.series).collect();
    series.sort_unstable();
    let processes = series.chunk_by(|a, b| a == b).map(<[u32]>::len).max().unwrap_or(1);
    processes.min(profiles) as f32 / profiles as f32
}
