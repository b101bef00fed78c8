//! Runs queries on heads and blocks ([`ReadContext::read`]). This crate does not know the index, the log or other
//! processes.

mod block_reads;
mod config;
mod details;
mod fold;
mod naming;
mod observe;
mod read_context;
mod results;
mod select;
mod sizes;
mod snapshot;
mod summaries;
mod unreadable;

pub use config::ReadConfig;
pub use naming::SharedHead;
pub use observe::ReadObserver;
pub use read_context::ReadContext;
pub use snapshot::{Heads, ReadSnapshot};
pub use unreadable::UnreadableBlocks;
