//! The results of comparisons and of searches for regressions, and their wording. The API, MCP and flamectl share them.

mod comparison;
pub mod regressions;
pub mod wording;

pub use comparison::{Amount, Amounts, Call, Conclusion, Report, Row, RowKind, SideSummary, Warning};
