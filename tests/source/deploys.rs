//! Tests the way from a regression to its commits and its lines, in flamectl and in the tools for agents.

use flamestore_tests::{Client, Server};
use serde_json::json;

use crate::api::mcp::{MINUTE, call, follow, has, now, push};
use crate::flamectl::run;

/// Pushes one core for 40 minutes, and then version 2, in which line 9 of `validate` calls a library.
fn push_pod(client: &Client, pod: usize, deployed: i64) {
    let call = "serve (shop/api.py:3);validate (shop/cart.py:9);dumps (/usr/lib/python3.12/json/__init__.py:231)";
    let stacks = [("serve (shop/api.py:3);validate (shop/cart.py:7)", 50), ("serve (shop/api.py:4)", 50), (call, 30)];
    for minute in -40..20 {
        let version = if minute < 0 { 1 } else { 2 };
        let labels = format!("service_repository=gitlab.com/acme/shop,service_git_ref=v{version}");
        let name = format!("shop.cpu{{version={version},pod=p{version}-{pod},{labels}}}");
        push(client, &name, deployed + minute * MINUTE, &stacks[..=version]);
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
    has(run(&server, &["regressions"]).text(), &["dumps", &format!("\ncommits: {}", commits.trim())]);
    let answer = call(&client, "regressions", json!({}));
    has(&answer, &[&format!("Commits of the first: {commits}")]);
    let lines = follow(&client, &answer.replacen("Lines of the first: ", "Next: ", 1));
    has(&lines, &["shop/cart.py:9\nLeft out: no lines"]);
    assert!(!lines.contains("cart.py:7"), "{lines}");
}
