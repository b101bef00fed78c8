//! Queries a query-frontend of this version while queriers of 0.7 run, which know only sums.

use flamestore_tests::client::{CPU, number};
use flamestore_tests::member::{Member, shared_directory};
use flamestore_tests::programs::binary;
use flamestore_tests::{Client, until};
use serde_json::json;

use super::open_upgrade::previous_release;
use super::support::now;

const OBJECTS: &str = "memory:inuse_objects:count::";

#[test]
#[ignore = "run it with `cargo xtask upgrade-test`"]
fn gauges_and_rates_are_right_beside_a_querier_of_the_previous_release() {
    let dir = tempfile::tempdir().unwrap();
    let flags = shared_directory(dir.path());
    let roles = "distributor,ingester,querier,store-gateway";
    let mut members = vec![Member::start_as(previous_release(), "old", roles, &flags, &[])];
    let from = now() - 600;
    for at in [from, from + 60] {
        for (name, count) in [("inuse_objects", 7), ("cpu", 6000)] {
            let path = format!("/ingest?name=shop.{name}&from={at}&until={}&sampleRate=100", at + 60);
            let sent = members[0].server.client().post(&path, "text/plain", &[], format!("main {count}\n").as_bytes());
            assert_eq!(sent.unwrap().0, 200);
        }
    }
    members.push(Member::start_as(binary(), "frontend", "query-frontend", &flags, &members));
    let client = members[1].server.client().with_header("X-Grafana-Org-Id", "1");
    until("the old querier", || client.whole_cpu("{}", from, from + 120));
    check(&client, from);

    members.push(Member::start_as(binary(), "querier", "querier", &flags, &members));
    // The queriers take turns.
    (0..4).for_each(|_| check(&client, from));
}

fn check(client: &Client, from: i64) {
    let call = |method: &str, profile_type: &str| {
        let request = json!({
            "profileTypeID": profile_type, "labelSelector": "{}", "start": from * 1000, "end": (from + 120) * 1000, "step": 15,
        });
        client.call(&format!("querier.v1.QuerierService/{method}"), &request)
    };
    assert_eq!(number(&call("SelectMergeStacktraces", OBJECTS)["flamegraph"]["total"]), 7);
    assert_eq!(number(&call("SelectMergeProfile", OBJECTS)["sample"][0]["value"][0]), 7);
    for (profile_type, expected) in [(OBJECTS, 7.0), (CPU, 15e9)] {
        let series = call("SelectSeries", profile_type);
        let points = series["series"][0]["points"].as_array().unwrap();
        assert_eq!(Vec::from_iter(points.iter().map(|point| point["value"].as_f64().unwrap().round())), [expected; 8]);
    }
}
