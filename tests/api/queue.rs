//! Tests the query queue and the memory limit of queries.

use std::collections::BTreeMap;
use std::io::{Read, Write};
use std::net::TcpStream;
use std::thread;

use flamestore_clock::{Clock, Rng, SeededRng, SystemClock};
use flamestore_pprof::encode::{EncodedLabel, PprofWriter};
use flamestore_tests::client::CPU;
use flamestore_tests::{Server, until};
use serde_json::{Value, json};

const CALLERS: usize = 8;
const CALLS: usize = 12;

/// Sends many queries concurrently. Returns the number of responses and one message for each status.
fn flood(server: &Server, now: i64) -> BTreeMap<u16, (usize, String)> {
    let body = json!({
        "start": (now - 60) * 1000, "end": (now + 60) * 1000, "profileTypeID": CPU, "labelSelector": "{}",
    })
    .to_string();
    let call = || {
        let client = server.client();
        let path = "/querier.v1.QuerierService/SelectMergeProfile";
        (0..CALLS).map(|_| client.post(path, "application/json", &[], body.as_bytes()).expect("an answer")).collect()
    };
    let mut seen: BTreeMap<u16, (usize, String)> = BTreeMap::new();
    let replies: Vec<Vec<(u16, String)>> = thread::scope(|scope| {
        let callers: Vec<_> = (0..CALLERS).map(|_| scope.spawn(call)).collect();
        callers.into_iter().map(|caller| caller.join().expect("a caller")).collect()
    });
    for (status, text) in replies.into_iter().flatten() {
        let known = seen.entry(status).or_insert((0, text));
        known.0 += 1;
    }
    seen
}

fn push(server: &Server, now: i64) {
    let stacks: String = (0..400).map(|i| format!("main;handler_{};work_{i} 1\n", i % 50)).collect();
    assert_eq!(server.client().push_folded("busy", now, &stacks).expect("an answer").0, 200);
}

#[test]
fn queries_are_queued() {
    let server = Server::start(&["-querier.max-concurrent=1"]);
    let now = SystemClock::default().now_nanos() / 1_000_000_000;
    push(&server, now);
    let seen = flood(&server, now);
    assert_eq!(seen.keys().collect::<Vec<_>>(), [&200], "{seen:?}");
    let metrics = server.client().get("/metrics").expect("metrics");
    let waited = metrics.lines().find(|l| l.starts_with("pyroscope_query_scheduler_queue_duration_seconds_count"));
    let waited: u64 = waited.and_then(|l| l.rsplit(' ').next()).and_then(|n| n.parse().ok()).expect("a number");
    assert!(waited >= (CALLERS * CALLS) as u64, "{waited}");
    assert!(metrics.contains("pyroscope_query_scheduler_queue_length 0"), "{metrics}");
}

#[test]
fn queries_are_rejected_if_the_queue_is_full() {
    let server = Server::start(&["-querier.max-concurrent=1", "-querier.max-queued=0"]);
    let now = SystemClock::default().now_nanos() / 1_000_000_000;
    push(&server, now);
    // Concurrent requests can still reach the server one after the other.
    let seen = until("a rejected query", || {
        let seen = flood(&server, now);
        if seen.contains_key(&503) { Ok(seen) } else { Err(format!("{seen:?}")) }
    });
    assert_eq!(seen.keys().collect::<Vec<_>>(), [&200, &503], "{:?}", seen.keys());
    let (_, text) = &seen[&503];
    assert!(text.contains("querier.max_queued") && text.contains("frontend_worker.max_concurrent"), "{text}");
    assert!(text.contains("unavailable"), "{text}");
}

#[test]
fn a_query_that_needs_too_much_memory_returns_the_largest_stacks() {
    let server = Server::start(&["-querier.max-query-bytes=10000"]);
    let now = SystemClock::default().now_nanos() / 1_000_000_000;
    push(&server, now);
    let ask = |method: &str| {
        let body = json!({
            "start": (now - 60) * 1000, "end": (now + 60) * 1000, "profileTypeID": CPU, "labelSelector": "{}", "step": 15,
        });
        let path = format!("/querier.v1.QuerierService/{method}");
        server.client().post(&path, "application/json", &[], body.to_string().as_bytes()).expect("an answer")
    };
    let flame = server.client().cpu("{}", now - 60, now + 60);
    assert_eq!((flame.total, flame.totals["main"]), (4_000_000_000, 4_000_000_000));
    assert!(flame.totals.len() < 60 && flame.totals.contains_key("other"), "{:?}", flame.totals);
    for method in ["SelectMergeProfile", "SelectSeries"] {
        let (status, text) = ask(method);
        assert_eq!(status, 200, "{method}: {text}");
    }
}

#[test]
fn series_and_heatmaps_of_more_profiles_than_fit_into_memory_are_read_in_parts() {
    // 100 profiles need at least twice as much memory as this limit allows.
    let (small, large) = (Server::start(&["-querier.max-query-bytes=2000"]), Server::start(&[]));
    let now = SystemClock::default().now_nanos() / 1_000_000_000;
    let mut writer = PprofWriter::new();
    writer.sample_type("cpu", "nanoseconds");
    writer.period("cpu", "nanoseconds", 1);
    let main = writer.frame("main");
    for (span, value) in [("00000000000000a7", 3), ("00000000000000b3", 4)] {
        writer.sample(&[main], &[value], &[EncodedLabel::Text { key: "span_id", text: span }]);
    }
    let profile = writer.finish();
    for server in [&small, &large] {
        for n in 0..100 {
            let path = format!("/ingest?name=many&format=pprof&from={0}&until={0}", now - n);
            let reply = server.client().post(&path, "application/octet-stream", &[], &profile);
            assert_eq!(reply.expect("an answer").0, 200);
        }
    }
    let ask = |server: &Server, method: &str, query_type: &str| {
        let query = json!({
            "start": (now - 200) * 1000, "end": (now + 1) * 1000, "profileTypeID": CPU, "labelSelector": "{}", "step": 15,
            "queryType": query_type,
        });
        server.client().call(&format!("querier.v1.QuerierService/{method}"), &query)
    };
    let answer = ask(&small, "SelectSeries", "");
    let points = answer["series"][0]["points"].as_array().expect("points");
    let sum: f64 = points.iter().map(|point| point["value"].as_f64().expect("a value")).sum();
    assert_eq!(sum, 700.0, "{answer}");
    for (query_type, observations) in [("HEATMAP_QUERY_TYPE_INDIVIDUAL", 100), ("HEATMAP_QUERY_TYPE_SPAN", 200)] {
        let answer = ask(&small, "SelectHeatmap", query_type);
        let slots = answer["series"][0]["slots"].as_array().expect("slots");
        let counts = slots.iter().flat_map(|slot| slot["counts"].as_array().expect("counts"));
        assert_eq!(counts.filter_map(Value::as_u64).sum::<u64>(), observations, "{answer}");
        assert_eq!(answer, ask(&large, "SelectHeatmap", query_type));
    }
}

#[test]
#[ignore = "long: builds many large responses"]
fn large_responses_count_until_their_clients_have_read_them() {
    let server = Server::start(&[
        "-memory-limit=805306368",
        "-querier.max-concurrent=1",
        "-distributor.ingestion-burst-size-mb=100",
        // On a slow machine, the default would close the first connections before the last are open.
        "-server.http-write-timeout=1h",
    ]);
    let (now, rng) = (SystemClock::default().now_nanos() / 1_000_000_000, SeededRng::new(1));
    // Each response is larger than the buffers of a connection, also if it is compressed.
    let name = || (0..56).map(|_| format!("{:016x}", rng.next_u64())).collect::<String>();
    for _ in 0..12 {
        let stacks: String = (0..1000).map(|_| format!("main;{} 1\n", name())).collect();
        until("a push", || match server.client().push_folded("large", now, &stacks)? {
            (200, _) => Ok(()),
            refused => Err(format!("{refused:?}")),
        });
    }
    let begin = |parameters: &str| {
        let mut stream = TcpStream::connect(server.http()).unwrap();
        write!(stream, "GET /api/v1/query?query=large&{parameters} HTTP/1.1\r\nHost: localhost\r\n\r\n").unwrap();
        let mut status = [0; 12];
        stream.read_exact(&mut status).unwrap();
        (status.ends_with(b"200"), stream)
    };
    for parameters in ["format=pprof", "format=collapsed", "max-nodes=20000"] {
        let first = until("room for a response", || {
            Some(begin(parameters)).filter(|(is_ok, _)| *is_ok).ok_or_else(String::new)
        });
        let more: Vec<_> = (0..12).map(|_| begin(parameters)).take_while(|(is_ok, _)| *is_ok).collect();
        assert!(more.len() < 12, "{parameters}");
        let (status, text) = server.client().try_get(&format!("/api/v1/query?query=large&{parameters}")).unwrap();
        assert!(status == 503 && text.contains("slow clients"), "{parameters}: {status} {text:.200}");
        assert!(server.client().get("/api/v1/query?query=other").is_ok(), "small responses pass");
        drop((first, more));
    }
}
