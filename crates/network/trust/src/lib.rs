//! Certificates and the secret of a cluster.
//!
//! [`PortTls`] accepts connections, [`MemberTls`] opens them to other members, and [`ClusterSecret`] authenticates
//! internal calls and gossip. The `reload` of each reads its files again, and keeps the last good state after an error.
//! [`ServerTrust`] verifies servers for all clients of TLS.

mod cas;
mod client;
mod expiry;
mod pem;
mod port;
mod protocols;
mod reloaded;
mod secret;

pub use cas::{Cas, ServerTrust};
pub use client::MemberTls;
pub use port::{ClientCertificate, PortTls};
pub use secret::ClusterSecret;
