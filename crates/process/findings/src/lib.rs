//! The background work of the query-frontend: the continuous evaluation of regressions with its findings and alerts, and
//! recording rules.

mod link;
pub mod metrics;
pub mod rules;
pub mod search;
mod tenant_job;
pub mod watch;
