//! Adds up profiles, and resamples their lightest stacks until few enough remain. The total stays exact.

use std::collections::BTreeMap;

use foldhash::fast::RandomState;
use hashbrown::HashMap;

use crate::encode::{EncodedLabel, PprofWriter};
use crate::profile::{Location, Profile, StrRef};
use crate::repair::CUT_FRAME;

/// Its multiples spread evenly between 0 and 1, without a period that stacks could share.
const GOLDEN_RATIO: f64 = 0.618_033_988_749_895;

pub struct Shrunk {
    /// Not compressed.
    pub pprof: Vec<u8>,
    /// Whether some stacks also stand for others.
    pub is_resampled: bool,
}

#[derive(Clone, PartialEq, Eq, PartialOrd, Ord)]
struct Key<'a> {
    /// The root is first.
    stack: Vec<u64>,
    labels: Vec<(&'a str, &'a str)>,
}

type Rows<'a> = BTreeMap<Key<'a>, Vec<i64>>;

/// Returns the sum of profiles with the same types, in at most `max_samples` samples, at least two for each type. It has the
/// times of the first one.
pub fn shrink(profiles: &[&Profile], max_samples: usize) -> Shrunk {
    // This writer only gives equal locations of all profiles the same id.
    let mut interner = PprofWriter::new();
    let cut = interner.frame(CUT_FRAME);
    let mut origins: HashMap<u64, (usize, &Location), RandomState> = HashMap::default();
    let mut rows = Rows::new();
    for (source, &profile) in profiles.iter().enumerate() {
        let mut locations = LocationWriter::of(profile);
        let ids: Vec<u64> = profile.locations.iter().map(|it| locations.write(it, &mut interner)).collect();
        for (id, location) in ids.iter().zip(&profile.locations) {
            origins.insert(*id, (source, location));
        }
        for (row, sample) in profile.samples.iter().enumerate() {
            let frames = profile.locations_of(sample).iter().rev();
            let stack = frames.map(|at| ids.get(*at as usize).copied().unwrap_or(cut)).collect();
            let texts = profile.labels_of(sample).iter().filter(|label| label.text.len > 0);
            let labels = texts.map(|label| (profile.str(label.key), profile.str(label.text))).collect();
            add(&mut rows, Key { stack, labels }, profile.values_of(row));
        }
    }
    let is_resampled = rows.len() > max_samples;
    if is_resampled {
        rows = resample(&rows, max_samples);
    }

    let mut writer = profiles.first().copied().map_or_else(PprofWriter::new, writer_like);
    let mut sources = Vec::from_iter(profiles.iter().copied().map(LocationWriter::of));
    let mut written: HashMap<u64, u64, RandomState> = HashMap::default();
    for (key, values) in rows {
        let mut stack = Vec::with_capacity(key.stack.len());
        for id in key.stack.iter().rev() {
            stack.push(*written.entry(*id).or_insert_with(|| match origins.get(id) {
                Some((source, location)) => sources[*source].write(location, &mut writer),
                None => writer.frame(CUT_FRAME),
            }));
        }
        let labels: Vec<_> = key.labels.iter().map(|&(key, text)| EncodedLabel::Text { key, text }).collect();
        writer.sample(&stack, &values, &labels);
    }
    Shrunk { pprof: writer.finish(), is_resampled }
}

/// Negative values count as 0, as they do in any upload.
fn add<'a>(rows: &mut Rows<'a>, key: Key<'a>, values: &[i64]) {
    let sums = rows.entry(key).or_insert_with(|| vec![0; values.len()]);
    for (sum, value) in sums.iter_mut().zip(values) {
        *sum = sum.saturating_add((*value).max(0));
    }
}

/// Keeps the heavy stacks. Each run of light ones becomes one of them, chosen in proportion to their values. That favours no
/// function, and callers stay nearly exact because the stacks are sorted.
fn resample<'a>(rows: &Rows<'a>, max_samples: usize) -> Rows<'a> {
    let columns = rows.values().next().map_or(0, Vec::len);
    let mut result = Rows::new();
    // A stack must get no value in a column in which it has none.
    for column in 0..columns {
        let values = Vec::from_iter(rows.iter().map(|(key, values)| (key, values[column])));
        let min_value = least_value(values.iter().map(|(_, value)| *value).collect(), max_samples / columns);
        let (mut kept, light): (Vec<_>, Vec<_>) = values.into_iter().partition(|(_, value)| *value >= min_value);
        let mut start = 0;
        let mut sum = 0_i64;
        for (at, (_, value)) in light.iter().enumerate() {
            sum = sum.saturating_add(*value);
            if sum >= min_value || at + 1 == light.len() {
                let position = (kept.len() as f64 * GOLDEN_RATIO).fract() * sum as f64;
                kept.extend(key_at(&light[start..=at], position as i64).map(|key| (key, sum)));
                start = at + 1;
                sum = 0;
            }
        }
        for (key, value) in kept {
            result.entry(key.clone()).or_insert_with(|| vec![0; columns])[column] = value;
        }
    }
    result
}

/// Returns the value that each sample needs, so that there are at most `count`.
fn least_value(mut values: Vec<i64>, mut count: usize) -> i64 {
    values.sort_unstable();
    let mut rest = values.iter().fold(0_i64, |sum, value| sum.saturating_add(*value));
    loop {
        let least = (rest / count.max(1) as i64).saturating_add(1);
        match values.pop() {
            Some(heaviest) if heaviest >= least && count > 1 => {
                rest -= heaviest;
                count -= 1;
            }
            _ => return least,
        }
    }
}

/// Returns the row at a position, if each row is as long as its value.
fn key_at<K: Copy>(rows: &[(K, i64)], mut position: i64) -> Option<K> {
    for (key, value) in rows {
        if position < *value {
            return Some(*key);
        }
        position -= value;
    }
    None
}

fn writer_like(profile: &Profile) -> PprofWriter {
    let mut writer = PprofWriter::new();
    for column in &profile.sample_types {
        writer.sample_type(profile.str(column.kind), profile.str(column.unit));
    }
    writer.period(profile.str(profile.period_type.kind), profile.str(profile.period_type.unit), profile.period);
    writer.default_sample_type(profile.str(profile.default_sample_type));
    writer.time_nanos(profile.time_nanos);
    writer.duration_nanos(profile.duration_nanos);
    writer
}

/// Copies locations to a writer. It reads each string once, because many lines can share a long name.
struct LocationWriter<'a> {
    profile: &'a Profile,
    strings: HashMap<StrRef, u32, RandomState>,
}

impl<'a> LocationWriter<'a> {
    fn of(profile: &'a Profile) -> Self {
        LocationWriter { profile, strings: HashMap::default() }
    }

    fn string(&mut self, text: StrRef, writer: &mut PprofWriter) -> u32 {
        *self.strings.entry(text).or_insert_with(|| writer.string(self.profile.str(text)))
    }

    fn write(&mut self, location: &Location, writer: &mut PprofWriter) -> u64 {
        let profile = self.profile;
        let mapping = profile.mappings.get(location.mapping as usize).map_or(0, |mapping| {
            let [filename, build_id] = [mapping.filename, mapping.build_id].map(|text| self.string(text, writer));
            writer.mapping(mapping, filename, build_id)
        });
        let mut lines = Vec::new();
        for line in &profile.lines[location.first_line as usize..location.end_line as usize] {
            let Some(function) = profile.functions.get(line.function as usize) else { continue };
            let [name, system_name, filename] =
                [function.name, function.system_name, function.filename].map(|text| self.string(text, writer));
            lines.push((writer.function(name, system_name, filename, function.start_line), line.line));
        }
        writer.location(mapping, location.address, &lines, location.is_folded)
    }
}
