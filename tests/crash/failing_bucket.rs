//! Kills the server at random times while a proxy drops, rejects and delays its S3 requests.

use std::thread;
use std::time::Duration;

use flamestore_clock::{Clock, Rng, SeededRng, SystemClock};
use flamestore_tests::server::Server;
use flamestore_tests::stores::{FaultyProxy, S3};

use super::load::FLAGS;
use flamestore_tests::load::Load;

/// Minimum number of kills. Slow machines need more until every kind of fault has occurred.
const KILLS: usize = 10;
const MAX_KILLS: usize = 100;
/// Duration of the load before each kill, in milliseconds.
const LOAD_MS: std::ops::Range<u64> = 300..1500;

#[test]
#[ignore = "long: takes half a minute; needs versitygw"]
fn acknowledged_profiles_count_once_with_a_failing_bucket() {
    let Some(store) = S3::start() else { return };
    let seed = SystemClock::default().now_nanos() as u64;
    println!("seed {seed}");
    let rng = SeededRng::new(seed);
    let proxy = FaultyProxy::start(store.addr(), seed);
    let flags = proxy.flags(store.flags());
    let flags: Vec<&str> = flags.iter().map(String::as_str).chain(FLAGS.iter().copied()).collect();
    let mut server = Server::start(&flags);
    let load = Load::new();
    let mut kill = 0;
    while kill < KILLS || (kill < MAX_KILLS && check_coverage(&load, &proxy).is_err()) {
        proxy.inject_faults(true);
        let running = load.run(&[server.client()]);
        thread::sleep(Duration::from_millis(LOAD_MS.start + rng.next_u64() % (LOAD_MS.end - LOAD_MS.start)));
        server.kill();
        running.end();
        // Faults occur during every second start too.
        proxy.inject_faults(kill % 2 == 0);
        server.start_again();
        proxy.inject_faults(false);
        load.compare(&server.client(), &format!("kill {kill}, seed {seed}"));
        kill += 1;
    }
    let found = check_coverage(&load, &proxy).expect("each kind of fault must occur during compactions and pushes");
    println!("{kill} kills, {found}");
    // After a clean stop, all profiles are in blocks.
    server.stop();
    server.start_again();
    load.compare(&server.client(), "clean stop");
}

/// Returns a summary of the faults. Returns `Err` if there were too few of one kind.
fn check_coverage(load: &Load, proxy: &FaultyProxy) -> Result<String, String> {
    let (pushes, writes, faults) = (load.acknowledged(), proxy.index_writes(), proxy.fault_counts());
    let found = format!("{pushes} pushes acknowledged, {writes} snapshots of the index, faults: {faults:?}");
    if pushes > KILLS && writes > 3 && faults.iter().all(|n| *n > 3) { Ok(found) } else { Err(found) }
}
