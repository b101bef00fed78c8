//! The index of a table: the segments of the program, and the addresses of each chunk.

use std::ops::Range;

use flamestore_codec::wire::put_varint;
use flamestore_model::{CodeAddress, Fault};

use super::part::{self, INDEX, Input};
use crate::elf::MAX_SEGMENTS;
use crate::elf::layout::{self, Mapping};

/// Enough for 4 GiB of code with lines.
pub(super) const MAX_CHUNKS: usize = 1 << 17;

#[derive(Debug)]
pub struct TableIndex {
    pub(super) mappings: Vec<Mapping>,
    pub(super) chunks: Vec<Entry>,
}

#[derive(Debug)]
pub(super) struct Entry {
    pub(super) addresses: Range<u64>,
    /// A chunk starts at the end of the one before it.
    pub(super) end_offset: u64,
}

impl TableIndex {
    /// Decodes the bytes of a table that `Converted::index` names.
    pub fn decode(bytes: &[u8]) -> Result<Self, Fault> {
        INDEX.open(bytes, Self::parse)
    }

    fn parse(input: &mut Input<'_>) -> Option<Self> {
        let mappings = input.list(MAX_SEGMENTS.into(), |input, _| {
            Some(Mapping { offset: input.number()?, size: input.number()?, address: input.number()? })
        })?;
        let chunks = input.list(MAX_CHUNKS, |input, before: &[Entry]| {
            let (address, offset) = before.last().map_or((0, 0), |last| (last.addresses.end, last.end_offset));
            let start = address.checked_add(input.number()?)?;
            let addresses = start..start.checked_add(input.number()?)?;
            let bytes = input.number().filter(|&bytes: &usize| bytes <= part::MAX_BYTES)?;
            Some(Entry { addresses, end_offset: offset + bytes as u64 })
        })?;
        Some(TableIndex { mappings, chunks })
    }

    pub(super) fn encode(&self) -> Result<Vec<u8>, Fault> {
        let mut out = Vec::new();
        put_varint(&mut out, self.mappings.len() as u64);
        for number in self.mappings.iter().flat_map(|mapping| [mapping.offset, mapping.size, mapping.address]) {
            put_varint(&mut out, number);
        }
        put_varint(&mut out, self.chunks.len() as u64);
        let (mut address, mut offset) = (0, 0);
        for Entry { addresses, end_offset } in &self.chunks {
            for number in [addresses.start - address, addresses.end - addresses.start, end_offset - offset] {
                put_varint(&mut out, number);
            }
            (address, offset) = (addresses.end, *end_offset);
        }
        INDEX.seal(&out)
    }

    /// The memory of the index.
    pub fn bytes(&self) -> usize {
        size_of::<Self>() + size_of_val(&self.mappings[..]) + size_of_val(&self.chunks[..])
    }

    /// Returns the virtual address, or `None` for an offset outside the code.
    pub fn address(&self, address: CodeAddress) -> Option<u64> {
        match address {
            CodeAddress::Virtual(address) => Some(address),
            CodeAddress::Kernel(start, distance) => {
                let symbol = self.mappings.iter().find(|m| **m == Mapping::of_kernel(start, m.address))?;
                symbol.address.checked_add(distance)
            }
            CodeAddress::Offset(offset, mapped) => {
                let named = self.chunks.first()?.addresses.start..self.chunks.last()?.addresses.end;
                let mapped = offset.checked_sub(mapped.before.into())?..offset.checked_add(mapped.after.into())?;
                layout::address(&self.mappings, offset, mapped, named)
            }
        }
    }

    /// Returns the bytes of the table that have the chunk for a virtual address.
    pub fn chunk_of(&self, address: u64) -> Option<Range<u64>> {
        let at = self.chunks.partition_point(|chunk| chunk.addresses.end <= address);
        let chunk = self.chunks.get(at).filter(|chunk| chunk.addresses.contains(&address))?;
        Some(self.chunks[..at].last().map_or(0, |before| before.end_offset)..chunk.end_offset)
    }
}
