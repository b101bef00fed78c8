//! Tests `flamectl query` with all output formats.

use flamestore_pprof::encode::PprofWriter;
use flamestore_tests::Server;
use flamestore_tests::gzip::gunzip;
use serde_json::json;

use crate::flamectl::fake::{answer, serve};
use crate::flamectl::{push, run, run_at};

const STACKS: &str = "main;work;decode 30\nmain;work 10\nmain;idle 5\nmain;fib;fib 5\n";

fn started() -> Server {
    let server = Server::start(&[]);
    push(&server, "demo", STACKS);
    server
}

#[test]
fn every_output_format_shows_the_profile() {
    let server = started();
    let query = |form: &str| run(&server, &["query", "demo", "--sums", "-o", form]);

    let table = query("table");
    let row = table.text().lines().find(|l| l.ends_with("  decode")).expect("a row of decode");
    assert_eq!(row.split_whitespace().collect::<Vec<_>>().join(" "), "300 ms 60.00% 300 ms 60.00% decode");
    assert!(table.text().contains("total 500 ms [Assumed sample rate, Assumed clock], 5 functions"), "{table:?}");
    assert!(!table.text().contains('\x1b'), "the output must have no colours without a terminal");

    let folded = query("collapsed");
    assert_eq!(
        folded.text(),
        "main;fib;fib 50000000\nmain;idle 50000000\nmain;work 100000000\nmain;work;decode 300000000\n"
    );

    let tree = query("tree");
    let lines: Vec<&str> = tree.text().lines().map(|l| l.get(25..).unwrap_or_default()).collect();
    assert_eq!(lines[1..5], ["total", "└─ main", "   ├─ work", "   │  └─ decode"], "{}", tree.text());

    let json = query("json").json();
    assert_eq!((json["total"].as_i64(), json["unit"].as_str()), (Some(500_000_000), Some("nanoseconds")));
    let fib = json["functions"].as_array().unwrap().iter().find(|f| f["name"] == "fib").expect("fib");
    assert_eq!((fib["self"].as_i64(), fib["total"].as_i64()), (Some(50_000_000), Some(50_000_000)));

    let svg = query("svg");
    assert!(svg.text().starts_with("<?xml") && svg.text().ends_with("</svg>\n"));
    assert!(svg.text().contains("<title>decode: 300 ms (60.00 %), self 300 ms</title>"), "{}", svg.text());

    assert!(query("dot").text().starts_with("digraph"));

    let pprof = query("pprof");
    assert_eq!(pprof.code, Some(0), "{}", pprof.err);
    let profile = flamestore_pprof::decode(&gunzip(&pprof.out), 0).unwrap();
    assert_eq!(profile.values.iter().sum::<i64>(), 500_000_000);
}

#[test]
fn a_table_that_the_memory_limit_truncated_has_a_warning() {
    let server = Server::start(&["-querier.max-query-bytes=10000"]);
    push(&server, "small", STACKS);
    push(&server, "large", &(0..400).map(|n| format!("main;work_{n} 1\n")).collect::<String>());
    let commands: [&[&str]; 8] = [
        &["query", "SERVICE", "-o", "tree"],
        &["query", "SERVICE", "-o", "collapsed"],
        &["top", "SERVICE", "--by", "library"],
        &["query", "SERVICE"],
        &["query", "SERVICE", "-o", "json"],
        &["calls", "SERVICE", "main"],
        &["diff", "small", "SERVICE", "--left-from", "now-2h", "-o", "sums"],
        &["watch", "SERVICE", "--count", "1"],
    ];
    for command in commands {
        let warns = |service: &str| {
            let args = Vec::from_iter(command.iter().map(|arg| if *arg == "SERVICE" { service } else { arg }));
            let ran = run(&server, &args);
            assert_eq!(ran.code, Some(0), "{ran:?}");
            assert_eq!(ran.text().contains(r#""truncated": true"#), service == "large" && command.contains(&"json"));
            ran.err.contains("querier.max_query_bytes")
        };
        assert_eq!((warns("small"), warns("large")), (false, true), "{command:?}");
    }
    let gate = run(&server, &["diff", "large", "small", "--left-from", "now-2h", "--fail-if", "total>100000%"]);
    assert!(gate.code == Some(9) && gate.err.contains("cannot be judged"), "{gate:?}");
}

#[test]
fn the_output_can_be_written_to_a_file() {
    let server = started();
    let dir = tempfile::tempdir().unwrap();
    let path = dir.path().join("demo.pb.gz");
    let ran = run(&server, &["query", "demo", "-o", "pprof", "--file", path.to_str().unwrap()]);
    assert_eq!((ran.code, ran.out.len()), (Some(0), 0), "{ran:?}");
    // The file can be pushed again.
    let back = run(&server, &["push", path.to_str().unwrap(), "--service", "again"]);
    assert!(back.text().contains(": stored (pprof, "), "{back:?}");
    let [first, second] = ["demo", "again"].map(|s| run(&server, &["query", s, "-o", "collapsed"]).text().to_owned());
    assert_eq!(first, second);
}

#[test]
fn a_truncated_tree_keeps_its_total() {
    let server = started();
    let ran = run(&server, &["query", "demo", "-o", "collapsed", "--max-nodes", "2"]);
    let sum: i64 = ran.text().lines().map(|l| l.rsplit_once(' ').unwrap().1.parse::<i64>().unwrap()).sum();
    assert_eq!(sum, 500_000_000);
    assert!(ran.text().contains(";other "), "{ran:?}");
}

#[test]
fn labels_series_and_types_are_listed() {
    let server = started();
    assert_eq!(run(&server, &["types"]).text(), "process_cpu:cpu:nanoseconds:cpu:nanoseconds\n");
    assert_eq!(run(&server, &["labels", "service_name"]).text(), "demo\n");
    assert_eq!(run(&server, &["labels", "service_name", "--match", "nobody"]).text(), "");
    assert!(run(&server, &["labels"]).text().lines().any(|l| l == "service_name"));
    let series = run(&server, &["series", "demo", "--label", "service_name"]);
    assert_eq!(series.text(), "{service_name=\"demo\"}\n");
    // The printed selector can be used in a query.
    let printed = run(&server, &["series", "demo"]).text().trim().to_owned();
    assert_eq!(run(&server, &["series", &printed]).text().trim(), printed);
    let json = run(&server, &["series", "demo", "-o", "json"]).json();
    assert_eq!(json[0]["service_name"], "demo");
}

#[test]
fn watch_prints_a_new_table_each_time_without_a_terminal() {
    let server = started();
    let ran = run(&server, &["watch", "demo", "--count", "2", "--interval", "10ms", "--limit", "1"]);
    assert_eq!(ran.text().matches("total 500 ms").count(), 2, "{ran:?}");
    assert!(!ran.text().contains('\x1b'), "{ran:?}");
    let empty = run(&server, &["watch", "nobody", "--count", "1"]);
    assert!(empty.text().contains("there are no profiles of"), "{empty:?}");
}

#[test]
fn a_short_table_has_the_largest_self_values() {
    let server = started();
    let ran = run(&server, &["query", "demo", "--limit", "1"]);
    assert!(ran.text().contains("60.00%  decode\n… and 4 more"), "{ran:?}");
}

#[test]
fn colours_can_be_enabled() {
    let server = started();
    let ran = run(&server, &["query", "demo", "--color", "always"]);
    assert!(ran.text().contains("\x1b[1;31m"), "{ran:?}");
}

#[test]
fn function_tables_work_with_servers_that_do_not_support_them() {
    let mut pprof = PprofWriter::new();
    pprof.sample_type("cpu", "nanoseconds");
    let [main, work] = ["main", "work"].map(|name| pprof.frame(name));
    pprof.sample(&[work, main], &[30_000_000], &[]);
    pprof.sample(&[main], &[10_000_000], &[]);
    let pprof = pprof.finish();
    let id = "process_cpu:cpu:nanoseconds:cpu:nanoseconds";
    // Pyroscope returns an empty message because it does not support the requested format.
    for (status, body) in [("200 OK", &b""[..]), ("501 Not Implemented", b"no such form")] {
        let pprof = pprof.clone();
        let old = serve(move |path| match path.ends_with("/SelectMergeProfile") {
            true => answer("200 OK", &pprof),
            false => answer(status, body),
        });
        let ran = run_at(&old, &["query", id, "-o", "json"], b"");
        assert!(ran.err.contains("the values are sums"), "{ran:?}");
        let json = ran.json();
        assert_eq!(json["functions"][0], json!({"name": "work", "self": 30_000_000, "total": 30_000_000}));
        assert_eq!(json["functions"][1], json!({"name": "main", "self": 10_000_000, "total": 40_000_000}));
    }
}

#[test]
fn text_for_a_terminal_has_no_control_characters_of_names() {
    let server = Server::start(&[]);
    let name = "work\x1b[2J\u{9b}0m\x07\u{202e}forged";
    let url = format!("http://{}", server.http());
    let args = ["push", "-", "--format", "folded", "--service", "demo", "--label", &format!("team={name}")];
    run_at(&url, &args, format!("main;{name} 3\n").as_bytes()).text();
    push(&server, "other", "main 1\n");
    for command in
        ["query demo", "query demo -o tree", "labels team", "series", "diff other demo", "diff other demo -o sums"]
    {
        let ran = run(&server, &command.split(' ').collect::<Vec<_>>());
        let is_plain = !ran.text().contains(['\x1b', '\u{9b}', '\x07', '\u{202e}']);
        assert!(is_plain && ran.text().contains("forged"), "{command}: {:?}", ran.text());
    }
    assert_eq!(run(&server, &["labels", "team", "-o", "json"]).json(), json!([name]));
    let series = run(&server, &["series", "demo"]);
    assert_eq!(run(&server, &["series", series.text().trim()]).text(), series.text(), "the output is a selector");
}

#[test]
fn a_range_late_in_a_long_profile_has_its_rate() {
    let server = Server::start(&["-validation.reject-older-than=24h"]);
    let args = ["push", "-", "--service", "long", "--from", "now-4h", "--until", "now-1h"];
    assert!(run_at(server.client().url(), &args, b"main;work 1080000\n").text().contains("stored"));
    for command in ["query", "top"] {
        let ran = run(&server, &[command, "long", "--from", "now-90m", "--until", "now-80m"]);
        assert!(ran.text().contains("1.00 cores"), "{ran:?}");
    }
}
