//! Writes schemas as types of TypeScript.

use std::fmt::Write;

use serde_json::{Value, json};

use crate::{Schemas, list};

const HEADER: &str = "// This file is generated from the types of crates/query/report by its test `schemas`.\n\
                      // The links in its comments are relative to docs/reference.\n";

pub(crate) fn module(schemas: &Schemas) -> String {
    let mut text = HEADER.to_owned();
    for (name, schema) in schemas {
        write!(text, "\n{}", comment(schema, "")).unwrap();
        if schema.get("properties").is_none() {
            writeln!(text, "export type {name} = {};", type_of(schema)).unwrap();
            continue;
        }
        writeln!(text, "export interface {name} {{").unwrap();
        for (member, property) in members(schema) {
            writeln!(text, "{}  {member};", comment(property, "  ")).unwrap();
        }
        text.push_str("}\n");
    }
    text
}

fn comment(schema: &Value, indent: &str) -> String {
    match schema["description"].as_str() {
        None => String::new(),
        Some(text) if !text.contains('\n') => format!("{indent}/** {text} */\n"),
        Some(text) => {
            let line_start = format!("\n{indent} * ");
            format!("{indent}/**{line_start}{}\n{indent} */\n", text.replace('\n', &line_start))
        }
    }
}

/// Returns the declaration and the schema of each property.
fn members(schema: &Value) -> Vec<(String, &Value)> {
    let mut members = Vec::new();
    for (name, property) in schema["properties"].as_object().unwrap() {
        let mark = if list(&schema["required"]).contains(&json!(name)) { "" } else { "?" };
        members.push((format!("{name}{mark}: {}", type_of(property)), property));
    }
    members
}

fn type_of(schema: &Value) -> String {
    if let Some(target) = schema["$ref"].as_str() {
        return target.rsplit('/').next().unwrap().to_owned();
    }
    if let Some(values) = schema.get("enum") {
        return union(values, |value| value.to_string().replace('"', "'"));
    }
    if let Some(choices) = schema.get("oneOf").or(schema.get("anyOf")) {
        return union(choices, type_of);
    }
    match &schema["type"] {
        kinds @ Value::Array(_) => union(kinds, |kind| type_of_kind(kind, schema)),
        kind => type_of_kind(kind, schema),
    }
}

fn type_of_kind(kind: &Value, schema: &Value) -> String {
    match kind.as_str() {
        Some("integer") => "number".to_owned(),
        Some(kind @ ("boolean" | "null" | "number" | "string")) => kind.to_owned(),
        Some("array") => match type_of(&schema["items"]) {
            item if item.contains('|') => format!("({item})[]"),
            item => format!("{item}[]"),
        },
        Some("object") if schema.get("properties").is_some() => {
            let members = Vec::from_iter(members(schema).into_iter().map(|(member, _)| member));
            format!("{{ {} }}", members.join("; "))
        }
        Some("object") => format!("Record<string, {}>", type_of(&schema["additionalProperties"])),
        _ => panic!("{schema} has no type in TypeScript yet"),
    }
}

fn union(choices: &Value, type_of_choice: impl Fn(&Value) -> String) -> String {
    Vec::from_iter(list(choices).iter().map(type_of_choice)).join(" | ")
}
