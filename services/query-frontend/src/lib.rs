//! The query-frontend. It validates queries, applies the limits of the tenant, and sends the queries to the querier.
//! Then it truncates the merged result and converts it to the requested format.
//!
//! To follow a query for a flame graph, start at [`stacktraces::Frontend::select_merge_stacktraces`].

mod fan_out;
pub mod frontend;
mod periodic;
mod pool;
mod role;
mod split;

pub mod metadata;
pub mod range;
pub mod select;

pub mod analyze;
mod compare;
pub mod diff;
pub mod export;
pub mod heatmap;
mod instances;
mod lines;
mod missing_names;
pub mod quantities;
mod regressions;
pub mod series;
pub mod stacktraces;
mod steps;

pub mod about;
pub mod adhoc;
pub mod grpc;
pub mod http;
mod mcp;
pub mod render;
pub mod rules;
pub mod settings;
pub mod text_query;
pub mod vcs;
mod watch;

pub use role::ROLE;
