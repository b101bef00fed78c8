//! Temporary state for interning one profile. It maps the ids of the profile to ids in the symbol tables, so that each
//! function, mapping, location and string is looked up only once.

use flamestore_model::Fault;
use flamestore_pprof::Profile;
use flamestore_pprof::profile::StrRef;

use super::hashes::{ProfileHashes, Seed};
use super::index::Index;
use crate::tables::Line;

/// Marks an object of the profile that has not been looked up yet.
pub(super) const UNSEEN: u32 = u32::MAX;

#[derive(Debug)]
pub(super) struct Scratch {
    pub(super) functions: Vec<u32>,
    pub(super) mappings: Vec<u32>,
    pub(super) locations: Vec<u32>,
    pub(super) hashes: ProfileHashes,
    pub(super) names: NameIdCache,
    /// The lines of the current location.
    pub(super) lines: Vec<Line>,
}

impl Scratch {
    pub(super) fn new(profile: &Profile, seed: Seed) -> Self {
        Scratch {
            functions: vec![UNSEEN; profile.functions.len()],
            mappings: vec![UNSEEN; profile.mappings.len()],
            locations: vec![UNSEEN; profile.locations.len()],
            hashes: ProfileHashes::new(profile, seed),
            names: NameIdCache::default(),
            lines: Vec::new(),
        }
    }
}

/// A direct-mapped cache of the ids of the profile's function and file names. It saves lookups, because many functions
/// have the same file name.
#[derive(Debug, Default)]
pub(super) struct NameIdCache {
    /// Empty until the first lookup; then the length is a power of two. The empty string is never stored, so `len == 0`
    /// marks a free slot.
    slots: Vec<(StrRef, u32)>,
}

impl NameIdCache {
    /// Returns the id of a name of the profile. Interns it if necessary.
    pub(super) fn id(&mut self, index: &mut Index, profile: &Profile, text: StrRef) -> Result<u32, Fault> {
        if text.len == 0 {
            return Ok(0);
        }
        if self.slots.is_empty() {
            self.slots.resize((profile.functions.len() * 2).next_power_of_two(), (StrRef::default(), 0));
        }
        // Fibonacci hashing distributes adjacent offsets over the slots.
        let hash = text.offset.wrapping_mul(0x9e37_79b1) >> 7;
        let slot_index = hash as usize & (self.slots.len() - 1);
        let slot = &mut self.slots[slot_index];
        if slot.0 == text {
            return Ok(slot.1);
        }
        let id = index.name(profile.bytes_of(text))?;
        *slot = (text, id);
        Ok(id)
    }
}
