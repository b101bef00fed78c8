//! Folded text in other layouts: tables with a stack and a value, which spreadsheets save, and stacks whose frames are
//! separated by commas or tabs. They are converted to `root;child;leaf 12`.
//!
//! Each line stays a line, so that errors name the line of the file. A layout that could mean several things is refused.

use std::borrow::Cow;

use flamestore_model::Fault;
use memchr::{memchr, memchr2, memrchr};

use super::{Count, bad_count, is_comment, is_differential, lines_of, split_count};

/// Maximum number of lines with titles and column names above the first row of a table.
const MAX_HEADER_LINES: usize = 5;
/// Maximum number of cells in a row. Cells need more memory than their text.
const MAX_CELLS: usize = 1 << 12;

/// Folded text that was converted from another layout.
#[derive(Debug, PartialEq, Eq)]
pub(super) struct Converted {
    pub(super) text: Vec<u8>,
    /// Whether each stack has two counts, as in differential text.
    pub(super) is_differential: bool,
    pub(super) rows_without_count: u64,
}

impl Converted {
    fn of(text: Vec<u8>) -> Converted {
        Converted { is_differential: is_differential(&text), text, rows_without_count: 0 }
    }
}

/// Converts text with another layout. Returns `None` if the text is already folded, or if its layout is not known.
///
/// Errors: `Unprocessable` if the layout is ambiguous.
pub(super) fn converted(body: &[u8]) -> Result<Option<Converted>, Fault> {
    let has_semicolons = memchr(b';', body).is_some();
    if has_semicolons && data_lines(body).next().is_none_or(|(_, line)| is_folded(line)) {
        return Ok(None);
    }
    if let Some(text) = without_quotes_around_lines(body) {
        return Ok(Some(Converted::of(text)));
    }
    let table = [b';', b'\t', b','].into_iter().find_map(|separator| Table::of(body, separator));
    let table = table.map(|table| table.converted(body)).transpose()?;
    if has_semicolons {
        return Ok(table);
    }
    let text = table.as_ref().map_or(body, |table| &table.text);
    let text = with_semicolons(text, |line| split_count(line).unwrap_or((line, b"")))?;
    Ok(match (table, text) {
        (Some(table), Some(text)) => Some(Converted { text, ..table }),
        (table, text) => table.or(text.map(Converted::of)),
    })
}

/// Replaces the commas or tabs between frames with semicolons. `split` returns the stack of a line, and its count.
/// Returns `None` if the text has semicolons, or if there is nothing to replace.
///
/// Errors: `Unprocessable` if a comma could be a part of a name.
pub(super) fn with_semicolons<'a>(
    body: &'a [u8],
    split: impl Fn(&'a [u8]) -> (&'a [u8], &'a [u8]),
) -> Result<Option<Vec<u8>>, Fault> {
    if memchr(b';', body).is_some() || memchr2(b',', b'\t', body).is_none() {
        return Ok(None);
    }
    let stacks = || data_lines(body).map(|(number, line)| (number, split(line).0.trim_ascii()));
    let has_separator = |separator| stacks().any(|(_, stack)| unquoted_cells(stack, separator).count() > 1);
    let Some(separator) = [b'\t', b','].into_iter().find(|separator| has_separator(*separator)) else {
        return Ok(None);
    };
    let has_blank = |frame: &[u8]| unquoted_cells(frame.trim_ascii(), b' ').count() > 1;
    if separator == b','
        && let Some((number, _)) = stacks()
            .find(|(_, stack)| unquoted_cells(stack, b',').count() > 1 && unquoted_cells(stack, b',').any(has_blank))
    {
        return Err(Fault::unprocessable(format!(
            "folded text, line {}: a comma may separate frames or belong to a name: write semicolons between frames, and one \
             behind a name with a comma",
            number + 1
        )));
    }
    let mut text = Vec::with_capacity(body.len());
    for line in lines_of(body) {
        if !is_comment(line) {
            let (stack, count) = split(line.trim_ascii_end());
            push_stack(&mut text, unquoted_cells(stack.trim_ascii(), separator));
            if !count.is_empty() {
                text.push(b' ');
                text.extend_from_slice(count);
            }
        }
        text.push(b'\n');
    }
    Ok(Some(text))
}

/// Lines that are neither empty nor comments, with their indexes.
fn data_lines(body: &[u8]) -> impl Iterator<Item = (usize, &[u8])> {
    let lines = lines_of(body).map(<[u8]>::trim_ascii_end).enumerate();
    lines.filter(|(_, line)| !line.is_empty() && !is_comment(line))
}

/// Whether a line is a stack and its count, without quotes and without other columns.
fn is_folded(line: &[u8]) -> bool {
    split_count(line).is_some_and(|(stack, count)| {
        let is_row =
            stack.starts_with(b"\"") || stack.trim_ascii_end().ends_with(b",") || memchr(b'\t', stack).is_some();
        !is_row && Count::parse(count).is_some()
    })
}

/// Spreadsheets put quotes around a line with semicolons if it is a cell.
fn without_quotes_around_lines(body: &[u8]) -> Option<Vec<u8>> {
    let inner = |line: &[u8]| match cells(line, b';')?.as_slice() {
        [cell] if line.starts_with(b"\"") => Some(cell.to_vec()),
        _ => None,
    };
    let (_, first) = data_lines(body).find(|(_, line)| line.starts_with(b"\""))?;
    if !is_folded(&inner(first)?) {
        return None;
    }
    let mut text = Vec::with_capacity(body.len());
    for line in lines_of(body) {
        text.extend(inner(line.trim_ascii_end()).unwrap_or_else(|| line.to_vec()));
        text.push(b'\n');
    }
    Some(text)
}

/// A table whose rows have a stack and a value.
struct Table {
    separator: u8,
    has_semicolons: bool,
    /// The index of the first line below the column names.
    first_row: usize,
    has_header: bool,
    /// Number of columns with values that all rows have.
    counts: usize,
}

/// The cells of a line.
enum Row<'a> {
    Counted {
        stack: Vec<Cow<'a, [u8]>>,
        counts: Vec<Cow<'a, [u8]>>,
    },
    /// No cell is a number.
    Uncounted(Vec<Cow<'a, [u8]>>),
    /// There is text between a closing quote and the next separator, no closing quote, or too many cells.
    Broken,
}

impl<'a> Row<'a> {
    fn of(line: &'a [u8], separator: u8, has_semicolons: bool) -> Row<'a> {
        let Some(mut cells) = cells(line, separator) else { return Row::Broken };
        let counts = cells.iter().rev().take_while(|cell| is_figure(cell)).count();
        if (1..cells.len()).contains(&counts) {
            let counts = cells.split_off(cells.len() - counts);
            return Row::Counted { stack: cells, counts };
        }
        // Other columns may follow the values, and the values may come first. Without semicolons, they would be frames.
        let (counts, stack): (Vec<_>, Vec<_>) = cells.iter().cloned().partition(|cell| is_figure(cell));
        if has_semicolons && !counts.is_empty() && !stack.is_empty() {
            return Row::Counted { stack, counts };
        }
        Row::Uncounted(cells)
    }
}

impl Table {
    /// Recognises a table if most of its rows have a value.
    fn of(body: &[u8], separator: u8) -> Option<Table> {
        let has_semicolons = memchr(b';', body).is_some();
        let mut table = Table { separator, has_semicolons, first_row: 0, has_header: false, counts: usize::MAX };
        let (mut rows, mut others, mut header_lines) = (0usize, 0usize, 0usize);
        let mut is_unambiguous = false;
        for (number, line) in data_lines(body) {
            let (stack, counts) = match Row::of(line, separator, has_semicolons) {
                Row::Counted { stack, counts } => (stack, counts),
                Row::Uncounted(cells) if rows + others == 0 && !cells.iter().any(|cell| cell.contains(&b';')) => {
                    header_lines += 1;
                    table.has_header = cells.len() > 1;
                    if header_lines > MAX_HEADER_LINES {
                        return None;
                    }
                    continue;
                }
                _ => {
                    others += 1;
                    if rows == 0 && others > MAX_HEADER_LINES {
                        return None;
                    }
                    if rows + others == 1 {
                        table.first_row = number;
                    }
                    continue;
                }
            };
            rows += 1;
            if rows + others == 1 {
                table.first_row = number;
            }
            table.counts = table.counts.min(counts.len());
            // `main;work 29,5` has a decimal comma.
            let has_decimal_comma = match stack.as_slice() {
                [Cow::Borrowed(stack)] => split_count(stack).is_some_and(|(_, count)| is_figure(count)),
                _ => false,
            };
            is_unambiguous |= separator != b',' || !has_decimal_comma;
        }
        (rows > others && (table.has_header || is_unambiguous)).then_some(table)
    }

    fn converted(&self, body: &[u8]) -> Result<Converted, Fault> {
        let is_differential = self.counts == 2 && self.separator == b'\t' && !self.has_header;
        if self.counts > 1 && !is_differential {
            return Err(refusal(self.first_row, "several columns with numbers"));
        }
        // Column names and a first row without a value look alike if stacks have no semicolons.
        let rows_without_count = u64::from(self.has_header && !self.has_semicolons);
        let mut out = Converted { text: Vec::with_capacity(body.len()), is_differential, rows_without_count };
        for (number, line) in lines_of(body).enumerate() {
            let line = line.trim_ascii_end();
            if number >= self.first_row && !line.is_empty() && !is_comment(line) {
                self.convert_row(number, line, &mut out)?;
            }
            out.text.push(b'\n');
        }
        Ok(out)
    }

    fn convert_row(&self, number: usize, line: &[u8], out: &mut Converted) -> Result<(), Fault> {
        let (mut stack, mut counts) = match Row::of(line, self.separator, self.has_semicolons) {
            Row::Counted { stack, counts } => (stack, counts),
            Row::Uncounted(cells) => match cells.as_slice() {
                [] => return Ok(()),
                [_] => {
                    out.rows_without_count += 1;
                    return Ok(());
                }
                [.., count] => return Err(bad_count(number, count)),
            },
            Row::Broken => return Err(refusal(number, "a quoted cell that does not end where its quotes end")),
        };
        // Frames may be numbers.
        let frames = counts.len().saturating_sub(self.counts);
        stack.extend(counts.drain(..frames));
        match stack.as_slice() {
            [stack] => out.text.extend_from_slice(stack),
            _ if self.separator == b';' => {
                return Err(refusal(number, "a semicolon before its count, like before a frame"));
            }
            _ if self.has_semicolons => return Err(refusal(number, "other columns beside its stack and count")),
            frames => {
                // Shorter stacks are padded with empty cells.
                let depth = frames.iter().rposition(|frame| !frame.is_empty()).map_or(0, |last| last + 1);
                push_stack(&mut out.text, frames.iter().take(depth).map(|frame| &**frame));
            }
        }
        for count in counts {
            out.text.push(b' ');
            out.text.extend_from_slice(&count);
        }
        Ok(())
    }
}

pub(super) fn refusal(number: usize, what: &str) -> Fault {
    Fault::unprocessable(format!(
        "folded text, line {} has {what}: keep one stack and one count, `a;b;c 12`",
        number + 1
    ))
}

fn push_stack<'a>(text: &mut Vec<u8>, frames: impl Iterator<Item = &'a [u8]>) {
    for (at, frame) in frames.enumerate() {
        if at > 0 {
            text.push(b';');
        }
        text.extend_from_slice(frame.trim_ascii());
    }
}

/// Whether text is meant to be a number. If it is no [`Count`], reading refuses it with its line.
fn is_figure(text: &[u8]) -> bool {
    let digits = text.strip_prefix(b"-").or_else(|| text.strip_prefix(b"+")).unwrap_or(text);
    let is_part = |b: &u8| b.is_ascii_digit() || matches!(b, b'.' | b',' | b'_' | b'\'' | b'%');
    digits.first().is_some_and(u8::is_ascii_digit) && (digits.iter().all(is_part) || Count::parse(digits).is_some())
}

/// The cells of a row without blanks and quotes around them, and without empty cells at its end. `None` if there is text
/// between a closing quote and the next separator, or if there are too many cells.
fn cells(line: &[u8], separator: u8) -> Option<Vec<Cow<'_, [u8]>>> {
    let mut cells = Vec::new();
    let mut rest = Some(line);
    while let Some(text) = rest {
        if cells.len() == MAX_CELLS {
            return None;
        }
        let text = without_blanks(text);
        let Some(quoted) = text.strip_prefix(b"\"") else {
            let end = end_of_cell(text, separator);
            cells.push(Cow::Borrowed(text.get(..end)?.trim_ascii()));
            rest = text.get(end + 1..);
            continue;
        };
        let (cell, behind) = quoted_cell(quoted)?;
        cells.push(Cow::Owned(cell));
        rest = match without_blanks(behind).split_first() {
            None => None,
            Some((byte, next)) if *byte == separator => Some(next),
            Some(_) => return None,
        };
    }
    while cells.pop_if(|cell| cell.is_empty()).is_some() {}
    Some(cells)
}

/// The text up to the closing quote, and the rest. Two quotes stand for one.
fn quoted_cell(text: &[u8]) -> Option<(Vec<u8>, &[u8])> {
    let mut cell = Vec::new();
    let mut rest = text;
    loop {
        let end = memchr(b'"', rest)?;
        cell.extend_from_slice(rest.get(..end)?);
        rest = rest.get(end + 1..)?;
        match rest.strip_prefix(b"\"") {
            Some(next) => rest = next,
            None => return Some((cell, rest)),
        }
        cell.push(b'"');
    }
}

fn without_blanks(text: &[u8]) -> &[u8] {
    text.get(text.iter().take_while(|b| **b == b' ').count()..).unwrap_or_default()
}

fn unquoted_cells(text: &[u8], separator: u8) -> impl Iterator<Item = &[u8]> {
    let mut rest = Some(text);
    std::iter::from_fn(move || {
        let text = rest?;
        let end = end_of_cell(text, separator);
        rest = text.get(end + 1..);
        text.get(..end)
    })
}

/// The position of the next separator outside of brackets: names have commas and blanks between brackets.
fn end_of_cell(text: &[u8], separator: u8) -> usize {
    if !matches!(separator, b',' | b' ') {
        return memchr(separator, text).unwrap_or(text.len());
    }
    let mut depth = 0usize;
    for (at, byte) in text.iter().enumerate() {
        let before = text.get(..at).unwrap_or_default();
        match byte {
            // `operator<` and `operator<<` open no bracket, `->` closes none, and `operator,` is a name.
            b'<' | b',' if before.ends_with(b"operator") => {}
            b'<' if before.ends_with(b"operator<") => {}
            b'>' if before.ends_with(b"-") || before.ends_with(b"=") => {}
            b'(' | b'[' | b'{' | b'<' => depth += 1,
            b')' | b']' | b'}' | b'>' => depth = depth.saturating_sub(1),
            byte if *byte == separator && depth == 0 => return at,
            _ => {}
        }
    }
    // Names may be cut off behind a bracket.
    let last = if depth > 0 { memrchr(separator, text) } else { None };
    last.unwrap_or(text.len())
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns the converted text with `|` between lines, `-` if it is folded already, or the error.
    fn read(text: &str) -> String {
        match converted(text.as_bytes()) {
            Ok(None) => "-".to_owned(),
            Ok(Some(converted)) => String::from_utf8(converted.text).unwrap().trim_end().replace('\n', "|"),
            Err(fault) => fault.message.to_string(),
        }
    }

    #[test]
    fn tables_with_a_stack_and_a_value_are_folded_text() {
        for (text, expected) in [
            ("stack,count\nmain;work,30\nmain;idle,12\n", "|main;work 30|main;idle 12"),
            ("main;work,30\r\nmain;idle,12\r\n", "main;work 30|main;idle 12"),
            ("main;work, 30\nmain, 12", "main;work 30|main 12"),
            ("\"main;work\";30\nmain;12", "main;work 30|main 12"),
            ("sep=;\nstack;count\n\"main;work\";30\n", "||main;work 30"),
            (
                "My profile,\n\nstack,count\n\"f<a, b>;say \"\"x, y\"\"\",30,,\n,,\nmain,1",
                "|||f<a, b>;say \"x, y\" 30||main 1",
            ),
            ("stack\tcount\nmain;f(int, int)\t2.5\n", "|main;f(int, int) 2.5"),
            ("main;f<int, int>,30\nmain;idle,\n\nmain,2", "main;f<int, int> 30|||main 2"),
            ("main;f<int, std::stri,30\n\x1b[1mmain,2", "main;f<int, std::stri 30|\x1b[1mmain 2"),
            ("count,stack\n30,main;work\n2,main", "|main;work 30|main 2"),
            ("\"main;work 30\"\nmain 12\n", "main;work 30|main 12"),
            ("stack,count\nthread 1,30\nthread 2,12", "|thread 1 30|thread 2 12"),
            ("main,work,30\nmain,,12\nmain,operator,,1", "main;work 30|main 12|main;operator, 1"),
            ("main\twork\t30\nmain\t12", "main;work 30|main 12"),
            ("\"main,work\",30", "main;work 30"),
            ("main;work\t1\t5", "main;work 1 5"),
        ] {
            assert_eq!(read(text), expected, "{text:?}");
        }
        let table = converted(b"main;work,30\nmain;idle,\nmain,1").unwrap().unwrap();
        assert_eq!(table.rows_without_count, 1);
        let long = format!("a{}", ",a".repeat(2 * MAX_CELLS));
        assert_eq!(read(&format!("{long} 30")), format!("{} 30", long.replace(',', ";")));
        assert!(converted(b"\"a;b\"\t1\t5\n\"a;c\"\t2\t6").unwrap().unwrap().is_differential);
    }

    #[test]
    fn frames_may_be_separated_by_commas_or_tabs_if_no_semicolon_is_there() {
        for (text, expected) in [
            ("main,work,f(int, int) 30\n# a, b\nmain 12\n", "main;work;f(int, int) 30||main 12"),
            ("main, work, std::pair<int, a>::f() const 30", "a comma may separate frames"),
            ("main, work, f<b, c> 30", "main;work;f<b, c> 30"),
            ("main\ta work 30", "main;a work 30"),
            ("main,operator,,operator<,operator<<,p->x 3", "main;operator,;operator<;operator<<;p->x 3"),
            ("SELECT a, b FROM t\t30", "line 1: a comma may separate frames"),
            ("SELECT a, b FROM t 30", "line 1: a comma may separate frames or belong to a name"),
        ] {
            let found = read(text);
            assert!(found == expected || found.contains(expected) && found.contains("line 1"), "{text:?}: {found}");
        }
    }

    #[test]
    fn folded_text_stays_and_an_ambiguous_layout_is_refused() {
        for text in [
            "main;work 30",
            "main;work\t30",
            "main 3\nidle 4",
            "f(a, b) 3",
            "\"a\";\"b\" 7",
            "a;b 30,5\na;c 1,5",
            "a, b; 12",
            "",
        ] {
            assert_eq!(read(text), "-", "{text:?}");
        }
        for (text, why) in [
            ("main;work;30\nmain;idle;12", "line 1 has a semicolon before its count"),
            ("stack,count,share\nmain;work,30,71", "line 2 has several columns with numbers"),
            ("stack,thread,count\nmain;work,t1,30", "line 2 has other columns beside its stack"),
            ("main;work,30\n\"a\"b,30\nmain,1", "line 2 has a quoted cell"),
            ("stack,count\n\"main;work\nmore\",30\nmain,1\nmain,2\nmain,3", "line 2 has a quoted cell"),
            ("stack,count,note\nmain;work,30,checked\nmain,1,", "line 2 has other columns"),
            ("stack,count\nmain;work,n/a\nmain,1\nmain,2", "line 2: the count \"n/a\""),
        ] {
            assert!(read(text).contains(why), "{text:?}: {}", read(text));
        }
    }
}
