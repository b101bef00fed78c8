//! Changes the index on request of operators, and serves their API: blocks, the retention plan, deletions and
//! the removal of tenants.
//! Query-frontends and compactors both use it. This crate does not merge blocks or delete their objects.

mod admin;
mod blocks;
pub mod delete;
pub mod deletion_clock;
mod history;
mod http;
mod losses;
mod process;
pub mod receipt;
mod remove;

pub use admin::{Admin, AdminConfig, AdminObserver, AdminParts, DeletionPeers};
pub use blocks::BlockList;
