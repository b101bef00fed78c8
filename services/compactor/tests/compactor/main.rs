//! Tests of the compactor with a real store and a bucket with injected faults.

mod call_order;
mod cleanup;
mod clock_jumps;
mod conservation;
mod cost_reads;
mod damage;
mod day_details;
mod deletions;
mod disk;
mod fleet;
mod folders;
mod full_disk;
mod history;
mod idle;
mod leases;
mod lost;
mod manifests;
mod parts;
#[path = "../shared/peers.rs"]
mod peers;
mod profilers;
mod random_history;
mod recent;
mod restore;
mod same;
mod scale;
mod service_reads;
mod shards;
mod shared_work;
mod sim;
mod summaries;
mod summary_reads;
mod support;
mod tenant;
