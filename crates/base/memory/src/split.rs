//! Divides the memory of a process among its components.

/// The memory of each component in bytes: the configured limits before [`MemorySplit::within`], and the effective ones
/// after it.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct MemorySplit {
    /// Request bodies, including those in the queue of the write-ahead log.
    pub bodies: usize,
    /// Inflating and decoding uploads.
    pub decoding: usize,
    /// Heads, also while they are written as blocks, and the buffers for writing.
    pub heads: usize,
    /// Data that queries read, and their results.
    pub queries: usize,
    /// Footers and symbols of blocks. Caches use only memory that the other components leave free.
    pub block_cache: usize,
    /// Partial query results.
    pub result_cache: usize,
    pub compaction: usize,
}

/// Memory for the program itself, threads, connections, and pages that the allocator has not returned.
const UNMANAGED_BYTES: usize = 44 << 20;
/// In addition, the limit divided by this number is not managed.
const UNMANAGED_SHARE: usize = 4;

/// The kinds of work among which the managed memory is divided.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum MemoryUse {
    Requests,
    Heads,
    Queries,
    Compaction,
}

impl MemoryUse {
    pub const ALL: [MemoryUse; 4] = [Self::Requests, Self::Heads, Self::Queries, Self::Compaction];

    const fn weight(self) -> usize {
        match self {
            Self::Requests | Self::Queries => 4,
            Self::Heads => 6,
            Self::Compaction => 2,
        }
    }

    /// Returns the memory for this work in a process that does the work in `used`. Other work is rare, and is limited as
    /// in a process with all roles.
    pub fn share(self, limit_bytes: usize, used: &[MemoryUse]) -> usize {
        let sharing = Self::ALL.into_iter().filter(|other| used.contains(other) || !used.contains(&self));
        managed_bytes(limit_bytes) / sharing.map(Self::weight).sum::<usize>() * self.weight()
    }
}

impl MemorySplit {
    /// Lowers the configured limits so that the work in `used` fits into the managed memory. Heads also get what
    /// requests and queries cannot use. Caches only use memory that is free.
    #[must_use]
    pub fn within(self, limit_bytes: usize, used: &[MemoryUse]) -> Self {
        let [requests, heads, queries, compaction] = MemoryUse::ALL.map(|work| work.share(limit_bytes, used));
        let mut split = MemorySplit {
            bodies: self.bodies.min(requests / 4),
            decoding: self.decoding.min(requests / 4 * 3),
            heads,
            queries: self.queries.min(queries),
            block_cache: self.block_cache.min(queries / 2),
            result_cache: self.result_cache.min(queries / 2),
            compaction: self.compaction.min(compaction),
        };
        let spare = [
            (MemoryUse::Requests, requests - split.bodies - split.decoding),
            (MemoryUse::Queries, queries - split.queries),
        ];
        let spare = spare.into_iter().filter(|(work, _)| used.contains(work)).map(|(_, bytes)| bytes);
        split.heads = self.heads.min(spare.fold(heads, usize::saturating_add));
        split
    }

    /// Returns each component's name and memory.
    pub fn parts(&self) -> [(&'static str, usize); 7] {
        let MemorySplit { bodies, decoding, heads, queries, block_cache, result_cache, compaction } = *self;
        [
            ("bodies", bodies),
            ("decoding", decoding),
            ("heads", heads),
            ("queries", queries),
            ("block_cache", block_cache),
            ("result_cache", result_cache),
            ("compaction", compaction),
        ]
    }
}

/// Returns the memory that the components may use together. The rest of the limit is for memory that is not counted.
pub fn managed_bytes(limit_bytes: usize) -> usize {
    limit_bytes.saturating_sub(UNMANAGED_BYTES).saturating_sub(limit_bytes / UNMANAGED_SHARE)
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;

    const CONFIGURED: MemorySplit = MemorySplit {
        bodies: 64 << 20,
        decoding: 256 << 20,
        heads: 192 << 20,
        queries: 1 << 30,
        block_cache: 32 << 20,
        result_cache: 32 << 20,
        compaction: 512 << 20,
    };

    #[test]
    fn a_large_machine_gives_what_is_configured() {
        assert_eq!(CONFIGURED.within(64 << 30, &MemoryUse::ALL), CONFIGURED);
    }

    #[test]
    fn a_role_that_runs_alone_gets_all_managed_memory() {
        assert_eq!(MemoryUse::Compaction.share(1 << 30, &MemoryUse::ALL) >> 20, 90);
        assert_eq!(MemoryUse::Compaction.share(1 << 30, &[MemoryUse::Compaction]) >> 20, 1024 - 256 - 44);
    }

    proptest! {
        #[test]
        fn all_parts_fit_and_none_is_larger_than_configured(limit in 0usize..4 << 30) {
            let split = CONFIGURED.within(limit, &MemoryUse::ALL);
            let all = split.parts().into_iter().map(|(_, bytes)| bytes).sum::<usize>();
            let fixed = all - split.block_cache - split.result_cache;
            prop_assert!(fixed <= managed_bytes(limit));
            prop_assert!(limit < 64 << 20 || fixed < limit - limit / 8);
            prop_assert!(split.heads <= CONFIGURED.heads && split.queries <= CONFIGURED.queries);
        }
    }
}
