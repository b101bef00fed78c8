//! Adds up profiles, and shortens their lightest stacks until few enough remain. The totals stay exact.

use std::collections::BTreeMap;

use foldhash::fast::RandomState;
use hashbrown::HashMap;

use crate::encode::{EncodedLabel, PprofWriter};
use crate::profile::{Location, Profile};
use crate::repair::CUT_FRAME;

pub struct Shrunk {
    /// Not compressed.
    pub pprof: Vec<u8>,
    /// Whether samples have lost frames and labels.
    pub is_shortened: bool,
}

#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct Key<'a> {
    /// The root is first.
    stack: Vec<u64>,
    labels: Vec<(&'a str, &'a str)>,
}

type Rows<'a> = BTreeMap<Key<'a>, Vec<i64>>;

/// Returns the sum of profiles with the same types, in at most `max_samples` samples, which must be 4 or more. It has the
/// times of the first one.
pub fn shrink(profiles: &[&Profile], max_samples: usize) -> Shrunk {
    // This writer only gives equal locations of all profiles the same id.
    let mut interner = PprofWriter::new();
    let cut = interner.frame(CUT_FRAME);
    let mut origins: HashMap<u64, (&Profile, &Location), RandomState> = HashMap::default();
    let mut rows = Rows::new();
    for &profile in profiles {
        let ids: Vec<u64> = profile.locations.iter().map(|it| write_location(profile, it, &mut interner)).collect();
        for (id, location) in ids.iter().zip(&profile.locations) {
            origins.insert(*id, (profile, location));
        }
        for (row, sample) in profile.samples.iter().enumerate() {
            let frames = profile.locations_of(sample).iter().rev();
            let stack = frames.map(|at| ids.get(*at as usize).copied().unwrap_or(cut)).collect();
            let texts = profile.labels_of(sample).iter().filter(|label| label.text.len > 0);
            let labels = texts.map(|label| (profile.str(label.key), profile.str(label.text))).collect();
            add(&mut rows, Key { stack, labels }, profile.values_of(row));
        }
    }
    let is_shortened = rows.len() > max_samples;
    if is_shortened {
        rows = shorten(rows, max_samples, cut);
    }

    let mut writer = profiles.first().copied().map_or_else(PprofWriter::new, writer_like);
    let mut written: HashMap<u64, u64, RandomState> = HashMap::default();
    for (key, values) in rows {
        let mut stack = Vec::with_capacity(key.stack.len());
        for id in key.stack.iter().rev() {
            stack.push(*written.entry(*id).or_insert_with(|| match origins.get(id) {
                Some((profile, location)) => write_location(profile, location, &mut writer),
                None => writer.frame(CUT_FRAME),
            }));
        }
        let labels: Vec<_> = key.labels.iter().map(|&(key, text)| EncodedLabel::Text { key, text }).collect();
        writer.sample(&stack, &values, &labels);
    }
    Shrunk { pprof: writer.finish(), is_shortened }
}

/// Negative values count as 0, as they do in any upload.
fn add<'a>(rows: &mut Rows<'a>, key: Key<'a>, values: &[i64]) {
    let sums = rows.entry(key).or_insert_with(|| vec![0; values.len()]);
    for (sum, value) in sums.iter_mut().zip(values) {
        *sum = sum.saturating_add((*value).max(0));
    }
}

/// Half of the result is for the heaviest stacks. The others keep their heaviest callers, followed by `cut`. A quarter is for
/// those that also keep their leaf, and a quarter for the rest.
fn shorten(rows: Rows<'_>, max_samples: usize, cut: u64) -> Rows<'_> {
    let mut heavy = heaviest_first(rows);
    let light = heavy.split_off(max_samples / 2);
    let depths = depths_of_callers(&light, max_samples / 4);
    let mut with_leaves = Rows::new();
    for (row, depth) in light.into_iter().zip(depths) {
        let mut stack = row.key.stack;
        let leaf = stack.pop().unwrap_or(cut);
        if depth < stack.len() {
            stack.truncate(depth);
            push_frame(&mut stack, cut, cut);
        }
        push_frame(&mut stack, leaf, cut);
        add(&mut with_leaves, Key { stack, labels: Vec::new() }, &row.values);
    }
    let mut result: Rows<'_> = heavy.into_iter().map(|row| (row.key, row.values)).collect();
    for (rank, mut row) in heaviest_first(with_leaves).into_iter().enumerate() {
        if rank >= max_samples / 4 {
            row.key.stack.pop();
            push_frame(&mut row.key.stack, cut, cut);
        }
        add(&mut result, row.key, &row.values);
    }
    result
}

/// A stack that is shortened again does not repeat `cut`.
fn push_frame(stack: &mut Vec<u64>, frame: u64, cut: u64) {
    if frame != cut || stack.last() != Some(&cut) {
        stack.push(frame);
    }
}

struct WeightedRow<'a> {
    key: Key<'a>,
    values: Vec<i64>,
    /// The sum of its shares of all columns.
    weight: f64,
}

fn heaviest_first(rows: Rows<'_>) -> Vec<WeightedRow<'_>> {
    let mut totals = vec![0.0_f64; rows.values().next().map_or(0, Vec::len)];
    for values in rows.values() {
        for (total, value) in totals.iter_mut().zip(values) {
            *total += *value as f64;
        }
    }
    let mut weighted = Vec::with_capacity(rows.len());
    for (key, values) in rows {
        let weight = values.iter().zip(&totals).map(|(value, total)| *value as f64 / total.max(1.0)).sum();
        weighted.push(WeightedRow { key, values, weight });
    }
    weighted.sort_by(|a, b| b.weight.total_cmp(&a.weight));
    weighted
}

/// Returns for each row how many of its callers are among the heaviest `max_nodes` of the call tree, including its root.
fn depths_of_callers(rows: &[WeightedRow<'_>], max_nodes: usize) -> Vec<usize> {
    let mut children: HashMap<(usize, u64), usize, RandomState> = HashMap::default();
    let mut weights = vec![f64::INFINITY];
    let mut paths: Vec<Vec<usize>> = Vec::with_capacity(rows.len());
    for row in rows {
        let mut path = Vec::with_capacity(row.key.stack.len());
        let mut node = 0;
        for frame in &row.key.stack[..row.key.stack.len().saturating_sub(1)] {
            node = *children.entry((node, *frame)).or_insert_with(|| {
                weights.push(0.0);
                weights.len() - 1
            });
            weights[node] += row.weight;
            path.push(node);
        }
        paths.push(path);
    }
    let mut kept: Vec<usize> = (0..weights.len()).collect();
    // The sort is stable, so a caller stays before a callee of the same weight.
    kept.sort_by(|a, b| weights[*b].total_cmp(&weights[*a]));
    kept.truncate(max_nodes);
    kept.sort_unstable();
    paths.iter().map(|path| path.partition_point(|node| kept.binary_search(node).is_ok())).collect()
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

fn write_location(profile: &Profile, location: &Location, writer: &mut PprofWriter) -> u64 {
    let mapping = profile.mappings.get(location.mapping as usize).map_or(0, |mapping| {
        let filename = writer.string(profile.str(mapping.filename));
        let build_id = writer.string(profile.str(mapping.build_id));
        writer.mapping(mapping, filename, build_id)
    });
    let mut lines = Vec::new();
    for line in &profile.lines[location.first_line as usize..location.end_line as usize] {
        let Some(function) = profile.functions.get(line.function as usize) else { continue };
        let name = writer.string(profile.str(function.name));
        let system_name = writer.string(profile.str(function.system_name));
        let filename = writer.string(profile.str(function.filename));
        lines.push((writer.function(name, system_name, filename, function.start_line), line.line));
    }
    writer.location(mapping, location.address, &lines, location.is_folded)
}
