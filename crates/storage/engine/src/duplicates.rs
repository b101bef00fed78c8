//! Stores each profile id once.
//!
//! A push claims its ids before it asks other ingesters for them. So if two ingesters get the same profile at the same
//! time, at least one of them sees the other.
//!
//! A distributor sends a profile to another ingester if the first one takes too long. A head cannot give a profile back, so a
//! late push asks the others again before it appends its profiles. While it only waits, it hides its claim from them.

use std::collections::HashMap;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use flamestore_contract::{Presence, Pushed, PushedProfile};
use flamestore_model::{Fault, FaultId, ProfileId, TenantId};
use flamestore_recovery::{IdFiles, RecentIds};
use tokio::sync::Notify;

use crate::epoch::Epoch;
use crate::log_copy::not_copied;
use crate::store::Store;

/// Maximum wait of a lookup for the copy of the log. It must be well below the timeout of the caller.
const MAX_LOOKUP_WAIT: Duration = Duration::from_millis(300);
/// Pause of a late push while another ingester is storing the same profile.
const ASK_AGAIN_AFTER: Duration = Duration::from_millis(200);
/// After this time, it continues. A merge then removes the second copy.
const MAX_ASKING: Duration = Duration::from_secs(15);

/// The profile ids of a store.
pub(crate) struct ProfileIds {
    pub(crate) stored: RecentIds,
    /// Ids of running pushes, each with whether other ingesters see it.
    pub(crate) claimed: HashMap<ProfileId, bool>,
    /// Ids of flushed profiles that are not saved in the bucket yet.
    pub(crate) unsaved: Vec<ProfileId>,
    /// Ids that a retry gets again, until they are taken to be compared with other ingesters.
    pub(crate) new: Vec<ProfileId>,
    /// Like `new`, for the profiles of the logs that this store has taken over.
    pub(crate) taken_over: Vec<ProfileId>,
    max_new: usize,
}

impl ProfileIds {
    pub(crate) fn new(stored: RecentIds, max_new: usize) -> Self {
        ProfileIds {
            stored,
            claimed: HashMap::new(),
            unsaved: Vec::new(),
            new: Vec::new(),
            taken_over: Vec::new(),
            max_new,
        }
    }

    pub(crate) fn insert(&mut self, id: ProfileId) {
        self.stored.insert(id);
        if self.new.len() < self.max_new && id.series().is_some() {
            self.new.push(id);
        }
    }

    /// Adds the ids of profiles in blocks whose flush may have ended before it saved them.
    pub(crate) fn insert_committed(&mut self, ids: Vec<ProfileId>) {
        ids.iter().for_each(|id| self.insert(*id));
        self.unsaved.extend(ids);
    }

    pub(crate) fn note_taken_over(&mut self, ids: &[ProfileId]) {
        let room = self.max_new - self.taken_over.len();
        self.taken_over.extend(ids.iter().filter(|id| id.series().is_some()).take(room));
    }

    fn presence(&self, id: ProfileId, is_own_push: bool) -> Presence {
        if self.stored.contains(id) {
            Presence::Stored
        } else if self.claimed.get(&id).is_some_and(|is_visible| *is_visible || is_own_push) {
            Presence::Pending
        } else if self.stored.contains_series(id) {
            Presence::SeriesOnly
        } else {
            Presence::Absent
        }
    }
}

/// The exclusive right to store some ids.
pub(crate) struct Claim<'a> {
    store: &'a Store,
    ids: Vec<ProfileId>,
}

impl Claim<'_> {
    fn set_visible(&self, is_visible: bool) {
        self.store.ids.lock().claimed.extend(self.ids.iter().map(|id| (*id, is_visible)));
    }
}

/// A push of a client that has claimed its ids.
pub(crate) struct LivePush<'a> {
    claim: Claim<'a>,
    /// Tells the caller not to wait any longer. The push continues without it.
    overdue: &'a Notify,
}

impl LivePush<'_> {
    /// Waits until logged profiles may be acknowledged. Returns those that another ingester has stored meanwhile.
    pub(crate) async fn settle(&self, profiles: &[&PushedProfile]) -> Result<Vec<ProfileId>, Fault> {
        let store = self.claim.store;
        let lsn = store.wal.tail().synced_lsn();
        let is_import = profiles.iter().all(|profile| profile.is_imported);
        let mut durable = std::pin::pin!(store.until_durable(lsn, is_import));
        let is_overdue = match tokio::time::timeout(store.max_push_delay(), &mut durable).await {
            Ok(waited) => waited.map(|()| false)?,
            Err(_) => {
                self.claim.set_visible(false);
                self.overdue.notify_one();
                durable.await.map(|()| true)?
            }
        };
        if !is_import && let Some(copier) = &store.copier {
            copier.note_acknowledgement(lsn);
        }
        let late_before_nanos = store.clock.now_nanos() - store.max_push_delay().as_nanos() as i64;
        let late = profiles.iter().filter(|profile| is_overdue || profile.received_nanos < late_before_nanos);
        let ids: Vec<ProfileId> = late.map(|profile| profile.profile_id).filter(|id| id.series().is_some()).collect();
        Ok(if ids.is_empty() { ids } else { self.stored_elsewhere(&ids).await })
    }

    /// If another push of the same profile is running, the one that finds no claim of the other first continues.
    async fn stored_elsewhere(&self, ids: &[ProfileId]) -> Vec<ProfileId> {
        let store = self.claim.store;
        let started = store.clock.monotonic_nanos();
        loop {
            self.claim.set_visible(true);
            let found = store.others.find_copies(&store.ingester, ids).await;
            if !found.contains(&Presence::Pending) || store.clock.since(started) > MAX_ASKING {
                return Presence::stored(ids, found);
            }
            self.claim.set_visible(false);
            tokio::time::sleep(ASK_AGAIN_AFTER).await;
        }
    }
}

impl Drop for Claim<'_> {
    fn drop(&mut self) {
        let mut known = self.store.ids.lock();
        self.ids.iter().for_each(|id| _ = known.claimed.remove(id));
    }
}

impl Store {
    /// Stores the profiles that no ingester has yet. Must run to completion even if the caller disconnects. Also returns
    /// the time spent waiting for the log.
    pub(crate) async fn push_once(
        self: Arc<Self>,
        tenant: TenantId,
        profiles: Vec<PushedProfile>,
        overdue: &Notify,
    ) -> (Vec<Result<Pushed, Fault>>, Duration) {
        let (mut found, claim) = self.claim(&profiles);
        let elsewhere = self.others.find(&claim.ids).await;
        found
            .iter_mut()
            .filter(|here| **here < Presence::Pending)
            .zip(elsewhere)
            .for_each(|(here, there)| *here = there);
        let new = profiles.into_iter().zip(&found).filter(|(_, found)| **found < Presence::Pending);
        let push = LivePush { claim, overdue };
        let (stored, syncing) = self.push(&tenant, new.map(|(profile, _)| profile).collect(), Some(&push)).await;
        drop(push);

        let mut stored = stored.into_iter();
        let result = |found: Presence| match found {
            Presence::Stored => Ok(Pushed::Duplicate),
            Presence::Pending => {
                Err(Fault::of(FaultId::PushPending, "an earlier push of this profile is not finished: send it again"))
            }
            _ => stored.next().unwrap_or_else(|| Err(Fault::internal("a push has no result"))),
        };
        let mut results: Vec<_> = found.into_iter().map(result).collect();
        // The first copy may be from a replay of the log.
        let is_duplicate = |result: &Result<Pushed, Fault>| matches!(result, Ok(Pushed::Duplicate));
        if results.iter().any(is_duplicate) && !self.is_durable_within(self.max_push_delay()).await {
            results.iter_mut().filter(|result| is_duplicate(result)).for_each(|result| *result = Err(not_copied()));
        }
        (results, syncing)
    }

    /// Returns the state of each profile in this store, and claims those that are new.
    pub(crate) fn claim(&self, profiles: &[PushedProfile]) -> (Vec<Presence>, Claim<'_>) {
        let mut known = self.ids.lock();
        let mut ids = Vec::with_capacity(profiles.len());
        let claim = |&PushedProfile { profile_id: id, .. }: &PushedProfile| {
            let found = known.presence(id, true);
            if found < Presence::Pending {
                known.claimed.insert(id, true);
                known.stored.insert_series(id);
                ids.push(id);
            }
            found
        };
        let found = profiles.iter().map(claim).collect();
        (found, Claim { store: self, ids })
    }

    /// Returns the state of profiles for another ingester. A profile is `Stored` only if it could be acknowledged.
    pub(crate) async fn lookup(&self, ids: &[ProfileId]) -> Vec<Presence> {
        let mut found: Vec<Presence> = {
            let mut known = self.ids.lock();
            known.stored.expire();
            ids.iter().map(|id| known.presence(*id, false)).collect()
        };
        if found.contains(&Presence::Stored) && !self.is_durable_within(MAX_LOOKUP_WAIT).await {
            found.iter_mut().for_each(|found| *found = Presence::Pending.min(*found));
        }
        found
    }

    /// A push that takes longer is late. It is half of the time that a distributor waits.
    fn max_push_delay(&self) -> Duration {
        self.config.max_push_wait / 2
    }

    async fn until_durable(&self, lsn: u64, is_import: bool) -> Result<(), Fault> {
        match &self.copier {
            Some(copier) => copier.until_durable(lsn, is_import).await,
            None => Ok(()),
        }
    }

    /// Returns whether all stored profiles may be acknowledged.
    async fn is_durable_within(&self, max_wait: Duration) -> bool {
        let durable = self.until_durable(self.replayed_lsn.load(Ordering::Relaxed), false);
        matches!(tokio::time::timeout(max_wait, durable).await, Ok(Ok(())))
    }

    /// Saves the ids of a flushed epoch in the bucket. A failure does not stop the flush, which may have to free a full
    /// disk: the ids are then saved with those of the next epoch.
    pub(crate) async fn save_ids(&self, epoch: &Epoch) {
        self.ids.lock().unsaved.append(&mut epoch.ids.lock());
        self.save_unsaved_ids().await;
    }

    pub(crate) async fn save_unsaved_ids(&self) {
        let ids = {
            let unsaved = &mut self.ids.lock().unsaved;
            unsaved.drain(..unsaved.len().saturating_sub(self.config.max_recent_ids));
            unsaved.clone()
        };
        if ids.is_empty() {
            return;
        }
        match self.id_files().save(&self.ingester, &ids).await {
            Ok(()) => self.ids.lock().unsaved = Vec::new(),
            Err(fault) => {
                tracing::warn!(%fault, "cannot save the ids of flushed profiles: after a restart, retries may count twice")
            }
        }
    }

    /// Loads the ids that this store has saved before its start.
    pub(crate) async fn load_ids(&self) -> Result<(), Fault> {
        let add = |ids: &[ProfileId]| {
            let mut known = self.ids.lock();
            ids.iter().for_each(|id| known.insert(*id));
        };
        self.id_files().load(|writer| writer == self.ingester, &mut Default::default(), add).await
    }

    fn id_files(&self) -> IdFiles {
        IdFiles { bucket: self.bucket.clone(), clock: self.clock.clone() }
    }
}
