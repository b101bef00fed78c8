//! Reads the targets of `pyroscope.scrape_profiles`.

use flamestore_model::{TenantId, requests, time_text};
use serde_json::{Map, Value};

use crate::target::{DEFAULT_CPU_BUDGET, DEFAULT_INTERVAL, RequestQuery, Target, TargetSource};

const MAX_TARGETS: usize = 100;

const ENTRY_KEYS: [&str; 8] =
    ["enabled", "profile_id", "tenant", "interval", "cpu_budget", "cpu_duration", "labels", "targets"];
const TARGET_KEYS: [&str; 6] = ["process_name", "url", "requests_from", "query", "profile_types", "labels"];

/// An entry or a target. Errors name the key and never the value, which may be a misplaced password.
#[derive(Clone, Copy)]
struct Keys<'a>(&'a Map<String, Value>);

impl<'a> Keys<'a> {
    fn of(value: &'a Value, known: &[&str], place: &str, warnings: &mut Vec<String>) -> Result<Self, String> {
        let map = value.as_object().ok_or_else(|| format!("it must be a map with the keys {}", known.join(", ")))?;
        for key in map.keys().filter(|key| !known.contains(&key.as_str())) {
            // YAML can take a URL for a key.
            let key = if key.chars().all(|c| c.is_alphanumeric() || "_-".contains(c)) { key } else { "********" };
            warnings.push(format!("{place}.{key}: ignored: there is no such key"));
        }
        Ok(Keys(map))
    }

    fn get<T>(self, key: &str, kind: &str, read: impl Fn(&'a Value) -> Option<T>) -> Result<Option<T>, String> {
        let value = self.0.get(key).filter(|value| !value.is_null());
        value.map(|value| read(value).ok_or_else(|| format!("{key} must be {kind}"))).transpose()
    }

    fn text(self, key: &str) -> Result<Option<String>, String> {
        self.get(key, "a text", |value| (!value.is_array() && !value.is_object()).then(|| as_text(value)))
    }

    /// The file keeps words such as `no` as they were typed.
    fn is_enabled(self) -> Result<bool, String> {
        let read = |value: &Value| match as_text(value).to_lowercase().as_str() {
            "true" | "yes" | "y" | "on" => Some(true),
            "false" | "no" | "n" | "off" => Some(false),
            _ => None,
        };
        Ok(self.get("enabled", "true or false", read)?.unwrap_or(true))
    }

    fn labels(self) -> Result<impl Iterator<Item = (String, String)>, String> {
        let labels = self.get("labels", "a map", Value::as_object)?.into_iter().flatten();
        Ok(labels.map(|(name, value)| (name.clone(), as_text(value))))
    }
}

fn as_text(value: &Value) -> String {
    value.as_str().map_or_else(|| value.to_string(), str::to_owned)
}

/// Returns the usable targets, and a warning for each part that is ignored. A mistake in a target must not stop a server.
pub fn read_targets(list: &Value) -> (Vec<Target>, Vec<String>) {
    let mut targets = Vec::<Target>::new();
    let mut warnings = Vec::new();
    let entries = match list {
        Value::Array(entries) => entries.as_slice(),
        unset if unset == "" => &[],
        _ => return (targets, vec!["pyroscope.scrape_profiles: ignored: it must be a list".into()]),
    };
    for (at, entry) in entries.iter().enumerate() {
        let place = format!("pyroscope.scrape_profiles[{at}]");
        let read = Keys::of(entry, &ENTRY_KEYS, &place, &mut warnings).and_then(|entry| {
            if !entry.is_enabled()? {
                return Ok((entry, &[][..]));
            }
            Ok((entry, entry.get("targets", "a list", Value::as_array)?.ok_or("targets is missing")?.as_slice()))
        });
        let Ok((entry, items)) = read.map_err(|why| warnings.push(format!("{place}: ignored: {why}"))) else {
            continue;
        };
        for (at, item) in items.iter().enumerate() {
            let place = format!("{place}.targets[{at}]");
            let read = Keys::of(item, &TARGET_KEYS, &place, &mut warnings).and_then(|item| target(entry, item));
            let is_known = |new: &Target| targets.iter().any(|t| t.service == new.service && t.source == new.source);
            match read {
                Ok(new) if is_known(&new) => warnings.push(format!("{place}: ignored: the service has this target")),
                Ok(_) if targets.len() == MAX_TARGETS => {
                    warnings.push(format!("{place}: ignored: there are more than {MAX_TARGETS} targets"));
                }
                Ok(new) => targets.push(new),
                Err(why) => warnings.push(format!("{place}: ignored: {why}")),
            }
        }
    }
    (targets, warnings)
}

fn target(entry: Keys, item: Keys) -> Result<Target, String> {
    let name = item.text("process_name")?;
    let (source, name) = match (name, item.text("url")?, item.text("requests_from")?) {
        (Some(name), None, None) => (TargetSource::Name(name.clone()), Some(name)),
        (None, Some(url), None) => (TargetSource::url(&url)?, None),
        (None, None, Some(url)) => {
            let query = item.text("query")?.filter(|query| !query.trim().is_empty()).ok_or("query is missing")?;
            (TargetSource::Prometheus(RequestQuery::new(&url, query)?), Some(requests::NAME.to_owned()))
        }
        _ => return Err("a target has one of process_name, url and requests_from".into()),
    };
    let duration = |value: &Value| time_text::parse_duration_without_months(value.as_str()?);
    let interval = entry.get("interval", "a duration such as 15s", duration)?;
    let cpu_duration = entry.get("cpu_duration", "a duration such as 10s", duration)?;
    let cpu_budget = entry.get("cpu_budget", "a number", |value| as_text(value).parse().ok())?;
    let tenant = entry.text("tenant")?.map_or(Ok(TenantId::anonymous()), |name| TenantId::parse(&name));
    let words = item.get("profile_types", "a list of names", |list| {
        list.as_array()?.iter().map(Value::as_str).collect::<Option<Vec<_>>>()
    })?;
    let target = Target {
        service: entry.text("profile_id")?.or(name).ok_or("profile_id is missing")?,
        tenant: tenant.map_err(|fault| fault.to_string())?,
        source,
        kinds: words.into_iter().flatten().map(str::parse).collect::<Result<_, _>>()?,
        labels: entry.labels()?.chain(item.labels()?).collect(),
        interval: interval.unwrap_or(DEFAULT_INTERVAL),
        cpu_budget: cpu_budget.unwrap_or(DEFAULT_CPU_BUDGET),
        sample_rate: None,
        cpu_duration,
    };
    target.check().map(|()| target)
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use serde_json::json;

    use super::*;
    use crate::target::ProfileKind::{Cpu, Memory};

    #[test]
    fn a_wrong_target_is_named_and_the_others_remain() {
        let good = json!({"process_name": "p", "profile_types": ["cpu", "memory"], "labels": {"n": 1}, "rate": 5});
        let (targets, warnings) = read_targets(&json!([
            {"enabled": true, "profile_id": "a", "targets": [{"url": "x"}, good, {"process_name": "p"}, {}]},
            {"enabled": false, "targets": [{"process_name": "off"}]},
            {"interval": "2h", "targets": [{"process_name": "slow"}]},
            {"profile_id": "b"},
        ]));
        let wanted = Target {
            service: "a".into(),
            tenant: TenantId::anonymous(),
            source: TargetSource::Name("p".into()),
            kinds: vec![Cpu, Memory],
            labels: vec![("n".into(), "1".into())],
            interval: Duration::from_secs(15),
            cpu_budget: 5.0,
            sample_rate: None,
            cpu_duration: None,
        };
        assert_eq!(targets, [wanted]);
        let places: Vec<_> =
            warnings.iter().map(|w| &w["pyroscope.scrape_profiles".len()..w.find(':').unwrap()]).collect();
        let wanted =
            ["[0].targets[0]", "[0].targets[1].rate", "[0].targets[2]", "[0].targets[3]", "[2].targets[0]", "[3]"];
        assert_eq!(places, wanted);
        assert_eq!(read_targets(&json!("")), (vec![], vec![]));
    }

    #[test]
    fn a_warning_names_the_key_and_never_the_value() {
        let url = "http://u:hush@host";
        let (targets, warnings) = read_targets(&json!([
            {"profile_id": "a", "targets": [url, {url: null}, {"url": [url]}, {"url": "http://u:hush"}]},
            {"targets": url},
            url,
            {"interval": 15, "targets": [{"process_name": "p"}]},
        ]));
        assert!(targets.is_empty() && !warnings.concat().contains("hush"), "{warnings:?}");
        assert!(warnings.last().unwrap().ends_with("interval must be a duration such as 15s"), "{warnings:?}");
    }
}
