//! Joins pushes to one process. While enough calls to it are under way, further pushes wait and are sent together in the
//! next call, which costs both sides less than a call for each. Tenants take turns.

use std::collections::VecDeque;
use std::sync::Arc;
use std::time::Duration;

use flamestore_model::{Fault, FaultId, TenantId};
use flamestore_proto::flamestore::internal::v1 as wire;
use parking_lot::Mutex;
use tokio::sync::oneshot;
use tokio::time::Instant;

use crate::fault;
use crate::peer::Outcome;

/// Concurrent calls to one process. An ingester decodes the profiles of a call one after another, so this is also the
/// number of its cores that one distributor can keep busy.
const MAX_CALLS: usize = 8;
/// The same limit if calls are slow, as when each waits for the bucket. A connection has 250 streams, also for queries.
const MAX_SLOW_CALLS: usize = 192;
/// Size of a joined call, so that no push waits long for the others. A larger push is sent alone.
const MAX_BYTES: usize = 1 << 20;
const MAX_PROFILES: usize = 32;

pub(crate) type PushOutcome = Outcome<Vec<wire::UploadResult>>;

/// The pushes to one process that wait for a call. Their number is limited by the requests that wait for them.
#[derive(Default)]
pub(crate) struct PushQueue {
    state: Mutex<State>,
}

#[derive(Default)]
struct State {
    calls: usize,
    waiting: VecDeque<Waiting>,
}

struct Waiting {
    tenant: TenantId,
    profiles: Vec<wire::Upload>,
    since: Instant,
    outcome: oneshot::Sender<PushOutcome>,
}

impl Waiting {
    fn refuse_as_late(self) {
        let message =
            format!("an ingester is overloaded: all calls to it were in use for {:.1?}", self.since.elapsed());
        let fault = fault::to_wire(&Fault::of(FaultId::Overloaded, message).again_after(1));
        let result = wire::UploadResult { fault: Some(fault), ..Default::default() };
        // A receiver that is gone needs no outcome.
        let _ = self.outcome.send(Outcome::Answered(vec![result; self.profiles.len()]));
    }
}

/// The right to make one call at a time.
pub(crate) struct Caller {
    queue: Arc<PushQueue>,
    is_done: bool,
}

/// Pushes of one tenant that are sent in one call.
pub(crate) struct Batch {
    pub(crate) tenant: TenantId,
    pub(crate) profiles: Vec<wire::Upload>,
    /// The number of profiles and the receiver of each push.
    pushes: Vec<(usize, oneshot::Sender<PushOutcome>)>,
}

impl PushQueue {
    /// Adds a push. If a caller is returned, it must send batches until there are none.
    pub(crate) fn add(
        self: &Arc<Self>,
        tenant: &TenantId,
        profiles: Vec<wire::Upload>,
    ) -> (oneshot::Receiver<PushOutcome>, Option<Caller>) {
        let (outcome, receiver) = oneshot::channel();
        let mut state = self.state.lock();
        state.waiting.push_back(Waiting { tenant: tenant.clone(), profiles, since: Instant::now(), outcome });
        let may_call = state.calls < MAX_CALLS;
        state.calls += usize::from(may_call);
        (receiver, may_call.then(|| Caller { queue: self.clone(), is_done: false }))
    }

    /// Returns another caller for pushes that have waited too long, if any still wait.
    pub(crate) fn extra_caller(self: &Arc<Self>) -> Option<Caller> {
        let mut state = self.state.lock();
        let may_call = !state.waiting.is_empty() && state.calls < MAX_SLOW_CALLS;
        state.calls += usize::from(may_call);
        may_call.then(|| Caller { queue: self.clone(), is_done: false })
    }

    /// Tells the waiting pushes that they were not sent, so that their senders try another process at once.
    pub(crate) fn refuse_waiting(&self, fault: &Fault) {
        let waiting = std::mem::take(&mut self.state.lock().waiting);
        for push in waiting {
            // A receiver that is gone needs no outcome.
            let _ = push.outcome.send(Outcome::NotSent(fault.again()));
        }
    }
}

impl Caller {
    /// Returns the next pushes to send, or ends the caller if there are none. Refuses those that have waited too long.
    pub(crate) fn next(&mut self, max_wait: Duration) -> Option<Batch> {
        let mut state = self.queue.state.lock();
        let now = Instant::now();
        let mut batch: Option<Batch> = None;
        let mut left_over = Vec::new();
        for push in std::mem::take(&mut state.waiting) {
            match &mut batch {
                _ if now - push.since > max_wait => push.refuse_as_late(),
                None => batch = Some(Batch::of(push)),
                Some(batch) if batch.tenant != push.tenant => state.waiting.push_back(push),
                Some(batch) if left_over.is_empty() && batch.has_room_for(&push) => batch.add(push),
                Some(_) => left_over.push(push),
            }
        }
        state.waiting.extend(left_over);
        if batch.is_none() {
            state.calls -= 1;
            self.is_done = true;
        }
        batch
    }
}

impl Drop for Caller {
    /// After a panic, another push can take the place of this caller.
    fn drop(&mut self) {
        if !self.is_done {
            self.queue.state.lock().calls -= 1;
        }
    }
}

impl Batch {
    fn of(Waiting { tenant, profiles, outcome, .. }: Waiting) -> Self {
        Batch { tenant, pushes: vec![(profiles.len(), outcome)], profiles }
    }

    fn has_room_for(&self, push: &Waiting) -> bool {
        self.profiles.len() + push.profiles.len() <= MAX_PROFILES
            && size(&self.profiles) + size(&push.profiles) <= MAX_BYTES
    }

    fn add(&mut self, push: Waiting) {
        self.pushes.push((push.profiles.len(), push.outcome));
        self.profiles.extend(push.profiles);
    }

    /// Gives each push its part of the outcome.
    pub(crate) fn finish(self, mut outcome: PushOutcome) {
        for (profiles, receiver) in self.pushes {
            let own = match &mut outcome {
                Outcome::Answered(results) => Outcome::Answered(results.drain(..profiles.min(results.len())).collect()),
                Outcome::NotSent(fault) => Outcome::NotSent(fault.again()),
                Outcome::Unknown(fault) => Outcome::Unknown(fault.again()),
            };
            // A receiver that is gone needs no outcome.
            let _ = receiver.send(own);
        }
    }
}

fn size(profiles: &[wire::Upload]) -> usize {
    profiles.iter().map(|profile| profile.pprof.len()).sum()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn profiles(count: usize, bytes: usize) -> Vec<wire::Upload> {
        vec![wire::Upload { pprof: vec![0; bytes].into(), ..Default::default() }; count]
    }

    #[test]
    fn pushes_of_one_tenant_wait_together_and_each_gets_its_own_results() {
        let queue = Arc::new(PushQueue::default());
        let tenants = ["a", "a", "b"].map(|name| TenantId::parse(name).unwrap());
        let mut callers: Vec<Caller> = Vec::new();
        for _ in 0..MAX_CALLS {
            let mut caller = queue.add(&tenants[0], Vec::new()).1.unwrap();
            drop(caller.next(Duration::MAX).unwrap());
            callers.push(caller);
        }
        let mut receivers: Vec<_> =
            (1..).zip(&tenants).map(|(count, tenant)| queue.add(tenant, profiles(count, 1))).collect();
        assert!(receivers.iter().all(|(_, caller)| caller.is_none()), "all calls are in use");

        let batch = callers[0].next(Duration::MAX).unwrap();
        assert_eq!((batch.tenant.as_str(), batch.profiles.len()), ("a", 3));
        let result = |text: &str| wire::UploadResult { time_repair: text.into(), ..Default::default() };
        batch.finish(Outcome::Answered(["first", "second", "third"].map(result).into()));
        let mut results = |at: usize| match receivers[at].0.try_recv() {
            Ok(Outcome::Answered(results)) => results.into_iter().map(|r| r.time_repair).collect::<Vec<_>>(),
            other => panic!("{other:?}"),
        };
        assert_eq!((results(0), results(1)), (vec!["first".into()], vec!["second".into(), "third".into()]));

        queue.refuse_waiting(&Fault::invalid("gone"));
        assert!(matches!(receivers[2].0.try_recv(), Ok(Outcome::NotSent(_))));
        assert!(callers[0].next(Duration::MAX).is_none());
        drop(callers);
        assert!(queue.add(&tenants[0], Vec::new()).1.is_some(), "callers that ended or were dropped free their place");
        assert_eq!(queue.state.lock().calls, 0);
    }

    #[tokio::test(start_paused = true)]
    async fn tenants_take_turns_and_late_pushes_are_refused() {
        let queue = Arc::new(PushQueue::default());
        let [busy, quiet] = ["busy", "quiet"].map(|name| TenantId::parse(name).unwrap());
        let (mut late, caller) = queue.add(&busy, profiles(2, 1));
        let mut caller = caller.unwrap();
        tokio::time::advance(Duration::from_secs(2)).await;
        for tenant in [&busy, &busy, &busy, &quiet] {
            drop(queue.add(tenant, profiles(1, MAX_BYTES)));
        }
        let order: Vec<_> = std::iter::from_fn(|| caller.next(Duration::from_secs(1))).map(|it| it.tenant).collect();
        assert_eq!(order, [&busy, &quiet, &busy, &busy].map(Clone::clone));
        let Ok(Outcome::Answered(results)) = late.try_recv() else { panic!("the late push has no results") };
        assert_eq!(Vec::from_iter(results.into_iter().map(|it| it.fault.unwrap().id)), ["overloaded"; 2]);
    }

    #[test]
    fn a_batch_is_limited_in_bytes_and_profiles() {
        let queue = Arc::new(PushQueue::default());
        let tenant = TenantId::anonymous();
        let mut caller = queue.add(&tenant, profiles(1, MAX_BYTES * 2)).1.unwrap();
        for (count, bytes) in [(1, MAX_BYTES / 2), (1, MAX_BYTES / 2), (1, 1), (MAX_PROFILES, 0), (1, 0)] {
            drop(queue.add(&tenant, profiles(count, bytes)));
        }
        let sizes: Vec<usize> =
            std::iter::from_fn(|| caller.next(Duration::MAX)).map(|batch| batch.profiles.len()).collect();
        assert_eq!(sizes, [1, 2, 1, MAX_PROFILES, 1]);
    }
}
