//! Converts text files to UTF-8. They can be UTF-8, UTF-16 or UTF-32, with or without a byte-order mark.

use bytes::Bytes;
use flamestore_model::{Fault, FaultId};

const UTF8_MARK: &[u8] = &[0xef, 0xbb, 0xbf];
const UTF16_LE_MARK: &[u8] = &[0xff, 0xfe];
const UTF16_BE_MARK: &[u8] = &[0xfe, 0xff];
const UTF32_LE_MARK: &[u8] = &[0xff, 0xfe, 0, 0];
const UTF32_BE_MARK: &[u8] = &[0, 0, 0xfe, 0xff];
/// The SUB character. Some programs for Windows write it at the end of a file.
const SUBSTITUTE: u8 = 0x1a;

/// Converts text to UTF-8. Removes the byte-order mark and end-of-file characters, and replaces carriage returns that
/// are used as line ends by line feeds.
///
/// # Errors
/// `TooLarge` if the converted text exceeds `cap` bytes.
pub fn to_utf8(body: &Bytes, cap: usize) -> Result<Bytes, Fault> {
    let text = if let Some(text) = body.strip_prefix(UTF32_LE_MARK) {
        from_utf32(text, u32::from_le_bytes, cap)?
    } else if let Some(text) = body.strip_prefix(UTF32_BE_MARK) {
        from_utf32(text, u32::from_be_bytes, cap)?
    } else if let Some((order, text)) = utf16(body) {
        from_utf16(order, text, cap)?
    } else if body.starts_with(UTF8_MARK) {
        body.slice(UTF8_MARK.len()..)
    } else {
        body.clone()
    };
    let text = without_end_sign(text);
    if memchr::memchr(b'\r', &text).is_none() || memchr::memchr(b'\n', &text).is_some() {
        return Ok(text);
    }
    Ok(text.iter().map(|b| if *b == b'\r' { b'\n' } else { *b }).collect())
}

fn from_utf16(order: Order, text: &[u8], cap: usize) -> Result<Bytes, Fault> {
    let units = text.chunks_exact(2).map(|unit| match (order, unit) {
        (Order::LittleEndian, [low, high]) | (Order::BigEndian, [high, low]) => u16::from_be_bytes([*high, *low]),
        _ => 0,
    });
    collected(char::decode_utf16(units).map(|unit| unit.unwrap_or(char::REPLACEMENT_CHARACTER)), cap)
}

fn from_utf32(text: &[u8], unit: fn([u8; 4]) -> u32, cap: usize) -> Result<Bytes, Fault> {
    let units = text.chunks_exact(4).filter_map(|bytes| bytes.first_chunk::<4>());
    collected(units.map(|bytes| char::from_u32(unit(*bytes)).unwrap_or(char::REPLACEMENT_CHARACTER)), cap)
}

fn collected(chars: impl Iterator<Item = char>, cap: usize) -> Result<Bytes, Fault> {
    let mut out = String::new();
    for char in chars {
        out.push(char);
        if out.len() > cap {
            let limit = format_args!("{cap} bytes");
            return Err(Fault::over(FaultId::UnfoldsTooLarge, "the text is larger than allowed in UTF-8", limit));
        }
    }
    Ok(out.into())
}

/// Removes end-of-file characters and zeros at the end of text. Other zeros are kept, because they show that a file is
/// binary.
fn without_end_sign(text: Bytes) -> Bytes {
    let end = text.iter().rposition(|b| !matches!(*b, 0 | SUBSTITUTE)).map_or(0, |last| last + 1);
    let is_text = end > 0 && end < text.len() && memchr::memchr(0, text.get(..end).unwrap_or_default()).is_none();
    if is_text { text.slice(..end) } else { text }
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Order {
    LittleEndian,
    BigEndian,
}

/// Returns the byte order of a UTF-16 text, and the text without its byte-order mark.
fn utf16(body: &[u8]) -> Option<(Order, &[u8])> {
    for (mark, order) in [(UTF16_LE_MARK, Order::LittleEndian), (UTF16_BE_MARK, Order::BigEndian)] {
        if let Some(text) = body.strip_prefix(mark) {
            return Some((order, text));
        }
    }
    // Without a mark, zeros next to ASCII characters show the byte order.
    let is_ascii = |byte: u8| matches!(byte, b'\t' | b'\n' | b'\r' | b' '..=b'~');
    match *body.first_chunk::<4>()? {
        [a, 0, b, 0] if is_ascii(a) && is_ascii(b) => Some((Order::LittleEndian, body)),
        [0, a, 0, b] if is_ascii(a) && is_ascii(b) => Some((Order::BigEndian, body)),
        _ => None,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn byte_order_marks_and_utf16_are_converted() {
        let text = "größe;b 1\n";
        let units = |bytes: fn(u16) -> [u8; 2]| text.encode_utf16().flat_map(bytes).collect::<Vec<u8>>();
        let (little, big) = (units(u16::to_le_bytes), units(u16::to_be_bytes));
        for saved in [
            text.as_bytes().to_vec(),
            [UTF8_MARK, text.as_bytes()].concat(),
            [UTF16_LE_MARK, &little].concat(),
            [UTF16_BE_MARK, &big].concat(),
            little,
            big,
            text.replace('\n', "\r").into_bytes(),
            [text.as_bytes(), b"\x1a"].concat(),
            [text.as_bytes(), b"\0\0"].concat(),
            [UTF32_LE_MARK, &text.chars().flat_map(|c| u32::from(c).to_le_bytes()).collect::<Vec<u8>>()].concat(),
            [UTF32_BE_MARK, &text.chars().flat_map(|c| u32::from(c).to_be_bytes()).collect::<Vec<u8>>()].concat(),
        ] {
            assert_eq!(to_utf8(&saved.clone().into(), 100).unwrap(), text, "{saved:?}");
        }
    }

    #[test]
    fn other_bytes_are_unchanged_and_the_limit_applies() {
        for bytes in [&b""[..], b"a", b"\xff", b"\0\0\0\0", b"gr\xf6\xdfe 1"] {
            assert_eq!(to_utf8(&Bytes::from_static(bytes), 1).unwrap(), bytes);
        }
        let wide: Vec<u8> = [UTF16_LE_MARK, &b"a\0".repeat(11)].concat();
        assert_eq!(to_utf8(&wide.into(), 10).unwrap_err().id, FaultId::UnfoldsTooLarge);
    }
}
