//! The REST API of Gitea.

use serde::Deserialize;

use super::listing::{GitTree, Listing};
use super::{Commit, Reference, Remote};
use crate::answer::Absence;
use crate::repository::encoded;
use crate::text::Content;

#[derive(Deserialize)]
struct CommitId {
    sha: String,
}

#[derive(Deserialize)]
struct Tag {
    commit: CommitId,
}

pub(super) async fn commit(remote: &Remote, reference: Reference<'_>) -> Result<Option<String>, Absence> {
    let Remote { server, route, .. } = remote;
    let commit: Option<CommitId> = match reference {
        Reference::Hash(hash) => {
            server.json(&format!("{route}/git/commits/{hash}?stat=false&files=false&verification=false")).await?
        }
        Reference::Tag(tag) => {
            let tag: Option<Tag> = server.json(&format!("{route}/tags/{}", encoded(tag))).await?;
            tag.map(|tag| tag.commit)
        }
    };
    Ok(commit.map(|commit| commit.sha))
}

pub(super) async fn file(remote: &Remote, commit: &Commit, path: &str) -> Result<Content, Absence> {
    remote.server.file(&format!("{}/raw/{}?ref={}", remote.route, encoded(path), commit.0), "*/*").await
}

/// `truncated` means that there are further pages. Older versions also set it on the last one, and then send empty pages.
pub(super) async fn list(route: &str, commit: &Commit, folder: &str, listing: &mut Listing<'_>) -> Result<(), Absence> {
    let Some(id) = listing.tree_id(route, commit, folder).await? else { return Ok(()) };
    for number in 1_usize.. {
        let route = format!("{route}/git/trees/{}?recursive=true&page={number}", encoded(&id));
        let Some(page) = listing.page::<GitTree>(&route).await? else { break };
        let entries = page.content.tree.unwrap_or_default();
        listing.add_files(folder, &entries);
        if !page.content.truncated || entries.is_empty() {
            break;
        }
    }
    Ok(())
}
