//! Tests pushes of large profiles, queries and restarts with the memory limits of small containers.

use std::thread;

use flamestore_clock::{Clock, SystemClock};
use flamestore_pprof::encode::PprofWriter;
use flamestore_tests::client::{CPU, Client, Flame};
use flamestore_tests::server::DEFAULT_TIMEOUTS;
use flamestore_tests::{Server, until};
use serde_json::json;

use super::watch::Watch;

const MIB: u64 = 1 << 20;
const FUNCTIONS: usize = 1000;
/// Number of stacks of a profile. It needs a few MB of memory.
const STACKS: usize = 1500;
const DEPTH: usize = 50;

/// Returns a profile with stacks that share few frames. The value of the first stack depends on `seed`.
fn profile(seed: usize) -> Vec<u8> {
    let mut writer = PprofWriter::new();
    writer.sample_type("cpu", "nanoseconds");
    writer.period("cpu", "nanoseconds", 1);
    let frames: Vec<u64> = (0..FUNCTIONS).map(|i| writer.frame(&format!("package{}.function{i}", i % 50))).collect();
    let mut state = seed as u64 + 1;
    for stack in 0..STACKS {
        let locations: Vec<u64> = (0..DEPTH)
            .map(|_| {
                state = state.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1_442_695_040_888_963_407);
                frames[(state >> 33) as usize % FUNCTIONS]
            })
            .collect();
        writer.sample(&locations, &[if stack == 0 { value(seed) } else { 1 }], &[]);
    }
    writer.finish()
}

fn value(seed: usize) -> i64 {
    10_000 + seed as i64
}

fn total(seed: usize) -> i64 {
    value(seed) + STACKS as i64 - 1
}

/// Pushes a profile of a separate service. Retries while the server is busy.
fn push(client: &Client, seed: usize, at: i64) {
    let body = profile(seed);
    let path = format!("/ingest?name=large{seed}&format=pprof&from={at}&until={at}");
    until("a successful push", || {
        let (status, text) = client.post(&path, "application/octet-stream", &[], &body)?;
        assert!(matches!(status, 200 | 429 | 503), "{status}: {text}");
        if status == 200 { Ok(()) } else { Err(text) }
    });
}

/// Pushes profiles from several concurrent clients.
fn push_many(server: &Server, clients: usize, each: usize, at: i64) {
    thread::scope(|scope| {
        for n in 0..clients {
            let client = server.client();
            scope.spawn(move || (0..each).for_each(|i| push(&client, n * each + i, at)));
        }
    });
}

/// Checks that queries return every complete profile.
fn check(server: &Server, profiles: usize, at: i64, when: &str) {
    for seed in 0..profiles {
        let answer = server.client().call(
            "querier.v1.QuerierService/SelectMergeStacktraces",
            &json!({
                "profileTypeID": CPU, "labelSelector": format!("{{service_name=\"large{seed}\"}}"),
                "start": (at - 60) * 1000, "end": (at + 60) * 1000, "maxNodes": 1000,
            }),
        );
        assert_eq!(Flame::read(&answer["flamegraph"]).total, total(seed), "{when}: profile {seed}");
    }
}

fn now() -> i64 {
    SystemClock::default().now_millis() / 1000
}

#[test]
#[ignore = "long: takes half a minute"]
fn pushes_queries_and_a_restart_stay_within_the_limit() {
    check_limit(128);
}

#[test]
#[ignore = "long: repeats the test of 128 MiB"]
fn pushes_queries_and_a_restart_stay_within_larger_limits() {
    check_limit(256);
    check_limit(512);
}

fn check_limit(mib: u64) {
    let limit = format!("-memory-limit={}", mib * MIB);
    let mut server = Server::start(&[DEFAULT_TIMEOUTS, &limit, "-self-profiling.disable-push=true"]);
    let at = now();
    let watch = Watch::start(server.pid());
    push_many(&server, 6, 2, at);
    thread::scope(|scope| {
        for _ in 0..4 {
            scope.spawn(|| check(&server, 12, at, &format!("{mib} MiB")));
        }
    });
    let peak = watch.peak_bytes();
    drop(watch);
    println!("{mib} MiB: at most {} MiB", peak / MIB);
    assert!(peak < mib * MIB * 9 / 10, "{peak} bytes of {mib} MiB");
    server.kill();
    server.start_again();
    check(&server, 12, at, &format!("{mib} MiB, after a restart"));
}

#[test]
#[ignore = "long: takes half a minute"]
fn a_log_larger_than_the_memory_can_be_replayed() {
    // Without flushes, all profiles are only in the log.
    let without_flushes = ["-ingester.max-head-bytes=2000000000", "-self-profiling.disable-push=true"];
    let mut server = Server::start(&without_flushes);
    let at = now();
    push_many(&server, 2, 12, at);
    let needed = server.memory_bytes("RssAnon");
    server.kill();
    server.set_flags(vec![format!("-memory-limit={}", 128 * MIB), "-self-profiling.disable-push=true".into()]);
    server.start_again();
    println!("{} MiB before, {} MiB after", needed / MIB, server.memory_bytes("VmHWM") / MIB);
    assert!(server.log().contains("blocks written"), "blocks must be written during the replay:\n{}", server.log());
    check(&server, 24, at, "replayed");
    server.kill();
    server.start_again();
    check(&server, 24, at, "after another restart");
}

#[test]
fn a_service_that_needs_more_than_the_memory_of_compaction_gets_its_summary() {
    let mut server = Server::start(&[
        "-validation.reject-older-than=0",
        "-compactor.summary-retention-period=500d",
        "-compactor.compaction-interval=1s",
        "-compactor.max-memory-bytes=2000000",
    ]);
    let stacks: String = (0..10_000).map(|n| format!("main;function{n} 1\n")).collect();
    // The end of the hour is so long ago that its summary is due. No other hour has a profile.
    let at = (SystemClock::default().now_millis() / 3_600_000 - 3) * 3600 + 1800;
    assert_eq!(server.client().push_folded("large", at, &stacks).expect("a response").0, 200);
    server.stop();
    server.start_again();
    server.wait_for_log("summary written");
}
