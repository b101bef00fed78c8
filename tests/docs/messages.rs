//! Generates the schemas of RPC messages in the OpenAPI description from `proto/`.

use std::collections::BTreeMap;
use std::fmt::Write;

use flamestore_proto::DESCRIPTOR_SET;
use prost_reflect::{DescriptorPool, FieldDescriptor, Kind, MessageDescriptor, MethodDescriptor};

use super::openapi::FILE;
use super::{read, root};

const MARKER: &str = "    # The rest of this file is generated from proto/ by tests/docs/messages.rs.\n";
const TIMESTAMP: &str = "google.protobuf.Timestamp";

/// Returns all RPC methods except those between processes.
pub(super) fn public_methods() -> Vec<MethodDescriptor> {
    let pool = DescriptorPool::decode(DESCRIPTOR_SET).unwrap();
    let services = pool.services().filter(|service| !service.package_name().starts_with("flamestore.internal"));
    services.flat_map(|service| service.methods().collect::<Vec<_>>()).collect()
}

/// Adds a message and those of its fields.
fn collect(message: MessageDescriptor, all: &mut BTreeMap<String, MessageDescriptor>) {
    if message.full_name() == TIMESTAMP || all.insert(message.full_name().to_owned(), message.clone()).is_some() {
        return;
    }
    message.fields().filter_map(|field| field.kind().as_message().cloned()).for_each(|inner| collect(inner, all));
}

fn schema(field: &FieldDescriptor) -> String {
    let single = match field.kind() {
        Kind::Message(message) if message.full_name() == TIMESTAMP => "type: string, format: date-time".into(),
        Kind::Message(message) => format!("$ref: \"#/components/schemas/{}\"", message.full_name()),
        Kind::Enum(values) => {
            format!("enum: [{}]", values.values().map(|value| value.name().to_owned()).collect::<Vec<_>>().join(", "))
        }
        Kind::String => "type: string".into(),
        Kind::Bytes => "type: string, contentEncoding: base64".into(),
        Kind::Bool => "type: boolean".into(),
        Kind::Double | Kind::Float => "type: number".into(),
        Kind::Int32 | Kind::Sint32 | Kind::Sfixed32 | Kind::Uint32 | Kind::Fixed32 => "type: integer".into(),
        Kind::Int64 | Kind::Sint64 | Kind::Sfixed64 => "type: [string, integer], format: int64".into(),
        Kind::Uint64 | Kind::Fixed64 => "type: [string, integer], format: uint64".into(),
    };
    assert!(!field.is_map(), "{}: maps have no schema yet", field.full_name());
    if field.is_list() { format!("{{ type: array, items: {{ {single} }} }}") } else { format!("{{ {single} }}") }
}

#[test]
fn the_schemas_of_messages_are_those_of_the_proto_files() {
    let mut messages = BTreeMap::new();
    // OTLP has its own specification.
    for method in public_methods().iter().filter(|method| !method.full_name().starts_with("opentelemetry.")) {
        collect(method.input(), &mut messages);
        collect(method.output(), &mut messages);
    }
    let file = read(FILE);
    let mut fresh = file.split_once(MARKER).expect("the marker").0.to_owned() + MARKER;
    for (name, message) in messages {
        writeln!(fresh, "    {name}:\n      type: object").unwrap();
        if message.fields().len() > 0 {
            fresh.push_str("      properties:\n");
        }
        for field in message.fields() {
            writeln!(fresh, "        {}: {}", field.json_name(), schema(&field)).unwrap();
        }
    }
    if std::env::var_os("UPDATE_OPENAPI").is_some() {
        return std::fs::write(root().join(FILE), fresh).unwrap();
    }
    assert!(file == fresh, "{FILE} is out of date: run this test with UPDATE_OPENAPI=1");
}
