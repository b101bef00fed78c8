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
use crate::repository::{Repository, encoded, is_dirty, is_hash, is_segment};
use crate::text::Content;
use crate::tree::Tree;

/// A tag can move, and a token can lose its access. Both show after this time, also for cached files.
const COMMIT_LIFETIME: Duration = Duration::from_secs(60);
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

impl Cached for Commit {
    fn bytes(&self) -> usize {
        self.0.len()
    }

    fn lifetime(&self) -> Duration {
        COMMIT_LIFETIME
    }
}

/// The host knows the repository by the name that was asked for.
pub(crate) struct ConfirmedAddress;

impl Cached for ConfirmedAddress {
    fn bytes(&self) -> usize {
        0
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
    /// The owner, the groups and the name.
    full_name: String,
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
        let full_name = names.join("/");
        Ok(Remote { kind, server, repository, origin, route, full_name })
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
    pub(crate) async fn resolve(&self, git_ref: &str) -> Result<Commit, Absence> {
        let tag = git_ref.strip_prefix("refs/tags/").unwrap_or(git_ref);
        if is_hash(git_ref)
            && let Some(commit) = self.commit(Reference::Hash(git_ref)).await?
            // Hosts also accept a branch here.
            && commit.0.starts_with(&git_ref.to_ascii_lowercase())
        {
            return Ok(commit);
        }
        // Git has a language for revisions, in which `v1~1` is the commit before a tag.
        let is_name = tag.split('/').all(is_segment) && !tag.contains(['~', '^', ':', '\\', '{', ' ']);
        if is_name && let Some(commit) = self.commit(Reference::Tag(tag)).await? {
            return Ok(commit);
        }
        self.confirm_address().await?;
        let hint = if is_dirty(git_ref) {
            "the build had changes that are in no commit"
        } else {
            "a commit must be pushed, and be written alone with at least 7 digits; a branch does not count, because it moves"
        };
        Err(AbsenceReason::UnknownRevision
            .because(format!("{} has no commit or tag {git_ref}: {hint}", self.repository)))
    }

    /// Hosts answer for a repository under its former names too. Its new owner has not been listed.
    pub(crate) async fn confirm_address(&self) -> Result<ConfirmedAddress, Absence> {
        let repository = &self.repository;
        match self.server.json::<Description>(&self.route).await? {
            Some(description) if description.full_name.eq_ignore_ascii_case(&self.full_name) => Ok(ConfirmedAddress),
            Some(_) => Err(AbsenceReason::NotListed.because(format!(
                "{repository} has moved: write its new address in service_repository and source_repositories"
            ))),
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

    pub(crate) async fn tree(&self, commit: &Commit) -> Result<Tree, Absence> {
        let mut listing = Listing::new(&self.server);
        match self.kind {
            HostKind::GitHub => github::list(&self.route, commit, &mut listing).await?,
            HostKind::GitLab => gitlab::list(&self.route, commit, &mut listing).await?,
            HostKind::Gitea => gitea::list(&self.route, commit, &mut listing).await?,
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
