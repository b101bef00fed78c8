//! Tests conditions on the timed runs, and tells when more runs are of no use.

use flamestore_model::measure::Measure;
use flamestore_report::RowKind;
use flamestore_report::condition::{GateCondition, JudgedChange, LimitUnit, What};
use flamestore_report::gate::{ConditionOutcome, ConditionResult, Doubt, listed};

use super::interval::Interval;
use super::report::change_words;
use super::timings::{Row, Timings};
use crate::diff::SameWork;
use crate::failure::Failure;

const NANOS: Measure = Measure::Time(1e-9);
/// Without a condition, the runs end when each interval is this narrow, or narrower than its change.
const PRECISE_WIDTH: f64 = 0.04;
/// An interval may cross a limit by as much as that limit, but at most by this. Otherwise equal code needs four times the runs
/// to pass a limit of 5 %.
const MAX_TOLERANCE: f64 = 0.05;
/// Fewer pairs end the runs only if the interval does not cross the limit at all.
const MIN_PAIRS_FOR_TOLERANCE: usize = 10;
const NOISE: Doubt = Doubt::new("noise", "the runs vary too much", "Raise --max-time, or use a quieter machine");
const MISSING_BENCHMARK: Doubt = Doubt::new(
    "missing-benchmark",
    "a benchmark of the baseline has not run on the other side",
    "Restore it, or select only the common benchmarks in the command",
);

pub(super) struct Gate<'a> {
    conditions: &'a [GateCondition],
}

/// The answer of one row to a condition.
#[derive(Clone, Copy)]
struct Answer<'a> {
    row: &'a Row,
    holds: bool,
    certainty: Certainty,
    /// The interval is on both sides of the limit.
    crosses_limit: bool,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Certainty {
    /// The interval has 0, and crosses the limit by more than the tolerance. Or only trimmed runs exceed the limit.
    None,
    /// This answer counts when the time is up.
    Likely,
    /// The interval is on one side of the limit, or crosses it only within the tolerance.
    Certain,
}

impl<'a> Gate<'a> {
    pub(super) fn new(conditions: &'a [GateCondition]) -> Result<Self, Failure> {
        for condition in conditions {
            if let LimitUnit::Amount(unit) = &condition.unit {
                let invalid = |why| Failure::usage(format!("--fail-if {:?}: {why}", condition.to_string()));
                NANOS.read(condition.number, unit).map_err(invalid)?;
            }
        }
        Ok(Gate { conditions })
    }

    /// Returns the conditions that only profiles can answer.
    pub(super) fn of_profiles(&self) -> Vec<GateCondition> {
        self.conditions.iter().filter(|it| !is_timed(it)).cloned().collect()
    }

    pub(super) fn is_certain(&self, timings: &Timings) -> bool {
        let mut timed = self.conditions.iter().filter(|it| is_timed(it)).peekable();
        if timed.peek().is_none() {
            return timings.deciding().iter().all(is_precise);
        }
        timed.all(|condition| {
            let answers = answers(condition, timings);
            let is_certain = |answer: &Answer<'_>| answer.certainty == Certainty::Certain;
            answers.iter().all(is_certain) || answers.iter().any(|answer| answer.holds && is_certain(answer))
        })
    }

    /// Returns whether a condition would be undecided if the runs ended now, although more runs can decide it.
    pub(super) fn is_too_noisy(&self, timings: &Timings) -> bool {
        self.verdicts(timings, None).iter().any(|it| it.doubt == Some(NOISE))
    }

    /// Without `profiles`, the conditions on them have no verdict.
    pub(super) fn verdicts(&self, timings: &Timings, profiles: Option<&SameWork>) -> Vec<ConditionResult> {
        let cause = profiles.and_then(first_cause);
        let mut of_profiles = profiles.into_iter().flat_map(|it| it.verdicts.iter().cloned());
        let judge = |condition: &GateCondition| match is_timed(condition) {
            true => Some(verdict(condition, timings, cause.as_deref())),
            false => of_profiles.next(),
        };
        self.conditions.iter().filter_map(judge).collect()
    }
}

fn is_timed(condition: &GateCondition) -> bool {
    matches!(condition.what, What::Whole | What::Finding(JudgedChange::Regression | JudgedChange::Cost))
}

fn is_precise(row: &Row) -> bool {
    let size = row.pairs.change().ln_1p().abs();
    row.interval().is_some_and(|it| it.high.ln_1p() - it.low.ln_1p() <= size.max(PRECISE_WIDTH))
}

fn answer<'a>(condition: &GateCondition, row: &'a Row) -> Answer<'a> {
    let limit = match &condition.unit {
        LimitUnit::Amount(unit) => NANOS.read(condition.number, unit).unwrap_or(condition.number) / row.pairs.before(),
        LimitUnit::Percent | LimitUnit::Points => condition.number / 100.0,
    };
    let holds = |change: f64| condition.is.holds(change, limit);
    let is_tolerated = |interval| is_within_tolerance(row.pairs.change(), interval, limit);
    let crosses_limit = row.interval().is_none_or(|it| holds(it.low) != holds(it.high));
    // One run in ten that takes three times as long may be a disturbance, which further runs dilute. It may also be the code.
    if holds(row.pairs.untrimmed_change()) && !holds(row.pairs.change()) {
        return Answer { row, holds: true, certainty: Certainty::None, crosses_limit };
    }
    let certainty = match row.interval() {
        Some(_) if !crosses_limit => Certainty::Certain,
        Some(interval) if is_tolerated(interval) && row.pairs.count() >= MIN_PAIRS_FOR_TOLERANCE => Certainty::Certain,
        Some(interval) if is_tolerated(interval) || interval.excludes_zero() => Certainty::Likely,
        _ => Certainty::None,
    };
    Answer { row, holds: holds(row.pairs.change()), certainty, crosses_limit }
}

/// With `regression>5%`, a failure needs an interval above 2.5 %, and a pass an interval below 10 %. The failure gets only half
/// of the tolerance, because most changes of code leave the time equal.
fn is_within_tolerance(change: f64, interval: Interval, limit: f64) -> bool {
    let tolerance = limit.abs().min(MAX_TOLERANCE);
    if change > limit { interval.low > limit - tolerance / 2.0 } else { interval.high < limit + tolerance }
}

/// Other programs disturb the CPU time less. It answers for an uncertain wall time, if the estimates of both agree.
fn answers<'a>(condition: &GateCondition, timings: &'a Timings) -> Vec<Answer<'a>> {
    let Some(cpu) = timings.substitute() else {
        return timings.deciding().iter().map(|row| answer(condition, row)).collect();
    };
    let wall = answer(condition, &timings.wall);
    let cpu = answer(condition, cpu);
    vec![match (wall.certainty, cpu.certainty) {
        // A wall time of +4 % beside a CPU time of +8 % gets all runs.
        _ if wall.holds != cpu.holds && wall.crosses_limit => {
            Answer { certainty: wall.certainty.min(Certainty::Likely), ..wall }
        }
        _ if wall.holds != cpu.holds => wall,
        (Certainty::Certain, _) | (_, Certainty::None) => wall,
        (_, Certainty::Certain) if cpu.holds => cpu,
        (Certainty::Likely, _) => wall,
        // Longer waiting shows only in the wall time, so that gets all runs before the condition passes.
        (Certainty::None, _) => Answer { certainty: Certainty::Likely, ..cpu },
    }]
}

fn verdict(condition: &GateCondition, timings: &Timings, cause: Option<&str>) -> ConditionResult {
    let mut answers = answers(condition, timings);
    answers.sort_by(|a, b| b.row.pairs.change().total_cmp(&a.row.pairs.change()));
    let (open, decided): (Vec<_>, Vec<_>) = answers.into_iter().partition(|it| it.certainty == Certainty::None);
    let (holding, passing): (Vec<_>, Vec<_>) = decided.into_iter().partition(|it| it.holds);
    let (mut outcome, named) = match (&holding[..], &open[..]) {
        ([], []) => (ConditionOutcome::Passes, &passing[..passing.len().min(1)]),
        ([], open) => (ConditionOutcome::Undecided, open),
        (holding, _) => (ConditionOutcome::Holds, holding),
    };
    let mut doubt = (outcome == ConditionOutcome::Undecided).then_some(NOISE);
    let words = |answer: &Answer<'_>| format!("{} {}", answer.row.name(), change_words(answer.row));
    let mut text = listed(&Vec::from_iter(named.iter().map(words)));
    if outcome == ConditionOutcome::Passes && passing.len() > 1 {
        text += &format!(", the highest of {} benchmarks", passing.len());
    }
    if let Some(cause) = cause.filter(|_| holding.iter().any(|it| it.row.pairs.change() > 0.0)) {
        text += &format!("; slower: {cause}");
    }
    let missing = &timings.unpaired[0];
    if !missing.is_empty() {
        text += &format!("; only before: {}", listed(missing));
        if outcome == ConditionOutcome::Passes {
            outcome = ConditionOutcome::Undecided;
            doubt = Some(MISSING_BENCHMARK);
        }
    }
    let found = holding.iter().map(|it| it.row.name()).collect();
    ConditionResult { condition: condition.to_string(), outcome, found, text, doubt }
}

fn first_cause(profiles: &SameWork) -> Option<String> {
    let row = profiles.report.rows.iter().find(|row| row.kind == RowKind::Slower)?;
    let line = row.source.as_ref().map(|source| format!(" at {source}"));
    Some(row.path().join(" → ") + &line.unwrap_or_default())
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use flamestore_report::gate::ConditionOutcome::{Holds, Passes, Undecided};

    use super::*;
    use crate::bench::timings::tests::run_of;
    use crate::bench::timings::{Commands, Run};

    /// Returns the outcome of ten pairs, and whether it is certain. `after` gets +1 and -1 in turn.
    fn judged(condition: &str, before: &Run, after: impl Fn(f64) -> Run) -> (ConditionOutcome, bool) {
        let mut timings = Timings::new([before.clone(), after(1.0)], Commands::Equal).unwrap();
        for sign in [-1.0, 1.0].into_iter().cycle().take(9) {
            timings.add(&[before.clone(), after(sign)]).unwrap();
        }
        let conditions = [GateCondition::parse(condition).unwrap()];
        let gate = Gate::new(&conditions).unwrap();
        let result = gate.verdicts(&timings, None).remove(0);
        assert_eq!(result.doubt, (result.outcome == Undecided).then_some(NOISE));
        assert_eq!(gate.is_too_noisy(&timings), result.outcome == Undecided);
        (result.outcome, gate.is_certain(&timings))
    }

    fn run(wall: f64, cpu: f64) -> Run {
        Run { wall: Duration::from_secs_f64(wall), cpu: Duration::from_secs_f64(cpu), benchmarks: Vec::new() }
    }

    /// The interval reaches 1.78 times `noise` to each side of `mean`.
    fn of(condition: &str, mean: f64, noise: f64) -> (ConditionOutcome, bool) {
        judged(condition, &run_of(&[("a", 1e6)]), |sign| run_of(&[("a", 1e6 * (mean + sign * noise))]))
    }

    #[test]
    fn an_interval_may_cross_the_limit_within_the_tolerance() {
        // The intervals end at +7 % and +11 %.
        assert_eq!(of("regression>5%", 1.0, 0.04), (Passes, true));
        assert_eq!(of("regression>5%", 1.0, 0.06), (Undecided, false));
        assert_eq!(of("regression>2%", 1.0, 0.04), (Undecided, false));
        // They start at +3.4 % and +1.6 %.
        assert_eq!(of("regression>5%", 1.06, 0.015), (Holds, true));
        assert_eq!(of("regression>5%", 1.06, 0.025), (Holds, false));
        // They end at +22 % and +28 %.
        assert_eq!(of("regression>20%", 1.15, 0.04), (Passes, true));
        assert_eq!(of("regression>20%", 1.15, 0.07), (Passes, false));
    }

    #[test]
    fn a_wide_interval_with_both_the_limit_and_zero_is_undecided() {
        assert_eq!(of("regression>5%", 1.1, 0.01), (Holds, true));
        assert_eq!(of("regression>5%", 1.0, 0.01), (Passes, true));
        assert_eq!(of("regression>5%", 0.5, 0.1), (Passes, true));
        assert_eq!(of("regression>5%", 1.1, 0.2), (Undecided, false));
        assert_eq!(of("total<-10%", 0.5, 0.01), (Holds, true));
        assert_eq!([of("total>1ms", 2.2, 0.01).0, of("total>1ms", 1.8, 0.01).0], [Holds, Passes]);
    }

    #[test]
    fn code_that_waits_in_one_run_of_ten_does_not_pass() {
        let before = run(1.0, 0.9);
        let mut timings = Timings::new([before.clone(), run(3.0, 0.9)], Commands::Equal).unwrap();
        let conditions = [GateCondition::parse("regression>5%").unwrap()];
        let gate = Gate::new(&conditions).unwrap();
        let mut outcome_after = |further_pairs: usize| {
            for _ in 0..further_pairs {
                timings.add(&[before.clone(), before.clone()]).unwrap();
            }
            gate.verdicts(&timings, None)[0].outcome
        };
        assert_eq!(outcome_after(9), Undecided, "one run of 10 adds 11.6 %");
        assert_eq!(outcome_after(20), Passes, "one run of 30 adds 3.7 %");
    }

    #[test]
    fn one_slower_benchmark_fails_and_one_noisy_benchmark_does_not_pass() {
        let before = run_of(&[("a", 1.0), ("b", 1.0)]);
        let of = |a: f64| judged("regression>5%", &before, |sign| run_of(&[("a", a), ("b", 1.0 + sign * 0.3)]));
        assert_eq!([of(1.2), of(1.0)], [(Holds, true), (Undecided, false)]);
    }

    #[test]
    fn cpu_time_answers_only_for_a_noisy_wall_time_that_agrees() {
        let of = |wall: f64, noise: f64, cpu: f64| {
            judged("regression>5%", &run(1.0, 0.5), |sign| run(wall + sign * noise, 0.5 * cpu))
        };
        assert_eq!(of(1.2, 0.3, 1.2), (Holds, true));
        assert_eq!(of(1.0, 0.3, 1.0), (Passes, false));
        // It waits longer.
        assert_eq!([of(1.2, 0.01, 1.0), of(1.2, 0.3, 1.0)], [(Holds, true), (Undecided, false)]);
        // The wall time is within the tolerance, but the CPU time is over the limit.
        assert_eq!(of(1.04, 0.03, 1.08), (Passes, false));
        // It uses more threads.
        assert_eq!(of(0.7, 0.01, 1.4), (Passes, true));
        let mostly_waiting = judged("regression>5%", &run(1.0, 0.001), |sign| run(1.2 + sign * 0.3, 0.002));
        assert_eq!(mostly_waiting, (Undecided, false));
    }
}
