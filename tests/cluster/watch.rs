//! Tests the continuous search for regressions with back-dated profiles.

use std::fs;
use std::ops::Range;
use std::path::Path;

use flamestore_tests::alertmanager::Alertmanager;
use flamestore_tests::client::CPU;
use flamestore_tests::member::{Member, shared_directory};
use flamestore_tests::{Client, Server, files, until};
use serde_json::{Value, json};

use super::support::{is, metric, now};

const EVERY_SECOND: &str = "-regressions.evaluation-interval=1s";
const MULTITENANCY: &str = "-auth.multitenancy-enabled=true";
const SUCCESSES: &str = r#"flamestore_tenant_job_runs_total{task="regressions",result="success"}"#;
const RUNS: &str = r#"flamestore_tenant_job_runs_total{task="regressions""#;

fn push(client: &Client, end: i64, version: u32, minutes: Range<i64>) {
    push_service(client, "checkout", end, version, minutes);
}

/// Pushes a profile of three pods for each minute. The minutes count back from `end`. Version 2 is slower in `encode`.
fn push_service(client: &Client, service: &str, end: i64, version: u32, minutes: Range<i64>) {
    for (minute, pod) in minutes.flat_map(|minute| (0..3).map(move |pod| (minute, pod))) {
        let (from, noise) = (end + 60 * minute, (minute * 7 + pod * 3).rem_euclid(11));
        let encode = if version == 2 { 700 } else { 200 };
        let stacks = format!(
            "main;serve;encode {}\nmain;serve;query {}\nmain;serve;parse 600\nmain;collect {}\n",
            encode + noise,
            1000 - noise,
            400 + 2 * noise
        );
        let name = format!("app.cpu%7Bservice_name%3D{service}%2Cversion%3D{version}%2Cpod%3Dv{version}-{pod}%7D");
        let path = format!("/ingest?name={name}&format=folded&from={from}&until={}&sampleRate=100", from + 60);
        assert_eq!(client.post(&path, "text/plain", &[], stacks.as_bytes()), Ok((200, String::new())));
    }
}

/// Pushes a deploy of a slower version. The last minutes have no profiles.
fn push_deploy(client: &Client, end: i64) {
    push(client, end, 1, -52..-30);
    push(client, end, 2, -30..-16);
}

fn push_rollback(client: &Client, end: i64) {
    push(client, end, 1, -16..0);
}

fn current(client: &Client) -> Result<Value, String> {
    serde_json::from_str(&client.get("/api/v1/regressions/current")?).map_err(|e| e.to_string())
}

#[track_caller]
fn only_finding(client: &Client, state: &str) -> Value {
    until(&format!("one finding that is {state}"), || {
        match current(client)?["regressions"].as_array().unwrap().as_slice() {
            [one] if one["state"] == state => Ok(one.clone()),
            other => Err(format!("{other:?}")),
        }
    })
}

fn accept(client: &Client, body: &Value) -> u16 {
    client.post("/api/v1/regressions/accept", "application/json", &[], body.to_string().as_bytes()).unwrap().0
}

/// Waits for an evaluation that starts after the call.
fn await_evaluation(client: &Client) {
    let before = metric(client, RUNS).unwrap();
    until("an evaluation", || is(1, metric(client, RUNS).map(|runs| i64::from(runs >= before + 2))));
}

/// Returns a server that has opened a finding for the profiles of [`push_deploy`]. The evaluation starts after them,
/// because the screen skips profiles older than its last round.
fn server_with_finding(end: i64, flags: &[String]) -> (Server, Value) {
    let mut server = Server::start(&["-regressions.enabled=false"]);
    push_deploy(&server.client(), end);
    assert_eq!(current(&server.client()), Ok(json!({"enabled": false, "evaluatedAtMs": null, "regressions": []})));
    server.stop();
    server.set_flags([&[EVERY_SECOND.into()], flags].concat());
    server.start_again();
    let finding = only_finding(&server.client(), "open");
    assert_eq!((&finding["function"], &finding["version"]), (&json!("encode"), &json!("2")));
    (server, finding)
}

#[test]
fn a_finding_survives_a_restart_and_partial_data_and_resolves_after_a_rollback() {
    let end = now();
    let (mut server, finding) = server_with_finding(end, &[]);
    server.kill();
    let tables: Vec<_> =
        files(&server.bucket()).into_iter().filter(|path| path.extension().is_some_and(|e| e == "parquet")).collect();
    let contents: Vec<_> = tables.iter().map(|path| fs::read(path).unwrap()).collect();
    tables.iter().zip(&contents).for_each(|(path, content)| fs::write(path, vec![0; content.len()]).unwrap());
    server.start_again();
    let client = server.client();
    push_rollback(&client, end);
    await_evaluation(&client);
    assert_eq!(only_finding(&client, "open")["openedAtMs"], finding["openedAtMs"]);
    let labels = format!(
        r#"{{tenant="anonymous",service_name="checkout",profile_type="{CPU}",function="encode",version="2",finding_group={},environment="",cluster="",namespace="",team="",owner=""}}"#,
        finding["group"]
    );
    let metrics = client.get("/metrics").unwrap();
    // 700 of 2,700 samples instead of 200 of 2,200.
    assert!(metrics.contains(&format!("flamestore_regression_share_increase{labels} 0.16")), "{metrics}");

    server.kill();
    tables.iter().zip(&contents).for_each(|(path, content)| fs::write(path, content).unwrap());
    server.start_again();
    let client = server.client();
    assert_eq!(only_finding(&client, "resolved")["id"], finding["id"]);
    until("the gauges", || is(0, metric(&client, "flamestore_regressions_open")));
    assert!(!client.get("/metrics").unwrap().contains("flamestore_regression_cost{"));
    assert_eq!(accept(&client, &json!({"service": "checkout"})), 404);
}

#[test]
fn a_finding_can_be_accepted_and_is_deleted_with_its_profiles() {
    let (server, finding) = server_with_finding(now(), &[]);
    let client = server.client();
    // The search misses a version that is two minutes old, but the gate knows the stored finding.
    let until_ms = finding["sinceMs"].as_i64().unwrap() + 120_000;
    let gate = || {
        let path = format!("/api/v1/regressions?gate=true&version=2&from={}&until={until_ms}", until_ms - 3_600_000);
        client.get(&path).unwrap().parse::<Value>().unwrap()
    };
    let report = gate();
    assert_eq!(json!([report["gate"]["outcome"], report["regressions"][0]["isStored"]]), json!(["fails", true]));
    for (body, status) in [
        (json!({}), 400),
        (json!({"service": "checkout", "functoin": "parse"}), 400),
        (json!({"service": "checkout", "function": "parse"}), 404),
        (json!({"id": finding["id"]}), 200),
        (json!({"service": "checkout"}), 200),
    ] {
        assert_eq!(accept(&client, &body), status, "{body}");
    }
    await_evaluation(&client);
    assert_eq!(gate()["gate"]["outcome"], "too-little-data");
    assert!(only_finding(&client, "accepted")["acceptedAtMs"].is_i64());
    until("the gauge", || is(0, metric(&client, "flamestore_regressions_open")));
    assert!(client.get("/api/v1/regressions").unwrap().contains(r#""state":"accepted""#));
    assert_eq!(accept(&client, &json!({"service": "checkout", "undo": true})), 200);
    until("the gauge", || is(1, metric(&client, "flamestore_regressions_open")));
    assert_eq!(accept(&client, &json!({"id": finding["id"], "end": "1s"})), 200);
    assert_eq!(only_finding(&client, "open").get("acceptance"), None);

    assert_eq!(
        client.post("/api/v1/delete?query=checkout&from=now-2h&until=now", "text/plain", &[], b"").unwrap().0,
        202
    );
    let settings = server.bucket().join("anonymous/settings");
    until("the deletion", || is(0, Ok(fs::read_dir(&settings).map_or(0, Iterator::count) as i64)));
}

/// Returns the demo of the answer.
fn post_demo(client: &Client, path: &str) -> Value {
    let (status, body) = client.post(path, "text/plain", &[], b"").unwrap();
    assert_eq!(status, 200, "{body}");
    serde_json::from_str::<Value>(&body).unwrap()["demo"].take()
}

#[test]
fn a_tenant_has_one_demo_whose_findings_are_stored_and_alert_nobody() {
    let server = Server::start(&[EVERY_SECOND]);
    let client = server.client();
    let end = now();
    // An unfinished demo gives way to one that does not overlap it.
    post_demo(&client, &format!("/api/v1/demo?until={}000", end - 40 * 60));
    let demo = post_demo(&client, &format!("/api/v1/demo?until={end}000"));
    assert_eq!((&demo["untilMs"], &demo["isLoaded"]), (&json!(end * 1000), &json!(false)));
    assert_eq!(post_demo(&client, &format!("/api/v1/demo?until={}000", end - 60)), demo);
    let marked = format!("demo-catalog%2Cflamestore_demo%3D{}", demo["id"].as_str().unwrap());
    push_service(&client, &marked, end, 1, -38..-16);
    push_service(&client, &marked, end, 2, -16..0);
    push(&client, end, 1, -3..-2);
    assert_eq!(post_demo(&client, "/api/v1/demo/findings")["isLoaded"], true);
    assert_eq!(only_finding(&client, "open")["function"], "encode");

    await_evaluation(&client);
    let services = json!({"judged": 1, "notJudged": 1, "notJudgedNames": ["checkout"]});
    assert_eq!(current(&client).unwrap()["services"], services);
    assert!(!client.get("/metrics").unwrap().contains("flamestore_regression_cost{"));
    assert_eq!(accept(&client, &json!({"service": "demo-catalog"})), 200);
    only_finding(&client, "accepted");

    let deletion = "/api/v1/delete?query=demo-catalog&from=now-2h&until=now";
    assert_eq!(client.post(deletion, "text/plain", &[], b"").unwrap().0, 202);
    until("the end of the demo", || is(1, Ok(i64::from(client.get("/api/v1/demo")? == "{}"))));
    assert_eq!(current(&client).unwrap()["regressions"], json!([]));
    let next = post_demo(&client, &format!("/api/v1/demo?until={}000", end + 86_400));
    assert_ne!(next["id"], demo["id"]);
    assert!(next["untilMs"].as_i64().unwrap() <= 1000 * (now() + 1), "{next}");
}

#[test]
fn a_service_is_judged_as_soon_as_its_older_profiles_arrive() {
    let server = Server::start(&[EVERY_SECOND, "-validation.reject-older-than=0"]);
    let client = server.client();
    let end = now();
    push(&client, end, 1, -5..0);
    await_evaluation(&client);
    assert_eq!(current(&client).unwrap()["services"]["notJudgedNames"], json!(["checkout"]));
    push(&client, end, 1, -100..-5);
    until("the judgement", || is(1, Ok(current(&client)?["services"]["judged"].as_i64().unwrap_or(0))));
}

#[test]
fn many_services_are_screened_with_few_queries_and_only_those_with_a_history_are_analysed() {
    let mut server = Server::start(&["-regressions.enabled=false"]);
    let (client, end) = (server.client(), now());
    (0..120).for_each(|n| push_service(&client, &format!("new-{n}"), end, 1, -3..-2));
    push_service(&client, "old", end, 1, -55..-54);
    // This name is `a+(b-c)*`, which does not match itself as a regular expression.
    let slower = "a%2B%28b-c%29%2A";
    push_service(&client, slower, end, 1, -24..-14);
    push_service(&client, slower, end, 2, -14..-2);
    server.stop();
    server.set_flags(vec![EVERY_SECOND.into()]);
    server.start_again();
    let client = server.client();
    let finding = only_finding(&client, "open");
    assert_eq!((&finding["service"], &finding["function"]), (&json!("a+(b-c)*"), &json!("encode")));

    await_evaluation(&client);
    assert_eq!(metric(&client, r#"flamestore_regression_analyses_total{reason="catch_up"}"#), Ok(1));
    let counts = || [RUNS, "flamestore_query_bucket_requests_count"].map(|name| metric(&client, name).unwrap());
    let before = counts();
    await_evaluation(&client);
    let after = counts();
    // A round lists the services, reads two batches and rechecks the finding.
    let (rounds, queries) = (after[0] - before[0], after[1] - before[1]);
    assert!((1..=10 * (rounds + 2)).contains(&queries), "{queries} queries in {rounds} rounds");
}

#[test]
fn a_tenant_with_many_services_has_stored_advice_until_its_profiles_are_deleted() {
    let mut server = Server::start(&["-regressions.enabled=false", MULTITENANCY]);
    let end = now();
    let push_waste = |client: &Client, service: &str| {
        let stacks = b"main.serve;main.work 3000\nmain.serve;main.check;regexp.MustCompile;regexp.compile 1500\n";
        for from in (-45..-10).map(|minute| end + 60 * minute) {
            let path = format!("/ingest?name={service}.cpu&format=folded&from={from}&until={}", from + 60);
            assert_eq!(client.post(&path, "text/plain", &[], stacks), Ok((200, String::new())));
        }
    };
    (0..12).for_each(|n| push_waste(&server.client().tenant("large"), &format!("shop{n}")));
    push_waste(&server.client().tenant("small"), "mail");
    server.stop();
    server.set_flags(vec![EVERY_SECOND.into(), MULTITENANCY.into()]);
    server.start_again();

    let large = server.client().tenant("large");
    let with_items = |count: Option<usize>| {
        until(&format!("advice with {count:?} items"), || {
            let advice = current(&large)?["advice"].clone();
            if advice["advice"].as_array().map(Vec::len) == count { Ok(advice) } else { Err(advice.to_string()) }
        })
    };
    let stored = with_items(Some(12));
    let [from_ms, until_ms] = ["fromMs", "untilMs"].map(|field| stored[field].as_i64().unwrap());
    assert_eq!((until_ms - from_ms, &stored["judged"]), (3_600_000, &json!(12)), "{stored}");
    let item = &stored["advice"][0];
    assert_eq!((&item["rule"], &item["caller"]), (&json!("regex-compile"), &json!("main.check")));
    assert!(item["link"].as_str().unwrap().contains("tenant=large"), "{item}");

    let small = server.client().tenant("small");
    until("an evaluation", || current(&small)?["evaluatedAtMs"].as_i64().ok_or_else(String::new));
    assert_eq!(current(&small).unwrap().get("advice"), None);

    let delete = |service: &str| {
        let path = format!("/api/v1/delete?query={service}&from=now-2h&until=now");
        assert_eq!(large.post(&path, "text/plain", &[], b"").unwrap().0, 202);
    };
    delete("shop7");
    let rest = with_items(Some(11));
    assert!(rest["matched"] == 11 && !rest.to_string().contains("shop7"), "{rest}");
    // Ten services are few.
    delete("shop8");
    with_items(None);
}

#[test]
fn a_tenant_without_blocks_is_evaluated() {
    let server = Server::start(&[EVERY_SECOND, MULTITENANCY]);
    let client = server.client().tenant("new");
    push(&client, now(), 1, -2..-1);
    until("an evaluation", || current(&client)?["evaluatedAtMs"].as_i64().ok_or_else(String::new));
    assert!(!server.bucket().join("new/blocks").exists());
}

fn server_with_sample(name: &str) -> Server {
    let server = Server::start(&[]);
    let settings = server.bucket().join("anonymous/settings");
    fs::create_dir_all(&settings).unwrap();
    let sample = Path::new(env!("CARGO_MANIFEST_DIR")).join("golden/findings").join(name);
    fs::copy(sample, settings.join("regressions.00000000000000000001.json")).unwrap();
    server
}

fn finding_in_sample(name: &str) -> Value {
    only_finding(&server_with_sample(name).client(), "accepted")
}

#[test]
fn stored_findings_of_version_1_can_be_read() {
    let finding = finding_in_sample("1.json");
    assert_eq!((&finding["function"], finding["group"].as_str().map(str::len)), (&json!("encode"), Some(16)));
}

#[test]
fn stored_findings_keep_the_fields_that_version_0_3_adds() {
    let finding = finding_in_sample("1-with-groups.json");
    let added = ["group", "caller", "runtimeWork", "allocations", "effects"].map(|field| &finding[field]);
    let effects = json!([{ "work": "preemption", "cost": 0.02 }]);
    assert_eq!(json!(added), json!(["ce97ec503e2c8314", "main.handle", "garbage-collection", 0.3, effects]));
}

#[test]
fn stored_findings_keep_the_judged_services_that_version_0_4_adds() {
    let server = server_with_sample("1-with-services.json");
    let current: Value = server.client().get("/api/v1/regressions/current").unwrap().parse().unwrap();
    assert_eq!(current["services"], json!({"judged": 1, "notJudged": 1, "notJudgedNames": ["new"]}));
}

#[test]
fn stored_findings_keep_the_locks_that_version_0_5_adds() {
    let server = server_with_sample("1-with-locks.json");
    let findings = current(&server.client()).unwrap();
    let lock = &findings["regressions"][1];
    assert_eq!(lock["function"], "main.(*journal).append");
    assert_eq!(lock["call"], "sync.(*Mutex).Unlock");
    assert_eq!(lock["waiting"]["after"].as_f64().map(|seconds| (seconds * 1000.0).round()), Some(229.0));
}

#[test]
fn stored_findings_keep_the_notices_that_version_0_6_adds() {
    let findings = current(&server_with_sample("1-with-notices.json").client()).unwrap();
    assert_eq!(findings["regressions"], json!([]));
    let notice = ["function", "topic", "headline"].map(|field| &findings["notices"][0][field]);
    assert_eq!(json!(notice), json!(["main.acquire", "waiting", "shop waits 27.0 s more a minute"]));
}

#[test]
fn stored_findings_keep_the_file_and_the_measured_change_that_version_0_7_adds() {
    let findings = current(&server_with_sample("1-with-requests.json").client()).unwrap();
    let finding = &findings["regressions"][0];
    assert_eq!(finding["file"], "main.go");
    let percent = |field: &str| finding[field]["change"].as_f64().map(|change| (change * 100.0).round());
    assert_eq!(["measured", "requests"].map(percent), [Some(24.0), Some(2.0)]);
}

#[test]
fn alerts_have_the_tenant_header_that_the_alertmanager_of_mimir_needs() {
    let (runtime, (sender, received)) = (tokio::runtime::Runtime::new().unwrap(), std::sync::mpsc::channel());
    let listener = runtime.block_on(tokio::net::TcpListener::bind("127.0.0.1:0")).unwrap();
    let url = format!("http://{}/alertmanager", listener.local_addr().unwrap());
    let take = async move |headers: http::HeaderMap, alerts: String| drop(sender.send((headers, alerts)));
    let routes = axum::Router::new().route("/alertmanager/api/v2/alerts", axum::routing::post(take));
    runtime.spawn(axum::serve(listener, routes).into_future());
    let flags = [format!("-regressions.alertmanager-urls={url}"), format!("-outbound.headers={url} X-Scope-OrgID=ops")];
    let _server = server_with_finding(now(), &flags);
    let (headers, alerts) = until("an alert", || received.try_recv().map_err(|e| e.to_string()));
    assert!(headers["x-scope-orgid"] == "ops" && alerts.contains("ProfileRegression"), "{headers:?} {alerts}");
}

#[test]
#[ignore = "needs Alertmanager and the real time"]
fn an_alert_lasts_while_its_tenant_moves_to_another_frontend() {
    let Some(alertmanager) = Alertmanager::start() else { return };
    let alerts = |count: usize| {
        until("the alerts", || {
            alertmanager.alerts().and_then(|all| if all.len() == count { Ok(all) } else { Err(format!("{all:?}")) })
        })
    };
    let (bucket, end) = (tempfile::tempdir().unwrap(), now());
    // The first address does not serve alerts.
    let (url, mut flags) = (alertmanager.url(), shared_directory(bucket.path()));
    let with_password = url.replace("//", "//user:hush@");
    flags.push(format!("-regressions.alertmanager-urls={with_password}/wrong,{url}"));
    flags.extend([EVERY_SECOND, MULTITENANCY, "-api.external-url=https://profiles.example.org"].map(String::from));
    let mut members = vec![Member::start("store-0", "distributor,ingester,querier,store-gateway", &flags, &[])];
    let writer = members[0].server.client().tenant("shop");
    push_deploy(&writer, end);
    for name in ["front-0", "front-1"] {
        members.push(Member::start(name, "query-frontend", &flags, &members));
    }
    let alert = alerts(1).remove(0);
    let labels = json!({
        "alertname": "ProfileRegression", "severity": "warning", "tenant": "shop", "service_name": "checkout",
        "profile_type": CPU, "function": "encode", "version": "2", "finding_group": alert["labels"]["finding_group"],
    });
    assert_eq!(alert["labels"], labels);
    let link = alert["generatorURL"].as_str().unwrap();
    assert!(link.starts_with("https://profiles.example.org/regression?") && link.ends_with("&tenant=shop"), "{link}");

    let open = |member: &Member| metric(&member.server.client(), "flamestore_regressions_open");
    let owner = until("one owner", || match (open(&members[1])?, open(&members[2])?) {
        (1, 0) => Ok(1),
        (0, 1) => Ok(2),
        both => Err(format!("{both:?}")),
    });
    let mut owner = members.remove(owner).server;
    let client = members[1].server.client().tenant("shop");
    let finding = only_finding(&client, "open");
    assert_eq!([&alert["annotations"]["id"], &labels["finding_group"]], [&finding["id"], &finding["group"]]);
    owner.wait_for_log("cannot send alerts");
    assert!(!(owner.log() + &owner.client().get("/config").unwrap()).contains("hush"));
    owner.stop();
    until("the new owner", || is(1, open(&members[1])));
    await_evaluation(&client);
    assert_ne!(metric(&client, SUCCESSES), Ok(0));
    assert_eq!(only_finding(&client, "open")["openedAtMs"], finding["openedAtMs"]);
    assert_eq!(alerts(1)[0]["startsAt"], alert["startsAt"]);

    assert_eq!(accept(&client, &json!({"id": finding["id"]})), 200);
    alerts(0);
    assert_eq!(accept(&client, &json!({"id": finding["id"], "undo": true})), 200);
    alerts(1);
    push_rollback(&writer, end);
    alerts(0);
    only_finding(&client, "resolved");
}
