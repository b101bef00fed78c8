//! Tests `flamectl import pyroscope`.

mod recorded;
mod setups;
mod writer;

use std::fs;
use std::io::{BufRead, BufReader};
use std::path::Path;
use std::process::{Child, Command, Stdio};
use std::sync::Arc;

use flamestore_clock::{Clock, Rng, SeededRng, SystemClock};
use flamestore_pprof::encode::PprofWriter;
use flamestore_tests::client::CPU;
use flamestore_tests::programs::built;
use flamestore_tests::run::signal;
use flamestore_tests::{Client, Server, files, until};
use serde_json::{Value, json};

use self::writer::{BUILD_ID, Frame, Profile, v1_block, v2_segment, v2_segment_with_kinds};
use crate::api::mcp::has;
use crate::flamectl::{Ran, run};

const SECOND: i64 = 1_000_000_000;
const DAY: i64 = 86_400 * SECOND;
const SPAN: u64 = 0x0123_4567_89ab_cdef;
const TENANTS: &str = "-auth.multitenancy-enabled=true";

type Write = fn(&Path, &str, u32, &[Profile]) -> std::path::PathBuf;
type Damage = fn(&mut Vec<u8>);

fn days_ago(days: i64) -> i64 {
    (SystemClock::default().now_nanos() / DAY - days) * DAY + DAY / 2
}

fn import(server: &Server, bucket: &Path, options: &[&str]) -> Ran {
    run(server, &[&["import", "pyroscope", bucket.to_str().unwrap()], options].concat())
}

/// Returns the standard output and the standard error of an import that succeeds.
fn outputs_of_import(server: &Server, bucket: &Path, options: &[&str]) -> [String; 2] {
    let mut flamectl = Command::new(built("flamectl"));
    flamectl.args(["--url", server.client().url(), "import", "pyroscope"]).arg(bucket).args(options);
    let ran = flamectl.output().unwrap();
    assert!(ran.status.success(), "{ran:?}");
    [ran.stdout, ran.stderr].map(|bytes| String::from_utf8(bytes).unwrap())
}

fn spawn_import(server: &Server, bucket: &Path) -> Child {
    let mut flamectl = Command::new(built("flamectl"));
    flamectl.args(["--url", server.client().url(), "import", "pyroscope"]).arg(bucket);
    flamectl.stdout(Stdio::piped()).spawn().unwrap()
}

fn query(client: &Client, method: &str, selector: &str, more: &Value) -> Value {
    let start = days_ago(400) / 1_000_000;
    let end = days_ago(-1) / 1_000_000;
    let mut request = json!({"profileTypeID": CPU, "labelSelector": selector, "start": start, "end": end});
    request.as_object_mut().unwrap().extend(more.as_object().cloned().unwrap_or_default());
    client.call(&format!("querier.v1.QuerierService/{method}"), &request)
}

fn total(client: &Client, selector: &str) -> i64 {
    client.cpu(selector, days_ago(400) / SECOND, days_ago(-1) / SECOND).total
}

/// Two pods of `shop` have 20 profiles of 3 each, and `mail` has one of 100.
fn fleet(start: i64) -> Vec<Profile> {
    let of_shop = |n: i64| {
        let pod = format!("p{}", n % 2);
        let profile = Profile::cpu(&[("service_name", "shop"), ("k8s_pod_name", &pod)], start + n / 2 * 15 * SECOND);
        profile.with("main;serve;price", 1, SPAN).with(&format!("main;work{n}"), 2, 0)
    };
    (0..40).map(of_shop).chain([Profile::cpu(&[("service_name", "mail")], start).with("main;send", 100, 0)]).collect()
}

#[test]
fn both_storages_give_each_profile_once_with_its_lines_spans_and_build_id() {
    for write in [v1_block as Write, v2_segment] {
        let server = Server::start(&[]);
        let bucket = tempfile::tempdir().unwrap();
        let start = days_ago(3);
        let client = server.client();
        let mut profiles = fleet(start);
        // A replica has a part, a retry is there twice, and another profile differs by one nanosecond.
        write(bucket.path(), "anonymous", 1, &profiles[10..]);
        profiles.extend([profiles[0].clone(), Profile { time_nanos: start + 1, ..profiles[40].clone() }]);
        write(bucket.path(), "anonymous", 2, &profiles);

        has(import(&server, bucket.path(), &["--dry-run"]).text(), &["anonymous anonymous 20", "Z 74 "]);
        assert_eq!(total(&client, "{}"), 0);
        let first = import(&server, bucket.path(), &[]);
        assert_eq!(first.text().lines().last(), Some("imported 42 profiles; 32 were copies or already stored"));
        has(import(&server, bucket.path(), &[]).text(), &["imported 0 profiles; 74 were"]);
        assert_eq!(
            ["{}", r#"{k8s_pod_name="p1"}"#, r#"{service_name="mail"}"#].map(|s| total(&client, s)),
            [320, 60, 200]
        );

        let of_span =
            query(&client, "SelectMergeSpanProfile", "{}", &json!({"spanSelector": [format!("{SPAN:016x}")]}));
        assert_eq!(of_span["flamegraph"]["total"], "40");
        let mail = query(&client, "SelectMergeProfile", r#"{service_name="mail"}"#, &Value::Null);
        let strings: Vec<&str> = mail["stringTable"].as_array().unwrap().iter().filter_map(Value::as_str).collect();
        assert!(["send", "shop.go", "/app/shop", BUILD_ID].iter().all(|text| strings.contains(text)), "{strings:?}");
        assert_eq!(mail["location"][0]["line"][0]["line"], "4");
        assert!(!client.get("/metrics").unwrap().contains("\"shop\""), "an import is no present usage");
    }
}

#[test]
fn live_profiles_are_not_added_again_and_keep_their_dotted_labels_and_their_series_limit() {
    let bucket = tempfile::tempdir().unwrap();
    let start = SystemClock::default().now_nanos() - 600 * SECOND;
    let server =
        Server::start(&["-ingester.max-global-series-per-tenant=2", "-distributor.ingestion-rate-limit-mb=0.001"]);
    let client = server.client();
    let push_live = |pod: &str, time_nanos| {
        let mut writer = PprofWriter::new();
        writer.sample_type("cpu", "nanoseconds");
        writer.period("cpu", "nanoseconds", 1);
        writer.time_nanos(time_nanos);
        let frame = writer.frame("live");
        writer.sample(&[frame], &[1000], &[]);
        let labels = [("__name__", "process_cpu"), ("service_name", "shop"), ("k8s.pod.name", pod), ("pid", "7")];
        let labels = labels.map(|(name, value)| json!({"name": name, "value": value}));
        let samples = json!([{"rawProfile": flamestore_tests::base64(&writer.finish())}]);
        client.call("push.v1.PusherService/Push", &json!({"series": [{"labels": labels, "samples": samples}]}));
    };
    push_live("p1", start + 30 * SECOND);
    // Pyroscope makes a series of each trace. One of these pushes was also received live.
    let traced = [30, 45].map(|seconds| {
        let labels = [("service_name", "shop"), ("k8s_pod_name", "p1"), ("trace_id", "ab")];
        Profile::cpu(&labels, start + seconds * SECOND).with("main;traced", 20_000, 0)
    });
    v1_block(bucket.path(), "anonymous", 1, &fleet(start));
    let elsewhere = Profile::cpu(&[("service_name", "shop"), ("region", "eu")], start + 30 * SECOND).with("main", 1, 0);
    v1_block(bucket.path(), "anonymous", 2, &[&traced[..], &[elsewhere]].concat());
    let ran = import(&server, bucket.path(), &[]);
    has(ran.text(), &["imported 42 profiles; 2 were"]);
    ran.failed(0, "the label k8s_pod_name becomes k8s.pod.name");
    assert_eq!(total(&client, r#"{"k8s.pod.name"="p1"}"#), 1000 + 19 * 3 + 20_000);
    push_live("new", start);
}

#[test]
fn the_setting_for_underscores_also_applies_to_the_labels_of_samples() {
    let server = Server::start(&["-validation.disable-label-sanitization=false"]);
    let mut writer = PprofWriter::new();
    writer.sample_type("cpu", "nanoseconds");
    writer.period("cpu", "nanoseconds", 1);
    let frame = writer.frame("main");
    writer.sample(&[frame], &[5], &[flamestore_pprof::encode::EncodedLabel::Text { key: "http.route", text: "/x" }]);
    let client = server.client();
    assert_eq!(
        client.post("/ingest?name=shop&format=pprof", "application/octet-stream", &[], &writer.finish()).unwrap().0,
        200
    );
    assert_eq!(total(&client, r#"{http_route="/x"}"#), 5);
}

#[test]
fn tenants_services_and_ranges_are_selected_and_the_retention_is_announced() {
    let server = Server::start(&[TENANTS]);
    let bucket = tempfile::tempdir().unwrap();
    let start = days_ago(2);
    let total_of = |tenant: &str| total(&server.client().tenant(tenant), "{}");
    v1_block(bucket.path(), "a", 1, &[fleet(days_ago(40)), fleet(start)].concat());
    v2_segment(bucket.path(), "b", 2, &fleet(start));
    fs::write(v1_block(bucket.path(), "a", 3, &fleet(days_ago(5))).join("deletion-mark.json"), "{}").unwrap();
    let middle = (start / SECOND + 150).to_string();

    import(&server, bucket.path(), &["--source-tenant", "b=new", "--service", "shop", "--until", &middle]).text();
    assert_eq!(["a", "b", "new"].map(total_of), [0, 0, 60]);
    import(&server, bucket.path(), &["--source-tenant", "b", "--tenant", "new", "--from", &middle]).text();
    assert_eq!(total_of("new"), 120);
    import(&server, bucket.path(), &["--dry-run"]).failed(0, "the retention of a deletes profiles from before");
    has(import(&server, bucket.path(), &[]).text(), &["imported 82 profiles", "41 are older than the retention"]);
    assert_eq!(["a", "b"].map(total_of), [220, 220]);

    import(&server, bucket.path(), &["--source-tenant", "c"]).failed(7, "no profiles match");
    import(&server, &bucket.path().join("a"), &[]).failed(7, "no objects of Pyroscope");
    let single = Server::start(&[]);
    import(&single, bucket.path(), &["--source-tenant", "a=new"]).failed(3, "use --source-tenant NAME=NEW");
    import(&single, bucket.path(), &[]).failed(2, "several tenants would become the tenant anonymous");
    import(&single, bucket.path(), &["--source-tenant", "b"]).failed(0, "so b becomes anonymous");
    assert_eq!(total(&single.client(), "{}"), 220);
}

#[test]
fn each_damaged_file_is_listed_and_the_other_objects_are_imported() {
    let server = Server::start(&[]);
    let start = days_ago(1);
    let cut: Damage = |bytes| bytes.truncate(bytes.len() / 2);
    let cases: [(Write, &str, Damage, &str); 8] = [
        (v1_block, "profiles.parquet", cut, "the profiles: a Parquet file has no valid footer"),
        (v1_block, "index.tsdb", |bytes| bytes[20] ^= 1, "the series: a checksum is wrong"),
        (v1_block, "symbols/stacktraces.symdb", |bytes| bytes[20] ^= 1, "the symbols: a checksum is wrong"),
        (v1_block, "symbols/strings.parquet", Vec::clear, "the symbols: it is cut off"),
        (v1_block, "meta.json", cut, "(time unknown): meta.json"),
        (
            v1_block,
            "meta.json",
            |bytes| *bytes = br#"{"version":4,"minTime":1,"maxTime":2}"#.into(),
            "version 4 is unknown",
        ),
        (v2_segment, "", cut, "(time unknown): it does not end with valid metadata"),
        (
            v2_segment,
            "",
            |bytes| *bytes.iter_mut().nth_back(200).unwrap() ^= 1,
            "Z): shop: the symbols: a checksum is wrong",
        ),
    ];
    for (number, (write, name, damage, says)) in (1..).zip(cases) {
        let bucket = tempfile::tempdir().unwrap();
        let start = start + number * 1000 * SECOND;
        write(bucket.path(), "anonymous", 1, &fleet(start)[40..]);
        let object = write(bucket.path(), "anonymous", 2, &fleet(start)[..40]);
        let file = if name.is_empty() { object } else { object.join(name) };
        let mut bytes = fs::read(&file).unwrap();
        damage(&mut bytes);
        fs::write(file, bytes).unwrap();
        let ran = import(&server, bucket.path(), &[]);
        ran.failed(8, "");
        has(&String::from_utf8_lossy(&ran.out), &["imported 1 profiles", "\ndamaged: ", "00002", says]);
        assert_eq!(total(&server.client(), "{}"), 100 * number, "{says}");
    }
}

#[test]
fn a_profile_above_a_limit_is_counted_and_fails_the_command() {
    let server = Server::start(&["-validation.max-length-label-value=100"]);
    let bucket = tempfile::tempdir().unwrap();
    let mut profiles = fleet(days_ago(1));
    profiles
        .push(Profile::cpu(&[("service_name", "mail"), ("zone", &"z".repeat(101))], days_ago(1)).with("main", 1, 0));
    v1_block(bucket.path(), "anonymous", 1, &profiles);
    let ran = import(&server, bucket.path(), &[]);
    ran.failed(3, "");
    has(&String::from_utf8_lossy(&ran.out), &["imported 41 profiles", "refused 1", "max_label_value_length"]);
}

#[test]
fn imported_days_get_blocks_and_summaries_of_their_own() {
    let flags = ["-compactor.compaction-interval=1s", "-compactor.summary-retention-period=400d"];
    let mut server = Server::start(&flags);
    let bucket = tempfile::tempdir().unwrap();
    for days in [20, 19, 5] {
        v1_block(bucket.path(), "anonymous", days as u32, &fleet(days_ago(days)));
    }
    assert_eq!(
        server.client().push_folded("shop", SystemClock::default().now_nanos() / SECOND, "main 1\n").unwrap().0,
        200
    );
    import(&server, bucket.path(), &[]).text();
    server.stop();
    server.start_again();
    until("a block for each day", || {
        let blocks: Value = serde_json::from_str(&server.client().get("/api/v1/blocks")?).unwrap();
        let blocks = blocks["blocks"].as_array().unwrap();
        (blocks.len() == 4 && blocks.iter().all(|block| block["level"] == 1)).then_some(()).ok_or(format!("{blocks:?}"))
    });
    let days = || files(&server.bucket()).iter().filter(|file| file.to_str().unwrap().contains("/summaries/")).count();
    until("summaries", || (days() >= 3).then_some(()).ok_or("none".into()));
    assert_eq!(total(&server.client(), "{}"), 3 * 220 + 10_000_000);
    has(import(&server, bucket.path(), &[]).text(), &["imported 0 profiles; 123 were"]);
}

#[test]
fn blocks_that_pyroscope_merges_during_an_import_are_read_from_the_merged_one() {
    let server = Server::start(&[]);
    let bucket = tempfile::tempdir().unwrap();
    let profiles = fleet(days_ago(1));
    let [first, second, merged] = [(1, 0..20), (2, 20..41), (3, 0..41)]
        .map(|(id, range)| v1_block(bucket.path(), "anonymous", id, &profiles[range]));
    fs::rename(merged.join("meta.json"), merged.join("uploading")).unwrap();
    // flamectl prints its plan, and then waits for the server.
    signal(server.pid(), "STOP");
    let mut running = spawn_import(&server, bucket.path());
    let mut lines = BufReader::new(running.stdout.take().unwrap()).lines();
    lines.next().unwrap().unwrap();
    fs::rename(merged.join("uploading"), merged.join("meta.json")).unwrap();
    fs::write(first.join("deletion-mark.json"), "{}").unwrap();
    fs::remove_dir_all(second).unwrap();
    signal(server.pid(), "CONT");
    has(&lines.last().unwrap().unwrap(), &["imported 41 profiles"]);
    assert!(running.wait().unwrap().success());
    assert_eq!(total(&server.client(), "{}"), 220);
}

#[test]
fn concurrent_imports_store_each_profile_once_and_one_soon_after_a_deletion_fails() {
    let server = Server::start(&[]);
    let bucket = tempfile::tempdir().unwrap();
    v2_segment(bucket.path(), "anonymous", 1, &fleet(days_ago(1)));
    for running in [(); 3].map(|()| spawn_import(&server, bucket.path())) {
        assert!(running.wait_with_output().unwrap().status.success());
    }
    assert_eq!(total(&server.client(), "{}"), 220);
    let deletion = "/api/v1/delete?query=%7Bservice_name%3D%22shop%22%7D&from=1&until=now";
    assert_eq!(server.client().post(deletion, "text/plain", &[], b"").unwrap().0, 202);
    let ran = import(&server, bucket.path(), &[]);
    ran.failed(3, "40 profiles were not stored: they were deleted");
    has(&String::from_utf8_lossy(&ran.out), &["imported 0 profiles; 1 were", "40 came with another import"]);
    has(import(&server, bucket.path(), &["--service", "mail"]).text(), &["imported 0 profiles; 1 were"]);
    // Neither new profiles nor a closed output hide the failure.
    v2_segment(bucket.path(), "anonymous", 2, &fleet(days_ago(2)));
    let mut running = spawn_import(&server, bucket.path());
    drop(running.stdout.take());
    assert_eq!((running.wait().unwrap().code(), total(&server.client(), "{}")), (Some(3), 320));
    import(&server, bucket.path(), &["--dotted-label", "service.name"]).failed(2, "cannot be renamed");
}

#[test]
fn an_import_that_stores_nothing_fails_and_says_why() {
    let server = Server::start(&[]);
    let bucket = tempfile::tempdir().unwrap();
    v1_block(bucket.path(), "anonymous", 1, &fleet(days_ago(40)));
    import(&server, bucket.path(), &[]).failed(7, "nothing was stored: the profiles are older than the retention");
    let stripped = Profile::cpu(&[("service_name", "idle"), ("__sampled__", "true")], days_ago(1)).with("main", 1, 0);
    let empty = Profile::cpu(&[("service_name", "idle")], days_ago(1)).with("main", 0, 0);
    v2_segment(bucket.path(), "anonymous", 2, &[stripped, empty.clone(), empty]);
    let ran = import(&server, bucket.path(), &["--from", "now-3d"]);
    ran.failed(7, "nothing was stored: no profiles with stacks");
    has(&String::from_utf8_lossy(&ran.out), &["imported 0 profiles; 0 were", "1 have no stacks"]);
}

#[test]
fn an_import_can_be_repeated_when_the_retention_ends_within_its_profiles() {
    let mut server = Server::start(&[]);
    let bucket = tempfile::tempdir().unwrap();
    let profiles = [6, 2].map(|days| Profile::cpu(&[("service_name", "shop")], days_ago(days)).with("main", 1, 0));
    v1_block(bucket.path(), "anonymous", 1, &profiles);
    has(import(&server, bucket.path(), &[]).text(), &["imported 2 profiles"]);
    server.stop();
    server.set_flags(vec!["-retention-period=4d".into(), "-compactor.summary-retention-period=400d".into()]);
    server.start_again();
    has(import(&server, bucket.path(), &[]).text(), &["imported 0 profiles; 1 were", "1 are older than the retention"]);
}

#[test]
fn a_configuration_without_a_folder_means_the_default_of_1x_or_2x() {
    let server = Server::start(&[]);
    for (days, folder) in [(1, "data-shared"), (2, "data/v2/shared")] {
        let dir = tempfile::tempdir().unwrap();
        v2_segment(&dir.path().join(folder), "anonymous", 1, &fleet(days_ago(days)));
        fs::write(dir.path().join("config.yaml"), "storage: {backend: filesystem}").unwrap();
        let mut flamectl = Command::new(built("flamectl"));
        flamectl.args(["--url", server.client().url(), "import", "pyroscope", "--config.file=config.yaml"]);
        let ran = flamectl.current_dir(&dir).output().unwrap();
        assert_eq!(total(&server.client(), "{}"), 220 * days, "{ran:?}");
    }
}

#[test]
fn a_data_folder_gives_the_blocks_of_1x_and_the_bucket_of_2x() {
    let server = Server::start(&[TENANTS]);
    let dir = tempfile::tempdir().unwrap();
    let data = dir.path();
    let shared = dir.path().join("v2/shared");
    // These names are also those of the folders around the bucket.
    for tenant in ["v2", "shared"] {
        v1_block(data, tenant, 1, &fleet(days_ago(3)));
        fs::rename(data.join(tenant).join("phlaredb"), data.join(tenant).join("local")).unwrap();
    }
    v1_block(&shared, "shared", 2, &fleet(days_ago(2)));
    v2_segment(&shared, "shared", 3, &fleet(days_ago(1)));
    for folder in ["v2/metastore/raft/snapshots", &format!("v2/shared/dlq/1/anonymous/{:026}", 3), "v2/head"] {
        fs::create_dir_all(data.join(folder)).unwrap();
    }
    let [out, err] = outputs_of_import(&server, data, &[]);
    has(&out, &["imported 164 profiles"]);
    assert_eq!(err, "");
    assert_eq!(["v2", "shared"].map(|tenant| total(&server.client().tenant(tenant), "{}")), [220, 660]);
    has(import(&server, &data.join("v2"), &[]).text(), &["imported 0 profiles; 82 were"]);
}

#[test]
fn what_is_found_and_not_read_is_listed_and_is_no_damage() {
    let server = Server::start(&[]);
    let dir = tempfile::tempdir().unwrap();
    let other = fleet(days_ago(2));
    let bucket = dir.path();
    let block = |id| v1_block(dir.path(), "anonymous", id, &other);
    v2_segment(&bucket.join("staging/data"), "anonymous", 1, &other);
    let ran = import(&server, bucket, &[]);
    ran.failed(7, "warning: not read: staging: staging/data/segments/1/anonymous/0000");

    v2_segment_with_kinds(bucket, "anonymous", 2, &fleet(days_ago(1)), &[1, 7, 7]);
    fs::write(block(3).join("deletion-mark.json"), "{}").unwrap();
    fs::remove_file(block(4).join("meta.json")).unwrap();
    fs::rename(block(5), bucket.join("anonymous/phlaredb/saved")).unwrap();
    fs::create_dir_all(bucket.join("anonymous/head")).unwrap();
    fs::rename(block(6), bucket.join(format!("anonymous/head/{:026}", 6))).unwrap();
    v1_block(bucket, "left", 7, &other);
    fs::create_dir_all(bucket.join("left/markers")).unwrap();
    fs::write(bucket.join("left/markers/tenant-deletion-mark.json"), "{}").unwrap();
    (0..300).for_each(|n| fs::create_dir_all(bucket.join(format!("wide/{n}"))).unwrap());
    fs::create_dir_all(bucket.join("logs/today")).unwrap();
    let listed = [
        "warning: not read: staging: ",
        "warning: not read: 2 datasets of the unknown kind 7, the first in segments/1/",
        "flamectl: not read: 1 blocks that are marked for deletion",
        "warning: not read: 1 objects that are incomplete or gone",
        "warning: not read: anonymous/phlaredb/saved: ",
        "warning: not read: anonymous/head: it has profiles that are in no block yet",
        "flamectl: not read: left/phlaredb: the tenant is marked for deletion",
        "warning: not read: wide: it is unknown, and has too many folders",
    ];
    for options in [&["--dry-run"][..], &[]] {
        let [_, err] = outputs_of_import(&server, bucket, options);
        listed.iter().for_each(|line| has(&err, &[line]));
        assert_eq!(err.lines().count(), listed.len(), "{err}");
    }
    assert_eq!(total(&server.client(), "{}"), 220);
}

#[test]
fn skipped_copies_with_another_content_are_counted() {
    let server = Server::start(&[]);
    let bucket = tempfile::tempdir().unwrap();
    let start = days_ago(1);
    let at = |seconds: i64| Profile::cpu(&[("service_name", "shop")], start + seconds * SECOND);
    let usual = |seconds| at(seconds).with("main;a", 2, 0).with("main;b", 1, 0);
    // A profile without values does not displace the next one of its time.
    let first =
        [usual(0), at(0).with("main;a", 9, 0), usual(1), usual(2), usual(3), at(4).with("main", 0, 0), usual(4)];
    v1_block(bucket.path(), "anonymous", 1, &first);
    let second = [
        at(1).with("main;c", 2, 0).with("main;b", 1, 0),
        at(2).with("main;a", 2, SPAN).with("main;b", 1, 0),
        // The same content, with other ids and in another order.
        at(3).with("main;b", 1, 0).with("main;a", 1, 0).with("main;a", 1, 0),
        at(4).with("main;a", 5, 0),
    ];
    v2_segment(bucket.path(), "anonymous", 2, &second);
    let [out, err] = outputs_of_import(&server, bucket.path(), &[]);
    has(&out, &["imported 5 profiles; 5 were copies or already stored; 4 of these differ"]);
    has(&err, &["warning: 4 skipped profiles have the labels and the time of a kept one", r#"service_name="shop""#]);
    assert_eq!(total(&server.client(), "{}"), 15);
    // A second run reads no symbols, so it sees only other totals.
    has(import(&server, bucket.path(), &[]).text(), &["imported 0 profiles", "2 of these differ"]);
}

/// `tests/bench/import.sh` runs this.
#[test]
#[ignore = "writes the bucket of a benchmark"]
fn write_a_large_bucket() {
    let variable = |name: &str| std::env::var(format!("FLAMESTORE_IMPORT_{name}")).unwrap();
    let file = flamestore_pprof::decode(&fs::read(variable("PROFILE")).unwrap(), 0).unwrap();
    let frame = |line: &flamestore_pprof::Line| {
        let function = &file.functions[line.function as usize];
        (file.str(function.name).to_owned(), file.str(function.filename).to_owned(), line.line)
    };
    let stack = |sample| {
        let locations = file.locations_of(sample).iter().map(|at| &file.locations[*at as usize]);
        let lines = locations.flat_map(|at| &file.lines[at.first_line as usize..at.end_line as usize]);
        lines.rev().map(frame).collect()
    };
    let (stacks, rng): (Vec<Arc<[Frame]>>, _) = (file.samples.iter().map(stack).collect(), SeededRng::new(1));
    let write = if variable("STORAGE") == "v1" { v1_block as Write } else { v2_segment };
    let percent = variable("PERCENT").parse().unwrap();
    for hour in 0..variable("HOURS").parse().unwrap() {
        let profile = |n: i64| {
            let service = format!("service-{}", n % 5);
            let pod = format!("pod-{}", n % 10);
            let time_nanos = days_ago(20) + (i64::from(hour) * 3600 + n / 10 * 15) * SECOND;
            let stacks = stacks.iter().filter(|_| rng.next_u64() % 100 < percent);
            let samples =
                stacks.map(|stack| (stack.clone(), (1 + rng.next_u64() % 5) as i64 * 10_000_000, 0)).collect();
            Profile { samples, ..Profile::cpu(&[("service_name", &service), ("pod", &pod)], time_nanos) }
        };
        write(
            variable("BUCKET").as_ref(),
            "anonymous",
            hour,
            &Vec::from_iter((0..variable("PROFILES_PER_HOUR").parse().unwrap()).map(profile)),
        );
    }
}
