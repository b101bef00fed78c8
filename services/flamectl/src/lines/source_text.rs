//! Turns source text into lines that are safe to print.

use crate::columns::plain;

/// Minified code has very long lines.
const MAX_LINE_CHARS: usize = 200;
const TAB: &str = "    ";

/// The text must have a line feed at the end of each line, as a checkout and the server give it.
pub(super) fn lines(text: &str) -> Vec<String> {
    let shown = |line: &str| {
        let end = line.char_indices().nth(MAX_LINE_CHARS).map(|(at, _)| at);
        let start = plain(&line[..end.unwrap_or(line.len())].replace('\t', TAB));
        if end.is_some() { start + "…" } else { start }
    };
    text.lines().map(shown).collect()
}

#[cfg(test)]
mod tests {
    use flamestore_source::decode;

    use super::*;

    #[test]
    fn lines_keep_their_numbers_in_any_encoding_and_cannot_control_a_terminal() {
        let lines = |bytes: &[u8]| lines(&decode(bytes));
        assert_eq!(lines(b"\xef\xbb\xbfa\r\n\r\n\tcaf\xe9\x1b[2J\rb\n"), ["a", "", "    café [2J b"]);
        assert_eq!(lines(b"\xff\xfea\0\n\0\xe9\0"), ["a", "é"]);
        assert_eq!(lines(b"\xfe\xff\0a\x20\x2e\0b"), ["a b"]);
        assert_eq!(lines("é".repeat(300).as_bytes()), ["é".repeat(200) + "…"]);
    }
}
