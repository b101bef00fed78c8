//! Finds out whether this process can call the members that it needs. A firewall or a wrong certificate can stop calls while
//! gossip works.

use std::time::Duration;

use flamestore_ring::{Member, MemberState, Role};
use futures::future::{FutureExt, select_ok};

use super::Since;
use crate::context::Context;

/// The interval between probes while they succeed.
const QUIET_INTERVAL: Duration = Duration::from_secs(5);
/// A shorter failure may be a pause or a restart.
const PATIENCE: Duration = Duration::from_secs(5);
/// A process whose first calls fail is not ready for this long, so that a rolling update stops at it.
const START_PATIENCE: Duration = Duration::from_secs(10);
/// A heartbeat that arrives within this time after the first failure may have been sent before it.
const HEARTBEAT_DELAY: Duration = Duration::from_secs(2);
const MAX_PROBES: usize = 8;

#[derive(Default)]
pub(super) struct Calls {
    /// The monotonic time of the last check in which members have answered.
    worked_nanos: Option<u64>,
    failing: Since,
    last_failure: Option<String>,
}

impl Calls {
    /// Returns a reason if no member of a needed role answers, although they send heartbeats.
    pub(super) async fn check(&mut self, context: &Context, me: &Member) -> Option<String> {
        let is_recent = self.worked_nanos.is_some_and(|nanos| context.clock.since(nanos) < QUIET_INTERVAL);
        if is_recent {
            return None;
        }
        if let Some(reason) = wrong_certificate(context, me).await {
            return Some(reason);
        }
        let mut others = context.cluster.members();
        others.retain(|it| it.id != me.id && it.state == MemberState::Active && context.cluster.is_healthy(it));
        let failure = first_failure(context, me, &others).await;
        if failure.is_none() && !others.is_empty() {
            self.worked_nanos = Some(context.clock.monotonic_nanos());
        }
        self.last_failure = failure.as_ref().map(|(_, reason)| reason.clone());
        let failing_for = self.failing.update(context, failure.is_some()).filter(|time| *time >= PATIENCE)?;
        let (called, reason) = failure?;
        let alive = called.iter().filter(|member| member.silence + HEARTBEAT_DELAY < failing_for).count();
        // If the only called member is also the only peer, either of the two may have the fault.
        let is_peer = |other: &Member| me.roles.iter().any(|role| other.has(*role));
        let has_witness = others.iter().any(|other| is_peer(other) && !called.contains(&other));
        (alive > 1 || (alive == 1 && has_witness)).then_some(reason)
    }

    pub(super) fn has_never_worked(&self) -> bool {
        self.worked_nanos.is_none()
    }

    pub(super) fn failure_at_start(&self, context: &Context) -> Option<String> {
        let is_new = self.failing.0.is_some_and(|since| context.clock.since(since) < START_PATIENCE);
        self.last_failure.clone().filter(|_| is_new && self.has_never_worked())
    }
}

/// Calls this process as the others would. Other failures of that call prove nothing, because a process may be unable to reach
/// its own advertised address.
async fn wrong_certificate(context: &Context, me: &Member) -> Option<String> {
    let is_called = [Role::Ingester, Role::Querier, Role::StoreGateway].into_iter().any(|role| me.has(role));
    if !is_called || context.config.tls.client.is_none() {
        return None;
    }
    let fault = context.peers.at_address(me).probe(false).await.err()?;
    fault.message.contains("invalid peer certificate").then(|| format!("members do not trust its certificate: {fault}"))
}

/// Returns a group of members of which this process needs one and none answers, with the reason.
async fn first_failure<'a>(context: &Context, me: &Member, others: &'a [Member]) -> Option<(Vec<&'a Member>, String)> {
    let mut answered: Vec<&Member> = Vec::new();
    for role in needed_roles(me) {
        let mut group: Vec<&Member> = others.iter().filter(|it| role.is_none_or(|role| it.has(role))).collect();
        if group.is_empty() || group.iter().any(|member| answered.contains(member)) {
            continue;
        }
        // An answer would end the avoidance of a slow member.
        group.sort_by_cached_key(|member| context.peers.is_avoided(member));
        let probe = |member: &&'a Member| {
            let member = *member;
            async move { context.peers.of(member).probe(false).await.map(|_| member) }.boxed()
        };
        let mut probed = probe(&group[0]).await;
        if probed.is_err() && group.len() > 1 {
            probed = select_ok(group[1..].iter().take(MAX_PROBES).map(probe)).await.map(|(member, _)| member);
        }
        match probed {
            Ok(member) => answered.push(member),
            Err(fault) => {
                return Some((group, format!("it cannot call any {}: {fault}", role.map_or("member", Role::as_str))));
            }
        }
    }
    None
}

/// `None` stands for any role.
fn needed_roles(me: &Member) -> impl Iterator<Item = Option<Role>> {
    me.roles.iter().flat_map(|role| match role {
        Role::Distributor => vec![Some(Role::Ingester)],
        Role::Querier => vec![Some(Role::Ingester), Some(Role::StoreGateway)],
        Role::QueryFrontend => vec![Some(Role::Querier)],
        Role::Ingester | Role::StoreGateway | Role::Compactor => vec![None],
    })
}
