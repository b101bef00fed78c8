//! Runs the real roles of a cluster in one thread, on tokio's paused clock, with faults of networks, disks and buckets,
//! and with actions of operators.
//!
//! The seed determines the steps, the faults and all delays. Work on blocking threads can still finish in another order
//! within one instant of simulated time.
//!
//! | variable | effect |
//! |---|---|
//! | `FLAMESTORE_SEEDS=7`, or `0..10000` | other seeds for `many_seeds_keep_the_promises` and the tests in `races` |
//! | `FLAMESTORE_SIMULATION_LOG=info` | prints the log of the roles |

mod actions;
mod client;
mod environment;
mod faults;
mod hold;
mod liveness;
mod model;
mod process;
mod races;
mod scenario;
mod store;

use std::cell::Cell;
use std::ops::Range;
use std::path::Path;
use std::sync::atomic::{AtomicU64, Ordering};

use parking_lot::Mutex;

use actions::Action;
use scenario::Plan;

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
fn the_late_block_of_a_slow_successor_does_not_outlast_a_deletion() {
    run_plan(0..1, Plan::Only(Action::SlowSuccessor));
}

#[test]
fn a_retry_beside_a_paused_ingester_counts_once() {
    run_plan(0..1, Plan::Only(Action::RetryBesidePause));
}

#[test]
fn an_old_disk_does_not_restore_deleted_profiles() {
    run_plan(0..3, Plan::Only(Action::OldDisk));
}

#[test]
fn the_name_of_a_removed_tenant_can_be_used_again() {
    run_plan(0..1, Plan::Only(Action::RemoveTenant));
}

#[test]
fn a_bucket_passes_between_a_cluster_and_a_single_process() {
    run_plan(0..1, Plan::Only(Action::SingleProcess));
}

#[test]
fn a_single_process_leaves_a_running_cluster_alone() {
    run_plan(0..1, Plan::Only(Action::StrayProcess));
}

#[test]
fn profiles_are_visible_after_a_restore_under_running_processes() {
    run_plan(0..1, Plan::Only(Action::Restore));
}

#[test]
fn a_cluster_on_a_restored_copy_does_not_read_from_the_original() {
    run_plan(0..1, Plan::Only(Action::SecondInstallation));
}

#[test]
fn a_wrong_clock_neither_restores_nor_loses_profiles() {
    run_plan(0..1, Plan::Only(Action::WrongClock));
}

#[test]
#[ignore = "long: takes over ten seconds"]
fn a_compactor_that_starts_with_a_wrong_clock_does_nothing_until_that_is_corrected() {
    run_plan(0..1, Plan::Only(Action::CompactorAhead));
}

#[test]
#[ignore = "long: takes over ten seconds"]
fn nobody_is_taken_over_in_an_even_partition() {
    run_plan(0..2, Plan::Only(Action::EvenPartition));
}

#[test]
#[ignore = "long: takes over ten seconds"]
fn an_ingester_that_loses_its_cluster_and_the_bucket_at_once_leaves_no_unmarked_gap() {
    run_plan(1..2, Plan::Only(Action::PartitionWithoutBucket));
    run_plan(10..11, Plan::Only(Action::PartitionWithoutBucket));
}

#[test]
fn answers_report_the_loss_of_profiles_that_were_acknowledged_from_a_disk_during_an_outage() {
    run_plan(1..2, Plan::Only(Action::LostDiskInOutage));
}

#[test]
fn the_survivors_of_most_members_stay_ready_and_take_the_others_over() {
    run_plan(0..2, Plan::Only(Action::LossOfMost));
}

#[test]
#[ignore = "long: repeats tests with other seeds"]
fn actions_keep_the_promises_with_more_seeds() {
    for action in
        [Action::SingleProcess, Action::StrayProcess, Action::Restore, Action::EvenPartition, Action::LossOfMost]
    {
        run_plan(1..3, Plan::Only(action));
    }
}

#[test]
#[ignore = "long: takes minutes"]
fn many_seeds_keep_the_promises() {
    run(seeds_or(3..103));
}

/// Returns the seeds in `FLAMESTORE_SEEDS`, if that is set.
fn seeds_or(usual: Range<u64>) -> Range<u64> {
    let Ok(text) = std::env::var("FLAMESTORE_SEEDS") else { return usual };
    let number = |text: &str| text.parse::<u64>().expect("FLAMESTORE_SEEDS is a number or a range such as 0..100");
    text.split_once("..").map_or_else(|| number(&text)..number(&text) + 1, |(from, to)| number(from)..number(to))
}

fn run(seeds: Range<u64>) {
    run_plan(seeds, Plan::Random);
}

fn run_plan(seeds: Range<u64>, plan: Plan) {
    run_seeds(seeds, async |seed, dir| scenario::run(seed, plan, dir).await);
}

/// Runs a simulation once for each seed, each time with an empty folder.
fn run_seeds(seeds: Range<u64>, simulate: impl AsyncFn(u64, &Path) -> Result<(), String> + Sync) {
    if let Ok(filter) = std::env::var("FLAMESTORE_SIMULATION_LOG") {
        let _ = tracing_subscriber::fmt().with_env_filter(filter).without_time().with_ansi(false).try_init();
    }
    let report = std::panic::take_hook();
    std::panic::set_hook(Box::new(move |panic| {
        HAS_PANICKED.set(true);
        report(panic);
    }));
    let next = AtomicU64::new(seeds.start);
    let failed = Mutex::new(Vec::new());
    let work = || {
        while let Some(seed) = Some(next.fetch_add(1, Ordering::Relaxed)).filter(|seed| seeds.contains(seed)) {
            if let Err(why) = run_seed(seed, &simulate) {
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

fn run_seed(seed: u64, simulate: impl AsyncFn(u64, &Path) -> Result<(), String>) -> Result<(), String> {
    let memory = Path::new("/dev/shm");
    let dir = tempfile::tempdir_in(memory).or_else(|_| tempfile::tempdir()).unwrap();
    let runtime = tokio::runtime::Builder::new_current_thread().enable_time().start_paused(true).build().unwrap();
    HAS_PANICKED.set(false);
    runtime.block_on(simulate(seed, dir.path()))?;
    if HAS_PANICKED.get() { Err("a task panicked".into()) } else { Ok(()) }
}
