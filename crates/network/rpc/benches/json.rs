//! Measures the conversion of a large flame graph to JSON, and of requests from JSON, each also with `prost-reflect`:
//! `cargo bench -p flamestore-rpc --bench json`.

use flamestore_proto::querier::v1::{FlameGraph, Level, SelectMergeStacktracesResponse};
use flamestore_rpc::json::{Schema, Unknown};
use prost::Message;
use prost_reflect::DynamicMessage;

#[global_allocator]
static ALLOCATOR: divan::AllocProfiler = divan::AllocProfiler::system();

fn main() {
    divan::main();
}

/// Returns a message with about 5 MB of JSON.
fn graph() -> Vec<u8> {
    let names = (0..20_000).map(|i| format!("github.com/example/project/internal/package{}.(*Type).Method{i}", i % 97));
    let level = |depth: i64| Level { values: (0..6000).map(|i| i * 7919 % 100_003 * (depth + 1)).collect() };
    let flamegraph =
        FlameGraph { names: names.collect(), levels: (0..60).map(level).collect(), total: 1 << 40, max_self: 1 << 30 };
    SelectMergeStacktracesResponse { flamegraph: Some(flamegraph), ..Default::default() }.encode_to_vec()
}

#[divan::bench]
fn write(bencher: divan::Bencher) {
    let (schema, _) = Schema::from_descriptor_sets(&[flamestore_proto::DESCRIPTOR_SET]).unwrap();
    let index = schema.find("querier.v1.SelectMergeStacktracesResponse").unwrap();
    let wire = graph();
    let mut json = Vec::new();
    schema.write(index, &wire, &mut json).unwrap();
    bencher.counter(divan::counter::BytesCount::new(json.len())).bench(|| {
        let mut json = Vec::with_capacity(wire.len() * 2);
        schema.write(index, &wire, &mut json).unwrap();
        json
    });
}

const PUSH: &str = "push.v1.PushRequest";
const REQUESTS: [&str; 3] = ["query", "push", "empty objects"];

/// Returns the type and the text of a request.
fn request(name: &str) -> (&'static str, String) {
    let selector = r#"{service_name=\"shop\"}"#;
    match name {
        "query" => (
            "querier.v1.SelectMergeStacktracesRequest",
            format!(
                r#"{{"labelSelector":"{selector}","start":"1795000000000","end":"1795003600000","maxNodes":8192}}"#
            ),
        ),
        "push" => {
            let labels = [r#"{"name":"service_name","value":"shop"}"#; 12].join(",");
            let profile = "cHByb2Yh".repeat(20_000 / 6);
            (PUSH, format!(r#"{{"series":[{{"labels":[{labels}],"samples":[{{"rawProfile":"{profile}"}}]}}]}}"#))
        }
        _ => (PUSH, format!(r#"{{"series":[{}]}}"#, vec!["{}"; 1 << 20].join(","))),
    }
}

#[divan::bench(args = REQUESTS)]
fn read(bencher: divan::Bencher, name: &str) {
    let (schema, _) = Schema::from_descriptor_sets(&[flamestore_proto::DESCRIPTOR_SET]).unwrap();
    let (message, json) = request(name);
    let index = schema.find(message).unwrap();
    bencher.bench(|| {
        let mut wire = Vec::with_capacity(json.len());
        schema.read(index, json.as_bytes(), Unknown::Skip, &mut wire).unwrap();
        wire
    });
}

#[divan::bench(args = REQUESTS)]
fn read_by_reflection(bencher: divan::Bencher, name: &str) {
    let (_, pool) = Schema::from_descriptor_sets(&[flamestore_proto::DESCRIPTOR_SET]).unwrap();
    let (message, json) = request(name);
    let message = pool.get_message_by_name(message).unwrap();
    bencher.bench(|| {
        let mut text = serde_json::Deserializer::from_str(&json);
        DynamicMessage::deserialize(message.clone(), &mut text).unwrap().encode_to_vec()
    });
}

#[divan::bench]
fn write_by_reflection(bencher: divan::Bencher) {
    let (_, pool) = Schema::from_descriptor_sets(&[flamestore_proto::DESCRIPTOR_SET]).unwrap();
    let message = pool.get_message_by_name("querier.v1.SelectMergeStacktracesResponse").unwrap();
    let wire = graph();
    bencher.bench(|| {
        let message = DynamicMessage::decode(message.clone(), &wire[..]).unwrap();
        serde_json::to_vec(&message).unwrap()
    });
}
