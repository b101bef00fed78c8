//! Groups blocks whose results are cached together. A group has all blocks of a past time window that the query covers
//! completely.
//!
//! Windows are aligned to a fixed grid, so that queries with other ranges, and later queries, use the same groups.

use std::ops::Range;

use flamestore_model::TimeRange;
use flamestore_model::time::HOUR_NANOS;

/// Window lengths from 64 days to 6 hours. Each is four times the next.
const WINDOWS: [i64; 5] = [1536 * HOUR_NANOS, 384 * HOUR_NANOS, 96 * HOUR_NANOS, 24 * HOUR_NANOS, 6 * HOUR_NANOS];
/// Time after the end of a window in which its blocks may still change, because of late profiles and compaction.
const SETTLE_NANOS: i64 = 2 * HOUR_NANOS;

/// Consecutive blocks whose results are cached together, as a range of indexes into a list.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct BlockGroup {
    pub(crate) blocks: Range<usize>,
    /// The subgroups. Empty for a single block.
    pub(crate) parts: Vec<BlockGroup>,
}

/// Splits a list of blocks, given by their time ranges and sorted by start, into groups. The list must include blocks
/// outside of the range of the query: a window with such a block is not covered completely.
pub(crate) fn groups(blocks: &[TimeRange], range: TimeRange, now_nanos: i64) -> Vec<BlockGroup> {
    split(blocks, 0, &WINDOWS, range, now_nanos.saturating_sub(SETTLE_NANOS))
}

/// Puts each block into its own group.
pub(crate) fn singles(blocks: Range<usize>) -> Vec<BlockGroup> {
    blocks.map(|i| BlockGroup { blocks: i..i + 1, parts: Vec::new() }).collect()
}

fn split(blocks: &[TimeRange], first: usize, windows: &[i64], range: TimeRange, settled: i64) -> Vec<BlockGroup> {
    let Some((length, shorter)) = windows.split_first().filter(|_| blocks.len() > 1) else {
        return singles(first..first + blocks.len());
    };
    let window = |block: &TimeRange| block.from_nanos.div_euclid(*length);
    let mut out = Vec::new();
    let mut first = first;
    for members in blocks.chunk_by(|a, b| window(a) == window(b)) {
        let parts = split(members, first, shorter, range, settled);
        let end = members.first().map_or(i64::MAX, |block| (window(block) + 1).saturating_mul(*length));
        // A window with a single subgroup needs no separate group.
        if parts.len() > 1 && end <= settled && members.iter().all(|block| range.covers(*block)) {
            out.push(BlockGroup { blocks: first..first + members.len(), parts });
        } else {
            out.extend(parts);
        }
        first += members.len();
    }
    out
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    fn hours(from: i64, to: i64) -> TimeRange {
        TimeRange { from_nanos: from * HOUR_NANOS, to_nanos: to * HOUR_NANOS - 1 }
    }

    fn days(from: i64, to: i64) -> TimeRange {
        hours(24 * from, 24 * to)
    }

    fn ranges(found: &[BlockGroup]) -> Vec<(usize, usize)> {
        found.iter().map(|group| (group.blocks.start, group.blocks.end)).collect()
    }

    #[test]
    fn a_month_is_a_few_large_groups_and_single_days_at_its_ends() {
        let blocks: Vec<TimeRange> = (0..64).map(|day| days(day, day + 1)).collect();
        let found = |from, to| {
            let mut found = groups(&blocks, days(from, to), 100 * 24 * HOUR_NANOS);
            found.retain(|group| blocks[group.blocks.start].overlaps(days(from, to)));
            ranges(&found)
        };
        assert_eq!(found(0, 64), [(0, 64)]);
        assert_eq!(found(2, 32), [(2, 3), (3, 4), (4, 8), (8, 12), (12, 16), (16, 32)]);
        let parts = &groups(&blocks, days(0, 64), 100 * 24 * HOUR_NANOS)[0].parts;
        assert_eq!(ranges(parts), [(0, 16), (16, 32), (32, 48), (48, 64)]);
    }

    #[test]
    fn windows_that_are_recent_or_partly_covered_are_not_grouped() {
        let blocks: Vec<TimeRange> = (0..12).map(|hour| hours(hour, hour + 1)).collect();
        let found = |range, now: i64| ranges(&groups(&blocks, range, now * HOUR_NANOS)).len();
        assert_eq!(found(hours(0, 12), 26), 1);
        assert_eq!(found(hours(0, 12), 25), 2);
        assert_eq!(found(hours(0, 12), 13), 7);
        assert_eq!(found(hours(0, 12), 7), 12);
        let cut = TimeRange { from_nanos: 1, ..hours(0, 12) };
        assert_eq!(found(cut, 100), 7);
    }

    proptest! {
        #[test]
        fn every_block_is_in_one_group_and_subgroups_cover_their_group(
            starts in prop::collection::vec((0i64..4000, 1i64..40), 0..80),
            (from, to, now) in (0i64..4000, 0i64..4000, 0i64..6000),
        ) {
            let mut blocks: Vec<TimeRange> = starts.iter().map(|(at, long)| hours(*at, at + long)).collect();
            blocks.sort_unstable_by_key(|block| block.from_nanos);
            let range = hours(from, to.max(from + 1));
            let found = groups(&blocks, range, now * HOUR_NANOS);
            let all = BlockGroup { blocks: 0..blocks.len(), parts: found };
            check(&all, &blocks, range)?;
        }
    }

    fn check(group: &BlockGroup, blocks: &[TimeRange], range: TimeRange) -> Result<(), TestCaseError> {
        let mut next = group.blocks.start;
        for part in &group.parts {
            prop_assert_eq!(part.blocks.start, next);
            next = part.blocks.end;
            prop_assert!(part.parts.is_empty() == (part.blocks.len() == 1));
            if !part.parts.is_empty() {
                prop_assert!(blocks[part.blocks.clone()].iter().all(|block| range.covers(*block)));
                check(part, blocks, range)?;
            }
        }
        prop_assert_eq!(next, group.blocks.end);
        Ok(())
    }
}
