//! The REST API of GitLab.

use form_urlencoded::Serializer;
use http::HeaderMap;
use http::header::LINK;
use serde::Deserialize;

use super::listing::{Entry, Listing};
use super::{Commit, Reference, Remote};
use crate::answer::Absence;
use crate::repository::encoded;
use crate::text::Content;

#[derive(Deserialize)]
struct CommitId {
    id: String,
}

#[derive(Deserialize)]
struct Tag {
    commit: CommitId,
}

pub(super) async fn commit(remote: &Remote, reference: Reference<'_>) -> Result<Option<String>, Absence> {
    let Remote { server, route, .. } = remote;
    let commit: Option<CommitId> = match reference {
        Reference::Hash(hash) => server.json(&format!("{route}/repository/commits/{hash}?stats=false")).await?,
        Reference::Tag(tag) => {
            let tag: Option<Tag> = server.json(&format!("{route}/repository/tags/{}", as_segment(tag))).await?;
            tag.map(|tag| tag.commit)
        }
    };
    Ok(commit.map(|commit| commit.id))
}

pub(super) async fn file(remote: &Remote, commit: &Commit, path: &str) -> Result<Content, Absence> {
    let route = format!("{}/repository/files/{}/raw?ref={}", remote.route, as_segment(path), commit.0);
    remote.server.file(&route, "*/*").await
}

pub(super) async fn list(route: &str, commit: &Commit, folder: &str, listing: &mut Listing<'_>) -> Result<(), Absence> {
    let path = folder.strip_suffix('/').map(|path| format!("&path={}", as_segment(path))).unwrap_or_default();
    let first = format!("{route}/repository/tree?ref={}&recursive=true&per_page=100&pagination=keyset{path}", commit.0);
    let mut position = Some(String::new());
    while let Some(parameters) = position {
        let Some(page) = listing.page::<Vec<Entry>>(&format!("{first}{parameters}")).await? else { break };
        listing.add_files("", &page.content);
        position = next_position(&page.headers);
    }
    Ok(())
}

/// Returns the parameters that select the next page. Some versions answer with numbered pages in place of keys.
///
/// The rest of the link is ignored: it has the public address of the host, which need not be the configured one.
fn next_position(headers: &HeaderMap) -> Option<String> {
    let mut links = headers.get_all(LINK).iter().filter_map(|value| value.to_str().ok()).flat_map(|all| all.split(','));
    let (url, _) = links.find(|link| link.contains("rel=\"next\""))?.split_once('>')?;
    let parameters = form_urlencoded::parse(url.split_once('?').map_or("", |(_, query)| query).as_bytes());
    let position = parameters.filter(|(name, _)| matches!(&**name, "page" | "page_token"));
    Some(format!("&{}", Serializer::new(String::new()).extend_pairs(position).finish()))
}

fn as_segment(path: &str) -> String {
    encoded(path).replace('/', "%2F")
}
