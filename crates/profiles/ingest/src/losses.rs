//! Reads the sample labels in which [`flamestore_pprof::fit`] records its losses. No rule or limit of labels applies to them.

use std::borrow::Cow;

use flamestore_model::LabelsBuilder;
use flamestore_model::dropped::DROPPED_LABEL;
use flamestore_model::marks::Mark;
use flamestore_model::senders::ASSUMED_LABEL;
use flamestore_pprof::{Profile, StrRef};

const REDUCED: &str = Mark::REDUCED_PROFILES.id;
/// A longer list is none of ours. Each group of samples can refer to it.
const MAX_NAMES_BYTES: u32 = 4 << 10;

type SampleLabel = (StrRef, StrRef);

/// The losses of a group of samples.
#[derive(Default)]
pub(crate) struct Losses<'a> {
    pub(crate) is_reduced: bool,
    /// Separated by commas.
    pub(crate) label_names: Option<&'a str>,
}

impl<'a> Losses<'a> {
    pub(crate) fn is_record(profile: &Profile, (name, value): &SampleLabel) -> bool {
        let name = profile.bytes_of(*name);
        (name == DROPPED_LABEL.as_bytes() && value.len <= MAX_NAMES_BYTES)
            || (name == ASSUMED_LABEL.as_bytes() && profile.bytes_of(*value) == REDUCED.as_bytes())
    }

    /// Returns the losses that the labels of a group record, and its other labels.
    pub(crate) fn among(profile: &'a Profile, labels: &'a [SampleLabel]) -> (Self, Cow<'a, [SampleLabel]>) {
        let is_record = |label: &SampleLabel| Losses::is_record(profile, label);
        if !labels.iter().any(is_record) {
            return (Losses::default(), Cow::Borrowed(labels));
        }
        let (records, others): (Vec<_>, Vec<_>) = labels.iter().copied().partition(is_record);
        let value = |wanted| records.iter().find(|(name, _)| profile.str(*name) == wanted).map(|it| profile.str(it.1));
        (Losses { is_reduced: value(ASSUMED_LABEL).is_some(), label_names: value(DROPPED_LABEL) }, Cow::Owned(others))
    }

    /// Adds the mark to the assumptions of a series.
    pub(crate) fn mark(&self, labels: &mut LabelsBuilder) {
        if self.is_reduced {
            let others = labels.get(ASSUMED_LABEL).into_iter().flat_map(|words| words.split(','));
            let words = Vec::from_iter(others.filter(|word| *word != REDUCED).chain([REDUCED])).join(",");
            labels.set(ASSUMED_LABEL, &words);
        }
    }
}
