//! Counts large responses in the memory of the process until their clients have read them.

use std::pin::Pin;
use std::task::{Context, Poll, ready};

use axum::body::{Body, Bytes};
use flamestore_memory::{Budget, Reservation};
use flamestore_model::{Fault, FaultId};
use http_body::{Body as _, Frame, SizeHint};

use crate::errors::to_status;

/// Smaller responses are not counted, so slow clients of large ones cannot keep them out.
const FREE_BYTES: usize = 256 << 10;
const RETRY_AFTER_SECS: u32 = 1;

/// The memory for responses that are being sent.
#[derive(Debug, Clone)]
pub struct ResponseBudget(pub Budget);

/// The connection keeps these bytes after the body has ended.
struct Counted {
    bytes: Bytes,
    _memory: Reservation,
}

impl AsRef<[u8]> for Counted {
    fn as_ref(&self) -> &[u8] {
        &self.bytes
    }
}

impl ResponseBudget {
    /// Counts the memory of a response. The last one that is accepted may exceed the budget, so each size can be sent.
    pub fn hold(&self, bytes: usize) -> Result<Reservation, Fault> {
        self.check(bytes).map(|()| self.0.count(bytes))
    }

    fn check(&self, bytes: usize) -> Result<(), Fault> {
        if bytes <= FREE_BYTES || self.0.used_bytes() < self.0.max_bytes() {
            return Ok(());
        }
        let message = format!("{} bytes of other responses wait for slow clients", self.0.used_bytes());
        Err(Fault::of(FaultId::MemoryFull, message).again_after(RETRY_AFTER_SECS))
    }

    /// Fails if the size of the body is known and there is no room. Otherwise, a large frame without room ends the body
    /// with an error, which is how gRPC clients learn of it.
    pub(crate) fn limit(&self, body: Body) -> Result<Body, Fault> {
        let size = body.size_hint().exact().map(|size| usize::try_from(size).unwrap_or(usize::MAX));
        match size {
            Some(..=FREE_BYTES) => return Ok(body),
            Some(size) => self.check(size)?,
            None => {}
        }
        Ok(Body::new(CountedBody { body, budget: self.clone(), is_checked: size.is_some() }))
    }
}

struct CountedBody {
    body: Body,
    budget: ResponseBudget,
    is_checked: bool,
}

impl http_body::Body for CountedBody {
    type Data = Bytes;
    type Error = axum::Error;

    fn poll_frame(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
    ) -> Poll<Option<Result<Frame<Bytes>, axum::Error>>> {
        let frame = ready!(Pin::new(&mut self.body).poll_frame(context)?);
        let size = frame.as_ref().and_then(Frame::data_ref).map_or(0, Bytes::len);
        if size <= FREE_BYTES {
            return Poll::Ready(frame.map(Ok));
        }
        // A stream that has begun is not broken off.
        if !std::mem::replace(&mut self.is_checked, true) {
            self.budget.check(size).map_err(|fault| axum::Error::new(to_status(fault)))?;
        }
        let count = |bytes| Bytes::from_owner(Counted { bytes, _memory: self.budget.0.count(size) });
        Poll::Ready(frame.map(|frame| Ok(frame.map_data(count))))
    }

    fn is_end_stream(&self) -> bool {
        self.body.is_end_stream()
    }

    fn size_hint(&self) -> SizeHint {
        self.body.size_hint()
    }
}
