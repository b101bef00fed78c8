//! Finds the services of uploads that cannot be decoded. It reads as little as it can, and skips what is broken.

use flamestore_codec::fields::{FieldValue, Fields, messages};
use flamestore_model::kubernetes::NAMESPACE_LABELS;
use flamestore_model::labels::names::SERVICE_NAME;
use serde::Deserialize;

/// The most entries of a list that are read.
const MAX_ENTRIES: usize = 1 << 16;
const MAX_RESOURCES: usize = 1 << 10;
/// The most bytes of Datadog's tags, and of a value.
const MAX_TEXT_BYTES: usize = 64 << 10;
const MAX_VALUE_BYTES: usize = 2 << 10;

pub(crate) type Labels = Vec<(String, String)>;

/// Returns the service in the `event.json` of a form of Datadog, even if the form is cut short.
pub(crate) fn datadog(body: &[u8]) -> Option<Labels> {
    const KEY: &[u8] = b"\"tags_profiler\"";
    let rest = &body[memchr::memmem::find(body, KEY)? + KEY.len()..];
    let value = rest[..rest.len().min(MAX_TEXT_BYTES)].trim_ascii_start().strip_prefix(b":")?;
    let tags = String::deserialize(&mut serde_json::Deserializer::from_slice(value)).ok()?;
    let service = tags.split(',').find_map(|tag| tag.trim().strip_prefix("service:"))?;
    Some(vec![(SERVICE_NAME.to_owned(), service.trim().to_owned())])
}

/// Returns the service and the namespace of each resource of an OTLP request, with the number of its profiles.
pub(crate) fn otlp(request: &[u8]) -> Vec<(Labels, u64)> {
    // Only revisions with the strings in field 5 of the dictionary refer to them from attributes.
    let strings = messages(request, 2).take(1).flat_map(|dictionary| messages(dictionary, 5));
    let strings = Vec::from_iter(strings.take(MAX_ENTRIES));
    let mut resources = Vec::new();
    for message in messages(request, 1).take(MAX_RESOURCES) {
        let attributes = messages(message, 1).flat_map(|resource| messages(resource, 1)).take(MAX_ENTRIES);
        let mut labels = Labels::new();
        for label in attributes.filter_map(|attribute| naming_label(attribute, &strings)) {
            if labels.iter().all(|(name, _)| *name != label.0) {
                labels.push(label);
            }
        }
        let profiles = messages(message, 2).flat_map(|scope| messages(scope, 2)).take(MAX_ENTRIES).count();
        resources.push((labels, profiles.max(1) as u64));
    }
    resources
}

/// Returns a `KeyValue` that names the service or the namespace.
fn naming_label(attribute: &[u8], strings: &[&[u8]]) -> Option<(String, String)> {
    let name = text(attribute, 3, strings)?;
    if name != "service.name" && name != SERVICE_NAME && !NAMESPACE_LABELS.contains(&name) {
        return None;
    }
    let value = text(messages(attribute, 2).next()?, 8, strings)?;
    Some((name.to_owned(), value.to_owned()))
}

/// Returns the text that a message has in its field 1, or as an index in another field.
fn text<'a>(message: &'a [u8], index_field: u32, strings: &[&'a [u8]]) -> Option<&'a str> {
    let bytes = Fields::of(message).map_while(Result::ok).find_map(|field| match field {
        (1, FieldValue::Bytes(bytes)) => Some(bytes),
        (number, FieldValue::Varint(index)) if number == index_field => strings.get(index as usize).copied(),
        _ => None,
    });
    str::from_utf8(bytes.filter(|bytes| bytes.len() <= MAX_VALUE_BYTES)?).ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn field(number: u8, parts: &[&[u8]]) -> Vec<u8> {
        let content = parts.concat();
        [&[number << 3 | 2, content.len() as u8], &content[..]].concat()
    }

    fn pair(name: &str, value: &str) -> Labels {
        vec![(name.to_owned(), value.to_owned())]
    }

    #[test]
    fn the_service_of_a_form_is_found_wherever_the_form_ends() {
        let form = br#"--b  {"version":"9", "tags_profiler" : "env:a,dd.service:b, service:caf\u00e9,x:y"} --b"#;
        assert_eq!(datadog(form), Some(pair(SERVICE_NAME, "café")));
        let found = (0..form.len()).filter(|end| datadog(&form[..*end]).is_some()).count();
        assert_eq!(found, "} --b".len());
    }

    #[test]
    fn the_services_of_otlp_are_found_in_attributes_and_in_the_dictionary() {
        let inline = field(1, &[&field(1, &[b"service.name"]), &field(2, &[&field(1, &[b"shop"])])]);
        let by_index = field(1, &[&[3 << 3, 0], &field(2, &[&[8 << 3, 1]])]);
        let two_profiles = field(2, &[&field(2, &[]), &field(2, &[])]);
        let request = [
            field(1, &[&field(1, &[&inline]), &two_profiles]),
            field(1, &[&field(1, &[&by_index])]),
            field(2, &[&field(5, &[b"service.name"]), &field(5, &[b"cart"])]),
        ];
        let request = request.concat();
        assert_eq!(otlp(&request), [(pair("service.name", "shop"), 2), (pair("service.name", "cart"), 1)]);
        assert!((0..request.len()).all(|end| otlp(&request[..end]).len() <= 2));
    }
}
