//! Runs the real roles of a cluster in one thread, on tokio's paused clock, with faults of networks, disks and buckets.
//!
//! The seed determines the steps, the faults and all delays. Work on blocking threads can still finish in another order
//! within one instant of simulated time.
//!
//! | variable | effect |
//! |---|---|
//! | `FLAMESTORE_SEEDS=7`, or `0..10000` | other seeds for `many_seeds_keep_the_promises` |
//! | `FLAMESTORE_SIMULATION_LOG=info` | prints the log of the roles |

mod client;
mod environment;
mod faults;
mod model;
mod process;
mod scenario;

use std::cell::Cell;
use std::ops::Range;
use std::sync::atomic::{AtomicU64, Ordering};

use parking_lot::Mutex;

thread_local! {
    /// Tokio catches the panics of tasks.
    static HAS_PANICKED: Cell<bool> = const { Cell::new(false) };
}

/// The nested futures of unoptimised builds need more than the default.
const STACK_BYTES: usize = 32 << 20;

#[test]
fn a_few_seeds_keep_the_promises() {
    run(0..3);
}

#[test]
fn deletions_apply_to_an_ingester_that_has_lost_its_name_to_a_copy() {
    run(2012..2013);
}

#[test]
#[ignore = "needs minutes"]
fn many_seeds_keep_the_promises() {
    let text = std::env::var("FLAMESTORE_SEEDS").unwrap_or_else(|_| "3..203".into());
    let number = |text: &str| text.parse::<u64>().expect("FLAMESTORE_SEEDS is a number or a range such as 0..100");
    run(text.split_once("..").map_or_else(|| number(&text)..number(&text) + 1, |(from, to)| number(from)..number(to)));
}

fn run(seeds: Range<u64>) {
    if let Ok(filter) = std::env::var("FLAMESTORE_SIMULATION_LOG") {
        let _ = tracing_subscriber::fmt().with_env_filter(filter).without_time().with_ansi(false).try_init();
    }
    let report = std::panic::take_hook();
    std::panic::set_hook(Box::new(move |panic| {
        HAS_PANICKED.set(true);
        report(panic);
    }));
    let (next, failed) = (AtomicU64::new(seeds.start), Mutex::new(Vec::new()));
    let work = || {
        while let Some(seed) = Some(next.fetch_add(1, Ordering::Relaxed)).filter(|seed| seeds.contains(seed)) {
            if let Err(why) = run_seed(seed) {
                println!("FLAMESTORE_SEEDS={seed} failed: {why}");
                failed.lock().push(seed);
            }
        }
    };
    std::thread::scope(|scope| {
        for _ in 0..std::thread::available_parallelism().map_or(1, usize::from) {
            std::thread::Builder::new().stack_size(STACK_BYTES).spawn_scoped(scope, work).unwrap();
        }
    });
    assert_eq!(failed.into_inner(), [0; 0], "these seeds failed");
    println!("seeds {seeds:?} passed");
}

fn run_seed(seed: u64) -> Result<(), String> {
    let memory = std::path::Path::new("/dev/shm");
    let dir = tempfile::tempdir_in(memory).or_else(|_| tempfile::tempdir()).unwrap();
    let runtime = tokio::runtime::Builder::new_current_thread().enable_time().start_paused(true).build().unwrap();
    HAS_PANICKED.set(false);
    runtime.block_on(scenario::run(seed, dir.path()))?;
    if HAS_PANICKED.get() { Err("a task panicked".into()) } else { Ok(()) }
}
