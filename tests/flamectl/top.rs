//! Tests the costs of a fleet, through `flamectl top` and through `/api/v1/costs`.

use flamestore_clock::{Clock, SystemClock};
use flamestore_pprof::encode::PprofWriter;
use flamestore_tests::Server;
use serde_json::{Value, json};

use crate::api::mcp::{call, has};
use crate::flamectl::fleet::{Fleet, words};

/// Pushes minutes 0 to 10 of a pprof with one stack, whose frames have a name and a file.
fn push_pprof(fleet: &Fleet, name: &str, [sample, period]: [[&str; 2]; 2], frames: &[[&str; 2]], value: i64) {
    let mut writer = PprofWriter::new();
    writer.sample_type(sample[0], sample[1]);
    writer.period(period[0], period[1], 1);
    writer.time_nanos(fleet.time(0) * 1_000_000_000);
    writer.duration_nanos(600_000_000_000);
    let mut location = |frame: &[&str; 2]| {
        let [name, file] = frame.map(|text| writer.string(text));
        let function = writer.function(name, name, file, 1);
        writer.location(0, 0, &[(function, 2)], false)
    };
    let stack: Vec<u64> = frames.iter().rev().map(&mut location).collect();
    writer.sample(&stack, &[value], &[]);
    let name: String = form_urlencoded::byte_serialize(name.as_bytes()).collect();
    let path = format!("/ingest?name={name}&format=pprof&from={}&until={}", fleet.time(0), fleet.time(10));
    let (status, text) = fleet.server.client().post(&path, "", &[], &writer.finish()).expect("an answer");
    assert_eq!(status, 200, "{text}");
}

/// In minutes 0 to 10: `shop` has two pods of one core, `report` has half a core, and `web` a quarter in another profile type.
fn fleet() -> Fleet {
    let fleet = Fleet::start();
    let go = "main.main;encoding/json.Marshal;encoding/json.encode;encoding/json.encode 1500\n\
              main.main;encoding/json.Marshal;runtime.mallocgc 1500\nmain.main;go.uber.org/zap.Info 3000\n";
    for pod in ["a", "b"] {
        fleet.push(&format!("shop.cpu{{team=sales,pod={pod}}}"), 0..10, go);
    }
    fleet.push(
        "report.cpu{team=data}",
        0..10,
        "main (job.py:3);price (job.py:7) 2400\nmain (job.py:3);price (job.py:9) 600\n",
    );
    let frames = [["serve", "/app/web/a.js"], ["parse", "/app/node_modules/luxon/a.js"]];
    push_pprof(&fleet, "web{team=sales}", [["cpu", "nanoseconds"], ["wall", "nanoseconds"]], &frames, 150_000_000_000);
    fleet
}

/// Returns the name, the self value and the total of each row, in hundredths.
fn rows(fleet: &Fleet, minutes: std::ops::Range<i64>, args: &[&str]) -> Value {
    let ran = fleet.run(minutes, &[&["top", "-o", "json"], args].concat());
    let report: Value = serde_json::from_slice(&ran.out).unwrap_or_else(|_| panic!("{ran:?}"));
    let hundredths = |value: &Value| (value.as_f64().unwrap() * 100.0).round() as i64;
    let row = |row: &Value| json!([row["name"], hundredths(&row["self"]), hundredths(&row["total"])]);
    report["rows"].as_array().unwrap().iter().map(row).collect()
}

#[test]
fn cpu_time_adds_up_over_languages_and_a_stack_counts_once_for_a_row() {
    let mut fleet = fleet();
    for _ in ["heads", "blocks"] {
        let rows = |args: &[&str]| rows(&fleet, 0..10, args);
        assert_eq!(rows(&["--by", "service"]), json!([["shop", 200, 200], ["report", 50, 50], ["web", 25, 25]]));
        assert_eq!(rows(&["--by", "team"]), json!([["sales", 225, 225], ["data", 50, 50]]));
        assert_eq!(
            rows(&["--by", "library", "-n", "5"]),
            json!([
                ["go.uber.org/zap", 100, 100],
                ["encoding/json", 50, 100],
                ["job", 50, 50],
                ["runtime", 50, 50],
                ["luxon", 25, 25]
            ])
        );
        assert_eq!(rows(&["report"]), json!([["price (job.py)", 50, 50], ["main (job.py)", 0, 50]]));
        assert_eq!(rows(&["--library", "encoding/json", "--by", "pod"]), json!([["a", 25, 50], ["b", 25, 50]]));
        assert_eq!(rows(&["--function", "price", "--by", "service"]), json!([["report", 50, 50]]));
        assert_eq!(rows(&["--sort", "total", "-n", "1"]), json!([["main.main", 0, 200]]));
        fleet.server.stop();
        fleet.server.start_again();
    }
    // Each of two profile types has data for half of the time.
    fleet.push("later.cpu{team=late}", 10..20, "main.main 1500\n");
    assert_eq!(rows(&fleet, 0..20, &[r#"{service_name=~"web|later"}"#, "--by", "zone"]), json!([["", 25, 25]]));
    // This range lies within the only profile.
    assert_eq!(rows(&fleet, 7..8, &["web", "--by", "library"]), json!([["luxon", 25, 25], ["web", 0, 25]]));
}

#[test]
fn a_version_that_ran_for_a_part_of_the_range_has_its_rate_in_that_time() {
    let fleet = Fleet::start();
    fleet.push("shop.cpu{version=old}", 0..40, "main.main 6000\n");
    for service in ["shop", "bank"] {
        fleet.push(&format!("{service}.cpu{{version=new}}"), 40..50, "main.main 6000\n");
    }
    fleet.push("shop.cpu{version=all}", 0..50, "main.main 600\n");
    let notes = ["ran 40 of 50 min at 1.00 cores", "ran 10 of 50 min at 2.00 cores"];
    let table = words(&fleet.run(0..50, &["top", "--by", "version"]));
    has(&table, &["0.800 cores", notes[0], "0.400 cores", notes[1], "0.100 cores"]);
    assert_eq!(table.matches("ran ").count(), 2, "{table}");
    let arguments = json!({"from": fleet.time(0), "until": fleet.time(50), "by": "version"});
    has(&call(&fleet.server.client(), "costs", arguments), &notes);
}

#[test]
fn short_paths_and_possible_bundles_have_inferred_kinds() {
    let fleet = fleet();
    fleet.push("mixed.cpu{team=data}", 30..40, "draw (rarepdf/page.py:4) 6000\n./dist/index.js:route:12 3000\n");
    for by in ["library", "function"] {
        let ran = fleet.run(30..40, &["top", "--by", by, "mixed"]);
        assert_eq!(words(&ran).matches("own code (inferred)").count(), 2, "{ran:?}");
    }
}

#[test]
fn a_library_has_a_row_for_each_of_its_kinds() {
    let fleet = Fleet::start();
    fleet.push("shop.cpu", 0..10, "os.ReadFile 6000\n");
    fleet.push("report.cpu", 0..10, "load (/app/venv/lib/python3.11/site-packages/os/util.py:3) 3000\n");
    let table = words(&fleet.run(0..10, &["top", "--by", "library"]));
    assert!(table.contains("standard library os") && table.contains("dependency os"), "{table}");
}

#[test]
fn the_table_has_the_change_and_names_what_cannot_be_added() {
    let fleet = fleet();
    fleet.push("report.cpu{team=data}", 30..40, "main (job.py:4);price (job.py:8) 6000\n");
    let ran = fleet.run(30..40, &["top", "--compare", "30m", "report"]);
    assert!(words(&ran).contains("\n1.00 cores 100.0% 1.00 cores +0.50 cores own code price (job.py)\n"), "{ran:?}");
    let ran = fleet.run(30..40, &["top", "--compare", "30m", "--by", "service"]);
    assert!(words(&ran).contains("\n0.00 cores 0.0% 0.00 cores -2.00 cores - shop\n"), "{ran:?}");

    push_pprof(&fleet, "waiting", [["wall", "nanoseconds"]; 2], &[["sleep", ""]], 600_000_000_000);
    let ran = fleet.run(0..10, &["top"]);
    assert!(ran.err.contains("cannot be added: wall:wall:nanoseconds:wall:nanoseconds of waiting."), "{ran:?}");
    assert!(words(&ran).starts_with("2.75 cores from "), "{ran:?}");

    assert!(fleet.run(0..10, &["top", "--library", "absent"]).err.contains("nothing matches"));
    for (query, says) in
        [("limit=0", "limit"), ("compare=soon", "compare"), ("sort=name", "sort"), ("query=a+vs+b", "vs")]
    {
        let (status, text) = fleet.server.client().try_get(&format!("/api/v1/costs?{query}")).expect("an answer");
        assert!(status == 400 && text.contains(says), "{query}: {status} {text}");
    }
}

#[test]
fn a_leak_is_the_first_row_of_a_comparison_and_memory_is_a_level() {
    let fleet = Fleet::start();
    let constant: String = (0..20).map(|n| format!("main;load;f{n} {}\n", 10 << 20)).collect();
    for (mib, shown) in [(20, "20.0"), (100, "100"), (300, "300")] {
        for minute in (0..120).step_by(3) {
            let stacks = format!("{constant}main;serve;leak {}\n", (mib << 20) * minute / 60);
            fleet.push(&format!("app{mib}.inuse_space"), minute..minute + 3, &stacks);
        }
        let ran = fleet.run(60..120, &["diff", &format!("app{mib}"), "--type", "inuse_space", "--offset", "1h"]);
        let first =
            words(&ran).lines().skip_while(|line| !line.ends_with("FUNCTION")).nth(1).unwrap_or_default().to_owned();
        assert!(first.contains(" grew ") && first.ends_with(&format!(" leak (+{shown} MiB an hour)")), "{ran:?}");
        assert!(ran.text().contains("cannot tell a leak from more use"), "{ran:?}");
    }
    let ran = fleet.run(60..120, &["top", "--type", "inuse_space", "--function", "load", "--by", "service"]);
    assert!(words(&ran).contains("0 MiB 0.0% 200 MiB - - app300\n"), "{ran:?}");
}

#[test]
fn a_part_of_an_hour_of_more_than_a_hundred_small_services_is_exact() {
    let flags = [
        "-validation.reject-older-than=0",
        "-compactor.summary-retention-period=500d",
        "-compactor.compaction-interval=1s",
    ];
    let start = (SystemClock::default().now_millis() / 3_600_000 - 5) * 3600;
    let mut fleet = Fleet { server: Server::start(&flags), start };
    // Each service uses one core in the first half of the hour, and three in the second.
    for service in 0..101 {
        for (minute, cores) in [(0, 1), (10, 1), (20, 1), (30, 3), (40, 3), (50, 3)] {
            let [from, until] = [minute, minute + 10].map(|minute| fleet.time(minute));
            let path = format!("/ingest?name=s{service}.cpu&format=folded&from={from}&until={until}&sampleRate=100");
            let stacks = format!("work {}\n", cores * 60_000);
            assert_eq!(fleet.server.client().post(&path, "", &[], stacks.as_bytes()).expect("a response").0, 200);
        }
    }
    fleet.server.stop();
    fleet.server.start_again();
    fleet.server.wait_for_log("summary written");
    for args in [&[][..], &["--exact"]] {
        assert_eq!(rows(&fleet, 20..60, args), json!([["work", 25_250, 25_250]]));
    }
    for rounding in ["hours", "none"] {
        let arguments = json!({"from": fleet.time(20), "until": fleet.time(60), "rounding": rounding});
        has(&call(&fleet.server.client(), "costs", arguments), &["Total: 25", "not partial"]);
    }
}

#[test]
fn prices_turn_cores_and_bytes_into_money() {
    let prices = ["-querier.price-core-month=30", "-querier.price-gib-month=4", "-querier.price-currency=EUR"];
    let fleet = Fleet::start_with(&prices);
    fleet.push("shop.cpu", 0..10, "main 12000\n");
    fleet.push("shop.inuse_space", 0..10, "main 536870912\n");
    fleet.push("shop.alloc_space", 0..10, "main 62914560\n");
    let total = |kind| words(&fleet.run(0..10, &["top", "--type", kind])).split(" from ").next().unwrap().to_owned();
    let totals = ["cpu", "inuse_space", "alloc_space"].map(total);
    assert_eq!(totals, ["2.00 cores (60.00 EUR/month)", "latest 512 MiB, mean 512 MiB (2.00 EUR/month)", "1.00 MiB/s"]);
    let brief = fleet.run(0..10, &["top"]);
    assert!(brief.err.contains("The price per month is a mean over only 10.0 min."), "{brief:?}");
}
