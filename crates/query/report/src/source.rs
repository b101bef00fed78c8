//! The response of `/api/v1/source`.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub enum SourceAnswer {
    Source(SourceText),
    Absent(Absence),
}

#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct SourceText {
    /// The path in the repository, or in the build for a file from debuginfod.
    pub path: String,
    /// A file from debuginfod has no `repository`, `commit` and `url`. A local file has only its folder here.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub repository: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub commit: Option<String>,
    /// The page of the file. `#L` and a number select a line.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub url: Option<String>,
    pub text: String,
}

impl SourceText {
    /// Says where the text is from, such as `cart/cart.go in github.com/acme/shop at 0a1b2c3d4e`.
    pub fn origin(&self) -> String {
        match (&self.repository, &self.commit) {
            (Some(repository), Some(commit)) => format!("{} in {repository} at {}", self.path, short(commit)),
            (Some(folder), None) => format!("{} in {folder}", self.path),
            (None, _) => format!("{} from debuginfod", self.path),
        }
    }
}

/// Shortens the hash of a commit for people.
pub fn short(commit: &str) -> &str {
    commit.get(..10).unwrap_or(commit)
}

/// The reason why there is no text.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Absence {
    pub reason: AbsenceReason,
    pub message: String,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub enum AbsenceReason {
    /// The tenant may read no source at all.
    Off,
    /// A label that names the repository or the revision is missing.
    NoLabel,
    NotListed,
    /// The revision is no commit or tag of the repository.
    UnknownRevision,
    InvalidPath,
    /// The file belongs to a standard library or a dependency.
    External,
    NotFound,
    Ambiguous,
    /// The file does not have the profiled function or line, or is of another version.
    Mismatch,
    TooLarge,
    Binary,
    /// The host refuses the token, or does not show the repository to it.
    Denied,
    RateLimited,
    /// The host cannot be asked. Readers also take the reasons of later versions for this one.
    #[serde(other)]
    Unavailable,
}

impl AbsenceReason {
    /// Whether the host cannot be asked now.
    pub fn is_temporary(self) -> bool {
        matches!(self, AbsenceReason::RateLimited | AbsenceReason::Unavailable)
    }

    pub fn because(self, message: impl Into<String>) -> Absence {
        Absence { reason: self, message: message.into() }
    }
}
