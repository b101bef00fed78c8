//! Thousands separators in counts, which spreadsheets and reports write: `1 234`, `1'234` or `1.234`.
//!
//! Between digits, most separators have no other meaning. But `work 1 234` may be a frame `work 1` with 234 samples, and
//! `1.234` a decimal number. Other counts of the text can show that, because programs write all counts alike. If they do
//! not, the text is refused.

use std::borrow::Cow;

use flamestore_model::Fault;
use memchr::memmem;

use super::{Count, is_comment, lines_of, split_count};

const SPACE: &[u8] = b" ";
const POINT: &[u8] = b".";
const SEPARATORS: [&[u8]; 8] = [SPACE, POINT, b"'", b"_", "\u{2019}".as_bytes(), NO_BREAK, NARROW, THIN];
const NO_BREAK: &[u8] = "\u{a0}".as_bytes();
const NARROW: &[u8] = "\u{202f}".as_bytes();
const THIN: &[u8] = "\u{2009}".as_bytes();

/// Removes thousands separators from the counts at the end of lines, and replaces other spaces than the usual one before
/// them.
///
/// Errors: `Unprocessable` with the line of a count that may have a separator.
pub(super) fn without_separators(body: &[u8]) -> Result<Cow<'_, [u8]>, Fault> {
    let has_blanks = [NO_BREAK, NARROW, THIN].iter().any(|blank| memmem::find(body, blank).is_some());
    if !has_blanks && !data_lines(body).any(|(_, line)| Grouped::at_end(line).is_some()) {
        return Ok(Cow::Borrowed(body));
    }
    let has_spaces = is_used(SPACE, body)?;
    let has_points = is_used(POINT, body)?;
    let mut out = Vec::with_capacity(body.len());
    for line in lines_of(body) {
        let end = end_of_figure(line);
        let grouped = Grouped::at_end(line).filter(|grouped| match grouped.separator {
            SPACE => has_spaces,
            POINT => has_points,
            _ => true,
        });
        let start = grouped.map_or_else(|| start_of_figure(line, end), |grouped| grouped.start);
        let (stack, count) = (line.get(..start).unwrap_or_default(), line.get(start..end).unwrap_or_default());
        match [NO_BREAK, NARROW, THIN].iter().find_map(|blank| stack.strip_suffix(*blank)) {
            Some(stack) if !count.is_empty() => {
                out.extend_from_slice(stack);
                out.push(b' ');
            }
            _ => out.extend_from_slice(stack),
        }
        match grouped {
            Some(_) => out.extend(count.iter().filter(|b| b.is_ascii_digit())),
            None => out.extend_from_slice(count),
        }
        out.extend_from_slice(line.get(end..).unwrap_or_default());
        out.push(b'\n');
    }
    Ok(Cow::Owned(out))
}

fn data_lines(body: &[u8]) -> impl Iterator<Item = (usize, &[u8])> {
    lines_of(body).enumerate().filter(|(_, line)| !is_comment(line))
}

/// Whether a text uses a space or a point as thousands separator.
fn is_used(separator: &[u8], body: &[u8]) -> Result<bool, Fault> {
    let mut first: Option<(usize, &[u8])> = None;
    let mut is_certain = false;
    for (number, line) in data_lines(body) {
        match Grouped::at_end(line).filter(|grouped| grouped.separator == separator) {
            Some(grouped) => {
                is_certain |= grouped.is_certain;
                first.get_or_insert((number, line.get(grouped.start..end_of_figure(line)).unwrap_or_default()));
            }
            None if is_without(separator, line) => return Ok(false),
            None => {}
        }
    }
    let Some((number, count)) = first.filter(|_| !is_certain) else { return Ok(is_certain) };
    let count = String::from_utf8_lossy(count);
    let whole: String = count.chars().filter(char::is_ascii_digit).collect();
    let other = match separator {
        SPACE => "a name that ends with a number, and its count: write counts without separators, or a tab before them",
        _ => "a decimal number: write counts without separators, and fractions with another number of digits",
    };
    Err(Fault::unprocessable(format!("folded text, line {}: {count:?} may be {whole} or {other}", number + 1)))
}

/// Whether a line without a separated count shows that the text does not use this separator.
fn is_without(separator: &[u8], line: &[u8]) -> bool {
    let end = end_of_figure(line);
    let count = line.get(start_of_figure(line, end)..end).unwrap_or_default();
    let digits = count.iter().take_while(|b| b.is_ascii_digit()).count();
    if digits > 3 {
        return true;
    }
    match separator {
        SPACE => split_count(line)
            .filter(|(stack, count)| line.get(stack.len()) == Some(&b' ') && Count::parse(count).is_some())
            .and_then(|(stack, _)| split_count(stack))
            .is_some_and(|(_, before)| Count::parse(before).is_some()),
        _ => digits > 0 && count.len() > digits,
    }
}

/// A number with thousands separators at the end of a line.
#[derive(Debug, Clone, Copy)]
struct Grouped {
    start: usize,
    separator: &'static [u8],
    /// Whether it has no other meaning.
    is_certain: bool,
}

impl Grouped {
    fn at_end(line: &[u8]) -> Option<Grouped> {
        let line = line.get(..end_of_figure(line))?;
        let (before, _) = digits_at_end(line).filter(|(_, digits)| digits.len() == 3)?;
        let separator = *SEPARATORS.iter().find(|separator| before.ends_with(separator))?;
        let mut is_certain = !matches!(separator, SPACE | POINT);
        let mut rest = line;
        let mut groups = 0;
        while let Some((before, digits)) = digits_at_end(rest) {
            let next = before.strip_suffix(separator).filter(|next| next.last().is_some_and(u8::is_ascii_digit));
            if digits.len() == 3
                && let Some(next) = next
            {
                groups += 1;
                // No count begins with a zero.
                is_certain |= separator == SPACE && digits.starts_with(b"0") || separator == POINT && groups > 1;
                rest = next;
                continue;
            }
            let is_first = groups > 0 && digits.len() <= 3 && !digits.starts_with(b"0");
            let is_word = before.last().is_none_or(|b| matches!(b, b' ' | b'\t' | b',' | b';' | b'"' | 0x80..));
            return (is_first && is_word).then_some(Grouped { start: before.len(), separator, is_certain });
        }
        None
    }
}

/// The digits at the end of a text, if any, and the text before them.
fn digits_at_end(text: &[u8]) -> Option<(&[u8], &[u8])> {
    let count = text.iter().rev().take_while(|b| b.is_ascii_digit()).count();
    text.split_at_checked(text.len() - count).filter(|(_, digits)| !digits.is_empty())
}

/// The end of the last number of a line. Quotes and empty cells may follow it.
fn end_of_figure(line: &[u8]) -> usize {
    line.iter().rposition(|b| !matches!(b, b' ' | b'\t' | b'"' | b',' | b';')).map_or(0, |last| last + 1)
}

/// The start of a number without separators that ends at `end`. Equal to `end` if there is none.
fn start_of_figure(line: &[u8], end: usize) -> usize {
    let is_part = |b: &u8| b.is_ascii_digit() || matches!(b, b'.' | b'e' | b'E' | b'+' | b'-');
    end - line.get(..end).unwrap_or_default().iter().rev().take_while(|b| is_part(b)).count()
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns the text with `|` between lines, or the error.
    fn read(text: &str) -> String {
        match without_separators(text.as_bytes()) {
            Ok(text) => String::from_utf8(text.into_owned()).unwrap().trim_end().replace('\n', "|"),
            Err(fault) => fault.message.to_string(),
        }
    }

    #[test]
    fn separators_without_another_meaning_are_removed() {
        for (text, expected) in [
            ("a;b 1\u{a0}234\na 12", "a;b 1234|a 12"),
            ("a;b\u{a0}1\u{202f}234\na\u{a0}12", "a;b 1234|a 12"),
            ("a;b 1'234'567\na 12", "a;b 1234567|a 12"),
            ("a;b 12_345\t", "a;b 12345"),
            ("a;b 1 024\na 12", "a;b 1024|a 12"),
            ("a;b 12 024 1\na 12", "a;b 12 024 1|a 12"),
            ("a;b 1.234.567\na 1.234", "a;b 1234567|a 1234"),
            ("\"a;b\";\"1 024\"\na;12", "\"a;b\";\"1024\"|a;12"),
            ("a;b\t1 024", "a;b\t1024"),
        ] {
            assert_eq!(read(text), expected, "{text:?}");
        }
    }

    #[test]
    fn other_counts_show_the_meaning_of_spaces_and_points() {
        for text in [
            "a;b 1 234\na 1234",
            "a;thread 1 234\na;thread 2 12",
            "a;b 1 234\na 0 120",
            "a;b 1\t234\na 12",
            "a;b 1.234\na 1.5",
            "a;b 1.234\na 0.120",
            "a;b 1.234\na 1234.567",
            "a;b 1.234\na 2.5e3",
            "a;b1 234",
            "a;lib.so.1.234 5\na 1.5",
            "a;b 30\n",
        ] {
            assert_eq!(read(text), text.trim_end().replace('\n', "|"), "{text:?}");
        }
        for (text, expected) in [
            ("a 12\na;b 1 234", "line 2: \"1 234\" may be 1234 or a name"),
            ("# 1 234\na;b 1.234\na 12", "line 2: \"1.234\" may be 1234 or a decimal"),
        ] {
            assert!(read(text).contains(expected), "{text:?}: {}", read(text));
        }
    }
}
