//! Listeners, readiness and shutdown, which every process needs.
//!
//! [`Listeners`] binds the ports and serves them until the process stops. [`Readiness`] reports whether the process can
//! serve requests.

pub mod listeners;
pub mod ready;

mod connection;
mod handshake;
mod timeouts;
mod write_timeout;

pub use listeners::{AdminPort, DrainResult, ExtraPort, ListenerConfig, Listeners, OpenConnections, PortServices};
pub use ready::{Condition, Readiness};
