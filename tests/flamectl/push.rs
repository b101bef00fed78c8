//! Tests `flamectl push`.

use std::fs;
use std::sync::atomic::{AtomicUsize, Ordering};

use flamestore_clock::{Clock, SystemClock};
use flamestore_pprof::encode::PprofWriter;
use flamestore_tests::gzip::gzip;
use flamestore_tests::member::{Member, shared_directory};
use flamestore_tests::{Server, until};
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
    assert_eq!(stored["assumed"], json!({"sampleRate": null, "duration": false, "clock": true, "events": false}));
}

/// Returns a heap profile of Go with one stack, which holds 1 KiB.
fn heap_of_go(allocated_kib: i64, vdso_address: u64, duration_nanos: i64) -> Vec<u8> {
    let mut pprof = PprofWriter::new();
    pprof.sample_type("alloc_space", "bytes");
    pprof.sample_type("inuse_space", "bytes");
    pprof.period("space", "bytes", 524_288);
    pprof.duration_nanos(duration_nanos);
    let [name, file, vdso] = ["main", "main.go", "[vdso]"].map(|text| pprof.string(text));
    let mapping = flamestore_pprof::Mapping {
        memory_start: vdso_address,
        memory_limit: vdso_address + 4096,
        file_offset: 0,
        filename: flamestore_pprof::StrRef::default(),
        build_id: flamestore_pprof::StrRef::default(),
        flags: 0,
    };
    pprof.mapping(&mapping, vdso, 0);
    let function = pprof.function(name, name, file, 1);
    let main = pprof.location(0, 0, &[(function, 1)], false);
    pprof.sample(&[main], &[allocated_kib << 10, 1 << 10], &[]);
    pprof.finish()
}

#[test]
fn the_allocations_in_successive_heap_files_of_go_count_once() {
    let server = Server::start(&[]);
    let url = format!("http://{}", server.http());
    let push = |kib: i64, vdso: u64, from: &str, more: &[&str]| {
        let words = [&["push", "-", "--service", "a", "-o", "json", "--from", from], more].concat();
        run_at(&url, &words, &heap_of_go(kib, vdso, 0))
    };
    let stored_kib = |kib: i64, vdso: u64, from: &str, more: &[&str]| {
        let totals = push(kib, vdso, from, more).json()["totals"].clone();
        assert_eq!(totals["memory:inuse_space:bytes:space:bytes"], 1 << 10);
        totals["memory:alloc_space:bytes:space:bytes"].as_i64().unwrap_or(0) >> 10
    };
    assert_eq!(stored_kib(1000, 1, "now-50m", &[]), 1000);
    assert_eq!(stored_kib(1060, 1, "now-45m", &["--until", "now-44m"]), 60);
    assert_eq!(stored_kib(1030, 1, "now-48m", &[]), 0, "a late file");
    assert_eq!(stored_kib(5000, 2, "now-42m", &[]), 5000, "another process");
    push(1100, 1, "now-2h", &[]).failed(3, "--from now");
    assert_eq!(stored_kib(1100, 1, "now-40m", &[]), 40, "a refused file does not count");
    assert_eq!(stored_kib(1200, 1, "now-35m", &["--requests", "10"]), 1200, "a whole run");
    assert_eq!(stored_kib(70, 1, "now-30m", &[]), 70, "a restart");
    let stacks = run(&server, &["query", "a", "--type", "alloc_space", "--sums", "-o", "collapsed"]);
    assert_eq!(stacks.text(), format!("main {}\n", 7370 << 10));
}

#[test]
fn a_heap_file_does_not_silently_repeat_what_another_ingester_has_stored() {
    let dir = tempfile::tempdir().unwrap();
    let mut flags = shared_directory(dir.path());
    flags.push("-auth.multitenancy-enabled=true".into());
    let mut members = vec![Member::start("ingester-0", "ingester", &flags, &[])];
    members.push(Member::start("front-0", "distributor,query-frontend,querier,store-gateway", &flags, &members));
    let url = format!("http://{}", members[1].server.http());
    let client = members[1].server.client();
    // A second ingester gets about half of the tenants.
    let tenants = Vec::from_iter((0..20).map(|n| format!("tenant-{n}")));
    let push_all = |ingesters: u32, kib: i64, from: &str| {
        let wanted = format!("pyroscope_distributor_ingester_clients {ingesters}");
        until(&wanted, || client.get("/metrics")?.contains(&wanted).then_some(()).ok_or_else(String::new));
        for tenant in &tenants {
            let words = ["push", "-", "--service", "a", "--tenant", tenant, "--from", from];
            run_at(&url, &words, &heap_of_go(kib, 1, 0)).text();
        }
    };
    push_all(1, 1000, "now-50m");
    members.push(Member::start("ingester-1", "ingester", &flags, &members));
    push_all(2, 1060, "now-40m");
    members[2].server.stop();
    push_all(1, 1100, "now-10m");

    let mut moved = 0;
    for tenant in &tenants {
        let query = ["query", "a", "--tenant", tenant, "--type", "alloc_space", "--from", "now-20m", "-o"];
        let print = |form: &[&str]| run_at(&url, &[&query[..], form].concat(), &[]).text().to_owned();
        if print(&["json"]).contains("since-start") {
            moved += 1;
        } else {
            assert_eq!(print(&["collapsed", "--sums"]), format!("main {}\n", 40 << 10), "{tenant}");
        }
    }
    assert!(0 < moved && moved < tenants.len(), "{moved}");
}

#[test]
fn a_heap_file_without_a_known_predecessor_has_a_caveat() {
    let mut server = Server::start(&[]);
    let push = |server: &Server, kib: i64, from: &str| {
        let words = ["push", "-", "--service", "a", "--from", from];
        run_at(&format!("http://{}", server.http()), &words, &heap_of_go(kib, 1, 0)).text();
    };
    let has_caveat = |server: &Server, profile_type: &str, from: &str| {
        let words = ["query", "a", "--type", profile_type, "--from", from, "-o", "json"];
        run(server, &words).text().contains("since-start")
    };
    for (kib, minutes) in [(1000, 50), (1060, 49), (1120, 48), (1180, 47)] {
        push(&server, kib, &format!("now-{minutes}m"));
    }
    assert!(has_caveat(&server, "alloc_space", "now-1h"));
    assert!(!has_caveat(&server, "inuse_space", "now-1h"));
    assert!(!has_caveat(&server, "alloc_space", "now-48m"));

    server.stop();
    server.start_again();
    push(&server, 1240, "now-46m");
    assert!(has_caveat(&server, "alloc_space", "now-48m"));
}

#[test]
fn a_sum_of_different_events_has_a_caveat() {
    let server = Server::start(&[]);
    let url = format!("http://{}", server.http());
    for (service, event) in [("a", "cycles"), ("a", "page-faults"), ("b", "cycles"), ("c", "page-faults")] {
        let words = ["push", "-", "--service", service, "--units", event, "--from", "now-2m", "--until", "now-1m"];
        run_at(&url, &words, b"main 5\n").text();
    }
    for (selector, is_mixed) in [
        (r#"{service_name="a"}"#, true),
        (r#"{service_name="a",perf_event="cycles"}"#, false),
        (r#"{service_name="b"}"#, false),
        (r#"{service_name=~"b|c"}"#, true),
    ] {
        let ran = run(&server, &["query", selector, "--type", "perf:events:count::"]);
        assert_eq!(ran.text().contains("Mixed events"), is_mixed, "{selector}: {ran:?}");
    }
}

#[test]
fn a_heap_fetched_with_seconds_has_only_allocations() {
    let server = Server::start(&[]);
    let words = ["push", "-", "--service", "a", "-o", "json", "--from", "now-1m"];
    let stored = run_at(&format!("http://{}", server.http()), &words, &heap_of_go(5, 1, 30_000_000_000)).json();
    assert_eq!(stored["totals"], json!({"memory:alloc_space:bytes:space:bytes": 5 << 10}));
    assert!(stored["leftOut"].as_str().unwrap().contains("changes of the live heap"), "{stored}");
}

#[test]
fn files_with_too_many_stacks_keep_their_total() {
    let server = Server::start(&["-validation.max-profile-stacktrace-samples=300"]);
    let url = format!("http://{}", server.http());
    let perf = (0..1000).map(|at| format!("shop 7 1.{at:06}: 10000000 cpu-clock:\n\t10 work{at}+0x1 (/shop)\n\n"));
    let folded = (0..1000).map(|at| format!("main;work{at} 1\n"));
    for (service, lines) in [("perf", Vec::from_iter(perf)), ("folded", Vec::from_iter(folded))] {
        let ran = run_at(&url, &["push", "-", "--service", service], lines.concat().as_bytes());
        assert!(ran.text().contains("left out: details of 1 oversized profiles"), "{ran:?}");
        let stacks = run(&server, &["query", service, "-o", "collapsed"]);
        let values = stacks.text().lines().map(|line| line.rsplit_once(' ').unwrap().1.parse::<i64>().unwrap());
        assert_eq!(values.sum::<i64>(), 10_000_000_000, "{service}");
    }
}
