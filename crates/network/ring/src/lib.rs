//! Cluster membership, the hash ring of the members, and the placement of profiles on ingesters.
//!
//! The ring is a pure function of the member table: its tokens are hashes of the member ids. If the tables of two
//! processes differ, they place profiles of a service on different ingesters. This costs locality but no data, because
//! any ingester accepts any profile.

mod address;
mod cluster;
mod gossip;
mod lookup;
mod member;
mod placement;
mod ring;
mod simulated;
mod swim;
mod table;
#[cfg(test)]
mod testing;

pub use address::host_name;
pub use cluster::Cluster;
pub use flamestore_config::Role;
pub use gossip::{Gossip, StaticGossip};
pub use member::{MIN_PROTOCOL, Member, MemberState, PROTOCOL};
pub use placement::{Placed, Placement};
pub use ring::{Ring, TOKENS, key};
pub use simulated::{Partition, SimulatedGossip, SimulatedNetwork};
pub use swim::SwimGossip;
