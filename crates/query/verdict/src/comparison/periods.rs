//! Splits a version that stopped and came back into its periods, and chooses the two periods that are compared.
//!
//! ```text
//! minute          1  2  3  4  5  6  7  8  9
//! pods of old     2  2  2  2        2  2  2     two periods, of which the first is compared
//! pods of new              2  2  2  2
//! ```
//!
//! Each period then has its own rollouts, like a version that ran once.
//!
//! A version has stopped only if another one ran in its place. So an outage or the time between two jobs ends no period.

use std::ops::Range;

use flamestore_compare::Sides;
use flamestore_flamegraph::quantity::{QuantityPoint, QuantitySeries, Summary};

use super::shared_ms;
use super::standby::time_of;

/// A pod that restarts, or loses a profile of 15 seconds, leaves a shorter gap. A quick rollback leaves a longer one.
const MIN_GAP_MS: i64 = 30_000;
/// Another version must run in this part of a gap. A job that runs for five minutes between two hourly ones does not.
const MIN_PART_OF_GAP: f64 = 0.5;
/// A period must share this part of another one to have run beside it. The first pod of a rollback does not.
const MIN_PART_BESIDE: f64 = 0.5;

/// Returns at least one period. The steps in `standby_ms` count as a gap. Of each summary, only the first and the last time are set.
pub(super) fn split(
    version: &QuantitySeries,
    step_ms: i64,
    standby_ms: Option<Range<i64>>,
    others: &[&QuantitySeries],
) -> Vec<QuantitySeries> {
    let standby_ms = standby_ms.unwrap_or_default();
    let mut periods = Vec::new();
    let mut first_ms = version.summary.first_ms;
    let running = version.points.iter().filter(|step| step.instances > 0.0 && !standby_ms.contains(&step.time_ms));
    for (last, next) in running.clone().zip(running.skip(1)) {
        let gap_ms = last.time_ms + length_ms(last)..next.time_ms + step_ms - length_ms(next);
        let lacks_step = last.time_ms + step_ms < next.time_ms;
        if lacks_step && is_replaced(&gap_ms, others) {
            periods.push(within(version, first_ms..gap_ms.start, step_ms));
            first_ms = gap_ms.end;
        }
    }
    periods.push(within(version, first_ms..version.summary.last_ms, step_ms));
    periods
}

/// Returns the longest period of the side with less time. Of the other side, it returns the period that ran beside that one, as a
/// baseline does beside its canary, or else the longest.
pub(super) fn compared(sides: Sides<&[QuantitySeries]>) -> Option<Sides<&QuantitySeries>> {
    let all_ms = sides.map(|periods| periods.iter().map(duration_ms).sum::<i64>());
    if all_ms.before < all_ms.after {
        let before = longest(sides.before)?;
        Some(Sides { before, after: counterpart(before, sides.after)? })
    } else {
        let after = longest(sides.after)?;
        Some(Sides { before: counterpart(after, sides.before)?, after })
    }
}

fn longest(periods: &[QuantitySeries]) -> Option<&QuantitySeries> {
    periods.iter().max_by_key(|period| duration_ms(period))
}

fn counterpart<'a>(chosen: &QuantitySeries, periods: &'a [QuantitySeries]) -> Option<&'a QuantitySeries> {
    let min_ms = MIN_PART_BESIDE * duration_ms(chosen) as f64;
    let beside = periods.iter().find(|it| shared_ms(Sides { before: it.summary, after: chosen.summary }) >= min_ms);
    beside.or_else(|| longest(periods))
}

fn is_replaced(gap_ms: &Range<i64>, others: &[&QuantitySeries]) -> bool {
    let whole_ms = gap_ms.end - gap_ms.start;
    whole_ms >= MIN_GAP_MS
        && others.iter().any(|other| {
            let steps = other.points.iter().filter(|step| step.instances > 0.0 && gap_ms.contains(&step.time_ms));
            steps.map(length_ms).sum::<i64>() as f64 >= MIN_PART_OF_GAP * whole_ms as f64
        })
}

fn within(version: &QuantitySeries, time_ms: Range<i64>, step_ms: i64) -> QuantitySeries {
    let steps = version.points.iter().filter(|it| time_ms.start < it.time_ms + step_ms && it.time_ms < time_ms.end);
    let summary = Summary { first_ms: time_ms.start, last_ms: time_ms.end.max(time_ms.start), ..Summary::default() };
    QuantitySeries { labels: Vec::new(), summary, points: steps.cloned().collect() }
}

/// Returns the time of a step in which its version ran.
fn length_ms(step: &QuantityPoint) -> i64 {
    (step.seconds * 1e3).round() as i64
}

fn duration_ms(period: &QuantitySeries) -> i64 {
    let time_ms = time_of(period);
    time_ms.end - time_ms.start
}

#[cfg(test)]
mod tests {
    use flamestore_model::time::MINUTE_MS;

    use super::*;
    use crate::comparison::rollout::tests::digits;

    fn times_ms(version: &QuantitySeries, other: &str) -> Vec<Range<i64>> {
        split(version, MINUTE_MS, None, &[&digits(other)]).iter().map(time_of).collect()
    }

    #[test]
    fn only_a_gap_in_which_another_version_ran_ends_a_period() {
        let count = |version, other| times_ms(&digits(version), other).len();
        assert_eq!(count("22  22  22", "  22  22"), 3);
        assert_eq!(count("22   22", "22   22"), 1, "an outage");
        assert_eq!(count("2     2", "   2"), 1, "jobs");
        assert_eq!(count("22 22", " 222"), 2, "a quick rollback");
        let mut restarted = digits("111");
        restarted.points[2].time_ms += 15_000;
        assert_eq!(times_ms(&restarted, "1111").len(), 1, "a restart");
    }

    #[test]
    fn a_period_ends_and_begins_within_a_step() {
        let mut version = digits("22  22");
        version.points[1].seconds = 15.0;
        version.points[2].seconds = 20.0;
        assert_eq!(times_ms(&version, " 2222"), [0..75_000, 280_000..360_000]);
    }
}
