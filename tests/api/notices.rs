//! Tests the findings that are listed, but alert and fail a rollout only on request.

use flamestore_tests::history::{END, FLAGS, Past, USUAL, Work};
use flamestore_tests::{Client, Server, until};
use serde_json::{Value, json};

use super::regressions::{fields, start};
use crate::flamectl::run;

const HANDLER: &str = "net/http.(*conn).serve";
/// The samples of a thread in one profile.
const THREAD: i64 = 30_000;

/// Pushes a service whose wall time gets further stacks 40 minutes before the end. Its query ends then if `hangs`.
fn push_waiting(client: &Client, past: &Past, service: &str, further: &str, hangs: bool) {
    past.push(client, service, "", 120..END, USUAL);
    past.push_each(client, &format!("{service}.wall"), "", 120..END, |minute| {
        let is_late = minute >= END - 40;
        let query = if is_late && hangs { 0 } else { THREAD * 4 / 3 + minute };
        let usual = format!("main.main;net/http.Serve {THREAD}\n{HANDLER};main.list;database/sql.(*DB).Query {query}");
        format!("{usual}\n{}", if is_late { further } else { "" })
    });
}

fn pool(threads: i64) -> String {
    format!("{HANDLER};main.checkout;main.acquire;runtime.chanrecv1 {}\n", threads * THREAD)
}

#[test]
fn handlers_that_hang_are_listed_and_a_new_loop_that_sleeps_is_not() {
    let server = start(&[]);
    let past = Past::start();
    let client = server.client();
    push_waiting(&client, &past, "some", &pool(4), false);
    push_waiting(&client, &past, "all", &pool(2), true);
    push_waiting(&client, &past, "sleeps", &format!("main.main.func1;main.refresh;time.Sleep {THREAD}\n"), false);

    let report = past.get(&client, "regressions", 120..END, "");
    let expected = json!([["some", "main.acquire", "waiting"], ["all", "main.acquire", "waiting"]]);
    assert_eq!(fields(&report["notices"], &["service", "function", "topic"]), expected, "{report:#}");
    assert_eq!(report["regressions"], json!([]));

    let from = past.time_ms(120).to_string();
    let gate = |more: &[&str]| run(&server, &[&["regressions", "some", "--from", &from, "--fail"], more].concat());
    assert!(gate(&[]).text().contains("main.acquire"));
    gate(&["--fail-on-notices"]).failed(1, "some waits with 12.0 more threads");
}

#[test]
fn the_handlers_that_wait_in_a_shared_helper_are_named_unless_all_do() {
    let server = start(&[]);
    let past = Past::start();
    let client = server.client();
    for (service, factors) in [("some", [12, 10, 1]), ("all", [10, 10, 10])] {
        past.push(&client, service, "", 120..END, USUAL);
        past.push_each(&client, &format!("{service}.wall"), "", 120..END, |minute| {
            let line = |((handler, usual), factor): ((&str, i64), i64)| {
                let samples = if minute < END - 40 { usual } else { usual * factor };
                format!("{HANDLER};{handler};main.retry;main.call;net/http.Get {samples}\n")
            };
            [("main.quota", 2100), ("main.share", 2100), ("main.list", 14_000)]
                .into_iter()
                .zip(factors)
                .map(line)
                .collect()
        });
    }
    let named =
        |service| fields(&past.get(&client, "regressions", 120..END, service)["notices"], &["function", "call"]);
    assert_eq!(named("some"), json!([["main.quota", "main.call"], ["main.share", "main.call"]]));
    assert_eq!(named("all"), json!([["main.call", "net/http.Get"]]));
}

#[test]
fn connections_that_pile_up_do_not_hide_the_call_that_waits() {
    let server = start(&[]);
    let past = Past::start();
    let client = server.client();
    past.push(&client, "app", "", 120..END, USUAL);
    past.push_each(&client, "app.wall", "", 120..END, |minute| {
        let (waiting, idle) = match minute - 190 {
            ..0 => (THREAD / 10, THREAD),
            0..5 => (5 * THREAD, 30 * THREAD),
            _ => (5 * THREAD, 3 * THREAD / 2),
        };
        format!("{HANDLER};main.quota;net/http.Get {waiting}\nnet/http.(*persistConn).writeLoop {idle}\n")
    });
    let report = past.get(&client, "regressions", 120..END, "");
    assert_eq!(fields(&report["notices"], &["function"]), json!([["main.quota"]]), "{report:#}");
}

#[test]
fn a_wait_of_ten_minutes_is_listed_at_whichever_minute_it_starts() {
    let server = start(&[]);
    let past = Past::start();
    let client = server.client();
    for first in [END - 21, END - 20] {
        let service = format!("from{first}");
        for minute in 0..20 {
            let from = past.time_ms(first + minute) / 1000;
            let waiting = if minute < 10 { 20 } else { 1150 };
            let wall = format!("main.main;net/http.Serve 6000\n{HANDLER};main.quote;net/http.Get {waiting}\n");
            for (kind, stacks) in [("cpu", "main.main;main.work 3000\n"), ("wall", &wall)] {
                let path = format!("/ingest?name={service}.{kind}&from={from}&until={}&sampleRate=100", from + 60);
                assert_eq!(client.post(&path, "text/plain", &[], stacks.as_bytes()).expect("an answer").0, 200);
            }
        }
        let report = past.get(&client, "regressions", END - 60..END, &service);
        assert_eq!(fields(&report["notices"], &["function"]), json!([["main.quote"]]), "{report:#}");
    }
}

#[test]
fn a_fast_leak_of_goroutines_is_listed_after_half_an_hour() {
    let server = start(&[]);
    let past = Past::start();
    let client = server.client();
    past.push(&client, "app", "", 170..END, USUAL);
    let stacks = |leaked: i64| format!("main.worker;runtime.gopark 35\nmain.watchPrice;runtime.gopark {leaked}\n");
    past.push_each(&client, "app.goroutines", "", 170..END, |minute| stacks(1 + 24 * (minute - 200).max(0)));
    let report = past.get(&client, "regressions", 170..END, "");
    assert_eq!(fields(&report["notices"], &["function", "topic"]), json!([["main.watchPrice", "leak"]]), "{report:#}");
}

#[test]
fn an_episode_that_has_ended_is_listed_with_its_times_and_is_not_open() {
    let server = start(&[]);
    let past = Past::start();
    let client = server.client();
    for (minutes, extra) in [(0..120, 0.0), (120..160, 0.8), (160..END, 0.0)] {
        past.push(&client, "app", "", minutes, Work { extra, ..USUAL });
    }
    let report = past.get(&client, "regressions", 60..END, "");
    let listed = [&report["regressions"], &report["notices"]].map(|list| list.as_array().cloned().unwrap_or_default());
    let expected = json!([["resolved", past.time_ms(120), past.time_ms(160)]]);
    assert_eq!(fields(&json!(listed.concat()), &["state", "sinceMs", "endedMs"]), expected, "{report:#}");
}

#[test]
fn a_step_of_the_scheduler_without_a_deploy_is_only_listed() {
    let server = start(&[]);
    let past = Past::start();
    let client = server.client();
    past.push_each(&client, "app.cpu", "", 0..END, |minute| {
        let wakes = if minute < 120 { 300 } else { 900 };
        format!("main.main;main.render 15000\nmain.main;main.decode 9000\nruntime.mcall;runtime.wakep {wakes}\n")
    });
    let report = past.get(&client, "regressions", 60..END, "");
    assert_eq!(fields(&report["notices"], &["kind"]), json!([["change"]]), "{report:#}");
    assert_eq!(report["regressions"], json!([]));
}

#[test]
fn a_notice_has_the_metric_of_alerts_only_with_its_setting() {
    let past = Past::start();
    let mut server = Server::start(&[&FLAGS[..], &["-regressions.enabled=false"]].concat());
    push_waiting(&server.client(), &past, "shop", &pool(4), false);
    for alerts in [false, true] {
        server.stop();
        let flags =
            ["-regressions.evaluation-interval=1s".to_owned(), format!("-regressions.alert-on-notices={alerts}")];
        server.set_flags(flags.to_vec());
        server.start_again();
        let client = server.client();
        let metrics = until("an evaluation with a notice", || {
            let current: Value = client.get("/api/v1/regressions/current")?.parse().expect("JSON");
            let metrics = client.get("/metrics")?;
            let is_done = current["notices"][0]["state"] == "open" && metrics.contains("flamestore_regressions_open{");
            if is_done { Ok(metrics) } else { Err(current.to_string()) }
        });
        assert_eq!(metrics.contains(r#"function="main.acquire""#), alerts, "{metrics}");
    }
}
