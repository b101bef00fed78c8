//! Finds the steps in which the counts of requests are wrong, as after a counter has fallen once, or while their store lags.
//!
//! A step is wrong if all of this holds, for the service or for one of its larger endpoints:
//!
//! 1. Its requests are far from the usual ones, and have moved further than its cost. In a warm-up or a job, the cost moves further.
//! 2. The cost of a request is far from the usual one.
//! 3. The cost has not followed the requests. At night, or in a real peak, it does.
//!
//! *Usual* is the median of the steps that have requests and a cost.

use std::collections::{BTreeMap, BTreeSet};

use flamestore_flamegraph::quantity::{Quantities, QuantityPoint, QuantitySeries};

/// Of two steps that differ, neither is the usual one.
const MIN_STEPS: usize = 3;
/// The counts and the cost of a request must both be this factor from their medians. A store that lacks one of three nodes gives 1.5.
const MIN_FACTOR: f64 = 1.4;
/// The cost of a request must also be this many median deviations from its median. So an endpoint whose requests always differ
/// in their cost has no wrong steps.
const MIN_DEVIATIONS: f64 = 6.0;
/// The counts must also be this many standard deviations of a Poisson process from their median. Twelve requests in a minute
/// instead of three are chance.
const MIN_SIGMAS: f64 = 5.0;
/// The cost has followed the counts if it has this part of their change. Work beside the requests keeps it below 1.
/// Counts that are twice too high never reach it, however high the real peak is.
const MIN_FOLLOWED: f64 = 0.5;
/// An endpoint with a smaller part of the cost, such as 1 %, has too few samples in a step to be judged alone.
const MIN_COST_SHARE: f64 = 0.02;

/// Rates in a second.
#[derive(Debug, Clone, Copy)]
struct Step {
    requests: f64,
    cost: f64,
    /// The time with counts.
    seconds: f64,
}

/// The medians of some steps.
struct Usual {
    requests: f64,
    cost: f64,
    /// Of [`Step::log_of_requests_per_cost`].
    log_of_requests_per_cost: f64,
    /// A step may differ from that by so much.
    max_deviation: f64,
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
    let Some(usual) = Usual::of(steps) else { return Vec::new() };
    steps.iter().filter(|(_, step)| step.is_wrong(&usual)).map(|(time_ms, _)| *time_ms).collect()
}

impl Usual {
    fn of(steps: &Steps) -> Option<Usual> {
        let busy = Vec::from_iter(steps.values().filter(|step| step.requests > 0.0 && step.cost > 0.0));
        if busy.len() < MIN_STEPS {
            return None;
        }
        let log_of_requests_per_cost = median(busy.iter().map(|step| step.log_of_requests_per_cost()));
        let deviations = busy.iter().map(|step| (step.log_of_requests_per_cost() - log_of_requests_per_cost).abs());
        Some(Usual {
            requests: median(busy.iter().map(|step| step.requests)),
            cost: median(busy.iter().map(|step| step.cost)),
            log_of_requests_per_cost,
            max_deviation: MIN_FACTOR.ln().max(MIN_DEVIATIONS * median(deviations)),
        })
    }
}

impl Step {
    fn is_wrong(&self, usual: &Usual) -> bool {
        self.cost > 0.0
            && self.has_unusual_requests(usual)
            && self.has_unusual_cost_of_each(usual)
            && self.followed_part(usual) < MIN_FOLLOWED
    }

    fn has_unusual_requests(&self, usual: &Usual) -> bool {
        let change_of_requests = (self.requests / usual.requests).ln().abs();
        let change_of_cost = (self.cost / usual.cost).ln().abs();
        let sigma = (self.requests.max(usual.requests) / self.seconds).sqrt();
        change_of_requests > MIN_FACTOR.ln().max(change_of_cost)
            && (self.requests - usual.requests).abs() > MIN_SIGMAS * sigma
    }

    fn has_unusual_cost_of_each(&self, usual: &Usual) -> bool {
        (self.log_of_requests_per_cost() - usual.log_of_requests_per_cost).abs() > usual.max_deviation
    }

    /// Returns the change of the cost as a part of the change of the requests.
    fn followed_part(&self, usual: &Usual) -> f64 {
        (self.cost / usual.cost - 1.0) / (self.requests / usual.requests - 1.0)
    }

    fn log_of_requests_per_cost(&self) -> f64 {
        (self.requests / self.cost).ln()
    }
}

/// Takes the lower of two middle values, because a spike does more harm than a dip.
fn median(values: impl Iterator<Item = f64>) -> f64 {
    let mut values = Vec::from_iter(values);
    values.sort_by(f64::total_cmp);
    values.get(values.len().saturating_sub(1) / 2).copied().unwrap_or(0.0)
}

#[cfg(test)]
mod tests {
    use flamestore_flamegraph::quantity::Summary;

    use super::*;
    use crate::labels::tests::{group, quantities};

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
    fn steps_without_a_usual_value_are_not_wrong() {
        let steps = |rates: &[f64]| -> Steps {
            (0..).zip(rates.iter().map(|rate| Step { requests: *rate, cost: 1.0, seconds: 60.0 })).collect()
        };
        assert!(outliers(&steps(&[100.0, 300.0])).is_empty());
        assert_eq!(outliers(&steps(&[100.0, 300.0, 100.0])), [1]);
        assert!(outliers(&steps(&[100.0, 300.0, 70.0, 140.0, 50.0])).is_empty());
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

        let wrong_with_share = |share| {
            let labelled = group("span_name", "search", Summary { share, ..Summary::default() });
            let with_endpoint = |minutes| Quantities {
                total: series(0..20),
                ..quantities(
                    Summary::default(),
                    vec![QuantitySeries { points: series(minutes).points, ..labelled.clone() }],
                )
            };
            wrong_steps(&with_endpoint(5..20), &with_endpoint(0..20)).len()
        };
        assert_eq!(wrong_with_share(0.1), 5);
        assert_eq!(wrong_with_share(0.01), 0, "a small endpoint is not judged alone");
    }

    #[test]
    fn endpoints_are_judged_by_their_own_cost() {
        let wrong = |total, endpoint| outliers_of_service(total, &[endpoint]).len();
        assert_eq!(wrong(minutes(100.0, 2, 1.2, 1.0), minutes(1.0, 2, 21.0, 1.0)), 2, "a spike in a rare endpoint");
        assert_eq!(wrong(minutes(100.0, 2, 3.0, 1.1), minutes(50.0, 2, 5.0, 5.0)), 0, "a burst of a cheap endpoint");
        assert_eq!(wrong(minutes(100.0, 2, 3.0, 1.0), minutes(50.0, 0, 1.0, 1.0)), 2, "a spike in another endpoint");
    }
}
