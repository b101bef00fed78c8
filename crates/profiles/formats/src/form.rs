//! pprof uploads, either directly in the body or in a form with an optional `sample_type_config`.

mod counts;
mod go;

use std::collections::HashMap;

use bytes::Bytes;
use flamestore_model::Fault;
use flamestore_model::labels::names;
use flamestore_model::senders::{SCOPE, spy_named};
use flamestore_pprof::encode::encode_profile;
use flamestore_pprof::{Profile, Spy};
use serde::Deserialize;

use crate::datadog;
use crate::ingest::Upload;
use crate::ingested::{Ingested, Notes, RawProfile};
use crate::multipart::Part;

/// The client's configuration of one sample type. Only the display name affects stored profiles.
#[derive(Debug, Default, Deserialize)]
pub(crate) struct TypeConfig {
    #[serde(rename = "display-name", default)]
    display_name: Option<String>,
}

pub(crate) type TypeConfigs = HashMap<String, TypeConfig>;

/// A form that contains a profile.
pub(crate) struct Form {
    pub(crate) profile: Bytes,
    pub(crate) configs: Option<TypeConfigs>,
}

impl Form {
    /// Reads the parts `profile` and `sample_type_config` of a form.
    ///
    /// Errors: `Unprocessable` if the part `profile` is missing or not supported.
    pub(crate) fn of(parts: &[Part], notes: &mut Notes) -> Result<Form, Fault> {
        let mut profile: Option<&Bytes> = None;
        let mut configs = None;
        for part in parts {
            match part.name.as_str() {
                "profile" => profile.replace(&part.body).into_iter().for_each(|earlier| notes.ignore_part(earlier)),
                "sample_type_config" => {
                    let parsed = serde_json::from_slice(&part.body).map_err(|e| {
                        Fault::unprocessable(format!(
                            "the form part sample_type_config is not the JSON it should be: {e}"
                        ))
                    })?;
                    configs = Some(parsed);
                }
                "prev_profile" => {
                    return Err(Fault::unprocessable(
                        "the form has a part prev_profile: cumulative profiles are not taken, because the server cannot \
                         know what lies between them; upgrade the client to one that sends differences",
                    ));
                }
                _ => {
                    notes.ignore_part(&part.body);
                    continue;
                }
            }
            notes.parts_without_filename += u64::from(!part.has_filename);
        }
        let Some(profile) = profile.cloned() else {
            let found: Vec<&str> = parts.iter().take(5).map(|part| part.name.as_str()).collect();
            return Err(Fault::unprocessable(format!(
                "the form has no part called profile, only {found:?}: send the file as profile, as in `curl -F profile=@FILE`"
            )));
        };
        Ok(Form { profile, configs })
    }
}

/// Reads one pprof, which may be compressed with gzip. An empty body succeeds without a profile.
pub(crate) fn read(
    upload: &Upload<'_>,
    pprof: &Bytes,
    configs: Option<TypeConfigs>,
    identity: crate::Identity,
    out: &mut Ingested,
) -> Result<(), Fault> {
    if pprof.is_empty() {
        return Ok(());
    }
    let mut profile = upload.caps.decode_pprof(pprof).map_err(|fault| fault.at("pprof"))?;
    // The samples of an SDK can have the labels of Datadog's tracer too.
    if matches!(upload.spy_name, "" | "unknown") && datadog::is_datadog_pprof(&profile) {
        return datadog::read_file(upload, profile, out);
    }
    let has_sender = has_sender(upload);
    if !has_sender && go::is_change_of_goroutines(&profile) {
        return Err(Fault::unprocessable(
            "pprof: the file has the change of the goroutines, and not their number: fetch it without ?seconds",
        ));
    }
    let is_change = !has_sender && go::is_change_of_heap(&profile);
    if is_change {
        out.notes.gauge_changes += go::remove_live_heap(&mut profile);
    }
    let is_rewritten = is_change || counts::to_cpu_time(upload, &mut profile);
    let spy = spy(upload.spy_name, configs.as_ref());
    let name = profile_name(&profile, configs.as_ref());
    let mut labels = upload.labels(&name);
    // Unlike in other formats, the whole name is the service. It is discarded if the labels contain another service.
    labels.extend(upload.derived(crate::ingest::SERVICE_NAME, &upload.name.app));
    if !has_sender && upload.name.label(names::DELTA) != Some("false") && go::counts_since_start(&profile) {
        out.assumed.cumulative = true;
        labels.retain(|(name, _)| name != names::DELTA);
        labels.push((names::DELTA.to_owned(), "true".to_owned()));
    }
    out.profiles.push(RawProfile {
        labels: labels.into(),
        pprof: if is_rewritten { encode_profile(&profile).into() } else { pprof.clone() },
        spy,
        arrival: upload.arrival(),
        decoded: (!is_rewritten).then(|| Box::new(profile)),
        identity,
    });
    Ok(())
}

/// Returns whether an SDK or an agent has sent the upload. Otherwise it is a file that somebody has saved.
fn has_sender(upload: &Upload<'_>) -> bool {
    let names_one = |spy: &str| !matches!(spy, "" | "unknown");
    names_one(upload.spy_name)
        || upload.name.label(names::SPY).is_some_and(names_one)
        || upload.name.label(SCOPE).is_some()
}

fn spy(name: &str, configs: Option<&TypeConfigs>) -> Spy {
    match name {
        "" | "unknown" if configs.is_some_and(|c| c.contains_key("inuse-space")) => Spy::Dotnet,
        _ => spy_named(name).repairs,
    }
}

/// Returns `__name__`, which depends on the display names of the sample types.
fn profile_name(profile: &Profile, configs: Option<&TypeConfigs>) -> String {
    let shown: Vec<String> = profile
        .sample_types
        .iter()
        .map(|t| {
            let stored = profile.str(t.kind);
            let repaired = stored.replace('-', "_");
            match configs {
                Some(configs) => configs
                    .get(stored)
                    .or_else(|| configs.get(&repaired))
                    .and_then(|c| c.display_name.clone())
                    .filter(|name| !name.is_empty())
                    .unwrap_or(repaired),
                None => usual_display_name(&repaired).to_owned(),
            }
        })
        .collect();
    if shown.iter().any(|t| t == "wall") {
        return "wall".to_owned();
    }
    let first = shown.iter().find_map(|t| {
        Some(match t.as_str() {
            t if t.contains("cpu") => "process_cpu",
            "space" | "objects" => "memory",
            t if t.contains("alloc_") || t.contains("inuse_") => "memory",
            t if t.contains("mutex_") => "mutex",
            t if t.contains("block_") => "block",
            "goroutines" => "goroutines",
            _ => return None,
        })
    });
    match first {
        Some(name) => name.to_owned(),
        None => shown.last().map_or("", |name| if name.is_empty() { "samples" } else { name }).to_owned(),
    }
}

/// Returns the default display names for the sample types of Go's standard profiles.
fn usual_display_name(sample_type: &str) -> &str {
    match sample_type {
        "samples" => "cpu",
        "goroutine" => "goroutines",
        "contentions" => "mutex_count",
        "delay" => "mutex_duration",
        other => other,
    }
}

#[cfg(test)]
mod tests {
    use flamestore_pprof::{StrRef, ValueType};

    use super::*;

    fn of_types(types: &[&str]) -> Profile {
        let mut profile = Profile::default();
        for t in types {
            let kind = StrRef { offset: profile.text.len() as u32, len: t.len() as u32 };
            profile.text.extend(t.bytes());
            profile.sample_types.push(ValueType { kind, unit: StrRef::default() });
        }
        profile
    }

    #[test]
    fn the_name_follows_from_the_sample_types() {
        for (types, name) in [
            (&["samples", "cpu"][..], "process_cpu"),
            (&["samples"], "process_cpu"),
            (&["samples", "wall"], "wall"),
            (&["alloc_objects", "alloc_space", "inuse_objects", "inuse_space"], "memory"),
            (&["objects", "space"], "memory"),
            (&["contentions", "delay"], "mutex"),
            (&["goroutine"], "goroutines"),
            (&["exception"], "exception"),
            (&["goroutine_leak"], "goroutine_leak"),
            (&[""], "samples"),
            (&[], ""),
        ] {
            assert_eq!(profile_name(&of_types(types), None), name, "{types:?}");
        }
    }

    #[test]
    fn a_config_overrides_the_type_names() {
        let configs: TypeConfigs = serde_json::from_str(
            r#"{"contentions": {"display-name": "block_count", "units": "lock_samples"},
                "delay": {"display-name": "block_duration"}, "goroutine": {"display-name": null}}"#,
        )
        .unwrap();
        assert_eq!(profile_name(&of_types(&["contentions", "delay"]), Some(&configs)), "block");
        assert_eq!(profile_name(&of_types(&["goroutine"]), Some(&configs)), "goroutine");
    }

    #[test]
    fn dotnet_names_are_repaired_before_validation() {
        let configs: TypeConfigs = serde_json::from_str(r#"{"inuse-space": {}}"#).unwrap();
        assert_eq!(spy("unknown", Some(&configs)), Spy::Dotnet);
        assert_eq!(profile_name(&of_types(&["inuse-space"]), Some(&configs)), "memory");
        assert_eq!(spy("gospy", Some(&configs)), Spy::Other);
    }
}
