//! Stores each profile id once.
//!
//! A push claims its ids before it asks other ingesters for them. So if two ingesters get the same profile at the same
//! time, at least one of them sees the other.

use std::collections::HashSet;
use std::sync::Arc;
use std::time::Duration;

use flamestore_contract::{Presence, Pushed, PushedProfile};
use flamestore_model::{Fault, FaultId, ProfileId, TenantId};
use flamestore_recovery::{IdFiles, RecentIds};

use crate::epoch::Epoch;
use crate::store::Store;

/// Maximum wait of a lookup for the copy of the log. It must be well below the timeout of the caller.
const MAX_LOOKUP_WAIT: Duration = Duration::from_millis(300);

/// The profile ids of a store.
pub(crate) struct ProfileIds {
    pub(crate) stored: RecentIds,
    /// Ids of running pushes.
    claimed: HashSet<ProfileId>,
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
            claimed: HashSet::new(),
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

    pub(crate) fn note_taken_over(&mut self, ids: &[ProfileId]) {
        let room = self.max_new - self.taken_over.len();
        self.taken_over.extend(ids.iter().filter(|id| id.series().is_some()).take(room));
    }

    fn presence(&self, id: ProfileId) -> Presence {
        if self.stored.contains(id) {
            Presence::Stored
        } else if self.claimed.contains(&id) {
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
    ) -> (Vec<Result<Pushed, Fault>>, Duration) {
        let (mut found, claim) = self.claim(&profiles);
        let elsewhere = self.others.find(&claim.ids).await;
        found
            .iter_mut()
            .filter(|here| **here < Presence::Pending)
            .zip(elsewhere)
            .for_each(|(here, there)| *here = there);
        let new = profiles.into_iter().zip(&found).filter(|(_, found)| **found < Presence::Pending);
        let (stored, syncing) =
            self.push(&tenant, new.map(|(profile, _)| profile).collect(), (self.max_series)(&tenant)).await;
        drop(claim);

        let mut stored = stored.into_iter();
        let result = |found: Presence| match found {
            Presence::Stored => Ok(Pushed::Duplicate),
            Presence::Pending => {
                Err(Fault::of(FaultId::PushPending, "an earlier push of this profile is not finished: send it again"))
            }
            _ => stored.next().unwrap_or_else(|| Err(Fault::internal("a push has no result"))).map(|()| Pushed::Stored),
        };
        let mut results: Vec<_> = found.into_iter().map(result).collect();
        if results.iter().any(Result::is_ok)
            && let Err(fault) = self.until_durable(self.config.max_push_wait / 2).await
        {
            results.iter_mut().filter(|result| result.is_ok()).for_each(|result| *result = Err(fault.again()));
        }
        (results, syncing)
    }

    /// Returns the state of each profile in this store, and claims those that are new.
    pub(crate) fn claim(&self, profiles: &[PushedProfile]) -> (Vec<Presence>, Claim<'_>) {
        let (mut known, mut ids) = (self.ids.lock(), Vec::with_capacity(profiles.len()));
        let claim = |&PushedProfile { profile_id: id, .. }: &PushedProfile| {
            let found = known.presence(id);
            if found < Presence::Pending {
                known.claimed.insert(id);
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
            ids.iter().map(|id| known.presence(*id)).collect()
        };
        if found.contains(&Presence::Stored) && self.until_durable(MAX_LOOKUP_WAIT).await.is_err() {
            found.iter_mut().for_each(|found| *found = Presence::Pending.min(*found));
        }
        found
    }

    async fn until_durable(&self, max_wait: Duration) -> Result<(), Fault> {
        match &self.copier {
            Some(copier) => copier.until_durable(max_wait).await,
            None => Ok(()),
        }
    }

    /// Saves the ids of a flushed epoch in the bucket. A failure does not stop the flush, which may have to free a full
    /// disk: the ids are then saved with those of the next epoch.
    pub(crate) async fn save_ids(&self, epoch: &Epoch) {
        let ids = {
            let unsaved = &mut self.ids.lock().unsaved;
            unsaved.append(&mut epoch.ids.lock());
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
        self.id_files().load(|writer| writer == self.ingester, &mut HashSet::new(), add).await
    }

    fn id_files(&self) -> IdFiles {
        IdFiles { bucket: self.bucket.clone(), clock: self.clock.clone() }
    }
}
