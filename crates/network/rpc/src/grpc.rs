//! Handles gRPC and gRPC-web calls with tonic. Adds size limits, timeouts and error ids.

use std::convert::Infallible;
use std::sync::Arc;
use std::time::Duration;

use axum::body::Body;
use bytes::{Bytes, BytesMut};
use flamestore_model::{Fault, Kind};
use http::header::TRAILER;
use http::{HeaderMap, HeaderValue, Request, Response, Version};
use http_body_util::BodyExt;
use tonic::Status;
use tonic_web::GrpcWebLayer;
use tower::{Layer, Service, service_fn};

use crate::body::{EndReason, LimitedMessage, MESSAGE, PREFIX_BYTES, framed, request_budget};
use crate::dispatch::Inner;
use crate::encoding::{Encoding, Target};
use crate::errors::{name, to_status};
use crate::methods::{Method, is_open};
use crate::tenant::Tenants;
use crate::timeout::{of_request, timeout_message};

/// Header with the encoding of messages.
const ENCODING: &str = "grpc-encoding";

/// Handles a gRPC call.
pub(crate) async fn answer(inner: &Inner, request: Request<Body>) -> Response<Body> {
    // Go's clients use HTTP/1.1 without TLS. That sends only the trailers that a header has announced.
    let is_http_1 = request.version() < Version::HTTP_2;
    let mut response = call(inner, request.map(tonic::body::Body::new), None).await.map(Body::new);
    if is_http_1 {
        let names = HeaderValue::from_static("grpc-status, grpc-message, grpc-status-details-bin");
        response.headers_mut().insert(TRAILER, names);
    }
    response
}

/// Handles a gRPC-web call, with any HTTP version.
pub(crate) async fn answer_web(inner: &Arc<Inner>, request: Request<Body>) -> Response<Body> {
    let (inner, why) = (inner.clone(), EndReason::default());
    let request = request.map(|body| why.record(body));
    let mut service = GrpcWebLayer::new().layer(service_fn(move |request| {
        let (inner, why) = (inner.clone(), why.clone());
        async move { Ok::<_, Infallible>(call(&inner, request, Some(why)).await) }
    }));
    match service.call(request).await {
        Ok(response) => response.map(Body::new),
        Err(never) => match never {},
    }
}

async fn call(
    inner: &Inner,
    request: Request<tonic::body::Body>,
    web: Option<EndReason>,
) -> Response<tonic::body::Body> {
    let path = request.uri().path();
    if !is_open(path)
        && let Err(fault) = Tenants::of(request.extensions())
    {
        return to_status(fault).into_http();
    }
    let limit = of_request(inner.max_timeout, timeout(request.headers()), request.headers());
    let method = inner.methods.get(path);
    let cap = method.map_or(inner.caps.other, |m| m.cap);
    let encoding = match request.headers().get(ENCODING).filter(|_| method.is_some_and(|m| m.unary)) {
        Some(name) if name == "gzip" => Encoding::Gzip,
        Some(name) if name == "zstd" => Encoding::Zstd,
        _ => Encoding::Identity,
    };
    let request = request.map(|body| Body::new(LimitedMessage { body, seen: [0; PREFIX_BYTES], filled: 0, cap, web }));
    let mut rpc = inner.rpc.clone();
    let work = async {
        let request = match encoding {
            Encoding::Identity => request,
            _ => match unpacked(request, encoding, cap).await {
                Ok(request) => request,
                Err(status) => return Ok(status.into_http()),
            },
        };
        let request = match method {
            Some(method) if method.filters => match checked(inner, method, request).await {
                Ok(request) => request,
                Err(status) => return Ok(status.into_http()),
            },
            _ => request,
        };
        rpc.call(request).await
    };
    let response = match limit {
        None => work.await,
        Some(limit) => match tokio::time::timeout(limit, work).await {
            Ok(response) => response,
            Err(_) => return to_status(Fault::new(Kind::TimedOut, timeout_message(limit))).into_http(),
        },
    };
    match response {
        Ok(mut response) => {
            if let Some(status) = Status::from_header_map(response.headers()) {
                name(status.code(), response.headers_mut());
            }
            response.map(tonic::body::Body::new)
        }
        Err(never) => match never {},
    }
}

/// Inflates the single message of a call within the memory budget of the request. tonic would inflate it on a thread
/// that serves other requests too. Leaves malformed calls unchanged, because tonic reports the error.
async fn unpacked(request: Request<Body>, encoding: Encoding, cap: usize) -> Result<Request<Body>, Status> {
    let (mut parts, body) = request.into_parts();
    if encoding == Encoding::Zstd {
        // tonic knows only gzip.
        parts.headers.remove(ENCODING);
    }
    let whole = whole(body).await?;
    let Some(([1, a, b, c, d], message)) = whole.split_first_chunk::<PREFIX_BYTES>() else {
        return Ok(Request::from_parts(parts, Body::from(whole)));
    };
    if u32::from_be_bytes([*a, *b, *c, *d]) as usize != message.len() {
        return Ok(Request::from_parts(parts, Body::from(whole)));
    }
    let target = Target { prefix_len: PREFIX_BYTES, cap, memory_per_byte: MESSAGE };
    let request_budget = request_budget(&parts.extensions);
    let body = match encoding.inflate_in(&request_budget, whole.slice(PREFIX_BYTES..), target, Ok).await {
        Ok(message) => framed(message, cap).map_err(to_status)?,
        Err(fault) if fault.kind == Kind::Invalid && encoding == Encoding::Gzip => Body::from(whole),
        Err(fault) => return Err(to_status(fault)),
    };
    Ok(Request::from_parts(parts, body))
}

/// Checks that the filters in the message of a call have no unknown fields. Returns the call.
pub(crate) async fn checked(inner: &Inner, method: &Method, request: Request<Body>) -> Result<Request<Body>, Status> {
    let (parts, body) = request.into_parts();
    let whole = whole(body).await?;
    if let Some(([0, ..], message)) = whole.split_first_chunk::<PREFIX_BYTES>() {
        inner.methods.schema.check_filters(method.input, message).map_err(to_status)?;
    }
    Ok(Request::from_parts(parts, Body::from(whole)))
}

async fn whole(mut body: Body) -> Result<Bytes, Status> {
    let mut whole = BytesMut::new();
    while let Some(frame) = body.frame().await {
        let Ok(data) = frame.map_err(|e| Status::from_error(e.into_inner()))?.into_data() else { continue };
        whole.extend_from_slice(&data);
    }
    Ok(whole.freeze())
}

/// Parses `grpc-timeout`, which consists of at most eight digits and a unit. Ignores other values, like other gRPC
/// servers.
fn timeout(headers: &HeaderMap) -> Option<Duration> {
    let text = headers.get("grpc-timeout")?.to_str().ok()?;
    let (digits, unit) = text.split_at_checked(text.len().checked_sub(1)?)?;
    let value: u64 = digits.parse().ok().filter(|_| digits.len() <= 8)?;
    match unit {
        "H" => Some(Duration::from_secs(value * 3600)),
        "M" => Some(Duration::from_secs(value * 60)),
        "S" => Some(Duration::from_secs(value)),
        "m" => Some(Duration::from_millis(value)),
        "u" => Some(Duration::from_micros(value)),
        "n" => Some(Duration::from_nanos(value)),
        _ => None,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn timeouts_have_a_unit() {
        let value = |text: &str| http::HeaderValue::from_bytes(text.as_bytes()).unwrap();
        let read = |text: &str| timeout(&HeaderMap::from_iter([("grpc-timeout".parse().unwrap(), value(text))]));
        assert_eq!(read("20S"), Some(Duration::from_secs(20)));
        assert_eq!(read("250m"), Some(Duration::from_millis(250)));
        for bad in ["", "S", "123456789S", "5x", "ü"] {
            assert_eq!(read(bad), None, "{bad:?}");
        }
    }
}
