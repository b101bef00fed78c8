//! Reduces the schemas of `schemars` to the few forms that the writers and `tests/docs/openapi.rs` know.

use serde_json::{Value, json};

use crate::list;

pub(crate) fn simplify(schema: &mut Value) {
    let is_integer = schema["type"] == "integer" || list(&schema["type"]).contains(&json!("integer"));
    let keywords = schema.as_object_mut().expect("a schema with keywords");
    // These keywords describe what Rust can read, not what the server writes.
    keywords.retain(|keyword, _| !["default", "format", "minimum"].contains(&keyword.as_str()));
    if is_integer {
        keywords.insert("format".into(), json!("int64"));
    }
    join_variants(schema);

    let required = list(&schema["required"]).to_vec();
    for (name, property) in schema.get_mut("properties").and_then(Value::as_object_mut).into_iter().flatten() {
        if !required.contains(&json!(name)) {
            remove_null(property);
        }
        simplify(property);
    }
    for (keyword, inner) in schema.as_object_mut().unwrap() {
        match (keyword.as_str(), inner) {
            ("items" | "additionalProperties", inner @ Value::Object(_)) => simplify(inner),
            ("oneOf" | "anyOf", Value::Array(choices)) => choices.iter_mut().for_each(simplify),
            _ => {}
        }
    }
}

/// Makes one `enum` of the `oneOf` that an enum with comments has. The comments go into its description.
fn join_variants(schema: &mut Value) {
    let choices = list(&schema["oneOf"]);
    if choices.is_empty() || choices.iter().any(|choice| choice["type"] != "string") {
        return;
    }
    let mut names = Vec::new();
    let mut lines = Vec::from_iter(schema["description"].as_str().map(str::to_owned));
    for choice in choices {
        names.extend(list(&choice["enum"]).iter().chain(choice.get("const")));
        if let (Some(name), Some(comment)) = (choice["const"].as_str(), choice["description"].as_str()) {
            lines.push(format!("`{name}`: {comment}"));
        }
    }
    *schema = json!({ "type": "string", "enum": names, "description": lines.join("\n") });
}

/// An `Option` that is left out when it is `None` is never `null`.
fn remove_null(property: &mut Value) {
    let keywords = property.as_object_mut().expect("a schema with keywords");
    if let Some([kind, null]) = keywords.get("type").map(list)
        && null == "null"
    {
        keywords.insert("type".into(), kind.clone());
    }
    if let Some([Value::Object(inner), null]) = keywords.get("anyOf").map(list)
        && null["type"] == "null"
    {
        keywords.extend(inner.clone());
        keywords.remove("anyOf");
    }
}
