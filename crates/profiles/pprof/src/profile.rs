//! A decoded pprof in columns, without separate heap allocations for strings, samples or locations.
//!
//! Ids of the file are replaced by indexes, and strings by ranges of [`Profile::text`]. The format is defined by
//! `profile.proto` of google/pprof.

use std::fmt;

pub use flamestore_model::senders::Spy;

/// A string: a range of [`Profile::text`] that is valid UTF-8. `len == 0` is the empty string.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, Default)]
pub struct StrRef {
    pub offset: u32,
    pub len: u32,
}

/// A location without a mapping.
pub const NO_MAPPING: u32 = u32::MAX;

/// Used instead of an index if the file refers to an object that it does not contain. Normalising drops samples with
/// such references.
pub const MISSING: u32 = u32::MAX - 1;

#[derive(Debug, Clone, Copy, Default)]
pub struct ValueType {
    pub kind: StrRef,
    pub unit: StrRef,
}

#[derive(Debug, Clone, Copy)]
pub struct Function {
    pub name: StrRef,
    pub system_name: StrRef,
    pub filename: StrRef,
    pub start_line: i64,
}

#[derive(Debug, Clone, Copy)]
pub struct Mapping {
    pub memory_start: u64,
    pub memory_limit: u64,
    pub file_offset: u64,
    pub filename: StrRef,
    pub build_id: StrRef,
    /// Bits: 0 has_functions, 1 has_filenames, 2 has_line_numbers, 3 has_inline_frames.
    pub flags: u8,
}

#[derive(Debug, Clone, Copy)]
pub struct Location {
    /// Index in [`Profile::mappings`], [`NO_MAPPING`] or [`MISSING`].
    pub mapping: u32,
    pub address: u64,
    pub is_folded: bool,
    /// Half-open range in [`Profile::lines`], the innermost inlined call first.
    pub first_line: u32,
    pub end_line: u32,
}

#[derive(Debug, Clone, Copy)]
pub struct Line {
    /// Index in [`Profile::functions`], or [`MISSING`].
    pub function: u32,
    pub line: i64,
}

/// One row. Its values are `values[row * sample_types.len()..][..sample_types.len()]`.
#[derive(Debug, Clone, Copy)]
pub struct Sample {
    /// Half-open range in [`Profile::sample_locations`], the leaf first.
    pub first_location: u32,
    pub end_location: u32,
    /// Half-open range in [`Profile::labels`].
    pub first_label: u32,
    pub end_label: u32,
}

#[derive(Debug, Clone, Copy)]
pub struct SampleLabel {
    pub key: StrRef,
    /// Text value. Empty for a numeric label.
    pub text: StrRef,
    pub num: i64,
    pub num_unit: StrRef,
}

/// A decoded pprof file. It may have several sample types.
#[derive(Debug, Clone, Default)]
pub struct Profile {
    /// The inflated file, followed by strings that normalising has changed.
    pub text: Vec<u8>,
    pub sample_types: Vec<ValueType>,
    pub period_type: ValueType,
    pub period: i64,
    pub time_nanos: i64,
    pub duration_nanos: i64,
    pub default_sample_type: StrRef,
    pub functions: Vec<Function>,
    pub mappings: Vec<Mapping>,
    pub locations: Vec<Location>,
    pub lines: Vec<Line>,
    pub samples: Vec<Sample>,
    /// Size of the samples in the inflated file, in bytes.
    pub sample_bytes: usize,
    /// The stacks of all samples, concatenated. Entries are indexes in [`Profile::locations`], or [`MISSING`].
    pub sample_locations: Vec<u32>,
    /// The values of all samples, in row-major order.
    pub values: Vec<i64>,
    pub labels: Vec<SampleLabel>,
    /// Whether the file has a known mistake of the .NET profiler: functions have no ids, and lines refer to a function
    /// by the id of the location at the same position. Decoding supports this. `check` rejects such files from other
    /// clients.
    pub functions_lack_ids: bool,
}

impl Profile {
    pub fn bytes_of(&self, s: StrRef) -> &[u8] {
        &self.text[s.offset as usize..(s.offset + s.len) as usize]
    }

    /// Returns the text of a string.
    pub fn str(&self, s: StrRef) -> &str {
        // Decoding has checked the UTF-8, so the fallback is never used. The second check is cheap enough to avoid
        // `unsafe`.
        std::str::from_utf8(self.bytes_of(s)).unwrap_or("")
    }

    /// Appends a string to the text. It is empty if the text is full.
    pub fn add_text(&mut self, text: &str) -> StrRef {
        let Ok(end) = u32::try_from(self.text.len() + text.len()) else { return StrRef::default() };
        let offset = self.text.len() as u32;
        self.text.extend_from_slice(text.as_bytes());
        StrRef { offset, len: end - offset }
    }

    /// Returns its heap memory in bytes.
    pub fn held_bytes(&self) -> usize {
        self.text.capacity()
            + of(&self.sample_types)
            + of(&self.functions)
            + of(&self.mappings)
            + of(&self.locations)
            + of(&self.lines)
            + of(&self.samples)
            + of(&self.sample_locations)
            + of(&self.values)
            + of(&self.labels)
    }

    pub fn values_of(&self, row: usize) -> &[i64] {
        let n = self.sample_types.len();
        &self.values[row * n..(row + 1) * n]
    }

    pub fn locations_of(&self, sample: &Sample) -> &[u32] {
        &self.sample_locations[sample.first_location as usize..sample.end_location as usize]
    }

    pub fn labels_of(&self, sample: &Sample) -> &[SampleLabel] {
        &self.labels[sample.first_label as usize..sample.end_label as usize]
    }
}

/// The normalised samples of one label group, as columns. `rows` are indexes in [`Profile::samples`].
#[derive(Debug, Clone, Default)]
pub struct Group {
    /// Text labels of the samples, which become series labels. They are sorted by name, and names are unique. Span and
    /// trace ids are not included.
    pub labels: Vec<(StrRef, StrRef)>,
    pub rows: Vec<u32>,
    /// One id per row, or empty if no sample of the group has one. 0: none. `{:016x}` gives the original text.
    pub span_ids: Vec<u64>,
    /// One id per row, or empty if no sample of the group has one. 0: none. `{:032x}` gives the original text.
    pub trace_ids: Vec<u128>,
}

/// A normalised pprof, ready to be stored. It has no bad samples and no unused objects, and each stack occurs once per
/// label group.
#[derive(Debug, Clone, Default)]
pub struct Normalized {
    /// The profile without sample labels. The relevant labels are in `groups`.
    pub profile: Profile,
    /// Groups in the order in which they first appear in the file. Each sample is in exactly one group.
    pub groups: Vec<Group>,
    pub dropped: Dropped,
}

impl Normalized {
    /// Returns its heap memory in bytes.
    pub fn held_bytes(&self) -> usize {
        let of_group = |g: &Group| of(&g.labels) + of(&g.rows) + of(&g.span_ids) + of(&g.trace_ids);
        self.profile.held_bytes() + of(&self.groups) + self.groups.iter().map(of_group).sum::<usize>()
    }
}

/// Returns the heap memory of a column in bytes.
fn of<T>(column: &Vec<T>) -> usize {
    column.capacity() * size_of::<T>()
}

/// Number of samples that normalising dropped, by the first reason that applied.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub struct Dropped {
    /// All values were zero, so no information was lost.
    pub zero: u64,
    /// A value was negative.
    pub negative: u64,
    /// The stack referred to a location, function or mapping that is not in the file, or to a location without
    /// information.
    pub dangling: u64,
    /// The sample had no stack.
    pub stackless: u64,
}

impl Dropped {
    /// Returns the number of samples that were dropped because of client errors.
    pub fn broken(&self) -> u64 {
        self.negative + self.dangling + self.stackless
    }

    /// Returns a copy without samples whose values were all zero.
    pub fn lossy(&self) -> Dropped {
        Dropped { zero: 0, ..*self }
    }

    pub fn add(&mut self, other: &Dropped) {
        self.zero += other.zero;
        self.negative += other.negative;
        self.dangling += other.dangling;
        self.stackless += other.stackless;
    }
}

impl fmt::Display for Dropped {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let parts = [
            (self.zero, "with zeros only"),
            (self.negative, "with a negative value"),
            (self.dangling, "with a missing location, function or mapping"),
            (self.stackless, "without a stack"),
        ];
        let mut first = true;
        for (count, words) in parts.into_iter().filter(|(count, _)| *count > 0) {
            write!(f, "{}{count} {words}", if first { "" } else { ", " })?;
            first = false;
        }
        if first { f.write_str("none") } else { Ok(()) }
    }
}

/// Options for normalising. By default there are no limits and no repairs. The write-ahead log contains the options of
/// each profile, so that a replay has the same result.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub struct NormalizeOptions {
    /// Maximum stack depth in locations. Deeper stacks lose their leaf side. Repairing Go stacks may then add up to 440
    /// locations. 0: no limit.
    pub max_depth: u32,
    /// Maximum string length in bytes. Longer strings keep their end. 0: no limit.
    pub max_symbol_bytes: u32,
    /// Maximum size of the inflated file in bytes. 0: no separate limit.
    pub max_inflated_bytes: u32,
    /// Whether to remove Go's shape type arguments and to repair stacks that the Go runtime truncated.
    pub go: bool,
    /// The client type, which selects repairs of its known mistakes.
    pub spy: Spy,
}
