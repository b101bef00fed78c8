//! Finds out whether another ingester has stored a profile, so that a retry counts once wherever it arrives.
//!
//! An ingester asks all others about the first profile of a series. Afterwards it asks only those that have the series
//! too, or that have asked about it since. A series that stays on one ingester therefore costs no call.
//!
//! An ingester that does not respond is not asked until a probe succeeds, and the ids of its flushed profiles are read
//! from the bucket. While its log is replayed, the profiles in it are in doubt, and are refused until it responds or is gone.

mod absent;
mod state;

use std::collections::HashSet;
use std::sync::Arc;
use std::time::Duration;

use async_trait::async_trait;
use flamestore_contract::{Health, Lookup, Presence};
use flamestore_engine::OtherIngesters;
use flamestore_model::{FaultId, ProfileId};
use flamestore_objstore::Bucket;
use flamestore_ring::{Member, Role};
use flamestore_server::Context;
use flamestore_tasks::Periodic;
use futures::future::join_all;
use parking_lot::{Mutex, MutexGuard};
use tokio::sync::{Notify, watch};

use crate::config;
use absent::AbsentIds;
pub(crate) use state::Tick;
use state::{Call, LookupState};

const PROBE_INTERVAL: Duration = Duration::from_millis(500);
/// A replay waits this long for a retry that another ingester is storing. Afterwards, a merge removes the second copy.
const MAX_PENDING_WAIT: Duration = Duration::from_secs(5);
const ASK_AGAIN_AFTER: Duration = Duration::from_millis(200);

pub(crate) struct Lookups {
    context: Arc<Context>,
    me: String,
    table_version: watch::Receiver<u64>,
    state: Mutex<LookupState>,
    absent: Arc<AbsentIds>,
    ingester_changed: Notify,
}

impl Lookups {
    pub(crate) fn new(context: Arc<Context>, bucket: Bucket) -> Arc<Self> {
        let max_ids = config::max_recent_ids(&context);
        let absent =
            AbsentIds::new(bucket, context.clock.clone(), max_ids, if context.is_standalone { 0 } else { max_ids });
        let me = context.me().id;
        let table_version = context.cluster.gossip().changed();
        Arc::new(Lookups {
            state: Mutex::new(LookupState::new(context.clock.clone())),
            context,
            me,
            table_version,
            absent,
            ingester_changed: Notify::new(),
        })
    }

    /// Records what the lookup of another process means for this ingester. Call this before responding.
    pub(crate) fn asked(&self, lookup: &Lookup) {
        self.state().asked(lookup);
    }

    /// Asks all ingesters again about each series.
    pub(crate) fn forget_series(&self) {
        self.state.lock().forget_series();
    }

    /// Reads the ids of ingesters that are gone again, because one has been taken over.
    pub(crate) fn reload_absent(&self) {
        self.absent.invalidate();
        self.ingester_changed.notify_one();
    }

    /// Waits until a silent ingester has responded again, or this one has taken one over.
    pub(crate) async fn ingester_changed(&self) {
        self.ingester_changed.notified().await;
    }

    /// The other ingesters that serve lookups.
    pub(crate) fn ingesters(&self) -> Vec<Arc<Member>> {
        self.state().ingesters()
    }

    /// The time for [`Lookups::compared`].
    pub(crate) fn now(&self) -> Tick {
        self.state.lock().now()
    }

    /// Records that an ingester has compared all ids that were stored until `started`.
    pub(crate) fn compared(&self, member: &Member, started: Tick) {
        self.state.lock().compared(member, started);
    }

    /// Returns the ids of ingesters that are gone or cannot be asked, as far as no earlier call has returned them.
    pub(crate) async fn take_absent_ids(&self) -> Vec<ProfileId> {
        drop(self.state());
        self.load_absent().await;
        self.absent.take_new()
    }

    /// Probes the ingesters that did not respond, until the future is dropped.
    pub(crate) async fn run(&self) {
        let probe_all = || async {
            let unreachable = self.state().unreachable();
            let probe = async |member: Arc<Member>| {
                if self.context.peers.of(&member).probe(true).await.is_ok_and(|health| health != Health::Starting) {
                    self.state.lock().responded(&member);
                    self.ingester_changed.notify_one();
                }
            };
            join_all(unreachable.into_iter().map(probe)).await;
        };
        Periodic::pausing(PROBE_INTERVAL).after(PROBE_INTERVAL).run(probe_all).await;
    }

    /// Locks the state and updates its list of ingesters.
    fn state(&self) -> MutexGuard<'_, LookupState> {
        let version = *self.table_version.borrow();
        let mut state = self.state.lock();
        if state.table_version.replace(version) != Some(version) {
            let mut others = self.context.cluster.members();
            others.retain(|member| member.has(Role::Ingester) && member.id != self.me);
            if state.set_ingesters(others) {
                self.absent.invalidate();
            }
        }
        state
    }

    /// Returns `None` if the ingester does not respond.
    async fn ask(&self, member: &Member, lookup: &Lookup) -> Option<Vec<Presence>> {
        let found = self.context.peers.of(member).lookup(lookup).await;
        if let Err(fault) = &found
            && self.state.lock().failed(member, fault.id == FaultId::Starting)
        {
            tracing::info!(ingester = member.id, %fault, "an ingester cannot be asked about retries");
            self.absent.invalidate();
        }
        found.ok()
    }

    /// Like [`Lookups::ask`], but waits for the end of the pushes of these profiles that the ingester is running.
    async fn ask_until_decided(&self, member: &Member, lookup: &Lookup) -> Option<Vec<Presence>> {
        let clock = &self.context.clock;
        let started = clock.monotonic_nanos();
        let mut found = self.ask(member, lookup).await?;
        while found.contains(&Presence::Pending) && clock.since(started) <= MAX_PENDING_WAIT {
            tokio::time::sleep(ASK_AGAIN_AFTER).await;
            let Some(newer) = self.ask(member, lookup).await else { break };
            found = newer;
        }
        Some(found)
    }

    /// Loads the ids of the ingesters that cannot be asked. Returns whether they are complete.
    async fn load_absent(&self) -> bool {
        let present =
            || self.state().reachable().iter().map(|member| member.id.clone()).chain([self.me.clone()]).collect();
        self.absent.load(present).await
    }
}

#[async_trait]
impl OtherIngesters for Lookups {
    /// Needs all ingesters, and most members, because a new ingester learns from any of them.
    async fn are_reachable(&self) -> bool {
        let Context { cluster, peers, .. } = &*self.context;
        let mut members = cluster.members();
        // A member that only the bucket knows has heard no claim.
        members.retain(|member| member.heartbeat_ms > 0);
        let responds = async |member: &Member| member.id == self.me || peers.of(member).probe(false).await.is_ok();
        let responses = join_all(members.iter().map(responds)).await;
        let silent = Vec::from_iter(members.iter().zip(responses).filter(|(_, responds)| !responds));
        silent.is_empty()
            || (2 * silent.len() < members.len() && !silent.iter().any(|(member, _)| member.has(Role::Ingester)))
    }

    fn unasked(&self) -> Vec<String> {
        self.state().unasked().iter().map(|member| member.id.clone()).collect()
    }

    async fn find(&self, ids: &[ProfileId]) -> Vec<Presence> {
        let mut found = vec![Presence::Absent; ids.len()];
        if ids.iter().all(|id| id.series().is_none()) {
            return found;
        }
        let (started, calls) = self.state().plan(ids);
        let ask = async |(member, indexes): Call| {
            let lookup =
                Lookup { ids: indexes.iter().map(|at| ids[*at]).collect(), writer: self.me.clone(), in_doubt: false };
            (self.ask(&member, &lookup).await.unwrap_or_default(), member, indexes)
        };
        for (answers, member, indexes) in join_all(calls.into_iter().map(ask)).await {
            let mut state = self.state.lock();
            for (answer, at) in answers.into_iter().zip(indexes) {
                state.answered(&member, ids[at], answer, started);
                found[at] = found[at].max(answer);
            }
        }
        // An ingester that has left the table has saved its ids before.
        drop(self.state());
        let has_absent_ids = self.load_absent().await;
        let mut state = self.state.lock();
        state.note_unasked(ids, started);
        for (id, found) in ids.iter().zip(&mut found) {
            if self.absent.contains(*id) {
                *found = Presence::Stored;
            } else if state.doubts(*id).any(|writer| writer != self.me && (state.is_member(writer) || !has_absent_ids))
            {
                *found = Presence::Pending.max(*found);
            }
        }
        found
    }

    async fn find_logged(&self, writer: &str, ids: &[ProfileId]) -> HashSet<ProfileId> {
        if ids.is_empty() {
            return HashSet::new();
        }
        let lookup = Lookup { ids: ids.to_vec(), writer: writer.to_owned(), in_doubt: true };
        self.asked(&lookup);
        let started = self.now();
        let mut others = self.ingesters();
        others.retain(|member| member.id != writer);
        let answers = join_all(others.iter().map(|member| self.ask_until_decided(member, &lookup))).await;
        self.load_absent().await;
        self.state.lock().note_unasked(ids, started);
        let stored = answers.into_iter().flatten().flat_map(|answers| ids.iter().zip(answers));
        let stored = stored.filter(|(_, answer)| *answer == Presence::Stored).map(|(id, _)| id);
        stored.chain(ids.iter().filter(|id| self.absent.contains(**id))).copied().collect()
    }

    async fn find_copies(&self, writer: &str, ids: &[ProfileId]) -> Vec<Presence> {
        let mut others = self.state().reachable();
        others.retain(|member| member.id != writer && !ids.is_empty());
        let lookup = Lookup { ids: ids.to_vec(), writer: String::new(), in_doubt: false };
        let mut found = vec![Presence::Absent; ids.len()];
        for answers in join_all(others.iter().map(|member| self.ask(member, &lookup))).await.into_iter().flatten() {
            found.iter_mut().zip(answers).for_each(|(found, answer)| *found = answer.max(*found));
        }
        found
    }
}
