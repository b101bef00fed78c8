//! Compresses and inflates whole buffers with gzip, with a limit on the inflated size.
//!
//! This is a hot path: it takes half of the time for reading a small profile. libdeflate is about twice as fast as the
//! alternatives for whole buffers. `crates/profiles/pprof/benches/decode.rs` measures it.

use std::cell::RefCell;
use std::io::{self, Read};

use flate2::bufread::{GzDecoder, MultiGzDecoder};
use libdeflater::{CompressionLvl, Compressor, Decompressor};

/// Maximum compression ratio of Deflate. A trailer that declares a larger size is wrong.
pub const MAX_RATIO: usize = 1032;
/// Size of the header and trailer of a member.
const MIN_MEMBER_BYTES: usize = 18;
/// Start of each member: two magic bytes and the compression method.
const MEMBER_START: [u8; 3] = [0x1f, 0x8b, 8];
/// The fastest compression level. Level 0 of libdeflate does not compress at all.
const LEVEL: i32 = 1;

thread_local! {
    /// Reused, because its tables take 12 KB. Creating them would cost more than inflating a small profile.
    static INFLATE: RefCell<Decompressor> = RefCell::new(Decompressor::new());
    static DEFLATE: RefCell<Compressor> = RefCell::new(Compressor::new(CompressionLvl::new(LEVEL).unwrap_or_default()));
}

#[derive(Debug)]
pub enum InflateError {
    /// The content exceeds the size limit.
    TooLarge,
    /// The file is truncated, damaged or in another format.
    Damaged(io::Error),
}

#[derive(Debug, Clone, Copy, Default)]
pub struct InflateOptions {
    /// Number of zero bytes before the content, which the caller overwrites. They do not count towards the limit.
    pub prefix_len: usize,
    /// The result has spare capacity of 1 / `spare_share` of its size, for a caller that appends to it. 0: none.
    pub spare_share: usize,
    /// Whether other bytes may follow a file with one member.
    pub allows_trailing_bytes: bool,
}

/// Returns whether the bytes start like a gzip file.
pub fn is_gzip(bytes: &[u8]) -> bool {
    bytes.starts_with(&MEMBER_START[..2])
}

/// Returns the inflated size of the last member from its trailer, limited by [`MAX_RATIO`]. It may be wrong.
pub fn declared_bytes(file: &[u8]) -> Option<usize> {
    let declared = u32::from_le_bytes(*file.last_chunk()?) as usize;
    Some(declared.min(file.len().saturating_mul(MAX_RATIO)))
}

/// Returns whether the file may have a second member. One in a thousand files of 16 KB gives a false positive, which
/// only costs time.
pub fn may_have_more_members(file: &[u8]) -> bool {
    memchr::memmem::find(file.get(MIN_MEMBER_BYTES..).unwrap_or_default(), &MEMBER_START).is_some()
}

/// Inflates a file with any number of members to at most `cap` bytes.
pub fn inflate(file: &[u8], cap: usize, options: InflateOptions) -> Result<Vec<u8>, InflateError> {
    // libdeflate inflates only one member and does not report where it ends.
    if !may_have_more_members(file) {
        if let Some(bytes) = inflate_declared(file, cap, options) {
            return Ok(bytes);
        }
        if options.allows_trailing_bytes {
            return read_bounded(GzDecoder::new(file), file.len(), options.prefix_len, cap);
        }
    }
    read_bounded(MultiGzDecoder::new(file), file.len(), options.prefix_len, cap)
}

/// The fast path for one member. Returns `None` unless the content has the declared size and is within the limit.
fn inflate_declared(file: &[u8], cap: usize, options: InflateOptions) -> Option<Vec<u8>> {
    let size = declared_bytes(file).filter(|size| *size <= cap)?;
    let len = options.prefix_len + size;
    let mut bytes = vec![0; len + size.checked_div(options.spare_share).unwrap_or(0)];
    bytes.truncate(len);
    let content = bytes.get_mut(options.prefix_len..)?;
    let inflated = INFLATE.with_borrow_mut(|inflate| inflate.gzip_decompress(file, content)).ok()?;
    (inflated == size).then_some(bytes)
}

/// Returns `prefix_len` zero bytes and at most `cap` bytes from a decoder of any format, whose input has
/// `packed_bytes`.
pub fn read_bounded(
    decoder: impl Read,
    packed_bytes: usize,
    prefix_len: usize,
    cap: usize,
) -> Result<Vec<u8>, InflateError> {
    let mut bytes = Vec::with_capacity(prefix_len + packed_bytes.saturating_mul(4).min(cap));
    bytes.resize(prefix_len, 0);
    let read = decoder.take((cap as u64).saturating_add(1)).read_to_end(&mut bytes).map_err(InflateError::Damaged)?;
    if read > cap { Err(InflateError::TooLarge) } else { Ok(bytes) }
}

/// Compresses at the fastest level.
pub fn deflate(bytes: &[u8]) -> Vec<u8> {
    DEFLATE.with_borrow_mut(|deflate| {
        let mut file = vec![0; deflate.gzip_compress_bound(bytes.len())];
        // The buffer has the maximum compressed size, so compression cannot fail.
        let size = deflate.gzip_compress(bytes, &mut file).unwrap_or(0);
        file.truncate(size);
        file
    })
}
