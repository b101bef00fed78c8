//! Runs Prometheus, which scrapes a server once a second.

use std::fs;
use std::net::SocketAddr;
use std::process::Command;

use serde_json::Value;

use crate::client::Client;
use crate::stores::process::Process;
use crate::tools;

/// A running Prometheus.
pub struct Prometheus {
    process: Process,
}

impl Prometheus {
    /// Starts Prometheus. Returns `None` if it is not installed.
    pub fn start(target: SocketAddr) -> Option<Prometheus> {
        if !tools::have("prometheus", "prometheus", &["--version"]) {
            return None;
        }
        let process = Process::start(|addr, dir| {
            let config = dir.path().join("prometheus.yaml");
            let text = format!(
                "global: {{scrape_interval: 1s}}\n\
                 scrape_configs: [{{job_name: flamestore, static_configs: [{{targets: ['{target}']}}]}}]\n"
            );
            fs::write(&config, text).expect("its configuration");
            let mut command = Command::new("prometheus");
            command
                .arg(format!("--config.file={}", config.display()))
                .arg(format!("--storage.tsdb.path={}", dir.path().join("data").display()))
                .arg(format!("--web.listen-address={addr}"));
            command
        });
        Some(Prometheus { process })
    }

    /// Returns the current result of a query, or the error message.
    pub fn query(&self, expr: &str) -> Result<Vec<Value>, String> {
        let query: String = form_urlencoded::byte_serialize(expr.as_bytes()).collect();
        let client = Client::new(&format!("http://{}", self.process.addr()));
        let answer: Value =
            serde_json::from_str(&client.get(&format!("/api/v1/query?query={query}"))?).map_err(|e| e.to_string())?;
        Ok(answer["data"]["result"].as_array().cloned().unwrap_or_default())
    }
}
