//! Judges comparisons, so that flamectl, the UI and MCP only print the answer. It reads nothing.

mod complete;
pub mod gate;

pub use complete::complete;
