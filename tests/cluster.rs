//! Tests clusters of real processes.

mod faults;
mod identity;
mod partial;
mod programs;
mod retries;
mod roles;
mod security;
mod support;
mod takeover;
