//! Encoding: a writer for pprof files. Converters from other formats and query responses use it.

mod table;

use flamestore_codec::wire::{put_bytes, put_number, put_varint};
use foldhash::fast::RandomState;
use hashbrown::HashTable;
use std::hash::BuildHasher;

use crate::profile::{Location, MISSING, Mapping, NO_MAPPING, Profile};
use table::Table;

/// Writes one uncompressed pprof file.
///
/// Strings, mappings, functions and locations are interned, so equal ones have the same id. String ids start at 0,
/// which is the empty string. Object ids start at 1, and 0 means none. The same calls always write the same bytes.
/// Methods only accept ids of the same writer; other ids become dangling references.
///
/// ```
/// use flamestore_pprof::encode::PprofWriter;
///
/// let mut w = PprofWriter::new();
/// w.sample_type("cpu", "nanoseconds");
/// let (leaf, root) = (w.frame("leaf"), w.frame("root"));
/// w.sample(&[leaf, root], &[10_000_000], &[]);
/// let profile = flamestore_pprof::decode(&w.finish(), 0).unwrap();
/// assert_eq!(profile.samples.len(), 1);
/// ```
#[derive(Default)]
pub struct PprofWriter {
    /// Complete encoded fields. The parts are concatenated at the end.
    sample_types: Vec<u8>,
    samples: Vec<u8>,
    rest: Vec<u8>,
    strings: Strings,
    mappings: Table,
    functions: Table,
    locations: Table,
    /// Buffer for the current message.
    message: Vec<u8>,
    packed: Vec<u8>,
}

/// A label of a sample.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum EncodedLabel<'a> {
    Text {
        key: &'a str,
        text: &'a str,
    },
    Number {
        key: &'a str,
        num: i64,
        unit: &'a str,
    },
    /// Text, as string ids of this writer.
    Interned {
        key: u32,
        text: u32,
    },
}

impl PprofWriter {
    pub fn new() -> Self {
        Self::default()
    }

    /// Interns a string and returns its id.
    pub fn string(&mut self, text: &str) -> u32 {
        self.strings.intern(text)
    }

    /// Adds a sample type. Each sample must have one value per sample type.
    pub fn sample_type(&mut self, kind: &str, unit: &str) {
        self.value_type(kind, unit);
        put_bytes(&mut self.sample_types, 1, &self.message);
    }

    /// Sets the period and its type. Call this only once.
    pub fn period(&mut self, kind: &str, unit: &str, period: i64) {
        self.value_type(kind, unit);
        put_bytes(&mut self.rest, 11, &self.message);
        put_number(&mut self.rest, 12, period as u64);
    }

    /// Sets the time, in nanoseconds since the epoch.
    pub fn time_nanos(&mut self, nanos: i64) {
        put_number(&mut self.rest, 9, nanos as u64);
    }

    pub fn duration_nanos(&mut self, nanos: i64) {
        put_number(&mut self.rest, 10, nanos as u64);
    }

    pub fn default_sample_type(&mut self, kind: &str) {
        let kind = self.strings.intern(kind);
        put_number(&mut self.rest, 14, u64::from(kind));
    }

    /// Returns the id of a mapping with only a file name, for code that is already symbolized.
    pub fn symbolized_mapping(&mut self, filename: &str) -> u64 {
        let mapping = Mapping {
            memory_start: 0,
            memory_limit: 0,
            file_offset: 0,
            filename: Default::default(),
            build_id: Default::default(),
            flags: 1,
        };
        let filename = self.string(filename);
        self.mapping(&mapping, filename, 0)
    }

    /// Interns a mapping and returns its id. `filename` and `build_id` are string ids of this writer and replace the
    /// fields of `mapping`.
    pub fn mapping(&mut self, mapping: &Mapping, filename: u32, build_id: u32) -> u64 {
        let out = &mut self.message;
        out.clear();
        put_number(out, 2, mapping.memory_start);
        put_number(out, 3, mapping.memory_limit);
        put_number(out, 4, mapping.file_offset);
        put_number(out, 5, u64::from(filename));
        put_number(out, 6, u64::from(build_id));
        for bit in 0..4 {
            put_number(out, 7 + bit, u64::from(mapping.flags >> bit & 1));
        }
        self.mappings.intern(3, out)
    }

    /// Interns a function and returns its id. Strings are passed as ids of this writer.
    pub fn function(&mut self, name: u32, system_name: u32, filename: u32, start_line: i64) -> u64 {
        let out = &mut self.message;
        out.clear();
        put_number(out, 2, u64::from(name));
        put_number(out, 3, u64::from(system_name));
        put_number(out, 4, u64::from(filename));
        put_number(out, 5, start_line as u64);
        self.functions.intern(5, out)
    }

    /// Interns a location and returns its id. `mapping` is an id or 0. `lines` are function ids with line numbers, the
    /// innermost inlined call first.
    pub fn location(&mut self, mapping: u64, address: u64, lines: &[(u64, i64)], is_folded: bool) -> u64 {
        let out = &mut self.message;
        out.clear();
        put_number(out, 2, mapping);
        put_number(out, 3, address);
        for (function, line) in lines {
            self.packed.clear();
            put_number(&mut self.packed, 1, *function);
            put_number(&mut self.packed, 2, *line as u64);
            put_bytes(out, 4, &self.packed);
        }
        put_number(out, 5, u64::from(is_folded));
        self.locations.intern(4, out)
    }

    /// Interns a location with only a function name and returns its id. Formats without more information use this.
    pub fn frame(&mut self, name: &str) -> u64 {
        let name = self.strings.intern(name);
        let function = self.function(name, name, 0, 0);
        self.location(0, 0, &[(function, 0)], false)
    }

    /// Adds a sample. `locations` are ids, the leaf first. `values` has one value per sample type.
    pub fn sample(&mut self, locations: &[u64], values: &[i64], labels: &[EncodedLabel<'_>]) {
        let (out, packed) = (&mut self.message, &mut self.packed);
        out.clear();
        packed.clear();
        locations.iter().for_each(|id| put_varint(packed, *id));
        put_bytes(out, 1, packed);
        packed.clear();
        values.iter().for_each(|v| put_varint(packed, *v as u64));
        put_bytes(out, 2, packed);
        for label in labels {
            packed.clear();
            match *label {
                EncodedLabel::Text { key, text } => {
                    put_number(packed, 1, u64::from(self.strings.intern(key)));
                    put_number(packed, 2, u64::from(self.strings.intern(text)));
                }
                EncodedLabel::Interned { key, text } => {
                    put_number(packed, 1, u64::from(key));
                    put_number(packed, 2, u64::from(text));
                }
                EncodedLabel::Number { key, num, unit } => {
                    put_number(packed, 1, u64::from(self.strings.intern(key)));
                    put_number(packed, 3, num as u64);
                    put_number(packed, 4, u64::from(self.strings.intern(unit)));
                }
            }
            put_bytes(out, 3, packed);
        }
        put_bytes(&mut self.samples, 2, out);
    }

    /// Returns the file. Its fields are in the order that the Go runtime uses, with strings last.
    pub fn finish(self) -> Vec<u8> {
        let tables = [self.mappings.bytes, self.locations.bytes, self.functions.bytes, self.strings.bytes, self.rest];
        let mut out = self.sample_types;
        out.reserve_exact(self.samples.len() + tables.iter().map(Vec::len).sum::<usize>());
        out.extend_from_slice(&self.samples);
        tables.iter().for_each(|table| out.extend_from_slice(table));
        out
    }

    fn value_type(&mut self, kind: &str, unit: &str) {
        let (kind, unit) = (self.strings.intern(kind), self.strings.intern(unit));
        self.message.clear();
        put_number(&mut self.message, 1, u64::from(kind));
        put_number(&mut self.message, 2, u64::from(unit));
    }
}

/// The string table, in encoded form.
struct Strings {
    bytes: Vec<u8>,
    /// The range of each string in `bytes`.
    ranges: Vec<(usize, usize)>,
    ids: HashTable<u32>,
    hasher: RandomState,
}

impl Default for Strings {
    fn default() -> Self {
        let mut strings =
            Strings { bytes: Vec::new(), ranges: Vec::new(), ids: HashTable::new(), hasher: RandomState::default() };
        strings.intern("");
        strings
    }
}

impl Strings {
    fn intern(&mut self, text: &str) -> u32 {
        let of = |id: &u32| {
            let (start, end) = self.ranges[*id as usize];
            &self.bytes[start..end]
        };
        let hash = self.hasher.hash_one(text.as_bytes());
        if let Some(id) = self.ids.find(hash, |id| of(id) == text.as_bytes()) {
            return *id;
        }
        let id = self.ranges.len() as u32;
        self.ids.insert_unique(hash, id, |id| self.hasher.hash_one(of(id)));
        put_bytes(&mut self.bytes, 6, text.as_bytes());
        self.ranges.push((self.bytes.len() - text.len(), self.bytes.len()));
        id
    }
}

/// Encodes a profile. Decoding the result gives an equivalent profile: equal objects may be merged, unused objects are
/// removed, and references to missing objects remain dangling.
pub fn encode_profile(profile: &Profile) -> Vec<u8> {
    /// An id that no object has.
    const DANGLING: u64 = u64::MAX >> 1;
    let mut w = PprofWriter::new();
    for t in &profile.sample_types {
        w.sample_type(profile.str(t.kind), profile.str(t.unit));
    }
    let mappings: Vec<u64> = profile
        .mappings
        .iter()
        .map(|m| {
            let (filename, build_id) = (w.string(profile.str(m.filename)), w.string(profile.str(m.build_id)));
            w.mapping(m, filename, build_id)
        })
        .collect();
    let functions: Vec<u64> = profile
        .functions
        .iter()
        .map(|f| {
            let [name, system_name, filename] = [f.name, f.system_name, f.filename].map(|s| w.string(profile.str(s)));
            w.function(name, system_name, filename, f.start_line)
        })
        .collect();
    let id_of = |ids: &[u64], index: u32| match index {
        NO_MAPPING => 0,
        MISSING => DANGLING,
        index => ids.get(index as usize).copied().unwrap_or(DANGLING),
    };
    let mut lines = Vec::new();
    let mut location_id = |l: &Location| {
        lines.clear();
        let of_location = &profile.lines[l.first_line as usize..l.end_line as usize];
        lines.extend(of_location.iter().map(|line| (id_of(&functions, line.function), line.line)));
        w.location(id_of(&mappings, l.mapping), l.address, &lines, l.is_folded)
    };
    let locations: Vec<u64> = profile.locations.iter().map(&mut location_id).collect();
    let mut stack = Vec::new();
    let mut labels = Vec::new();
    for (row, sample) in profile.samples.iter().enumerate() {
        stack.clear();
        stack.extend(profile.locations_of(sample).iter().map(|l| id_of(&locations, *l)));
        labels.clear();
        labels.extend(profile.labels_of(sample).iter().map(|l| {
            let key = profile.str(l.key);
            match profile.str(l.text) {
                "" => EncodedLabel::Number { key, num: l.num, unit: profile.str(l.num_unit) },
                text => EncodedLabel::Text { key, text },
            }
        }));
        w.sample(&stack, profile.values_of(row), &labels);
    }
    w.time_nanos(profile.time_nanos);
    w.duration_nanos(profile.duration_nanos);
    w.period(profile.str(profile.period_type.kind), profile.str(profile.period_type.unit), profile.period);
    w.default_sample_type(profile.str(profile.default_sample_type));
    w.finish()
}
