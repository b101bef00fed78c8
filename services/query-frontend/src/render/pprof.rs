//! Encodes a merged profile as a file, `profile.pb.gz`, in chunks.

use std::io::{self, Write};

use axum::body::Bytes;
use flamestore_flamegraph::{PprofChunks, ProfileMerge};
use flate2::Compression;
use flate2::write::GzEncoder;

use super::stacks::CHUNK_BYTES;

/// Besides the merged profile, only one or two chunks are in memory.
pub(super) struct File {
    chunks: PprofChunks<ProfileMerge>,
    /// `None` after the last chunk.
    gzip: Option<GzEncoder<Vec<u8>>>,
}

impl File {
    pub(super) fn new(chunks: PprofChunks<ProfileMerge>) -> Self {
        // Higher levels hardly reduce the size, because most of the content is repeated names.
        File { chunks, gzip: Some(GzEncoder::new(Vec::new(), Compression::fast())) }
    }

    pub(super) fn next_chunk(&mut self) -> io::Result<Option<Bytes>> {
        let Some(gzip) = &mut self.gzip else { return Ok(None) };
        while gzip.get_ref().len() < CHUNK_BYTES {
            match self.chunks.next() {
                Some(chunk) => gzip.write_all(&chunk)?,
                None => {
                    let last = self.gzip.take().map(GzEncoder::finish).transpose()?;
                    return Ok(last.map(Bytes::from));
                }
            }
        }
        Ok(Some(std::mem::take(gzip.get_mut()).into()))
    }
}

#[cfg(test)]
mod tests {
    use flamestore_flamegraph::PprofMeta;
    use flamestore_model::StackFilter;
    use flamestore_stacks::{Function, Line, Location, Symbols};

    use super::*;

    /// Creates `n` stacks of one function each. Their names compress badly.
    fn merged(n: u32) -> ProfileMerge {
        let mut symbols = Symbols::default();
        let mut values = vec![0];
        for i in 0..n {
            let name =
                symbols.strings.push(&format!("{:016x}", (u64::from(i) + 1).wrapping_mul(0x9e37_79b9_7f4a_7c15)));
            symbols.functions.push(Function { name, system_name: name, filename: 0, start_line: 0 });
            symbols.lines.push(Line { function: i, line: 0 });
            symbols.locations.push(Location {
                mapping: flamestore_stacks::tables::NO_MAPPING,
                address: 0,
                is_folded: false,
                first_line: i,
                end_line: i + 1,
            });
            symbols.stacks.parent.push(0);
            symbols.stacks.location.push(i);
            values.push(1);
        }
        let mut merge = ProfileMerge::default();
        merge.add(&symbols, values, &StackFilter::default());
        merge
    }

    #[test]
    fn the_size_of_chunks_is_limited() {
        let mut file = File::new(merged(200_000).into_chunks(PprofMeta::default()));
        let (mut largest, mut sum) = (0, 0);
        while let Some(chunk) = file.next_chunk().unwrap() {
            (largest, sum) = (largest.max(chunk.len()), sum + chunk.len());
            let held = file.gzip.as_ref().map_or(0, |gzip| gzip.get_ref().capacity());
            assert!(held <= 4 * CHUNK_BYTES, "{held} buffered bytes");
        }
        assert!(sum > 20 * largest, "{sum} bytes in total, {largest} in the largest chunk");
        assert!(largest <= 3 * CHUNK_BYTES, "{largest}");
    }
}
