//! The response of `/api/v1/commits`.

use serde::Serialize;

#[derive(Debug, Serialize)]
pub struct CommitReport {
    pub commits: Option<Commits>,
}

#[derive(Debug, Serialize)]
pub struct Commits {
    pub repository: String,
    pub from: String,
    pub to: String,
    pub url: String,
}
