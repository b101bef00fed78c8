//! The configuration in effect as YAML, for the status pages. Secrets are masked.

use flamestore_limits::{Limits, SPECS};
use flamestore_model::web_url::{self, Position};
use serde_json::{Map, Value};

use crate::key::KeyKind;
use crate::keys::registry;
use crate::userinfo::{MASK, masked};
use crate::values::ConfigValues;

/// Everything that has an effect, with the values in force: `/api/v1/status/config`.
pub fn effective(values: &ConfigValues) -> String {
    to_yaml(&tree(values, |_, _| true, |_, _| true))
}

/// Only what differs from the defaults: `/api/v1/status/config/diff`.
pub fn diff(values: &ConfigValues) -> String {
    let defaults = ConfigValues::default();
    let limits = Limits::default();
    to_yaml(&tree(
        values,
        |path, value| defaults.get(path) != Some(value),
        |name, value| limits.get(name).as_ref() != Some(value),
    ))
}

/// The defaults: `/api/v1/status/config/default`.
pub fn default() -> String {
    effective(&ConfigValues::default())
}

fn tree(
    values: &ConfigValues,
    shown: impl Fn(&str, &Value) -> bool,
    limit_shown: impl Fn(&str, &Value) -> bool,
) -> Value {
    let mut root = Map::new();
    for (path, value) in values.iter().filter(|(path, value)| shown(path, value)) {
        let secret = registry().by_path(path).is_some_and(|k| k.kind == KeyKind::Secret);
        // A header may be an API key.
        let has_headers = path == "outbound.headers" && value.get(0).is_some();
        let hidden = has_headers || secret && value.as_str() != Some("");
        let value = match path {
            _ if hidden => MASK.into(),
            _ if path == "pyroscope.scrape_profiles" && value != "" => scrape_targets("", value),
            _ => without_users(value),
        };
        insert(&mut root, path, value);
    }
    for spec in SPECS {
        if let Some(value) = values.limits.get(spec.name).filter(|v| limit_shown(spec.name, v)) {
            insert(&mut root, spec.path, value);
        }
    }
    Value::Object(root)
}

/// The value without credentials in addresses.
fn without_users(value: &Value) -> Value {
    match value {
        Value::String(text) => masked(text).into(),
        Value::Array(list) => list.iter().map(without_users).collect(),
        Value::Object(map) => map.iter().map(|(key, value)| (key.clone(), without_users(value))).collect(),
        other => other.clone(),
    }
}

/// Targets are not checked when they are loaded, so a password can stand anywhere. Only known keys show their values.
fn scrape_targets(key: &str, value: &Value) -> Value {
    let name =
        |key: &str| if key.chars().all(|c| c.is_alphanumeric() || "_-".contains(c)) { key } else { MASK }.to_owned();
    match (key, value) {
        (
            "enabled" | "profile_id" | "tenant" | "interval" | "labels" | "process_name" | "profile_types" | "query",
            _,
        ) => without_users(value),
        ("url" | "requests_from", Value::String(url)) => masked_url(url).into(),
        ("" | "targets", Value::Array(list)) => list.iter().map(|item| scrape_targets(key, item)).collect(),
        ("" | "targets", Value::Object(map)) => {
            map.iter().map(|(key, value)| (name(key), scrape_targets(key, value))).collect()
        }
        _ => MASK.into(),
    }
}

/// Masks all of a text in which the credentials cannot be told from the rest.
fn masked_url(url: &str) -> String {
    let shown = masked(url);
    // A slash or a hash in a password ends the host too early.
    let is_masked = web_url::parse(&shown).is_some_and(|url| !url[Position::BeforeHost..].contains('@'));
    if is_masked { shown.into_owned() } else { MASK.into() }
}

fn insert(map: &mut Map<String, Value>, path: &str, value: Value) {
    match path.split_once('.') {
        None => {
            map.insert(path.to_owned(), value);
        }
        Some((block, rest)) => {
            if let Value::Object(inner) = map.entry(block).or_insert_with(|| Value::Object(Map::new())) {
                insert(inner, rest, value);
            }
        }
    }
}

/// A tree as YAML text.
pub(crate) fn to_yaml(value: &Value) -> String {
    serde_saphyr::to_string(value).unwrap_or_else(|e| format!("# cannot be written as YAML: {e}\n"))
}
