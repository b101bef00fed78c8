//! Compresses and inflates whole bodies with zstd, with limits on the inflated size and on the window size.

use std::cell::RefCell;

use flamestore_codec::gzip::read_bounded;
use flamestore_model::Fault;
use zstd::bulk::Compressor;

use crate::gzip::fault;

/// Maximum window size, as a power of two. It is the window size of level 19.
const MAX_WINDOW_LOG: u32 = 23;

/// Compression level of responses.
const LEVEL: i32 = 1;

thread_local! {
    static DEFLATE: RefCell<Option<Compressor<'static>>> = RefCell::new(Compressor::new(LEVEL).ok());
}

/// Returns the inflated size from the header of the first frame.
pub(crate) fn declared_bytes(file: &[u8]) -> Option<usize> {
    zstd::zstd_safe::get_frame_content_size(file).ok().flatten().and_then(|size| usize::try_from(size).ok())
}

/// Inflates all frames after `prefix_len` zero bytes.
///
/// # Errors
/// `Invalid` if it is not zstd, `TooLarge` if it inflates to more than `cap` bytes.
pub(crate) fn inflate(file: &[u8], prefix_len: usize, cap: usize) -> Result<Vec<u8>, Fault> {
    let reader = zstd::stream::read::Decoder::with_buffer(file)
        .and_then(|mut reader| reader.window_log_max(MAX_WINDOW_LOG).map(|()| reader))
        .map_err(|e| Fault::internal("cannot create a zstd decoder").caused_by(e))?;
    read_bounded(reader, file.len(), prefix_len, cap).map_err(|e| fault(e, "zstd", cap))
}

/// Compresses a body at the fastest level. Returns `None` if the compressor cannot be created.
pub(crate) fn deflate(bytes: &[u8]) -> Option<Vec<u8>> {
    DEFLATE.with_borrow_mut(|deflate| deflate.as_mut()?.compress(bytes).ok())
}

#[cfg(test)]
mod tests {
    use super::*;
    use flamestore_model::Kind;

    #[test]
    fn bodies_are_inflated_after_the_reserved_bytes() {
        let text = b"flame ".repeat(1000);
        let file = deflate(&text).unwrap();
        let out = inflate(&file, 5, text.len()).unwrap();
        assert_eq!((&out[..5], &out[5..]), (&[0; 5][..], &text[..]));
        assert_eq!(inflate(&file, 5, text.len() - 1).unwrap_err().kind, Kind::TooLarge);
        let two = [file.clone(), file.clone()].concat();
        assert_eq!(inflate(&two, 0, 1 << 20).unwrap().len(), 2 * text.len());
        for broken in [&file[..file.len() - 2], b"{}", &file[1..]] {
            assert_eq!(inflate(broken, 0, 1 << 20).unwrap_err().kind, Kind::Invalid);
        }
    }

    #[test]
    fn frames_with_a_large_window_are_rejected() {
        let mut encoder = zstd::stream::Encoder::new(Vec::new(), 1).unwrap();
        encoder.window_log(27).unwrap();
        std::io::Write::write_all(&mut encoder, &vec![0; 200 << 20]).unwrap();
        assert_eq!(inflate(&encoder.finish().unwrap(), 0, 1 << 30).unwrap_err().kind, Kind::Invalid);
    }
}
