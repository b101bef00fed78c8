//! Tests clusters of real processes.

mod faults;
mod identity;
mod partial;
mod programs;
mod recording;
mod regressions;
mod retries;
mod roles;
mod security;
mod support;
mod takeover;
mod watch;
