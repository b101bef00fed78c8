//! Assigns the services of each time window to the store-gateways.
//!
//! The services of a window are cut into ranges of names, because a block stores neighbours in the same pages. The ring
//! places these ranges, so that most stay where they are cached when a store-gateway comes or goes. Queriers that disagree
//! lose only this locality.

use std::collections::{BTreeSet, HashMap};
use std::sync::Arc;

use flamestore_block::{Meta, Ulid};
use flamestore_index::Excerpt;
use flamestore_model::TenantId;
use flamestore_ring::{Ring, key};
use quick_cache::sync::Cache;

/// Length of a time window. A block belongs to the window in which it starts.
const WINDOW_NANOS: i64 = 6 * 3_600_000_000_000;
/// Maximum number of ranges of a window. Most numbers of store-gateways up to 12 divide it.
const MAX_RANGES: usize = 24;
const MAX_CACHED_WINDOWS: usize = 4096;

pub(super) fn window_of(meta: &Meta) -> i64 {
    meta.min_time_nanos.div_euclid(WINDOW_NANOS)
}

/// The first service of each range but the first.
type Cuts = Arc<[Box<str>]>;

/// Caches the ranges by tenant, number of the snapshot, and window.
pub(super) struct ServiceRanges(Cache<(TenantId, u64, i64), Cuts>);

impl ServiceRanges {
    pub(super) fn new() -> Self {
        ServiceRanges(Cache::new(MAX_CACHED_WINDOWS))
    }

    /// `details` has the brief blocks without a shard.
    pub(super) fn cuts(
        &self,
        tenant: &TenantId,
        listed: &Excerpt,
        details: &HashMap<Ulid, Arc<Meta>>,
        window: i64,
    ) -> Cuts {
        let key = (tenant.clone(), listed.root.seq(), window);
        self.0.get(&key).unwrap_or_else(|| {
            let mut services = BTreeSet::new();
            for meta in listed.blocks().filter(|meta| window_of(meta) == window) {
                let meta = details.get(&meta.ulid).filter(|_| meta.shard.is_all()).map_or(meta, |details| details);
                services.extend(meta.datasets.iter().map(|dataset| &*dataset.service_name));
                services.extend(meta.is_brief().then_some(&*meta.shard.from));
            }
            let found = cuts(services);
            self.0.insert(key, found.clone());
            found
        })
    }
}

fn cuts(services: BTreeSet<&str>) -> Cuts {
    let services = Vec::from_iter(services);
    let count = services.len().min(MAX_RANGES);
    (1..count).map(|n| services[n * services.len() / count].into()).collect()
}

/// The store-gateways of one window.
pub(super) struct Layout {
    cuts: Cuts,
    /// The owner of each range.
    owners: Vec<Owner>,
}

#[derive(Debug, Clone, Copy)]
pub(super) struct Owner {
    /// The index among the members of the ring.
    pub(super) member: usize,
    /// The owners of this key on the ring are tried if the member fails.
    pub(super) key: u64,
}

/// The owners of a key, as indexes among the members of the ring.
pub(super) fn member_indexes(ring: &Ring, key: u64) -> impl Iterator<Item = usize> {
    ring.owners(key).filter_map(|owner| ring.members().position(|member| member.id == owner.id))
}

impl Layout {
    /// Each range goes to its first owner on the ring that has less than an equal share. The ring must have a member.
    pub(super) fn new(tenant: &TenantId, window: i64, cuts: Cuts, ring: &Ring) -> Self {
        let (mut counts, most) = (vec![0; ring.len()], (cuts.len() + 1).div_ceil(ring.len()));
        let owner = |range: usize| {
            let key = key(&[tenant.as_str(), &window.to_string(), &range.to_string()]);
            let member = member_indexes(ring, key).find(|member| counts[*member] < most).unwrap_or(0);
            counts[member] += 1;
            Owner { member, key }
        };
        Layout { owners: (0..=cuts.len()).map(owner).collect(), cuts }
    }

    pub(super) fn owner(&self, service: &str) -> Owner {
        self.owners[self.cuts.partition_point(|first| **first <= *service)]
    }
}

#[cfg(test)]
mod tests {
    use flamestore_ring::Member;

    use super::*;

    /// Returns the store-gateway of each of 1,000 services.
    fn owners(gateways: usize) -> Vec<String> {
        let names: Vec<String> = (0..1000).map(|n| format!("service-{n:04}")).collect();
        let ring = Ring::new(
            (0..gateways).map(|n| Member { id: format!("gateway-{n}"), ..Member::default() }).collect::<Vec<_>>(),
        );
        let layout = Layout::new(&TenantId::anonymous(), 7, cuts(names.iter().map(String::as_str).collect()), &ring);
        names.iter().map(|name| ring.members().nth(layout.owner(name).member).unwrap().id.clone()).collect()
    }

    #[test]
    fn store_gateways_get_equal_shares_of_neighbouring_services() {
        let owners = owners(4);
        for gateway in 0..4 {
            let count = owners.iter().filter(|owner| **owner == format!("gateway-{gateway}")).count();
            assert!((246..=252).contains(&count), "{count} services");
        }
        assert!(owners.chunk_by(|a, b| a == b).count() <= MAX_RANGES);
    }

    #[test]
    fn most_services_stay_when_a_store_gateway_joins() {
        let stay = owners(4).into_iter().zip(owners(5)).filter(|(before, after)| before == after).count();
        assert!(stay >= 600, "{stay} of 1000");
    }
}
