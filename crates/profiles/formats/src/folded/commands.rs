//! The output of `py-spy --subprocesses`. Its stacks begin with commands, which keep their line breaks.

use std::borrow::Cow;

use super::{Count, lines_of, split_count};

/// Replaces the line breaks within stacks by spaces.
pub(super) fn on_one_line(body: &[u8]) -> Cow<'_, [u8]> {
    if !is_start(body) {
        return Cow::Borrowed(body);
    }
    let (mut out, mut is_open) = (Vec::with_capacity(body.len() + 1), false);
    for line in lines_of(body) {
        if !out.is_empty() {
            out.push(if is_open && !is_start(line) { b' ' } else { b'\n' });
        }
        is_open = (is_open || is_start(line)) && !is_end(line);
        out.extend_from_slice(line);
    }
    Cow::Owned(out)
}

/// Whether text begins with `process 12:"`.
fn is_start(text: &[u8]) -> bool {
    let Some(rest) = text.strip_prefix(b"process ") else { return false };
    let (pid, rest) = rest.split_at(rest.iter().take_while(|b| b.is_ascii_digit()).count());
    !pid.is_empty() && rest.starts_with(b":\"")
}

/// Whether a line has the end of a command, and ends with a frame such as `price (shop.py:3)` and a count.
fn is_end(line: &[u8]) -> bool {
    let Some((stack, count)) = split_count(line.trim_ascii_end()) else { return false };
    let leaf = stack.rsplit(|b| *b == b';').next().unwrap_or_default();
    let is_frame = !leaf.starts_with(b" ") && leaf.ends_with(b")") && leaf.windows(2).any(|pair| pair == b" (");
    is_frame && stack.windows(2).any(|pair| pair == b"\";") && Count::parse(count).is_some()
}

#[cfg(test)]
mod tests {
    use crate::testing::{folded, ingest_text, sum};

    #[test]
    fn the_lines_of_a_script_are_not_stacks() {
        let stack = "process 7:\"sh -c cd \".\"; seq $(nproc) 8\numask 77\n\nulimit -n 1024\nexec app\";process 8:\"app\";main (a.py:5)";
        let text = format!("{stack} 43\nother (b.py:1) 2\nprocess 7:\"sh\" 5\n{stack} 50\n");
        for (format, text) in [("folded", text.clone()), ("", text.replace('\n', "\r\n"))] {
            let ingested = ingest_text("svc", format, &text).unwrap();
            assert_eq!(sum(&ingested.profiles[0]), 1_000_000_000);
            assert!(
                folded(&ingested.profiles[0]).contains("1024 exec app\";process 8:\"app\";main (a.py:5) 930000000")
            );
        }
    }
}
