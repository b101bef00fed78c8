//! Profile types of OpenTelemetry that senders store under several names.
//!
//! The names are not settled there: senders of different versions call one type differently (`events` and `off_cpu`,
//! `allocated_space` and `alloc_space`), and the first part of an id follows from a period that some leave out. Series are stored
//! under the name that was sent, and found by each of them.

use super::{Entry, Meaning};
use crate::labels::{LabelLookup, names};
use crate::profile_type::ProfileType;

/// Returns what an id has in common with its synonyms, if it can have any.
pub(crate) fn group_of(id: &str) -> Option<Entry> {
    let mut parts = id.split(':');
    let name = parts.next()?;
    let has_usual_unit = matches!(parts.nth(1)?, "nanoseconds" | "bytes" | "count");
    let has_usual_name = matches!(name, "off_cpu" | "events" | "memory") || name == parts.next()?;
    if !has_usual_unit || !has_usual_name {
        return None;
    }
    Entry::of(id).filter(|entry| entry.spelling().has_synonyms)
}

impl ProfileType {
    /// Whether the two are different names of one type.
    pub fn is_synonym_of(&self, other: &ProfileType) -> bool {
        self != other && are_synonyms(&self.to_string(), &other.to_string())
    }

    /// Whether the two measure the same in the same unit, so that they can be the sides of a comparison.
    pub fn is_comparable_with(&self, other: &ProfileType) -> bool {
        let meaning = Meaning::of(self).filter(|meaning| !meaning.title.is_empty());
        let is_same = meaning.is_some() && meaning == Meaning::of(other) && self.sample_unit == other.sample_unit;
        // Such a part, as the CPU time of a garbage collector, is other work.
        let has_further_part = self.first_part().is_some() || other.first_part().is_some();
        self == other || (is_same && !has_further_part)
    }
}

fn are_synonyms(id: &str, other_id: &str) -> bool {
    group_of(id).is_some_and(|group| group_of(other_id) == Some(group))
}

/// The id of a type that is asked for.
#[derive(Debug, Clone)]
pub struct AskedType {
    id: String,
    group: Option<Entry>,
}

impl AskedType {
    pub fn new(profile_type: &ProfileType) -> Self {
        let id = profile_type.to_string();
        AskedType { group: group_of(&id), id }
    }

    /// Whether series of one of these types may be meant. Which ones depends on their labels.
    pub fn may_be_among(&self, stored: &[String]) -> bool {
        stored.iter().any(|stored| self.may_be(stored))
    }

    fn may_be(&self, stored: &str) -> bool {
        self.id == stored || self.group.is_some_and(|group| group_of(stored) == Some(group))
    }

    /// Whether a series of the type `stored` is meant.
    pub(crate) fn is(&self, stored: &str, labels: &impl LabelLookup) -> bool {
        self.id == stored || (self.group.is_some() && is_of_otel(labels) && self.may_be(stored))
    }
}

/// Whether a series has the type `id`, under this name or another.
pub(crate) fn has_type(labels: &impl LabelLookup, id: &str) -> bool {
    let stored = labels.get(names::PROFILE_TYPE).unwrap_or_default();
    stored == id || (is_of_otel(labels) && are_synonyms(id, stored))
}

fn is_of_otel(labels: &impl LabelLookup) -> bool {
    labels.get(names::OTEL) == Some("true")
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::labels::Labels;

    const SAME: [&[&str]; 4] = [
        &["off_cpu:off_cpu:nanoseconds::", "off_cpu:events:nanoseconds::", "events:events:nanoseconds::"],
        &["process_cpu:cpu:nanoseconds:cpu:nanoseconds"],
        &[
            "memory:alloc_space:bytes:space:bytes",
            "space:allocated_space:bytes:space:bytes",
            "memory:allocated_space:bytes::",
            "object_sampler:object_sampler:bytes:object_sampler:bytes",
            "allocated_bytes:alloc_space:bytes:allocated_bytes:bytes",
        ],
        &["cpu:cpu:nanoseconds:cpu:nanoseconds"],
    ];

    #[test]
    fn each_name_of_a_type_finds_the_others_in_series_of_opentelemetry_only() {
        for (class, asked) in SAME.iter().enumerate().flat_map(|(class, ids)| ids.iter().map(move |id| (class, *id))) {
            for (other, stored) in
                SAME.iter().enumerate().flat_map(|(other, ids)| ids.iter().map(move |id| (other, *id)))
            {
                let wanted = AskedType::new(&ProfileType::parse(asked).unwrap());
                let of_otel = Labels::from_pairs([(names::PROFILE_TYPE, stored), (names::OTEL, "true")]);
                let of_others = Labels::from_pairs([(names::PROFILE_TYPE, stored)]);
                let seen = (wanted.is(stored, &of_otel), has_type(&of_otel, asked), wanted.may_be(stored));
                let is_same = class == other;
                assert_eq!(seen, (is_same, is_same, is_same), "{asked} {stored}");
                let seen = (wanted.is(stored, &of_others), has_type(&of_others, asked));
                assert_eq!(seen, (asked == stored, asked == stored), "{asked} {stored}");
            }
        }
    }
}
