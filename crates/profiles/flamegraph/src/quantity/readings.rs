//! Turns each profile into a reading: a rate or a level, and the time for which it holds.
//!
//! A profile stands for its duration, and its amount is its value. There is one exception, which is marked as an estimate:
//! the sender is known to pause, or sampling has dropped other profiles. A snapshot holds from its time on, or up to it if that
//! is the end of its duration.

use flamestore_model::labels::names;
use flamestore_model::marks::{Mark, Marks};
use flamestore_model::senders::{LONGEST_PROFILE_NANOS, MAX_DURATION_NANOS, Timing};
use flamestore_model::time::SECOND_NANOS;
use foldhash::fast::RandomState;
use hashbrown::{HashMap, HashSet};

use super::QuantityKind;
use super::extent::NanosRange;
use super::presence::MAX_GAP;
use super::rows::{InstanceRows, Profile};
use super::schedule::{MAX_INTERVAL, NEIGHBOURHOOD, Schedule};

/// The length of a profile that has neither a duration nor neighbours. Most clients have it by default.
const DEFAULT_INTERVAL: i64 = 15 * SECOND_NANOS;
/// An interval that exceeds the duration of a scrape by one part in this many has only jitter, and no pause.
const JITTER_FRACTION: i64 = 1000;
/// An agent that may pause is believed to do so only up to this interval. Rarer profiles may be the runs of a job.
const MAX_PAUSING_INTERVAL: i64 = 31 * SECOND_NANOS;
/// The profiles of an agent that does not pause are usually at least this long: ten seconds, less rounding.
const CONTINUOUS_DURATION: i64 = 9 * SECOND_NANOS;
/// A snapshot starts within this time of the end of the previous one of its process.
const SNAPSHOT_JITTER: i64 = SECOND_NANOS;

pub(super) fn duration(stored_nanos: i64) -> Option<i64> {
    (1..=MAX_DURATION_NANOS).contains(&stored_nanos).then_some(stored_nanos)
}

/// One profile of an instance.
#[derive(Debug, Clone, Copy)]
pub(super) struct Reading {
    /// The index in [`InstanceRows::profiles`].
    pub(super) profile: u32,
    /// The stored time of the profile.
    pub(super) time: i64,
    /// The time that the profile stands for. Never empty.
    pub(super) extent: NanosRange,
    /// A stored value times this factor is the rate or the level.
    pub(super) factor: f64,
    /// The part of its amount that is no estimate.
    pub(super) measured_share: f64,
    /// The number of instances that it counts as. The threads of a process share a count of 1.
    pub(super) instances: f32,
    /// Sampling has dropped other profiles of the instance.
    pub(super) is_sampled: bool,
    pub(super) marks: Marks,
}

impl Reading {
    /// Whether a range has a part of its amount, or its stored time.
    pub(super) fn is_in(&self, range: NanosRange) -> bool {
        range.contains(self.time) || self.extent.cut(range).is_some()
    }
}

/// Returns the readings of all profiles, selected or not, sorted by their start. `present` is the end of the range if that is now.
pub(super) fn of_instance(
    rows: &InstanceRows,
    kind: QuantityKind,
    timing: Timing,
    present: Option<i64>,
) -> Vec<Reading> {
    let profiles = &rows.profiles.all;
    let mut has_row = vec![false; profiles.len()];
    for series in &rows.series {
        for row in &series.rows {
            has_row[row.profile as usize] = true;
        }
    }
    let time_of = |profile: &u32| profiles[*profile as usize].time;
    let mut order = Vec::from_iter(0..profiles.len() as u32);
    order.retain(|profile| has_row[*profile as usize]);
    if !profiles.is_sorted_by(|a, b| a.time < b.time) {
        order.sort_by_key(|profile| (time_of(profile), &profiles[*profile as usize].id));
    }
    let mut times: Vec<i64> = order.iter().map(time_of).collect();
    times.dedup();
    let processes = if times.len() < order.len() { processes_by_time(rows) } else { HashMap::default() };

    let mut durations = Vec::new();
    if timing.may_pause {
        for simultaneous in order.chunk_by(|a, b| time_of(a) == time_of(b)) {
            durations.push(simultaneous.iter().map(|profile| profiles[*profile as usize].duration).fold(0, i64::max));
        }
    }
    let (kept_shares, after_refusals) = (kept_shares(rows), times_after_refusals(rows));
    let rules = Rules { profiles, kind, timing, present, durations, kept_shares, after_refusals };
    let mut readings = Vec::with_capacity(order.len());
    for (at, simultaneous) in order.chunk_by(|a, b| time_of(a) == time_of(b)).enumerate() {
        let mut instances = 1.0;
        if simultaneous.len() > 1 {
            let count = simultaneous.len();
            instances = processes.get(&times[at]).map_or(1, |processes| count.min(*processes)) as f32 / count as f32;
        }
        for profile in simultaneous {
            let reading = rules.reading(*profile, Schedule { times: &times, at }, instances);
            if reading.extent.nanos() > 0 {
                readings.push(reading);
            }
        }
    }
    if kind == QuantityKind::Level && timing.time_is_end(true) {
        shorten_first_snapshots(&mut readings);
    }
    if !readings.is_sorted_by_key(|reading| reading.extent.from) {
        readings.sort_by_key(|reading| reading.extent.from);
    }
    if kind == QuantityKind::Level {
        for at in 0..readings.len() {
            readings[at].extent.until = continued_until(&readings, at);
        }
        hold_last_snapshots(&mut readings, present);
    }
    readings
}

/// A snapshot that holds backwards also holds forwards while the next one is not yet due: until the start of a process that
/// replaces its own, or until the present. Otherwise a restart and the newest seconds would lack that process. The readings must be
/// sorted by their start.
fn hold_last_snapshots(readings: &mut [Reading], present: Option<i64>) {
    for at in 0..readings.len() {
        let Reading { time, extent, .. } = readings[at];
        if extent.until != time {
            continue;
        }
        let mut starts = readings[at + 1..].iter().map(|later| later.extent.from);
        // A gap of a whole length is a missing profile.
        let (until, max_gap) = match starts.find(|start| *start > time.saturating_sub(SNAPSHOT_JITTER)) {
            Some(start) => (Some(start), extent.nanos() - SNAPSHOT_JITTER),
            None => (present, extent.nanos()),
        };
        if let Some(until) = until.filter(|until| (0..max_gap).contains(&until.saturating_sub(time))) {
            readings[at].extent.until = until;
        }
    }
}

/// The Go SDK rounds the start of its first upload down to a multiple of its interval, so that snapshot would overlap the last one
/// of a process that it replaces. A snapshot that continues none holds only as long as the one that continues it. The readings must
/// be sorted by their time.
fn shorten_first_snapshots(readings: &mut [Reading]) {
    let is_near = |a: i64, b: i64| a.abs_diff(b) < SNAPSHOT_JITTER.unsigned_abs();
    for at in 0..readings.len() {
        let Reading { time, extent, .. } = readings[at];
        let mut earlier = readings[..at].iter().rev().take_while(|it| it.time > extent.from - SNAPSHOT_JITTER);
        if extent.until != time || earlier.any(|it| is_near(it.time, extent.from)) {
            continue;
        }
        let mut later = readings[at + 1..].iter().take_while(|it| it.time - time < extent.nanos());
        if let Some(next) = later.find(|it| is_near(it.extent.from, time)) {
            // The next one may be the short last one, and rounding adds at most one interval.
            readings[at].extent.from = time - next.extent.nanos().max(extent.nanos() / 2).min(extent.nanos());
        }
    }
}

/// Returns the end of the time in which the process of a reading ran: the start of the reading that continues it, or else
/// its own end. Clocks and uploads have some jitter, so a reading continues another one if it starts within half a length
/// of its end.
#[inline]
pub(super) fn continued_until(readings: &[Reading], at: usize) -> i64 {
    let NanosRange { until, .. } = readings[at].extent;
    let nearer = |a: &Reading, b: &Reading| std::cmp::min_by_key(a.extent.from, b.extent.from, |it| it.abs_diff(until));
    let nearest = match &readings[at + 1..] {
        [] => return until,
        [next] => next.extent.from,
        // This is the usual case, which needs no search.
        [next, second, ..] if second.extent.from >= until => nearer(next, second),
        later => {
            let first_after = later.partition_point(|other| other.extent.from < until);
            nearer(&later[first_after - 1], &later[first_after.min(later.len() - 1)])
        }
    };
    let tolerance = (readings[at].extent.nanos() / 2).min(MAX_INTERVAL / 2).unsigned_abs();
    if nearest.abs_diff(until) < tolerance { nearest } else { until }
}

/// The meaning of the regular gaps of an agent that may pause.
#[derive(PartialEq, Eq)]
enum Gaps {
    Negligible,
    Pauses,
    /// A periodic job that is idle in between has the same times.
    Ambiguous,
}

/// The facts about an instance that its readings depend on.
struct Rules<'a> {
    profiles: &'a [Profile],
    kind: QuantityKind,
    timing: Timing,
    present: Option<i64>,
    /// The longest duration at each time of the schedule, if the sender [may pause](Timing::may_pause).
    durations: Vec<i64>,
    /// By profile, unless it is 1.
    kept_shares: HashMap<u32, f64, RandomState>,
    /// The times of the profiles that were accepted while others were refused.
    after_refusals: HashSet<i64, RandomState>,
}

impl Rules<'_> {
    #[inline]
    fn reading(&self, profile: u32, schedule: Schedule<'_>, instances: f32) -> Reading {
        let Profile { time, duration: stored_nanos, .. } = self.profiles[profile as usize];
        let duration = duration(stored_nanos);
        let kept_share = self.kept_shares.get(&profile).copied().unwrap_or(1.0);
        let length = self.length(schedule, duration, kept_share < 1.0);
        let (from, length, factor, measured_share) = match self.kind {
            QuantityKind::Rate => {
                let measured = duration.unwrap_or(length);
                let is_end = self.timing.time_is_end(duration.is_some());
                let from = if is_end { time.saturating_sub(measured.min(MAX_INTERVAL)) } else { time };
                let factor = SECOND_NANOS as f64 / measured as f64 / kept_share;
                (from, length, factor, kept_share * measured as f64 / length as f64)
            }
            QuantityKind::Level if kept_share < 1.0 => {
                let held = until_next(schedule).unwrap_or(length).max(length);
                (time, held, 1.0, length as f64 / held as f64)
            }
            QuantityKind::Level if duration.is_some() && self.timing.time_is_end(true) => {
                (time.saturating_sub(length.min(MAX_INTERVAL)), length, 1.0, 1.0)
            }
            QuantityKind::Level => (time, length, 1.0, 1.0),
        };
        let extent = NanosRange { from, until: from.saturating_add(length.min(LONGEST_PROFILE_NANOS)) };
        // A longer profile keeps its amount and its cost for each instance.
        let compression = if self.kind == QuantityKind::Rate { length as f64 / extent.nanos() as f64 } else { 1.0 };
        Reading {
            profile,
            time,
            extent: self.before_present(extent, duration, schedule),
            factor: factor * compression,
            measured_share,
            instances: instances * compression as f32,
            is_sampled: kept_share < 1.0,
            marks: self.marks(schedule, duration, length),
        }
    }

    fn marks(&self, schedule: Schedule<'_>, duration: Option<i64>, length: i64) -> Marks {
        let mut marks = Marks::default();
        if self.after_refusals.contains(&schedule.times[schedule.at]) {
            marks.insert(Mark::REFUSED_PROFILES);
        }
        if self.kind == QuantityKind::Level {
            return marks;
        }
        // The difference between two snapshots lasts from one to the next, which is no guess.
        if duration.is_none() && self.timing.interval_nanos.is_none() && !self.timing.time_is_end(false) {
            marks.insert(Mark::GUESSED_DURATION);
        }
        if length > LONGEST_PROFILE_NANOS {
            marks.insert(Mark::LONG_PROFILE);
        }
        if self.timing.may_pause
            && duration == Some(length)
            && schedule.fixed_interval().is_some_and(|interval| self.gaps(schedule.at, interval) == Gaps::Ambiguous)
        {
            marks.insert(Mark::POSSIBLE_PAUSES);
        }
        marks
    }

    /// A file that was just uploaded can have the time of its upload as its start.
    fn before_present(&self, extent: NanosRange, duration: Option<i64>, schedule: Schedule<'_>) -> NanosRange {
        let Some(present) = self.present else { return extent };
        if self.kind == QuantityKind::Level || !extent.contains(present) {
            return extent;
        }
        let is_over = match duration {
            Some(nanos) => nanos >= extent.nanos(),
            None => schedule.usual_interval().is_none(),
        };
        if is_over { NanosRange { from: present - extent.nanos(), until: present } } else { extent }
    }

    /// The length of time that a profile stands for. Sampling leaves no plan, but the distances are multiples of the interval.
    fn length(&self, schedule: Schedule<'_>, duration: Option<i64>, is_sampled: bool) -> i64 {
        if let Some(declared) = self.timing.interval_nanos {
            return declared.min(LONGEST_PROFILE_NANOS).max(duration.unwrap_or(0));
        }
        let Some(duration) = duration else {
            let interval = if is_sampled { schedule.shortest_interval() } else { schedule.usual_interval() };
            let rare =
                || until_next(schedule).filter(|nanos| self.kind == QuantityKind::Level && *nanos > MAX_INTERVAL);
            return interval.or_else(rare).unwrap_or(DEFAULT_INTERVAL);
        };
        if !self.timing.pauses && !self.timing.may_pause {
            return duration;
        }
        let interval = if is_sampled { schedule.shortest_interval() } else { schedule.fixed_interval() };
        if self.timing.may_pause {
            return interval.filter(|interval| self.gaps(schedule.at, *interval) == Gaps::Pauses).unwrap_or(duration);
        }
        interval.filter(|interval| interval - duration > duration / JITTER_FRACTION).unwrap_or(duration)
    }

    /// Tells pauses from the gaps of a continuous agent. Its times are whole seconds, its first and last profiles are short,
    /// and those without samples are not stored.
    fn gaps(&self, at: usize, interval: i64) -> Gaps {
        let around = &self.durations[at.saturating_sub(1)..self.durations.len().min(at + 2)];
        let longest = around.iter().copied().fold(0, i64::max);
        let gap = interval - longest;
        let may_be_empty_profile = longest >= CONTINUOUS_DURATION && gap >= longest - SECOND_NANOS;
        if gap <= SECOND_NANOS || gap < interval / 6 {
            Gaps::Negligible
        } else if interval > MAX_PAUSING_INTERVAL || may_be_empty_profile {
            Gaps::Ambiguous
        } else {
            Gaps::Pauses
        }
    }
}

fn until_next(schedule: Schedule<'_>) -> Option<i64> {
    schedule.until_next().filter(|nanos| *nanos <= MAX_GAP)
}

/// Returns, by profile, the share of such profiles that sampling has kept. A profile has none if the selection has the
/// others too, without their stacks.
fn kept_shares(rows: &InstanceRows) -> HashMap<u32, f64, RandomState> {
    let stripped = rows.series.iter().filter(|series| series.labels.get(names::SAMPLED).is_some());
    let mut stripped: Vec<i64> = stripped.flat_map(|series| &series.rows).map(|row| rows.time_of(row)).collect();
    stripped.sort_unstable();
    let mut shares = HashMap::default();
    for series in &rows.series {
        for note in &series.notes {
            let Some(share) = note.annotation.kept_share() else { continue };
            let time = note.time_nanos;
            let first_near = stripped.partition_point(|other| *other < time.saturating_sub(NEIGHBOURHOOD));
            if stripped.get(first_near).is_none_or(|other| other.abs_diff(time) > NEIGHBOURHOOD.unsigned_abs()) {
                shares.extend(rows.at_time(series, time).map(|row| (row.profile, share)));
            }
        }
    }
    shares
}

fn times_after_refusals(rows: &InstanceRows) -> HashSet<i64, RandomState> {
    let notes = rows.series.iter().flat_map(|series| &series.notes);
    notes.filter(|note| note.annotation.tells_of_refusals()).map(|note| note.time_nanos).collect()
}

/// Profiles of one instance at one time are processes with equal labels if they are in one series, and otherwise threads.
/// Returns the number of processes at each time that has several.
fn processes_by_time(rows: &InstanceRows) -> HashMap<i64, usize, RandomState> {
    let mut processes = HashMap::default();
    for series in &rows.series {
        for same in series.rows.chunk_by(|a, b| rows.time_of(a) == rows.time_of(b)).filter(|same| same.len() > 1) {
            let most = processes.entry(rows.time_of(&same[0])).or_insert(0);
            *most = same.len().max(*most);
        }
    }
    processes
}
