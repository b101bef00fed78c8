//! The response of `/api/v1/commits`.

use schemars::JsonSchema;
use serde::Serialize;

#[derive(Debug, Serialize, JsonSchema)]
pub struct CommitReport {
    /// The commits are `null` unless each side has one revision, and the two differ.
    pub commits: Option<Commits>,
}

#[derive(Debug, Serialize, JsonSchema)]
pub struct Commits {
    pub repository: String,
    pub from: String,
    pub to: String,
    pub url: String,
}
