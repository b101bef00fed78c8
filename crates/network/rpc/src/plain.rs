//! Handles plain HTTP requests with axum. Adds timeouts and compression.

use axum::body::Body;
use flamestore_model::{Fault, Kind};
use http::header::{CONTENT_ENCODING, CONTENT_TYPE, HeaderValue, VARY};
use http::{Request, Response, StatusCode};
use http_body::Body as _;
use http_body_util::BodyExt;
use tower::Service;

use crate::dispatch::{Inner, not_found};
use crate::encoding::{COMPRESS_ABOVE_BYTES, Encoding};
use crate::errors::plain_response;
use crate::gzip;
use crate::timeout::{of_request, timeout_message};

/// Prefix of pages without a timeout, because the request contains their duration.
const DEBUG_PAGES: &str = "/debug/";

pub(crate) async fn answer(inner: &Inner, request: Request<Body>, is_streamed: bool) -> Response<Body> {
    let gzip = Encoding::accepts_gzip(request.headers());
    let asked = crate::connect::timeout(request.headers()).ok().flatten();
    let limit = of_request(inner.max_timeout, asked, request.headers())
        .filter(|_| !is_streamed && !request.uri().path().starts_with(DEBUG_PAGES));
    let mut plain = inner.plain.clone();
    let work = plain.call(request);
    let answer = match limit {
        None => work.await,
        Some(limit) => match tokio::time::timeout(limit, work).await {
            Ok(answer) => answer,
            Err(_) => {
                return plain_response(Fault::new(Kind::TimedOut, timeout_message(limit)));
            }
        },
    };
    let response = match answer {
        Ok(response) => response,
        Err(never) => match never {},
    };
    if response.status() == StatusCode::NOT_FOUND && response.body().size_hint().exact() == Some(0) {
        return not_found();
    }
    if gzip { compress(response).await } else { response }
}

/// Compresses the response of a plain HTTP endpoint if it is text, large enough and not streamed.
async fn compress(response: Response<Body>) -> Response<Body> {
    let size = response.body().size_hint().exact().unwrap_or(0);
    let headers = response.headers();
    let kind = headers.get(CONTENT_TYPE).and_then(|v| v.to_str().ok()).unwrap_or("");
    let text = ["text/", "application/json", "application/javascript", "image/svg"].iter().any(|t| kind.starts_with(t));
    if !text || size < COMPRESS_ABOVE_BYTES as u64 || headers.contains_key(CONTENT_ENCODING) {
        return response;
    }
    let (mut parts, body) = response.into_parts();
    let Ok(bytes) = body.collect().await.map(http_body_util::Collected::to_bytes) else {
        return plain_response(Fault::internal("the response is incomplete"));
    };
    parts.headers.insert(CONTENT_ENCODING, HeaderValue::from_static("gzip"));
    parts.headers.append(VARY, HeaderValue::from_static("Accept-Encoding"));
    parts.headers.remove(http::header::CONTENT_LENGTH);
    Response::from_parts(parts, Body::from(gzip::deflate(&bytes)))
}
