//! The responses of our own routes, and their wording. The API, MCP and flamectl share them.
//!
//! The test `schemas` generates the schemas in `docs/reference/openapi.yaml` and the types of the web UI from these types.
//! The comments of types and fields are therefore the reference of the API: they use the names in JSON, and their links are
//! relative to `docs/reference`.

pub mod advice;
pub mod answer;
pub mod commits;
mod comparison;
pub mod condition;
pub mod costs;
pub mod current;
pub mod endpoints;
pub mod gate;
pub mod graph;
pub mod growth;
pub mod lines;
pub mod missing_names;
mod model_schemas;
pub mod regressions;
pub mod runs;
pub mod source;
pub mod spans;
pub mod targets;
pub mod traffic;
pub mod wording;

pub use comparison::words::{MAX_INSTANCE_RATIO, MIN_CALL_PART, SumLine, signed};
pub use comparison::{
    Amount, Amounts, Breakdown, Call, CauseCost, ComparedTime, Conclusion, CostChange, GateEvidence, Report, Row,
    RowKind, SideSummary, Warning,
};

/// Half the width of a 95 % confidence interval, in standard errors. The noise of a cost and the error of a share have this level.
pub const INTERVAL_SCORE: f64 = 1.96;
