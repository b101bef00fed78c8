//! The tenants of Kubernetes namespaces. A name that ends in `*` is a pattern, and the longest match wins:
//!
//! ```text
//! pay-*       payments     pay-eu      → payments
//! pay-test-*  quality      pay-test-1  → quality
//! pay-audit   security     pay-audit   → security
//! ```

use std::collections::BTreeMap;

use flamestore_model::TenantId;

/// Kubernetes allows no longer name.
const MAX_NAMESPACE_BYTES: usize = 63;

#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct NamespaceMap {
    by_name: BTreeMap<String, TenantId>,
    /// The patterns, without their `*`.
    by_prefix: BTreeMap<String, TenantId>,
}

impl NamespaceMap {
    /// Reads entries of the form `NAMESPACE TENANT`.
    pub fn parse(entries: Vec<String>) -> Result<Self, String> {
        let mut map = NamespaceMap::default();
        for entry in entries {
            let (namespace, tenant) = entry.trim().split_once(' ').ok_or("write each entry as `NAMESPACE TENANT`")?;
            let tenant = TenantId::parse(tenant.trim()).map_err(|fault| fault.to_string())?;
            check_pattern(namespace)?;
            let (table, key) = match namespace.strip_suffix('*') {
                Some(prefix) => (&mut map.by_prefix, prefix),
                None => (&mut map.by_name, namespace),
            };
            if table.insert(key.to_owned(), tenant).is_some() {
                return Err(format!("the namespace {namespace} has two entries"));
            }
        }
        Ok(map)
    }

    pub fn is_empty(&self) -> bool {
        self.by_name.is_empty() && self.by_prefix.is_empty()
    }

    pub fn get(&self, namespace: &str) -> Option<&TenantId> {
        let lengths = 0..=namespace.len().min(MAX_NAMESPACE_BYTES);
        let mut prefixes = lengths.rev().filter_map(|length| namespace.get(..length));
        self.by_name.get(namespace).or_else(|| prefixes.find_map(|prefix| self.by_prefix.get(prefix)))
    }

    /// Returns the entries of the chosen tenants, in the form that [`NamespaceMap::parse`] reads.
    pub fn entries(&self, is_chosen: impl Fn(&TenantId) -> bool) -> Vec<String> {
        let names = self.by_name.iter().map(|(name, tenant)| (name, "", tenant));
        let patterns = self.by_prefix.iter().map(|(prefix, tenant)| (prefix, "*", tenant));
        let chosen = names.chain(patterns).filter(|(.., tenant)| is_chosen(tenant));
        chosen.map(|(name, star, tenant)| format!("{name}{star} {tenant}")).collect()
    }
}

/// Names and patterns of namespaces, without tenants.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct NamespaceSet(Vec<String>);

impl NamespaceSet {
    pub fn parse(patterns: Vec<String>) -> Result<Self, String> {
        patterns.iter().try_for_each(|pattern| check_pattern(pattern))?;
        Ok(NamespaceSet(patterns))
    }

    pub fn contains(&self, namespace: &str) -> bool {
        self.0.iter().any(|pattern| match pattern.strip_suffix('*') {
            Some(prefix) => namespace.starts_with(prefix),
            None => namespace == pattern,
        })
    }
}

fn check_pattern(pattern: &str) -> Result<(), String> {
    if pattern == "*" || is_namespace(pattern.strip_suffix('*').unwrap_or(pattern)) {
        return Ok(());
    }
    Err(format!("{pattern:?} is not the name of a namespace, or its start with `*` at the end"))
}

pub fn is_namespace(name: &str) -> bool {
    let is_allowed = |c: char| c.is_ascii_lowercase() || c.is_ascii_digit() || c == '-';
    (1..=MAX_NAMESPACE_BYTES).contains(&name.len()) && name.chars().all(is_allowed)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn parse(text: &str) -> Result<NamespaceMap, String> {
        NamespaceMap::parse(text.split(',').map(String::from).collect())
    }

    #[test]
    fn a_name_wins_over_patterns_and_a_longer_pattern_over_a_shorter_one() {
        let map = parse("pay-* payments, pay-test-*  quality,pay-audit security,pay-audit* auditors").unwrap();
        for (namespace, tenant) in [
            ("pay-eu", Some("payments")),
            ("pay-", Some("payments")),
            ("pay-é", Some("payments")),
            ("pay-test-1", Some("quality")),
            ("pay-audit", Some("security")),
            ("pay-audit-2", Some("auditors")),
            ("pay", None),
            ("repay-eu", None),
        ] {
            assert_eq!(map.get(namespace).map(TenantId::as_str), tenant, "{namespace}");
        }
        assert_eq!(NamespaceMap::parse(map.entries(|_| true)), Ok(map));
        assert_eq!(parse("* all").unwrap().get("shop").map(TenantId::as_str), Some("all"));
    }

    #[test]
    fn a_set_has_its_names_and_all_that_its_patterns_begin() {
        let set = NamespaceSet::parse(vec!["shop".into(), "pay-*".into()]).unwrap();
        assert_eq!(["shop", "shop-2", "pay-eu", "pay"].map(|name| set.contains(name)), [true, false, true, false]);
        assert!(NamespaceSet::parse(vec![String::new()]).is_err());
    }

    #[test]
    fn a_namespace_has_one_valid_tenant() {
        for wrong in ["shop", "*-shop a", "s*p a", "shop** a", "Shop a", "shop a/b", "shop a,shop b", "s* a,s* b"] {
            assert!(parse(wrong).is_err(), "{wrong}");
        }
    }
}
