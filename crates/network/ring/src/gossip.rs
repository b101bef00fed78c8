//! The interface of cluster membership, and an implementation with a fixed list of members.

use std::sync::Arc;

use async_trait::async_trait;
use flamestore_clock::Clock;
use tokio::sync::watch;

use crate::member::Member;

/// Discovers the members of the cluster and announces this process to them.
#[async_trait]
pub trait Gossip: Send + Sync {
    /// All known members, including this process, ordered by id. A member without heartbeats stays in the list until it
    /// leaves or is forgotten. Of the members that are [too old](crate::MIN_PROTOCOL), it has only the ingesters, as silent ones.
    fn members(&self) -> Vec<Member>;

    /// Announces this process or a change of its record, and then sends heartbeats continuously. Ignores
    /// `me.heartbeat_ms`.
    async fn publish(&self, me: Member);

    /// Removes a member from all member tables. A member that is still running returns with its next heartbeat.
    async fn forget(&self, id: &str);

    /// Adds an ingester that has never sent a heartbeat to this process, unless it is known or was removed.
    fn recall(&self, _silent: Member) {}

    /// Version of the member table. Heartbeats do not change it.
    fn changed(&self) -> watch::Receiver<u64>;

    /// Removes this process from all member tables and stops its heartbeats.
    async fn leave(&self);

    /// The id of another bucket, if members with it were ignored.
    fn foreign_bucket(&self) -> Option<String> {
        None
    }

    /// 0 if this process answers probes in time, and higher if it is slow.
    fn health_score(&self) -> usize {
        0
    }
}

/// A fixed list of members, all of which are always healthy. Also used by a single process.
pub struct StaticGossip {
    members: Vec<Member>,
    clock: Arc<dyn Clock>,
}

impl StaticGossip {
    pub fn new(members: impl IntoIterator<Item = Member>, clock: Arc<dyn Clock>) -> Self {
        let mut members: Vec<Member> = members.into_iter().collect();
        members.sort_by(|a, b| a.id.cmp(&b.id));
        StaticGossip { members, clock }
    }
}

#[async_trait]
impl Gossip for StaticGossip {
    fn members(&self) -> Vec<Member> {
        self.members.iter().map(|member| Member { heartbeat_ms: self.clock.now_millis(), ..member.clone() }).collect()
    }

    async fn publish(&self, _: Member) {}

    async fn forget(&self, _: &str) {}

    fn changed(&self) -> watch::Receiver<u64> {
        watch::channel(0).1
    }

    async fn leave(&self) {}
}
