//! Finds the times in which a function had a multiple of its usual amount or share.
//!
//! The total does not show them: a thread of a pool waits for work as long as it would wait for a database. So the grid selects
//! some cells, and shorter parts of these give the start and the end.

use std::sync::Arc;

use flamestore_compare::Sides;
use flamestore_model::time::{HOUR_MS, MINUTE_MS};

use super::{Demand, LASTING_MS, MIN_RISE_FACTOR, MIN_WAIT_FACTOR, Rise, end_of_rise};
use crate::fleet::{Fleet, VersionSpan, usual_length};
use crate::function_shares::{FunctionShares, Key};
use crate::grid::{Grid, divide};
use crate::history::{History, HistoryScope, ValueMeaning};
use crate::reader::Reader;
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
/// The times are selected by functions with their callees. These include more than the place that rose, so they grow by less.
pub(crate) const MIN_FACTOR_OF_PART: f64 = 2.0;
/// Maximum number of the parts of one read.
const MAX_PARTS: i64 = 30;
/// An episode can start this long before the cell that shows it.
const EARLIER_MS: i64 = 10 * MINUTE_MS;
/// A rise within this time after the start of a version belongs to it.
const ROLLOUT_MS: i64 = 15 * MINUTE_MS;

type TimedCell = (HistoryScope, Arc<FunctionShares>);

/// A cell in which a function has risen.
struct RisenFunction {
    cell: usize,
    key: Key,
    usual: f64,
    value: f64,
}

impl RisenFunction {
    /// Prefers the functions near the cause to their callers, which have the same rise beside other work.
    fn weight(&self) -> f64 {
        (self.value - self.usual).powi(2) / self.value
    }
}

pub(crate) fn min_waiting(measure: ValueMeaning) -> f64 {
    MIN_THREADS / measure.unit_seconds.unwrap_or(1.0)
}

pub(crate) struct Rises<'a> {
    pub(crate) examined: Vec<Rise<'a>>,
    /// There were too many to examine all.
    pub(crate) has_more: bool,
}

pub(crate) struct Episodes<'a> {
    fleet: &'a Fleet,
    grid: &'a Grid,
    is_of_shares: bool,
    demand: Demand,
    lasting_ms: i64,
}

impl<'a> Episodes<'a> {
    pub(crate) fn of_shares(fleet: &'a Fleet, grid: &'a Grid) -> Self {
        let demand = Demand { factor: MIN_SHARE_FACTOR, added: MIN_SHARE };
        Episodes { fleet, grid, is_of_shares: true, demand, lasting_ms: LASTING_SHARE_MS }
    }

    pub(crate) fn of_waiting(fleet: &'a Fleet, grid: &'a Grid, measure: ValueMeaning) -> Self {
        let demand = Demand { factor: MIN_WAIT_FACTOR, added: min_waiting(measure) };
        Episodes { fleet, grid, is_of_shares: false, demand, lasting_ms: LASTING_MS }
    }

    /// Leaves out episodes that have ended before `from_ms`, and cells for which `is_known` holds.
    pub(crate) async fn rises<H: History>(
        &self,
        reader: &mut Reader<'_, H>,
        from_ms: i64,
        is_known: impl Fn(&HistoryScope) -> bool,
    ) -> Result<Rises<'a>, H::Error> {
        let unknown = (1..self.grid.cells.len()).filter(|at| !is_known(&self.grid.cells[*at].0));
        let mut suspects: Vec<RisenFunction> = unknown.flat_map(|at| self.suspects(at)).collect();
        suspects.retain(|suspect| self.is_news(suspect, from_ms));
        suspects.sort_by(|a, b| b.weight().total_cmp(&a.weight()));
        let mut rises = Vec::new();
        let mut has_more = false;
        for examined in 1..=MAX_COMPARED {
            if suspects.is_empty() {
                break;
            }
            let suspect = suspects.remove(0);
            // The suspects after one without an episode are even weaker.
            let Some(rise) = self.rise(reader, &suspect).await? else { continue };
            suspects.retain(|other| other.cell != suspect.cell);
            has_more = examined == MAX_COMPARED && !suspects.is_empty();
            rises.push(rise);
        }
        Ok(Rises { examined: rises, has_more })
    }

    /// Returns the value of a function in some cells of one length.
    fn timeline(&self, cells: &[TimedCell], step_ms: i64, key: Key) -> Timeline {
        let point = |(scope, cell): &TimedCell| {
            Point::exact(scope.from_ms, scope.until_ms, cell.share(&[key]).value * self.total(scope))
        };
        Timeline { step_ms, points: cells.iter().map(point).collect() }
    }

    fn total(&self, scope: &HistoryScope) -> f64 {
        match self.is_of_shares {
            true => 1.0,
            false => self.fleet.load(&self.fleet.whole, scope.from_ms, scope.until_ms).per_instance(),
        }
    }

    /// Returns the three clearest rises of a cell. The first can be a gradual effect, such as more idle connections.
    fn suspects(&self, at: usize) -> Vec<RisenFunction> {
        let (scope, cell) = &self.grid.cells[at];
        let total = self.total(scope);
        let earlier = &self.grid.cells[at.saturating_sub(2)..at];
        let earlier: Vec<(&FunctionShares, f64)> =
            earlier.iter().map(|(scope, cell)| (&**cell, self.total(scope))).collect();
        let min_added = self.demand.added * (self.lasting_ms as f64 / scope.length() as f64).min(1.0);
        let suspect = |(key, share): (Key, f64)| {
            let usual = earlier.iter().map(|(cell, total)| cell.share(&[key]).value * total).fold(0.0, f64::max);
            RisenFunction { cell: at, key, usual, value: share * total }
        };
        let all = cell.shares().filter(|(key, share)| key.is_total() && share * total >= min_added).map(suspect);
        let has_risen = |it: &RisenFunction| it.value >= MIN_RISE_FACTOR * it.usual && it.value - it.usual >= min_added;
        let mut risen = Vec::from_iter(all.filter(has_risen));
        risen.sort_by(|a, b| b.weight().total_cmp(&a.weight()));
        // The callers and callees of a function have about its rise.
        risen.dedup_by(|later, kept| later.weight() > 0.8 * kept.weight());
        risen.truncate(3);
        risen
    }

    /// Returns false for a periodic job, and for an episode that has ended before `from_ms`.
    fn is_news(&self, suspect: &RisenFunction, from_ms: i64) -> bool {
        let timeline = self.timeline(&self.grid.cells, self.grid.step_ms, suspect.key);
        let time_ms = timeline.points[suspect.cell].from_ms;
        let levels = Sides { before: suspect.usual, after: suspect.value };
        let is_periodic = timeline.is_daily(time_ms, levels, 0) || timeline.has_risen_twice_before(time_ms, levels);
        !is_periodic && end_of_rise(&timeline.during(time_ms, from_ms - timeline.step_ms / 2), levels).is_none()
    }

    /// Returns the values of a function in the parts of a time.
    async fn parts<H: History>(
        &self,
        reader: &mut Reader<'_, H>,
        key: Key,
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

    async fn rise<H: History>(
        &self,
        reader: &mut Reader<'_, H>,
        suspect: &RisenFunction,
    ) -> Result<Option<Rise<'a>>, H::Error> {
        let cell = &self.grid.cells[suspect.cell].0;
        let earliest_ms = cell.from_ms - EARLIER_MS;
        // A short cell can end within a part, so that the first whole part of the episode follows it.
        let latest_ms = cell.until_ms.max(cell.from_ms + EARLIER_MS / 2);
        let parts = self.parts(reader, suspect.key, earliest_ms - HOUR_MS, latest_ms + self.lasting_ms).await?;
        let mut starts =
            (2..parts.points.len()).filter(|at| (earliest_ms..latest_ms).contains(&parts.points[*at].from_ms));
        let demand = Demand { factor: MIN_FACTOR_OF_PART, ..self.demand };
        let rise_at = |at: usize| parts.rise_at(at, self.lasting_ms).filter(|levels| demand.is_met(*levels));
        let Some((at, levels)) = starts.find_map(|at| Some((at, rise_at(at)?))) else { return Ok(None) };
        let since_ms = parts.points[at].from_ms;
        let ended_ms = self.end(reader, suspect.key, since_ms + self.lasting_ms, levels).await?;
        let until_ms = ended_ms.unwrap_or(i64::MAX).min(since_ms + SIDE_MS);
        let Some((span, replaced)) = self.spans(since_ms) else { return Ok(None) };
        // The part before the start can have a bit of the episode.
        let baseline_ms = parts.points[at - 1].from_ms;
        let before = replaced.unwrap_or(span).scope(baseline_ms - HOUR_MS, baseline_ms);
        let has_baseline = before.length() >= LASTING_MS / 2;
        let after = span.scope(since_ms, until_ms);
        Ok(has_baseline.then_some(Rise { span, replaced, before, after, since_ms, ended_ms, demand: self.demand }))
    }

    /// Returns the time after `from_ms` at which a function has fallen back. The grid shows about when, and shorter parts exactly.
    async fn end<H: History>(
        &self,
        reader: &mut Reader<'_, H>,
        key: Key,
        from_ms: i64,
        levels: Sides<f64>,
    ) -> Result<Option<i64>, H::Error> {
        let step_ms = self.grid.step_ms;
        let later = &self.grid.cells[self.grid.cells.partition_point(|(scope, _)| scope.from_ms < from_ms)..];
        let about_ms = end_of_rise(&self.timeline(later, step_ms, key), levels);
        let until_ms = about_ms.map_or(self.fleet.whole.until_ms, |about_ms| about_ms + step_ms.max(LASTING_MS));
        let parts = self.parts(reader, key, from_ms.max(until_ms - 3 * step_ms - LASTING_MS), until_ms).await?;
        // A pause of some minutes is no end.
        let last_high = parts.points.iter().rfind(|part| progress(levels, part.value) >= MAX_PART_OF_RISE);
        let rest = parts.during(last_high.map_or(from_ms, |part| part.until_ms), until_ms);
        Ok(end_of_rise(&rest, levels).or(about_ms))
    }

    /// Returns the span that has an episode, and the one that it has replaced if it began with it.
    fn spans(&self, since_ms: i64) -> Option<(&'a VersionSpan, Option<&'a VersionSpan>)> {
        let fleet = self.fleet;
        let until_ms = since_ms + self.lasting_ms;
        let is_new = |span: &&VersionSpan| {
            (since_ms - ROLLOUT_MS..until_ms).contains(&span.from_ms) && span.until_ms >= until_ms
        };
        let with_predecessor = |span: &'a VersionSpan| Some((span, Some(&fleet.spans[fleet.predecessor(span)?])));
        let size = |span: &&VersionSpan| fleet.load(span, since_ms, until_ms).profiled;
        let largest = || Some((fleet.spans.iter().max_by(|a, b| size(a).total_cmp(&size(b)))?, None));
        fleet.spans.iter().rev().filter(is_new).find_map(with_predecessor).or_else(largest)
    }
}
