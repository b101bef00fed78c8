//! Runs Gitea, as a host of repositories and as an identity provider.

use std::fs;
use std::path::PathBuf;
use std::process::Command;

use serde_json::{Value, json};

use crate::client::Client;
use crate::stores::process::Process;
use crate::{base64, tools};

/// Its user `owner` is in the organisation `acme`, and `guest` is in none.
pub struct Gitea {
    process: Process,
}

/// A file of a commit.
pub struct File {
    pub path: String,
    pub content: Vec<u8>,
}

impl File {
    pub fn new(path: &str, content: impl Into<Vec<u8>>) -> File {
        File { path: path.to_owned(), content: content.into() }
    }
}

impl Gitea {
    /// Returns `None`, and marks the test as skipped, if the program is missing.
    pub fn start() -> Option<Gitea> {
        if !tools::have("Gitea", "gitea", &["--version"]) {
            return None;
        }
        let process = Process::start(|address, dir| {
            let mut command = Command::new(concat!(env!("CARGO_MANIFEST_DIR"), "/harness/gitea.sh"));
            command.arg(dir.path()).arg(address.port().to_string());
            command
        });
        let gitea = Gitea { process };
        gitea.post("/orgs", &json!({"username": "acme"}));
        Some(gitea)
    }

    pub fn host(&self) -> String {
        self.process.addr().to_string()
    }

    pub fn url(&self) -> String {
        format!("http://{}", self.host())
    }

    pub fn token_file(&self) -> PathBuf {
        self.process.dir().join("token")
    }

    pub fn token(&self) -> String {
        fs::read_to_string(self.token_file()).expect("a token").trim().to_owned()
    }

    #[track_caller]
    pub fn post(&self, path: &str, body: &Value) -> Value {
        let client = Client::new(&format!("{}/api/v1", self.url())).bearer(&self.token());
        let (status, text) =
            client.post(path, "application/json", &[], body.to_string().as_bytes()).expect("a response");
        assert_eq!(status, 201, "{path}: {text}");
        serde_json::from_str(&text).expect("JSON")
    }

    /// Creates a private repository of `acme`.
    pub fn create(&self, name: &str) {
        self.post("/orgs/acme/repos", &json!({"name": name, "private": true, "default_branch": "main"}));
    }

    /// Adds or replaces files in one commit with an annotated tag. Returns the hash of the commit.
    pub fn commit(&self, name: &str, tag: &str, files: &[File]) -> String {
        let change = |file: &File| json!({"operation": "upload", "path": file.path, "content": base64(&file.content)});
        let body = json!({"branch": "main", "message": tag, "files": Vec::from_iter(files.iter().map(change))});
        let commit = self.post(&format!("/repos/acme/{name}/contents"), &body);
        self.post(&format!("/repos/acme/{name}/tags"), &json!({"tag_name": tag, "target": "main", "message": tag}));
        commit["commit"]["sha"].as_str().expect("a hash").to_owned()
    }
}
