//! Computes the checksums of the pieces of a file while it is written.

/// The normal size of a piece, and the minimum that a reader must fetch.
pub(crate) const MIN_PIECE_BYTES: u64 = 64 << 10;
/// The size of a piece in large files. It is larger to limit the size of `meta.json`.
pub(crate) const MAX_PIECE_BYTES: u64 = 256 << 10;
/// Files from this size on have larger pieces.
const LARGE_FILE_BYTES: u64 = 64 << 20;

/// The checksums of the bytes written so far. The size of the pieces is known only at the end, and computing a checksum is
/// faster than combining others.
#[derive(Debug, Default)]
pub(crate) struct Pieces {
    size: u64,
    whole: u32,
    /// The last piece of each size may be incomplete.
    small: Vec<u32>,
    large: Vec<u32>,
}

/// The size and the checksums of a file for `meta.json`.
#[derive(Debug)]
pub(crate) struct Checksums {
    pub(crate) size: u64,
    pub(crate) crc32c: u32,
    pub(crate) piece_bytes: u64,
    pub(crate) piece_crc32c: Vec<u32>,
}

impl Pieces {
    pub(crate) fn add(&mut self, mut bytes: &[u8]) {
        while !bytes.is_empty() {
            let now;
            (now, bytes) = bytes.split_at(bytes.len().min((MIN_PIECE_BYTES - self.size % MIN_PIECE_BYTES) as usize));
            self.whole = crc32c::crc32c_append(self.whole, now);
            for (pieces, piece_bytes) in [(&mut self.small, MIN_PIECE_BYTES), (&mut self.large, MAX_PIECE_BYTES)] {
                let open = pieces.pop_if(|_| !self.size.is_multiple_of(piece_bytes));
                pieces.push(crc32c::crc32c_append(open.unwrap_or(0), now));
            }
            self.size += now.len() as u64;
        }
    }

    pub(crate) fn finish(self) -> Checksums {
        let Pieces { size, whole, small, large } = self;
        let (piece_bytes, piece_crc32c) =
            if size < LARGE_FILE_BYTES { (MIN_PIECE_BYTES, small) } else { (MAX_PIECE_BYTES, large) };
        Checksums { size, crc32c: whole, piece_bytes, piece_crc32c }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn checksums_cover_all_pieces_of_a_file() {
        for size in [0, 1, MIN_PIECE_BYTES, 200_000, LARGE_FILE_BYTES - 1, LARGE_FILE_BYTES, LARGE_FILE_BYTES + 70_000]
        {
            let bytes: Vec<u8> = (0..size as u32).map(|i| (i.wrapping_mul(0x9e37_79b9) >> 9) as u8).collect();
            let mut pieces = Pieces::default();
            let mut left = &bytes[..];
            for n in [5, 70_000, 1, 300_000].into_iter().cycle() {
                let (now, rest) = left.split_at(n.min(left.len()));
                pieces.add(now);
                left = rest;
                if left.is_empty() {
                    break;
                }
            }
            let sums = pieces.finish();
            assert_eq!((sums.size, sums.crc32c), (size, crc32c::crc32c(&bytes)));
            let piece = if size < LARGE_FILE_BYTES { MIN_PIECE_BYTES } else { MAX_PIECE_BYTES };
            assert_eq!(sums.piece_bytes, piece);
            let expected: Vec<u32> = bytes.chunks(piece as usize).map(crc32c::crc32c).collect();
            assert_eq!(sums.piece_crc32c, expected, "{size} bytes");
        }
    }
}
