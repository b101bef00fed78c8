//! Inflates compressed sections into a scratch file.

use std::io::{self, BufReader, Read};
use std::ops::Range;

use flamestore_model::Fault;
use object::read::elf::CompressionHeader;
use object::{Endianness, elf};

use super::{Elf, Section, damaged, read_pod};
use crate::pages::Data;
use crate::scratch::Scratch;

/// Limits the window of zstd to 8 MiB, which is enough up to level 19.
const MAX_WINDOW_LOG: u32 = 23;
/// Enough for the dictionary of xz's default level.
const MAX_XZ_KIB: u32 = 9 << 10;
/// An ELF file with the symbols that are not exported, compressed with xz.
pub(crate) const MINI_DEBUG_INFO: &str = ".gnu_debugdata";
const BUFFER_BYTES: usize = 64 << 10;

pub(crate) fn is_compressed(section: &Section) -> bool {
    section.flags.contains(elf::SHF_COMPRESSED) || section.name.starts_with(".zdebug_")
}

/// Appends the content of a compressed section to `scratch`, and returns its position there.
pub(crate) fn inflate(elf: &Elf<'_>, section: &Section, scratch: &mut Scratch<'_>) -> Result<Range<u64>, Fault> {
    let declared = is_compressed(section).then(|| header(elf, section)).transpose()?.map(|(_, size, _)| size);
    let (mut content, start, mut buffer) = (content(elf, section)?, scratch.size(), vec![0; BUFFER_BYTES]);
    while declared.is_none_or(|size| scratch.size() - start <= size) {
        match content.read(&mut buffer).map_err(|error| failed(elf, section, &error))? {
            0 => break,
            length => scratch.append(&buffer[..length])?,
        }
    }
    if let Some(size) = declared.filter(|size| scratch.size() - start != *size) {
        return Err(failed(elf, section, &format_args!("it does not have the declared {size} bytes")));
    }
    elf.budget().add_input(scratch.size() - start);
    Ok(start..scratch.size())
}

/// Reads any section as a stream of its inflated bytes.
pub(crate) fn content<'a>(elf: &'a Elf<'_>, section: &Section) -> Result<Box<dyn Read + 'a>, Fault> {
    if section.name == MINI_DEBUG_INFO {
        let stored = BufReader::new(Stream(elf.data(section)));
        return Ok(Box::new(lzma_rust2::XzReader::new_mem_limit(stored, false, MAX_XZ_KIB)));
    }
    if !is_compressed(section) {
        return Ok(Box::new(Stream(elf.data(section))));
    }
    let (method, _, compressed) = header(elf, section)?;
    match method {
        elf::ELFCOMPRESS_ZLIB => Ok(Box::new(flate2::read::ZlibDecoder::new(Stream(compressed)))),
        elf::ELFCOMPRESS_ZSTD => {
            let mut decoder = zstd::Decoder::new(Stream(compressed)).map_err(|error| failed(elf, section, &error))?;
            decoder.window_log_max(MAX_WINDOW_LOG).map_err(|error| failed(elf, section, &error))?;
            Ok(Box::new(decoder))
        }
        other => Err(failed(elf, section, &format_args!("compression method {} is unknown", other.0))),
    }
}

fn failed(elf: &Elf<'_>, section: &Section, cause: &dyn std::fmt::Display) -> Fault {
    let damaged = || damaged(&format!("its section {:?} cannot be inflated: {cause}", section.name));
    elf.budget().check().err().unwrap_or_else(damaged)
}

/// Returns the method, the inflated size and the compressed bytes.
fn header<'a>(elf: &'a Elf<'_>, section: &Section) -> Result<(elf::CompressionType, u64, Data<'a>), Fault> {
    fn standard<H: CompressionHeader<Endian = Endianness>>(
        data: Data<'_>,
        endian: Endianness,
    ) -> Result<(elf::CompressionType, u64, Data<'_>), Fault> {
        let header: H = read_pod(data, 0)?;
        Ok((header.ch_type(endian), header.ch_size(endian).into(), data.tail(size_of::<H>() as u64)?))
    }

    let data = elf.data(section);
    if !section.flags.contains(elf::SHF_COMPRESSED) {
        // The old GNU form: "ZLIB", then the size in big-endian order.
        let mut size = [0; 8];
        data.read_at(4, &mut size)?;
        Ok((elf::ELFCOMPRESS_ZLIB, u64::from_be_bytes(size), data.tail(12)?))
    } else if elf.is_64 {
        standard::<elf::CompressionHeader64<Endianness>>(data, elf.endian())
    } else {
        standard::<elf::CompressionHeader32<Endianness>>(data, elf.endian())
    }
}

struct Stream<'a>(Data<'a>);

impl Read for Stream<'_> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        let length = self.0.size().min(buffer.len() as u64) as usize;
        gimli::Reader::read_slice(&mut self.0, &mut buffer[..length]).map_err(io::Error::other)?;
        Ok(length)
    }
}
