//! Completes the report of a querier, for `/api/v1/compare` and for MCP.

use flamestore_report::Report;

use crate::gate::ComparisonGate;
use crate::{answer, row_notes};

/// Adds the doubts, the outcomes of the conditions, the leading figure and the sentences. They need only the finished
/// report, so it may come from a querier of the previous release.
pub fn complete(report: &mut Report, gate: &ComparisonGate) {
    report.iterations = gate.iterations(report);
    report.doubts = gate.doubts(report);
    report.conditions = gate.results(report);
    report.answer = answer::of(report, gate.sides());
    row_notes::add(report);
    report.evidence = None;
}
