//! Interns stored symbols again: to add the names of native code, and because blocks of earlier versions can have load
//! addresses and generated names as they were sent.

use std::borrow::Cow;
use std::ops::Range;

use flamestore_model::frame::fold_generated_name;
use flamestore_model::{Fault, SourceFrame};
use foldhash::fast::RandomState;
use hashbrown::HashMap;

use super::index::Index;
use crate::native::{UnnamedLocation, may_have_addresses};
use crate::tables::{Function, Line, Mapping, NO_MAPPING, ROOT, Strings, Symbols, push};

/// The version of the rules for addresses and generated names. Increase it if they change more frames, so that stored
/// symbols are checked again.
pub const FRAME_RULES: u32 = 2;

/// [`Mapping::flags`] of locations that are named by a symbol table.
const HAS_FUNCTIONS: u8 = 0b0001;
/// [`Mapping::flags`] of locations that have files, lines and inlined calls too.
const HAS_EVERYTHING: u8 = 0b1111;

/// Symbols in which the same code of different processes is one frame.
#[derive(Debug)]
pub struct Reinterned {
    pub symbols: Symbols,
    /// The new id of each stored stack. Several stacks can have the same new id.
    pub stack_ids: Vec<u32>,
}

/// Returns whether [`reintern`] may change a tree of functions with these names.
pub fn may_differ_by_process(names: &Strings) -> bool {
    may_have_addresses(names) || (0..names.len() as u32).any(|id| is_generated(names.get(id)))
}

fn is_generated(name: &str) -> bool {
    matches!(fold_generated_name(name), Cow::Owned(_))
}

/// Interns all symbols again, without adding names. Returns `None` if no frame would change.
pub fn reintern(stored: &Symbols) -> Result<Option<Reinterned>, Fault> {
    let text = |id: u32| stored.strings.get(id);
    let moves = |mapping: &Mapping| mapping.rebased(0).0 != *mapping;
    if !stored.mappings.iter().any(moves) && !stored.functions.iter().any(|f| is_generated(text(f.name))) {
        return Ok(None);
    }
    let mut interner = Reinterner::default();
    interner.add_locations(stored, stored.locations.len())?;
    interner.add_stacks(stored, stored.stacks.parent.len())?;
    Ok(Some(interner.finish()))
}

/// Adds values by stored stack to `count` sums by the new id of the stack. The sums are limited to `i64::MAX`.
pub fn sum_by_id(ids: impl IntoIterator<Item = u32>, values: &[i64], count: usize) -> Vec<i64> {
    let mut sums = vec![0i64; count];
    for (id, value) in ids.into_iter().zip(values) {
        sums[id as usize] = sums[id as usize].saturating_add(*value);
    }
    sums
}

/// Interns the symbols of one dataset again, in steps. They may grow between the steps, as those of a head do. All
/// their tables must be complete, and their ids valid.
#[derive(Debug)]
pub struct Reinterner {
    index: Index,
    /// The new ids of the stored functions that were used.
    function_ids: Vec<Option<u32>>,
    /// The new ids of the first stored locations.
    location_ids: Vec<u32>,
    /// The new ids of the first stored stacks.
    stack_ids: Vec<u32>,
    /// For stored locations that are not interned yet, their range in `found_lines`.
    found: HashMap<u32, Range<usize>, RandomState>,
    found_lines: Vec<Line>,
}

impl Default for Reinterner {
    fn default() -> Self {
        Reinterner {
            index: Index::default(),
            function_ids: Vec::new(),
            location_ids: Vec::new(),
            stack_ids: vec![ROOT],
            found: HashMap::default(),
            found_lines: Vec::new(),
        }
    }
}

impl Reinterner {
    pub fn symbols(&self) -> &Symbols {
        &self.index.symbols
    }

    /// The new id of each stored stack that is interned.
    pub fn stack_ids(&self) -> &[u32] {
        &self.stack_ids
    }

    /// The node in the new tree of functions of each stored stack that is interned.
    pub fn function_nodes(&self) -> impl Iterator<Item = u32> {
        self.stack_ids.iter().map(|id| self.index.symbols.stacks.fn_node[*id as usize])
    }

    /// The number of stored locations that are interned.
    pub fn location_count(&self) -> usize {
        self.location_ids.len()
    }

    /// Heap memory in bytes.
    pub fn bytes(&self) -> usize {
        self.index.bytes()
            + self.function_ids.capacity() * size_of::<Option<u32>>()
            + (self.location_ids.capacity() + self.stack_ids.capacity()) * size_of::<u32>()
            + self.found.allocation_size()
            + self.found_lines.capacity() * size_of::<Line>()
    }

    /// Sets the frames of locations that are not interned yet, the innermost first. A location without frames keeps its
    /// address as its name.
    pub fn add_frames(&mut self, locations: &[UnnamedLocation], frames: &[Vec<SourceFrame>]) -> Result<(), Fault> {
        // Neighbouring addresses have the same functions, and folding a name is slow.
        let mut known: HashMap<(&str, &str, u32), u32, RandomState> = HashMap::default();
        for (location, frames) in locations.iter().zip(frames) {
            let first = self.found_lines.len();
            for frame in frames.iter().filter(|frame| !frame.function.is_empty()) {
                let key = (&*frame.function, &*frame.file, frame.start_line);
                let function = match known.get(&key) {
                    Some(id) => *id,
                    None => {
                        let (name, filename) = (self.index.name(key.0.as_bytes())?, self.index.name(key.1.as_bytes())?);
                        let start_line = frame.start_line.into();
                        let id = self.index.function(Function { name, system_name: name, filename, start_line })?;
                        known.insert(key, id);
                        id
                    }
                };
                push(&mut self.found_lines, Line { function, line: frame.line.into() });
            }
            if self.found_lines.len() > first {
                self.found.insert(location.id, first..self.found_lines.len());
            }
        }
        Ok(())
    }

    /// Interns the stored locations with ids below `end`.
    pub fn add_locations(&mut self, stored: &Symbols, end: usize) -> Result<(), Fault> {
        let text = |id: u32| stored.strings.get(id).as_bytes();
        self.function_ids.resize(stored.functions.len(), None);
        let mut lines = Vec::new();
        for id in self.location_ids.len() as u32..end as u32 {
            lines.clear();
            for line in stored.lines_of(id) {
                lines.push(Line { function: self.function_id(stored, line.function)?, line: line.line });
            }
            let mut added_flags = 0;
            if let Some(found) = self.found.remove(&id) {
                lines.extend_from_slice(&self.found_lines[found]);
                added_flags = if lines.iter().any(|line| line.line != 0) { HAS_EVERYTHING } else { HAS_FUNCTIONS };
            }
            let location = stored.locations[id as usize];
            let (mapping, address) = match stored.mappings.get(location.mapping as usize) {
                None => (NO_MAPPING, location.address),
                Some(mapping) => {
                    let (mapping, address) = mapping.rebased(location.address);
                    let filename = self.index.string(text(mapping.filename))?;
                    let build_id = self.index.string(text(mapping.build_id))?;
                    // Unknown addresses keep a mapping without these flags, so pprof still tries to name them.
                    let flags = mapping.flags | added_flags;
                    (self.index.mapping(Mapping { filename, build_id, flags, ..mapping })?, address)
                }
            };
            push(&mut self.location_ids, self.index.location(mapping, address, location.is_folded, &lines)?);
        }
        if self.found.is_empty() {
            (self.found, self.found_lines) = Default::default();
        }
        Ok(())
    }

    /// Interns the stored stacks with ids below `end`. Their locations must be interned.
    pub fn add_stacks(&mut self, stored: &Symbols, end: usize) -> Result<(), Fault> {
        for stack in self.stack_ids.len()..end {
            let parent = self.stack_ids[stored.stacks.parent[stack] as usize];
            let location = self.location_ids[stored.stacks.location[stack] as usize];
            push(&mut self.stack_ids, self.index.stack_child(parent, location)?);
        }
        Ok(())
    }

    pub fn finish(self) -> Reinterned {
        Reinterned { symbols: self.index.symbols, stack_ids: self.stack_ids }
    }

    /// Interns a function at its first use. Rows that are only the name of an address are never used.
    fn function_id(&mut self, stored: &Symbols, old: u32) -> Result<u32, Fault> {
        if let Some(id) = self.function_ids[old as usize] {
            return Ok(id);
        }
        let f = stored.functions[old as usize];
        let [name, system_name, filename] =
            [f.name, f.system_name, f.filename].map(|id| self.index.name(stored.strings.get(id).as_bytes()));
        let id = self.index.function(Function { name: name?, system_name: system_name?, filename: filename?, ..f })?;
        Ok(*self.function_ids[old as usize].insert(id))
    }
}
