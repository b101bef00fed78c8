//! Block ids: 48 bits of time and 80 bits of a hash.

use std::fmt;

use serde::{Deserialize, Deserializer, Serialize, Serializer};
use xxhash_rust::xxh3::Xxh3;

/// A ULID (<https://github.com/ulid/spec>): sorts by time as bytes and as its 26 characters of text.
#[derive(Clone, Copy, Default, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub struct Ulid(pub u128);

impl Ulid {
    /// Creates an id from Unix milliseconds (48 bits) and 80 other bits. Higher bits are ignored.
    pub const fn new(unix_ms: u64, rest: u128) -> Self {
        Ulid(ulid::Ulid::from_parts(unix_ms, rest).0)
    }

    pub const fn unix_ms(self) -> u64 {
        ulid::Ulid(self.0).timestamp_ms()
    }

    /// Parses 26 characters, in upper or lower case.
    pub fn parse(text: &str) -> Option<Self> {
        let id = ulid::Ulid::from_string(text).ok()?;
        // The first character has only three bits. The library ignores the overflow of a larger one.
        text.starts_with(|first| first <= '7').then_some(Ulid(id.0))
    }
}

/// Derives a block id from its start time and `parts`. The result must never change for the same input, because a
/// repeated flush must write to the same object keys. The hash is XXH3-128 over the length (u64, little-endian) and the
/// bytes of each part.
pub fn block_id(start_ms: u64, parts: &[&[u8]]) -> Ulid {
    let mut hash = Xxh3::new();
    for part in parts {
        hash.update(&(part.len() as u64).to_le_bytes());
        hash.update(part);
    }
    Ulid::new(start_ms, hash.digest128())
}

impl fmt::Display for Ulid {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Display::fmt(&ulid::Ulid(self.0), f)
    }
}

impl fmt::Debug for Ulid {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Display::fmt(self, f)
    }
}

impl Serialize for Ulid {
    fn serialize<S: Serializer>(&self, s: S) -> Result<S::Ok, S::Error> {
        s.collect_str(self)
    }
}

impl<'de> Deserialize<'de> for Ulid {
    fn deserialize<D: Deserializer<'de>>(d: D) -> Result<Self, D::Error> {
        let text = String::deserialize(d)?;
        Ulid::parse(&text).ok_or_else(|| serde::de::Error::custom(format!("{text:?} is not a ULID")))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;

    #[test]
    fn the_text_is_that_of_the_specification() {
        let id = Ulid::parse("01ARZ3NDEKTSV4RRFFQ69G5FAV").unwrap();
        assert_eq!(id.unix_ms(), 1_469_922_850_259);
        assert_eq!(id.to_string(), "01ARZ3NDEKTSV4RRFFQ69G5FAV");
        for bad in [
            "",
            "01ARZ3NDEKTSV4RRFFQ69G5FA",
            "81ARZ3NDEKTSV4RRFFQ69G5FAV",
            "01ARZ3NDEKTSV4RRFFQ69G5FAU",
            "é1ARZ3NDEKTSV4RRFFQ69G5FA",
        ] {
            assert_eq!(Ulid::parse(bad), None, "{bad}");
        }
    }

    #[test]
    fn block_ids_are_stable() {
        let id = block_id(1_763_697_600_000, &[b"ingester-0", &7u64.to_le_bytes(), b"anonymous"]);
        assert_eq!(id.to_string(), "01KAJ939G0V1D0K20BV89T4VFT");
        assert_ne!(id, block_id(1_763_697_600_000, &[b"ingester-", b"0", &7u64.to_le_bytes(), b"anonymous"]));
    }

    proptest! {
        #[test]
        fn text_round_trips_and_keeps_the_order(a: u128, b: u128) {
            let (a, b) = (Ulid(a), Ulid(b));
            prop_assert_eq!(Ulid::parse(&a.to_string()), Some(a));
            prop_assert_eq!(a.cmp(&b), a.to_string().cmp(&b.to_string()));
        }
    }
}
