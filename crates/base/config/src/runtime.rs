//! Runtime files: `overrides:` by tenant and `discovery.tenants`, read at the start and again while running. An invalid file changes nothing.

use std::collections::BTreeMap;
use std::sync::Arc;

use flamestore_limits::{Limits, NamespaceMap, Overrides};
use flamestore_model::{Fault, TenantId};
use serde_json::{Map, Value, json};
use xxhash_rust::xxh64::Xxh64;

use crate::dump::to_yaml;
use crate::yaml::{self, Content, Node};

/// Result of checking the files.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Reload {
    Unchanged,
    /// New overrides are in force; the hash of the texts tells versions apart.
    Replaced {
        hash: u64,
    },
}

/// The version of the runtime files that is in force, and the overrides they feed.
#[derive(Debug)]
pub struct RuntimeFiles {
    overrides: Arc<Overrides>,
    has_tenants: bool,
    hash: Option<u64>,
}

impl RuntimeFiles {
    pub fn new(overrides: Arc<Overrides>, has_tenants: bool) -> Self {
        RuntimeFiles { overrides, has_tenants, hash: None }
    }

    /// Applies the overrides of the texts, each `(file name, text)`, if they have changed and all are valid.
    ///
    /// After a fault the previous overrides stay in effect. The next call tries again, so that the fault stays visible.
    pub fn apply(&mut self, texts: &[(String, String)]) -> Result<Reload, Fault> {
        let mut hasher = Xxh64::new(0);
        for (_, text) in texts {
            hasher.update(text.as_bytes());
            hasher.update(&[0]);
        }
        let hash = hasher.digest();
        if self.hash == Some(hash) {
            return Ok(Reload::Unchanged);
        }
        let RuntimeSettings { limits, namespaces } = parse(texts, self.overrides.defaults())?;
        if !self.has_tenants && namespaces.as_ref().is_some_and(|mapping| !mapping.is_empty()) {
            return Err(Fault::invalid("discovery.tenants in runtime_config.file requires multitenancy_enabled"));
        }
        self.overrides.replace(limits);
        self.overrides.replace_namespaces(namespaces);
        self.hash = Some(hash);
        Ok(Reload::Replaced { hash })
    }
}

/// The settings of all runtime files.
#[derive(Default)]
struct RuntimeSettings {
    limits: BTreeMap<TenantId, Limits>,
    namespaces: Option<NamespaceMap>,
}

/// Merges the texts, each `(file name, text)`, from left to right.
fn parse(texts: &[(String, String)], defaults: &Limits) -> Result<RuntimeSettings, Fault> {
    let mut settings = RuntimeSettings::default();
    for (file, text) in texts {
        let tree = yaml::parse(text).map_err(|why| Fault::invalid(format!("{file} is not valid YAML: {why}")))?;
        for (key, node) in entries(&tree, file)? {
            match key.as_str() {
                "overrides" => settings.add_overrides(node, file, defaults)?,
                "discovery" => settings.add_discovery(node, file)?,
                _ => return Err(unknown_key(key, node, file)),
            }
        }
    }
    Ok(settings)
}

impl RuntimeSettings {
    fn add_overrides(&mut self, section: &Node, file: &str, defaults: &Limits) -> Result<(), Fault> {
        for (name, limits) in entries(&section.content, file)? {
            let tenant = TenantId::parse(name).map_err(|e| Fault::invalid(format!("{file}:{}: {e}", limits.line)))?;
            let own = self.limits.entry(tenant).or_insert_with(|| defaults.clone());
            for (limit, value) in entries(&limits.content, file)? {
                value
                    .content
                    .offer(|typed| own.set(limit, &typed))
                    .map_err(|e| Fault::invalid(format!("{file}:{}: tenant {name}: {e}", value.line)))?;
            }
        }
        Ok(())
    }

    /// A key without a value is an error: a file that is being written must not give all namespaces to the fallback tenant.
    fn add_discovery(&mut self, section: &Node, file: &str) -> Result<(), Fault> {
        let keys = entries(&section.content, file)?;
        if keys.is_empty() {
            return Err(Fault::invalid(format!("{file}:{}: discovery.tenants is missing", section.line)));
        }
        for (key, node) in keys {
            if key != "tenants" {
                return Err(unknown_key(&format!("discovery.{key}"), node, file));
            }
            let read = node.content.offer(|value| {
                let entries = serde_json::from_value(value).map_err(|_| "write a list of `NAMESPACE TENANT`")?;
                self.namespaces = Some(NamespaceMap::parse(entries)?);
                Ok::<(), String>(())
            });
            read.map_err(|why| Fault::invalid(format!("{file}:{}: discovery.tenants: {why}", node.line)))?;
        }
        Ok(())
    }
}

fn unknown_key(key: &str, node: &Node, file: &str) -> Fault {
    let line = node.line;
    Fault::invalid(format!(
        "{file}:{line}: there is no {key:?} in a runtime file, only overrides and discovery.tenants"
    ))
}

/// Returns the entries that can apply to nobody, and retention periods that are probably mistakes.
pub fn warnings(overrides: &Overrides, has_tenants: bool) -> Vec<String> {
    let mut found = Vec::new();
    for (tenant, limits) in overrides.tenants() {
        if tenant.as_str().contains('*') {
            found.push(format!(
                "overrides: \"{tenant}\" is the name of one tenant, and no pattern: set the limits of all tenants under `limits`"
            ));
        } else if !has_tenants && tenant != TenantId::anonymous() {
            found.push(format!(
                "overrides: \"{tenant}\" applies to nobody, because all data belongs to the tenant anonymous: set these limits \
                 under `limits`, or set multitenancy_enabled"
            ));
        } else if limits.retention() != overrides.defaults().retention() {
            found.extend(short_retention(&limits).map(|warning| format!("overrides: {tenant}: {warning}")));
        }
    }
    found
}

/// Warns of a retention of minutes, which is usually meant as months.
pub fn short_retention(limits: &Limits) -> Option<String> {
    let minutes = limits.retention()?.as_secs() / 60;
    (minutes < 60).then(|| {
        format!("retention_period keeps profiles for only {minutes} minutes: `m` means minutes, so write months as days, such as 180d")
    })
}

fn entries<'a>(content: &'a Content, file: &str) -> Result<&'a [(String, Node)], Fault> {
    match content {
        Content::Map(entries) => Ok(entries),
        Content::Scalar(Value::Null) => Ok(&[]),
        _ => {
            let form = "`overrides:` with a map of limits for each tenant, or `discovery:` with `tenants`";
            Err(Fault::invalid(format!("{file}: a runtime file has {form}")))
        }
    }
}

/// The settings of the visible tenants as YAML, with all limits of each or only what differs: `/runtime_config?mode=diff`.
pub fn to_page(overrides: &Overrides, only_differing: bool, is_visible: impl Fn(&TenantId) -> bool) -> String {
    let mut tenants = Map::new();
    for (tenant, limits) in overrides.tenants().into_iter().filter(|(tenant, _)| is_visible(tenant)) {
        let shown = match only_differing {
            true => limits.differing(overrides.defaults()).into_iter().map(|(n, v)| (n.to_owned(), v)).collect(),
            false => serde_json::to_value(&*limits).unwrap_or_default(),
        };
        tenants.insert(tenant.as_str().to_owned(), shown);
    }
    let mut page = json!({"overrides": tenants});
    if let Some(mapping) = overrides.namespaces() {
        page["discovery"] = json!({"tenants": mapping.entries(is_visible)});
    }
    to_yaml(&page)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_invalid_mapping_keeps_the_last_valid_one() {
        let overrides = Arc::new(Overrides::new(Limits::default()));
        let texts = |text: &str| [("file".to_owned(), text.to_owned())];
        let tenant = || overrides.namespaces()?.get("pay-eu").map(TenantId::to_string);
        let valid = texts("discovery: {tenants: ['pay-* a', shop b]}");
        assert!(RuntimeFiles::new(overrides.clone(), false).apply(&valid).is_err());
        let mut files = RuntimeFiles::new(overrides.clone(), true);
        files.apply(&valid).unwrap();
        for wrong in ["tenants: ['*-eu b']", "tenants: {shop: b}", "tenants: ", "tenant: b", ""] {
            let fault = files.apply(&texts(&format!("discovery: {{{wrong}}}"))).unwrap_err();
            assert!(fault.message.contains("file:1: ") && fault.message.contains("discovery.tenants"), "{fault}");
            assert_eq!(tenant().as_deref(), Some("a"));
        }
        let page = to_page(&overrides, true, |tenant| tenant.as_str() == "b");
        assert!(page.contains("shop b") && !page.contains("pay"), "{page}");
        files.apply(&texts("discovery: {tenants: []}")).unwrap();
        assert!(overrides.namespaces().is_some_and(|mapping| mapping.is_empty()));
        files.apply(&texts("overrides: {}")).unwrap();
        assert_eq!(overrides.namespaces(), None);
    }

    #[test]
    fn entries_for_nobody_and_retentions_of_minutes_get_warnings() {
        let warned = |entries: &str, has_tenants: bool| {
            let overrides = Overrides::new(Limits::default());
            let texts = [("file".into(), format!("overrides: {entries}"))];
            overrides.replace(parse(&texts, &Limits::default()).unwrap().limits);
            warnings(&overrides, has_tenants).join("; ")
        };
        assert!(warned("{'*': {retention_period: 90d}}", true).contains("under `limits`"));
        assert!(warned("{team-a: {retention_period: 90d}}", false).contains("multitenancy_enabled"));
        assert!(warned("{team-a: {retention_period: 6m}}", true).contains("only 6 minutes"));
        assert_eq!(warned("{team-a: {retention_period: 90d}}", true), "");
        assert_eq!(warned("{anonymous: {retention_period: 1h}}", false), "");
    }
}
