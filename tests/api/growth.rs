//! Tests the growth of levels within processes.

use flamestore_tests::Server;
use flamestore_tests::history::{FLAGS, Past};
use serde_json::{Value, json};

use crate::api::mcp::{call, has};
use crate::flamectl::{Ran, run};

const MIB: i64 = 1 << 20;

/// Returns the answers of flamectl and of the tool for agents, for the first minutes.
fn ask_clients(server: &Server, past: &Past, service: &str, minutes: i64) -> (Ran, String) {
    let [from, until] = [0, minutes].map(|minute| past.time_ms(minute).to_string());
    let ran = run(server, &["growth", service, "--from", &from, "--until", &until]);
    (ran, call(&server.client(), "growth", json!({"service": service, "from": from, "until": until})))
}

/// Returns the names of the rows in which a flag is set.
fn names_with<'a>(flag: &str, report: &'a Value) -> Vec<&'a str> {
    let rows = report["rows"].as_array().unwrap().iter().filter(|row| row[flag] == true);
    rows.map(|row| row["name"].as_str().unwrap()).collect()
}

#[test]
fn a_restart_does_not_hide_a_leak() {
    let server = Server::start(&FLAGS);
    let client = server.client();
    let past = Past::start();
    // The leak is 60 MiB an hour. A cache is filled once, and the halves of the range are equal.
    let stacks = |minute: i64| {
        let age = minute % 60;
        let cache = if age < 30 { MIB } else { 3 * MIB };
        format!(
            "main.main;main.load {}\nmain.serve;main.remember;bytes.Clone {}\nmain.serve;main.cache {cache}",
            300 * MIB,
            (age + 1) * MIB
        )
    };
    past.push_each(&client, "restarted.inuse_space", "", 0..120, stacks);
    past.push_each(&client, "replaced.inuse_space", "version=1", 0..60, stacks);
    past.push_each(&client, "replaced.inuse_space", "version=2", 60..120, stacks);
    for (service, processes) in [("restarted", 6), ("replaced", 4)] {
        let report = past.get(&client, "growth", 0..120, service);
        let rows = report["rows"].as_array().unwrap();
        assert_eq!(
            (rows[0]["name"].as_str(), rows[0]["caller"].as_str()),
            (Some("bytes.Clone"), Some("main.remember"))
        );
        assert!((rows[0]["perHour"].as_f64().unwrap() / MIB as f64 - 60.0).abs() < 3.0, "{report}");
        assert_eq!(Vec::from_iter(rows.iter().map(|row| row["isSteady"] == true)), [true, false, false], "{report}");
        assert_eq!(report["processes"], processes, "{report}");
    }
    let (ran, answer) = ask_clients(&server, &past, "restarted", 120);
    for text in [ran.text(), answer.as_str()] {
        has(text, &["MiB/h steady", "bytes.Clone, called by main.remember\n"]);
        has(text, &["may be leaks", "Sudden falls count as restarts"]);
    }
    has(&answer, &["Next: lines", r#""function":"main.remember""#, r#""profile_type":"inuse_space""#]);
    past.push_each(&client, "deployed.inuse_space", "version=1", 0..60, |_| stacks(0));
    past.push_each(&client, "deployed.inuse_space", "version=2", 60..120, stacks);
    let report = past.get(&client, "growth", 0..120, "deployed");
    let leak = &report["rows"][0];
    assert!(leak["isSteady"] == true && leak["processes"] == 3, "{report}");
    assert!((leak["perHour"].as_f64().unwrap() / MIB as f64 - 60.0).abs() < 3.0, "{report}");

    assert_eq!(past.get(&client, "growth", 0..10, "restarted")["processes"], 0);
    has(&ask_clients(&server, &past, "restarted", 10).1, &["Not judged. No process"]);
    has(ask_clients(&server, &past, "deployed", 60).0.text(), &["No function grows steadily."]);
    let range = format!("from={}&until={}", past.time_ms(0), past.time_ms(120));
    for (query, words) in [("%7B%7D", "several services"), ("cpu%7B%7D", "is a rate")] {
        let (status, text) = client.try_get(&format!("/api/v1/growth?query={query}&{range}")).expect("an answer");
        assert!(status == 400 && text.contains(words), "{text}");
    }
}

#[test]
fn the_one_pod_that_leaks_is_named_and_a_few_samples_are_no_leak() {
    let server = Server::start(&FLAGS);
    let client = server.client();
    let past = Past::start();
    for pod in 0..6 {
        let pace = if pod == 4 { 10 * MIB } else { MIB / 10 };
        let stacks = |minute: i64| format!("main.load {}\nmain.remember {}", 100 * MIB, (minute + 1) * pace);
        past.push_each(&client, "wide.inuse_space", &format!("pod=p{pod}"), 0..50, stacks);
    }
    let report = past.get(&client, "growth", 0..50, "wide");
    assert!(report["instances"] == 6 && report["unreadInstances"] == 3, "{report}");
    assert!(report["rows"][0]["processes"] == 1 && report["rows"][0]["instanceNames"] == json!(["p4"]), "{report}");
    has(ask_clients(&server, &past, "wide", 50).0.text(), &["main.remember (only in p4)", "were not read: 3."]);
    let report = past.get(&client, "regressions", 0..50, "wide");
    assert_eq!(report["regressions"][0]["instanceNames"], json!(["p4"]), "{report}");
}

#[test]
fn a_process_of_an_earlier_day_is_searched_unless_it_is_unchanged() {
    const DAY: i64 = 24 * 60;
    let server = Server::start(&FLAGS);
    let client = server.client();
    let past = Past::start();
    for (version, start, pace) in [(1, -3 * DAY, MIB / 4), (2, -2 * DAY, 0), (3, 0, 0)] {
        let stacks = |minute: i64| format!("main.load {}\nmain.remember {}", 900 * MIB, MIB + (minute - start) * pace);
        past.push_each(&client, "old.inuse_space", &format!("version={version}"), start..start + 120, stacks);
    }
    let report = past.get(&client, "growth", -3 * DAY..120, "old");
    let leak = &report["rows"][0];
    assert!(leak["name"] == "main.remember" && leak["isSteady"] == true && leak["processes"] == 3, "{report}");
    // The three pods of the first version, and one of the last.
    assert!(report["processes"] == 4 && report["unreadInstances"] == 5, "{report}");

    let killed =
        |minute: i64| format!("main.load {}\nmain.remember {}", 900 * MIB, 10 * MIB * (minute + 2 * DAY - 35).max(1));
    past.push_each(&client, "killed.inuse_space", "version=1", -2 * DAY..-2 * DAY + 70, killed);
    past.push_each(&client, "killed.inuse_space", "version=2", 0..120, |_| killed(-2 * DAY));
    let report = past.get(&client, "growth", -3 * DAY..120, "killed");
    assert!(report["rows"][0]["name"] == "main.remember" && report["rows"][0]["isSteady"] == true, "{report}");

    // The load falls faster than the leak grows.
    let evening = |minute: i64| {
        let age = minute + 2 * DAY;
        format!("main.serve {}\nmain.remember {}", (2000 - age) * MIB, (10 + age / 2) * MIB)
    };
    past.push_each(&client, "evening.inuse_space", "version=1", -2 * DAY..-2 * DAY + 120, evening);
    past.push_each(&client, "evening.inuse_space", "version=2", 0..120, |_| evening(-2 * DAY));
    let report = past.get(&client, "growth", -3 * DAY..120, "evening");
    assert!(report["rows"][0]["name"] == "main.remember" && report["rows"][0]["isSteady"] == true, "{report}");

    // The latest version has too few profiles to be judged.
    past.push_each(&client, "young.inuse_space", "version=1", -2 * DAY..-2 * DAY + 120, |_| killed(-2 * DAY));
    past.push_each(&client, "young.inuse_space", "version=2", 0..20, |_| killed(-2 * DAY));
    assert_ne!(past.get(&client, "growth", -3 * DAY..120, "young")["processes"], 0);
}

#[test]
fn a_young_process_that_has_seen_only_rising_load_has_no_leak() {
    let server = Server::start(&FLAGS);
    let client = server.client();
    let past = Past::start();
    // The load rises for an hour and falls for an hour.
    let stacks = |minute: i64| {
        let load = 60 - (minute % 120 - 60).abs();
        format!("main.load {}\nmain.serve {}\nmain.remember {}", 300 * MIB, (50 + load) * MIB, (1 + minute % 120) * MIB)
    };
    past.push_each(&client, "shop.inuse_space", "version=1", 0..120, stacks);
    past.push_each(&client, "shop.inuse_space", "version=2", 120..180, stacks);
    let report = past.get(&client, "growth", 0..180, "shop");
    assert_eq!(names_with("isSteady", &report), ["main.remember"], "{report}");
    assert_eq!(names_with("mayBeLoad", &report), ["main.serve"], "{report}");

    // A long range without a leak is followed by a search of its last hours, which have only the young process.
    let without_leak = |minute: i64| stacks(minute).rsplit_once('\n').unwrap().0.to_owned();
    past.push_each(&client, "calm.inuse_space", "version=1", -600..-480, |minute| without_leak(minute + 600));
    past.push_each(&client, "calm.inuse_space", "version=2", 120..180, without_leak);
    let report = past.get(&client, "growth", -600..180, "calm");
    assert!(report["processes"] == 4 && report["rows"][0]["isSteady"] == false, "{report}");

    // The function now grows far beyond what load has made of it.
    past.push_each(&client, "leaky.inuse_space", "version=1", 0..120, stacks);
    let leaks = |minute: i64| format!("main.load {}\nmain.serve {}", 300 * MIB, (50 + 3 * (minute - 120)) * MIB);
    past.push_each(&client, "leaky.inuse_space", "version=2", 120..180, leaks);
    let report = past.get(&client, "growth", 0..180, "leaky");
    assert!(report["rows"][0]["name"] == "main.serve" && report["rows"][0]["isSteady"] == true, "{report}");
}

#[test]
fn rising_load_that_is_spread_over_many_functions_is_no_leak_of_their_caller() {
    let server = Server::start(&FLAGS);
    let client = server.client();
    let past = Past::start();
    let spread = |mib: i64| {
        let handlers = (0..20).map(|number| format!("main.serve;main.handler{number} {}\n", mib * MIB / 20));
        format!("{}main.load {}", String::from_iter(handlers), 300 * MIB)
    };
    let listed = |service: &str, of_young_process: &dyn Fn(i64) -> String| {
        let name = format!("{service}.inuse_space");
        // The load rises for half an hour, and falls again.
        past.push_each(&client, &name, "version=1", 0..120, |minute| spread(200 - 4 * (minute - 60).abs().min(30)));
        past.push_each(&client, &name, "version=2", 120..180, |minute| of_young_process(minute - 120));
        let report = past.get(&client, "growth", 0..180, service);
        json!({"steady": names_with("isSteady", &report), "mayBeLoad": names_with("mayBeLoad", &report)})
    };
    assert_eq!(listed("calm", &|age| spread(80 + 2 * age)), json!({"steady": [], "mayBeLoad": ["main.serve"]}));
    // A leak below the earlier peak looks the same, so the answer is no all-clear.
    let (ran, answer) = ask_clients(&server, &past, "calm", 180);
    for text in [ran.text(), answer.as_str()] {
        has(text, &["+120 MiB/h load?", "main.serve"]);
        has(text, &["may be load or leaks.", "has also fallen"]);
    }

    assert_eq!(listed("large", &|age| spread(80 + 6 * age)), json!({"steady": ["main.serve"], "mayBeLoad": []}));
    let beside_load = |age: i64| format!("{}\nmain.remember {}", spread(80 + 2 * age), (100 + age / 2) * MIB);
    assert_eq!(listed("small", &beside_load), json!({"steady": ["main.remember"], "mayBeLoad": ["main.serve"]}));
}

#[test]
fn a_leak_of_twelve_versions_ago_is_listed() {
    let server = Server::start(&FLAGS);
    let client = server.client();
    let past = Past::start();
    for age in 0..13 {
        let start = -60 * age;
        let pace = if age == 12 { 2 * MIB } else { 0 };
        let stacks = |minute: i64| format!("main.load {}\nmain.remember {}", 900 * MIB, MIB + (minute - start) * pace);
        past.push_each(&client, "often.inuse_space", &format!("version={age}"), start..start + 60, stacks);
    }
    let report = past.get(&client, "growth", -720..60, "often");
    assert!(report["rows"][0]["isSteady"] == true && report["instances"] == 39, "{report}");
}

#[test]
fn a_profiler_that_cannot_see_a_leak_gives_no_all_clear() {
    let server = Server::start(&FLAGS);
    let client = server.client();
    let past = Past::start();
    past.push_each(&client, "jvm.inuse_space", "otel.scope.name=com.grafana.pyroscope/java", 0..10, |_| {
        format!("App.main {MIB}")
    });
    let report = past.get(&client, "growth", 0..10, "jvm");
    let reason = report["notJudged"].as_str().expect("a reason");
    let (ran, answer) = ask_clients(&server, &past, "jvm", 10);
    ran.failed(10, reason);
    has(&answer, &["Not judged.", reason]);
    let report = past.get(&client, "regressions", 0..10, "jvm");
    assert!(report["services"][0]["reason"].as_str().unwrap().contains("cannot see a leak"), "{report}");
}

#[test]
fn a_process_that_runs_out_of_memory_every_40_minutes_has_a_finding() {
    let server = Server::start(&FLAGS);
    let client = server.client();
    let past = Past::start();
    let stacks = |minute: i64| format!("main;load {}\nmain;leak {}", 100 * MIB, (minute % 40 + 1) * 10 * MIB);
    past.push_each(&client, "loop.inuse_space", "", 0..120, stacks);
    let report = past.get(&client, "regressions", 0..120, "loop");
    let finding = &report["regressions"][0];
    assert!(finding["kind"] == "growth" && finding["function"] == "leak", "{report}");
    assert!(report["services"][0]["reason"].as_str().is_some_and(|it| it.contains("count as restarts")), "{report}");
}

#[test]
fn two_slow_leaks_are_both_steady() {
    let server = Server::start(&FLAGS);
    let client = server.client();
    let past = Past::start();
    past.push_each(&client, "two.inuse_space", "", 0..60, |minute: i64| {
        let held = (100 + minute) * MIB;
        format!("main.load {}\nmain.remember {}\nmain.audit {held}", 40 * MIB, 2 * held)
    });
    let report = past.get(&client, "growth", 0..60, "two");
    for (row, name, per_hour) in [(0, "main.remember", 120.0), (1, "main.audit", 60.0)] {
        let row = &report["rows"][row];
        assert!(row["name"] == name && row["isSteady"] == true, "{report}");
        assert!((row["perHour"].as_f64().unwrap() / MIB as f64 - per_hour).abs() < 3.0, "{report}");
    }
}

#[test]
fn leaked_goroutines_of_a_library_are_named_by_their_first_function() {
    let server = Server::start(&FLAGS);
    let client = server.client();
    let past = Past::start();
    let reader = "net/http.(*persistConn).readLoop";
    past.push_each(&client, "conn.inuse_space", "", 0..60, |minute: i64| {
        let parked = |entry: &str, level: i64| format!("{entry};runtime.selectgo;runtime.gopark {}\n", level * MIB);
        parked(reader, minute + 1) + &parked("os/signal.loop", 100)
    });
    assert_eq!(past.get(&client, "growth", 0..60, "conn")["rows"][0]["name"], reader);
}

#[test]
fn a_leak_that_is_spread_over_many_functions_names_their_caller() {
    let server = Server::start(&FLAGS);
    let client = server.client();
    let past = Past::start();
    past.push_each(&client, "spread.inuse_space", "", 0..50, |minute: i64| {
        let held = (minute + 1) * MIB * 3 / 4;
        let leaves: Vec<String> = (0..20).map(|number| format!("main.keep;main.new{number} {held}")).collect();
        format!("main.load {}\n{}", 1024 * MIB, leaves.join("\n"))
    });
    let report = past.get(&client, "regressions", 0..50, "spread");
    assert_eq!(report["regressions"][0]["function"], "main.keep", "{report}");
}

#[test]
fn a_leak_that_one_pod_has_inlined_at_times_is_one_finding() {
    let server = Server::start(&FLAGS);
    let client = server.client();
    let past = Past::start();
    for (pod, inlined_from) in [("pod=a", 20), ("pod=b", 50)] {
        past.push_each(&client, "inlined.inuse_space", pod, 0..50, |minute: i64| {
            let in_callee = (minute + 1).min(inlined_from);
            let [callee, caller] = [in_callee, minute + 2 - in_callee].map(|minutes| minutes * 10 * MIB);
            format!("main.load {}\nmain.handle;main.remember {callee}\nmain.handle {caller}", 200 * MIB)
        });
    }
    let report = past.get(&client, "regressions", 0..50, "inlined");
    let functions = Vec::from_iter(report["regressions"].as_array().unwrap().iter().map(|it| &it["function"]));
    assert_eq!(functions, ["main.handle"], "{report}");
}
