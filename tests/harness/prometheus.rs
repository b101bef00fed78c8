//! Runs Prometheus.

use std::collections::BTreeSet;
use std::fs;
use std::net::SocketAddr;
use std::process::Command;

use serde_json::Value;

use crate::client::Client;
use crate::stores::process::Process;

/// A running Prometheus.
pub struct Prometheus {
    process: Process,
}

impl Prometheus {
    /// Starts Prometheus. `config` gets its address and returns its configuration.
    pub fn start(config: impl Fn(SocketAddr) -> Value) -> Prometheus {
        let process = Process::start(|addr, dir| {
            let path = dir.path().join("prometheus.yaml");
            fs::write(&path, config(addr).to_string()).expect("its configuration");
            let mut command = Command::new("prometheus");
            command
                .arg(format!("--config.file={}", path.display()))
                .arg(format!("--storage.tsdb.path={}", dir.path().join("data").display()))
                .arg("--web.enable-remote-write-receiver")
                .arg(format!("--web.listen-address={addr}"));
            command
        });
        Prometheus { process }
    }

    pub fn addr(&self) -> SocketAddr {
        self.process.addr()
    }

    /// Returns the current value of each series of a query, or the error message.
    pub fn values(&self, expr: &str) -> Result<Vec<f64>, String> {
        let value = |series: &Value| series["value"][1].as_str().and_then(|text| text.parse().ok()).expect("a number");
        Ok(self.query(expr)?.iter().map(value).collect())
    }

    /// Returns the values of a label in the current result of a query.
    pub fn label_values(&self, expr: &str, label: &str) -> Result<BTreeSet<String>, String> {
        Ok(self.query(expr)?.iter().filter_map(|series| series["metric"][label].as_str().map(str::to_owned)).collect())
    }

    fn query(&self, expr: &str) -> Result<Vec<Value>, String> {
        let query: String = form_urlencoded::byte_serialize(expr.as_bytes()).collect();
        let client = Client::new(&format!("http://{}", self.process.addr()));
        let answer: Value =
            serde_json::from_str(&client.get(&format!("/api/v1/query?query={query}"))?).map_err(|e| e.to_string())?;
        Ok(answer["data"]["result"].as_array().cloned().unwrap_or_default())
    }
}
