//! The REST API of GitHub.

use super::listing::{GitTree, Listing};
use super::{Commit, Reference, Remote};
use crate::answer::Absence;
use crate::repository::{encoded, is_segment};
use crate::text::Content;
use crate::tree::Excess;

pub(super) async fn commit(remote: &Remote, reference: Reference<'_>) -> Result<Option<String>, Absence> {
    let name = match reference {
        Reference::Hash(hash) => hash.to_owned(),
        Reference::Tag(tag) => format!("tags/{}", encoded(tag)),
    };
    let reply = remote.server.get(&format!("{}/commits/{name}", remote.route), "application/vnd.github.sha").await?;
    Ok(reply.map(|reply| String::from_utf8_lossy(&reply.body.unwrap_or_default()).trim().to_owned()))
}

/// The default media type has no content above 1 MB.
pub(super) async fn file(remote: &Remote, commit: &Commit, path: &str) -> Result<Content, Absence> {
    let route = format!("{}/contents/{}?ref={}", remote.route, encoded(path), commit.0);
    remote.server.file(&route, "application/vnd.github.raw+json").await
}

struct Folder {
    /// Empty for the root. Otherwise it ends with a slash.
    path: String,
    sha: String,
}

/// GitHub has no pages of a tree. If it truncates one, each of its folders must be listed alone.
pub(super) async fn list(route: &str, commit: &Commit, folder: &str, listing: &mut Listing<'_>) -> Result<(), Absence> {
    let Some(id) = listing.tree_id(route, commit, folder).await? else { return Ok(()) };
    let mut waiting = vec![Folder { path: folder.to_owned(), sha: id }];
    while let Some(Folder { path, sha }) = waiting.pop() {
        let route = format!("{route}/git/trees/{}", encoded(&sha));
        let Some(whole) = listing.page::<GitTree>(&format!("{route}?recursive=1")).await? else { break };
        if !whole.content.truncated {
            listing.add_files(&path, &whole.content.tree.unwrap_or_default());
            continue;
        }
        let Some(level) = listing.page::<GitTree>(&route).await? else { break };
        if level.content.truncated {
            listing.tree.give_up(Excess::Size);
        }
        let entries = level.content.tree.unwrap_or_default();
        listing.add_files(&path, &entries);
        let folders = entries.into_iter().filter(|entry| entry.kind == "tree" && entry.sha.split('/').all(is_segment));
        waiting.extend(folders.map(|entry| Folder { path: format!("{path}{}/", entry.path), sha: entry.sha }));
    }
    Ok(())
}
