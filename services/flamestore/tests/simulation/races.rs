//! Races that random faults reach only rarely. Each test forces one order of steps, asserts that the processes have taken
//! them in this order, and then checks the answers. The seed chooses only the delays.

mod bucket;
mod clocks;
mod cluster;
mod disks;
mod manifests;
mod restores;
mod retries;

use std::time::Duration;

use tokio::time::timeout;

use cluster::Cluster;

/// Simulated time for a whole test. Without it, a process that waits for a held request would let the clock run forever.
const LIMIT: Duration = Duration::from_secs(600);

fn run(script: impl AsyncFn(&mut Cluster) + Sync) {
    crate::run_seeds(crate::seeds_or(0..2), async |seed, dir| {
        let ended = timeout(LIMIT, script(&mut Cluster::new(seed, dir))).await;
        ended.map_err(|_| "the test waits for a step that does not happen".to_owned())
    });
}
