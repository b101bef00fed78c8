//! The folders of the senders. `README.md` describes the fields of their `expected.json`.

use std::collections::BTreeMap;
use std::fs;
use std::path::{Path, PathBuf};

use serde::Deserialize;

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct Folder {
    #[serde(skip)]
    pub(super) name: String,
    origin: String,
    pub(super) from: i64,
    pub(super) until: i64,
    pub(super) uploads: Vec<Upload>,
    pub(super) services: Vec<Service>,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct Upload {
    pub(super) file: String,
    pub(super) path: Option<String>,
    #[serde(default)]
    pub(super) headers: BTreeMap<String, String>,
    pub(super) minutes: Option<i64>,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields, rename_all = "camelCase")]
pub(super) struct Service {
    pub(super) name: String,
    pub(super) totals: BTreeMap<String, f64>,
    pub(super) function: Option<Function>,
    pub(super) kinds: Option<String>,
    pub(super) own_prefix: Option<String>,
    pub(super) advice: Option<Vec<String>>,
    #[serde(default)]
    pub(super) endpoints: BTreeMap<String, f64>,
    #[serde(default)]
    pub(super) pauses: bool,
    pub(super) steady: Option<Steady>,
    #[serde(default)]
    pub(super) has_workers: bool,
    #[serde(default)]
    pub(super) starts_ms: BTreeMap<String, f64>,
    pub(super) instances: Option<usize>,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct Function {
    pub(super) name: String,
    pub(super) total: f64,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields, rename_all = "camelCase")]
pub(super) struct Steady {
    pub(super) from_ms: f64,
    pub(super) until_ms: f64,
}

fn root() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("senders")
}

fn read_file(folder: &str, file: &str) -> Vec<u8> {
    fs::read(root().join(folder).join(file)).unwrap_or_else(|error| panic!("{folder}/{file}: {error}"))
}

impl Folder {
    pub(super) fn read_all() -> Vec<Folder> {
        let entries = fs::read_dir(root()).unwrap().map(Result::unwrap).filter(|entry| entry.path().is_dir());
        let mut names: Vec<String> = entries.map(|entry| entry.file_name().into_string().unwrap()).collect();
        names.sort();
        names.into_iter().map(Folder::read).collect()
    }

    fn read(name: String) -> Folder {
        let json = read_file(&name, "expected.json");
        let folder: Folder = serde_json::from_slice(&json).unwrap_or_else(|error| panic!("{name}: {error}"));
        assert!(!folder.origin.is_empty(), "{name} must say how it was recorded");
        let is_complete = folder.services.iter().any(|service| service.function.is_some() && service.kinds.is_some());
        assert!(is_complete, "{name} needs a service with `function` and `kinds`");
        Folder { name, ..folder }
    }

    pub(super) fn path_of(&self, file: &str) -> PathBuf {
        root().join(&self.name).join(file)
    }

    pub(super) fn file(&self, file: &str) -> Vec<u8> {
        read_file(&self.name, file)
    }
}

impl Service {
    /// Returns the short type for the questions about functions and endpoints.
    pub(super) fn main_type(&self) -> &str {
        if self.totals.contains_key("cpu") { "cpu" } else { self.totals.keys().next().expect("a total").as_str() }
    }
}
