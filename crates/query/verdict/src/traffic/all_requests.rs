//! Judges a growth of the cost of a request that no function explains.
//!
//! Equal code costs more for each request if it has less traffic, because its fixed work stays. So the growth is a regression only
//! if both sides have the same traffic, and if it outlasts the warm-up of the new processes:
//!
//! | requests of an instance | its cost | verdict |
//! |---|---|---|
//! | the same | +49 % | the requests cost more |
//! | +80 % | +80 % | none: a request costs the same |
//! | −50 % | −22 % | less traffic explains it |
//! | +50 % | +130 % | undecided, because the traffic differs |

use flamestore_model::TimeRange;
use flamestore_model::marks::Mark;
use flamestore_model::senders::WarmUp;
use flamestore_model::time::{MILLISECOND_NANOS, MINUTE_MS};
use flamestore_report::traffic::{AllRequests, RequestVerdict};

use super::Traffic;
use super::changes::{Changes, is_same};

/// A smaller growth, such as 15 %, can come from another machine.
pub(crate) const MIN_CHANGE: f64 = flamestore_detect::MIN_CHANGE_OF_ALL;
/// The growth must last for this time after the warm-up. A side of three minutes is too short for that.
const MIN_WARM_MS: i64 = 2 * MINUTE_MS;

/// The facts about two sides that their traffic does not show.
#[derive(Debug, Clone, Copy, Default)]
pub struct Circumstances {
    /// The part that the causes add to the cost, at equal load.
    pub explained: f64,
    /// A change of the cost up to this size is noise.
    pub noise: f64,
    pub is_of_runs: bool,
    pub warm_up: WarmUp,
    /// The age that the processes of the later side are known to have at its start.
    pub age_ms: i64,
    /// Many functions have grown against the others, which another machine does not explain.
    pub is_spread: bool,
}

impl Circumstances {
    fn min_change(self) -> f64 {
        if self.is_spread { flamestore_detect::MIN_SPREAD_CHANGE } else { MIN_CHANGE }
    }
}

/// Returns `None` if the requests cost about the same. A verdict that [`may_be_warm_up`] needs a second look.
pub(super) fn judge(changes: Changes<'_>, circumstances: Circumstances) -> Option<AllRequests> {
    let change = unexplained_change(changes, circumstances);
    if change < circumstances.min_change().max(circumstances.noise) {
        return None;
    }
    let marks = changes.traffic.before.profiles.marks | changes.traffic.after.profiles.marks;
    let is_comparable = if circumstances.is_of_runs { are_comparable_runs(changes) } else { has_same_traffic(changes) };
    let verdict = if marks.contains(Mark::PYTHON_CPU) {
        RequestVerdict::InexactClock
    } else if is_comparable {
        RequestVerdict::CostMore
    } else if !circumstances.is_of_runs && is_explained_by_less_traffic(changes, change) {
        RequestVerdict::LessTraffic
    } else {
        RequestVerdict::OtherTraffic
    };
    Some(AllRequests { change, verdict })
}

/// Returns whether a verdict stands only if the growth [`lasts`]. Of two runs, both have their warm-up.
pub fn may_be_warm_up(verdict: RequestVerdict, circumstances: Circumstances) -> bool {
    !circumstances.is_of_runs && matches!(verdict, RequestVerdict::CostMore | RequestVerdict::OtherTraffic)
}

/// Returns whether the sides still show the growth. The later one must be cut to its [`warm_time`].
pub fn lasts(warm: Changes<'_>, circumstances: Circumstances) -> bool {
    unexplained_change(warm, circumstances) >= circumstances.min_change()
}

/// Returns the time in which the processes of the later side are warm, unless it is too short.
pub fn warm_time(after: &Traffic, circumstances: Circumstances) -> Option<TimeRange> {
    second_half(after.range, circumstances.warm_up.ms() - circumstances.age_ms)
}

/// Returns the part of a baseline to compare warm processes with, or `None` for all of it. A slow warm-up of the baseline itself
/// would hide their growth.
pub fn warm_time_of_baseline(before: &Traffic, warm_up: WarmUp) -> Option<TimeRange> {
    if warm_up == WarmUp::Slow { second_half(before.range, 0) } else { None }
}

/// Also leaves out a warm-up that is longer than the first half.
fn second_half(whole: TimeRange, warm_up_ms: i64) -> Option<TimeRange> {
    let from_nanos = whole.from_nanos + (whole.nanos() / 2).max(warm_up_ms * MILLISECOND_NANOS);
    let is_long_enough = whole.to_nanos - from_nanos >= MIN_WARM_MS * MILLISECOND_NANOS;
    is_long_enough.then_some(TimeRange { from_nanos, ..whole })
}

/// Returns the growth of the cost of a request beyond the mix and the causes. A saving in some functions adds nothing to it,
/// because the split between them and the rest is uncertain.
fn unexplained_change(changes: Changes<'_>, circumstances: Circumstances) -> f64 {
    changes.of_cost_at_equal_mix() / (1.0 + circumstances.explained.max(0.0)) - 1.0
}

/// Returns whether an instance has the same requests on both sides.
fn has_same_traffic(changes: Changes<'_>) -> bool {
    changes.has_mix_at(changes.of_instances())
}

/// Runs need the same mix, and the same rate, the same number of requests or, in a fixed time, the same total cost.
fn are_comparable_runs(changes: Changes<'_>) -> bool {
    let of_total_cost = changes.of_number() * changes.of_cost_of_each();
    changes.has_mix_at(changes.of_rate())
        && (is_same(changes.of_rate()) || is_same(changes.of_number()) || is_same(of_total_cost))
}

/// Less traffic raises the cost of a request at most so far that an instance costs as much as before.
fn is_explained_by_less_traffic(changes: Changes<'_>, change_of_request: f64) -> bool {
    let change_of_instance = (1.0 + change_of_request) * changes.of_requests_per_instance() * changes.of_mix() - 1.0;
    change_of_instance < MIN_CHANGE
}

#[cfg(test)]
mod tests {
    use flamestore_compare::Sides;
    use flamestore_report::traffic::TrafficChange;

    use super::*;
    use crate::traffic::tests::{BASE, scaled, traffic};

    fn describe(after: &Traffic, circumstances: Circumstances) -> TrafficChange {
        Changes { traffic: Sides { before: &traffic(3.0, &BASE), after } }.describe(circumstances)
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
    fn a_spread_growth_counts_from_a_tenth_at_equal_traffic() {
        let spread = Circumstances { is_spread: true, ..Circumstances::default() };
        let verdicts = [1.08, 1.15].map(|cost| verdict(&scaled(3.0, 1.0, cost), spread));
        assert_eq!(verdicts, [None, Some(RequestVerdict::CostMore)]);
        assert_eq!(verdict(&scaled(3.0, 0.5, 0.58), spread), Some(RequestVerdict::LessTraffic));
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
    fn a_side_is_warm_in_its_second_half_and_after_its_warm_up() {
        let warm_from_minute = |minutes: i64, warm_up: WarmUp, age_minutes: i64| {
            let side = Traffic { range: TimeRange::from_millis(0, minutes * MINUTE_MS), ..traffic(3.0, &BASE) };
            let circumstances = Circumstances { warm_up, age_ms: age_minutes * MINUTE_MS, ..Circumstances::default() };
            warm_time(&side, circumstances).map(|range| range.from_nanos / MILLISECOND_NANOS / MINUTE_MS)
        };
        assert_eq!(warm_from_minute(10, WarmUp::Quick, 0), Some(5));
        assert_eq!(warm_from_minute(3, WarmUp::Quick, 0), None);
        assert_eq!(warm_from_minute(10, WarmUp::Slow, 0), None);
        assert_eq!(warm_from_minute(20, WarmUp::Slow, 0), Some(15));
        assert_eq!(warm_from_minute(10, WarmUp::Slow, 15), Some(5));
    }
}
