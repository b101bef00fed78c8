//! The ingester of a cluster. It registers as a writer in the bucket index of each tenant.
//!
//! It registers before it acknowledges the first profile of a tenant. It adds flushed blocks to the index within
//! seconds; until then, it answers queries for them. It removes its registration when it shuts down and has no profiles
//! in memory. See `flamestore_index::writers`.

use std::collections::HashMap;
use std::sync::Arc;
use std::time::Duration;

use async_trait::async_trait;
use flamestore_api::{Ingester, PushedProfile};
use flamestore_clock::Clock;
use flamestore_engine::{Engine, ToList};
use flamestore_index::writers::{PARALLEL_METAS, PARALLEL_TENANTS};
use flamestore_index::{Index, Snapshot, remove_writer};
use flamestore_model::{Fault, FaultId, TenantId};
use flamestore_objstore::Bucket;
use flamestore_telemetry::traces::in_current;
use futures::StreamExt;
use parking_lot::Mutex;
use tokio::sync::{OwnedRwLockReadGuard, RwLock};

/// Interval at which flushed blocks are added to the indexes.
const LIST_INTERVAL: Duration = Duration::from_secs(1);
/// Delay before a failed update of an index is retried.
const RETRY_DELAY: Duration = Duration::from_secs(5);
/// Interval at which the registrations are checked. An operator may have removed them while this process was
/// partitioned.
const REGISTRATION_CHECK_INTERVAL: Duration = Duration::from_secs(300);
/// Whether this ingester is registered in the index of a tenant. Pushes hold the read lock, so that it stays
/// registered.
type Registration = Arc<RwLock<bool>>;

pub(crate) struct IndexWriter {
    engine: Arc<Engine>,
    bucket: Bucket,
    clock: Arc<dyn Clock>,
    registrations: Mutex<HashMap<TenantId, Registration>>,
}

impl IndexWriter {
    pub(crate) fn new(engine: Arc<Engine>, bucket: Bucket, clock: Arc<dyn Clock>) -> Arc<Self> {
        Arc::new(IndexWriter { engine, bucket, clock, registrations: Mutex::default() })
    }

    fn name(&self) -> Result<&str, Fault> {
        self.engine.name().ok_or_else(|| {
            Fault::of(FaultId::Starting, "the ingester is starting and replays its log: try again in a moment")
        })
    }

    fn index(&self, tenant: &TenantId) -> Index {
        Index::new(self.bucket.clone(), tenant.clone(), self.clock.clone())
    }

    async fn update_index(
        &self,
        tenant: &TenantId,
        change: impl FnMut(&mut Snapshot) -> Result<(), Fault> + Send,
    ) -> Result<Snapshot, Fault> {
        Box::pin(self.index(tenant).amend(PARALLEL_METAS, change)).await
    }

    /// Registers this ingester in the index of a tenant, if necessary. It stays registered while the guard exists.
    async fn register(&self, tenant: &TenantId) -> Result<OwnedRwLockReadGuard<bool>, Fault> {
        let name = self.name()?;
        let registration = self.registrations.lock().entry(tenant.clone()).or_default().clone();
        loop {
            let guard = registration.clone().read_owned().await;
            if *guard {
                return Ok(guard);
            }
            drop(guard);
            let mut is_registered = registration.write().await;
            if !*is_registered {
                let ToList { blocks, from_epoch, .. } = self.engine.to_list(tenant)?;
                let from_epoch = blocks.iter().map(|meta| meta.origin.epoch).fold(from_epoch, u64::min);
                let register = |snapshot: &mut Snapshot| {
                    snapshot.enter_writer(name, from_epoch);
                    Ok(())
                };
                self.update_index(tenant, register).await?;
                *is_registered = true;
            }
        }
    }

    /// Adds the blocks of the log replay to the indexes and checks the registrations. Retries until the indexes can be
    /// written. Call this after the engine has started and before the process serves requests.
    pub(crate) async fn start(&self) -> Result<(), Fault> {
        for (tenant, blocks) in self.engine.answer_unlisted_only()? {
            let list = |snapshot: &mut Snapshot| {
                snapshot.list_new(&blocks);
                Ok(())
            };
            while let Err(fault) = self.update_index(&tenant, list).await {
                tracing::warn!(%tenant, %fault, "cannot add flushed blocks to the index; will retry");
                tokio::time::sleep(RETRY_DELAY).await;
            }
        }
        while self.register_again().await.is_err() {
            tokio::time::sleep(RETRY_DELAY).await;
        }
        Ok(())
    }

    /// Adds flushed blocks to the indexes until the future is dropped.
    pub(crate) async fn run(&self) {
        let mut checked_at = self.clock.monotonic_nanos();
        loop {
            let mut done = self.list_all().await;
            let now = self.clock.monotonic_nanos();
            if u128::from(now.saturating_sub(checked_at)) >= REGISTRATION_CHECK_INTERVAL.as_nanos() {
                checked_at = now;
                done = done.and(self.register_again().await);
            }
            tokio::time::sleep(if done.is_ok() { LIST_INTERVAL } else { RETRY_DELAY }).await;
        }
    }

    /// Registers this ingester again for every tenant with profiles that are in no listed block, in case a registration
    /// was removed. For other tenants, it registers with their next push.
    async fn register_again(&self) -> Result<(), Fault> {
        self.registrations.lock().clear();
        let registering = futures::stream::iter(self.engine.tenants_with_unlisted())
            .map(|tenant| async move {
                let registered = self.register(&tenant).await.map(drop);
                if let Err(fault) = &registered {
                    tracing::warn!(%tenant, %fault, "cannot register this ingester in the index; will retry");
                }
                registered
            })
            .buffer_unordered(PARALLEL_TENANTS);
        registering.fold(Ok(()), async |all, one| one.or(all)).await
    }

    /// Adds all flushed blocks to the indexes. Returns the last error if any tenant failed.
    pub(crate) async fn list_all(&self) -> Result<(), Fault> {
        let listing = futures::stream::iter(self.engine.tenants_to_list())
            .map(|tenant| async move {
                let listed = self.list(&tenant).await;
                if let Err(fault) = &listed {
                    tracing::warn!(%tenant, %fault, "cannot add flushed blocks to the index; will retry");
                }
                listed
            })
            .buffer_unordered(PARALLEL_TENANTS);
        listing.fold(Ok(()), async |all, one| one.or(all)).await
    }

    /// Adds the flushed blocks of a tenant to its index.
    pub(crate) async fn list(&self, tenant: &TenantId) -> Result<(), Fault> {
        let name = self.name()?;
        let ToList { blocks, from_epoch, .. } = self.engine.to_list(tenant)?;
        if blocks.is_empty() {
            return Ok(());
        }
        let list = |snapshot: &mut Snapshot| {
            snapshot.list_flushed(name, from_epoch, &blocks);
            Ok(())
        };
        let listed = self.update_index(tenant, list).await?;
        self.engine.hand_over(tenant, &listed)
    }

    /// Adds the remaining blocks to the indexes and removes all registrations, so that queries do not wait for this
    /// ingester. Call this after the last flush.
    pub(crate) async fn leave(&self) -> Result<(), Fault> {
        self.list_all().await?;
        let is_idle = |tenant: &TenantId| match self.engine.to_list(tenant)?.is_idle {
            true => Ok(()),
            false => Err(Fault::unavailable("some profiles are only in the log and in no block yet")),
        };
        remove_writer(&self.bucket, &self.clock, self.name()?, is_idle).await.map(drop)
    }

    /// Flushes all profiles and adds their blocks to the index of `tenant`, or to all indexes if it is `None`.
    pub(crate) async fn flush(&self, tenant: Option<&TenantId>) -> Result<(), Fault> {
        self.engine.flush().await?;
        match tenant {
            Some(tenant) => self.list(tenant).await,
            None => self.list_all().await,
        }
    }
}

#[async_trait]
impl Ingester for IndexWriter {
    async fn push(&self, tenant: &TenantId, profiles: Vec<PushedProfile>) -> Vec<Result<(), Fault>> {
        let count = profiles.len();
        let refuse = |fault: Fault| (0..count).map(|_| Err(fault.again())).collect();
        let registration = match self.register(tenant).await {
            Ok(registration) => registration,
            Err(fault) => return refuse(fault),
        };
        let (engine, tenant) = (self.engine.clone(), tenant.clone());
        // A separate task holds the registration until the profiles are stored, even if the caller drops this future.
        let pushing = tokio::spawn(in_current(async move {
            let results = engine.push(&tenant, profiles).await;
            drop(registration);
            results
        }));
        pushing.await.unwrap_or_else(|_| refuse(Fault::internal("a push panicked: this is a bug, see the log")))
    }
}
