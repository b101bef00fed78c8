//! The page behind every address of the UI.

use std::hash::{DefaultHasher, Hash, Hasher};

use axum::response::{Html, IntoResponse, Response};
use flamestore_rpc::html_text;
use http::header::{
    CACHE_CONTROL, CONTENT_SECURITY_POLICY, ETAG, REFERRER_POLICY, X_CONTENT_TYPE_OPTIONS, X_FRAME_OPTIONS,
};
use http::{HeaderMap, StatusCode};

use crate::assets::{Asset, etag, is_known};

/// Everything comes from this server; nothing is inline.
const POLICY: &str = "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self' data: blob:; connect-src 'self'; \
                      base-uri 'self'; form-action 'self'; frame-ancestors 'self'";

const BASE: &str = "<base href=\"./\" />";

/// The page of a binary that was built without the UI.
const UNBUILT: &str = "<!doctype html><html lang=\"en\"><meta charset=\"utf-8\"><base href=\"./\" /><title>Flamestore</title>\
    <h1>Flamestore</h1>\
    <p>The server runs. Its web UI is not in this binary: install Node.js (20.19, or 22.12 and later) and npm, and repeat \
    <code>cargo xtask run</code>, or <code>cargo install</code> with <code>--force</code>.</p>\
    <p>Grafana's Pyroscope data source, <code>flamectl</code> and the API work without it. About the server:</p>\
    <ul><li><a href=\"ready\">ready</a><li><a href=\"metrics\">metrics</a><li><a href=\"config\">config</a>\
    <li><a href=\"api/v1/status/buildinfo\">build</a></ul></html>";

pub(crate) struct Page {
    html: String,
    etag: String,
    policy: String,
}

impl Page {
    /// Without a base path the page takes the one it was asked for at, which is right behind most proxies, too.
    pub(crate) fn new(index: Option<Asset>, base_url: &str, frame_ancestors: &[String]) -> Self {
        let html = index.map_or(UNBUILT.into(), |asset| String::from_utf8_lossy(&asset.bytes).into_owned());
        let html = match base_url.trim_end_matches('/') {
            "" => html,
            base => html.replace(BASE, &format!("<base href=\"{}/\" />", html_text(base))),
        };
        let policy = frame_ancestors.iter().fold(POLICY.to_owned(), |policy, origin| policy + " " + origin);
        let mut hasher = DefaultHasher::new();
        (&html, &policy).hash(&mut hasher);
        Page { etag: etag(&hasher.finish().to_be_bytes()), html, policy }
    }

    pub(crate) fn answer(&self, headers: &HeaderMap) -> Response {
        let common = [
            (CACHE_CONTROL, "no-cache"),
            (ETAG, &self.etag),
            (CONTENT_SECURITY_POLICY, &self.policy),
            (X_CONTENT_TYPE_OPTIONS, "nosniff"),
            (REFERRER_POLICY, "same-origin"),
        ];
        // The older header cannot name other origins.
        let older = (self.policy == POLICY).then_some([(X_FRAME_OPTIONS, "SAMEORIGIN")]);
        if is_known(headers, &self.etag) {
            return (StatusCode::NOT_MODIFIED, common, older, ()).into_response();
        }
        (common, older, Html(self.html.clone())).into_response()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_base_path_is_text_in_the_page() {
        let page = Page::new(None, "/profiles/", &[]);
        assert!(page.html.contains("<base href=\"/profiles/\" />"));
        let page = Page::new(None, "/a\"><script>", &[]);
        assert!(page.html.contains("<base href=\"/a&quot;&gt;&lt;script&gt;/\" />"));
        assert!(Page::new(None, "", &[]).html.contains(BASE));
    }
}
