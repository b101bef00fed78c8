//! Creates uploads of a given size in each format.

use std::path::Path;

use flamestore_clock::{Clock, SystemClock};
use flamestore_pprof::encode::{EncodedLabel, PprofWriter};
use flamestore_tests::base64;
use flamestore_tests::gzip::{gunzip, gzip};
use flamestore_tests::protobuf::field;
use serde_json::json;

use super::profiles::Random;

pub(super) const PUSH: &str = "/push.v1.PusherService/Push";
const JFR_FILE: &str = "../crates/profiles/formats/tests/fixtures/jfr/async-profiler-4.5.jfr.gz";
const SAMPLE_BYTES: usize = 100;

pub(super) struct Upload {
    pub(super) path: &'static str,
    pub(super) content_type: &'static str,
    /// The value of `Content-Encoding`.
    pub(super) encoding: &'static str,
    pub(super) body: Vec<u8>,
}

/// Returns uploads that have about `bytes` when they are inflated.
pub(super) fn in_each_format(bytes: usize) -> Vec<Upload> {
    let upload = |path, content_type, body| Upload { path, content_type, encoding: "identity", body };
    let packed = |path, content_type, body: &[u8]| Upload { path, content_type, encoding: "gzip", body: gzip(body) };
    let repeated = |file: Vec<u8>| file.repeat((bytes / file.len()).max(1));
    let plain = pprof(bytes);
    let pprof = gzip(&plain);
    let label = |name: &str, value: &str| field(1, &[field(1, name.as_bytes()), field(2, value.as_bytes())].concat());
    let series = [label("__name__", "process_cpu"), label("service_name", "shop"), field(2, &field(1, &plain))];
    let push = field(1, &series.concat());
    let grpc = [&[0][..], &(push.len() as u32).to_be_bytes(), &push].concat();
    let as_json = json!({"series": [{
        "labels": [{"name": "__name__", "value": "process_cpu"}, {"name": "service_name", "value": "shop"}],
        "samples": [{"rawProfile": base64(&plain)}],
    }]});
    let text: String = (0..bytes / SAMPLE_BYTES).map(|n| format!("main;{n:092} 1\n")).collect();
    vec![
        upload("/profiling/v1/input", "multipart/form-data; boundary=B", datadog_form(&pprof)),
        upload("/ingest?name=shop&format=pprof", "application/octet-stream", pprof),
        upload("/ingest?name=shop&format=jfr", "application/octet-stream", gzip(&repeated(recorded(JFR_FILE)))),
        upload("/ingest?name=shop.cpu&format=folded", "text/plain", text.into_bytes()),
        packed("/v1development/profiles", "application/x-protobuf", &repeated(recorded("senders/ebpf/0.pb.gz"))),
        packed(PUSH, "application/proto", &push),
        packed(PUSH, "application/json", as_json.to_string().as_bytes()),
        upload(PUSH, "application/grpc-web+proto", grpc),
    ]
}

fn recorded(file: &str) -> Vec<u8> {
    gunzip(&std::fs::read(Path::new(env!("CARGO_MANIFEST_DIR")).join(file)).expect("a recording"))
}

/// Each sample has a span of its own, as with Datadog's profiler for Go.
fn pprof(bytes: usize) -> Vec<u8> {
    let mut writer = PprofWriter::new();
    writer.sample_type("cpu", "nanoseconds");
    writer.period("cpu", "nanoseconds", 10_000_000);
    let frames = Vec::from_iter((0..1000).map(|n| writer.frame(&format!("shop.Function{n}"))));
    let mut random = Random(1);
    let stacks = Vec::from_iter((0..1000).map(|_| Vec::from_iter((0..32).map(|_| frames[random.below(frames.len())]))));
    for n in 0..bytes / SAMPLE_BYTES {
        let span = EncodedLabel::Text { key: "span id", text: &format!("1{n:018}") };
        writer.sample(&stacks[n % stacks.len()], &[10_000_000], &[span]);
    }
    writer.finish()
}

fn datadog_form(pprof: &[u8]) -> Vec<u8> {
    let now = SystemClock::default().now_millis() / 1000;
    let (start, end) = ((now - 60).to_string(), now.to_string());
    let event = json!({"version": "4", "start": start, "end": end, "family": "go", "tags_profiler": "service:shop"});
    let part = |name: &str, body: &[u8]| {
        [format!("--B\r\nContent-Disposition: form-data; name=\"{name}\"\r\n\r\n").as_bytes(), body, b"\r\n"].concat()
    };
    [part("event", event.to_string().as_bytes()), part("cpu.pprof", pprof), b"--B--\r\n".to_vec()].concat()
}
