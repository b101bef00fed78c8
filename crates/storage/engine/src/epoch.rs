//! An epoch is everything pushed between two cuts. It becomes one block per tenant.
//!
//! A push holds a [`Guard`] on its epoch from before its log record is encoded until the profile is in a head. A flush
//! waits for the guards of an epoch that was cut. After that, the heads have exactly the records with the number of the
//! epoch.

use std::collections::HashMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicU32, AtomicU64, AtomicUsize, Ordering};
use std::time::Duration;

use flamestore_contract::PushedProfile;
use flamestore_memory::Budget;
use flamestore_model::{Fault, ProfileId, StoredSeries, TenantId};
use flamestore_pprof::Normalized;
use parking_lot::{Mutex, RwLock};
use tokio::sync::Notify;

use crate::active_series::{Admitted, SampleLabels};
use crate::cuts::REST;
use crate::heads::TenantHeads;

const NOT_YET: u64 = u64::MAX;

#[derive(Debug)]
pub(crate) struct Epoch {
    /// Increases from epoch to epoch, also across restarts. It is approximately the opening time in Unix milliseconds.
    pub(crate) number: u64,
    /// The part number if a replay has split the epoch; see [`crate::cuts`].
    part: AtomicU32,
    /// No record of this epoch has a smaller LSN.
    pub(crate) first_lsn: u64,
    /// Start of the first push on the monotonic clock. [`NOT_YET`] if there was none.
    started_nanos: AtomicU64,
    heads: RwLock<HashMap<TenantId, Arc<TenantHeads>>>,
    budget: Budget,
    head_bytes: AtomicUsize,
    log_bytes: AtomicU64,
    pub(crate) profiles: AtomicU64,
    pub(crate) samples: AtomicU64,
    /// The ids of its profiles, until they are saved after the flush.
    pub(crate) ids: Mutex<Vec<ProfileId>>,
    /// The age at which it was cut for lack of memory, until its flush has noted that.
    pub(crate) cut_short: Mutex<Option<Duration>>,
    pushes: AtomicUsize,
    idle: Notify,
}

impl Epoch {
    pub(crate) fn new(number: u64, first_lsn: u64, budget: Budget) -> Arc<Self> {
        Arc::new(Epoch {
            number,
            part: REST.into(),
            first_lsn,
            started_nanos: AtomicU64::new(NOT_YET),
            heads: RwLock::default(),
            budget,
            head_bytes: AtomicUsize::new(0),
            log_bytes: AtomicU64::new(0),
            profiles: AtomicU64::new(0),
            samples: AtomicU64::new(0),
            ids: Mutex::default(),
            cut_short: Mutex::default(),
            pushes: AtomicUsize::new(0),
            idle: Notify::new(),
        })
    }

    pub(crate) fn part(&self) -> u32 {
        self.part.load(Ordering::Acquire)
    }

    /// Must be called before the epoch is flushed.
    pub(crate) fn set_part(&self, part: u32) {
        self.part.store(part, Ordering::Release);
    }

    /// The caller must hold the lock that a cut takes, so that the epoch is still current.
    pub(crate) fn enter(self: &Arc<Self>, now_nanos: u64) -> Guard {
        self.pushes.fetch_add(1, Ordering::AcqRel);
        if self.started_nanos.load(Ordering::Relaxed) == NOT_YET {
            self.started_nanos.fetch_min(now_nanos, Ordering::Relaxed);
        }
        Guard(self.clone())
    }

    /// Returns the time since the start of the first push.
    pub(crate) fn age_nanos(&self, now_nanos: u64) -> u64 {
        now_nanos.saturating_sub(self.started_nanos.load(Ordering::Relaxed))
    }

    /// Waits until no push holds a guard.
    pub(crate) async fn until_idle(&self) {
        loop {
            let idle = self.idle.notified();
            tokio::pin!(idle);
            idle.as_mut().enable();
            if self.pushes.load(Ordering::Acquire) == 0 {
                return;
            }
            idle.await;
        }
    }

    /// Returns the heads of a tenant and creates them if they do not exist.
    fn heads_of(&self, tenant: &TenantId) -> Arc<TenantHeads> {
        if let Some(heads) = self.get(tenant) {
            return heads;
        }
        let new = || Arc::new(TenantHeads::new(&self.budget));
        self.heads.write().entry(tenant.clone()).or_insert_with(new).clone()
    }

    pub(crate) fn get(&self, tenant: &TenantId) -> Option<Arc<TenantHeads>> {
        self.heads.read().get(tenant).cloned()
    }

    pub(crate) fn remove(&self, tenant: &TenantId) -> Option<Arc<TenantHeads>> {
        self.heads.write().remove(tenant)
    }

    /// Tenants with heads, sorted.
    pub(crate) fn tenants(&self) -> Vec<TenantId> {
        let mut all: Vec<_> = self.heads.read().keys().cloned().collect();
        all.sort_unstable();
        all
    }

    /// True if every tenant was flushed, and also if nothing was pushed.
    pub(crate) fn is_empty(&self) -> bool {
        self.heads.read().is_empty()
    }

    /// Returns whether it has neither profiles nor running pushes. The caller must hold the lock that a cut takes.
    pub(crate) fn is_unused(&self) -> bool {
        self.pushes.load(Ordering::Acquire) == 0 && self.is_empty()
    }

    /// Returns whether [`Self::append`] would find its locks free. The result can be outdated immediately.
    pub(crate) fn is_unlocked(&self, tenant: &TenantId, profile: &PushedProfile) -> bool {
        self.get(tenant).is_none_or(|heads| heads.is_unlocked(profile))
    }

    /// Registers the series of a profile before it is logged, or refuses the profile if there would be more than `max`.
    pub(crate) fn admit(
        &self,
        tenant: &TenantId,
        series: &mut [StoredSeries],
        sample_labels: &SampleLabels,
        max: Option<u64>,
    ) -> Result<Admitted, Fault> {
        self.heads_of(tenant).admit(series, sample_labels, max)
    }

    /// The number of series of all tenants.
    pub(crate) fn series(&self) -> usize {
        self.heads.read().values().map(|heads| heads.series()).sum()
    }

    /// Stores one profile. Blocks while a query reads the same service.
    pub(crate) fn append(
        &self,
        tenant: &TenantId,
        profile: &PushedProfile,
        normalized: &Normalized,
    ) -> Result<(), Fault> {
        let (grown, result) = self.heads_of(tenant).append(profile, normalized);
        self.head_bytes.fetch_add(grown, Ordering::Relaxed);
        let groups = profile.series.iter().filter_map(|series| normalized.groups.get(series.group as usize));
        self.samples.fetch_add(groups.map(|group| group.rows.len() as u64).sum(), Ordering::Relaxed);
        self.profiles.fetch_add(profile.series.len() as u64, Ordering::Relaxed);
        result.inspect(|()| self.ids.lock().push(profile.profile_id))
    }

    pub(crate) fn count_log_bytes(&self, bytes: u64) {
        self.log_bytes.fetch_add(bytes, Ordering::Relaxed);
    }

    pub(crate) fn head_bytes(&self) -> usize {
        self.head_bytes.load(Ordering::Relaxed)
    }

    pub(crate) fn log_bytes(&self) -> u64 {
        self.log_bytes.load(Ordering::Relaxed)
    }
}

/// Keeps an epoch open while a push is running.
#[derive(Debug)]
pub(crate) struct Guard(pub(crate) Arc<Epoch>);

impl Drop for Guard {
    fn drop(&mut self) {
        if self.0.pushes.fetch_sub(1, Ordering::AcqRel) == 1 {
            self.0.idle.notify_waiters();
        }
    }
}
