//! Reads the label `service_repository`, and builds links to the lines of a repository.
//!
//! Labels and file names come from the profiled programs. The host of a link is always a known or configured one, and
//! every other part is percent-encoded.

use std::fmt::{self, Write};

use flamestore_limits::source_hosts::{SourceHost, SourceHosts};

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Repository {
    /// In lower case, with the port of an HTTP address.
    pub host: String,
    /// The owner and the name, with the groups between them. Not empty.
    pub segments: Vec<String>,
    is_plain_http: bool,
}

/// The links to one revision of a repository.
pub struct RevisionLinks {
    /// A URL in which only `{path}` and `{line}` are left to replace.
    template: String,
}

impl Repository {
    /// Reads a URL, `user@host:owner/name` or `host/owner/name`. Credentials and `.git` are dropped.
    pub fn parse(text: &str) -> Option<Repository> {
        let (scheme, rest) = text.trim().split_once("://").unwrap_or(("", text.trim()));
        let scheme = scheme.to_ascii_lowercase();
        let is_http = match scheme.trim_start_matches("git+") {
            "http" | "https" => true,
            "" | "ssh" | "git" => false,
            _ => return None,
        };
        // A password can contain a slash.
        let rest = rest.rsplit('@').next()?.split(['?', '#']).next()?;
        let (authority, path) = rest.split_once('/').unwrap_or((rest, ""));
        let (name, after) = authority.split_once(':').unwrap_or((authority, ""));
        let is_port = after.parse::<u16>().is_ok() && !(scheme.is_empty() && text.contains('@'));
        let has_web_port = is_port && (is_http || scheme.is_empty()) && !matches!(after, "80" | "443");
        let host = if has_web_port { authority } else { name }.to_ascii_lowercase();
        let host = host.strip_prefix("www.").filter(|host| known(host).is_some()).unwrap_or(&host).to_owned();

        let owner = Some(after).filter(|_| !is_port);
        let segments = owner.into_iter().chain(path.split('/')).filter(|segment| !segment.is_empty());
        // The address of a page of the repository has more segments.
        let most = if matches!(known(&host), Some(SourceHost::GitHub | SourceHost::Gitea)) { 2 } else { usize::MAX };
        let mut segments: Vec<String> = segments.take_while(|s| *s != "-").take(most).map(str::to_owned).collect();
        let last = segments.last_mut()?;
        last.truncate(last.strip_suffix(".git").map_or(last.len(), str::len));
        let is_host = !name.is_empty() && name.bytes().all(|c| c.is_ascii_alphanumeric() || b"-._".contains(&c));
        let is_valid = is_host && segments.iter().all(|segment| is_segment(segment));
        is_valid.then_some(Repository { host, segments, is_plain_http: scheme.ends_with("http") })
    }

    pub fn name(&self) -> &str {
        self.segments.last().map_or("", String::as_str)
    }

    /// Returns `None` for an unknown host.
    pub(crate) fn kind(&self, hosts: &SourceHosts) -> Option<SourceHost> {
        hosts.get(&self.host).cloned().or_else(|| known(&self.host))
    }

    fn scheme(&self, hosts: &SourceHosts) -> &'static str {
        if self.is_plain_http && hosts.get(&self.host).is_some() { "http" } else { "https" }
    }

    /// Returns the URL of the page with the commits between two revisions. A host with a template has none.
    pub fn comparison(&self, from: &str, to: &str, hosts: &SourceHosts) -> Option<String> {
        let page = match self.kind(hosts)? {
            SourceHost::GitHub | SourceHost::Gitea => "compare",
            SourceHost::GitLab => "-/compare",
            SourceHost::Template(_) => return None,
        };
        let range = format!("{}...{}", encoded(revision_name(from)?), encoded(revision_name(to)?));
        Some(format!("{}://{}/{}/{page}/{range}", self.scheme(hosts), self.host, encoded(&self.segments.join("/"))))
    }

    /// Returns `None` for an unknown host, and without a revision: the lines of another one would be wrong.
    pub fn links(&self, git_ref: &str, hosts: &SourceHosts) -> Option<RevisionLinks> {
        let git_ref = revision_name(git_ref)?;
        let scheme = self.scheme(hosts);
        let below = |page: &str| format!("{scheme}://{}/{{repository}}/{page}/{{ref}}/{{path}}#L{{line}}", self.host);
        let template = match self.kind(hosts)? {
            SourceHost::GitHub => below("blob"),
            SourceHost::GitLab => below("-/blob"),
            SourceHost::Gitea if is_hash(git_ref) => below("src/commit"),
            // Gitea then looks for a branch or a tag of that name.
            SourceHost::Gitea => below("src"),
            SourceHost::Template(template) => template,
        };
        let repository = encoded(&self.segments.join("/"));
        let template = template.replace("{repository}", &repository).replace("{ref}", &encoded(git_ref));
        Some(RevisionLinks { template })
    }
}

impl fmt::Display for Repository {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}/{}", self.host, self.segments.join("/"))
    }
}

impl RevisionLinks {
    pub fn to(&self, path: &str, line: i64) -> String {
        self.template.replace("{path}", &encoded(path)).replace("{line}", &line.to_string())
    }
}

fn known(host: &str) -> Option<SourceHost> {
    match host {
        "github.com" => Some(SourceHost::GitHub),
        "gitlab.com" => Some(SourceHost::GitLab),
        "gitea.com" | "codeberg.org" => Some(SourceHost::Gitea),
        _ => None,
    }
}

/// Returns the name that the pages of hosts have for a revision, unless it has none or would change the target of a link.
fn revision_name(git_ref: &str) -> Option<&str> {
    let name = ["refs/heads/", "refs/tags/"].iter().find_map(|start| git_ref.strip_prefix(start)).unwrap_or(git_ref);
    (name.split('/').all(is_segment) && !is_dirty(name)).then_some(hash_in_version(name).unwrap_or(name))
}

/// Returns the hash at the end of `v1.2-3-g0a1b2c3` from `git describe`, or of a pseudo-version of Go.
pub fn hash_in_version(version: &str) -> Option<&str> {
    let (start, end) = version.trim_end_matches("+incompatible").rsplit_once('-')?;
    let (_, number) = start.rsplit_once(['-', '.']).filter(|(_, number)| number.parse::<u64>().is_ok())?;
    let is_pseudo_version = number.len() == "yyyymmddhhmmss".len() && end.len() == 12;
    end.strip_prefix('g').or(is_pseudo_version.then_some(end)).filter(|hash| is_hash(hash))
}

/// Whether a revision has the mark that Git and Go give to a build with uncommitted changes.
pub(crate) fn is_dirty(git_ref: &str) -> bool {
    git_ref.ends_with("-dirty") || git_ref.ends_with("+dirty")
}

/// Whether a text can be the hash of a commit, or its start.
pub(crate) fn is_hash(text: &str) -> bool {
    text.len() >= 7 && text.bytes().all(|c| c.is_ascii_hexdigit())
}

/// A browser resolves `.` and `..`, also if they are encoded.
pub(crate) fn is_segment(text: &str) -> bool {
    !matches!(text, "" | "." | "..")
}

/// Encodes everything but slashes and unreserved characters. So the result has no placeholder.
pub(crate) fn encoded(text: &str) -> String {
    let mut out = String::with_capacity(text.len());
    for byte in text.bytes() {
        if byte.is_ascii_alphanumeric() || b"/-._~".contains(&byte) {
            out.push(byte.into());
        } else {
            let _ = write!(out, "%{byte:02X}");
        }
    }
    out
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    fn link(repository: &str, git_ref: &str, path: &str) -> Option<String> {
        let template = "https://code.example.org/{repository}/src/{ref}/{path}#lines-{line}";
        let hosts = json!({"git.local:3000": "gitea", "lab.example.org": "gitlab", "bitbucket.org": template});
        let hosts: SourceHosts = serde_json::from_value(hosts).unwrap();
        Some(Repository::parse(repository)?.links(git_ref, &hosts)?.to(path, 7))
    }

    #[test]
    fn every_spelling_of_a_repository_gives_the_same_link() {
        for text in [
            "https://github.com/acme/shop",
            "http://www.GitHub.com/acme/shop.git/",
            "git@github.com:acme/shop.git",
            "ssh://git@github.com:22/acme/shop.git",
            "git+https://github.com/acme/shop.git#main",
            " github.com/acme/shop ",
            "https://ci:s3/cr@t@github.com:443/acme/shop/tree/main/cart",
        ] {
            assert_eq!(Repository::parse(text).unwrap().to_string(), "github.com/acme/shop", "{text}");
            assert_eq!(link(text, "v1", "a.go").unwrap(), "https://github.com/acme/shop/blob/v1/a.go#L7");
        }
    }

    #[test]
    fn each_kind_of_host_has_its_form() {
        for (repository, git_ref, url) in [
            ("gitlab.com/a/b/c/-/tree/x", "refs/heads/fix/it", "https://gitlab.com/a/b/c/-/blob/fix/it/m.go#L7"),
            ("git@lab.example.org:12/b.git", "v1", "https://lab.example.org/12/b/-/blob/v1/m.go#L7"),
            ("codeberg.org/a/b", "0a1b2c3", "https://codeberg.org/a/b/src/commit/0a1b2c3/m.go#L7"),
            ("http://git.local:3000/a/b", "main", "http://git.local:3000/a/b/src/main/m.go#L7"),
            ("git@bitbucket.org:a/b.git", "v1", "https://code.example.org/a/b/src/v1/m.go#lines-7"),
        ] {
            assert_eq!(link(repository, git_ref, "m.go").as_deref(), Some(url));
        }
    }

    #[test]
    fn a_version_can_end_with_its_commit() {
        for (version, name) in [
            ("v1.2-3-g0a1b2c3", Some("0a1b2c3")),
            ("v0.0.0-20260101000000-0123456789ab", Some("0123456789ab")),
            ("v2.1.1-0.20260101000000-0123456789ab+incompatible", Some("0123456789ab")),
            ("v1.2-202601011200", Some("v1.2-202601011200")),
            ("v1.2-3-g0a1b2c3-dirty", None),
        ] {
            assert_eq!(revision_name(version), name);
        }
    }

    #[test]
    fn a_comparison_needs_a_known_host_and_two_names() {
        let url = |repository, from| Repository::parse(repository)?.comparison(from, "v2", &SourceHosts::default());
        assert_eq!(url("github.com/a/b", "refs/tags/v1").unwrap(), "https://github.com/a/b/compare/v1...v2");
        assert_eq!(url("gitlab.com/a/b/c", "v#1").unwrap(), "https://gitlab.com/a/b/c/-/compare/v%231...v2");
        assert_eq!([url("example.org/a/b", "v1"), url("github.com/a/b", "../v1")], [None, None]);
    }

    #[test]
    fn labels_and_paths_cannot_change_the_target_of_a_link() {
        assert_eq!(
            link("github.com/a\"/b c", "x?{path}#", "é/%2e <{line}>.c").unwrap(),
            "https://github.com/a%22/b%20c/blob/x%3F%7Bpath%7D%23/%C3%A9/%252e%20%3C%7Bline%7D%3E.c#L7"
        );
        for (repository, git_ref) in [
            ("javascript://github.com/a/b", "v1"),
            ("https://github.com.example.org/a/b", "v1"),
            ("https://github.com@example.org/a/b", "v1"),
            ("https://github.com:8443/a/b", "v1"),
            ("gitlab.com/a/../b", "v1"),
            ("github.com", "v1"),
            ("github.com/a/b", "../../c"),
            ("github.com/a/b", ""),
            ("github.com/a/b", "0a1b2c3-dirty"),
        ] {
            assert_eq!(link(repository, git_ref, "m.go"), None, "{repository} {git_ref}");
        }
    }
}
