//! Puts the place of each row of a comparison into words.
//!
//! A cause has its size and its callers, as in `3× as much` and `called by` `serve`. Another row has the reason why it
//! is no cause, as in `moved from` `oldName`. The names stand apart from the words, so that a client can shorten them.

use flamestore_model::ProfileType;
use flamestore_model::meaning::is_waiting;
use flamestore_model::measure::number;
use flamestore_report::answer::RowNote;
use flamestore_report::{CostChange, MIN_CALL_PART, Report, Row, RowKind};

/// From this factor on, a cause has it in a note. A function that has grown by half shows that in its columns.
const MIN_NOTED_FACTOR: f64 = 2.0;

/// Sets the notes of all rows of a report that has its answer.
pub(crate) fn add(report: &mut Report) {
    let profile_type = ProfileType::parse(&report.profile_type).ok();
    let notes = Vec::from_iter(report.rows.iter().map(|row| of_row(report, row, profile_type.as_ref())));
    for (row, notes) in report.rows.iter_mut().zip(notes) {
        row.notes = notes;
    }
}

fn of_row(report: &Report, row: &Row, profile_type: Option<&ProfileType>) -> Vec<RowNote> {
    let is_load = report.breakdown.as_ref().is_some_and(|breakdown| breakdown.is_load);
    let words = match (row.kind, row.related.is_some()) {
        (RowKind::Slower | RowKind::Faster, _) => return of_cause(report, row, profile_type),
        (RowKind::Noise, _) if is_load => return vec![plain("no change of its own")],
        (RowKind::Noise, _) => return vec![plain("within noise")],
        (RowKind::Traffic, _) => return vec![plain("about the same cost in each request")],
        (RowKind::Follows, false) => return Vec::new(),
        (RowKind::Follows, true) => "because of",
        (RowKind::Moved, false) if report.are_endpoints => "the same work as on the other side",
        (RowKind::Moved, true) if report.are_endpoints => "the same work as",
        (RowKind::Moved, false) => "moved",
        (RowKind::Moved, true) if report.shown(row.costs).difference > 0.0 => "moved from",
        (RowKind::Moved, true) => "moved to",
    };
    vec![RowNote { words: words.to_owned(), functions: Vec::from_iter(row.related.clone()) }]
}

fn of_cause(report: &Report, row: &Row, profile_type: Option<&ProfileType>) -> Vec<RowNote> {
    let mut notes = Vec::new();
    if profile_type.is_some_and(is_waiting) {
        notes.push(plain(report.answer.kinds.of(row.kind)));
    }
    notes.extend(size(report, row));
    if let (Some(growth), Some(profile_type)) = (row.growth_per_hour, profile_type) {
        notes.push(plain(&format!("grows by {}/h", report.gauge(profile_type).show(growth))));
    }
    notes.extend(callers(row));
    notes
}

fn size(report: &Report, row: &Row) -> Option<RowNote> {
    let CostChange { before, after, .. } = report.shown(row.costs);
    if row.total.left.cost == 0.0 {
        Some(plain("new"))
    } else if row.total.right.cost == 0.0 {
        Some(plain("gone"))
    } else if row.kind == RowKind::Slower && after <= before {
        Some(plain("fell less than the load"))
    } else if before > 0.0 && after >= MIN_NOTED_FACTOR * before {
        Some(plain(&format!("{}× as much", without_trailing_zeros(&number(after / before)))))
    } else {
        None
    }
}

/// Names the callers that have the change. A cause in a library has its own function in its path instead.
fn callers(row: &Row) -> Option<RowNote> {
    let changed = row.callers.iter().filter(|call| call.change / row.change >= MIN_CALL_PART);
    let functions = Vec::from_iter(changed.map(|call| call.name.clone()));
    (row.caller.is_none() && !functions.is_empty()).then(|| RowNote { words: "called by".to_owned(), functions })
}

fn plain(words: &str) -> RowNote {
    RowNote { words: words.to_owned(), functions: Vec::new() }
}

fn without_trailing_zeros(number: &str) -> &str {
    if number.contains('.') { number.trim_end_matches('0').trim_end_matches('.') } else { number }
}

#[cfg(test)]
mod tests {
    use flamestore_model::QuantityKind;
    use flamestore_report::Call;

    use super::*;
    use crate::gate::fixtures::{completed, row, runs, service};

    fn notes(report: Report, row: Row) -> Vec<String> {
        let row = completed(&[], &Report { rows: vec![row], ..report }, None).rows.remove(0);
        Vec::from_iter(row.notes.into_iter().map(|note| [vec![note.words], note.functions].concat().join(" ")))
    }

    /// A cause that had a fifth of a core.
    fn grown(factor: f64) -> Row {
        Row { costs: CostChange::new(0.2e9, factor * 0.2e9), ..row("shop.Price", 0.2) }
    }

    #[test]
    fn a_cause_has_its_size_from_twice_as_much() {
        assert!(notes(service(), grown(1.5)).is_empty());
        assert_eq!(notes(service(), grown(2.0)), ["2× as much"]);
        assert_eq!(notes(service(), grown(3.031)), ["3.03× as much"]);
        assert_eq!(notes(service(), grown(100.0)), ["100× as much"]);
        assert_eq!(notes(service(), grown(0.9)), ["fell less than the load"]);
        let mut new = grown(3.0);
        new.total.left.cost = 0.0;
        assert_eq!(notes(service(), new), ["new"]);
    }

    #[test]
    fn the_size_in_runs_is_that_of_the_amounts() {
        let mut longer = runs(2.0);
        longer.right.run_seconds = Some(300.0);
        assert_eq!(notes(longer, grown(1.0)), ["3× as much"]);
    }

    #[test]
    fn a_cause_in_own_code_names_the_callers_that_have_its_change() {
        let mut cause = grown(1.5);
        let amount = cause.total.left;
        let call = |name: &str, change| Call { name: name.to_owned(), change, left: amount, right: amount };
        cause.callers = vec![call("cart", 0.16), call("list", 0.03), call("ping", 0.01)];
        assert_eq!(notes(service(), cause.clone()), ["called by cart list"]);
        assert!(notes(service(), Row { caller: Some("cart".to_owned()), ..cause }).is_empty());
    }

    #[test]
    fn a_gauge_has_its_growth_and_a_lock_its_waiting() {
        let profile_type = "memory:inuse_space:bytes:space:bytes".to_owned();
        let heap = Report { profile_type, quantity: QuantityKind::Level, ..service() };
        assert_eq!(notes(heap, Row { growth_per_hour: Some(314_572_800.0), ..grown(1.5) }), ["grows by 300 MiB/h"]);
        let locks = Report { profile_type: "mutex:delay:nanoseconds:contentions:count".to_owned(), ..service() };
        assert_eq!(notes(locks, grown(1.5)), ["waited more"]);
    }

    #[test]
    fn another_row_has_the_reason_why_it_is_no_cause() {
        let related = |kind, factor| Row { kind, related: Some("other".to_owned()), ..grown(factor) };
        assert_eq!(notes(service(), related(RowKind::Follows, 3.0)), ["because of other"]);
        assert_eq!(notes(service(), related(RowKind::Moved, 3.0)), ["moved from other"]);
        assert_eq!(notes(service(), related(RowKind::Moved, 0.0)), ["moved to other"]);
        let endpoints = Report { are_endpoints: true, ..service() };
        assert_eq!(notes(endpoints, related(RowKind::Moved, 3.0)), ["the same work as other"]);
        assert_eq!(notes(service(), Row { kind: RowKind::Noise, ..grown(1.0) }), ["within noise"]);
    }
}
