//! Estimates how large the heads would have to be, if they are cut so early that blocks mostly repeat symbols.

use std::collections::HashMap;
use std::hash::BuildHasher;
use std::time::Duration;

use foldhash::fast::RandomState;

/// Heads are too small if they last less than their maximum age divided by this number.
const SHORT_SHARE: u32 = 15;
/// The estimate is for heads that last this many times as long.
const ADVISED_FACTOR: f64 = 2.0;
/// Further services are not counted.
const MAX_SERVICES: usize = 100_000;

/// The size of one head when it was cut.
pub(crate) struct HeadSize {
    /// A hash of tenant and service.
    pub(crate) service: u64,
    pub(crate) profiles: u64,
    pub(crate) symbol_bytes: usize,
    pub(crate) bytes: usize,
}

/// The memory that a sequence of short epochs has needed.
#[derive(Default)]
pub(crate) struct Demand {
    elapsed: Duration,
    services: HashMap<u64, Service>,
    sample_bytes: usize,
    hasher: RandomState,
}

#[derive(Default)]
struct Service {
    profiles: u64,
    /// The bytes of the symbols of its largest head, and the profiles of that head.
    largest: (usize, u64),
}

/// The result of observing an epoch.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Verdict {
    Enough,
    /// More epochs are needed until every service has been seen.
    Unknown,
    Needs(usize),
}

impl Demand {
    pub(crate) fn hash(&self, tenant: &str, service: &str) -> u64 {
        self.hasher.hash_one((tenant, service))
    }

    /// Adds an epoch that was cut for lack of memory after `age`.
    pub(crate) fn add(&mut self, age: Duration, max_age: Duration, heads: Vec<HeadSize>) -> Verdict {
        let short = max_age / SHORT_SHARE;
        if age >= short {
            self.clear();
            return Verdict::Enough;
        }
        self.elapsed += age;
        for HeadSize { service, profiles, symbol_bytes, bytes } in heads {
            self.sample_bytes += bytes.saturating_sub(symbol_bytes);
            if self.services.len() < MAX_SERVICES {
                let service = self.services.entry(service).or_default();
                service.profiles += profiles;
                service.largest = service.largest.max((symbol_bytes, profiles));
            }
        }
        if self.elapsed < short {
            return Verdict::Unknown;
        }
        let longer = ADVISED_FACTOR * short.as_secs_f64() / self.elapsed.as_secs_f64();
        // The symbols of a service grow about as the cube root of the number of its profiles.
        let symbols = self.services.values().map(|Service { profiles, largest: (bytes, of_profiles) }| {
            *bytes as f64 * (longer * *profiles as f64 / (*of_profiles).max(1) as f64).cbrt()
        });
        let needs = symbols.sum::<f64>() + longer * self.sample_bytes as f64;
        self.clear();
        Verdict::Needs(needs as usize)
    }

    pub(crate) fn clear(&mut self) {
        (self.elapsed, self.services, self.sample_bytes) = Default::default();
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const MAX_AGE: Duration = Duration::from_secs(900);

    #[test]
    fn the_estimate_covers_all_services_although_each_epoch_has_only_some() {
        let mut demand = Demand::default();
        let mut add = |service: u64, seconds: u64| {
            let head = HeadSize { service, profiles: 1, symbol_bytes: 1000, bytes: 1010 };
            demand.add(Duration::from_secs(seconds), MAX_AGE, vec![head])
        };
        let verdicts: Vec<Verdict> = (0..12).map(|epoch| add(epoch % 3, 5)).collect();
        assert_eq!(verdicts[..11], [Verdict::Unknown; 11]);
        // In two minutes, each of three services has 8 profiles: twice the symbols of one, and 80 bytes of samples.
        assert_eq!(verdicts[11], Verdict::Needs(3 * (2000 + 80)));
        assert_eq!(add(0, 60), Verdict::Enough);
    }
}
