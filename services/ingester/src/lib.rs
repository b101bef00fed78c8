//! The ingester: decodes uploads, logs them, keeps them in memory and flushes them as blocks.

mod admission;
mod bucket_disk;
mod config;
mod duplicates;
mod lookups;
mod metrics;
mod role;
mod successor;
mod writer;

pub use metrics::WalMetrics;
pub use role::ROLE;
