//! Repairs profiles that normalising would otherwise drop or merge in part. The repairs are written into the file, so
//! that the write-ahead log contains the result and a replay does not depend on these rules.

use std::fmt;

use flamestore_codec::gzip;
use flamestore_codec::wire::put_number;
use flamestore_model::Fault;
use flamestore_model::frame::synthetic;

use crate::decode::MAX_MAPPINGS;
use crate::encode::encode_profile;
use crate::profile::{Function, Line, Location, MISSING, NO_MAPPING, Profile, StrRef};

/// Replaces the frames that were removed from the middle of a deep stack, between the leaf and the root side.
pub const CUT_FRAME: &str = synthetic::TRUNCATED;

const HAS_FUNCTIONS: u8 = 1;

/// Number of repairs of each kind.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub struct Repairs {
    /// Samples with both negative and positive values. The negative ones were set to zero.
    pub negative_values: u64,
    /// Samples whose stacks exceeded the depth limit.
    pub cut_stacks: u64,
    /// Repaired locations and functions: locations without their mapping, locations without symbols in a mapping with
    /// symbols, functions with only a system name, lines without a name, and empty locations and stacks.
    /// These repairs lose no information.
    pub objects: u64,
}

impl Repairs {
    pub fn add(&mut self, other: &Repairs) {
        self.negative_values += other.negative_values;
        self.cut_stacks += other.cut_stacks;
        self.objects += other.objects;
    }
}

/// Lists the repairs that lost information. Empty if there were none.
impl fmt::Display for Repairs {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if self.negative_values > 0 {
            write!(f, "the negative values of {} samples", self.negative_values)?;
        }
        if self.cut_stacks > 0 {
            let separator = if self.negative_values > 0 { ", " } else { "" };
            write!(f, "{separator}frames in the middle of {} stacks that are too deep", self.cut_stacks)?;
        }
        Ok(())
    }
}

/// Repairs an uploaded profile and truncates stacks to `max_depth` frames (0: no limit). Returns the new file if the
/// profile was changed.
pub fn repair(profile: &mut Profile, max_depth: u32) -> (Repairs, Option<Vec<u8>>) {
    let repairs = Repairs {
        negative_values: clear_negative(profile),
        cut_stacks: cut_stacks(profile, max_depth as usize),
        objects: fill_empty_stacks(profile)
            + name_empty_locations(profile)
            + drop_missing_mappings(profile)
            + name_functions(profile)
            + drop_empty_lines(profile)
            + name_empty_functions(profile)
            + keep_addresses(profile),
    };
    let file = (repairs != Repairs::default()).then(|| encode_profile(profile));
    (repairs, file)
}

/// Returns a file with another duration, compressed if it was, and its inflated size. The field is appended, because the
/// last value of a field applies.
///
/// Errors: those of [`crate::decode()`] for a file that cannot be inflated to `max_inflated` bytes.
pub fn with_duration(file: &[u8], max_inflated: usize, nanos: i64) -> Result<(Vec<u8>, usize), Fault> {
    const DURATION_NANOS: u32 = 10;
    let mut message = crate::inflate::inflate(file, max_inflated)?;
    put_number(&mut message, DURATION_NANOS, nanos as u64);
    let bytes = message.len();
    Ok((if gzip::is_gzip(file) { gzip::deflate(&message) } else { message }, bytes))
}

/// Sets negative values to zero if the sample also has positive ones. Otherwise normalising would drop the whole
/// sample. Differences of heap profiles have such samples, because memory in use can shrink while allocations continue.
fn clear_negative(profile: &mut Profile) -> u64 {
    let columns = profile.sample_types.len().max(1);
    let mut count = 0;
    for values in profile.values.chunks_exact_mut(columns) {
        if values.iter().any(|v| *v < 0) && values.iter().any(|v| *v > 0) {
            values.iter_mut().for_each(|v| *v = (*v).max(0));
            count += 1;
        }
    }
    count
}

fn cut_stacks(profile: &mut Profile, max_depth: usize) -> u64 {
    let is_deep = |s: &crate::Sample| max_depth > 0 && (s.end_location - s.first_location) as usize > max_depth;
    if !profile.samples.iter().any(is_deep) {
        return 0;
    }
    let Some(cut) = add_location(profile, CUT_FRAME) else { return 0 };
    let mut count = 0;
    for sample in profile.samples.iter_mut().filter(|sample| is_deep(sample)) {
        // The leaf is first. It is moved next to the root side and overwrites removed frames.
        let (leaf, first) = (sample.first_location as usize, sample.end_location as usize - max_depth);
        if let Some(location) = profile.sample_locations.get(leaf).copied()
            && let Some(kept) = profile.sample_locations.get_mut(first..first + max_depth)
        {
            for (slot, location) in kept.iter_mut().zip([location, cut]) {
                *slot = location;
            }
        }
        sample.first_location = first as u32;
        count += 1;
    }
    count
}

/// Keeps samples without a stack in the totals. Goroutines are an exception, so that their flame graphs equal Pyroscope's.
fn fill_empty_stacks(profile: &mut Profile) -> u64 {
    if profile.samples.iter().all(|sample| sample.first_location != sample.end_location)
        || profile.sample_types.iter().any(|column| profile.str(column.kind).starts_with("goroutine"))
    {
        return 0;
    }
    let Some(frame) = add_location(profile, synthetic::NO_STACK) else { return 0 };
    // Normalising needs the stacks in the order of their samples.
    let old = std::mem::take(&mut profile.sample_locations);
    let mut count = 0;
    for sample in &mut profile.samples {
        let stack = &old[sample.first_location as usize..sample.end_location as usize];
        sample.first_location = profile.sample_locations.len() as u32;
        profile.sample_locations.extend_from_slice(stack);
        if stack.is_empty() {
            profile.sample_locations.push(frame);
            count += 1;
        }
        sample.end_location = profile.sample_locations.len() as u32;
    }
    count
}

/// Names the locations without a line and an address. Otherwise normalising would drop their samples.
fn name_empty_locations(profile: &mut Profile) -> u64 {
    let is_empty = |it: &Location| it.first_line == it.end_line && it.address == 0;
    if !profile.locations.iter().any(is_empty) {
        return 0;
    }
    let Some(at) = add_location(profile, synthetic::UNKNOWN) else { return 0 };
    let unknown = profile.locations[at as usize];
    let mut count = 0;
    for location in profile.locations.iter_mut().filter(|location| is_empty(location)) {
        *location = unknown;
        count += 1;
    }
    count
}

/// Adds a location that has only the name of a function.
fn add_location(profile: &mut Profile, frame: &str) -> Option<u32> {
    let name = Some(profile.add_text(frame)).filter(|name| name.len > 0)?;
    let function = profile.functions.len() as u32;
    profile.functions.push(Function { name, system_name: name, filename: StrRef::default(), start_line: 0 });
    let first_line = profile.lines.len() as u32;
    profile.lines.push(Line { function, line: 0 });
    let location = profile.locations.len() as u32;
    profile.locations.push(Location {
        mapping: NO_MAPPING,
        address: 0,
        is_folded: false,
        first_line,
        end_line: first_line + 1,
    });
    Some(location)
}

/// Removes references to missing mappings, as locations are useful without them.
fn drop_missing_mappings(profile: &mut Profile) -> u64 {
    let missing = profile.locations.iter_mut().filter(|location| location.mapping == MISSING);
    missing.map(|location| location.mapping = NO_MAPPING).count() as u64
}

fn name_functions(profile: &mut Profile) -> u64 {
    let nameless =
        profile.functions.iter_mut().filter(|function| function.name.len == 0 && function.system_name.len > 0);
    nameless.map(|function| function.name = function.system_name).count() as u64
}

/// Go gives a frame of C one line whose function has no name. Without that line, debug information can name the address.
fn drop_empty_lines(profile: &mut Profile) -> u64 {
    if profile.functions.iter().all(|function| function.name.len > 0) {
        return 0;
    }
    let is_empty = |line: &Line| {
        profile.functions.get(line.function as usize).is_some_and(|f| (f.name.len, f.filename.len) == (0, 0))
    };
    let is_native = |location: &&mut Location| {
        let lines = profile.lines.get(location.first_line as usize..location.end_line as usize);
        location.address != 0 && location.mapping != NO_MAPPING && matches!(lines, Some([line]) if is_empty(line))
    };
    profile.locations.iter_mut().filter(is_native).map(|location| location.end_line = location.first_line).count()
        as u64
}

/// Names the functions that still have lines, but no name and no file. Go ends the stacks of its runtime's locks with
/// such a frame, whose address is in no mapping.
fn name_empty_functions(profile: &mut Profile) -> u64 {
    let is_empty = |function: &Function| (function.name.len, function.filename.len) == (0, 0);
    if !profile.functions.iter().any(is_empty) {
        return 0;
    }
    let lines_of = |location: &Location| profile.lines.get(location.first_line as usize..location.end_line as usize);
    let mut used = profile.locations.iter().filter_map(lines_of).flatten();
    if !used.any(|line| profile.functions.get(line.function as usize).is_some_and(is_empty)) {
        return 0;
    }
    let name = profile.add_text(synthetic::UNKNOWN);
    profile.functions.iter_mut().filter(|function| is_empty(function)).map(|function| function.name = name).count()
        as u64
}

/// Keeps the addresses of locations without symbols. Normalising removes addresses if the mapping declares that it has
/// symbols, so that equal stacks of different runs are merged. Therefore locations without symbols get a copy of the
/// mapping that does not declare symbols.
fn keep_addresses(profile: &mut Profile) -> u64 {
    if profile.mappings.len() > MAX_MAPPINGS / 2 {
        return 0;
    }
    let mut unnamed: Vec<Option<u32>> = vec![None; profile.mappings.len()];
    let mut count = 0;
    for location in &mut profile.locations {
        if location.first_line != location.end_line || location.address == 0 {
            continue;
        }
        let (Some(slot), Some(mapping)) =
            (unnamed.get_mut(location.mapping as usize), profile.mappings.get(location.mapping as usize).copied())
        else {
            continue;
        };
        if mapping.flags & HAS_FUNCTIONS == 0 {
            continue;
        }
        let instead = *slot.get_or_insert_with(|| {
            profile.mappings.push(crate::Mapping { flags: mapping.flags & !HAS_FUNCTIONS, ..mapping });
            profile.mappings.len() as u32 - 1
        });
        location.mapping = instead;
        count += 1;
    }
    count
}
