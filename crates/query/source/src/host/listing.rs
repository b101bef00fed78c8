//! Collects the pages of a tree, within limits of requests and time.

use http::HeaderMap;
use serde::Deserialize;
use serde::de::DeserializeOwned;

use super::server::{JSON, Server};
use crate::answer::Absence;
use crate::tree::{Excess, PathKind, Tree};

const MAX_REQUESTS: usize = 200;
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
    pub tree: Tree,
}

impl<'a> Listing<'a> {
    pub(super) fn new(server: &'a Server) -> Self {
        Listing { server, started_nanos: server.settings.clock.monotonic_nanos(), requests: 0, tree: Tree::default() }
    }

    /// Returns `None` at a limit. The listing gets half of the time of a request, so that its result can still be used.
    pub(super) async fn page<T: DeserializeOwned + Send + 'static>(
        &mut self,
        route: &str,
    ) -> Result<Option<Page<T>>, Absence> {
        let settings = &self.server.settings;
        self.requests += 1;
        if self.requests > MAX_REQUESTS {
            self.tree.give_up(Excess::Size);
        } else if settings.clock.since(self.started_nanos) > settings.timeout / 2 {
            self.tree.give_up(Excess::Time);
        }
        if self.tree.excess.is_some() {
            return Ok(None);
        }
        let reply = self.server.get(route, JSON).await?.ok_or_else(|| self.server.unexpected())?;
        if reply.body.is_none() {
            self.tree.give_up(Excess::Size);
            return Ok(None);
        }
        Ok(Some(Page { content: self.server.parse(reply.body).await?, headers: reply.headers }))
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
