//! The querier: runs whole requests. It divides their reads among store-gateways and ingesters and merges the answers, so
//! that each profile counts once. It does not know the protocols of clients, which belong to the query-frontend.

mod read;
mod role;
mod snapshots;

pub use role::ROLE;
