//! Tests the way from a regression to its commits and its lines, in flamectl and in the tools for agents.

use flamestore_tests::{Client, Server};
use serde_json::json;

use crate::api::mcp::{MINUTE, call, follow, has, now, push};
use crate::flamectl::run;

/// Pushes one core for 40 minutes, and then version 2, in which the library that line 9 of `validate` calls is slower.
fn push_pod(client: &Client, pod: usize, deployed: i64) {
    let others = [("serve (shop/api.py:3);validate (shop/cart.py:7)", 50), ("serve (shop/api.py:4)", 45)];
    for minute in -40..20 {
        let version = if minute < 0 { 1 } else { 2 };
        let labels = format!("service_repository=gitlab.com/acme/shop,service_git_ref=v{version}");
        let name = format!("shop.cpu{{version={version},pod=p{version}-{pod},{labels}}}");
        let library = format!("/usr/lib/python3.12/site-packages/ujson-5.{version}-py3.12.egg/ujson.py");
        let call = format!("serve (shop/api.py:3);validate (shop/cart.py:9);dumps ({library}:231)");
        let stacks = [others[0], others[1], (&call, if version == 1 { 5 } else { 35 })];
        push(client, &name, deployed + minute * MINUTE, &stacks);
    }
}

#[test]
fn a_deploy_links_to_its_commits_and_to_the_line_of_its_own_caller() {
    let server = Server::start(&["-validation.reject-older-than=0s"]);
    let client = server.client();
    let deployed = now() - 20 * MINUTE;
    std::thread::scope(|scope| {
        for pod in 0..3 {
            let client = &client;
            scope.spawn(move || push_pod(client, pod, deployed));
        }
    });
    let commits = "https://gitlab.com/acme/shop/-/compare/v1...v2\n";
    let changed = "ujson 5.1 → 5.2, revision v1 → v2";
    let table = run(&server, &["regressions"]);
    has(table.text(), &["dumps", &format!("\ncommits: {}", commits.trim())]);
    has(table.text(), &[&format!("\nchanged: {changed}\n"), "try 5.1 again."]);
    let answer = call(&client, "regressions", json!({}));
    has(&answer, &[&format!("Commits of the first: {commits}"), "Changed with the first: ", changed]);
    let lines = follow(&client, &answer.replacen("Lines of the first: ", "Next: ", 1));
    has(&lines, &["shop/cart.py:9\nLeft out: no lines"]);
    assert!(!lines.contains("cart.py:7"), "{lines}");
}
