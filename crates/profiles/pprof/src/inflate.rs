//! Inflates uploads, which may be gzip or uncompressed, up to a size limit.

use flamestore_codec::gzip::{self, InflateError, InflateOptions, is_gzip};
use flamestore_model::{Fault, FaultId};

/// Maximum message size if the tenant has no limit. Offsets have 32 bits, and normalising may add strings.
pub(crate) const MAX_MESSAGE_BYTES: usize = 1 << 31;

/// One byte in so many is reserved for the strings that normalising appends. Without it, the whole text is copied.
const SPARE: usize = 16;

/// Returns the message in `raw`, which is gzip if it starts with `1f 8b`. If `max_bytes` is 0, the limit is
/// [`MAX_MESSAGE_BYTES`].
pub(crate) fn inflate(raw: &[u8], max_bytes: usize) -> Result<Vec<u8>, Fault> {
    let cap = if max_bytes == 0 { MAX_MESSAGE_BYTES } else { max_bytes.min(MAX_MESSAGE_BYTES) };
    if !is_gzip(raw) {
        return if raw.len() > cap { Err(too_large(cap)) } else { Ok(raw.to_vec()) };
    }
    let options = InflateOptions { prefix_len: 0, spare_share: SPARE, allows_trailing_bytes: true };
    gzip::inflate(raw, cap, options).map_err(|e| match e {
        InflateError::TooLarge => too_large(cap),
        InflateError::Damaged(e) => corrupt().caused_by(e),
    })
}

/// Returns the declared size of the uncompressed message, without inflating it. For gzip, this is the value of the last
/// four bytes, limited by the maximum compression ratio. It may be wrong. For uncompressed messages, it is their
/// length.
pub fn declared_bytes(raw: &[u8]) -> usize {
    if is_gzip(raw) { gzip::declared_bytes(raw).unwrap_or(0) } else { raw.len() }
}

fn too_large(cap: usize) -> Fault {
    Fault::over(
        FaultId::ProfileTooLarge,
        "the uncompressed profile is larger than allowed",
        format_args!("{cap} bytes"),
    )
}

fn corrupt() -> Fault {
    Fault::of(FaultId::ProfileNotPprof, "the profile is not a whole gzip file: it is cut short or damaged")
}

#[cfg(test)]
mod tests {
    use std::io::Write;

    use flamestore_codec::gzip::{MAX_RATIO, may_have_more_members};
    use flamestore_model::{Discard, Kind};

    use super::*;

    fn gzip(bytes: &[u8]) -> Vec<u8> {
        let mut out = flate2::write::GzEncoder::new(Vec::new(), flate2::Compression::new(6));
        out.write_all(bytes).unwrap();
        out.finish().unwrap()
    }

    fn text() -> Vec<u8> {
        (0..20_000u32).flat_map(|i| (i.wrapping_mul(2_654_435_761) >> 20).to_le_bytes()).collect()
    }

    #[test]
    fn plain_bytes_are_copied() {
        assert_eq!(inflate(b"plain", 0).unwrap(), b"plain");
        assert_eq!(inflate(b"", 0).unwrap(), b"");
    }

    #[test]
    fn gzip_of_one_and_of_many_members_is_inflated() {
        let (a, b) = (gzip(&text()), gzip(b"tail"));
        assert!(!may_have_more_members(&a));
        assert_eq!(inflate(&a, 0).unwrap(), text());
        assert_eq!(inflate(&[a.clone(), b.clone()].concat(), 0).unwrap(), [text(), b"tail".to_vec()].concat());
        assert_eq!(inflate(&[b.clone(), b].concat(), 8).unwrap(), b"tailtail");
    }

    #[test]
    fn a_wrong_declared_size_does_not_matter() {
        for claim in [0u32, 1, 79_999, 80_001, u32::MAX] {
            let mut raw = gzip(&text());
            raw.extend(claim.to_le_bytes());
            assert_eq!(inflate(&raw, 0).unwrap(), text(), "claim {claim}");
        }
    }

    #[test]
    fn the_declared_size_is_read_without_inflating() {
        assert_eq!((declared_bytes(b""), declared_bytes(b"plain"), declared_bytes(&[0x1f, 0x8b])), (0, 5, 0));
        let whole = gzip(&text());
        assert_eq!(declared_bytes(&whole), text().len());
        let liar = [&whole[..], &[0xff; 4]].concat();
        assert_eq!(declared_bytes(&liar), liar.len() * MAX_RATIO);
    }

    #[test]
    fn a_message_may_be_as_large_as_the_limit() {
        let text = text();
        for raw in [text.clone(), gzip(&text), [gzip(&text[..10]), gzip(&text[10..])].concat()] {
            assert_eq!(inflate(&raw, text.len()).unwrap(), text);
            let fault = inflate(&raw, text.len() - 1).unwrap_err();
            assert_eq!((fault.kind, fault.discard), (Kind::Invalid, Some(Discard::ProfileSizeLimit)));
            assert!(fault.message.contains("limits.max_profile_size_bytes"), "{fault}");
        }
    }

    #[test]
    fn a_gzip_bomb_is_rejected_without_inflating_it() {
        let bomb = gzip(&vec![0; 200 << 20]);
        assert!(bomb.len() < 1 << 20);
        let fault = inflate(&bomb, 1 << 20).unwrap_err();
        assert_eq!(fault.discard, Some(Discard::ProfileSizeLimit));
    }

    #[test]
    fn a_truncated_or_damaged_file_is_malformed() {
        let whole = gzip(&text());
        for cut in [2, 10, 17, 18, whole.len() / 2, whole.len() - 1] {
            let fault = inflate(&whole[..cut], 0).unwrap_err();
            assert_eq!(
                (fault.kind, fault.discard),
                (Kind::Unprocessable, Some(Discard::MalformedProfile)),
                "cut at {cut}"
            );
        }
        let mut damaged = whole.clone();
        damaged[1000] ^= 0xff;
        assert_eq!(inflate(&damaged, 0).unwrap_err().discard, Some(Discard::MalformedProfile));
        let two = [whole.clone(), whole].concat();
        assert_eq!(inflate(&two[..two.len() - 3], 0).unwrap_err().discard, Some(Discard::MalformedProfile));
    }
}
