//! The life of a process: configuration, ports, membership, start and shutdown. This crate knows no role: a program
//! passes the [`RoleSpec`] of each of its roles to [`main`].

mod absent_writers;
mod attached;
mod bucket_health;
mod confinement;
mod context;
mod credentials;
pub mod debuginfo;
mod debuginfod;
mod forget;
#[cfg(debug_assertions)]
mod halt;
pub mod listeners;
mod membership;
mod memory;
mod metrics;
mod node;
pub mod outbound;
mod own_url;
mod pages;
mod ports;
mod process;
mod program;
pub mod ready;
mod refusals;
mod reload;
mod ring_pages;
mod role;
mod runtime;
mod same_bucket;
pub mod scrape;
mod services;
mod session;
mod system;
mod targets;
mod trust;
mod version;
mod withdrawal;

pub use absent_writers::silent_member;
pub use context::{Context, Host};
pub use membership::process_name;
pub use memory::Memory;
pub use metrics::{DamageMetrics, LossMetrics};
pub use node::Node;
pub use own_url::own_url;
pub use program::main;
pub use role::{Component, Endpoints, RoleSpec};
pub use tikv_jemallocator::Jemalloc as Allocator;
