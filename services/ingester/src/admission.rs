//! Admits the pushes of other processes before they are decoded, so that an overload costs only its excess.
//!
//! A few pushes are decoded at a time. The others wait in a queue that gives each tenant an equal share of the bytes
//! (self-clocked fair queueing). A push whose turn would come too late for its caller is refused at once.

use std::collections::VecDeque;
use std::sync::Arc;
use std::time::Duration;

use flamestore_clock::Clock;
use flamestore_model::{Fault, FaultId, TenantId};
use parking_lot::Mutex;
use tokio::sync::oneshot;

/// The shares of the time of a caller that a push may be expected to wait, and that it may really wait. The rest is for
/// decoding, memory and the log.
const EXPECTED_WAIT_SHARE: f64 = 0.4;
const MAX_WAIT_SHARE: f64 = 0.6;
const MAX_WAITING: usize = 4096;
/// The weight of all earlier turns in the measured speed, after each turn.
const DECAY: f64 = 0.95;
const RETRY_AFTER_SECS: u32 = 1;

pub(crate) struct Admission {
    slots: usize,
    clock: Arc<dyn Clock>,
    state: Mutex<State>,
}

#[derive(Default)]
struct State {
    running: usize,
    /// Sorted by tag.
    waiting: VecDeque<Waiting>,
    /// The tag of the push that has started last.
    current_tag: u64,
    /// Decaying sums over the finished turns.
    seconds: f64,
    bytes: f64,
}

struct Waiting {
    tenant: TenantId,
    bytes: u64,
    /// The bytes that its tenant will have had with this push, on a scale that all tenants share.
    tag: u64,
    start: oneshot::Sender<Turn>,
}

/// Permission to decode. Dropping it starts the next push.
pub(crate) struct Turn {
    admission: Option<Arc<Admission>>,
    bytes: u64,
    started_nanos: u64,
}

impl Admission {
    pub(crate) fn new(slots: usize, clock: Arc<dyn Clock>) -> Arc<Self> {
        Arc::new(Admission { slots, clock, state: Mutex::default() })
    }

    /// Waits for the turn of a push of `bytes` whose caller waits for `time_left`.
    pub(crate) async fn admit(
        self: &Arc<Self>,
        tenant: &TenantId,
        bytes: u64,
        time_left: Duration,
    ) -> Result<Turn, Fault> {
        let turn = self.enqueue(tenant, bytes, time_left.mul_f64(EXPECTED_WAIT_SHARE))?;
        let max_wait = time_left.mul_f64(MAX_WAIT_SHARE);
        let turn =
            tokio::time::timeout(max_wait, turn).await.ok().and_then(Result::ok).ok_or_else(|| overloaded(max_wait))?;
        // Small profiles are decoded without a pause. Other pushes would then wait in the sockets, unseen by this queue.
        tokio::task::yield_now().await;
        Ok(turn)
    }

    fn enqueue(
        self: &Arc<Self>,
        tenant: &TenantId,
        bytes: u64,
        max_wait: Duration,
    ) -> Result<oneshot::Receiver<Turn>, Fault> {
        let mut state = self.state.lock();
        state.waiting.retain(|push| !push.start.is_closed());
        let own_last = state.waiting.iter().rev().find(|push| push.tenant == *tenant);
        let tag = own_last.map_or(state.current_tag, |push| push.tag) + bytes;
        let position = state.waiting.partition_point(|push| push.tag <= tag);
        let bytes_ahead: u64 = state.waiting.iter().take(position).map(|push| push.bytes).sum();
        let seconds = bytes_ahead as f64 * state.seconds / state.bytes.max(1.0) / self.slots as f64;
        if seconds > max_wait.as_secs_f64() {
            return Err(overloaded(max_wait));
        }
        let (start, turn) = oneshot::channel();
        state.waiting.insert(position, Waiting { tenant: tenant.clone(), bytes, tag, start });
        state.waiting.truncate(MAX_WAITING);
        self.start_waiting(&mut state);
        Ok(turn)
    }

    fn start_waiting(self: &Arc<Self>, state: &mut State) {
        while state.running < self.slots
            && let Some(Waiting { bytes, tag, start, .. }) = state.waiting.pop_front()
        {
            state.current_tag = tag;
            let turn = Turn { admission: Some(self.clone()), bytes, started_nanos: self.clock.monotonic_nanos() };
            match start.send(turn) {
                Ok(()) => state.running += 1,
                // The caller has left. The turn must not take the lock when it is dropped.
                Err(mut unused) => unused.admission = None,
            }
        }
    }
}

impl Drop for Turn {
    fn drop(&mut self) {
        let Some(admission) = self.admission.take() else { return };
        let mut state = admission.state.lock();
        state.seconds = state.seconds * DECAY + admission.clock.since(self.started_nanos).as_secs_f64();
        state.bytes = state.bytes * DECAY + self.bytes as f64;
        state.running -= 1;
        admission.start_waiting(&mut state);
    }
}

fn overloaded(wait: Duration) -> Fault {
    let message = format!(
        "an ingester is overloaded: it needs more than {wait:?} for the pushes before this one; try again later, or add ingesters"
    );
    Fault::of(FaultId::Overloaded, message).again_after(RETRY_AFTER_SECS)
}

#[cfg(test)]
mod tests {
    use flamestore_clock::ManualClock;

    use super::*;

    const SECOND: Duration = Duration::from_secs(1);

    /// One slot, which has needed a second for 1,000 bytes.
    async fn measured() -> Arc<Admission> {
        let clock = ManualClock::at_nanos(0);
        let admission = Admission::new(1, clock.clone());
        let turn = admission.admit(&TenantId::anonymous(), 1000, SECOND).await.unwrap();
        clock.advance(SECOND);
        drop(turn);
        admission
    }

    #[tokio::test]
    async fn the_excess_of_a_tenant_is_refused_at_once_and_a_quiet_tenant_goes_first() {
        let admission = measured().await;
        let [busy, quiet] = ["busy", "quiet"].map(|name| TenantId::parse(name).unwrap());
        let mut pushes: Vec<_> =
            std::iter::from_fn(|| admission.enqueue(&busy, 500, 2 * SECOND).ok()).take(99).collect();
        assert_eq!(pushes.len(), 6, "one runs, and the last has four of half a second before it");
        assert_eq!(admission.enqueue(&busy, 1, 2 * SECOND).err().unwrap().id, FaultId::Overloaded);
        let mut of_quiet = admission.enqueue(&quiet, 400, 2 * SECOND).unwrap();
        drop(pushes.remove(0));
        let turn = of_quiet.try_recv().unwrap();
        assert!(pushes[0].try_recv().is_err());
        drop(turn);
        assert!(pushes[0].try_recv().is_ok());
    }

    #[tokio::test(start_paused = true)]
    async fn a_push_whose_turn_does_not_come_is_refused_before_its_caller_gives_up() {
        let admission = measured().await;
        let tenant = TenantId::anonymous();
        let stuck = admission.admit(&tenant, 1, SECOND).await.unwrap();
        let late = tokio::time::timeout(SECOND, admission.admit(&tenant, 1, SECOND)).await.unwrap();
        assert_eq!(late.err().unwrap().id, FaultId::Overloaded);
        drop(stuck);
        assert!(admission.admit(&tenant, u64::from(u32::MAX), SECOND).await.is_ok(), "a free slot takes any push");
    }
}
