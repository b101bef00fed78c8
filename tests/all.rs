//! A single binary with all tests of the real server, so that it is linked only once.

mod advice;
mod api;
mod buckets;
mod clients;
mod cluster;
mod compat;
mod containers;
mod crash;
mod deploy;
mod docs;
mod flamectl;
mod import;
mod kubernetes;
mod memory;
mod mutations;
mod native;
mod open_format;
mod record;
mod security;
mod senders;
mod skips;
mod source;
mod ui_build;
mod uploads;
