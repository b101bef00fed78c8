//! Reads the frame format of LZ4. The library reads only one frame, and takes a cut one for complete.

use std::io::{self, BufRead, Read};

use lz4::Decoder;

pub(crate) fn is_lz4(bytes: &[u8]) -> bool {
    bytes.starts_with(b"\x04\x22\x4d\x18")
}

/// The content of consecutive frames.
pub(super) struct Lz4Frames<R> {
    /// The rest of the file, between two frames.
    file: Option<R>,
    frame: Option<Decoder<R>>,
}

impl<R: BufRead> Lz4Frames<R> {
    pub(super) fn new(file: R) -> Self {
        Lz4Frames { file: Some(file), frame: None }
    }
}

impl<R: BufRead> Read for Lz4Frames<R> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        loop {
            if let Some(mut file) = self.file.take()
                && !file.fill_buf()?.is_empty()
            {
                self.frame = Some(Decoder::new(file)?);
            }
            let Some(mut frame) = self.frame.take() else { return Ok(0) };
            let read = frame.read(buffer)?;
            if read > 0 || buffer.is_empty() {
                self.frame = Some(frame);
                return Ok(read);
            }
            let (file, end) = frame.finish();
            end.map_err(|_| io::Error::new(io::ErrorKind::UnexpectedEof, "the LZ4 frame is cut short"))?;
            self.file = Some(file);
        }
    }
}
