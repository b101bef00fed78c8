//! Tests the export of samples as an Arrow stream.

use std::io::Read;
use std::process::Command;
use std::time::Duration;

use arrow_array::cast::AsArray;
use arrow_array::types::{Int32Type, Int64Type, TimestampNanosecondType};
use arrow_ipc::reader::StreamReader;
use flamestore_clock::{Clock, SystemClock};
use flamestore_pprof::encode::{EncodedLabel, PprofWriter};
use flamestore_tests::client::CPU;
use flamestore_tests::member::{Member, shared_directory};
use flamestore_tests::run::run;
use flamestore_tests::{Client, Server, tools, until};

use crate::docs::{replaced, snippet};

const SECOND: i64 = 1_000_000_000;
const LIMIT: Duration = Duration::from_secs(120);
/// Number of profiles of [`push_wide`].
const WIDE_PROFILES: i64 = 40;

/// A stack with the root first, its value, and its sample labels.
type Sample<'a> = (&'a str, i64, &'a [(&'a str, &'a str)]);

fn now_nanos() -> i64 {
    SystemClock::default().now_nanos()
}

fn encoded(text: &str) -> String {
    form_urlencoded::byte_serialize(text.as_bytes()).collect()
}

fn push(client: &Client, name: &str, time_nanos: i64, samples: &[Sample<'_>]) {
    let mut writer = PprofWriter::new();
    writer.sample_type("cpu", "nanoseconds");
    writer.period("cpu", "nanoseconds", 1);
    writer.time_nanos(time_nanos);
    for (stack, value, labels) in samples {
        let frames: Vec<u64> = stack.rsplit(';').map(|name| writer.frame(name)).collect();
        let labels: Vec<_> = labels.iter().map(|(key, text)| EncodedLabel::Text { key, text }).collect();
        writer.sample(&frames, &[*value], &labels);
    }
    let path = format!("/ingest?name={}&format=pprof", encoded(name));
    let body = writer.finish();
    let (status, text) = client.post(&path, "application/octet-stream", &[], &body).expect("an answer");
    assert_eq!(status, 200, "{text}");
}

/// Pushes profiles of the service `wide`, whose long labels make each row 8 kB. Each stack has the value 3.
fn push_wide(client: &Client, stacks: i64) {
    let name = format!("wide{{a={0},b={0},c={0},d={0}}}", "x".repeat(2000));
    let stacks: Vec<String> = (0..stacks).map(|n| format!("main;f{n}")).collect();
    let samples: Vec<Sample<'_>> = stacks.iter().map(|stack| (stack.as_str(), 3, &[][..])).collect();
    (0..WIDE_PROFILES).for_each(|n| push(client, &name, now_nanos() - (60 + n) * SECOND, &samples));
}

fn url(server: &Server, query: &str) -> String {
    format!("http://{}/api/v1/query?format=arrow&from=now-3h&query={}", server.http(), encoded(query))
}

/// Starts an export. Returns its body, or the status and the text of a refusal.
fn open(server: &Server, tenant: &str, query: &str) -> Result<Box<dyn Read>, String> {
    let request = ureq::get(url(server, query)).header("X-Scope-OrgID", tenant).config();
    let request = request.http_status_as_error(false).timeout_global(Some(LIMIT)).build();
    let mut response = request.call().map_err(|e| e.to_string())?;
    if response.status() != 200 {
        return Err(format!("{}: {}", response.status(), response.body_mut().read_to_string().unwrap()));
    }
    assert_eq!(response.headers()["content-type"], "application/vnd.apache.arrow.stream");
    Ok(Box::new(response.into_body().into_reader()))
}

/// Returns the sorted rows as `time labels stack value`, with times in nanoseconds after `start`.
pub(crate) fn rows(stream: impl Read, start: i64) -> Vec<String> {
    let mut rows = Vec::new();
    for batch in StreamReader::try_new(stream, None).expect("a schema") {
        let batch = batch.expect("a batch");
        for row in 0..batch.num_rows() {
            let time = batch["time"].as_primitive::<TimestampNanosecondType>().value(row) - start;
            let labels = batch["labels"].as_map().value(row);
            let [names, values] = [0, 1].map(|column| labels.column(column).as_string::<i32>().iter().flatten());
            // `/ingest` adds this label to all profiles.
            let labels = names.zip(values).filter(|label| *label != ("pyroscope_spy", "unknown"));
            let labels: Vec<String> = labels.map(|(name, value)| format!("{name}={value}")).collect();
            let stack = batch["stack"].as_list::<i32>().value(row);
            let stack = stack.as_dictionary::<Int32Type>();
            let names = stack.values().as_string::<i32>();
            let stack: Vec<&str> = stack.keys_iter().flatten().map(|key| names.value(key)).collect();
            let value = batch["value"].as_primitive::<Int64Type>().value(row);
            rows.push(format!("{time} {} {} {value}", labels.join(","), stack.join(";")));
        }
    }
    rows.sort();
    rows
}

/// Returns the sum of all values, and calls `each` after each batch.
fn total(stream: impl Read, mut each: impl FnMut()) -> Result<i64, String> {
    let mut total = 0;
    for batch in StreamReader::try_new(stream, None).map_err(|e| e.to_string())? {
        let batch = batch.map_err(|e| e.to_string())?;
        total += batch["value"].as_primitive::<Int64Type>().values().iter().sum::<i64>();
        each();
    }
    Ok(total)
}

/// Starts an ingester, and last a process with the other roles.
fn cluster(bucket: &std::path::Path, has_tenants: bool) -> Vec<Member> {
    let flags = [shared_directory(bucket), vec![format!("-auth.multitenancy-enabled={has_tenants}")]].concat();
    let mut members = vec![Member::start("ingester-0", "ingester", &flags, &[])];
    members.push(Member::start("front-0", "distributor,query-frontend,querier,store-gateway", &flags, &members));
    members
}

#[test]
fn rows_keep_the_time_and_the_labels_of_their_profile_in_heads_and_blocks() {
    let mut server = Server::start(&[]);
    let client = server.client();
    let start = now_nanos() - 1800 * SECOND;
    // The labels of each series of this profile are a subset of those of the next one.
    let labelled: [Sample<'_>; 4] = [
        ("main;gc", 1, &[]),
        ("main;pay;größe", 20, &[("route", "/\"pay\"")]),
        ("main;pay", 300, &[("route", "/\"pay\"")]),
        ("main;pay", 4000, &[("route", "/\"pay\""), ("user", "u")]),
    ];
    push(&client, "shop{pod=a}", start, &labelled);
    push(&client, "shop{pod=a}", start, &[("main;gc", 5, &[])]);
    push(&client, "shop{pod=a}", start + 1, &[("main;f;f", 6, &[]), ("main;other", 7, &[])]);
    push(&client, "shop", start, &[("main", 8, &[])]);
    push(&client, "mail", start, &[("main", 9, &[])]);
    let mut expected = vec![
        "0 pod=a,route=/\"pay\",service_name=shop main;pay 300",
        "0 pod=a,route=/\"pay\",service_name=shop main;pay;größe 20",
        "0 pod=a,route=/\"pay\",service_name=shop,user=u main;pay 4000",
        "0 pod=a,service_name=shop main;gc 1",
        "0 pod=a,service_name=shop main;gc 5",
        "0 service_name=shop main 8",
        "1 pod=a,service_name=shop main;f;f 6",
        "1 pod=a,service_name=shop main;other 7",
    ];
    let export = |server: &Server, query: &str| rows(open(server, "anonymous", query).unwrap(), start);
    assert_eq!(export(&server, "shop"), expected);

    server.stop();
    server.start_again();
    push(&server.client(), "shop", start + 900 * SECOND, &[("main;late", 2, &[])]);
    expected.push("900000000000 service_name=shop main;late 2");
    assert_eq!(export(&server, "shop"), expected);
    assert_eq!(export(&server, r#"{route=~".+", user=""}"#), expected[..2]);
    assert_eq!(total(open(&server, "anonymous", "{}").unwrap(), || ()), Ok(4358));
    assert!(export(&server, r#"{service="shop", offset=1h}"#).is_empty());
}

#[test]
fn tenants_are_separate_and_an_empty_export_has_the_schema() {
    let server = Server::start(&["-auth.multitenancy-enabled=true"]);
    let start = now_nanos() - 60 * SECOND;
    push(&server.client().tenant("a"), "shop", start, &[("main", 1, &[])]);
    push(&server.client().tenant("b"), "shop", start, &[("main", 2, &[])]);
    let export = |tenant: &str| rows(open(&server, tenant, "shop").unwrap(), start);
    assert_eq!(export("b"), ["0 service_name=shop main 2"]);
    let both = ["0 __tenant_id__=a,service_name=shop main 1", "0 __tenant_id__=b,service_name=shop main 2"];
    assert_eq!(export("a|b"), both);

    let empty = StreamReader::try_new(open(&server, "c", "shop").unwrap(), None).unwrap();
    let schema = empty.schema();
    assert_eq!([&schema.metadata["profile_type"], &schema.metadata["unit"]], [CPU, "nanoseconds"]);
    assert_eq!(empty.map(|batch| batch.unwrap().num_rows()).sum::<usize>(), 0);

    for (parameters, reason) in [("query=shop&max-nodes=5", "omit max-nodes"), ("query=a%20vs%20b", "comparison")] {
        let path = format!("/api/v1/query?format=arrow&{parameters}");
        let (status, text) = server.client().tenant("a").try_get(&path).unwrap();
        assert!(status == 400 && text.contains(reason), "{status}: {text}");
    }
}

#[test]
fn exports_larger_than_the_memory_wait_for_their_clients_and_hold_up_no_query() {
    const MEMORY: u64 = 128 << 20;
    let server = Server::start(&[&format!("-memory-limit={MEMORY}"), "-querier.max-concurrent=1"]);
    // An export has 240 MB.
    push_wide(&server.client(), 750);
    let expected = WIDE_PROFILES * 750 * 3;
    let kept = open(&server, "anonymous", "wide").unwrap();
    let abandoned = open(&server, "anonymous", "wide").unwrap();
    let now = now_nanos() / SECOND;
    assert_eq!(server.client().cpu("{}", now - 600, now).total, expected);
    let refusal = open(&server, "anonymous", "wide").err().expect("a refusal");
    assert!(refusal.starts_with("503") && refusal.contains("all exports"), "{refusal}");

    drop(abandoned);
    until("the end of the abandoned export", || open(&server, "anonymous", "nothing").map(drop));
    let mut peak = 0;
    assert_eq!(total(kept, || peak = peak.max(server.memory_bytes("RssAnon"))), Ok(expected));
    assert!(peak < MEMORY, "{peak} bytes");
}

#[test]
fn an_export_outlasts_the_idle_timeout_of_connections_between_members() {
    let bucket = tempfile::tempdir().unwrap();
    let flags = shared_directory(bucket.path());
    let impatient = [&flags[..], &["-server.http-idle-timeout=1s".to_owned()]].concat();
    let mut members = vec![Member::start("ingester-0", "ingester", &impatient, &[])];
    let no_rate = [flags, vec!["-distributor.ingestion-burst-size-mb=100".to_owned()]].concat();
    members.push(Member::start("front-0", "distributor,query-frontend,querier,store-gateway", &no_rate, &members));
    let client = members[1].server.client();
    // The parts of these services are more than a connection buffers.
    for service in 0..12 {
        let stacks: Vec<String> = (0..1500).map(|n| format!("main;{n:0>900}")).collect();
        let samples: Vec<Sample<'_>> = stacks.iter().map(|stack| (stack.as_str(), 1, &[][..])).collect();
        push(&client, &format!("s{service}"), now_nanos() - 60 * SECOND, &samples);
    }
    let stream = open(&members[1].server, "anonymous", "{}").unwrap();
    std::thread::sleep(Duration::from_secs(3));
    assert_eq!(total(stream, || ()), Ok(12 * 1500));
}

#[test]
fn one_tenant_cannot_take_all_exports() {
    let server = Server::start(&["-auth.multitenancy-enabled=true", "-querier.max-concurrent=1"]);
    push_wide(&server.client().tenant("a"), 200);
    let _kept = open(&server, "a", "wide").unwrap();
    assert!(open(&server, "a", "wide").is_err_and(|refusal| refusal.starts_with("503")));
    assert_eq!(total(open(&server, "b", "wide").unwrap(), || ()), Ok(0));
}

/// Returns what a client has received of an export of two tenants, during the first of which the only ingester died.
fn broken_export(members: &mut [Member]) -> Vec<u8> {
    push_wide(&members[1].server.client().tenant("a"), 200);
    push_wide(&members[1].server.client().tenant("b"), 1);
    let mut stream = open(&members[1].server, "a|b", "wide").unwrap();
    members[0].server.kill();
    let mut received = Vec::new();
    stream.read_to_end(&mut received).expect_err("the response is broken off");
    received
}

#[test]
fn an_export_that_lacks_profiles_is_no_valid_stream() {
    let bucket = tempfile::tempdir().unwrap();
    let mut members = cluster(bucket.path(), true);
    let received = broken_export(&mut members);
    total(received.as_slice(), || ()).expect_err("the stream ends within a message");
    members[1].server.wait_for_log("the export would be incomplete: cannot read ingester ingester-0");
}

#[test]
#[ignore = "needs Python"]
fn pyarrow_runs_the_example_of_the_manual_and_refuses_a_broken_stream() {
    if !tools::python_has("pyarrow, duckdb") {
        return;
    }
    let python = |code: &str| run(Command::new(tools::python()).args(["-c", code]), LIMIT);
    let bucket = tempfile::tempdir().unwrap();
    let one_process = Server::start(&[]);
    let members = cluster(bucket.path(), false);
    for server in [&one_process, &members[1].server] {
        let client = server.client();
        let start = now_nanos() - 600 * SECOND;
        // These rows fill several batches, with different dictionaries.
        let stacks: Vec<String> = (0..3000).map(|n| format!("main;{n:0>400};encode")).collect();
        let samples: Vec<Sample<'_>> = stacks.iter().map(|stack| (stack.as_str(), 1_000_000, &[][..])).collect();
        push(&client, "checkout{pod=a}", start, &samples);
        push(&client, "checkout{pod=b}", start + 1, &[("main;encode", SECOND / 2, &[]), ("main", 2 * SECOND, &[])]);
        let address = server.http().to_string();
        let manual = snippet("docs/using/integrations.md", "In a notebook");
        let example = replaced(&manual, &[("localhost:4040", &address)]);
        let expected = "5500000000 nanoseconds\n[('a', 'encode', 3.0), ('b', 'main', 2.0), ('b', 'encode', 0.5)]\n";
        assert_eq!(python(&example), expected);
    }
    let file = bucket.path().join("broken.arrows");
    std::fs::write(&file, broken_export(&mut cluster(&bucket.path().join("other"), true))).unwrap();
    let read = format!("pyarrow.ipc.open_stream({file:?}).read_all()");
    let said = python(&format!("import pyarrow.ipc\ntry: {read}\nexcept Exception as error: print(error)"));
    assert!(said.contains("Expected to"), "{said}");
}
