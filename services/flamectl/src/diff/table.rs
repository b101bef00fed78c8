//! Writes the explained comparison as a table.

use std::io::{self, Write};

use flamestore_model::QuantityKind;
use flamestore_model::measure::{Column, Gauge, gaps, instances};
use flamestore_report::answer::{CaveatKind, ComparisonAnswer, Figure};
use flamestore_report::{CostChange, MIN_CALL_PART, Report, Row, RowKind};

use crate::columns::{Lines, plain};
use crate::merged::Selection;
use crate::paint::Paint;
use crate::query::MIN_PERCENT;

/// Maximum number of rows within noise in a table with a limit.
const MAX_NOISE_ROWS: usize = 5;
/// Maximum number of callers, and of callees, below a cause.
const MAX_CALLS: usize = 3;
/// Maximum number of names in the line of the functions that follow from a cause.
const MAX_FOLLOWERS: usize = 3;

/// Writes both sides, the result, and the first `limit` functions. If `limit` is 0, writes all rows.
pub(crate) fn write(
    out: &mut dyn Write,
    [left, right]: [&Selection; 2],
    report: &Report,
    limit: usize,
    paint: Paint,
) -> io::Result<()> {
    let answer = &report.answer;
    let gauge = Gauge::of(&right.profile_type, report.quantity == QuantityKind::Rate);
    writeln!(out, "{}", plain(&right.type_id()))?;
    for (name, selection, side) in [("before", left, report.left), ("after ", right, report.right)] {
        if let Some(file) = selection.file.as_ref().filter(|_| answer.are_runs) {
            writeln!(out, "{name} {}{}", plain(file), side.marks.clause())?;
            continue;
        }
        let source = selection.file.clone().unwrap_or_else(|| format!("{} {}", selection.labels, selection.range));
        let cost = gauge.show(side.cost);
        let instances = instances(side.instances);
        let gaps = if report.is_of_runs() || selection.file.is_some() { String::new() } else { gaps(side.coverage) };
        let marks = side.marks.clause();
        let estimated = if side.estimated { " (estimated)" } else { "" };
        writeln!(out, "{name} {}, {cost} per instance{estimated}, {instances}{gaps}{marks}", plain(&source))?;
    }
    for line in &answer.traffic {
        writeln!(out, "{}", line.words(plain))?;
    }
    let mut lines = vec![&answer.headline];
    if let Some(figure) = figure_beside_headline(answer) {
        lines.insert(if answer.are_runs { 0 } else { 1 }, &figure.text);
    }
    for line in lines.into_iter().chain(&answer.doubts) {
        writeln!(out, "{}", plain(line))?;
    }
    for iteration in &report.iterations {
        writeln!(out, "{}", plain(&iteration.text))?;
    }
    if let Some(warning) = truncation(report) {
        writeln!(out, "{}", paint.bad(&plain(warning)))?;
    }
    writeln!(out)?;
    write_functions(out, right, report, limit, paint)?;
    footnotes(report).try_for_each(|note| writeln!(out, "{}", paint.faint(&plain(note))))
}

/// Returns the figure that the headline lacks: the leading one of runs, and otherwise the second one.
pub(super) fn figure_beside_headline(answer: &ComparisonAnswer) -> Option<&Figure> {
    if answer.are_runs { answer.lead.as_ref() } else { answer.second.as_ref() }
}

/// Returns the caveat that stands out from the others.
pub(super) fn truncation(report: &Report) -> Option<&str> {
    report.answer.caveats.iter().find(|caveat| caveat.kind == CaveatKind::Truncated).map(|caveat| &*caveat.text)
}

/// Returns the other caveats.
pub(super) fn footnotes(report: &Report) -> impl Iterator<Item = &str> {
    report.answer.caveats.iter().filter(|caveat| caveat.kind != CaveatKind::Truncated).map(|caveat| &*caveat.text)
}

pub(super) fn write_functions(
    out: &mut dyn Write,
    selection: &Selection,
    report: &Report,
    limit: usize,
    paint: Paint,
) -> io::Result<()> {
    let gauge = report.gauge(&selection.profile_type);
    let (mut entries, left_out) = entries(report, limit, gauge);
    for costs in entries.iter_mut().filter_map(|entry| entry.costs.as_mut()) {
        *costs = report.shown(*costs);
    }
    let column = Column::of(gauge, entries.iter().filter_map(|entry| entry.costs).flat_map(|it| [it.before, it.after]));
    let cells = |Entry { costs, kind, text, .. }: &Entry| {
        let amounts =
            costs.map(|it| [column.show(it.before), column.show(it.after), column.difference(it.before, it.after)]);
        let [before, after, difference] = amounts.unwrap_or_default();
        [before, after, difference, kind.clone(), text.clone()]
    };
    let titles = ["BEFORE", "AFTER", "DIFFERENCE", "KIND", "FUNCTION"];
    let lines = Lines::of(titles, &Vec::from_iter(entries.iter().map(cells)));
    writeln!(out, "{}", paint.head(&lines.head))?;
    for (entry, line) in entries.iter().zip(&lines.rows) {
        writeln!(out, "{}", (entry.colour)(paint, line))?;
    }
    if left_out > 0 {
        let hint = if limit == 0 { "-o sums" } else { "--limit 0" };
        writeln!(out, "{}", paint.faint(&format!("… and {left_out} more; {hint} shows all")))?;
    }
    Ok(())
}

/// A line of the table.
struct Entry {
    costs: Option<CostChange>,
    kind: String,
    text: String,
    colour: fn(Paint, &str) -> String,
}

impl Entry {
    fn of(report: &Report, row: &Row, indent: &str, gauge: Gauge) -> Entry {
        let growth = row.growth_per_hour.map(|growth| format!("  (+{} an hour)", gauge.show(growth)));
        Entry {
            costs: Some(row.costs),
            kind: report.answer.kinds.of(row.kind).to_owned(),
            text: format!("{indent}{}{}{}", row.path().join(" → "), relation(report, row), growth.unwrap_or_default()),
            colour: match row.kind {
                RowKind::Slower => Paint::bad,
                RowKind::Faster => Paint::good,
                RowKind::Moved | RowKind::Follows | RowKind::Noise | RowKind::Traffic => Paint::faint,
            },
        }
    }

    fn note(costs: Option<CostChange>, text: String) -> Entry {
        Entry { costs, kind: String::new(), text, colour: Paint::faint }
    }
}

/// Returns the causes, the lines that complete their sum, and then other functions. Also counts the rows that are left out.
fn entries(report: &Report, limit: usize, gauge: Gauge) -> (Vec<Entry>, usize) {
    let of_kind = |kind: RowKind| report.rows.iter().filter(move |row| row.kind == kind);
    let max_rows = if limit == 0 { usize::MAX } else { limit };
    let causes: Vec<&Row> = report.rows.iter().filter(|row| row.kind.is_in_breakdown()).take(max_rows).collect();
    let is_shown = |row: &&Row| limit == 0 || 100.0 * row.total.left.share.max(row.total.right.share) >= MIN_PERCENT;
    let noise = of_kind(RowKind::Noise).filter(is_shown).take(if limit == 0 { usize::MAX } else { MAX_NOISE_ROWS });
    let others: Vec<&Row> =
        of_kind(RowKind::Moved).filter(is_shown).chain(noise).take(max_rows - causes.len()).collect();
    let mut listed = causes.len() + others.len();
    let mut entries = Vec::new();
    let mut add_function = |entries: &mut Vec<Entry>, row: &Row| {
        entries.push(Entry::of(report, row, "", gauge));
        entries.extend(row.source.as_ref().map(|source| Entry::note(None, format!("  at {source}"))));
        entries.extend(row.place_words(str::to_owned).map(|places| Entry::note(None, format!("  {places}"))));
        entries.extend(calls(row));
        let followers: Vec<&Row> =
            of_kind(RowKind::Follows).filter(|it| it.related.as_ref() == Some(&row.name)).collect();
        if limit == 0 {
            listed += followers.len();
            entries.extend(followers.into_iter().map(|follower| Entry::of(report, follower, "  ", gauge)));
        } else if !followers.is_empty() {
            entries.push(Entry::note(None, format!("  changed with it: {}", names(&followers))));
        }
    };
    causes.iter().for_each(|row| add_function(&mut entries, row));
    for line in report.lines_after(causes.len()) {
        entries.push(Entry {
            costs: Some(line.costs),
            kind: line.kind.to_owned(),
            text: line.words,
            colour: Paint::head,
        });
    }
    if !others.is_empty() {
        entries.push(Entry::note(None, String::new()));
    }
    others.iter().for_each(|row| add_function(&mut entries, row));
    (entries, report.matched.saturating_sub(listed))
}

fn names(rows: &[&Row]) -> String {
    let named = Vec::from_iter(rows.iter().take(MAX_FOLLOWERS).map(|row| &*row.name)).join(", ");
    if rows.len() > MAX_FOLLOWERS { format!("{named} and {} more", rows.len() - MAX_FOLLOWERS) } else { named }
}

/// Returns the text after the name of a function.
fn relation(report: &Report, row: &Row) -> String {
    match (row.kind, &row.related) {
        (RowKind::Follows, _) => String::new(),
        (RowKind::Moved, Some(other)) if report.are_endpoints => format!("  (the same work as {other})"),
        (RowKind::Moved, Some(other)) if row.change < 0.0 => format!("  (now in {other})"),
        (_, Some(other)) => format!("  (was in {other})"),
        (RowKind::Slower, None) if row.total.left.sum == 0 => "  (new)".to_owned(),
        (_, None) => String::new(),
    }
}

/// Returns the lines below a cause: the callers and callees that have its change. A cause in a library has its path instead.
fn calls(row: &Row) -> Vec<Entry> {
    if !row.kind.is_cause() || row.caller.is_some() {
        return Vec::new();
    }
    let entries = [("called by", &row.callers), ("calls", &row.callees)].into_iter().flat_map(|(word, calls)| {
        let calls = calls.iter().filter(|call| call.change / row.change >= MIN_CALL_PART).take(MAX_CALLS);
        calls.map(move |call| {
            Entry::note(Some(CostChange::new(call.left.cost, call.right.cost)), format!("  {word} {}", call.name))
        })
    });
    entries.collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::diff::tests::{compared, report};
    use crate::golden;

    #[test]
    fn the_table_shows_causes_before_moves_and_noise() {
        let compared = compared();
        let mut out = Vec::new();
        write(&mut out, [&compared.left, &compared.right], &report(), 30, Paint::OFF).unwrap();
        golden::check("diff.table", &String::from_utf8(out).unwrap());
    }

    #[test]
    fn the_rows_that_follow_from_a_cause_are_below_it() {
        let compared = compared();
        let mut out = Vec::new();
        write(&mut out, [&compared.left, &compared.right], &report(), 0, Paint::OFF).unwrap();
        let text = String::from_utf8(out).unwrap();
        let places =
            ["slower   shop.Price", "follows    copy", "(everything else)", "moved"].map(|part| text.find(part));
        assert!(places[0].is_some() && places.is_sorted(), "{text}");
    }
}
