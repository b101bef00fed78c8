//! Tells whether a cause is only another mix of requests.
//!
//! Equal code would cost in each endpoint what it did before, times the change of that endpoint's requests. A cause is traffic if
//! this predicts most of the change of its share, and leaves only a small remainder.
//!
//! For example, a function costs 40 in the endpoint `search`, whose requests triple. It is traffic if it then costs 120, and it
//! stays a cause if it costs 160.

use flamestore_compare::{Side, Sides};
use flamestore_detect::Finding;
use flamestore_model::frame::{CodeKind, Frame, OwnCode, RuntimeWork};
use flamestore_model::labels::names::SPAN_NAME;
use flamestore_report::{Row, RowKind};

use super::all_requests::MIN_CHANGE;
use super::{Rates, Traffic};
use crate::confined::LabelSums;

/// The mix must predict this part of the change of a function. A tenth more requests do not explain a quarter more cost.
const MIN_PREDICTED: f64 = 2.0 / 3.0;
/// The mix is the same if the changes of all endpoints lie within this factor, as with 2 % more requests in one of them.
const SAME_MIX: f64 = 1.03;

/// A cause of a comparison or a finding.
#[derive(Debug, Clone)]
pub struct ChangedFunction {
    pub name: String,
    has_own_caller: bool,
    has_grown: bool,
    /// Chance can change its cost by this part.
    noise: f64,
}

/// The change of the requests of each endpoint.
pub struct Mix<'a> {
    costs: Sides<&'a Rates>,
    /// The endpoints that the earlier side knows.
    endpoints: Vec<Endpoint<'a>>,
    /// The ratio between the sides of all requests.
    of_all: f64,
    /// The extremes of all these ratios.
    lowest: f64,
    highest: f64,
}

struct Endpoint<'a> {
    name: &'a str,
    /// The ratio between the sides of its requests.
    ratio: f64,
}

impl ChangedFunction {
    pub fn of_row(row: &Row) -> Self {
        ChangedFunction {
            name: row.name.clone(),
            has_own_caller: row.caller.is_some(),
            has_grown: row.kind == RowKind::Slower,
            noise: row.noise / row.total.left.share.max(row.total.right.share),
        }
    }

    pub fn of_finding(found: &Finding) -> Self {
        let Sides { before, after } = found.shares;
        ChangedFunction {
            name: found.function_label(),
            has_own_caller: found.caller.is_some(),
            has_grown: true,
            noise: before.error.hypot(after.error) / after.share,
        }
    }

    /// The runtime and the standard library also work for an endpoint outside of its spans, as in garbage collection.
    fn serves_any_endpoint(&self) -> bool {
        let kind = Frame { name: &self.name, ..Frame::default() }.origin(OwnCode::default()).kind;
        let is_built_in = matches!(kind, CodeKind::Runtime | CodeKind::StandardLibrary);
        !self.has_own_caller && (is_built_in || RuntimeWork::of(&self.name).is_some())
    }
}

/// Turns the plain sums of a function into rates that fit those of its service.
pub fn rates_of_function(sums: &LabelSums, service: &Traffic) -> Rates {
    let scale = service.costs.total / service.profiles.sum.max(1.0);
    let named = sums.by(SPAN_NAME).into_iter().filter(|(name, _)| !name.is_empty());
    let by_endpoint = named.map(|(name, sum)| (name.to_owned(), sum * scale)).collect();
    Rates { total: sums.total() * scale, by_endpoint }
}

impl<'a> Mix<'a> {
    /// Returns `None` if the mix is the same, or unknown.
    pub fn of(traffic: Sides<&'a Traffic>) -> Option<Self> {
        let ratio_of = |name: &str| traffic.map(|side| side.requests.of_endpoint(name)).ratio();
        let known = traffic.before.known_endpoints();
        let endpoints = Vec::from_iter(known.map(|name| Endpoint { name, ratio: ratio_of(name) }));
        let of_all = traffic.map(Traffic::rate).ratio();
        let lowest = endpoints.iter().map(|endpoint| endpoint.ratio).fold(of_all, f64::min);
        let highest = endpoints.iter().map(|endpoint| endpoint.ratio).fold(of_all, f64::max);
        let costs = traffic.map(|side| &side.costs);
        (highest > SAME_MIX * lowest).then_some(Mix { costs, endpoints, of_all, lowest, highest })
    }

    /// Returns the endpoint whose requests explain the change of a function, if there is one.
    pub fn endpoint_behind(&self, function: &Sides<Rates>, changed: &ChangedFunction) -> Option<&'a str> {
        let predicted = self.predicted_cost(&function.before, self.ratio_outside(function, changed));
        // An endpoint that has lost its requests leaves a function without a cost.
        let has_vanished = function.after.total == 0.0 && predicted == 0.0 && function.before.total > 0.0;
        if has_vanished || self.explains(function, predicted, changed) {
            return self.most_changed(&function.before);
        }
        None
    }

    /// Measures the function relative to all other functions, so that the load and the machine cancel. The changes are
    /// logarithms of ratios.
    fn explains(&self, function: &Sides<Rates>, predicted: f64, changed: &ChangedFunction) -> bool {
        let odds = |side: Side| function[side].total / (self.costs[side].total - function[side].total);
        let predicted_others =
            self.predicted_cost(self.costs.before, self.of_all) - self.predicted_cost(&function.before, self.of_all);
        let observed_change = (odds(Side::Right) / odds(Side::Left)).ln();
        let predicted_change = (predicted / predicted_others / odds(Side::Left)).ln();
        // The other functions can change their cost with the traffic too. So the plain cost may show that nothing remains.
        let plain_remainder = (function.after.total / predicted).ln().abs();
        let remainder = (observed_change - predicted_change).abs().min(plain_remainder);
        (observed_change > 0.0) == changed.has_grown
            && predicted_change / observed_change >= MIN_PREDICTED
            && remainder < MIN_CHANGE.max(changed.noise).ln_1p()
    }

    /// Returns the later cost of some work with equal code. Its part outside of the endpoints changes by `ratio_outside`.
    fn predicted_cost(&self, work: &Rates, ratio_outside: f64) -> f64 {
        let within: f64 = self.endpoints.iter().map(|endpoint| work.of_endpoint(endpoint.name) * endpoint.ratio).sum();
        within + self.outside(work) * ratio_outside
    }

    /// Work outside of the endpoints follows all requests. That of the runtime may follow any endpoint instead.
    fn ratio_outside(&self, function: &Sides<Rates>, changed: &ChangedFunction) -> f64 {
        let observed = function.as_ref().map(|side| self.outside(side)).ratio();
        if changed.serves_any_endpoint() && observed.is_finite() {
            return observed.clamp(self.lowest, self.highest);
        }
        self.of_all
    }

    /// Returns the part of some work that belongs to no known endpoint.
    fn outside(&self, work: &Rates) -> f64 {
        let within: f64 = self.endpoints.iter().map(|endpoint| work.of_endpoint(endpoint.name)).sum();
        (work.total - within).max(0.0)
    }

    /// Returns the endpoint whose requests have moved the share of a function most.
    fn most_changed(&self, function: &Rates) -> Option<&'a str> {
        let most = self.endpoints.iter().max_by(|a, b| self.effect(a, function).total_cmp(&self.effect(b, function)));
        most.map(|endpoint| endpoint.name)
    }

    /// An endpoint moves the share of a function only if it has another part of the function than of the service.
    fn effect(&self, endpoint: &Endpoint<'_>, function: &Rates) -> f64 {
        let part_of = |work: &Rates| work.of_endpoint(endpoint.name) / work.total;
        ((part_of(function) - part_of(self.costs.before)) * (endpoint.ratio - 1.0)).abs()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::traffic::tests::traffic;

    const BASE: [(&str, f64, f64); 3] = [("price", 100.0, 50.0), ("search", 10.0, 40.0), ("", 0.0, 10.0)];

    /// `function` has the endpoint of a function, and its cost on both sides.
    fn behind(after: [(&str, f64, f64); 3], name: &str, (endpoint, old, new): (&str, f64, f64)) -> Option<String> {
        let sides = Sides { before: traffic(1.0, &BASE), after: traffic(1.0, &after) };
        let function = Sides { before: old, after: new }.map(|cost| traffic(1.0, &[(endpoint, 0.0, cost)]).costs);
        let has_grown = new / sides.after.costs.total > old / sides.before.costs.total;
        let changed = ChangedFunction { name: name.to_owned(), has_own_caller: false, has_grown, noise: 0.02 };
        Mix::of(sides.as_ref())?.endpoint_behind(&function, &changed).map(str::to_owned)
    }

    #[test]
    fn a_busier_endpoint_is_traffic_unless_a_request_costs_more() {
        let of_search = |requests, cost| {
            let after = [BASE[0], ("search", requests, cost), ("", 0.0, 12.0)];
            behind(after, "main.search", ("search", 40.0, cost))
        };
        for (requests, cost, is_traffic, case) in [
            (30.0, 120.0, true, "three times the searches"),
            (30.0, 90.0, false, "they have also become cheaper"),
            (30.0, 160.0, false, "they have also become a third dearer"),
            (11.0, 44.0, true, "a tenth more searches"),
            (11.0, 50.0, false, "these explain less than half"),
            (10.0, 120.0, false, "the same traffic"),
            (10.2, 40.8, false, "nearly the same mix"),
            (3.0, 12.0, true, "fewer searches"),
            (0.0, 0.0, true, "no searches"),
        ] {
            assert_eq!(of_search(requests, cost).as_deref(), is_traffic.then_some("search"), "{case}");
        }
    }

    #[test]
    fn more_requests_in_all_endpoints_excuse_no_function() {
        let after = [("price", 180.0, 90.0), ("search", 18.0, 80.0), ("", 0.0, 18.0)];
        assert_eq!(behind(after, "main.search", ("search", 40.0, 80.0)), None);
    }

    #[test]
    fn an_endpoint_that_has_lost_requests_makes_no_other_slower() {
        // With less traffic, all requests cost 30 % more.
        let after = [("price", 30.0, 19.5), ("search", 10.0, 52.0), ("", 0.0, 4.7)];
        assert_eq!(behind(after, "main.search", ("search", 40.0, 52.0)).as_deref(), Some("price"));
    }

    #[test]
    fn a_busier_endpoint_brings_garbage_collection_but_no_own_job_and_no_new_code() {
        let after = [BASE[0], ("search", 30.0, 120.0), ("", 0.0, 26.0)];
        assert_eq!(behind(after, "runtime.gcBgMarkWorker", ("", 8.0, 24.0)).as_deref(), Some("search"));
        assert_eq!(behind(after, "main.export", ("", 8.0, 24.0)), None);
        assert_eq!(behind(after, "main.spellCheck", ("search", 0.0, 9.0)), None);
    }
}
