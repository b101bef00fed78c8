//! Finds profiles that two ingesters have stored, and has a compactor merge their blocks, which keeps one copy.
//!
//! A push is accepted if another ingester cannot be asked about it. So every ingester sends its new ids to all others
//! afterwards, and repeats that until they respond or are gone. The ids of those that are gone come from the bucket, and
//! a successor treats those of a takeover as its own. So whoever stores the second copy finds the first. Its answers
//! are marked from then until the merge. Before, they name the ingesters that it could not ask.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::sync::Arc;
use std::time::Duration;

use flamestore_contract::{Lookup, Presence};
use flamestore_engine::{Engine, OtherIngesters};
use flamestore_model::{Fault, ProfileId, RETRY_WINDOW};
use flamestore_remote::no_member;
use flamestore_ring::{Member, Role};
use flamestore_server::Context;
use futures::future::join_all;

use crate::config;
use crate::lookups::{Lookups, Tick};
use crate::metrics::WalMetrics;

const INTERVAL: Duration = Duration::from_secs(5);
/// A request makes the compactor read the recent blocks of all tenants, so it is repeated less and less often.
const MAX_MERGE_DELAY: Duration = Duration::from_secs(40);
/// Maximum number of ids in a lookup. Pushes wait while it is answered.
const BATCH_IDS: usize = 4096;
/// Maximum number of duplicates that wait for a compactor. Planned compactions merge further ones.
const MAX_DUPLICATES: usize = 100_000;

pub(crate) struct Duplicates<'a> {
    context: &'a Context,
    engine: &'a Engine,
    lookups: &'a Lookups,
    /// Oldest first.
    batches: VecDeque<Batch>,
    found: BTreeSet<ProfileId>,
    /// The ingesters that may have copies of `found` in memory.
    unflushed: BTreeSet<String>,
    /// Monotonic times at which the last copy was found, and of the last request to merge.
    found_nanos: u64,
    requested_nanos: u64,
}

/// Ids of this ingester that some others have not seen yet.
struct Batch {
    lookup: Lookup,
    /// The ingesters that have yet to respond.
    waiting: BTreeSet<String>,
    stored_nanos: u64,
}

impl<'a> Duplicates<'a> {
    pub(crate) fn new(context: &'a Context, engine: &'a Engine, lookups: &'a Lookups) -> Self {
        let (batches, found, unflushed) = Default::default();
        engine.set_has_duplicates(false);
        Duplicates { context, engine, lookups, batches, found, unflushed, found_nanos: 0, requested_nanos: 0 }
    }

    /// Works until the future is dropped.
    pub(crate) async fn run(mut self) {
        loop {
            self.compare_with_members().await;
            self.compare_with_own(&self.lookups.take_absent_ids().await).await;
            self.merge_if_due().await;
            // Copies begin to count twice when an ingester returns or is taken over.
            let _ = tokio::time::timeout(INTERVAL, self.lookups.ingester_changed()).await;
        }
    }

    async fn compare_with_members(&mut self) {
        let others = self.lookups.ingesters();
        let clock = &self.context.clock;
        let stored_until = self.settled_time().await;
        // A retry can be stored between the lookup of a takeover and the commit of its block.
        let taken_over = self.engine.take_ids_of_takeovers();
        self.compare_with_own(&taken_over).await;
        for ids in [self.engine.take_new_ids(), taken_over].concat().chunks(BATCH_IDS) {
            // Without a writer, the lookup does not change whom pushes ask.
            let lookup = Lookup { ids: ids.to_vec(), writer: String::new(), in_doubt: false };
            let waiting = others.iter().map(|member| member.id.clone()).collect();
            self.batches.push_back(Batch { lookup, waiting, stored_nanos: clock.monotonic_nanos() });
        }
        let answers = join_all(others.iter().map(|member| self.ask(member))).await;
        for (member, answers) in others.iter().zip(answers) {
            for (at, (copies, is_final)) in answers {
                self.add(copies, Some(&member.id));
                if is_final {
                    self.batches[at].waiting.remove(&member.id);
                }
            }
            if let Some(stored_until) = stored_until
                && self.batches.iter().all(|batch| !batch.waiting.contains(&member.id))
            {
                self.lookups.compared(member, stored_until);
            }
        }
        self.batches.retain(|batch| {
            others.iter().any(|member| batch.waiting.contains(&member.id))
                && clock.since(batch.stored_nanos) < RETRY_WINDOW
        });
        let mut ids: usize = self.batches.iter().map(|batch| batch.lookup.ids.len()).sum();
        while let Some(oldest) = self.batches.pop_front_if(|_| ids > config::max_recent_ids(self.context)) {
            ids -= oldest.lookup.ids.len();
        }
    }

    /// If an ingester is unasked, returns a time until which all pushes have ended, so that the engine lists their ids.
    async fn settled_time(&self) -> Option<Tick> {
        if self.lookups.unasked().is_empty() {
            return None;
        }
        let now = self.lookups.now();
        tokio::time::timeout(INTERVAL, self.engine.until_running_pushes_end()).await.ok().map(|()| now)
    }

    /// Returns, by the index of each batch that an ingester has answered, its copies and whether the answer is final.
    async fn ask(&self, member: &Arc<Member>) -> BTreeMap<usize, (Vec<ProfileId>, bool)> {
        let peer = self.context.peers.of(member);
        let mut answers = BTreeMap::new();
        for (at, batch) in self.batches.iter().enumerate().filter(|(_, batch)| batch.waiting.contains(&member.id)) {
            let Ok(found) = peer.lookup(&batch.lookup).await else { break };
            let is_final = !found.contains(&Presence::Pending);
            answers.insert(at, (Presence::stored(&batch.lookup.ids, found), is_final));
            if !is_final {
                break;
            }
        }
        answers
    }

    async fn compare_with_own(&mut self, ids: &[ProfileId]) {
        for ids in ids.chunks(BATCH_IDS) {
            self.add(self.engine.stored_among(ids), None);
            tokio::task::yield_now().await;
        }
    }

    fn add(&mut self, copies: Vec<ProfileId>, other: Option<&String>) {
        let new: Vec<ProfileId> = copies.into_iter().take(MAX_DUPLICATES - self.found.len()).collect();
        if !new.is_empty() {
            tracing::info!(profiles = new.len(), ingester = other, "another ingester has stored retried profiles too");
            let known = self.found.len();
            self.found.extend(new);
            self.engine.set_has_duplicates(true);
            self.context.metrics.get::<WalMetrics>().stored_twice_total.inc_by((self.found.len() - known) as u64);
            self.found_nanos = self.context.clock.monotonic_nanos();
            self.unflushed.extend(other.cloned().into_iter().chain([self.context.me().id]));
        }
    }

    async fn merge_if_due(&mut self) {
        let clock = &self.context.clock;
        let waited = clock.since(self.found_nanos);
        if self.found.is_empty() || clock.since(self.requested_nanos) < (waited / 2).min(MAX_MERGE_DELAY) {
            return;
        }
        self.requested_nanos = clock.monotonic_nanos();
        match self.merge().await {
            Err(fault) if waited < RETRY_WINDOW => {
                return tracing::debug!(%fault, "the copies of retried profiles cannot be merged; will retry");
            }
            Err(fault) => {
                let profiles = self.found.len();
                tracing::warn!(%fault, profiles, "retried profiles may count twice until a compaction has both copies");
            }
            Ok(()) => {}
        }
        (self.found, self.unflushed) = Default::default();
        self.engine.set_has_duplicates(false);
    }

    /// An ingester that cannot flush delays only the merges of its own copies.
    async fn merge(&mut self) -> Result<(), Fault> {
        let Context { cluster, peers, .. } = self.context;
        // Without a compactor, a flush would be useless.
        let compactors = cluster.ring(Role::Compactor);
        let compactor = compactors.owners(0).min_by_key(|member| peers.is_avoided(member));
        let compactor = compactor.ok_or_else(|| no_member(Role::Compactor))?;
        let mut flushed = Ok(());
        // An ingester that has left the cluster has its profiles in blocks.
        for member in std::mem::take(&mut self.unflushed).iter().filter_map(|name| cluster.member(name)) {
            if let Err(fault) = peers.of(&member).flush(None).await {
                self.unflushed.insert(member.id.clone());
                flushed = Err(fault);
            }
        }
        peers.of(compactor).deduplicate(&Vec::from_iter(self.found.iter().copied())).await.and(flushed)
    }
}
