//! Runs the real roles of a cluster in one thread, on tokio's paused clock, with faults of networks, disks and buckets,
//! and with actions of operators.
//!
//! The seed determines the steps, the faults and all delays. Work on blocking threads can still finish in another order
//! within one instant of simulated time.
//!
//! | variable | effect |
//! |---|---|
//! | `FLAMESTORE_SEEDS=7`, or `0..10000` | other seeds for `many_seeds_keep_the_promises` |
//! | `FLAMESTORE_SIMULATION_LOG=info` | prints the log of the roles |

mod actions;
mod client;
mod environment;
mod faults;
mod liveness;
mod model;
mod process;
mod scenario;
mod store;

use std::cell::Cell;
use std::ops::Range;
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
fn deletions_apply_to_an_ingester_that_has_lost_its_name_to_a_copy() {
    run_reaching(2012, "copy the volume");
}

#[test]
fn a_retry_at_the_end_of_a_partition_counts_once() {
    run_reaching(5754, "is_deaf: true, is_mute: true");
}

#[test]
fn a_retry_during_the_takeover_of_a_forgotten_ingester_counts_once() {
    run_reaching(5736, "forget ingester");
    run_plan(0..1, Plan::Only(Action::SlowSuccessor));
}

#[test]
fn a_retry_counts_once_if_its_first_ingester_restarts_while_the_second_stores_it() {
    run_reaching(831, "kill ingester");
}

#[test]
fn an_ingester_that_is_forgotten_during_a_flush_recognises_retries() {
    run_reaching(785, "forget ingester");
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
fn answers_are_whole_or_marked_while_an_ingester_starts_on_the_disk_of_a_killed_single_process() {
    run_reaching(807, "SingleProcess");
}

#[test]
fn a_single_process_leaves_a_running_cluster_alone() {
    run_plan(0..1, Plan::Only(Action::StrayProcess));
    run_reaching(1371, "StrayProcess");
}

#[test]
fn profiles_are_visible_after_a_restore_under_running_processes() {
    run_plan(0..1, Plan::Only(Action::Restore));
    run_reaching(658, "restore the bucket");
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
fn a_compactor_that_starts_with_a_wrong_clock_does_nothing_until_that_is_corrected() {
    run_plan(0..1, Plan::Only(Action::CompactorAhead));
}

#[test]
fn nobody_is_taken_over_in_an_even_partition() {
    run_plan(0..2, Plan::Only(Action::EvenPartition));
}

#[test]
fn an_ingester_that_loses_its_cluster_and_the_bucket_at_once_leaves_no_unmarked_gap() {
    run_plan(1..2, Plan::Only(Action::PartitionWithoutBucket));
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
    let text = std::env::var("FLAMESTORE_SEEDS").unwrap_or_else(|_| "3..103".into());
    let number = |text: &str| text.parse::<u64>().expect("FLAMESTORE_SEEDS is a number or a range such as 0..100");
    run(text.split_once("..").map_or_else(|| number(&text)..number(&text) + 1, |(from, to)| number(from)..number(to)));
}

fn run(seeds: Range<u64>) {
    run_plan(seeds, Plan::Random);
}

fn run_reaching(seed: u64, step: &'static str) {
    run_plan(seed..seed + 1, Plan::Reaching(step));
}

fn run_plan(seeds: Range<u64>, plan: Plan) {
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
            if let Err(why) = run_seed(seed, plan) {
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

fn run_seed(seed: u64, plan: Plan) -> Result<(), String> {
    let memory = std::path::Path::new("/dev/shm");
    let dir = tempfile::tempdir_in(memory).or_else(|_| tempfile::tempdir()).unwrap();
    let runtime = tokio::runtime::Builder::new_current_thread().enable_time().start_paused(true).build().unwrap();
    HAS_PANICKED.set(false);
    runtime.block_on(scenario::run(seed, plan, dir.path()))?;
    if HAS_PANICKED.get() { Err("a task panicked".into()) } else { Ok(()) }
}
