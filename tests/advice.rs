//! Tests advice with recordings of real programs. `advice/README.md` describes them.

use std::ops::Range;

use flamestore_pprof::encode::encode_profile;
use flamestore_tests::history::{FLAGS, Past};
use flamestore_tests::{Client, Server};
use serde_json::{Value, json};

use crate::api::mcp::{call, follow, has};
use crate::flamectl::run;

/// Each program with its rules and their callers.
const WASTE: [(&str, &[(&str, &str)]); 4] = [
    (
        "go",
        &[
            ("garbage-collection", ""),
            ("key-parse", "main.sign"),
            ("logging", "main.audit"),
            ("regex-compile", "main.validate"),
            ("stack-trace", "main.reject"),
            ("template-compile", "main.render"),
            // The transport connects in a goroutine of its own.
            ("tls-handshake", ""),
        ],
    ),
    (
        "python",
        &[
            ("client-creation", "link"),
            ("key-parse", "sign"),
            ("logging", "audit"),
            ("regex-compile", "route"),
            ("schema-compile", "validate"),
            ("stack-trace", "reject"),
            ("template-compile", "render"),
            ("tls-handshake", "fetch_price"),
        ],
    ),
    (
        "java",
        &[
            ("key-parse", "com/acme/shop/Worker.sign"),
            ("logging", "com/acme/shop/Worker.audit"),
            ("regex-compile", "com/acme/shop/Worker.validate"),
            ("serializer-creation", "com/acme/shop/Worker.serialize"),
            ("stack-trace", "com/acme/shop/Worker.reject"),
            ("tls-handshake", "com/acme/shop/Worker.fetchPrice"),
        ],
    ),
    (
        "node",
        &[
            ("key-parse", "./app.js:sign"),
            ("logging", "./app.js:auditOrder"),
            ("schema-compile", "./app.js:validate"),
            ("template-compile", "./app.js:notify"),
            ("template-compile", "./app.js:render"),
            // The handshake starts in a callback of the socket.
            ("tls-handshake", ""),
        ],
    ),
];
const MINUTES: Range<i64> = 0..30;

/// Pushes a recording as the profile of each of some minutes.
fn replay(client: &Client, past: &Past, service: &str, minutes: Range<i64>) {
    let path = format!("{}/advice/recordings/{service}.pb.gz", env!("CARGO_MANIFEST_DIR"));
    let mut profile = flamestore_pprof::decode(&std::fs::read(path).expect("a recording"), 0).expect("a profile");
    for minute in minutes {
        profile.time_nanos = past.time_ms(minute) * 1_000_000;
        profile.duration_nanos = 60_000_000_000;
        let path = format!("/ingest?name={service}&format=pprof");
        let (status, text) =
            client.post(&path, "application/octet-stream", &[], &encode_profile(&profile)).expect("an answer");
        assert_eq!(status, 200, "{text}");
    }
}

fn items(report: &Value) -> &[Value] {
    report["advice"].as_array().expect("a list")
}

fn rules_of<'a>(report: &'a Value, service: &str) -> Vec<(&'a str, &'a str)> {
    let own = items(report).iter().filter(|item| item["service"] == service);
    let mut rules: Vec<_> =
        own.map(|item| (item["rule"].as_str().unwrap(), item["caller"].as_str().unwrap_or(""))).collect();
    rules.sort_unstable();
    rules
}

#[test]
fn each_rule_is_found_in_a_real_program_and_is_gone_after_its_remedy() {
    let server = Server::start(&FLAGS);
    let client = server.client();
    let past = Past::start();
    for (language, _) in WASTE {
        // The recordings of Node.js have fewer samples.
        let minutes = if language == "node" { 12 } else { 3 };
        replay(&client, &past, &format!("{language}-wasteful"), 0..minutes);
        replay(&client, &past, &format!("{language}-remedied"), 0..minutes);
    }
    let fleet = past.get(&client, "advice", MINUTES, "");
    for (language, expected) in WASTE {
        let service = format!("{language}-wasteful");
        assert_eq!(rules_of(&fleet, &service), expected, "{service}");
        assert_eq!(rules_of(&past.get(&client, "advice", MINUTES, &service), &service), expected, "{service}");
        assert_eq!(rules_of(&fleet, &format!("{language}-remedied")), [], "{language}");
    }
    assert_eq!((&fleet["services"], &fleet["notJudged"]), (&json!(8), &json!([])));
    assert!(items(&fleet).is_sorted_by(|a, b| a["cost"].as_f64() >= b["cost"].as_f64()), "{fleet}");

    let manual = include_str!("../docs/using/advice.md");
    let documented =
        manual.lines().skip_while(|line| !line.starts_with("| rule |")).skip(2).take_while(|line| !line.is_empty());
    let mut documented: Vec<&str> = documented.filter_map(|line| line.split('`').nth(1)).collect();
    let mut found: Vec<&str> = WASTE.iter().flat_map(|(_, rules)| rules.iter().map(|(rule, _)| *rule)).collect();
    documented.sort_unstable();
    found.sort_unstable();
    found.dedup();
    assert_eq!(found, documented);
}

/// Pushes three pods that work for half a core each. `waste` returns further stacks, in which 300 samples are 0.01 cores.
fn push(client: &Client, past: &Past, service: &str, minutes: Range<i64>, waste: impl Fn(i64) -> &'static str) {
    past.push_each(client, &format!("{service}.cpu"), "", minutes, |minute| {
        format!("main.serve;main.work 15000\n{}", waste(minute))
    });
}

#[test]
fn start_up_work_small_shares_and_short_data_give_no_advice() {
    const COMPILE: &str = "main.serve;main.check;regexp.MustCompile;regexp.compile 15000";
    let server = Server::start(&FLAGS);
    let client = server.client();
    let past = Past::start();
    push(&client, &past, "first", MINUTES, |minute| if minute == 0 { COMPILE } else { "" });
    push(&client, &past, "restarted", MINUTES, |minute| if minute % 25 == 0 { COMPILE } else { "" });
    push(&client, &past, "init", MINUTES, |_| "runtime.main;runtime.doInit;main.init;regexp.MustCompile 15000");
    push(&client, &past, "small", MINUTES, |_| "main.serve;main.check;regexp.MustCompile 300");
    push(&client, &past, "collects", MINUTES, |_| "runtime.gcBgMarkWorker;runtime.gcDrain 3000");
    push(&client, &past, "short", 0..5, |_| COMPILE);
    push(&client, &past, "since", MINUTES, |minute| if minute >= 20 { COMPILE } else { "" });
    push(&client, &past, "fixed", MINUTES, |minute| if minute < 20 { COMPILE } else { "" });
    let report = past.get(&client, "advice", MINUTES, "");
    assert_eq!(
        (items(&report).len(), rules_of(&report, "since")),
        (1, vec![("regex-compile", "main.check")]),
        "{report}"
    );
    assert_eq!(report["notJudged"], json!(["short"]));
}

#[test]
fn the_idle_time_of_node_does_not_hide_waste() {
    let server = Server::start(&FLAGS);
    let client = server.client();
    let past = Past::start();
    let stacks =
        ":(idle):0 9000\n./app.js:serve:3 900\n./app.js:sign:9;node:internal/crypto/keys:createPrivateKey:7 100";
    past.push_each(&client, "quiet.cpu", "", MINUTES, |_| stacks.to_owned());
    let report = past.get(&client, "advice", MINUTES, "");
    assert_eq!(
        (rules_of(&report, "quiet"), &items(&report)[0]["share"]),
        (vec![("key-parse", "./app.js:sign")], &json!(0.01))
    );
}

#[test]
fn advice_has_its_measured_cost_its_callers_and_a_link_in_the_api_flamectl_and_mcp() {
    let server = Server::start(&FLAGS);
    let client = server.client();
    let past = Past::start();
    push(&client, &past, "shop", MINUTES, |_| {
        "main.serve;main.check;regexp.MustCompile;regexp.compile 6000\nmain.serve;main.a;regexp.Compile 700\n\
         main.serve;main.b;regexp.Compile 500\nruntime.gcBgMarkWorker 7800"
    });
    past.push_each(&client, "shop.alloc_space", "", MINUTES, |_| {
        "main.serve;main.load;bytes.Clone 900\nmain.serve;main.work 100".to_owned()
    });
    let report = past.get(&client, "advice", MINUTES, "shop");
    let describe = |item: &Value| {
        let cost = item["cost"].as_f64().unwrap();
        format!("{} {} {} {cost:.3}", item["function"], item["caller"], item["otherCallers"]).replace('"', "")
    };
    assert_eq!(
        Vec::from_iter(items(&report).iter().map(describe)),
        [
            "runtime.gcBgMarkWorker main.load 0 0.780",
            "regexp.MustCompile main.check 0 0.600",
            "regexp.Compile main.a 1 0.120"
        ]
    );
    let link = items(&report)[1]["link"].as_str().unwrap();
    assert!(
        link.starts_with("/explore?query=") && link.ends_with("&keep=regexp.MustCompile&keep=main.check"),
        "{link}"
    );

    let [from, until] = [MINUTES.start, MINUTES.end].map(|minute| past.time_ms(minute).to_string());
    let rows = [
        "0.780 cores 26.0% shop garbage-collection runtime.gcBgMarkWorker; main.load allocates most",
        "0.600 cores 20.0% shop regex-compile regexp.MustCompile, called by main.check",
        "Compile it once",
    ];
    has(run(&server, &["advice", "--from", &from, "--until", &until]).text(), &rows);
    let answer = call(&client, "advice", json!({"from": from, "until": until}));
    has(&answer, &rows);
    has(&follow(&client, &answer), &["runtime.gcBgMarkWorker"]);
    let (status, text) = client.try_get("/api/v1/advice?query=alloc_space%7B%7D").expect("an answer");
    assert!(status == 400 && text.contains("CPU time"), "{text}");
}
