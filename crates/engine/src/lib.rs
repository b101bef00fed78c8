//! The store of one process: log, heads, flush, blocks, and exact answers over all of them.
//!
//! `push` writes a profile to the log, waits for the sync and appends it to a head. `flush` writes heads that were cut
//! to a block and commits the block in the bucket. Queries read a snapshot in which every profile is
//! either in a head or in a block, never in both. `replay` restores the heads from the log after a crash. All of these
//! work on an `epoch`. This crate does not depend on HTTP, hash rings or other processes.

mod budget;
mod catalog;
mod config;
mod cuts;
mod engine;
mod epoch;
mod flush;
mod flush_limits;
mod flushed;
mod heads;
pub mod identity;
mod observe;
mod push;
mod recent_blocks;
mod record;
mod replay;
mod small_file;
mod source_version;
mod store;
mod unlisted;

pub use config::EngineConfig;
pub use engine::{Engine, EngineParts};
pub use observe::{CutReason, EngineObserver, EngineStats, FlushedBlock, Replayed, SilentEngineObserver};
pub use store::MaxSeries;
pub use unlisted::ToList;
