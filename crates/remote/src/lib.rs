//! gRPC calls between the processes of a cluster.
//!
//! [`server::StoreServer`] serves the traits of `flamestore-api` that its process implements, and [`client::Peers`]
//! calls those of other processes. The messages are defined in `proto/flamestore/internal`. A fault is part of the
//! response, so the caller gets the same fault as within one process. A gRPC status means that the call itself failed.

pub mod answer;
pub mod client;
pub mod fault;
mod memory;
pub mod push;
mod push_queue;
pub mod query;
mod recipient;
pub mod server;
mod strings;
mod unresponsive;

pub use client::{Outcome, Peer, Peers, ReceivedAnswer, Timeouts};
pub use server::{Flusher, StoreServer, UploadHandler};
pub use strings::{fixed, malformed};
