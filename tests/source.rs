//! Tests source text from repositories and debuginfod.

mod debuginfod;
mod deploys;
mod languages;
mod mocks;
mod refusals;

use flamestore_tests::Client;
use flamestore_tests::gitea::Gitea;
use serde_json::{Value, json};

#[track_caller]
fn get(client: &Client, route: &str, parameters: &[(&str, &str)]) -> Value {
    let query = form_urlencoded::Serializer::new(String::new()).extend_pairs(parameters).finish();
    serde_json::from_str(&client.get(&format!("/api/v1/{route}?{query}")).unwrap()).expect("JSON")
}

/// Checks that an answer has no text, for this reason.
#[track_caller]
fn absent(answer: &Value, reason: &str, words: &str) {
    let message = answer["absent"]["message"].as_str().unwrap_or_default();
    assert!(answer["absent"]["reason"] == reason && message.contains(words), "{reason}, {words:?}: {answer}");
    assert!(answer.get("source").is_none(), "{answer}");
    println!("{reason}: {message}");
}

/// Returns the flags that name the kind of a Gitea and its token. They allow no repository.
fn host_flags(gitea: &Gitea) -> Vec<String> {
    vec![
        format!("-query-frontend.source-hosts={}", json!({gitea.host(): "gitea"})),
        format!("-outbound.credentials-files={}/api {}", gitea.url(), gitea.token_file().display()),
    ]
}

fn start(flags: &[String]) -> flamestore_tests::Server {
    flamestore_tests::Server::start(&Vec::from_iter(flags.iter().map(String::as_str)))
}
