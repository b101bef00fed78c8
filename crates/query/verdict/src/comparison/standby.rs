//! Finds the time in which a version ran without load, as before and after the switch of a blue/green deploy.
//!
//! ```text
//! minute            1  2  3  4  5  6  7  8
//! load of blue      9  9  9  9  0  0           serves in minutes 1 to 4
//! load of green           0  0  9  9  9  9     serves in minutes 5 to 8
//! ```
//!
//! A version stands by if its instances cost far less than those of another version at that time, and far less than
//! in its own remaining time. So a baseline beside a canary that costs ten times as much does not.

use flamestore_flamegraph::quantity::QuantityPoint;

use super::run_time::{RunTime, Steps};

/// An instance on standby costs less than this part of one that serves. One that has lost half of its load to new pods costs more.
const MAX_STANDBY_COST: f64 = 0.25;
/// A version stands by before a switch, after its rollback, and after the next switch. Workers that are busy in turns are idle more often.
const MAX_STANDBYS: usize = 3;
/// A pod on standby has single busy steps, such as those of a health check. They end no standby.
const MIN_SERVING_MS: i64 = 30_000;

pub(super) fn time_on_standby(version: Steps<'_>, other: Steps<'_>) -> RunTime {
    let is_idle = |step: &QuantityPoint| {
        other.at(step.time_ms).is_some_and(|of_other| cost([step]) < MAX_STANDBY_COST * cost([of_other]))
    };
    let (idle_steps, busy_steps): (Vec<_>, Vec<_>) = version.series.points.iter().partition(|step| is_idle(step));
    // The step of a switch looks idle, but has some of the load.
    let is_switch = |step: &QuantityPoint| {
        let neighbours_ms = [step.time_ms - version.step_ms, step.time_ms + version.step_ms];
        neighbours_ms.into_iter().filter_map(|time_ms| version.at(time_ms)).any(|neighbour| !is_idle(neighbour))
    };
    let standbys = version.time_of(is_idle).with_gaps_filled(MIN_SERVING_MS).intervals().len();
    if standbys <= MAX_STANDBYS && cost(idle_steps) < MAX_STANDBY_COST * median_cost(&busy_steps) {
        version.time_of(|step| is_idle(step) && !is_switch(step)).with_gaps_filled(MIN_SERVING_MS)
    } else {
        RunTime::default()
    }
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
