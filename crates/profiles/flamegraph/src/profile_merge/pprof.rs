//! Writes merged profiles as a pprof, that is, one `Profile` message of `profile.proto`. The bytes are produced in
//! chunks.

use std::borrow::Borrow;

use flamestore_codec::wire::{put_bytes, put_number, put_varint};
use flamestore_model::ProfileType;
use flamestore_stacks::tables::{NO_MAPPING, ROOT};

use crate::profile_merge::{GoPgo, NONE, ProfileMerge, Tables};

/// Metadata of the pprof, and options for writing it.
#[derive(Debug, Clone, Default)]
pub struct PprofMeta {
    pub profile_type: ProfileType,
    /// End of the merged time in nanoseconds since the epoch. The time of the pprof is its duration before that.
    pub end_nanos: i64,
    /// 0 if it is unknown.
    pub duration_nanos: i64,
    /// `go tool pprof` prints it above its reports.
    pub comment: Option<String>,
    pub go_pgo: Option<GoPgo>,
}

impl PprofMeta {
    /// Returns the usual period of the profile type, as merging does not keep the original period.
    fn period(&self) -> u64 {
        match self.profile_type.name.as_str() {
            "process_cpu" => 1_000_000_000,
            "memory" => 524_288,
            _ => 1,
        }
    }
}

/// Field numbers of `Profile`.
mod profile {
    pub(super) const SAMPLE_TYPE: u32 = 1;
    pub(super) const SAMPLE: u32 = 2;
    pub(super) const MAPPING: u32 = 3;
    pub(super) const LOCATION: u32 = 4;
    pub(super) const FUNCTION: u32 = 5;
    pub(super) const STRING_TABLE: u32 = 6;
    pub(super) const TIME_NANOS: u32 = 9;
    pub(super) const DURATION_NANOS: u32 = 10;
    pub(super) const PERIOD_TYPE: u32 = 11;
    pub(super) const PERIOD: u32 = 12;
    pub(super) const COMMENT: u32 = 13;
    pub(super) const DEFAULT_SAMPLE_TYPE: u32 = 14;
}

/// Minimum size of a chunk except for the last one. A chunk is longer by one message of the pprof at most.
pub const PPROF_CHUNK_BYTES: usize = 64 << 10;

impl ProfileMerge {
    /// Writes an uncompressed pprof with one sample type. Without samples, the type has no name.
    pub fn to_pprof(&self, meta: &PprofMeta) -> Vec<u8> {
        let concat = |chunks: &mut dyn Iterator<Item = Vec<u8>>| {
            let mut out = Vec::new();
            chunks.for_each(|chunk| out.extend_from_slice(&chunk));
            out
        };
        match meta.go_pgo {
            Some(options) => concat(&mut PprofChunks::new(self.for_go_pgo(options), meta.clone())),
            None => concat(&mut PprofChunks::new(self, meta.clone())),
        }
    }

    /// Like [`ProfileMerge::to_pprof`], but returns an iterator that produces the bytes in chunks on demand.
    pub fn into_chunks(self, meta: PprofMeta) -> PprofChunks<ProfileMerge> {
        match meta.go_pgo {
            Some(options) => PprofChunks::new(self.for_go_pgo(options), meta),
            None => PprofChunks::new(self, meta),
        }
    }
}

/// The smallest pprof that tools accept: one unnamed sample type. flamectl tells it by its size.
const EMPTY_PPROF: [u8; 4] = [0x0a, 0, 0x32, 0];

/// The next row to write. Messages are written before the messages to which they refer, so that unused rows can be
/// skipped.
#[derive(Debug, Clone, Copy)]
enum Stage {
    Head,
    Samples(usize),
    Locations(usize),
    Functions(usize),
    Mappings(usize),
    Strings(usize),
    Done,
}

/// A string in the string table of the pprof.
#[derive(Debug)]
enum Text {
    OfTables(u32),
    OfMeta(String),
}

/// The bytes of a pprof in chunks of about [`PPROF_CHUNK_BYTES`]. Ids in the file are row numbers plus one, and strings
/// get new numbers. Besides the merge, this needs a few bytes of memory for each row and string.
#[derive(Debug)]
pub struct PprofChunks<M> {
    merge: M,
    meta: PprofMeta,
    stage: Stage,
    out: Vec<u8>,
    /// Buffer for the current message.
    message: Vec<u8>,
    inner: Vec<u8>,
    /// Whether each location is used.
    locations: Vec<bool>,
    functions: Vec<bool>,
    mappings: Vec<bool>,
    /// The strings of the file so far.
    strings: Vec<Text>,
    /// For each string of the tables, its number in the file.
    numbers: Vec<u32>,
}

impl<M: Borrow<ProfileMerge>> Iterator for PprofChunks<M> {
    type Item = Vec<u8>;

    fn next(&mut self) -> Option<Vec<u8>> {
        while self.out.len() < PPROF_CHUNK_BYTES {
            match self.step() {
                Stage::Done => break,
                next => self.stage = next,
            }
        }
        (!self.out.is_empty()).then(|| std::mem::take(&mut self.out))
    }
}

impl<M: Borrow<ProfileMerge>> PprofChunks<M> {
    fn new(merge: M, meta: PprofMeta) -> Self {
        let tables = &merge.borrow().tables;
        let mut numbers = vec![NONE; tables.strings.len()];
        numbers[0] = 0;
        let is_empty = merge.borrow().is_empty();
        PprofChunks {
            stage: if is_empty { Stage::Done } else { Stage::Head },
            out: if is_empty { EMPTY_PPROF.into() } else { Vec::new() },
            message: Vec::new(),
            inner: Vec::new(),
            locations: vec![false; tables.locations.len()],
            functions: vec![false; tables.functions.len()],
            mappings: vec![false; tables.mappings.len()],
            strings: vec![Text::OfTables(0)],
            numbers,
            merge,
            meta,
        }
    }

    fn tables(&self) -> &Tables {
        &self.merge.borrow().tables
    }

    /// Writes the next message and returns the next stage.
    fn step(&mut self) -> Stage {
        match self.stage {
            Stage::Head => {
                self.head();
                Stage::Samples(0)
            }
            Stage::Samples(from) => {
                let values = &self.merge.borrow().values;
                match (from..values.len()).find(|stack| values[*stack] != 0) {
                    Some(stack) => {
                        self.sample(stack as u32, values[stack]);
                        Stage::Samples(stack + 1)
                    }
                    None => Stage::Locations(0),
                }
            }
            Stage::Locations(from) => match next_used(&self.locations, from) {
                Some(row) => {
                    self.location(row as u32);
                    Stage::Locations(row + 1)
                }
                None => Stage::Functions(0),
            },
            Stage::Functions(from) => match next_used(&self.functions, from) {
                Some(row) => {
                    self.function(row);
                    Stage::Functions(row + 1)
                }
                None => Stage::Mappings(0),
            },
            Stage::Mappings(from) => match next_used(&self.mappings, from) {
                Some(row) => {
                    self.mapping(row);
                    Stage::Mappings(row + 1)
                }
                None => Stage::Strings(0),
            },
            Stage::Strings(from) => match self.strings.get(from) {
                Some(text) => {
                    let text = match text {
                        Text::OfTables(id) => self.merge.borrow().tables.strings.get(*id),
                        Text::OfMeta(text) => text,
                    };
                    put_bytes(&mut self.out, profile::STRING_TABLE, text.as_bytes());
                    Stage::Strings(from + 1)
                }
                None => Stage::Done,
            },
            Stage::Done => Stage::Done,
        }
    }

    fn head(&mut self) {
        let t = self.meta.profile_type.clone();
        self.value_type(profile::SAMPLE_TYPE, &t.sample_type, &t.sample_unit);
        if !(t.period_type.is_empty() && t.period_unit.is_empty()) {
            self.value_type(profile::PERIOD_TYPE, &t.period_type, &t.period_unit);
        }
        let default_sample_type = self.text(&t.sample_type);
        put_number(&mut self.out, profile::DEFAULT_SAMPLE_TYPE, default_sample_type);
        put_number(&mut self.out, profile::PERIOD, self.meta.period());
        let time_nanos = self.meta.end_nanos.saturating_sub(self.meta.duration_nanos);
        put_number(&mut self.out, profile::TIME_NANOS, time_nanos as u64);
        put_number(&mut self.out, profile::DURATION_NANOS, self.meta.duration_nanos as u64);
        if let Some(comment) = self.meta.comment.take() {
            let comment = self.text(&comment);
            put_number(&mut self.out, profile::COMMENT, comment);
        }
    }

    /// Returns the number of a text that is not in the tables. Only used for the few strings of the metadata, before
    /// all others.
    fn text(&mut self, text: &str) -> u64 {
        let same = |known: &Text| match known {
            Text::OfTables(_) => text.is_empty(),
            Text::OfMeta(known) => known == text,
        };
        let known = self.strings.iter().position(same);
        let number = known.unwrap_or_else(|| {
            self.strings.push(Text::OfMeta(text.to_owned()));
            self.strings.len() - 1
        });
        number as u64
    }

    fn string(&mut self, id: u32) -> u64 {
        let number = &mut self.numbers[id as usize];
        if *number == NONE {
            *number = self.strings.len() as u32;
            self.strings.push(Text::OfTables(id));
        }
        u64::from(*number)
    }

    fn value_type(&mut self, field: u32, kind: &str, unit: &str) {
        let (kind, unit) = (self.text(kind), self.text(unit));
        put_number(&mut self.message, 1, kind);
        put_number(&mut self.message, 2, unit);
        self.end(field);
    }

    fn sample(&mut self, stack: u32, value: i64) {
        let tables = &self.merge.borrow().tables;
        let mut node = stack;
        while node != ROOT {
            let location = tables.location[node as usize];
            self.locations[location as usize] = true;
            put_varint(&mut self.inner, u64::from(location) + 1);
            node = tables.parent[node as usize];
        }
        put_bytes(&mut self.message, 1, &self.inner);
        self.inner.clear();
        put_varint(&mut self.inner, value as u64);
        put_bytes(&mut self.message, 2, &self.inner);
        self.inner.clear();
        self.end(profile::SAMPLE);
    }

    fn location(&mut self, id: u32) {
        let tables = &self.merge.borrow().tables;
        let row = tables.locations[id as usize];
        put_number(&mut self.message, 1, u64::from(id) + 1);
        let mut address = row.address;
        if row.mapping != NO_MAPPING {
            let mapping = tables.mappings[row.mapping as usize];
            if address < mapping.memory_limit && address != 0 {
                address += load_base(mapping.memory_start, mapping.memory_limit);
            }
            self.mappings[row.mapping as usize] = true;
            put_number(&mut self.message, 2, u64::from(row.mapping) + 1);
        }
        put_number(&mut self.message, 3, address);
        for line in tables.lines_of(id) {
            self.functions[line.function as usize] = true;
            put_number(&mut self.inner, 1, u64::from(line.function) + 1);
            put_number(&mut self.inner, 2, line.line as u64);
            put_bytes(&mut self.message, 4, &self.inner);
            self.inner.clear();
        }
        put_number(&mut self.message, 5, row.is_folded.into());
        self.end(profile::LOCATION);
    }

    fn function(&mut self, id: usize) {
        let row = self.tables().functions[id];
        put_number(&mut self.message, 1, id as u64 + 1);
        for (field, text) in [(2, row.name), (3, row.system_name), (4, row.filename)] {
            let text = self.string(text);
            put_number(&mut self.message, field, text);
        }
        put_number(&mut self.message, 5, row.start_line as u64);
        self.end(profile::FUNCTION);
    }

    fn mapping(&mut self, id: usize) {
        let row = self.tables().mappings[id];
        put_number(&mut self.message, 1, id as u64 + 1);
        let base = load_base(row.memory_start, row.memory_limit);
        put_number(&mut self.message, 2, row.memory_start + base);
        put_number(&mut self.message, 3, row.memory_limit + base);
        put_number(&mut self.message, 4, row.file_offset);
        for (field, text) in [(5, row.filename), (6, row.build_id)] {
            let text = self.string(text);
            put_number(&mut self.message, field, text);
        }
        for bit in 0..4 {
            put_number(&mut self.message, 7 + bit, u64::from(row.flags >> bit & 1));
        }
        self.end(profile::MAPPING);
    }

    fn end(&mut self, field: u32) {
        put_bytes(&mut self.out, field, &self.message);
        self.message.clear();
    }
}

/// The shift of the addresses of a mapping. `go tool pprof` does not translate those of a mapping that starts at 0.
fn load_base(memory_start: u64, memory_limit: u64) -> u64 {
    const USUAL_BASE: u64 = 0x40_0000;
    if memory_start == 0 && (1..1 << 62).contains(&memory_limit) { USUAL_BASE } else { 0 }
}

fn next_used(rows: &[bool], from: usize) -> Option<usize> {
    (from..rows.len()).find(|row| rows[*row])
}
