//! Writes the samples that remain of a profile, with the labels that record what they have lost.

use flamestore_model::Labels;
use flamestore_model::dropped::{self, DROPPED_LABEL};
use flamestore_model::labels::names::{SPAN_ID, TRACE_ID};
use flamestore_model::marks::Mark;
use flamestore_model::senders::ASSUMED_LABEL;

use super::labels::NumerousLabels;
use super::{Ids, Rows, Stacks};
use crate::copy::{LocationWriter, writer_like};
use crate::encode::{EncodedLabel, PprofWriter};
use crate::profile::Normalized;

pub(super) fn pprof(
    whole: &Normalized,
    rows: &Rows,
    stacks: &Stacks,
    numerous: &NumerousLabels,
    is_reduced: bool,
) -> Vec<u8> {
    let profile = &whole.profile;
    let mut writer = writer_like(profile);
    let mut source = LocationWriter::of(profile);
    let mut location_ids = vec![None; profile.locations.len()];
    let record = record_of(whole, numerous);
    for (key, values) in rows {
        let sample = &profile.samples[stacks[key.stack as usize][0] as usize];
        let mut stack = Vec::new();
        for at in profile.locations_of(sample).iter().map(|at| *at as usize) {
            stack.push(*location_ids[at].get_or_insert_with(|| source.write(&profile.locations[at], &mut writer)));
        }
        let is_partial = key.labels.is_partial;
        let mut labels = id_labels(key.ids, &mut writer);
        for (name, value) in &whole.groups[key.labels.group as usize].labels {
            let is_replaced = match profile.bytes_of(*name) {
                text if text == ASSUMED_LABEL.as_bytes() => is_reduced,
                text if text == DROPPED_LABEL.as_bytes() => is_partial,
                _ => is_partial && numerous.names().contains(name),
            };
            if !is_replaced {
                let [key, text] = [name, value].map(|text| source.string(*text, &mut writer));
                labels.push(EncodedLabel::Interned { key, text });
            }
        }
        if is_partial {
            labels.push(EncodedLabel::Text { key: DROPPED_LABEL, text: &record });
        }
        if is_reduced {
            labels.push(EncodedLabel::Text { key: ASSUMED_LABEL, text: Mark::REDUCED_PROFILES.id });
        }
        writer.sample(&stack, values, &labels);
    }
    writer.finish()
}

fn id_labels<'a>(ids: Ids, writer: &mut PprofWriter) -> Vec<EncodedLabel<'a>> {
    let mut label =
        |name: &str, id: String| EncodedLabel::Interned { key: writer.string(name), text: writer.string(&id) };
    let span = (ids.span != 0).then(|| label(SPAN_ID, format!("{:016x}", ids.span)));
    let trace = (ids.trace != 0).then(|| label(TRACE_ID, format!("{:032x}", ids.trace)));
    span.into_iter().chain(trace).collect()
}

/// Returns the value of [`DROPPED_LABEL`]. It also has the names that an earlier reduction has recorded.
fn record_of(whole: &Normalized, numerous: &NumerousLabels) -> String {
    let profile = &whole.profile;
    let labels = whole.groups.iter().flat_map(|group| &group.labels);
    let records = labels.filter(|(name, _)| profile.bytes_of(*name) == DROPPED_LABEL.as_bytes());
    let mut earlier = Vec::from_iter(records.map(|(_, value)| *value));
    earlier.sort_unstable_by_key(|value| value.offset);
    earlier.dedup();
    let earlier_names = earlier.iter().flat_map(|value| profile.str(*value).split(','));
    let names = numerous.names().iter().map(|name| profile.str(*name));
    let names = names.filter(|name| ![ASSUMED_LABEL, DROPPED_LABEL].contains(name));
    let mut labels = Labels::builder();
    dropped::record(&mut labels, earlier_names.chain(names));
    // A label without text would be dropped.
    labels.get(DROPPED_LABEL).filter(|record| !record.is_empty()).unwrap_or(dropped::ANY_NAME).to_owned()
}
