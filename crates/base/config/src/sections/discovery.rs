//! Settings of the discovery of pods.

use std::collections::BTreeMap;
use std::path::PathBuf;
use std::time::Duration;

use flamestore_limits::namespace_map::is_namespace;
use flamestore_limits::{NamespaceMap, NamespaceSet};
use flamestore_model::TenantId;
use flamestore_model::kubernetes::{NAMESPACE_LABELS, POD_LABELS};
use flamestore_model::labels::is_legacy_name;

use crate::key::ours;
use crate::setting::section;

/// The words in the annotations `profiles.grafana.com/TYPE.scrape`.
const PROFILE_TYPES: [&str; 6] = ["cpu", "memory", "goroutine", "block", "mutex", "fgprof"];
/// Discovery sets these labels for each pod, beside its name and its namespace.
const OWN_LABELS: [&str; 7] = ["service_name", "container", "instance", "job", "workload", "image_tag", "image_digest"];

section! {
    pub struct DiscoverySection {
        /// Distributors find the pods with annotations `profiles.grafana.com/*`, and scrape them.
        enabled: bool = "false", ours("discovery.enabled", "discovery.enabled");
        /// Namespaces whose pods are listed and watched; empty = all.
        namespaces: Vec<String> = "", ours("discovery.namespaces", "discovery.namespaces"), namespaces;
        /// Folder with `token` and `ca.crt` for the API server.
        service_account_dir: PathBuf = "/var/run/secrets/kubernetes.io/serviceaccount",
            ours("discovery.service_account_dir", "discovery.service-account-dir");
        /// With multi-tenancy, the tenant of the namespaces that `discovery.tenants` lacks; empty = `anonymous`.
        tenant: Option<TenantId> = "", ours("discovery.tenant", "discovery.tenant"), tenant;
        /// Entries `NAMESPACE TENANT`, for discovery, counts of requests and the chart's eBPF profiler. A namespace may end
        /// in `*`. The same key in a runtime file replaces them. Requires multi-tenancy.
        tenants: NamespaceMap = "", ours("discovery.tenants", "discovery.tenants"), NamespaceMap::parse;
        /// Entries `NAME VALUE`: labels of all scraped pods, such as `cluster eu-1`. No label of a pod replaces them.
        labels: BTreeMap<String, String> = "", ours("discovery.labels", "discovery.labels"), labels;
        /// Time between two scrapes of a pod, from 1s to 1m. A CPU profile takes one second less.
        interval: Duration = "15s", ours("discovery.interval", "discovery.interval"), interval;
        /// The types that are scraped if a pod asks for them.
        profile_types: Vec<String> = "cpu,memory,goroutine,block,mutex,fgprof",
            ours("discovery.profile_types", "discovery.profile-types"), profile_types;
        /// Namespaces whose CPU profiles are not scraped, because an eBPF profiler has them. A name may end in `*`.
        skip_cpu_in: NamespaceSet = "", ours("discovery.skip_cpu_in", "discovery.skip-cpu-in"), NamespaceSet::parse;
        /// Maximum targets of one distributor; 0 = about 2,000 for each GiB of its memory.
        max_targets: usize = "0", ours("discovery.max_targets", "discovery.max-targets");
    }
}

fn namespaces(mut names: Vec<String>) -> Result<Vec<String>, String> {
    if let Some(name) = names.iter().find(|name| !is_namespace(name)) {
        return Err(format!("{name:?} is not the name of a namespace"));
    }
    names.sort();
    names.dedup();
    Ok(names)
}

fn tenant(name: Option<String>) -> Result<Option<TenantId>, String> {
    name.map(|name| TenantId::parse(&name).map_err(|fault| fault.to_string())).transpose()
}

fn labels(entries: Vec<String>) -> Result<BTreeMap<String, String>, String> {
    let mut labels = BTreeMap::new();
    for entry in entries {
        let (name, value) = entry.trim().split_once(' ').ok_or("write each entry as `NAME VALUE`")?;
        let name = name.replace('.', "_");
        if !is_legacy_name(&name) || name.contains("__") {
            return Err(format!("{name:?} must have only letters, digits and single `_`, and not start with a digit"));
        }
        if [&OWN_LABELS[..], &NAMESPACE_LABELS, &POD_LABELS].concat().contains(&name.as_str()) {
            return Err(format!("{name} is a label that differs between pods"));
        }
        if labels.insert(name.clone(), value.trim().to_owned()).is_some() {
            return Err(format!("the label {name} has two entries"));
        }
    }
    Ok(labels)
}

fn interval(interval: Duration) -> Result<Duration, String> {
    let is_valid = (Duration::from_secs(1)..=Duration::from_secs(60)).contains(&interval);
    if is_valid { Ok(interval) } else { Err("must be from 1s to 1m".into()) }
}

fn profile_types(words: Vec<String>) -> Result<Vec<String>, String> {
    match words.iter().find(|word| !PROFILE_TYPES.contains(&word.as_str())) {
        Some(word) => Err(format!("{word:?} is not one of {}", PROFILE_TYPES.join(", "))),
        None => Ok(words),
    }
}

#[cfg(test)]
mod tests {
    use super::labels;

    #[test]
    fn labels_have_valid_names_that_discovery_does_not_set() {
        let read = |text: &str| labels(text.split(',').map(String::from).collect());
        assert_eq!(read("cluster eu-1, site  New York").unwrap()["site"], "New York");
        for wrong in ["cluster", "a-b c", "__name__ a", "service.name a", "namespace a", "pod a", "a b,a c"] {
            assert!(read(wrong).is_err(), "{wrong}");
        }
    }
}
