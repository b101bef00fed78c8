//! The sections of the configuration, with one row for each setting.

mod cluster;
mod compactor;
mod discovery;
mod ingest;
mod limits;
mod outbound;
mod query;
mod security;
mod server;
mod source;
mod storage;
mod tls;

pub use cluster::*;
pub use compactor::*;
pub use discovery::*;
pub use ingest::*;
pub use outbound::*;
pub use query::*;
pub use security::*;
pub use server::*;
pub use source::*;
pub use storage::*;
pub use tls::*;

pub use crate::setting::Secret;
