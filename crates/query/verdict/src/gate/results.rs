//! Builds the result of a condition, and lists the functions that it can name.

use flamestore_report::condition::GateCondition;
use flamestore_report::gate::{ConditionOutcome, ConditionResult, Doubt};
use flamestore_report::{Report, Row, RowKind};

use super::evidence;

pub(super) fn holds(condition: &GateCondition, found: Vec<String>, text: String) -> ConditionResult {
    ConditionResult { outcome: ConditionOutcome::Holds, found, ..passes(condition, text) }
}

pub(super) fn passes(condition: &GateCondition, text: String) -> ConditionResult {
    ConditionResult {
        condition: condition.to_string(),
        outcome: ConditionOutcome::Passes,
        text,
        found: Vec::new(),
        doubt: None,
    }
}

pub(super) fn undecided(condition: &GateCondition, doubt: Doubt, text: String) -> ConditionResult {
    ConditionResult { outcome: ConditionOutcome::Undecided, doubt: Some(doubt), ..passes(condition, text) }
}

/// Returns the functions that explain a growth, the largest first.
pub(super) fn slower_rows(report: &Report) -> impl Iterator<Item = &Row> {
    evidence::rows(report).iter().filter(|row| row.kind == RowKind::Slower)
}

pub(super) fn slower_names(report: &Report) -> Vec<String> {
    slower_rows(report).map(|row| row.name.clone()).collect()
}

/// Returns a function after the own code that calls it, such as `shop.Price → json.Marshal`.
pub(super) fn path(row: &Row) -> String {
    row.path().join(" → ")
}
