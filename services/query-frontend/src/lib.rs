//! The query-frontend. It validates queries, applies the limits of the tenant, and sends the queries to the querier.
//! Then it truncates the merged result and converts it to the requested format.

pub mod frontend;
mod role;

pub mod about;
pub mod adhoc;
pub mod analyze;
pub mod grpc;
pub mod http;
pub mod render;
pub mod rules;
pub mod settings;
pub mod text_query;
pub mod vcs;

pub use role::ROLE;
