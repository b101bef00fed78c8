//! Timeouts for clients that send slowly: one for the header of a request, and one for each pause in its body.

use std::future::poll_fn;
use std::io;
use std::pin::Pin;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::task::{Context, Poll, ready};
use std::time::Duration;

use bytes::Bytes;
use http_body::{Body, Frame, SizeHint};
use hyper::body::Incoming;
use tokio::io::{AsyncRead, AsyncReadExt, AsyncWrite, ReadBuf};
use tokio::time::{Instant, Sleep, sleep, sleep_until, timeout};

use super::slots::{ActiveRequests, ConnectionSlots};

/// hyper doubles the buffer of a connection whenever a read fills it, and keeps it while the connection is idle. No read of this
/// size fills 16 KiB.
const MAX_READ_BYTES: u64 = (16 << 10) - 1;

/// An HTTP/1.1 connection that fails if the header of a request does not arrive in time.
pub(crate) struct HeaderTimeoutStream<T> {
    stream: T,
    requests: ActiveRequests,
    max_wait: Duration,
    /// Deadline of the header that is being received.
    deadline: Option<Instant>,
    timer: Option<Pin<Box<Sleep>>>,
}

impl<T> HeaderTimeoutStream<T> {
    pub(crate) fn new(stream: T, requests: ActiveRequests, max_wait: Duration) -> Self {
        HeaderTimeoutStream { stream, requests, max_wait, deadline: None, timer: None }
    }
}

impl<T: AsyncRead + Unpin> AsyncRead for HeaderTimeoutStream<T> {
    fn poll_read(mut self: Pin<&mut Self>, cx: &mut Context<'_>, buf: &mut ReadBuf<'_>) -> Poll<io::Result<()>> {
        let before = buf.filled().len();
        let read = Pin::new(&mut (&mut self.stream).take(MAX_READ_BYTES)).poll_read(cx, buf);
        if self.requests.is_active() {
            (self.deadline, self.timer) = (None, None);
            return read;
        }
        if read.is_ready() {
            if buf.filled().len() > before && self.deadline.is_none() {
                self.deadline = Some(Instant::now() + self.max_wait);
            }
            return read;
        }
        let Some(deadline) = self.deadline else { return Poll::Pending };
        let timer = self.timer.get_or_insert_with(|| Box::pin(sleep_until(deadline)));
        ready!(timer.as_mut().poll(cx));
        Poll::Ready(Err(io::Error::new(io::ErrorKind::TimedOut, "timed out while reading the request header")))
    }
}

impl<T: AsyncWrite + Unpin> AsyncWrite for HeaderTimeoutStream<T> {
    fn poll_write(mut self: Pin<&mut Self>, cx: &mut Context<'_>, buf: &[u8]) -> Poll<io::Result<usize>> {
        Pin::new(&mut self.stream).poll_write(cx, buf)
    }

    fn poll_write_vectored(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        bufs: &[io::IoSlice<'_>],
    ) -> Poll<io::Result<usize>> {
        Pin::new(&mut self.stream).poll_write_vectored(cx, bufs)
    }

    fn is_write_vectored(&self) -> bool {
        self.stream.is_write_vectored()
    }

    fn poll_flush(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.stream).poll_flush(cx)
    }

    fn poll_shutdown(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.stream).poll_shutdown(cx)
    }
}

/// After a larger unread body, the client is told not to reuse the connection, because the limits below may close it.
const MAX_REUSE_BYTES: u64 = 1 << 20;
/// Limits for discarding an unread body.
const MAX_DRAINED_BYTES: usize = 512 << 20;
const MAX_DRAIN_PAUSE: Duration = Duration::from_secs(5);
const DRAIN_TIMEOUT: Duration = Duration::from_secs(30);
/// The same on a crowded port, where other senders wait for the slot of the connection.
const CROWDED_DRAIN_PAUSE: Duration = Duration::from_millis(50);
const CROWDED_DRAIN_TIMEOUT: Duration = Duration::from_secs(1);

/// A request body that fails with `TimedOut` if no data arrives for a while. If a handler drops it before its end on
/// HTTP/1.1, the rest is read and discarded, so that the client gets the response and can reuse the connection.
pub(crate) struct TimeoutBody {
    /// `None` after the end.
    body: Option<Incoming>,
    max_idle: Duration,
    timer: Option<Pin<Box<Sleep>>>,
    /// Only for HTTP/1.1, where the next request cannot be read before the end of this body.
    drain: Option<Drain>,
}

/// The state for discarding an unread body.
pub(crate) struct Drain {
    pub(crate) must_close: MustClose,
    pub(crate) slots: Arc<ConnectionSlots>,
}

/// Set if the connection must be closed after the response, because much of the body is unread.
#[derive(Debug, Clone, Default)]
pub(crate) struct MustClose(Arc<AtomicBool>);

impl MustClose {
    pub(crate) fn is_set(&self) -> bool {
        self.0.load(Ordering::Relaxed)
    }
}

impl TimeoutBody {
    pub(crate) fn new(body: Incoming, max_idle: Duration, drain: Option<Drain>) -> Self {
        TimeoutBody { body: Some(body), max_idle, timer: None, drain }
    }
}

impl Drop for TimeoutBody {
    fn drop(&mut self) {
        let (Some(body), Some(Drain { must_close, slots })) = (self.body.take(), &self.drain) else { return };
        if body.is_end_stream() {
            return;
        }
        let runtime = tokio::runtime::Handle::try_current();
        if runtime.is_err() || body.size_hint().lower() > MAX_REUSE_BYTES {
            must_close.0.store(true, Ordering::Relaxed);
        }
        if let Ok(runtime) = runtime {
            let (max_time, max_pause) = match slots.is_crowded() {
                true => (CROWDED_DRAIN_TIMEOUT, CROWDED_DRAIN_PAUSE),
                false => (DRAIN_TIMEOUT, MAX_DRAIN_PAUSE),
            };
            runtime.spawn(timeout(max_time, drain(body, max_pause)));
        }
    }
}

/// Reads and discards the body. Many clients read the response only after they have sent all of it. Beyond the limits the
/// body is dropped, which closes the connection.
async fn drain(mut body: Incoming, max_pause: Duration) {
    let mut drained = 0;
    while drained <= MAX_DRAINED_BYTES
        && let Ok(Some(Ok(frame))) = timeout(max_pause, poll_fn(|cx| Pin::new(&mut body).poll_frame(cx))).await
    {
        drained += frame.data_ref().map_or(0, Bytes::len);
    }
}

impl Body for TimeoutBody {
    type Data = Bytes;
    type Error = tower::BoxError;

    fn poll_frame(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<Option<Result<Frame<Bytes>, Self::Error>>> {
        let Some(body) = &mut self.body else { return Poll::Ready(None) };
        match Pin::new(body).poll_frame(cx) {
            Poll::Ready(Some(Ok(frame))) => {
                self.timer = None;
                Poll::Ready(Some(Ok(frame)))
            }
            Poll::Ready(end) => {
                (self.body, self.timer) = (None, None);
                Poll::Ready(end.map(|e| e.map_err(Into::into)))
            }
            Poll::Pending => {
                let max_idle = self.max_idle;
                let timer = self.timer.get_or_insert_with(|| Box::pin(sleep(max_idle)));
                ready!(timer.as_mut().poll(cx));
                // Dropped here, so that the rest of a stalled body is not read.
                (self.body, self.timer) = (None, None);
                let stalled = io::Error::new(io::ErrorKind::TimedOut, "timed out while reading the request body");
                Poll::Ready(Some(Err(stalled.into())))
            }
        }
    }

    fn is_end_stream(&self) -> bool {
        self.body.as_ref().is_none_or(Body::is_end_stream)
    }

    fn size_hint(&self) -> SizeHint {
        self.body.as_ref().map_or_else(|| SizeHint::with_exact(0), Body::size_hint)
    }
}
