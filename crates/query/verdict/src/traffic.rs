//! Judges a change of the cost with the counts of requests. See ADR 45.
//!
//! Counts divide nothing, because equal code has no constant cost of a request. They answer two questions that the search for
//! causes leaves open: [`mix`] whether a cause is only a busier endpoint, and [`all_requests`] whether a growth of all functions
//! is load.
//!
//! Both work on the [`Traffic`] of two sides. [`coverage`] makes it from the counts and the profiles, without the steps in which
//! `outliers` finds wrong counts. [`changes`] has the ratios between the sides.

pub mod all_requests;
pub mod changes;
pub mod coverage;
pub mod mix;
mod outliers;

use std::collections::BTreeMap;

use flamestore_flamegraph::quantity::{QuantitySeries, Summary};
use flamestore_model::marks::Mark;
use flamestore_model::meaning::is_waiting;
use flamestore_model::meaning::table::{WALL_SAMPLES, WALL_TIME};
use flamestore_model::{ProfileType, QuantityKind, TimeRange};

use crate::labels::group_name;
use coverage::LeftOut;

/// The requests of some profiles, and their cost, in the time that has both.
#[derive(Debug, Clone)]
pub struct Traffic {
    /// Its end is excluded.
    pub range: TimeRange,
    profiles: Summary,
    /// The values of the profiles grow with the work that is done.
    is_work: bool,
    /// The requests are one number, as a load test states it.
    pub(crate) is_one_number: bool,
    requests: Rates,
    costs: Rates,
    /// The rates lack these steps, because their counts are wrong.
    left_out: LeftOut,
}

/// Rates of all instances together, in a second.
#[derive(Debug, Clone, Default)]
pub struct Rates {
    total: f64,
    /// Without the work that has no endpoint.
    by_endpoint: BTreeMap<String, f64>,
}

impl Rates {
    fn of_endpoint(&self, name: &str) -> f64 {
        self.by_endpoint.get(name).copied().unwrap_or(0.0)
    }

    fn of_other_endpoints(&self, name: &str) -> f64 {
        self.by_endpoint.values().sum::<f64>() - self.of_endpoint(name)
    }
}

impl Traffic {
    /// Returns whether the profiles tell their endpoints exactly enough for a verdict.
    pub fn has_exact_endpoints(&self) -> bool {
        !self.profiles.marks.contains(Mark::ROUGH_ENDPOINTS)
    }

    /// Returns the number of minutes that the rates lack, because their counts are wrong.
    pub fn left_out_minutes(&self) -> u64 {
        self.left_out.minutes()
    }

    /// Returns the cost of a request of an endpoint, if the counts and the profiles both have it.
    pub fn cost_of_each_in(&self, endpoint: &str) -> Option<f64> {
        let cost = self.costs.of_endpoint(endpoint) / self.requests.of_endpoint(endpoint);
        cost.is_normal().then_some(cost)
    }

    /// Returns the requests of all instances in a second.
    pub(crate) fn rate(&self) -> f64 {
        self.requests.total
    }

    /// Returns the number of all requests.
    pub(crate) fn number(&self) -> f64 {
        self.rate() * self.profiles.covered_seconds
    }

    fn cost_of_each(&self) -> f64 {
        self.costs.total / self.rate()
    }

    /// Returns the mean cost of the requests of the other endpoints.
    fn cost_of_each_beside(&self, endpoint: &str) -> f64 {
        self.costs.of_other_endpoints(endpoint) / self.requests.of_other_endpoints(endpoint)
    }

    /// Returns the endpoints that the counts and the profiles both have.
    fn known_endpoints(&self) -> impl Iterator<Item = &str> {
        self.requests.by_endpoint.keys().map(String::as_str).filter(|name| self.cost_of_each_in(name).is_some())
    }

    /// Returns the part of the cost within spans whose endpoints have counts.
    fn counted_part(&self) -> f64 {
        let costs = &self.costs.by_endpoint;
        let counted = costs.iter().filter(|(name, _)| self.requests.of_endpoint(name) > 0.0);
        counted.map(|(_, cost)| cost).sum::<f64>() / costs.values().sum::<f64>().max(f64::MIN_POSITIVE)
    }
}

/// Returns whether the values of a type grow with the work that is done.
fn is_work(profile_type: &ProfileType) -> bool {
    QuantityKind::of(profile_type) == QuantityKind::Rate
        && !is_waiting(profile_type)
        && !WALL_TIME.includes(profile_type)
        && !WALL_SAMPLES.includes(profile_type)
}

/// Returns `None` for the work that has no endpoint.
fn endpoint_of(group: &QuantitySeries) -> Option<&str> {
    Some(group_name(group)).filter(|name| !name.is_empty())
}

#[cfg(test)]
pub(crate) mod tests {
    use super::*;

    pub(crate) const BASE: [(&str, f64, f64); 2] = [("price", 100.0, 50.0), ("search", 10.0, 40.0)];

    pub(crate) fn cpu() -> ProfileType {
        ProfileType::parse("process_cpu:cpu:nanoseconds:cpu:nanoseconds").unwrap()
    }

    /// Ten minutes of some instances. An endpoint has its requests and its cost. The empty one is the work outside of them.
    pub(crate) fn traffic(instances: f64, endpoints: &[(&str, f64, f64)]) -> Traffic {
        let mut requests = Rates::default();
        let mut costs = Rates::default();
        for &(name, rate, cost) in endpoints {
            requests.total += rate;
            costs.total += cost;
            if !name.is_empty() {
                requests.by_endpoint.insert(name.to_owned(), rate);
                costs.by_endpoint.insert(name.to_owned(), cost);
            }
        }
        Traffic {
            range: TimeRange::from_millis(0, 600_000),
            profiles: Summary { instances, covered_seconds: 600.0, ..Summary::default() },
            is_work: true,
            is_one_number: false,
            requests,
            costs,
            left_out: LeftOut::default(),
        }
    }

    /// Multiplies the requests and the costs of all endpoints of [`BASE`].
    pub(crate) fn scaled(instances: f64, requests: f64, cost: f64) -> Traffic {
        traffic(instances, &BASE.map(|(name, own, costs)| (name, own * requests, costs * cost)))
    }
}
