//! A repository at its host. Each kind of host has a file with its routes.

mod gitea;
mod github;
mod gitlab;
mod listing;
mod rate_limit;
mod server;

use std::sync::Arc;
use std::time::Duration;

use flamestore_limits::source_hosts::SourceHost;
use serde::Deserialize;

use self::listing::Listing;
pub(crate) use self::server::Server;
use crate::answer::{Absence, AbsenceReason};
use crate::cache::Cached;
use crate::repository::{Repository, encoded, hash_in_version, is_hash, is_segment};
use crate::text::Content;
use crate::tree::Tree;

/// Repositories move seldom, and each check counts against the rate limit.
const ADDRESS_LIFETIME: Duration = Duration::from_secs(10 * 60);

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum HostKind {
    GitHub,
    GitLab,
    Gitea,
}

impl HostKind {
    pub(crate) fn of(host: &SourceHost) -> Option<HostKind> {
        match host {
            SourceHost::GitHub => Some(HostKind::GitHub),
            SourceHost::GitLab => Some(HostKind::GitLab),
            SourceHost::Gitea => Some(HostKind::Gitea),
            SourceHost::Template(_) => None,
        }
    }

    /// Returns the usual URL of the API for an origin such as `https://github.com`.
    pub(crate) fn api_url(self, origin: &str) -> String {
        match self {
            HostKind::GitHub if origin.ends_with("://github.com") || origin.ends_with(".ghe.com") => {
                origin.replace("://", "://api.")
            }
            HostKind::GitHub => format!("{origin}/api/v3"),
            HostKind::GitLab => format!("{origin}/api/v4"),
            HostKind::Gitea => format!("{origin}/api/v1"),
        }
    }
}

/// The whole hash of a commit.
#[derive(Clone)]
pub(crate) struct Commit(pub String);

/// The segments of the address that a repository has today. Hosts answer under its former names too.
pub(crate) struct Address(pub Vec<String>);

impl Cached for Address {
    fn bytes(&self) -> usize {
        self.0.iter().map(|segment| size_of::<String>() + segment.len()).sum()
    }

    fn lifetime(&self) -> Duration {
        ADDRESS_LIFETIME
    }
}

#[derive(Deserialize)]
struct Description {
    #[serde(alias = "path_with_namespace")]
    full_name: String,
}

#[derive(Clone, Copy)]
enum Reference<'a> {
    Hash(&'a str),
    Tag(&'a str),
}

pub(crate) struct Remote {
    kind: HostKind,
    server: Arc<Server>,
    pub repository: Repository,
    /// The scheme and the host of its pages.
    origin: String,
    /// The path of the repository below the URL of the API.
    route: String,
    /// The number of the repository's segments that belong to the address of the host.
    host_folders: usize,
}

impl Remote {
    pub(crate) fn new(
        kind: HostKind,
        server: Arc<Server>,
        repository: Repository,
        origin: String,
    ) -> Result<Self, Absence> {
        // A host below a path has that path in its repositories too, as in `example.org/gitlab/acme/shop`. The path of an
        // API on another host says nothing about them: without their first group, they would be unlisted ones.
        let mut parts = server.url.split('/').skip(2);
        let is_same_host = parts.next().is_some_and(|host| host.eq_ignore_ascii_case(&repository.host));
        let folders: Vec<String> = parts.take_while(|it| is_same_host && *it != "api").map(Into::into).collect();
        let names = repository.segments.strip_prefix(&folders[..]).unwrap_or(&repository.segments);
        let route = match (kind, names) {
            (HostKind::GitLab, [_, _, ..]) => format!("/projects/{}", names.join("%2F")),
            (HostKind::GitHub | HostKind::Gitea, [owner, name]) => format!("/repos/{owner}/{name}"),
            _ => {
                return Err(AbsenceReason::NotFound.because(format!("{repository} is not the address of a repository")));
            }
        };
        let host_folders = repository.segments.len() - names.len();
        Ok(Remote { kind, server, repository, origin, route, host_folders })
    }

    /// Returns a key for the cache.
    pub(crate) fn key(&self, kind: &str, name: &str) -> String {
        format!("{kind} {}{} {name}", self.server.url, self.route)
    }

    /// Returns the URL of the page of a file.
    pub(crate) fn page(&self, commit: &Commit, path: &str) -> String {
        let page = match self.kind {
            HostKind::GitHub => "blob",
            HostKind::GitLab => "-/blob",
            HostKind::Gitea => "src/commit",
        };
        format!("{}/{}/{page}/{}/{}", self.origin, self.repository.segments.join("/"), commit.0, encoded(path))
    }

    /// Resolves a hash or a tag. A branch is refused, because it may have moved since the build.
    pub(crate) async fn resolve(&self, git_ref: &str) -> Result<Option<Commit>, Absence> {
        let tag = git_ref.strip_prefix("refs/tags/").unwrap_or(git_ref);
        let hash = hash_in_version(git_ref).unwrap_or(git_ref);
        if is_hash(hash)
            && let Some(commit) = self.commit(Reference::Hash(hash)).await?
            // Hosts also accept a branch here.
            && commit.0.starts_with(&hash.to_ascii_lowercase())
        {
            return Ok(Some(commit));
        }
        // Git has a language for revisions, in which `v1~1` is the commit before a tag.
        let is_name = tag.split('/').all(is_segment) && !tag.contains(['~', '^', ':', '\\', '{', ' ']);
        if is_name { self.commit(Reference::Tag(tag)).await } else { Ok(None) }
    }

    pub(crate) async fn address(&self) -> Result<Address, Absence> {
        let repository = &self.repository;
        match self.server.json::<Description>(&self.route).await? {
            Some(Description { full_name }) => {
                let folders = repository.segments[..self.host_folders].iter().cloned();
                Ok(Address(folders.chain(full_name.split('/').map(str::to_owned)).collect()))
            }
            None => Err(AbsenceReason::Denied.because(format!(
                "{repository} does not exist, or the token in outbound.credentials_files may not read it"
            ))),
        }
    }

    async fn commit(&self, reference: Reference<'_>) -> Result<Option<Commit>, Absence> {
        let hash = match self.kind {
            HostKind::GitHub => github::commit(self, reference).await?,
            HostKind::GitLab => gitlab::commit(self, reference).await?,
            HostKind::Gitea => gitea::commit(self, reference).await?,
        };
        match hash {
            Some(hash) if !is_hash(&hash) || !matches!(hash.len(), 40 | 64) => Err(self.server.unexpected()),
            hash => Ok(hash.map(Commit)),
        }
    }

    /// Lists a folder, which is empty for the root or ends with a slash. The paths start at the root.
    pub(crate) async fn tree(&self, commit: &Commit, folder: &str, max_requests: usize) -> Result<Tree, Absence> {
        let mut listing = Listing::new(&self.server, max_requests);
        match self.kind {
            HostKind::GitHub => github::list(&self.route, commit, folder, &mut listing).await?,
            HostKind::GitLab => gitlab::list(&self.route, commit, folder, &mut listing).await?,
            HostKind::Gitea => gitea::list(&self.route, commit, folder, &mut listing).await?,
        }
        Ok(listing.tree)
    }

    /// `path` must have no `.` or `..`.
    pub(crate) async fn file(&self, commit: &Commit, path: &str) -> Result<Content, Absence> {
        match self.kind {
            HostKind::GitHub => github::file(self, commit, path).await,
            HostKind::GitLab => gitlab::file(self, commit, path).await,
            HostKind::Gitea => gitea::file(self, commit, path).await,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn github_has_its_api_on_another_host_unless_it_is_self_hosted() {
        assert_eq!(HostKind::GitHub.api_url("https://github.com"), "https://api.github.com");
        assert_eq!(HostKind::GitHub.api_url("https://acme.ghe.com"), "https://api.acme.ghe.com");
        assert_eq!(HostKind::GitHub.api_url("https://mygithub.com"), "https://mygithub.com/api/v3");
    }
}
