//! MD5 (RFC 1321), only because Prometheus' `hashmod` is defined by it. Not for secrets.

use md5::{Digest, Md5};

/// The last eight bytes of the sum as a big-endian number.
pub(super) fn last_eight(message: &[u8]) -> u64 {
    sum(message) as u64
}

fn sum(message: &[u8]) -> u128 {
    u128::from_be_bytes(Md5::digest(message).into())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_sums_of_the_rfc_come_out() {
        for (text, hex) in [
            ("", "d41d8cd98f00b204e9800998ecf8427e"),
            ("abc", "900150983cd24fb0d6963f7d28e17f72"),
            (
                "12345678901234567890123456789012345678901234567890123456789012345678901234567890",
                "57edf4a22be3c955ac49da2e2107b67a",
            ),
            ("x".repeat(55).as_str(), "04364420e25c512fd958a70738aa8f72"),
            ("x".repeat(56).as_str(), "668a72d5ba17f08e62dabcafad6db14b"),
            ("x".repeat(63).as_str(), "7dc2ca208106a2f703567bdff99d8981"),
            ("x".repeat(64).as_str(), "c1bb4f81d892b2d57947682aeb252456"),
            ("ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789", "d174ab98d277d9f5a5611c2c9f419d9f"),
        ] {
            let bytes = format!("{:032x}", sum(text.as_bytes()));
            assert_eq!(bytes, hex, "{text:?}");
            assert_eq!(format!("{:016x}", last_eight(text.as_bytes())), hex[16..]);
        }
    }
}
