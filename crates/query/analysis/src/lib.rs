//! Answers whole requests from stored profiles. Each is a function that reads through a [`Session`], and knows no process.
//!
//! A [`Caller`] sends a [`QuerierRequest`] to the [`Queriers`]. One of them runs it in a [`Session`], and returns the small result.
//! It reads, and the crate `verdict` judges what comparisons and findings mean.
//! `request.rs` lists all requests. To follow a query for a flame graph, start at [`stacktraces::answer_stacks`].

pub mod advice;
pub mod arrow;
mod caller;
mod changed_line;
pub mod commits;
pub mod compare;
mod confined;
pub mod costs;
pub mod diff;
pub mod endpoints;
pub mod export;
pub mod heatmap;
mod known_time;
pub mod latest;
pub mod lines;
pub mod metadata;
pub mod missing_names;
mod nearly_idle;
mod overlap;
mod page;
mod periods;
pub mod quantities;
pub mod regressions;
mod request;
pub mod search;
pub mod select;
pub mod series;
pub mod spans;
pub mod stacktraces;
pub mod times;
pub mod totals;
mod traffic;
pub mod types;
mod values;

pub use caller::{Caller, Queriers};
pub use flamestore_plan::{
    ExpiredRequest, LONG_RANGE_NANOS, QueryLimits, RatePoints, RemoteQuerier, Session, ValueRules,
};
pub use request::{AnyRequest, AnyResponse, QuerierRequest, answer};
