//! Tests the answers, metrics and logs of refusals, and the audit log.

use axum::body::{Body, Bytes};
use flamestore_tests::ports::ReservedPort;
use flamestore_tests::{Server, raw};
use serde_json::{Value, json};

use super::support::{AuthFiles, basic, bearer, credential, issuer, metric, now, token};
use super::wire::{Protocol, Wire, header, refusal};

const PUSH: &str = "/push.v1.PusherService/Push";
const GET: Protocol = Protocol::Http("GET");
const POST: Protocol = Protocol::Http("POST");

fn start(flags: &[&str]) -> (AuthFiles, Server) {
    let credentials = [
        credential("app", "writer", &["a"]),
        credential("fleet", "writer", &["a", "b"]),
        credential("grafana", "reader", &["a"]),
        credential("root", "admin", &[]),
    ];
    let files = AuthFiles::new(&json!({ "credentials": credentials }));
    let server = files.start(flags);
    (files, server)
}

#[test]
fn requests_are_refused_before_their_body() {
    let (_files, server) = start(&[]);
    let wire = Wire::plain(server.http());
    let calls = [Protocol::Grpc, Protocol::GrpcWeb, Protocol::ConnectPost].map(|protocol| (protocol, PUSH));
    let foreign = [bearer(&token("app")), vec![("x-scope-orgid", "b".into())]].concat();
    for (protocol, path) in calls.into_iter().chain([(POST, "/ingest?name=a"), (POST, "/v1development/profiles")]) {
        for (headers, status) in [(vec![], 401), (bearer(&token("grafana")), 403), (foreign.clone(), 403)] {
            let endless = Body::from_stream(futures::stream::pending::<std::io::Result<Bytes>>());
            assert_eq!(refusal(protocol, &wire.send(protocol, path, &headers, endless)), status, "{protocol:?} {path}");
        }
    }
    // A server that reads the body answers 100 first.
    let head = "POST /ingest?name=a HTTP/1.1\r\nHost: a\r\nExpect: 100-continue\r\nContent-Length: 9000000\r\n\r\n";
    assert_eq!(raw::exchange(server.http(), head.as_bytes()).status(), 401);
}

#[test]
fn the_key_of_datadogs_agent_is_a_token_with_its_tenant() {
    let (_files, server) = start(&[]);
    let event = json!({
        "version": "4", "start": "now-1m", "end": "now", "tags_profiler": "service:shop", "endpoint_counts": {"GET /": 3},
    });
    let form = format!("--B\r\nContent-Disposition: form-data; name=event\r\n\r\n{event}\r\n--B--");
    for (key, status) in [("wrong".to_owned(), 401), (token("grafana"), 403), (token("app"), 200)] {
        let headers = [("DD-API-KEY", key.as_str()), ("X-Datadog-Container-Tags", "pod_name:shop-1")];
        let sent =
            server.client().post("/api/v2/profile", "multipart/form-data; boundary=B", &headers, form.as_bytes());
        assert_eq!(sent.unwrap().0, status);
    }
    let reader = format!("Bearer {}", token("grafana"));
    let question =
        json!({"name": "pod", "matchers": ["{__name__=\"requests\"}"], "start": 1, "end": now() * 1000 + 1000});
    let path = "/querier.v1.QuerierService/LabelValues";
    let read =
        server.client().post(path, "application/json", &[("Authorization", &reader)], question.to_string().as_bytes());
    assert_eq!(read.unwrap(), (200, r#"{"names":["shop-1"]}"#.to_owned()));
}

#[test]
fn answers_have_the_format_of_their_protocol_and_stay_out_of_shared_caches() {
    let (_files, server) = start(&["-server.path-prefix=/profiles"]);
    let (wire, reader) = (Wire::plain(server.http()), bearer(&token("grafana")));
    for (protocol, path, code) in [
        (Protocol::ConnectPost, PUSH, json!("permission_denied")),
        (POST, "//profiles//ingest", json!("permission_denied")),
        (POST, "/profiles/v1development/profiles", json!(7)),
    ] {
        let error: Value = serde_json::from_str(wire.call(protocol, path, &reader).body()).unwrap();
        assert!(error["code"] == code && error["message"].as_str().unwrap().contains("writer"), "{path}: {error}");
    }
    for (protocol, kind) in [(Protocol::Grpc, "application/grpc"), (Protocol::GrpcWeb, "application/grpc-web+proto")] {
        let response = wire.call(protocol, PUSH, &reader);
        assert_eq!([header(&response, "grpc-status"), header(&response, "content-type")], ["7", kind]);
        assert!(header(&response, "grpc-message").contains("writer"), "{response:?}");
    }
    // The content type of gRPC does not reach a plain HTTP route under the role of an unknown method.
    assert_eq!(header(&wire.call(Protocol::Grpc, "/api/v1/delete", &reader), "grpc-status"), "12");
    let statuses = [vec![], reader.clone()].map(|headers| wire.call(GET, "/no/such", &headers).status());
    assert_eq!(statuses, [401, 404]);

    let schemes = |agent: &str| {
        let response = wire.call(GET, "/profiles/labels", &vec![("user-agent", agent.into())]);
        let values = response.headers().get_all("www-authenticate").iter();
        values.map(|value| value.to_str().unwrap().split(' ').next().unwrap().to_owned()).collect::<Vec<_>>()
    };
    assert_eq!(schemes("Wget/1.21"), ["Basic", "Bearer"]);
    assert_eq!(schemes("Mozilla/5.0 (X11; Linux x86_64)"), ["Bearer"]);

    for (protocol, path) in [(GET, "/api/v1/blocks"), (Protocol::ConnectGet, "/settings.v1.SettingsService/Get")] {
        let response = wire.call(protocol, path, &reader);
        assert_eq!((response.status().as_u16(), header(&response, "cache-control")), (200, "private"));
        let varies = "Authorization, Cookie, X-Id-Token, X-Scope-OrgID";
        assert!(response.headers().get_all("vary").iter().any(|value| value == varies), "{response:?}");
    }
}

#[test]
fn refusals_and_changes_are_recorded_without_secrets() {
    let (_files, server) = start(&["-log.level=debug"]);
    let (wire, root) = (Wire::plain(server.http()), server.client().bearer(&token("root")));
    let mut seen = String::new();
    for (headers, status) in [
        (bearer(&token("grafana")), 403),
        (bearer(&token("fleet")), 401),
        (bearer(&token("stranger")), 401),
        // The user has put the token into the field for the name.
        (basic(&token("app"), "app"), 401),
    ] {
        for _ in 0..3 {
            let response = wire.call(POST, "/ingest?name=a", &headers);
            assert_eq!(response.status(), status, "{response:?}");
            seen += &format!("{response:?}");
        }
    }
    assert_eq!(server.client().basic("app", &token("app")).push_folded("app", now(), "main 1\n").unwrap().0, 200);
    for (series, count) in [
        (r#"refused_total{credential="grafana",reason="missing_role",role="writer"}"#, 3),
        (r#"refused_total{credential="fleet",reason="no_tenant",role="writer"}"#, 3),
        (r#"refused_total{credential="unknown",reason="unknown_token",role="writer"}"#, 3),
        (r#"requests_total{credential="app",secret="1"}"#, 1),
    ] {
        assert_eq!(metric(&root, &format!("flamestore_auth_{series}")), count, "{series}");
    }

    let manager = root.clone().tenant("a");
    manager.call("settings.v1.SettingsService/Get", &json!({}));
    manager.call("settings.v1.SettingsService/Set", &json!({ "setting": { "name": "a", "value": "1" } }));
    assert_eq!(manager.delete("/api/v1/adhoc/01KAJ939G0V1D0K20BV89T4VFT").unwrap().0, 404);
    let delete = "/api/v1/delete?query=%7Bservice_name%3D%22old%22%7D&from=now-1h&until=now";
    assert_eq!(manager.post(delete, "text/plain", &[], b"").unwrap().0, 202);
    server.wait_for_log("path=/api/v1/delete detail=\"deletion ");
    let log = server.log();
    let lines = |text: &str| log.lines().filter(|line| line.contains(text)).collect::<Vec<_>>();
    let changes = lines("msg=\"administrative change\" credential=root tenant=a ");
    let results: Vec<_> = changes.iter().map(|line| line.rsplit_once("result=").unwrap().1).collect();
    assert_eq!(results, ["ok", "not-found", "ok"], "{changes:?}");
    assert!(changes[0].contains("SettingsService/Set") && changes[2].contains("old"), "{changes:?}");
    let refused = lines("credential=grafana reason=missing_role role=writer route=ingest address=127.0.0.1:");
    assert_eq!(refused.len(), 3, "{log}");

    seen += &[log.clone(), root.get("/metrics").unwrap(), root.get("/config").unwrap()].concat();
    let encoded = &basic("app", &token("app"))[0].1["Basic ".len()..];
    assert_eq!(seen.lines().find(|line| line.contains("token-of-") || line.contains(encoded)), None);
}

#[test]
fn a_jwt_gets_503_if_the_keys_of_its_issuer_are_out_of_reach() {
    let (files, closed) = (AuthFiles::new(&json!({})), ReservedPort::reserve());
    let grants = [credential("team", "reader", &["a"])];
    files.set(&json!({ "issuers": [issuer(&format!("http://{}/keys", closed.addr()), &grants)] }));
    let server = files.start(&[]);
    let (wire, jwt) = (Wire::plain(server.http()), bearer(&files.jwt(&["team"], now() + 3600)));
    let response = wire.call(GET, "/api/v1/blocks", &jwt);
    assert!(response.status() == 503 && response.headers().contains_key("retry-after"), "{response:?}");

    let runtime = tokio::runtime::Runtime::new().unwrap();
    let listener = runtime.block_on(tokio::net::TcpListener::bind("127.0.0.1:0")).unwrap();
    files.set(&json!({ "issuers": [issuer(&format!("http://{}/keys", listener.local_addr().unwrap()), &grants)] }));
    let keys = files.keys();
    runtime.spawn(axum::serve(listener, axum::Router::new().fallback(async move || keys)).into_future());
    flamestore_tests::run::signal(server.pid(), "HUP");
    server.wait_for_log("msg=\"reloaded\"");
    assert_eq!(wire.call(GET, "/api/v1/blocks", &jwt).status(), 200);
}

#[test]
fn an_open_server_ignores_credentials_and_checks_the_host_only_with_origins() {
    let rebound = |server: &Server| server.client().with_header("host", "other.example").try_get("/config").unwrap().0;
    let server = Server::start(&["-auth.open=true"]);
    let response = Wire::plain(server.http()).call(GET, "/api/v1/blocks", &bearer("anything"));
    assert_eq!((response.status().as_u16(), header(&response, "cache-control"), rebound(&server)), (200, "", 200));
    let server = Server::start(&["-auth.open=true", "-auth.origins=https://profiles.example"]);
    assert_eq!(rebound(&server), 403);
    assert_eq!(server.client().with_header("host", "profiles.example").try_get("/config").unwrap().0, 200);
}

#[test]
fn a_reader_sees_the_refusals_of_its_tenants_and_a_stranger_gives_no_caveat() {
    let (_files, server) = start(&[]);
    let client = |name: &str, tenant: &str| server.client().bearer(&token(name)).tenant(tenant);
    for (name, tenant, service) in [("fleet", "a", "of-a"), ("fleet", "b", "of-b"), ("stranger", "a", "shop")] {
        assert_ne!(client(name, tenant).push_folded(service, now(), "main many\n").unwrap().0, 200);
    }
    let listed = |name: &str| {
        let status: Value = serde_json::from_str(&client(name, "a").get("/api/v1/status/targets").unwrap()).unwrap();
        let row = |row: &Value| ["tenant", "service", "reason"].map(|key| row[key].as_str().unwrap()).join("/");
        let mut rows = Vec::from_iter(status["refusals"].as_array().unwrap().iter().map(row));
        rows.sort();
        rows
    };
    assert_eq!(listed("grafana"), ["a/of-a/unreadable-upload"]);
    assert_eq!(listed("root"), ["/shop/no-credential", "a/of-a/unreadable-upload", "b/of-b/unreadable-upload"]);

    assert_eq!(client("app", "a").push_folded("shop", now() - 60, "main 1\n").unwrap().0, 200);
    let costs = client("grafana", "a").get("/api/v1/costs?by=service&from=now-1h").unwrap();
    assert!(costs.contains("shop") && !costs.contains("refused-profiles"), "{costs}");
}
