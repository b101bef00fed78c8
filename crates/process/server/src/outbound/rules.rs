//! The credentials and headers that the configuration gives to URLs.

use std::fmt;
use std::fs::File;
use std::io::Read;
use std::path::{Path, PathBuf};

use flamestore_config::sections::{OutboundSection, Secret};
use flamestore_model::Fault;
use http::{HeaderMap, HeaderName, HeaderValue};
use reqwest::Url;

const MAX_CREDENTIALS_BYTES: u64 = 64 << 10;

/// Each list is sorted by the length of the path, so the last match is the closest one.
pub(super) struct Rules {
    credentials_files: Vec<(Url, PathBuf)>,
    headers: Vec<(Url, (HeaderName, HeaderValue))>,
}

impl Rules {
    /// Reads no file of credentials: all roles share one configuration, and only some have each file.
    pub(super) fn new(section: &OutboundSection) -> Result<Self, Fault> {
        let files = section.credentials_files.iter().map(String::as_str);
        let credentials_files = parse(files, "outbound.credentials_files", "PATH", |path| Some(PathBuf::from(path)))?;
        let headers = parse(section.headers.iter().map(Secret::expose), "outbound.headers", "NAME=VALUE", |header| {
            let (name, value) = header.split_once('=')?;
            Some((name.trim().parse().ok()?, value.trim().parse().ok()?))
        })?;
        Ok(Rules { credentials_files, headers })
    }

    pub(super) fn credentials_files(&self) -> impl Iterator<Item = &Path> {
        self.credentials_files.iter().map(|(_, path)| path.as_path())
    }

    pub(super) fn credentials_file(&self, url: &Url) -> Option<&Path> {
        matching(&self.credentials_files, url).last().map(PathBuf::as_path)
    }

    pub(super) fn headers(&self, url: &Url) -> HeaderMap {
        let mut headers = HeaderMap::new();
        for (name, value) in matching(&self.headers, url) {
            headers.insert(name, value.clone());
        }
        headers
    }
}

/// Reads entries that begin with a URL. An error does not repeat the entry, which may have a secret.
fn parse<'a, T>(
    entries: impl Iterator<Item = &'a str>,
    key: &str,
    form: &str,
    read: impl Fn(&str) -> Option<T>,
) -> Result<Vec<(Url, T)>, Fault> {
    let is_plain =
        |url: &Url| matches!(url.scheme(), "http" | "https") && !url.authority().contains('@') && url.query().is_none();
    let mut rules = Vec::new();
    for (number, entry) in (1..).zip(entries) {
        let parts = entry.trim().split_once(char::is_whitespace);
        let rule = parts.and_then(|(url, rest)| Some((Url::parse(url).ok().filter(is_plain)?, read(rest.trim())?)));
        let invalid =
            || Fault::invalid(format!("{key}: write entry {number} as `http[s]://host[:port][/path] {form}`"));
        rules.push(rule.ok_or_else(invalid)?);
    }
    rules.sort_by_key(|(url, _)| url.path().len());
    Ok(rules)
}

/// GitLab's API has an encoded slash between a group and its projects.
fn matching<'a, T>(rules: &'a [(Url, T)], url: &Url) -> impl Iterator<Item = &'a T> {
    let covers = |base: &Url| {
        let rest = url.path().strip_prefix(base.path().trim_end_matches('/'));
        base.origin() == url.origin()
            && rest.is_some_and(|rest| rest.is_empty() || rest.starts_with('/') || rest.starts_with("%2F"))
    };
    rules.iter().filter(move |(base, _)| covers(base)).map(|(_, value)| value)
}

/// Returns `user:password` or a bearer token.
pub(super) fn read_credentials(path: &Path) -> Result<String, Fault> {
    let refuse = |why: &dyn fmt::Display| Fault::invalid(format!("cannot use {}: {why}", path.display()));
    let mut bytes = Vec::new();
    let read = File::open(path).and_then(|file| file.take(MAX_CREDENTIALS_BYTES + 1).read_to_end(&mut bytes));
    let length = read.map_err(|e| refuse(&e))? as u64;
    let text = flamestore_codec::text::decode(&bytes).map_err(|e| refuse(&e))?;
    match text.trim() {
        line if line.is_empty() || line.contains(char::is_control) || length > MAX_CREDENTIALS_BYTES => {
            Err(refuse(&"the file must have one line, with user:password or a bearer token"))
        }
        line => Ok(line.to_owned()),
    }
}
