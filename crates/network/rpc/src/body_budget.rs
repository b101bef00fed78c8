//! Limits the total memory for request bodies that are being received. If it is exhausted, further bodies wait.

use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll, ready};
use std::time::Duration;

use axum::body::Body;
use bytes::Bytes;
use flamestore_memory::overdraft::{Grant, Overdraft};
use flamestore_memory::{Budget, Reservation};
use flamestore_model::{Fault, FaultId};
use futures::FutureExt;
use futures::future::BoxFuture;
use http_body::{Frame, SizeHint};
use parking_lot::Mutex;
use tokio::sync::{OwnedSemaphorePermit, Semaphore};

/// Number of bytes at the start of each body that are not counted. Most bodies are smaller, and the number of
/// connections is limited.
pub const FREE_BYTES: usize = 64 << 10;

/// Memory for the request bodies of the whole process.
#[derive(Debug)]
pub struct BodyBudget {
    memory: Arc<Semaphore>,
    overdraft: Overdraft,
    max_bytes: usize,
    max_wait: Duration,
    /// The budget of the process, which counts the received bytes.
    counted: Budget,
}

impl BodyBudget {
    /// Limits the total memory of bodies to `max_bytes`. A body that waits longer than `max_wait` fails with
    /// `Unavailable`. A body larger than the budget waits until it is the only one.
    pub fn new(max_bytes: usize, max_wait: Duration) -> Arc<Self> {
        Self::within(&Budget::unlimited(), max_bytes, max_wait)
    }

    /// Like [`BodyBudget::new`], and also counts the memory in a budget of the process.
    pub fn within(counted: &Budget, max_bytes: usize, max_wait: Duration) -> Arc<Self> {
        let max_bytes = max_bytes.clamp(1, Semaphore::MAX_PERMITS);
        let (memory, overdraft) = (Arc::new(Semaphore::new(max_bytes)), Overdraft::default());
        Arc::new(BodyBudget { memory, overdraft, max_bytes, max_wait, counted: counted.clone() })
    }

    /// Counts a body while it is received. Drop the reservation after the response.
    pub(crate) fn limit(self: &Arc<Self>, body: Body) -> (Body, BodyReservation) {
        let memory = BodyReservation::default();
        let limited =
            LimitedBody { body, budget: self.clone(), memory: memory.clone(), free: FREE_BYTES, waiting: None };
        (Body::new(limited), memory)
    }

    /// Waits for memory. A body that already has memory (`holds`) can get the overdraft instead.
    async fn grant(self: Arc<Self>, permits: u32, holds: bool) -> Result<Grant, Fault> {
        let grant = self.overdraft.acquire(&self.memory, permits, holds);
        tokio::time::timeout(self.max_wait, grant).await.ok().flatten().ok_or_else(|| self.full())
    }

    fn full(&self) -> Fault {
        Fault::of(
            FaultId::MemoryFull,
            format!(
                "request bodies used all of {} bytes (distributor.max_inflight_bytes) for {:?}: \
                 try again in a moment",
                self.max_bytes, self.max_wait
            ),
        )
    }
}

/// The memory reserved for a body.
#[derive(Debug, Clone, Default)]
pub(crate) struct BodyReservation(Arc<Mutex<Held>>);

#[derive(Debug, Default)]
struct Held {
    permit: Option<OwnedSemaphorePermit>,
    /// Permit to exceed the budget.
    overdraft: Option<OwnedSemaphorePermit>,
    counted: Option<Reservation>,
}

impl BodyReservation {
    fn bytes(&self) -> usize {
        self.0.lock().permit.as_ref().map_or(0, OwnedSemaphorePermit::num_permits)
    }

    fn count(&self, bytes: usize, memory: &Budget) {
        if bytes > 0 {
            let mut taken = self.0.lock();
            let counted = taken.counted.get_or_insert_with(|| memory.empty());
            counted.set(counted.bytes() + bytes);
        }
    }

    fn is_overdrawn(&self) -> bool {
        self.0.lock().overdraft.is_some()
    }

    fn add(&self, grant: Grant) {
        let mut held = self.0.lock();
        match (grant, &mut held.permit) {
            (Grant::Overdraft(permit), _) => held.overdraft = Some(permit),
            (Grant::Memory(more), Some(held)) => held.merge(more),
            (Grant::Memory(more), none) => *none = Some(more),
        }
    }
}

type Wait = BoxFuture<'static, Result<Grant, Fault>>;

struct LimitedBody {
    body: Body,
    budget: Arc<BodyBudget>,
    memory: BodyReservation,
    free: usize,
    /// A received frame that waits for memory.
    waiting: Option<(Frame<Bytes>, Wait)>,
}

impl LimitedBody {
    /// Reserves memory for a frame. Returns `None` if the frame has to wait.
    fn admit(&mut self, frame: Frame<Bytes>) -> Option<Frame<Bytes>> {
        let bytes = frame.data_ref().map_or(0, Bytes::len);
        let free = bytes.min(self.free);
        self.free -= free;
        self.memory.count(bytes - free, &self.budget.counted);
        if self.memory.is_overdrawn() {
            return Some(frame);
        }
        // A body that already has the whole budget can continue.
        let held = self.memory.bytes();
        let bytes = (bytes - free).min(self.budget.max_bytes - held);
        let Some(permits) = u32::try_from(bytes).ok().filter(|n| *n > 0) else { return Some(frame) };
        if let Ok(permit) = self.budget.memory.clone().try_acquire_many_owned(permits) {
            self.memory.add(Grant::Memory(permit));
            return Some(frame);
        }
        self.waiting = Some((frame, self.budget.clone().grant(permits, held > 0).boxed()));
        None
    }
}

impl http_body::Body for LimitedBody {
    type Data = Bytes;
    type Error = axum::Error;

    fn poll_frame(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<Option<Result<Frame<Bytes>, axum::Error>>> {
        loop {
            if let Some((_, memory)) = &mut self.waiting {
                let memory = ready!(memory.poll_unpin(cx));
                let frame = self.waiting.take().map(|(frame, _)| frame);
                return Poll::Ready(match memory {
                    Ok(grant) => {
                        self.memory.add(grant);
                        frame.map(Ok)
                    }
                    Err(fault) => Some(Err(axum::Error::new(fault))),
                });
            }
            match ready!(Pin::new(&mut self.body).poll_frame(cx)) {
                Some(Ok(frame)) => {
                    if let Some(frame) = self.admit(frame) {
                        return Poll::Ready(Some(Ok(frame)));
                    }
                }
                end => return Poll::Ready(end),
            }
        }
    }

    fn is_end_stream(&self) -> bool {
        self.waiting.is_none() && self.body.is_end_stream()
    }

    fn size_hint(&self) -> SizeHint {
        match self.waiting {
            None => self.body.size_hint(),
            Some(_) => SizeHint::default(),
        }
    }
}

#[cfg(test)]
mod tests {
    use futures::StreamExt;
    use http_body_util::BodyExt;

    use super::*;

    const SHORT: Duration = Duration::from_millis(10);

    fn body(pieces: &[usize]) -> Body {
        let pieces: Vec<_> = pieces.iter().map(|n| Ok::<_, Fault>(Bytes::from(vec![0; *n]))).collect();
        Body::from_stream(futures::stream::iter(pieces))
    }

    async fn read(body: Body) -> Result<usize, Fault> {
        match body.collect().await {
            Ok(whole) => Ok(whole.to_bytes().len()),
            Err(e) => Err(crate::body::fault_in(&e).expect("a fault of the server")),
        }
    }

    #[tokio::test]
    async fn bodies_wait_for_memory_and_fail_after_a_timeout() {
        let budget = BodyBudget::new(100, SHORT);
        let (first, held) = budget.limit(body(&[FREE_BYTES, 60]));
        assert_eq!(read(first).await.unwrap(), FREE_BYTES + 60);
        assert_eq!(held.bytes(), 60);
        let (second, _) = budget.limit(body(&[FREE_BYTES + 41]));
        let fault = read(second).await.unwrap_err();
        assert_eq!(fault.id, FaultId::MemoryFull);
        assert!(fault.message.contains("distributor.max_inflight_bytes"), "{fault}");
        let (memory, overdraft) = (budget.memory.clone(), budget.overdraft.clone());
        let (max_wait, counted) = (Duration::from_secs(60), Budget::unlimited());
        let patient = BodyBudget { max_wait, memory, overdraft, counted, ..*budget };
        let (third, memory) = Arc::new(patient).limit(body(&[FREE_BYTES + 41]));
        let (third, ()) = tokio::join!(read(third), async { drop(held) });
        assert_eq!((third.unwrap(), memory.bytes()), (FREE_BYTES + 41, 41));
        drop(memory);
        assert_eq!(budget.memory.available_permits(), 100);
    }

    #[tokio::test]
    async fn a_body_larger_than_the_budget_is_received_alone() {
        let budget = BodyBudget::new(100, SHORT);
        let (large, held) = budget.limit(body(&[FREE_BYTES + 70, 70, 70]));
        assert_eq!(read(large).await.unwrap(), FREE_BYTES + 210);
        assert_eq!(held.bytes(), 100);
        let (small, _) = budget.limit(body(&[FREE_BYTES / 2, FREE_BYTES / 2]));
        assert_eq!(read(small).await.unwrap(), FREE_BYTES);
    }

    #[tokio::test]
    async fn bodies_that_hold_memory_and_need_more_do_not_deadlock() {
        let budget = BodyBudget::new(100, Duration::from_secs(60));
        let all_hold = Arc::new(tokio::sync::Barrier::new(4));
        let upload = || {
            let (budget, all_hold) = (budget.clone(), all_hold.clone());
            async move {
                let rest = async move {
                    all_hold.wait().await;
                    Ok::<_, Fault>(Bytes::from(vec![0; 90]))
                };
                let first = futures::stream::iter([Ok(Bytes::from(vec![0; FREE_BYTES + 25]))]);
                let body = Body::from_stream(first.chain(futures::stream::once(rest)));
                let (body, _reservation) = budget.limit(body);
                read(body).await.unwrap()
            }
        };
        let read = tokio::join!(upload(), upload(), upload(), upload());
        assert_eq!(read, (FREE_BYTES + 115, FREE_BYTES + 115, FREE_BYTES + 115, FREE_BYTES + 115));
        assert_eq!((budget.memory.available_permits(), budget.overdraft.available_permits()), (100, 1));
    }
}
