//! Normalises the path of a request, before its route is looked up.

use std::sync::Arc;

use axum::body::Body;
use http::{Request, Uri};

/// The prefix that was removed from the path of a request, as an extension. It starts with a slash.
#[derive(Debug, Clone)]
pub struct PathPrefix(pub Arc<str>);

/// Removes repeated slashes and then the prefix.
pub(crate) fn normalised(request: Request<Body>, prefix: Option<&PathPrefix>) -> Request<Body> {
    let mut request = with_single_slashes(request);
    if let Some(prefix) = prefix
        && let Some(uri) = without_prefix(request.uri(), &prefix.0)
    {
        *request.uri_mut() = uri;
        request.extensions_mut().insert(prefix.clone());
    }
    request
}

fn without_prefix(uri: &Uri, prefix: &str) -> Option<Uri> {
    let rest = uri.path_and_query()?.as_str().strip_prefix(prefix)?;
    let rest = if rest.starts_with('/') { rest.to_owned() } else { format!("/{rest}") };
    // `/profilesX` does not have the prefix `/profiles`.
    let whole = uri.path().get(prefix.len()..).is_some_and(|p| p.is_empty() || p.starts_with('/'));
    let mut parts = uri.clone().into_parts();
    parts.path_and_query = Some(rest.parse().ok().filter(|_| whole)?);
    Uri::from_parts(parts).ok()
}

/// Replaces repeated slashes. Clients append paths to a configured address that may end with a slash, which results in
/// `//ingest`.
fn with_single_slashes(mut request: Request<Body>) -> Request<Body> {
    let short = |uri: &Uri| {
        let mut path = String::with_capacity(uri.path().len());
        uri.path().chars().for_each(|c| {
            if c != '/' || !path.ends_with('/') {
                path.push(c);
            }
        });
        if let Some(query) = uri.query() {
            path = format!("{path}?{query}");
        }
        let mut parts = uri.clone().into_parts();
        parts.path_and_query = Some(path.parse().ok()?);
        Uri::from_parts(parts).ok()
    };
    if request.uri().path().contains("//")
        && let Some(uri) = short(request.uri())
    {
        *request.uri_mut() = uri;
    }
    request
}
