//! Prints functions by self value.

use std::io::{self, Write};

use flamestore_flamegraph::FunctionTableRow;
use flamestore_model::measure::percent;

use crate::answer::Functions;
use crate::columns::Lines;
use crate::paint::Paint;

/// Writes the selection and the `limit` functions with the largest self values. If `limit` is 0, writes all functions.
/// It leaves out those whose total is below `min_percent`.
pub(crate) fn write(
    out: &mut dyn Write,
    answer: &Functions,
    limit: usize,
    min_percent: f64,
    paint: Paint,
) -> io::Result<()> {
    let Functions { selection, table, .. } = answer;
    let values = answer.values();
    let whole = table.total;
    writeln!(out, "{}{}, {} functions", selection.heading(), values.summary(), table.functions)?;
    writeln!(out)?;
    let large = table.rows.iter().filter(|row| percent(row.total, whole).abs() >= min_percent);
    let rows = Vec::from_iter(large.take(if limit == 0 { usize::MAX } else { limit }));
    let shown = rows.len();
    let show = values.column(rows.iter().flat_map(|row| [row.self_value, row.total]));
    let share = |value: i64| format!("{:.2}%", percent(value, whole));
    let cells = |row: &FunctionTableRow| {
        [show(row.self_value), share(row.self_value), show(row.total), share(row.total), row.name.clone()]
    };
    let lines =
        Lines::of(["SELF", "SELF %", "TOTAL", "TOTAL %", "FUNCTION"], &Vec::from_iter(rows.iter().copied().map(cells)));
    writeln!(out, "{}", paint.head(&lines.head))?;
    for (row, line) in rows.iter().zip(&lines.rows) {
        writeln!(out, "{}", paint.heat(percent(row.self_value, whole), line))?;
    }
    if shown < table.functions {
        let left = format!("… and {} more; --limit 0 shows all", table.functions - shown);
        writeln!(out, "{}", paint.faint(&left))?;
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::answer::tests::functions;
    use crate::golden;

    #[test]
    fn the_table_is_as_it_was() {
        let mut out = Vec::new();
        write(&mut out, &functions(), 0, 0.0, Paint::OFF).unwrap();
        golden::check("query.table", &String::from_utf8(out).unwrap());
    }

    #[test]
    fn a_table_that_is_cut_says_so() {
        let mut out = Vec::new();
        write(&mut out, &functions(), 2, 0.0, Paint::OFF).unwrap();
        let text = String::from_utf8(out).unwrap();
        assert_eq!(text.lines().count(), 7, "{text}");
        assert!(text.ends_with("… and 6 more; --limit 0 shows all\n"), "{text}");
    }
}
