//! Limits the total memory for decoding uploads and the number of large uploads that are decoded concurrently. Decoding
//! a large upload blocks a thread for milliseconds, so it runs on the blocking thread pool.

use std::fmt;
use std::panic::resume_unwind;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Duration;

use flamestore_model::{Fault, FaultId, TenantId};
use parking_lot::Mutex;
use tokio::sync::{OwnedSemaphorePermit, Semaphore};

use crate::budget::{Budget, Reservation};
use crate::overdraft::{Grant, Overdraft};
use crate::tenant_queues::TenantQueues;

/// Maximum memory of work that runs on the calling thread. For small work, moving it to another thread costs as much as
/// the work itself.
pub const MAX_INLINE_BYTES: usize = 2 << 20;
/// Minimum size limit of the first attempt, so that small uploads are never decoded twice.
const MIN_LIMIT_BYTES: usize = 64 << 10;
/// Factor by which the size limit grows after an attempt for which it was too small.
const LIMIT_GROWTH: usize = 4;
/// The fraction of the budget that is reserved for inline work is 1 / `SMALL_SHARE`, so that small pushes do not wait
/// for large ones.
const SMALL_SHARE: usize = 4;
/// Memory that one semaphore permit represents.
const PERMIT_BYTES: usize = 1 << 10;
/// One request may take the budget of the process divided by this number. That fits into the quarter of the memory limit
/// that belongs to no budget.
const REQUEST_SHARE: usize = 3;
/// In a small process it may take this much, which is what a profile of the default maximum size can need.
const SMALL_PROCESS_REQUEST_BYTES: usize = 64 << 20;
/// A process below the supported memory limit still accepts ordinary profiles.
const MIN_REQUEST_BYTES: usize = 16 << 20;

/// The memory budget of the process for decoding uploads.
#[derive(Debug)]
pub struct DecodeBudget {
    small: Pool,
    large: Pool,
    /// Small work waits in the semaphore alone. New work would otherwise take the permits before a queue has moved up.
    large_queues: TenantQueues,
    large_permits: Arc<Semaphore>,
    overdraft: Overdraft,
    /// The true size of all large work, including that beyond the pool. Its limit is also that of one request.
    ceiling: Budget,
    /// The same memory with another queue: the request with the overdraft must not wait behind one that waits for it.
    overdraft_ceiling: Budget,
    max_bytes: usize,
    max_wait: Duration,
    /// The budget of the process, which counts the reserved memory.
    counted: Budget,
}

#[derive(Debug)]
struct Pool {
    budget: Arc<Semaphore>,
    permits: u32,
}

impl Pool {
    fn new(bytes: usize) -> Self {
        let permits = u32::try_from(bytes / PERMIT_BYTES).unwrap_or(u32::MAX).max(1);
        Pool { budget: Arc::new(Semaphore::new(permits as usize)), permits }
    }

    /// Returns the number of permits for an amount of memory. Work larger than the pool needs all permits, so it runs
    /// alone.
    fn permits(&self, bytes: usize) -> u32 {
        u32::try_from(bytes.div_ceil(PERMIT_BYTES)).unwrap_or(u32::MAX).min(self.permits)
    }
}

impl DecodeBudget {
    /// Limits the memory to `max_bytes` and the number of concurrently decoded large uploads to `max_large`. One
    /// request at a time may exceed the memory limit, to prevent a deadlock. Requests that wait longer than `max_wait`
    /// fail with `Unavailable`.
    pub fn new(max_bytes: usize, max_large: usize, max_wait: Duration) -> Arc<Self> {
        Self::within(&Budget::unlimited(), max_bytes, max_large, max_wait)
    }

    /// Like [`DecodeBudget::new`], and also counts the memory in a budget of the process. The size of that one limits
    /// what a single request may take.
    pub fn within(counted: &Budget, max_bytes: usize, max_large: usize, max_wait: Duration) -> Arc<Self> {
        let small = max_bytes / SMALL_SHARE;
        let whole = counted.whole_bytes();
        let request_bytes = (whole / REQUEST_SHARE).max(SMALL_PROCESS_REQUEST_BYTES).max(max_bytes);
        let ceiling = Budget::new("ceiling", request_bytes.min(whole).max(MIN_REQUEST_BYTES));
        Arc::new(DecodeBudget {
            small: Pool::new(small),
            large: Pool::new(max_bytes - small),
            large_queues: TenantQueues::default(),
            large_permits: Arc::new(Semaphore::new(max_large.clamp(1, Semaphore::MAX_PERMITS))),
            overdraft: Overdraft::default(),
            overdraft_ceiling: ceiling.part("overdraft", usize::MAX),
            ceiling,
            max_bytes,
            max_wait,
            counted: counted.clone(),
        })
    }

    /// Returns the most memory that decoding one request may take.
    pub fn max_request_bytes(&self) -> usize {
        self.ceiling.max_bytes()
    }

    /// Creates the budget of a request of a member, or of the process itself.
    pub fn request_budget(self: &Arc<Self>) -> RequestBudget {
        self.request_budget_of(None)
    }

    /// Creates the budget of a request. Its large work waits behind at most one request of each other tenant.
    pub fn request_budget_of(self: &Arc<Self>, tenant: Option<TenantId>) -> RequestBudget {
        RequestBudget(Some(Arc::new(RequestState {
            budget: self.clone(),
            tenant,
            held_bytes: Arc::default(),
            overdraft: Mutex::default(),
            kept: Mutex::default(),
        })))
    }

    fn full(&self) -> Fault {
        Fault::of(
            FaultId::MemoryFull,
            format!(
                "decoding other uploads uses all of {} bytes (distributor.max_decoding_bytes), and none became free in {:?}: \
                 send it again in a moment",
                self.max_bytes, self.max_wait
            ),
        )
    }
}

/// The part of a [`DecodeBudget`] that a request uses. The default is unlimited. Cheap to clone.
#[derive(Debug, Clone, Default)]
pub struct RequestBudget(Option<Arc<RequestState>>);

struct RequestState {
    budget: Arc<DecodeBudget>,
    tenant: Option<TenantId>,
    /// The sum of the reservations of the request.
    held_bytes: Arc<AtomicUsize>,
    /// Permit to exceed the budget.
    overdraft: Mutex<Option<OwnedSemaphorePermit>>,
    kept: Mutex<Vec<DecodeReservation>>,
}

impl fmt::Debug for RequestState {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("RequestState").field("held_bytes", &self.held_bytes).finish_non_exhaustive()
    }
}

/// Memory reserved for decoding. It is released on drop.
#[derive(Debug, Default)]
pub struct DecodeReservation {
    permit: Option<OwnedSemaphorePermit>,
    bytes: usize,
    /// The sum of its request.
    held_bytes: Option<Arc<AtomicUsize>>,
    counted: Option<Reservation>,
    ceiling: Option<Reservation>,
}

impl DecodeReservation {
    /// Reduces the reservation to `bytes`.
    fn shrink(&mut self, bytes: usize) {
        if let Some(permit) = &mut self.permit {
            drop(permit.split(permit.num_permits().saturating_sub(bytes.div_ceil(PERMIT_BYTES))));
        }
        for reservation in self.counted.iter_mut().chain(&mut self.ceiling) {
            reservation.shrink_to(bytes);
        }
        let released = self.bytes.saturating_sub(bytes);
        self.bytes -= released;
        if let Some(held_bytes) = &self.held_bytes {
            held_bytes.fetch_sub(released, Ordering::Relaxed);
        }
    }
}

impl Drop for DecodeReservation {
    fn drop(&mut self) {
        if let Some(held_bytes) = &self.held_bytes {
            held_bytes.fetch_sub(self.bytes, Ordering::Relaxed);
        }
    }
}

/// The expected size of an upload before it is decoded.
#[derive(Debug, Clone, Copy)]
pub struct UploadSize {
    /// The declared inflated size. It is the size limit of the first attempt to decode the upload.
    pub bytes: usize,
    /// Maximum inflated size.
    pub max_bytes: usize,
    /// Memory that decoding needs per inflated byte.
    pub memory_per_byte: usize,
}

/// The result of decoding an upload within a size limit.
#[derive(Debug)]
pub enum ReadAttempt<T> {
    /// The decoded value and its size in memory.
    Read(T, usize),
    /// The upload is larger than the limit.
    LimitTooSmall,
    Refused(Fault),
}

impl<T> ReadAttempt<T> {
    /// Converts a result. `too_small` returns whether a fault means that the limit was too small.
    pub fn of(read: Result<(T, usize), Fault>, too_small: impl FnOnce(&Fault) -> bool) -> Self {
        match read {
            Ok((read, held)) => ReadAttempt::Read(read, held),
            Err(fault) if too_small(&fault) => ReadAttempt::LimitTooSmall,
            Err(fault) => ReadAttempt::Refused(fault),
        }
    }
}

impl RequestBudget {
    /// Returns the memory that the request may take beside its reservations.
    pub fn room_bytes(&self) -> usize {
        let Some(request) = &self.0 else { return usize::MAX };
        request.budget.max_request_bytes().saturating_sub(request.held_bytes.load(Ordering::Relaxed))
    }

    /// Runs `work`, which needs `bytes` of memory. Small work runs on the calling thread. `work` returns its result and
    /// the size of the result in memory, to which the reservation is then reduced.
    ///
    /// # Errors
    /// `TooLarge` if the request has no room for the work, and `Unavailable` if the budget stays exhausted.
    pub async fn work<T: Send + 'static>(
        &self,
        bytes: usize,
        work: impl FnOnce() -> (T, usize) + Send + 'static,
    ) -> Result<(T, DecodeReservation), Fault> {
        let room = self.room_bytes();
        if bytes > room {
            let found = format_args!("processing the upload can take {bytes} bytes of memory");
            return Err(Fault::over(FaultId::TooLargeForMemory, found, format_args!("{room} bytes")));
        }
        let inline = bytes <= MAX_INLINE_BYTES;
        let (mut reservation, large_permit) = match &self.0 {
            Some(request) => request.admit(bytes, inline).await?,
            None => (DecodeReservation::default(), None),
        };
        let request_budget = self.clone();
        let work = move || {
            let (done, held) = work();
            reservation.shrink(held);
            drop((large_permit, request_budget));
            (done, reservation)
        };
        if inline {
            return Ok(work());
        }
        tokio::task::spawn_blocking(work).await.map_err(|e| match e.try_into_panic() {
            Ok(panic) => resume_unwind(panic),
            Err(e) => Fault::of(FaultId::Stopping, "the server is stopping: try again in a moment").caused_by(e),
        })
    }

    /// Decodes an upload. `read` gets the declared size as the size limit, and is called again with a larger limit
    /// while it returns [`ReadAttempt::LimitTooSmall`]. It must not return that for the maximum size.
    ///
    /// # Errors
    /// The errors of `read`, `TooLarge` if the request has no room to decode the upload, and `Unavailable` if the budget
    /// stays exhausted.
    pub async fn read<T: Send + 'static>(
        &self,
        size: UploadSize,
        read: impl Fn(usize) -> ReadAttempt<T> + Send + Sync + 'static,
    ) -> Result<(T, DecodeReservation), Fault> {
        let read = Arc::new(read);
        let max_cap = size.max_bytes.min(self.room_bytes() / size.memory_per_byte.max(1));
        let too_large = || {
            let found = "the uncompressed upload is larger than the memory of the server allows";
            Fault::over(FaultId::TooLargeForMemory, found, format_args!("{max_cap} bytes"))
        };
        // A truncated file usually declares more than the maximum. Only `read` can tell it from a large one.
        if max_cap == 0 || (size.bytes > max_cap && size.bytes <= size.max_bytes) {
            return Err(too_large());
        }
        let mut cap = size.bytes.max(MIN_LIMIT_BYTES).min(max_cap);
        loop {
            let reading = read.clone();
            let work = move || match reading(cap) {
                ReadAttempt::Read(read, held) => (Ok(read), held),
                ReadAttempt::LimitTooSmall => (Err(None), 0),
                ReadAttempt::Refused(fault) => (Err(Some(fault)), 0),
            };
            match self.work(cap.saturating_mul(size.memory_per_byte), work).await? {
                (Ok(read), reservation) => return Ok((read, reservation)),
                (Err(Some(fault)), _) => return Err(fault),
                (Err(None), _) if cap == size.max_bytes => {
                    return Err(Fault::internal("the decoder did not reject an upload that exceeds the maximum size"));
                }
                (Err(None), _) if cap == max_cap => return Err(too_large()),
                (Err(None), _) => cap = cap.saturating_mul(LIMIT_GROWTH).min(max_cap),
            }
        }
    }

    /// Keeps a reservation until the response is sent.
    pub fn keep(&self, reservation: DecodeReservation) {
        if let Some(request) = &self.0 {
            request.kept.lock().push(reservation);
        }
    }
}

impl RequestState {
    /// Reserves memory, and then a permit for large work. Work that has this permit never waits for memory, so it
    /// always finishes.
    async fn admit(
        &self,
        bytes: usize,
        inline: bool,
    ) -> Result<(DecodeReservation, Option<OwnedSemaphorePermit>), Fault> {
        let pool = if inline { &self.budget.small } else { &self.budget.large };
        let permits = pool.permits(bytes);
        if inline && let Ok(permit) = pool.budget.clone().try_acquire_many_owned(permits) {
            return Ok((self.reservation(Some(permit), bytes), None));
        }
        // Decoded profiles keep their memory while they wait for the WAL archive, and a few of them fill the small pool.
        // This fails while large work waits, because its waiter holds all free permits.
        if inline && let Ok(permit) = self.budget.large.budget.clone().try_acquire_many_owned(permits) {
            return Ok((self.reservation(Some(permit), bytes), None));
        }
        let waiting = async {
            let mut reservation = self.reserve(pool, bytes, inline).await?;
            if inline {
                return Some((reservation, None));
            }
            let is_overdrawn = self.overdraft.lock().is_some();
            let ceiling = if is_overdrawn { &self.budget.overdraft_ceiling } else { &self.budget.ceiling };
            reservation.ceiling = Some(ceiling.reserve(bytes, self.budget.max_wait).await?);
            let large_permit = self.budget.large_permits.clone().acquire_owned().await.ok()?;
            Some((reservation, Some(large_permit)))
        };
        tokio::time::timeout(self.budget.max_wait, waiting).await.ok().flatten().ok_or_else(|| self.budget.full())
    }

    /// Waits for memory. A request that may exceed the budget needs no permit.
    async fn reserve(&self, pool: &Pool, bytes: usize, inline: bool) -> Option<DecodeReservation> {
        let mut permit = None;
        if self.overdraft.lock().is_none() {
            let growing = self.held_bytes.load(Ordering::Relaxed) > 0;
            let memory = pool.budget.clone().acquire_many_owned(pool.permits(bytes));
            let in_order = async {
                if inline {
                    memory.await
                } else {
                    self.budget.large_queues.in_order(self.tenant.as_ref(), memory).await
                }
            };
            match self.budget.overdraft.acquire(in_order, growing).await? {
                Grant::Memory(memory) => permit = Some(memory.ok()?),
                Grant::Overdraft(overdraft) => *self.overdraft.lock() = Some(overdraft),
            }
        }
        Some(self.reservation(permit, bytes))
    }

    fn reservation(&self, permit: Option<OwnedSemaphorePermit>, bytes: usize) -> DecodeReservation {
        let held = self.held_bytes.fetch_add(bytes, Ordering::Relaxed);
        // A request larger than the budget runs alone, so it counts only as the whole budget. Otherwise its profiles would
        // take the room in the heads for which they then wait.
        let counted = Some(self.budget.counted.count(bytes.min(self.budget.max_bytes.saturating_sub(held))));
        DecodeReservation { permit, bytes, held_bytes: Some(self.held_bytes.clone()), counted, ceiling: None }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const SHORT: Duration = Duration::from_millis(20);
    const LONG: Duration = Duration::from_secs(60);
    const LARGE: usize = MAX_INLINE_BYTES + 1;

    fn free(pool: &Pool) -> u32 {
        pool.budget.available_permits() as u32
    }

    #[tokio::test]
    async fn the_number_of_concurrent_large_uploads_is_limited() {
        let budget = DecodeBudget::new(64 << 20, 2, LONG);
        let inline = std::thread::current().id();
        let (at_once, max_bytes) = (Arc::new(AtomicUsize::new(0)), Arc::new(AtomicUsize::new(0)));
        // The barrier ensures that two run concurrently. A third one would have enough time to start.
        let pair = Arc::new(std::sync::Barrier::new(2));
        let large = || {
            let (request_budget, at_once, max_bytes, pair) =
                (budget.request_budget(), at_once.clone(), max_bytes.clone(), pair.clone());
            tokio::spawn(async move {
                let work = move || {
                    max_bytes.fetch_max(at_once.fetch_add(1, Ordering::SeqCst) + 1, Ordering::SeqCst);
                    pair.wait();
                    std::thread::sleep(Duration::from_millis(5));
                    at_once.fetch_sub(1, Ordering::SeqCst);
                    (std::thread::current().id(), 0)
                };
                request_budget.work(LARGE, work).await.unwrap().0
            })
        };
        let all: Vec<_> = (0..8).map(|_| large()).collect();
        for one in all {
            assert_ne!(one.await.unwrap(), inline);
        }
        assert_eq!(max_bytes.load(Ordering::SeqCst), 2);
        let (small, _) =
            budget.request_budget().work(MAX_INLINE_BYTES, || (std::thread::current().id(), 0)).await.unwrap();
        assert_eq!(small, inline);
    }

    #[tokio::test]
    async fn results_keep_their_memory_and_requests_fail_after_a_timeout() {
        let budget = DecodeBudget::new(16 << 20, 2, SHORT);
        let (request_budget, other) = (budget.request_budget(), budget.request_budget());
        let (_, reservation) = request_budget.work(12 << 20, || ((), 1 << 20)).await.unwrap();
        assert_eq!(free(&budget.large), budget.large.permits - 1024);
        assert_eq!(budget.request_budget().work(12 << 20, || ((), 0)).await.unwrap_err().id, FaultId::MemoryFull);
        let small = other.work(1000, || ((), 0)).await;
        assert!(small.is_ok(), "small work has a separate pool");
        drop(reservation);
        let (_, all) = other.work(1 << 30, || ((), 1 << 30)).await.unwrap();
        assert_eq!(free(&budget.large), 0, "work larger than the pool runs alone");
        let fault = request_budget.work(LARGE, || ((), 0)).await.unwrap_err();
        assert!(fault.message.contains("distributor.max_decoding_bytes"), "{fault}");
        request_budget.keep(all);
        drop(request_budget);
        assert_eq!(free(&budget.large), budget.large.permits, "kept reservations are released with the request");
    }

    #[tokio::test]
    async fn requests_that_hold_memory_and_need_more_do_not_deadlock() {
        let budget = DecodeBudget::new(16 << 20, 1, LONG);
        let gate = Arc::new(tokio::sync::Barrier::new(4));
        let request = |request_budget: RequestBudget| {
            let gate = gate.clone();
            tokio::spawn(async move {
                let mut reservations = vec![request_budget.work(LARGE, || ((), LARGE)).await.unwrap().1];
                gate.wait().await;
                // The total of all requests exceeds the budget.
                for _ in 0..6 {
                    reservations.push(request_budget.work(LARGE, || ((), LARGE)).await.unwrap().1);
                }
            })
        };
        let all: Vec<_> = (0..4).map(|_| request(budget.request_budget())).collect();
        for one in all {
            one.await.unwrap();
        }
        assert_eq!((free(&budget.large), budget.overdraft.available_permits()), (budget.large.permits, 1));
    }

    #[tokio::test]
    async fn an_upload_larger_than_declared_is_decoded_again() {
        let budget = DecodeBudget::new(64 << 20, 1, SHORT);
        let tried = Arc::new(Mutex::new(Vec::new()));
        let size = UploadSize { bytes: 1, max_bytes: 1 << 20, memory_per_byte: 2 };
        let read = |inflated: usize| {
            let (request_budget, tried) = (budget.request_budget(), tried.clone());
            async move {
                let read = move |cap| {
                    tried.lock().push(cap);
                    let fault = || Fault::over(FaultId::ProfileTooLarge, "too large", cap);
                    let read = if inflated > cap { Err(fault()) } else { Ok((inflated, 0)) };
                    ReadAttempt::of(read, |_| cap < size.max_bytes)
                };
                request_budget.read(size, read).await.map(|(size, _)| size)
            }
        };
        assert_eq!(read(1 << 20).await.unwrap(), 1 << 20);
        assert_eq!(std::mem::take(&mut *tried.lock()), [64 << 10, 256 << 10, 1 << 20]);
        let fault = read(2 << 20).await.unwrap_err();
        assert!(fault.message.contains("1048576"), "the message must contain the configured limit: {fault}");
        assert_eq!(free(&budget.small), budget.small.permits);
    }

    /// The budget of a process that manages this many MiB.
    fn in_process(mib: usize, max_wait: Duration) -> Arc<DecodeBudget> {
        DecodeBudget::within(&Budget::new("process", mib << 20), 16 << 20, 2, max_wait)
    }

    #[tokio::test]
    async fn a_request_takes_no_more_than_the_memory_of_the_process_allows() {
        assert_eq!([52, 100, 3000].map(|mib| in_process(mib, LONG).max_request_bytes() >> 20), [52, 64, 1000]);
        let request_budget = in_process(32, LONG).request_budget();
        let (_, held) = request_budget.work(32 << 20, || ((), 16 << 20)).await.unwrap();
        let fault = request_budget.work(17 << 20, || ((), 0)).await.unwrap_err();
        assert_eq!(fault.id, FaultId::TooLargeForMemory);
        // The size is declared correctly, too low, or above every limit.
        for bytes in [2 << 20, 1, usize::MAX] {
            let size = UploadSize { bytes, max_bytes: 64 << 20, memory_per_byte: 16 };
            let read = |cap: usize| if cap < 2 << 20 { ReadAttempt::LimitTooSmall } else { ReadAttempt::Read((), 0) };
            let fault = request_budget.read(size, read).await.unwrap_err();
            assert!(fault.message.ends_with("limit 1048576 bytes: send smaller requests, or raise memory_limit"));
        }
        drop(held);
        assert_eq!(request_budget.room_bytes(), 32 << 20);
    }

    #[tokio::test]
    async fn the_overdraft_waits_while_the_process_has_no_room_for_it() {
        let budget = in_process(32, SHORT);
        let (first, second) = (budget.request_budget(), budget.request_budget());
        let _small = second.work(1000, || ((), 1000)).await.unwrap();
        let (_, large) = first.work(20 << 20, || ((), 20 << 20)).await.unwrap();
        assert_eq!(second.work(20 << 20, || ((), 0)).await.unwrap_err().id, FaultId::MemoryFull);
        drop(large);
        assert!(second.work(20 << 20, || ((), 0)).await.is_ok());
    }

    #[tokio::test]
    async fn a_tenant_does_not_wait_for_all_uploads_of_another() {
        let budget = DecodeBudget::new(16 << 20, 1, LONG);
        let (_, full) = budget.request_budget().work(12 << 20, || ((), 12 << 20)).await.unwrap();
        let order = Arc::new(Mutex::new(Vec::new()));
        let upload = async |tenant: &'static str| {
            let order = order.clone();
            let work = move || {
                order.lock().push(tenant);
                ((), 0)
            };
            budget.request_budget_of(TenantId::parse(tenant).ok()).work(12 << 20, work).await.unwrap();
        };
        tokio::join!(biased; upload("a"), upload("a"), upload("a"), upload("b"), async { drop(full) });
        assert_eq!(*order.lock(), ["a", "b", "a", "a"]);
    }

    #[tokio::test]
    async fn small_work_uses_the_free_memory_of_large_work() {
        let budget = DecodeBudget::new(4 << 20, 1, SHORT);
        let mut held = Vec::new();
        while let Ok((_, reservation)) = budget.request_budget().work(1 << 20, || ((), 1 << 20)).await {
            held.push(reservation);
        }
        assert_eq!(held.len(), 4);
    }

    #[tokio::test]
    async fn a_request_counts_at_most_as_the_whole_budget() {
        let process = Budget::unlimited();
        let request_budget = DecodeBudget::within(&process, 4 << 20, 1, SHORT).request_budget();
        for _ in 0..8 {
            request_budget.keep(request_budget.work(1 << 20, || ((), 1 << 20)).await.unwrap().1);
        }
        assert_eq!(process.used_bytes(), 4 << 20);
    }

    #[tokio::test]
    async fn small_work_is_served_in_the_order_of_its_arrival() {
        let budget = DecodeBudget::new(4 << 20, 1, LONG);
        let (_, full) = budget.request_budget().work(1 << 20, || ((), 1 << 20)).await.unwrap();
        let _large = budget.request_budget().work(3 << 20, || ((), 3 << 20)).await.unwrap();
        let order = Arc::new(Mutex::new(Vec::new()));
        let upload = async |number: usize| {
            let order = order.clone();
            let work = move || {
                order.lock().push(number);
                ((), 0)
            };
            budget.request_budget().work(512 << 10, work).await.unwrap();
        };
        tokio::join!(biased; upload(1), upload(2), async { drop(full) }, upload(3));
        assert_eq!(*order.lock(), [1, 2, 3]);
    }

    #[tokio::test]
    #[should_panic(expected = "a bug")]
    async fn a_panic_reaches_the_caller() {
        drop(RequestBudget::default().work::<()>(LARGE, || panic!("a bug")).await);
    }
}
