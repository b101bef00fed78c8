//! Runtime files: `overrides:` by tenant, read at the start and again while running. An invalid file changes nothing.

use std::collections::BTreeMap;
use std::sync::Arc;

use flamestore_limits::{Limits, Overrides};
use flamestore_model::{Fault, TenantId};
use serde_json::{Map, Value};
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
    hash: Option<u64>,
}

impl RuntimeFiles {
    pub fn new(overrides: Arc<Overrides>) -> Self {
        RuntimeFiles { overrides, hash: None }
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
        let tenants = parse(texts, self.overrides.defaults())?;
        self.overrides.replace(tenants);
        self.hash = Some(hash);
        Ok(Reload::Replaced { hash })
    }
}

/// The limits of each tenant named in the texts, each `(file name, text)`, merged from left to right.
pub fn parse(texts: &[(String, String)], defaults: &Limits) -> Result<BTreeMap<TenantId, Limits>, Fault> {
    let mut tenants = BTreeMap::new();
    for (file, text) in texts {
        let tree = yaml::parse(text).map_err(|why| Fault::invalid(format!("{file} is not valid YAML: {why}")))?;
        for (key, node) in entries(&tree, file)? {
            if key != "overrides" {
                return Err(Fault::invalid(format!(
                    "{file}:{}: there is no {key:?} in a runtime file, only overrides",
                    node.line
                )));
            }
            for (name, limits) in entries(&node.content, file)? {
                let tenant =
                    TenantId::parse(name).map_err(|e| Fault::invalid(format!("{file}:{}: {e}", limits.line)))?;
                let own = tenants.entry(tenant).or_insert_with(|| defaults.clone());
                for (limit, value) in entries(&limits.content, file)? {
                    value
                        .content
                        .offer(|typed| own.set(limit, &typed))
                        .map_err(|e| Fault::invalid(format!("{file}:{}: tenant {name}: {e}", value.line)))?;
                }
            }
        }
    }
    Ok(tenants)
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
            Err(Fault::invalid(format!("{file}: a runtime file is `overrides:` with a map of limits for each tenant")))
        }
    }
}

/// The overrides in force as YAML, with all limits of each tenant or only what differs: `/runtime_config?mode=diff`.
pub fn to_page(overrides: &Overrides, only_differing: bool) -> String {
    let mut tenants = Map::new();
    for (tenant, limits) in overrides.tenants() {
        let shown = match only_differing {
            true => limits.differing(overrides.defaults()).into_iter().map(|(n, v)| (n.to_owned(), v)).collect(),
            false => serde_json::to_value(&*limits).unwrap_or_default(),
        };
        tenants.insert(tenant.as_str().to_owned(), shown);
    }
    to_yaml(&Value::Object(Map::from_iter([("overrides".to_owned(), Value::Object(tenants))])))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn entries_for_nobody_and_retentions_of_minutes_get_warnings() {
        let warned = |entries: &str, has_tenants: bool| {
            let overrides = Overrides::new(Limits::default());
            overrides.replace(parse(&[("file".into(), format!("overrides: {entries}"))], &Limits::default()).unwrap());
            warnings(&overrides, has_tenants).join("; ")
        };
        assert!(warned("{'*': {retention_period: 90d}}", true).contains("under `limits`"));
        assert!(warned("{team-a: {retention_period: 90d}}", false).contains("multitenancy_enabled"));
        assert!(warned("{team-a: {retention_period: 6m}}", true).contains("only 6 minutes"));
        assert_eq!(warned("{team-a: {retention_period: 90d}}", true), "");
        assert_eq!(warned("{anonymous: {retention_period: 1h}}", false), "");
    }
}
