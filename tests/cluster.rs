//! Tests clusters of real processes.

mod availability;
mod churn;
mod deployments;
mod faults;
mod healing;
mod identity;
mod old_members;
mod open_upgrade;
mod partial;
mod previous_queriers;
mod programs;
mod reads;
mod recording;
mod regressions;
mod retries;
mod roles;
mod security;
pub(crate) mod support;
mod takeover;
mod watch;
mod withdrawal;
