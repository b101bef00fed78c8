//! Text tables with aligned columns, for names that come from profiles.

use std::io::{self, Write};

/// Writes the titles and the rows.
pub(crate) fn write<const N: usize>(out: &mut impl Write, titles: [&str; N], rows: &[[String; N]]) -> io::Result<()> {
    let Lines { head, rows } = Lines::of(titles, rows);
    std::iter::once(head).chain(rows).try_for_each(|line| writeln!(out, "{line}"))
}

/// A table as lines of text, which can then get colours.
pub(crate) struct Lines {
    pub(crate) head: String,
    pub(crate) rows: Vec<String>,
}

impl Lines {
    /// Columns of numbers are aligned to the right, and have their unit in their title. The last column is not padded.
    pub(crate) fn of<const N: usize>(titles: [&str; N], rows: &[[String; N]]) -> Lines {
        let mut titles = titles.map(str::to_owned);
        let mut rows = rows.to_vec();
        for column in 0..N - 1 {
            move_unit(&mut titles[column], rows.iter_mut().map(|row| &mut row[column]).collect());
        }
        let cells_of = |column: usize| rows.iter().map(move |row| &*row[column]);
        let widths: [usize; N] = std::array::from_fn(|column| {
            cells_of(column).map(|cell| cell.chars().count()).fold(titles[column].chars().count(), usize::max)
        });
        let has_numbers: [bool; N] = std::array::from_fn(|column| {
            let mut filled = cells_of(column).filter(|cell| !is_blank(cell)).peekable();
            column + 1 < N && filled.peek().is_some() && filled.all(is_number)
        });
        let line = |cells: &[String; N]| {
            let padded: [String; N] = std::array::from_fn(|column| match has_numbers[column] {
                true => format!("{:>1$}", plain(&cells[column]), widths[column]),
                false if column + 1 == N => plain(&cells[column]),
                false => format!("{:1$}", plain(&cells[column]), widths[column]),
            });
            padded.join("  ").trim_end().to_owned()
        };
        Lines { head: line(&titles), rows: rows.iter().map(line).collect() }
    }
}

/// Moves the unit from the cells of a column to its title, if all its amounts have the same one.
fn move_unit(title: &mut String, cells: Vec<&mut String>) {
    // A bound, such as `<1 sample`, is no amount.
    let is_amount = |cell: &&mut String| !is_blank(cell) && !cell.starts_with('<');
    let amounts = Vec::from_iter(cells.into_iter().filter(is_amount));
    let Some(unit) = amounts.first().and_then(|cell| unit_of(cell)).map(str::to_owned) else { return };
    if amounts.iter().any(|cell| unit_of(cell) != Some(&unit)) {
        return;
    }
    *title = format!("{title} ({})", unit.trim_start());
    for cell in amounts {
        *cell = cell.replacen(&unit, "", 1);
    }
}

/// Returns the text between the number of a cell and a remark in brackets, such as ` MiB` or `/s`.
fn unit_of(cell: &str) -> Option<&str> {
    let amount = cell.split_once(" (").map_or(cell, |(amount, _)| amount);
    let unit = amount.trim_start_matches(|c: char| c.is_ascii_digit() || "+-~.".contains(c));
    let is_unit = unit.strip_prefix([' ', '/']).is_some_and(|word| word.starts_with(char::is_alphabetic));
    (is_number(cell) && is_unit).then_some(unit)
}

fn is_blank(cell: &str) -> bool {
    matches!(cell, "" | "-")
}

/// Returns whether a cell starts with a number. Times, ids and versions are none.
fn is_number(cell: &str) -> bool {
    let first = cell.trim_start_matches(['+', '-', '~', '<']).split([' ', '%', '/']).next().unwrap_or_default();
    matches!(cell, "new" | "=") || (first.starts_with(|c: char| c.is_ascii_digit()) && first.parse::<f64>().is_ok())
}

/// Replaces the characters that a terminal would obey by spaces.
pub(crate) fn plain(text: &str) -> String {
    text.replace(is_obeyed, " ")
}

/// Writes the characters that a terminal would obey as `\u001b`, which keeps the meaning of JSON and of selectors. Those
/// in `kept` stay.
pub(crate) fn escaped(text: &str, kept: &[char]) -> String {
    let mut escaped = String::with_capacity(text.len());
    for c in text.chars() {
        match is_obeyed(c) && !kept.contains(&c) {
            true => escaped.push_str(&format!("\\u{:04x}", u32::from(c))),
            false => escaped.push(c),
        }
    }
    escaped
}

/// Control characters, and those that change the direction of text.
fn is_obeyed(c: char) -> bool {
    c.is_control() || matches!(c, '\u{2028}'..='\u{202e}' | '\u{2066}'..='\u{2069}')
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn numbers_are_aligned_to_the_right_and_text_to_the_left() {
        let rows = [["12.0 ms", "1.10.0", "-", "a"], ["~0.5 ms", "1.9.0", "+3%", "b"], ["1.0 ms", "-", "new", "c"]];
        let Lines { head, rows } =
            Lines::of(["COST", "VERSION", "CHANGE", "NAME"], &rows.map(|row| row.map(str::to_owned)));
        assert_eq!(head, "COST (ms)  VERSION  CHANGE  NAME");
        assert_eq!(
            rows,
            ["     12.0  1.10.0        -  a", "     ~0.5  1.9.0       +3%  b", "      1.0  -           new  c"]
        );
    }

    #[test]
    fn only_a_unit_that_all_amounts_have_moves_to_the_title() {
        for (cells, expected) in [
            ("+1.5 s/min|-|-0.5 s/min", "COST (s/min)|+1.5|-|-0.5"),
            ("60.0/s|300/s", "COST (/s)|60.0|300"),
            ("<1 sample|23 ms", "COST (ms)|<1 sample|23"),
            ("2.00 cores (60.00 EUR/month)", "COST (cores)|2.00 (60.00 EUR/month)"),
            ("14.9 mcores|154 MiB", "COST|14.9 mcores|154 MiB"),
            ("1/3|1/3", "COST|1/3|1/3"),
            ("5.5% ±0.9", "COST|5.5% ±0.9"),
            ("2 ms|own code", "COST|2 ms|own code"),
        ] {
            let mut title = "COST".to_owned();
            let mut cells = Vec::from_iter(cells.split('|').map(str::to_owned));
            move_unit(&mut title, cells.iter_mut().collect());
            assert_eq!(format!("{title}|{}", cells.join("|")), expected);
        }
    }
}
