//! Writes the explained comparison as a table.

use std::io::{self, Write};

use flamestore_model::QuantityKind;
use flamestore_model::measure::{Gauge, gaps, instances};
use flamestore_report::{Conclusion, Report, Row, RowKind, Warning};

use crate::columns::plain;
use crate::merged::Selection;
use crate::paint::Paint;

/// Maximum number of rows within noise in a table with a limit.
const MAX_NOISE_ROWS: usize = 5;
/// Maximum number of callers, and of callees, below a cause.
const MAX_CALLS: usize = 3;
/// A caller or callee is listed if it has at least this part of the change.
const MIN_CALL_PART: f64 = 0.1;

/// Writes both sides, the result, and the first `limit` functions. If `limit` is 0, writes all rows.
pub(crate) fn write(
    out: &mut dyn Write,
    [left, right]: [&Selection; 2],
    report: &Report,
    limit: usize,
    paint: Paint,
) -> io::Result<()> {
    let report = &report.clone().at_right_load();
    let gauge = Gauge::of(&right.profile_type, report.quantity == QuantityKind::Rate);
    writeln!(out, "{}", plain(&right.type_id()))?;
    for (name, selection, side) in [("left ", left, report.left), ("right", right, report.right)] {
        let (cost, instances, gaps) = (gauge.show(side.cost), instances(side.instances), gaps(side.coverage));
        let estimated = if side.estimated { " (estimated)" } else { "" };
        writeln!(
            out,
            "{name} {} {}, {cost} per instance{estimated}, {instances}{gaps}",
            plain(&selection.labels),
            selection.range
        )?;
    }
    writeln!(out, "{}", result(report))?;
    if report.warnings.contains(&Warning::Truncated) {
        writeln!(
            out,
            "{}",
            paint.bad("The stacks exceed the memory of a query: some functions count as their callers.")
        )?;
    }
    writeln!(out)?;
    let head =
        format!("{:>8} {:7} {:>7} {:>7} {:>14} {:>14}  FUNCTION", "CHANGE", "", "LEFT %", "RIGHT %", "LEFT", "RIGHT");
    writeln!(out, "{}", paint.head(&head))?;
    let findings = report.rows.iter().take_while(|row| row.kind != RowKind::Noise).count();
    let count = if limit == 0 { usize::MAX } else { limit.min(findings + MAX_NOISE_ROWS) }.min(report.rows.len());
    for row in &report.rows[..count] {
        let colour: fn(Paint, &str) -> String = match row.kind {
            RowKind::Slower => Paint::bad,
            RowKind::Faster => Paint::good,
            RowKind::Moved | RowKind::Follows | RowKind::Noise => Paint::faint,
        };
        let change = colour(paint, &format!("{:>8} {:7}", signed(row.change, 2), row.kind.word()));
        let [left, right] = [row.total.left, row.total.right];
        write!(out, "{change} {:>6.2}% {:>6.2}% ", left.share * 100.0, right.share * 100.0)?;
        let growth = row.growth_per_hour.map(|growth| format!("  (+{} an hour)", gauge.show(growth)));
        let name = plain(&format!("{}{}{}", row.name, relation(row), growth.unwrap_or_default()));
        writeln!(out, "{:>14} {:>14}  {name}", gauge.show(left.cost), gauge.show(right.cost))?;
        for detail in details(row) {
            writeln!(out, "{}", paint.faint(&format!("{:9}{detail}", "")))?;
        }
    }
    if count < report.matched {
        let noise = if findings <= count && count < report.rows.len() { " within noise" } else { "" };
        let hint = if limit == 0 { "-o sums" } else { "--limit 0" };
        writeln!(out, "{}", paint.faint(&format!("… and {} more{noise}; {hint} shows all", report.matched - count)))?;
    }
    Ok(())
}

/// Formats a fraction in percent, with its sign unless it rounds to 0.
pub(super) fn signed(fraction: f64, digits: usize) -> String {
    let text = format!("{:+.digits$}%", fraction * 100.0);
    if text.contains(|c| ('1'..='9').contains(&c)) { text } else { text[1..].to_owned() }
}

fn result(report: &Report) -> String {
    let count = |kind: RowKind| report.rows.iter().filter(|row| row.kind == kind).count();
    let alike = format!("everything {} alike", if report.common > 0.0 { "grew" } else { "shrank" });
    let (slower, faster) = (count(RowKind::Slower), count(RowKind::Faster));
    let functions = format!("{slower} function{} slower, {faster} faster", if slower == 1 { "" } else { "s" });
    let why = match report.verdict {
        Conclusion::Unchanged | Conclusion::NoData => "no function changed beyond noise".to_owned(),
        Conclusion::GrewAlike | Conclusion::ShrankAlike => alike,
        Conclusion::Changed if report.common == 0.0 => functions,
        Conclusion::Changed => format!("{functions}; besides, {alike} by {}", signed(report.common, 1)),
    };
    let change = signed(report.change.unwrap_or(0.0), 1);
    format!("cost per instance {change} (noise ±{:.1}%): {why}", report.noise * 100.0)
}

/// Returns the text after the name of a function.
fn relation(row: &Row) -> String {
    match (row.kind, &row.related) {
        (RowKind::Follows, Some(cause)) => format!("  (because of {cause})"),
        (RowKind::Moved, Some(other)) if row.change < 0.0 => format!("  (now in {other})"),
        (_, Some(other)) => format!("  (was in {other})"),
        (RowKind::Slower, None) if row.total.left.sum == 0 => "  (new)".to_owned(),
        (_, None) => String::new(),
    }
}

/// Returns the lines below a cause: the callers and callees that have its change.
fn details(row: &Row) -> Vec<String> {
    if !matches!(row.kind, RowKind::Slower | RowKind::Faster) {
        return Vec::new();
    }
    let lines = [("called by", &row.callers), ("calls", &row.callees)].into_iter().flat_map(|(word, calls)| {
        let calls = calls.iter().filter(|call| call.change / row.change >= MIN_CALL_PART).take(MAX_CALLS);
        calls.map(move |call| format!("{:>7} {word} {}", signed(call.change, 2), plain(&call.name)))
    });
    lines.collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::diff::tests::{compared, report};
    use crate::golden;

    #[test]
    fn the_table_shows_causes_before_moves_and_noise() {
        let (compared, mut out) = (compared(), Vec::new());
        write(&mut out, [&compared.left, &compared.right], &report(), 30, Paint::OFF).unwrap();
        golden::check("diff.table", &String::from_utf8(out).unwrap());
    }

    #[test]
    fn the_causes_and_the_common_change_add_up() {
        // The cause adds 20 % to one and a half times the load.
        let (compared, mut out) = (compared(), Vec::new());
        let report = Report { change: Some(0.8), common: 0.5, ..report() };
        write(&mut out, [&compared.left, &compared.right], &report, 30, Paint::OFF).unwrap();
        let text = String::from_utf8(out).unwrap();
        assert!(["+80.0%", "alike by +50.0%", "+30.00% slower"].iter().all(|part| text.contains(part)), "{text}");
    }
}
