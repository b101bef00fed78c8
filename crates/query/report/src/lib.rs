//! The results of comparisons, of searches for regressions and waste, and of queries for costs and spans, and their wording.
//! The API, MCP and flamectl share them.

pub mod advice;
pub mod commits;
mod comparison;
pub mod costs;
pub mod current;
pub mod endpoints;
pub mod growth;
pub mod lines;
pub mod missing_names;
pub mod regressions;
pub mod source;
pub mod spans;
pub mod targets;
pub mod wording;

pub use comparison::words::{SumLine, signed};
pub use comparison::{
    Amount, Amounts, Breakdown, Call, CauseCost, Conclusion, CostChange, Report, Row, RowKind, SideSummary, Warning,
};
