//! Finds the steps in which the counts of requests are wrong, as after a counter has fallen once, or while their store lags.
//!
//! The cost of a request is then far from that of the other steps. Such a step stays if the cost has followed the counts, as at
//! night, or has moved further than they, as in a warm-up or in a job.

use std::collections::{BTreeMap, BTreeSet};

use flamestore_flamegraph::quantity::{Quantities, QuantityPoint, QuantitySeries};

/// Fewer steps have no usual value.
const MIN_STEPS: usize = 3;
/// The counts and the cost of a request must both be this factor from their medians. A store that lacks one of three nodes gives 1.5.
const MIN_FACTOR: f64 = 1.4;
/// The cost of a request must also be this many median deviations from its median.
const MIN_DEVIATIONS: f64 = 6.0;
/// The counts must also be this many standard deviations of a Poisson process from their median.
const MIN_SIGMAS: f64 = 5.0;
/// The cost has followed the counts if it has this part of their change. Work beside the requests keeps it below 1.
/// Counts that are twice too high never reach it, however high the real peak is.
const MIN_FOLLOWED: f64 = 0.5;
/// An endpoint with a smaller part of the cost has too few samples in a step to be judged alone.
const MIN_COST_SHARE: f64 = 0.02;

/// Rates in a second.
#[derive(Debug, Clone, Copy)]
struct Step {
    requests: f64,
    cost: f64,
    /// The time with counts.
    seconds: f64,
}

/// By their start.
type Steps = BTreeMap<i64, Step>;

/// Returns the starts of the steps with wrong counts. Both quantities have the same steps, and are grouped by endpoint.
pub(super) fn wrong_steps(requests: &Quantities, costs: &Quantities) -> BTreeSet<i64> {
    let mut endpoints = Vec::new();
    for cost in costs.groups.iter().filter(|group| group.summary.share >= MIN_COST_SHARE) {
        let counted =
            requests.groups.iter().find(|group| group.labels == cost.labels && super::endpoint_of(group).is_some());
        endpoints.extend(counted.map(|counted| steps_of(&requests.total, counted, cost)));
    }
    outliers_of_service(steps_of(&requests.total, &requests.total, &costs.total), &endpoints)
}

/// Returns the steps that have a cost, and counts of any endpoint. Requests that such a step lacks are 0.
fn steps_of(all_requests: &QuantitySeries, requests: &QuantitySeries, costs: &QuantitySeries) -> Steps {
    let numbers = BTreeMap::from_iter(requests.points.iter().map(|point| (point.time_ms, point.value * point.seconds)));
    let costs = BTreeMap::from_iter(costs.points.iter().map(|point| (point.time_ms, point.value)));
    let step = |point: &QuantityPoint| {
        let requests = numbers.get(&point.time_ms).map_or(0.0, |number| number / point.seconds);
        Some((point.time_ms, Step { requests, cost: *costs.get(&point.time_ms)?, seconds: point.seconds }))
    };
    all_requests.points.iter().filter_map(step).collect()
}

/// A burst of a cheap endpoint hardly changes the total cost. So the total is judged with the usual requests of the endpoints
/// that are judged alone.
fn outliers_of_service(mut total: Steps, endpoints: &[Steps]) -> BTreeSet<i64> {
    for endpoint in endpoints {
        let usual = median(endpoint.values().map(|step| step.requests));
        for (time_ms, step) in endpoint {
            total.entry(*time_ms).and_modify(|total| total.requests += usual - step.requests);
        }
    }
    endpoints.iter().chain([&total]).flat_map(outliers).collect()
}

fn outliers(steps: &Steps) -> Vec<i64> {
    let busy = || steps.iter().filter(|(_, step)| step.requests > 0.0 && step.cost > 0.0);
    if busy().count() < MIN_STEPS {
        return Vec::new();
    }
    let median_of = |value: &dyn Fn(&Step) -> f64| median(busy().map(|(_, step)| value(step)));
    let per_cost = |step: &Step| (step.requests / step.cost).ln();
    let usual_requests = median_of(&|step| step.requests);
    let usual_cost = median_of(&|step| step.cost);
    let usual_per_cost = median_of(&per_cost);
    let deviation = |step: &Step| (per_cost(step) - usual_per_cost).abs();
    let max_deviation = MIN_FACTOR.ln().max(MIN_DEVIATIONS * median_of(&deviation));
    let is_wrong = |step: &Step| {
        let of_requests = step.requests / usual_requests;
        let of_cost = step.cost / usual_cost;
        let sigma = (step.requests.max(usual_requests) / step.seconds).sqrt();
        let has_moved = of_requests.ln().abs() > MIN_FACTOR.ln().max(of_cost.ln().abs())
            && (step.requests - usual_requests).abs() > MIN_SIGMAS * sigma;
        has_moved && deviation(step) > max_deviation && (of_cost - 1.0) / (of_requests - 1.0) < MIN_FOLLOWED
    };
    steps.iter().filter(|(_, step)| step.cost > 0.0 && is_wrong(step)).map(|(time_ms, _)| *time_ms).collect()
}

/// Takes the lower of two middle values, because a spike does more harm than a dip.
fn median(values: impl Iterator<Item = f64>) -> f64 {
    let mut values = Vec::from_iter(values);
    values.sort_by(f64::total_cmp);
    values.get(values.len().saturating_sub(1) / 2).copied().unwrap_or(0.0)
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Twenty minutes with a little noise. The first `count` of them have some factors on their requests and their cost.
    fn minutes(rate: f64, count: i64, of_requests: f64, of_cost: f64) -> Steps {
        let step = |minute: i64| {
            let (of_requests, of_cost) = if minute < count { (of_requests, of_cost) } else { (1.0, 1.0) };
            let noise = 1.0 + 0.02 * (minute % 3) as f64;
            (minute, Step { requests: rate * of_requests, cost: of_cost * noise, seconds: 60.0 })
        };
        (0..20).map(step).collect()
    }

    #[test]
    fn only_counts_that_the_cost_does_not_follow_are_wrong() {
        for (case, steps, wrong) in [
            ("a spike", minutes(10.0, 2, 28.0, 1.0), 2),
            ("a spike in half of the time", minutes(10.0, 10, 28.0, 1.0), 10),
            ("a missing node", minutes(100.0, 5, 0.67, 1.0), 5),
            ("counts of 0", minutes(10.0, 9, 0.0, 1.0), 9),
            ("no rare request", minutes(0.05, 9, 0.0, 1.0), 0),
            ("a spike in a real peak", minutes(10.0, 2, 4.0 * 2.2, 2.2), 2),
            ("double counts in a high peak", minutes(10.0, 2, 2.0 * 5.0, 5.0), 2),
            ("counts of 0 in a real peak", minutes(10.0, 2, 0.0, 2.2), 2),
            ("a pause with background work", minutes(10.0, 6, 0.0, 0.3), 0),
            ("a job that delays requests", minutes(10.0, 2, 0.5, 3.0), 0),
            ("a real peak", minutes(10.0, 2, 28.0, 15.0), 0),
            ("a night with background work", minutes(10.0, 6, 0.1, 0.4), 0),
            ("a warm-up", minutes(10.0, 2, 1.0, 5.0), 0),
            ("a few rare requests", minutes(0.05, 2, 4.0, 1.0), 0),
        ] {
            assert_eq!(outliers(&steps), Vec::from_iter(0..wrong), "{case}");
        }
    }

    #[test]
    fn an_endpoint_without_a_point_has_no_requests() {
        let series = |minutes: std::ops::Range<i64>| {
            let point = |time_ms| QuantityPoint {
                time_ms,
                value: 10.0,
                instances: 1.0,
                seconds: 60.0,
                annotations: Vec::new(),
                exemplar: None,
            };
            QuantitySeries { points: minutes.map(point).collect(), ..QuantitySeries::default() }
        };
        // The first two minutes have no counts at all, so no rate includes them.
        assert_eq!(outliers(&steps_of(&series(2..20), &series(5..20), &series(0..20))), [2, 3, 4]);
    }

    #[test]
    fn endpoints_are_judged_by_their_own_cost() {
        let wrong = |total, endpoint| outliers_of_service(total, &[endpoint]).len();
        assert_eq!(wrong(minutes(100.0, 2, 1.2, 1.0), minutes(1.0, 2, 21.0, 1.0)), 2, "a spike in a rare endpoint");
        assert_eq!(wrong(minutes(100.0, 2, 3.0, 1.1), minutes(50.0, 2, 5.0, 5.0)), 0, "a burst of a cheap endpoint");
        assert_eq!(wrong(minutes(100.0, 2, 3.0, 1.0), minutes(50.0, 0, 1.0, 1.0)), 2, "a spike in another endpoint");
    }
}
