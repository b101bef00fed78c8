//! Gets an answer from any one of several members that have the same data.
//!
//! A member that works on a call sends signs of life, unless it waits for its bucket. If they stop, the next member gets the
//! same call, and the first answer is used. So a member that is only slow still counts.
//!
//! Any number of members can be down or silent. Refusals end the search before the last member. So does silence if the bucket is
//! known to fail, because all members would wait for it in turn.

use std::collections::VecDeque;
use std::error::Error;
use std::sync::Arc;
use std::time::Duration;

use flamestore_contract::{AnswerPart, AnswerSender, AnswerStream, Query, Scope, next_part, produce};
use flamestore_model::{Fault, FaultId, TenantId};
use flamestore_ring::{Member, Role};
use futures::FutureExt;
use futures::future::{BoxFuture, select_all};
use tokio::sync::Notify;
use tokio::time::{Instant, timeout_at};

use crate::peer::{can_try_another, no_member};
use crate::peers::Peers;

pub(crate) const FIRST_SIGN_OF_LIFE_AFTER: Duration = Duration::from_millis(100);
pub(crate) const SIGN_OF_LIFE_EVERY: Duration = Duration::from_millis(500);
/// The silence after which the next member is asked too, and the same for a member that has failed lately.
const HEDGE_AFTER: Duration = Duration::from_secs(2);
const HEDGE_AVOIDED_AFTER: Duration = Duration::from_millis(250);
/// The calls of one request that run at a time. A further one replaces a silent one.
const MAX_RUNNING: usize = 3;
/// Keeps an overload from sending each request to every member.
const MAX_REFUSALS: usize = 3;

/// Receives the signs of life of calls.
#[derive(Clone, Default)]
pub struct SignsOfLife(Arc<Notify>);

impl SignsOfLife {
    pub(crate) fn note(&self) {
        self.0.notify_one();
    }
}

pub struct Failover<'a> {
    peers: &'a Peers,
    role: Role,
    /// In the order in which they are tried.
    untried: VecDeque<&'a Member>,
    can_try_another: fn(&Fault) -> bool,
    give_up_after: Option<Duration>,
    is_bucket_failing: bool,
    on_part: Option<&'a OnPart<'a>>,
}

type OnPart<'a> = dyn Fn(&Member, &mut AnswerPart) + Sync + 'a;

impl<'a> Failover<'a> {
    pub fn new(peers: &'a Peers, role: Role, members: impl IntoIterator<Item = &'a Member>) -> Self {
        let untried = members.into_iter().collect();
        Failover { peers, role, untried, can_try_another, give_up_after: None, is_bucket_failing: false, on_part: None }
    }

    /// Replaces [`can_try_another`].
    #[must_use]
    pub fn moving_on(self, can_try_another: fn(&Fault) -> bool) -> Self {
        Failover { can_try_another, ..self }
    }

    /// Limits the silence of the last members. Otherwise their calls have the usual timeout.
    #[must_use]
    pub fn giving_up_after(self, silence: Option<Duration>) -> Self {
        Failover { give_up_after: silence, ..self }
    }

    /// For a caller that cannot use the bucket itself. The first silence then ends the search.
    #[must_use]
    pub fn without_bucket(self) -> Self {
        Failover { is_bucket_failing: true, ..self }
    }

    /// Shows each part of a read, with the member that has sent it, before it is passed on.
    #[must_use]
    pub fn inspecting(self, on_part: &'a OnPart<'a>) -> Self {
        Failover { on_part: Some(on_part), ..self }
    }

    /// Reads a scope of each member. The read can move to another member before each answer, but not within a list.
    pub async fn read(
        mut self,
        tenant: &'a TenantId,
        scope_of: impl Fn(&Member) -> &'a Scope,
        queries: &'a [Query],
        out: &AnswerSender,
    ) -> Result<(), Fault> {
        let peers = self.peers;
        let mut current = None;
        for done in 0..queries.len() {
            let ask = |member: &'a Member, signs: SignsOfLife| {
                let mut parts = current.take().unwrap_or_else(|| {
                    let peer = peers.of(member);
                    let scope = scope_of(member);
                    produce(|out| async move { peer.read(tenant, scope, &queries[done..], &out).await })
                });
                async move { Ok((member, next_result(&mut parts, &signs).await?, parts)) }.boxed()
            };
            let (member, mut part, mut parts) =
                self.first_answer(ask, |(_, part, _)| part.answer.lacks_bucket()).await?;
            loop {
                self.on_part.inspect(|on_part| on_part(member, &mut part));
                let is_last = part.is_last;
                out.send(part).await;
                if is_last {
                    break;
                }
                part = next_result(&mut parts, &SignsOfLife::default()).await?;
            }
            self.untried.push_front(member);
            current = Some(parts);
        }
        Ok(())
    }

    /// Returns the first answer of a member that can use the bucket. Without one, returns another answer or the last fault.
    pub async fn first_answer<T>(
        &mut self,
        mut ask: impl FnMut(&'a Member, SignsOfLife) -> BoxFuture<'a, Result<T, Fault>>,
        lacks_bucket: impl Fn(&T) -> bool,
    ) -> Result<T, Fault> {
        let signs = SignsOfLife::default();
        let mut running: Vec<(&Member, BoxFuture<'a, Result<T, Fault>>)> = Vec::new();
        let mut best: Option<Result<T, Fault>> = None;
        let mut needs_another = true;
        let mut refusals = 0;
        let mut heard_at = Instant::now();
        loop {
            if needs_another && let Some(member) = self.untried.pop_front() {
                if running.len() == MAX_RUNNING {
                    // The first call stays: if all wait for a slow bucket, it is the nearest to its answer.
                    let (silent, _) = running.remove(1);
                    self.peers.avoid(silent);
                }
                running.push((member, ask(member, signs.clone())));
                heard_at = Instant::now();
            }
            let Some(&(newest, _)) = running.last() else { return best.unwrap_or_else(|| Err(no_member(self.role))) };
            let is_bucket_failing = self.is_bucket_failing || best.as_ref().is_some_and(may_lack_bucket);
            let limit = if is_bucket_failing { Some(HEDGE_AFTER) } else { self.max_silence(newest, running.len()) };
            let silence = self.until_silent(newest, limit, &signs, &mut heard_at);
            let ended = tokio::select! {
                biased;
                (result, at, _) = select_all(running.iter_mut().map(|(_, call)| call)) => Some((result, at)),
                () = silence => None,
            };
            let Some((result, at)) = ended else {
                needs_another = true;
                if is_bucket_failing {
                    self.untried.clear();
                }
                if self.untried.is_empty() {
                    let silent = Fault::of(FaultId::PartUnreachable, format!("{} does not answer", newest.id));
                    return best.filter(may_lack_bucket).unwrap_or(Err(silent));
                }
                continue;
            };
            let (member, _) = running.remove(at);
            needs_another = at == running.len();
            match &result {
                Ok(answer) if lacks_bucket(answer) => self.peers.avoid(member),
                Err(fault) if (self.can_try_another)(fault) => {
                    if !is_in_transition(fault) {
                        tracing::warn!(%fault, member = member.id, role = self.role.as_str(), "a member cannot answer");
                    }
                }
                _ => {
                    running[..at].iter().for_each(|(slower, _)| self.peers.avoid(slower));
                    return result;
                }
            }
            if !result.as_ref().is_err_and(is_down) {
                refusals += 1;
            }
            if refusals == MAX_REFUSALS {
                self.untried.clear();
            }
            best = best.filter(Result::is_ok).or(Some(result));
        }
    }

    /// The silence after which the search moves on. `newest` was asked last.
    fn max_silence(&self, newest: &Member, running: usize) -> Option<Duration> {
        match self.untried.is_empty() {
            true => self.give_up_after,
            // If many are silent, they may all wait for the bucket, and each further call adds to its load.
            false if self.peers.is_avoided(newest) && running < MAX_RUNNING => Some(HEDGE_AVOIDED_AFTER),
            false => Some(HEDGE_AFTER),
        }
    }

    /// Returns when no running call has shown a sign of life within `limit`. `heard_at` is the time of the last one.
    async fn until_silent(
        &self,
        newest: &Member,
        mut limit: Option<Duration>,
        signs: &SignsOfLife,
        heard_at: &mut Instant,
    ) {
        loop {
            let deadline = *heard_at + limit.unwrap_or(HEDGE_AFTER);
            let has_sign = timeout_at(deadline, signs.0.notified()).await.is_ok();
            let works_here = newest.id == self.peers.local.id && !self.peers.local.is_waiting_for_bucket();
            if has_sign || works_here {
                *heard_at = Instant::now();
                limit = limit.map(|limit| limit.max(HEDGE_AFTER));
            } else if limit.is_some() {
                return;
            } else {
                signs.0.notified().await;
                *heard_at = Instant::now();
            }
        }
    }
}

/// Whether a result that the search has passed over is that of a member without its bucket. Other answers end the search.
fn may_lack_bucket<T>(result: &Result<T, Fault>) -> bool {
    match result {
        Ok(_) => true,
        Err(fault) => matches!(fault.id, FaultId::BucketFailing | FaultId::PartialResult),
    }
}

/// Whether the member itself is out of service. A fault that it has sent about another process has no such cause.
fn is_down(fault: &Fault) -> bool {
    is_in_transition(fault) || fault.source().is_some_and(|cause| cause.is::<tonic::Status>())
}

fn is_in_transition(fault: &Fault) -> bool {
    matches!(fault.id, FaultId::Starting | FaultId::Stopping)
}

/// Returns the next part that is more than a sign of life.
async fn next_result(parts: &mut AnswerStream<'_>, signs: &SignsOfLife) -> Result<AnswerPart, Fault> {
    loop {
        match next_part(parts).await? {
            part if part.is_keep_alive() => signs.note(),
            part => return Ok(part),
        }
    }
}
