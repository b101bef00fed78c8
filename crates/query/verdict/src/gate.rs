//! Judges the conditions `slower`, `cost` and `regression` on a comparison, and finds its doubts.
//!
//! A condition holds, passes, or is undecided because of a [`Doubt`]. The kind of the sides decides what is measured:
//!
//! | the sides are | measured | rules |
//! |---|---|---|
//! | services | the slower functions, the cost of an instance, and that of a request | `services.rs` |
//! | runs that did the same work | their totals | `runs.rs` |
//! | runs of a benchmark with a fixed time | the time of an iteration that its tool has printed | `iterations.rs` |
//!
//! If profiles are missing, or two files are of different programs, every condition is undecided, whatever was measured.
//!
//! The report also lists each doubt that leaves `regression>N%` undecided for some N, with or without conditions. So no
//! client can name a slower function without the doubt that a gate would have.

mod doubts;
pub(crate) mod evidence;
#[cfg(test)]
pub(crate) mod fixtures;
mod iterations;
mod results;
pub mod rollout;
mod runs;
mod services;

use flamestore_model::{Fault, QuantityKind};
use flamestore_report::condition::{GateCondition, JudgedChange, What};
use flamestore_report::gate::{ConditionResult, Doubt, Files, IterationChange};
use flamestore_report::runs::RunKind;
use flamestore_report::traffic::RequestVerdict;
use flamestore_report::{Report, RowKind};

use crate::answer::Sides;

const MAX_CONDITIONS: usize = 20;
const MAX_CONDITION_BYTES: usize = 200;
/// The conditions add up the slower functions, and a querier of the previous release gives only the rows that are asked for.
/// Causes are the first rows.
const MIN_ROWS: usize = 500;

/// The conditions of a request, and the files of its sides. The default has neither.
#[derive(Debug, Default)]
pub struct ComparisonGate {
    conditions: Vec<(GateCondition, JudgedChange)>,
    files: Option<Files>,
}

/// The kind of the sides, as in the table above.
enum Rules {
    Services,
    Runs,
    Iterations,
}

impl ComparisonGate {
    /// Fails with `Invalid` for too many conditions or benchmarks, and for a condition that cannot be judged here.
    pub fn new(conditions: &[String], files: Option<Files>) -> Result<ComparisonGate, Fault> {
        if conditions.len() > MAX_CONDITIONS {
            let count = conditions.len();
            return Err(Fault::invalid(format!(
                "there are {count} conditions, but at most {MAX_CONDITIONS} are allowed"
            )));
        }
        if let Some(files) = &files {
            iterations::check(&files.left).map_err(|fault| fault.at("files.left"))?;
            iterations::check(&files.right).map_err(|fault| fault.at("files.right"))?;
        }
        let conditions = conditions.iter().map(|text| parse(text)).collect::<Result<_, _>>()?;
        Ok(ComparisonGate { conditions, files })
    }

    /// Refuses conditions on a filtered list of functions: they would pass if the filter hides the slower ones.
    pub fn check_filter(&self, has_filter: bool) -> Result<(), Fault> {
        if has_filter && !self.conditions.is_empty() {
            return Err(Fault::invalid("conditions need all functions: remove the filter on names"));
        }
        Ok(())
    }

    /// Returns the number of rows to ask a querier for, if the client wants `limit`.
    pub fn rows(&self, limit: usize) -> usize {
        if self.conditions.is_empty() { limit } else { limit.max(MIN_ROWS) }
    }

    pub fn swap_sides(&mut self) {
        if let Some(Files { left, right }) = &mut self.files {
            std::mem::swap(left, right);
        }
    }

    pub(crate) fn sides(&self) -> Sides {
        match &self.files {
            None => Sides::Stored,
            Some(_) if self.has_files_of_runs() => Sides::FilesOfRuns,
            Some(_) => Sides::Files,
        }
    }

    pub(crate) fn iterations(&self, report: &Report) -> Vec<IterationChange> {
        self.files.as_ref().map(|files| iterations::changes(files, report)).unwrap_or_default()
    }

    /// The report must have its `iterations`.
    pub(crate) fn doubts(&self, report: &Report) -> Vec<Doubt> {
        if report.change.is_none() {
            return vec![doubts::EMPTY_SIDE];
        }
        if self.files.is_some() && evidence::are_of_different_programs(report) {
            return vec![doubts::DIFFERENT_PROGRAMS];
        }
        let mut found = doubts::of_profiles(report);
        match self.rules(report) {
            Rules::Services => found.extend(services::doubt(report)),
            Rules::Runs => found.extend(runs::doubts(report)),
            Rules::Iterations => found.extend(iterations::doubt(report)),
        }
        found
    }

    /// The report must have its `iterations` and `doubts`.
    pub(crate) fn results(&self, report: &Report) -> Vec<ConditionResult> {
        self.conditions.iter().map(|(condition, finding)| self.judge(condition, *finding, report)).collect()
    }

    fn judge(&self, condition: &GateCondition, finding: JudgedChange, report: &Report) -> ConditionResult {
        let result = match self.rules(report) {
            Rules::Services => services::judge(condition, finding, report),
            Rules::Runs => runs::judge(condition, finding, report),
            Rules::Iterations => iterations::judge(condition, report),
        };
        match report.doubts.iter().find(|doubt| doubt.lacks_profiles) {
            Some(doubt) => results::undecided(condition, doubt.clone(), doubt.qualify(&result.text)),
            None => result,
        }
    }

    fn rules(&self, report: &Report) -> Rules {
        // The profiles of two heaps do not show whether they are of runs, but their files do.
        let are_heaps_of_runs = self.has_files_of_runs() && report.quantity == QuantityKind::Level;
        let did_same_work = are_heaps_of_runs || (report.is_of_runs() && !has_other_traffic(report));
        if !did_same_work {
            Rules::Services
        } else if report.benchmark_advice.is_some() {
            Rules::Iterations
        } else {
            Rules::Runs
        }
    }

    fn has_files_of_runs(&self) -> bool {
        self.files
            .as_ref()
            .is_some_and(|files| files.left.run != RunKind::Service && files.right.run != RunKind::Service)
    }
}

fn parse(text: &str) -> Result<(GateCondition, JudgedChange), Fault> {
    if text.len() > MAX_CONDITION_BYTES {
        let bytes = text.len();
        return Err(Fault::invalid(format!(
            "a condition has {bytes} bytes, but at most {MAX_CONDITION_BYTES} are allowed"
        )));
    }
    let why = match GateCondition::parse(text) {
        Ok(condition) => match condition.what {
            What::Finding(finding) => return Ok((condition, finding)),
            _ => "only flamectl compares plain sums".to_owned(),
        },
        Err(error) => error.reason,
    };
    Err(Fault::invalid(format!("condition {text:?}: {why}: write 'regression>5%', 'cost>5%' or 'slower>5%'")))
}

/// Returns whether the counted requests differ in more than their number, as in two load tests with another mix.
fn has_other_traffic(report: &Report) -> bool {
    if evidence::rows(report).iter().any(|row| row.kind == RowKind::Traffic) {
        return true;
    }
    let Some(requests) = &report.requests else { return false };
    let has_excused_growth = requests.all_requests.is_some_and(|all| all.verdict != RequestVerdict::CostMore);
    has_excused_growth || !requests.endpoints.is_empty()
}

#[cfg(test)]
mod tests {
    use flamestore_model::marks::Mark;
    use flamestore_report::gate::ConditionOutcome;

    use super::fixtures::{completed, files, result, row, runs, service, with_all_requests};
    use super::*;

    #[test]
    fn a_bad_condition_is_named_with_its_fault() {
        let message = |texts: &[String]| ComparisonGate::new(texts, None).unwrap_err().message.to_string();
        for (text, why) in [("regression", "no < or >"), ("cost>5pp", "must be in %"), ("total>5%", "plain sums")] {
            let message = message(&[text.to_owned()]);
            assert!(message.contains(text) && message.contains(why), "{message}");
        }
        assert!(message(&vec!["cost>5%".to_owned(); 21]).contains("at most 20"));
        assert!(message(&["x".repeat(201)]).contains("201 bytes"));
    }

    #[test]
    fn no_condition_is_decided_if_profiles_are_missing() {
        let mut refused = service();
        refused.left.marks.insert(Mark::REFUSED_PROFILES);
        let empty = Report { change: None, rows: Vec::new(), ..service() };
        for text in ["regression>5%", "regression>500%", "cost>5%", "slower>5%"] {
            assert_eq!(result(text, &refused).doubt, Some(doubts::REFUSED_PROFILES));
            assert_eq!(result(text, &empty).doubt, Some(doubts::EMPTY_SIDE));
        }
        let text = result("slower>5%", &refused).text;
        assert_eq!(text, "shop.Price (+20.00%), but the server has refused profiles of this time");
    }

    #[test]
    fn the_heaps_of_two_files_are_judged_by_their_totals_unless_they_are_of_a_service() {
        let heaps = Report { quantity: QuantityKind::Level, total_change: Some(-0.1), ..service() };
        let outcome = |run| completed(&["regression>5%"], &heaps, Some(files(run, &[]))).conditions[0].outcome;
        assert_eq!(
            [RunKind::Whole, RunKind::Service].map(outcome),
            [ConditionOutcome::Passes, ConditionOutcome::Holds]
        );
    }

    #[test]
    fn a_report_without_conditions_has_exactly_the_doubts_that_some_limit_meets() {
        let mut reports = vec![service(), with_all_requests(RequestVerdict::OtherTraffic)];
        for total in [-0.3, 0.0, 0.1, 0.25, 0.6] {
            reports.push(Report { noise: 1.6, ..runs(total) });
            reports.push(Report { benchmark_advice: Some(String::new()), ..runs(total) });
            for name in ["shop.Pay", "[kernel]", "cmd/link/ld.Main"] {
                let mut report = runs(total);
                report.rows.push(row(name, 0.08));
                reports.push(report);
            }
        }
        let limits = Vec::from_iter((0..100).step_by(5).map(|percent| format!("regression>{percent}%")));
        let limits = Vec::from_iter(limits.iter().map(String::as_str));
        for report in &reports {
            for after_nanos in [&[][..], &[90.0], &[110.0], &[150.0]] {
                let files = Some(files(RunKind::Whole, after_nanos));
                let results = completed(&limits, report, files.clone()).conditions;
                let mut met = Vec::from_iter(results.into_iter().filter_map(|result| result.doubt));
                met.dedup();
                assert_eq!(completed(&[], report, files).doubts, met, "{after_nanos:?} {report:?}");
            }
        }
    }
}
