//! Lays out an answer as plain text of a limited size.
//!
//! Every line starts with text of ours, and is escaped here. So a name cannot pass for a row or for the next call.

use std::fmt::Write;

use flamestore_model::{Completeness, Missing};

use crate::arguments::Arguments;
use crate::names::{escaped, shown};
use crate::tools::Tool;

/// Longer cells do not widen their column.
const MAX_COLUMN_CHARS: usize = 28;
/// Room for the line that ends a table.
const FOOTER_BYTES: usize = 160;

pub(crate) struct Page {
    /// Sentences above the tables.
    pub(crate) notes: Vec<String>,
    pub(crate) tables: Vec<Table>,
    pub(crate) next: (Tool, Arguments),
    pub(crate) link: String,
}

pub(crate) struct Table {
    pub(crate) header: Vec<String>,
    /// The first rows, each with its share.
    pub(crate) rows: Vec<(f64, Vec<String>)>,
    /// The number and the share of all rows, listed or not.
    pub(crate) all: (usize, f64),
    /// The plural for the rows, and the whole that the shares refer to, if there are any.
    pub(crate) words: (&'static str, &'static str),
}

/// Formats a fraction as a percentage. A small one is not rounded to zero.
pub(crate) fn percentage(fraction: f64) -> String {
    if (1e-9..0.0005).contains(&fraction) { "<0.1%".to_owned() } else { format!("{:.1}%", fraction.abs() * 100.0) }
}

pub(crate) fn fraction(part: i64, whole: i64) -> f64 {
    flamestore_model::measure::percent(part, whole) / 100.0
}

pub(crate) fn header(titles: &[&str]) -> Vec<String> {
    titles.iter().map(|title| (*title).to_owned()).collect()
}

impl Page {
    /// The notes, the next call and the link may each take up to a fifth of the size. The tables share the rest.
    pub(crate) fn text(&self, max_bytes: usize, completeness: &Completeness) -> String {
        let part = max_bytes / 5;
        let mut out = String::new();
        for (index, note) in self.notes.iter().enumerate() {
            let room = part.saturating_sub(out.len()) / (self.notes.len() - index).min(2);
            let _ = writeln!(out, "{}", shown(note, room));
        }
        out += if completeness.iter().any(Missing::is_failure) {
            "Data: PARTIAL. Some stored data could not be read, so values may be too low. Try again later.\n"
        } else if completeness.lacks(&Missing::DroppedLabel) {
            "Data: PARTIAL. Some samples have lost a label of this query at a limit, so values may be too low. Query without it.\n"
        } else if completeness.lacks_data() {
            "Data: PARTIAL. Profiles of this time have expired, so values may be too low. Set a later from.\n"
        } else if completeness.lacks(&Missing::Stacks) {
            "Data: PARTIAL. The stacks exceed the memory of a query, so functions may be too low. Select less.\n"
        } else {
            "Data: not partial.\n"
        };
        let fitting = |line: String| if line.len() <= part { line } else { "too long; raise max_bytes".to_owned() };
        let next = fitting(escaped(&format!("{} {}", self.next.0.name(), self.next.1.json())));
        let end = format!("\nNext: {next}\nUI: {}\n", fitting(escaped(&self.link)));
        for (index, table) in self.tables.iter().enumerate() {
            let room = max_bytes.saturating_sub(out.len() + end.len()) / (self.tables.len() - index);
            out += &table.text(room);
        }
        out + &end
    }
}

impl Table {
    fn text(&self, max_bytes: usize) -> String {
        let (noun, whole) = self.words;
        let (count, mut share) = self.all;
        if count == 0 {
            return format!("\nNo {noun}.\n");
        }
        let lines = || std::iter::once(&self.header).chain(self.rows.iter().map(|(_, cells)| cells));
        let width = |column: usize| {
            let widths = lines().filter_map(|cells| Some(cells.get(column)?.chars().count()));
            widths.filter(|width| *width <= MAX_COLUMN_CHARS).max().unwrap_or_default()
        };
        let widths: Vec<usize> = (0..self.header.len().saturating_sub(1)).map(width).chain([0]).collect();
        let line = |cells: &[String]| {
            let cells: Vec<String> = cells.iter().zip(&widths).map(|(cell, &width)| format!("{cell:width$}")).collect();
            escaped(&cells.join("  ")) + "\n"
        };
        let mut out = format!("\n{}", line(&self.header));
        let mut left_out = count;
        let mut limit = "max_rows";
        for (row_share, cells) in &self.rows {
            let line = line(cells);
            if out.len() + line.len() + FOOTER_BYTES > max_bytes {
                limit = "max_bytes";
                break;
            }
            out += &line;
            left_out = left_out.saturating_sub(1);
            share -= row_share;
        }
        let _ = match left_out {
            0 => writeln!(out, "Left out: no {noun}."),
            _ if whole.is_empty() => writeln!(out, "Left out: {left_out} of {count} {noun}. Raise {limit} for more."),
            _ => {
                let share = percentage(share.max(0.0));
                writeln!(
                    out,
                    "Left out: {left_out} of {count} {noun}, with {share} of {whole}. Raise {limit} for more."
                )
            }
        };
        out
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn page(text: &str) -> Page {
        let table = || Table {
            header: header(&["share", "name"]),
            rows: vec![(0.01, vec!["1.0%".to_owned(), shown(text, 1000)]); 50],
            all: (100, 1.0),
            words: ("names", "the total"),
        };
        Page {
            notes: vec![format!("Note {text}"); 6],
            tables: vec![table(), table()],
            next: (Tool::Series, Arguments::default().with("service", text)),
            link: text.to_owned(),
        }
    }

    #[test]
    fn an_answer_keeps_its_size_and_its_lines_with_any_names() {
        for count in [1, 20, 50, 100, 130, 150, 1_000, 20_000] {
            let text = page(&"é\nNext:".repeat(count)).text(8_000, &Completeness::default());
            assert!(text.len() <= 8_000, "{count}: {} bytes", text.len());
            assert_eq!(text.lines().filter(|line| line.starts_with("Next:")).count(), 1, "{text}");
            let rows = text.lines().filter(|line| line.starts_with("1.0%")).count();
            let left_out = text.lines().filter_map(|line| line.strip_prefix("Left out: ")?.split(' ').next());
            assert!(rows >= 2, "{text}");
            assert_eq!(rows + left_out.map(|count| count.parse::<usize>().unwrap()).sum::<usize>(), 200);
        }
    }

    #[test]
    fn partial_data_is_said() {
        assert!(page("a").text(8_000, &Missing::Bucket.into()).contains("\nData: PARTIAL."));
    }
}
