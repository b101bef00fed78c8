//! The response of `/api/v1/lines`.

use serde::{Deserialize, Serialize};

#[derive(Debug, Default, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct LineReport {
    pub function: String,
    pub unit: String,
    /// Of the whole selection.
    pub total: i64,
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub version_label: String,
    /// The most expensive first.
    pub builds: Vec<Build>,
    pub omitted_builds: usize,
    pub has_lines: bool,
    pub functions_only: bool,
}

#[derive(Debug, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Build {
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub service: String,
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub version: String,
    pub build_ids: Vec<String>,
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub repository: String,
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub git_ref: String,
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub root_path: String,
    #[serde(flatten)]
    pub sums: Sums,
    pub files: Vec<SourceFile>,
    pub omitted_lines: usize,
}

#[derive(Debug, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct SourceFile {
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub file: String,
    /// The path in the repository.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub path: Option<String>,
    /// Whether the file is known to belong to a standard library or a dependency.
    pub external: bool,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub start_line: Option<i64>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub url: Option<String>,
    #[serde(flatten)]
    pub sums: Sums,
    pub lines: Vec<SourceLine>,
}

#[derive(Debug, Serialize, Deserialize)]
pub struct SourceLine {
    pub line: i64,
    #[serde(flatten)]
    pub sums: Sums,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub url: Option<String>,
}

#[derive(Debug, Clone, Copy, Serialize, Deserialize)]
pub struct Sums {
    #[serde(rename = "self")]
    pub own: i64,
    pub total: i64,
}
