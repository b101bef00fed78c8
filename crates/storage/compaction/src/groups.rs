//! Divides the blocks of a window into groups by their shards. A job takes its sources from one group.

use std::cmp::Reverse;

use flamestore_block::{Meta, Shard};

use crate::batches::{FULL_LOAD, load};
use crate::plan::PlanConfig;
use crate::split::bytes;

/// The last level joins neighbouring shards up to this many full blocks.
const MAX_JOINED_BLOCKS: u64 = 4;

/// A group has the blocks of one shard, and those of the narrower shards inside it. So a cut that only some jobs have
/// made does not keep the profiles of a service apart.
///
/// The narrower shards are groups of their own if they are the larger part, and if all are too much for one job. The
/// blocks of a large service always are.
pub(crate) fn groups<'a>(mut blocks: Vec<&'a Meta>, config: &PlanConfig) -> Vec<Vec<&'a Meta>> {
    // Each shard comes directly before those inside it.
    blocks.sort_by_key(|&block| {
        let shard = &block.shard;
        (shard.is_one_service(), &shard.from, shard.until.is_some(), Reverse(&shard.until))
    });
    let mut groups = Vec::new();
    let mut rest = &blocks[..];
    while let Some(first) = rest.first() {
        let equal = rest.iter().take_while(|block| block.shard == first.shard).count();
        let inside = rest[equal..].iter().take_while(|block| is_inside(&block.shard, &first.shard)).count();
        let own_load = load(&rest[..equal], config);
        let inner_load = load(&rest[equal..equal + inside], config);
        let takes_inner = inner_load <= own_load || own_load + inner_load <= FULL_LOAD;
        let (group, later) = rest.split_at(if takes_inner { equal + inside } else { equal });
        groups.push(group.to_vec());
        rest = later;
    }
    groups
}

fn is_inside(later: &Shard, outer: &Shard) -> bool {
    let ends_inside = outer.until.is_none() || (later.until.is_some() && later.until <= outer.until);
    ends_inside && !later.is_one_service()
}

/// Joins small neighbours among the result of [`groups`], so that the blocks that are kept for long are full.
pub(crate) fn join_neighbours<'a>(groups: Vec<Vec<&'a Meta>>, config: &PlanConfig) -> Vec<Vec<&'a Meta>> {
    let max_bytes = config.limits.max_bytes.saturating_mul(MAX_JOINED_BLOCKS);
    let mut joined: Vec<Vec<&Meta>> = Vec::new();
    for group in groups {
        let shard = &group[0].shard;
        let can_take = |before: &&mut Vec<&Meta>| {
            // A gap is a shard that is merged already. Only a source that has services of it makes the new blocks span it.
            let touches = |block: &&Meta| block.shard.until.as_ref().is_none_or(|until| *until >= shard.from);
            !shard.is_one_service()
                && before.iter().any(touches)
                && load(before, config) + load(&group, config) <= FULL_LOAD
                && bytes(before).saturating_add(bytes(&group)) <= max_bytes
        };
        match joined.last_mut().filter(can_take) {
            Some(before) => before.extend(group),
            None => joined.push(group),
        }
    }
    joined
}
