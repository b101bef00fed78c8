//! Leases on jobs, so that two processes do not do the same work.
//!
//! A lease is a sequence of create-only objects, `<tenant>/leases/<job>.<term>.json`. The process that creates the next
//! term of a job owns the job until the expiry time in the object. It extends the lease by creating the following term.
//! Correctness does not depend on leases: if two processes do the same job, the index accepts only one result. So in
//! doubt (a wrong clock, or a lease that cannot be read or written) the job is done.

use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use flamestore_admin::{AdminObserver, AdminParts};
use flamestore_block::Ulid;
use flamestore_clock::Clock;
use flamestore_model::{Fault, TenantId};
use flamestore_objstore::{Bucket, Object, Put, sealed};
use futures::{StreamExt, TryStreamExt, stream};
use parking_lot::Mutex;
use serde::{Deserialize, Serialize};

use crate::metrics::CompactorMetrics;

/// Duration of a term.
pub const LEASE_FOR: Duration = Duration::from_secs(300);
/// Interval at which a running job creates the next term.
pub const RENEW_EVERY: Duration = Duration::from_secs(100);
/// Maximum clock difference between processes. With more, work may be done twice.
pub const SKEW: Duration = Duration::from_secs(120);
/// Time for which expired terms are kept, so that a delayed process cannot create a used term again.
const KEEP_EXPIRED: Duration = Duration::from_secs(3600);
/// Time after which any lease that exists now has expired and can be deleted.
pub const SWEEP_AFTER: Duration = Duration::from_secs(3600 + 300);
/// Maximum number of remembered terms with impossible expiry times. Beyond it, the list is cleared and their timeouts
/// start again.
const MAX_FUTURE_TERMS: usize = 1000;
/// Maximum number of terms of a job. They last for weeks.
const MAX_TERMS: u64 = 10_000;
/// Maximum number of cached terms of all tenants. Beyond it, those of the other tenants are dropped.
const MAX_CACHED_TERMS: usize = 10_000;
/// Number of terms that are read or deleted concurrently.
const PARALLEL_TERMS: usize = 16;

const VERSION: u32 = 1;
const SUFFIX: &str = ".json";

/// One term of a lease, as it is stored in the bucket.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
struct LeaseTerm {
    version: u32,
    job: Ulid,
    /// Name of the process that does the job.
    owner: String,
    written_ms: i64,
    /// Expiry time by the clock of the owner.
    expires_ms: i64,
    /// The blocks of the job. Other compactors skip them.
    sources: Vec<Ulid>,
}

/// An object in the listing of a tenant's leases.
#[derive(Clone)]
struct ListedTerm {
    object: Object,
    job: Ulid,
    term: u64,
    /// `None` if it is damaged or no longer exists.
    content: Option<Arc<LeaseTerm>>,
}

/// The leases of this process.
pub struct Leases {
    /// The name of this process. It should be the same after a restart.
    pub owner: String,
    bucket: Bucket,
    clock: Arc<dyn Clock>,
    metrics: Arc<CompactorMetrics>,
    observer: Arc<dyn AdminObserver>,
    /// Terms that expire impossibly late, with the monotonic time at which this process first saw them.
    future_terms: Mutex<HashMap<String, u64>>,
    /// The terms of each tenant's last listing, by key. Every job lists the leases, and a large tenant has many jobs.
    cached_terms: Mutex<HashMap<TenantId, HashMap<String, ListedTerm>>>,
}

/// The current leases of a tenant.
#[derive(Default)]
pub struct TenantLeases {
    /// The number of the next term of each job.
    next: BTreeMap<Ulid, u64>,
    /// Blocks that are leased by other compactors.
    by_others: BTreeSet<Ulid>,
    /// The blocks of each job whose last term belongs to another compactor, even if it has expired.
    jobs_of_others: BTreeMap<Ulid, Vec<Ulid>>,
}

impl TenantLeases {
    pub fn is_free(&self, source: Ulid) -> bool {
        !self.by_others.contains(&source)
    }

    /// The blocks for which other compactors have created a term since `before` was read. Expired terms count too,
    /// because their job may be done.
    pub fn taken_since(&self, before: &TenantLeases) -> BTreeSet<Ulid> {
        let new = self.jobs_of_others.iter().filter(|(job, _)| self.next.get(*job) > before.next.get(*job));
        new.flat_map(|(_, sources)| sources).copied().collect()
    }

    /// Returns whether another compactor may be running a job.
    pub fn has_others(&self) -> bool {
        !self.by_others.is_empty()
    }
}

/// A lease that this process owns.
pub struct Lease {
    tenant: TenantId,
    job: Ulid,
    sources: Vec<Ulid>,
    first: u64,
    last: AtomicU64,
}

fn folder(tenant: &TenantId) -> String {
    format!("{tenant}/leases")
}

fn key(tenant: &TenantId, job: Ulid, term: u64) -> String {
    format!("{}/{job}.{term}{SUFFIX}", folder(tenant))
}

/// Parses the job and the term from an object key.
fn parse(key: &str) -> Option<(Ulid, u64)> {
    let (job, term) = key.rsplit('/').next()?.strip_suffix(SUFFIX)?.split_once('.')?;
    Some((Ulid::parse(job)?, term.parse().ok().filter(|term| *term < MAX_TERMS)?))
}

fn millis(duration: Duration) -> i64 {
    i64::try_from(duration.as_millis()).unwrap_or(i64::MAX)
}

impl Leases {
    pub fn new(owner: String, parts: &AdminParts, metrics: Arc<CompactorMetrics>) -> Self {
        let (bucket, clock, observer) = (parts.bucket.clone(), parts.clock.clone(), parts.observer.clone());
        Leases {
            owner,
            bucket,
            clock,
            metrics,
            observer,
            future_terms: Mutex::default(),
            cached_terms: Mutex::default(),
        }
    }

    /// Reads the leases of a tenant. If that fails, all jobs count as free.
    pub async fn tenant_leases(&self, tenant: &TenantId) -> TenantLeases {
        self.read_leases(tenant).await.unwrap_or_else(|fault| {
            self.lease_failed(tenant, &fault);
            TenantLeases::default()
        })
    }

    async fn read_leases(&self, tenant: &TenantId) -> Result<TenantLeases, Fault> {
        let mut leases = TenantLeases::default();
        let listed = self.listed_terms(tenant).await?;
        let last_terms = listed.chunk_by(|a, b| a.job == b.job).filter_map(<[ListedTerm]>::last);
        for ListedTerm { job, term, content, .. } in last_terms {
            leases.next.insert(*job, term + 1);
            let Some(found) = content.as_deref().filter(|found| found.owner != self.owner) else { continue };
            if self.is_valid(tenant, *term, found) {
                leases.by_others.extend(&found.sources);
            }
            leases.jobs_of_others.insert(*job, found.sources.clone());
        }
        Ok(leases)
    }

    /// Acquires the lease of a job. Returns `None` if another compactor has it.
    pub async fn lease(&self, tenant: &TenantId, id: Ulid, sources: Vec<Ulid>, leases: &TenantLeases) -> Option<Lease> {
        let mut term = leases.next.get(&id).copied().unwrap_or(0);
        loop {
            let lease =
                Lease { tenant: tenant.clone(), job: id, sources: sources.clone(), first: term, last: term.into() };
            match self.create_term(&lease, term).await {
                Ok(true) => return Some(lease),
                Ok(false) => match self.term(tenant, id, term).await {
                    // The term was created by this process, if the response of the put was lost, or by its previous
                    // run.
                    Ok(Some(found)) if found.owner == self.owner => return Some(lease),
                    Ok(Some(found)) if self.is_valid(tenant, term, &found) => return None,
                    // The listing was outdated, so try the next term.
                    Ok(_) if term + 1 < MAX_TERMS => term += 1,
                    Ok(_) => return Some(lease),
                    Err(fault) => {
                        self.lease_failed(tenant, &fault);
                        return Some(lease);
                    }
                },
                Err(fault) => {
                    self.lease_failed(tenant, &fault);
                    return Some(lease);
                }
            }
        }
    }

    /// Creates a term. Returns false if it exists already.
    async fn create_term(&self, lease: &Lease, term: u64) -> Result<bool, Fault> {
        let now_ms = self.clock.now_millis();
        let written = LeaseTerm {
            version: VERSION,
            job: lease.job,
            owner: self.owner.clone(),
            written_ms: now_ms,
            expires_ms: now_ms.saturating_add(millis(LEASE_FOR)),
            sources: lease.sources.clone(),
        };
        let json =
            serde_json::to_vec(&written).map_err(|e| Fault::internal("a lease cannot be encoded").caused_by(e))?;
        let put = self.bucket.put_create(&key(&lease.tenant, lease.job, term), sealed::seal(json).into()).await?;
        Ok(put == Put::Created)
    }

    /// Renews a lease while `work` runs. The work continues if another compactor takes over.
    pub async fn hold_during<T>(&self, lease: &Lease, work: impl Future<Output = T>) -> T {
        let renewing = async {
            tokio::time::sleep(RENEW_EVERY).await;
            while Box::pin(self.renew_once(lease)).await {
                tokio::time::sleep(RENEW_EVERY).await;
            }
            std::future::pending().await
        };
        tokio::select! {
            biased;
            ended = work => ended,
            never = renewing => never,
        }
    }

    async fn renew_once(&self, lease: &Lease) -> bool {
        let next = lease.last.load(Ordering::Relaxed) + 1;
        match self.create_term(lease, next).await {
            Ok(true) => lease.last.store(next, Ordering::Relaxed),
            Ok(false) => {
                let found = self.term(&lease.tenant, lease.job, next).await;
                if !matches!(found, Ok(Some(found)) if found.owner == self.owner) {
                    let (tenant, job) = (&lease.tenant, lease.job);
                    tracing::info!(target: "compactor", %tenant, %job, "compactor: another compactor has taken over a job that is still running here");
                    self.metrics.lease_conflicts_total.with([tenant.as_str()]).inc();
                    return false;
                }
                lease.last.store(next, Ordering::Relaxed);
            }
            // The term is still valid, so the next interval can retry.
            Err(fault) => self.lease_failed(&lease.tenant, &fault),
        }
        true
    }

    /// Releases a lease, so that another compactor can do the job. The last term is deleted first: if a crash interrupts
    /// this, the remaining terms expire earlier. The lease of a finished merge is not released but deleted by the cleanup,
    /// because others may not know yet that it is done.
    pub async fn release(&self, lease: &Lease) {
        for term in (lease.first..=lease.last.load(Ordering::Relaxed)).rev() {
            if let Err(fault) = self.bucket.delete(&key(&lease.tenant, lease.job, term)).await {
                self.lease_failed(&lease.tenant, &fault);
                return;
            }
        }
    }

    /// Deletes expired terms. Returns the number of remaining leases.
    pub async fn sweep_leases(&self, tenant: &TenantId) -> Result<usize, Fault> {
        let (expired, left): (Vec<_>, Vec<_>) =
            self.listed_terms(tenant).await?.into_iter().partition(|listed| self.may_be_deleted(tenant, listed));
        stream::iter(expired)
            .map(|ListedTerm { object, .. }| async move {
                self.bucket.delete(&object.key).await?;
                self.future_terms.lock().remove(&object.key);
                Ok::<_, Fault>(())
            })
            .buffer_unordered(PARALLEL_TERMS)
            .try_collect::<()>()
            .await?;
        Ok(left.len())
    }

    fn may_be_deleted(&self, tenant: &TenantId, listed: &ListedTerm) -> bool {
        let Some(found) = &listed.content else { return true };
        let long_ago = found.expires_ms.saturating_add(millis(KEEP_EXPIRED)) < self.clock.now_millis();
        (long_ago || self.is_impossible(found)) && !self.is_valid(tenant, listed.term, found)
    }

    /// Returns whether a term has not expired yet.
    fn is_valid(&self, tenant: &TenantId, term: u64, found: &LeaseTerm) -> bool {
        if !self.is_impossible(found) {
            return self.clock.now_millis() <= found.expires_ms.saturating_add(millis(SKEW));
        }
        // The owner's clock is far ahead. The term is valid for the normal duration, starting when this process first
        // saw it.
        let now = self.clock.monotonic_nanos();
        let mut future_terms = self.future_terms.lock();
        if future_terms.len() >= MAX_FUTURE_TERMS {
            future_terms.clear();
        }
        let since = *future_terms.entry(key(tenant, found.job, term)).or_insert(now);
        Duration::from_nanos(now.saturating_sub(since)) <= LEASE_FOR + SKEW
    }

    /// Returns whether the expiry time is too late for a correct clock.
    fn is_impossible(&self, found: &LeaseTerm) -> bool {
        found.expires_ms > self.clock.now_millis().saturating_add(millis(LEASE_FOR + SKEW))
    }

    /// Reads a term. Returns `None` if it does not exist, or if it is damaged, which is reported.
    async fn term(&self, tenant: &TenantId, job: Ulid, term: u64) -> Result<Option<LeaseTerm>, Fault> {
        let key = key(tenant, job, term);
        match self.bucket.understand(&key, sealed::open::<LeaseTerm>).await? {
            Some(Ok(found)) => Ok(Some(found).filter(|f| f.job == job && f.version == VERSION)),
            Some(Err(fault)) => {
                let fault = fault.at(&key);
                tracing::error!(
                    target: "compactor", %tenant, %fault, "compactor: a lease is damaged and is ignored"
                );
                self.observer.corrupt(tenant, &fault);
                Ok(None)
            }
            None => Ok(None),
        }
    }

    /// Returns the terms of a tenant, sorted by job and number. Reads only the objects that have changed since the last call.
    async fn listed_terms(&self, tenant: &TenantId) -> Result<Vec<ListedTerm>, Fault> {
        let objects: Vec<Object> = self.bucket.list(&folder(tenant)).try_collect().await?;
        let found: Vec<Option<ListedTerm>> = stream::iter(objects)
            .map(|object| self.listed_term(tenant, object))
            .buffered(PARALLEL_TERMS)
            .try_collect()
            .await?;
        let mut listed: Vec<ListedTerm> = found.into_iter().flatten().collect();
        listed.sort_by_key(|listed| (listed.job, listed.term));
        let mut cached = self.cached_terms.lock();
        cached.remove(tenant);
        if cached.values().map(HashMap::len).sum::<usize>() + listed.len() > MAX_CACHED_TERMS {
            cached.clear();
        }
        let readable = listed.iter().filter(|listed| listed.content.is_some()).take(MAX_CACHED_TERMS);
        let by_key: HashMap<_, _> = readable.map(|listed| (listed.object.key.clone(), listed.clone())).collect();
        if !by_key.is_empty() {
            cached.insert(tenant.clone(), by_key);
        }
        Ok(listed)
    }

    /// Returns `None` if the object is not a term.
    async fn listed_term(&self, tenant: &TenantId, object: Object) -> Result<Option<ListedTerm>, Fault> {
        let Some((job, term)) = parse(&object.key) else { return Ok(None) };
        let cached = self.cached_terms.lock().get(tenant).and_then(|terms| terms.get(&object.key)).cloned();
        // A released term can be created again.
        if let Some(same) = cached.filter(|cached| cached.object == object) {
            return Ok(Some(same));
        }
        let content = self.term(tenant, job, term).await?.map(Arc::new);
        Ok(Some(ListedTerm { object, job, term, content }))
    }

    fn lease_failed(&self, tenant: &TenantId, fault: &Fault) {
        tracing::warn!(
            target: "compactor", %tenant, %fault,
            "compactor: leases cannot be read or written: another compactor may do the same work at the same time"
        );
        self.metrics.lease_failures_total.with([tenant.as_str()]).inc();
    }
}
