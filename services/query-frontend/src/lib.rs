//! The query-frontend. It speaks the protocols of clients, resolves the limits of their tenants, queues their requests
//! fairly, and sends each to a querier that has room.

mod dispatch;
pub mod frontend;
mod partial;
mod pool;
mod role;
mod source;
mod ui_constants;

pub mod about;
pub mod adhoc;
pub mod analyze;
pub mod grpc;
pub mod http;
mod remark;
pub mod render;
pub mod rules;
pub mod settings;
pub mod text_query;
pub mod vcs;

pub use role::ROLE;
