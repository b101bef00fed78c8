//! Files whose format is detected, as the Files page and `flamectl push` read them.

use bytes::Bytes;
use flamestore_formats::{PerfParts, file};
use flamestore_pprof::{FitLimits, NormalizeOptions, decode, fit, normalize};

use super::MAX_BYTES;

/// The examples have several parts of this size.
const PART_BYTES: usize = 128;

/// A file must have a value to show, and its profiles must keep their totals when they are made to fit.
pub(super) fn any_format(bytes: &[u8]) {
    let Ok(contents) = file::open("upload", &Bytes::copy_from_slice(bytes), MAX_BYTES) else { return };
    assert!(contents.default_value() < contents.values.len());
    for profile in contents.profiles {
        let limits = FitLimits { max_samples: 8 * profile.sample_types.len(), max_bytes: 2000 };
        let whole = normalize(profile, &NormalizeOptions::default());
        let Ok(pprof) = fit(&whole, limits) else { continue };
        let reduced = decode(&pprof, limits.max_bytes).expect("the reduced profile is valid");
        assert!(reduced.samples.len() <= limits.max_samples);
        let total = |values: &[i64]| values.iter().try_fold(0_i64, |sum, value| sum.checked_add(*value));
        // Floats choose the stacks, and are exact up to 2^53.
        if let Some(expected) = total(&whole.profile.values).filter(|total| *total < 1 << 53) {
            assert_eq!(total(&reduced.values), Some(expected));
        }
    }
}

/// The bytes follow the magic number of an LZ4 frame.
pub(super) fn lz4(bytes: &[u8]) {
    any_format(&[b"\x04\x22\x4d\x18", bytes].concat());
}

/// The parts of `perf script` must lose no byte. They can have more, because each repeats the comments.
pub(super) fn perf_parts(bytes: &[u8]) {
    let mut parts = PerfParts::new(bytes, PART_BYTES);
    let mut joined = Vec::new();
    while let Some(part) = parts.next_part().expect("a slice can be read") {
        joined.extend(part);
    }
    std::hint::black_box(parts.span_nanos());
    assert!(joined == bytes || (bytes.contains(&b'#') && joined.len() > bytes.len()));
}
