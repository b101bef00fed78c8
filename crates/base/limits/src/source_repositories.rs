//! The repositories whose source text a tenant may read.

use flamestore_model::web_url;
use serde::{Deserialize, Serialize};

use crate::source_hosts::is_host;

#[derive(Debug, Clone, PartialEq, Default, Serialize, Deserialize)]
#[serde(try_from = "Vec<String>", into = "Vec<String>")]
pub struct SourceRepositories(Vec<ListedRepository>);

/// One repository, or all below an owner.
#[derive(Debug, Clone, PartialEq)]
pub struct ListedRepository {
    text: String,
    /// `http` or `https`.
    pub scheme: String,
    /// In lower case, as are the segments.
    host: String,
    segments: Vec<String>,
    is_prefix: bool,
}

impl SourceRepositories {
    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    pub fn hosts(&self) -> impl Iterator<Item = &str> {
        self.0.iter().map(|entry| entry.host.as_str())
    }

    /// Returns the entry that allows a repository. Hosts ignore the case of its name, and so does this.
    pub fn allowing(&self, host: &str, segments: &[String]) -> Option<&ListedRepository> {
        self.0.iter().find(|entry| {
            let length = entry.segments.len();
            let fits = if entry.is_prefix { segments.len() > length } else { segments.len() == length };
            fits && entry.host == host && entry.segments.iter().zip(segments).all(|(a, b)| a.eq_ignore_ascii_case(b))
        })
    }
}

impl ListedRepository {
    fn parse(text: String) -> Option<ListedRepository> {
        let url = web_url::parse(&text)?;
        // The parser resolves `acme/../*` to `*`, which would allow more than the entry names.
        if !web_url::is_base(&url) || web_url::has_credentials(&url) || text.contains("/../") || text.contains('%') {
            return None;
        }
        let host = web_url::host_and_port(&url);
        let path = url.path().trim_matches('/').to_ascii_lowercase();
        let mut segments: Vec<String> = path.trim_end_matches(".git").split('/').map(str::to_owned).collect();
        let is_prefix = segments.pop_if(|last| last == "*").is_some();
        let is_valid = is_host(host) && segments.iter().all(|it| is_name(it)) && (is_prefix || segments.len() > 1);
        is_valid.then(|| ListedRepository {
            text,
            scheme: url.scheme().to_owned(),
            host: host.to_owned(),
            segments,
            is_prefix,
        })
    }
}

/// Whether a text can be an owner, a group or a repository. No such name needs escapes in a URL.
pub fn is_name(text: &str) -> bool {
    !matches!(text, "" | "." | "..") && text.bytes().all(|c| c.is_ascii_alphanumeric() || b"-._".contains(&c))
}

impl TryFrom<Vec<String>> for SourceRepositories {
    type Error = String;

    /// An error does not repeat the entry, which may have a token.
    fn try_from(texts: Vec<String>) -> Result<Self, String> {
        let read = |(number, text): (usize, String)| {
            let advice = "https://HOST/OWNER/NAME or https://HOST/OWNER/*, without credentials";
            ListedRepository::parse(text).ok_or_else(|| format!("write entry {number} as {advice}"))
        };
        (1..).zip(texts).map(read).collect::<Result<_, _>>().map(SourceRepositories)
    }
}

impl From<SourceRepositories> for Vec<String> {
    fn from(repositories: SourceRepositories) -> Self {
        repositories.0.into_iter().map(|entry| entry.text).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn allows(entry: &str, host: &str, path: &str) -> bool {
        let segments: Vec<String> = path.split('/').map(str::to_owned).collect();
        SourceRepositories::try_from(vec![entry.to_owned()]).unwrap().allowing(host, &segments).is_some()
    }

    #[test]
    fn an_entry_allows_one_repository_or_those_below_an_owner() {
        assert!(allows("https://GitHub.com/Acme/shop.git", "github.com", "acme/Shop"));
        assert!(allows("http://git:3000/acme/*", "git:3000", "acme/team/shop"));
        assert!(allows("https://git/*", "git", "acme/shop"));
        for (host, path) in [("git", "acme/shop2"), ("git", "acme/shop/a"), ("git:3000", "acme/shop"), ("git", "acme")]
        {
            assert!(!allows("https://git/acme/shop", host, path), "{host}/{path}");
        }
        assert!(!allows("https://git/acme/*", "git", "acme") && !allows("https://git/acme/*", "git", "acme2/shop"));
    }

    #[test]
    fn an_invalid_entry_is_not_repeated() {
        for text in [
            "git/a/b",
            "https://git",
            "https://git/a",
            "https://git/a/b*",
            "https://git/a/../*",
            "https://git/a/b?c",
            "https://u:hush@git/a/b",
        ] {
            let error = SourceRepositories::try_from(vec![text.to_owned()]).unwrap_err();
            assert!(error.starts_with("write entry 1 as") && !error.contains("hush"), "{error}");
        }
    }
}
