//! Simulates distributors that place the profiles of many services for half an hour.

use std::sync::Arc;
use std::time::Duration;

use flamestore_clock::{ManualClock, Rng, SeededRng};
use flamestore_ring::{Cluster, Member, MemberState, Placement, Role, StaticGossip};

pub(crate) const SERVICES: usize = 1000;
pub(crate) const INGESTERS: usize = 12;
/// Time between two profiles of an instance.
const INTERVAL: Duration = Duration::from_secs(15);
/// Number of rounds before the measurement.
const WARM_UP: usize = 60;
/// Number of measured rounds.
const MEASURED: usize = 60;

/// The results of a simulation.
pub(crate) struct Outcome {
    /// Bytes of each ingester, relative to the mean.
    pub(crate) loads: Vec<f64>,
    /// The same without placement: every service goes to its first owner on the ring.
    pub(crate) ring_loads: Vec<f64>,
    /// Fraction of all bytes and number of ingesters of each service, the largest service first.
    pub(crate) services: Vec<(f64, usize)>,
}

/// Each of `instances` sends a profile of about `profile_bytes` every 15 s. The largest service has about an eighth of
/// the instances, the next one half as many, the third one a third as many, and so on.
pub(crate) fn run(distributors: usize, instances: usize, profile_bytes: u64) -> Outcome {
    let clock = ManualClock::at_nanos(0);
    let member = |role: Role, n: usize| Member {
        id: format!("{}-{n}", role.as_str()),
        roles: vec![role],
        grpc_address: String::new(),
        http_address: String::new(),
        zone: String::new(),
        state: MemberState::Active,
        started_ms: 0,
        heartbeat_ms: 0,
        version: String::new(),
        ..Member::default()
    };
    let members = (0..INGESTERS).map(|n| member(Role::Ingester, n));
    let members = members.chain((0..distributors).map(|n| member(Role::Distributor, n)));
    let gossip = Arc::new(StaticGossip::new(members, clock.clone()));
    let cluster = Arc::new(Cluster::new(gossip, clock.clone(), Duration::from_secs(60)));
    let placements: Vec<_> = (0..distributors).map(|_| Placement::new(cluster.clone())).collect();
    let ring = cluster.ring(Role::Ingester);
    let index = |id: &str| ring.members().position(|m| m.id == id).unwrap();

    let rng = SeededRng::new(1);
    let harmonic: f64 = (1..=SERVICES).map(|n| 1.0 / n as f64).sum();
    let sizes = (1..=SERVICES).map(|n| (instances as f64 / harmonic / n as f64).round().max(1.0) as usize);
    let series: Vec<Vec<(u64, u64)>> = sizes
        .map(|size| (0..size).map(|_| (rng.next_u64(), profile_bytes / 2 + rng.next_u64() % profile_bytes)).collect())
        .collect();

    let mut loads = vec![0_u64; INGESTERS];
    let mut ring_loads = vec![0_u64; INGESTERS];
    let mut places = vec![vec![false; INGESTERS]; SERVICES];
    let mut bytes_of = vec![0_u64; SERVICES];
    for round in 0..WARM_UP + MEASURED {
        for (service, series) in series.iter().enumerate() {
            let name = format!("service-{service}");
            for (labels, bytes) in series {
                let placement = &placements[rng.next_u64() as usize % distributors];
                let placed = placement.place("tenant", &name, *labels, *bytes as usize);
                if round >= WARM_UP {
                    let member = index(&placed.members().next().unwrap().id);
                    loads[member] += bytes;
                    places[service][member] = true;
                    bytes_of[service] += bytes;
                    let owner = ring.owners(flamestore_ring::key(&["tenant", &name])).next().unwrap();
                    ring_loads[index(&owner.id)] += bytes;
                }
            }
        }
        clock.advance(INTERVAL);
    }
    let all: u64 = loads.iter().sum();
    let relative = |loads: Vec<u64>| loads.iter().map(|n| (n * INGESTERS as u64) as f64 / all as f64).collect();
    let used = |places: &Vec<bool>| places.iter().filter(|used| **used).count();
    Outcome {
        loads: relative(loads),
        ring_loads: relative(ring_loads),
        services: bytes_of
            .iter()
            .zip(&places)
            .map(|(bytes, places)| (*bytes as f64 / all as f64, used(places)))
            .collect(),
    }
}
