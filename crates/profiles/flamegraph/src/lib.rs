//! Merges stack trees and turns them into flame graphs, diffs, trees, DOT and pprof. Also computes time series.
//!
//! This crate uses no tokio, network, disk or clock. Heads and blocks pass in stack values ([`merge`],
//! [`profile_merge`]). The querier truncates the result once ([`truncate`]) and draws it. No function is recursive,
//! because stacks may be thousands of frames deep. Values are not negative and sums saturate, so the result does not
//! depend on the order of merging.

pub mod budget;
pub mod merge;
pub mod tree;

mod children;
pub mod collapsed;
pub mod columns;
pub mod diff;
pub mod function_diff;
pub mod functions;
pub mod levels;
pub mod minutes;
mod ordered_tree;
pub mod origins;
pub mod runs;
pub mod samples;
pub mod sandwich;
pub mod tree_bytes;
pub mod truncate;

pub mod dot;
pub mod profile_merge;

pub mod group;
pub mod heatmap;
pub mod quantity;
pub mod series;
pub mod summary;
pub mod timeline;

pub use diff::Diff;
pub use function_diff::{FunctionDiffRow, FunctionTableDiff};
pub use functions::{FunctionTable, FunctionTableRow};
pub use levels::Flamegraph;
pub use merge::{TreeMerger, wanted_stacks};
pub use ordered_tree::OrderedTree;
pub use origins::{
    FrameOrigin, LibraryTotals, ListedOrigin, NamesWithOrigins, TreeLabels, may_need_files, stacks_with_value,
};
pub use profile_merge::{
    BinaryLines, CodeCost, CodePath, FileLines, GoPgo, PprofChunks, PprofMeta, ProfileMerge, UnnamedCode,
};
pub use samples::{SampleCollector, SampleTable, SampledProfile};
pub use sandwich::{Half, HalfNode, Sandwich};
pub use tree::{Tree, counts_as_caller};
