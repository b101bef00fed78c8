//! Retention: decides which blocks are deleted, as a pure function of the list of blocks.

use flamestore_block::{Meta, Ulid};
use flamestore_index::Why;

/// The retention limits of a tenant.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct RetentionRules {
    /// Blocks whose profiles are all older than this expire. `None` means no limit.
    pub older_than_nanos: Option<i64>,
    /// If the total size exceeds this, the oldest blocks expire. `None` means no limit.
    pub max_bytes: Option<u64>,
}

/// A block that must be deleted.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct ExpiredBlock {
    pub ulid: Ulid,
    pub why: Why,
    pub bytes: u64,
    /// Time of its last profile.
    pub max_time_nanos: i64,
}

/// Returns the expired blocks, oldest first. The age of a block is that of its last profile, so no profile is deleted
/// too early. Blocks of the same age are sorted by id.
pub fn expired(blocks: &[Meta], rules: &RetentionRules) -> Vec<ExpiredBlock> {
    let mut by_age: Vec<&Meta> = blocks.iter().collect();
    by_age.sort_by_key(|b| (b.max_time_nanos, b.ulid));
    let mut left: u64 = by_age.iter().map(|b| b.stats.bytes).sum();
    let mut out = Vec::new();
    for block in by_age {
        let bytes = block.stats.bytes;
        let why = if rules.older_than_nanos.is_some_and(|oldest| block.max_time_nanos < oldest) {
            Why::Retention
        } else if rules.max_bytes.is_some_and(|max| left > max) {
            Why::Size
        } else {
            break;
        };
        left -= bytes;
        out.push(ExpiredBlock { ulid: block.ulid, why, bytes, max_time_nanos: block.max_time_nanos });
    }
    out
}

/// Returns the blocks that may be deleted if the disk is full, oldest first. The newest blocks with a total size of up
/// to `min_kept` are excluded, and always at least one. `size` returns what a block uses of the scarce resource.
pub fn removable(blocks: &[Meta], min_kept: u64, size: impl Fn(&Meta) -> u64) -> Vec<ExpiredBlock> {
    let mut by_age: Vec<&Meta> = blocks.iter().collect();
    by_age.sort_by_key(|b| (b.max_time_nanos, b.ulid));
    let mut kept = by_age.pop().map_or(0, &size);
    while let Some(newest) = by_age.last() {
        kept = kept.saturating_add(size(newest));
        if kept > min_kept {
            break;
        }
        by_age.pop();
    }
    let expired = |block: &Meta| ExpiredBlock {
        ulid: block.ulid,
        why: Why::Disk,
        bytes: block.stats.bytes,
        max_time_nanos: block.max_time_nanos,
    };
    by_age.into_iter().map(expired).collect()
}

#[cfg(test)]
mod tests {
    use flamestore_block::Origin;
    use flamestore_block::meta::BlockStats;

    use super::*;

    fn block(id: u128, last: i64, bytes: u64) -> Meta {
        Meta {
            version: 1,
            ulid: Ulid(id),
            tenant: "t".into(),
            min_time_nanos: 0,
            max_time_nanos: last,
            level: 0,
            origin: Origin::default(),
            sources: vec![],
            origins: vec![],
            deletions: vec![],
            stats: BlockStats { bytes, ..BlockStats::default() },
            datasets: [].into(),
            shard: Default::default(),
            frame_rules: 0,
            files: vec![],
        }
    }

    fn ids(blocks: &[Meta], rules: RetentionRules) -> Vec<(u128, Why)> {
        expired(blocks, &rules).iter().map(|g| (g.ulid.0, g.why)).collect()
    }

    #[test]
    fn a_block_expires_when_its_last_profile_is_too_old() {
        let blocks = [block(1, 99, 1), block(2, 100, 1), block(3, 500, 1)];
        assert_eq!(ids(&blocks, RetentionRules::default()), []);
        assert_eq!(
            ids(&blocks, RetentionRules { older_than_nanos: Some(100), ..RetentionRules::default() }),
            [(1, Why::Retention)]
        );
    }

    #[test]
    fn the_oldest_blocks_expire_until_the_rest_fits() {
        let blocks = [block(3, 30, 10), block(1, 10, 10), block(2, 20, 10)];
        let max = |n| RetentionRules { max_bytes: Some(n), ..RetentionRules::default() };
        assert_eq!(ids(&blocks, max(30)), []);
        assert_eq!(ids(&blocks, max(29)), [(1, Why::Size)]);
        assert_eq!(ids(&blocks, max(10)), [(1, Why::Size), (2, Why::Size)]);
        assert_eq!(ids(&blocks, max(0)).len(), 3);
    }

    #[test]
    fn the_newest_blocks_are_not_removable() {
        let blocks = [block(3, 30, 10), block(1, 10, 10), block(2, 20, 10)];
        let size = |block: &Meta| block.stats.bytes;
        let removable = |min_kept| removable(&blocks, min_kept, size).iter().map(|g| g.ulid.0).collect::<Vec<_>>();
        assert_eq!(removable(0), [1, 2], "the newest stays, however large");
        assert_eq!(removable(19), [1, 2]);
        assert_eq!(removable(20), [1]);
        assert_eq!(removable(30), [] as [u128; 0]);
        assert_eq!(super::removable(&[], 0, size), []);
    }
}
