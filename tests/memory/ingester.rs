//! Tests that an ingester with little memory accepts large profiles, like a server with all roles.

use std::thread;

use flamestore_clock::{Clock, SystemClock};
use flamestore_tests::member::{Member, shared_directory};
use flamestore_tests::server::DEFAULT_TIMEOUTS;
use flamestore_tests::{Server, until};

use super::containers::USUAL;
use super::profiles::{Shape, profile};
use super::watch::Watch;

const MIB: u64 = 1 << 20;
const LIMIT_MIB: u64 = 128;
const CLIENTS: u64 = 3;
const LARGE: Shape = Shape { stacks: 7000, ..USUAL };

#[test]
fn an_ingester_with_little_memory_accepts_large_profiles() {
    let dir = tempfile::tempdir().expect("a directory");
    let shared = [shared_directory(dir.path()), vec![DEFAULT_TIMEOUTS.into()]].concat();
    let limited = [shared.clone(), vec![format!("-memory-limit={}", LIMIT_MIB * MIB)]].concat();
    let mut members = vec![Member::start("ingester-0", "ingester", &limited, &[])];
    let watch = Watch::start(members[0].server.pid());
    let others = "distributor,querier,query-frontend,store-gateway";
    members.push(Member::start("others-0", others, &shared, &members));
    let client = members[1].server.client();
    let now = SystemClock::default().now_millis() / 1000;
    thread::scope(|scope| {
        for n in 0..CLIENTS {
            let client = &client;
            scope.spawn(move || {
                let (body, total) = profile(LARGE, "usual", n, now * 1_000_000_000);
                let path = format!("/ingest?name=usual{n}&format=pprof&from={now}&until={now}");
                until("a successful push", || {
                    let (status, text) = client.post(&path, "application/octet-stream", &[], &body)?;
                    assert!(matches!(status, 200 | 429 | 503), "{status}: {text}");
                    if status == 200 { Ok(()) } else { Err(text) }
                });
                let found = client.cpu(&format!("{{service_name=\"usual{n}\"}}"), now - 60, now + 60);
                // A push that the ingester confirms too late is repeated, and both profiles are stored.
                assert!(found.total > 0 && found.total % total == 0, "{} of {total}", found.total);
            });
        }
    });
    let peak = watch.peak_bytes();
    println!("{LIMIT_MIB} MiB: at most {} MiB", peak / MIB);
    assert!(peak < LIMIT_MIB * MIB / 10 * 9, "{peak} bytes");
}

#[test]
#[ignore = "long: takes a minute"]
fn a_replacement_with_little_memory_takes_over_large_heads() {
    const SERVICES: i64 = 60;
    let flags =
        ["-ingester.log-copy=sync", "-ingester.max-head-bytes=1000000000", "-distributor.ingestion-rate-limit-mb=1000"];
    let mut server = Server::start(&flags);
    let now = SystemClock::default().now_millis() / 1000;
    // Long names make heads large at little cost: more than 2 MB for each service.
    let shape = Shape { stacks: 100, depth: 100, functions: 2500, shared: 0 };
    let (body, total) = profile(shape, &"x".repeat(900), 1, now * 1_000_000_000);
    for n in 0..SERVICES {
        let path = format!("/ingest?name=service{n}&format=pprof&from={now}&until={now}");
        let (status, text) = server.client().post(&path, "application/octet-stream", &[], &body).expect("an answer");
        assert_eq!(status, 200, "{text}");
    }
    assert!(server.memory_bytes("RssAnon") > LIMIT_MIB * MIB);
    server.lose_disk();
    server.set_flags(vec![flags[0].to_owned(), format!("-memory-limit={}", LIMIT_MIB * MIB)]);
    server.start_again();
    let peak = server.memory_bytes("VmHWM") - server.memory_bytes("RssFile");
    assert!(peak < LIMIT_MIB * MIB / 10 * 9, "{peak} bytes");
    assert_eq!(server.client().cpu(r#"{service_name=~"service(0|59)"}"#, now - 60, now + 60).total, 2 * total);
}
