//! Tests with recordings of real profilers. The expected counts are those of the JDK's own reader.

use std::collections::{BTreeMap, BTreeSet};
use std::io::Read;
use std::path::Path;

use bytes::Bytes;
use flamestore_formats::ingest::read;
use flamestore_formats::{DecodeLimits, IngestParams, IngestRequest, Ingested};
use flamestore_model::Fault;

/// Sample period for the rate of 100 per second that clients send.
const PERIOD: i64 = 10_000_000;
/// Sample period of the recordings with wall-clock samples. They contain this value.
const WALL_PERIOD: i64 = 2 * PERIOD;

fn file(name: &str) -> Bytes {
    let path = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/fixtures/jfr").join(format!("{name}.jfr.gz"));
    std::fs::read(path).unwrap().into()
}

fn gunzip(file: &[u8]) -> Vec<u8> {
    let mut out = Vec::new();
    flate2::read::GzDecoder::new(file).read_to_end(&mut out).unwrap();
    out
}

fn upload(content_type: &str, body: impl Into<Bytes>) -> Result<Ingested, Fault> {
    let pairs = [("name", "svc"), ("format", "jfr"), ("from", "1795000205"), ("until", "1795000215")];
    let params = IngestParams::from_pairs(pairs);
    let body = body.into();
    let caps = DecodeLimits::default();
    read(&IngestRequest { params: &params, content_type, content_encoding: "", body, now_nanos: 0, caps })
}

/// Returns the sum of each value type.
fn totals(ingested: &Ingested) -> BTreeMap<String, i64> {
    let mut totals = BTreeMap::new();
    for profile in &ingested.profiles {
        let decoded = flamestore_pprof::decode(&profile.pprof, 0).unwrap();
        for (column, kind) in decoded.sample_types.iter().enumerate() {
            let total: i64 = (0..decoded.samples.len()).map(|row| decoded.values_of(row)[column]).sum();
            *totals.entry(decoded.str(kind.kind).to_owned()).or_default() += total;
        }
    }
    totals
}

fn expected(of: &[(&str, i64)]) -> BTreeMap<String, i64> {
    of.iter().map(|(kind, total)| ((*kind).to_owned(), *total)).collect()
}

fn alloc_in_new_tlab(objects: i64, bytes: i64) -> [(&'static str, i64); 2] {
    [("alloc_in_new_tlab_objects", objects), ("alloc_in_new_tlab_bytes", bytes)]
}

/// Compares the totals of a recording. For measured times, only checks that they are not zero.
fn compare(name: &str, of: &[(&str, i64)]) {
    let ingested = upload("", file(name)).unwrap();
    assert_eq!((ingested.notes.events_unreadable, ingested.notes.chunks_unreadable), (0, 0), "{name}");
    let mut totals = totals(&ingested);
    if let Some(delay) = totals.remove("delay") {
        assert!(delay > 0, "{name}: {delay}");
    }
    assert_eq!(totals, expected(of), "{name}");
    let frames = ingested.profiles.iter().any(|profile| {
        let decoded = flamestore_pprof::decode(&profile.pprof, 0).unwrap();
        decoded.functions.iter().any(|f| decoded.str(f.name) == "Work.spin")
    });
    assert!(frames, "{name}: Work.spin is nowhere");
}

#[test]
fn async_profiler_2_is_read() {
    let [objects, bytes] = alloc_in_new_tlab(2115, 138_608_640);
    compare("async-profiler-2.9", &[("cpu", 102 * PERIOD), objects, bytes, ("contentions", 113)]);
}

#[test]
fn async_profiler_3_is_read() {
    let [objects, bytes] = alloc_in_new_tlab(1704, 111_673_344);
    compare(
        "async-profiler-3.0-live",
        &[("cpu", 165 * PERIOD), objects, bytes, ("live", 105), ("inuse_space", 105 * 65_536)],
    );
    // 1,121 of the samples belong to sleeping threads.
    compare("async-profiler-3.0-wall", &[("wall", 1315 * WALL_PERIOD), ("cpu", 194 * WALL_PERIOD)]);
}

#[test]
fn async_profiler_4_is_read() {
    let [objects, bytes] = alloc_in_new_tlab(1925, 126_156_800);
    let malloc = [("malloc_objects", 136), ("malloc_bytes", 906_783)];
    let times = [("cpu", 138 * PERIOD), ("wall", 1339 * WALL_PERIOD)];
    compare("async-profiler-4.5", &[&times[..], &[objects, bytes], &malloc, &[("contentions", 214)]].concat());
}

#[test]
fn jdk_recordings_with_several_chunks_and_application_events_are_read() {
    // Two allocations have no stack.
    let [objects, bytes] = alloc_in_new_tlab(1136, 128_377_856);
    let outside = [("alloc_outside_tlab_objects", 17), ("alloc_outside_tlab_bytes", 271_048)];
    // Contentions include monitors and parked threads.
    let waits = [("contentions", 617 + 225)];
    compare("jdk-17", &[&[("cpu", 12 * PERIOD), objects, bytes][..], &outside, &waits].concat());

    let [objects, bytes] = alloc_in_new_tlab(999, 155_535_240);
    let outside = [("alloc_outside_tlab_objects", 22), ("alloc_outside_tlab_bytes", 69_088)];
    let waits = [("contentions", 144 + 61)];
    compare("jdk-25", &[&[("cpu", 87 * PERIOD), objects, bytes][..], &outside, &waits].concat());
}

/// The recording declares these event types, but the machine did not support such events. Therefore the test appends
/// some to the second chunk. They refer to its stack 18.
#[test]
fn cpu_time_samples_of_jdk_25_are_read() {
    const SAMPLE: u8 = 125;
    const SAMPLES_LOST: u8 = 126;
    let varint = |value: u64| -> Vec<u8> {
        let last = (63 - (value | 1).leading_zeros()) / 7;
        (0..=last).map(|at| (value >> (7 * at)) as u8 & 0x7f | if at < last { 0x80 } else { 0 }).collect()
    };
    let event = |id: u8, fields: &[u64]| {
        let fields: Vec<u8> = fields.iter().flat_map(|f| varint(*f)).collect();
        [vec![fields.len() as u8 + 2, id], fields].concat()
    };
    let sample = |stack: u64, failed: u64, ticks: u64| event(SAMPLE, &[1_109_081_181, stack, 3, failed, ticks, 0]);
    let lost = event(SAMPLES_LOST, &[1_109_081_181, 7, 3]);
    let events = [sample(18, 0, 20_000_000), sample(0, 1, 20_000_000), sample(18, 0, 40_000_000), lost].concat();

    let recording = gunzip(&file("jdk-25"));
    let size_at = |chunk: usize| u64::from_be_bytes(recording[chunk + 8..chunk + 16].try_into().unwrap()) as usize;
    let second = size_at(0);
    let third = second + size_at(second);
    let size = ((third - second + events.len()) as u64).to_be_bytes();
    let parts = [&recording[..second + 8], &size, &recording[second + 16..third], &events, &recording[third..]];
    let ingested = upload("", parts.concat()).unwrap();
    // 15 of the 87 execution samples are in that chunk. They are ignored there, because the new events contain the CPU
    // time.
    assert_eq!(totals(&ingested).get("cpu"), Some(&((87 - 15) * PERIOD + 80_000_000)));
    let notes = ingested.notes;
    assert_eq!((notes.samples_dropped, notes.samples_lost, notes.events_unreadable), (0, 7, 0));
}

#[test]
fn a_recording_may_be_plain_gzipped_or_in_a_form() {
    let gzipped = file("async-profiler-4.5");
    let plain = gunzip(&gzipped);
    let want: Vec<_> = upload("", gzipped.clone()).unwrap().profiles.into_iter().map(|p| (p.labels, p.pprof)).collect();
    let form = |recording: &[u8]| {
        let part = |name: &str| {
            format!("--B\r\nContent-Disposition: form-data; name=\"{name}\"; filename=\"{name}\"\r\n\r\n").into_bytes()
        };
        [&part("jfr"), recording, b"\r\n", &part("labels"), &b"\r\n--B--\r\n"[..]].concat()
    };
    let kind = "multipart/form-data; boundary=B";
    for (kind, body) in [("", plain.clone()), (kind, form(&plain)), (kind, form(&gzipped))] {
        let got: Vec<_> = upload(kind, body).unwrap().profiles.into_iter().map(|p| (p.labels, p.pprof)).collect();
        assert!(got == want, "{kind:?}");
    }
}

#[test]
fn valid_chunks_of_a_damaged_recording_are_read() {
    let jdk = gunzip(&file("jdk-17"));
    let other = gunzip(&file("async-profiler-2.9"));
    let cpu = |bytes: Vec<u8>| {
        let ingested = upload("", bytes).unwrap();
        (totals(&ingested).get("cpu").copied().unwrap_or_default() / PERIOD, ingested.notes.bytes_of_chunks_unreadable)
    };
    assert_eq!(cpu([&jdk[..], &other].concat()), (12 + 102, 0));
    // Invalid bytes before, between and after the chunks.
    let (count, broken) = cpu([&jdk[..], b"rubbish", &other, &[7; 500]].concat());
    assert_eq!((count, broken), (12 + 102, 7 + 500));
    let mut damaged = jdk.clone();
    damaged[40_000..40_100].fill(0xff);
    let (count, _) = cpu([&damaged[..], &other].concat());
    assert!((102..=12 + 102).contains(&count), "{count}");
    let (count, broken) = cpu(jdk[..jdk.len() * 2 / 3].to_vec());
    assert!(count <= 12 && broken > 0);
}

#[test]
fn damaged_recordings_do_not_cause_a_panic() {
    let whole = gunzip(&file("async-profiler-2.9"));
    for seed in 0..400u64 {
        let mut bytes = whole.clone();
        // Changes bytes at pseudo-random positions to values that are often special: 0, 0x7f, 0x80 and 0xff.
        for n in 0..3 {
            let at = (seed.wrapping_mul(0x9e37_79b9_7f4a_7c15).rotate_left(n * 21) as usize) % bytes.len();
            bytes[at] = [0, 0x7f, 0x80, 0xff][(seed as usize + n as usize) % 4];
        }
        let _ = upload("", bytes);
    }
}

#[test]
fn spans_of_go_in_the_ebpf_profiler_have_their_usual_labels() {
    let body = gunzip(include_bytes!("fixtures/otlp/ebpf.pb.gz"));
    let export = flamestore_formats::otlp::read(&body, None, &DecodeLimits::default()).unwrap();
    let raw = export.ingested.profiles.iter().find(|raw| raw.label("service_name") == Some("checkout")).unwrap();
    let profile = flamestore_pprof::decode(&raw.pprof, 0).unwrap();
    let mut values = BTreeMap::<&str, BTreeSet<&str>>::new();
    for label in profile.samples.iter().flat_map(|sample| profile.labels_of(sample)) {
        values.entry(profile.str(label.key)).or_default().insert(profile.str(label.text));
    }
    assert_eq!(values["span_name"], ["GET /checkCoupon", "GET /encodeOrder", "GET /parseIds", "GET /sumCart"].into());
    assert!(values["span_id"].len() > 4, "{values:?}");
    assert!(values.keys().all(|name| !name.starts_with("process.context")), "{values:?}");
}
