//! Answers whole requests from stored profiles. It knows only a [`Reader`](flamestore_contract::Reader), and no process.
//!
//! A [`Caller`] sends a [`QuerierRequest`] to the [`Queriers`]. One of them runs it in a [`Session`], and returns the small result.
//! It reads, and the crate `verdict` judges what comparisons and findings mean.
//! `request.rs` lists all requests. To follow a query for a flame graph, start at [`Session::stacks`].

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
mod history;
mod known_time;
pub mod latest;
mod limits;
pub mod lines;
pub mod metadata;
pub mod missing_names;
mod nearly_idle;
mod origins;
mod overlap;
mod periods;
mod profilers;
mod pseudo_labels;
pub mod quantities;
pub mod regressions;
mod request;
pub mod search;
pub mod select;
pub mod series;
mod session;
pub mod spans;
pub mod stacktraces;
mod summaries;
pub mod times;
pub mod totals;
mod traffic;
pub mod types;
mod values;

pub use caller::{Caller, Queriers, RemoteQuerier};
pub use limits::QueryLimits;
pub use request::{AnyRequest, AnyResponse, QuerierRequest};
pub use session::Session;
pub use summaries::LONG_RANGE_NANOS;
pub use values::{RatePoints, ValueRules};
