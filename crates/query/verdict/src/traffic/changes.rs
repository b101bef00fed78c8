//! The ratios between the traffic of two sides, and their description.
//!
//! The description names an endpoint only if it is large and stands out: its requests have changed unlike those of the others, or
//! the cost of its requests has grown far more than theirs.

use std::collections::BTreeSet;

use flamestore_compare::Sides;
use flamestore_report::MAX_INSTANCE_RATIO;
use flamestore_report::traffic::{EndpointChange, TrafficChange};

use super::Traffic;
use super::all_requests::{self, Circumstances};

/// Equal traffic differs by at most this part: by a tenth, but not by a fifth. Even work that does not depend on the traffic then
/// changes the cost of a request by less than [`all_requests::MIN_CHANGE`].
const SAME_TRAFFIC: f64 = 0.15;
/// An endpoint is large if it has this part of the requests or of the cost. A health check whose requests triple is not.
const LARGE_ENDPOINT: f64 = 0.05;
/// The counts know the endpoints if they have those with this part of the cost within spans. Counts with other names do not.
const MIN_COUNTED: f64 = 0.9;
/// An endpoint stands out if the cost of its requests has grown by this multiple of the others' factor: by 2.5, but not by 1.6.
const DEARER_ENDPOINT: f64 = 2.0;
/// Of more endpoints that stand out, those with the largest changes are named.
const MAX_NAMED_ENDPOINTS: usize = 3;

/// Each method that starts with `of_` returns the ratio of the later side to the earlier one.
#[derive(Clone, Copy)]
pub struct Changes<'a> {
    pub traffic: Sides<&'a Traffic>,
}

impl<'a> Changes<'a> {
    pub fn describe(self, circumstances: Circumstances) -> TrafficChange {
        let Sides { before, after } = self.traffic;
        let is_of_runs = circumstances.is_of_runs;
        let requests = self.traffic.map(if is_of_runs { Traffic::number } else { Traffic::rate });
        let has_other_instances = self.of_instances().ln().abs() > MAX_INSTANCE_RATIO.ln();
        let all_requests = if after.is_work { all_requests::judge(self, circumstances) } else { None };
        TrafficChange {
            before: requests.before,
            after: requests.after,
            change: requests.ratio() - 1.0,
            change_per_instance: (has_other_instances && !is_of_runs).then(|| self.of_requests_per_instance() - 1.0),
            cost_of_each: after.is_work.then(|| self.of_cost_of_each() - 1.0),
            knows_endpoints: self.knows_endpoints(),
            endpoints: self.changed_endpoints(requests.ratio(), all_requests.is_some()),
            all_requests,
            left_out_minutes: before.left_out_minutes() + after.left_out_minutes(),
        }
    }

    /// Replaces the requests of two versions in their description by those of their whole service. A canary has fewer requests
    /// than the version beside it, although the traffic has not changed. Without counts of the service, an instance stands for it.
    pub fn within_service(self, change: TrafficChange, service: Option<Changes<'_>>) -> TrafficChange {
        let of_instance = self.of_requests_per_instance();
        let requests = match service {
            Some(service) => service.traffic.map(Traffic::rate),
            None => Sides { before: change.before, after: change.before * of_instance },
        };
        let differs_in_instance = (of_instance / requests.ratio()).ln().abs() > MAX_INSTANCE_RATIO.ln();
        TrafficChange {
            before: requests.before,
            after: requests.after,
            change: requests.ratio() - 1.0,
            change_per_instance: differs_in_instance.then_some(of_instance - 1.0),
            endpoints: self.changed_endpoints(requests.ratio(), change.all_requests.is_some()),
            ..change
        }
    }

    pub(crate) fn knows_endpoints(self) -> bool {
        self.traffic.before.counted_part() >= MIN_COUNTED
    }

    /// Returns whether the mix has changed. If the counts do not tell it, any growth of the requests can be that of one endpoint.
    pub(crate) fn may_have_busier_endpoint(self) -> bool {
        if self.large_endpoints().len() > 1 {
            !self.has_mix_at(self.of_rate())
        } else {
            self.of_rate() > 1.0 + SAME_TRAFFIC
        }
    }

    /// `of_all` is the reported ratio of all requests. For runs, it is that of their numbers.
    fn changed_endpoints(self, of_all: f64, do_requests_cost_more: bool) -> Vec<EndpointChange> {
        let scale = of_all / self.of_rate();
        let mut changed = Vec::new();
        for name in self.large_endpoints() {
            let of_requests = self.of_rate_in(name);
            let of_others = self.ratio(|side| side.rate() - side.requests.of_endpoint(name));
            let has_other_traffic =
                of_others.is_finite() && !is_same(of_requests * scale) && !is_same(of_requests / of_others);
            let cost_of_each = self.of_cost_of_each_in(name).map(|ratio| ratio - 1.0);
            let cost_of_others = self.ratio(|side| side.cost_of_each_beside(name));
            let is_dearer = cost_of_each.is_some_and(|change| 1.0 + change >= DEARER_ENDPOINT * cost_of_others);
            if of_requests.is_finite() && (has_other_traffic || (do_requests_cost_more && is_dearer)) {
                changed.push(EndpointChange { name: name.to_owned(), change: of_requests * scale - 1.0, cost_of_each });
            }
        }
        changed.sort_by(|a, b| size_of_change(b).total_cmp(&size_of_change(a)));
        changed.truncate(MAX_NAMED_ENDPOINTS);
        changed
    }

    fn large_endpoints(self) -> BTreeSet<&'a str> {
        let mut large = BTreeSet::new();
        for side in [self.traffic.before, self.traffic.after] {
            large.extend(side.requests.by_endpoint.keys().map(String::as_str).filter(|name| is_large(side, name)));
        }
        large
    }

    /// Returns whether the requests, and those of each large endpoint, have changed by about a factor.
    pub(super) fn has_mix_at(self, factor: f64) -> bool {
        is_same(self.of_rate() / factor)
            && self.large_endpoints().into_iter().all(|name| is_same(self.of_rate_in(name) / factor))
    }

    pub(crate) fn has_less_traffic(self) -> bool {
        self.of_requests_per_instance() < 1.0 - SAME_TRAFFIC
    }

    pub(crate) fn has_more_traffic(self) -> bool {
        self.of_requests_per_instance() > 1.0 + SAME_TRAFFIC
    }

    pub(super) fn of_instances(self) -> f64 {
        self.ratio(|side| side.profiles.instances)
    }

    pub(super) fn of_rate(self) -> f64 {
        self.ratio(Traffic::rate)
    }

    pub(super) fn of_number(self) -> f64 {
        self.ratio(Traffic::number)
    }

    fn of_rate_in(self, endpoint: &str) -> f64 {
        self.ratio(|side| side.requests.of_endpoint(endpoint))
    }

    pub(super) fn of_requests_per_instance(self) -> f64 {
        self.of_rate() / self.of_instances()
    }

    pub(crate) fn of_cost_per_instance(self) -> f64 {
        self.ratio(|side| side.costs.total) / self.of_instances()
    }

    pub(super) fn of_cost_of_each(self) -> f64 {
        self.ratio(Traffic::cost_of_each)
    }

    fn of_cost_of_each_in(self, endpoint: &str) -> Option<f64> {
        let Sides { before, after } = self.traffic;
        if !after.is_work {
            return None;
        }
        Some(after.cost_of_each_in(endpoint)? / before.cost_of_each_in(endpoint)?)
    }

    /// A dearer mix raises the mean cost of a request, although no request costs more. This ratio lacks that effect.
    pub(crate) fn of_cost_at_equal_mix(self) -> f64 {
        self.of_cost_of_each() / self.of_mix()
    }

    /// Returns the ratio of the mean cost of a request that the mix alone brings. It is 1 if no endpoint is known.
    pub(super) fn of_mix(self) -> f64 {
        let ratio = self.ratio(|side| mean_cost_with(side, self.traffic.before));
        if ratio.is_normal() { ratio } else { 1.0 }
    }

    fn ratio(self, value: impl Fn(&Traffic) -> f64) -> f64 {
        self.traffic.map(value).ratio()
    }
}

/// Returns whether a ratio of requests is near enough to 1 for equal traffic.
pub(super) fn is_same(ratio: f64) -> bool {
    (ratio - 1.0).abs() <= SAME_TRAFFIC
}

fn is_large(side: &Traffic, endpoint: &str) -> bool {
    [&side.requests, &side.costs].iter().any(|rates| rates.of_endpoint(endpoint) >= LARGE_ENDPOINT * rates.total)
}

fn size_of_change(endpoint: &EndpointChange) -> f64 {
    endpoint.change.ln_1p().abs().max(endpoint.cost_of_each.map_or(0.0, f64::ln_1p))
}

/// Returns the mean cost of the requests of `side`, if each cost what it did in `baseline`. A request of an endpoint that the
/// baseline does not know has the mean cost of those that it knows.
fn mean_cost_with(side: &Traffic, baseline: &Traffic) -> f64 {
    let usual_cost = known_cost(baseline, baseline) / known_requests(baseline, baseline);
    let unknown_requests = side.rate() - known_requests(side, baseline);
    (known_cost(side, baseline) + usual_cost * unknown_requests) / side.rate()
}

fn known_requests(side: &Traffic, baseline: &Traffic) -> f64 {
    baseline.known_endpoints().map(|name| side.requests.of_endpoint(name)).sum()
}

fn known_cost(side: &Traffic, baseline: &Traffic) -> f64 {
    let endpoints = baseline.known_endpoints();
    endpoints.filter_map(|name| Some(baseline.cost_of_each_in(name)? * side.requests.of_endpoint(name))).sum()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::traffic::tests::{BASE, scaled, traffic};

    fn describe(before: &Traffic, after: &Traffic) -> TrafficChange {
        Changes { traffic: Sides { before, after } }.describe(Circumstances::default())
    }

    /// Returns the names of the endpoints that stand out.
    fn named(before: &[(&str, f64, f64)], after: &[(&str, f64, f64)]) -> Vec<String> {
        let change = describe(&traffic(3.0, before), &traffic(3.0, after));
        change.endpoints.into_iter().map(|endpoint| endpoint.name).collect()
    }

    #[test]
    fn only_an_endpoint_that_stands_out_is_named() {
        let lines = |after: &Traffic| describe(&traffic(3.0, &BASE), after).lines(str::to_owned);
        assert_eq!(lines(&scaled(3.0, 1.8, 1.8)), ["requests +80 %; cost of each 0 %"]);
        assert_eq!(
            lines(&traffic(3.0, &[BASE[0], ("search", 30.0, 120.0)])),
            ["requests +18 %; cost of each +60 %", "search has 3.0 times the requests, at the same cost of each"]
        );
        assert_eq!(lines(&scaled(3.0, 1.0, 1.5)), ["requests 0 %; cost of each +50 %"]);
        assert_eq!(
            lines(&traffic(3.0, &[BASE[0], ("search", 10.0, 100.0)])),
            ["requests 0 %; cost of each +67 %", "search has the same requests; cost of each +150 %"]
        );
        assert!(named(&BASE, &[BASE[0], ("search", 10.0, 64.0)]).is_empty());
    }

    #[test]
    fn the_requests_of_a_canary_are_those_of_its_service() {
        let words = |canary: Traffic, service: Option<&Traffic>| {
            let versions = Changes { traffic: Sides { before: &scaled(3.0, 3.0, 3.0), after: &canary } };
            let service = service.map(|whole| Changes { traffic: Sides { before: whole, after: whole } });
            versions.within_service(versions.describe(Circumstances::default()), service).lines(str::to_owned)
        };
        let whole = scaled(4.0, 4.0, 4.2);
        assert_eq!(words(scaled(1.0, 1.0, 1.2), Some(&whole)), ["requests 0 %; cost of each +20 %"]);
        assert_eq!(words(scaled(1.0, 1.0, 1.2), None), ["requests 0 %; cost of each +20 %"]);
        assert_eq!(
            words(scaled(1.0, 0.5, 0.6), Some(&whole)),
            ["requests 0 % (-50 % per instance); cost of each +20 %"]
        );
    }

    #[test]
    fn a_small_change_and_a_small_endpoint_are_not_named() {
        assert!(named(&BASE, &[BASE[0], ("search", 11.0, 44.0)]).is_empty());
        assert_eq!(named(&BASE, &[BASE[0], ("search", 12.0, 48.0)]), ["search"]);
        assert!(named(&[BASE[0], ("health", 1.0, 0.1)], &[BASE[0], ("health", 3.0, 0.3)]).is_empty());
    }

    #[test]
    fn the_endpoints_with_the_largest_changes_are_named() {
        let before = [BASE[0], ("a", 1.0, 9.0), ("b", 1.0, 9.0), ("c", 1.0, 9.0), ("d", 1.0, 9.0)];
        let after = [BASE[0], ("a", 2.0, 18.0), ("b", 3.0, 27.0), ("c", 4.0, 36.0), ("d", 5.0, 45.0)];
        assert_eq!(named(&before, &after), ["d", "c", "b"]);
    }

    #[test]
    fn counts_with_other_names_know_no_endpoints() {
        let knows = |endpoints: &[_]| describe(&traffic(3.0, endpoints), &traffic(3.0, endpoints)).knows_endpoints;
        assert!(knows(&[BASE[0], ("job", 0.0, 2.0)]));
        assert!(!knows(&[BASE[0], ("search", 0.0, 40.0), ("/search", 10.0, 0.0)]));
    }
}
