//! The response of `/api/v1/lines`.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// The cost of each line of a function. Unknown texts and links are omitted.
#[derive(Debug, Default, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct LineReport {
    /// The name from the request.
    pub function: String,
    /// The unit of all values, which are sums.
    pub unit: String,
    /// The value of the whole selection.
    pub total: i64,
    /// The label whose values are in `version` of the builds.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub version_label: String,
    /// The builds by total. The list is empty if the function does not occur.
    pub builds: Vec<Build>,
    /// With `onlyLargest`: the next versions by total, whose lines were not read.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub unread_versions: Vec<UnreadVersion>,
    /// The number of cheaper builds that are not listed. Builds that were not read and differ only in their build ids
    /// count as one.
    pub omitted_builds: usize,
    /// A listed build has line numbers.
    pub has_lines: bool,
    /// A merge [was too large](api-extensions.md#memory-limit-of-a-query) and lost its lines.
    pub functions_only: bool,
}

/// The function in a version whose lines need a request of their own.
#[derive(Debug, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct UnreadVersion {
    /// A value of `versionLabel`.
    pub version: String,
    /// The value of the stacks that have the function.
    pub total: i64,
}

/// The function in one build of a service.
#[derive(Debug, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct Build {
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub service: String,
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub version: String,
    /// The list has one build id, or none.
    pub build_ids: Vec<String>,
    /// The repository as `host/owner/name`.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub repository: String,
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub git_ref: String,
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub root_path: String,
    #[serde(flatten)]
    pub sums: Sums,
    /// The files by total.
    pub files: Vec<SourceFile>,
    pub omitted_lines: usize,
}

/// The function in one file.
#[derive(Debug, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct SourceFile {
    /// The path in the profile.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub file: String,
    /// The path in the repository.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub path: Option<String>,
    /// The file is known to belong to a standard library or a dependency.
    pub external: bool,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub start_line: Option<i64>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub url: Option<String>,
    #[serde(flatten)]
    pub sums: Sums,
    /// The lines by number.
    pub lines: Vec<SourceLine>,
}

/// One line of the function. With recursion, the totals of the lines add up to more than that of their function.
#[derive(Debug, Serialize, Deserialize, JsonSchema)]
pub struct SourceLine {
    /// The number, or 0 if it is unknown.
    pub line: i64,
    #[serde(flatten)]
    pub sums: Sums,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub url: Option<String>,
}

#[derive(Debug, Clone, Copy, Serialize, Deserialize, JsonSchema)]
pub struct Sums {
    /// The value of the stacks that end here.
    #[serde(rename = "self")]
    pub own: i64,
    /// The value of the stacks that pass through here. A stack counts once.
    pub total: i64,
}
