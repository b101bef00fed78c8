//! The hash ring. Each member owns the ranges of keys that end at its tokens.

use std::sync::Arc;

use xxhash_rust::xxh64::{Xxh64, xxh64};

use crate::member::Member;

/// Number of tokens of each member.
pub const TOKENS: u32 = 128;

/// Returns the position on the ring for a key with several parts. `["ab", "c"]` and `["a", "bc"]` have different
/// positions.
pub fn key(parts: &[&str]) -> u64 {
    let mut hash = Xxh64::new(0);
    for part in parts {
        hash.update(&(part.len() as u64).to_le_bytes());
        hash.update(part.as_bytes());
    }
    hash.digest()
}

/// A consistent-hashing ring of members with 64-bit tokens.
#[derive(Debug, Default)]
pub struct Ring {
    members: Vec<Arc<Member>>,
    /// Zone number of each member.
    zones: Vec<u32>,
    zone_count: usize,
    /// Sorted tokens, each with the index of its member.
    tokens: Vec<(u64, u32)>,
}

impl Ring {
    /// Creates a ring. The order of `members` does not matter.
    pub fn new(members: impl IntoIterator<Item = Member>) -> Self {
        let mut members: Vec<_> = members.into_iter().map(Arc::new).collect();
        members.sort_by(|a, b| a.id.cmp(&b.id));
        members.dedup_by(|a, b| a.id == b.id);
        let mut names: Vec<&str> = members.iter().map(|m| m.zone.as_str()).collect();
        names.sort_unstable();
        names.dedup();
        let zones = members.iter().map(|m| names.partition_point(|name| *name < m.zone.as_str()) as u32).collect();
        let zone_count = names.len();
        let mut tokens: Vec<_> = members
            .iter()
            .zip(0_u32..)
            .flat_map(|(member, index)| (0..TOKENS).map(move |n| (xxh64(member.id.as_bytes(), u64::from(n)), index)))
            .collect();
        tokens.sort_unstable();
        Ring { members, zones, zone_count, tokens }
    }

    /// All members, ordered by id.
    pub fn members(&self) -> impl ExactSizeIterator<Item = &Member> {
        self.members.iter().map(|m| &**m)
    }

    pub(crate) fn at(&self, index: usize) -> &Arc<Member> {
        &self.members[index]
    }

    pub(crate) fn index_of(&self, id: &str) -> Option<usize> {
        self.members.binary_search_by(|member| member.id.as_str().cmp(id)).ok()
    }

    pub fn len(&self) -> usize {
        self.members.len()
    }

    pub fn is_empty(&self) -> bool {
        self.members.is_empty()
    }

    /// All members in the order in which to try them for a key: first one of each zone, then the others.
    pub fn owners(&self, key: u64) -> impl Iterator<Item = &Member> {
        self.owner_indices(key).map(|index| &*self.members[index])
    }

    pub(crate) fn owner_indices(&self, key: u64) -> Owners<'_> {
        let start = self.tokens.partition_point(|(token, _)| *token < key);
        Owners {
            ring: self,
            start,
            walked: 0,
            left: self.members.len(),
            zones_left: self.zone_count,
            seen: vec![0; self.members.len().div_ceil(64)],
            zones_seen: vec![0; self.zone_count.div_ceil(64)],
        }
    }

    /// Each member, ordered by id, with the fraction of the keys that it owns first. The sum is 1.
    pub fn shares(&self) -> Vec<(&Member, f64)> {
        let mut owned = vec![0_u128; self.members.len()];
        let mut before = self.tokens.last().map_or(0, |(token, _)| *token);
        for (token, index) in &self.tokens {
            owned[*index as usize] += u128::from(token.wrapping_sub(before));
            before = *token;
        }
        let whole = 2_f64.powi(64);
        self.members.iter().zip(owned).map(|(member, owned)| (&**member, owned as f64 / whole)).collect()
    }

    /// Whether the ring has exactly these members. Ignores their heartbeats.
    pub(crate) fn has_members(&self, members: &[Member]) -> bool {
        self.members.len() == members.len()
            && self.members.iter().zip(members).all(|(a, b)| a.equals_except_heartbeat(b))
    }
}

/// Indices of members in the order of [`Ring::owners`].
pub(crate) struct Owners<'a> {
    ring: &'a Ring,
    start: usize,
    /// Number of tokens visited since `start` in the current round.
    walked: usize,
    left: usize,
    /// Number of zones that have not provided an owner yet. At 0 the second round starts, which returns members of any
    /// zone.
    zones_left: usize,
    seen: Vec<u64>,
    zones_seen: Vec<u64>,
}

impl Iterator for Owners<'_> {
    type Item = usize;

    fn next(&mut self) -> Option<usize> {
        if self.left == 0 {
            return None;
        }
        let tokens = &self.ring.tokens;
        loop {
            let index = tokens[(self.start + self.walked) % tokens.len()].1 as usize;
            self.walked += 1;
            if is_marked(&self.seen, index) {
                continue;
            }
            if self.zones_left > 0 {
                if !mark(&mut self.zones_seen, self.ring.zones[index] as usize) {
                    continue;
                }
                self.zones_left -= 1;
                if self.zones_left == 0 {
                    self.walked = 0;
                }
            }
            mark(&mut self.seen, index);
            self.left -= 1;
            return Some(index);
        }
    }
}

fn is_marked(bits: &[u64], index: usize) -> bool {
    bits[index / 64] & (1 << (index % 64)) != 0
}

/// Sets a bit. Returns whether it was not set before.
fn mark(bits: &mut [u64], index: usize) -> bool {
    let new = !is_marked(bits, index);
    bits[index / 64] |= 1 << (index % 64);
    new
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::testing::{in_zone, ingester};
    use std::collections::HashSet;

    fn ids<'a>(members: impl Iterator<Item = &'a Member>) -> Vec<&'a str> {
        members.map(|m| m.id.as_str()).collect()
    }

    #[test]
    fn owners_are_all_members_with_one_of_each_zone_first() {
        let members = (0..9).map(|n| in_zone(&format!("i-{n}"), ["a", "b", "c"][n % 3]));
        let ring = Ring::new(members);
        for n in 0..500_u64 {
            let owners: Vec<_> = ring.owners(key(&["t", &n.to_string()])).collect();
            assert_eq!(ids(owners.iter().copied()).into_iter().collect::<HashSet<_>>().len(), 9);
            assert_eq!(owners.len(), 9);
            assert_eq!(owners[..3].iter().map(|m| &m.zone).collect::<HashSet<_>>().len(), 3);
        }
        assert_eq!(Ring::default().owners(7).count(), 0);
        assert_eq!(Ring::new([ingester("one")]).owners(u64::MAX).count(), 1);
    }

    #[test]
    fn only_the_keys_of_a_removed_member_move() {
        let all = Ring::new((0..10).map(|n| ingester(&format!("i-{n}"))));
        let without = Ring::new((0..10).filter(|n| *n != 4).map(|n| ingester(&format!("i-{n}"))));
        for n in 0..2000_u64 {
            let key = key(&["t", &n.to_string()]);
            let before: Vec<_> = ids(all.owners(key)).into_iter().filter(|id| *id != "i-4").collect();
            assert_eq!(ids(without.owners(key)), before);
        }
    }

    #[test]
    fn shares_match_the_distribution_of_keys() {
        let ring = Ring::new((0..12).map(|n| ingester(&format!("i-{n}"))));
        let shares = ring.shares();
        assert!((shares.iter().map(|(_, share)| share).sum::<f64>() - 1.0).abs() < 1e-9);
        let keys = 100_000_u64;
        let mut counts = vec![0_u64; 12];
        (0..keys).for_each(|n| counts[ring.owner_indices(xxh64(&n.to_le_bytes(), 1)).next().unwrap()] += 1);
        for ((member, share), count) in shares.iter().zip(counts) {
            assert!((share - count as f64 / keys as f64).abs() < 0.01, "{}: {share} {count}", member.id);
        }
        assert!((Ring::new([ingester("one")]).shares()[0].1 - 1.0).abs() < 1e-9);
    }

    #[test]
    fn keys_depend_on_the_boundaries_of_parts_and_are_stable() {
        assert_ne!(key(&["ab", "c"]), key(&["a", "bc"]));
        assert_ne!(key(&["a"]), key(&["a", ""]));
        // All versions must compute the same positions.
        assert_eq!(key(&["anonymous", "api", "0"]), 0xe446_645f_72a3_c389);
        assert_eq!(Ring::new([ingester("ingester-0")]).tokens[0].0, 0x00f5_3299_c65d_8052);
    }
}
