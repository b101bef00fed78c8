//! Tests the thresholds and the presentation of advice. `senders.rs` tests its rules with real programs.

use std::ops::Range;

use flamestore_tests::history::{FLAGS, Past};
use flamestore_tests::{Client, Server};
use serde_json::{Value, json};

use crate::api::mcp::{call, follow, has};
use crate::flamectl::run;

const MINUTES: Range<i64> = 0..30;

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

/// Pushes three pods that work for half a core each. `waste` returns further stacks, in which 300 samples are 0.01 cores.
fn push(client: &Client, past: &Past, service: &str, minutes: Range<i64>, waste: impl Fn(i64) -> &'static str) {
    past.push_each(client, &format!("{service}.cpu"), "", minutes, |minute| {
        format!("main.serve;main.work 15000\n{}", waste(minute))
    });
}

#[test]
fn start_up_work_profilers_small_shares_and_short_data_give_no_advice() {
    const COMPILE: &str =
        "github.com/grafana/pyroscope-go.TagWrapper;main.check;regexp.MustCompile;regexp.compile 15000";
    let server = Server::start(&FLAGS);
    let client = server.client();
    let past = Past::start();
    push(&client, &past, "first", MINUTES, |minute| if minute == 0 { COMPILE } else { "" });
    push(&client, &past, "restarted", MINUTES, |minute| if minute % 25 == 0 { COMPILE } else { "" });
    push(&client, &past, "init", MINUTES, |_| "runtime.main;runtime.doInit;main.init;regexp.MustCompile 15000");
    push(&client, &past, "small", MINUTES, |_| "main.serve;main.check;regexp.MustCompile 300");
    push(&client, &past, "collects", MINUTES, |_| "runtime.gcBgMarkWorker;runtime.gcDrain 3000");
    push(&client, &past, "uploads", MINUTES, |_| "github.com/grafana/pyroscope-go.upload;regexp.MustCompile 15000");
    past.push_each(&client, "idle.cpu", "", MINUTES, |_| "main.work 30\nmain.check;regexp.MustCompile 30".to_owned());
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
        "main.serve;main.check;regexp.MustCompile;regexp.compile 6000\n\
         main.serve;main.a;main.a.deferwrap1;regexp.Compile 700\n\
         main.serve;main.b;regexp.Compile 500\nruntime.gcBgMarkWorker 7000\nruntime.bgsweep 800"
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
    let collection = &items(&report)[0];
    assert_eq!(collection["functionPattern"], r"^(?:runtime\.gcBgMarkWorker|runtime\.bgsweep)(?:$|[:)]|_\[)");
    assert!(collection["link"].as_str().unwrap().contains("gcBgMarkWorker%7Cruntime"), "{collection}");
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
    has(&answer, &["an item can be their start-up work"]);
    has(&follow(&client, &answer), &["runtime.gcBgMarkWorker"]);
    let (status, text) = client.try_get("/api/v1/advice?query=alloc_space%7B%7D").expect("an answer");
    assert!(status == 400 && text.contains("CPU time"), "{text}");
}
