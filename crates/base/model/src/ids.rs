//! Profile ids: made once by the distributor and stored in log, heads and blocks.

use std::fmt;
use std::time::Duration;

use serde::{Deserialize, Serialize};

use crate::fault::Fault;

/// Minimum time for which the retry of a push is recognised by its id.
pub const RETRY_WINDOW: Duration = Duration::from_secs(30 * 60);

/// 128 bits that name one stored profile (all sample types of one pprof share it): a UUID.
#[derive(Clone, Copy, PartialEq, Eq, Hash, PartialOrd, Ord, Default, Serialize, Deserialize)]
pub struct ProfileId(pub [u8; 16]);

/// An id that a user has pasted.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum AnyId {
    Span(u64),
    Trace(u128),
    Profile(ProfileId),
}

impl AnyId {
    /// Returns what a text can mean, the most likely first. Some tracing systems drop leading zeros, or have trace ids of
    /// 64 bits.
    ///
    /// # Errors
    /// `Invalid` if it is not an id.
    pub fn readings(text: &str) -> Result<Vec<AnyId>, Fault> {
        let text = text.trim();
        let is_hex = (8..=32).contains(&text.len()) && text.bytes().all(|c| c.is_ascii_hexdigit());
        let number = u128::from_str_radix(text, 16).ok().filter(|number| is_hex && *number != 0);
        let span = number.filter(|_| text.len() <= 16).map(|number| AnyId::Span(number as u64));
        let readings = [span, number.map(AnyId::Trace), ProfileId::parse(text).map(AnyId::Profile)];
        Some(Vec::from_iter(readings.into_iter().flatten())).filter(|all| !all.is_empty()).ok_or_else(|| {
            Fault::invalid(format!("{text:?} is not an id: a span has 16 hex digits, a trace 32, and a profile a UUID"))
        })
    }

    pub fn kind(self) -> &'static str {
        match self {
            AnyId::Span(_) => "span",
            AnyId::Trace(_) => "trace",
            AnyId::Profile(_) => "profile",
        }
    }
}

impl fmt::Display for AnyId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            AnyId::Span(id) => write!(f, "{id:016x}"),
            AnyId::Trace(id) => write!(f, "{id:032x}"),
            AnyId::Profile(id) => id.fmt(f),
        }
    }
}

const URN: &str = "urn:uuid:";

impl ProfileId {
    /// Reads the usual text forms: with or without hyphens, in braces, or as a URN.
    pub fn parse(text: &str) -> Option<Self> {
        let in_braces = text.strip_prefix('{').and_then(|inner| inner.strip_suffix('}'));
        let urn = text.get(..URN.len()).filter(|start| start.eq_ignore_ascii_case(URN)).and(text.get(URN.len()..));
        let text = in_braces.or(urn).unwrap_or(text);
        let mut bytes = [0u8; 16];
        let mut nibbles = 0;
        for c in text.bytes().filter(|c| *c != b'-') {
            let v = (c as char).to_digit(16)? as u8;
            *bytes.get_mut(nibbles / 2)? |= if nibbles % 2 == 0 { v << 4 } else { v };
            nibbles += 1;
        }
        (nibbles == 32).then_some(ProfileId(bytes))
    }

    /// A version 7 UUID (RFC 9562, 5.7) from a wall clock in milliseconds and 74 random bits.
    pub fn v7(unix_ms: u64, random: u128) -> Self {
        let mut b = [0u8; 16];
        b[..6].copy_from_slice(&unix_ms.to_be_bytes()[2..]);
        b[6..].copy_from_slice(&random.to_be_bytes()[..10]);
        b[6] = (b[6] & 0x0f) | 0x70;
        b[8] = (b[8] & 0x3f) | 0x80;
        ProfileId(b)
    }

    /// A version 8 UUID that a retry gets again: a hash of tenant and labels, then 90 bits of a hash of the profile.
    pub fn of_content(series: u32, content: u128) -> Self {
        let mut b = content.to_be_bytes();
        b[..4].copy_from_slice(&series.to_be_bytes());
        b[6] = (b[6] & 0x0f) | 0x80;
        b[8] = (b[8] & 0x3f) | 0x80;
        ProfileId(b)
    }

    /// The id of a part of a divided profile. It keeps the hash of the series and the mark of an import. Part 0 has the same id.
    #[must_use]
    pub fn of_part(mut self, part: u8) -> Self {
        self.0[11] ^= part;
        self
    }

    /// The hash of tenant and labels. `None` for a random id.
    pub fn series(self) -> Option<u32> {
        let [a, b, c, d, _, _, version, ..] = self.0;
        (version >> 4 == 8).then(|| u32::from_be_bytes([a, b, c, d]))
    }
}

impl fmt::Display for ProfileId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        for (i, b) in self.0.iter().enumerate() {
            if matches!(i, 4 | 6 | 8 | 10) {
                f.write_str("-")?;
            }
            write!(f, "{b:02x}")?;
        }
        Ok(())
    }
}

impl fmt::Debug for ProfileId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Display::fmt(self, f)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn text_form_round_trips() {
        let id = ProfileId::v7(1_763_697_600_000, u128::MAX / 3);
        assert_eq!(ProfileId::parse(&id.to_string()), Some(id));
        assert_eq!(id.to_string().len(), 36);
        assert_eq!(&id.to_string()[14..15], "7");
        for form in [format!("{{{id}}}"), format!("urn:uuid:{id}"), id.to_string().to_uppercase().replace('-', "")] {
            assert_eq!(ProfileId::parse(&form), Some(id), "{form}");
        }
    }

    #[test]
    fn anything_but_32_hex_digits_is_refused() {
        for bad in ["", "abc", "zz", &"0".repeat(31), &"0".repeat(33), "{", "{}", "urn:uuid:"] {
            assert_eq!(ProfileId::parse(bad), None, "{bad}");
        }
    }
}
