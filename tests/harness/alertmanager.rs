//! Runs Alertmanager.

use std::fs;
use std::process::Command;

use serde_json::{Value, json};

use crate::client::Client;
use crate::stores::process::Process;
use crate::tools;

/// The name of the program in Debian.
const PROGRAM: &str = "prometheus-alertmanager";

/// A running Alertmanager.
pub struct Alertmanager {
    process: Process,
}

impl Alertmanager {
    /// Starts one that notifies nobody.
    pub fn start() -> Option<Alertmanager> {
        Self::with_config(&json!({"route": {"receiver": "nobody"}, "receivers": [{"name": "nobody"}]}))
    }

    /// Returns `None`, and marks the test as skipped, if the program is missing.
    pub fn with_config(settings: &Value) -> Option<Alertmanager> {
        let command = |addr, dir: &tempfile::TempDir| {
            let (config, data) = (dir.path().join("alertmanager.yaml"), dir.path().join("data"));
            fs::write(&config, settings.to_string()).expect("its configuration");
            let mut command = Command::new(PROGRAM);
            command
                .arg(format!("--config.file={}", config.display()))
                .arg(format!("--storage.path={}", data.display()))
                .arg(format!("--web.listen-address={addr}"))
                .arg("--cluster.listen-address=");
            command
        };
        tools::have("Alertmanager", PROGRAM, &["--version"]).then(|| Alertmanager { process: Process::start(command) })
    }

    pub fn url(&self) -> String {
        format!("http://{}", self.process.addr())
    }

    /// Returns the alerts that have not ended.
    pub fn alerts(&self) -> Result<Vec<Value>, String> {
        serde_json::from_str(&Client::new(&self.url()).get("/api/v2/alerts")?).map_err(|e| e.to_string())
    }
}
