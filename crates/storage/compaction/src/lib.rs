//! Compaction planning, merging of blocks, and retention.
//!
//! Planning ([`plan`]) and retention ([`retain`]) are pure functions of the list of blocks. [`merge`] reads the sources
//! of one job and creates the files of its blocks within a memory budget. This crate does not write to the bucket and
//! does not use the clock.

mod batches;
mod groups;
pub mod merge;
pub mod plan;
pub mod retain;
mod shards;
mod split;
mod window;

pub use merge::{Merge, MergeCost, MergeOutput, MergeResources, merge};
pub use plan::{Job, PlanConfig, next_due, plan};
pub use retain::{ExpiredBlock, RetentionRules, expired, removable};
pub use split::BlockLimits;
