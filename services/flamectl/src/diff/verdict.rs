//! Collects and prints the results of conditions, and gives their exit code.

use std::io::{self, Write};

use flamestore_model::measure::Measure;
use flamestore_report::Report;
use flamestore_report::condition::GateCondition;
use flamestore_report::gate::{ConditionOutcome, ConditionResult, Doubt};

use crate::columns::plain;
use crate::diff::changes::Changes;
use crate::diff::sum_conditions;
use crate::failure::{Exit, Failure};
use crate::paint::Paint;

pub(crate) fn holds(result: &ConditionResult) -> bool {
    result.outcome == ConditionOutcome::Holds
}

/// Returns false if neither side has the function of the condition.
pub(crate) fn is_known(result: &ConditionResult) -> bool {
    result.doubt != Some(sum_conditions::UNKNOWN_FUNCTION)
}

/// Writes a line for each result, after an empty line.
pub(crate) fn write(out: &mut dyn Write, verdicts: &[ConditionResult], paint: Paint) -> io::Result<()> {
    if !verdicts.is_empty() {
        writeln!(out)?;
    }
    for verdict in verdicts {
        let word = match verdict.outcome {
            ConditionOutcome::Holds => paint.bad("FAIL"),
            ConditionOutcome::Undecided => paint.bad("undecided"),
            ConditionOutcome::Passes if is_known(verdict) => paint.good("ok  "),
            ConditionOutcome::Passes => paint.bad("warn"),
        };
        writeln!(out, "{word} {}: {}", verdict.condition, plain(&verdict.text))?;
    }
    Ok(())
}

/// A condition that holds wins over one that is undecided.
pub(crate) fn exit(verdicts: &[ConditionResult]) -> Result<Exit, Failure> {
    if verdicts.iter().any(holds) {
        return Ok(Exit::Tripped);
    }
    let Some(undecided) = verdicts.iter().find(|verdict| verdict.outcome == ConditionOutcome::Undecided) else {
        return Ok(Exit::Done);
    };
    let why = undecided.doubt.as_ref().map(|doubt| format!(", because {}. {}", doubt.reason, doubt.remedy));
    Err(Failure::new(Exit::Partial, format!("'{}' cannot be judged{}", undecided.condition, why.unwrap_or_default())))
}

/// Returns the results of all conditions: those on sums from `changes`, and the others from the report. Fails if a unit
/// does not match the profile, or if a condition needs a report and there is none.
pub(crate) fn collect(
    conditions: &[GateCondition],
    changes: &Changes,
    report: Result<&Report, &Failure>,
    measure: Measure,
) -> Result<Vec<ConditionResult>, Failure> {
    let doubt_of_sums = report.ok().and_then(|report| report.doubts.iter().find(|doubt| doubt.lacks_profiles));
    let mut verdicts = Vec::new();
    for condition in conditions {
        verdicts.push(match (sum_conditions::judge(condition, changes, measure)?, doubt_of_sums) {
            (Some(verdict), Some(doubt)) => undecided(verdict, doubt),
            (Some(verdict), None) => verdict,
            (None, _) => of_server(condition, report)?,
        });
    }
    Ok(verdicts)
}

fn undecided(result: ConditionResult, doubt: &Doubt) -> ConditionResult {
    ConditionResult {
        outcome: ConditionOutcome::Undecided,
        text: doubt.qualify(&result.text),
        found: Vec::new(),
        doubt: Some(doubt.clone()),
        ..result
    }
}

fn of_server(condition: &GateCondition, report: Result<&Report, &Failure>) -> Result<ConditionResult, Failure> {
    let condition = condition.to_string();
    let report = report.map_err(|failure| {
        Failure::new(failure.exit, format!("--fail-if {condition:?} needs /api/v1/compare: {failure}"))
    })?;
    let result = report.conditions.iter().find(|result| result.condition == condition);
    result.cloned().ok_or_else(|| Failure::bad_answer(format!("it lacks the result of {condition:?}")))
}
