//! Writes the plain sums of both sides as a table.

use std::io::{self, Write};

use flamestore_model::measure::{Column, Gauge};

use crate::columns::{Lines, plain};
use crate::diff::Compared;
use crate::diff::changes::{Change, Pair};
use crate::diff::sum_conditions::signed_percent;
use crate::paint::Paint;

/// Writes both selections and the `limit` functions with the largest changes. If `limit` is 0, writes all changed
/// functions.
pub(crate) fn write(out: &mut dyn Write, compared: &Compared, limit: usize, paint: Paint) -> io::Result<()> {
    let measure = compared.measure();
    let changes = &compared.changes;
    let left = &compared.left;
    let right = &compared.right;
    let whole = changes.whole;
    writeln!(out, "{}", plain(&right.type_id()))?;
    writeln!(out, "before {} {}, total {}", plain(&left.labels), left.range, measure.show(whole.left))?;
    writeln!(
        out,
        "after  {} {}, total {} ({})",
        plain(&right.labels),
        right.range,
        measure.show(whole.right),
        coloured(&signed_percent(whole), whole, paint)
    )?;
    if left.range.seconds() != right.range.seconds() {
        writeln!(out, "{}", paint.bad("The sides are not of the same length: compare shares, not values."))?;
    }
    writeln!(out)?;
    let changed: Vec<_> = changes.rows.iter().filter(|r| r.own.change() != 0 || r.total.change() != 0).collect();
    let count = if limit == 0 { changed.len() } else { limit.min(changed.len()) };
    let values = changed[..count].iter().flat_map(|row| [row.own.left, row.own.right, row.total.left, row.total.right]);
    let column = Column::of(Gauge::Level(measure), values.map(|value| value as f64));
    let cells = |Change { name, own, total }: &&Change| {
        let show = |value: i64| column.show(value as f64);
        [
            show(own.left),
            show(own.right),
            signed_percent(*own),
            show(total.left),
            show(total.right),
            signed_percent(*total),
            name.clone(),
        ]
    };
    let titles = ["SELF BEFORE", "SELF AFTER", "CHANGE", "TOTAL BEFORE", "TOTAL AFTER", "CHANGE", "FUNCTION"];
    let lines = Lines::of(titles, &Vec::from_iter(changed[..count].iter().map(cells)));
    writeln!(out, "{}", paint.head(&lines.head))?;
    for (row, line) in changed.iter().zip(&lines.rows) {
        writeln!(out, "{}", coloured(line, row.own, paint))?;
    }
    if count < changed.len() {
        let left = format!("… and {} more; --limit 0 shows all", changed.len() - count);
        writeln!(out, "{}", paint.faint(&left))?;
    }
    Ok(())
}

/// Increases are red and decreases are green.
fn coloured(text: &str, pair: Pair, paint: Paint) -> String {
    match pair.change() {
        change if change > 0 => paint.bad(text),
        change if change < 0 => paint.good(text),
        _ => text.to_owned(),
    }
}

#[cfg(test)]
mod tests {
    use flamestore_report::condition::GateCondition;

    use super::*;
    use crate::diff::tests::{compared, report};
    use crate::diff::verdict;
    use crate::golden;

    #[test]
    fn the_table_is_as_it_was() {
        let compared = compared();
        let conditions: Vec<_> =
            ["total>10%", "main.work self>0", "main.typo self>1%"].map(|c| GateCondition::parse(c).unwrap()).into();
        let verdicts = verdict::collect(&conditions, &compared.changes, Ok(&report()), compared.measure()).unwrap();
        let mut out = Vec::new();
        write(&mut out, &compared, 0, Paint::OFF).unwrap();
        verdict::write(&mut out, &verdicts, Paint::OFF).unwrap();
        golden::check("diff.sums", &String::from_utf8(out).unwrap());
    }
}
