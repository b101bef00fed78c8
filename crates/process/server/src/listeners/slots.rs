//! Limits the open connections of a port, so that clients can take neither the memory, nor the files of the log, nor the way to `/ready`.
//!
//! The last tenth of the slots is kept in motion: a connection there ends with its response, and gets no work if all others
//! are busy. If even that tenth is taken, idle connections are closed, but not those of established senders: that would race
//! with their next push. They go only if slow requests hold that tenth.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, AtomicUsize, Ordering};
use std::time::Duration;

use flamestore_model::{Fault, FaultId};
use tokio::sync::{Notify, OwnedSemaphorePermit, Semaphore, SemaphorePermit, watch};
use tokio::time::{Instant, sleep, timeout};

use super::PortReport;
use super::limits::PortLimits;

/// A new connection has this long to send its request.
const MIN_IDLE: Duration = Duration::from_secs(1);
/// A connection that was asked to close may still have data to send. After this time, another one is asked.
const CLOSE_WAIT: Duration = Duration::from_millis(10);
/// If no slot has become free in this time, the spare ones have slow requests.
const MAX_WAIT: Duration = Duration::from_secs(2);

#[derive(Debug)]
pub(crate) struct ConnectionSlots {
    free: Arc<Semaphore>,
    max: usize,
    spare: usize,
    /// The limit that has set `max`.
    set_by: &'static str,
    /// The permits for wide HTTP/2 windows.
    wide: Semaphore,
    refused: AtomicU64,
    waited: AtomicU64,
    /// The connections with a request in progress.
    busy: AtomicUsize,
    /// Idle connections wait for this, the oldest first.
    is_wanted: Notify,
    /// The same for those of established senders.
    is_needed: Notify,
    /// A connection has waited for [`MAX_WAIT`], and none has found a free slot since.
    is_stalled: AtomicBool,
}

impl ConnectionSlots {
    pub(crate) fn new(limits: PortLimits) -> Arc<Self> {
        let max = limits.max_connections.clamp(1, Semaphore::MAX_PERMITS);
        let free = Arc::new(Semaphore::new(max));
        Arc::new(ConnectionSlots {
            free,
            max,
            spare: max / 10,
            set_by: limits.set_by,
            wide: Semaphore::new(limits.max_wide.min(max)),
            refused: 0.into(),
            waited: 0.into(),
            busy: 0.into(),
            is_wanted: Notify::new(),
            is_needed: Notify::new(),
            is_stalled: false.into(),
        })
    }

    /// Closes idle connections until a slot is free.
    pub(crate) async fn acquire(&self) -> OwnedSemaphorePermit {
        if self.is_crowded() {
            tracing::warn!(
                limit = self.max,
                busy = self.busy.load(Ordering::Relaxed),
                "a port is near its limit of connections, so it closes them early and may refuse requests: raise {}, or add \
                 distributors",
                self.set_by
            );
        }
        if let Ok(permit) = self.free.clone().try_acquire_owned() {
            self.is_stalled.store(false, Ordering::Relaxed);
            return permit;
        }
        self.waited.fetch_add(1, Ordering::Relaxed);
        let stalled_at = Instant::now() + MAX_WAIT;
        loop {
            self.is_wanted.notify_one();
            if Instant::now() >= stalled_at {
                self.is_stalled.store(true, Ordering::Relaxed);
            }
            if self.is_stalled.load(Ordering::Relaxed) {
                self.is_needed.notify_one();
            }
            if let Ok(Ok(permit)) = timeout(CLOSE_WAIT, self.free.clone().acquire_owned()).await {
                return permit;
            }
        }
    }

    /// Whether connections should end with their next response.
    pub(crate) fn is_crowded(&self) -> bool {
        self.free.available_permits() < self.spare
    }

    /// Refuses a request if too many connections are busy.
    pub(crate) fn admit(&self) -> Result<(), Fault> {
        let limit = self.max - self.spare;
        if self.busy.load(Ordering::Relaxed) <= limit {
            return Ok(());
        }
        self.refused.fetch_add(1, Ordering::Relaxed);
        let message =
            format!("{limit} connections of this port have a request in progress: try again, or raise {}", self.set_by);
        Err(Fault::of(FaultId::Overloaded, message))
    }

    /// Returns the permit for a wide HTTP/2 window, if one is free.
    pub(crate) fn try_widen(&self) -> Option<SemaphorePermit<'_>> {
        self.wide.try_acquire().ok()
    }

    pub(crate) fn take_report(&self, port: &'static str) -> PortReport {
        PortReport {
            port,
            max_connections: self.max,
            refused_requests: self.refused.swap(0, Ordering::Relaxed),
            waited_connections: self.waited.swap(0, Ordering::Relaxed),
        }
    }
}

/// Counts the requests in progress on one connection.
#[derive(Debug, Clone)]
pub(crate) struct ActiveRequests {
    count: watch::Sender<usize>,
    pub(crate) slots: Arc<ConnectionSlots>,
}

impl ActiveRequests {
    pub(crate) fn new(slots: Arc<ConnectionSlots>) -> Self {
        ActiveRequests { count: watch::Sender::new(0), slots }
    }

    /// Counts a request until the result is dropped.
    pub(crate) fn start(&self) -> ActiveRequest {
        self.count.send_modify(|count| {
            self.slots.busy.fetch_add(usize::from(*count == 0), Ordering::Relaxed);
            *count += 1;
        });
        ActiveRequest(self.clone())
    }

    pub(crate) fn is_active(&self) -> bool {
        *self.count.borrow() > 0
    }

    /// Returns when no request has been in progress for `max_idle`.
    pub(crate) async fn idle_for(&self, max_idle: Duration) {
        self.idle_during(|| sleep(max_idle)).await;
    }

    /// Returns when the connection is idle, and a new one needs its slot. Unless that is a spare one, its first request secures it.
    pub(crate) async fn until_displaced(&self, has_spare_slot: bool) {
        let wanted = || notified_when_idle(&self.slots.is_wanted);
        if has_spare_slot {
            return self.idle_during(wanted).await;
        }
        let mut count = self.count.subscribe();
        tokio::select! {
            biased;
            _ = count.changed() => self.idle_during(|| notified_when_idle(&self.slots.is_needed)).await,
            () = wanted() => {}
        }
    }

    /// Starts `wait` again after each request, and returns when it ends.
    async fn idle_during<F: Future<Output = ()>>(&self, wait: impl Fn() -> F) {
        let mut count = self.count.subscribe();
        loop {
            let is_idle = *count.borrow_and_update() == 0;
            tokio::select! {
                biased;
                _ = count.changed() => {}
                () = wait(), if is_idle => return,
            }
        }
    }
}

async fn notified_when_idle(notify: &Notify) {
    sleep(MIN_IDLE).await;
    notify.notified().await;
}

/// A request in progress. Drop it after the response.
#[derive(Debug)]
pub(crate) struct ActiveRequest(ActiveRequests);

impl Drop for ActiveRequest {
    fn drop(&mut self) {
        let ActiveRequests { count, slots } = &self.0;
        count.send_modify(|count| {
            *count -= 1;
            slots.busy.fetch_sub(usize::from(*count == 0), Ordering::Relaxed);
        });
    }
}
