//! Tests that the retry of a client counts once, and that different pushes never count as one.

use flamestore_pprof::encode::PprofWriter;
use flamestore_tests::client::CPU;
use flamestore_tests::member::{Member, shared_directory};
use flamestore_tests::{Client, Server, base64, folded, until};
use serde_json::json;

use super::support::{is, metric, now, start_with_ingesters, total};

const DUPLICATES: &str = "flamestore_distributor_duplicate_profiles_total";

/// Returns a CPU profile with this number of samples of 10 ms. It has its own clock if `at` is not zero.
fn pprof(at: i64, samples: i64) -> Vec<u8> {
    let mut writer = PprofWriter::new();
    writer.sample_type("cpu", "nanoseconds");
    writer.period("cpu", "nanoseconds", 10_000_000);
    writer.time_nanos(at * 1_000_000_000);
    let main = writer.frame("main");
    writer.sample(&[main], &[samples * 10_000_000], &[]);
    writer.finish()
}

#[track_caller]
fn push(client: &Client, pod: &str, id: &str, profile: &[u8]) {
    let labels = [("__name__", "process_cpu"), ("service_name", "api"), ("pod", pod)]
        .map(|(name, value)| json!({"name": name, "value": value}));
    let samples = [json!({"ID": id, "rawProfile": base64(profile)})];
    client.call("push.v1.PusherService/Push", &json!({"series": [{"labels": labels, "samples": samples}]}));
}

#[track_caller]
fn push_text(client: &Client, at: i64, key: Option<&str>, samples: i64) {
    let path = format!("/ingest?name=api.cpu&format=folded&from={at}&until={at}&sampleRate=100");
    let headers: Vec<_> = key.map(|key| ("Idempotency-Key", key)).into_iter().collect();
    let reply = client.post(&path, "text/plain", &headers, folded(&["main"], samples).as_bytes());
    assert_eq!(reply, Ok((200, String::new())));
}

#[test]
fn a_retry_counts_once_after_a_kill_and_after_a_flush() {
    let (mut server, at) = (Server::start(&[]), now());
    let push_all = |server: &Server| {
        let client = server.client();
        push(&client, "a", "", &pprof(at, 1));
        push(&client, "a", "sample-id", &pprof(0, 10));
        push_text(&client, at, Some("key"), 100);
        assert_eq!(total(&client, "api"), Ok(111));
    };
    push_all(&server);
    push_all(&server);
    assert_eq!(metric(&server.client(), DUPLICATES), Ok(3));
    server.kill();
    server.start_again();
    push_all(&server);
    server.stop();
    server.start_again();
    push_all(&server);
}

#[test]
fn pushes_that_differ_or_cannot_be_told_from_a_retry_all_count() {
    let (server, at) = (Server::start(&["-auth.multitenancy-enabled=true"]), now());
    let (client, other) = (server.client().tenant("one"), server.client().tenant("other"));
    push(&client, "a", "", &pprof(at, 1));
    let different = [("b", "", pprof(at, 1)), ("a", "", pprof(at - 1, 1)), ("a", "", pprof(at, 2))];
    let with_ids = [("a", "x", pprof(at, 1)), ("a", "y", pprof(at, 1)), ("a", "y", pprof(at, 3))];
    let without_clock = [("a", "", pprof(0, 10)), ("a", "", pprof(0, 10))];
    for (pod, id, profile) in different.iter().chain(&with_ids).chain(&without_clock) {
        push(&client, pod, id, profile);
    }
    for (at, key) in [(at, None), (at, None), (at, Some("k")), (at, Some("l")), (at - 1, Some("l"))] {
        push_text(&client, at, key, 100);
    }
    push(&other, "a", "", &pprof(at, 1));
    assert_eq!([total(&client, "api"), total(&other, "api")], [Ok(1 + 4 + 5 + 20 + 500), Ok(1)]);
    assert_eq!(metric(&client, DUPLICATES), Ok(0));
}

#[test]
fn retries_count_again_if_deduplication_is_off() {
    let (server, at) = (Server::start(&["-distributor.deduplicate-pushes=false"]), now());
    (0..2).for_each(|_| push(&server.client(), "a", "id", &pprof(at, 1)));
    assert_eq!(server.client().merged(CPU, "{}", at - 10, at + 10).total, 20_000_000);
}

#[test]
fn a_retry_counts_once_through_another_distributor_and_other_ingesters() {
    let dir = tempfile::tempdir().unwrap();
    let (flags, at) = (shared_directory(dir.path()), now());
    let mut members = start_with_ingesters(1, &flags);
    let front = members[1].server.client();
    let push_all = |client: &Client| {
        (0..20).for_each(|pod| push(client, &format!("pod-{pod}"), "", &pprof(at, 1)));
        until("each profile once", || is(20, total(&front, "api")));
    };
    push_all(&front);
    members.push(Member::start("ingester-1", "ingester", &flags, &members));
    members.push(Member::start("distributor-1", "distributor", &flags, &members));
    let second = members[3].server.client();
    until("both ingesters", || is(2, metric(&second, "pyroscope_distributor_ingester_clients")));
    push_all(&second);
    members[0].server.stop();
    push_all(&second);
    assert_eq!(metric(&second, DUPLICATES), Ok(40));
}
