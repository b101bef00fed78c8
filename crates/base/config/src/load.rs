//! Loads the configuration: command line, file, flags over the file, then the typed configuration or a list of
//! problems.

use std::io;

use flamestore_codec::text;
use flamestore_model::Fault;
use serde_json::Value;

use crate::config::Config;
use crate::expand::Variables;
use crate::flags::{self, Print};
use crate::key::{Key, KeyKind, KeyStatus, Subtree};
use crate::keys::registry;
use crate::values::ConfigValues;
use crate::yaml::{self, Content};
use crate::{expand, help, target, volume};

/// Looks up a variable of the environment.
pub type Env = Box<dyn Fn(&str) -> Option<String>>;
/// Reads the text of a file.
pub type ReadFile = Box<dyn Fn(&str) -> io::Result<String>>;

/// Inputs of loading beside the arguments.
pub struct LoadContext {
    /// A variable of the environment.
    pub env: Env,
    /// The text of a file.
    pub read_file: ReadFile,
    /// The line that `-version` prints.
    pub version: String,
}

impl LoadContext {
    /// The environment and files of this process.
    pub fn of_process(version: impl Into<String>) -> Self {
        LoadContext {
            env: Box::new(|name| Some(std::env::var_os(name)?.to_string_lossy().into_owned())),
            read_file: Box::new(|path| text::decode(&std::fs::read(path)?).map_err(io::Error::other)),
            version: version.into(),
        }
    }
}

/// Result of loading.
#[derive(Debug)]
pub enum Loaded {
    Run(Box<Config>),
    /// Print this text and exit successfully.
    Print(String),
}

/// Most problems in one error.
const MAX_PROBLEMS: usize = 20;
/// The only key whose text is a JSON document.
const GCS_KEY: &str = "storage.gcs.service_account";
/// Released versions accept any value for this block.
const ANY_VALUE: &str = "pyroscope";

/// Loads the configuration from the arguments after the program's name. The fault lists every problem with its place.
pub fn load(args: &[String], world: &LoadContext) -> Result<Loaded, Fault> {
    let (line, mut problems) = flags::parse(args);
    match line.print {
        Some(Print::Version) => return Ok(Loaded::Print(world.version.clone())),
        Some(Print::Help) => return Ok(Loaded::Print(help::help())),
        Some(Print::HelpAll) => return Ok(Loaded::Print(help::help_all())),
        Some(Print::Modules) => return Ok(Loaded::Print(target::modules())),
        None => {}
    }

    let mut gathered = Gathered::default();
    if let Some(path) = line.config_file.as_deref().filter(|p| !p.is_empty()) {
        let tree = gathered.read_file(path, line.expand_env, world)?;
        gathered.file(path, &tree, &mut problems);
    }
    let mut lists_given = Vec::new();
    for (key, text) in &line.set {
        let value = Value::from(text.as_str());
        // A list flag replaces the file's list once and then adds to it.
        let again = lists_given.contains(&key.flag);
        lists_given.push(key.flag);
        let set = if again { gathered.values.extend(key, &value) } else { gathered.values.set(key, &value) };
        match set {
            Ok(()) => gathered.note_key(key, &format!("flag -{}", key.flag)),
            Err(why) => problems.push(format!("flag -{}: {why}", key.flag)),
        }
    }
    for (subtree, flag) in &line.dropped {
        gathered.note_subtree(subtree, &format!("flag -{flag}"));
    }

    if let Some(dir) = (world.env)(volume::VARIABLE) {
        problems.extend(volume::choose_folders(dir.as_ref(), &mut gathered.values).err());
    }

    let config = match Config::from_values(&gathered.values) {
        Ok(config) => config,
        Err(more) => {
            problems.extend(more.into_iter().map(|problem| gathered.without_variables(problem)));
            return Err(refuse(problems));
        }
    };
    if !problems.is_empty() {
        return Err(refuse(problems));
    }
    Ok(Loaded::Run(Box::new(with_idle_targets(config))))
}

fn with_idle_targets(mut config: Config) -> Config {
    for idle in config.target.idle() {
        config.values.notes.push(format!("target {idle}: accepted, nothing to run"));
    }
    config
}

fn refuse(mut problems: Vec<String>) -> Fault {
    let more = problems.len().saturating_sub(MAX_PROBLEMS);
    problems.truncate(MAX_PROBLEMS);
    if more > 0 {
        problems.push(format!("and {more} more"));
    }
    Fault::invalid(format!("the configuration cannot be used:\n  {}", problems.join("\n  ")))
}

/// Replaces the reason why a value is refused, which may quote it.
fn hidden_reason(key: &Key) -> String {
    if let KeyStatus::Refused(why) = key.status {
        return why.to_owned();
    }
    let kind = key.kind.word().replace('\\', "");
    format!(
        "invalid value, which is not shown because it has a variable of the environment (type: {kind}). {}",
        key.doc.trim()
    )
}

fn is_in_brackets(content: &Content) -> bool {
    matches!(content, Content::Scalar(Value::String(text)) if text.starts_with('[') && text.ends_with(']'))
}

/// Collects values and notes.
#[derive(Default)]
struct Gathered {
    values: ConfigValues,
    noted: Vec<&'static str>,
    /// The text of the file, if variables of the environment were put into it. They can be secrets, and a mistake can move
    /// them into any key or value. So messages quote only what this text has.
    unexpanded: Option<String>,
    /// The keys whose values have variables.
    expanded_keys: Vec<&'static Key>,
}

impl Gathered {
    fn read_file(&mut self, path: &str, expand_env: bool, world: &LoadContext) -> Result<Content, Fault> {
        let mut text = (world.read_file)(path)
            .map_err(|e| Fault::invalid(format!("cannot read the configuration file {path}: {e}")))?;
        let mut variables = Variables::default();
        if expand_env && text.contains("${") {
            let unexpanded = self.unexpanded.insert(text);
            (text, variables) = expand::with_placeholders(unexpanded, &world.env)
                .map_err(|why| Fault::invalid(format!("{path}: {why}")))?;
        }
        yaml::parse_with(&text, &variables).map_err(|why| Fault::invalid(format!("{path} is not valid YAML: {why}")))
    }

    /// A problem of the typed configuration begins with its key. A rule, such as "must be set", quotes no value.
    fn without_variables(&self, problem: String) -> String {
        let Some((path, why)) = problem.split_once(": ") else { return problem };
        match self.expanded_keys.iter().find(|key| path.split(' ').next() == Some(key.path)) {
            Some(key) if !why.starts_with("must ") => format!("{path}: {}", hidden_reason(key)),
            _ => problem,
        }
    }

    fn file(&mut self, file: &str, tree: &Content, problems: &mut Vec<String>) {
        match tree {
            Content::Scalar(Value::Null) => {}
            Content::Map(_) => self.block(file, "", tree, problems),
            _ => problems.push(format!("{file}: a configuration file is a map of keys")),
        }
    }

    /// Walks one map, whose keys stand below `prefix`.
    fn block(&mut self, file: &str, prefix: &str, content: &Content, problems: &mut Vec<String>) {
        let Content::Map(entries) = content else { return };
        for (name, node) in entries {
            let path = if prefix.is_empty() { name.clone() } else { format!("{prefix}.{name}") };
            let is_quotable = self.unexpanded.as_ref().is_none_or(|text| text.contains(name));
            let shown = if is_quotable { &path } else { "a key with a variable of the environment" };
            let place = format!("{shown} ({file}:{})", node.line);
            if let Some(key) = registry().by_path(&path) {
                let has_variable = self.unexpanded.as_ref().is_some_and(|text| !node.content.occurs_in(text));
                if has_variable {
                    self.expanded_keys.push(key);
                    if key.kind == KeyKind::List && is_in_brackets(&node.content) {
                        problems.push(format!("{place}: a variable is not read as YAML: write its list as a,b"));
                    }
                }
                let set = |value| match value {
                    // JSON that is pasted without quotes is a map in YAML.
                    map @ Value::Object(_) if path == GCS_KEY => self.values.set(key, &map.to_string().into()),
                    value => self.values.set(key, &value),
                };
                match node.content.offer(set) {
                    Ok(()) if matches!(node.content, Content::Scalar(Value::Null)) => {}
                    Ok(()) => {
                        self.note_key(key, &place);
                        self.note_variable(&node.content, &place);
                    }
                    Err(_) if has_variable => problems.push(format!("{place}: {}", hidden_reason(key))),
                    Err(why) => problems.push(format!("{place}: {why}")),
                }
            } else if registry().is_block(&path) && (path != ANY_VALUE || matches!(node.content, Content::Map(_))) {
                if let Some(Err(why)) =
                    registry().meant_by(&path).map(|(key, value)| self.values.set(key, &value.into()))
                {
                    problems.push(format!("{place}: {why}"));
                }
                match &node.content {
                    Content::Map(_) => self.block(file, &path, &node.content, problems),
                    Content::Scalar(Value::Null) => {}
                    _ => problems.push(format!("{place}: is a block of keys, not a value")),
                }
            } else if let Some(subtree) = registry().subtree_of_path(&path) {
                if !matches!(node.content, Content::Scalar(Value::Null)) {
                    self.note_subtree(subtree, &place);
                }
            } else {
                problems.push(match registry().nearest_path(&path) {
                    Some(near) => format!("{place}: there is no such key; did you mean {near}?"),
                    None => format!("{place}: there is no such key"),
                });
            }
        }
    }

    fn note_key(&mut self, key: &Key, place: &str) {
        match key.status {
            KeyStatus::NoEffect(why) => self.values.notes.push(format!("{place}: accepted, without effect: {why}")),
            KeyStatus::NotYet { why, .. } => self.values.notes.push(format!("{place}: accepted, not used yet: {why}")),
            KeyStatus::Active | KeyStatus::Ours | KeyStatus::Refused(_) => {}
        }
    }

    /// An unexpanded variable stays a part of the value, such as a folder's name.
    fn note_variable(&mut self, content: &Content, place: &str) {
        let Content::Scalar(Value::String(text)) = content else { return };
        let variable = text.split_once("${").and_then(|(_, rest)| rest.split_once('}'));
        if let (None, Some((name, _))) = (&self.unexpanded, variable) {
            let advice = "start with -config.expand-env=true to put variables of the environment in";
            self.values.notes.push(format!("{place}: ${{{name}}} is taken as it stands: {advice}"));
        }
    }

    /// One note a part, however many of its keys are set.
    fn note_subtree(&mut self, subtree: &'static Subtree, place: &str) {
        let id = if subtree.path.is_empty() { subtree.flags } else { subtree.path };
        if !self.noted.contains(&id) {
            self.noted.push(id);
            self.values.notes.push(format!("{place}: accepted, without effect: {}", subtree.why));
        }
    }
}
