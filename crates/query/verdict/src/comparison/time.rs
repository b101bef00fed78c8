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
//! So two selections of one service are compared at times of equal load, without their time on [`standby`]:
//!
//! - They are concurrent if they ran longer together than one of them ran alone. Both then count in their longest stretch together,
//!   in which each instance had the same load. A gauge keeps all its time, because a leak may show only after the canary has been promoted.
//! - Otherwise each counts in its longest stretch outside of [`rollout`]s. Each side then had the whole load.
//!
//! Versions in several deployments overlap without sharing a load. They count outside of their rollout, because a busy cluster may
//! get one first.
//!
//! The figures, their noise and the causes all come from that time. Runs are never cut, because their parts do other work.

use std::ops::Range;

use flamestore_compare::{Runs, Sides};
use flamestore_flamegraph::quantity::{Quantities, QuantitySeries};
use flamestore_model::meaning::is_waiting;
use flamestore_model::time::MINUTE_MS;
use flamestore_model::{ProfileType, QuantityKind};

use super::rollout::{self, ServingVersion};
use super::run_time::{RunTime, Steps};
use super::side::SideFacts;
use super::standby::{self, cost};
use super::{are_concurrent, runs};

/// Pods send at different times, so two versions that end together can have their last profiles this far apart.
const MAX_PROFILE_MS: i64 = MINUTE_MS;
/// A pod that restarts, or loses a profile of 15 seconds, leaves a shorter gap. A quick rollback leaves a longer one.
const MIN_GAP_MS: i64 = 30_000;
/// A JVM sends no lock profile while no thread waits. Its version has stopped only after a gap of this length.
const MIN_GAP_OF_WAITING_MS: i64 = 10 * MINUTE_MS;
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

/// Decides which steps of a version count as time with load.
#[derive(Clone, Copy)]
struct ServingRules {
    may_stand_by: bool,
    min_gap_ms: i64,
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
    let rules = ServingRules {
        may_stand_by: share_load && is_rate && !is_waiting(profile_type),
        min_gap_ms: if is_waiting(profile_type) { MIN_GAP_OF_WAITING_MS } else { MIN_GAP_MS },
    };
    let serving = Sides { before: before.serving_beside(after, rules), after: after.serving_beside(before, rules) };
    // The stacks of a profile count at its start, so a shorter time may have none.
    let min_ms = MIN_TIME_MS.max(before.quantities.longest_profile_ms).max(after.quantities.longest_profile_ms);
    let together = time_together(serving.as_ref().map(|side| &side.time))
        .filter(|shared| !before.steps().may_pause_during(shared) && !after.steps().may_pause_during(shared));
    let opposite = Sides { before: after, after: before };
    let is_in_several_deployments = is_one_service && !is_one_deployment;
    Sides::from_fn(|side| {
        let own = serving[side].time.span();
        let time = match &together {
            Some(shared) if share_load && is_rate => with_close_ends(shared, &own),
            Some(_) if !is_in_several_deployments => own.clone(),
            _ => rollout::time_alone(&serving[side], &sides[side].others_serving(opposite[side], rules), min_ms),
        };
        let time = [time, own].into_iter().find(|time| time.end - time.start >= min_ms)?;
        sides[side].range_within(time)
    })
}

fn may_be_runs(sides: Sides<WholeSide<'_>>) -> bool {
    match runs::by_sides(sides.map(|side| side.facts)) {
        Runs::No => false,
        Runs::Perhaps => !has_shared_load(sides.before, sides.after),
        Runs::Likely | Runs::Yes | Runs::Measured => true,
    }
}

/// Returns whether the baseline was much cheaper while the other side ran.
fn has_shared_load(baseline: WholeSide<'_>, other: WholeSide<'_>) -> bool {
    let (beside, alone): (Vec<_>, Vec<_>) =
        baseline.quantities.total.points.iter().partition(|step| other.steps().at(step.time_ms).is_some());
    !alone.is_empty() && !beside.is_empty() && cost(beside) < MAX_SHARED_COST * cost(alone)
}

/// Returns the longest stretch in which both sides ran, if they are concurrent by their longest stretches.
fn time_together(Sides { before, after }: Sides<&RunTime>) -> Option<Range<i64>> {
    let only_before = before.without(after);
    let only_after = after.without(before);
    let both = before.without(&only_before);
    let together = both.longest_within(&RunTime::from(both.span()).without(&only_before).without(&only_after));
    let alone_ms = |side: &RunTime, other| side.longest_within(&RunTime::from(side.span()).without(other)).total_ms();
    let alone_ms = Sides { before: alone_ms(before, after), after: alone_ms(after, before) };
    are_concurrent(together.total_ms(), alone_ms).then(|| together.span())
}

/// Pods send at different times, so a side keeps an end that is only a little beyond the shared time.
fn with_close_ends(shared: &Range<i64>, own: &Range<i64>) -> Range<i64> {
    let start = if shared.start - own.start < MAX_PROFILE_MS { own.start } else { shared.start };
    let end = if own.end - shared.end < MAX_PROFILE_MS { own.end } else { shared.end };
    start..end
}

impl ServingRules {
    fn apply<'a>(self, steps: Steps<'a>, beside: Steps<'_>) -> ServingVersion<'a> {
        let mut time = steps.time_of(|_| true).with_gaps_filled(self.min_gap_ms);
        if self.may_stand_by {
            time = time.without(&standby::time_on_standby(steps, beside));
        }
        ServingVersion { steps, time }
    }
}

impl<'a> WholeSide<'a> {
    fn steps(self) -> Steps<'a> {
        Steps { series: &self.quantities.total, step_ms: self.step_ms }
    }

    fn serving_beside(self, other: WholeSide<'_>, rules: ServingRules) -> ServingVersion<'a> {
        // Only a version stops and comes back. The gaps of another selection, such as a customer, are times without load.
        let min_gap_ms = if self.other_versions.is_empty() { i64::MAX } else { rules.min_gap_ms };
        ServingRules { min_gap_ms, ..rules }.apply(self.steps(), other.steps())
    }

    /// Returns the versions that can take load from it. Without version labels, only the other side is known, as with `slot="blue"`.
    fn others_serving(self, other_side: WholeSide<'a>, rules: ServingRules) -> Vec<ServingVersion<'a>> {
        if self.other_versions.is_empty() && rules.may_stand_by {
            return vec![other_side.serving_beside(self, rules)];
        }
        let serving = |series| rules.apply(Steps { series, step_ms: self.step_ms }, self.steps());
        self.other_versions.iter().map(serving).collect()
    }

    /// Moves those ends of the range at which `time` leaves out data. Returns `None` if it leaves out none.
    fn range_within(self, time: Range<i64>) -> Option<Range<i64>> {
        let whole = self.facts.range_ms.clone()?;
        let data = self.quantities.total.summary;
        let start = if time.start > data.first_ms { time.start } else { whole.start };
        let end = if time.end < data.last_ms { time.end } else { whole.end };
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
    fn a_canary_that_is_tried_twice_counts_in_its_longer_attempt() {
        assert_eq!(minutes(digits("444444444"), digits(" 11  111"), true), [Some(5..8), Some(5..20)]);
    }

    #[test]
    fn a_withdrawn_attempt_does_not_lower_the_baseline() {
        assert_eq!(minutes(digits("444444444"), digits(" 444     44444"), true), [Some(4..20), Some(9..20)]);
    }

    #[test]
    fn a_rollback_within_two_steps_is_no_canary() {
        let mut old = digits("44444444");
        old.points[2].seconds = 30.0;
        old.points[3].seconds = 20.0;
        let mut new = digits("  44");
        new.summary.first_ms += 30_000;
        new.summary.last_ms -= 20_000;
        assert_eq!(minutes(old, new, true), [Some(3..20), None]);
    }

    #[test]
    fn a_rollback_in_one_cluster_is_left_out() {
        let rolled_back = minutes_in(&["eu", "us"], digits("444   22222"), digits("   44422222"), true);
        assert_eq!(rolled_back, [Some(-1..3), Some(-1..6)]);
    }

    #[test]
    fn a_second_switch_of_blue_and_green_has_no_time_on_standby() {
        let blue = version("44444444444444444444", "99999911111999911111");
        let green = version(" 4444444444444444444", "1111199999111199999");
        assert_eq!(minutes(blue, green, true), [Some(-1..5), Some(16..20)]);
    }

    #[test]
    fn pods_that_stand_by_until_a_rollback_do_not_count() {
        let blue = version("44444444444444444", "99999111119999999");
        let green = version("   444444444", "119999911");
        assert_eq!(minutes(blue, green, true), [Some(11..20), Some(6..9)]);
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
        assert_eq!(minutes(blue, green, true), [Some(-1..3), Some(5..20)]);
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
