//! A queue that limits concurrent queries and schedules tenants fairly.

use std::collections::{BTreeMap, VecDeque};
use std::fmt;
use std::sync::Arc;

use flamestore_clock::Clock;
use flamestore_model::{Fault, FaultId, TenantId};
use parking_lot::Mutex;
use tokio::sync::oneshot;

/// `Retry-After` of refused queries.
const RETRY_AFTER_SECS: u32 = 1;

const NANOS_PER_SECOND: f64 = 1e9;

/// Receives the state of a queue.
pub trait QueueObserver: Send + Sync {
    /// Called after each change with the number of running and waiting queries.
    fn busy(&self, _running: usize, _waiting: usize) {}
    /// Called when a query starts, with the time that it has waited.
    fn waited(&self, _seconds: f64) {}
}

/// Ignores all events.
impl QueueObserver for () {}

/// Runs a limited number of queries at a time. Waiting queries are scheduled round-robin over tenants, so that a tenant
/// with many queries does not delay the others. A multi-tenant query is queued under each tenant and starts when any of
/// them is scheduled. If the queue is full, a new query of a tenant with few waiting queries displaces the last one of
/// the tenant with the most.
pub struct QueryQueue {
    /// `querier.max_queued`
    max_waiting: usize,
    state: Mutex<State>,
    clock: Arc<dyn Clock>,
    observer: Arc<dyn QueueObserver>,
}

#[derive(Debug, Default)]
struct State {
    running: usize,
    max_running: usize,
    /// Waiting queries by number. Numbers have the order of arrival.
    waiting: BTreeMap<u64, oneshot::Sender<QueryPermit>>,
    next_number: u64,
    /// Numbers of waiting queries by tenant; the first tenant is scheduled next. A multi-tenant query is in several
    /// queues, and can remain in some of them after it has started.
    queues: VecDeque<(TenantId, VecDeque<u64>)>,
}

/// Permission to run one query. Dropping it starts the next one.
pub struct QueryPermit(Option<Arc<QueryQueue>>);

impl fmt::Debug for QueryQueue {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "QueryQueue({} waiting at most)", self.max_waiting)
    }
}

impl fmt::Debug for QueryPermit {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("QueryPermit")
    }
}

impl QueryQueue {
    /// A limit of 0 counts as 1.
    pub fn new(
        max_running: usize,
        max_waiting: usize,
        clock: Arc<dyn Clock>,
        observer: Arc<dyn QueueObserver>,
    ) -> Arc<Self> {
        let state = Mutex::new(State { max_running: max_running.max(1), ..State::default() });
        Arc::new(QueryQueue { max_waiting, state, clock, observer })
    }

    /// Changes the number of queries that can run. Those that run already continue.
    pub fn resize(self: &Arc<Self>, max_running: usize) {
        let mut state = self.state.lock();
        if std::mem::replace(&mut state.max_running, max_running.max(1)) < max_running {
            self.start_waiting(&mut state);
        }
    }

    /// Waits until a query of these tenants may run. Dropping the future leaves the queue.
    ///
    /// # Errors
    /// `Unavailable` if the queue is full and no other tenant has more waiting queries.
    pub async fn acquire(self: &Arc<Self>, tenants: &[TenantId]) -> Result<QueryPermit, Fault> {
        let started_nanos = self.clock.monotonic_nanos();
        let (sender, permit) = oneshot::channel();
        {
            let mut state = self.state.lock();
            if state.running < state.max_running {
                state.running += 1;
                self.report(&mut state);
                self.observer.waited(0.0);
                return Ok(QueryPermit(Some(self.clone())));
            }
            if state.waiting.len() >= self.max_waiting {
                state.remove_cancelled();
            }
            if state.waiting.len() >= self.max_waiting && !state.displace_last(tenants) {
                return Err(self.full(state.max_running));
            }
            state.enqueue(tenants, sender);
            self.report(&mut state);
        }
        let permit = permit.await.map_err(|_| self.full(self.running()))?;
        self.observer.waited(self.clock.monotonic_nanos().saturating_sub(started_nanos) as f64 / NANOS_PER_SECOND);
        Ok(permit)
    }

    /// Returns the number of running queries.
    pub fn running(&self) -> usize {
        self.state.lock().running
    }

    fn full(&self, running: usize) -> Fault {
        let waiting = self.max_waiting;
        let found = format_args!("{running} queries are running and {waiting} are waiting");
        Fault::over(FaultId::TooManyQueries, found, waiting).again_after(RETRY_AFTER_SECS)
    }

    fn report(&self, state: &mut State) {
        state.remove_cancelled();
        self.observer.busy(state.running, state.waiting.len());
    }

    /// Gives the free permits to waiting queries.
    fn start_waiting(self: &Arc<Self>, state: &mut State) {
        while state.running < state.max_running
            && let Some((tenant, mut queue)) = state.queues.pop_front()
        {
            let first = std::iter::from_fn(|| queue.pop_front()).find_map(|number| state.waiting.remove(&number));
            if !queue.is_empty() {
                state.queues.push_back((tenant, queue));
            }
            let Some(first) = first else { continue };
            match first.send(QueryPermit(Some(self.clone()))) {
                Ok(()) => state.running += 1,
                // The query was cancelled, so the next one gets the permit.
                Err(mut unused) => drop(unused.0.take()),
            }
        }
        self.report(state);
    }
}

impl Drop for QueryPermit {
    fn drop(&mut self) {
        if let Some(queue) = self.0.take() {
            let mut state = queue.state.lock();
            state.running -= 1;
            queue.start_waiting(&mut state);
        }
    }
}

impl State {
    fn enqueue(&mut self, tenants: &[TenantId], sender: oneshot::Sender<QueryPermit>) {
        let number = self.next_number;
        self.next_number += 1;
        self.waiting.insert(number, sender);
        for tenant in tenants {
            match self.queues.iter_mut().find(|(known, _)| known == tenant) {
                Some((_, queue)) => queue.push_back(number),
                None => self.queues.push_back((tenant.clone(), VecDeque::from([number]))),
            }
        }
    }

    /// Makes space for a query of these tenants by refusing the last query of the longest queue. Returns false if the
    /// queue of these tenants would then be longer than that one.
    fn displace_last(&mut self, tenants: &[TenantId]) -> bool {
        let queues = self.queues.iter().filter(|(tenant, _)| tenants.contains(tenant));
        let own = queues.map(|(_, queue)| queue.len()).max().unwrap_or(0);
        let Some((_, longest)) = self.queues.iter_mut().max_by_key(|(_, queue)| queue.len()) else { return false };
        if longest.len() < own + 2 {
            return false;
        }
        // Dropping the sender refuses the waiting query.
        longest.pop_back().and_then(|last| self.waiting.remove(&last)).is_some()
    }

    fn remove_cancelled(&mut self) {
        self.waiting.retain(|_, waiting| !waiting.is_closed());
        for (_, queue) in &mut self.queues {
            queue.retain(|number| self.waiting.contains_key(number));
        }
        self.queues.retain(|(_, queue)| !queue.is_empty());
    }
}

#[cfg(test)]
mod tests {
    use std::task::Poll;

    use flamestore_clock::ManualClock;
    use futures::future::{BoxFuture, FutureExt, poll_immediate};

    use super::*;

    /// Records the last numbers of running and waiting queries, and all waiting times.
    #[derive(Default)]
    struct Recorder(Mutex<(usize, usize)>, Mutex<Vec<f64>>);

    impl QueueObserver for Recorder {
        fn busy(&self, running: usize, waiting: usize) {
            *self.0.lock() = (running, waiting);
        }

        fn waited(&self, seconds: f64) {
            self.1.lock().push(seconds);
        }
    }

    fn queue(max_waiting: usize) -> (Arc<QueryQueue>, Arc<Recorder>, Arc<ManualClock>) {
        let (recorder, clock) = (Arc::new(Recorder::default()), ManualClock::at_nanos(0));
        (QueryQueue::new(1, max_waiting, clock.clone(), recorder.clone()), recorder, clock)
    }

    fn tenants(names: &str) -> Vec<TenantId> {
        TenantId::parse_many(names).unwrap()
    }

    /// Starts a query, which has to wait for its permit.
    async fn enqueue(queue: &Arc<QueryQueue>, name: &'static str) -> BoxFuture<'static, Result<QueryPermit, Fault>> {
        let queue = queue.clone();
        let mut acquire = async move { queue.acquire(&tenants(name)).await }.boxed();
        assert!(poll_immediate(&mut acquire).await.is_none(), "the query started without waiting");
        acquire
    }

    async fn permit_of(acquire: &mut BoxFuture<'static, Result<QueryPermit, Fault>>) -> Option<QueryPermit> {
        std::future::poll_fn(|cx| match acquire.poll_unpin(cx) {
            Poll::Ready(permit) => Poll::Ready(Some(permit.unwrap())),
            Poll::Pending => Poll::Ready(None),
        })
        .await
    }

    #[tokio::test]
    async fn tenants_are_scheduled_round_robin() {
        let (queue, recorder, clock) = queue(10);
        let running = queue.acquire(&tenants("a")).await.unwrap();
        let (mut a1, mut a2, mut b) =
            (enqueue(&queue, "a").await, enqueue(&queue, "a").await, enqueue(&queue, "b").await);
        assert_eq!(*recorder.0.lock(), (1, 3));
        clock.advance(std::time::Duration::from_secs(2));
        drop(running);
        let first = permit_of(&mut a1).await.unwrap();
        assert!(permit_of(&mut a2).await.is_none() && permit_of(&mut b).await.is_none());
        drop(first);
        let second = permit_of(&mut b).await.unwrap();
        assert!(permit_of(&mut a2).await.is_none());
        drop(second);
        assert!(permit_of(&mut a2).await.is_some());
        assert_eq!(*recorder.0.lock(), (0, 0));
        assert_eq!(*recorder.1.lock(), [0.0, 2.0, 2.0, 2.0]);
    }

    #[tokio::test]
    async fn a_multi_tenant_query_starts_when_any_of_its_tenants_is_scheduled() {
        let (queue, recorder, _) = queue(10);
        let running = queue.acquire(&tenants("a")).await.unwrap();
        let (mut a1, mut a2) = (enqueue(&queue, "a").await, enqueue(&queue, "a").await);
        let mut both = enqueue(&queue, "a|b").await;
        let mut b = enqueue(&queue, "b").await;
        assert_eq!(*recorder.0.lock(), (1, 4));
        drop(running);
        let first = permit_of(&mut a1).await.unwrap();
        assert!(permit_of(&mut both).await.is_none());
        drop(first);
        // Tenant b is scheduled, and this is its first query.
        let second = permit_of(&mut both).await.unwrap();
        assert!(permit_of(&mut a2).await.is_none() && permit_of(&mut b).await.is_none());
        drop(second);
        let third = permit_of(&mut a2).await.unwrap();
        drop(third);
        assert!(permit_of(&mut b).await.is_some());
        assert_eq!(*recorder.0.lock(), (0, 0));
        assert!(queue.state.lock().queues.is_empty(), "the query was removed from all queues");
    }

    #[tokio::test]
    async fn a_multi_tenant_query_counts_once_and_leaves_all_queues_when_cancelled() {
        let (queue, recorder, _) = queue(2);
        let running = queue.acquire(&tenants("a")).await.unwrap();
        let cancelled = enqueue(&queue, "a|b|c").await;
        let mut c = enqueue(&queue, "c").await;
        assert_eq!(*recorder.0.lock(), (1, 2));
        assert!(queue.acquire(&tenants("b")).await.is_err());
        drop(cancelled);
        let mut b = enqueue(&queue, "b").await;
        drop(running);
        let first = permit_of(&mut c).await.unwrap();
        drop(first);
        assert!(permit_of(&mut b).await.is_some());
    }

    #[tokio::test]
    async fn a_full_queue_refuses_queries_and_names_its_limit() {
        let (queue, ..) = queue(1);
        let running = queue.acquire(&tenants("a")).await.unwrap();
        let waiting = enqueue(&queue, "a").await;
        let fault = queue.acquire(&tenants("b")).await.unwrap_err();
        assert_eq!(fault.kind, flamestore_model::Kind::Unavailable);
        assert!(fault.message.contains("querier.max_queued"), "{fault}");
        assert_eq!(fault.again_after_secs, Some(RETRY_AFTER_SECS));
        // A cancelled query leaves the queue.
        drop(waiting);
        let mut other = enqueue(&queue, "b").await;
        drop(running);
        assert!(permit_of(&mut other).await.is_some());
    }

    #[tokio::test]
    async fn queries_of_other_tenants_displace_those_of_the_longest_queue() {
        let (queue, recorder, _) = queue(4);
        let running = queue.acquire(&tenants("a")).await.unwrap();
        let mut a = vec![];
        for _ in 0..4 {
            a.push(enqueue(&queue, "a").await);
        }
        let mut b = [enqueue(&queue, "b").await, enqueue(&queue, "b").await];
        // Both tenants have two queries, so neither can displace a query of the other.
        for name in ["a", "b"] {
            assert!(queue.acquire(&tenants(name)).await.is_err());
        }
        for _ in 0..2 {
            let fault = a.pop().unwrap().await.unwrap_err();
            assert_eq!(fault.id, FaultId::TooManyQueries, "the last queries are refused");
        }
        assert_eq!(*recorder.0.lock(), (1, 4));
        drop(running);
        for acquire in [&mut a[0], &mut b[0]].into_iter() {
            drop(permit_of(acquire).await.unwrap());
        }
    }

    #[tokio::test]
    async fn the_permit_of_a_cancelled_query_is_released() {
        let (queue, ..) = queue(10);
        let running = queue.acquire(&tenants("a")).await.unwrap();
        let (permitted, cancelled) = (enqueue(&queue, "a").await, enqueue(&queue, "a").await);
        drop(cancelled);
        drop(running);
        // This query is cancelled after its permit was sent.
        drop(permitted);
        assert!(poll_immediate(queue.acquire(&tenants("a"))).await.unwrap().is_ok());
        assert_eq!(queue.state.lock().running, 0);
    }
}
