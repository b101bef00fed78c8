//! Decoding: one pass over the bytes fills the columns, and a second pass over the columns resolves references.
//!
//! This code is performance-critical, because it processes every upload. `benches/decode.rs` measures it.
//!
//! Fields may be in any order, and repeated fields may be packed or not. During the first pass, a string reference is
//! the number of the string and an object reference is a slot of [`Ids`]. Both are resolved when all tables are known.
//! Allocations never depend on counts that the file declares, so memory is proportional to the file size.

mod ids;

use flamestore_codec::reader::{BYTES, Broken, VARINT, WireReader};
use flamestore_model::{Fault, FaultId};

use crate::inflate::inflate;
use crate::profile::{
    Function, Line, Location, MISSING, Mapping, NO_MAPPING, Profile, Sample, SampleLabel, StrRef, ValueType,
};
use ids::Ids;

/// Maximum number of sample types of one profile. Each becomes a separate series. Known clients send at most a dozen.
pub const MAX_SAMPLE_TYPES: usize = 100;
/// Maximum number of mappings of one profile. The largest known programs have a few thousand.
pub const MAX_MAPPINGS: usize = 1 << 16;
/// The columns of larger profiles grow as needed.
const MAX_RESERVED_FOR_BYTES: usize = 128 << 10;
/// Minimum size of a function without an id together with its location.
const MIN_BYTES_WITHOUT_ID: usize = 6;
/// The most memory that one byte of a file takes in the columns.
const MAX_COLUMN_BYTES_PER_BYTE: usize = 16;

/// Decodes a pprof file, gzip or plain.
///
/// `max_inflated` is the maximum uncompressed size in bytes. If it is 0, the limit is 2 GiB. The error id is
/// `profile_size_limit` if the file is too large, and `malformed_profile` if it is malformed. The kind is `Invalid`, or
/// `Unprocessable` if the bytes are not a pprof (an incomplete gzip file or a different message). References to
/// locations, functions and mappings that are not in the file do not cause an error; they become [`MISSING`]. If two
/// objects have the same id, references mean the later one.
pub fn decode(raw: &[u8], max_inflated: usize) -> Result<Profile, Fault> {
    decode_within(raw, max_inflated, usize::MAX)
}

/// Like [`decode`], but also refuses a file whose columns would take more than `max_column_bytes` of memory.
pub fn decode_within(raw: &[u8], max_inflated: usize, max_column_bytes: usize) -> Result<Profile, Fault> {
    let text = inflate(raw, max_inflated)?;
    let mut scan = Scan::default();
    scan.profile(&text, max_column_bytes).map_err(|Broken(why)| {
        Fault::of(FaultId::ProfileNotPprof, format!("the profile is not a pprof message: {why}"))
    })?;
    if scan.is_full {
        let limit = format_args!("{max_column_bytes} bytes");
        return Err(Fault::over(FaultId::ProfileTooLarge, "the decoded profile is larger than allowed", limit));
    }
    scan.resolve(text)
}

fn malformed(message: String) -> Fault {
    Fault::of(FaultId::ProfileMalformed, message)
}

/// The result of the first pass.
#[derive(Default)]
struct Scan {
    profile: Profile,
    strings: Vec<StrRef>,
    locations: Ids,
    functions: Ids,
    mappings: Ids,
    /// Number of sample types in the file. If there are too many, only their number is kept.
    sample_types: usize,
    mappings_seen: usize,
    functions_without_id: usize,
    /// Upper limit for functions without an id, because each needs a location in the file.
    max_functions_without_id: usize,
    location_without_id: bool,
    /// Number of values of the first sample. All samples must have the same number.
    values_per_sample: Option<usize>,
    mismatch: Option<ValueCountMismatch>,
    /// The pass has stopped at the limit of memory.
    is_full: bool,
}

/// A sample whose number of values differs from that of the first.
#[derive(Clone, Copy)]
struct ValueCountMismatch {
    sample: usize,
    values: usize,
}

/// Reads a string reference, which is resolved when the string table is known.
#[inline]
fn string(fields: &mut WireReader<'_>) -> Result<StrRef, Broken> {
    // If the number does not fit into 32 bits, it is out of range for any string table. `u32::MAX` is out of range,
    // too.
    fields.varint().map(|number| StrRef { offset: u32::try_from(number).unwrap_or(u32::MAX), len: 0 })
}

/// Returns a bit set of the known field numbers of a message.
const fn known(numbers: &[u32]) -> u32 {
    let mut set = 0;
    let mut at = 0;
    while at < numbers.len() {
        set |= 1 << numbers[at];
        at += 1;
    }
    set
}

/// The first pass. Field numbers are those of `profile.proto`.
impl Scan {
    fn profile(&mut self, text: &[u8], max_column_bytes: usize) -> Result<(), Broken> {
        const KNOWN: u32 = known(&[1, 2, 3, 4, 5, 6, 9, 10, 11, 12, 14]);
        self.max_functions_without_id = text.len() / MIN_BYTES_WITHOUT_ID;
        if text.len() <= MAX_RESERVED_FOR_BYTES {
            self.reserve(text.len());
        }
        let is_large = text.len() > max_column_bytes / MAX_COLUMN_BYTES_PER_BYTE;
        let mut fields = WireReader::new(text);
        while !fields.is_done() {
            if is_large && self.most_bytes_after(fields.clone())? > max_column_bytes {
                self.is_full = true;
                break;
            }
            match fields.key()? {
                (2, BYTES) => {
                    let message = fields.message()?;
                    self.profile.sample_bytes += message.range().1;
                    self.sample(message)?;
                }
                (4, BYTES) => self.location(fields.message()?)?,
                (5, BYTES) => self.function(fields.message()?)?,
                (6, BYTES) => {
                    let (offset, len) = fields.message()?.range();
                    self.strings.push(StrRef { offset: offset as u32, len: len as u32 });
                }
                (3, BYTES) => self.mapping(fields.message()?)?,
                (1, BYTES) => {
                    let mut found = ValueType::default();
                    value_type(fields.message()?, &mut found)?;
                    self.sample_types += 1;
                    if self.sample_types <= MAX_SAMPLE_TYPES {
                        self.profile.sample_types.push(found);
                    }
                }
                (9, VARINT) => self.profile.time_nanos = fields.varint()? as i64,
                (10, VARINT) => self.profile.duration_nanos = fields.varint()? as i64,
                (11, BYTES) => value_type(fields.message()?, &mut self.profile.period_type)?,
                (12, VARINT) => self.profile.period = fields.varint()? as i64,
                (14, VARINT) => self.profile.default_sample_type = string(&mut fields)?,
                other => fields.skip(other, KNOWN)?,
            }
        }
        Ok(())
    }

    /// Returns the memory that the columns can have after the next field. Only samples and locations contain lists.
    #[cold]
    fn most_bytes_after(&self, mut fields: WireReader<'_>) -> Result<usize, Broken> {
        let next_bytes = match fields.key()? {
            (2 | 4, BYTES) => fields.message()?.range().1,
            _ => 0,
        };
        let ids = self.locations.held_bytes() + self.functions.held_bytes() + self.mappings.held_bytes();
        let strings = self.strings.capacity() * size_of::<StrRef>();
        Ok(self.profile.held_bytes() + ids + strings + next_bytes * MAX_COLUMN_BYTES_PER_BYTE)
    }

    /// Makes room for the rows of a typical profile of this size, so that the columns are not copied while they grow.
    fn reserve(&mut self, bytes: usize) {
        let Profile { sample_locations, locations, lines, functions, samples, values, .. } = &mut self.profile;
        sample_locations.reserve(bytes / 12);
        locations.reserve(bytes / 48);
        lines.reserve(bytes / 40);
        functions.reserve(bytes / 80);
        samples.reserve(bytes / 192);
        values.reserve(bytes / 64);
        self.strings.reserve(bytes / 56);
    }

    fn sample(&mut self, mut fields: WireReader<'_>) -> Result<(), Broken> {
        const KNOWN: u32 = known(&[1, 2, 3]);
        let profile = &mut self.profile;
        let first_location = profile.sample_locations.len() as u32;
        let first_label = profile.labels.len() as u32;
        let first_value = profile.values.len();
        while !fields.is_done() {
            match fields.key()? {
                (1, BYTES) => {
                    let mut packed = fields.message()?;
                    while !packed.is_done() {
                        profile.sample_locations.push(self.locations.slot(packed.varint()?));
                    }
                }
                (2, BYTES) => {
                    let mut packed = fields.message()?;
                    while !packed.is_done() {
                        profile.values.push(packed.varint()? as i64);
                    }
                }
                (1, VARINT) => profile.sample_locations.push(self.locations.slot(fields.varint()?)),
                (2, VARINT) => profile.values.push(fields.varint()? as i64),
                (3, BYTES) => {
                    // Empty labels are ignored, as each takes only two bytes in the file but more in memory.
                    let label = sample_label(fields.message()?)?;
                    let says = label.key.offset | label.text.offset | label.num_unit.offset;
                    profile.labels.extend((says != 0 || label.num != 0).then_some(label));
                }
                other => fields.skip(other, KNOWN)?,
            }
        }
        let values = profile.values.len() - first_value;
        if *self.values_per_sample.get_or_insert(values) != values && self.mismatch.is_none() {
            self.mismatch = Some(ValueCountMismatch { sample: profile.samples.len(), values });
        }
        profile.samples.push(Sample {
            first_location,
            end_location: profile.sample_locations.len() as u32,
            first_label,
            end_label: profile.labels.len() as u32,
        });
        Ok(())
    }

    fn mapping(&mut self, mut fields: WireReader<'_>) -> Result<(), Broken> {
        const KNOWN: u32 = known(&[1, 2, 3, 4, 5, 6, 7, 8, 9, 10]);
        let mut id = 0;
        let mut found = Mapping {
            memory_start: 0,
            memory_limit: 0,
            file_offset: 0,
            filename: StrRef::default(),
            build_id: StrRef::default(),
            flags: 0,
        };
        while !fields.is_done() {
            match fields.key()? {
                (1, VARINT) => id = fields.varint()?,
                (2, VARINT) => found.memory_start = fields.varint()?,
                (3, VARINT) => found.memory_limit = fields.varint()?,
                (4, VARINT) => found.file_offset = fields.varint()?,
                (5, VARINT) => found.filename = string(&mut fields)?,
                (6, VARINT) => found.build_id = string(&mut fields)?,
                (number @ 7..=10, VARINT) => {
                    let bit = 1u8 << (number - 7);
                    found.flags = if fields.varint()? == 0 { found.flags & !bit } else { found.flags | bit };
                }
                other => fields.skip(other, KNOWN)?,
            }
        }
        self.mappings_seen += 1;
        if self.mappings_seen <= MAX_MAPPINGS {
            self.mappings.define(id);
            self.profile.mappings.push(found);
        }
        Ok(())
    }

    fn location(&mut self, mut fields: WireReader<'_>) -> Result<(), Broken> {
        const KNOWN: u32 = known(&[1, 2, 3, 4, 5]);
        let mut id = 0;
        let mut mapping = 0;
        let first_line = self.profile.lines.len() as u32;
        let mut found =
            Location { mapping: NO_MAPPING, address: 0, is_folded: false, first_line, end_line: first_line };
        while !fields.is_done() {
            match fields.key()? {
                (1, VARINT) => id = fields.varint()?,
                (2, VARINT) => mapping = fields.varint()?,
                (3, VARINT) => found.address = fields.varint()?,
                (4, BYTES) => self.line(fields.message()?)?,
                (5, VARINT) => found.is_folded = fields.varint()? != 0,
                other => fields.skip(other, KNOWN)?,
            }
        }
        if mapping != 0 {
            found.mapping = self.mappings.slot(mapping);
        }
        found.end_line = self.profile.lines.len() as u32;
        if id == 0 {
            self.location_without_id = true;
        } else {
            self.locations.define(id);
            self.profile.locations.push(found);
        }
        Ok(())
    }

    fn line(&mut self, mut fields: WireReader<'_>) -> Result<(), Broken> {
        const KNOWN: u32 = known(&[1, 2]);
        let mut function = 0;
        let mut line = 0;
        while !fields.is_done() {
            match fields.key()? {
                (1, VARINT) => function = fields.varint()?,
                (2, VARINT) => line = fields.varint()? as i64,
                other => fields.skip(other, KNOWN)?,
            }
        }
        self.profile.lines.push(Line { function: self.functions.slot(function), line });
        Ok(())
    }

    fn function(&mut self, mut fields: WireReader<'_>) -> Result<(), Broken> {
        const KNOWN: u32 = known(&[1, 2, 3, 4, 5]);
        let mut id = 0;
        let mut found = Function {
            name: StrRef::default(),
            system_name: StrRef::default(),
            filename: StrRef::default(),
            start_line: 0,
        };
        while !fields.is_done() {
            match fields.key()? {
                (1, VARINT) => id = fields.varint()?,
                (2, VARINT) => found.name = string(&mut fields)?,
                (3, VARINT) => found.system_name = string(&mut fields)?,
                (4, VARINT) => found.filename = string(&mut fields)?,
                (5, VARINT) => found.start_line = fields.varint()? as i64,
                other => fields.skip(other, KNOWN)?,
            }
        }
        self.functions_without_id += usize::from(id == 0);
        if id != 0 || self.functions_without_id <= self.max_functions_without_id {
            self.functions.define(id);
            self.profile.functions.push(found);
        }
        Ok(())
    }
}

/// Updates `found`, because protobuf merges repeated occurrences of a message field.
fn value_type(mut fields: WireReader<'_>, found: &mut ValueType) -> Result<(), Broken> {
    const KNOWN: u32 = known(&[1, 2]);
    while !fields.is_done() {
        match fields.key()? {
            (1, VARINT) => found.kind = string(&mut fields)?,
            (2, VARINT) => found.unit = string(&mut fields)?,
            other => fields.skip(other, KNOWN)?,
        }
    }
    Ok(())
}

fn sample_label(mut fields: WireReader<'_>) -> Result<SampleLabel, Broken> {
    const KNOWN: u32 = known(&[1, 2, 3, 4]);
    let mut found =
        SampleLabel { key: StrRef::default(), text: StrRef::default(), num: 0, num_unit: StrRef::default() };
    while !fields.is_done() {
        match fields.key()? {
            (1, VARINT) => found.key = string(&mut fields)?,
            (2, VARINT) => found.text = string(&mut fields)?,
            (3, VARINT) => found.num = fields.varint()? as i64,
            (4, VARINT) => found.num_unit = string(&mut fields)?,
            other => fields.skip(other, KNOWN)?,
        }
    }
    Ok(found)
}

/// The second pass: resolves references and checks conditions that need the whole file.
impl Scan {
    fn resolve(mut self, mut text: Vec<u8>) -> Result<Profile, Fault> {
        self.check_shape()?;
        self.replace_invalid_utf8(&mut text)?;
        self.resolve_strings()?;
        self.resolve_ids()?;
        self.profile.text = text;
        Ok(self.profile)
    }

    fn check_shape(&self) -> Result<(), Fault> {
        let types = self.sample_types;
        if types == 0 {
            return Err(malformed("empty profile: it has no sample types".into()));
        }
        if types > MAX_SAMPLE_TYPES {
            return Err(malformed(format!("the profile has {types} sample types; limit {MAX_SAMPLE_TYPES}")));
        }
        if self.mappings_seen > MAX_MAPPINGS {
            let mappings = self.mappings_seen;
            return Err(malformed(format!("the profile has {mappings} mappings; limit {MAX_MAPPINGS}")));
        }
        if self.location_without_id {
            return Err(malformed("a location has id 0: number locations from 1".into()));
        }
        let wrong = match (self.mismatch, self.values_per_sample) {
            (_, Some(values)) if values != types => Some(ValueCountMismatch { sample: 0, values }),
            (mismatch, _) => mismatch,
        };
        match wrong {
            Some(ValueCountMismatch { sample, values }) => Err(malformed(format!(
                "sample {sample} has {values} values, but the profile has {types} sample types: send one value for each"
            ))),
            None => Ok(()),
        }
    }

    /// Replaces bytes that are not UTF-8 by replacement characters in a copy of the string after the file. A profile
    /// should not be rejected because of a binary digest in a label or a name in an old encoding.
    fn replace_invalid_utf8(&mut self, text: &mut Vec<u8>) -> Result<(), Fault> {
        if self.strings.first().is_none_or(|s| s.len != 0) {
            return Err(malformed("string 0 of the string table must be there and be empty".into()));
        }
        for (number, s) in self.strings.iter_mut().enumerate() {
            let start = s.offset as usize;
            let Some(bytes) = text.get(start..start + s.len as usize) else {
                return Err(malformed(format!("string {number} of the string table is cut short")));
            };
            // Several times faster than the conversion, which examines each character.
            if bytes.is_ascii() || str::from_utf8(bytes).is_ok() {
                continue;
            }
            let repaired = String::from_utf8_lossy(bytes).into_owned();
            let offset = text.len();
            let end = text.len() + repaired.len();
            let (Ok(offset), Ok(_)) = (u32::try_from(offset), u32::try_from(end)) else {
                return Err(malformed(format!("string {number} of the string table is not UTF-8")));
            };
            *s = StrRef { offset, len: repaired.len() as u32 };
            text.extend_from_slice(repaired.as_bytes());
        }
        Ok(())
    }

    fn resolve_strings(&mut self) -> Result<(), Fault> {
        let strings = &self.strings;
        let profile = &mut self.profile;
        let resolve = |what: &'static str, s: &mut StrRef| match strings.get(s.offset as usize) {
            // All references to empty strings are made equal, so that references can be compared.
            Some(found) if found.len == 0 => {
                *s = StrRef::default();
                Ok(())
            }
            Some(found) => {
                *s = *found;
                Ok(())
            }
            None => Err(malformed(format!(
                "a {what} names string {}, but the string table has {} strings",
                s.offset,
                strings.len()
            ))),
        };
        for t in profile.sample_types.iter_mut().chain([&mut profile.period_type]) {
            resolve("sample or period type", &mut t.kind)?;
            resolve("sample or period unit", &mut t.unit)?;
        }
        resolve("default sample type", &mut profile.default_sample_type)?;
        for l in &mut profile.labels {
            resolve("sample label key", &mut l.key)?;
            resolve("sample label", &mut l.text)?;
            resolve("sample label unit", &mut l.num_unit)?;
        }
        for m in &mut profile.mappings {
            resolve("mapping file name", &mut m.filename)?;
            resolve("mapping build id", &mut m.build_id)?;
        }
        for f in &mut profile.functions {
            resolve("function name", &mut f.name)?;
            resolve("function system name", &mut f.system_name)?;
            resolve("function file name", &mut f.filename)?;
        }
        Ok(())
    }

    fn resolve_ids(&mut self) -> Result<(), Fault> {
        let profile = &mut self.profile;
        let lack_ids = self.functions_without_id > 0;
        if lack_ids
            && (self.functions_without_id != profile.functions.len()
                || profile.functions.len() != profile.locations.len())
        {
            return Err(malformed("a function has id 0: number functions from 1".into()));
        }
        profile.functions_lack_ids = lack_ids;
        if lack_ids {
            self.functions.define_as(&self.locations);
        }
        let functions = self.functions.lookup();
        for line in &mut profile.lines {
            line.function = functions.index_of(line.function).unwrap_or(MISSING);
        }
        let mappings = self.mappings.lookup();
        for location in profile.locations.iter_mut().filter(|l| l.mapping != NO_MAPPING) {
            location.mapping = mappings.index_of(location.mapping).unwrap_or(MISSING);
        }
        let locations = self.locations.lookup();
        for location in &mut profile.sample_locations {
            *location = locations.index_of(*location).unwrap_or(MISSING);
        }
        Ok(())
    }
}
