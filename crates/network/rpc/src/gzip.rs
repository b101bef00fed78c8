//! Bodies with the encoding gzip.

use flamestore_codec::gzip::{self, InflateError, InflateOptions};
pub(crate) use flamestore_codec::gzip::{declared_bytes, deflate};
use flamestore_model::{Fault, Kind};

/// Inflates a gzip file with any number of members after `prefix_len` zero bytes, which the caller overwrites.
///
/// # Errors
/// `Invalid` if it is not gzip, `TooLarge` if it inflates to more than `cap` bytes.
pub(crate) fn inflate(file: &[u8], prefix_len: usize, cap: usize) -> Result<Vec<u8>, Fault> {
    gzip::inflate(file, cap, InflateOptions { prefix_len, ..InflateOptions::default() })
        .map_err(|e| fault(e, "gzip", cap))
}

/// The fault for a body that cannot be inflated.
pub(crate) fn fault(error: InflateError, encoding: &str, cap: usize) -> Fault {
    match error {
        InflateError::TooLarge => too_large(cap),
        InflateError::Damaged(e) => {
            Fault::invalid(format!("the body is not {encoding} although Content-Encoding says so")).caused_by(e)
        }
    }
}

/// The fault for a body that exceeds its limit.
pub(crate) fn too_large(cap: usize) -> Fault {
    Fault::new(Kind::TooLarge, format!("the request body is larger than the limit of {cap} bytes"))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn gz(bytes: &[u8]) -> Vec<u8> {
        deflate(bytes)
    }

    #[test]
    fn bodies_are_inflated_after_the_reserved_bytes() {
        let text = b"flame ".repeat(1000);
        let out = inflate(&gz(&text), 5, 1 << 20).unwrap();
        assert_eq!((&out[..5], &out[5..]), (&[0; 5][..], &text[..]));
    }

    #[test]
    fn all_members_of_a_file_are_inflated() {
        for second in [&b"two"[..], b"one"] {
            let file = [gz(b"one"), gz(second)].concat();
            let out = inflate(&file, 0, 100).unwrap();
            assert_eq!(out, [b"one", second].concat());
        }
    }

    #[test]
    fn decompression_bombs_and_invalid_files_are_rejected() {
        let bomb = gz(&vec![0; 10_000_000]);
        assert_eq!(inflate(&bomb, 0, 1 << 20).unwrap_err().kind, Kind::TooLarge);
        let mut liar = bomb;
        let size = liar.len();
        liar[size - 4..].copy_from_slice(&10u32.to_le_bytes());
        assert!(inflate(&liar, 0, 1 << 20).is_err());
        assert_eq!(inflate(b"{}", 0, 100).unwrap_err().kind, Kind::Invalid);
    }
}
