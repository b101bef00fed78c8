//! Collects and prints the results of conditions, and gives their exit code.

use std::io::{self, Write};

use flamestore_model::measure::Measure;
use flamestore_report::Report;
use flamestore_report::condition::GateCondition;
use flamestore_report::gate::{self, Doubt};

use crate::columns::plain;
use crate::diff::changes::Changes;
use crate::diff::sum_conditions;
use crate::failure::{Exit, Failure};
use crate::paint::Paint;

#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum Outcome {
    Holds,
    Passes,
    Undecided(Doubt),
}

impl Outcome {
    pub(crate) fn of(holds: bool) -> Outcome {
        if holds { Outcome::Holds } else { Outcome::Passes }
    }
}

/// The result of a condition.
#[derive(Debug, Clone, PartialEq)]
pub(crate) struct Verdict {
    pub(crate) condition: String,
    pub(crate) outcome: Outcome,
    /// Functions for which the condition is true, the largest change first. `total` means the whole profile.
    pub(crate) found: Vec<String>,
    /// False if neither side has the function of the condition.
    pub(crate) is_known: bool,
    /// The text after the condition in a table.
    pub(crate) says: String,
}

impl Verdict {
    pub(crate) fn holds(&self) -> bool {
        self.outcome == Outcome::Holds
    }

    fn undecided(self, doubt: &Doubt) -> Verdict {
        let says = doubt.qualify(&self.says);
        Verdict { outcome: Outcome::Undecided(doubt.clone()), found: Vec::new(), says, ..self }
    }
}

/// Writes a line for each result, after an empty line.
pub(crate) fn write(out: &mut dyn Write, verdicts: &[Verdict], paint: Paint) -> io::Result<()> {
    if !verdicts.is_empty() {
        writeln!(out)?;
    }
    for verdict in verdicts {
        let word = match verdict.outcome {
            Outcome::Holds => paint.bad("FAIL"),
            Outcome::Undecided(_) => paint.bad("undecided"),
            Outcome::Passes if verdict.is_known => paint.good("ok  "),
            Outcome::Passes => paint.bad("warn"),
        };
        writeln!(out, "{word} {}: {}", verdict.condition, plain(&verdict.says))?;
    }
    Ok(())
}

/// A condition that holds wins over one that is undecided.
pub(crate) fn exit(verdicts: &[Verdict]) -> Result<Exit, Failure> {
    if verdicts.iter().any(Verdict::holds) {
        return Ok(Exit::Tripped);
    }
    for Verdict { condition, outcome, .. } in verdicts {
        if let Outcome::Undecided(doubt) = outcome {
            let why = format!("'{condition}' cannot be judged, because {}. {}", doubt.reason, doubt.remedy);
            return Err(Failure::new(Exit::Partial, why));
        }
    }
    Ok(Exit::Done)
}

/// Returns the results of all conditions: those on sums from `changes`, and the others from the report. Fails if a unit
/// does not match the profile, or if a condition needs a report and there is none.
pub(crate) fn collect(
    conditions: &[GateCondition],
    changes: &Changes,
    report: Result<&Report, &Failure>,
    measure: Measure,
) -> Result<Vec<Verdict>, Failure> {
    let doubt_of_sums = report.ok().and_then(|report| report.doubts.iter().find(|doubt| doubt.lacks_profiles));
    let mut verdicts = Vec::new();
    for condition in conditions {
        verdicts.push(match (sum_conditions::judge(condition, changes, measure)?, doubt_of_sums) {
            (Some(verdict), Some(doubt)) => verdict.undecided(doubt),
            (Some(verdict), None) => verdict,
            (None, _) => of_server(condition, report)?,
        });
    }
    Ok(verdicts)
}

fn of_server(condition: &GateCondition, report: Result<&Report, &Failure>) -> Result<Verdict, Failure> {
    let condition = condition.to_string();
    let report = report.map_err(|failure| {
        Failure::new(failure.exit, format!("--fail-if {condition:?} needs /api/v1/compare: {failure}"))
    })?;
    let result = report.conditions.iter().find(|result| result.condition == condition);
    let result = result.ok_or_else(|| Failure::bad_answer(format!("it lacks the result of {condition:?}")))?;
    let outcome = match (result.outcome, &result.doubt) {
        (gate::ConditionOutcome::Holds, _) => Outcome::Holds,
        (gate::ConditionOutcome::Passes, _) => Outcome::Passes,
        (gate::ConditionOutcome::Undecided, Some(doubt)) => Outcome::Undecided(doubt.clone()),
        (gate::ConditionOutcome::Undecided, None) => {
            return Err(Failure::bad_answer(format!("it lacks the doubt about {condition:?}")));
        }
    };
    Ok(Verdict { condition, outcome, found: result.found.clone(), is_known: true, says: result.text.clone() })
}
