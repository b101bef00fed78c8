//! Reads from any one of several members that have the same data.

use std::slice;
use std::time::Duration;

use flamestore_contract::{AnswerPart, AnswerSender, AnswerStream, Query, Scope, next_part, produce};
use flamestore_model::{Fault, TenantId};
use flamestore_ring::{Member, Role};
use futures::FutureExt;
use futures::future::select_all;

use crate::peer::{can_try_another, no_member};
use crate::peers::Peers;

/// A read that moves to the next member if one fails or cannot read the bucket. It can move before each answer, but not
/// between the parts of a list.
pub struct Failover<'a> {
    pub peers: &'a Peers,
    pub role: Role,
    /// In the order in which they are tried.
    pub members: Vec<&'a Member>,
    pub scope: &'a Scope,
    /// If no member has sent anything for this time, the next one gets the same queries.
    pub hedge_after: Option<Duration>,
}

struct Attempt<'a> {
    member: &'a Member,
    parts: AnswerStream<'a>,
}

impl<'a> Failover<'a> {
    pub async fn read(&'a self, tenant: &'a TenantId, queries: &'a [Query], out: &AnswerSender) -> Result<(), Fault> {
        let (mut untried, mut current) = (self.members.iter(), None);
        for done in 0..queries.len() {
            let (mut attempt, mut part) = self.first_part(current, &mut untried, tenant, &queries[done..]).await?;
            while !part.is_last {
                if !part.is_keep_alive() {
                    out.send(part).await;
                }
                part = next_part(&mut attempt.parts).await?;
            }
            out.send(part).await;
            current = Some(attempt);
        }
        Ok(())
    }

    /// Returns the first part of the answer to the first query, and the attempt that has the rest.
    async fn first_part(
        &'a self,
        current: Option<Attempt<'a>>,
        untried: &mut slice::Iter<'a, &'a Member>,
        tenant: &'a TenantId,
        queries: &'a [Query],
    ) -> Result<(Attempt<'a>, AnswerPart), Fault> {
        let start = |member: &'a Member| {
            let peer = self.peers.of(member);
            Attempt { member, parts: produce(|out| async move { peer.read(tenant, self.scope, queries, &out).await }) }
        };
        let (mut running, mut best) = (Vec::from_iter(current), Err(no_member(self.role)));
        loop {
            if running.is_empty() {
                let Some(member) = untried.next() else { return best };
                running.push(start(member));
            }
            let next = select_all(running.iter_mut().map(|it| next_part(&mut it.parts).boxed()))
                .map(|(part, at, _)| (part, at));
            let next = match self.hedge_after.filter(|_| untried.len() > 0) {
                Some(silence) => tokio::time::timeout(silence, next).await.ok(),
                None => Some(next.await),
            };
            match next {
                None => running.extend(untried.next().map(|member| start(member))),
                Some((Ok(part), _)) if part.is_keep_alive() => {}
                Some((Ok(part), at)) if part.answer.lacks_bucket() => {
                    self.peers.avoid(running[at].member);
                    best = best.or(Ok((running.remove(at), part)));
                }
                Some((Err(fault), at)) if can_try_another(&fault) => {
                    let member = &running.remove(at).member.id;
                    tracing::warn!(%tenant, %fault, member, "a {} cannot answer", self.role.as_str());
                    best = best.or(Err(fault));
                }
                Some((part, at)) => {
                    running[..at].iter().for_each(|slower| self.peers.avoid(slower.member));
                    return Ok((running.remove(at), part?));
                }
            }
        }
    }
}
