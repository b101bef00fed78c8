//! Chooses the profile types of each service, so that their costs have one unit and no work counts twice.

use std::collections::{BTreeMap, BTreeSet};

use flamestore_flamegraph::quantity::CoveredTime;
use flamestore_model::measure::Gauge;
use flamestore_model::short_types::{StoredTypes, UncountedServices};
use flamestore_model::{Fault, ProfileType, TypeWanted};
use flamestore_report::regressions::CORES;
use flamestore_report::wording::cost_unit;

/// The share of a service's time in which two of its profilers may both count. They overlap during a rollout.
const MAX_OVERLAP: f64 = 0.01;

/// The types of a selection that measure what is wanted.
pub(super) struct Candidates {
    pub(super) unit: String,
    /// For each service, the types of each of its profilers, the best first.
    profilers: BTreeMap<String, Vec<Vec<ProfileType>>>,
    /// The services whose types have another unit.
    in_other_unit: Vec<(ProfileType, String)>,
}

/// The profiles that count.
pub(super) struct Counted {
    pub(super) services_by_type: BTreeMap<ProfileType, BTreeSet<String>>,
    /// The time in which any of them has data.
    pub(super) time: CoveredTime,
    pub(super) left_out: Vec<UncountedServices>,
}

/// One profiler of a service.
struct Profiler<'a> {
    parts: &'a [ProfileType],
    time: CoveredTime,
}

fn unit_of(profile_type: &ProfileType) -> &'static str {
    cost_unit(Gauge::of_type(profile_type)).1
}

impl Candidates {
    /// `unit` is given for a second range.
    pub(super) fn new(wanted: &TypeWanted, stored: &StoredTypes, unit: Option<&str>) -> Result<Self, Fault> {
        let best = wanted.among(&stored.all())?;
        let unit = unit.unwrap_or(if wanted.is_cpu() { CORES } else { unit_of(&best) });
        let mut candidates =
            Candidates { unit: unit.to_owned(), profilers: BTreeMap::new(), in_other_unit: Vec::new() };
        for (service, types) in stored.by_service() {
            let profilers = wanted.by_profiler(types);
            match profilers.iter().flatten().next() {
                Some(first) if unit_of(first) == unit => {
                    candidates.profilers.insert(service.to_owned(), profilers);
                }
                Some(first) => candidates.in_other_unit.push((first.clone(), service.to_owned())),
                None => {}
            }
        }
        Ok(candidates)
    }

    /// The number of services that have a cost.
    pub(super) fn services(&self) -> usize {
        self.profilers.len()
    }

    pub(super) fn types(&self) -> BTreeSet<&ProfileType> {
        self.profilers.values().flatten().flatten().collect()
    }

    /// Counts the first profiler of each service, and each further one that ran at other times. `times` has the time
    /// with data of each type and service.
    pub(super) fn counted(&self, times: &BTreeMap<&ProfileType, &BTreeMap<String, CoveredTime>>) -> Counted {
        let mut services_by_type = BTreeMap::<ProfileType, BTreeSet<String>>::new();
        let mut left_out: Vec<_> = self.in_other_unit.iter().map(|(one, service)| (one.clone(), &**service)).collect();
        let mut of_services = Vec::new();
        for (service, profilers) in &self.profilers {
            let mut taken = CoveredTime::default();
            for Profiler { parts, time } in in_order(profilers, |part| times.get(part)?.get(service)) {
                if runs_beside(&time, &taken) {
                    left_out.extend(parts.iter().map(|part| (part.clone(), &**service)));
                    continue;
                }
                taken = CoveredTime::union([&taken, &time]);
                for part in parts {
                    services_by_type.entry(part.clone()).or_default().insert(service.clone());
                }
            }
            of_services.push(taken);
        }
        Counted {
            services_by_type,
            time: CoveredTime::union(&of_services),
            left_out: UncountedServices::by_type(left_out),
        }
    }
}

/// Returns the profilers that have data, the best first. One that ran for less than half as long as another comes
/// last, so that a short recording does not displace continuous data.
fn in_order<'a, 't>(
    profilers: &'a [Vec<ProfileType>],
    time_of: impl Fn(&ProfileType) -> Option<&'t CoveredTime>,
) -> Vec<Profiler<'a>> {
    let mut found = Vec::new();
    for parts in profilers {
        let time = CoveredTime::union(parts.iter().filter_map(&time_of));
        if time.seconds() > 0.0 {
            found.push(Profiler { parts, time });
        }
    }
    let longest = found.iter().map(|profiler| profiler.time.seconds()).fold(0.0, f64::max);
    found.sort_by_key(|profiler| profiler.time.seconds() < longest / 2.0);
    found
}

/// Whether a profiler would count work again that the time `taken` has.
fn runs_beside(own: &CoveredTime, taken: &CoveredTime) -> bool {
    let both = CoveredTime::union([own, taken]);
    let overlap = own.seconds() + taken.seconds() - both.seconds();
    overlap > MAX_OVERLAP * both.seconds() || overlap > own.seconds() / 2.0
}
