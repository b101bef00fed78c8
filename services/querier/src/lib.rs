//! The querier: divides a query among store-gateways and ingesters and merges their answers, so that each profile counts
//! once. It does not know wire formats, time zones or truncation, which belong to the query-frontend.

mod read;
mod role;
mod snapshots;

pub use role::ROLE;
