//! Adds up profiles.

use std::collections::BTreeMap;

use foldhash::fast::RandomState;
use hashbrown::HashMap;

use crate::copy::{LocationWriter, writer_like};
use crate::encode::{EncodedLabel, PprofWriter};
use crate::profile::{Location, Profile};
use crate::repair::CUT_FRAME;

#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct Key<'a> {
    /// The root is first.
    stack: Vec<u64>,
    labels: Vec<(&'a str, &'a str)>,
}

type Rows<'a> = BTreeMap<Key<'a>, Vec<i64>>;

/// Returns the sum of profiles with the same types, as an uncompressed pprof. It has the times of the first one.
pub fn sum(profiles: &[&Profile]) -> Vec<u8> {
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
    writer.finish()
}

/// Negative values count as 0, as they do in any upload.
fn add<'a>(rows: &mut Rows<'a>, key: Key<'a>, values: &[i64]) {
    let sums = rows.entry(key).or_insert_with(|| vec![0; values.len()]);
    for (sum, value) in sums.iter_mut().zip(values) {
        *sum = sum.saturating_add((*value).max(0));
    }
}
