//! Decides what a comparison or a finding means, so that flamectl, the UI and MCP only print the answer. See ADR 51.
//!
//! The crates `compare` and `detect` have the statistics, and `analysis` has the reads. This crate has the rules between them. It
//! uses no runtime, network, disk or clock: each function gets what was read, and returns a decision.
//!
//! A querier calls these modules between its reads:
//!
//! | module | decides |
//! |---|---|
//! | [`comparison`] | whether two sides are runs, canaries or one service at two times; their figures and warnings |
//! | [`regressions`] | what is examined, which findings stand, and whether "no finding" is an all-clear |
//! | [`traffic`] | whether counts of requests apply, and whether they explain a change |
//! | [`confined`] | whether a growth is confined to an endpoint, a few instances or the value of a label |
//! | [`changed_line`] | which source line has a growth |
//! | [`labels`] | which labels name instances and versions |
//!
//! The query-frontend then calls [`complete()`], which needs only the querier's report. It adds the doubts and the outcomes of the
//! conditions ([`gate`]), the leading figure and the sentences (`answer`), and the `row_notes`. It also finds the
//! [`instance_outliers`] among the groups of a selection, and the bounds of their [`trend`].
//!
//! The *cost* of a selection is the rate or level of one instance. A *cause* is a function that explains a part of its change.

mod answer;
pub mod changed_line;
pub mod comparison;
mod complete;
pub mod confined;
pub mod gate;
pub mod instance_outliers;
pub mod labels;
pub mod regressions;
mod row_notes;
pub mod traffic;
pub mod trend;

pub use complete::complete;
