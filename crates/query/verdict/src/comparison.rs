//! Makes the report of a comparison from the stacks of both sides and the facts about them.
//!
//! The crate `compare` names the causes, but knows neither labels nor times. So this module first tells it how the sides relate:
//!
//! | the sides are | if | and then |
//! |---|---|---|
//! | concurrent, as with a canary | they share much of their time | the total of the service has no change |
//! | runs that end | [`runs`] says so | their amounts are compared, and not their rates |
//! | a service at two times | otherwise | both the total and the cost of an instance have a change |
//!
//! Before it reads the stacks, the caller asks [`time`] which part of each range counts. After [`report`], the caller reads the endpoints of the causes, and [`requests`] corrects the report with them.

pub mod benchmarks;
pub mod requests;
mod rollout;
mod run_time;
pub mod runs;
pub mod side;
mod standby;
pub mod time;

use flamestore_compare::{Comparer, Comparison, Setting, Side, Sides};
use flamestore_flamegraph::quantity::Summary;
use flamestore_model::meaning::is_waiting;
use flamestore_model::measure::{Measure, is_estimate};
use flamestore_model::senders::WarmUp;
use flamestore_model::time::HOUR_MS;
use flamestore_model::{ProfileType, QuantityKind};
use flamestore_report::{ComparedTime, Report, Row, RowKind, SideSummary, Warning};

use crate::gate::evidence;
use crate::traffic::Traffic;
use benchmarks::Benchmark;
use side::SideFacts;

/// A side with less coverage is incomplete. One whose range ends now, and that lacks only its newest seconds, is not.
const MIN_COVERAGE: f64 = 0.9;
/// The sums of two sides mislead if the ratio of their profiled times is larger, as with 60 and 50 minutes.
const MAX_PROFILED_RATIO: f64 = 1.05;
/// Sides have the same variation over time if they share this part of the longer one's time. A canary that ran for ten minutes of
/// an hour does not.
const MIN_SAME_TIME: f64 = 0.8;

/// The stacks of both sides.
pub struct ComparedStacks {
    pub comparer: Comparer,
    pub sums: Sides<f64>,
    /// The tool whose frames they have.
    pub benchmark: Option<Benchmark>,
}

/// The facts about a comparison that its stacks do not show.
#[derive(Clone, Copy)]
pub struct Facts<'a> {
    pub profile_type: &'a ProfileType,
    pub sides: Sides<&'a SideFacts>,
    pub has_one_selector: bool,
    /// Set if counts of requests cover both sides.
    pub traffic: Option<Sides<&'a Traffic>>,
}

/// The rows that a report lists.
#[derive(Clone, Copy)]
pub struct RowsWanted<'a> {
    pub search: Option<&'a dyn Fn(&str) -> bool>,
    pub limit: usize,
}

pub struct Explained {
    pub report: Report,
    /// All causes, whatever rows the report lists.
    pub causes: Vec<Row>,
}

/// Names the causes of the difference, and adds the figures and the warnings of both sides.
pub fn report(stacks: ComparedStacks, facts: Facts<'_>, wanted: RowsWanted<'_>) -> Explained {
    let ComparedStacks { comparer, sums, benchmark } = stacks;
    let profiled = Sides::from_fn(|side| profiled(sums[side], facts.sides[side].summary.per_instance));
    let comparison = comparer.finish(facts.setting(profiled, benchmark));

    let (mut rows, matched) = comparison.rows(wanted.search, wanted.limit);
    if let Some(hours) = facts.hours_of_growth() {
        add_growth_per_hour(&mut rows, hours);
    }
    let concurrent = facts.are_concurrent();
    let summaries = Sides::from_fn(|side| facts.summary(side, &comparison, profiled[side]));
    let totals = if comparison.is_of_runs { sums } else { summaries.map(|side| side.value) };
    let is_of_uncounted_runs = comparison.is_of_runs && facts.traffic.is_none();
    let kinds = facts.sides.map(|side| side.labels.run);
    let advice = if is_of_uncounted_runs { benchmarks::advice(benchmark, kinds, sums.ratio()) } else { None };
    let has_total = comparison.change.is_some() && !concurrent;
    let causes = comparison.causes();
    let report = Report {
        profile_type: facts.profile_type.to_string(),
        unit: facts.profile_type.sample_unit.clone(),
        quantity: QuantityKind::of(facts.profile_type),
        left: summaries.before,
        right: summaries.after,
        requests: None,
        change: comparison.change,
        total_change: has_total.then_some(totals.ratio() - 1.0),
        noise: comparison.noise,
        total_noise: (has_total && !comparison.is_of_runs).then_some(comparison.total_noise),
        common: comparison.common,
        concurrent,
        verdict: comparison.verdict(),
        warnings: warnings(&comparison, facts.sides, sums),
        functions: comparison.functions(),
        matched,
        rows,
        breakdown: comparison.breakdown(wanted.limit),
        benchmark_advice: advice.map(str::to_owned),
        iterations: Vec::new(),
        doubts: Vec::new(),
        conditions: Vec::new(),
        answer: Default::default(),
        swapped: false,
        are_endpoints: false,
        graph: None,
        has_means: false,
        evidence: Some(evidence::of(&comparison, &causes)),
    };
    Explained { report, causes }
}

/// Returns the divisor that turns the sum of some profiles into the cost of an instance. For a rate, it is their time.
pub fn profiled(sum: f64, cost: f64) -> f64 {
    if cost > 0.0 { sum / cost } else { 0.0 }
}

/// Sides are concurrent if they ran at least as long together as one of them ran alone. A canary is, and two versions that overlap
/// only in their rollout are not.
fn are_concurrent(together_ms: i64, alone_ms: Sides<i64>) -> bool {
    together_ms > 0 && together_ms >= alone_ms.before.min(alone_ms.after)
}

/// It is negative if there is a gap between the sides.
fn shared_ms(Sides { before, after }: Sides<Summary>) -> i64 {
    before.last_ms.min(after.last_ms).saturating_sub(before.first_ms.max(after.first_ms))
}

impl Facts<'_> {
    fn setting(self, profiled: Sides<f64>, benchmark: Option<Benchmark>) -> Setting {
        let Sides { before, after } = self.sides;
        let measure = Measure::of(&self.profile_type.sample_unit);
        let lacks_instance_labels = before.labels.instance.is_none() && after.labels.instance.is_none();
        Setting {
            profiled: [profiled.before, profiled.after],
            instances: [before.instances, after.instances],
            same_instances: before.has_instances_of(after) || (self.are_same_processes() && lacks_instance_labels),
            same_time: self.have_same_time(),
            unit_seconds: measure.unit_seconds(),
            unit_bytes: measure.unit_bytes(),
            periods: [before.period, after.period],
            has_throttled_samples: self.profile_type.sample_type == "alloc_sample_bytes",
            is_waiting: is_waiting(self.profile_type),
            may_warm_up: WarmUp::Slow.dominates(after.length_ms() as i64),
            runs: runs::by_all_facts(self, benchmark.is_some()),
            work_ratio: self.traffic.map(|traffic| traffic.map(Traffic::number).ratio()),
        }
    }

    /// The files of two load tests can overlap in time, because they are pushed one after the other. They are not concurrent.
    fn are_concurrent(self) -> bool {
        let summaries = self.sides.map(|side| side.summary);
        let together_ms = shared_ms(summaries);
        let alone_ms = summaries.map(|side| side.last_ms.saturating_sub(side.first_ms).saturating_sub(together_ms));
        !self.traffic.is_some_and(requests::are_stated) && are_concurrent(together_ms, alone_ms)
    }

    fn have_same_time(self) -> bool {
        let longer_ms = self.sides.before.length_ms().max(self.sides.after.length_ms());
        shared_ms(self.sides.map(|side| side.summary)) as f64 >= MIN_SAME_TIME * longer_ms
    }

    fn are_same_processes(self) -> bool {
        self.has_one_selector && self.sides.before.may_continue_in(self.sides.after)
    }

    /// Returns the time between the middles of the sides, if they are a level of the same processes, and the right one is later.
    fn hours_of_growth(self) -> Option<f64> {
        let is_level = QuantityKind::of(self.profile_type) == QuantityKind::Level;
        if !is_level || self.are_concurrent() || !self.are_same_processes() {
            return None;
        }
        let middles_ms = self.sides.map(|side| (side.summary.first_ms + side.summary.last_ms) as f64 / 2.0);
        let hours = (middles_ms.after - middles_ms.before) / HOUR_MS as f64;
        (hours > 0.0).then_some(hours)
    }

    fn summary(self, side: Side, comparison: &Comparison, profiled: f64) -> SideSummary {
        let facts = self.sides[side];
        let summary = facts.summary;
        let whole = comparison.whole();
        let sums = Sides { before: whole.left.sum, after: whole.right.sum };
        let narrowed = facts.before_narrowing.and(facts.range_ms.as_ref());
        SideSummary {
            sum: sums[side],
            value: summary.mean,
            cost: summary.per_instance,
            instances: summary.instances,
            coverage: facts.of_whole_range().coverage,
            time: narrowed.map(|time| ComparedTime { from_ms: time.start, until_ms: time.end }),
            run_seconds: comparison.is_of_runs.then_some(profiled),
            estimated: is_estimate(summary.measured_share()),
            sparse: crate::trend::is_sparse(&facts.of_whole_range()),
            marks: facts.of_whole_range().marks,
        }
    }
}

fn add_growth_per_hour(rows: &mut [Row], hours: f64) {
    for row in rows.iter_mut().filter(|row| row.kind == RowKind::Slower && row.costs.difference > 0.0) {
        row.growth_per_hour = Some(row.costs.difference / hours);
    }
}

/// The warnings about gaps and sums are those of the whole ranges, because other calls read these.
fn warnings(comparison: &Comparison, sides: Sides<&SideFacts>, sums: Sides<f64>) -> Vec<Warning> {
    let profiled = Sides::from_fn(|side| match sides[side].before_narrowing {
        Some(whole) => profiled(whole.sum, whole.per_instance),
        None => profiled(sums[side], sides[side].summary.per_instance),
    });
    let is_unequal = profiled.before.max(profiled.after) > MAX_PROFILED_RATIO * profiled.before.min(profiled.after);
    let all = [
        (sides.before.of_whole_range().coverage < MIN_COVERAGE).then_some(Warning::LeftIncomplete),
        (sides.after.of_whole_range().coverage < MIN_COVERAGE).then_some(Warning::RightIncomplete),
        (is_unequal && comparison.change.is_some()).then_some(Warning::UnequalSides),
        comparison.is_truncated.then_some(Warning::Truncated),
        comparison.is_warming_up.then_some(Warning::WarmingUp),
        comparison.has_unsampled_growth.then_some(Warning::Unsampled),
    ];
    all.into_iter().flatten().collect()
}

#[cfg(test)]
mod tests {
    use flamestore_flamegraph::TreeMerger;

    use super::side::tests::side;
    use super::*;
    use crate::traffic::tests::cpu;

    fn facts<'a>(profile_type: &'a ProfileType, before: &'a SideFacts, after: &'a SideFacts) -> Facts<'a> {
        Facts { profile_type, sides: Sides { before, after }, has_one_selector: false, traffic: None }
    }

    /// Each side has one function, which is always on the CPU.
    fn report_of(facts: Facts<'_>) -> Report {
        let mut comparer = Comparer::new(QuantityKind::Rate, 1 << 20);
        let seconds = facts.sides.map(|side| side.summary.profiled_seconds);
        for side in [Side::Left, Side::Right] {
            let mut merger = TreeMerger::default();
            merger.add_child(0, "main", (seconds[side] * 1e9) as _);
            comparer.add_slice(side, &merger.finish(), seconds[side]);
        }
        let stacks = ComparedStacks { comparer, sums: seconds.map(|seconds| seconds * 1e9), benchmark: None };
        report(stacks, facts, RowsWanted { search: None, limit: 10 }).report
    }

    #[test]
    fn a_canary_is_concurrent_and_a_rollout_is_not() {
        let profile_type = cpu();
        let old = side(0..60, 3.0);
        for (case, new, is_concurrent, has_same_time) in [
            ("a canary for most of the hour", side(5..60, 1.0), true, true),
            ("a canary for ten minutes", side(50..60, 1.0), true, false),
            ("a rollout", side(58..63, 3.0), false, false),
        ] {
            let facts = facts(&profile_type, &old, &new);
            assert_eq!(facts.are_concurrent(), is_concurrent, "{case}");
            assert_eq!(facts.have_same_time(), has_same_time, "{case}");
        }
    }

    #[test]
    fn only_larger_gaps_and_unequal_times_give_warnings() {
        let warnings = |after: &SideFacts| report_of(facts(&cpu(), &side(0..60, 3.0), after)).warnings;
        let mut after = side(60..118, 3.0);
        after.summary.coverage = 0.97;
        assert_eq!(warnings(&after), []);
        let mut after = side(60..110, 3.0);
        after.summary.coverage = 0.83;
        assert_eq!(warnings(&after), [Warning::RightIncomplete, Warning::UnequalSides]);
    }
}
