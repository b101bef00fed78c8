//! Chooses the ingester for a profile.
//!
//! The profiles of a service go to few ingesters, so that few ingesters keep its symbols in memory. A service is split
//! into shards, and gets another one when its rate exceeds the limit for one shard. A shard starts at the ingester that
//! the ring selects. It moves only if its ingester is overloaded, or if another ingester has far less than the mean
//! load.
//!
//! All services of a small tenant go to the ingester that the ring selects for the tenant, because each ingester of a tenant
//! writes its own blocks and entries of the index.

mod load;

use std::collections::HashMap;
use std::sync::Arc;

use parking_lot::Mutex;

use crate::cluster::Cluster;
use crate::member::Member;
use crate::ring::{Ring, key};
use load::Load;

/// Load of an ingester, relative to the mean, above which shards move to other ingesters.
const MAX_LOAD: f64 = 1.12;
/// Load of an ingester, relative to the mean, below which it gets shards from ingesters above the mean.
const MIN_LOAD: f64 = 0.88;
/// Maximum rate of a shard, relative to the mean load of an ingester.
const MAX_SHARD: f64 = 0.25;
/// Rate below which a service has only one shard. It is the sum of the rates at all distributors.
const MIN_SHARD_BYTES_PER_SECOND: f64 = 128.0 * 1024.0;
/// A shard is removed when the rate falls below this fraction of the rate at which it was added.
const SHRINK: f64 = 0.5;
/// Interval between checks of the number of shards and of the ingester of each shard.
const REVIEW_MS: i64 = 30_000;
/// Maximum number of services whose load is measured. Further services are placed by the ring only.
const MAX_SERVICES: usize = 100_000;

/// Chooses ingesters by the loads that this process has measured. Distributors that measure other loads may choose
/// other ingesters.
pub struct Placement {
    cluster: Arc<Cluster>,
    small_tenant_rate: f64,
    state: Mutex<State>,
}

#[derive(Default)]
struct State {
    ring: Arc<Ring>,
    /// Load of each member, in the order of the ring.
    loads: Vec<Load>,
    total: Load,
    services: HashMap<u64, Service>,
    tenants: HashMap<u64, Tenant>,
    cleaned_ms: i64,
}

#[derive(Default)]
struct Tenant {
    load: Load,
    is_large: bool,
}

#[derive(Default)]
struct Service {
    load: Load,
    shards: Vec<Shard>,
    reviewed_ms: i64,
}

struct Shard {
    load: Load,
    /// Index of the member in the ring.
    member: usize,
    reviewed_ms: i64,
}

/// The ingester chosen for a profile, and the order in which to try the others if it fails.
#[derive(Debug, Clone)]
pub struct Placed {
    ring: Arc<Ring>,
    key: u64,
    first: Option<usize>,
}

impl Placed {
    /// All ingesters of the ring, the chosen one first. Empty if the ring is empty.
    pub fn members(&self) -> impl Iterator<Item = &Arc<Member>> {
        let others = self.ring.owner_indices(self.key).filter(|index| Some(*index) != self.first);
        self.first.into_iter().chain(others).map(|index| self.ring.at(index))
    }
}

impl Placement {
    pub fn new(cluster: Arc<Cluster>) -> Self {
        Placement { cluster, small_tenant_rate: 0.0, state: Mutex::default() }
    }

    /// Sets the rate up to which a tenant is small. It is the sum of the rates at all distributors.
    #[must_use]
    pub fn with_small_tenants(self, bytes_per_second: usize) -> Self {
        Placement { small_tenant_rate: bytes_per_second as f64, ..self }
    }

    /// Chooses the ingester for a profile of `bytes`. `series` is the hash of its labels and selects the shard, so that
    /// a series stays on one shard.
    pub fn place(&self, tenant: &str, service: &str, series: u64, bytes: usize) -> Placed {
        let ring = self.cluster.ring(flamestore_config::Role::Ingester);
        let tenant_key = key(&[tenant]);
        let key = key(&[tenant, service]);
        if ring.is_empty() {
            return Placed { ring, key, first: None };
        }
        let distributors = self.cluster.ring(flamestore_config::Role::Distributor).len().max(1);
        let now = (self.cluster.clock().monotonic_nanos() / 1_000_000) as i64;
        let mut state = self.state.lock();
        if !Arc::ptr_eq(&state.ring, &ring) {
            state.change_ring(&ring);
        }
        state.clean(now);
        if state.place_if_small(tenant_key, bytes as f64, self.small_tenant_rate / distributors as f64, now) {
            return Placed { ring, key: tenant_key, first: None };
        }
        let first = state.place(key, series, bytes as f64, MIN_SHARD_BYTES_PER_SECOND / distributors as f64, now);
        drop(state);
        Placed { ring, key, first }
    }
}

impl State {
    /// Keeps the loads of the remaining members, and removes the shards of services that had one on a removed member.
    fn change_ring(&mut self, ring: &Arc<Ring>) {
        let new_index: Vec<_> = self.ring.members().map(|member| ring.index_of(&member.id)).collect();
        let mut loads = vec![Load::default(); ring.len()];
        for (load, index) in self.loads.iter().zip(&new_index) {
            if let Some(index) = index {
                loads[*index] = *load;
            }
        }
        for service in self.services.values_mut() {
            // A service without shards is placed again like a new one.
            match service.shards.iter().map(|s| new_index[s.member]).collect::<Option<Vec<_>>>() {
                Some(members) => service.shards.iter_mut().zip(members).for_each(|(s, member)| s.member = member),
                None => {
                    for shard in service.shards.drain(..) {
                        if let Some(member) = new_index[shard.member] {
                            loads[member].remove(&shard.load);
                        }
                    }
                }
            }
        }
        (self.ring, self.loads) = (ring.clone(), loads);
    }

    fn clean(&mut self, now: i64) {
        if (0..REVIEW_MS).contains(&now.saturating_sub(self.cleaned_ms)) {
            return;
        }
        self.cleaned_ms = now;
        self.services.retain(|_, service| !service.load.is_idle(now));
        self.tenants.retain(|_, tenant| !tenant.load.is_idle(now));
    }

    /// Counts a profile for its tenant. If the tenant is small, also counts it for the tenant's ingester, and returns true.
    fn place_if_small(&mut self, key: u64, bytes: f64, max_rate: f64, now: i64) -> bool {
        if max_rate == 0.0 {
            return false;
        }
        let Some(owner) = self.ring.owner_indices(key).next() else { return false };
        if self.tenants.len() < MAX_SERVICES || self.tenants.contains_key(&key) {
            let tenant = self.tenants.entry(key).or_default();
            let was_large = tenant.is_large;
            tenant.load.add(bytes, now);
            tenant.is_large = tenant.load.rate(now) > if was_large { SHRINK * max_rate } else { max_rate };
            if tenant.is_large {
                // Its services would otherwise all avoid the ingester that has had them so far.
                if !was_large {
                    self.loads[owner].remove(&tenant.load);
                }
                return false;
            }
        }
        self.total.add(bytes, now);
        self.loads[owner].add(bytes, now);
        true
    }

    /// Returns the index of the member for the profile. `None` means that the ring decides.
    fn place(&mut self, key: u64, series: u64, bytes: f64, min_shard: f64, now: i64) -> Option<usize> {
        let State { ring, loads, total, services, .. } = self;
        if services.len() >= MAX_SERVICES && !services.contains_key(&key) {
            return None;
        }
        let service = services.entry(key).or_default();
        total.add(bytes, now);
        service.load.add(bytes, now);
        let mean = total.rate(now) / ring.len() as f64;
        if service.shards.is_empty() || now.saturating_sub(service.reviewed_ms) >= REVIEW_MS {
            service.reviewed_ms = now;
            let shards = shard_count(service.load.rate(now), service.shards.len(), min_shard.max(MAX_SHARD * mean));
            service.resize(shards.min(ring.len()), ring, key, loads, mean, now);
        }
        // A series keeps its shard as long as the number of shards does not change.
        let count = service.shards.len();
        let number = ((u128::from(series) * count as u128) >> 64) as usize;
        let shard = &mut service.shards[number];
        if now.saturating_sub(shard.reviewed_ms) >= REVIEW_MS {
            shard.reviewed_ms = now;
            if let Some(member) = better_member(ring, key, number, loads, shard, mean, now) {
                loads[shard.member].remove(&shard.load);
                loads[member].merge(&shard.load, now);
                shard.member = member;
            }
        }
        shard.load.add(bytes, now);
        loads[shard.member].add(bytes, now);
        Some(shard.member)
    }
}

impl Service {
    fn resize(&mut self, count: usize, ring: &Ring, key: u64, loads: &mut [Load], mean: f64, now: i64) {
        for shard in self.shards.drain(count.min(self.shards.len())..) {
            // The remaining shards take over its load.
            loads[shard.member].remove(&shard.load);
        }
        while self.shards.len() < count {
            let member = member_with_capacity(ring, key, self.shards.len(), loads, 0.0, MAX_LOAD * mean, now);
            self.shards.push(Shard { load: Load::default(), member, reviewed_ms: now });
        }
    }
}

/// Returns the number of shards for a service with this rate that has `before` shards now.
fn shard_count(rate: f64, before: usize, shard_rate: f64) -> usize {
    let needed = |rate: f64| (rate / shard_rate).ceil().max(1.0) as usize;
    needed(rate).max(before.min(needed(rate / SHRINK)))
}

/// Returns the member that a shard should move to. `None` if its member is not overloaded and no other one is
/// underloaded, or if the other member would then have more load than this one has now.
fn better_member(
    ring: &Ring,
    key: u64,
    number: usize,
    loads: &[Load],
    shard: &Shard,
    mean: f64,
    now: i64,
) -> Option<usize> {
    let own = loads[shard.member].rate(now);
    let least = loads.iter().map(|load| load.rate(now)).fold(f64::INFINITY, f64::min);
    if own <= MAX_LOAD * mean && (own <= mean || least >= MIN_LOAD * mean) {
        return None;
    }
    let rate = shard.load.rate(now);
    let member = member_with_capacity(ring, key, number, loads, rate, mean, now);
    (loads[member].rate(now) + rate < own).then_some(member)
}

/// Returns the first member whose load stays below `limit` if `rate` is added, in ring order from the owner with the
/// number of the shard. Returns the member with the least load if there is none.
fn member_with_capacity(ring: &Ring, key: u64, shard: usize, loads: &[Load], rate: f64, limit: f64, now: i64) -> usize {
    let owners: Vec<_> = ring.owner_indices(key).collect();
    let from_shard = || owners.iter().cycle().skip(shard % owners.len()).take(owners.len()).copied();
    let fits = |member: &usize| loads[*member].rate(now) + rate <= limit;
    let least = || from_shard().min_by(|a, b| loads[*a].rate(now).total_cmp(&loads[*b].rate(now)));
    from_shard().find(fits).or_else(least).unwrap_or(0)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_tenant_has_one_ingester_while_it_is_small() {
        let clock = flamestore_clock::ManualClock::at_nanos(0);
        let members = ["a", "b", "c"].map(crate::testing::ingester);
        let gossip = Arc::new(crate::StaticGossip::new(members, clock.clone()));
        let cluster = Arc::new(Cluster::new(gossip, clock, std::time::Duration::from_secs(60)));
        let placement = Placement::new(cluster).with_small_tenants(1000);
        let ingesters = |tenants: &[String], bytes: usize| {
            let place =
                |(tenant, service): (&String, u64)| placement.place(tenant, &service.to_string(), service, bytes);
            let placed = tenants.iter().flat_map(|tenant| (0..30).map(move |service| (tenant, service))).map(place);
            std::collections::HashSet::<String>::from_iter(placed.map(|it| it.members().next().unwrap().id.clone()))
                .len()
        };
        let tenants: Vec<String> = (0..30).map(|number| format!("team-{number}")).collect();
        assert!(tenants.chunks(1).all(|tenant| ingesters(tenant, 100) == 1));
        assert_eq!(ingesters(&tenants, 100), 3);
        ingesters(&tenants[..1], 3800);
        ingesters(&tenants[..1], 200);
        assert_eq!(ingesters(&tenants[..1], 200), 3, "it has grown");
    }

    #[test]
    fn shards_are_added_at_a_higher_rate_than_they_are_removed() {
        for (rate, before, expected) in
            [(0.0, 0, 1), (10.0, 1, 1), (10.1, 1, 2), (35.0, 2, 4), (25.0, 4, 4), (15.0, 4, 3)]
        {
            assert_eq!(shard_count(rate, before, 10.0), expected, "{rate} {before}");
        }
    }
}
