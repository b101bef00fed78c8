//! Stands in for the Collector of a cluster. It sends with the headers and the labels of its rendered configuration.

use std::fs::File;
use std::io::Read;

use flamestore_tests::Client;
use flamestore_tests::protobuf::{field, number};
use flate2::read::GzDecoder;
use prost::encoding::decode_varint;
use regex::Regex;
use serde_json::Value;

use super::centre::{Centre, render, token};
use crate::deploy::values::Rendered;

pub(super) const RECORDING: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/senders/ebpf");

pub(super) struct Agent {
    pub(super) rendered: Rendered,
    pub(super) client: Client,
    /// The attributes that it sets to constants and that the recording lacks.
    labels: Vec<(String, String)>,
    /// The attributes that it keeps.
    kept: Vec<String>,
}

impl Agent {
    pub(super) fn new(centre: &Centre, values: &Value) -> Agent {
        let rendered = render(values["labels"]["cluster"].as_str().unwrap(), values);
        let text = rendered.named("ConfigMap", "flamestore-ebpf")["data"]["config.yaml"].as_str().unwrap();
        let collector: Value = serde_saphyr::from_str(text).unwrap();
        let mut client = Client::new(centre.client("distributor", "writer").url());
        for (name, value) in collector["exporters"]["otlp_http"]["headers"].as_object().unwrap() {
            let value = value.as_str().unwrap().replace("${env:FLAMESTORE_TOKEN}", &token("writer"));
            client = client.with_header(name, &value);
        }
        let statements: Vec<String> =
            serde_json::from_value(collector["processors"]["transform"]["profile_statements"].clone()).unwrap();
        let constant = Regex::new(r#"^set\(resource.attributes\["(\w+)"\], "([\w-]+)"\)$"#).unwrap();
        let constants = statements.iter().filter_map(|statement| constant.captures(statement));
        let labels =
            constants.map(|it| (it[1].to_owned(), it[2].to_owned())).filter(|(name, _)| name != "job").collect();
        let last = statements.last().unwrap().strip_prefix("keep_keys(resource.attributes, ").unwrap();
        let kept = serde_json::from_str(last.trim_end_matches(')')).unwrap();
        Agent { rendered, client, labels, kept }
    }

    /// Returns the labels that the profiles of a pod get, as `a=b,c=d`.
    pub(super) fn labels_of_pod(&self, namespace: &str, team: &str, image_tag: &str) -> String {
        let own = self.labels.iter().map(|(name, value)| (name.as_str(), value.as_str()));
        let all = own.chain([("namespace", namespace), ("team", team), ("image_tag", image_tag)]);
        let kept = all.filter(|(name, _)| self.kept.iter().any(|kept| kept == name));
        Vec::from_iter(kept.map(|(name, value)| format!("{name}={value}"))).join(",")
    }

    /// Sends the recorded exports of a node. Its pods of the namespace `shop` are in `namespace`.
    pub(super) fn send_recording(&self, namespace: &str) {
        let shop = attribute("namespace", "shop");
        let relabel = |resource: &[u8]| {
            let moved = |old: &[u8]| if old == shop { attribute("namespace", namespace) } else { old.to_vec() };
            let mut changed = with_first_fields(resource, &moved);
            changed.extend(self.labels.iter().flat_map(|(name, value)| field(1, &attribute(name, value))));
            changed
        };
        for index in 0..6 {
            let mut export = Vec::new();
            GzDecoder::new(File::open(format!("{RECORDING}/{index}.pb.gz")).unwrap()).read_to_end(&mut export).unwrap();
            let export = with_first_fields(&export, &|profiles| with_first_fields(profiles, &relabel));
            let (status, text) =
                self.client.post("/v1development/profiles", "application/x-protobuf", &[], &export).unwrap();
            assert_eq!(status, 200, "{text}");
        }
    }
}

/// The value is before the key, as in the recording.
fn attribute(key: &str, value: &str) -> Vec<u8> {
    [field(2, &field(1, value.as_bytes())), field(1, key.as_bytes())].concat()
}

/// Changes the fields with the number 1. That is the path from an export to its resources and on to their attributes.
fn with_first_fields(mut message: &[u8], change: &dyn Fn(&[u8]) -> Vec<u8>) -> Vec<u8> {
    let mut changed = Vec::new();
    while !message.is_empty() {
        let key = decode_varint(&mut message).unwrap();
        let value = decode_varint(&mut message).unwrap();
        if key & 7 == 0 {
            changed.extend(number(key >> 3, value));
            continue;
        }
        let (content, rest) = message.split_at(value as usize);
        message = rest;
        changed.extend(if key >> 3 == 1 { field(1, &change(content)) } else { field(key >> 3, content) });
    }
    changed
}
