//! Index of the merged tables by content.

use std::hash::{BuildHasher, Hash, Hasher};

use flamestore_stacks::{ChildIndex, Function, Line, Location, Mapping};
use foldhash::fast::RandomState;
use hashbrown::hash_table::Entry;
use hashbrown::{HashMap, HashTable};

use crate::profile_merge::tables::Tables;

/// Mapping sizes are equal if they differ by less than this, because the last page may or may not be included.
const PAGE: u64 = 0x1000;

/// Identifies the code of a mapping, regardless of its load address.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub(crate) struct MapKey {
    size: u64,
    file_offset: u64,
    filename: u32,
    build_id: u32,
    flags: u8,
}

impl MapKey {
    pub(crate) fn of(row: &Mapping) -> Self {
        let size = row.memory_limit.wrapping_sub(row.memory_start);
        MapKey {
            size: size.checked_next_multiple_of(PAGE).unwrap_or(size),
            file_offset: row.file_offset,
            filename: row.filename,
            build_id: row.build_id,
            flags: row.flags,
        }
    }
}

/// Row ids by content.
#[derive(Debug, Clone, Default)]
pub(crate) struct Index {
    strings: HashTable<u32>,
    functions: HashMap<Function, u32, RandomState>,
    mappings: HashMap<MapKey, u32, RandomState>,
    locations: HashTable<u32>,
    stacks: ChildIndex,
    hasher: RandomState,
}

impl Index {
    /// Builds the index of the tables. Equal rows that were copied from one source remain separate; lookups return the
    /// last one.
    pub(crate) fn of(tables: &Tables) -> Self {
        let mut index = Index::default();
        let Index { strings, functions, mappings, locations, stacks, hasher } = &mut index;
        for id in 1..tables.strings.len() as u32 {
            let hash = |id: &u32| hasher.hash_one(tables.strings.get(*id));
            strings.insert_unique(hash(&id), id, hash);
        }
        functions.extend(tables.functions.iter().zip(0..).map(|(row, id)| (*row, id)));
        mappings.extend(tables.mappings.iter().zip(0..).map(|(row, id)| (MapKey::of(row), id)));
        for id in 0..tables.locations.len() as u32 {
            let hash = |id: &u32| location_hash(hasher, &tables.locations[*id as usize], tables.lines_of(*id));
            locations.insert_unique(hash(&id), id, hash);
        }
        *stacks = ChildIndex::of(&tables.parent, &tables.location);
        index
    }

    pub(crate) fn string(&mut self, tables: &mut Tables, text: &str) -> u32 {
        if text.is_empty() {
            return 0;
        }
        let Index { strings, hasher, .. } = self;
        let known = |id: &u32| tables.strings.get(*id);
        match strings.entry(hasher.hash_one(text), |id| known(id) == text, |id| hasher.hash_one(known(id))) {
            Entry::Occupied(entry) => *entry.get(),
            Entry::Vacant(entry) => {
                let id = tables.strings.push(text);
                entry.insert(id);
                id
            }
        }
    }

    pub(crate) fn function(&mut self, tables: &mut Tables, row: Function) -> u32 {
        *self.functions.entry(row).or_insert_with(|| tables.push_function(row))
    }

    pub(crate) fn mapping(&mut self, tables: &mut Tables, row: Mapping) -> u32 {
        *self.mappings.entry(MapKey::of(&row)).or_insert_with(|| tables.push_mapping(row))
    }

    /// `row.first_line..` must be the last lines of the tables. They are removed if the location already exists.
    pub(crate) fn location(&mut self, tables: &mut Tables, row: Location) -> u32 {
        let Index { locations, hasher, .. } = self;
        let first = row.first_line as usize;
        let hash = location_hash(hasher, &row, &tables.lines[first..]);
        let same = |id: &u32| {
            let known = &tables.locations[*id as usize];
            (known.mapping, known.address, known.is_folded) == (row.mapping, row.address, row.is_folded)
                && tables.lines_of(*id) == &tables.lines[first..]
        };
        if let Some(id) = locations.find(hash, same) {
            let id = *id;
            tables.lines.truncate(first);
            return id;
        }
        let id = tables.push_location(row);
        locations
            .insert_unique(hash, id, |id| location_hash(hasher, &tables.locations[*id as usize], tables.lines_of(*id)));
        id
    }

    pub(crate) fn stack(&mut self, tables: &mut Tables, parent: u32, location: u32) -> u32 {
        if let Some(id) = self.stacks.find(&tables.parent, &tables.location, parent, location) {
            return id;
        }
        let id = tables.push_stack(parent, location);
        self.stacks.insert(&tables.parent, &tables.location, id);
        id
    }
}

fn location_hash(hasher: &RandomState, row: &Location, lines: &[Line]) -> u64 {
    let mut h = hasher.build_hasher();
    (row.mapping, row.address, row.is_folded).hash(&mut h);
    lines.hash(&mut h);
    h.finish()
}
