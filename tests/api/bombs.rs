//! Tests that decompression bombs use limited memory and do not prevent other pushes.

use std::sync::atomic::{AtomicUsize, Ordering};
use std::thread;

use flamestore_clock::{Clock, SystemClock};
use flamestore_tests::Server;
use flamestore_tests::gzip::gzip;
use flamestore_tests::protobuf::field;
use serde_json::json;

use super::limits::{PUSH, push_of};
use super::otlp;

/// Number of concurrent senders.
const SENDERS: usize = 8;
/// Maximum growth of the server. Without limits, the concurrent uploads would need more than a gigabyte.
const MAX_GROWTH_BYTES: u64 = 512 << 20;

struct Bomb {
    path: &'static str,
    content_type: &'static str,
    packed: bool,
    body: Vec<u8>,
}

fn bombs() -> [Bomb; 6] {
    let profile = push_of(&json!({"padding": 4_000_000, "labels": {"service_name": "bomb"}}));
    let bomb = |path, content_type, inside: &[u8]| Bomb { path, content_type, packed: true, body: gzip(inside) };
    let empty_profiles = field(1, &field(2, b"").repeat(32 << 20));
    let series = [
        field(1, &[field(1, b"__name__"), field(2, b"process_cpu")].concat()),
        field(1, &[field(1, b"service_name"), field(2, b"bomb")].concat()),
        field(2, &field(1, &gzip(&field(2, b"").repeat(2_000_000)))).repeat(30),
    ];
    [
        bomb(PUSH, "application/proto", &profile.repeat(40)),
        bomb(PUSH, "application/proto", &empty_profiles),
        Bomb { path: PUSH, content_type: "application/proto", packed: false, body: field(1, &series.concat()) },
        bomb(otlp::HTTP_PATH, "application/x-protobuf", &vec![0; 200 << 20]),
        bomb("/ingest?name=bomb&format=jfr", "application/octet-stream", &vec![0; 60 << 20]),
        bomb("/ingest?name=bomb", "text/plain", &b"main;work 1\n".repeat(5 << 20)),
    ]
}

#[test]
#[ignore = "long: takes half a minute"]
fn decompression_bombs_use_limited_memory_and_other_pushes_succeed() {
    let flags = [
        "-ingester.max-head-bytes=67108864",
        "-distributor.max-decoding-bytes=67108864",
        "-distributor.push.timeout=2s",
        "-distributor.ingestion-rate-limit-mb=100000",
        "-distributor.ingestion-burst-size-mb=100000",
    ];
    // Freed pages are returned at once, so that the peak does not depend on the speed of the machine.
    let server = Server::start_with(&flags, &[("_RJEM_MALLOC_CONF", "dirty_decay_ms:0")]);
    let before = server.memory_bytes("VmHWM");
    let bombs = bombs();
    let attacking = AtomicUsize::new(SENDERS);
    let now = SystemClock::default().now_nanos() / 1_000_000_000;
    let mut pushed = 0;
    thread::scope(|scope| {
        for attacker in 0..SENDERS {
            let bombs = &bombs;
            let attacking = &attacking;
            let client = server.client();
            scope.spawn(move || {
                for turn in 0..bombs.len() {
                    let Bomb { path, content_type, packed, body } = &bombs[(attacker + turn) % bombs.len()];
                    let encoding = [("content-encoding", "gzip")];
                    let headers = if *packed { &encoding[..] } else { &[] };
                    // Uploads may succeed, be invalid or exceed the memory budget, but they must not cause a server
                    // error.
                    if let Ok((status, said)) = client.post(path, content_type, headers, body) {
                        assert!(status != 500, "{path}: {said}");
                    }
                }
                attacking.fetch_sub(1, Ordering::Relaxed);
            });
        }
        let client = server.client();
        while attacking.load(Ordering::Relaxed) > 0 {
            let (status, said) = client.push_folded("alive", now, "main;works 1\n").expect("an answer");
            // Bombs that are valid fill the heads, and a slow machine needs longer than the timeout to flush them.
            let waits_for_flush = status == 503 && said.contains("ingester.max_head_bytes");
            assert!(status == 200 || waits_for_flush, "{status}: {said}");
            pushed += i64::from(status == 200);
        }
    });
    assert!(pushed > 0, "no push succeeded beside the bombs");
    let grown = server.memory_bytes("VmHWM") - before;
    assert!(grown < MAX_GROWTH_BYTES, "the server grew by {} MiB", grown >> 20);
    let kept = server.client().cpu("{service_name=\"alive\"}", now - 60, now + 60).total;
    assert_eq!(kept, pushed * 10_000_000, "all {pushed} pushes must be stored");
    assert!(!server.log().contains("panicked"), "{}", server.log());
}
