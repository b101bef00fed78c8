//! The store of one process: log, heads, flush, blocks, and exact answers over all of them.
//!
//! `push` writes a profile to the log, waits for the sync and appends it to a head. `flush` writes heads that were cut
//! to a block and commits the block in the bucket. Queries read a snapshot in which every profile is
//! either in a head or in a block, never in both. `replay` restores the heads from the log after a crash. All of these
//! work on an `epoch`. `log_copy` and `takeover` restore the profiles of a lost disk from the bucket, and `stand_in`
//! answers queries from them until then.
//! This crate does not depend on HTTP, hash rings or other processes.

mod active_series;
mod budget;
mod catalog;
mod config;
mod cuts;
mod deleted;
mod demand;
mod download;
mod duplicates;
mod engine;
mod epoch;
mod flush;
mod flush_limits;
mod flushed;
mod generation;
mod heads;
pub mod identity;
mod log_copy;
mod log_space;
mod losses;
mod observe;
mod push;
mod recent_blocks;
mod record;
mod recovery;
mod replay;
mod set_aside;
mod small_file;
mod source_version;
mod stand_in;
mod start;
mod store;
mod takeover;
mod unlisted;

pub use config::EngineConfig;
pub use engine::{Engine, EngineParts};
pub use flush::HeadInput;
pub use log_copy::Evicted;
pub use observe::{CutReason, EngineObserver, EngineStats, FlushedBlock, Replayed, SilentEngineObserver};
pub use recovery::{CopyMode, OtherIngesters, Recovery};
pub use store::MaxSeries;
pub use takeover::TakenOver;
pub use unlisted::ToList;
