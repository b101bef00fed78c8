//! Reads the numbers of Pyroscope's own formats, which are big-endian, and checks their checksums.

use flamestore_codec::wire::read_varint;
use flamestore_model::Fault;

use crate::damaged;

pub(crate) struct Cursor<'a>(pub(crate) &'a [u8]);

impl<'a> Cursor<'a> {
    pub(crate) fn take(&mut self, length: u64) -> Result<&'a [u8], Fault> {
        self.0.split_off(..usize::try_from(length).unwrap_or(usize::MAX)).ok_or_else(cut)
    }

    fn number(&mut self, bytes: u64) -> Result<u64, Fault> {
        Ok(self.take(bytes)?.iter().fold(0, |number, byte| number << 8 | u64::from(*byte)))
    }

    pub(crate) fn u8(&mut self) -> Result<u64, Fault> {
        self.number(1)
    }

    pub(crate) fn u16(&mut self) -> Result<u64, Fault> {
        self.number(2)
    }

    pub(crate) fn u32(&mut self) -> Result<u64, Fault> {
        self.number(4)
    }

    pub(crate) fn u64(&mut self) -> Result<u64, Fault> {
        self.number(8)
    }

    /// Reads a little-endian number of up to 8 bytes.
    pub(crate) fn little(&mut self, bytes: u64) -> Result<u64, Fault> {
        Ok(self.take(bytes)?.iter().rev().fold(0, |number, byte| number << 8 | u64::from(*byte)))
    }

    pub(crate) fn varint(&mut self) -> Result<u64, Fault> {
        read_varint(&mut self.0).ok_or_else(cut)
    }
}

pub(crate) fn zigzag(number: u64) -> i64 {
    (number >> 1) as i64 ^ -((number & 1) as i64)
}

#[allow(unexpected_cfgs, reason = "a fuzzer cannot compute checksums")]
pub(crate) fn check(bytes: &[u8], checksum: u64) -> Result<(), Fault> {
    if cfg!(fuzzing) || u64::from(crc32c::crc32c(bytes)) == checksum {
        Ok(())
    } else {
        Err(damaged("a checksum is wrong"))
    }
}

/// Returns the bytes before the checksum at their end.
pub(crate) fn checked(bytes: &[u8]) -> Result<&[u8], Fault> {
    let (content, checksum) = bytes.split_last_chunk().ok_or_else(cut)?;
    check(content, u32::from_be_bytes(*checksum).into()).map(|()| content)
}

fn cut() -> Fault {
    damaged("a length is wrong")
}
