//! Profile types of OpenTelemetry that senders store under several names.
//!
//! The names are not settled there: senders of different versions call one type differently (`events` and `off_cpu`,
//! `allocated_space` and `alloc_space`), and the first part of an id follows from a period that some leave out. Series are stored
//! under the name that was sent, and found by each of them. CPU time is not among these types: one sender may export it as
//! counts and as nanoseconds, which must not add up.

use crate::labels::{LabelLookup, names};
use crate::profile_type::ProfileType;

/// A type whose senders have had several names for it.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Measure {
    OffCpuTime,
    AllocatedBytes,
    AllocatedObjects,
}

impl Measure {
    /// Reads the id of a type.
    fn of(id: &str) -> Option<Measure> {
        let mut parts = id.split(':');
        let (name, sample_type, sample_unit, period_type) =
            (parts.next()?, parts.next()?, parts.next()?, parts.next()?);
        let measure = match (sample_type, sample_unit) {
            ("off_cpu" | "events", "nanoseconds") => Measure::OffCpuTime,
            // async-profiler names the type after its engine.
            ("alloc_space" | "allocated_space" | "object_sampler", "bytes") => Measure::AllocatedBytes,
            ("alloc_objects" | "allocated_objects" | "allocations", "count") => Measure::AllocatedObjects,
            _ => return None,
        };
        let is_usual = matches!(name, "off_cpu" | "events" | "memory");
        (is_usual || name == period_type).then_some(measure)
    }
}

impl ProfileType {
    /// Whether the two are different names of one type.
    pub fn is_synonym_of(&self, other: &ProfileType) -> bool {
        self != other && are_one_measure(&self.to_string(), &other.to_string())
    }
}

/// Returns the `name:sample_type` that Go has for the allocations of this type, unless it is Go's type itself.
pub(crate) fn go_spelling(one: &ProfileType) -> Option<&'static str> {
    let id = one.to_string();
    let spelling = match Measure::of(&id)? {
        Measure::AllocatedBytes => "memory:alloc_space",
        Measure::AllocatedObjects => "memory:alloc_objects",
        Measure::OffCpuTime => return None,
    };
    let is_of_go = id.starts_with(spelling) && id.ends_with(":space:bytes");
    (!is_of_go).then_some(spelling)
}

fn are_one_measure(id: &str, other_id: &str) -> bool {
    Measure::of(id).is_some_and(|measure| Measure::of(other_id) == Some(measure))
}

/// The id of a type that is asked for.
#[derive(Debug, Clone)]
pub struct AskedType {
    id: String,
    measure: Option<Measure>,
}

impl AskedType {
    pub fn new(profile_type: &ProfileType) -> Self {
        let id = profile_type.to_string();
        AskedType { measure: Measure::of(&id), id }
    }

    /// Whether series of one of these types may be meant. Which ones depends on their labels.
    pub fn may_be_among(&self, stored: &[String]) -> bool {
        stored.iter().any(|stored| self.may_be(stored))
    }

    fn may_be(&self, stored: &str) -> bool {
        self.id == stored || self.measure.is_some_and(|measure| Measure::of(stored) == Some(measure))
    }

    /// Whether a series of the type `stored` is meant.
    pub(crate) fn is(&self, stored: &str, labels: &impl LabelLookup) -> bool {
        self.id == stored || (self.measure.is_some() && is_of_otel(labels) && self.may_be(stored))
    }
}

/// Whether a series has the type `id`, under this name or another.
pub(crate) fn has_type(labels: &impl LabelLookup, id: &str) -> bool {
    let stored = labels.get(names::PROFILE_TYPE).unwrap_or_default();
    stored == id || (is_of_otel(labels) && are_one_measure(id, stored))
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
