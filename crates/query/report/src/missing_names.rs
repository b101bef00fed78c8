//! The response of `/api/v1/debuginfo/missing`.

use serde::{Deserialize, Serialize};

use crate::lines::Sums;

#[derive(Debug, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct MissingNames {
    pub unit: String,
    pub total: i64,
    pub unnamed_self: i64,
    pub unnamed_total: i64,
    /// The query-frontend sets this.
    pub uploads_enabled: bool,
    pub functions_only: bool,
    pub binaries: Vec<Binary>,
    pub omitted_binaries: usize,
}

#[derive(Debug, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Binary {
    #[serde(skip_serializing_if = "Option::is_none")]
    pub build_id: Option<String>,
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub name: String,
    #[serde(flatten)]
    pub sums: Sums,
    /// The quality of the stored file. The query-frontend sets this.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub stored: Option<String>,
}
