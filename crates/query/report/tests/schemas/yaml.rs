//! Writes schemas as YAML, with one line for each property.

use std::fmt::Write;

use serde_json::{Map, Value};

use crate::Schemas;

/// The words that some versions of YAML do not read as text.
const RESERVED: [&str; 7] = ["null", "true", "false", "yes", "no", "on", "off"];

/// Returns the entries of `components.schemas`.
pub(crate) fn components(schemas: &Schemas) -> String {
    let mut text = String::new();
    for (name, schema) in schemas {
        writeln!(text, "    {name}:").unwrap();
        for (keyword, value) in in_reading_order(schema.as_object().unwrap()) {
            if keyword != "properties" {
                writeln!(text, "      {keyword}: {}", flow(value)).unwrap();
                continue;
            }
            text.push_str("      properties:\n");
            for (name, property) in value.as_object().unwrap() {
                writeln!(text, "        {name}: {}", flow(property)).unwrap();
            }
        }
    }
    text
}

fn in_reading_order(keywords: &Map<String, Value>) -> Vec<(&String, &Value)> {
    let mut keywords = Vec::from_iter(keywords);
    keywords.sort_by_key(|(keyword, _)| match keyword.as_str() {
        "type" => 0,
        "description" => 2,
        "required" => 3,
        "properties" => 4,
        _ => 1,
    });
    keywords
}

/// Returns a value on one line.
fn flow(value: &Value) -> String {
    match value {
        Value::Object(keywords) => {
            let entry = |(keyword, value): (&String, &Value)| format!("{keyword}: {}", flow(value));
            format!("{{ {} }}", Vec::from_iter(in_reading_order(keywords).into_iter().map(entry)).join(", "))
        }
        Value::Array(items) => format!("[{}]", Vec::from_iter(items.iter().map(flow)).join(", ")),
        Value::String(text) if is_plain_word(text) => text.clone(),
        Value::String(text) => Value::from(text.replace('\n', " ")).to_string(),
        other => other.to_string(),
    }
}

fn is_plain_word(text: &str) -> bool {
    text.starts_with(char::is_alphabetic)
        && text.chars().all(|c| c.is_alphanumeric() || c == '-')
        && !RESERVED.contains(&text)
}
