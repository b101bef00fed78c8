//! Ingesters that get profiles only if no other one accepts them: those that failed, were slow, or reported a problem.
//! Probes find out when they have recovered, so no push is risked for that.

use std::collections::HashMap;
use std::time::Duration;

use flamestore_contract::Health;
use flamestore_remote::Peers;
use flamestore_ring::{Cluster, Member};
use flamestore_tasks::Periodic;
use futures::future::join_all;
use parking_lot::Mutex;

const PROBE_INTERVAL: Duration = Duration::from_secs(1);
/// Number of consecutive successful probes after which an ingester is used again.
const GOOD_PROBES: u32 = 2;

#[derive(Default)]
pub(crate) struct SickIngesters(Mutex<HashMap<String, Sickness>>);

#[derive(Default, Clone, Copy)]
struct Sickness {
    was_unreachable: bool,
    good_probes: u32,
}

/// The order in which ingesters are tried.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Rank {
    Healthy,
    Responding,
    Unreachable,
}

impl SickIngesters {
    pub(crate) fn add(&self, member: &Member, is_unreachable: bool) {
        let mut sick = self.0.lock();
        let was_unreachable = is_unreachable || sick.get(&member.id).is_some_and(|known| known.was_unreachable);
        sick.insert(member.id.clone(), Sickness { was_unreachable, good_probes: 0 });
    }

    pub(crate) fn rank(&self, member: &Member) -> Rank {
        match self.0.lock().get(&member.id) {
            None => Rank::Healthy,
            Some(Sickness { was_unreachable: true, good_probes: 0 }) => Rank::Unreachable,
            Some(_) => Rank::Responding,
        }
    }

    /// Probes the sick ingesters until the future is dropped.
    pub(crate) async fn run(&self, cluster: &Cluster, peers: &Peers) {
        let probe_all = || async {
            let sick = self.0.lock().clone();
            join_all(sick.iter().map(|(id, sickness)| self.probe(cluster, peers, id, sickness.was_unreachable))).await;
        };
        Periodic::pausing(PROBE_INTERVAL).after(PROBE_INTERVAL).run(probe_all).await;
    }

    async fn probe(&self, cluster: &Cluster, peers: &Peers, id: &str, was_unreachable: bool) {
        let Some(member) = cluster.member(id) else {
            self.0.lock().remove(id);
            return;
        };
        let health = peers.of(&member).probe(was_unreachable).await;
        let mut sick = self.0.lock();
        let Some(sickness) = sick.get_mut(id) else { return };
        match health {
            Ok(Health::Ready) if sickness.good_probes + 1 == GOOD_PROBES => _ = sick.remove(id),
            Ok(Health::Ready) => sickness.good_probes += 1,
            Ok(Health::Degraded) => *sickness = Sickness::default(),
            Ok(Health::Starting) | Err(_) => *sickness = Sickness { was_unreachable: true, good_probes: 0 },
        }
    }
}
