//! Tests recording rules in clusters.

use flamestore_tests::member::{Member, shared_directory};
use flamestore_tests::prometheus::Prometheus;
use flamestore_tests::remote_write::{
    CPU_MATCHER, DELAYED, NO_DELAY, WriteReceiver, rule_metric, wait_until_recorded, write_to,
};
use flamestore_tests::tools::have;
use flamestore_tests::{Client, folded, until};
use serde_json::json;

use super::support::{now, start_with_ingesters};

fn add_rule(client: &Client) {
    let rule = json!({
        "id": "cpu", "metricName": "profiles_recorded_cpu", "matchers": [CPU_MATCHER], "groupBy": ["service_name"],
    });
    client.call("settings.v1.RecordingRulesService/UpsertRecordingRule", &rule);
}

fn push_at(client: &Client, at: i64, samples: i64) {
    assert_eq!(client.push_folded("api", at, &folded(&["main"], samples)).unwrap().0, 200);
}

#[test]
fn recording_rules_wait_for_an_absent_ingester() {
    let (receiver, dir) = (WriteReceiver::start(), tempfile::tempdir().unwrap());
    let flags = [shared_directory(dir.path()), DELAYED.map(String::from).into(), vec![write_to(receiver.addr())]];
    let mut members = start_with_ingesters(1, &flags.concat());
    let (front, end) = (members[1].server.client(), now() / 2 * 2 - 2);
    add_rule(&front);
    push_at(&front, end, 5);
    wait_until_recorded(&front);

    members.iter_mut().for_each(|member| _ = member.server.kill());
    // A distributor would not be ready without an ingester.
    let flags = [flags.concat(), vec![NO_DELAY.into()]].concat();
    members[1] = Member::start("front-1", "query-frontend,querier,store-gateway", &flags, &[]);
    let front = members[1].server.client();
    until("a partial result", || rule_metric(&front, "failures_total", "partial"));
    assert!(receiver.samples(end).is_empty());

    let gossip = members[1].gossip();
    members[0].start_again(&[gossip]);
    wait_until_recorded(&front);
    let series = "__name__=profiles_recorded_cpu,profiles_rule_id=cpu,service_name=api";
    assert_eq!(receiver.samples(end), [format!("{series} 0 50000000")]);
}

#[test]
#[ignore = "needs Prometheus and the real time"]
fn recording_rules_reach_prometheus_from_one_of_two_query_frontends() {
    if !have("prometheus", "prometheus", &["--version"]) {
        return;
    }
    let (prometheus, dir) = (Prometheus::start(|_| json!({})), tempfile::tempdir().unwrap());
    until("Prometheus", || prometheus.values("vector(1)"));
    let flags = [shared_directory(dir.path()), DELAYED.map(String::from).into(), vec![write_to(prometheus.addr())]];
    let flags = flags.concat();
    let mut members = vec![Member::start("back-0", "distributor,ingester,querier,store-gateway", &flags, &[])];
    members.push(Member::start("frontend-0", "query-frontend", &flags, &members));
    let (back, end) = (members[0].server.client(), now() / 2 * 2 - 4);
    add_rule(&members[1].server.client());
    // The last profile is in the future, for the second owner.
    for (at, samples) in [(end - 1, 3), (end, 4), (end + 2, 20), (end + 20, 100)] {
        push_at(&back, at, samples);
    }
    wait_until_recorded(&members[1].server.client());

    members[1].server.stop();
    members.truncate(1);
    for name in ["frontend-1", "frontend-2"] {
        members.push(Member::start(name, "query-frontend", &[&flags[..], &[NO_DELAY.into()]].concat(), &members));
    }
    let series = r#"profiles_recorded_cpu{service_name="api",profiles_rule_id="cpu"}"#;
    let recorded = |expr: String, wanted: f64| {
        until(&expr, || {
            prometheus.values(&expr).and_then(|found| (found == [wanted]).then_some(()).ok_or(format!("{found:?}")))
        });
    };
    recorded(format!("{series} @ {end}"), 7e7);
    recorded(format!("{series} @ {}", end + 2), 2e8);

    let owns = |member: &Member| rule_metric(&member.server.client(), "lag_seconds", "").is_ok();
    let owner = until("a single owner", || match [owns(&members[1]), owns(&members[2])] {
        [true, false] => Ok(1),
        [false, true] => Ok(2),
        both => Err(format!("{both:?}")),
    });
    members[owner].server.stop();
    wait_until_recorded(&members[3 - owner].server.client());
    recorded(format!("sum_over_time({series}[1h])"), 127e7);
    recorded(format!("count_over_time({series}[1h])"), 3.0);
}
