//! Checks that the internal gRPC interface stays compatible with the previous release, because a cluster has both
//! versions during an upgrade.

use std::collections::BTreeSet;
use std::fs;
use std::path::{Path, PathBuf};

use prost::Message;
use prost_types::field_descriptor_proto::Label;
use prost_types::{DescriptorProto, EnumDescriptorProto, FieldDescriptorProto, FileDescriptorProto, FileDescriptorSet};

const FILE: &str = "flamestore/internal/v1/store.proto";
const GOLDEN: &str = "tests/golden/messages/release.txt";

/// Describes the interface with one line for each method, field and enum value.
fn definitions(file: &FileDescriptorProto) -> BTreeSet<String> {
    let mut definitions = BTreeSet::new();
    for service in &file.service {
        for method in &service.method {
            let stream = if method.server_streaming() { "stream " } else { "" };
            definitions.insert(format!(
                "{}.{}: {} -> {stream}{}",
                service.name(),
                method.name(),
                method.input_type(),
                method.output_type()
            ));
        }
    }
    file.message_type.iter().for_each(|message| add_message("", message, &mut definitions));
    file.enum_type.iter().for_each(|enumeration| add_enum("", enumeration, &mut definitions));
    definitions
}

fn add_message(outer: &str, message: &DescriptorProto, definitions: &mut BTreeSet<String>) {
    let path = format!("{outer}{}", message.name());
    definitions.extend(message.field.iter().map(|field| format!("{path}.{}", describe(field))));
    let path = format!("{path}.");
    message.nested_type.iter().for_each(|nested| add_message(&path, nested, definitions));
    message.enum_type.iter().for_each(|nested| add_enum(&path, nested, definitions));
}

fn add_enum(outer: &str, enumeration: &EnumDescriptorProto, definitions: &mut BTreeSet<String>) {
    let path = format!("{outer}{}", enumeration.name());
    definitions.extend(enumeration.value.iter().map(|value| format!("{path}.{} = {}", value.name(), value.number())));
}

fn describe(field: &FieldDescriptorProto) -> String {
    let repeated = if field.label() == Label::Repeated { "repeated " } else { "" };
    let kind = field.r#type().as_str_name().trim_start_matches("TYPE_").to_lowercase();
    format!("{} = {}: {repeated}{kind} {}", field.name(), field.number(), field.type_name()).trim_end().to_owned()
}

fn in_repository(path: &str) -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("../../..").join(path)
}

fn current() -> FileDescriptorProto {
    let files = FileDescriptorSet::decode(flamestore_proto::INTERNAL_DESCRIPTOR_SET).unwrap();
    files.file.into_iter().find(|file| file.name() == FILE).unwrap()
}

/// Returns whether a definition is that of a field whose number is now reserved.
fn is_reserved(definition: &str, file: &FileDescriptorProto) -> bool {
    file.message_type.iter().any(|message| {
        let mut numbers = message.reserved_range.iter().flat_map(|range| range.start()..range.end());
        definition.starts_with(&format!("{}.", message.name()))
            && numbers.any(|number| definition.contains(&format!(" = {number}:")))
    })
}

#[test]
#[ignore = "writes to tests/golden at a release"]
fn write_the_definitions_of_this_version() {
    let text: String = definitions(&current()).into_iter().map(|definition| definition + "\n").collect();
    fs::write(in_repository(GOLDEN), text).unwrap();
}

#[test]
fn definitions_of_the_previous_release_are_unchanged_or_reserved() {
    let file = current();
    let current = definitions(&file);
    let released = fs::read_to_string(in_repository(GOLDEN)).unwrap();
    assert!(released.contains("Store.Read:"), "{released}");
    let changed = Vec::from_iter(released.lines().filter(|it| !current.contains(*it) && !is_reserved(it, &file)));
    assert!(changed.is_empty(), "definitions of the previous release were removed or changed: {changed:#?}");
}
