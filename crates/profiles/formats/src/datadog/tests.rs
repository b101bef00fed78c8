//! Tests with generated forms. `tests/senders` has real uploads.

use flamestore_model::{FaultId, Kind};
use flamestore_pprof::encode::{EncodedLabel, PprofWriter};
use serde_json::json;

use super::*;
use crate::inflate::tests::lz4_frame;
use crate::testing::{NOW, duration, folded, ingest};
use crate::{DecodeLimits, RawProfile};

const START_NANOS: i64 = 1_795_000_140_000_000_000;
const MINUTE_NANOS: i64 = 60_000_000_000;

fn event(version: &str, tags: &str) -> (&'static str, Vec<u8>) {
    let event = json!({
        "version": version, "start": "2026-11-18T11:09:00Z", "end": "2026-11-18T11:10:00Z", "family": "go", "tags_profiler": tags,
    });
    ("event", event.to_string().into_bytes())
}

fn form(parts: &[(&str, Vec<u8>)]) -> Vec<u8> {
    let head = |name: &str| format!("--B\r\nContent-Disposition: form-data; name=\"{name}\"\r\n\r\n").into_bytes();
    let parts = parts.iter().flat_map(|(name, body)| [head(name), body.clone(), b"\r\n".to_vec()].concat());
    parts.chain(*b"--B--").collect()
}

fn send(body: Vec<u8>, agent_tags: &AgentTags, caps: DecodeLimits) -> Result<Ingested, Fault> {
    let params = &crate::IngestParams::from_pairs::<&str, &str>([]);
    let content_type = "multipart/form-data; boundary=B";
    read(
        &IngestRequest { params, content_type, content_encoding: "", body: body.into(), now_nanos: NOW, caps },
        agent_tags,
    )
}

fn upload(part: &str, pprof: Vec<u8>, caps: DecodeLimits) -> Ingested {
    send(form(&[event("4", "service:shop"), (part, pprof)]), &AgentTags::default(), caps).unwrap()
}

/// Has one sample for each span, which costs its id. `functions` stacks take turns.
fn cpu(spans: i64, functions: i64, duration_nanos: i64) -> Vec<u8> {
    let mut writer = PprofWriter::new();
    writer.sample_type("samples", "count");
    writer.sample_type("cpu", "nanoseconds");
    writer.duration_nanos(duration_nanos);
    for span in 1..=spans {
        let frame = writer.frame(&format!("f{}", span % functions));
        let id = span.to_string();
        let labels = [("span id", id.as_str()), ("trace endpoint", "GET /"), ("thread id", &id), ("tier", "gold")];
        writer.sample(&[frame], &[1, span], &labels.map(|(key, text)| EncodedLabel::Text { key, text }));
    }
    writer.finish()
}

fn sample_labels(raw: &RawProfile) -> Vec<String> {
    let profile = flamestore_pprof::decode(&raw.pprof, 0).unwrap();
    let text =
        |label: &flamestore_pprof::SampleLabel| format!("{}={}", profile.str(label.key), profile.str(label.text));
    let of_sample = |sample| Vec::from_iter(profile.labels_of(sample).iter().map(text)).join(",");
    profile.samples.iter().map(of_sample).collect()
}

#[test]
fn tags_become_labels_and_those_of_the_profiler_come_before_the_agents() {
    let tags = "service:shop,service_name:other,env:prod,instance:web,runtime-id:r1,profile_seq:7,team/name:a:b,team/name:c,_dd.x:1,alone,empty:";
    let agent = AgentTags {
        container: "pod_name:shop-1,kube_namespace:web,image_tag:1".to_owned(),
        additional: "host:node-1,default_env:staging,agent_version:7".to_owned(),
    };
    let read = send(form(&[event("4", tags), ("cpu.pprof", cpu(1, 1, 0))]), &agent, DecodeLimits::default()).unwrap();
    let mut labels = Vec::from_iter(read.profiles[0].labels.iter().map(|(name, value)| format!("{name}={value}")));
    labels.sort();
    let expected = "__delta__=false __name__=process_cpu env=prod host=node-1 instance=r1 namespace=web \
                    otel.scope.name=com.datadoghq/go pod=shop-1 pyroscope_spy=datadog service_name=shop team_name=a:b";
    assert_eq!(labels.join(" "), expected);
}

#[test]
fn a_profile_has_the_time_of_its_form_and_spans_in_hexadecimal() {
    let read = upload("cpu.pprof", cpu(26, 1, MINUTE_NANOS - 5), DecodeLimits::default());
    let profile = flamestore_pprof::decode(&read.profiles[0].pprof, 0).unwrap();
    assert_eq!([profile.time_nanos, profile.duration_nanos], [START_NANOS, MINUTE_NANOS]);
    assert_eq!(sample_labels(&read.profiles[0])[25], "span_id=000000000000001a,span_name=GET /,tier=gold");
}

#[test]
fn a_short_cpu_profile_stands_for_its_period() {
    let read = upload("cpu.pprof", cpu(1, 1, MINUTE_NANOS / 4), DecodeLimits::default());
    assert_eq!(duration(&read.profiles[0]), MINUTE_NANOS / 4);
    assert_eq!(read.profiles[0].label("profile_interval"), Some("60s"));
}

#[test]
fn counters_since_the_start_of_a_process_are_left_out() {
    let mut writer = PprofWriter::new();
    writer.sample_type("alloc_space", "bytes");
    writer.sample_type("inuse_space", "bytes");
    let frame = writer.frame("keep");
    writer.sample(&[frame], &[900, 40], &[]);
    let read = upload("heap.pprof", writer.finish(), DecodeLimits::default());
    assert_eq!(folded(&read.profiles[0]), "shop memory:inuse_space:bytes:space:bytes keep 40");
    assert_eq!(read.notes.to_string(), "1 events or samples without a profile type (alloc_space)");
}

#[test]
fn a_gauge_without_values_is_kept_only_in_a_file_of_one_kind() {
    for (other_type, expected) in [(("alloc_space", "bytes"), &["inuse_space"][..]), (("cpu-time", "nanoseconds"), &[])]
    {
        let mut writer = PprofWriter::new();
        writer.sample_type(other_type.0, other_type.1);
        writer.sample_type("inuse_space", "bytes");
        let mut stored = Vec::new();
        for raw in upload("delta-heap.pprof", writer.finish(), DecodeLimits::default()).profiles {
            let profile = flamestore_pprof::decode(&raw.pprof, 0).unwrap();
            stored.extend(profile.sample_types.iter().map(|column| profile.str(column.kind).to_owned()));
        }
        assert_eq!(stored, expected);
    }
}

/// Has one sample, whose values count from 1.
fn with_types(types: &str, frame: &str) -> Vec<u8> {
    let mut writer = PprofWriter::new();
    for (name, unit) in types.split(' ').filter_map(|text| text.split_once('/')) {
        writer.sample_type(name, unit);
    }
    let frame = writer.frame(frame);
    writer.sample(&[frame], &Vec::from_iter(1..=types.split(' ').count() as i64), &[]);
    writer.finish()
}

#[test]
fn the_types_of_each_language_get_the_usual_names() {
    let ruby = "cpu-time/nanoseconds alloc-samples/count alloc-samples-unscaled/count heap-live-samples/count heap-live-size/bytes";
    let php = "sample/count wall-time/nanoseconds alloc-size/bytes exception-samples/count file-io-read-size/bytes";
    let dotnet = "wall/nanoseconds cpu/nanoseconds exception/count lock-count/count lock-time/nanoseconds";
    let ddprof = "cpu-samples/count alloc-space/bytes inuse-objects/count inuse-space/bytes";
    for (types, expected, ignored) in [
        (ruby, "process_cpu:cpu=1 memory:alloc_objects=2 memory:inuse_objects=4 memory:inuse_space=5", None),
        (php, "wall:wall=2 memory:alloc_space=3 exceptions:samples=4", Some("file-io-read-size")),
        (dotnet, "process_cpu:cpu=2 wall:wall=1 mutex:contentions=4 mutex:delay=5 exceptions:samples=3", None),
        (ddprof, "memory:alloc_space=2 memory:inuse_objects=3 memory:inuse_space=4", None),
    ] {
        let read = upload("auto.pprof", with_types(types, "work"), DecodeLimits::default());
        let mut stored = Vec::new();
        for raw in &read.profiles {
            let profile = flamestore_pprof::decode(&raw.pprof, 0).unwrap();
            for (column, value) in profile.sample_types.iter().zip(&profile.values) {
                stored.push(format!("{}:{}={value}", raw.name(), profile.str(column.kind)));
            }
        }
        assert_eq!(stored.join(" "), expected);
        assert_eq!(Vec::from_iter(read.notes.events_ignored.keys().map(String::as_str)), Vec::from_iter(ignored));
    }
}

#[test]
fn a_file_of_dotnet_in_lz4_gets_the_usual_names_with_and_without_its_form() {
    let file = lz4_frame(&with_types("cpu/nanoseconds", "|lm:Shop |ns:Shop |ct:Cart |cg: |fn:Add |fg: |sg:()"));
    let in_form = upload("auto.pprof", file.to_vec(), DecodeLimits::default());
    for read in [in_form, ingest("shop", "", "", "", file).unwrap()] {
        assert_eq!(folded(&read.profiles[0]), "shop process_cpu:cpu:nanoseconds:cpu:nanoseconds Shop!Cart.Add 1");
    }
}

#[test]
fn a_file_without_its_form_is_converted_too() {
    let read = ingest("shop", "pprof", "", "", cpu(1, 1, 0).into()).unwrap();
    assert_eq!(sample_labels(&read.profiles[0]), ["span_id=0000000000000001,span_name=GET /,tier=gold"]);
    assert_eq!(read.profiles[0].label(SCOPE), Some("com.datadoghq/go"));
}

#[test]
fn a_file_of_another_profiler_with_such_labels_stays_as_it_is() {
    let mut writer = PprofWriter::new();
    writer.sample_type("samples", "count");
    let frame = writer.frame("work");
    writer.sample(&[frame], &[5], &[EncodedLabel::Text { key: "span id", text: "7" }]);
    let file = writer.finish();
    assert_eq!(ingest("shop", "pprof", "", "", file.clone().into()).unwrap().profiles[0].pprof, file);
}

#[test]
fn a_bad_form_gets_its_reason() {
    let good = form(&[event("4", ""), ("cpu.pprof", cpu(1, 1, 0))]);
    let zstd = |bytes: &[u8]| zstd::encode_all(bytes, 1).unwrap();
    for (body, reason) in [
        (form(&[("cpu.pprof", cpu(1, 1, 0))]), "the form has no part event"),
        (form(&[event("5", "")]), "has the version 5, and only 4 is known"),
        (form(&[("event", b"{".to_vec())]), "event.json cannot be read"),
        (good[..good.len() - 20].to_vec(), "its last boundary is missing"),
        (
            form(&[event("4", ""), ("cpu.pprof", zstd(&cpu(50, 5, 0))[..60].to_vec())]),
            "cpu.pprof is not a whole zstd file",
        ),
        (form(&[event("4", ""), ("main", lz4_frame(b"FLR")[..9].to_vec())]), "main is not a whole LZ4 file"),
    ] {
        let fault = send(body, &AgentTags::default(), DecodeLimits::default()).unwrap_err();
        assert!(fault.kind == Kind::Unprocessable && fault.message.contains(reason), "{reason}: {fault}");
    }
}

#[test]
fn the_parts_together_have_the_limit_of_inflation() {
    let pprof = cpu(1000, 1, 0);
    let caps = DecodeLimits { max_inflated_bytes: pprof.len() * 3 / 2, ..DecodeLimits::default() };
    let part = ("cpu.pprof", zstd::encode_all(&pprof[..], 1).unwrap());
    let fault = send(form(&[event("4", ""), part.clone(), part]), &AgentTags::default(), caps).unwrap_err();
    assert_eq!(fault.id, FaultId::UnfoldsTooLarge);
}
