//! The files and the arguments of each documented installation, with `/etc` and `/data` in a temporary folder.

use std::collections::BTreeMap;
use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::time::Duration;

use base64::prelude::{BASE64_STANDARD, Engine};
use flamestore_tests::programs::built;
use flamestore_tests::run::run;
use regex::{Captures, Regex};
use serde_json::Value;
use tempfile::TempDir;

use super::values::Rendered;
use super::{checkout, read};

const LIMIT: Duration = Duration::from_secs(120);

pub(super) struct Installation {
    root: TempDir,
    /// The arguments of each kind of process.
    pub(super) processes: Vec<Vec<String>>,
    pub(super) environment: BTreeMap<String, String>,
    /// The token `admin`, if there are credentials.
    pub(super) token: Option<String>,
}

impl Installation {
    fn empty() -> Installation {
        let root = tempfile::tempdir().unwrap();
        Installation { root, processes: Vec::new(), environment: BTreeMap::new(), token: None }
    }

    pub(super) fn binary() -> Installation {
        Installation { processes: vec![Vec::new()], ..Installation::empty() }
    }

    pub(super) fn image() -> Installation {
        let mut installation = Installation::empty();
        installation.write("/etc/pyroscope/config.yaml", &read("deploy/docker/config.yaml"));
        let command: Vec<String> = serde_json::from_str(&line_after("deploy/docker/Dockerfile", "CMD ")).unwrap();
        installation.add_process(command.iter().map(String::as_str));
        installation
    }

    /// The unit and the configuration of the archive.
    pub(super) fn systemd() -> Installation {
        let mut installation = Installation::empty();
        installation.write("/etc/flamestore.yaml", &read("deploy/systemd/flamestore.yaml"));
        let command = line_after("deploy/systemd/flamestore.service", "ExecStart=");
        installation.add_process(command.split_whitespace().skip(1));
        installation
    }

    /// The same, after the commands of the manual that create credentials.
    pub(super) fn systemd_with_credentials() -> Installation {
        let mut installation = Installation::systemd();
        let manual = read("docs/operations/install.md");
        let recipe = &manual[manual.find("flamectl token writer").unwrap()..manual.find("systemctl enable").unwrap()];
        let script = installation.relocated(&recipe.replace("--role admin", "--role admin -o token >admin"));
        let path = format!("{}:{}", built("flamectl").parent().unwrap().display(), std::env::var("PATH").unwrap());
        run(Command::new("sh").args(["-ec", &script]).env("PATH", path).current_dir(installation.root()), LIMIT);
        installation.read_token("/admin");
        installation
    }

    /// The services with Flamestore's image in a file of `deploy/compose`, after `create-credentials`.
    pub(super) fn compose(name: &str) -> Installation {
        let mut installation = Installation::image();
        installation.processes.clear();
        let folder = tempfile::tempdir().unwrap();
        for file in ["create-credentials", "cluster-config.yaml"] {
            fs::copy(checkout("deploy/compose").join(file), folder.path().join(file)).unwrap();
        }
        run(Command::new("sh").arg(folder.path().join("create-credentials")), LIMIT);
        let variables = fs::read_to_string(folder.path().join(".env")).unwrap();
        let text = interpolated(&read(&format!("deploy/compose/{name}")), &variables);
        let file: Value = serde_saphyr::from_str(&text).unwrap();
        let services = file["services"].as_object().unwrap().values();
        for service in services.filter(|service| service["image"] == "flamestore:latest") {
            for volume in strings(&service["volumes"]).filter(|volume| volume.starts_with("./")) {
                let (source, target) = volume.trim_end_matches(":ro").split_once(':').unwrap();
                installation.copy(&folder.path().join(source), target);
            }
            for (name, value) in service["environment"].as_object().into_iter().flatten() {
                installation.environment.insert(name.clone(), value.as_str().unwrap().to_owned());
            }
            installation.add_process(service["command"].as_str().unwrap().split_whitespace());
        }
        installation.read_token("/etc/flamestore-auth/admin");
        installation
    }

    /// One pod of each workload.
    pub(super) fn chart(rendered: &Rendered) -> Installation {
        let mut installation = Installation::empty();
        for workload in [rendered.all("StatefulSet"), rendered.all("Deployment")].concat() {
            let pod = &workload["spec"]["template"]["spec"];
            let container = &pod["containers"][0];
            for mount in container["volumeMounts"].as_array().unwrap() {
                let volumes = pod["volumes"].as_array().unwrap().iter();
                for volume in volumes.filter(|volume| volume["name"] == mount["name"]) {
                    for (key, text) in volume_files(rendered, volume) {
                        installation.write(&format!("{}/{key}", mount["mountPath"].as_str().unwrap()), &text);
                    }
                }
            }
            installation.add_process(strings(&container["args"]).filter(|arg| !arg.contains("$(AVAILABILITY_ZONE)")));
        }
        if !rendered.all("Secret").is_empty() {
            installation.read_token("/etc/flamestore-auth/admin");
        }
        installation
    }

    /// The working directory of the processes.
    pub(super) fn root(&self) -> &Path {
        self.root.path()
    }

    fn path(&self, absolute: &str) -> PathBuf {
        self.root().join(absolute.trim_start_matches('/'))
    }

    fn relocated(&self, text: &str) -> String {
        let paths = Regex::new(r"([= ])(/(?:data|etc)\b)").unwrap();
        paths.replace_all(text, format!("${{1}}{}$2", self.root().display())).into_owned()
    }

    fn add_process<'a>(&mut self, args: impl Iterator<Item = &'a str>) {
        let args = args.map(|arg| self.relocated(arg)).collect();
        self.processes.push(args);
    }

    fn write(&self, absolute: &str, text: &str) {
        let path = self.path(absolute);
        fs::create_dir_all(path.parent().unwrap()).unwrap();
        fs::write(path, self.relocated(text)).unwrap();
    }

    fn copy(&self, source: &Path, absolute: &str) {
        if source.is_file() {
            return self.write(absolute, &fs::read_to_string(source).unwrap());
        }
        for entry in fs::read_dir(source).unwrap().map(Result::unwrap) {
            self.copy(&entry.path(), &format!("{absolute}/{}", entry.file_name().display()));
        }
    }

    fn read_token(&mut self, absolute: &str) {
        self.token = Some(fs::read_to_string(self.path(absolute)).unwrap().trim().to_owned());
    }
}

fn line_after(file: &str, prefix: &str) -> String {
    read(file).lines().find_map(|line| line.strip_prefix(prefix)).expect(prefix).to_owned()
}

fn strings(list: &Value) -> impl Iterator<Item = &str> {
    list.as_array().unwrap().iter().map(|item| item.as_str().unwrap())
}

/// Replaces `${NAME:-default}` and `${NAME:?error}` as Compose does. `variables` is the text of `.env`.
fn interpolated(text: &str, variables: &str) -> String {
    let variables: BTreeMap<&str, &str> = variables.lines().filter_map(|line| line.split_once('=')).collect();
    let value = |found: &Captures<'_>| match variables.get(&found[1]) {
        Some(value) => value.trim_matches('\'').to_owned(),
        None if &found[2] == "-" => found[3].to_owned(),
        None => panic!("{} is not set", &found[1]),
    };
    Regex::new(r"\$\{(\w+):([-?])([^}]*)\}").unwrap().replace_all(text, value).into_owned()
}

/// Returns the names and the texts of the files in a volume of ConfigMaps and Secrets.
fn volume_files(rendered: &Rendered, volume: &Value) -> Vec<(String, String)> {
    if let Some(sources) = volume["projected"]["sources"].as_array() {
        return sources.iter().flat_map(|source| volume_files(rendered, source)).collect();
    }
    let mut files = Vec::new();
    for (field, kind) in [("configMap", "ConfigMap"), ("secret", "Secret")] {
        let Some(name) = volume[field]["name"].as_str() else { continue };
        for (key, value) in rendered.named(kind, name)["data"].as_object().unwrap() {
            let text = value.as_str().unwrap();
            files.push((key.clone(), if kind == "Secret" { decoded(text) } else { text.to_owned() }));
        }
    }
    files
}

/// Decodes a value of a Secret.
pub(crate) fn decoded(base64: &str) -> String {
    String::from_utf8(BASE64_STANDARD.decode(base64).unwrap()).unwrap()
}
