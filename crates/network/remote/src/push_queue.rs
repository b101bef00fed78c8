//! Joins pushes to one process. While enough calls to it are under way, further pushes wait and are sent together in the
//! next call, which costs both sides less than a call for each.

use std::collections::VecDeque;
use std::sync::Arc;

use flamestore_model::{Fault, TenantId};
use flamestore_proto::flamestore::internal::v1 as wire;
use parking_lot::Mutex;
use tokio::sync::oneshot;

use crate::peer::Outcome;

/// Concurrent calls to one process. An ingester decodes the profiles of a call one after another, so this is also the
/// number of its cores that one distributor can keep busy.
const MAX_CALLS: usize = 8;
/// The same limit if calls are slow, as when each waits for the bucket.
const MAX_SLOW_CALLS: usize = 64;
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
    outcome: oneshot::Sender<PushOutcome>,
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
        state.waiting.push_back(Waiting { tenant: tenant.clone(), profiles, outcome });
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
    /// Returns the next pushes to send, or ends the caller if there are none.
    pub(crate) fn next(&mut self) -> Option<Batch> {
        let mut state = self.queue.state.lock();
        let Some(first) = state.waiting.pop_front() else {
            state.calls -= 1;
            self.is_done = true;
            return None;
        };
        let mut bytes = size(&first.profiles);
        let pushes = vec![(first.profiles.len(), first.outcome)];
        let mut batch = Batch { tenant: first.tenant, profiles: first.profiles, pushes };
        while let Some(next) = state.waiting.front() {
            bytes += size(&next.profiles);
            let fits = bytes <= MAX_BYTES && batch.profiles.len() + next.profiles.len() <= MAX_PROFILES;
            if !fits || next.tenant != batch.tenant {
                break;
            }
            let Some(next) = state.waiting.pop_front() else { break };
            batch.pushes.push((next.profiles.len(), next.outcome));
            batch.profiles.extend(next.profiles);
        }
        Some(batch)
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
            drop(caller.next().unwrap());
            callers.push(caller);
        }
        let mut receivers: Vec<_> =
            (1..).zip(&tenants).map(|(count, tenant)| queue.add(tenant, profiles(count, 1))).collect();
        assert!(receivers.iter().all(|(_, caller)| caller.is_none()), "all calls are in use");

        let batch = callers[0].next().unwrap();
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
        assert!(callers[0].next().is_none());
        drop(callers);
        assert!(queue.add(&tenants[0], Vec::new()).1.is_some(), "callers that ended or were dropped free their place");
        assert_eq!(queue.state.lock().calls, 0);
    }

    #[test]
    fn a_batch_is_limited_in_bytes_and_profiles() {
        let queue = Arc::new(PushQueue::default());
        let tenant = TenantId::anonymous();
        let mut caller = queue.add(&tenant, profiles(1, MAX_BYTES * 2)).1.unwrap();
        for (count, bytes) in [(1, MAX_BYTES / 2), (1, MAX_BYTES / 2), (1, 1), (MAX_PROFILES, 0), (1, 0)] {
            drop(queue.add(&tenant, profiles(count, bytes)));
        }
        let sizes: Vec<usize> = std::iter::from_fn(|| caller.next()).map(|batch| batch.profiles.len()).collect();
        assert_eq!(sizes, [1, 2, 1, MAX_PROFILES, 1]);
    }
}
