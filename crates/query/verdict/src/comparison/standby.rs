//! Finds the time in which a version served, and did not stand by as before and after the switch of a blue/green deploy.
//!
//! ```text
//! minute            1  2  3  4  5  6  7  8
//! load of blue      9  9  9  9  0  0           serves in minutes 1 to 4
//! load of green           0  0  9  9  9  9     serves in minutes 5 to 8
//! ```
//!
//! A version stands by if its instances cost far less than those of another version at that time, and far less than
//! in its own remaining time. So a baseline beside a canary that costs ten times as much does not.

use flamestore_flamegraph::quantity::{QuantityPoint, QuantitySeries};

use super::run_time::RunTime;
use super::time::MAX_PROFILE_MS;

/// An instance on standby costs less than this part of one that serves. One that has lost half of its load to new pods costs more.
const MAX_STANDBY_COST: f64 = 0.25;
/// A version stands by before a switch, after its rollback, and after the next switch. Workers that are busy in turns are idle more often.
const MAX_STANDBYS: usize = 3;

pub(super) fn serving(version: &QuantitySeries, step_ms: i64, other: &QuantitySeries) -> RunTime {
    let is_idle = |step: &QuantityPoint| {
        cost_at(other, step.time_ms).is_some_and(|of_other| cost([step]) < MAX_STANDBY_COST * of_other)
    };
    let (idle_steps, busy_steps): (Vec<_>, Vec<_>) = version.points.iter().partition(|step| is_idle(step));
    let is_busy_at = |time_ms: i64| busy_steps.binary_search_by_key(&time_ms, |step| step.time_ms).is_ok();
    // The step of a switch looks idle, but has some of the load.
    let is_switch = |step: &QuantityPoint| is_busy_at(step.time_ms - step_ms) || is_busy_at(step.time_ms + step_ms);
    let standbys = RunTime::of(version, step_ms, is_idle).with_gaps_filled(MAX_PROFILE_MS).intervals().len();
    let stands_by = standbys <= MAX_STANDBYS && cost(idle_steps) < MAX_STANDBY_COST * median_cost(&busy_steps);
    RunTime::of(version, step_ms, |step| !stands_by || !is_idle(step) || is_switch(step))
}

fn cost_at(version: &QuantitySeries, time_ms: i64) -> Option<f64> {
    if !(version.summary.first_ms..version.summary.last_ms).contains(&time_ms) {
        return None;
    }
    let begun = version.points.partition_point(|step| step.time_ms <= time_ms);
    version.points[..begun].last().map(|step| cost([step]))
}

/// Returns 0 without steps.
fn median_cost(steps: &[&QuantityPoint]) -> f64 {
    let mut costs = Vec::from_iter(steps.iter().map(|step| cost([*step])));
    costs.sort_by(f64::total_cmp);
    costs.get(costs.len() / 2).copied().unwrap_or(0.0)
}

/// Returns the cost of an instance in some steps.
pub(super) fn cost<'a>(steps: impl IntoIterator<Item = &'a QuantityPoint> + Clone) -> f64 {
    let value: f64 = steps.clone().into_iter().map(|step| step.value).sum();
    let instances: f64 = steps.into_iter().map(|step| step.instances).sum();
    value / instances
}
