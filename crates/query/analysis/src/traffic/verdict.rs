//! Describes the change of the traffic, and judges a growth of the cost that no function explains.

use std::collections::BTreeSet;

use flamestore_compare::Sides;
use flamestore_model::marks::Mark;
use flamestore_model::meaning::is_waiting;
use flamestore_model::meaning::table::{WALL_SAMPLES, WALL_TIME};
use flamestore_model::time::{MILLISECOND_NANOS, MINUTE_MS};
use flamestore_model::{Fault, ProfileType, QuantityKind, TimeRange};
use flamestore_report::MAX_INSTANCE_RATIO;
use flamestore_report::traffic::{AllRequests, EndpointChange, RequestVerdict, TrafficChange};

use super::{StoredCounts, Traffic};
use crate::session::Session;
pub(crate) use flamestore_detect::MIN_CHANGE_OF_ALL as MIN_CHANGE;

/// Equal traffic differs by at most this part. Even work that does not depend on it then changes the cost of a request by less
/// than [`MIN_CHANGE`].
const SAME_TRAFFIC: f64 = 0.15;
/// An endpoint is large if it has this part of the requests or of the cost.
const LARGE_ENDPOINT: f64 = 0.05;
/// The counts must know the endpoints that have this part of the cost within spans.
const MIN_COUNTED: f64 = 0.9;
/// An endpoint stands out if the cost of its requests has grown by this multiple of the others' factor.
const DEARER_ENDPOINT: f64 = 2.0;
const MAX_NAMED_ENDPOINTS: usize = 3;
/// The time in which new processes cost more. That of a JVM or of .NET is the longer one.
const WARM_UP_MS: i64 = MINUTE_MS;
const SLOW_WARM_UP_MS: i64 = 15 * MINUTE_MS;
/// The growth must last for this time after the warm-up.
const MIN_WARM_MS: i64 = 2 * MINUTE_MS;

/// The facts about two sides that their traffic does not show.
#[derive(Debug, Clone, Copy, Default)]
pub(crate) struct Circumstances {
    /// The part that the causes add to the cost, at equal load.
    pub(crate) explained: f64,
    /// A change of the cost up to this size is noise.
    pub(crate) noise: f64,
    pub(crate) is_of_runs: bool,
    pub(crate) warms_up_slowly: bool,
}

fn is_same(ratio: f64) -> bool {
    (ratio - 1.0).abs() <= SAME_TRAFFIC
}

/// Returns whether the values of a type grow with the work that is done.
pub(super) fn is_work(profile_type: &ProfileType) -> bool {
    QuantityKind::of(profile_type) == QuantityKind::Rate
        && !is_waiting(profile_type)
        && ![&WALL_TIME, &WALL_SAMPLES].iter().any(|wall| wall.includes(profile_type))
}

impl Session {
    pub(crate) async fn judge_traffic(
        &self,
        counts: Sides<&StoredCounts>,
        traffic: &Sides<Traffic>,
        circumstances: Circumstances,
    ) -> Result<TrafficChange, Fault> {
        let mut change = Changes(traffic.as_ref()).describe(circumstances);
        // Both of two runs have their warm-up.
        let judged = change.all_requests.as_mut().filter(|_| !circumstances.is_of_runs);
        if let Some(all) =
            judged.filter(|all| matches!(all.verdict, RequestVerdict::CostMore | RequestVerdict::OtherTraffic))
            && !self.lasts(counts, traffic, circumstances).await?
        {
            all.verdict = RequestVerdict::WarmUp;
        }
        Ok(change)
    }

    /// Returns whether the later part of the second side has the growth too.
    async fn lasts(
        &self,
        counts: Sides<&StoredCounts>,
        Sides { before, after }: &Sides<Traffic>,
        circumstances: Circumstances,
    ) -> Result<bool, Fault> {
        let warm_up_ms = if circumstances.warms_up_slowly { SLOW_WARM_UP_MS } else { WARM_UP_MS };
        let Some(after) = self.later_part(counts.after, after, warm_up_ms).await? else { return Ok(false) };
        let before = self.warm_baseline(counts.before, before, circumstances.warms_up_slowly).await?;
        let sides = Sides { before: &before, after: &after };
        Ok(Changes(sides).unexplained(circumstances) >= MIN_CHANGE)
    }

    /// Returns the part of a baseline that warm processes are compared with. Its own warm-up would hide their growth.
    pub(crate) async fn warm_baseline(
        &self,
        counts: &StoredCounts,
        whole: &Traffic,
        warms_up_slowly: bool,
    ) -> Result<Traffic, Fault> {
        let later = if warms_up_slowly { self.later_part(counts, whole, 0).await? } else { None };
        Ok(later.unwrap_or_else(|| whole.clone()))
    }

    /// Returns the traffic after the first half and after a warm-up, unless too little time remains.
    async fn later_part(
        &self,
        counts: &StoredCounts,
        whole: &Traffic,
        warm_up_ms: i64,
    ) -> Result<Option<Traffic>, Fault> {
        let skipped_nanos = (whole.range.nanos() / 2).max(warm_up_ms * MILLISECOND_NANOS);
        let later = TimeRange { from_nanos: whole.range.from_nanos + skipped_nanos, ..whole.range };
        if later.to_nanos - later.from_nanos < MIN_WARM_MS * MILLISECOND_NANOS {
            return Ok(None);
        }
        Box::pin(self.traffic_within(counts, &whole.wanted, later, Some(&whole.left_out))).await
    }
}

/// The ratios between two sides.
#[derive(Clone, Copy)]
pub(crate) struct Changes<'a>(pub(crate) Sides<&'a Traffic>);

impl Changes<'_> {
    fn ratio(self, value: impl Fn(&Traffic) -> f64) -> f64 {
        self.0.map(value).ratio()
    }

    fn of_instances(self) -> f64 {
        self.ratio(|side| side.profiles.instances)
    }

    pub(crate) fn of_cost_per_instance(self) -> f64 {
        self.ratio(|side| side.costs.total) / self.of_instances()
    }

    fn of_cost_of_each(self) -> f64 {
        self.ratio(Traffic::cost_of_each)
    }

    /// A dearer mix raises the mean cost of a request, although no request costs more.
    pub(crate) fn of_cost_at_equal_mix(self) -> f64 {
        self.of_cost_of_each() / self.of_mix()
    }

    pub(crate) fn has_less_traffic(self) -> bool {
        self.of_requests_per_instance() < 1.0 - SAME_TRAFFIC
    }

    pub(crate) fn has_more_traffic(self) -> bool {
        self.of_requests_per_instance() > 1.0 + SAME_TRAFFIC
    }

    fn of_requests_per_instance(self) -> f64 {
        self.ratio(Traffic::rate) / self.of_instances()
    }

    /// A saving in some functions adds nothing to it, because the split between them and the rest is uncertain.
    fn unexplained(self, circumstances: Circumstances) -> f64 {
        self.of_cost_at_equal_mix() / (1.0 + circumstances.explained.max(0.0)) - 1.0
    }

    fn large_endpoints(&self) -> BTreeSet<&str> {
        let sides = [self.0.before, self.0.after].into_iter();
        let large = sides.flat_map(|side| {
            let is_large = move |name: &&String| {
                [&side.requests, &side.costs]
                    .iter()
                    .any(|rates| rates.of_endpoint(name) >= LARGE_ENDPOINT * rates.total)
            };
            side.requests.by_endpoint.keys().filter(is_large)
        });
        large.map(String::as_str).collect()
    }

    /// Returns whether the requests, and those of each large endpoint, have changed by about a factor.
    fn has_mix_at(self, factor: f64) -> bool {
        let of_endpoint = |name: &str| self.ratio(|side| side.requests.of_endpoint(name));
        let ratios = self.large_endpoints().into_iter().map(of_endpoint).collect::<Vec<_>>();
        ratios.into_iter().chain([self.ratio(Traffic::rate)]).all(|ratio| is_same(ratio / factor))
    }

    /// Returns whether an instance has the same requests on both sides.
    fn has_same_traffic(self) -> bool {
        self.has_mix_at(self.of_instances())
    }

    /// Runs are comparable if they have the same number of requests, the same rate, or, in a fixed time, the same total cost.
    fn are_comparable_runs(self) -> bool {
        let of_rate = self.ratio(Traffic::rate);
        let of_number = self.ratio(Traffic::number);
        let ratios = [of_rate, of_number, of_number * self.of_cost_of_each()];
        self.has_mix_at(of_rate) && ratios.into_iter().any(is_same)
    }

    pub(crate) fn describe(self, circumstances: Circumstances) -> TrafficChange {
        let is_of_runs = circumstances.is_of_runs;
        let requests = self.0.map(|side| if is_of_runs { side.number() } else { side.rate() });
        let has_other_instances = self.of_instances().ln().abs() > MAX_INSTANCE_RATIO.ln();
        let is_work = is_work(&self.0.after.wanted.profile_type);
        let all_requests = if is_work { self.all_requests(circumstances) } else { None };
        TrafficChange {
            before: requests.before,
            after: requests.after,
            change: requests.ratio() - 1.0,
            change_per_instance: (has_other_instances && !is_of_runs).then(|| self.of_requests_per_instance() - 1.0),
            cost_of_each: is_work.then(|| self.of_cost_of_each() - 1.0),
            knows_endpoints: self.0.before.counted_part() >= MIN_COUNTED,
            endpoints: self.changed_endpoints(requests.ratio(), is_work, all_requests.is_some()),
            all_requests,
            left_out_minutes: self.0.before.left_out_minutes() + self.0.after.left_out_minutes(),
        }
    }

    /// `of_all` is the reported ratio of all requests. For runs, it is that of their numbers. If requests cost more, an endpoint
    /// can also stand out by its cost.
    fn changed_endpoints(self, of_all: f64, has_costs: bool, cost_more: bool) -> Vec<EndpointChange> {
        let scale = of_all / self.ratio(Traffic::rate);
        let describe = |name: &str| {
            let own = self.ratio(|side| side.requests.of_endpoint(name));
            let of_others = self.ratio(|side| side.rate() - side.requests.of_endpoint(name));
            let has_other_traffic = of_others.is_finite() && !is_same(own * scale) && !is_same(own / of_others);
            let Sides { before, after } = self.0.map(|side| side.cost_of_each_in(name).filter(|_| has_costs));
            let cost_of_each = before.zip(after).map(|(before, after)| after / before - 1.0);
            let cost_of_others = self.ratio(|side| side.cost_of_each_beside(name));
            let is_dearer = cost_of_each.is_some_and(|change| 1.0 + change >= DEARER_ENDPOINT * cost_of_others);
            let stands_out = own.is_finite() && (has_other_traffic || (cost_more && is_dearer));
            stands_out.then(|| EndpointChange { name: name.to_owned(), change: own * scale - 1.0, cost_of_each })
        };
        let mut changed = Vec::from_iter(self.large_endpoints().into_iter().filter_map(describe));
        let size = |it: &EndpointChange| it.change.ln_1p().abs().max(it.cost_of_each.map_or(0.0, f64::ln_1p));
        changed.sort_by(|a, b| size(b).total_cmp(&size(a)));
        changed.truncate(MAX_NAMED_ENDPOINTS);
        changed
    }

    fn all_requests(self, circumstances: Circumstances) -> Option<AllRequests> {
        let change = self.unexplained(circumstances);
        if change < MIN_CHANGE.max(circumstances.noise) {
            return None;
        }
        let marks = self.0.before.profiles.marks | self.0.after.profiles.marks;
        let is_comparable = if circumstances.is_of_runs { self.are_comparable_runs() } else { self.has_same_traffic() };
        // Less traffic raises the cost of a request at most so far that an instance costs as much as before.
        let of_instance = (1.0 + change) * self.of_requests_per_instance() * self.of_mix() - 1.0;
        let verdict = if marks.iter().any(|mark| mark == Mark::PYTHON_CPU) {
            RequestVerdict::InexactClock
        } else if is_comparable {
            RequestVerdict::CostMore
        } else if of_instance < MIN_CHANGE && !circumstances.is_of_runs {
            RequestVerdict::LessTraffic
        } else {
            RequestVerdict::OtherTraffic
        };
        Some(AllRequests { change, verdict })
    }

    /// Returns the ratio of the mean cost of a request that the later mix would have with the earlier costs. The work outside of
    /// the endpoints counts in proportion to theirs, and the requests of other endpoints have the mean cost.
    fn of_mix(self) -> f64 {
        let before = self.0.before;
        let known = Vec::from_iter(
            before.requests.by_endpoint.keys().filter_map(|name| Some((name, before.cost_of_each_in(name)?))),
        );
        let requests = |side: &Traffic| known.iter().map(|(name, _)| side.requests.of_endpoint(name)).sum::<f64>();
        let cost =
            |side: &Traffic| known.iter().map(|(name, each)| each * side.requests.of_endpoint(name)).sum::<f64>();
        let usual = cost(before) / requests(before);
        let mean_cost = |side: &Traffic| (cost(side) + usual * (side.rate() - requests(side))) / side.rate();
        Some(self.ratio(mean_cost)).filter(|ratio| ratio.is_normal()).unwrap_or(1.0)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::traffic::tests::traffic;

    const BASE: [(&str, f64, f64); 2] = [("price", 100.0, 50.0), ("search", 10.0, 40.0)];

    /// Multiplies the requests and the costs of all endpoints.
    fn scaled(instances: f64, requests: f64, cost: f64) -> Traffic {
        traffic(instances, &BASE.map(|(name, own, costs)| (name, own * requests, costs * cost)))
    }

    fn describe(after: &Traffic, circumstances: Circumstances) -> TrafficChange {
        Changes(Sides { before: &traffic(3.0, &BASE), after }).describe(circumstances)
    }

    fn verdict(after: &Traffic, circumstances: Circumstances) -> Option<RequestVerdict> {
        describe(after, circumstances).all_requests.map(|all| all.verdict)
    }

    #[test]
    fn only_equal_traffic_gives_a_verdict_on_all_requests() {
        use RequestVerdict::{CostMore, LessTraffic, OtherTraffic};
        for (after, expected, case) in [
            (scaled(3.0, 1.0, 1.49), Some(CostMore), "a slower build"),
            (scaled(6.0, 2.0, 2.98), Some(CostMore), "twice the instances, each with the same traffic"),
            (scaled(3.0, 1.8, 1.8), None, "more traffic"),
            (scaled(3.0, 1.0, 1.15), None, "another machine"),
            (scaled(3.0, 0.5, 0.78), Some(LessTraffic), "Node.js at half the traffic"),
            (scaled(6.0, 1.0, 1.55), Some(LessTraffic), "the same with twice the instances"),
            (scaled(3.0, 1.5, 2.3), Some(OtherTraffic), "more traffic and a slower build"),
            (traffic(3.0, &[BASE[0], ("search", 30.0, 120.0)]), None, "a dearer mix"),
            (traffic(3.0, &[("price", 100.0, 150.0), BASE[1]]), Some(CostMore), "a slower endpoint that is no cause"),
            (traffic(3.0, &[("v2/price", 100.0, 50.0), BASE[1]]), None, "a renamed endpoint"),
        ] {
            assert_eq!(verdict(&after, Circumstances::default()), expected, "{case}");
        }
    }

    #[test]
    fn causes_and_noise_are_no_growth_of_all_requests() {
        let saving = Circumstances { explained: -0.5, ..Circumstances::default() };
        assert_eq!(verdict(&scaled(3.0, 1.0, 0.75), saving), None);
        let slower = scaled(3.0, 1.0, 1.5);
        assert_eq!(verdict(&slower, Circumstances { explained: 0.4, ..Circumstances::default() }), None);
        assert_eq!(verdict(&slower, Circumstances { noise: 0.6, ..Circumstances::default() }), None);
    }

    #[test]
    fn a_run_of_fixed_time_is_comparable_although_it_does_fewer_iterations() {
        let runs = Circumstances { is_of_runs: true, ..Circumstances::default() };
        let change = describe(&scaled(3.0, 0.5, 1.0), runs);
        assert_eq!((change.before, change.after, change.regression()), (66_000.0, 33_000.0, Some(1.0)));
        assert_eq!(verdict(&scaled(3.0, 0.5, 0.78), runs), Some(RequestVerdict::OtherTraffic));
    }

    #[test]
    fn only_an_endpoint_that_stands_out_is_named() {
        let lines = |after: &Traffic| describe(after, Circumstances::default()).lines(str::to_owned);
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
    }
}
