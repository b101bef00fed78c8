//! Tests how requests spread over queriers and store-gateways, and what they read.

use std::thread;

use flamestore_clock::{Clock, SystemClock};
use flamestore_pprof::encode::{EncodedLabel, PprofWriter};
use flamestore_tests::client::CPU;
use flamestore_tests::history::{CAUSE, FLAGS, Past};
use flamestore_tests::kinds::{self, Kind};
use flamestore_tests::member::{Member, shared_directory};
use flamestore_tests::{Client, Server, until};
use serde_json::json;
use tempfile::TempDir;

use super::support::{at, is, metric};

const GATEWAYS: usize = 3;
const QUERIERS: usize = 2;

/// Has the older profiles of [`kinds`] in a block, and the newer ones in an ingester.
struct Cluster {
    members: Vec<Member>,
    kinds: Vec<Kind>,
    frontend: Client,
    flags: Vec<String>,
    _bucket: TempDir,
}

impl Cluster {
    fn start(past: &Past, more: &[&str]) -> Cluster {
        let bucket = tempfile::tempdir().unwrap();
        let own = FLAGS.iter().chain(more).map(|flag| (*flag).to_owned());
        let flags: Vec<String> = shared_directory(bucket.path()).into_iter().chain(own).collect();
        let mut members = Vec::new();
        let roles = [
            ("store-gateway", GATEWAYS),
            ("ingester", 1),
            ("querier", QUERIERS),
            ("query-frontend", 1),
            ("distributor", 1),
        ];
        for (role, count) in roles {
            for n in 0..count {
                members.push(Member::start(&format!("{role}-{n}"), role, &flags, &members));
            }
        }
        let distributor = at(&mut members, "distributor").server.client();
        let gossip = members[0].gossip();
        kinds::push_older(past, &distributor);
        at(&mut members, "ingester").server.stop();
        at(&mut members, "ingester").start_again(&[gossip]);
        until("a push to the new ingester", || {
            match distributor.push_folded("probe", past.time_ms(0) / 1000, "main 1")? {
                (200, _) => Ok(()),
                refused => Err(format!("{refused:?}")),
            }
        });
        kinds::push_newer(past, &distributor);
        let kinds = kinds::all(past);
        let frontend = at(&mut members, "query-frontend").server.client();
        for _ in 0..QUERIERS {
            until("complete answers", || kinds::answers(&kinds, &frontend));
        }
        Cluster { members, kinds, frontend, flags, _bucket: bucket }
    }

    fn kind(&self, name: &str) -> &Kind {
        self.kinds.iter().find(|kind| kind.name == name).unwrap()
    }

    fn of_role(&self, role: &str) -> impl Iterator<Item = &Member> {
        self.members.iter().filter(move |member| member.name.rsplit_once('-').unwrap().0 == role)
    }

    /// Returns the number of calls of an internal method that each process of a role has begun.
    fn calls(&self, role: &str, method: &str) -> Vec<i64> {
        let count = |member: &Member| {
            let metrics = member.server.client().get("/metrics").unwrap();
            let is_count = |line: &&str| {
                ["pyroscope_request_duration_seconds_count", "pyroscope_inflight_requests"]
                    .iter()
                    .any(|name| line.starts_with(name))
                    && line.contains(&format!("/{method}\""))
            };
            metrics.lines().filter(is_count).map(|line| line.rsplit(' ').next().unwrap().parse::<i64>().unwrap()).sum()
        };
        self.of_role(role).map(count).collect()
    }

    /// Returns the reads that a request causes in each store-gateway and in the ingester.
    fn reads_of(&self, name: &str) -> Vec<i64> {
        let counts = || [self.calls("store-gateway", "Read"), self.calls("ingester", "Read")].concat();
        let before = counts();
        self.kind(name).ask(&self.frontend).unwrap();
        counts().iter().zip(before).map(|(after, before)| after - before).collect()
    }

    /// Returns how often the queriers have looked for a snapshot of the index.
    fn index_checks(&self) -> i64 {
        let heads = r#"objstore_bucket_operations_total{bucket="primary",operation="attributes""#;
        self.of_role("querier").map(|querier| metric(&querier.server.client(), heads).unwrap()).sum()
    }
}

#[test]
#[ignore = "long: takes half a minute"]
fn a_cluster_gives_the_answers_of_one_process_with_few_reads() {
    let past = Past::start();
    let single = Server::start(&FLAGS);
    let again = past.again();
    kinds::push_older(&again, &single.client());
    kinds::push_newer(&again, &single.client());
    let mut cluster = Cluster::start(&past, &[]);
    let expected = kinds::answers(&cluster.kinds, &single.client()).unwrap();
    assert_eq!(expected["regressions"]["regressions"][0]["function"], CAUSE);
    assert_eq!([&expected["arrow"][1], &expected["render"]["flamebearer"]["numTicks"]], [&expected["pprof"]; 2]);

    let flags = [&cluster.flags[..], &["-querier.split-queries-by-interval=20m".to_owned()]].concat();
    cluster.members.push(Member::start("splitting-0", "query-frontend", &flags, &cluster.members));
    for frontend in [&cluster.frontend, &at(&mut cluster.members, "splitting").server.client()] {
        for kind in &cluster.kinds {
            assert_eq!(kind.ask(frontend).unwrap(), expected[kind.name], "{}", kind.name);
        }
    }

    let clock = SystemClock::default();
    let checks = cluster.index_checks();
    let started = clock.monotonic_nanos();
    for _ in 0..4 {
        let reads = cluster.reads_of("comparison");
        // Labels, quantities, trees, the source files and the counts of requests of each side, and the instances of the cause.
        // The ingester is also asked for the times of the profiles that a side does not select, for sides and cause.
        assert!(reads[..GATEWAYS].iter().all(|reads| *reads <= 8) && reads[GATEWAYS] <= 10, "{reads:?}");
    }
    // These services are nearly idle, so their quantities also need their profile types, to tell whether they are in Go.
    for (name, reads) in [("flame graph", 1), ("quantities", 2), ("arrow", 1)] {
        assert_eq!(cluster.reads_of(name), vec![reads; GATEWAYS + 1], "{name}");
    }
    // One for each request, and one of each querier every 5 s.
    let checks = cluster.index_checks() - checks;
    let periodic = QUERIERS as i64 * (1 + clock.since(started).as_secs() as i64 / 5);
    assert!((7..=7 + periodic).contains(&checks), "{checks}");
}

#[test]
#[ignore = "long: takes over ten seconds"]
fn the_slots_of_all_queriers_are_used() {
    let mut cluster = Cluster::start(&Past::start(), &["-querier.max-concurrent=2"]);
    let before = cluster.calls("querier", "Run");
    // Requests wait for the ingester, and keep their slots.
    at(&mut cluster.members, "ingester").signal("STOP");
    thread::scope(|scope| {
        let calls: Vec<_> =
            (0..6).map(|_| scope.spawn(|| cluster.kind("flame graph").ask(&cluster.frontend))).collect();
        until("two waiting requests", || is(2, metric(&cluster.frontend, "pyroscope_query_scheduler_queue_length")));
        until("two requests in each querier", || {
            let begun: Vec<_> =
                cluster.calls("querier", "Run").iter().zip(&before).map(|(now, before)| now - before).collect();
            if begun == [2; QUERIERS] { Ok(()) } else { Err(format!("{begun:?}")) }
        });
        cluster.of_role("ingester").for_each(|ingester| ingester.signal("CONT"));
        calls.into_iter().for_each(|call| drop(call.join().unwrap().unwrap()));
    });
}

/// Pushes a minute of one core, in equal parts for each of 1,000 endpoints.
fn push_large(client: &Client, pod: i64, time_ms: i64) {
    let mut writer = PprofWriter::new();
    writer.sample_type("cpu", "nanoseconds");
    writer.period("cpu", "nanoseconds", 1);
    writer.time_nanos(time_ms * 1_000_000);
    writer.duration_nanos(60_000_000_000);
    let main = writer.frame("main");
    for endpoint in 0..1000 {
        writer.sample(&[main], &[60_000_000], &[EncodedLabel::Text { key: "endpoint", text: &endpoint.to_string() }]);
    }
    let seconds = time_ms / 1000;
    let path = format!("/ingest?name=large%7Bpod%3D{pod}%7D&format=pprof&from={seconds}&until={}", seconds + 60);
    let (status, text) = client.post(&path, "application/octet-stream", &[], &writer.finish()).unwrap();
    assert_eq!(status, 200, "{text}");
}

#[test]
#[ignore = "long: pushes a large service"]
fn all_store_gateways_share_the_timeline_of_a_large_service() {
    let past = Past::start();
    let mut cluster = Cluster::start(&past, &["-distributor.ingestion-rate-limit-mb=1000"]);
    let distributor = at(&mut cluster.members, "distributor").server.client();
    for pod in 0..10 {
        // The first pod lacks a minute, in which only the pods of other store-gateways have data.
        for minute in (0..if (1..3).contains(&pod) { 6 } else { 25 }).filter(|minute| (pod, *minute) != (0, 10)) {
            push_large(&distributor, pod, past.time_ms(minute));
        }
    }
    cluster.members.push(Member::start("ingester-1", "ingester", &cluster.flags, &cluster.members));
    for member in &cluster.members {
        let client = member.server.client();
        until("both ingesters", || is(2, metric(&client, r#"pyroscope_ring_members{name="ingester",state="ACTIVE"}"#)));
    }
    cluster.members.iter_mut().find(|member| member.name == "ingester-0").unwrap().server.stop();
    push_large(&distributor, 9, past.time_ms(25));

    let request = json!({
        "profileTypeID": CPU,
        "labelSelector": "{service_name=\"large\"}",
        "start": past.time_ms(0),
        "end": past.time_ms(26),
    });
    let before = cluster.calls("store-gateway", "Read");
    let answer = cluster.frontend.call("querier.v1.QuerierService/SelectQuantities", &request);
    let after = cluster.calls("store-gateway", "Read");
    assert!(after.iter().zip(&before).all(|(after, before)| after > before), "{before:?}, then {after:?}");
    let minutes = f64::from(8 * 25 + 2 * 6);
    for (field, expected) in
        [("amount", minutes * 6e10), ("profiledSeconds", minutes * 60.0), ("coverage", minutes / (minutes + 1.0))]
    {
        let found = answer["total"]["summary"][field].as_f64().unwrap();
        assert!((found / expected - 1.0).abs() < 1e-9, "{field} is {found} instead of {expected}");
    }
}
