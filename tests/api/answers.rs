//! Tests that comparisons and findings lead to the right side, the right pods and own code.

use flamestore_tests::client::CPU;
use flamestore_tests::history::{END, FLAGS, Past, SLOWER, USUAL};
use flamestore_tests::{Client, Server, until};
use serde_json::{Value, json};

use super::mcp::{call, has};
use crate::flamectl::run;

#[test]
fn the_graph_of_a_comparison_is_that_of_diff() {
    let server = Server::start(&FLAGS);
    let client = server.client();
    let past = Past::start();
    past.push(&client, "shop", "", 0..30, USUAL);
    past.push(&client, "shop", "", 30..60, SLOWER);
    // `Diff` includes the end of its range.
    let side = |from: i64, before_end_ms: i64| json!({"profileTypeID": CPU, "labelSelector": "{}", "start": past.time_ms(from), "end": past.time_ms(from + 30) - before_end_ms});
    let diff = client.call("querier.v1.QuerierService/Diff", &json!({"left": side(0, 1), "right": side(30, 1)}));
    let number = |text: &Value| text.as_str().unwrap().parse::<i64>().unwrap();
    let levels = diff["flamegraph"]["levels"].as_array().unwrap().iter();
    let levels =
        Vec::from_iter(levels.map(|level| Vec::from_iter(level["values"].as_array().unwrap().iter().map(number))));

    let mut body = json!({"left": side(0, 0), "right": side(30, 0)});
    let without_graph = client.call("api/v1/compare", &body);
    body["graph"] = json!({});
    let mut report = client.call("api/v1/compare", &body);
    let graph = report.as_object_mut().unwrap().remove("graph").unwrap();
    assert_eq!((&graph["names"], &graph["levels"]), (&diff["flamegraph"]["names"], &json!(levels)));
    let cause = &report["rows"][0]["name"];
    assert!(graph["origins"].as_array().unwrap().iter().any(|origin| origin["name"] == *cause), "{graph}");
    assert_eq!(report, without_graph);
}

#[test]
fn the_earlier_side_is_the_baseline_if_the_sides_differ_only_in_time() {
    let server = Server::start(&FLAGS);
    let client = server.client();
    let past = Past::start();
    past.push(&client, "shop", "", 0..30, USUAL);
    past.push(&client, "shop", "", 30..60, SLOWER);
    let compare = |earlier_selector: &str, baseline: &str| {
        let side = |selector: &str, from: i64| json!({"profileTypeID": CPU, "labelSelector": selector, "start": past.time_ms(from), "end": past.time_ms(from + 30)});
        let body = json!({"left": side("{}", 30), "right": side(earlier_selector, 0), "baseline": baseline});
        let report = client.call("api/v1/compare", &body);
        (report["swapped"] == true, report["breakdown"]["causes"][0]["kind"].clone())
    };
    assert_eq!(compare("{}", "earlier"), (true, json!("slower")));
    assert_eq!(compare("{}", "left"), (false, json!("faster")));
    assert_eq!(compare(r#"{pod="1"}"#, "earlier"), (false, json!("faster")));

    let [start, middle, end] = [0, 30, 60].map(|minute| past.time_ms(minute).to_string());
    let question = r#"{service="shop"} vs {service="shop", offset=30m}"#;
    let arguments = ["diff", question, "--from", &middle, "--until", &end, "--fail-if", "regression>5%"];
    run(&server, &arguments).failed(1, "the earlier one is the baseline");
    let arguments = json!({"from": start, "until": middle, "baseline_from": middle, "baseline_until": end});
    has(&call(&client, "compare", arguments), &["\nslower "]);
}

#[test]
fn the_daily_cycle_is_no_noise_of_a_week_that_starts_at_any_hour() {
    const HOUR: i64 = 3600;
    const WEEK_HOURS: i64 = 7 * 24;
    let server = Server::start(&FLAGS);
    let client = server.client();
    let midnight = (Past::start().time_ms(0) / 1000 / (24 * HOUR) - 15) * 24 * HOUR;
    for hour in 9..9 + 2 * WEEK_HOURS {
        let load = if hour % 24 < 10 { 40_000 } else { 160_000 };
        let samples = if hour < 9 + WEEK_HOURS { load } else { load * 103 / 100 };
        let [from, until] = [hour, hour + 1].map(|hour| midnight + hour * HOUR);
        let path = format!("/ingest?name=shop.cpu&format=folded&from={from}&until={until}&sampleRate=100");
        let (status, text) = client.post(&path, "text/plain", &[], format!("main;work {samples}").as_bytes()).unwrap();
        assert_eq!(status, 200, "{text}");
    }
    let side = |hour: i64, hours: i64| {
        let [start, end] = [hour, hour + hours].map(|hour| (midnight + hour * HOUR) * 1000);
        json!({"profileTypeID": CPU, "labelSelector": "{}", "start": start, "end": end})
    };
    let compare = |left: Value, right: Value| {
        let report = client.call("api/v1/compare", &json!({"left": left, "right": right}));
        ["change", "noise"].map(|field| report[field].as_f64().unwrap())
    };
    let [change, noise] = compare(side(9, WEEK_HOURS), side(9 + WEEK_HOURS, WEEK_HOURS));
    assert!((change - 0.03).abs() < 0.002 && noise < 0.01, "{change} ± {noise}");
    // One side has a further night, and the other a further day. That alone adds 10 %.
    let [change, noise] = compare(side(24, 130), side(34 + WEEK_HOURS, 134));
    assert!((change - 0.134).abs() < 0.005 && noise > 0.1, "{change} ± {noise}");
}

/// Pushes an hour of a version. `stacks` returns those of each pod.
fn push_version(client: &Client, past: &Past, version: i64, pods: usize, stacks: impl Fn(usize) -> String) {
    for minute in (60 * version..60 * (version + 1)).step_by(10) {
        for pod in 0..pods {
            let [from, until] = [minute, minute + 10].map(|minute| past.time_ms(minute) / 1000);
            let name = format!("shop.cpu%7Bversion={version},pod={version}-{pod}%7D");
            let path = format!("/ingest?name={name}&format=folded&from={from}&until={until}&sampleRate=100");
            assert_eq!(client.post(&path, "text/plain", &[], stacks(pod).as_bytes()).expect("an answer").0, 200);
        }
    }
}

fn findings(client: &Client, past: &Past) -> Vec<Value> {
    past.get(client, "regressions", 0..120, "")["regressions"].as_array().expect("a list").clone()
}

#[test]
fn a_finding_counts_the_pods_that_changed() {
    let server = Server::start(&FLAGS);
    let client = server.client();
    let past = Past::start();
    let stacks =
        |sign: usize| format!("main.serve;main.Write 600\nmain.serve;main.Total 300\nmain.serve;main.Sign {sign}");
    push_version(&client, &past, 0, 12, |pod| stacks(40 + 40 * (pod % 2)));
    push_version(&client, &past, 1, 12, |pod| {
        stacks(if [0, 5, 7].contains(&pod) { 1200 } else { 40 + 40 * (pod % 2) })
    });
    let found = findings(&client, &past);
    assert_eq!(
        (&found[0]["function"], &found[0]["instances"]),
        (&json!("main.Sign"), &json!({"affected": 3, "total": 12}))
    );
}

#[test]
fn a_pod_that_always_had_more_of_a_function_is_not_named_for_a_growth_in_all() {
    // The values are those of pod 1 and of each other pod.
    let named = |before: [usize; 2], after: [usize; 2]| {
        let server = Server::start(&FLAGS);
        let client = server.client();
        let past = Past::start();
        for (version, [leader, other]) in [(0, before), (1, after)] {
            push_version(&client, &past, version, 12, |pod| {
                let sign = if pod == 1 { leader } else { other };
                format!("main.serve;main.Write 20011\nmain.serve;main.Sign {sign}\nmain.serve;main.Log 1")
            });
        }
        let side = |from: i64| json!({"profileTypeID": CPU, "labelSelector": "{}", "start": past.time_ms(from), "end": past.time_ms(from + 60) - 1});
        let row = client.call("api/v1/compare", &json!({"left": side(0), "right": side(60)}))["rows"][0].clone();
        assert_eq!([&row["name"], &row["kind"]], ["main.Sign", "slower"], "{row}");
        row["instanceNames"].clone()
    };
    assert_eq!(named([1000, 1000], [30_000, 1000]), json!(["1-1"]));
    assert_eq!(named([30_000, 100], [31_000, 1100]), Value::Null);
}

#[test]
fn more_requests_beside_a_constant_background_give_no_finding_and_hide_none() {
    let named = |after: [u32; 3]| {
        let server = Server::start(&FLAGS);
        let client = server.client();
        let past = Past::start();
        for (version, [list, show, save]) in [(0, [6000; 3]), (1, after)] {
            let serve = "net/http.(*conn).serve;net/http.(*ServeMux).ServeHTTP";
            let stacks = format!(
                "{serve};main.list {list}\n{serve};main.show {show}\n{serve};main.save {save}\n\
                 runtime.mcall;runtime.schedule 3000\ndatabase/sql.(*DB).connectionCleaner 3000"
            );
            push_version(&client, &past, version, 2, |_| stacks.clone());
        }
        Vec::from_iter(findings(&client, &past).iter().map(|finding| finding["function"].clone()))
    };
    assert_eq!(named([12_000; 3]), Vec::<Value>::new());
    assert_eq!(named([12_000, 12_000, 16_000]), ["main.save"]);
    assert_eq!(named([15_000, 13_000, 6000]), ["main.list", "main.show"]);
}

#[test]
fn an_answer_says_that_many_workloads_are_examined_together() {
    let server = Server::start(&FLAGS);
    let client = server.client();
    let past = Past::start();
    past.push_each(&client, "jobs.cpu", "namespace=shop,workload=job", 0..120, |_| "main;work 3000".to_owned());
    for job in 0..50 {
        let labels = format!("namespace=shop,workload=job{job}");
        past.push_each(&client, "jobs.cpu", &labels, 100..105, |_| "main;work 3000".to_owned());
    }
    let checks = past.get(&client, "regressions", 60..120, "jobs")["services"].clone();
    assert_eq!(checks.as_array().expect("a list").len(), 1, "{checks}");
    assert!(checks[0]["reason"].as_str().is_some_and(|reason| reason.contains("examined together")), "{checks}");
}

#[test]
fn work_in_a_greenlet_has_the_caller_of_its_asynchronous_twin() {
    let server = Server::start(&FLAGS);
    let client = server.client();
    let past = Past::start();
    let usual = "run (asyncio/events.py:80);list (shop/api.py:7);score (shop/api.py:30) 9000\n\
        Session.execute (sqlalchemy/orm/session.py:9) 3000\n";
    let more = "run (asyncio/events.py:80);count (shop/api.py:40);AsyncSession.scalar (sqlalchemy/ext/asyncio/session.py:5) 20\n\
        Session.scalar (sqlalchemy/orm/session.py:20) 4000";
    push_version(&client, &past, 0, 1, |_| usual.to_owned());
    push_version(&client, &past, 1, 1, |_| format!("{usual}{more}"));
    let found = findings(&client, &past);
    let names = [&found[0]["function"], &found[0]["caller"]];
    assert_eq!(names, ["Session.scalar (sqlalchemy/orm/session.py)", "count (shop/api.py)"]);
}

#[test]
fn a_new_service_is_not_judged_yet() {
    let mut server = Server::start(&[&FLAGS[..], &["-regressions.enabled=false"]].concat());
    let client = server.client();
    let past = Past::start();
    past.push_each(&client, "old.cpu", "", END - 100..END, |_| "main;work 3000".to_owned());
    past.push_each(&client, "new.cpu", "", END - 10..END, |_| "main;work 3000".to_owned());
    past.push_each(&client, "young.cpu", "", END - 60..END, |_| "main;work 3000".to_owned());
    // An evaluation between the pushes could find too few samples, and count them again only after 15 minutes.
    server.stop();
    server.set_flags(vec!["-regressions.evaluation-interval=1s".to_owned()]);
    server.start_again();
    let client = server.client();
    let expected = json!({"judged": 1, "notJudged": 2, "notJudgedNames": ["new", "young"]});
    until("an evaluation of all services", || {
        let current: Value =
            serde_json::from_str(&client.get("/api/v1/regressions/current").expect("an answer")).expect("JSON");
        if current["services"] == expected { Ok(()) } else { Err(current.to_string()) }
    });
}
