//! Answers whole requests from stored profiles.
//!
//! To follow a query for a flame graph, start at [`frontend::Analyzer::select_merge_stacktraces`].

pub mod compare;
pub mod diff;
pub mod export;
pub mod fan_out;
pub mod frontend;
pub mod heatmap;
pub mod lines;
pub mod metadata;
pub mod missing_names;
pub mod quantities;
pub mod range;
pub mod regressions;
pub mod search;
pub mod select;
pub mod series;
pub mod stacktraces;
pub mod steps;

mod instances;
mod pool;
mod split;
