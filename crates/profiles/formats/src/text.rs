//! Converts uploaded text to UTF-8. It can be UTF-8, UTF-16 or UTF-32, with or without a byte-order mark.

use std::borrow::Cow;

use bytes::Bytes;
use flamestore_codec::text::{self, Encoding, UTF_8, UTF_16BE, UTF_16LE};
use flamestore_model::{Fault, FaultId};

/// Converts text to UTF-8 without a byte-order mark. If it has no line feed, its carriage returns become line feeds.
///
/// # Errors
/// `TooLarge` if the converted text exceeds `cap` bytes.
pub fn to_utf8(body: &Bytes, cap: usize) -> Result<Bytes, Fault> {
    let text = match from_utf32(body).map_or_else(|| text::to_utf8(body, unmarked_encoding(body)), Cow::Owned) {
        Cow::Borrowed(text) => body.slice_ref(text),
        Cow::Owned(text) if text.len() <= cap => text.into(),
        Cow::Owned(_) => {
            let limit = format_args!("{cap} bytes");
            return Err(Fault::over(FaultId::UnfoldsTooLarge, "the text is larger than allowed in UTF-8", limit));
        }
    };
    if memchr::memchr(b'\r', &text).is_none() || memchr::memchr(b'\n', &text).is_some() {
        return Ok(text);
    }
    Ok(text.iter().map(|b| if *b == b'\r' { b'\n' } else { *b }).collect())
}

/// Without a mark, zeros next to ASCII characters show UTF-16 and its byte order.
fn unmarked_encoding(body: &[u8]) -> &'static Encoding {
    match *body {
        [a, 0, b, 0, ..] if is_ascii(a) && is_ascii(b) => UTF_16LE,
        [0, a, 0, b, ..] if is_ascii(a) && is_ascii(b) => UTF_16BE,
        _ => UTF_8,
    }
}

/// Converts UTF-32, which `encoding_rs` lacks. `None`: the text has another encoding.
fn from_utf32(body: &[u8]) -> Option<Vec<u8>> {
    let unit: fn([u8; 4]) -> u32 = match *body {
        [0xff, 0xfe, 0, 0, ..] => u32::from_le_bytes,
        [0, 0, 0xfe, 0xff, ..] => u32::from_be_bytes,
        [a, 0, 0, 0, b, 0, 0, 0, ..] if is_ascii(a) && is_ascii(b) => u32::from_le_bytes,
        [0, 0, 0, a, 0, 0, 0, b, ..] if is_ascii(a) && is_ascii(b) => u32::from_be_bytes,
        _ => return None,
    };
    let units = body.as_chunks().0.iter().map(|bytes| unit(*bytes)).skip_while(|unit| *unit == 0xfeff);
    let text: String = units.map(|unit| char::from_u32(unit).unwrap_or(char::REPLACEMENT_CHARACTER)).collect();
    Some(text.into_bytes())
}

fn is_ascii(byte: u8) -> bool {
    matches!(byte, b'\t' | b'\n' | b'\r' | b' '..=b'~')
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn unicode_is_converted_with_and_without_a_byte_order_mark() {
        let text = "main;größe 1\n";
        for written in [text.to_owned(), format!("\u{feff}{text}"), text.replace('\n', "\r")] {
            for saved in [
                written.as_bytes().to_vec(),
                written.encode_utf16().flat_map(u16::to_le_bytes).collect(),
                written.encode_utf16().flat_map(u16::to_be_bytes).collect(),
                written.chars().map(u32::from).flat_map(u32::to_le_bytes).collect(),
                written.chars().map(u32::from).flat_map(u32::to_be_bytes).collect(),
            ] {
                assert_eq!(to_utf8(&saved.clone().into(), 100).unwrap(), text, "{saved:?}");
            }
        }
    }

    #[test]
    fn other_bytes_are_unchanged_and_the_limit_applies() {
        for bytes in [&b""[..], b"a", b"\xff", b"\0\0\0\0", b"gr\xf6\xdfe 1"] {
            assert_eq!(to_utf8(&Bytes::from_static(bytes), 1).unwrap(), bytes);
        }
        let wide: Vec<u8> = [&b"\xff\xfe"[..], &b"a\0".repeat(11)].concat();
        assert_eq!(to_utf8(&wide.into(), 10).unwrap_err().id, FaultId::UnfoldsTooLarge);
    }
}
