//! Selects the live blocks if there is no index.
//!
//! Every flush is one origin, and each block lists the origins of its profiles. Blocks that share an origin have the
//! same profiles of it, because compaction does not change profiles. So any set of blocks that has every origin once
//! gives the same answers. Taking the largest blocks first gives the fewest blocks.

use std::cmp::Reverse;
use std::collections::HashSet;

use flamestore_block::{Meta, Origin, Ulid};

/// Splits committed blocks into live ones and redundant ones, whose profiles are also in a live block. The result does
/// not depend on the order of `metas`.
pub fn cover(mut metas: Vec<Meta>) -> (Vec<Meta>, Vec<Meta>) {
    // A block that was rewritten without deleted profiles has the same origins as its source, and must be preferred.
    let replaced: HashSet<Ulid> = metas.iter().flat_map(|m| m.sources.iter().copied()).collect();
    // The origins that stand for the other blocks of a split add no profiles.
    let size =
        |m: &Meta| (m.origins().iter().filter(|origin| !origin.flushed_by().is_empty()).count(), m.origins().len());
    metas.sort_by_cached_key(|m| (Reverse(size(m)), replaced.contains(&m.ulid), Reverse(m.ulid)));
    // An abandoned block is not marked as dead, because the next attempt writes it again under the same id. If it has
    // merged other blocks, these are needed again, so the choice is repeated without it.
    loop {
        let (chosen, covered) = choose(&metas);
        let is_left_out = |meta: &Meta| meta.origins().iter().any(|origin| is_abandoned(origin, &covered));
        let abandoned: HashSet<Ulid> = metas
            .iter()
            .filter(|meta| chosen.contains(&meta.ulid) && is_left_out(meta))
            .map(|meta| meta.ulid)
            .collect();
        if abandoned.is_empty() {
            let (mut live, redundant): (Vec<Meta>, _) = metas.into_iter().partition(|meta| chosen.contains(&meta.ulid));
            live.sort_by_key(|m| m.ulid);
            return (live, redundant);
        }
        metas.retain(|meta| !abandoned.contains(&meta.ulid));
    }
}

/// Takes each block that shares no origin with one that was taken before. Returns their ids and origins.
fn choose(metas: &[Meta]) -> (HashSet<Ulid>, HashSet<&Origin>) {
    let mut chosen = HashSet::new();
    let mut covered = HashSet::new();
    for meta in metas {
        if !meta.origins().iter().any(|origin| covered.contains(origin)) {
            covered.extend(meta.origins());
            chosen.insert(meta.ulid);
        }
    }
    (chosen, covered)
}

/// Returns whether an origin comes from a split whose profiles are in other blocks. The split was not completed, has lost
/// against another compaction, or its last block is gone while its sources still exist.
fn is_abandoned(origin: &Origin, covered: &HashSet<&Origin>) -> bool {
    let mut splits = origin.with_ancestors().filter_map(|origin| origin.before_split());
    splits.any(|(before, split)| covered.contains(&before) && !covered.contains(&Origin::of_split(split)))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::view::tests::{compacted, meta};

    fn ids(metas: &[Meta]) -> Vec<u128> {
        metas.iter().map(|m| m.ulid.0).collect()
    }

    #[test]
    fn a_compacted_block_replaces_its_sources_and_only_them() {
        let (a, b, c) = (meta(1, 0), meta(2, 0), meta(3, 0));
        let ab = compacted(10, 1, &[&a, &b]);
        let (live, redundant) = cover(vec![a, ab, c, b]);
        assert_eq!((ids(&live), redundant.len()), (vec![3, 10], 2));
    }

    #[test]
    fn a_rewritten_block_replaces_its_source() {
        let a = meta(5, 0);
        let again = compacted(2, 1, &[&a]);
        assert_eq!(ids(&cover(vec![a.clone(), again.clone()]).0), [2]);
        assert_eq!(ids(&cover(vec![again, a]).0), [2]);
    }

    #[test]
    fn blocks_of_large_services_are_live_only_with_the_rest_of_their_split() {
        let (a, b, c) = (meta(1, 0), meta(2, 0), meta(3, 0));
        let split = Ulid(10);
        let large = |id: u128, of: &Meta| Meta { origins: vec![of.origin.split_by(split)], ..compacted(id, 1, &[of]) };
        let (large_a, large_b) = (large(11, &a), large(12, &b));
        let mut rest = compacted(10, 1, &[&a, &b]);
        rest.origins.insert(0, Origin::of_split(split));
        let live = |metas: &[&Meta]| ids(&cover(metas.iter().copied().cloned().collect()).0);
        assert_eq!(live(&[&a, &b, &large_a, &large_b, &rest]), [10, 11, 12]);
        assert_eq!(live(&[&a, &b, &large_a]), [1, 2], "the compaction was interrupted");
        assert!(cover(vec![a.clone(), b.clone(), large_a.clone()]).1.is_empty());
        assert_eq!(live(&[&compacted(13, 1, &[&a, &b, &c]), &large_a, &large_b]), [13], "another one has won");
        assert_eq!(live(&[&compacted(14, 2, &[&rest, &c]), &large_a, &large_b]), [11, 12, 14]);
        assert_eq!(live(&[&large_a, &large_b]), [11, 12], "retention has deleted the rest");
    }

    #[test]
    fn the_other_sources_of_an_abandoned_block_are_live() {
        let (a, b) = (meta(1, 0), meta(2, 0));
        // A deletion request has emptied the last block of this split.
        let part = Meta { origins: vec![a.origin.split_by(Ulid(10))], ..compacted(10, 1, &[&a]) };
        let merged = compacted(11, 2, &[&part, &b]);
        let (live, redundant) = cover(vec![a, b, part, merged]);
        assert_eq!((ids(&live), ids(&redundant)), (vec![1, 2], vec![]));
    }

    #[test]
    fn only_one_of_two_compactions_of_the_same_source_is_live() {
        let (a, b, c) = (meta(1, 0), meta(2, 0), meta(3, 0));
        let ab = compacted(10, 1, &[&a, &b]);
        let abc = compacted(11, 1, &[&a, &b, &c]);
        let bc = compacted(12, 1, &[&b, &c]);
        // The sources of the larger block may be deleted already.
        assert_eq!(ids(&cover(vec![ab.clone(), abc]).0), [11]);
        assert_eq!(ids(&cover(vec![a, b, c, ab, bc]).0), [1, 12]);
    }
}
