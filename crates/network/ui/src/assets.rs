//! Files of the built UI, each also in compressed form.

use std::borrow::Cow;

use axum::body::Body;
use axum::response::{IntoResponse, Response};
use flamestore_rpc::accepts_encoding;
use http::header::{CACHE_CONTROL, CONTENT_ENCODING, CONTENT_TYPE, ETAG, IF_NONE_MATCH, VARY, X_CONTENT_TYPE_OPTIONS};
use http::{HeaderMap, StatusCode};

// Defines `Dist`, which embeds the folder that the build script has selected.
include!(concat!(env!("OUT_DIR"), "/dist.rs"));

/// Encodings in order of preference, with the endings of their files.
const ENCODINGS: &[(&str, &str)] = &[("br", ".br"), ("gzip", ".gz")];

pub(crate) struct Asset {
    pub(crate) bytes: Cow<'static, [u8]>,
    encoding: Option<&'static str>,
    etag: String,
}

impl Asset {
    pub(crate) fn find(path: &str) -> Option<Asset> {
        let file = Dist::get(path)?;
        let etag = etag(&file.metadata.sha256_hash());
        Some(Asset { bytes: file.data, encoding: None, etag })
    }

    /// The file in the best encoding that the client takes.
    fn negotiate(path: &str, headers: &HeaderMap) -> Option<Asset> {
        ENCODINGS
            .iter()
            .filter(|(encoding, _)| accepts_encoding(headers, encoding))
            .find_map(|(encoding, ending)| {
                let found = Asset::find(&format!("{path}{ending}"))?;
                Some(Asset { encoding: Some(encoding), ..found })
            })
            .or_else(|| Asset::find(path))
    }

    pub(crate) fn answer(path: &str, headers: &HeaderMap) -> Response {
        // The compressed forms are no files of their own to a client.
        let compressed = ENCODINGS.iter().any(|(_, ending)| path.ends_with(ending));
        let Some(asset) = Asset::negotiate(path, headers).filter(|_| !compressed) else {
            return StatusCode::NOT_FOUND.into_response();
        };
        // The names of bundled files contain a hash of their content.
        let cache = if path.starts_with("assets/") { "public, max-age=31536000, immutable" } else { "no-cache" };
        let common = [
            (CACHE_CONTROL, cache),
            (ETAG, &asset.etag),
            (VARY, "Accept-Encoding"),
            (X_CONTENT_TYPE_OPTIONS, "nosniff"),
        ];
        if is_known(headers, &asset.etag) {
            return (StatusCode::NOT_MODIFIED, common).into_response();
        }
        let mut response = (common, [(CONTENT_TYPE, content_type(path))], Body::from(asset.bytes)).into_response();
        if let Some(encoding) = asset.encoding {
            response.headers_mut().insert(CONTENT_ENCODING, http::HeaderValue::from_static(encoding));
        }
        response
    }
}

/// The first bytes of a hash tell files apart well enough.
pub(crate) fn etag(hash: &[u8]) -> String {
    let hex: String = hash.iter().take(12).map(|byte| format!("{byte:02x}")).collect();
    format!("\"{hex}\"")
}

pub(crate) fn is_known(headers: &HeaderMap, etag: &str) -> bool {
    let known = headers.get(IF_NONE_MATCH).and_then(|v| v.to_str().ok()).unwrap_or_default();
    known.split(',').any(|one| one.trim().trim_start_matches("W/") == etag)
}

fn content_type(path: &str) -> &'static str {
    match path.rsplit_once('.').map_or("", |(_, ending)| ending) {
        "js" => "text/javascript; charset=utf-8",
        "css" => "text/css; charset=utf-8",
        "svg" => "image/svg+xml",
        "html" => "text/html; charset=utf-8",
        "woff2" => "font/woff2",
        "png" => "image/png",
        _ => "application/octet-stream",
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn accepts(header: &str, encoding: &str) -> bool {
        accepts_encoding(&HeaderMap::from_iter([(http::header::ACCEPT_ENCODING, header.parse().unwrap())]), encoding)
    }

    #[test]
    fn an_encoding_counts_unless_its_quality_is_zero() {
        assert!(accepts("gzip, deflate, br", "br"));
        assert!(accepts("GZIP;q=0.5", "gzip"));
        assert!(!accepts("br;q=0, gzip", "br"));
        assert!(!accepts("", "gzip"));
        assert!(!accepts("brotli", "br"));
    }
}
