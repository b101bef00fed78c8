//! Tests that incomplete responses can be noticed, and that no others are marked.

use flamestore_tests::client::{CPU, Client};
use flamestore_tests::member::{Member, shared_directory};
use flamestore_tests::stores::{Emulator, FaultyProxy, S3, StoreFaults};
use flamestore_tests::{Server, files, until};
use serde_json::{Value, json};

use super::support::{is, metric, now, push, start_with_ingesters, total};

const UNHEALTHY: &str = r#"pyroscope_ring_members{name="ingester",state="Unhealthy"}"#;

#[test]
fn an_absent_ingester_is_visible_after_a_restart_of_all_others_and_fails_only_ranges_that_it_may_have() {
    let dir = tempfile::tempdir().unwrap();
    let flags = shared_directory(dir.path());
    let members = start_with_ingesters(1, &flags);
    push(&members[1].server.client(), "api", 5);
    drop(members);

    let flags = [flags, vec!["-querier.fail-partial-queries=true".into()]].concat();
    let front = Member::start("front-1", "query-frontend,querier,store-gateway", &flags, &[]);
    let front = front.server.client();
    let refusal = total(&front, "api").unwrap_err();
    assert!(refusal.starts_with("503") && refusal.contains("ingester-0"), "{refusal}");
    assert_eq!(front.whole_cpu("{}", now() - 7200, now() - 3600).map(|flame| flame.total), Ok(0));
    until("the ingester in the metric", || is(1, metric(&front, UNHEALTHY)));
    assert!(front.get("/ring?format=json").unwrap().contains("ingester-0"));
}

#[test]
fn clients_that_read_no_headers_see_a_partial_answer_in_its_body() {
    let mut single = Server::start(&["-compactor.block-cleanup-enabled=false"]);
    push(&single.client(), "old", 5);
    single.stop();
    let all = files(&single.bucket());
    all.iter()
        .filter(|file| file.extension().is_some_and(|it| it == "parquet"))
        .for_each(|it| std::fs::write(it, "").unwrap());
    single.start_again();
    let client = single.client();
    let query = |method: &str, from: i64| {
        let body = json!({ "profileTypeID": CPU, "labelSelector": "{}", "start": from * 1000, "end": (now() + 60) * 1000, "step": 15 });
        client
            .post(&format!("/querier.v1.QuerierService/{method}"), "application/json", &[], body.to_string().as_bytes())
            .unwrap()
    };
    let methods = ["SelectMergeStacktraces", "SelectSeries"];
    for method in methods {
        let (status, text) = query(method, now() - 3600);
        assert!(status == 503 && text.contains("cannot read a block"), "{method}: {status} {text}");
    }
    let later = now() + 30;
    assert_eq!(client.push_folded("new", later, "main 3\n").unwrap().0, 200);
    let marks = ["\"total (incomplete: lacks a block)\"", "flamestore_incomplete"];
    for (method, mark) in methods.into_iter().zip(marks) {
        let (status, text) = query(method, now() - 3600);
        assert!(status == 200 && text.contains(mark) && text.contains("30000000"), "{method}: {status} {text}");
    }
    let grouped = json!({ "profileTypeID": CPU, "labelSelector": "{}", "start": (now() - 3600) * 1000, "end": (now() + 60) * 1000, "step": 15, "groupBy": ["service_name"] });
    for (client, value) in
        [(single.client(), "new"), (single.client().with_header("X-Grafana-User", "a"), "new (incomplete)")]
    {
        let path = "/querier.v1.QuerierService/SelectSeries";
        let (_, text) = client.post(path, "application/json", &[], grouped.to_string().as_bytes()).unwrap();
        assert!(text.contains(&format!("\"{value}\"")), "{text}");
    }
    let (status, text) = query(methods[0], later);
    assert!(status == 200 && !text.contains("incomplete"), "a time without the block: {text}");
    let (flame, missing) = client.found_cpu("{}", now() - 3600, later).unwrap();
    assert!(missing.is_some() && flame.totals.keys().all(|name| !name.contains("incomplete")), "{flame:?}");
}

#[test]
fn no_form_of_a_partial_answer_looks_complete() {
    let mut single = Server::start(&["-compactor.block-cleanup-enabled=false"]);
    // The description of a block has its services, types and label names. Only the values of other labels need its files.
    let push_pod = |server: &Server, pod: &str| {
        let path = format!("/ingest?name=api.cpu%7Bpod={pod}%7D&format=folded&from={0}&until={0}", now());
        assert_eq!(server.client().post(&path, "text/plain", &[], b"main 3\n").unwrap().0, 200);
    };
    push_pod(&single, "a");
    single.stop();
    for file in files(&single.bucket()).iter().filter(|file| file.extension().is_some_and(|it| it == "parquet")) {
        std::fs::write(file, "").unwrap();
    }
    single.start_again();
    push_pod(&single, "b");
    let [start, end] = [now() - 3600, now() + 60].map(|seconds| seconds * 1000);
    let selection = json!({ "profileTypeID": CPU, "labelSelector": "{}", "start": start, "end": end });
    let call = |method: &str, more: Value| {
        let mut body = selection.clone();
        body.as_object_mut().unwrap().extend(more.as_object().unwrap().clone());
        (format!("/querier.v1.QuerierService/{method}"), Some(body))
    };
    let merge = |format: &str| call("SelectMergeStacktraces", json!({ "format": format, "sandwichFunction": "main" }));
    let get = |route: &str| (format!("{route}&from={start}&until={end}"), None);
    let ask = |client: &Client, (path, body): &(String, Option<Value>)| {
        let response = match body {
            Some(body) => client.exchange(path, "application/json", &[], body.to_string().as_bytes()),
            None => client.fetch(path),
        };
        let response = response.unwrap();
        let text = String::from_utf8_lossy(response.body()).into_owned();
        assert!(response.headers().contains_key("x-flamestore-partial"), "{path} {body:?}: {text}");
        (response.status().as_u16(), text)
    };

    let refused = [
        merge("PROFILE_FORMAT_FUNCTIONS"),
        merge("PROFILE_FORMAT_SANDWICH"),
        merge("PROFILE_FORMAT_TREE"),
        merge("PROFILE_FORMAT_DOT"),
        merge("PROFILE_FORMAT_PPROF"),
        call("SelectMergeProfile", json!({})),
        call("SelectQuantities", json!({})),
        call("Diff", json!({ "left": selection, "right": selection, "format": "PROFILE_FORMAT_FUNCTIONS" })),
        ("/api/v1/export".to_owned(), Some(json!({ "selection": selection, "format": "pprof" }))),
        ("/api/v1/compare".to_owned(), Some(json!({ "left": selection, "right": selection }))),
        get("/api/v1/query?query=api&format=pprof"),
        get("/api/v1/query?query=api&format=collapsed"),
        get("/pyroscope/render?query=api&format=dot"),
        get("/api/v1/costs?by=function"),
        get("/api/v1/lines?query=api&function=main"),
        get("/pyroscope/label-values?label=pod"),
        call("LabelValues", json!({ "name": "pod" })),
    ];
    let reads_headers = single.client().with_header("Accept", "*/*; reads-partial-headers=true");
    for request in &refused {
        let (status, text) = ask(&single.client(), request);
        assert!(status == 503 && text.contains("cannot read a block"), "{request:?}: {status} {text}");
        assert_eq!(ask(&reads_headers, request).0, 200, "{request:?}");
    }

    let marked = [
        call("SelectHeatmap", json!({ "step": 60, "queryType": "HEATMAP_QUERY_TYPE_INDIVIDUAL" })),
        call("Diff", json!({ "left": selection, "right": selection })),
        call("LabelNames", json!({ "matchers": [r#"{pod!="c"}"#] })),
        call("Series", json!({})),
        get("/api/v1/query?query=api"),
        get("/api/v1/query?query=api&format=html"),
        get("/pyroscope/labels?query=%7Bpod!=%22c%22%7D"),
    ];
    for request in &marked {
        let (status, text) = ask(&single.client(), request);
        assert!(status == 200 && text.contains("incomplete"), "{request:?}: {status} {text}");
        assert!(!ask(&reads_headers, request).1.contains("incomplete"), "{request:?}");
    }

    let grafana = single.client().with_header("X-Grafana-Org-Id", "1");
    let (status, text) = ask(&grafana, &call("LabelValues", json!({ "name": "pod" })));
    assert!(status == 200 && text.contains("incomplete"), "{status} {text}");
}

#[test]
fn without_an_index_a_block_with_a_damaged_meta_makes_answers_partial() {
    let mut single = Server::start(&["-compactor.block-cleanup-enabled=false"]);
    push(&single.client(), "api", 5);
    single.stop();
    let all = files(&single.bucket());
    assert!(!single.bucket().join("anonymous/index").exists(), "{all:?}");
    std::fs::write(all.iter().find(|file| file.ends_with("meta.json")).unwrap(), "{").unwrap();

    let front =
        Member::start("front", "query-frontend,querier,store-gateway", &shared_directory(&single.bucket()), &[]);
    let (flame, missing) = front.server.client().found_cpu("{}", now() - 3600, now() + 1).unwrap();
    assert_eq!((flame.total, missing.as_deref()), (0, Some("Some(\"a block\")")));
}

#[test]
fn without_the_bucket_pushes_continue_and_queries_return_what_is_in_memory() {
    let store = Emulator::start(StoreFaults::default());
    let members = start_with_ingesters(1, &store.flags());
    let front = members[1].server.client();
    push(&front, "api", 5);
    until("the first profile", || is(5, total(&front, "api")));

    store.set(StoreFaults { throttles: u32::MAX, ..StoreFaults::default() });
    push(&front, "api", 2);
    let (flame, missing) = front.found_cpu("{}", now() - 3600, now() + 1).unwrap();
    assert_eq!((flame.total, missing.as_deref()), (70_000_000, Some(r#"Some("bucket")"#)));
    assert_eq!(metric(&front, "flamestore_partial_responses_total"), Ok(1));

    store.set(StoreFaults::default());
    until("a complete response", || is(7, total(&front, "api")));
}

#[test]
fn deleted_profiles_stay_hidden_while_the_bucket_is_away() {
    let store = Emulator::start(StoreFaults::default());
    let members = start_with_ingesters(1, &store.flags());
    let front = members[1].server.client();
    push(&front, "kept", 3);
    push(&front, "gone", 4);
    let delete = |service: &str| {
        let path = format!("/api/v1/delete?query=%7Bservice_name%3D%22{service}%22%7D&from=1&until={}", now() * 1000);
        assert_eq!(front.post(&path, "text/plain", &[], b"").unwrap().0, 202);
    };
    // Any deletion flushes the profiles. The query brings their blocks into the caches.
    delete("none");
    assert_eq!([total(&front, "kept"), total(&front, "gone")], [Ok(3), Ok(4)]);
    delete("gone");

    store.set(StoreFaults { throttles: u32::MAX, ..StoreFaults::default() });
    let (flame, missing) = front.found_cpu(r#"{service_name="gone"}"#, now() - 3600, now() + 1).unwrap();
    assert_eq!((flame.total, missing.is_some()), (0, true));
}

#[test]
#[ignore = "needs versitygw"]
fn a_reader_without_the_bucket_is_passed_over() {
    let Some(store) = S3::start() else { return };
    let mut members = start_with_ingesters(1, &store.flags());
    let front = members[1].server.client();
    let proxy = FaultyProxy::start(store.addr(), 0);
    push(&front, "api", 5);
    members[0].server.stop();
    for name in ["reader-0", "reader-1"] {
        members.push(Member::start(name, "querier,store-gateway", &proxy.flags(store.flags()), &members[1..]));
    }
    let frontend = Member::start("frontend-0", "query-frontend", &store.flags(), &members[1..]);
    let frontend = frontend.server.client();
    until("all queriers", || {
        is(4, frontend.get("/memberlist?format=json").map(|all| all.matches(r#""state":"ACTIVE""#).count() as i64))
    });
    proxy.deny_all();
    (0..20).for_each(|_| assert_eq!(total(&frontend, "api"), Ok(5)));
}
