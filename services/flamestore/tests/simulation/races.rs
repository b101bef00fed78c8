//! Races that random faults reach only rarely. Each test forces one order of steps, asserts that the processes have taken
//! them in this order, and then checks the answers. The seed chooses only the delays.

mod cluster;
mod disks;
mod restores;
mod retries;

use cluster::Cluster;

fn run(script: impl AsyncFn(&mut Cluster) + Sync) {
    crate::run_seeds(crate::seeds_or(0..2), async |seed, dir| {
        script(&mut Cluster::new(seed, dir)).await;
        Ok(())
    });
}
