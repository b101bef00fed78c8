//! Settings of the discovery of pods.

use std::collections::BTreeMap;
use std::path::PathBuf;
use std::time::Duration;

use flamestore_model::TenantId;

use crate::key::ours;
use crate::setting::section;

/// The words in the annotations `profiles.grafana.com/TYPE.scrape`.
const PROFILE_TYPES: [&str; 6] = ["cpu", "memory", "goroutine", "block", "mutex", "fgprof"];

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
        /// Entries `NAMESPACE TENANT`, for discovery and the chart's eBPF profiler. Requires multi-tenancy.
        tenants: BTreeMap<String, TenantId> = "", ours("discovery.tenants", "discovery.tenants"), tenants;
        /// Time between two scrapes of a pod, from 1s to 1m. A CPU profile takes one second less.
        interval: Duration = "15s", ours("discovery.interval", "discovery.interval"), interval;
        /// The types that are scraped if a pod asks for them.
        profile_types: Vec<String> = "cpu,memory,goroutine,block,mutex,fgprof",
            ours("discovery.profile_types", "discovery.profile-types"), profile_types;
        /// Maximum targets of one distributor; 0 = about 2,000 for each GiB of its memory.
        max_targets: usize = "0", ours("discovery.max_targets", "discovery.max-targets");
    }
}

fn check_namespace(name: &str) -> Result<(), String> {
    let is_allowed = |c: char| c.is_ascii_lowercase() || c.is_ascii_digit() || c == '-';
    let is_valid = !name.is_empty() && name.chars().all(is_allowed);
    if is_valid { Ok(()) } else { Err(format!("{name:?} is not the name of a namespace")) }
}

fn namespaces(mut names: Vec<String>) -> Result<Vec<String>, String> {
    names.iter().try_for_each(|name| check_namespace(name))?;
    names.sort();
    names.dedup();
    Ok(names)
}

fn tenant(name: Option<String>) -> Result<Option<TenantId>, String> {
    name.map(|name| TenantId::parse(&name).map_err(|fault| fault.to_string())).transpose()
}

fn tenants(entries: Vec<String>) -> Result<BTreeMap<String, TenantId>, String> {
    let mut tenants = BTreeMap::new();
    for entry in entries {
        let (namespace, name) = entry.trim().split_once(' ').ok_or("write each entry as `NAMESPACE TENANT`")?;
        check_namespace(namespace)?;
        let tenant = TenantId::parse(name.trim()).map_err(|fault| fault.to_string())?;
        if tenants.insert(namespace.to_owned(), tenant).is_some() {
            return Err(format!("the namespace {namespace} has two entries"));
        }
    }
    Ok(tenants)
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
    use super::tenants;

    #[test]
    fn a_namespace_has_one_valid_tenant() {
        let read = |text: &str| tenants(text.split(',').map(String::from).collect());
        assert_eq!(read("shop a, cart  a").unwrap()["cart"].as_str(), "a");
        for wrong in ["shop", "shop-* a", "shop a/b", "shop a,shop b"] {
            assert!(read(wrong).is_err(), "{wrong}");
        }
    }
}
