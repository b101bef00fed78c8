//! The ingester of a cluster. It registers as a writer in the bucket index of each tenant.
//!
//! It registers before it acknowledges the first profile of a tenant, with a time that its unlisted profiles do not
//! precede. It adds flushed blocks to the index within seconds; until then, it answers queries for them. It removes its
//! registration when it shuts down and has no profiles in memory. See `flamestore_index::writers`.

mod check;

use std::collections::HashMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicI64, AtomicU64, Ordering};
use std::time::Duration;

use async_trait::async_trait;
use flamestore_contract::{Ingester, Pushed, PushedProfile};
use flamestore_engine::{Engine, ToList};
use flamestore_index::writers::{PARALLEL_TENANTS, USUAL_AGE_MS};
use flamestore_index::{Index, Root, registrations};
use flamestore_model::{Fault, FaultId, TenantId};
use flamestore_objstore::Bucket;
use flamestore_server::Context;
use flamestore_tasks::Periodic;
use flamestore_telemetry::traces::in_current;
use futures::StreamExt;
use parking_lot::Mutex;
use tokio::sync::{OwnedRwLockReadGuard, RwLock};

use check::Published;

/// Interval at which flushed blocks are added to the indexes.
const LIST_INTERVAL: Duration = Duration::from_secs(1);
/// Delay before a failed update of an index is retried.
const RETRY_DELAY: Duration = Duration::from_secs(2);
const UNREGISTERED: i64 = i64::MAX;

/// The entry of this ingester in the index of a tenant.
struct Registration {
    /// Older profiles need a change of the index first.
    from_nanos: AtomicI64,
    /// Pushes hold the read lock from their check of `from_nanos` until they are in heads.
    pushes: Arc<RwLock<()>>,
    /// Held while the index is changed.
    edit: tokio::sync::Mutex<Published>,
    /// Monotonic time of the last check of the entry. 0 if it is due.
    checked_nanos: AtomicU64,
}

#[derive(Clone)]
pub(crate) struct IndexWriter {
    context: Arc<Context>,
    name: Arc<str>,
    engine: Arc<Engine>,
    bucket: Bucket,
    registrations: Arc<Mutex<HashMap<TenantId, Arc<Registration>>>>,
}

impl IndexWriter {
    pub(crate) fn new(context: Arc<Context>, engine: Arc<Engine>, bucket: Bucket) -> Self {
        IndexWriter { name: context.me().id.into(), context, engine, bucket, registrations: Arc::default() }
    }

    fn index(&self, tenant: &TenantId) -> Index {
        Index::new(self.bucket.clone(), tenant.clone(), self.context.clock.clone())
    }

    async fn update_index(&self, tenant: &TenantId, change: impl FnMut(&mut Root) + Send) -> Result<(), Fault> {
        self.index(tenant).list_flushed(&[], change).await.map(drop)
    }

    fn registration(&self, tenant: &TenantId) -> Arc<Registration> {
        let new = || {
            let (pushes, edit, checked_nanos) = Default::default();
            Arc::new(Registration { from_nanos: UNREGISTERED.into(), pushes, edit, checked_nanos })
        };
        self.registrations.lock().entry(tenant.clone()).or_insert_with(new).clone()
    }

    /// Whether the index of a tenant is being changed. Its pushes may wait for that.
    pub(crate) fn is_changing_index(&self, tenant: &TenantId) -> bool {
        self.registrations.lock().get(tenant).is_some_and(|registration| registration.edit.try_lock().is_err())
    }

    /// Registers this ingester for profiles from `oldest_nanos` on, if necessary.
    async fn register(
        &self,
        tenant: &TenantId,
        registration: &Registration,
        oldest_nanos: i64,
    ) -> Result<OwnedRwLockReadGuard<()>, Fault> {
        let is_covered = || registration.from_nanos.load(Ordering::Acquire) <= oldest_nanos.min(UNREGISTERED - 1);
        loop {
            // A change of the index waits for earlier pushes, and they may wait for the bucket.
            let locking = registration.pushes.clone().read_owned();
            let guard = tokio::time::timeout(self.context.config.distributor.push_timeout / 2, locking).await;
            let guard = guard.map_err(|_| Fault::unavailable("earlier pushes are not finished: try again later"))?;
            if is_covered() {
                return Ok(guard);
            }
            drop(guard);
            let mut published = registration.edit.lock().await;
            if is_covered() {
                continue;
            }
            if self.engine.is_log_copy_failing() {
                let message = "the bucket is failing, and this ingester needs it for a new tenant or for old profiles";
                return Err(Fault::of(FaultId::BucketFailing, message));
            }
            // Twice the age, so that an import of old profiles needs few changes.
            let age = self.context.clock.now_nanos().saturating_sub(oldest_nanos).max(0);
            self.publish(tenant, registration, &mut published, oldest_nanos.saturating_sub(age)).await?;
        }
    }

    /// Lists the flushed blocks of a tenant and writes the entry of this ingester, which then covers its profiles in
    /// memory and new ones from `wanted_nanos` on. `published` is the content of `registration.edit`.
    async fn publish(
        &self,
        tenant: &TenantId,
        registration: &Registration,
        published: &mut Published,
        wanted_nanos: i64,
    ) -> Result<(), Fault> {
        let from_nanos = {
            let _no_push_runs = registration.pushes.write().await;
            let usual = self.context.clock.now_nanos().saturating_sub(USUAL_AGE_MS * 1_000_000);
            let mut from_nanos =
                self.engine.oldest_in_memory(tenant).await?.unwrap_or(usual).min(usual).min(wanted_nanos);
            // Queries for the time of flushed copies must still ask this ingester, to get its marks.
            if !self.engine.marks_of_duplicates().is_complete() {
                from_nanos = from_nanos.min(registration.from_nanos.load(Ordering::Acquire));
            }
            registration.from_nanos.fetch_max(from_nanos, Ordering::AcqRel);
            from_nanos
        };
        let ToList { blocks, from_epoch, .. } = self.engine.to_list(tenant)?;
        let enter = |root: &mut Root| {
            published.compare(root, &self.name);
            root.enter_writer(&self.name, from_epoch, Some(from_nanos));
        };
        let listed = self.index(tenant).list_flushed(&blocks, enter).await?;
        published.update(&listed.root, from_epoch);
        self.engine.note_latest(tenant, &listed.root);
        registration.from_nanos.store(from_nanos, Ordering::Release);
        self.engine.hand_over(tenant, &listed)
    }

    /// Lists the blocks of the log replay, and registers this ingester for its profiles in memory. Call this after the
    /// engine has started and before the process serves requests. It can be repeated after a failure.
    pub(crate) async fn start(&self) -> Result<(), Fault> {
        self.registrations.lock().clear();
        for (tenant, blocks) in self.engine.answer_unlisted_only()? {
            while let Err(fault) = self.index(&tenant).list_flushed(&blocks, |_| {}).await {
                tracing::warn!(%tenant, %fault, "cannot add flushed blocks to the index; will retry");
                tokio::time::sleep(RETRY_DELAY).await;
            }
        }
        let retired_in = self.engine.retired_in();
        let is_unregistered = self.engine.tenants_with_unlisted().iter().any(|tenant| !self.engine.was_writer(tenant));
        if is_unregistered || !retired_in.is_empty() {
            self.rejoin(retired_in).await?;
        }
        for_each(self.engine.tenants_with_unlisted(), async |tenant| self.list(&tenant).await).await
    }

    /// Flushes everything, and then ends the retirement in some indexes. Deletions that this ingester has missed apply to
    /// the blocks that are listed before it is a writer again.
    async fn rejoin(&self, tenants: Vec<TenantId>) -> Result<(), Fault> {
        self.flush(None).await?;
        let end = async |tenant: TenantId| self.update_index(&tenant, |root| root.end_retirement(&self.name)).await;
        for_each(tenants, end).await
    }

    /// Adds flushed blocks to the indexes and checks the registrations, until the future is dropped.
    pub(crate) async fn run(&self) {
        let round = || async { self.list_all().await.and(Box::pin(self.check_due()).await) };
        Periodic::pausing(LIST_INTERVAL).retrying(RETRY_DELAY, round).await;
    }

    /// Adds all flushed blocks to the indexes.
    async fn list_all(&self) -> Result<(), Fault> {
        for_each(self.engine.tenants_to_list(), async |tenant| self.list(&tenant).await).await
    }

    /// Adds the flushed blocks of a tenant to its index.
    async fn list(&self, tenant: &TenantId) -> Result<(), Fault> {
        let registration = self.registration(tenant);
        let mut published = registration.edit.lock().await;
        self.publish(tenant, &registration, &mut published, i64::MAX).await
    }

    /// Adds the remaining blocks to the indexes and removes all registrations, so that queries do not wait for this
    /// ingester. Call this after the last flush. Retries until it succeeds.
    pub(crate) async fn leave(&self) {
        let remove = async |tenant: TenantId| {
            if !self.engine.to_list(&tenant)?.is_idle {
                return Err(Fault::unavailable("some profiles are only in the log and in no block yet"));
            }
            self.update_index(&tenant, |root| root.remove_writer(&self.name)).await
        };
        let leave = async || {
            self.list_all().await?;
            let entries = registrations(&self.bucket, &self.context.clock, &self.name).await?;
            let tenants: Vec<TenantId> = entries.into_iter().map(|(index, _)| index.tenant().clone()).collect();
            for_each(tenants, remove).await
        };
        while leave().await.is_err() {
            tokio::time::sleep(RETRY_DELAY).await;
        }
    }

    /// Flushes all profiles and adds their blocks to the index of `tenant`, or to all indexes if it is `None`.
    pub(crate) async fn flush(&self, tenant: Option<&TenantId>) -> Result<(), Fault> {
        self.engine.flush().await?;
        match tenant {
            Some(tenant) if self.engine.to_list(tenant)?.blocks.is_empty() => Ok(()),
            Some(tenant) => self.list(tenant).await,
            None => self.list_all().await,
        }
    }

    async fn store(
        &self,
        tenant: &TenantId,
        profiles: Vec<PushedProfile>,
    ) -> Result<Vec<Result<Pushed, Fault>>, Fault> {
        // The others would take this ingester over without the profiles that it acknowledges from now on.
        if self.engine.is_log_copy_failing() && self.context.cluster.is_in_minority() {
            return Err(Fault::of(
                FaultId::PartUnreachable,
                "this ingester reaches neither the bucket nor its cluster",
            ));
        }
        let oldest_nanos = profiles.iter().map(|profile| profile.time_nanos).min().unwrap_or(i64::MAX);
        let registration = self.registration(tenant);
        let registered = self.register(tenant, &registration, oldest_nanos).await?;
        Ok(self.engine.push_holding(tenant, profiles, registered).await)
    }
}

/// Changes the indexes of several tenants concurrently. Returns the last error if any tenant failed.
async fn for_each<F: Future<Output = Result<(), Fault>>>(
    tenants: impl IntoIterator<Item = TenantId>,
    change: impl Fn(TenantId) -> F,
) -> Result<(), Fault> {
    let logged = |tenant: TenantId| {
        let changing = change(tenant.clone());
        async move {
            changing.await.inspect_err(|fault| tracing::warn!(%tenant, %fault, "cannot update the index; will retry"))
        }
    };
    let changes: Vec<_> = tenants.into_iter().map(logged).collect();
    futures::stream::iter(changes).buffer_unordered(PARALLEL_TENANTS).fold(Ok(()), async |all, one| all.and(one)).await
}

#[async_trait]
impl Ingester for IndexWriter {
    async fn push(&self, tenant: &TenantId, profiles: Vec<PushedProfile>) -> Vec<Result<Pushed, Fault>> {
        let count = profiles.len();
        let this = self.clone();
        let tenant = tenant.clone();
        // A separate task, so that a change of the index completes even if the caller drops this future.
        let pushing = tokio::spawn(in_current(async move { this.store(&tenant, profiles).await }));
        let stored =
            pushing.await.unwrap_or_else(|_| Err(Fault::internal("a push panicked: this is a bug, see the log")));
        stored.unwrap_or_else(|fault| (0..count).map(|_| Err(fault.again())).collect())
    }
}
