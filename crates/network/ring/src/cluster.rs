//! Provides the healthy members and the hash ring of each role.

use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use arc_swap::ArcSwap;
use flamestore_clock::Clock;
use flamestore_config::Role;
use tokio::sync::watch;

use crate::gossip::Gossip;
use crate::member::{Member, MemberState, is_minority};
use crate::ring::Ring;

/// Interval at which a cached ring is checked for expired heartbeats. They expire without a change of the member table.
const HEALTH_CHECK: Duration = Duration::from_secs(1);
/// A clock that differs by more counts as wrong.
const MAX_SKEW_MS: i64 = 120_000;

/// The members that gossip reports, and the hash rings computed from them.
pub struct Cluster {
    gossip: Arc<dyn Gossip>,
    clock: Arc<dyn Clock>,
    heartbeat_timeout: Duration,
    excluded_zones: Vec<String>,
    table_version: watch::Receiver<u64>,
    /// One for each role, in the order of [`Role::ALL`].
    rings: [ArcSwap<Cached>; Role::ALL.len()],
}

struct Cached {
    ring: Arc<Ring>,
    /// Version of the member table from which the ring was computed. `None` if it has not been computed yet.
    table_version: Option<u64>,
    /// Monotonic time.
    checked_nanos: u64,
}

impl Cluster {
    /// Creates the view of a cluster in which members are healthy if their last heartbeat is younger than
    /// `heartbeat_timeout`.
    pub fn new(gossip: Arc<dyn Gossip>, clock: Arc<dyn Clock>, heartbeat_timeout: Duration) -> Self {
        let table_version = gossip.changed();
        let none = || ArcSwap::from_pointee(Cached { ring: Arc::default(), table_version: None, checked_nanos: 0 });
        let rings = std::array::from_fn(|_| none());
        Cluster { gossip, clock, heartbeat_timeout, excluded_zones: Vec::new(), table_version, rings }
    }

    /// Excludes ingesters in these zones from the ring.
    pub fn excluding_zones(mut self, zones: Vec<String>) -> Self {
        self.excluded_zones = zones;
        self
    }

    pub fn gossip(&self) -> &Arc<dyn Gossip> {
        &self.gossip
    }

    pub fn clock(&self) -> &dyn Clock {
        &*self.clock
    }

    /// All known members of all roles, ordered by id.
    pub fn members(&self) -> Vec<Member> {
        self.gossip.members()
    }

    pub fn member(&self, id: &str) -> Option<Member> {
        self.gossip.members().into_iter().find(|m| m.id == id)
    }

    /// Returns a member as soon as gossip reports it. The caller limits the wait.
    pub async fn await_member(&self, id: &str) -> Option<Member> {
        let mut table_version = self.table_version.clone();
        loop {
            if let Some(member) = self.member(id) {
                return Some(member);
            }
            table_version.changed().await.ok()?;
        }
    }

    pub fn is_healthy(&self, member: &Member) -> bool {
        self.silence(member) < self.heartbeat_timeout
    }

    /// The time since the last heartbeat of a member.
    pub fn silence(&self, member: &Member) -> Duration {
        member.silence
    }

    /// By how much the clock of this process is ahead of the median of the other healthy members, in milliseconds. Of two
    /// medians the nearer one counts, so that one wrong clock among three does not show on the right ones.
    pub fn clock_skew_ms(&self, me: &str) -> i64 {
        let others = self.members().into_iter().filter(|member| member.id != me && self.is_healthy(member));
        let mut skews: Vec<i64> = others.map(|member| member.clock_skew_ms.saturating_neg()).collect();
        skews.sort_unstable();
        let medians = [skews.len().saturating_sub(1) / 2, skews.len() / 2];
        medians.iter().filter_map(|at| skews.get(*at).copied()).min_by_key(|skew| skew.unsigned_abs()).unwrap_or(0)
    }

    /// Returns [`Cluster::clock_skew_ms`] if it is too large.
    pub fn clock_error_ms(&self, me: &str) -> Option<i64> {
        let skew_ms = self.clock_skew_ms(me);
        (skew_ms.abs() > MAX_SKEW_MS).then_some(skew_ms)
    }

    /// Returns whether a member has sent a heartbeat within half the timeout.
    pub fn is_heard(&self, member: &Member) -> bool {
        member.heartbeat_ms > 0 && self.silence(member) < self.heartbeat_timeout / 2
    }

    /// Returns whether this process hears so few members that it is probably cut off.
    pub fn is_in_minority(&self) -> bool {
        let members = self.members();
        let (heard, lost): (Vec<_>, Vec<_>) = members.iter().partition(|member| self.is_heard(member));
        is_minority(&heard, &lost)
    }

    /// The id of the bucket of the running members. If all are starting, most decide, and the oldest one in a tie.
    pub fn bucket(&self) -> Option<String> {
        let mut votes: BTreeMap<String, (usize, Reverse<i64>)> = BTreeMap::new();
        for member in self.members().into_iter().filter(|m| !m.bucket.is_empty() && self.is_healthy(m)) {
            if member.running_bucket().is_some() {
                return Some(member.bucket);
            }
            let (count, oldest) = votes.entry(member.bucket).or_insert((0, Reverse(i64::MAX)));
            *count += 1;
            *oldest = Reverse(member.started_ms).max(*oldest);
        }
        votes.into_iter().max_by_key(|(_, votes)| *votes).map(|(bucket, _)| bucket)
    }

    /// The healthy members of a role, in any state. All of them can answer queries, but only active ones get new work.
    pub fn healthy(&self, role: Role) -> Vec<Member> {
        self.gossip.members().into_iter().filter(|m| m.has(role) && self.is_healthy(m)).collect()
    }

    /// Returns the ring of the members that get new work: the active and healthy ones. If none is healthy,
    /// the ring contains all active members, because it is more likely that this process is partitioned than that all
    /// others failed. Members that have withdrawn or cannot use the bucket are left out in the same way.
    ///
    /// The ring is cached until its members change, so their `heartbeat_ms` and `silence` may be old.
    pub fn ring(&self, role: Role) -> Arc<Ring> {
        let slot = &self.rings[role as usize];
        let table_version = *self.table_version.borrow();
        let now = self.clock.monotonic_nanos();
        let cached = slot.load();
        let is_recent = Duration::from_nanos(now.saturating_sub(cached.checked_nanos)) < HEALTH_CHECK;
        if cached.table_version == Some(table_version) && is_recent {
            return cached.ring.clone();
        }
        let members = self.ring_members(role);
        let ring = if cached.ring.has_members(&members) { cached.ring.clone() } else { Arc::new(Ring::new(members)) };
        slot.store(Arc::new(Cached { ring: ring.clone(), table_version: Some(table_version), checked_nanos: now }));
        ring
    }

    fn ring_members(&self, role: Role) -> Vec<Member> {
        let mut active = self.gossip.members();
        let excluded = |m: &Member| role == Role::Ingester && self.excluded_zones.contains(&m.zone);
        active.retain(|m| m.has(role) && m.state == MemberState::Active && !excluded(m));
        if active.iter().any(|m| self.is_healthy(m)) {
            active.retain(|m| self.is_healthy(m));
        }
        if active.iter().any(|m| !m.is_withdrawn) {
            active.retain(|m| !m.is_withdrawn);
        }
        // Pushes may work without the bucket, and distributors rank the ingesters themselves.
        if !matches!(role, Role::Distributor | Role::Ingester) && active.iter().any(|m| !m.lacks_bucket) {
            active.retain(|m| !m.lacks_bucket);
        }
        active
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::simulated::SimulatedNetwork;
    use crate::testing::ingester;
    use flamestore_clock::ManualClock;

    const TIMEOUT: Duration = Duration::from_secs(60);

    fn ids(members: &[Member]) -> Vec<&str> {
        members.iter().map(|m| m.id.as_str()).collect()
    }

    fn on_ring(cluster: &Cluster) -> Vec<String> {
        cluster.ring(Role::Ingester).members().map(|m| m.id.clone()).collect()
    }

    #[tokio::test]
    async fn a_member_without_heartbeats_gets_no_new_work_but_stays_a_member() {
        let clock = ManualClock::at_nanos(0);
        clock.advance(Duration::from_secs(1_000_000));
        let network = SimulatedNetwork::new(clock.clone());
        let nodes = [network.node(), network.node(), network.node()];
        for (node, id) in nodes.iter().zip(["a", "b", "c"]) {
            node.publish(ingester(id)).await;
        }
        let clusters = nodes.clone().map(|node| Cluster::new(node, clock.clone(), TIMEOUT));
        assert_eq!(on_ring(&clusters[0]), ["a", "b", "c"]);

        network.set_partitioned("c", true);
        clock.advance(TIMEOUT);
        network.heartbeat();
        assert_eq!(on_ring(&clusters[0]), ["a", "b"]);
        assert_eq!(ids(&clusters[0].healthy(Role::Ingester)), ["a", "b"]);
        assert_eq!(ids(&clusters[0].members()), ["a", "b", "c"]);
        assert_eq!(ids(&clusters[2].members()), ["a", "b", "c"]);

        network.set_partitioned("c", false);
        clock.advance(Duration::from_secs(1));
        assert_eq!(on_ring(&clusters[0]), ["a", "b", "c"]);
        nodes[1].leave().await;
        assert_eq!(on_ring(&clusters[2]), ["a", "c"]);
        assert_eq!(ids(&clusters[2].members()), ["a", "c"]);
    }

    #[tokio::test]
    async fn a_member_without_the_bucket_gets_no_queries_while_another_one_has_it() {
        let clock = ManualClock::at_nanos(0);
        let network = SimulatedNetwork::new(clock.clone());
        let nodes = [network.node(), network.node()];
        let cluster = Cluster::new(nodes[0].clone(), clock, TIMEOUT);
        for (lacking, queriers) in [([true, false], "b"), ([true, true], "ab"), ([false, true], "a")] {
            for ((node, id), lacks_bucket) in nodes.iter().zip(["a", "b"]).zip(lacking) {
                node.publish(Member { roles: Role::ALL.into(), lacks_bucket, ..ingester(id) }).await;
            }
            assert_eq!(String::from_iter(cluster.ring(Role::Querier).members().map(|m| &*m.id)), queriers);
            assert_eq!(on_ring(&cluster), ["a", "b"]);
        }
    }

    #[tokio::test]
    async fn a_wrong_clock_shows_as_the_skew_of_its_member_and_changes_no_health() {
        let [right, wrong] = [(); 2].map(|()| ManualClock::at_nanos(1_800_000_000_000_000_000));
        let network = SimulatedNetwork::new(right.clone());
        let mut clusters = Vec::new();
        for (id, clock) in [("a", &right), ("b", &right), ("c", &wrong)] {
            let node = network.node_with_clock(clock.clone());
            node.publish(ingester(id)).await;
            clusters.push((id, Cluster::new(node, clock.clone(), TIMEOUT)));
        }
        let check = |expected: [i64; 3]| {
            network.heartbeat();
            for ((id, cluster), skew_ms) in clusters.iter().zip(expected) {
                assert_eq!((cluster.clock_skew_ms(id), cluster.healthy(Role::Ingester).len()), (skew_ms, 3), "{id}");
            }
        };
        wrong.jump_ahead(10 * TIMEOUT);
        check([0, 0, 600_000]);
        wrong.jump_back(15 * TIMEOUT);
        check([0, 0, -300_000]);
        wrong.jump_ahead(5 * TIMEOUT);
        check([0, 0, 0]);
    }

    #[tokio::test]
    async fn a_member_can_be_awaited_before_it_joins() {
        let clock = ManualClock::at_nanos(0);
        let network = SimulatedNetwork::new(clock.clone());
        let early = network.node();
        let late = network.node();
        let cluster = Cluster::new(early.clone(), clock, TIMEOUT);
        let join = async {
            early.publish(ingester("early")).await;
            tokio::task::yield_now().await;
            late.publish(ingester("late")).await;
        };
        let (member, ()) = tokio::join!(biased; cluster.await_member("late"), join);
        assert_eq!(member.unwrap().id, "late");
    }

    #[tokio::test]
    async fn a_partitioned_process_uses_the_last_known_members() {
        let clock = ManualClock::at_nanos(0);
        let network = SimulatedNetwork::new(clock.clone());
        let ingesting = network.node();
        let distributing = network.node();
        ingesting.publish(ingester("i")).await;
        distributing.publish(Member { roles: vec![Role::Distributor], ..ingester("d") }).await;
        let cluster = Cluster::new(distributing.clone(), clock.clone(), TIMEOUT);
        network.set_partitioned("d", true);
        clock.advance(10 * TIMEOUT);
        network.heartbeat();
        assert!(cluster.healthy(Role::Ingester).is_empty());
        assert_eq!(on_ring(&cluster), ["i"]);
    }

    #[tokio::test]
    async fn a_ring_is_cached_until_its_members_change() {
        let clock = ManualClock::at_nanos(0);
        let network = SimulatedNetwork::new(clock.clone());
        let a = network.node();
        let b = network.node();
        a.publish(ingester("a")).await;
        b.publish(ingester("b")).await;
        let cluster = Cluster::new(a, clock.clone(), TIMEOUT);
        let ring = cluster.ring(Role::Ingester);
        clock.advance(Duration::from_secs(3600));
        network.heartbeat();
        assert!(Arc::ptr_eq(&ring, &cluster.ring(Role::Ingester)));
        network.node().publish(Member { roles: vec![Role::Querier], ..ingester("q") }).await;
        assert!(Arc::ptr_eq(&ring, &cluster.ring(Role::Ingester)));
        b.publish(Member { state: MemberState::Leaving, ..ingester("b") }).await;
        assert_eq!(on_ring(&cluster), ["a"]);
        assert_eq!(ids(&cluster.healthy(Role::Ingester)), ["a", "b"]);
    }

    #[tokio::test]
    async fn dead_queriers_do_not_put_ingesters_into_the_minority() {
        let clock = ManualClock::at_nanos(0);
        let network = SimulatedNetwork::new(clock.clone());
        let me = network.node();
        me.publish(ingester("a")).await;
        network.node().publish(ingester("b")).await;
        let lost = network.node();
        lost.publish(ingester("c")).await;
        lost.kill();
        for id in ["q-1", "q-2", "q-3"] {
            let querier = network.node();
            querier.publish(Member { roles: vec![Role::Querier], ..ingester(id) }).await;
            querier.kill();
        }
        let cluster = Cluster::new(me, clock.clone(), TIMEOUT);
        for is_cut_off in [false, true] {
            network.set_partitioned("a", is_cut_off);
            clock.advance(TIMEOUT);
            network.heartbeat();
            assert_eq!(cluster.is_in_minority(), is_cut_off);
        }
    }
}
