//! Finds a share that has grown over days in steps that are each too small for a finding.

use flamestore_model::time::DAY_MS;

use super::{Demand, Rise};
use crate::fleet::Fleet;
use crate::function_shares::Key;
use crate::grid::Grid;
use crate::history::HistoryScope;

/// The share of a place on the last day, against that on the first. A query over a growing table that goes from 5 to
/// 12 % is a creep, while one from 1 to 3 % or from 30 to 36 % is none. Whole days have the same mix of requests.
const DEMAND: Demand = Demand { factor: 2.0, added: 0.05 };
/// A shorter history has no days between its ends.
const MIN_DAYS: i64 = 4;
/// No day has more than this part of the growth. Otherwise it is a step, or the difference between a weekend and a weekday.
const MAX_PART_OF_DAY: f64 = 0.6;

/// Returns the ends of a history if some function has grown steadily between them.
pub(crate) fn rise<'a>(fleet: &'a Fleet, grid: &Grid) -> Option<Rise<'a>> {
    let whole = &fleet.whole;
    let days = (whole.until_ms - whole.from_ms) / DAY_MS;
    let from_ms = whole.until_ms - days * DAY_MS;
    let creeps = |key: Key| {
        let timeline = grid.timeline(&[key]);
        let of_day = |day: i64| timeline.median(from_ms + day * DAY_MS, from_ms + (day + 1) * DAY_MS);
        let shares: Vec<f64> = (0..days).filter_map(of_day).collect();
        let [first, .., last] = shares[..] else { return false };
        let is_steady = shares.windows(2).all(|pair| (pair[1] - pair[0]).abs() <= MAX_PART_OF_DAY * (last - first));
        last - first >= DEMAND.added && is_steady
    };
    let is_found = days >= MIN_DAYS && grid.keys(DEMAND.added).into_iter().filter(|key| key.is_total()).any(creeps);
    is_found.then(|| Rise {
        span: whole,
        replaced: None,
        before: HistoryScope::all(from_ms, from_ms + DAY_MS),
        after: HistoryScope::all(whole.until_ms - DAY_MS, whole.until_ms),
        since_ms: from_ms + DAY_MS,
        ended_ms: None,
        demand: DEMAND,
    })
}
