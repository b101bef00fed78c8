//! Calls between roles, within a process or over gRPC. [`Peers::of`] returns a [`Peer`], and the caller cannot tell which.
//!
//! The messages are defined in `proto/flamestore/internal`. A fault is part of the response, so the caller gets the same
//! fault as within one process. A gRPC status means that the call itself failed.

pub mod answer;
mod client;
mod failover;
mod fair_table;
pub mod fault;
mod local;
mod lookup;
mod memory;
mod network;
mod peer;
mod peers;
mod push_queue;
pub mod query;
mod recipient;
mod refused_times;
mod server;
mod strings;
mod unresponsive;
mod upload;

pub use client::Timeouts;
pub use failover::{Failover, SignsOfLife};
pub use fair_table::FairTable;
pub use local::{
    CompactorHandler, DistributorHandler, HandlerSlot, IngesterHandler, LocalRoles, RateHandler, RequestHandler,
    SessionHandler, StoreGatewayHandler,
};
pub use network::{Network, PeerConnection, TcpNetwork, not_connected};
pub use peer::{Outcome, Peer, RunOutput, SessionAction, can_try_another, is_unreachable, no_member};
pub use peers::Peers;
pub use refused_times::{RefusedTime, RefusedTimes};
pub use server::StoreServer;
