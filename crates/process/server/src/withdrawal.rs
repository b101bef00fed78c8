//! Withdraws a process that fails where its peers succeed: it is cut off, cannot call the members that it needs, or has a
//! wrong clock. It then takes nobody over, and gets no work and is not ready while another member can do its work.
//!
//! Silent members may be dead, and the survivor must then go on. So each fault needs evidence that the others are alive.

mod calls;
mod minority;

use std::time::Duration;

use flamestore_model::Fault;
use flamestore_ring::{Member, MemberState, Role};
use parking_lot::Mutex;

use crate::context::Context;
use calls::Calls;
use minority::Minority;

const INTERVAL: Duration = Duration::from_secs(1);
/// The measured skew is wrong for some heartbeats after a pause of the process, or after a step of its clock.
const SKEW_PATIENCE: Duration = Duration::from_secs(30);
/// Time in which the peers announce a fault that all of them have.
const READY_PATIENCE: Duration = Duration::from_secs(3);

/// The reason why the process is not ready, by the last check.
#[derive(Default)]
pub(crate) struct Standing(Mutex<Option<String>>);

impl Standing {
    pub(crate) fn ready(&self) -> Result<(), Fault> {
        self.0.lock().clone().map_or(Ok(()), |reason| Err(Fault::unavailable(reason)))
    }
}

impl Context {
    /// Returns the difference between the clock of this process and those of the others, if it is too large.
    pub fn clock_error_ms(&self) -> Option<i64> {
        self.cluster.clock_error_ms(&self.me().id)
    }
}

/// The monotonic time since which a condition has held.
#[derive(Default)]
struct Since(Option<u64>);

impl Since {
    /// Returns for how long the condition has held.
    fn update(&mut self, context: &Context, holds: bool) -> Option<Duration> {
        self.0 = holds.then(|| self.0.unwrap_or_else(|| context.clock.monotonic_nanos()));
        self.0.map(|since| context.clock.since(since))
    }
}

/// Works until the future is dropped.
pub(crate) async fn run(context: &Context) {
    if context.is_standalone {
        return std::future::pending().await;
    }
    let mut calls = Calls::default();
    let mut minority = Minority::default();
    let mut skewed = Since::default();
    let mut withdrawn = Since::default();
    loop {
        let me = context.me();
        let cut_off = minority.check(context).await;
        let failing_calls = calls.check(context, &me).await;
        let error_ms = context.clock_error_ms();
        let is_lasting = skewed.update(context, error_ms.is_some()).is_some_and(|time| time >= SKEW_PATIENCE);
        let wrong_clock = match error_ms {
            Some(ms) if is_lasting => Some(format!("its clock differs from those of the others by {} s", ms / 1000)),
            _ => None,
        };
        let is_cut_off = cut_off.is_some();
        let reason = cut_off.or(failing_calls).or(wrong_clock);
        if reason.is_some() != me.is_withdrawn {
            match &reason {
                Some(reason) => {
                    tracing::warn!("this process withdraws, so that others get its work if they can: {reason}")
                }
                None => tracing::info!("this process takes work again"),
            }
            context.membership.announce_withdrawal(reason.is_some()).await;
        }
        let is_known = withdrawn.update(context, reason.is_some()).is_some_and(|time| time >= READY_PATIENCE);
        let unready = reason.map(|reason| format!("this process has withdrawn: {reason}"));
        let unready =
            unready.filter(|_| is_known || calls.has_never_worked()).or_else(|| calls.failure_at_start(context));
        *context.standing.0.lock() = unready.filter(|_| is_cut_off || is_replaceable(context, &me));
        tokio::time::sleep(INTERVAL).await;
    }
}

/// Returns whether each role of this process has another member that works.
fn is_replaceable(context: &Context, me: &Member) -> bool {
    let works = |other: &Member| other.id != me.id && other.state == MemberState::Active && !other.is_withdrawn;
    me.roles.iter().all(|role: &Role| context.cluster.healthy(*role).iter().any(works))
}
