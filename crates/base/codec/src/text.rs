//! Turns the bytes of a file into text. A byte-order mark selects UTF-8 or UTF-16.

use std::borrow::Cow;
use std::fmt;

pub use encoding_rs::{Encoding, UTF_8, UTF_16BE, UTF_16LE};

/// The bytes are binary, or text in an encoding that no byte-order mark names.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct NotText;

impl fmt::Display for NotText {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("the file is not UTF-8 text: save it as UTF-8")
    }
}

impl std::error::Error for NotText {}

/// Converts text to UTF-8 without a byte-order mark. `unmarked` is the encoding of a text without one.
///
/// UTF-8 is borrowed and not validated. Broken UTF-16 becomes U+FFFD. The result is at most half as long again.
pub fn to_utf8<'a>(bytes: &'a [u8], unmarked: &'static Encoding) -> Cow<'a, [u8]> {
    let (encoding, mark_bytes) = Encoding::for_bom(bytes).unwrap_or((unmarked, 0));
    let text = bytes.get(mark_bytes..).unwrap_or_default();
    if encoding == UTF_8 {
        return Cow::Borrowed(text);
    }
    Cow::Owned(encoding.decode_without_bom_handling(text).0.into_owned().into_bytes())
}

/// Like [`to_utf8`], for settings and secrets, in which no character may be lost.
///
/// # Errors
/// The text is broken, or has zeros, as UTF-32 and UTF-16 without a mark do.
pub fn decode(bytes: &[u8]) -> Result<String, NotText> {
    let utf8 = to_utf8(bytes, UTF_8);
    let is_converted = matches!(utf8, Cow::Owned(_));
    let text = String::from_utf8(utf8.into_owned()).map_err(|_| NotText)?;
    let is_broken = is_converted && text.contains(char::REPLACEMENT_CHARACTER);
    if is_broken || text.contains('\0') { Err(NotText) } else { Ok(text) }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn utf16(text: &str, unit: fn(u16) -> [u8; 2]) -> Vec<u8> {
        text.encode_utf16().flat_map(unit).collect()
    }

    #[test]
    fn a_byte_order_mark_selects_the_encoding() {
        let text = "größe: 🔥\r\n";
        let marked = format!("\u{feff}{text}");
        let little = utf16(&marked, u16::to_le_bytes);
        let big = utf16(&marked, u16::to_be_bytes);
        for saved in [text.as_bytes(), marked.as_bytes(), &little, &big] {
            assert_eq!(decode(saved).as_deref(), Ok(text), "{saved:?}");
        }
        assert_eq!(to_utf8(&big, UTF_16LE), text.as_bytes());
        assert_eq!(to_utf8(&utf16(text, u16::to_be_bytes), UTF_16BE), text.as_bytes());
    }

    #[test]
    fn other_encodings_are_refused_and_not_guessed() {
        let latin1 = b"gr\xf6\xdfe";
        for saved in [&latin1[..], b"a\0b\0", b"\xff\xfe\0\0a\0\0\0", b"\xff\xfea\0b", b"\xff\xfe\0\xd8a\0"] {
            assert_eq!(decode(saved), Err(NotText), "{saved:?}");
        }
        assert_eq!(to_utf8(latin1, UTF_8), &latin1[..]);
    }
}
