//! Tests that no acknowledged profile is lost if the server is killed, the disk is full or the bucket fails.

mod fail_points;
mod failing_bucket;
pub(crate) mod full_disk;
mod full_log;
mod golden_log;
mod load;
mod sigkill;
mod signals;
