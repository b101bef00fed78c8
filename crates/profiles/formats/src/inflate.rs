//! Inflates gzip, zstd and LZ4 up to a size limit.

mod lz4_frames;

use std::io::{self, BufRead, Read};

use bytes::Bytes;
pub(crate) use flamestore_codec::gzip::is_gzip;
use flamestore_codec::gzip::{self, InflateError, InflateOptions, read_bounded};
use flamestore_model::{Fault, FaultId};

use lz4_frames::Lz4Frames;
pub(crate) use lz4_frames::is_lz4;

/// Returns the bytes, inflated if they are gzip, zstd or LZ4. Error messages contain `what`.
///
/// Errors: `Unprocessable` if the file is damaged or truncated, `TooLarge` if the result exceeds `cap` bytes.
pub(crate) fn inflated(bytes: &Bytes, cap: usize, what: &str) -> Result<Bytes, Fault> {
    if is_zstd(bytes) {
        return unzstd(bytes, cap, what);
    }
    if is_lz4(bytes) {
        let content = read_bounded(Lz4Frames::new(&bytes[..]), bytes.len(), 0, cap);
        return content.map(Bytes::from).map_err(|e| fault(e, cap, what, "LZ4"));
    }
    if !is_gzip(bytes) {
        return Ok(bytes.clone());
    }
    gzip::inflate(bytes, cap, InflateOptions::default()).map(Bytes::from).map_err(|e| fault(e, cap, what, "gzip"))
}

pub(crate) fn is_zstd(bytes: &[u8]) -> bool {
    bytes.starts_with(b"\x28\xb5\x2f\xfd")
}

/// Maximum window size of a zstd frame as a power of two. Level 19 uses this size.
const MAX_ZSTD_WINDOW_LOG: u32 = 23;

/// Returns the declared size of the first zstd frame. If it has none, estimates the size with the usual compression
/// ratio.
pub(crate) fn declared_zstd_bytes(bytes: &[u8]) -> usize {
    const USUAL_RATIO: usize = 8;
    let declared = zstd::zstd_safe::get_frame_content_size(bytes).ok().flatten();
    declared.map_or(bytes.len().saturating_mul(USUAL_RATIO), |size| usize::try_from(size).unwrap_or(usize::MAX))
}

/// Returns the content of a file that may be compressed with zstd or LZ4.
pub fn without_zstd_or_lz4<'a>(mut file: impl BufRead + 'a) -> io::Result<Box<dyn Read + 'a>> {
    if is_lz4(file.fill_buf()?) {
        return Ok(Box::new(Lz4Frames::new(file)));
    }
    Ok(if is_zstd(file.fill_buf()?) { Box::new(zstd_reader(file)?) } else { Box::new(file) })
}

fn zstd_reader(file: impl BufRead) -> io::Result<impl Read> {
    let mut reader = zstd::stream::read::Decoder::with_buffer(file)?;
    reader.window_log_max(MAX_ZSTD_WINDOW_LOG)?;
    Ok(reader)
}

/// Inflates zstd frames. The errors are those of [`inflated`].
pub(crate) fn unzstd(bytes: &Bytes, cap: usize, what: &str) -> Result<Bytes, Fault> {
    let reader =
        zstd_reader(&bytes[..]).map_err(|e| Fault::internal("the zstd decoder cannot be made").caused_by(e))?;
    read_bounded(reader, bytes.len(), 0, cap).map(Bytes::from).map_err(|e| fault(e, cap, what, "zstd"))
}

fn fault(error: InflateError, cap: usize, what: &str, format: &str) -> Fault {
    match error {
        InflateError::TooLarge => Fault::over(
            FaultId::UnfoldsTooLarge,
            format_args!("{what} inflates to more than allowed"),
            format_args!("{cap} bytes"),
        ),
        InflateError::Damaged(e) => {
            Fault::unprocessable(format!("{what} is not a whole {format} file: it is cut short or damaged"))
                .caused_by(e)
        }
    }
}

/// Returns whether the bytes are compressed with gzip twice: as a file and for the transfer.
pub(crate) fn is_gzip_twice(bytes: &[u8]) -> bool {
    let mut head = [0; 2];
    is_gzip(bytes) && flate2::bufread::GzDecoder::new(bytes).read_exact(&mut head).is_ok() && is_gzip(&head)
}

#[cfg(test)]
pub(crate) mod tests {
    use std::io::Write;

    use super::*;
    use flamestore_model::Kind;

    pub(crate) fn gzip(bytes: &[u8]) -> Bytes {
        let mut out = flate2::write::GzEncoder::new(Vec::new(), flate2::Compression::new(6));
        out.write_all(bytes).unwrap();
        out.finish().unwrap().into()
    }

    pub(crate) fn lz4_frame(bytes: &[u8]) -> Bytes {
        let mut out = lz4::EncoderBuilder::new().build(Vec::new()).unwrap();
        out.write_all(bytes).unwrap();
        let (frame, result) = out.finish();
        result.unwrap();
        frame.into()
    }

    #[test]
    fn lz4_is_inflated_up_to_the_limit_and_a_cut_frame_is_reported() {
        let packed: Bytes = [lz4_frame(&[7; 100_000]), lz4_frame(b""), lz4_frame(b"end")].concat().into();
        assert_eq!(inflated(&packed, 100_003, "x").unwrap(), [&[7; 100_000][..], b"end"].concat());
        assert_eq!(inflated(&packed, 100_002, "x").unwrap_err().kind, Kind::TooLarge);
        let whole = lz4_frame(b"packed");
        for len in 4..whole.len() {
            assert_eq!(inflated(&whole.slice(..len), 100, "x").unwrap_err().kind, Kind::Unprocessable, "{len}");
        }
    }

    #[test]
    fn zstd_is_inflated_up_to_the_limit_and_damage_is_reported() {
        let packed: Bytes = zstd::encode_all(&[7u8; 100_000][..], 3).unwrap().into();
        assert_eq!(unzstd(&packed, 100_000, "x").unwrap().len(), 100_000);
        assert_eq!(unzstd(&packed, 99_999, "x").unwrap_err().kind, Kind::TooLarge);
        assert_eq!(unzstd(&packed.slice(..packed.len() / 2), 100_000, "x").unwrap_err().kind, Kind::Unprocessable);
        assert_eq!(unzstd(&Bytes::from_static(b"plain"), 9, "x").unwrap_err().kind, Kind::Unprocessable);
    }

    #[test]
    fn gzip_is_inflated_and_other_bytes_are_unchanged() {
        assert_eq!(inflated(&Bytes::from_static(b"plain"), 3, "x").unwrap(), "plain");
        assert_eq!(inflated(&gzip(b"packed"), 6, "x").unwrap(), "packed");
        assert!(!is_gzip_twice(&gzip(b"packed")));
        assert!(is_gzip_twice(&gzip(&gzip(b"packed"))));
    }

    #[test]
    fn a_gzip_bomb_and_a_truncated_file_are_rejected() {
        let bomb = gzip(&vec![0; 50 << 20]);
        assert_eq!(inflated(&bomb, 1 << 20, "the body").unwrap_err().kind, Kind::TooLarge);
        let whole = gzip(b"packed");
        assert_eq!(inflated(&whole.slice(..whole.len() - 3), 100, "x").unwrap_err().kind, Kind::Unprocessable);
    }
}
