//! Counts large responses in the memory of the process until their clients have read them.

use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll, ready};

use axum::body::{Body, Bytes};
use flamestore_memory::Budget;
use flamestore_model::{Fault, FaultId, TenantId};
use http_body::{Body as _, Frame, SizeHint};
use http_body_util::BodyExt;

use crate::tenant_shares::{Share, TenantShares};

/// Smaller responses are not counted, so slow clients of large ones cannot keep them out.
const FREE_BYTES: usize = 256 << 10;
const RETRY_AFTER_SECS: u32 = 1;

/// The memory for responses that are being sent. Tenants share it.
#[derive(Debug, Clone)]
pub struct ResponseBudget {
    shares: Arc<TenantShares>,
}

/// Counts a response until it is dropped.
#[derive(Debug)]
pub struct ResponseMemory {
    _share: Share,
}

impl ResponseBudget {
    pub fn new(memory: Budget) -> Self {
        ResponseBudget { shares: TenantShares::new(memory) }
    }

    /// Counts the source of a streamed response.
    pub fn hold(&self, tenants: &[TenantId], bytes: usize) -> Result<ResponseMemory, Fault> {
        self.check(tenants, bytes).map(|()| self.count(tenants, bytes))
    }

    fn check(&self, tenants: &[TenantId], bytes: usize) -> Result<(), Fault> {
        if bytes <= FREE_BYTES || self.shares.has_room(tenants) {
            return Ok(());
        }
        let used = self.shares.budget().used_bytes();
        let message =
            format!("{used} bytes of other responses wait for slow clients: retry, or raise the memory limit");
        Err(Fault::of(FaultId::MemoryFull, message).again_after(RETRY_AFTER_SECS))
    }

    fn count(&self, tenants: &[TenantId], bytes: usize) -> ResponseMemory {
        ResponseMemory { _share: self.shares.count(tenants, bytes) }
    }

    /// Fails if the body is large and there is no room. Without a known size, its first frame decides, because a stream that
    /// has begun is not broken off.
    pub(crate) async fn limit(&self, tenants: Vec<TenantId>, mut body: Body) -> Result<Body, Fault> {
        let mut first = None;
        let size = match body.size_hint().exact().map(|size| usize::try_from(size).unwrap_or(usize::MAX)) {
            Some(..=FREE_BYTES) => return Ok(body),
            Some(size) => size,
            None => {
                let Some(frame) = body.frame().await else { return Ok(Body::empty()) };
                first.insert(frame).as_ref().ok().and_then(Frame::data_ref).map_or(0, Bytes::len)
            }
        };
        self.check(&tenants, size)?;
        Ok(Body::new(CountedBody { first, body, budget: self.clone(), tenants }))
    }
}

struct CountedBody {
    first: Option<Result<Frame<Bytes>, axum::Error>>,
    body: Body,
    budget: ResponseBudget,
    tenants: Vec<TenantId>,
}

/// The connection keeps these bytes after the body has ended.
struct CountedBytes {
    bytes: Bytes,
    _memory: ResponseMemory,
}

impl AsRef<[u8]> for CountedBytes {
    fn as_ref(&self) -> &[u8] {
        &self.bytes
    }
}

impl http_body::Body for CountedBody {
    type Data = Bytes;
    type Error = axum::Error;

    fn poll_frame(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
    ) -> Poll<Option<Result<Frame<Bytes>, axum::Error>>> {
        let frame = match self.first.take() {
            None => ready!(Pin::new(&mut self.body).poll_frame(context)),
            first => first,
        };
        let count = |bytes: Bytes| match bytes.len() {
            ..=FREE_BYTES => bytes,
            size => Bytes::from_owner(CountedBytes { bytes, _memory: self.budget.count(&self.tenants, size) }),
        };
        Poll::Ready(frame.map(|frame| Ok(frame?.map_data(count))))
    }

    fn is_end_stream(&self) -> bool {
        self.first.is_none() && self.body.is_end_stream()
    }

    fn size_hint(&self) -> SizeHint {
        if self.first.is_some() { SizeHint::default() } else { self.body.size_hint() }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_tenant_with_slow_clients_leaves_room_for_others() {
        let (budget, mib) = (ResponseBudget::new(Budget::new("responses", 8 << 20)), 1 << 20);
        let [a, b] = ["a", "b"].map(|name| [TenantId::parse(name).unwrap()]);
        let of_a: Vec<_> = (0..8).map_while(|_| budget.hold(&a, mib).ok()).collect();
        assert_eq!(of_a.len(), 4);
        assert!(budget.hold(&a, FREE_BYTES).is_ok() && budget.hold(&b, 100 * mib).is_ok());
        drop(of_a);
        assert!(budget.hold(&a, mib).is_ok());
    }
}
