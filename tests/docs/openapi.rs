//! Compares the OpenAPI description with the routes and the responses of a server.

use std::collections::BTreeSet;

use flamestore_tests::{Server, raw};
use serde_json::Value;

use super::messages::public_methods;
use super::read;

pub(super) const FILE: &str = "docs/reference/openapi.yaml";
const RULES: &str = "-tenant-settings.recording-rules.enabled=true";
const METHODS: [&str; 3] = ["get", "post", "delete"];

struct Description(Value);

impl Description {
    fn read() -> Description {
        Description(serde_saphyr::from_str(&read(FILE)).expect("YAML"))
    }

    /// Returns each path and alias with its operations.
    fn paths(&self) -> Vec<(&str, &Value)> {
        let mut paths = Vec::new();
        for (path, item) in self.0["paths"].as_object().unwrap() {
            paths.push((path.as_str(), item));
            paths.extend(list(&item["x-aliases"]).iter().map(|alias| (alias.as_str().unwrap(), item)));
        }
        paths
    }

    fn resolve<'a>(&'a self, value: &'a Value) -> &'a Value {
        let Some(target) = value["$ref"].as_str() else { return value };
        self.0.pointer(&target[1..]).unwrap_or_else(|| panic!("{target} does not exist"))
    }

    /// Builds a request from the examples of an operation.
    fn request(&self, method: &str, path: &str, operation: &Value) -> String {
        let (mut path, mut query) = (path.to_owned(), form_urlencoded::Serializer::new(String::new()));
        for parameter in list(&operation["parameters"]).iter().map(|parameter| self.resolve(parameter)) {
            let name = parameter["name"].as_str().unwrap();
            match parameter.get("example").map(text) {
                Some(example) if parameter["in"] == "path" => path = path.replace(&format!("{{{name}}}"), &example),
                Some(example) => _ = query.append_pair(name, &example),
                None => assert_ne!(parameter["required"], true, "{path}: {name} has no example"),
            }
        }
        let mut contents = operation["requestBody"]["content"].as_object().into_iter().flatten();
        let example = contents.find_map(|(kind, content)| Some((kind.as_str(), text(content.get("example")?))));
        let (kind, body) = example.unwrap_or(("application/json", if method == "post" { "{}" } else { "" }.into()));
        format!(
            "{} {path}?{} HTTP/1.1\r\nHost: localhost\r\nContent-Type: {kind}\r\nContent-Length: {}\r\n\r\n{body}",
            method.to_uppercase(),
            query.finish(),
            body.len()
        )
    }

    /// Checks the types in a value, that the schema has all its fields, and that it has the required ones.
    fn check(&self, schema: &Value, value: &Value, at: &str) -> Result<(), String> {
        let schema = self.resolve(schema);
        if let Some(choices) = schema.get("oneOf").or(schema.get("anyOf")) {
            let faults: Vec<String> =
                list(choices).iter().filter_map(|choice| self.check(choice, value, at).err()).collect();
            return if faults.len() < list(choices).len() { Ok(()) } else { Err(faults.join("; ")) };
        }
        if let Some(types) = schema.get("type").filter(|types| !has_type(value, types)) {
            return Err(format!("{at}: {value} is not {types}"));
        }
        if schema.get("enum").is_some_and(|known| !list(known).contains(value)) {
            return Err(format!("{at}: {value} is not listed"));
        }
        list(value).iter().try_for_each(|item| self.check(&schema["items"], item, at))?;
        let Some(fields) = value.as_object() else { return Ok(()) };
        if let Some(name) = list(&schema["required"]).iter().map(text).find(|name| !fields.contains_key(name)) {
            return Err(format!("{at}.{name} is missing"));
        }
        for (name, field) in fields {
            match schema["properties"].get(name).or(schema.get("additionalProperties")) {
                Some(schema) => self.check(schema, field, &format!("{at}.{name}"))?,
                None if schema.get("properties").is_some() => return Err(format!("{at}.{name} is not described")),
                None => {}
            }
        }
        Ok(())
    }
}

/// `types` is the name of a type, or a list of names.
fn has_type(value: &Value, types: &Value) -> bool {
    let kind = match value {
        Value::Null => "null",
        Value::Bool(_) => "boolean",
        Value::Number(number) if number.is_f64() => "number",
        Value::Number(_) => "integer",
        Value::String(_) => "string",
        Value::Array(_) => "array",
        Value::Object(_) => "object",
    };
    let allows = |name: &Value| name == kind || (name == "number" && kind == "integer");
    allows(types) || list(types).iter().any(allows)
}

fn list(value: &Value) -> &[Value] {
    value.as_array().map_or(&[], Vec::as_slice)
}

fn text(value: &Value) -> String {
    value.as_str().map_or_else(|| value.to_string(), str::to_owned)
}

#[test]
fn the_description_has_exactly_the_routes_of_the_server() {
    let server = Server::start(&[RULES]);
    let declared: Value = serde_json::from_str(&server.client().get("/api/v1/status/routes").unwrap()).unwrap();
    let paths = list(&declared["routes"]).iter().map(|route| text(&route["path"]));
    // Health checks and reflection are standard services of gRPC.
    let mut routes: BTreeSet<String> = paths.filter(|path| !path.starts_with("/grpc.")).collect();
    routes.extend(public_methods().iter().map(|m| format!("/{}/{}", m.parent_service().full_name(), m.name())));
    let described: BTreeSet<String> = Description::read().paths().iter().map(|(path, _)| (*path).to_owned()).collect();
    let (missing, surplus) =
        (Vec::from_iter(routes.difference(&described)), Vec::from_iter(described.difference(&routes)));
    assert!(missing.is_empty() && surplus.is_empty(), "{FILE} lacks {missing:?}; the server lacks {surplus:?}");
}

#[test]
fn the_examples_get_the_described_responses() {
    let description = Description::read();
    let server = Server::start_with(&[RULES], &[("_RJEM_MALLOC_CONF", "prof:true")]);
    let mut paths = description.paths();
    // Queries then have a profile to return.
    paths.sort_by_key(|(path, _)| *path != "/ingest");
    let mut wrong = Vec::new();
    for (path, item) in paths {
        for (method, operation) in METHODS.iter().filter_map(|method| Some((method, item.get(method)?))) {
            let at = format!("{method} {path}");
            let response = raw::exchange(server.http(), description.request(method, path, operation).as_bytes());
            let status = response.status();
            // An RPC without an example gets an empty message, which lacks required fields.
            let request = &operation["requestBody"]["content"]["application/json"];
            let is_incomplete = request.get("schema").is_some() && request.get("example").is_none() && status == 400;
            let Some(described) = operation["responses"].get(if is_incomplete { "default" } else { status.as_str() })
            else {
                wrong.push(format!("{at}: {status}: {}", String::from_utf8_lossy(response.body())));
                continue;
            };
            let Some(contents) = description.resolve(described).get("content") else { continue };
            let kind = response.headers()["content-type"].to_str().unwrap().split(';').next().unwrap();
            let content = contents.get(kind).unwrap_or_else(|| panic!("{at}: {kind} is not described"));
            if kind == "application/json" {
                let body: Value = serde_json::from_slice(response.body()).unwrap();
                wrong.extend(description.check(&content["schema"], &body, &at).err());
            }
        }
    }
    assert!(wrong.is_empty(), "{}", wrong.join("\n"));
}

#[test]
fn methods_that_are_not_described_are_refused() {
    let (description, server) = (Description::read(), Server::start(&[RULES]));
    for (path, item) in description.paths() {
        let operation = METHODS.iter().find_map(|method| item.get(method)).unwrap();
        // The introduction describes Connect's GET for all RPCs.
        let is_rpc = operation["requestBody"]["content"]["application/json"].get("schema").is_some();
        for method in METHODS.iter().filter(|method| item.get(method).is_none() && !(is_rpc && **method == "get")) {
            let response = raw::exchange(server.http(), description.request(method, path, operation).as_bytes());
            assert_eq!(response.status(), 405, "{method} {path}");
        }
    }
}
