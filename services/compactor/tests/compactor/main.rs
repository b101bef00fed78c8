//! Tests of the compactor with a real store and a bucket with injected faults.

mod clock_jumps;
mod damage;
mod disk;
#[path = "../shared/flusher.rs"]
mod flusher;
mod folders;
mod full_disk;
mod idle;
mod leases;
mod lost;
mod same;
mod sim;
mod support;
