//! Converts Datadog's tags, `name:value,other:value`, to labels.

use flamestore_model::labels::names;

use crate::app_name::AppName;

/// Further tags are ignored. No tenant accepts so many labels.
const MAX_TAGS: usize = 256;
/// Longer tags are ignored. By default, a tenant would refuse all profiles of the process.
const MAX_VALUE_BYTES: usize = 2048;

const RENAMED: [(&str, &str); 4] = [
    ("runtime-id", "instance"),
    ("git.repository_url", "service_repository"),
    ("git.commit.sha", "service_git_ref"),
    ("profiler_version", "otel.scope.version"),
];

/// These describe the profiler and its runtime. Some differ in each upload, and would make a series each.
const DROPPED: [&str; 18] = [
    "format",
    "go_execution_traced",
    "language",
    "library_version",
    "pgo",
    "pid",
    "process_id",
    "profile_seq",
    "profiler_config",
    "runtime",
    "runtime_arch",
    "runtime_compiler",
    "runtime_engine",
    "runtime_id",
    "runtime_os",
    "runtime_platform",
    "runtime_version",
    "snapshot",
];

/// The tags of the Agent that become labels.
const OF_AGENT: [(&str, &str); 6] = [
    ("pod_name", "pod"),
    ("kube_namespace", "namespace"),
    ("kube_container_name", "container"),
    ("container_name", "container"),
    ("host", "host"),
    ("default_env", "env"),
];

/// The headers `X-Datadog-Container-Tags` and `X-Datadog-Additional-Tags`, which the Agent adds when it forwards an upload.
#[derive(Debug, Clone, Default)]
pub struct AgentTags {
    pub container: String,
    pub additional: String,
}

fn pairs(tags: &str) -> impl Iterator<Item = (&str, &str)> {
    let pairs = tags.split(',').filter_map(|tag| tag.split_once(':'));
    pairs
        .map(|(name, value)| (name.trim(), value.trim()))
        .filter(|(_, value)| (1..=MAX_VALUE_BYTES).contains(&value.len()))
        .take(MAX_TAGS)
}

/// Returns the service and the labels. If a name has several values, the first one counts: a renamed tag, another one of
/// the profiler, or that of the Agent.
pub(super) fn labels_of(profiler_tags: &str, agent: &AgentTags) -> AppName {
    let service = pairs(profiler_tags).find(|(name, _)| *name == "service");
    let app = service.map_or(names::UNKNOWN_SERVICE, |(_, value)| value).to_owned();
    let renamed = pairs(profiler_tags).filter_map(|(name, value)| Some((new_name(name)?.to_owned(), value)));
    let others = pairs(profiler_tags).filter_map(|(name, value)| Some((label_name(name)?, value)));
    let of_agent = OF_AGENT.into_iter().filter_map(|(tag, label)| {
        let (_, value) = pairs(&agent.container).chain(pairs(&agent.additional)).find(|(name, _)| *name == tag)?;
        (value != "none").then(|| (label.to_owned(), value))
    });
    let mut name = AppName { app, labels: Vec::new(), labels_ignored: 0 };
    for (label, value) in renamed.chain(others).chain(of_agent) {
        if name.label(&label).is_none() {
            name.labels.push((label, value.to_owned()));
        }
    }
    name
}

fn new_name(tag: &str) -> Option<&'static str> {
    RENAMED.iter().find(|(known, _)| *known == tag).map(|(_, label)| *label)
}

/// A tag can have dots, dashes and slashes. Those that start with an underscore are internal.
fn label_name(tag: &str) -> Option<String> {
    let is_used = matches!(tag, "service" | names::SERVICE_NAME) || new_name(tag).is_some();
    let is_kept = tag.starts_with(|c: char| c.is_ascii_alphabetic()) && !is_used && !DROPPED.contains(&tag);
    is_kept.then(|| tag.replace(|c: char| !c.is_ascii_alphanumeric(), "_"))
}
