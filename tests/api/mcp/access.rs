//! Tests credentials, tenants and addresses of `/mcp`, directly and through `flamectl mcp`.

use std::collections::BTreeMap;

use flamestore_tests::Server;
use flamestore_tests::client::Client;
use flamestore_tests::secured::{Secured, token};
use serde_json::{Value, json};

use super::{MINUTE, call, has, now, push, request, result};
use crate::flamectl::run_at;

/// Sends lines to `flamectl mcp`. Returns the replies by their ids.
fn relayed(url: &str, options: &[&str], input: &str) -> BTreeMap<String, Value> {
    let ran = run_at(url, &[&["mcp"], options].concat(), input.as_bytes());
    let replies = ran.text().lines().map(|line| serde_json::from_str::<Value>(line).expect("a line of JSON"));
    replies.map(|reply| (reply["id"].to_string(), reply)).collect()
}

#[test]
fn readers_see_only_their_tenants() {
    let secured = Secured::one_process(&["-auth.multitenancy-enabled=true"]);
    let client = |role, tenant| secured.client(secured.frontend(), role).tenant(tenant);
    push(&client("writer", "a"), "apples.cpu{}", now() - MINUTE, &[("main", 100)]);
    push(&client("writer", "b"), "berries.cpu{}", now() - MINUTE, &[("main", 300)]);

    let own = call(&client("reader", "a"), "services", json!({}));
    has(&own, &["\n100.0% 1.00 min", "apples\nLeft out: no", "\nUI: https://", "&tenant=a"]);
    let hint = result(&client("reader", "a"), "top_functions", &json!({"service": "berry"}), true);
    assert!(hint.ends_with("there are apples") && !own.contains("berries"), "{hint}");
    has(&call(&client("reader", "a|b"), "services", json!({})), &["\n75.0%", "berries\n25.0%", "apples\n"]);
    let message = request("services", &json!({}));
    let status = |client: Client| client.post("/mcp", "application/json", &[], message.as_bytes()).unwrap().0;
    assert_eq!(status(client("writer", "a")), 403);
    has(&result(&secured.client(secured.frontend(), "reader"), "services", &json!({}), true), &["choose a tenant"]);
    assert_eq!(status(client("reader", "a/b")), 400);
    assert_eq!(status(secured.ca.client(secured.frontend().http(), None).tenant("a")), 401);

    let url = client("reader", "b").url().to_owned();
    let ca = secured.ca.path.to_str().unwrap();
    let relay = |role| relayed(&url, &["--tls-ca", ca, "--tenant", "b", "--token", &token(role)], &message);
    has(relay("reader")["1"]["result"]["content"][0]["text"].as_str().unwrap(), &["berries\nLeft out: no"]);
    has(relay("writer")["1"]["error"]["message"].as_str().unwrap(), &["does not have the role reader"]);
}

#[test]
fn links_follow_the_prefix_and_the_name_of_the_server() {
    let server = Server::start(&["-server.path-prefix=/profiles", "-auth.origins=https://flames.example.org"]);
    let client = Client::new(&format!("{}/profiles", server.client().url()));
    push(&client, "shop.cpu{}", now() - MINUTE, &[("main", 100)]);
    let proxied = client.with_header("Host", "flames.example.org").with_header("X-Forwarded-Proto", "https");
    has(&call(&proxied, "top_functions", json!({})), &["\nUI: https://flames.example.org/profiles/explore?query="]);

    let server = Server::start(&["-api.external-url=https://ui.example.org/p"]);
    push(&server.client(), "shop.cpu{}", now() - MINUTE, &[("main", 100)]);
    has(&call(&server.client(), "top_functions", json!({})), &["\nUI: https://ui.example.org/p/explore?query="]);
}

#[test]
fn flamectl_answers_each_request_and_survives_bad_lines() {
    let mut server = Server::start(&[]);
    let url = server.client().url().to_owned();
    let hello =
        json!({"protocolVersion": "2025-06-18", "capabilities": {}, "clientInfo": {"name": "t", "version": "1"}});
    let ping = r#"{"jsonrpc": "2.0", "id": 2, "method": "ping"}"#;
    let lines = [
        format!("\u{feff}{}", json!({"jsonrpc": "2.0", "id": 1, "method": "initialize", "params": hello})),
        r#"{"jsonrpc": "2.0", "method": "notifications/initialized"}"#.to_owned(),
        String::new(),
        "x".repeat(2 << 20),
        ping.to_owned(),
        r#"{"jsonrpc": "2.0", "id": 3, "method": "nothing/else"}"#.to_owned(),
    ];
    let replies = relayed(&url, &[], &lines.join("\r\n"));
    assert_eq!(replies.keys().collect::<Vec<_>>(), ["1", "2", "3", "null"]);
    assert_eq!(replies["1"]["result"]["protocolVersion"], "2025-06-18");
    assert!(replies["2"]["result"].is_object(), "{replies:?}");
    assert_eq!([&replies["3"]["error"]["code"], &replies["null"]["error"]["code"]], [-32601, -32700]);
    server.stop();
    has(relayed(&url, &[], ping)["2"]["error"]["message"].as_str().unwrap(), &["cannot be reached"]);
}
