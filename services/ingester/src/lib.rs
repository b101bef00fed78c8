//! The ingester: decodes uploads, logs them, keeps them in memory and flushes them as blocks.

mod config;
mod metrics;
mod role;
mod writer;

pub use role::ROLE;
