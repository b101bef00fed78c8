//! Telemetry of the process: metrics, log lines, traces and profiles of its own.
//!
//! Metrics are a value that is passed along, never a global. Only the log is global, because the logging facade is.

pub mod allocator;
pub mod logging;
pub mod metrics;
pub mod self_profile;
mod system;
pub mod traces;

pub use metrics::Metrics;
pub use traces::{TraceSettings, Traces};
