//! Adds entries to the text of a credentials file, and keeps its comments and layout.
//!
//! The entry is inserted at each plausible place until the text parses to the old content plus the entry. So an unusual
//! layout gives an error, and never a file with another meaning.

use serde_json::Value;
use serde_saphyr::Spanned;

use crate::credentials::check_name;
use crate::document::{self, Document};
use crate::error::{CredentialsError, fail};
use crate::principal::TenantScope;
use crate::role::AccessRole;

/// The most lines or brackets that are tried after the start of the last item of a list.
const MAX_PLACES: usize = 64;

/// An item of `secrets`.
#[derive(Debug)]
pub struct NewSecret {
    pub sha256: String,
    /// A date or a timestamp.
    pub expires: Option<String>,
}

/// An item of `credentials`.
#[derive(Debug)]
pub struct NewCredential {
    pub name: String,
    pub roles: Vec<AccessRole>,
    /// `None` suits a server without multi-tenancy.
    pub tenants: Option<TenantScope>,
    pub secret: NewSecret,
}

impl NewSecret {
    /// Returns the item as YAML.
    pub fn entry(&self) -> String {
        format!("- {}\n", self.inline())
    }

    fn inline(&self) -> String {
        let expires = self.expires.as_ref().map(|time| format!(", expires: \"{time}\"")).unwrap_or_default();
        format!("{{ sha256: \"{}\"{expires} }}", self.sha256)
    }

    /// Returns the text of the file with this secret as the last one of a credential.
    ///
    /// # Errors
    /// The file is invalid, or does not have the credential.
    pub fn add_to(&self, text: &str, name: &str) -> Result<String, CredentialsError> {
        check_name(name)?;
        let credentials = document::parse::<Document>(text)?.credentials.unwrap_or_default();
        let Some(index) = credentials.iter().position(|entry| entry.value.name == name) else {
            return fail(format!("the file has no credential {name}"));
        };
        let credential = &credentials[index];
        let Some(secrets) = &credential.value.secrets else {
            return fail(format!("the credential {name} has no `secrets`: add `secrets: []` to it"));
        };
        let line = secrets.last().map_or_else(|| line_index(credential), line_index);
        append(text, &format!("/credentials/{index}/secrets"), line, &self.entry(), &self.inline())
    }
}

impl NewCredential {
    /// Returns the item as YAML.
    ///
    /// # Errors
    /// The name is invalid.
    pub fn entry(&self) -> Result<String, CredentialsError> {
        check_name(&self.name)?;
        Ok(format!("- {}\n  secrets:\n    {}", self.keys().join("\n  "), self.secret.entry()))
    }

    /// Returns the keys before `secrets`, with their values.
    fn keys(&self) -> Vec<String> {
        let roles: Vec<_> = self.roles.iter().map(|role| role.as_str()).collect();
        let mut keys = vec![format!("name: {}", scalar(&self.name)), format!("roles: [{}]", roles.join(", "))];
        keys.extend(self.tenants.as_ref().map(|scope| match scope {
            TenantScope::All => "all_tenants: true".to_owned(),
            TenantScope::Only(tenants) => {
                format!("tenants: [{}]", tenants.iter().map(|t| scalar(t.as_str())).collect::<Vec<_>>().join(", "))
            }
        }));
        keys
    }

    /// Returns the text of the file with this credential as the last one. The text may be empty.
    ///
    /// # Errors
    /// The file is invalid, has the name already, or needs tenants that this credential lacks.
    pub fn add_to(&self, text: &str) -> Result<String, CredentialsError> {
        let entry = self.entry()?;
        let credentials = document::parse::<Document>(text)?.credentials.unwrap_or_default();
        if credentials.iter().any(|other| other.value.name == self.name) {
            return fail(format!("the credential {} exists: add a secret to it with --rotate", self.name));
        }
        let mut tenants = credentials.iter().flat_map(|other| other.value.tenants.iter().flatten());
        if self.tenants.is_none() && self.roles.iter().any(|r| r.has_tenants()) && tenants.any(|t| t != "anonymous") {
            return fail("the other credentials have tenants: use --tenant or --all-tenants");
        }
        let inline = format!("{{ {}, secrets: [{}] }}", self.keys().join(", "), self.secret.inline());
        if let Some(last) = credentials.last() {
            return append(text, "/credentials", line_index(last), &entry, &inline);
        }
        // The first credential starts a list with one item on each line.
        let mut lines: Vec<String> = text.split_inclusive('\n').map(|line| terminated(line, text)).collect();
        let key = lines.iter().position(|line| line.starts_with("credentials:")).unwrap_or_else(|| {
            lines.push(terminated("credentials:", text));
            lines.len() - 1
        });
        lines[key] = lines[key].replacen(" []", "", 1) + &indented(&entry, "  ", text);
        first_with_item(text, "/credentials", &inline, [lines.concat()].into_iter())
    }
}

fn line_index<T>(entry: &Spanned<T>) -> usize {
    usize::try_from(entry.referenced.line()).unwrap_or_default().saturating_sub(1)
}

/// Quotes a name unless every YAML parser reads it as text.
fn scalar(name: &str) -> String {
    const KEYWORDS: [&str; 9] = ["null", "true", "false", "yes", "no", "on", "off", "y", "n"];
    let is_plain = name.starts_with(|c: char| c.is_ascii_alphabetic()) && !KEYWORDS.contains(&&*name.to_lowercase());
    if is_plain { name.to_owned() } else { format!("\"{name}\"") }
}

/// Ends a line like those of `file`.
fn terminated(line: &str, file: &str) -> String {
    let end = if file.contains("\r\n") { "\r\n" } else { "\n" };
    if line.ends_with('\n') { line.to_owned() } else { format!("{line}{end}") }
}

fn indented(entry: &str, indent: &str, file: &str) -> String {
    entry.lines().map(|line| terminated(&format!("{indent}{line}"), file)).collect()
}

/// Appends an item to the list at a JSON pointer. The last item of the list starts in the line with the index `line`.
fn append(text: &str, pointer: &str, line: usize, entry: &str, inline: &str) -> Result<String, CredentialsError> {
    let lines: Vec<&str> = text.split_inclusive('\n').collect();
    let dash = lines.iter().take(line + 1).rfind(|line| line.trim_start().starts_with('-'));
    let item = indented(entry, dash.and_then(|line| line.split('-').next()).unwrap_or_default(), text);
    let after_lines = (line + 1..=lines.len())
        .take(MAX_PLACES)
        .map(|end| terminated(&lines[..end].concat(), text) + &item + &lines[end..].concat());

    let start: usize = lines.iter().take(line).map(|line| line.len()).sum();
    let before_brackets = text[start..].match_indices(']').take(MAX_PLACES).flat_map(|(offset, _)| {
        let (before, after) = text.split_at(start + offset);
        [", ", ""].map(|comma| format!("{before}{comma}{inline}{after}"))
    });
    first_with_item(text, pointer, inline, after_lines.chain(before_brackets))
}

/// Returns the first candidate whose content is that of `text` with one more item in the list at a JSON pointer.
fn first_with_item(
    text: &str,
    pointer: &str,
    item: &str,
    mut candidates: impl Iterator<Item = String>,
) -> Result<String, CredentialsError> {
    let mut expected: Value = document::parse(text)?;
    if expected["credentials"].is_null() {
        expected["credentials"] = Value::Array(Vec::new());
    }
    if let Some(Value::Array(list)) = expected.pointer_mut(pointer) {
        list.push(document::parse(item)?);
    }
    candidates
        .find(|candidate| document::parse::<Value>(candidate).is_ok_and(|content| content == expected))
        .map_or_else(
            || fail("the layout of the file is not supported: run the command without --file, and add the entry"),
            Ok,
        )
}
