//! The envelope of a chunk or an index: a header, compressed varints, and a checksum.

use flamestore_codec::wire::read_varint;
use flamestore_model::Fault;

const VERSION: u8 = 1;
const HEADER_BYTES: usize = 9;
const ZSTD_LEVEL: i32 = 3;
/// The most bytes of a part, before and after compression.
pub(super) const MAX_BYTES: usize = 4 << 20;

#[derive(Clone, Copy)]
pub(super) struct Part {
    magic: [u8; 4],
    name: &'static str,
}

pub(super) const CHUNK: Part = Part { magic: *b"FSYC", name: "a chunk" };
pub(super) const INDEX: Part = Part { magic: *b"FSYI", name: "the index" };

impl Part {
    pub(super) fn seal(self, content: &[u8]) -> Result<Vec<u8>, Fault> {
        let compressed = zstd::bulk::compress(content, ZSTD_LEVEL)
            .map_err(|error| Fault::internal("cannot compress a symbol table").caused_by(error))?;
        let mut bytes = [&self.magic[..], &[VERSION], &(content.len() as u32).to_le_bytes(), &compressed].concat();
        bytes.extend(crc32c::crc32c(&bytes).to_le_bytes());
        Ok(bytes)
    }

    /// Checks and inflates a part. `parse` must take all of its content.
    pub(super) fn open<T>(self, bytes: &[u8], parse: impl FnOnce(&mut Input<'_>) -> Option<T>) -> Result<T, Fault> {
        let damaged = |cause: &str| Fault::corrupt(format!("{} of a symbol table {cause}", self.name));
        let (checked, checksum) = bytes.split_last_chunk().ok_or_else(|| damaged("is truncated"))?;
        let (header, compressed) =
            checked.split_first_chunk::<HEADER_BYTES>().ok_or_else(|| damaged("is truncated"))?;
        if crc32c::crc32c(checked) != u32::from_le_bytes(*checksum) {
            return Err(damaged("has a wrong checksum"));
        }
        let [a, b, c, d, version, size @ ..] = *header;
        if [a, b, c, d] != self.magic {
            return Err(damaged("has a wrong signature"));
        }
        if version != VERSION {
            return Err(damaged(&format!("has the unknown version {version}")));
        }
        let size = u32::from_le_bytes(size) as usize;
        let content = (size <= MAX_BYTES).then(|| zstd::bulk::decompress(compressed, size).ok()).flatten();
        let content = content.filter(|content| content.len() == size).ok_or_else(|| damaged("cannot be inflated"))?;
        let mut input = Input(&content);
        parse(&mut input).filter(|_| input.0.is_empty()).ok_or_else(|| damaged("is malformed"))
    }
}

pub(super) struct Input<'a>(&'a [u8]);

impl<'a> Input<'a> {
    pub(super) fn number<T: TryFrom<u64>>(&mut self) -> Option<T> {
        T::try_from(read_varint(&mut self.0)?).ok()
    }

    pub(super) fn text(&mut self) -> Option<&'a str> {
        let length: usize = self.number()?;
        str::from_utf8(self.0.split_off(..length)?).ok()
    }

    /// Reads a count, then as many items. `item` gets those before it.
    pub(super) fn list<T>(&mut self, max: usize, mut item: impl FnMut(&mut Self, &[T]) -> Option<T>) -> Option<Vec<T>> {
        let count = self.number().filter(|&count: &usize| count <= max.min(self.0.len()))?;
        let mut items = Vec::with_capacity(count);
        for _ in 0..count {
            items.push(item(self, &items)?);
        }
        Some(items)
    }
}
