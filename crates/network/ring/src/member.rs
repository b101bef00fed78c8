//! The record of a cluster member.

use std::fmt;
use std::time::Duration;

use flamestore_config::Role;
use serde::{Deserialize, Deserializer, Serialize, Serializer};

/// Whether a member takes new work.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "UPPERCASE")]
pub enum MemberState {
    /// The member is starting. An ingester replays its log in this state.
    #[default]
    Joining,
    Active,
    /// The member answers queries but accepts no new work.
    Leaving,
}

impl MemberState {
    pub const ALL: [MemberState; 3] = [MemberState::Joining, MemberState::Active, MemberState::Leaving];

    pub const fn as_str(self) -> &'static str {
        match self {
            MemberState::Joining => "JOINING",
            MemberState::Active => "ACTIVE",
            MemberState::Leaving => "LEAVING",
        }
    }
}

impl fmt::Display for MemberState {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.as_str())
    }
}

/// The version of the calls and formats that the members of a cluster share. Each minor release has a higher one.
pub const PROTOCOL: u32 = 9;
/// The protocol of the previous release. Members with a lower one are refused.
pub const MIN_PROTOCOL: u32 = 8;
/// The release that has [`MIN_PROTOCOL`].
pub(crate) const OLDEST_VERSION: &str = "0.7";

/// Whether a process is probably cut off. Other roles come and go in numbers, so they count only if at least half of the
/// ingesters are lost too.
pub(crate) fn is_minority(heard: &[&Member], lost: &[&Member]) -> bool {
    let ingesters = |members: &[&Member]| members.iter().filter(|member| member.has(Role::Ingester)).count();
    heard.len() < lost.len() && ingesters(lost) >= ingesters(heard).max(1)
}

/// A process of the cluster.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Member {
    /// Unique in the cluster, and the same after a restart: the tokens are computed from it.
    pub id: String,
    #[serde(serialize_with = "write_roles", deserialize_with = "read_roles")]
    pub roles: Vec<Role>,
    /// `host:port` of the gRPC server, for calls between processes.
    pub grpc_address: String,
    /// `host:port` of the HTTP server, for pages and metrics.
    pub http_address: String,
    /// Availability zone. Empty if none is configured.
    #[serde(default)]
    pub zone: String,
    pub state: MemberState,
    pub started_ms: i64,
    /// Time of the last heartbeat by the member's clock, but not later than its arrival. 0 if there was none.
    /// [`Gossip`](crate::Gossip) sets this field and the next two.
    pub heartbeat_ms: i64,
    /// Time since the last heartbeat when the table was read, by the monotonic clock of this process.
    #[serde(skip)]
    pub silence: Duration,
    /// By how much the clock of the member was ahead of that of this process at its last heartbeat.
    #[serde(skip)]
    pub clock_skew_ms: i64,
    #[serde(default)]
    pub version: String,
    #[serde(default)]
    pub protocol: u32,
    /// The number of requests that its querier runs at a time. `None` without a querier.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub query_slots: Option<usize>,
    /// The id of its bucket. Empty if it is unknown, or if the member uses none.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub bucket: String,
    /// Its requests to the bucket have failed for some seconds.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub lacks_bucket: bool,
    /// It is cut off, cannot call other members, or has a wrong clock.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_withdrawn: bool,
    /// The last LSN of an idle ingester whose WAL archive has its whole log. It changes often, so it counts as a part of the
    /// heartbeat.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub copied_lsn: Option<u64>,
}

impl Member {
    pub fn has(&self, role: Role) -> bool {
        self.roles.contains(&role)
    }

    /// Returns the id of its bucket, unless it has none or is still starting.
    pub fn running_bucket(&self) -> Option<&str> {
        (self.state != MemberState::Joining && !self.bucket.is_empty()).then_some(&self.bucket)
    }

    pub(crate) fn is_too_old(&self) -> bool {
        self.protocol < MIN_PROTOCOL
    }

    /// Whether two records of a member are equal except for the heartbeat.
    pub(crate) fn equals_except_heartbeat(&self, other: &Member) -> bool {
        let Member { heartbeat_ms, silence, clock_skew_ms, copied_lsn, .. } = *self;
        *self == Member { heartbeat_ms, silence, clock_skew_ms, copied_lsn, ..other.clone() }
    }
}

fn write_roles<S: Serializer>(roles: &[Role], to: S) -> Result<S::Ok, S::Error> {
    to.collect_seq(roles.iter().map(|role| role.as_str()))
}

/// Skips unknown roles, so that members with different versions can form a cluster during an upgrade.
fn read_roles<'de, D: Deserializer<'de>>(from: D) -> Result<Vec<Role>, D::Error> {
    let words = Vec::<String>::deserialize(from)?;
    Ok(words.iter().filter_map(|word| Role::parse(word)).collect())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn unknown_roles_and_fields_are_ignored() {
        let text = r#"{"id":"a","roles":["ingester","oracle"],"grpc_address":"h:1","http_address":"h:2","state":"ACTIVE",
            "started_ms":1,"heartbeat_ms":2,"unknown":"x"}"#;
        let member: Member = serde_json::from_str(text).unwrap();
        assert_eq!(member.roles, [Role::Ingester]);
        assert_eq!(serde_json::from_str::<Member>(&serde_json::to_string(&member).unwrap()).unwrap(), member);
    }
}
