//! Tests `flamectl push`.

use std::fs;
use std::sync::atomic::{AtomicUsize, Ordering};

use flamestore_clock::{Clock, SystemClock};
use flamestore_pprof::encode::PprofWriter;
use flamestore_tests::Server;
use flamestore_tests::gzip::gzip;
use serde_json::json;

use crate::flamectl::fake::{answer, serve};
use crate::flamectl::{run, run_at};

/// Returns a profile with two samples of 20 ms in `main;work` and one of 5 ms in `main`.
fn pprof() -> Vec<u8> {
    let mut pprof = PprofWriter::new();
    pprof.sample_type("cpu", "nanoseconds");
    pprof.period("cpu", "nanoseconds", 10_000_000);
    let [main, work] = ["main", "work"].map(|name| pprof.frame(name));
    pprof.sample(&[work, main], &[40_000_000], &[]);
    pprof.sample(&[main], &[5_000_000], &[]);
    pprof.finish()
}

fn otlp(now_nanos: i64) -> serde_json::Value {
    json!({
        "resourceProfiles": [{
            "resource": {"attributes": [{"key": "service.name", "value": {"stringValue": "from-otlp"}}]},
            "scopeProfiles": [{"profiles": [{
                "sampleType": {"typeStrindex": 1, "unitStrindex": 2},
                "periodType": {"typeStrindex": 1, "unitStrindex": 2},
                "period": "10000000",
                "timeUnixNano": now_nanos.to_string(),
                "samples": [{"stackIndex": 1, "values": ["30000000"]}],
            }]}],
        }],
        "dictionary": {
            "mappingTable": [{}],
            "locationTable": [{}, {"lines": [{"functionIndex": 1}]}],
            "functionTable": [{}, {"nameStrindex": 3}],
            "linkTable": [{}],
            "stringTable": ["", "cpu", "nanoseconds", "exported"],
            "attributeTable": [{}],
            "stackTable": [{}, {"locationIndices": [1]}],
        },
    })
}

#[test]
fn the_format_of_each_file_is_detected() {
    let server = Server::start(&[]);
    let dir = tempfile::tempdir().unwrap();
    let put = |name: &str, bytes: &[u8]| {
        let path = dir.path().join(name);
        fs::write(&path, bytes).unwrap();
        path.to_str().unwrap().to_owned()
    };
    let speedscope = json!({
        "$schema": "https://www.speedscope.app/file-format-schema.json",
        "shared": {"frames": [{"name": "main"}, {"name": "sampled"}]},
        "profiles": [{"type": "sampled", "name": "x", "unit": "seconds", "startValue": 0, "endValue": 1,
                      "samples": [[0, 1]], "weights": [0.03]}],
    });
    let files = [
        put("plain.pprof", &pprof()),
        put("no-ending", &gzip(&pprof())),
        put("stacks.txt", b"main;work 2\nmain 1\n"),
        put("stacks.gz", &gzip(b"main;work 2\n")),
        put("py.json", speedscope.to_string().as_bytes()),
    ];
    let args: Vec<&str> = ["push"].into_iter().chain(files.iter().map(String::as_str)).collect();
    let ran = run(&server, &[&args[..], &["--service", "mixed", "--label", "env=test"]].concat());
    let said: Vec<&str> =
        ran.text().lines().map(|l| l.split_once(": stored (").unwrap().1.split_once(',').unwrap().0).collect();
    assert_eq!(said, ["pprof", "pprof", "folded", "folded", "speedscope"]);

    let folded = run(&server, &["query", "mixed", "-o", "collapsed"]);
    assert_eq!(folded.text(), "main 20000000\nmain;sampled 30000000\nmain;work 120000000\n");
    assert_eq!(run(&server, &["labels", "env"]).text(), "test\n");
}

#[test]
fn otlp_exports_contain_the_service_name() {
    let server = Server::start(&[]);
    let url = format!("http://{}", server.http());
    let body = otlp(SystemClock::default().now_nanos()).to_string();
    let ran = run_at(&url, &["push", "-"], body.as_bytes());
    assert!(ran.text().starts_with("-: stored (otlp, "), "{ran:?}");
    assert_eq!(run(&server, &["query", "from-otlp", "-o", "collapsed"]).text(), "exported 30000000\n");
    let refused = run_at(&url, &["push", "-"], &gzip(br#"{"resourceProfiles": [{"nothing": 1}]}"#));
    refused.failed(3, "the server refused (400): ");
}

#[test]
fn a_rejected_file_does_not_affect_the_others() {
    let server = Server::start(&[]);
    let dir = tempfile::tempdir().unwrap();
    let (bad, good) = (dir.path().join("bad.folded"), dir.path().join("good.folded"));
    fs::write(&bad, "main five\n").unwrap();
    fs::write(&good, "main 5\n").unwrap();
    let ran = run(&server, &["push", bad.to_str().unwrap(), good.to_str().unwrap(), "--service", "x"]);
    ran.failed(3, "bad.folded: the server refused (422): folded text, line 1");
    assert!(String::from_utf8_lossy(&ran.out).contains("good.folded: stored"), "{ran:?}");
}

#[test]
fn pushes_are_retried_if_the_server_is_busy() {
    let busy = |times: usize, status: &'static str| {
        let asked = AtomicUsize::new(0);
        serve(move |_| match asked.fetch_add(1, Ordering::Relaxed) {
            n if n < times => {
                format!("HTTP/1.1 {status}\r\nRetry-After: 0\r\nContent-Length: 4\r\nConnection: close\r\n\r\nbusy")
                    .into()
            }
            _ => answer("200 OK", b""),
        })
    };
    let push = ["push", "-", "--service", "x", "--format", "folded"];
    for status in ["429 Too Many Requests", "503 Service Unavailable"] {
        let ran = run_at(&busy(2, status), &push, b"main;work 5\n");
        assert!(ran.text().contains("-: stored"), "{ran:?}");
        assert_eq!(ran.err.matches("busy; trying again in ").count(), 2, "{ran:?}");
    }
    let at_once = [&push[..], &["--retry-for", "0"]].concat();
    run_at(&busy(1, "429 Too Many Requests"), &at_once, b"main;work 5\n").failed(3, "busy");
    run_at(&busy(1, "422 Unprocessable Entity"), &push, b"main;work 5\n").failed(3, "busy");
    run_at(&busy(5, "503 Service Unavailable"), &push, b"main;work 5\n").failed(5, "busy");
}

#[test]
fn the_amount_and_the_assumed_rate_are_printed() {
    let server = Server::start(&[]);
    let url = format!("http://{}", server.http());
    let ran = run_at(&url, &["push", "-", "--service", "a"], b"main;work 1200\n");
    assert!(ran.text().contains("CPU time 12.0 s, at an assumed 100 Hz (give --sample-rate"), "{ran:?}");
    let ran =
        run_at(&url, &["push", "-", "--service", "a", "--sample-rate", "1000", "-o", "json"], b"main;work 1200\n");
    let stored: serde_json::Value = serde_json::from_str(ran.text()).unwrap();
    assert_eq!(stored["totals"], json!({"process_cpu:cpu:nanoseconds:cpu:nanoseconds": 1_200_000_000}));
    assert_eq!(stored["assumed"], json!({"sampleRate": null, "duration": false, "clock": true}));
}

#[test]
fn allocations_of_go_without_a_duration_get_a_hint() {
    let server = Server::start(&[]);
    let url = format!("http://{}", server.http());
    let has_hint = |(file, duration_nanos): (&str, i64)| {
        let mut pprof = PprofWriter::new();
        pprof.sample_type("alloc_space", "bytes");
        pprof.period("space", "bytes", 524_288);
        pprof.duration_nanos(duration_nanos);
        let [name, file] = ["main", file].map(|text| pprof.string(text));
        let function = pprof.function(name, name, file, 1);
        let main = pprof.location(0, 0, &[(function, 1)], false);
        pprof.sample(&[main], &[1 << 20], &[]);
        run_at(&url, &["push", "-", "--service", "a"], &pprof.finish()).text().contains("?seconds=30")
    };
    assert_eq!([("main.go", 0), ("main.go", 30_000_000_000), ("main.rs", 0)].map(has_hint), [true, false, false]);
}

#[test]
fn files_with_too_many_stacks_keep_their_total() {
    let server = Server::start(&["-validation.max-profile-stacktrace-samples=300"]);
    let url = format!("http://{}", server.http());
    let perf = (0..1000).map(|at| format!("shop 7 1.{at:06}: 10000000 cpu-clock:\n\t10 work{at}+0x1 (/shop)\n\n"));
    let folded = (0..1000).map(|at| format!("main;work{at} 1\n"));
    for (service, lines) in [("perf", Vec::from_iter(perf)), ("folded", Vec::from_iter(folded))] {
        let ran = run_at(&url, &["push", "-", "--service", service], lines.concat().as_bytes());
        assert!(ran.text().contains("left out: some of the lightest stacks"), "{ran:?}");
        let stacks = run(&server, &["query", service, "-o", "collapsed"]);
        let values = stacks.text().lines().map(|line| line.rsplit_once(' ').unwrap().1.parse::<i64>().unwrap());
        assert_eq!(values.sum::<i64>(), 10_000_000_000, "{service}");
    }
}
