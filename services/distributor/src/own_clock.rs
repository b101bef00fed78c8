//! Keeps a distributor with a wrong clock from blaming senders, who do not repeat a push that was called invalid.

use std::sync::Arc;

use flamestore_model::{Fault, FaultId};
use flamestore_ring::{Cluster, Role};

use crate::DistributorParts;

pub(crate) struct OwnClock {
    cluster: Arc<Cluster>,
    member: String,
}

impl OwnClock {
    pub(crate) fn new(parts: &DistributorParts) -> Self {
        OwnClock { cluster: parts.cluster.clone(), member: parts.peers.local.id.clone() }
    }

    /// Returns the fault if the clock is wrong.
    pub(crate) fn fault(&self) -> Option<Fault> {
        let seconds = self.cluster.clock_error_ms(&self.member)? / 1000;
        let member = &self.member;
        Some(Fault::unavailable(format!(
            "the clock of the distributor {member} differs from those of its cluster by {seconds} s: send the profile again"
        )))
    }

    /// Returns the fault for all profiles, if this distributor has left its work to others. The last one keeps accepting those
    /// that it can, because nobody else would.
    pub(crate) fn refusal_of_all(&self) -> Option<Fault> {
        let is_in_ring = self.cluster.ring(Role::Distributor).members().any(|member| member.id == self.member);
        if is_in_ring { None } else { self.fault() }
    }

    /// Replaces a refusal that a wrong clock may have caused.
    pub(crate) fn correct(&self, refusal: Fault) -> Fault {
        match refusal.id {
            FaultId::ProfileTooOld | FaultId::ProfileTooNew => self.fault().unwrap_or(refusal),
            _ => refusal,
        }
    }
}
