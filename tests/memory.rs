//! Tests that the server stays within its memory limit.

mod container;
mod containers;
mod ingester;
mod limits;
mod profiles;
mod senders;
mod uploads;
mod watch;
