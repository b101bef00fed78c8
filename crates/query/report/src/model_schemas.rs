//! The schemas of the types of `flamestore_model` that responses contain. That crate does not depend on `schemars`.

use std::fmt;

use schemars::{JsonSchema, Schema, SchemaGenerator, json_schema};
use serde::de::value::StrDeserializer;
use serde::de::{self, DeserializeOwned};

/// A reason [why a figure is inexact](quantities.md#caveats).
#[derive(JsonSchema)]
#[serde(rename_all = "camelCase")]
#[allow(dead_code, reason = "only its schema is used")]
pub(crate) struct Mark {
    id: String,
    title: String,
    /// The title is a better name for the figure than that of its profile type.
    names_type: bool,
    text: String,
}

/// A profile type that an answer lacks, with the services that have it.
#[derive(JsonSchema)]
#[serde(rename_all = "camelCase")]
#[allow(dead_code, reason = "only its schema is used")]
pub(crate) struct LeftOut {
    profile_type: String,
    services: Vec<String>,
}

/// Returns the schema of an enum without fields.
pub(crate) fn variants<T: DeserializeOwned>(_: &mut SchemaGenerator) -> Schema {
    json_schema!({ "type": "string", "enum": variant_names::<T>() })
}

/// Returns the names of an enum in JSON. Serde lists them in its error about an unknown name.
pub(crate) fn variant_names<T: DeserializeOwned>() -> &'static [&'static str] {
    T::deserialize(StrDeserializer::<ExpectedNames>::new("")).err().map_or(&[], |expected| expected.0)
}

#[derive(Debug)]
struct ExpectedNames(&'static [&'static str]);

impl de::Error for ExpectedNames {
    fn custom<T: fmt::Display>(_: T) -> Self {
        ExpectedNames(&[])
    }

    fn unknown_variant(_: &str, expected: &'static [&'static str]) -> Self {
        ExpectedNames(expected)
    }
}

impl fmt::Display for ExpectedNames {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(formatter, "expected one of {:?}", self.0)
    }
}

impl std::error::Error for ExpectedNames {}
