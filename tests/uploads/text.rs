//! Tests text formats: folded stacks, `perf script` and speedscope.

use serde_json::json;

use super::{CPU, SAMPLE, Sender, as_saved, cpu_total, values};

#[test]
fn empty_snapshots_of_a_gauge_count_as_zero_also_after_a_replay() {
    let mut sender = Sender::start();
    let bodies = ["main;hold 1000\n", "main;hold 0\n", "", "main;hold 1000\n"];
    for (from, body) in (sender.now - 600..).step_by(15).zip(bodies) {
        for name in ["shop.inuse_space", "idle.cpu"] {
            let query = format!("name={name}&format=folded&from={from}&until={}", from + 15);
            let body = if name == "idle.cpu" { "" } else { body };
            let answer = sender.ingest(&query, body.as_bytes());
            assert_eq!((answer.status, answer.left_out.as_str()), (200, ""), "{query}: {}", answer.text);
        }
    }
    sender.server.kill();
    sender.server.start_again();
    sender.client = sender.server.client();
    let types = Vec::from_iter(sender.totals("shop").into_keys());
    assert_eq!(types.len(), 1, "{types:?}");
    let request = json!({
        "profileTypeID": types[0], "labelSelector": "{}", "start": (sender.now - 3600) * 1000, "end": sender.now * 1000,
    });
    let mean = sender.client.call("querier.v1.QuerierService/SelectMergeStacktraces", &request);
    assert_eq!(mean["flamegraph"]["total"], "500");
    assert_eq!(sender.totals("idle"), values(&[]));
}

#[test]
fn folded_stacks_can_have_any_encoding_and_other_lines() {
    let sender = Sender::start();
    for (how, body) in as_saved("main;work 30\nmain;idle 12\n") {
        for format in ["folded", "", "Collapsed"] {
            let service = format!("{how}-{}", if format.is_empty() { "unsaid" } else { format });
            sender.push_accepted(&format!("name={service}&format={format}"), &body);
            assert_eq!(sender.cpu(&service), values(&[("idle", 12 * SAMPLE), ("work", 30 * SAMPLE)]), "{service}");
        }
    }
    for (service, text, total) in [
        ("comment", "# austin: 3.3.0\n# interval: 10000\nmain;work 30\nmain;idle 12\n", 42 * SAMPLE),
        ("fraction", "main;work 29.5\nmain;idle 12.5\n", 42 * SAMPLE),
        ("exponent", "main;work 3.1475e+05\nmain;idle 0\n", 314_750 * SAMPLE),
        ("last-line", "main;work 30\nmain;idle 12\nTotal: 42 samples\n", 42 * SAMPLE),
        ("differential", "main;work 1 30\nmain;idle 2 12\n", 42 * SAMPLE),
        ("table", "stack,count\nmain;work,30\n\"main;f<a, b>\",12\n", 42 * SAMPLE),
        ("german-table", "\"main;work\";30\r\n\"main;idle\";12\r\n", 42 * SAMPLE),
        ("commas", "main,work 30\nmain,idle 12\n", 42 * SAMPLE),
    ] {
        sender.push_accepted(&format!("name={service}&format=folded"), text.as_bytes());
        assert_eq!(sender.totals(service), cpu_total(total), "{service}");
    }
    assert_eq!(sender.cpu("table"), values(&[("f<a, b>", 12 * SAMPLE), ("work", 30 * SAMPLE)]));
    assert_eq!(sender.cpu("commas"), values(&[("idle", 12 * SAMPLE), ("work", 30 * SAMPLE)]));
}

#[test]
fn cpu_samples_that_would_need_thousands_of_cores_are_refused() {
    let server = flamestore_tests::Server::start(&[]);
    let push = |more: &str| {
        let path = format!("/ingest?name=shop.cpu{more}");
        server.client().post(&path, "text/plain", &[], b"shop;main;price 400400400\n").expect("an answer")
    };
    for times in ["", "&from=now-10s&until=now"] {
        let (status, text) = push(times);
        assert!(status == 422 && text.contains("--units nanoseconds"), "{text}");
    }
    assert_eq!(push("&units=nanoseconds").0, 200);
}

#[test]
fn counts_can_have_thousands_separators() {
    let sender = Sender::start();
    for (service, text) in [
        ("no-break", "main;work 1\u{a0}230\nmain;idle 12\n"),
        ("space", "main;work 1 030\nmain;idle 12\n"),
        ("apostrophe", "main;work 1'230\nmain;idle 12\n"),
        ("points", "main;work 1.000.230\nmain;idle 1.230\n"),
    ] {
        sender.push_accepted(&format!("name={service}"), text.as_bytes());
    }
    assert_eq!(sender.cpu("no-break"), values(&[("idle", 12 * SAMPLE), ("work", 1230 * SAMPLE)]));
    assert_eq!(sender.cpu("space"), values(&[("idle", 12 * SAMPLE), ("work", 1030 * SAMPLE)]));
    assert_eq!(sender.cpu("apostrophe"), values(&[("idle", 12 * SAMPLE), ("work", 1230 * SAMPLE)]));
    assert_eq!(sender.cpu("points"), values(&[("idle", 1230 * SAMPLE), ("work", 1_000_230 * SAMPLE)]));
    // The count could be 234, or a decimal number.
    for text in ["main;idle 12\nmain;work 1 234\n", "main;idle 12\nmain;work 1.234\n"] {
        let answer = sender.ingest("name=ambiguous", text.as_bytes());
        assert!(answer.status == 422 && answer.text.contains("line 2"), "{} {}", answer.status, answer.text);
    }
}

#[test]
fn lines_without_a_count_are_reported() {
    let sender = Sender::start();
    let half = sender.ingest("name=half&format=folded", b"main;work 30\nmain;idle\n");
    assert_eq!((half.status, half.profiles.as_str(), half.left_out.as_str()), (200, "1", "1 lines without a count"));
    let none = sender.ingest("name=none&format=folded", b"main;work\nmain;idle\n");
    assert!(none.status == 422 && none.text.contains("format=lines"), "{} {}", none.status, none.text);
    assert_eq!(sender.ingest("name=nothing&format=folded", b"").profiles, "0");
    let odd = sender.ingest("name=odd&format=folded", b"main;work 30\nmain;idle x\nmain 2\n");
    assert!(odd.status == 422 && odd.text.contains("line 2"), "{} {}", odd.status, odd.text);
}

#[test]
fn perf_script_output_can_omit_stacks_and_times() {
    let sender = Sender::start();
    let with_stacks =
        "server 15294 cpu-clock: \n\t  401136 leaf (/usr/bin/server)\n\t  401200 main (/usr/bin/server)\n\n";
    let without = "          server 12746  1540.466059:   10101010 cpu-clock:ppp:            401136 leaf+0x51 (/usr/bin/server)\n";
    for (service, text, value) in [("stacks", with_stacks, SAMPLE), ("one-line", without, 10_101_010)] {
        for (how, body) in as_saved(text) {
            let service = format!("{service}-{how}");
            sender.push_accepted(&format!("name={service}"), &body);
            assert_eq!(sender.cpu(&service), values(&[("leaf", value)]), "{service}");
        }
    }
}

/// Returns a file of py-spy with `count` threads, each with 50 ms.
fn threads(count: usize) -> String {
    let thread = |n: usize| {
        json!({
            "type": "sampled", "name": format!("Thread {n}"), "unit": "seconds", "startValue": 0.0, "endValue": 0.05,
            "samples": [[0, 1], [0]], "weights": [0.04, 0.01],
        })
    };
    speedscope(&(0..count).map(thread).collect::<Vec<_>>())
}

fn speedscope(profiles: &[serde_json::Value]) -> String {
    json!({
        "$schema": "https://www.speedscope.app/file-format-schema.json",
        "shared": {"frames": [{"name": "main"}, {"name": "work"}]},
        "profiles": profiles,
    })
    .to_string()
}

#[test]
fn speedscope_files_with_several_threads_are_one_profile() {
    let sender = Sender::start();
    for suffix in ["", ".cpu"] {
        for count in [1, 2] {
            let service = format!("py{count}{}", suffix.trim_start_matches('.'));
            sender.push_accepted(&format!("name={service}{suffix}&format=speedscope"), threads(count).as_bytes());
            assert_eq!(sender.totals(&service), cpu_total(count as i64 * 50_000_000), "{service}");
        }
    }
    for (how, body) in as_saved(&threads(1)) {
        sender.push_accepted(&format!("name={how}"), &body);
        assert_eq!(sender.totals(how), cpu_total(50_000_000), "{how}");
    }
}

#[test]
fn the_threads_of_a_speedscope_file_are_one_instance() {
    let sender = Sender::start();
    let from = sender.now - 100;
    sender.push_accepted(&format!("name=pool&from={from}&until={}", from + 10), threads(4).as_bytes());
    let request = json!({"profileTypeID": CPU, "labelSelector": "{}", "groupBy": ["profile_name"],
        "start": from * 1000, "end": (from + 10) * 1000});
    let answer = sender.client.call("querier.v1.QuerierService/SelectQuantities", &request);
    assert_eq!(answer["total"]["summary"]["instances"].as_f64(), Some(1.0), "{answer}");
    assert_eq!(sender.client.merged(CPU, r#"{profile_name="Thread 2"}"#, from, sender.now).total, 50_000_000);
}

#[test]
fn speedscope_files_can_end_with_open_frames() {
    let sender = Sender::start();
    let heap =
        json!({"type": "sampled", "name": "heap", "unit": "bytes", "samples": [[0, 1], [0]], "weights": [2048, 1024]});
    sender.push_accepted("name=heap&format=speedscope", speedscope(&[heap]).as_bytes());
    assert_eq!(sender.totals("heap"), values(&[("memory:samples:bytes::", 3072)]));
    let open = json!({"type": "evented", "name": "p", "unit": "milliseconds", "startValue": 0, "endValue": 100,
        "events": [{"type": "O", "frame": 0, "at": "0"}, {"type": "O", "frame": 1, "at": "60,0"}]});
    let answer = sender.ingest("name=open&format=speedscope", speedscope(&[open]).as_bytes());
    assert_eq!((answer.status, &*answer.left_out), (200, "2 ends of frames, taken to be the end of the profile"));
    assert_eq!(sender.cpu("open"), values(&[("main", 60_000_000), ("work", 40_000_000)]));
}
