//! A person who has logged in with a browser and with flamectl.

use std::fs;
use std::time::Duration;

use flamestore_tests::Client;
use flamestore_tests::run::run;
use serde_json::{Value, json};
use tempfile::TempDir;

use super::installation::Installation;
use crate::flamectl::login;
use crate::security::login::browser::Browser;

pub(super) struct Person {
    /// It has the cookie of the UI.
    pub(super) session: Client,
    /// It has the token of `flamectl login`.
    pub(super) agent: Client,
    config_dir: TempDir,
}

#[track_caller]
fn post(client: &Client, path: &str, body: &Value) -> Value {
    let (status, text) = client.post(path, "application/json", &[], body.to_string().as_bytes()).unwrap();
    assert_eq!(status, 200, "{path}: {text}");
    serde_json::from_str(&text).unwrap()
}

impl Person {
    pub(super) fn log_in(installation: &Installation, name: &'static str) -> Person {
        let url = installation.url();
        let mut browser = Browser::of(name);
        browser.log_in(&installation.server, "");
        let session = Client::new(&url).with_header("cookie", &browser.cookie_header());
        let config_dir = tempfile::tempdir().unwrap();
        login::log_in(&url, config_dir.path(), |challenge| {
            post(&session, "/api/v1/login/code", &json!({"challenge": challenge}))["code"].as_str().unwrap().to_owned()
        });
        let saved = fs::read_dir(config_dir.path().join("flamectl/logins")).unwrap().next().unwrap().unwrap();
        let agent = Client::new(&url).bearer(fs::read_to_string(saved.path()).unwrap().trim());
        Person { session, agent, config_dir }
    }

    pub(super) fn flamectl(&self, args: &[&str]) -> String {
        run(login::command(self.session.url(), self.config_dir.path()).args(args), Duration::from_secs(120))
    }

    /// Calls a tool of MCP.
    pub(super) fn tool(&self, name: &str, arguments: &Value) -> String {
        let params = json!({"name": name, "arguments": arguments});
        post(&self.agent, "/mcp", &json!({"jsonrpc": "2.0", "id": 1, "method": "tools/call", "params": params}))
            .to_string()
    }
}
