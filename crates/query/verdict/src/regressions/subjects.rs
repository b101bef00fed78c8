//! Chooses what is examined of a service, and by which method.
//!
//! CPU time, memory in use and the time in locks are the *usual* measures, whose findings can raise alerts. *Further* measures,
//! such as wall time and allocations, give only notices. Each measure is examined in one of its profile types.

use std::collections::BTreeSet;

use flamestore_detect::Method;
use flamestore_model::kubernetes::{CONTAINER_LABELS, NAMESPACE_LABELS};
use flamestore_model::meaning::most_useful;
use flamestore_model::meaning::table::{ALLOCATED_BYTES, BLOCK_TIME, DELAY, GOROUTINES, OFF_CPU_TIME, WALL_TIME};
use flamestore_model::measure::{Gauge, Measure};
use flamestore_model::{LabelSet, ProfileType, QuantityKind, TypeWanted, value_of};
use flamestore_report::regressions::is_lock_time;

/// Beside CPU time, a function is listed for its allocations only if it adds this part to them. A tenth more gives no notice.
const MIN_FURTHER_CHANGE: f64 = 0.25;

/// The profile types of a service.
pub struct ChosenTypes {
    /// That of CPU time is first.
    pub usual: Vec<ProfileType>,
    pub further: Vec<ProfileType>,
    /// Those of the measures that are not examined.
    pub unexamined: Vec<ProfileType>,
}

/// If a request names a type that is no usual one, it is examined like one.
pub fn choose_types(stored: &BTreeSet<ProfileType>, is_type_named: bool) -> ChosenTypes {
    let mut usual = usual_types(stored);
    if usual.is_empty() && is_type_named {
        usual.extend(stored.iter().cloned());
    }
    let mut further = further_types(stored);
    further.retain(|one| !usual.contains(one));
    let is_examined = |one: &ProfileType| usual.iter().chain(&further).any(|chosen| is_same_measure(chosen, one));
    let unexamined = stored.iter().filter(|one| !is_examined(one)).cloned().collect();
    ChosenTypes { usual, further, unexamined }
}

/// Returns at most one type for CPU and one for memory in use, and those of locks.
pub fn usual_types(stored: &BTreeSet<ProfileType>) -> Vec<ProfileType> {
    let cpu = TypeWanted::Unsaid.by_profiler(stored).into_iter().flatten().next();
    let memory =
        most_useful(stored.iter().filter(|one| matches!(Gauge::of_type(one), Gauge::Level(Measure::Bytes(_)))));
    let locks = stored.iter().filter(|one| is_lock_time(one));
    cpu.into_iter().chain(memory.cloned()).chain(locks.cloned()).collect()
}

/// Returns one type for each other measure. Counts of events would repeat the findings of their times and sizes.
fn further_types(stored: &BTreeSet<ProfileType>) -> Vec<ProfileType> {
    let meanings = [&WALL_TIME, &OFF_CPU_TIME, &BLOCK_TIME, &DELAY, &ALLOCATED_BYTES, &GOROUTINES];
    let of_meanings =
        meanings.into_iter().filter_map(|meaning| most_useful(stored.iter().filter(|one| meaning.includes(one))));
    let threads = stored.iter().find(|one| ["thread", "threads"].contains(&one.sample_type.as_str()));
    of_meanings.chain(threads).cloned().collect()
}

/// The types of one profile that are both rates or both gauges differ only in their unit, as bytes and objects do. A further
/// part is examined with its first one.
fn is_same_measure(a: &ProfileType, b: &ProfileType) -> bool {
    let is_of_profile = a.name == b.name || a.further_part().is_some_and(|further| further.name == b.name);
    is_of_profile && QuantityKind::of(a) == QuantityKind::of(b)
}

pub fn method(profile_type: &ProfileType, is_further_measure: bool) -> Method {
    if profile_type.is_gauge() {
        Method::Growth
    } else if is_lock_time(profile_type) {
        Method::Locks
    } else if !is_further_measure {
        Method::Shares { min_change: 0.0 }
    } else if Measure::of(&profile_type.sample_unit).unit_seconds().is_some() {
        Method::Waiting
    } else {
        Method::Shares { min_change: MIN_FURTHER_CHANGE }
    }
}

/// Returns the label of the containers, if the pods of a service have several. A sidecar is then examined apart from its
/// application. Containers without a namespace do not count: in Docker, each replica has a name of its own.
pub fn container_label(series: &[&LabelSet]) -> Option<&'static str> {
    let in_pods = Vec::from_iter(series.iter().filter(|set| has_namespace(set)));
    for label in CONTAINER_LABELS {
        let names = BTreeSet::from_iter(in_pods.iter().filter_map(|set| value_of(set, label)));
        if !names.is_empty() {
            return (names.len() > 1).then_some(label);
        }
    }
    None
}

pub(super) fn has_namespace(set: &LabelSet) -> bool {
    NAMESPACE_LABELS.iter().any(|name| value_of(set, name).is_some())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_further_measure_has_one_type() {
        let further = [
            "wall:wall:nanoseconds:wall:nanoseconds",
            "block:delay:nanoseconds:contentions:count",
            "memory:alloc_space:bytes:space:bytes",
            "goroutines:goroutine:count:goroutine:count",
        ];
        let counts = ["block:contentions:count:contentions:count", "memory:alloc_objects:count:space:bytes"];
        let stored = further.iter().chain(&counts).map(|id| ProfileType::parse(id).unwrap()).collect();
        assert_eq!(Vec::from_iter(further_types(&stored).iter().map(ToString::to_string)), further);
    }

    #[test]
    fn one_type_is_chosen_for_cpu_and_one_for_memory_in_use() {
        let cpu = "process_cpu:cpu:nanoseconds:cpu:nanoseconds";
        let samples = "process_cpu:samples:count:cpu:nanoseconds";
        let wall = "wall:wall:nanoseconds:wall:nanoseconds";
        let wall_cpu = "wall:cpu:nanoseconds:wall:nanoseconds";
        let in_use = "memory:inuse_space:bytes:space:bytes";
        let objects = "memory:inuse_objects:count:space:bytes";
        let allocated = "memory:alloc_space:bytes:space:bytes";
        let off_cpu = "off_cpu:cpu:nanoseconds:cpu:nanoseconds";
        let mutex = "mutex:delay:nanoseconds:contentions:count";
        let parked = "block:delay:nanoseconds:block:count";
        for (stored, chosen) in [
            (vec![cpu, mutex, parked, "block:delay:nanoseconds:contentions:count"], vec![cpu, parked, mutex]),
            (vec![allocated, objects, in_use, samples, cpu, wall, wall_cpu], vec![cpu, in_use]),
            (vec![wall, wall_cpu], vec![wall_cpu]),
            (vec![samples, wall], vec![samples]),
            (vec![wall, "wall:samples:count:wall:nanoseconds"], vec![wall]),
            (vec![allocated, objects, off_cpu], vec![]),
        ] {
            let stored = stored.iter().map(|id| ProfileType::parse(id).unwrap()).collect();
            assert_eq!(usual_types(&stored).iter().map(ToString::to_string).collect::<Vec<_>>(), chosen);
        }
    }

    #[test]
    fn allocations_need_a_larger_change_only_as_a_further_measure() {
        let allocated = ProfileType::parse("memory:alloc_space:bytes:space:bytes").unwrap();
        assert_eq!(method(&allocated, true), Method::Shares { min_change: 0.25 });
        assert_eq!(method(&allocated, false), Method::Shares { min_change: 0.0 });
    }
}
