//! Errors in the credentials file and in the files that it names.

use std::fmt;

/// A problem with the credentials, and its place. The message contains no secret.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct CredentialsError(String);

impl CredentialsError {
    pub(crate) fn new(message: impl Into<String>) -> Self {
        CredentialsError(message.into())
    }

    /// Adds a place in front of the message.
    #[must_use]
    pub(crate) fn at(self, place: impl fmt::Display) -> Self {
        CredentialsError(format!("{place}: {}", self.0))
    }
}

impl fmt::Display for CredentialsError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.0)
    }
}

impl std::error::Error for CredentialsError {}

/// Returns an error with this message.
pub(crate) fn fail<T>(message: impl Into<String>) -> Result<T, CredentialsError> {
    Err(CredentialsError::new(message))
}

/// Returns a space and the quoted text if it is a short word. Other text may be a misplaced secret, and is omitted.
pub(crate) fn quoted_word(text: &str) -> String {
    const MAX_WORD_BYTES: usize = 20;
    let is_word = text.len() <= MAX_WORD_BYTES && text.bytes().all(|b| b.is_ascii_alphabetic() || b"_-".contains(&b));
    if is_word { format!(" `{text}`") } else { String::new() }
}
