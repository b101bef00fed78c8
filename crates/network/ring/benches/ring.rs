//! Measures lookups on a ring of 100 members.

use std::sync::Arc;
use std::time::Duration;

use divan::{Bencher, black_box};
use flamestore_clock::SystemClock;
use flamestore_ring::{Cluster, Member, MemberState, Placement, Ring, Role, StaticGossip, key};

fn main() {
    divan::main();
}

fn members() -> Vec<Member> {
    let member = |n: usize| Member {
        id: format!("ingester-{n}"),
        roles: vec![Role::Ingester],
        grpc_address: format!("10.0.0.{n}:9095"),
        http_address: format!("10.0.0.{n}:4040"),
        zone: ["a", "b", "c"][n % 3].into(),
        state: MemberState::Active,
        started_ms: 0,
        heartbeat_ms: 0,
        version: "0.1.0".into(),
        ..Member::default()
    };
    (0..100).map(member).collect()
}

fn cluster() -> Arc<Cluster> {
    let clock = Arc::new(SystemClock::default());
    let gossip = Arc::new(StaticGossip::new(members(), clock.clone()));
    Arc::new(Cluster::new(gossip, clock, Duration::from_secs(60)))
}

#[divan::bench]
fn first_owner(bencher: Bencher<'_, '_>) {
    let ring = Ring::new(members());
    let mut n = 0_u64;
    bencher.bench_local(|| {
        n = n.wrapping_add(0x9e37_79b9_7f4a_7c15);
        black_box(ring.owners(n).next().map(|m| m.id.len()))
    });
}

#[divan::bench]
fn three_owners(bencher: Bencher<'_, '_>) {
    let ring = Ring::new(members());
    let mut n = 0_u64;
    bencher.bench_local(|| {
        n = n.wrapping_add(0x9e37_79b9_7f4a_7c15);
        black_box(ring.owners(n).take(3).map(|m| m.id.len()).sum::<usize>())
    });
}

#[divan::bench]
fn ring_and_key(bencher: Bencher<'_, '_>) {
    let cluster = cluster();
    bencher.bench_local(|| {
        let ring = cluster.ring(Role::Ingester);
        black_box(ring.owners(key(&["anonymous", "checkout"])).next().map(|m| m.id.len()))
    });
}

#[divan::bench]
fn place(bencher: Bencher<'_, '_>) {
    let placement = Placement::new(cluster());
    let mut n = 0_u64;
    bencher.bench_local(|| {
        n = n.wrapping_add(0x9e37_79b9_7f4a_7c15);
        black_box(placement.place("anonymous", "checkout", n, 50_000).members().next().map(|m| m.id.len()))
    });
}
