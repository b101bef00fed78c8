//! Finds *episodes*: the times in which a function had a multiple of its usual waiting or share.
//!
//! The total does not show them: a thread of a pool waits for work as long as it would wait for a database. So the
//! search goes by functions:
//!
//! 1. The grid gives the candidates: cells in which a function has clearly more than in the two cells before.
//! 2. Periodic jobs and episodes that ended before the range are dropped.
//! 3. For the strongest candidates, the time around the cell is read in shorter parts. These give the start and the
//!    end.
//!
//! An episode of 15 minutes has only a quarter of a cell of an hour, so a candidate needs only a quarter of the least
//! rise.

use flamestore_compare::Sides;
use flamestore_model::time::{HOUR_MS, MINUTE_MS};

use super::{LASTING_MS, MIN_RISE_FACTOR, MIN_WAIT_FACTOR, MinRise, Rise, end_of_rise};
use crate::fleet::{Fleet, VersionSpan, usual_length};
use crate::function_shares::FunctionKey;
use crate::grid::{Grid, divide};
use crate::history::{History, HistoryScope, ValueMeaning};
use crate::reader::{Cell, Reader};
use crate::statistics::MAX_PART_OF_RISE;
use crate::steps::MAX_COMPARED;
use crate::timeline::{Point, Timeline, progress};
use crate::window::SIDE_MS;

/// Longer waiting adds at least this many threads to an instance. A call that runs once a second gives a notice if it
/// goes from 20 to 200 ms, but not from 2 to 20 ms.
const MIN_THREADS: f64 = 0.1;
/// An episode adds this much to the share of a function. A rise from 1 to 4 % is the ordinary variation of a service,
/// although its factor is large.
pub(crate) const MIN_SHARE: f64 = 0.1;
/// An episode multiplies the share by this factor. A handler that goes from 30 to 45 % for a while has only another mix
/// of requests, although it gains more than [`MIN_SHARE`].
const MIN_SHARE_FACTOR: f64 = 3.0;
/// An episode lasts this long, so that a job of a few minutes gives no notice.
const LASTING_SHARE_MS: i64 = 15 * MINUTE_MS;
/// To find the start of an episode, the total of a function must grow by this factor. It is lower than the factor of a finding,
/// because a total includes unchanged callees: if one of three equal calls takes five times as long, the handler takes 2.3 times.
pub(crate) const MIN_FACTOR_WITH_CALLEES: f64 = 2.0;
/// Maximum number of the parts of one read.
const MAX_PARTS: i64 = 30;
/// An episode can start this long before the cell that shows it. One that starts at 9:55 hardly changes the cell from
/// 9:00.
const EARLIER_MS: i64 = 10 * MINUTE_MS;
/// A rise within this time after the start of a version belongs to it. A slow rollout takes that long to show in all
/// instances.
const ROLLOUT_MS: i64 = 15 * MINUTE_MS;

pub(crate) struct Episodes<'a> {
    fleet: &'a Fleet,
    grid: &'a Grid,
    /// Whether the value of a function is its share. If not, it is the time that it waits in one instance.
    is_of_shares: bool,
    min_rise: MinRise,
    lasting_ms: i64,
}

pub(crate) struct Rises<'a> {
    pub(crate) examined: Vec<Rise<'a>>,
    /// There were too many to examine all.
    pub(crate) has_more: bool,
}

/// A cell in which a function has risen.
struct Candidate {
    cell: usize,
    key: FunctionKey,
    /// Its higher value in the two cells before, and its value in that cell.
    levels: Sides<f64>,
}

impl Candidate {
    /// Prefers the functions near the cause to their callers, which have the same rise beside other work.
    fn weight(&self) -> f64 {
        (self.levels.after - self.levels.before).powi(2) / self.levels.after
    }
}

/// The start of an episode.
struct Start {
    since_ms: i64,
    /// The part before the start can have a bit of the episode, so the baseline ends before that part.
    baseline_until_ms: i64,
    levels: Sides<f64>,
}

/// The span that has an episode, and the one that it has replaced if the episode began with it.
struct Spans<'a> {
    span: &'a VersionSpan,
    replaced: Option<&'a VersionSpan>,
}

pub(crate) fn min_waiting(measure: ValueMeaning) -> f64 {
    MIN_THREADS / measure.unit_seconds.unwrap_or(1.0)
}

impl<'a> Episodes<'a> {
    pub(crate) fn of_shares(fleet: &'a Fleet, grid: &'a Grid) -> Self {
        let min_rise = MinRise { factor: MIN_SHARE_FACTOR, added: MIN_SHARE };
        Episodes { fleet, grid, is_of_shares: true, min_rise, lasting_ms: LASTING_SHARE_MS }
    }

    pub(crate) fn of_waiting(fleet: &'a Fleet, grid: &'a Grid, measure: ValueMeaning) -> Self {
        let min_rise = MinRise { factor: MIN_WAIT_FACTOR, added: min_waiting(measure) };
        Episodes { fleet, grid, is_of_shares: false, min_rise, lasting_ms: LASTING_MS }
    }

    /// Leaves out episodes that have ended before `from_ms`, and cells for which `is_known` holds.
    pub(crate) async fn rises<H: History>(
        &self,
        reader: &mut Reader<'_, H>,
        from_ms: i64,
        is_known: impl Fn(&HistoryScope) -> bool,
    ) -> Result<Rises<'a>, H::Error> {
        let unknown = (1..self.grid.cells.len()).filter(|at| !is_known(&self.grid.cells[*at].scope));
        let mut candidates = Vec::from_iter(unknown.flat_map(|at| self.candidates(at)));
        candidates.retain(|candidate| !self.is_periodic_or_over(candidate, from_ms));
        candidates.sort_by(|a, b| b.weight().total_cmp(&a.weight()));
        let mut rises = Rises { examined: Vec::new(), has_more: false };
        for count in 1..=MAX_COMPARED {
            if candidates.is_empty() {
                break;
            }
            let candidate = candidates.remove(0);
            if let Some(rise) = self.rise(reader, &candidate).await? {
                rises.examined.push(rise);
                candidates.retain(|other| other.cell != candidate.cell);
                // If the last examined candidate has no episode, the weaker ones hardly have one.
                rises.has_more = count == MAX_COMPARED && !candidates.is_empty();
            }
        }
        Ok(rises)
    }

    /// Returns the three clearest rises of a cell. One would not do: the clearest can be only an effect of the episode, such as
    /// more idle connections, which grows too slowly to show a start.
    fn candidates(&self, at: usize) -> Vec<Candidate> {
        let Cell { scope, shares } = &self.grid.cells[at];
        let total = self.total(scope);
        let earlier = &self.grid.cells[at.saturating_sub(2)..at];
        let earlier_totals = Vec::from_iter(earlier.iter().map(|cell| self.total(&cell.scope)));
        let added = self.min_rise.added * (self.lasting_ms as f64 / scope.length() as f64).min(1.0);
        let min_rise = MinRise { factor: MIN_RISE_FACTOR, added };
        let mut risen = Vec::new();
        for (key, share) in shares.iter().filter(|(key, share)| key.is_total() && share * total >= added) {
            let values =
                earlier.iter().zip(&earlier_totals).map(|(cell, total)| cell.shares.share(&[key]).value * total);
            let levels = Sides { before: values.fold(0.0, f64::max), after: share * total };
            if min_rise.is_met(levels) {
                risen.push(Candidate { cell: at, key, levels });
            }
        }
        risen.sort_by(|a, b| b.weight().total_cmp(&a.weight()));
        // Functions with nearly the same weight are mostly the callers and callees of one rise, so only the first stays.
        risen.dedup_by(|later, kept| later.weight() > 0.8 * kept.weight());
        risen.truncate(3);
        risen
    }

    /// Returns whether a candidate is a daily or hourly job, or has ended before `from_ms`.
    fn is_periodic_or_over(&self, candidate: &Candidate, from_ms: i64) -> bool {
        let timeline = self.timeline(&self.grid.cells, self.grid.step_ms, candidate.key);
        let time_ms = timeline.points[candidate.cell].from_ms;
        timeline.is_daily(time_ms, candidate.levels, 0)
            || timeline.has_risen_twice_before(time_ms, candidate.levels)
            || end_of_rise(&timeline.during(time_ms, from_ms - timeline.step_ms / 2), candidate.levels).is_some()
    }

    /// Returns the sides of the episode of a candidate: the hour before it, and up to 30 minutes of it.
    async fn rise<H: History>(
        &self,
        reader: &mut Reader<'_, H>,
        candidate: &Candidate,
    ) -> Result<Option<Rise<'a>>, H::Error> {
        let Some(Start { since_ms, baseline_until_ms, levels }) = self.start(reader, candidate).await? else {
            return Ok(None);
        };
        let ended_ms = self.end(reader, candidate.key, since_ms + self.lasting_ms, levels).await?;
        let Some(Spans { span, replaced }) = self.spans(since_ms) else { return Ok(None) };
        let before = replaced.unwrap_or(span).scope(baseline_until_ms - HOUR_MS, baseline_until_ms);
        let after = span.scope(since_ms, ended_ms.unwrap_or(i64::MAX).min(since_ms + SIDE_MS));
        let has_baseline = before.length() >= LASTING_MS / 2;
        Ok(has_baseline.then_some(Rise { span, replaced, before, after, since_ms, ended_ms, min_rise: self.min_rise }))
    }

    /// Returns the first part in or just before the cell of a candidate from which its function stays high.
    async fn start<H: History>(
        &self,
        reader: &mut Reader<'_, H>,
        candidate: &Candidate,
    ) -> Result<Option<Start>, H::Error> {
        let cell = &self.grid.cells[candidate.cell].scope;
        let earliest_ms = cell.from_ms - EARLIER_MS;
        // A short cell can end within a part, so that the first whole part of the episode follows it.
        let latest_ms = cell.until_ms.max(cell.from_ms + EARLIER_MS / 2);
        let parts = self.parts(reader, candidate.key, earliest_ms - HOUR_MS, latest_ms + self.lasting_ms).await?;
        let min_rise = MinRise { factor: MIN_FACTOR_WITH_CALLEES, ..self.min_rise };
        for at in 2..parts.points.len() {
            let since_ms = parts.points[at].from_ms;
            if (earliest_ms..latest_ms).contains(&since_ms)
                && let Some(levels) = parts.rise_at(at, self.lasting_ms)
                && min_rise.is_met(levels)
            {
                return Ok(Some(Start { since_ms, baseline_until_ms: parts.points[at - 1].from_ms, levels }));
            }
        }
        Ok(None)
    }

    /// Returns the time after `from_ms` at which a function has fallen back. The grid shows about when, and shorter
    /// parts exactly.
    async fn end<H: History>(
        &self,
        reader: &mut Reader<'_, H>,
        key: FunctionKey,
        from_ms: i64,
        levels: Sides<f64>,
    ) -> Result<Option<i64>, H::Error> {
        let step_ms = self.grid.step_ms;
        let later = &self.grid.cells[self.grid.cells.partition_point(|cell| cell.scope.from_ms < from_ms)..];
        let about_ms = end_of_rise(&self.timeline(later, step_ms, key), levels);
        let until_ms = about_ms.map_or(self.fleet.whole.until_ms, |about_ms| about_ms + step_ms.max(LASTING_MS));
        let parts = self.parts(reader, key, from_ms.max(until_ms - 3 * step_ms - LASTING_MS), until_ms).await?;
        // A pause of some minutes is no end.
        let last_high = parts.points.iter().rfind(|part| progress(levels, part.value) >= MAX_PART_OF_RISE);
        let rest = parts.during(last_high.map_or(from_ms, |part| part.until_ms), until_ms);
        Ok(end_of_rise(&rest, levels).or(about_ms))
    }

    /// Returns the span of the version that has an episode. If one was deployed at about its start, it is the newest such one,
    /// with its predecessor as the baseline. Otherwise it is the one with the most instances at that time.
    fn spans(&self, since_ms: i64) -> Option<Spans<'a>> {
        let fleet = self.fleet;
        let until_ms = since_ms + self.lasting_ms;
        for span in fleet.spans.iter().rev() {
            if (since_ms - ROLLOUT_MS..until_ms).contains(&span.from_ms)
                && span.until_ms >= until_ms
                && let Some(old) = fleet.predecessor(span)
            {
                return Some(Spans { span, replaced: Some(&fleet.spans[old]) });
            }
        }
        let size = |span: &VersionSpan| fleet.load(span, since_ms, until_ms).instance_ms;
        Some(Spans { span: fleet.spans.iter().max_by(|a, b| size(a).total_cmp(&size(b)))?, replaced: None })
    }

    /// Reads the values of a function in the parts of a time.
    async fn parts<H: History>(
        &self,
        reader: &mut Reader<'_, H>,
        key: FunctionKey,
        from_ms: i64,
        until_ms: i64,
    ) -> Result<Timeline, H::Error> {
        let scope = HistoryScope::all(from_ms.max(self.fleet.whole.from_ms), until_ms.min(self.fleet.whole.until_ms));
        // A profile counts whole in the part in which it starts, so shorter parts would only seem more exact.
        let shortest_ms = usual_length(self.fleet.profile_ms * 9 / 10, 1).max(2 * MINUTE_MS).max(self.fleet.step_ms);
        let step_ms = usual_length(scope.length(), MAX_PARTS).max(shortest_ms);
        let cells = reader.cells(divide(&scope, step_ms)).await?;
        Ok(self.timeline(&cells, step_ms, key))
    }

    /// Returns the values of a function in some cells of one length.
    fn timeline(&self, cells: &[Cell], step_ms: i64, key: FunctionKey) -> Timeline {
        let points = cells.iter().map(|Cell { scope, shares }| {
            Point::exact(scope.from_ms, scope.until_ms, shares.share(&[key]).value * self.total(scope))
        });
        Timeline { step_ms, points: points.collect() }
    }

    /// Returns the factor that turns a share into a value.
    fn total(&self, scope: &HistoryScope) -> f64 {
        if self.is_of_shares { 1.0 } else { self.fleet.load_of_all(scope).per_instance() }
    }
}
