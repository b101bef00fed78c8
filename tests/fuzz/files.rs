//! Files whose format is detected, as the Files page and `flamectl push` read them.

use bytes::Bytes;
use flamestore_formats::{PerfParts, file};
use flamestore_pprof::{decode, shrink};

use super::MAX_BYTES;

/// The examples have several parts of this size.
const PART_BYTES: usize = 128;

/// A file must have a value to show, and its profiles must stay valid with the fewest samples that `shrink` allows.
pub(super) fn any_format(bytes: &[u8]) {
    let Ok(contents) = file::open("upload", &Bytes::copy_from_slice(bytes), MAX_BYTES) else { return };
    assert!(contents.default_value() < contents.values.len());
    for profile in &contents.profiles {
        let shrunk = shrink(&[profile], 2 * profile.sample_types.len());
        decode(&shrunk.pprof, 0).expect("the shrunk profile is valid");
    }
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
