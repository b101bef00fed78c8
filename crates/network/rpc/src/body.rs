//! Reads request bodies within a size limit, or forwards them with the five-byte prefix of a gRPC message.

use std::error::Error;
use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll, ready};

use axum::body::Body;
use bytes::{Bytes, BytesMut};
use flamestore_memory::RequestBudget;
use flamestore_model::{Fault, Kind};
use futures::stream::BoxStream;
use http::header::CONTENT_LENGTH;
use http::request::Parts;
use http::{Extensions, HeaderMap};
use http_body::Frame;
use http_body_util::BodyExt;
use parking_lot::Mutex;
use tonic::{Code, Status};

use crate::encoding::{Encoding, Target};
use crate::errors::to_status;
use crate::gzip::too_large;

/// Size of the prefix of a gRPC message: a flag for compression and the size of the message.
pub(crate) const PREFIX_BYTES: usize = 5;

/// Maximum buffer size that is allocated only because a header declares it.
const MAX_TRUSTED_BYTES: usize = 1 << 20;

/// Memory per inflated byte of a message, because it is copied once.
pub(crate) const MESSAGE: usize = 2;

/// Returns the prefix of an uncompressed message.
pub(crate) fn prefix(size: usize, cap: usize) -> Result<[u8; PREFIX_BYTES], Fault> {
    let size = u32::try_from(size).ok().filter(|_| size <= cap).ok_or_else(|| too_large(cap))?;
    let [a, b, c, d] = size.to_be_bytes();
    Ok([0, a, b, c, d])
}

/// Writes the prefix to the space reserved at the start of the message.
pub(crate) fn framed(mut message: Vec<u8>, cap: usize) -> Result<Body, Fault> {
    let prefix = prefix(message.len().saturating_sub(PREFIX_BYTES), cap)?;
    if let Some(prefix_len) = message.first_chunk_mut() {
        *prefix_len = prefix;
    }
    Ok(Body::from(message))
}

/// Returns the declared size of the body.
pub(crate) fn declared_size(headers: &HeaderMap) -> Option<usize> {
    headers.get(CONTENT_LENGTH)?.to_str().ok()?.parse().ok()
}

/// Returns the budget that the router has attached to a request.
pub fn request_budget(extensions: &Extensions) -> RequestBudget {
    extensions.get::<RequestBudget>().cloned().unwrap_or_default()
}

/// Reads the whole body of a plain HTTP request and inflates it according to `Content-Encoding`, within the memory
/// budget of the request.
///
/// # Errors
/// `TooLarge` if the body has more than `cap` bytes before or after inflating, `Unimplemented` for unknown encodings,
/// `Invalid` or `TimedOut` if the body is incomplete, and `Unavailable` if the budget stays exhausted.
pub async fn read_body(parts: &Parts, body: Body, cap: usize) -> Result<Bytes, Fault> {
    let (headers, request_budget) = (&parts.headers, &request_budget(&parts.extensions));
    let encoding = Encoding::of(headers)?;
    let bytes = read_raw_body(headers, body, cap).await?;
    if encoding == Encoding::Identity {
        return Ok(bytes);
    }
    let target = Target { prefix_len: 0, cap, memory_per_byte: MESSAGE };
    Ok(encoding.inflate_in(request_budget, bytes, target, Ok).await?.into())
}

/// Like [`read_body`], but leaves the body as it was sent.
pub async fn read_raw_body(headers: &HeaderMap, body: Body, cap: usize) -> Result<Bytes, Fault> {
    read_all(body, declared_size(headers), cap).await
}

/// Returns the declared size and the bytes of the body of a [streamed](crate::HttpRoutes::streamed) route. The stream
/// fails with `Invalid` or `TimedOut` if the body is incomplete.
pub fn stream_body(headers: &HeaderMap, body: Body) -> (Option<u64>, BoxStream<'static, Result<Bytes, Fault>>) {
    let chunks = futures::TryStreamExt::map_err(body.into_data_stream(), broken);
    (declared_size(headers).map(|size| size as u64), Box::pin(chunks))
}

/// Reads a whole body. Does not copy it if it arrives in one frame.
///
/// # Errors
/// `TooLarge` as soon as the limit is exceeded, and `Invalid` or `TimedOut` if the body is incomplete.
pub(crate) async fn read_all(mut body: Body, size: Option<usize>, cap: usize) -> Result<Bytes, Fault> {
    if size.is_some_and(|size| size > cap) {
        return Err(too_large(cap));
    }
    let mut first = Bytes::new();
    let mut all = BytesMut::new();
    while let Some(frame) = body.frame().await {
        let Ok(data) = frame.map_err(broken)?.into_data() else { continue };
        if first.is_empty() && all.is_empty() {
            first = data;
        } else {
            if all.is_empty() {
                all.reserve(size.unwrap_or(2 * first.len()).min(MAX_TRUSTED_BYTES));
                all.extend_from_slice(&first);
            }
            all.extend_from_slice(&data);
        }
        if first.len().max(all.len()) > cap {
            return Err(too_large(cap));
        }
    }
    Ok(if all.is_empty() { first } else { all.freeze() })
}

/// Returns the fault with which this server aborted a body, for example because of exhausted memory. Returns `None` if
/// the client or the network aborted it.
pub(crate) fn fault_in(error: &(dyn Error + 'static)) -> Option<Fault> {
    let mut cause = Some(error);
    while let Some(e) = cause {
        if let Some(fault) = e.downcast_ref::<Fault>() {
            return Some(fault.again());
        }
        cause = e.source();
    }
    None
}

/// Converts the error of an incomplete body.
fn broken(error: axum::Error) -> Fault {
    if let Some(fault) = fault_in(&error) {
        return fault;
    }
    let mut cause: Option<&dyn Error> = Some(&error);
    while let Some(e) = cause {
        if e.downcast_ref::<std::io::Error>().is_some_and(|e| e.kind() == std::io::ErrorKind::TimedOut) {
            return Fault::new(Kind::TimedOut, "timeout while receiving the request body").caused_by(error);
        }
        cause = e.source();
    }
    Fault::invalid("the connection failed while receiving the request body").caused_by(error)
}

/// Streams a message of known size as a gRPC body without buffering it.
pub(crate) struct PrefixedMessage {
    prefix: Option<Bytes>,
    body: Body,
}

impl PrefixedMessage {
    pub(crate) fn new(size: usize, body: Body, cap: usize) -> Result<Self, Fault> {
        Ok(PrefixedMessage { prefix: Some(Bytes::copy_from_slice(&prefix(size, cap)?)), body })
    }
}

impl http_body::Body for PrefixedMessage {
    type Data = Bytes;
    type Error = Status;

    fn poll_frame(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<Option<Result<Frame<Bytes>, Status>>> {
        if let Some(prefix) = self.prefix.take() {
            return Poll::Ready(Some(Ok(Frame::data(prefix))));
        }
        let frame = ready!(Pin::new(&mut self.body).poll_frame(cx));
        Poll::Ready(frame.map(|f| f.map_err(|e| to_status(broken(e)))))
    }
}

/// Records why a body is incomplete, for layers that lose the cause of an error.
#[derive(Debug, Clone, Default)]
pub(crate) struct EndReason(Arc<Mutex<Option<Fault>>>);

impl EndReason {
    /// Wraps a body so that the reason is recorded here if it is incomplete.
    pub(crate) fn record(&self, body: Body) -> Body {
        let why = self.clone();
        Body::new(body.map_err(move |error| {
            let fault = broken(error);
            *why.0.lock() = Some(fault.again());
            axum::Error::new(fault)
        }))
    }

    fn take(&self) -> Option<Fault> {
        self.0.lock().take()
    }
}

/// Rejects a gRPC message whose prefix declares more than the limit. tonic would return `out_of_range`.
pub(crate) struct LimitedMessage {
    pub(crate) body: tonic::body::Body,
    pub(crate) seen: [u8; PREFIX_BYTES],
    pub(crate) filled: usize,
    pub(crate) cap: usize,
    /// Set for gRPC-web, where errors of decoding the body are errors of the client.
    pub(crate) web: Option<EndReason>,
}

impl LimitedMessage {
    fn fault(&self, error: &Status) -> Option<Fault> {
        match &self.web {
            // tonic would call the broken connection of a client an error of the server.
            None if error.code() != Code::Cancelled => Some(broken(axum::Error::new(error.clone()))),
            None => fault_in(error),
            Some(why) => why.take().or_else(|| Some(Fault::invalid(error.message().to_owned()))),
        }
    }
}

impl http_body::Body for LimitedMessage {
    type Data = Bytes;
    type Error = Status;

    fn poll_frame(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<Option<Result<Frame<Bytes>, Status>>> {
        let frame = ready!(Pin::new(&mut self.body).poll_frame(cx));
        if let Some(fault) = frame.as_ref().and_then(|f| f.as_ref().err()).and_then(|e| self.fault(e)) {
            return Poll::Ready(Some(Err(to_status(fault))));
        }
        if let Some(Ok(data)) = frame.as_ref().map(|f| f.as_ref().map(Frame::data_ref))
            && self.filled < PREFIX_BYTES
        {
            for byte in data.map_or(&[][..], |d| d) {
                let at = self.filled;
                let Some(seen) = self.seen.get_mut(at) else { break };
                *seen = *byte;
                self.filled += 1;
            }
            let [_, a, b, c, d] = self.seen;
            if self.filled == PREFIX_BYTES && u32::from_be_bytes([a, b, c, d]) as usize > self.cap {
                return Poll::Ready(Some(Err(to_status(too_large(self.cap)))));
            }
        }
        Poll::Ready(frame)
    }
}
