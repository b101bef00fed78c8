//! Limits the request bodies of a process, from their first byte until the response.
//!
//! - Tenants share the memory for bodies, and the number of requests that have one, by the rule of [`TenantShares`].
//! - A body without room waits. One body at a time leaves the shared memory, and can then grow to the maximum size.
//! - A request without room is refused at once, because its waiting would take a connection from the others.
//! - A body that arrives slowly is ended if it keeps other requests out.

use std::sync::Arc;
use std::time::Duration;

use axum::body::Body;
use bytes::Bytes;
use flamestore_memory::overdraft::{Grant, Overdraft};
use flamestore_memory::{Budget, Reservation, TenantQueues};
use flamestore_model::{Fault, FaultId, TenantId};
use futures::{StreamExt, stream};
use http_body::{Body as _, Frame};
use http_body_util::{BodyExt, StreamBody};
use parking_lot::Mutex;
use tokio::sync::OwnedSemaphorePermit;
use tokio::time::{Instant, timeout};

use crate::routes::Access;
use crate::tenant_shares::{Share, TenantShares};

/// The start of a call between members is not counted, so probes and small calls always have room.
const MEMBER_FREE_BYTES: usize = 64 << 10;
/// The same for the requests of clients that upload nothing, so that queries do not wait for pushes.
const QUERY_FREE_BYTES: usize = 8 << 10;
/// Up to this much of a declared size is reserved before the body is read. Otherwise all ordinary pushes could hold a part
/// of their memory, and wait for the rest.
const MAX_ADVANCE_BYTES: usize = 256 << 10;
/// The speed of a body is judged whenever the server has waited this long for its sender. A push waits longer for memory.
const SPEED_WINDOW: Duration = Duration::from_secs(2);
/// A body is slow if it grows in that time by less than this, or by less than its size divided by [`MIN_GROWTH_SHARE`].
const MIN_GROWTH_BYTES: usize = 16 << 10;
const MIN_GROWTH_SHARE: usize = 16;

/// The limits of a [`BodyBudget`].
#[derive(Debug, Clone, Copy)]
pub struct BodyLimits {
    /// The memory that all bodies share.
    pub shared_bytes: usize,
    /// The largest body of a client.
    pub max_body_bytes: usize,
    /// The number of requests with a body that clients can have in progress.
    pub max_requests: usize,
    /// A body that waits longer for memory fails with `Unavailable`.
    pub max_wait: Duration,
}

/// Memory for the request bodies of the whole process.
#[derive(Debug)]
pub struct BodyBudget {
    memory: Arc<TenantShares>,
    /// Each request counts as 1.
    requests: Arc<TenantShares>,
    queues: TenantQueues,
    overdraft: Overdraft,
    /// Counts the body that has the overdraft.
    overdrawn: Budget,
    /// Each body that waits for memory counts as 1.
    waiting: Budget,
    limits: BodyLimits,
}

impl BodyBudget {
    /// Counts the memory as the part `bodies` of the budget of the `process`.
    pub fn new(process: &Budget, limits: BodyLimits) -> Arc<Self> {
        Arc::new(BodyBudget {
            memory: TenantShares::new(process.part("bodies", limits.shared_bytes)),
            requests: TenantShares::new(Budget::new("requests", limits.max_requests)),
            queues: TenantQueues::default(),
            overdraft: Overdraft::default(),
            overdrawn: process.part("bodies", limits.max_body_bytes),
            waiting: Budget::unlimited(),
            limits,
        })
    }

    /// Counts the body of a client while it is received. Drop the reservation after the response.
    pub(crate) fn limit(
        self: &Arc<Self>,
        tenants: &[TenantId],
        access: Access,
        body: Body,
    ) -> Result<(Body, BodyReservation), Fault> {
        if !self.requests.has_room(tenants) {
            let requests = self.requests.budget();
            let message = format!(
                "{} requests are in progress, and the server has connections for {}, which tenants share: try again in a moment",
                requests.used_bytes(),
                requests.max_bytes()
            );
            return Err(Fault::of(FaultId::Overloaded, message));
        }
        let free_bytes = if matches!(access, Access::Write | Access::Upload) { 0 } else { QUERY_FREE_BYTES };
        Ok(self.receive(tenants, Some(self.requests.count(tenants, 1)), free_bytes, body))
    }

    /// Like [`BodyBudget::limit`], for a call of a member. It is never refused for its size or its speed.
    pub(crate) fn limit_call(self: &Arc<Self>, body: Body) -> (Body, BodyReservation) {
        self.receive(&[], None, MEMBER_FREE_BYTES, body)
    }

    fn receive(
        self: &Arc<Self>,
        tenants: &[TenantId],
        request: Option<Share>,
        free_bytes: usize,
        body: Body,
    ) -> (Body, BodyReservation) {
        let is_of_member = request.is_none();
        let held = Held { share: self.memory.count(tenants, 0), overdraft: None, _request: request };
        let reservation = BodyReservation(Arc::new(Mutex::new(held)));
        let receiver = Receiver {
            body,
            budget: self.clone(),
            tenants: tenants.to_vec(),
            is_of_member,
            free_bytes,
            reservation: reservation.clone(),
            reserved_bytes: 0,
            received_bytes: 0,
            window: SpeedWindow::default(),
        };
        let frames = stream::try_unfold(receiver, |mut receiver| async move {
            let frame = receiver.next_frame().await?;
            Ok::<_, axum::Error>(frame.map(|frame| (frame, receiver)))
        });
        (Body::new(StreamBody::new(frames.fuse())), reservation)
    }

    fn full(&self) -> axum::Error {
        let message = format!(
            "the memory for request bodies had no room for {:?}; tenants share its {} bytes, which the memory limit and \
             distributor.max_inflight_bytes bound: try again in a moment",
            self.limits.max_wait, self.limits.shared_bytes
        );
        axum::Error::new(Fault::of(FaultId::MemoryFull, message))
    }
}

/// The memory reserved for a body.
#[derive(Debug, Clone)]
pub(crate) struct BodyReservation(Arc<Mutex<Held>>);

#[derive(Debug)]
struct Held {
    share: Share,
    /// The memory of the whole body after it has left the shared memory, and the permit for that.
    overdraft: Option<(Reservation, OwnedSemaphorePermit)>,
    _request: Option<Share>,
}

impl BodyReservation {
    fn is_overdrawn(&self) -> bool {
        self.0.lock().overdraft.is_some()
    }

    fn set(&self, bytes: usize) {
        let Held { share, overdraft, .. } = &mut *self.0.lock();
        match overdraft {
            None => share.set(bytes),
            Some((reservation, _)) => {
                share.set(0);
                reservation.set(bytes);
            }
        }
    }
}

#[derive(Debug, Default)]
struct SpeedWindow {
    /// The time for which the server has waited for the sender.
    waited: Duration,
    /// The size of the body at the start of the window.
    start_bytes: usize,
}

/// Receives one body.
struct Receiver {
    body: Body,
    budget: Arc<BodyBudget>,
    tenants: Vec<TenantId>,
    is_of_member: bool,
    /// The start of the body that is not counted.
    free_bytes: usize,
    reservation: BodyReservation,
    reserved_bytes: usize,
    received_bytes: usize,
    window: SpeedWindow,
}

impl Receiver {
    async fn next_frame(&mut self) -> Result<Option<Frame<Bytes>>, axum::Error> {
        if self.received_bytes == 0 {
            let declared = usize::try_from(self.body.size_hint().lower()).unwrap_or(usize::MAX);
            self.check_size(declared)?;
            self.reserve(declared.min(MAX_ADVANCE_BYTES)).await?;
        }
        let Some(frame) = self.read().await? else { return Ok(None) };
        self.received_bytes += frame.data_ref().map_or(0, Bytes::len);
        self.check_size(self.received_bytes)?;
        self.reserve(self.received_bytes).await?;
        Ok(Some(frame))
    }

    fn check_size(&self, bytes: usize) -> Result<(), axum::Error> {
        let max = self.budget.limits.max_body_bytes;
        if bytes <= max || self.is_of_member {
            return Ok(());
        }
        let found = "the body is larger than the memory of the server allows";
        Err(axum::Error::new(Fault::over(FaultId::TooLargeForMemory, found, format_args!("{max} bytes"))))
    }

    /// Waits until the body has memory for its first `bytes`.
    async fn reserve(&mut self, bytes: usize) -> Result<(), axum::Error> {
        let bytes = bytes.saturating_sub(self.free_bytes);
        if bytes <= self.reserved_bytes {
            return Ok(());
        }
        let budget = &self.budget;
        if !self.reservation.is_overdrawn() && !budget.memory.has_room(&self.tenants) {
            let _waiting = budget.waiting.count(1);
            let room = budget.queues.in_order(self.tenants.first(), budget.memory.until_room(&self.tenants));
            let grant = timeout(budget.limits.max_wait, budget.overdraft.acquire(room, self.reserved_bytes > 0)).await;
            if let Grant::Overdraft(permit) = grant.ok().flatten().ok_or_else(|| budget.full())? {
                self.reservation.0.lock().overdraft = Some((budget.overdrawn.empty(), permit));
            }
        }
        self.reservation.set(bytes);
        self.reserved_bytes = bytes;
        Ok(())
    }

    /// Waits for the sender.
    async fn read(&mut self) -> Result<Option<Frame<Bytes>>, axum::Error> {
        loop {
            let started = Instant::now();
            let frame = timeout(SPEED_WINDOW.saturating_sub(self.window.waited), self.body.frame()).await;
            if let Ok(frame) = frame {
                self.window.waited += started.elapsed();
                return frame.transpose();
            }
            if self.is_slow() && self.keeps_others_out() {
                let message = "the body arrives too slowly, and other requests need its room: send it again";
                return Err(axum::Error::new(Fault::of(FaultId::MemoryFull, message)));
            }
            self.window = SpeedWindow { waited: Duration::ZERO, start_bytes: self.received_bytes };
        }
    }

    fn is_slow(&self) -> bool {
        let growth = self.received_bytes - self.window.start_bytes;
        growth < MIN_GROWTH_BYTES.max(self.received_bytes / MIN_GROWTH_SHARE)
    }

    /// A tenant that still has room holds less than each tenant without, so its slow senders stay.
    fn keeps_others_out(&self) -> bool {
        let BodyBudget { memory, requests, waiting, .. } = &*self.budget;
        let has_wanted_memory =
            waiting.used_bytes() > 0 && (self.reservation.is_overdrawn() || !memory.has_room(&self.tenants));
        !self.is_of_member && (has_wanted_memory || !requests.has_room(&self.tenants))
    }
}

#[cfg(test)]
mod tests {
    use std::pin::pin;

    use futures::FutureExt;

    use super::*;

    const LIMITS: BodyLimits =
        BodyLimits { shared_bytes: 100, max_body_bytes: 1000, max_requests: 8, max_wait: Duration::from_secs(5) };

    fn budget() -> Arc<BodyBudget> {
        BodyBudget::new(&Budget::unlimited(), LIMITS)
    }

    fn tenant(name: &str) -> [TenantId; 1] {
        [TenantId::parse(name).unwrap()]
    }

    fn pieces(sizes: &[usize]) -> impl futures::Stream<Item = Result<Bytes, Fault>> + use<> {
        stream::iter(Vec::from_iter(sizes.iter().map(|size| Ok(Bytes::from(vec![0; *size])))))
    }

    fn body(sizes: &[usize]) -> Body {
        Body::from_stream(pieces(sizes))
    }

    fn stalled(sizes: &[usize]) -> Body {
        Body::from_stream(pieces(sizes).chain(stream::pending()))
    }

    async fn read(body: Body) -> Result<usize, FaultId> {
        match body.collect().await {
            Ok(whole) => Ok(whole.to_bytes().len()),
            Err(e) => Err(crate::body::fault_in(&e).expect("a fault of the server").id),
        }
    }

    /// Returns the reservation of a request that has not got its response yet.
    async fn upload(budget: &Arc<BodyBudget>, name: &str, body: Body) -> Result<BodyReservation, FaultId> {
        let (body, reservation) = budget.limit(&tenant(name), Access::Write, body).map_err(|fault| fault.id)?;
        read(body).await.map(|_| reservation)
    }

    #[tokio::test(start_paused = true)]
    async fn a_tenant_waits_for_its_own_bodies_and_leaves_room_for_others() {
        let budget = budget();
        let first = upload(&budget, "a", body(&[60])).await.unwrap();
        assert_eq!(upload(&budget, "a", body(&[1])).await.unwrap_err(), FaultId::MemoryFull);
        assert!(upload(&budget, "b", body(&[30])).await.is_ok());
        let (second, ()) = tokio::join!(biased; upload(&budget, "a", body(&[1])), async { drop(first) });
        drop(second.unwrap());
        assert_eq!((budget.memory.budget().used_bytes(), budget.requests.budget().used_bytes()), (0, 0));
    }

    #[tokio::test(start_paused = true)]
    async fn a_large_body_leaves_the_shared_memory_and_has_a_maximum() {
        let budget = budget();
        let large = upload(&budget, "a", body(&[70, 70, 860])).await.unwrap();
        assert_eq!((budget.memory.budget().used_bytes(), budget.overdrawn.used_bytes()), (0, 1000));
        assert_eq!(upload(&budget, "a", body(&[70, 70])).await.unwrap_err(), FaultId::MemoryFull);
        drop(large);
        for too_large in [body(&[70, 931]), Body::from(vec![0; 1001])] {
            assert_eq!(upload(&budget, "a", too_large).await.unwrap_err(), FaultId::TooLargeForMemory);
        }
    }

    #[tokio::test(start_paused = true)]
    async fn bodies_that_hold_memory_and_need_more_do_not_deadlock() {
        let budget = budget();
        let growing = async |name: &str| {
            let rest = stream::once(tokio::time::sleep(Duration::from_secs(1))).flat_map(|()| pieces(&[90, 90]));
            upload(&budget, name, Body::from_stream(pieces(&[25]).chain(rest))).await.is_ok()
        };
        assert_eq!(tokio::join!(growing("a"), growing("b"), growing("c"), growing("d")), (true, true, true, true));
    }

    #[tokio::test(start_paused = true)]
    async fn a_slow_body_is_ended_only_if_it_keeps_others_out() {
        for sizes in [&[60][..], &[60, 500]] {
            let budget = budget();
            let mut of_a = pin!(upload(&budget, "a", stalled(sizes)));
            let mut of_b = pin!(upload(&budget, "b", stalled(&[5])));
            assert!(timeout(Duration::from_secs(60), &mut of_a).await.is_err(), "no request waits");
            assert!((&mut of_b).now_or_never().is_none());
            let waiting = async { tokio::join!(of_a, upload(&budget, "a", body(&[60, 60]))) };
            let (slow, fast) = tokio::select! {
                both = waiting => both,
                _ = of_b => panic!("the body of a tenant with room was ended"),
            };
            assert_eq!((slow.unwrap_err(), fast.is_ok()), (FaultId::MemoryFull, true));
        }
    }

    #[tokio::test(start_paused = true)]
    async fn a_tenant_has_at_most_half_of_the_requests() {
        let budget = budget();
        let mut of_a =
            Vec::from_iter((0..8).map_while(|_| budget.limit(&tenant("a"), Access::Write, stalled(&[])).ok()));
        assert_eq!(of_a.len(), 4);
        assert!(upload(&budget, "b", body(&[1])).await.is_ok());
        let (silent, _reservation) = of_a.remove(0);
        assert_eq!(read(silent).await, Err(FaultId::MemoryFull));
    }

    #[tokio::test(start_paused = true)]
    async fn small_queries_and_calls_of_members_always_have_room() {
        let budget = budget();
        let _all = upload(&budget, "a", body(&[100])).await.unwrap();
        let (call, _reservation) = budget.limit_call(body(&[MEMBER_FREE_BYTES]));
        assert_eq!(read(call).await, Ok(MEMBER_FREE_BYTES));
        let (query, _reservation) = budget.limit(&tenant("a"), Access::Read, body(&[500])).unwrap();
        assert_eq!(read(query).await, Ok(500));
    }
}
