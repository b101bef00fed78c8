//! Estimates the memory that a profile can take in a head, before it is appended.

use flamestore_model::StoredSeries;
use flamestore_pprof::profile::Location;
use flamestore_pprof::{NO_MAPPING, Normalized, Profile};
use flamestore_stacks::tables::max_capacity;

/// Memory per row of the tree of stacks: three ids, and one in the copy while a column grows.
const STACK_ROW_BYTES: usize = 16;
/// Memory per row of the tree of functions.
const FUNCTION_NODE_BYTES: usize = 8;
// Maximum memory per row of the other tables. The sizes include the unused capacity of columns, which grow by doubling,
// and up to 12 bytes per id in hash indexes.
const LINE_BYTES: usize = 32;
/// Memory per location, including the temporary memory of interning.
const LOCATION_BYTES: usize = 144;
const FUNCTION_BYTES: usize = 192;
const MAPPING_BYTES: usize = 192;
/// Memory for the name of a location without lines, in addition to the name of its binary.
const ADDRESS_BYTES: usize = 96;
/// Memory per sample of the profile, for the hash of its stack, for buffers, and for the indexes of both trees: only the
/// first new node of a stack can be in them (see [`flamestore_stacks::ChildIndex`]).
const SAMPLE_BYTES: usize = 160;
/// Memory per sample of each series, for the ids of the stack, span and trace and for the value.
const STORED_SAMPLE_BYTES: usize = 72;
const SERIES_BYTES: usize = 640;
const LABEL_BYTES: usize = 64;
/// Memory of an empty head, for the first chunks and hash tables.
const EMPTY_HEAD_BYTES: usize = 16 << 10;

/// Returns the maximum memory that these series of a profile need in an empty head. The actual growth is usually much
/// smaller, because the head already has most of the symbols.
pub fn max_growth(normalized: &Normalized, stored: &[StoredSeries]) -> usize {
    growth(normalized, stored, max_nodes(&normalized.profile))
}

/// Like [`max_growth`], but counts frames that several stacks share only once. This sorts the stacks, so it takes longer.
pub fn max_growth_of_shared(normalized: &Normalized, stored: &[StoredSeries]) -> usize {
    growth(normalized, stored, nodes_of_shared(&normalized.profile))
}

fn growth(normalized: &Normalized, stored: &[StoredSeries], nodes: Nodes) -> usize {
    let Normalized { profile, groups, .. } = normalized;
    let of_series = |series: &StoredSeries| {
        let rows = groups.get(series.group as usize).map_or(0, |group| group.rows.len());
        let labels = series.labels.iter().map(|l| LABEL_BYTES + l.name.len() + l.value.len()).sum::<usize>();
        SERIES_BYTES + labels + rows * STORED_SAMPLE_BYTES
    };
    EMPTY_HEAD_BYTES
        + nodes.bytes()
        + 2 * profile.text.len().saturating_sub(profile.sample_bytes)
        + profile.functions.len() * FUNCTION_BYTES
        + profile.mappings.len() * MAPPING_BYTES
        + profile.lines.len() * LINE_BYTES
        + profile.locations.iter().map(|location| LOCATION_BYTES + address_name_bytes(profile, location)).sum::<usize>()
        + profile.samples.len() * SAMPLE_BYTES
        + stored.iter().map(of_series).sum::<usize>()
}

/// Number of nodes that stacks add to the trees of a head.
#[derive(Default)]
struct Nodes {
    stacks: usize,
    functions: usize,
}

impl Nodes {
    /// Adds a frame. Each of its lines can need a new function node.
    fn add(&mut self, profile: &Profile, location: u32) {
        let location = profile.locations.get(location as usize);
        self.stacks += 1;
        self.functions += location.map_or(1, |l| l.end_line.saturating_sub(l.first_line).max(1)) as usize;
    }

    fn bytes(&self) -> usize {
        max_capacity(self.stacks) * STACK_ROW_BYTES + max_capacity(self.functions) * FUNCTION_NODE_BYTES
    }
}

/// Returns the number of nodes if stacks share no frames.
fn max_nodes(profile: &Profile) -> Nodes {
    let frames = profile.sample_locations.len();
    // Most profiles have no inlined calls.
    if profile.locations.iter().all(|location| location.end_line.saturating_sub(location.first_line) <= 1) {
        return Nodes { stacks: frames, functions: frames };
    }
    let mut nodes = Nodes::default();
    profile.sample_locations.iter().for_each(|location| nodes.add(profile, *location));
    nodes
}

/// Returns the number of nodes of the stacks as a tree. After sorting, each stack adds only the frames that it does not
/// share with the previous stack.
fn nodes_of_shared(profile: &Profile) -> Nodes {
    let mut stacks: Vec<&[u32]> = profile.samples.iter().map(|sample| profile.locations_of(sample)).collect();
    stacks.sort_unstable_by(|a, b| a.iter().rev().cmp(b.iter().rev()));
    let mut previous: &[u32] = &[];
    let mut nodes = Nodes::default();
    for stack in stacks {
        let shared = stack.iter().rev().zip(previous.iter().rev()).take_while(|(a, b)| a == b).count();
        stack.iter().rev().skip(shared).for_each(|location| nodes.add(profile, *location));
        previous = stack;
    }
    nodes
}

fn address_name_bytes(profile: &Profile, location: &Location) -> usize {
    if location.first_line != location.end_line {
        return 0;
    }
    let binary = match location.mapping {
        NO_MAPPING => None,
        mapping => profile.mappings.get(mapping as usize),
    };
    ADDRESS_BYTES + 2 * binary.map_or(0, |mapping| mapping.filename.len as usize)
}
