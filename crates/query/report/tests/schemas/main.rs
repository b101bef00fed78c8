//! Generates the schemas of responses in the OpenAPI description, and the types of the web UI.

mod simple;
mod typescript;
mod yaml;

use std::fs;
use std::path::{Path, PathBuf};

use flamestore_model::marks::Mark;
use flamestore_model::short_types::UncountedServices;
use flamestore_report::{
    Report, advice, commits, costs, current, endpoints, growth, lines, missing_names, regressions, source, spans,
};
use schemars::generate::SchemaSettings;
use serde_json::{Map, Value, json};

const OPENAPI: &str = "docs/reference/openapi.yaml";
const TYPES_OF_UI: &str = "services/ui/web/api/answers.ts";
const START: &str =
    "    # The next schemas are generated from the types of crates/query/report by its test `schemas`.\n";
const END: &str = "    # The rest of this file is generated from proto/";

/// Schemas by name.
type Schemas = Map<String, Value>;

/// Returns the schemas of all responses and of their parts.
fn schemas() -> Schemas {
    let mut settings = SchemaSettings::draft2020_12().for_serialize();
    settings.definitions_path = "/components/schemas".into();
    let mut generator = settings.into_generator();
    generator.subschema_for::<advice::AdviceReport>();
    generator.subschema_for::<commits::CommitReport>();
    generator.subschema_for::<costs::CostReport>();
    generator.subschema_for::<current::AcceptanceReport>();
    generator.subschema_for::<current::CurrentReport>();
    generator.subschema_for::<endpoints::EndpointReport>();
    generator.subschema_for::<growth::GrowthReport>();
    generator.subschema_for::<lines::LineReport>();
    generator.subschema_for::<missing_names::MissingNames>();
    generator.subschema_for::<regressions::DeployReport>();
    generator.subschema_for::<regressions::RegressionReport>();
    generator.subschema_for::<Report>();
    generator.subschema_for::<source::SourceAnswer>();
    generator.subschema_for::<spans::SpanReport>();
    let mut schemas = generator.take_definitions(false);
    schemas.values_mut().for_each(simple::simplify);
    schemas
}

fn list(value: &Value) -> &[Value] {
    value.as_array().map_or(&[], Vec::as_slice)
}

fn path(file: &str) -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("../../..").join(file)
}

fn compare_or_write(file: &str, fresh: &str) {
    if std::env::var_os("UPDATE_OPENAPI").is_some() {
        return fs::write(path(file), fresh).unwrap();
    }
    let is_current = fs::read_to_string(path(file)).unwrap() == fresh;
    assert!(is_current, "{file} is out of date: run this test with UPDATE_OPENAPI=1");
}

#[test]
fn the_description_has_the_schemas_of_the_responses() {
    let file = fs::read_to_string(path(OPENAPI)).unwrap();
    let (before, rest) = file.split_once(START).expect("the first marker");
    let (_, after) = rest.split_once(END).expect("the second marker");
    compare_or_write(OPENAPI, &[before, START, &yaml::components(&schemas()), END, after].concat());
}

#[test]
fn the_ui_has_the_types_of_the_responses() {
    compare_or_write(TYPES_OF_UI, &typescript::module(&schemas()));
}

#[test]
fn the_schemas_of_types_of_the_model_have_their_fields() {
    let schemas = schemas();
    let left_out = UncountedServices { profile_type: String::new(), services: Vec::new() };
    let names = |object: &Value| Vec::from_iter(object.as_object().unwrap().keys().cloned());
    for (name, value) in [("Mark", json!(Mark::SAMPLED_HEAP)), ("LeftOut", json!(left_out))] {
        assert_eq!(names(&schemas[name]["properties"]), names(&value), "{name}");
    }
}
