//! Restores the roots of stacks that the Go runtime truncated at its depth limit.
//!
//! Heap profiles of Go before 1.23 have at most 32 frames per stack, and CPU profiles have 64. The frames next to the
//! leaf are kept. A truncated stack seems to start at an arbitrary function, which differs for each recursion depth. If
//! another stack overlaps with it, its root can be guessed. This is exactly the heuristic of Pyroscope, so that both
//! draw the same graphs:
//!
//! - Only stacks with at least [`TAIL`] locations are considered. The *tail* of a stack is the [`TAIL`] locations next
//!   to its root. Stacks with equal tails form a group.
//! - The *anchor* of a group is the [`ANCHOR`] locations next to its root. If the tail of another group contains this
//!   anchor at a distance of 1 to [`REACH`] locations from the root, that group is a *donor*, and the distance is the
//!   number of missing locations. The donor with the largest distance is used. If several are equal, the first in the
//!   order of tails is used.
//! - A donor may be truncated itself. Therefore the chain of donors is followed to its end, and the distances are
//!   summed. The missing locations are copied from the first stack of the last group.
//!
//! ```text
//!   leaf …  d e f g h            d e f g h is in the tail of the donor, two away from its root:
//!   leaf … c d e f g h i j       the stack above becomes  leaf … d e f g h i j
//! ```

use std::hash::BuildHasher;

use foldhash::fast::RandomState;
use hashbrown::HashTable;

use crate::profile::Profile;

/// Maximum distance between an anchor and the root.
const REACH: usize = 8;
/// Number of locations that must be equal.
const ANCHOR: usize = 16;
const TAIL: usize = ANCHOR + REACH;
/// Repairs stop at a chain of this many groups, because such a deep recursion gives no reliable result.
const MAX_CHAIN: usize = 56;

/// The most locations that the repairs add to a profile. 16,000 samples get at most 7 million.
const MAX_ADDED: usize = 16 << 20;

const HEAP_DEPTH: usize = 32;
const CPU_DEPTH: usize = 64;
/// The runtime may remove a few of its own frames after truncating a stack.
const SLACK: usize = 4;

/// Appends the missing locations to all truncated stacks. `dangling` rows are ignored.
pub(super) fn restore_roots(profile: &mut Profile, dangling: &[bool]) {
    if !may_be_truncated(profile) {
        return;
    }
    let groups = Groups::of(profile, dangling);
    let repairs = groups.missing_roots(profile);
    if !repairs.is_empty() {
        append(profile, &repairs);
    }
}

/// Returns whether a stack has reached the runtime's limit. Heap stacks with more than 32 frames are from a Go version
/// whose limit is 128. They need no repair.
fn may_be_truncated(profile: &Profile) -> bool {
    let has = |kinds: &[&str]| profile.sample_types.iter().any(|t| kinds.contains(&profile.str(t.kind)));
    let (runtime_limit, max_depth) = if has(&["alloc_objects", "alloc_space", "inuse_objects", "inuse_space"]) {
        (HEAP_DEPTH, HEAP_DEPTH)
    } else if has(&["cpu"]) {
        (CPU_DEPTH, usize::MAX)
    } else {
        return false;
    };
    let deepest = profile.samples.iter().map(|s| profile.locations_of(s).len()).max().unwrap_or(0);
    (runtime_limit - SLACK..=max_depth).contains(&deepest)
}

/// The locations to append to a stack: the last `len` locations of the stack of `row`.
#[derive(Clone, Copy)]
struct MissingRoot {
    row: u32,
    len: u32,
}

/// Another group whose stacks have `distance` more locations at the root.
#[derive(Clone, Copy)]
struct Donor {
    group: u32,
    distance: u32,
}

/// The rows with deep stacks, grouped by equal tails.
struct Groups {
    rows: Vec<u32>,
    /// The start of each group in `rows`.
    starts: Vec<usize>,
}

impl Groups {
    fn of(profile: &Profile, dangling: &[bool]) -> Self {
        let tail_of = |row: u32| tail(stack(profile, row), TAIL);
        let mut rows: Vec<u32> = (0..profile.samples.len() as u32)
            .filter(|row| !dangling.get(*row as usize).copied().unwrap_or(false))
            .filter(|row| stack(profile, *row).len() >= TAIL)
            .collect();
        // The order of groups decides between equally good donors. Pyroscope compares tails as bytes of little-endian
        // ids.
        let order = |location: &u32| location.wrapping_add(1).swap_bytes();
        rows.sort_by(|a, b| tail_of(*a).iter().map(order).cmp(tail_of(*b).iter().map(order)));
        let mut starts = Vec::new();
        for at in 0..rows.len() {
            if at == 0 || tail_of(rows[at]) != tail_of(rows[at - 1]) {
                starts.push(at);
            }
        }
        Groups { rows, starts }
    }

    fn first_row(&self, group: usize) -> u32 {
        self.rows[self.starts[group]]
    }

    fn rows_of(&self, group: usize) -> &[u32] {
        let end = self.starts.get(group + 1).copied().unwrap_or(self.rows.len());
        &self.rows[self.starts[group]..end]
    }

    /// Returns the missing locations of each truncated row.
    fn missing_roots(&self, profile: &Profile) -> Vec<(u32, MissingRoot)> {
        let donors = self.donors(profile);
        let mut repairs = Vec::new();
        for (group, donor) in donors.iter().enumerate() {
            let Some(mut last) = *donor else { continue };
            let mut len = 0;
            for step in 1.. {
                len += last.distance;
                let Some(next) = donors[last.group as usize] else { break };
                if step == MAX_CHAIN {
                    return repairs;
                }
                last = next;
            }
            let row = self.first_row(last.group as usize);
            if (len as usize) < stack(profile, row).len() {
                repairs
                    .extend(self.rows_of(group).iter().map(|truncated_row| (*truncated_row, MissingRoot { row, len })));
            }
        }
        repairs
    }

    /// Returns for each group the group with the most additional locations at the root, or `None` if there is none.
    fn donors(&self, profile: &Profile) -> Vec<Option<Donor>> {
        let hasher = RandomState::default();
        let hash = |anchor: &[u32]| hasher.hash_one(anchor);
        let anchor_at = |at: &Donor| {
            let end = TAIL - at.distance as usize;
            &tail(stack(profile, self.first_row(at.group as usize)), TAIL)[end - ANCHOR..end]
        };
        let mut anchors: HashTable<Donor> = HashTable::new();
        for group in 0..self.starts.len() as u32 {
            for distance in 1..=REACH as u32 {
                let candidate = Donor { group, distance };
                let anchor = anchor_at(&candidate);
                let mut known = anchors
                    .entry(hash(anchor), |at| anchor_at(at) == anchor, |at| hash(anchor_at(at)))
                    .or_insert(candidate);
                if distance > known.get().distance {
                    *known.get_mut() = candidate;
                }
            }
        }
        let best = |group: usize| {
            let anchor = tail(stack(profile, self.first_row(group)), ANCHOR);
            anchors.find(hash(anchor), |at| anchor_at(at) == anchor).copied().filter(|at| at.group as usize != group)
        };
        (0..self.starts.len()).map(best).collect()
    }
}

fn stack(profile: &Profile, row: u32) -> &[u32] {
    profile.samples.get(row as usize).map_or(&[], |s| profile.locations_of(s))
}

/// Returns the last `len` locations of a stack.
fn tail(stack: &[u32], len: usize) -> &[u32] {
    &stack[stack.len().saturating_sub(len)..]
}

/// Rewrites all stacks with their missing locations. A donor is never truncated itself, so the order does not matter.
fn append(profile: &mut Profile, repairs: &[(u32, MissingRoot)]) {
    let added: usize = repairs.iter().map(|(_, missing)| missing.len as usize).sum();
    if added > MAX_ADDED {
        return;
    }
    let len = profile.sample_locations.len() + added;
    let mut missing_by_row: Vec<Option<MissingRoot>> = vec![None; profile.samples.len()];
    repairs.iter().for_each(|(row, missing)| missing_by_row[*row as usize] = Some(*missing));
    let mut locations = Vec::with_capacity(len);
    let mut samples = profile.samples.clone();
    for (row, sample) in samples.iter_mut().enumerate() {
        let first_location = locations.len() as u32;
        locations.extend_from_slice(profile.locations_of(sample));
        if let Some(missing) = missing_by_row[row] {
            locations.extend_from_slice(tail(stack(profile, missing.row), missing.len as usize));
        }
        (sample.first_location, sample.end_location) = (first_location, locations.len() as u32);
    }
    (profile.samples, profile.sample_locations) = (samples, locations);
}
