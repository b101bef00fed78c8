//! Finds known stacks and locations by a hash of their content. So a known stack needs one lookup and no comparisons of
//! frames or strings.
//!
//! The hash has 128 bits and a random seed. Two stacks with the same hash would be treated as one, but with 10⁸ stacks the
//! probability is below 10⁻²². Clients do not know the seed.

use std::hash::{BuildHasher, Hasher};

use flamestore_pprof::profile::{Function, Line, Location, Mapping, StrRef};
use flamestore_pprof::{NO_MAPPING, Profile};
use hashbrown::HashTable;
use xxhash_rust::xxh3::xxh3_128_with_seed;

/// An odd constant with well-distributed bits, for multiplicative hashing: 128 bits of the golden ratio.
const MIX: u128 = 0x9e37_79b9_7f4a_7c15_f39c_c060_5ced_c835;
/// Marks a hash that has not been computed yet.
const NOT_COMPUTED: u128 = 0;

/// Ids by the hash of their content.
#[derive(Debug, Default)]
pub(super) struct IdsByHash(HashTable<Known>);

#[derive(Debug, Clone, Copy)]
struct Known {
    /// Four quarters, because a `u128` would need padding in the table.
    hash: [u32; 4],
    id: u32,
}

impl IdsByHash {
    pub(super) fn get(&self, hash: u128) -> Option<u32> {
        let hash = quarters(hash);
        self.0.find(low_half(hash), |known| known.hash == hash).map(|known| known.id)
    }

    /// Adds an id that [`IdsByHash::get`] did not find.
    pub(super) fn put(&mut self, hash: u128, id: u32) {
        let hash = quarters(hash);
        self.0.insert_unique(low_half(hash), Known { hash, id }, |known| low_half(known.hash));
    }

    pub(super) fn bytes(&self) -> usize {
        self.0.allocation_size()
    }
}

/// The seed of all hashes of one interner.
#[derive(Debug, Clone, Copy)]
pub(super) struct Seed(u64);

impl Default for Seed {
    fn default() -> Self {
        Seed(foldhash::fast::RandomState::default().build_hasher().finish())
    }
}

/// The hashes of the objects of one profile. Its methods return `None` for an object that the profile does not have.
#[derive(Debug)]
pub(super) struct ProfileHashes {
    seed: u64,
    functions: Vec<u128>,
    mappings: Vec<u128>,
    locations: Vec<u128>,
}

impl ProfileHashes {
    pub(super) fn new(profile: &Profile, Seed(seed): Seed) -> Self {
        let [functions, mappings, locations] =
            [profile.functions.len(), profile.mappings.len(), profile.locations.len()]
                .map(|len| vec![NOT_COMPUTED; len]);
        ProfileHashes { seed, functions, mappings, locations }
    }

    pub(super) fn stack(&mut self, profile: &Profile, locations: &[u32]) -> Option<u128> {
        let mut hash = u128::from(self.seed);
        for &local in locations {
            hash = mixed(hash, self.location(profile, local)?);
        }
        Some(mixed(hash, locations.len() as u128))
    }

    #[inline]
    pub(super) fn location(&mut self, profile: &Profile, local: u32) -> Option<u128> {
        match *self.locations.get(local as usize)? {
            NOT_COMPUTED => self.new_location(profile, local),
            known => Some(known),
        }
    }

    fn new_location(&mut self, profile: &Profile, local: u32) -> Option<u128> {
        let location: &Location = profile.locations.get(local as usize)?;
        let lines: &[Line] = profile.lines.get(location.first_line as usize..location.end_line as usize)?;
        let (mapping, address) = match location.mapping {
            NO_MAPPING => (mixed(u128::from(self.seed), u128::from(NO_MAPPING)), location.address),
            mapping => self.mapping(profile, mapping, location.address)?,
        };
        let mut hash = mixed(mapping, u128::from(address) << 1 | u128::from(location.is_folded));
        for line in lines {
            hash = mixed(hash, self.function(profile, line.function)?);
            hash = mixed(hash, u128::from(line.line as u64));
        }
        let hash = mixed(hash, lines.len() as u128).max(NOT_COMPUTED + 1);
        self.locations[local as usize] = hash;
        Some(hash)
    }

    fn function(&mut self, profile: &Profile, local: u32) -> Option<u128> {
        let (seed, known) = (self.seed, self.functions.get_mut(local as usize)?);
        if *known == NOT_COMPUTED {
            let f: &Function = profile.functions.get(local as usize)?;
            let name = text(profile, f.name, seed);
            let system_name = if f.system_name == f.name { name } else { text(profile, f.system_name, seed) };
            let parts = mixed(mixed(name, system_name), text(profile, f.filename, seed));
            *known = mixed(parts, u128::from(f.start_line as u64)).max(NOT_COMPUTED + 1);
        }
        Some(*known)
    }

    /// Returns the hash of a mapping, and the offset of an address in its file.
    fn mapping(&mut self, profile: &Profile, local: u32, address: u64) -> Option<(u128, u64)> {
        let (seed, known) = (self.seed, self.mappings.get_mut(local as usize)?);
        let sent: &Mapping = profile.mappings.get(local as usize)?;
        let (m, address) = super::rebased(sent, address);
        if *known == NOT_COMPUTED {
            let ends = u128::from(m.memory_start) << 64 | u128::from(m.memory_limit);
            let place = u128::from(m.file_offset) << 8 | u128::from(m.flags);
            let names = mixed(text(profile, sent.filename, seed), text(profile, sent.build_id, seed));
            *known = mixed(mixed(names, ends), place).max(NOT_COMPUTED + 1);
        }
        Some((*known, address))
    }
}

fn text(profile: &Profile, text: StrRef, seed: u64) -> u128 {
    xxh3_128_with_seed(profile.bytes_of(text), seed)
}

/// Combines two hashes. The order matters.
fn mixed(state: u128, part: u128) -> u128 {
    let product = (state.rotate_left(61) ^ part).wrapping_mul(MIX);
    product ^ (product >> 67)
}

fn quarters(hash: u128) -> [u32; 4] {
    [0, 32, 64, 96].map(|shift| (hash >> shift) as u32)
}

fn low_half(hash: [u32; 4]) -> u64 {
    u64::from(hash[1]) << 32 | u64::from(hash[0])
}
