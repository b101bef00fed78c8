//! Chooses the time of each side that is compared.
//!
//! The instances of a service share its load, so a side costs less while another one runs beside it:
//!
//! ```text
//! minute             1    2    3    4    5    6
//! four old pods      1.0  1.0  1.0  1.0  0.8  0.8     the mean of a pod is 0.93
//! a canary, +15 %                        0.92 0.92
//! ```
//!
//! So two selections of one service are compared at times of equal load. Each counts in one of its [`periods`], without its time on
//! [`standby`]. Then:
//!
//! - If they are concurrent, both count while both ran. Each instance then had the same load. A level keeps all its
//!   time, because a leak may show only after the canary has been promoted.
//! - Otherwise each counts outside of its [`rollout`]s. Each side then had the whole load.
//!
//! Versions in several deployments overlap without sharing a load. They count outside of their rollout, because a busy cluster may
//! get one first.
//!
//! The figures, their noise and the causes all come from that time. Runs are never cut, because their parts do other work.

use std::ops::Range;

use flamestore_compare::{Runs, Side, Sides};
use flamestore_flamegraph::quantity::{Quantities, QuantitySeries};
use flamestore_model::meaning::is_waiting;
use flamestore_model::time::MINUTE_MS;
use flamestore_model::{ProfileType, QuantityKind};

use super::rollout::{self, MAX_PROFILE_MS};
use super::side::SideFacts;
use super::standby::{self, cost, time_of};
use super::{are_concurrent, periods, runs};

/// Less time, such as the few seconds between two rollouts, cannot stand for a side.
const MIN_TIME_MS: i64 = MINUTE_MS;
/// A single instance has shared its load if it costs less than this part of its former cost. A second pod halves that cost, and a
/// second run of a job does not.
const MAX_SHARED_COST: f64 = 0.75;

/// A side over the whole range that was asked for.
#[derive(Clone, Copy)]
pub struct WholeSide<'a> {
    pub facts: &'a SideFacts,
    /// The total has steps.
    pub quantities: &'a Quantities,
    pub step_ms: i64,
    /// The versions of its service that only its conditions on version labels keep out.
    pub other_versions: &'a [QuantitySeries],
}

/// Returns the part of its range for each side that does not count whole. `select_other_instances` is false if the sides have one
/// selector, or are two endpoints.
pub fn narrowed(
    sides: Sides<WholeSide<'_>>,
    profile_type: &ProfileType,
    select_other_instances: bool,
) -> Sides<Option<Range<i64>>> {
    if may_be_runs(sides) {
        return Sides::default();
    }
    let Sides { before, after } = sides;
    let service = &before.facts.labels.service;
    let is_one_service = select_other_instances && !service.is_empty() && *service == after.facts.labels.service;
    let is_one_deployment = before.facts.labels.deployments.union(&after.facts.labels.deployments).count() <= 1;
    let share_load = is_one_service && is_one_deployment;
    let is_rate = QuantityKind::of(profile_type) == QuantityKind::Rate;
    let may_stand_by = share_load && is_rate && !is_waiting(profile_type);
    let others = Sides { before: after, after: before };
    let own_periods =
        Sides::from_fn(|side| sides[side].periods(share_load.then_some(&others[side].quantities.total), may_stand_by));
    let Some(compared) = periods::compared(own_periods.as_ref().map(Vec::as_slice)) else { return Sides::default() };
    let serving = if may_stand_by {
        Sides {
            before: standby::serving(compared.before, before.step_ms, &own_periods.after),
            after: standby::serving(compared.after, after.step_ms, &own_periods.before),
        }
    } else {
        compared.map(QuantitySeries::clone)
    };
    // The stacks of a profile count at its start, so a shorter time may have none.
    let min_ms = MIN_TIME_MS.max(before.quantities.longest_profile_ms).max(after.quantities.longest_profile_ms);
    let is_long_enough = |time: &Range<i64>| time.end - time.start >= min_ms;
    let concurrent = are_concurrent(serving.as_ref().map(|side| side.summary));
    Sides::from_fn(|side| {
        let time = if !concurrent || (is_one_service && !is_one_deployment) {
            rollout::time_outside(&serving[side], sides[side].step_ms, &sides[side].other_periods(may_stand_by))
        } else if share_load && is_rate {
            Some(shared_time(&serving, side))
        } else {
            None
        };
        let time = time.into_iter().chain([time_of(&serving[side])]).find(is_long_enough)?;
        sides[side].range_within(time)
    })
}

fn may_be_runs(sides: Sides<WholeSide<'_>>) -> bool {
    match runs::by_sides(sides.map(|side| side.facts)) {
        Runs::No => false,
        Runs::Perhaps => !has_shared_load(sides.before, sides.after),
        Runs::Likely | Runs::Yes => true,
    }
}

/// Returns whether the baseline was much cheaper while the other side ran.
fn has_shared_load(baseline: WholeSide<'_>, other: WholeSide<'_>) -> bool {
    let (beside, alone): (Vec<_>, Vec<_>) =
        baseline.quantities.total.points.iter().partition(|step| other.runs_at(step.time_ms));
    !alone.is_empty() && !beside.is_empty() && cost(beside) < MAX_SHARED_COST * cost(alone)
}

/// Returns the time in which both sides ran. Pods send at different times, so a side keeps an end that is only a little longer.
fn shared_time(sides: &Sides<QuantitySeries>, side: Side) -> Range<i64> {
    let own = time_of(&sides[side]);
    let from_ms = sides.before.summary.first_ms.max(sides.after.summary.first_ms);
    let until_ms = sides.before.summary.last_ms.min(sides.after.summary.last_ms);
    let start = if from_ms - own.start < MAX_PROFILE_MS { own.start } else { from_ms };
    let end = if own.end - until_ms < MAX_PROFILE_MS { own.end } else { until_ms };
    start..end
}

impl WholeSide<'_> {
    fn runs_at(self, time_ms: i64) -> bool {
        let steps = &self.quantities.total.points;
        let begun = steps.partition_point(|step| step.time_ms <= time_ms);
        steps[..begun].last().is_some_and(|step| time_ms < step.time_ms + self.step_ms)
    }

    /// `other_side` is set if it shares the load.
    fn periods(self, other_side: Option<&QuantitySeries>, may_stand_by: bool) -> Vec<QuantitySeries> {
        let own = &self.quantities.total;
        let standby_ms = if may_stand_by { other_side.and_then(|other| standby::pause_ms(own, other)) } else { None };
        let mut others = Vec::from_iter(self.other_versions);
        others.extend(other_side);
        periods::split(own, self.step_ms, standby_ms, &others)
    }

    /// Returns the periods of all other versions.
    fn other_periods(self, may_stand_by: bool) -> Vec<QuantitySeries> {
        let own = &self.quantities.total;
        let mut all = Vec::new();
        for version in self.other_versions {
            let standby_ms = if may_stand_by { standby::pause_ms(version, own) } else { None };
            all.extend(periods::split(version, self.step_ms, standby_ms, &[own]));
        }
        all
    }

    /// Moves those ends of the range at which `time` leaves out data. Returns `None` if it leaves out none.
    fn range_within(self, time: Range<i64>) -> Option<Range<i64>> {
        let whole = self.facts.range_ms.clone()?;
        let data = time_of(&self.quantities.total);
        let start = if time.start > data.start { time.start } else { whole.start };
        let end = if time.end < data.end { time.end } else { whole.end };
        (whole != (start..end)).then_some(start..end)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::comparison::rollout::tests::digits;
    use crate::labels::tests::quantities;
    use crate::traffic::tests::cpu;

    type Minutes = [Option<Range<i64>>; 2];

    /// Has the number of pods in each minute, and the cost of each pod in the minutes in which it has any.
    fn version(pods: &str, costs: &str) -> QuantitySeries {
        let mut version = digits(pods);
        for (step, cost) in version.points.iter_mut().zip(costs.chars().filter_map(|digit| digit.to_digit(10))) {
            step.value = step.instances * f64::from(cost);
        }
        version
    }

    /// Compares two versions in the minutes from -1 to 20.
    fn minutes(before: QuantitySeries, after: QuantitySeries, select_other_instances: bool) -> Minutes {
        minutes_in(&["eu"], before, after, select_other_instances)
    }

    fn minutes_in(
        clusters: &[&str],
        before: QuantitySeries,
        after: QuantitySeries,
        select_other_instances: bool,
    ) -> Minutes {
        let totals = Sides { before, after };
        let all = totals.clone().map(|total| Quantities { total, ..quantities(Default::default(), Vec::new()) });
        let facts = all.as_ref().map(|all| {
            let mut facts = SideFacts::new(-MINUTE_MS..20 * MINUTE_MS, Default::default(), None, all);
            facts.labels.service = "shop".to_owned();
            facts.labels.deployments = clusters.iter().map(|cluster| vec![(*cluster).to_owned()]).collect();
            facts
        });
        let others = Sides { before: [totals.after], after: [totals.before] };
        let sides = Sides::from_fn(|side| WholeSide {
            facts: &facts[side],
            quantities: &all[side],
            step_ms: MINUTE_MS,
            other_versions: &others[side],
        });
        let Sides { before, after } = narrowed(sides, &cpu(), select_other_instances);
        [before, after].map(|time| time.map(|time| time.start / MINUTE_MS..time.end / MINUTE_MS))
    }

    #[test]
    fn a_baseline_counts_while_its_canary_ran() {
        let beside = |canary, other_instances| minutes(digits("44444444"), digits(canary), other_instances);
        assert_eq!(beside("     111", true), [Some(5..20), None]);
        assert_eq!(beside("  111", true), [Some(2..5), None], "a canary that was rolled back");
        assert_eq!(beside("     111", false), [None, None], "an endpoint that is new");
    }

    #[test]
    fn a_version_that_comes_back_counts_in_its_longest_period() {
        let in_turns = |old, new| minutes(digits(old), digits(new), true);
        assert_eq!(in_turns("2222   222", "    222"), [Some(-1..4), None], "all pods at once");
        assert_eq!(in_turns("2222   222", "   22222"), [Some(-1..3), Some(4..7)], "pods that overlap");
        assert_eq!(in_turns("321   123333", " 1233321"), [Some(8..20), Some(3..6)], "one pod after the other");
        assert_eq!(in_turns("222  2222", "  2222  2222"), [Some(6..8), Some(9..20)], "a second attempt");
        assert_eq!(in_turns("222222    22", "     2222222"), [Some(-1..5), Some(6..10)], "a rollback under way");
    }

    #[test]
    fn a_canary_counts_beside_the_period_of_its_baseline() {
        assert_eq!(minutes(digits("444444444"), digits(" 11  111"), true), [Some(5..8), Some(5..20)], "tried twice");
        let old = digits("44444   4444");
        let canary = digits("          11");
        let third = digits("     444");
        let others = [&third];
        let periods = Sides { before: &old, after: &canary }.map(|it| periods::split(it, MINUTE_MS, None, &others));
        let compared = periods::compared(periods.as_ref().map(Vec::as_slice)).unwrap();
        assert_eq!(time_of(compared.before), 8 * MINUTE_MS..12 * MINUTE_MS, "after the rollback of a third version");
    }

    #[test]
    fn pods_that_stand_by_until_a_rollback_do_not_count() {
        let blue = version("44444444444", "99911199999");
        let green = version("  444444", "199911");
        assert_eq!(minutes(blue, green, true), [Some(8..20), Some(3..6)]);
    }

    #[test]
    fn versions_in_several_clusters_count_before_and_after_their_rollout() {
        let in_turn = |clusters| minutes_in(clusters, digits("444222222"), digits("   222222444"), true);
        assert_eq!(in_turn(&["eu", "us"]), [Some(-1..3), Some(9..20)]);
        assert_eq!(in_turn(&["eu"]), [Some(3..20), Some(-1..9)]);
    }

    #[test]
    fn a_few_seconds_do_not_stand_for_a_side() {
        let mut canary = digits("       1");
        canary.summary.first_ms += 30_000;
        assert_eq!(minutes(digits("44444444"), canary, true), [None, None]);
    }

    #[test]
    fn pods_on_standby_do_not_count() {
        let blue = version("44444444", "99991111");
        let green = version("   44444", "   19999");
        assert_eq!(minutes(blue, green, true), [Some(-1..3), Some(4..20)]);
        let workers = minutes(version("44444444", "90000900"), version("11111111", "09000009"), true);
        assert_eq!(workers, [None, None], "workers that are busy in turns");
        let baseline = version("44444444", "11111111");
        assert_eq!(minutes(baseline, version("     111", "999"), true), [Some(5..20), None], "a very slow canary");
    }

    #[test]
    fn single_instances_are_cut_only_if_they_have_shared_the_load() {
        let beside_second = |costs| minutes(version("11111", costs), digits("   11111"), true);
        assert_eq!(beside_second("88844"), [Some(-1..3), Some(5..20)]);
        assert_eq!(beside_second("88888"), [None, None], "two runs of a job");
        let rolled_back = minutes(version("11111  1111", "888844888"), digits("    1111"), true);
        assert_eq!(rolled_back, [Some(-1..4), Some(5..7)]);
    }
}
