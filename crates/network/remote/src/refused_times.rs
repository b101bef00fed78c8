//! The times of which distributors have lately refused profiles, by service.
//!
//! Distributors send them to each other, to annotate the profiles that they accept next, and to the processes that answer
//! queries, because there may be no next profile.

use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::convert::Infallible;
use std::sync::Arc;

use flamestore_model::{TenantId, TimeRange};
use parking_lot::Mutex;
use quick_cache::sync::Cache;

const MAX_SERVICES: usize = 16_384;
/// The oldest range of a service gives way to a further one.
const MAX_RANGES: usize = 8;
/// Each request to a querier carries the ranges of its tenants.
const MAX_SERVICES_IN_QUERY: usize = 256;

/// A time of which a service lacks profiles, unless their sender repeats them.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct RefusedTime {
    pub tenant: TenantId,
    pub service: String,
    pub range: TimeRange,
}

/// Sorted, and without overlaps.
type Ranges = Arc<Mutex<Vec<TimeRange>>>;

pub struct RefusedTimes(Cache<(TenantId, String), Ranges>);

impl Default for RefusedTimes {
    fn default() -> Self {
        RefusedTimes(Cache::new(MAX_SERVICES))
    }
}

impl RefusedTimes {
    pub fn add(&self, RefusedTime { tenant, service, mut range }: RefusedTime) {
        let Ok(ranges) = self.0.get_or_insert_with(&(tenant, service), || Ok::<_, Infallible>(Ranges::default()));
        let mut ranges = ranges.lock();
        ranges.retain(|known| {
            let is_joined = known.overlaps(range);
            if is_joined {
                range.from_nanos = range.from_nanos.min(known.from_nanos);
                range.to_nanos = range.to_nanos.max(known.to_nanos);
            }
            !is_joined
        });
        ranges.push(range);
        ranges.sort_by_key(|range| range.from_nanos);
        if ranges.len() > MAX_RANGES {
            ranges.remove(0);
        }
    }

    pub fn of_service(&self, tenant: &TenantId, service: &str) -> Vec<TimeRange> {
        self.0.get(&(tenant.clone(), service.to_owned())).map(|ranges| ranges.lock().clone()).unwrap_or_default()
    }

    /// Returns the ranges of the services that were refused last.
    pub fn of_tenant(&self, tenant: &TenantId) -> BTreeMap<String, Vec<TimeRange>> {
        let own = self.0.iter().filter(|((owner, _), _)| owner == tenant);
        let mut services = Vec::from_iter(own.map(|((_, service), ranges)| (service, ranges.lock().clone())));
        services.sort_by_key(|(_, ranges)| Reverse(ranges.last().map(|range| range.to_nanos)));
        services.into_iter().take(MAX_SERVICES_IN_QUERY).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn ranges_that_overlap_are_joined_and_the_latest_stay() {
        let (times, tenant) = (RefusedTimes::default(), TenantId::anonymous());
        let add = |from_ms, to_ms| {
            let range = TimeRange::from_millis(from_ms, to_ms);
            times.add(RefusedTime { tenant: tenant.clone(), service: "shop".into(), range });
        };
        add(10, 20);
        add(30, 40);
        add(1, 2);
        add(15, 35);
        assert_eq!(times.of_service(&tenant, "shop"), [TimeRange::from_millis(1, 2), TimeRange::from_millis(10, 40)]);
        (1..=8).for_each(|n| add(n * 100, n * 100));
        let latest = Vec::from_iter((1..=8).map(|n| TimeRange::from_millis(n * 100, n * 100)));
        assert_eq!(times.of_tenant(&tenant), BTreeMap::from([("shop".to_owned(), latest)]));
        assert!(times.of_tenant(&TenantId::parse("other").unwrap()).is_empty());
    }
}
