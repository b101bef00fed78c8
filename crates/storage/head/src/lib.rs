//! The newest profiles of one service, in memory.
//!
//! This crate uses no tokio, network, disk, clock or locks. [`DatasetHead::append`] interns a pprof once and stores its
//! samples as columns. Queries such as [`DatasetHead::add_tree`] sum them into a dense array by stack id. A flush reads
//! everything in the order of a block ([`DatasetHead::sorted_series`]).

mod annotations;
mod arena;
mod cost;
pub mod dataset;
mod growth;
pub mod samples;
mod select;
mod series;
pub mod sorted;

pub use dataset::{Appended, DatasetHead};
pub use growth::{max_growth, max_growth_of_shared};
pub use samples::Samples;
pub use select::HeadPosition;
pub use sorted::{SortedSeries, StoredProfile};
