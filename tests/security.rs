//! Tests credentials, roles, tenants and TLS.

mod admin_port;
mod defaults;
mod isolation;
pub(crate) mod login;
mod logout;
mod outbound;
mod refusals;
mod rotation;
mod session;
mod support;
mod tls;
mod walk;
mod wire;
