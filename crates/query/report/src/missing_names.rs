//! The response of `/api/v1/debuginfo/missing`.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::lines::Sums;

#[derive(Debug, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct MissingNames {
    /// The unit of all values.
    pub unit: String,
    /// The value of the whole selection.
    pub total: i64,
    /// The value of the stacks that end in a frame without a name.
    pub unnamed_self: i64,
    /// The value of the stacks that have a frame without a name.
    pub unnamed_total: i64,
    /// The server accepts debug information.
    pub uploads_enabled: bool,
    /// A merge was too large, so binaries are missing from the list.
    pub functions_only: bool,
    /// At most 100 binaries, by `self` and then by `total`.
    pub binaries: Vec<Binary>,
    /// The number of the other binaries.
    pub omitted_binaries: usize,
}

/// The frames of one binary that have no names.
#[derive(Debug, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
#[schemars(rename = "UnnamedBinary")]
pub struct Binary {
    /// The build id, if it is a GNU build id.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub build_id: Option<String>,
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub name: String,
    #[serde(flatten)]
    pub sums: Sums,
    /// The [quality](debug-info.md#upload-files) of a stored file that lacks the addresses.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub stored: Option<String>,
}
