//! The syntax of the credentials file.

use serde::Deserialize;
use serde::de::DeserializeOwned;
use serde_saphyr::{Error, Spanned};

use crate::error::{CredentialsError, quoted_word};

#[derive(Default, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct Document {
    pub credentials: Option<Vec<Spanned<CredentialEntry>>>,
    pub issuers: Option<Vec<Spanned<IssuerEntry>>>,
    pub anonymous: Option<Spanned<AnonymousEntry>>,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct CredentialEntry {
    pub name: String,
    pub roles: Vec<String>,
    pub tenants: Option<Vec<String>>,
    pub all_tenants: Option<bool>,
    pub secrets: Option<Vec<Spanned<SecretEntry>>>,
    pub certificates: Option<Vec<String>>,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct SecretEntry {
    pub sha256: Option<String>,
    pub file: Option<String>,
    pub bcrypt: Option<String>,
    pub expires: Option<String>,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct IssuerEntry {
    pub issuer: String,
    pub audiences: Vec<String>,
    pub keys: String,
    pub grants: Vec<Spanned<GrantEntry>>,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct GrantEntry {
    pub claim: String,
    pub has: String,
    pub roles: Vec<String>,
    pub tenants: Option<Vec<String>>,
    pub all_tenants: Option<bool>,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct AnonymousEntry {
    pub roles: Vec<String>,
    pub tenants: Option<Vec<String>>,
    pub all_tenants: Option<bool>,
}

/// Returns the place of an entry, for errors.
pub(crate) fn line_of<T>(entry: &Spanned<T>) -> String {
    format!("line {}", entry.referenced.line())
}

/// Parses YAML. A text that has only comments gives the default.
pub(crate) fn parse<T: DeserializeOwned + Default>(text: &str) -> Result<T, CredentialsError> {
    if text.lines().map(str::trim).all(|line| line.is_empty() || line.starts_with('#') || line == "---") {
        return Ok(T::default());
    }
    serde_saphyr::from_str(text).map_err(|error| {
        let described = CredentialsError::new(describe(&error));
        match error.location() {
            Some(place) => described.at(format_args!("line {}, column {}", place.line(), place.column())),
            None => described,
        }
    })
}

/// Describes an error. The parser's own messages are not used, because they quote the file.
fn describe(error: &Error) -> String {
    match error.without_snippet() {
        Error::AliasError { error, .. } => describe(error),
        Error::SerdeUnknownField { field, expected, .. } => {
            // A password in braces is a key, too. So a key of a secret is shown only if it resembles a key.
            let is_key = !expected.contains(&"bcrypt")
                || expected.iter().chain(&["token", "password"]).any(|key| strsim::levenshtein(key, field) <= 2);
            let shown = if is_key { quoted_word(field) } else { String::new() };
            format!("unknown key{shown}: the keys here are {}", expected.join(", "))
        }
        Error::SerdeMissingField { field, .. } => format!("the key `{field}` is missing"),
        Error::DuplicateMappingKey { key, .. } => {
            format!("the key{} is repeated", key.as_deref().map(quoted_word).unwrap_or_default())
        }
        Error::Unexpected { expected, .. } if expected.contains("sequence") => "expected a list, such as [a, b]".into(),
        Error::Unexpected { expected, .. } if expected.contains("mapping") => "expected keys with values".into(),
        Error::Unexpected { expected, .. } | Error::InvalidScalar { ty: expected, .. } => {
            format!("expected a {expected}")
        }
        Error::NullIntoString { .. } => "the value is missing".into(),
        Error::MultipleDocuments { .. } => "the file has several YAML documents: remove the `---`".into(),
        Error::UnknownAnchor { .. } => "unknown YAML alias: quote a value that begins with `*`".into(),
        Error::Budget { .. } => "the YAML is too large or too deeply nested".into(),
        _ => "invalid YAML: check indentation, brackets and quotes".into(),
    }
}
