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
    /// Columns of numbers are aligned to the right. The last column is not padded.
    pub(crate) fn of<const N: usize>(titles: [&str; N], rows: &[[String; N]]) -> Lines {
        let cells_of = |column: usize| rows.iter().map(move |row| &*row[column]);
        let widths: [usize; N] = std::array::from_fn(|column| {
            cells_of(column).map(|cell| cell.chars().count()).fold(titles[column].chars().count(), usize::max)
        });
        let has_numbers: [bool; N] = std::array::from_fn(|column| {
            let mut filled = cells_of(column).filter(|cell| !matches!(*cell, "" | "-")).peekable();
            column + 1 < N && filled.peek().is_some() && filled.all(is_number)
        });
        let line = |cells: [&str; N]| {
            let padded: [String; N] = std::array::from_fn(|column| match has_numbers[column] {
                true => format!("{:>1$}", plain(cells[column]), widths[column]),
                false if column + 1 == N => plain(cells[column]),
                false => format!("{:1$}", plain(cells[column]), widths[column]),
            });
            padded.join("  ").trim_end().to_owned()
        };
        Lines { head: line(titles), rows: rows.iter().map(|row| line(row.each_ref().map(String::as_str))).collect() }
    }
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
        assert_eq!(head, "   COST  VERSION  CHANGE  NAME");
        assert_eq!(rows, ["12.0 ms  1.10.0        -  a", "~0.5 ms  1.9.0       +3%  b", " 1.0 ms  -           new  c"]);
    }
}
