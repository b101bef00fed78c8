//! Tests a cluster with one process for each role.

use flamestore_tests::member::{Member, shared_directory};
use flamestore_tests::traces::Collector;
use flamestore_tests::{Server, folded, until};
use serde_json::{Value, json};

use super::support::{at, is, metric, now, start_all_roles, total};

#[test]
fn a_cluster_returns_the_same_results_as_one_server() {
    let dir = tempfile::tempdir().expect("a directory");
    let traces = Collector::start();
    let mut members = start_all_roles(&[shared_directory(dir.path()), traces.flags().to_vec()].concat());
    let alone = Server::start(&[]);
    let (distributor, frontend) =
        (at(&mut members, "distributor").server.client(), at(&mut members, "query-frontend").server.client());
    let start = now() - 60;
    for (n, service) in ["api", "web", "api", "db"].into_iter().enumerate() {
        let stacks = format!("{}{}", folded(&["main", "work"], 3 + n as i64), folded(&["main", "idle"], 2));
        for client in [&distributor, &alone.client()] {
            assert_eq!(client.push_folded(service, start + n as i64, &stacks).expect("an answer").0, 200);
        }
    }
    let range = json!({"start": (start - 10) * 1000, "end": (start + 100) * 1000});
    let with = |more: Value| {
        let mut all = range.clone();
        for (key, value) in more.as_object().expect("an object") {
            all[key] = value.clone();
        }
        all
    };
    let cpu = flamestore_tests::client::CPU;
    let calls = [
        ("ProfileTypes", range.clone()),
        ("LabelNames", range.clone()),
        ("LabelValues", with(json!({"name": "service_name"}))),
        ("Series", with(json!({"labelNames": ["service_name", "__profile_type__"]}))),
        ("SelectMergeStacktraces", with(json!({"profileTypeID": cpu, "labelSelector": "{}"}))),
        (
            "SelectSeries",
            with(json!({"profileTypeID": cpu, "labelSelector": "{}", "step": 15, "groupBy": ["service_name"]})),
        ),
    ];
    let same = |when: &str| {
        for (call, body) in &calls {
            let path = format!("querier.v1.QuerierService/{call}");
            assert_eq!(frontend.call(&path, body), alone.client().call(&path, body), "{when}: {call}");
        }
    };
    same("from the ingester's memory");

    // When an ingester stops, it flushes its profiles to blocks, which store-gateways read.
    let addresses: Vec<String> = members.iter().map(Member::gossip).collect();
    let ingester = at(&mut members, "ingester");
    ingester.server.stop();
    until("the response from blocks", || {
        is(26, total(&frontend, "api").and_then(|a| Ok(a + total(&frontend, "web")? + total(&frontend, "db")?)))
    });
    same("from blocks, without an ingester");
    ingester.start_again(&addresses);
    same("from blocks");

    let traced = |name: &str, services: &[&str]| {
        until(&format!("a trace of {name} through {services:?}"), || {
            let found = traces.services(name);
            let all = |one: &Vec<String>| services.iter().all(|role| one.contains(&format!("flamestore-{role}")));
            found.iter().any(all).then_some(()).ok_or_else(|| format!("{found:?}"))
        });
    };
    traced("log.sync", &["distributor", "ingester"]);
    traced("flush", &["ingester"]);
    traced("block.read", &["query-frontend", "store-gateway"]);
    traced("ingest", &["distributor", "ingester"]);
    traced("SelectMergeStacktraces", &["query-frontend", "querier", "ingester"]);
    traced("SelectMergeStacktraces", &["query-frontend", "querier", "store-gateway"]);
}

#[test]
fn partial_responses_name_the_missing_ingester() {
    let dir = tempfile::tempdir().expect("a directory");
    let mut members = start_all_roles(&shared_directory(dir.path()));
    let (distributor, frontend) =
        (at(&mut members, "distributor").server.client(), at(&mut members, "query-frontend").server.client());
    let addresses: Vec<String> = members.iter().map(Member::gossip).collect();
    assert_eq!(distributor.push_folded("api", now(), &folded(&["main"], 5)).expect("an answer").0, 200);
    until("the profile", || is(5, total(&frontend, "api")));
    let ingester = at(&mut members, "ingester");
    ingester.server.kill();
    let partial = until("a partial response", || total(&frontend, "api").err().ok_or_else(String::new));
    assert!(partial.contains("ingester-0"), "{partial}");

    let ring: Value = serde_json::from_str(&frontend.get("/ring?format=json").expect("the ring")).expect("JSON");
    let form = format!("forget={}", ring["shards"][0]["id"].as_str().expect("the ingester"));
    // The ingester is healthy until its last heartbeat is old enough. Forgetting it twice removes it from the indexes
    // immediately.
    for _ in 0..2 {
        let (status, body) = frontend
            .post("/ring?format=json", "application/x-www-form-urlencoded", &[], form.as_bytes())
            .expect("an answer");
        assert_eq!(status, 200, "{body}");
    }
    until("a response that reports the loss", || match total(&frontend, "api") {
        Err(why) if why.contains("Some(\"the last profiles of a lost ingester\")") => Ok(()),
        other => Err(format!("{other:?}")),
    });
    at(&mut members, "ingester").start_again(&addresses);
    until("the profile after the restart", || is(5, total(&frontend, "api")));
}

#[test]
fn deleted_profiles_are_hidden_in_heads_and_blocks() {
    let dir = tempfile::tempdir().expect("a directory");
    let mut members = start_all_roles(&shared_directory(dir.path()));
    let (distributor, frontend) =
        (at(&mut members, "distributor").server.client(), at(&mut members, "query-frontend").server.client());
    let pushed = now();
    for (service, count) in [("kept", 3), ("gone", 4)] {
        assert_eq!(distributor.push_folded(service, pushed, &folded(&["main"], count)).expect("an answer").0, 200);
    }
    until("both", || is(4, total(&frontend, "gone")).and(is(3, total(&frontend, "kept"))));
    let path = format!(
        "/api/v1/delete?query=%7Bservice_name%3D%22gone%22%7D&from={}&until={}",
        (pushed - 100) * 1000,
        (pushed + 100) * 1000
    );
    let (status, body) = frontend.post(&path, "text/plain", &[], b"").expect("an answer");
    assert!((200..300).contains(&status), "{status}: {body}");
    until("the rest", || is(0, total(&frontend, "gone")).and(is(3, total(&frontend, "kept"))));
}

#[test]
fn a_push_at_one_distributor_counts_against_the_rate_limit_at_another() {
    let dir = tempfile::tempdir().unwrap();
    let mut flags = shared_directory(dir.path());
    flags.push("-distributor.ingestion-rate-limit-mb=0.000001".into());
    let first = [Member::start_with("first", "distributor,ingester", &flags, &[], &[])];
    let second = Member::start_with("second", "distributor", &flags, &[], &first);
    let client = first[0].server.client();
    until("both distributors", || {
        is(2, metric(&client, r#"pyroscope_ring_members{name="distributor",state="ACTIVE"}"#))
    });
    // More than half of the burst.
    let large = String::from_iter((0..3000).map(|n| format!("{n:0>800} 1\n")));
    assert_eq!(client.push_folded("shop", now(), &large), Ok((200, String::new())));
    let other = second.server.client();
    let reports =
        r#"pyroscope_request_duration_seconds_count{method="gRPC",route="/flamestore.internal.v1.Store/Charge""#;
    until("the report", || is(1, metric(&other, reports)));
    assert_eq!(other.push_folded("shop", now(), &large).unwrap().0, 429);
}

#[test]
fn a_query_frontend_knows_the_refusals_of_all_distributors() {
    let dir = tempfile::tempdir().unwrap();
    let flags = shared_directory(dir.path());
    let mut members = vec![Member::start("first", "distributor,ingester", &flags, &[])];
    members.push(Member::start("second", "distributor", &flags, &members));
    members.push(Member::start("front", "query-frontend,querier,store-gateway", &flags, &members));
    let [first, second, front] = [0, 1, 2].map(|at| members[at].server.client());
    assert_eq!(first.push_folded("shop", now() - 60, "main 1\n").unwrap().0, 200);
    let question = json!({
        "profileTypeID": flamestore_tests::client::CPU,
        "labelSelector": "{service_name=\"shop\"}",
        "start": (now() - 3600) * 1000,
        "end": (now() + 3600) * 1000,
    });
    let refuse = |distributor: &flamestore_tests::Client| {
        let answer = distributor.post("/ingest?name=shop.cpu&format=folded", "text/plain", &[], b"main many\n");
        assert_eq!(answer.unwrap().0, 422);
    };
    // A distributor tells only the members that it knows.
    let mut refused = 0;
    until("the caveat", || {
        refuse(&second);
        refused += 1;
        let path = "/querier.v1.QuerierService/SelectQuantities";
        let (_, answer) = front.post(path, "application/json", &[], question.to_string().as_bytes())?;
        answer.contains("refused-profiles").then_some(()).ok_or(answer)
    });
    refuse(&first);
    until("both distributors", || {
        let status: Value = serde_json::from_str(&front.get("/api/v1/status/targets")?).unwrap();
        is(refused + 1, status["refusals"][0]["profiles"].as_i64().ok_or_else(|| status.to_string()))
    });
}
