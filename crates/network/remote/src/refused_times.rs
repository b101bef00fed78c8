//! The times of which distributors have lately refused profiles, by service.
//!
//! Distributors send them to each other, to annotate the profiles that they accept next, and to the processes that answer
//! queries, because there may be no next profile.

use std::cmp::Reverse;
use std::collections::BTreeMap;

use flamestore_model::{TenantId, TimeRange};
use parking_lot::RwLock;

use crate::fair_table::FairTable;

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
type Ranges = Vec<TimeRange>;

pub struct RefusedTimes(RwLock<FairTable<TenantId, String, Ranges>>);

impl Default for RefusedTimes {
    fn default() -> Self {
        RefusedTimes(RwLock::new(FairTable::new(MAX_SERVICES)))
    }
}

impl RefusedTimes {
    pub fn add(&self, RefusedTime { tenant, service, mut range }: RefusedTime) {
        let mut table = self.0.write();
        let ranges = table.entry(tenant, service);
        ranges.retain(|known| {
            let is_joined = known.overlaps(range);
            if is_joined {
                range = range.span(*known);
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
        self.0.read().get(tenant, service).cloned().unwrap_or_default()
    }

    /// Returns the ranges of the services that were refused last.
    pub fn of_tenant(&self, tenant: &TenantId) -> BTreeMap<String, Vec<TimeRange>> {
        let table = self.0.read();
        let mut services = table.of_tenant(tenant);
        services.sort_by_key(|(_, ranges)| Reverse(ranges.last().map(|range| range.to_nanos)));
        services.truncate(MAX_SERVICES_IN_QUERY);
        services.into_iter().map(|(service, ranges)| (service.clone(), ranges.clone())).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn ranges_that_overlap_are_joined_and_the_latest_stay() {
        let times = RefusedTimes::default();
        let tenant = TenantId::anonymous();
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
