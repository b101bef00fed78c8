//! Interns the strings, functions, mappings, locations and stacks of incoming profiles.
//!
//! This code is performance-critical, because it processes every upload. `benches/append.rs` of `flamestore-head`
//! measures it.

mod hashes;
mod index;
mod scratch;
mod stored;

use flamestore_model::Fault;
use flamestore_pprof::{Normalized, Profile};

use crate::tables::{Line, NO_MAPPING, ROOT, Symbols};
use hashes::{IdsByHash, Seed};
pub use index::Bounds;
use index::Index;
use scratch::{Scratch, UNSEEN};
pub use stored::{FRAME_RULES, Reinterned, Reinterner, may_differ_by_process, reintern, sum_by_id};

/// The stack id of rows that [`Interner::intern_rows`] was not asked to intern.
pub const NOT_INTERNED: u32 = u32::MAX;

/// Builds the [`Symbols`] of one dataset. Ids are assigned in order of first occurrence and never change.
///
/// The same code gets the same ids in every process: addresses become offsets in the file, and generated names are folded.
#[derive(Debug, Default)]
pub struct Interner {
    index: Index,
    seed: Seed,
    locations: IdsByHash,
    stacks: IdsByHash,
}

impl Interner {
    pub fn new() -> Self {
        Self::default()
    }

    /// Creates an interner with limited tables.
    pub fn with_bounds(bounds: Bounds) -> Self {
        Interner { index: Index::with_bounds(bounds), ..Self::default() }
    }

    pub fn symbols(&self) -> &Symbols {
        &self.index.symbols
    }

    /// Returns the heap memory of tables and indexes. This is cheap to compute.
    pub fn bytes(&self) -> usize {
        self.index.bytes() + self.locations.bytes() + self.stacks.bytes()
    }

    /// Frees the indexes. The symbols stay, but nothing may be interned afterwards.
    pub fn seal(&mut self) {
        let mut index = Index::default();
        index.symbols = std::mem::take(&mut self.index.symbols);
        *self = Interner { index, ..Interner::default() };
    }

    /// Interns the stacks of all rows of all groups. `out[row]` becomes the stack id of `profile.samples[row]`, or
    /// [`NOT_INTERNED`] for a row of no group.
    ///
    /// Fails with `Unavailable` if a table is full. Symbols that were interned before the failure remain in the tables.
    /// They are valid but unused.
    pub fn intern(&mut self, normalized: &Normalized, out: &mut Vec<u32>) -> Result<(), Fault> {
        let rows = normalized.groups.iter().flat_map(|g| g.rows.iter().copied());
        self.intern_rows(&normalized.profile, rows, out)
    }

    /// Like [`Interner::intern`], but only for some rows, so that rows that are not stored add no symbols.
    pub fn intern_rows(
        &mut self,
        profile: &Profile,
        rows: impl IntoIterator<Item = u32>,
        out: &mut Vec<u32>,
    ) -> Result<(), Fault> {
        out.clear();
        out.resize(profile.samples.len(), NOT_INTERNED);
        let mut scratch = Scratch::new(profile, self.seed);
        for row in rows {
            let id = out.get_mut(row as usize).ok_or_else(|| broken("a row"))?;
            *id = self.stack(profile, row as usize, &mut scratch)?;
        }
        Ok(())
    }

    /// Returns the stack id of one row.
    fn stack(&mut self, profile: &Profile, row: usize, scratch: &mut Scratch) -> Result<u32, Fault> {
        let Interner { index, locations, stacks, .. } = self;
        let frames = profile.locations_of(profile.samples.get(row).ok_or_else(|| broken("a row"))?);
        let hash = scratch.hashes.stack(profile, frames).ok_or_else(|| broken("a location, function or mapping"))?;
        if let Some(known) = stacks.get(hash) {
            return Ok(known);
        }
        // Computing the hash has checked the references. The lookups are independent, so they overlap in the processor.
        for &local in frames {
            if scratch.locations[local as usize] == UNSEEN {
                scratch.locations[local as usize] = location(index, locations, scratch, profile, local)?;
            }
        }
        let mut node = ROOT;
        for &local in frames.iter().rev() {
            node = index.stack_child(node, scratch.locations[local as usize])?;
        }
        stacks.put(hash, node);
        Ok(node)
    }
}

/// Returns the id of a location of the profile. Interns it, its mapping and its functions if it is new.
fn location(
    index: &mut Index,
    known: &mut IdsByHash,
    scratch: &mut Scratch,
    profile: &Profile,
    local: u32,
) -> Result<u32, Fault> {
    let hash = scratch.hashes.location(profile, local).ok_or_else(|| broken("a location"))?;
    if let Some(id) = known.get(hash) {
        return Ok(id);
    }
    let l = &profile.locations[local as usize];
    let lines = &profile.lines[l.first_line as usize..l.end_line as usize];
    let (mapping, address) = match l.mapping {
        NO_MAPPING => (NO_MAPPING, l.address),
        local => mapping(index, scratch, profile, local, l.address)?,
    };
    scratch.lines.clear();
    for line in lines {
        let function = match scratch.functions.get(line.function as usize) {
            Some(&id) if id != UNSEEN => id,
            _ => {
                let id = function(index, scratch, profile, line.function)?;
                scratch.functions[line.function as usize] = id;
                id
            }
        };
        scratch.lines.push(Line { function, line: line.line });
    }
    let id = index.location(mapping, address, l.is_folded, &scratch.lines)?;
    known.put(hash, id);
    Ok(id)
}

/// Returns the id of a mapping of the profile, and the offset of an address in its file.
fn mapping(
    index: &mut Index,
    scratch: &mut Scratch,
    profile: &Profile,
    local: u32,
    address: u64,
) -> Result<(u32, u64), Fault> {
    let m = profile.mappings.get(local as usize).ok_or_else(|| broken("a mapping"))?;
    let (mut mapping, address) = rebased(m, address);
    let id = &mut scratch.mappings[local as usize];
    if *id == UNSEEN {
        mapping.filename = index.string(profile.bytes_of(m.filename))?;
        mapping.build_id = index.string(profile.bytes_of(m.build_id))?;
        *id = index.mapping(mapping)?;
    }
    Ok((*id, address))
}

/// Applies [`crate::Mapping::rebased`] to a mapping of a profile. The strings of the result are empty.
fn rebased(mapping: &flamestore_pprof::Mapping, address: u64) -> (crate::Mapping, u64) {
    let flamestore_pprof::Mapping { memory_start, memory_limit, file_offset, flags, .. } = *mapping;
    crate::Mapping { memory_start, memory_limit, file_offset, filename: 0, build_id: 0, flags }.rebased(address)
}

fn function(index: &mut Index, scratch: &mut Scratch, profile: &Profile, local: u32) -> Result<u32, Fault> {
    let f = profile.functions.get(local as usize).ok_or_else(|| broken("a function"))?;
    let name = scratch.names.id(index, profile, f.name)?;
    let function = crate::Function {
        name,
        // The two names are usually the same string.
        system_name: if f.system_name == f.name { name } else { scratch.names.id(index, profile, f.system_name)? },
        filename: scratch.names.id(index, profile, f.filename)?,
        start_line: f.start_line,
    };
    index.function(function)
}

/// Returns the error for an invalid reference. Decoding checks all references, so this is a bug in the code that
/// created the profile.
#[cold]
fn broken(what: &str) -> Fault {
    Fault::internal(format!("a decoded profile refers to {what} that it does not have"))
}

#[cfg(test)]
mod tests;
