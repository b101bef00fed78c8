//! Tests `flamectl refusals`, and the gates of a service whose profiles were refused.

use flamestore_tests::Server;
use flamestore_tests::client::CPU;
use flamestore_tests::history::{END, FLAGS, Past, USUAL};
use serde_json::json;

use crate::flamectl::fleet::{Fleet, words};
use crate::flamectl::run;

const STACKS: &str = "main;work 3000\nmain;rest 3000\n";

fn refuse(server: &Server, parameters: &str) {
    let answer = server.client().post(&format!("/ingest?{parameters}"), "text/plain", &[], b"main many\n");
    assert_eq!(answer.unwrap().0, 422);
}

#[test]
fn no_condition_is_decided_in_a_range_with_a_refusal_even_if_no_profile_follows() {
    let fleet = Fleet::start();
    for (service, team) in [("app", "a"), ("other", "b")] {
        for version in [1, 2] {
            fleet.push(&format!("{service}.cpu{{team={team},version={version}}}"), 0..10, STACKS);
        }
    }
    assert_eq!(run(&fleet.server, &["refusals"]).text(), "no refusals\n");
    refuse(&fleet.server, &format!("name=app.cpu&format=folded&from={}&until={}", fleet.time(10), fleet.time(11)));

    let diff = |service: &str, minutes, condition: &str| {
        let [left, right] = [1, 2].map(|version| format!("{{service_name=\"{service}\",version=\"{version}\"}}"));
        fleet.run(minutes, &["diff", &left, &right, "--fail-if", condition])
    };
    for condition in ["regression>5%", "total>5%", "total<5%"] {
        let ran = diff("app", 0..12, condition);
        ran.failed(9, "the server has refused profiles");
        assert!(words(&ran).contains("Refused profiles") && words(&ran).contains("undecided"), "{ran:?}");
    }
    diff("app", 0..9, "total>5%").text();
    diff("other", 0..12, "total>5%").text();
    let diff_of = |matcher: &str| {
        let [left, right] = [1, 2].map(|version| format!("{{{matcher},version=\"{version}\"}}"));
        fleet.run(0..12, &["diff", &left, &right, "--fail-if", "total>5%"])
    };
    diff_of(r#"service_name=~"ap.*""#).failed(9, "the server has refused profiles");
    diff_of(r#"service_name!="other""#).failed(9, "the server has refused profiles");
    diff_of(r#"service_name=~"oth.*""#).text();
    diff_of(r#"team="a""#).failed(9, "the server has refused profiles");
    diff_of(r#"team="b""#).text();
    assert!(fleet.run(0..12, &["query", "{}", "-o", "json"]).text().contains("refused-profiles"));
    assert!(fleet.run(0..12, &["query", "app", "-o", "json"]).text().contains("refused-profiles"));
    let grafana = fleet.server.client().with_header("user-agent", "Grafana/13.0.0");
    let [start, end] = [0, 12].map(|minute| fleet.time(minute) * 1000);
    let question = json!({"profileTypeID": CPU, "labelSelector": "{service_name=\"app\"}", "start": start, "end": end});
    let graph = grafana.call("querier.v1.QuerierService/SelectMergeStacktraces", &question);
    assert!(graph.to_string().contains("Refused profiles"), "{graph}");

    let listed = words(&run(&fleet.server, &["refusals"]));
    assert!(listed.starts_with("SERVICE TENANT PROFILES LAST REASON ERROR AND REMEDY\napp anonymous 1 "), "{listed}");
    assert!(listed.contains(" unreadable-upload ") && listed.contains("Remedy: correct the file"), "{listed}");
    assert_eq!(run(&fleet.server, &["refusals", "-o", "json"]).json()[0]["service"], "app");
}

#[test]
fn a_rollout_does_not_pass_after_a_refusal_and_a_restart() {
    let mut server = Server::start(&FLAGS);
    let past = Past::start();
    past.push(&server.client(), "app", "version=1", 140..200, USUAL);
    past.push(&server.client(), "app", "version=2", 200..END - 5, USUAL);
    let gate = |server: &Server| run(server, &["regressions", "--fail", "--service", "app", "--version", "2"]);
    gate(&server).text();

    refuse(&server, "name=app.cpu&format=folded");
    gate(&server).failed(9, "app: some profiles were refused");
    past.push(&server.client(), "app", "version=2", END - 5..END, USUAL);
    server.stop();
    server.start_again();
    gate(&server).failed(9, "app: some profiles were refused");
}
