//! Collects the pages of a tree, within limits of requests and time.

use http::HeaderMap;
use serde::Deserialize;
use serde::de::DeserializeOwned;

use super::Commit;
use super::server::{JSON, Server};
use crate::answer::{Absence, AbsenceReason};
use crate::repository::{encoded, is_segment};
use crate::tree::{Excess, PathKind, Tree};

const SYMBOLIC_LINK: &str = "120000";

/// An entry of a tree. All three kinds of hosts have these fields.
#[derive(Deserialize)]
pub(super) struct Entry {
    pub path: String,
    #[serde(rename = "type")]
    pub kind: String,
    mode: String,
    /// GitLab has another name for it.
    #[serde(default)]
    pub sha: String,
}

/// A response of GitHub or Gitea.
#[derive(Deserialize)]
pub(super) struct GitTree {
    /// Gitea sends null for an empty page.
    pub tree: Option<Vec<Entry>>,
    pub truncated: bool,
}

pub(super) struct Page<T> {
    pub content: T,
    pub headers: HeaderMap,
}

pub(super) struct Listing<'a> {
    server: &'a Server,
    started_nanos: u64,
    requests: usize,
    max_requests: usize,
    pub tree: Tree,
}

impl<'a> Listing<'a> {
    pub(super) fn new(server: &'a Server, max_requests: usize) -> Self {
        Listing {
            server,
            started_nanos: server.settings.clock.monotonic_nanos(),
            requests: 0,
            max_requests,
            tree: Tree::default(),
        }
    }

    /// Returns `None` at a limit. The listing gets half of the time of a request, so that its result can still be used.
    pub(super) async fn page<T: DeserializeOwned + Send + 'static>(
        &mut self,
        route: &str,
    ) -> Result<Option<Page<T>>, Absence> {
        let settings = &self.server.settings;
        self.requests += 1;
        if self.requests > self.max_requests {
            self.tree.give_up(Excess::Size);
        } else if settings.clock.since(self.started_nanos) > settings.timeout / 2 {
            self.tree.give_up(Excess::Time);
        }
        if self.tree.excess.is_some() {
            return Ok(None);
        }
        let reply = self.server.get(route, JSON).await?.ok_or_else(|| {
            AbsenceReason::NotFound.because("the host has no such folder to list: check the label service_root_path")
        })?;
        if reply.body.is_none() {
            self.tree.give_up(Excess::Size);
            return Ok(None);
        }
        Ok(Some(Page { content: self.server.parse(reply.body).await?, headers: reply.headers }))
    }

    /// Descends to a folder at GitHub or Gitea, and returns the id of its tree. `None` if it is absent, or at a limit.
    pub(super) async fn tree_id(
        &mut self,
        route: &str,
        commit: &Commit,
        folder: &str,
    ) -> Result<Option<String>, Absence> {
        let mut id = commit.0.clone();
        for name in folder.split_terminator('/') {
            let Some(level) = self.page::<GitTree>(&format!("{route}/git/trees/{}", encoded(&id))).await? else {
                return Ok(None);
            };
            let GitTree { tree, truncated } = level.content;
            let found = tree.into_iter().flatten().find(|entry| entry.kind == "tree" && entry.path == name);
            let Some(entry) = found.filter(|entry| entry.sha.split('/').all(is_segment)) else {
                if truncated {
                    self.tree.give_up(Excess::Size);
                }
                return Ok(None);
            };
            id = entry.sha;
        }
        Ok(Some(id))
    }

    /// `folder` is empty or ends with a slash.
    pub(super) fn add_files(&mut self, folder: &str, entries: &[Entry]) {
        for entry in entries {
            let kind = match entry.kind.as_str() {
                "blob" if entry.mode == SYMBOLIC_LINK => PathKind::SymbolicLink,
                "blob" => PathKind::File,
                "commit" => PathKind::Submodule,
                _ => continue,
            };
            self.tree.add(kind, &format!("{folder}{}", entry.path));
        }
    }
}
