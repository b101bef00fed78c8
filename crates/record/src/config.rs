//! Reads the targets of `pyroscope.scrape_profiles`.

use std::collections::BTreeMap;
use std::time::Duration;

use flamestore_model::{TenantId, time_text};
use serde::Deserialize;
use serde_json::Value;

use crate::target::{DEFAULT_INTERVAL, Target, TargetSource};

const MAX_TARGETS: usize = 100;

type Map = BTreeMap<String, Value>;

#[derive(Deserialize)]
struct Entry {
    enabled: Option<bool>,
    profile_id: Option<String>,
    tenant: Option<String>,
    interval: Option<String>,
    #[serde(default)]
    labels: Map,
    targets: Vec<Value>,
    #[serde(flatten)]
    unknown: Map,
}

#[derive(Deserialize)]
struct Item {
    process_name: Option<String>,
    url: Option<String>,
    #[serde(default)]
    profile_types: Vec<String>,
    #[serde(default)]
    labels: Map,
    #[serde(flatten)]
    unknown: Map,
}

/// Returns the usable targets, and a warning for each part that is ignored. A mistake in a target must not stop a server.
pub fn read_targets(list: &Value) -> (Vec<Target>, Vec<String>) {
    let (mut targets, mut warnings) = (Vec::<Target>::new(), Vec::new());
    let entries = match list {
        Value::Array(entries) => entries.as_slice(),
        unset if unset == "" => &[],
        _ => return (targets, vec!["pyroscope.scrape_profiles: ignored: it must be a list".into()]),
    };
    for (at, entry) in entries.iter().enumerate() {
        let place = format!("pyroscope.scrape_profiles[{at}]");
        let entry = match Entry::deserialize(entry) {
            Ok(entry) if entry.enabled == Some(false) => continue,
            Ok(entry) => entry,
            Err(why) => {
                warnings.push(format!("{place}: ignored: {why}"));
                continue;
            }
        };
        warnings.extend(entry.unknown.keys().map(|key| format!("{place}.{key}: ignored: there is no such key")));
        for (at, item) in entry.targets.iter().enumerate() {
            let place = format!("{place}.targets[{at}]");
            let read = Item::deserialize(item).map_err(|why| why.to_string()).and_then(|item| {
                warnings.extend(item.unknown.keys().map(|key| format!("{place}.{key}: ignored: there is no such key")));
                target(&entry, &item)
            });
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

fn target(entry: &Entry, item: &Item) -> Result<Target, String> {
    let source = match (&item.process_name, &item.url) {
        (Some(name), None) => TargetSource::Name(name.clone()),
        (None, Some(url)) => TargetSource::url(url)?,
        _ => return Err("a target has either process_name or url".into()),
    };
    let interval = entry.interval.as_ref().map_or(Ok(DEFAULT_INTERVAL), |text| {
        let nanos = time_text::parse_duration(text).and_then(|nanos| u64::try_from(nanos).ok());
        nanos.map(Duration::from_nanos).ok_or(format!("interval: {text:?} is no duration such as 15s"))
    })?;
    let tenant = entry.tenant.as_deref().map_or(Ok(TenantId::anonymous()), TenantId::parse);
    let text = |value: &Value| value.as_str().map_or_else(|| value.to_string(), str::to_owned);
    let target = Target {
        service: entry.profile_id.clone().or(item.process_name.clone()).ok_or("profile_id is missing")?,
        tenant: tenant.map_err(|fault| fault.to_string())?,
        source,
        kinds: item.profile_types.iter().map(|word| word.parse()).collect::<Result<_, _>>()?,
        labels: entry.labels.iter().chain(&item.labels).map(|(name, value)| (name.clone(), text(value))).collect(),
        interval,
    };
    target.check().map(|()| target)
}

#[cfg(test)]
mod tests {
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
        };
        assert_eq!(targets, [wanted]);
        let places: Vec<_> =
            warnings.iter().map(|w| &w["pyroscope.scrape_profiles".len()..w.find(':').unwrap()]).collect();
        let wanted =
            ["[0].targets[0]", "[0].targets[1].rate", "[0].targets[2]", "[0].targets[3]", "[2].targets[0]", "[3]"];
        assert_eq!(places, wanted);
        assert_eq!(read_targets(&json!("")), (vec![], vec![]));
    }
}
