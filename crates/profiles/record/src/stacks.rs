//! A profile whose rows can be added and subtracted.

use std::collections::HashMap;
use std::sync::Arc;

pub(crate) use flamestore_model::frame::synthetic as frames;
use flamestore_model::{Fault, FaultId, ProfileType, QuantityKind};
use flamestore_pprof::encode::{EncodedLabel, PprofWriter};
use flamestore_pprof::{Line, Mapping, Profile, StrRef, ValueType};

use crate::budget::{MAX_RATE, period_nanos};

pub(crate) const MAX_PPROF_BYTES: usize = 32 << 20;
/// A merged profile keeps only the leaves of further stacks.
const MAX_MERGED_ROWS: usize = 50_000;
/// The texts that are copied out of a pprof may be this many times its greatest size.
const MAX_COPIES: usize = 8;
/// The texts of all frames of all rows, which take time to hash.
const MAX_FRAME_BYTES: usize = 1 << 30;

#[derive(Debug, Clone, PartialEq, Eq, Hash)]
pub(crate) struct Frame {
    pub(crate) function: Arc<str>,
    pub(crate) file: Arc<str>,
    pub(crate) line: i64,
    pub(crate) start_line: i64,
}

#[derive(Debug, Clone, PartialEq, Eq, Hash)]
pub(crate) enum Location {
    /// The innermost inlined call is first. The binary tells the library of native code.
    Named { frames: Vec<Frame>, binary: Option<Arc<str>> },
    /// The server can name it later, by the build id.
    Address { address: u64, start: u64, limit: u64, offset: u64, file: String, build_id: String },
}

impl Location {
    pub(crate) fn new(function: &str, file: &str, line: i64) -> Arc<Location> {
        let frames = vec![Frame { function: function.into(), file: file.into(), line, start_line: 0 }];
        Arc::new(Location::Named { frames, binary: None })
    }

    pub(crate) fn named(function: &str) -> Arc<Location> {
        Location::new(function, "", 0)
    }

    pub(crate) fn is(&self, function: &str) -> bool {
        matches!(self, Location::Named { frames, .. } if *frames[0].function == *function)
    }
}

#[derive(Debug, Clone, PartialEq, Eq, Hash)]
pub(crate) struct Row {
    /// The leaf is first.
    pub(crate) stack: Vec<Arc<Location>>,
    pub(crate) labels: Vec<(String, String)>,
}

#[derive(Debug, Clone, Default)]
pub struct Stacks {
    /// Types and units.
    pub(crate) columns: Vec<(String, String)>,
    period_type: (String, String),
    period: i64,
    pub(crate) start_nanos: i64,
    pub(crate) duration_nanos: i64,
    pub(crate) rows: HashMap<Row, Vec<i64>>,
}

/// Whether this sample type describes a moment.
fn is_level(kind: &str) -> bool {
    QuantityKind::of(&ProfileType { sample_type: kind.to_owned(), ..ProfileType::default() }) == QuantityKind::Level
}

impl Stacks {
    pub(crate) fn cpu() -> Self {
        Stacks::of_time("cpu")
    }

    pub(crate) fn wall() -> Self {
        Stacks::of_time("wall")
    }

    fn of_time(kind: &str) -> Self {
        let time = (kind.to_owned(), "nanoseconds".to_owned());
        Stacks { columns: vec![time.clone()], period_type: time, period: period_nanos(MAX_RATE), ..Stacks::default() }
    }

    pub(crate) fn with_period(&self, period: i64) -> Self {
        Stacks { period, ..self.clone() }
    }

    /// Reads a pprof, which may be compressed with gzip.
    pub fn decode(pprof: &[u8]) -> Result<Self, Fault> {
        Self::decode_within(pprof, MAX_PPROF_BYTES)
    }

    pub(crate) fn decode_within(pprof: &[u8], max_bytes: usize) -> Result<Self, Fault> {
        let profile = flamestore_pprof::decode(pprof, max_bytes)?;
        check_texts(&profile, max_bytes)?;
        let text = |text: StrRef| profile.str(text).to_owned();
        let pair = |of: &ValueType| (text(of.kind), text(of.unit));
        let mut stacks = Stacks {
            columns: profile.sample_types.iter().map(pair).collect(),
            period_type: pair(&profile.period_type),
            period: profile.period,
            start_nanos: profile.time_nanos,
            duration_nanos: profile.duration_nanos,
            rows: HashMap::new(),
        };
        let locations = locations(&profile);
        for (at, sample) in profile.samples.iter().enumerate() {
            let stack = profile.locations_of(sample).iter().filter_map(|at| locations.get(*at as usize).cloned());
            let texts = profile.labels_of(sample).iter().filter(|label| label.text.len > 0);
            let labels = texts.map(|label| (text(label.key), text(label.text))).collect();
            let mut stack: Vec<_> = stack.collect();
            // Go has such goroutines. The server would drop their samples.
            stack.extend(stack.is_empty().then(|| Location::named(frames::UNKNOWN)));
            stacks.add_row(Row { stack, labels }, profile.values_of(at));
        }
        Ok(stacks)
    }

    /// Adds to a profile with one column. The leaf is first.
    pub(crate) fn add(&mut self, stack: Vec<Arc<Location>>, value: i64) {
        self.add_row(Row { stack, labels: Vec::new() }, &[value]);
    }

    pub(crate) fn add_row(&mut self, row: Row, values: &[i64]) {
        let sums = self.rows.entry(row).or_insert_with(|| vec![0; self.columns.len()]);
        sums.iter_mut().zip(values).for_each(|(sum, value)| *sum = sum.saturating_add(*value));
    }

    /// Adds the rows of a profile with the same columns.
    pub(crate) fn add_all(&mut self, other: Stacks) {
        if self.columns.is_empty() {
            *self = other;
        } else {
            other.rows.into_iter().for_each(|(row, values)| self.add_row(row, &values));
        }
    }

    /// The total of a profile with one column.
    pub(crate) fn total(&self) -> i64 {
        self.rows.values().flatten().copied().fold(0, i64::saturating_add)
    }

    pub(crate) fn time_column(&self, wanted: &str) -> Option<usize> {
        self.columns.iter().position(|(kind, unit)| kind == wanted && unit == "nanoseconds")
    }

    /// Removes a label from all rows, and returns them by its values.
    pub(crate) fn split_by(mut self, label: &str) -> HashMap<Option<String>, Stacks> {
        let mut parts = HashMap::new();
        for (mut row, values) in std::mem::take(&mut self.rows) {
            let value = row.labels.extract_if(.., |(name, _)| name == label).last().map(|(_, value)| value);
            parts.entry(value).or_insert_with(|| self.clone()).add_row(row, &values);
        }
        parts
    }

    pub fn is_empty(&self) -> bool {
        self.rows.values().flatten().all(|value| *value == 0)
    }

    /// Multiplies a profile with one column, so that it has this total.
    pub(crate) fn scale_to(&mut self, total: i64) {
        let own = i128::from(self.total());
        for value in self.rows.values_mut().flatten() {
            *value = (i128::from(*value) * i128::from(total)).checked_div(own).unwrap_or(0) as i64;
        }
    }

    /// Returns the index and the name of each column that Go counts from the start of the process.
    pub(crate) fn cumulative_columns(&self) -> Vec<(usize, String)> {
        flamestore_pprof::counters::cumulative_columns(self)
    }

    /// Adds a later profile with the same columns. Levels are those of the later one.
    pub fn merge(&mut self, later: Stacks) {
        if self.columns.is_empty() {
            *self = later;
            return;
        }
        for at in (0..self.columns.len()).filter(|at| is_level(&self.columns[*at].0)) {
            self.rows.values_mut().for_each(|values| values[at] = 0);
        }
        let end = |stacks: &Stacks| stacks.start_nanos.saturating_add(stacks.duration_nanos);
        let end_nanos = end(self).max(end(&later));
        self.start_nanos = self.start_nanos.min(later.start_nanos);
        self.duration_nanos = end_nanos.saturating_sub(self.start_nanos);
        for (mut row, values) in later.rows {
            if self.rows.len() >= MAX_MERGED_ROWS && !self.rows.contains_key(&row) {
                row = Row { stack: row.stack.first().cloned().into_iter().collect(), labels: Vec::new() };
            }
            self.add_row(row, &values);
        }
    }

    /// Returns an uncompressed pprof.
    pub fn encode(&self) -> Vec<u8> {
        let mut out = PprofWriter::new();
        self.columns.iter().for_each(|(kind, unit)| out.sample_type(kind, unit));
        out.period(&self.period_type.0, &self.period_type.1, self.period);
        out.time_nanos(self.start_nanos);
        out.duration_nanos(self.duration_nanos);
        let mut ids = HashMap::new();
        for (row, values) in self.rows.iter().filter(|(_, values)| values.iter().any(|value| *value != 0)) {
            let id = |location| *ids.entry(Arc::as_ptr(location)).or_insert_with(|| write(location, &mut out));
            let stack: Vec<u64> = row.stack.iter().map(id).collect();
            let labels: Vec<_> = row.labels.iter().map(|(key, text)| EncodedLabel::Text { key, text }).collect();
            out.sample(&stack, values, &labels);
        }
        out.finish()
    }
}

/// A small pprof can refer to a long text very often.
fn check_texts(profile: &Profile, max_bytes: usize) -> Result<(), Fault> {
    let bytes = |texts: [StrRef; 2]| texts.iter().map(|text| text.len as usize).sum::<usize>();
    let of_functions: Vec<usize> = profile.functions.iter().map(|it| bytes([it.name, it.filename])).collect();
    let of_mapping = |location: &flamestore_pprof::Location| {
        let mapping = profile.mappings.get(location.mapping as usize);
        mapping.map_or(0, |mapping| bytes([mapping.filename, mapping.build_id]))
    };
    let labels = profile.samples.iter().flat_map(|sample| profile.labels_of(sample));
    let copied = (of_functions.iter().copied())
        .chain(profile.mappings.iter().map(|it| it.filename.len as usize))
        .chain(profile.locations.iter().filter(|it| lines(profile, it).is_empty()).map(of_mapping))
        .chain(labels.map(|label| bytes([label.key, label.text])))
        .chain(profile.sample_types.iter().map(|it| bytes([it.kind, it.unit])));

    let of_line = |line: &Line| size_of::<Frame>() + of_functions.get(line.function as usize).unwrap_or(&0);
    let of_location = |location| of_mapping(location) + lines(profile, location).iter().map(of_line).sum::<usize>();
    let of_locations: Vec<usize> = profile.locations.iter().map(of_location).collect();
    let frames = profile.samples.iter().flat_map(|sample| profile.locations_of(sample));
    let hashed = frames.filter_map(|at| of_locations.get(*at as usize).copied());
    if copied.fold(0, usize::saturating_add) > MAX_COPIES.saturating_mul(max_bytes)
        || hashed.fold(0, usize::saturating_add) > MAX_FRAME_BYTES
    {
        return Err(Fault::of(FaultId::ProfileTooLarge, "the profile repeats long texts too often"));
    }
    Ok(())
}

fn lines<'a>(profile: &'a Profile, location: &flamestore_pprof::Location) -> &'a [Line] {
    profile.lines.get(location.first_line as usize..location.end_line as usize).unwrap_or_default()
}

fn locations(profile: &Profile) -> Vec<Arc<Location>> {
    let text = |text| Arc::<str>::from(profile.str(text));
    let functions: Vec<_> = profile.functions.iter().map(|f| (text(f.name), text(f.filename), f.start_line)).collect();
    let binaries: Vec<_> = profile.mappings.iter().map(|mapping| text(mapping.filename)).collect();
    let frame = |line: &Line| {
        let (function, file, start_line) = functions.get(line.function as usize)?.clone();
        Some(Frame { function, file, line: line.line, start_line })
    };
    let location = |location: &flamestore_pprof::Location| {
        let frames: Vec<Frame> = lines(profile, location).iter().filter_map(frame).collect();
        match profile.mappings.get(location.mapping as usize) {
            _ if !frames.is_empty() => {
                let binary = binaries.get(location.mapping as usize).filter(|path| !path.is_empty());
                Arc::new(Location::Named { frames, binary: binary.cloned() })
            }
            Some(mapping) => Arc::new(Location::Address {
                address: location.address,
                start: mapping.memory_start,
                limit: mapping.memory_limit,
                offset: mapping.file_offset,
                file: profile.str(mapping.filename).to_owned(),
                build_id: profile.str(mapping.build_id).to_owned(),
            }),
            None => Location::named(frames::UNKNOWN),
        }
    };
    profile.locations.iter().map(location).collect()
}

fn write(location: &Location, out: &mut PprofWriter) -> u64 {
    match location {
        Location::Named { frames, binary } => {
            let line = |frame: &Frame| {
                let name = out.string(&frame.function);
                let file = out.string(&frame.file);
                (out.function(name, name, file, frame.start_line), frame.line)
            };
            let lines: Vec<_> = frames.iter().map(line).collect();
            let mapping = binary.as_ref().map_or(0, |binary| out.symbolized_mapping(binary));
            out.location(mapping, 0, &lines, false)
        }
        Location::Address { address, start, limit, offset, file, build_id } => {
            let none = StrRef::default();
            let memory_start = *start;
            let memory_limit = *limit;
            let file_offset = *offset;
            let mapping = Mapping { memory_start, memory_limit, file_offset, filename: none, build_id: none, flags: 0 };
            let file = out.string(file);
            let build_id = out.string(build_id);
            let mapping = out.mapping(&mapping, file, build_id);
            out.location(mapping, *address, &[], false)
        }
    }
}

#[cfg(test)]
pub(crate) mod tests {
    use super::*;

    /// Functions with their allocated bytes and those in use.
    pub(crate) fn heap(rows: &[(&str, i64, i64)]) -> Stacks {
        let mut out = PprofWriter::new();
        out.sample_type("alloc_space", "bytes");
        out.sample_type("inuse_space", "bytes");
        for (function, allocated, in_use) in rows {
            let frame = out.frame(function);
            out.sample(&[frame], &[*allocated, *in_use], &[]);
        }
        Stacks::decode(&out.finish()).unwrap()
    }

    #[test]
    fn a_small_profile_cannot_repeat_a_long_text_without_end() {
        let long = "x".repeat(100_000);
        let decode = |frames: usize, labels: usize| {
            let mut out = PprofWriter::new();
            out.sample_type("cpu", "nanoseconds");
            let frame = out.frame(&long);
            let labels: Vec<_> = (0..labels).map(|_| EncodedLabel::Text { key: "key", text: &long }).collect();
            out.sample(&vec![frame; frames], &[1], &labels);
            Stacks::decode_within(&out.finish(), 256 << 10).map(drop).map_err(|fault| fault.id)
        };
        assert_eq!(decode(3, 3), Ok(()));
        assert_eq!(decode(3, 400), Err(FaultId::ProfileTooLarge));
        assert_eq!(decode(20_000, 0), Err(FaultId::ProfileTooLarge));
    }

    #[test]
    fn a_named_frame_keeps_its_binary() {
        let frames = vec![Frame { function: "price".into(), file: "".into(), line: 0, start_line: 0 }];
        let stack = vec![Arc::new(Location::Named { frames, binary: Some("/opt/shop".into()) })];
        let mut stacks = Stacks::cpu();
        stacks.add_row(Row { stack, labels: Vec::new() }, &[7]);
        assert_eq!(Stacks::decode(&stacks.encode()).unwrap().rows, stacks.rows);
    }

    #[test]
    fn a_merge_adds_amounts_and_keeps_the_last_levels() {
        let mut all = Stacks::default();
        all.merge(Stacks { start_nanos: 10, duration_nanos: 5, ..heap(&[("a", 1, 7), ("b", 2, 9)]) });
        all.merge(Stacks { start_nanos: 15, duration_nanos: 5, ..heap(&[("a", 3, 4)]) });
        assert_eq!(all.rows, heap(&[("a", 4, 4), ("b", 2, 0)]).rows);
        assert_eq!((all.start_nanos, all.duration_nanos), (10, 10));
    }
}
