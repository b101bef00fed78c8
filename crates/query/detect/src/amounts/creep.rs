//! Finds a share that has grown over days in steps that are each too small for a finding.

use flamestore_model::time::DAY_MS;

use super::{MinRise, Rise};
use crate::fleet::Fleet;
use crate::function_shares::FunctionKey;
use crate::grid::Grid;
use crate::history::HistoryScope;

/// The share of a place on the last day, against that on the first. A query over a growing table that goes from 5 to
/// 12 % is a creep, while one from 1 to 3 % or from 30 to 36 % is none. Whole days have the same mix of requests.
const MIN_RISE: MinRise = MinRise { factor: 2.0, added: 0.05 };
/// A history has at least two days between its first and its last one. A growth over three days is no creep.
const MIN_DAYS: i64 = 4;
/// No day has more than this part of the growth. Otherwise it is a step, or the difference between a weekend and a
/// weekday.
const MAX_PART_OF_DAY: f64 = 0.6;

/// Returns the first and the last whole day of a history, if some function has grown steadily between them.
pub(crate) fn rise<'a>(fleet: &'a Fleet, grid: &Grid) -> Option<Rise<'a>> {
    let whole = &fleet.whole;
    let days = (whole.until_ms - whole.from_ms) / DAY_MS;
    if days < MIN_DAYS {
        return None;
    }
    let from_ms = whole.until_ms - days * DAY_MS;
    let mut functions = grid.keys(MIN_RISE.added).into_iter().filter(|key| key.is_total());
    let is_found = functions.any(|key| grows_steadily(&daily_shares(grid, key, from_ms, days)));
    is_found.then(|| Rise {
        span: whole,
        replaced: None,
        before: HistoryScope::all(from_ms, from_ms + DAY_MS),
        after: HistoryScope::all(whole.until_ms - DAY_MS, whole.until_ms),
        since_ms: from_ms + DAY_MS,
        ended_ms: None,
        min_rise: MIN_RISE,
    })
}

fn daily_shares(grid: &Grid, key: FunctionKey, from_ms: i64, days: i64) -> Vec<f64> {
    let timeline = grid.timeline(&[key]);
    (0..days).filter_map(|day| timeline.median(from_ms + day * DAY_MS, from_ms + (day + 1) * DAY_MS)).collect()
}

fn grows_steadily(shares: &[f64]) -> bool {
    let [first, .., last] = shares[..] else { return false };
    let is_steady = shares.windows(2).all(|pair| (pair[1] - pair[0]).abs() <= MAX_PART_OF_DAY * (last - first));
    last - first >= MIN_RISE.added && is_steady
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_creep_is_large_and_has_no_step() {
        let is_creep = |days: [f64; 4]| grows_steadily(&days) && MIN_RISE.is_met([days[0], days[3]].into());
        assert!(is_creep([0.05, 0.07, 0.10, 0.12]));
        for other in [[0.05, 0.05, 0.12, 0.12], [0.01, 0.017, 0.023, 0.03], [0.30, 0.32, 0.34, 0.36]] {
            assert!(!is_creep(other), "{other:?}");
        }
    }
}
