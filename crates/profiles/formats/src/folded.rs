//! Folded text. Each line is a stack and its count, `root;child;leaf 12` (`groups`), or one stack without a count
//! (`lines`).
//!
//! This code is performance-critical. `benches/formats.rs` measures it.

mod columns;
mod commands;
mod thousands;

use std::borrow::Cow;

use flamestore_model::Fault;
use memchr::{memchr_iter, memmem, memrchr2};

use crate::ingested::Notes;
use crate::stacks::{Path, Stacks};

/// The largest integer up to which `f64` represents all integers exactly.
const MAX_EXACT: f64 = 9_007_199_254_740_992.0;

/// Reads lines with a stack and its count. The count follows the last space or tab, and can have a fraction or an
/// exponent. Lines can end with CR LF and have any length. If all lines have two counts (differential text), the second
/// one is used. Comments and a total in the first or the last line are ignored. Spaces around frames and quotes around
/// stacks are removed. [`columns`] reads tables, and frames that are separated by commas or tabs.
///
/// Lines without a count are skipped and counted in `notes`. Errors: `Unprocessable` if a count is not a number or is
/// negative, or if no line has a count.
pub(crate) fn groups(body: &[u8], stacks: &mut Stacks, notes: &mut Notes) -> Result<(), Fault> {
    let body = &*without_zeros(body)?;
    if has_joined_lines(body) {
        return Err(Fault::unprocessable(
            "folded text: its lines are joined, as by `curl -d @file`: send it with `curl --data-binary @file`",
        ));
    }
    let body = &*commands::on_one_line(body);
    let body = &*thousands::without_separators(body)?;
    let converted = columns::converted(body)?;
    let is_differential = converted.as_ref().map_or_else(|| is_differential(body), |text| text.is_differential);
    if converted.is_none() && is_differential && all_have_counts(body, 3) {
        return Err(columns::refusal(0, "several columns with numbers"));
    }
    let tidied = without_blanks_at_separators(converted.as_ref().map_or(body, |converted| &converted.text));
    let body: &[u8] = &tidied;
    let mut path = Path::default();
    let mut before: &[u8] = &[];
    let (mut counted, mut uncounted) = (0u64, converted.as_ref().map_or(0, |text| text.rows_without_count));
    let mut fraction = Fraction::default();
    let mut sum = 0.0;
    let mut first_total = None;
    let body = body.trim_ascii_end();
    for (number, line) in lines_of(body).enumerate() {
        let line = line.trim_ascii_end();
        if line.is_empty() || is_comment(line) {
            continue;
        }
        let Some((stack, count)) = split_count(line) else {
            uncounted += 1;
            continue;
        };
        let is_last = line.as_ptr_range().end == body.as_ptr_range().end;
        let Some(count) = Count::parse(count) else {
            if line.starts_with(b"#") || is_last && is_total(line) {
                continue;
            }
            return Err(bad_count(number, count));
        };
        if is_last && counted > 0 && is_total(line) && count.as_f64() == sum {
            continue;
        }
        counted += 1;
        sum += count.as_f64();
        let stack = match split_count(stack) {
            Some((stack, _)) if is_differential => stack,
            _ => stack,
        };
        let stack = unquoted(stack.trim_ascii());
        let value = match count {
            Count::Whole(count) => count.saturating_mul(stacks.factor()),
            Count::Float(count) => fraction.whole(count * stacks.factor() as f64),
        };
        if value > 0 {
            let node = path.walk(stack, common(before, stack), stacks);
            stacks.add(node, value);
            before = stack;
            if counted == 1 && is_total(line) {
                first_total = Some((node, value, count.as_f64()));
            } else if first_total.is_some() && line.get(..5).is_some_and(|word| word.eq_ignore_ascii_case(b"total")) {
                // It is the name of a function.
                first_total = None;
            }
        }
    }
    if let Some((node, value, total)) = first_total
        && counted > 1
        && sum - total == total
    {
        stacks.add(node, -value);
    }
    if counted == 0 && uncounted > 0 {
        return Err(Fault::unprocessable(
            "folded text: no line has a count: write `a;b;c 12`, or send it as format=lines to count each line once",
        ));
    }
    notes.lines_without_count += uncounted;
    Ok(())
}

/// Returns whether the text has no line end, and its first frame comes again right after a count: `main;a 30main;b 20`.
fn has_joined_lines(body: &[u8]) -> bool {
    if memchr::memchr2(b'\n', b'\r', body).is_some() {
        return false;
    }
    let Some(end) = memchr::memchr2(b';', b' ', body).filter(|end| *end > 0) else { return false };
    let root = &body[..end];
    let mut words = body.split(|byte| *byte == b' ').skip(1);
    words.any(|word| {
        let digits = word.iter().take_while(|byte| byte.is_ascii_digit()).count();
        digits > 0 && matches!(word[digits..].strip_prefix(root), Some([] | [b';', ..]))
    })
}

/// Removes spaces around separators: `a ; b; 1` becomes `a;b 1`.
fn without_blanks_at_separators(body: &[u8]) -> Cow<'_, [u8]> {
    if memmem::find(body, b"; ").is_none() && memmem::find(body, b" ;").is_none() {
        return Cow::Borrowed(body);
    }
    let mut out: Vec<u8> = Vec::with_capacity(body.len());
    for line in lines_of(body) {
        let (stack, count) = split_count(line.trim_ascii_end()).unwrap_or((line, b""));
        let stack = stack.trim_ascii();
        for frame in stack.strip_suffix(b";").unwrap_or(stack).split(|b| *b == b';') {
            out.extend_from_slice(frame.trim_ascii());
            out.push(b';');
        }
        out.pop();
        if !count.is_empty() {
            out.push(b' ');
            out.extend_from_slice(count);
        }
        out.push(b'\n');
    }
    Cow::Owned(out)
}

/// Reads lines with one stack each, which counts once. Empty lines are ignored.
///
/// Errors: `Unprocessable` if the body is not text, or if a comma could be a part of a name.
pub(crate) fn lines(body: &[u8], stacks: &mut Stacks) -> Result<(), Fault> {
    let body = &*without_zeros(body)?;
    let converted = columns::with_semicolons(body, |line| (line, b""))?;
    let body = converted.as_deref().unwrap_or(body);
    let mut path = Path::default();
    let mut before: &[u8] = &[];
    for line in lines_of(body).filter(|line| !line.is_empty()) {
        let line = line.strip_suffix(b";").unwrap_or(line);
        let node = path.walk(line, common(before, line), stacks);
        stacks.count(node, 1);
        before = line;
    }
    Ok(())
}

/// Returns whether the text is that of Python's `profiling.sampling`, whose stacks start with `tid:700;`.
pub(crate) fn is_of_python(body: &[u8]) -> bool {
    let Some(rest) = body.trim_ascii_start().strip_prefix(b"tid:") else { return false };
    let digits = rest.iter().take_while(|byte| byte.is_ascii_digit()).count();
    digits > 0 && rest.get(digits) == Some(&b';')
}

/// Returns whether text is from `export_stacks` of PyTorch's profiler, whose frames look like `app.py(19):_infer`.
pub(crate) fn is_of_pytorch(body: &[u8]) -> bool {
    let first_frame = body.split(|byte| matches!(byte, b';' | b'\n')).next().unwrap_or_default();
    [&b".py("[..], b"):_"].iter().all(|part| memchr::memmem::find(first_frame, part).is_some())
}

/// Removes stray zero bytes, such as the end of a C string in a name. Rejects binary files, most of which have zeros.
fn without_zeros(body: &[u8]) -> Result<Cow<'_, [u8]>, Fault> {
    let Some(at) = memchr::memchr(0, body) else { return Ok(Cow::Borrowed(body)) };
    if is_binary(body) {
        let line = memchr_iter(b'\n', body.get(..at).unwrap_or_default()).count() + 1;
        return Err(Fault::unprocessable(format!("the body is no text: line {line} has a zero in it")));
    }
    Ok(Cow::Owned(body.iter().copied().filter(|byte| *byte != 0).collect()))
}

fn is_binary(body: &[u8]) -> bool {
    const MIN_BYTES_PER_ZERO: usize = 10;
    memchr_iter(0, body).count() * MIN_BYTES_PER_ZERO > body.len()
        || body.iter().any(|b| b.is_ascii_control() && !matches!(b, 0 | b'\n' | b'\r' | b'\t'))
}

/// The two forms of folded text.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Shape {
    Counted,
    /// Lines without a count, whose stacks have several frames.
    Lines,
}

/// Detects folded text. Most lines must look like stacks, because other text also has numbers at the end of lines
/// (logs, tables, YAML) or semicolons (source code). `is_cut` means that the text continues after `head`.
pub(crate) fn shape(head: &[u8], is_cut: bool) -> Option<Shape> {
    let head = if is_cut { head.get(..memchr::memrchr(b'\n', head)?)? } else { head };
    if is_binary(head) {
        return None;
    }
    let head = &*without_zeros(head).ok()?;
    let head = &*commands::on_one_line(head);
    let lines = || lines_of(head).map(<[u8]>::trim_ascii).filter(|line| !line.is_empty() && !is_comment(line));
    let has_frames = |line: &[u8]| memchr::memchr(b';', line).is_some_and(|at| at + 1 < line.len());
    let (mut all, mut stacks, mut counted) = (0usize, 0usize, 0usize);
    for line in lines() {
        all += 1;
        stacks += usize::from(has_frames(line));
        counted += usize::from(if has_frames(line) { has_number(line) } else { is_frame_with_count(line) });
    }
    // A few invalid lines are accepted here, so that the decoder can report them.
    if counted > 0 && counted * 2 >= all {
        return Some(Shape::Counted);
    }
    if stacks > 0 && !matches!(columns::converted(head), Ok(None)) {
        return Some(Shape::Counted);
    }
    (stacks * 2 > all).then_some(Shape::Lines)
}

/// Whether a line has a number at its start or end, with any separator. Such a line must not be treated as a stack
/// without a count. If the number is not a valid [`Count`], the decoder reports the line.
fn has_number(line: &[u8]) -> bool {
    let is_separator = |b: &u8| matches!(b, b' ' | b'\t' | b',' | b';' | b'=' | 0xa0);
    let last = line.rsplit(is_separator).next().unwrap_or_default();
    let first = line.split(|b| *b == b' ' || *b == b'\t').next().unwrap_or_default();
    looks_like_number(last) || looks_like_number(first)
}

/// Whether a word is a number such as `12`, `-12`, `1_000`, `12ms` or `71%`. Addresses are not numbers.
fn looks_like_number(word: &[u8]) -> bool {
    let word = word.strip_prefix(b"-").or_else(|| word.strip_prefix(b"+")).unwrap_or(word);
    let digits = word.iter().take_while(|b| b.is_ascii_digit() || matches!(b, b'.' | b'_' | b'\'')).count();
    let unit = word.get(digits..).unwrap_or_default();
    digits > 0 && (unit.len() <= 2 && !unit.starts_with(b"x") || Count::parse(word).is_some())
}

/// Whether a line consists of one frame and a count. Function names have spaces only inside and after brackets.
fn is_frame_with_count(line: &[u8]) -> bool {
    let Some((frame, count)) = split_count(line) else { return false };
    let frame = frame.trim_ascii();
    let has_brackets = frame.iter().any(|b| matches!(b, b'(' | b'<'));
    let is_name = !frame.ends_with(b":") && !frame.ends_with(b",") && (has_brackets || !frame.contains(&b' '));
    is_name && Count::parse(count.strip_prefix(b"-").unwrap_or(count)).is_some()
}

/// Removes quotes around a stack, which spreadsheets add.
fn unquoted(stack: &[u8]) -> &[u8] {
    let inner = stack.strip_prefix(b"\"").and_then(|stack| stack.strip_suffix(b"\""));
    inner.filter(|inner| !inner.contains(&b'"')).unwrap_or(stack)
}

/// Returns whether the line is a comment, `# …`. Frames of Ruby may start with `#`, but without a following blank.
fn is_comment(line: &[u8]) -> bool {
    line == b"#" || line.starts_with(b"# ") || line.starts_with(b"#\t")
}

fn is_total(line: &[u8]) -> bool {
    // The last two are those of pivot tables.
    let words: [&[u8]; 3] = [b"total", b"grand total", b"gesamtergebnis"];
    let begins = |word: &&[u8]| line.get(..word.len()).is_some_and(|start| start.eq_ignore_ascii_case(word));
    words.iter().any(begins) && !line.contains(&b';')
}

/// Splits a line into stack and count without checking the count.
fn split_count(line: &[u8]) -> Option<(&[u8], &[u8])> {
    let blank = memrchr2(b' ', b'\t', line)?;
    Some((line.get(..blank)?, line.get(blank + 1..)?))
}

/// Returns whether all lines have two counts, both behind a blank or both behind a tab. Single frames may end with a number,
/// but hardly all of them.
fn is_differential(body: &[u8]) -> bool {
    all_have_counts(body, 2)
}

/// Returns whether all lines end with so many numbers that are separated alike.
fn all_have_counts(body: &[u8], counts: usize) -> bool {
    let has_all = |line: &[u8]| {
        let Some((mut stack, _)) = split_count(line) else { return false };
        let separator = line.get(stack.len());
        (1..counts).all(|_| {
            let Some((before, count)) = split_count(stack) else { return false };
            let is_alike = !before.is_empty() && line.get(before.len()) == separator;
            stack = before;
            is_alike && Count::parse(count).is_some()
        })
    };
    let mut lines = lines_of(body).map(<[u8]>::trim_ascii_end).filter(|line| !line.is_empty() && !is_comment(line));
    lines.next().is_some_and(has_all) && lines.all(has_all)
}

/// Returns the length of the common prefix of two stacks in bytes.
fn common(a: &[u8], b: &[u8]) -> usize {
    a.iter().zip(b).take_while(|(a, b)| a == b).count()
}

fn lines_of(body: &[u8]) -> impl Iterator<Item = &[u8]> {
    let mut start = 0;
    memchr_iter(b'\n', body).chain(std::iter::once(body.len())).map(move |end| {
        let line = body.get(start..end).unwrap_or_default();
        start = end + 1;
        line.strip_suffix(b"\r").unwrap_or(line)
    })
}

/// A count, which is not negative.
#[derive(Debug, Clone, Copy, PartialEq)]
enum Count {
    Whole(i64),
    Float(f64),
}

impl Count {
    fn parse(text: &[u8]) -> Option<Count> {
        let text = text.strip_prefix(b"+").unwrap_or(text);
        if !text.first()?.is_ascii_digit() {
            return None;
        }
        let mut count: i64 = 0;
        for byte in text {
            if !byte.is_ascii_digit() {
                return Count::parse_float(text);
            }
            count = count.checked_mul(10)?.checked_add(i64::from(byte - b'0'))?;
        }
        Some(Count::Whole(count))
    }

    fn parse_float(text: &[u8]) -> Option<Count> {
        let is_part = |b: &u8| b.is_ascii_digit() || matches!(b, b'.' | b'e' | b'E' | b'+' | b'-');
        let count: f64 = text.iter().all(is_part).then(|| std::str::from_utf8(text).ok()?.parse().ok()).flatten()?;
        let is_whole = count.fract() == 0.0 && count <= MAX_EXACT;
        (0.0..9e18).contains(&count).then_some(if is_whole { Count::Whole(count as i64) } else { Count::Float(count) })
    }

    fn as_f64(self) -> f64 {
        match self {
            Count::Whole(count) => count as f64,
            Count::Float(count) => count,
        }
    }
}

/// Rounds numbers and adds the rounding error to the next one, so that the sum of the rounded numbers is the rounded
/// sum.
#[derive(Debug, Default)]
pub(crate) struct Fraction(f64);

impl Fraction {
    pub(crate) fn whole(&mut self, number: f64) -> i64 {
        let exact = number + self.0;
        let whole = exact.round();
        self.0 = exact - whole;
        whole as i64
    }
}

fn bad_count(number: usize, count: &[u8]) -> Fault {
    let shown = String::from_utf8_lossy(count.get(..40).unwrap_or(count));
    Fault::unprocessable(format!(
        "folded text, line {}: the count {shown:?} is not a number from 0 up: write `a;b;c 12`",
        number + 1
    ))
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;
    use crate::caps::DecodeLimits;

    fn read_by(factor: i64, body: &str) -> Result<(Vec<(String, i64)>, u64), Fault> {
        let mut notes = Notes::default();
        let mut stacks = Stacks::new(&DecodeLimits { max_depth: 0, ..DecodeLimits::default() }, factor);
        groups(body.as_bytes(), &mut stacks, &mut notes)?;
        Ok((stacks.folded(), notes.lines_without_count))
    }

    fn read(body: &str) -> Result<(Vec<(String, i64)>, u64), Fault> {
        read_by(1, body)
    }

    fn ok(body: &str) -> Vec<(String, i64)> {
        read(body).unwrap().0
    }

    fn expected(stacks: &[(&str, i64)]) -> Vec<(String, i64)> {
        stacks.iter().map(|(s, v)| (s.to_string(), *v)).collect()
    }

    #[test]
    fn lines_that_curl_has_joined_are_refused() {
        let read = |text| crate::testing::ingest_text("svc", "folded", text);
        for joined in ["main;tax 30main;round 20", "main 5main;tax 30", "run (a.py:1);f (a.py:2) 3run (a.py:1) 4"] {
            assert!(read(joined).unwrap_err().message.contains("--data-binary"), "{joined}");
        }
        for whole in ["main;sleep 10ms;main 30", "m;sleep 10ms 30", "main;a 30main;b 20\n"] {
            assert!(read(whole).is_ok(), "{whole}");
        }
    }

    #[test]
    fn equal_stacks_are_summed() {
        assert_eq!(ok("a;b 1\na;c 2\na;b 3\na 4"), expected(&[("a", 4), ("a;b", 4), ("a;c", 2)]));
        assert_eq!(ok("ab;c 1\na;c 2\nab 4\n"), expected(&[("a;c", 2), ("ab", 4), ("ab;c", 1)]));
    }

    #[test]
    fn blanks_inside_frames_and_empty_frames_are_kept() {
        assert_eq!(ok("a b;c d 5\n;a;;b 6"), expected(&[(";a;;b", 6), ("a b;c d", 5)]));
    }

    #[test]
    fn crlf_tabs_and_trailing_blanks_are_accepted() {
        assert_eq!(ok("a;b 5\r\na;c\t6\r\na d\t7 \n"), expected(&[("a d", 7), ("a;b", 5), ("a;c", 6)]));
    }

    #[test]
    fn blanks_and_quotes_around_a_stack_do_not_belong_to_it() {
        assert_eq!(ok("  a;b    5\n\"a;c d\"\t6\n"), expected(&[("a;b", 5), ("a;c d", 6)]));
        assert_eq!(ok("\"a\";\"b\" 7"), expected(&[("\"a\";\"b\"", 7)]));
        assert_eq!(ok("a; b ;c d 5\r\na;b; 6\n"), expected(&[("a;b", 6), ("a;b;c d", 5)]));
    }

    #[test]
    fn a_line_without_a_count_is_skipped_and_counted() {
        assert_eq!(read("a;b\n\na;c 1").unwrap(), (expected(&[("a;c", 1)]), 1));
        assert!(read("a;b\na;c\n").unwrap_err().message.contains("format=lines"));
    }

    #[test]
    fn tables_and_other_separators_are_read() {
        let stacks = expected(&[("main;idle", 12), ("main;work", 30)]);
        for text in [
            "stack,count\nmain;work,30\nmain;idle,12\n",
            "\"main;work\";30\n\"main;idle\";12\n",
            "main,work 30\nmain,idle 12\n",
            "main\twork\t30\nmain\tidle\t12\n",
        ] {
            assert_eq!(ok(text), stacks, "{text:?}");
        }
        assert_eq!(shape(b"stack,count\nmain;work,30\n", false), Some(Shape::Counted));
        assert_eq!(read("main;work,30\nmain;idle,\nmain,1").unwrap().1, 1);
        assert_eq!(ok("a, b; 12"), expected(&[("a, b", 12)]));
        assert!(read("\"main;work\";29,5\n").unwrap_err().message.contains("\"29,5\""));
        // The number belongs to the name if the count stands behind another separator.
        assert_eq!(ok("a;thread 1\t5\na;thread 2\t6"), expected(&[("a;thread 1", 5), ("a;thread 2", 6)]));
    }

    #[test]
    fn zero_counts_are_ignored() {
        assert_eq!(ok("a;b 0\nc 1"), expected(&[("c", 1)]));
    }

    #[test]
    fn counts_may_have_fractions_and_exponents() {
        assert_eq!(read_by(10, "a;b 1.5\na;c 2.0\nd 3.1475e+09").unwrap().0, {
            expected(&[("a;b", 15), ("a;c", 20), ("d", 31_475_000_000)])
        });
        // The rounding error of a count is added to the next one.
        assert_eq!(ok("a 0.4\nb 0.4\nc 0.4\nd 0.8").iter().map(|(_, n)| n).sum::<i64>(), 2);
    }

    #[test]
    fn the_second_count_of_differential_text_is_used() {
        assert_eq!(ok("a;b 1 5\na;c 2 6"), expected(&[("a;b", 5), ("a;c", 6)]));
        assert_eq!(ok("a;worker 1 5\na;c 6"), expected(&[("a;c", 6), ("a;worker 1", 5)]));
    }

    #[test]
    fn comments_and_a_final_total_are_ignored() {
        let stacks = expected(&[("#<A>#b;c", 12), ("a;b", 30)]);
        for text in [
            "# austin: 3.3.0\n# interval: 10000\na;b 30\n#<A>#b;c 12\n",
            "a;b 30\n#<A>#b;c 12\nTotal: 42 samples\n\n",
            "a;b 30\n#<A>#b;c 12\ntotal 42",
            "Total 42\na;b 30\n#<A>#b;c 12",
            "stack,count\na;b,30\n#<A>#b;c,12\nGrand Total,42",
            "#made by hand\na;b 30\n#<A>#b;c 12",
        ] {
            assert_eq!(ok(text), stacks, "{text}");
        }
        assert_eq!(ok("a 1\ntotal 5"), expected(&[("a", 1), ("total", 5)]));
        assert_eq!(ok("total 5\na 1"), expected(&[("a", 1), ("total", 5)]));
        assert_eq!(ok("total 5\ntotal;a 5"), expected(&[("total", 5), ("total;a", 5)]));
    }

    #[test]
    fn very_long_lines_are_read() {
        let deep = vec!["frame"; 50_000].join(";");
        assert_eq!(ok(&format!("{deep} 3\nx 4")), vec![(deep, 3), ("x".into(), 4)]);
    }

    #[test]
    fn the_error_for_an_invalid_count_has_the_line() {
        for body in [
            "a 1\nb x",
            "a 1\nb -5",
            "a 1\nb 1,5",
            "a 1\nb 99999999999999999999",
            "a 1\nb 1e99",
            "a 1\nb 0x1",
            "a 1\nb inf",
        ] {
            let fault = read(body).unwrap_err();
            assert_eq!(fault.kind, flamestore_model::Kind::Unprocessable);
            assert!(fault.message.contains("line 2"), "{fault}");
        }
    }

    #[test]
    fn lines_count_once_each() {
        let mut stacks = Stacks::new(&DecodeLimits { max_depth: 0, ..DecodeLimits::default() }, 1);
        lines(b"a;b\na;b\r\n\na;c 7", &mut stacks).unwrap();
        assert_eq!(stacks.folded(), expected(&[("a;b", 2), ("a;c 7", 1)]));
        let mut stacks = Stacks::new(&DecodeLimits::default(), 1);
        lines(b"a,b\na,f(x, y)", &mut stacks).unwrap();
        assert_eq!(stacks.folded(), expected(&[("a;b", 1), ("a;f(x, y)", 1)]));
    }

    #[test]
    fn counted_text_with_one_invalid_line_is_still_detected() {
        for text in ["a;b 1\nc 2", "# x: y\na;b 1.5\na;c 2\nodd", "a;b 3.1e+09\nTotal: 4 samples"] {
            assert_eq!(shape(text.as_bytes(), false), Some(Shape::Counted), "{text}");
        }
        // The decoder rejects these texts instead of counting each line once.
        for text in [
            "a;b 30,5\na;c 1,5",
            "a;b,30\na;c,1",
            "a;b;30\na;c;1",
            "a;b 30ms\na;c 7ms",
            "30 a;b\n1 a;c",
            "a;b 70%\n",
            "a;b=30\n",
        ] {
            assert_eq!(shape(text.as_bytes(), false), Some(Shape::Counted), "{text}");
        }
        for text in ["main 3\nidle 4\n", "std::map<int, int> 3\n", "<module> (a.py:1) 5\n"] {
            assert_eq!(shape(text.as_bytes(), false), Some(Shape::Counted), "{text}");
        }
        for text in ["a;b\na;c\n", "0x401136;0x401200\n", "main (a.py:1);work (a.py:22)\n"] {
            assert_eq!(shape(text.as_bytes(), false), Some(Shape::Lines), "{text}");
        }
        // A log, a table, YAML and source code are not folded text.
        for text in ["12:00:01 request took 12\n", "name value\n some words 3\n", "a: 1\nb: 2\n", "int a;\nint b;\n"] {
            assert_eq!(shape(text.as_bytes(), false), None, "{text}");
        }
        assert_eq!(shape(b"a;b 1\na;c 2\na;half of a na", true), Some(Shape::Counted));
        for text in [&b"some words"[..], b"a;b\x01 1", b""] {
            assert_eq!(shape(text, false).filter(|_| !text.is_empty()), None, "{text:?}");
        }
    }

    proptest! {
        #[test]
        fn no_text_panics(body in proptest::collection::vec(any::<u8>(), 0..300)) {
            let mut stacks = Stacks::new(&DecodeLimits { max_depth: 3, max_profile_bytes: 50, ..DecodeLimits::default() }, 3);
            let _ = groups(&body, &mut stacks, &mut Notes::default());
            let _ = lines(&body, &mut stacks);
            let _ = shape(&body, true);
        }

        #[test]
        fn folded_stacks_round_trip(stacks in proptest::collection::btree_map("[a-c ]{0,2}(;[a-c ]{0,2}){0,4};[a-c]", 1..1000i64, 0..20)) {
            let text: String = stacks.iter().rev().map(|(s, v)| format!("{s} {v}\n")).collect();
            let mut sums = std::collections::BTreeMap::new();
            for (stack, value) in stacks {
                let frames: Vec<&str> = stack.split(';').map(str::trim).collect();
                *sums.entry(frames.join(";")).or_insert(0) += value;
            }
            prop_assert_eq!(ok(&text), sums.into_iter().collect::<Vec<_>>());
        }
    }

    #[test]
    fn a_stray_zero_does_not_cost_the_file() {
        let ingested = crate::testing::ingest_text("a.alloc_space", "", "main;work\0 2\nmain;work 3\n").unwrap();
        assert!(crate::testing::folded(&ingested.profiles[0]).ends_with(" main;work 5"));
    }
}
