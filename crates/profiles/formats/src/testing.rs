//! Helpers for tests: send requests and format results.

use bytes::Bytes;
use flamestore_model::Fault;

use crate::DecodeLimits;
use crate::ingest::{IngestRequest, read};
use crate::ingest_params::IngestParams;
use crate::ingested::{Ingested, RawProfile};

pub(crate) const NOW: i64 = 1_795_000_215_000_000_000;

pub(crate) fn ingest(
    name: &str,
    format: &str,
    content_type: &str,
    content_encoding: &str,
    body: Bytes,
) -> Result<Ingested, Fault> {
    let params = IngestParams::from_pairs([("name", name), ("format", format), ("from", "now-10s"), ("until", "now")]);
    let caps = DecodeLimits::default();
    read(&IngestRequest { params: &params, content_type, content_encoding, body, now_nanos: NOW, caps })
}

pub(crate) fn ingest_text(name: &str, format: &str, body: &str) -> Result<Ingested, Fault> {
    ingest(name, format, "", "", Bytes::copy_from_slice(body.as_bytes()))
}

/// Formats a profile as `service type stack value, stack value` for each sample type. Stacks are sorted and start with
/// the root.
pub(crate) fn folded(profile: &RawProfile) -> String {
    let p = flamestore_pprof::decode(&profile.pprof, 0).unwrap();
    let lines: Vec<String> = p
        .sample_types
        .iter()
        .enumerate()
        .map(|(column, t)| {
            let mut stacks: Vec<String> = p
                .samples
                .iter()
                .enumerate()
                .map(|(row, sample)| {
                    let mut names: Vec<&str> = p
                        .locations_of(sample)
                        .iter()
                        .flat_map(|l| {
                            let location = p.locations[*l as usize];
                            &p.lines[location.first_line as usize..location.end_line as usize]
                        })
                        .map(|line| p.str(p.functions[line.function as usize].name))
                        .collect();
                    names.reverse();
                    format!("{} {}", names.join(";"), p.values_of(row)[column])
                })
                .collect();
            stacks.sort();
            format!(
                "{} {}:{}:{}:{}:{} {}",
                profile.label("service_name").unwrap_or("-"),
                profile.name(),
                p.str(t.kind),
                p.str(t.unit),
                p.str(p.period_type.kind),
                p.str(p.period_type.unit),
                stacks.join(", ")
            )
        })
        .collect();
    lines.join(" | ")
}

/// Returns the sum of the first values of all samples.
pub(crate) fn sum(profile: &RawProfile) -> i64 {
    let p = flamestore_pprof::decode(&profile.pprof, 0).unwrap();
    (0..p.samples.len()).map(|row| p.values_of(row)[0]).sum()
}

/// Returns the duration of a profile in nanoseconds.
pub(crate) fn duration(profile: &RawProfile) -> i64 {
    flamestore_pprof::decode(&profile.pprof, 0).unwrap().duration_nanos
}

/// Formats the locations of a profile as `name|file|line|binary`.
pub(crate) fn sources(profile: &RawProfile) -> Vec<String> {
    let p = flamestore_pprof::decode(&profile.pprof, 0).unwrap();
    let text = |location: &flamestore_pprof::Location| {
        let line = p.lines[location.first_line as usize];
        let function = p.functions[line.function as usize];
        let binary = p.mappings.get(location.mapping as usize).map_or("", |mapping| p.str(mapping.filename));
        format!("{}|{}|{}|{binary}", p.str(function.name), p.str(function.filename), line.line)
    };
    p.locations.iter().map(text).collect()
}
