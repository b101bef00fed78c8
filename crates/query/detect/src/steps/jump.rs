//! Finds a jump of the whole cost in the last minutes. It needs only the timeline, and no stacks.
//!
//! The cost has jumped if each point since then is a fifth above the highest one of the 90 minutes before. So the noise of
//! single minutes and a job that runs each hour raise the limit, and are no jump. The point before the first high one can
//! hold a part of the jump, and counts for neither side:
//!
//! ```text
//!   cost   4 5 4 4 6 8 8 9
//!          [before] [since]
//! ```

use crate::canary::MIN_CHANGE;
use crate::fleet::Fleet;
use crate::history::LoadPoint;
use crate::pre_check::{PreCheck, WINDOW_MS};

/// Returns the start of a jump that holds at the end of the data. That of one instance counts, and that of all: an autoscaler
/// soon lowers the first, and the last point of the second lacks the profiles that have not arrived.
pub(super) fn start(fleet: &Fleet) -> Option<i64> {
    let costs: [fn(&LoadPoint) -> f64; 2] = [LoadPoint::per_instance, |point| point.value];
    costs.into_iter().filter_map(|cost| start_in(fleet, cost)).min()
}

fn start_in(fleet: &Fleet, cost: fn(&LoadPoint) -> f64) -> Option<i64> {
    let points = &fleet.whole.points;
    let position = |time_ms: i64| points.partition_point(|point| point.time_ms < time_ms);
    let first = position(fleet.whole.until_ms - WINDOW_MS);
    (first..points.len()).find_map(|at| {
        let time_ms = points[at].time_ms;
        let before = &points[position(time_ms - PreCheck::JUDGED_HISTORY_MS)..at];
        let (_, before) = before.split_last()?;
        let limit = (1.0 + MIN_CHANGE) * before.iter().map(cost).reduce(f64::max)?;
        points[at..].iter().all(|point| cost(point) > limit).then_some(time_ms)
    })
}
