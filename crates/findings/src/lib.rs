//! The background work of the query-frontend: the continuous evaluation of regressions with its findings and alerts, and
//! recording rules.

mod link;
mod periodic;
pub mod rules;
pub mod search;
pub mod watch;
