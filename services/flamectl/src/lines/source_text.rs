//! Reads a source file as lines that are safe to print.

use std::fs::File;
use std::io::{self, Read};
use std::path::Path;

use flamestore_source::{decode, with_line_feeds};

use crate::columns::plain;

const MAX_FILE_BYTES: u64 = 16 << 20;
/// Minified code has very long lines.
const MAX_LINE_CHARS: usize = 200;
const TAB: &str = "    ";

pub(super) fn read(path: &Path) -> io::Result<String> {
    let mut bytes = Vec::new();
    File::open(path)?.take(MAX_FILE_BYTES + 1).read_to_end(&mut bytes)?;
    if bytes.len() as u64 > MAX_FILE_BYTES {
        return Err(io::Error::other(format!("the file is larger than {MAX_FILE_BYTES} bytes")));
    }
    Ok(with_line_feeds(&path.to_string_lossy(), &decode(&bytes)))
}

/// The text must have a line feed at the end of each line, as [`with_line_feeds`] and the server give it.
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
