//! Collects the facts about functions that a gate judges, so that a filter or a limit of the rows hides no doubt.

use flamestore_compare::Comparison;
use flamestore_report::{GateEvidence, Report, Row};

use super::runs::is_large_build;

/// Versions of one program share at least their entry. Two programs share only small functions, such as `malloc` with 2 %.
const MIN_COMMON_SHARE: f64 = 0.05;

pub(crate) fn of(comparison: &Comparison, causes: &[Row]) -> GateEvidence {
    let mut rows = causes.to_vec();
    if !causes.iter().any(|cause| is_large_build(&cause.name, cause.total)) {
        rows.extend(comparison.find_row(is_large_build));
    }
    let common = comparison.find_row(|_, total| total.left.share.min(total.right.share) >= MIN_COMMON_SHARE);
    GateEvidence { rows, has_common_function: common.is_some() }
}

/// Returns the rows that a gate judges. A querier of the previous release has only the listed ones.
pub(super) fn rows(report: &Report) -> &[Row] {
    report.evidence.as_ref().map_or(&report.rows, |evidence| &evidence.rows)
}

pub(super) fn are_of_different_programs(report: &Report) -> bool {
    report.evidence.as_ref().is_some_and(|evidence| !evidence.has_common_function)
}
