//! The parsers of untrusted bytes, each with what must hold for any input. `seeds` has examples for each.

#[path = "credentials.rs"]
mod credentials;
#[path = "files.rs"]
mod files;
#[path = "frames.rs"]
mod frames;
#[path = "import.rs"]
mod import;
#[path = "native.rs"]
mod native;
#[path = "source.rs"]
mod source;

use std::sync::Arc;
use std::sync::OnceLock;

use bytes::Bytes;
use flamestore_clock::{SeededRng, SystemClock};
use flamestore_flamegraph::Tree;
use flamestore_formats::ingest::{IngestRequest, read};
use flamestore_formats::{DecodeLimits, IngestParams, Ingested, datadog, otlp};
use flamestore_model::Fault;
use flamestore_model::query_text::{MAX_OFFSET_MS, MAX_QUERY_TEXT_BYTES};
use flamestore_model::{ProfileType, Selector};
use flamestore_model::{QueryText, Question};
use flamestore_pprof::{NormalizeOptions, Spy, decode, normalize};
use flamestore_proto::DESCRIPTOR_SET;
use flamestore_rpc::json::{Schema, Unknown};
use flamestore_wal::{SilentWalObserver, Wal, WalOptions};

/// Size limit that a fuzzer can reach.
const MAX_BYTES: usize = 1 << 20;

/// Panics if an input shows a fault.
pub(crate) type Check = fn(&[u8]);

pub(crate) const TARGETS: &[(&str, Check)] = &[
    ("binary_tree", |bytes| upload("tree", "", bytes)),
    ("cookie", credentials::cookie),
    ("datadog", |bytes| datadog_form(bytes.to_vec())),
    ("datadog_file", datadog_file),
    ("demangle", native::demangle),
    ("dwarf", native::dwarf),
    ("elf", native::elf),
    ("file", files::any_format),
    ("frames", frames::classify),
    ("go_table", native::go_table),
    ("ingest", ingest_request),
    ("jfr", |bytes| upload("jfr", "", bytes)),
    ("jfr_form", |bytes| upload("jfr", "multipart/form-data; boundary=B", bytes)),
    ("json", json),
    ("jwt", credentials::jwt),
    ("key_set", credentials::key_set),
    ("login_code", credentials::login_code),
    ("lz4", files::lz4),
    ("otlp", otlp_export),
    ("perf", |bytes| assert!(flamestore_record::sampled_nanos(bytes) >= 0)),
    ("perf_parts", files::perf_parts),
    ("pprof", pprof),
    ("pyroscope_v1", import::v1),
    ("pyroscope_v2", import::v2),
    ("query_text", query_text),
    ("selector", selector),
    ("signed_jwt", credentials::signed_jwt),
    ("source", source::search),
    ("source_line", source::placement),
    ("speedscope", |bytes| upload("speedscope", "", bytes)),
    ("thread_dump", thread_dump),
    ("tree", tree),
    ("trie", |bytes| upload("trie", "", bytes)),
    ("wal", wal),
];

/// Converts a body of `/ingest`. The result must consist of valid pprofs.
fn upload(format: &str, content_type: &str, body: &[u8]) {
    let Ok(ingested) = ingest(format, content_type, Bytes::copy_from_slice(body)) else { return };
    for profile in ingested.profiles {
        decode(&profile.pprof, MAX_BYTES).expect("the converted profile is valid");
    }
}

fn ingest(format: &str, content_type: &str, body: Bytes) -> Result<Ingested, Fault> {
    let params = IngestParams::from_pairs([("name", "svc.cpu"), ("format", format), ("from", "1"), ("until", "2")]);
    let caps = DecodeLimits { max_inflated_bytes: MAX_BYTES, max_profile_bytes: MAX_BYTES, ..DecodeLimits::default() };
    let now_nanos = 1_795_000_000_000_000_000;
    read(&IngestRequest { params: &params, content_type, content_encoding: "", body, now_nanos, caps })
}

/// Converts a form of Datadog's profilers. The result must consist of valid pprofs.
fn datadog_form(body: Vec<u8>) {
    let params = &IngestParams::from_pairs::<&str, &str>([]);
    let caps = DecodeLimits { max_inflated_bytes: MAX_BYTES, ..DecodeLimits::default() };
    let content_type = "multipart/form-data; boundary=B";
    let request = IngestRequest { params, content_type, content_encoding: "", body: body.into(), now_nanos: 1, caps };
    let Ok(ingested) = datadog::read(&request, &datadog::AgentTags::default()) else { return };
    for profile in ingested.profiles {
        decode(&profile.pprof, 0).expect("the converted profile is valid");
    }
}

/// Converts a pprof or a flight recording in a valid form.
fn datadog_file(file: &[u8]) {
    let head = |name: &str| format!("\r\n--B\r\nContent-Disposition: form-data; name={name}\r\n\r\n");
    let event = r#"{"version":"4","start":"2027-01-01T00:00:00Z","end":"2027-01-01T00:01:00Z"}"#;
    let start = head("event") + event + &head("cpu.pprof");
    datadog_form([start.as_bytes(), file, b"\r\n--B--"].concat());
}

/// Requests to `/ingest`. The first line is the query string, the second one the content type, and the rest is
/// the body.
fn ingest_request(bytes: &[u8]) {
    let mut parts = bytes.splitn(3, |b| *b == b'\n');
    let query = parts.next().unwrap_or(&[]);
    let content_type = parts.next().unwrap_or(&[]);
    let body = parts.next().unwrap_or(&[]).to_vec();
    let query = String::from_utf8_lossy(query);
    let pairs = query.split('&').filter_map(|pair| pair.split_once('='));
    let request = IngestRequest {
        params: &IngestParams::from_pairs(pairs),
        content_type: &String::from_utf8_lossy(content_type),
        content_encoding: "",
        body: body.into(),
        now_nanos: 1_795_000_000_000_000_000,
        caps: DecodeLimits { max_inflated_bytes: 1 << 20, max_profile_bytes: 1 << 20, ..DecodeLimits::default() },
    };
    let _ = read(&request);
}

const MESSAGES: [&str; 6] = [
    "push.v1.PushRequest",
    "querier.v1.SelectMergeStacktracesRequest",
    "querier.v1.SelectMergeStacktracesResponse",
    "querier.v1.SelectSeriesResponse",
    "querier.v1.DiffRequest",
    "google.v1.Profile",
];

/// The conversions between JSON and binary protobuf messages. Written JSON must be valid input.
///
/// The first byte selects the message type, and the second one the direction.
fn json(bytes: &[u8]) {
    static SCHEMA: OnceLock<Schema> = OnceLock::new();
    let schema =
        SCHEMA.get_or_init(|| Schema::from_descriptor_sets(&[DESCRIPTOR_SET]).expect("the descriptors are valid").0);
    let [choice, way, input @ ..] = bytes else { return };
    let message = schema.find(MESSAGES[usize::from(*choice) % MESSAGES.len()]).expect("the message exists");
    let mut wire = Vec::new();
    if way % 2 == 0 {
        let unknown = if way % 4 == 0 { Unknown::Skip } else { Unknown::Refuse };
        if schema.read(message, input, unknown, &mut wire).is_err() {
            return;
        }
    } else {
        wire.extend_from_slice(input);
    }
    let mut text = Vec::new();
    if schema.write(message, &wire, &mut text).is_ok() {
        schema.read(message, &text, Unknown::Refuse, &mut Vec::new()).expect("written JSON is valid");
    }
}

/// OTLP requests and their conversion to pprof.
fn otlp_export(bytes: &[u8]) {
    let caps = DecodeLimits { max_inflated_bytes: MAX_BYTES, max_profile_bytes: MAX_BYTES, ..DecodeLimits::default() };
    let Ok(export) = otlp::read(bytes, None, &caps) else { return };
    for profile in export.ingested.profiles {
        if profile.decoded.is_none() {
            let _ = decode(&profile.pprof, MAX_BYTES);
        }
    }
}

/// Pprof files. Normalising a decoded profile must always have the same valid result.
fn pprof(bytes: &[u8]) {
    let Ok(profile) = decode(bytes, MAX_BYTES) else { return };
    let options = NormalizeOptions {
        max_depth: 64,
        max_symbol_bytes: 32,
        max_inflated_bytes: MAX_BYTES as u32,
        go: true,
        spy: Spy::Rbspy,
    };
    let a = normalize(profile.clone(), &options);
    let b = normalize(profile, &options);
    assert_eq!(a.groups.len(), b.groups.len());
    for (x, y) in a.groups.iter().zip(&b.groups) {
        assert_eq!(x.rows, y.rows);
        for row in &x.rows {
            let sample = &a.profile.samples[*row as usize];
            assert!(a.profile.locations_of(sample).len() <= 64);
            for location in a.profile.locations_of(sample) {
                let location = &a.profile.locations[*location as usize];
                for line in &a.profile.lines[location.first_line as usize..location.end_line as usize] {
                    let function = &a.profile.functions[line.function as usize];
                    assert!(std::str::from_utf8(a.profile.bytes_of(function.name)).is_ok());
                }
            }
        }
    }
}

/// Query texts. A valid text must have the same meaning as a side of a comparison.
fn query_text(bytes: &[u8]) {
    let Ok(text) = str::from_utf8(bytes) else { return };
    let bounded = |query: &QueryText| (0..=MAX_OFFSET_MS).contains(&query.offset_ms);
    match Question::parse(text) {
        Ok(Question::One(one)) => {
            assert!(bounded(&one));
            if text.trim() != "vs" && 2 * text.len() + 4 <= MAX_QUERY_TEXT_BYTES {
                let both = Question::parse(&format!("{text} vs {text}"));
                assert_eq!(both.ok(), Some(Question::Versus(one.clone(), one)));
            }
        }
        Ok(Question::Versus(left, right)) => assert!(bounded(&left) && bounded(&right)),
        Err(_) => {}
    }
}

/// Selectors. A parsed selector must be the same after it is formatted and parsed again.
fn selector(bytes: &[u8]) {
    let Ok(text) = str::from_utf8(bytes) else { return };
    let _ = ProfileType::parse(text);
    if let Ok(selector) = Selector::parse(text) {
        assert_eq!(Selector::parse(&selector.to_string()).ok(), Some(selector));
    }
}

/// Thread dumps of a JVM. No entry may count twice.
fn thread_dump(bytes: &[u8]) {
    let text = String::from_utf8_lossy(bytes);
    assert!(flamestore_record::dumped_threads(&text) <= text.split("\n\n").count() as i64);
}

/// Encoded trees. The total of a tree must be the sum of its self values, before and after truncation.
fn tree(bytes: &[u8]) {
    let Ok(mut tree) = Tree::from_bytes(bytes) else { return };
    let total = tree.total();
    tree.truncate(8);
    assert_eq!(tree.flamegraph().total, total);
}

/// Segments of the log. Reading a segment must terminate, and must not return more data than the segment has.
fn wal(bytes: &[u8]) {
    // Uses an in-memory file system if possible, because opening a log syncs.
    let dir = tempfile::tempdir_in("/dev/shm").or_else(|_| tempfile::tempdir()).expect("a folder");
    std::fs::write(dir.path().join(format!("{:020}.wal", 1)), bytes).expect("a segment");
    let clock = Arc::new(SystemClock::default());
    let rng = Arc::new(SeededRng::new(1));
    let Ok((_, found)) = Wal::open(dir.path(), WalOptions::default(), clock, rng, Arc::new(SilentWalObserver)) else {
        return;
    };
    for segment in &found.segments {
        let Ok(records) = segment.records() else { continue };
        let read: usize = records.filter_map(Result::ok).map(|record| record.payload.len()).sum();
        assert!(read <= bytes.len());
    }
}
