//! Kills the server at random times.

use std::thread;
use std::time::Duration;

use flamestore_clock::{Clock, Rng, SeededRng, SystemClock};
use flamestore_tests::files;
use flamestore_tests::server::Server;

use super::load::FLAGS;
use flamestore_tests::load::Load;

const MIN_PUSHES: usize = 50;
const MAX_KILLS: usize = 500;
/// Duration of the load before each kill, in milliseconds.
const LOAD_MS: std::ops::Range<u64> = 20..400;

#[test]
fn acknowledged_profiles_count_once_after_every_kill() {
    kill_repeatedly(20);
}

#[test]
#[ignore = "long: repeats the test of 20 kills"]
fn acknowledged_profiles_count_once_after_many_kills() {
    kill_repeatedly(50);
}

/// Slow machines need more kills until flushes and compactions have been interrupted.
fn kill_repeatedly(min_kills: usize) {
    let seed = SystemClock::default().now_nanos() as u64;
    println!("seed {seed}");
    let rng = SeededRng::new(seed);
    let mut server = Server::start(FLAGS);
    let load = Load::new();
    let mut kill = 0;
    while kill < min_kills || (kill < MAX_KILLS && check_coverage(&server, &load).is_err()) {
        let running = load.run(&[server.client()]);
        thread::sleep(Duration::from_millis(LOAD_MS.start + rng.next_u64() % (LOAD_MS.end - LOAD_MS.start)));
        server.kill();
        running.end();
        server.start_again();
        load.compare(&server.client(), &format!("kill {kill}, seed {seed}"));
        kill += 1;
    }
    let found = check_coverage(&server, &load).expect("kills must interrupt flushes and compactions");
    println!("{kill} kills, {found}");
    // After a clean stop, all profiles are in blocks.
    server.stop();
    server.start_again();
    load.compare(&server.client(), "clean stop");
}

/// Returns a summary of the work that kills could interrupt. Returns `Err` if there was too little of one kind.
fn check_coverage(server: &Server, load: &Load) -> Result<String, String> {
    let stored = files(&server.bucket());
    let ending = |end: &str| stored.iter().filter(|p| p.to_string_lossy().ends_with(end)).count();
    let blocks = ending("meta.json");
    let compactions = ending(".json.zst");
    let pushes = load.acknowledged();
    let found = format!("{pushes} pushes acknowledged, {blocks} blocks, {compactions} snapshots of the index");
    if compactions > 3 && pushes > MIN_PUSHES && blocks > 3 { Ok(found) } else { Err(found) }
}

/// Checks that [`Load::compare`] detects the loss of a log.
#[test]
#[should_panic(expected = "was acknowledged")]
fn a_lost_log_is_detected() {
    let mut server = Server::start(&[]);
    let load = Load::new();
    let running = load.run(&[server.client()]);
    load.exceeds(0);
    server.kill();
    running.end();
    std::fs::remove_dir_all(server.local().join("wal")).expect("a log");
    server.start_again();
    load.compare(&server.client(), "lost log");
}
