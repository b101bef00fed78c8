//! Reads each profile of a cluster exactly once, also during flushes, compactions and restarts.
//!
//! A request uses one snapshot of the tenant's index, the newest one at its first read. Store-gateways read the blocks that
//! the snapshot lists. The ingesters that it lists as writers read their profiles that are in none of these blocks. If an
//! ingester no longer has some of those profiles, because newer snapshots list their blocks, it refuses the read. The request
//! then continues with a newer snapshot.
//!
//! Each read loads only the manifests of its time.
//!
//! If the index cannot be read, the request uses the last known snapshot and all ingesters, and its answers are partial.

mod gateways;
mod ingesters;
mod layout;
mod quantities;
mod sources;

use std::collections::HashMap;
use std::sync::Arc;
use std::time::Duration;

use async_trait::async_trait;
use flamestore_block::Origin;
use flamestore_clock::Clock;
use flamestore_contract::{
    Answer, AnswerSender, BlockSize, FoundSummary, Query, Reader, ResultCache, SummarySearch, next_part, produce,
};
use flamestore_index::{Excerpt, Loss, Need, Retired, Root, Snapshot, Writer};
use flamestore_model::{Completeness, Fault, FaultId, Hole, Missing, Select, TenantId, TimeRange};
use flamestore_remote::Peers;
use flamestore_ring::{Cluster, Role};
use flamestore_scan::ReadContext;
use parking_lot::Mutex;

use crate::snapshots::Snapshots;
use ingesters::Ingesters;
use layout::ServiceRanges;
use sources::Sources;

/// Maximum number of snapshots that a read tries.
const MAX_TRIES: usize = 8;
/// The number of a snapshot that may be outdated. No ingester refuses it as too old.
const WITHOUT_INDEX: u64 = u64::MAX;
/// Maximum wait for the newest snapshot if an older one is known.
const INDEX_TIMEOUT: Duration = Duration::from_secs(10);
/// Maximum wait for the manifests of one read.
const MANIFESTS_TIMEOUT: Duration = Duration::from_secs(30);

/// Reads from the store-gateways and ingesters of the cluster.
pub(crate) struct ClusterReader {
    shared: Arc<Shared>,
    /// The snapshots of one request. `None` if each read takes the newest one.
    pinned: Option<Mutex<HashMap<TenantId, Pinned>>>,
}

/// Locked while the index is read, so that concurrent reads get the same snapshot.
type Pinned = Arc<tokio::sync::Mutex<Option<Listing>>>;

/// The state that all requests share.
struct Shared {
    cluster: Arc<Cluster>,
    peers: Arc<Peers>,
    snapshots: Snapshots,
    ranges: ServiceRanges,
    /// For summaries, and for the details of blocks.
    reads: Arc<ReadContext>,
    max_merge_bytes: usize,
}

/// A snapshot, and the data that reads with it miss.
#[derive(Clone)]
struct Listing {
    snapshot: Arc<Root>,
    completeness: Completeness,
}

/// A [`Listing`] with the entries that one read needs.
struct Entries {
    listed: Excerpt,
    completeness: Completeness,
}

impl ClusterReader {
    /// `max_merge_bytes` limits the memory of a merged answer.
    pub(crate) fn new(
        cluster: Arc<Cluster>,
        peers: Arc<Peers>,
        reads: Arc<ReadContext>,
        clock: Arc<dyn Clock>,
        max_merge_bytes: usize,
    ) -> Self {
        let snapshots = Snapshots::new(reads.bucket.clone(), clock);
        let ranges = ServiceRanges::new();
        ClusterReader {
            shared: Arc::new(Shared { cluster, peers, snapshots, ranges, reads, max_merge_bytes }),
            pinned: None,
        }
    }

    async fn listing(&self, tenant: &TenantId, is_outdated: bool) -> Result<Listing, Fault> {
        // A deletion reads without a request, to make sure that the querier has its snapshot.
        if is_outdated || self.pinned.is_none() {
            self.shared.snapshots.recheck(tenant);
        }
        let Some(all) = &self.pinned else { return self.shared.listing(tenant).await };
        let pinned = all.lock().entry(tenant.clone()).or_default().clone();
        let mut pinned = pinned.lock().await;
        let listing = match pinned.take().filter(|_| !is_outdated) {
            Some(listing) => listing,
            None => self.shared.listing(tenant).await?,
        };
        Ok(pinned.insert(listing).clone())
    }

    /// Makes the further reads of the request use a listing, so that they have its marks too.
    async fn pin(&self, tenant: &TenantId, listing: Listing) -> Listing {
        if let Some(all) = &self.pinned {
            let pinned = all.lock().entry(tenant.clone()).or_default().clone();
            *pinned.lock().await = Some(listing.clone());
        }
        listing
    }

    /// The result also has the flushes that the writers must skip.
    async fn entries(&self, tenant: &TenantId, mut need: Need, is_outdated: bool) -> Result<Entries, Fault> {
        let index = self.shared.snapshots.index(tenant);
        let first_unlisted = |it: &Writer| Origin { ingester: it.ingester.clone(), epoch: it.from_epoch };
        let mut listing = self.listing(tenant, is_outdated).await?;
        let mut tries = 0;
        loop {
            tries += 1;
            let Listing { snapshot, completeness } = listing;
            need.flushes_from = snapshot.writers().iter().map(first_unlisted).collect();
            if snapshot.seq() == WITHOUT_INDEX {
                return Ok(Entries { listed: index.cached_excerpt(snapshot, &need), completeness });
            }
            let loading = Box::pin(index.excerpt(snapshot, &need));
            listing = match tokio::time::timeout(MANIFESTS_TIMEOUT, loading).await.unwrap_or_else(|_| Err(too_late())) {
                Ok(listed) => return Ok(Entries { listed, completeness }),
                Err(fault) if fault.id == FaultId::BucketFailing => {
                    tracing::warn!(%tenant, %fault, "the index cannot be read: the answer is partial");
                    self.pin(tenant, self.shared.listing_without_index(tenant)).await
                }
                Err(fault) if fault.is_data_loss() && tries < MAX_TRIES => {
                    tracing::error!(%tenant, %fault, "a manifest of the index cannot be read: the blocks are listed instead");
                    self.shared.snapshots.load_whole(tenant);
                    self.listing(tenant, true).await?
                }
                Err(fault) => return Err(fault),
            };
        }
    }
}

/// Returns the blocks that queries can read.
fn need_of(queries: &[Query]) -> Need {
    let mut need = Need::default();
    for query in queries {
        match query {
            Query::Bounds { from_nanos } => need.bounds_from_nanos.push(*from_nanos),
            query => need.blocks.push(query.range().unwrap_or(TimeRange::ALL)),
        }
    }
    need
}

fn too_late() -> Fault {
    Fault::of(FaultId::BucketFailing, "the bucket has not returned the index in time")
}

impl Shared {
    async fn listing(&self, tenant: &TenantId) -> Result<Listing, Fault> {
        let snapshot = match self.newest(tenant).await {
            Err(fault) if fault.id == FaultId::BucketFailing => {
                tracing::warn!(%tenant, %fault, "the index cannot be read: the answer is partial");
                return Ok(self.listing_without_index(tenant));
            }
            snapshot => snapshot?,
        };
        // An ingester that runs again after its removal may have profiles that it is about to store again.
        let has_returned = |retired: &&Retired| {
            let member = self.cluster.member(&retired.ingester);
            !retired.is_complete
                && snapshot.writer(&retired.ingester).is_none()
                && member.is_some_and(|member| self.cluster.is_healthy(&member))
        };
        let returned = snapshot.retired().iter().filter(has_returned);
        let mut completeness: Completeness = returned.map(|it| Missing::ingester(&it.ingester)).collect();
        completeness.add_if(self.snapshots.lacks_block(tenant), Missing::Block);
        Ok(Listing { snapshot, completeness })
    }

    /// Lists the blocks of the last known snapshot, and everything else that the ingesters still have.
    fn listing_without_index(&self, tenant: &TenantId) -> Listing {
        let empty = || Snapshot::empty(tenant.as_str()).into();
        let mut listed: Root = self.snapshots.cached(tenant).map_or_else(empty, Arc::unwrap_or_clone);
        listed.set_seq(WITHOUT_INDEX);
        self.cluster.healthy(Role::Ingester).iter().for_each(|member| listed.enter_writer(&member.id, 0, None));
        Listing { snapshot: Arc::new(listed), completeness: Missing::Bucket.into() }
    }

    async fn newest(&self, tenant: &TenantId) -> Result<Arc<Root>, Fault> {
        let newest = self.snapshots.newest(tenant);
        if self.snapshots.cached(tenant).is_none() {
            return newest.await;
        }
        tokio::time::timeout(INDEX_TIMEOUT, newest).await.unwrap_or_else(|_| Err(too_late()))
    }

    /// Whether a writer has listed its last blocks since the snapshot was read. It may have stopped, too.
    async fn has_former_writer(&self, tenant: &TenantId, listed: &Root) -> bool {
        let has_left = |newest: Arc<Root>| listed.writers().iter().any(|it| newest.writer(&it.ingester).is_none());
        !listed.writers().is_empty() && listed.seq() != WITHOUT_INDEX && self.newest(tenant).await.is_ok_and(has_left)
    }
}

fn log_missing_ingesters(tenant: &TenantId, listed: &Root, completeness: &Completeness) {
    for missing in completeness.iter() {
        if let Some(writer) = listed.writers().iter().find(|writer| *missing == Missing::ingester(&writer.ingester)) {
            tracing::warn!(%tenant, ingester = writer.ingester, "an ingester is missing: the answer is partial");
        }
    }
}

#[async_trait]
impl Reader for ClusterReader {
    async fn read(&self, tenant: &TenantId, mut queries: &[Query], out: &AnswerSender) -> Result<(), Fault> {
        let mut tries = 0;
        while !queries.is_empty() {
            tries += 1;
            let Entries { listed, mut completeness } = self.entries(tenant, need_of(queries), tries > 1).await?;
            let snapshot = &*listed.root;
            let ranges = queries.iter().filter_map(Query::range);
            completeness.merge(&Loss::missing_in(snapshot.losses(), ranges));
            let sources = &Sources { shared: &self.shared, listed: &listed, cluster: self };
            let mut parts = produce(|out| async move { sources.read(tenant, queries, &out).await });
            // A query can start again only as long as no part of its answer has been sent.
            let mut can_restart = tries < MAX_TRIES;
            let mut are_writers_checked = false;
            while !queries.is_empty() {
                let mut part = match next_part(&mut parts).await {
                    Err(fault) if fault.id == FaultId::IndexMoved && can_restart => break,
                    // With this fault, the query moves to another querier.
                    Err(fault) if fault.id == FaultId::IndexMoved && snapshot.seq() == WITHOUT_INDEX => {
                        let message = "the index cannot be read from the bucket, and the last known one is too old";
                        return Err(Fault::of(FaultId::BucketFailing, message).caused_by(fault));
                    }
                    part => part?,
                };
                if part.answer.is_partial()
                    && can_restart
                    && !std::mem::replace(&mut are_writers_checked, true)
                    && self.shared.has_former_writer(tenant, snapshot).await
                {
                    break;
                }
                log_missing_ingesters(tenant, snapshot, &part.answer.completeness);
                part.answer.completeness.merge(&completeness);
                can_restart = part.is_last && tries < MAX_TRIES;
                if part.is_last {
                    queries = &queries[1..];
                }
                out.send(part).await;
            }
        }
        Ok(())
    }

    async fn summaries(
        &self,
        tenant: &TenantId,
        search: SummarySearch<'_>,
    ) -> Result<Answer<Vec<FoundSummary>>, Fault> {
        for tries in 0..MAX_TRIES {
            let need = Need { summaries: vec![search.range], ..Need::default() };
            let Entries { listed, completeness } = self.entries(tenant, need, tries > 0).await?;
            let snapshot = &*listed.root;
            if completeness.iter().any(|missing| *missing != Missing::Block) {
                break;
            }
            let unlisted = Ingesters(Sources { shared: &self.shared, listed: &listed, cluster: self });
            let mut summaries = listed.summaries_in(search.range);
            if search.with_recent {
                summaries.extend(listed.recent_summaries_in(search.range));
            }
            match self.shared.reads.summaries(tenant).find(summaries, &unlisted, search.select).await {
                Err(fault) if fault.id == FaultId::IndexMoved => {}
                Ok(found) if found.is_partial() && self.shared.has_former_writer(tenant, snapshot).await => {}
                found => {
                    let mut found = found?;
                    found.completeness.merge(&completeness);
                    found.completeness.merge(&Loss::missing_in(snapshot.losses(), [search.range]));
                    return Ok(found);
                }
            }
        }
        Ok(Answer::whole(Vec::new()))
    }

    async fn block_sizes(&self, tenant: &TenantId, select: &Select, max_blocks: usize) -> Option<Vec<BlockSize>> {
        let need = Need { blocks: vec![select.range], ..Need::default() };
        let listed = self.entries(tenant, need, false).await.ok()?.listed;
        self.shared.reads.block_sizes(tenant, listed.blocks().collect(), select, max_blocks).await
    }

    fn result_cache(&self) -> Option<Arc<dyn ResultCache>> {
        Some(self.shared.reads.clone())
    }

    async fn holes(&self, tenant: &TenantId) -> Result<Vec<Hole>, Fault> {
        Ok(self.listing(tenant, false).await?.snapshot.holes())
    }

    fn for_request(&self) -> Option<Arc<dyn Reader>> {
        Some(Arc::new(ClusterReader { shared: self.shared.clone(), pinned: Some(Mutex::default()) }))
    }
}
