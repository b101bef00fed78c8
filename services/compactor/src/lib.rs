//! The compactor merges blocks, writes summaries and deletes what has expired.
//!
//! [`Compactor::run`] is the main loop. All changes are committed in the bucket index (`flamestore-index`): a compacted
//! block becomes live when the next snapshot lists it. A block to delete is first marked in the index, and its objects
//! are deleted after `deletion_delay`. So a crash can only leave unused objects, and two compactors cannot both replace
//! the same block. Leases only avoid duplicate work.

pub mod compact;
pub mod config;
pub mod disk;
pub mod free_space;
mod job_disk;
pub mod lease;
pub mod lost;
pub mod restore;
mod retain;
pub mod run;
pub mod sweep;

mod damaged;
mod debug_info;
mod duplicates;
mod forecast;
mod idle;
mod index_form;
mod metrics;
mod role;
mod summaries;
mod summary_sweep;

pub use config::CompactorConfig;
pub use disk::{Disk, FileSystem};
pub use idle::CHECK_EVERY;
pub use index_form::{ManifestRules, Members};
pub use metrics::CompactorMetrics;
pub use role::ROLE;
pub use run::{Compactor, CompactorParts};
