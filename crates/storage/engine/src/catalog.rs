//! Loads the list of blocks from the bucket at the start.

use std::collections::{BTreeSet, HashMap, HashSet};
use std::sync::Arc;

use flamestore_block::{Block, BlockCache, Meta, Ulid};
use flamestore_clock::Clock;
use flamestore_index::{Excerpt, Index, part_of};
use flamestore_model::{Fault, TenantId};
use flamestore_objstore::Bucket;
use flamestore_scan::ReadObserver;
use futures::{StreamExt, TryStreamExt};

use crate::deleted::Deleted;
use crate::recent_blocks::{Blocks, RecentBlocks};
use crate::store::{IndexSummaries, TenantBlocks};

/// The blocks of all tenants in the bucket.
#[derive(Default)]
pub(crate) struct Catalog {
    pub(crate) blocks: HashMap<TenantId, TenantBlocks>,
    /// (epoch, part, tenant) of this store that are in blocks and need no replay.
    pub(crate) committed: HashSet<(u64, u32, TenantId)>,
    pub(crate) deleted: Deleted,
    /// The highest epoch that this store has in a block or that precedes a deletion, or 0.
    pub(crate) last_epoch: u64,
    pub(crate) recent_blocks: RecentBlocks,
    /// Blocks that this store wrote recently but that are not in the bucket. This happens if the bucket was restored
    /// from an older copy or replaced.
    pub(crate) absent: HashSet<Ulid>,
    /// Tenants whose index lists this store as retired, or its log as lost.
    pub(crate) retired_in: Vec<TenantId>,
    /// Tenants whose index lists this store as a writer.
    pub(crate) writer_in: HashSet<TenantId>,
    /// Tenants with flushed blocks that no writer will list.
    pub(crate) to_list: Vec<TenantId>,
    /// Whether the bucket has no tenants.
    pub(crate) is_empty: bool,
}

/// Number of tenants that are loaded concurrently. Latency dominates the start on a remote bucket, not bandwidth.
const PARALLEL_TENANTS: usize = 64;

/// The index lists a block while it exists, and for the deletion delay afterwards. If the index does not list a block
/// and was last written at most this long after the start of the block's epoch, the index is a copy from before the
/// block was written.
const OLDER_COPY_MS: u64 = 6 * 3_600_000;

/// The dependencies of [`load`].
pub(crate) struct Source<'a> {
    pub(crate) bucket: &'a Bucket,
    pub(crate) cache: &'a Arc<BlockCache>,
    pub(crate) clock: &'a Arc<dyn Clock>,
    /// The name of this store.
    pub(crate) ingester: &'a str,
    pub(crate) observer: &'a dyn ReadObserver,
    /// Number of `meta.json` objects of one tenant that are read concurrently.
    pub(crate) parallel_metas: usize,
    /// Set for an ingester of a cluster, which needs only its own flushes from this epoch on. The catalog may then lack
    /// all others.
    pub(crate) from_epoch: Option<u64>,
}

/// The state of one tenant in the bucket.
struct Stored {
    /// Lists the blocks in `live`.
    index: Excerpt,
    /// Sorted by id.
    live: Vec<Meta>,
    missing: Vec<Meta>,
    unreadable: Vec<(Ulid, Fault)>,
    summaries: Arc<IndexSummaries>,
    needs_listing: bool,
    /// Whether there are any blocks or summaries, even if they were not loaded.
    has_data: bool,
}

/// The blocks of one tenant.
struct Tenant {
    name: TenantId,
    blocks: TenantBlocks,
    /// (epoch, part) of this store that are in blocks.
    committed: Vec<(u64, u32)>,
    /// Recently written blocks that are live.
    recent_blocks: BTreeSet<Ulid>,
    /// Recently written blocks that are not in the bucket.
    absent: Vec<Ulid>,
    deleted: Deleted,
    last_epoch: u64,
    is_retired: bool,
    is_writer: bool,
    needs_listing: bool,
    has_data: bool,
}

/// Loads the live blocks of every tenant. Blocks in `recent_blocks` are also looked up if no listing shows them.
pub(crate) async fn load(source: Source<'_>, mut recent_blocks: Blocks) -> Result<Catalog, Fault> {
    // Folders whose names are not tenant ids belong to other programs.
    let listed = source.bucket.list_dirs("").await?;
    let mut tenants: BTreeSet<TenantId> = listed.iter().filter_map(|name| TenantId::parse(name).ok()).collect();
    let mut catalog = Catalog { is_empty: tenants.is_empty(), ..Catalog::default() };
    tenants.extend(recent_blocks.keys().cloned());
    let loads = tenants.into_iter().map(|tenant| {
        let known = recent_blocks.get(&tenant).cloned().unwrap_or_default();
        load_tenant(&source, tenant, known)
    });
    let mut loaded = futures::stream::iter(loads.collect::<Vec<_>>()).buffer_unordered(PARALLEL_TENANTS);
    while let Some(tenant) = loaded.try_next().await? {
        let Tenant { name, blocks, committed, recent_blocks: live, .. } = tenant;
        catalog.absent.extend(tenant.absent);
        catalog.deleted.extend(tenant.deleted);
        catalog.retired_in.extend(tenant.is_retired.then(|| name.clone()));
        catalog.writer_in.extend(tenant.is_writer.then(|| name.clone()));
        catalog.to_list.extend(tenant.needs_listing.then(|| name.clone()));
        if let Some(known) = recent_blocks.get_mut(&name) {
            *known = live;
        }
        catalog.last_epoch = catalog.last_epoch.max(tenant.last_epoch);
        catalog.committed.extend(committed.into_iter().map(|(epoch, part)| (epoch, part, name.clone())));
        if tenant.has_data {
            catalog.blocks.insert(name, blocks);
        }
    }
    drop(loaded);
    catalog.recent_blocks = RecentBlocks::of(recent_blocks);
    Ok(catalog)
}

async fn read_tenant(source: &Source<'_>, tenant: &TenantId, recent_blocks: &BTreeSet<Ulid>) -> Result<Stored, Fault> {
    let index = Index::new(source.bucket.clone(), tenant.clone(), source.clock.clone());
    if let Some(from_epoch) = source.from_epoch {
        // The records of an absent block are replayed, unless another block has its flush id.
        let from_epoch = recent_blocks.iter().map(|block| block.unix_ms()).fold(from_epoch, u64::min);
        if let Some(index) = Box::pin(index.flushes_of(source.ingester, from_epoch, recent_blocks)).await? {
            let live = index.blocks().filter(|meta| meta.level == 0).cloned().collect();
            let (missing, unreadable, summaries) = Default::default();
            return Ok(Stored { index, live, missing, unreadable, summaries, needs_listing: false, has_data: true });
        }
    }
    let view = Box::pin(index.view_knowing(recent_blocks.iter().copied(), source.parallel_metas)).await?;
    if let Some(fault) = &view.damaged {
        tracing::error!(%tenant, %fault, "the bucket index cannot be read: it is made again from the blocks");
        source.observer.unreadable(tenant, fault);
    }
    let summaries = IndexSummaries::of(&view.snapshot);
    Ok(Stored {
        has_data: !view.snapshot.blocks.is_empty() || !view.unreadable.is_empty() || !summaries.is_empty(),
        needs_listing: view.unlisted > 0 && view.snapshot.writers.is_empty(),
        index: view.snapshot.into(),
        live: view.live,
        missing: view.missing,
        unreadable: view.unreadable,
        summaries,
    })
}

async fn load_tenant(
    source: &Source<'_>,
    tenant: TenantId,
    mut recent_blocks: BTreeSet<Ulid>,
) -> Result<Tenant, Fault> {
    let Source { bucket, cache, ingester, observer, .. } = source;
    let Stored { index, live, missing, unreadable, summaries, needs_listing, has_data } =
        read_tenant(source, &tenant, &recent_blocks).await?;
    let root = &index.root;
    let is_unreadable = |block: &Ulid| unreadable.iter().any(|(unreadable, _)| unreadable == block);
    let index_ms = u64::try_from(root.written_ms()).unwrap_or(0);
    let is_older_than = |block: &Ulid| index_ms < block.unix_ms().saturating_add(OLDER_COPY_MS);
    let is_absent = |block: &Ulid| !root.knows_flushed(*block) && !is_unreadable(block) && is_older_than(block);
    let absent = recent_blocks.iter().copied().filter(is_absent).collect();
    recent_blocks.retain(|block| live.binary_search_by_key(block, |meta| meta.ulid).is_ok());
    let committed: Vec<(u64, u32)> =
        index.origins().filter_map(|origin| Some((origin.epoch, part_of(origin, ingester)?))).collect();
    let last_deleted = root.first_epoch_after_deletions().saturating_sub(1);
    let mut blocks = TenantBlocks { oldest_snapshot: root.seq(), summaries, ..TenantBlocks::default() };
    for (block, fault) in &unreadable {
        tracing::error!(%tenant, %block, %fault, "a block cannot be read: answers are partial");
        observer.unreadable(&tenant, fault);
        blocks.partial = true;
    }
    let hidden = root.hidden();
    let open = |meta: Meta| {
        let hidden = hidden.get(&meta.ulid).cloned().unwrap_or_default();
        let block = Block::open((*bucket).clone().for_queries(), tenant.clone(), Arc::new(meta), (*cache).clone())?;
        Ok::<_, Fault>(Arc::new(block.hiding(hidden)))
    };
    // Missing blocks stay in the list, so that answers over their time range are partial.
    blocks.blocks = Arc::new(live.into_iter().chain(missing).map(open).collect::<Result<_, _>>()?);
    Ok(Tenant {
        deleted: Deleted::of(&tenant, root, ingester),
        last_epoch: committed.iter().map(|(epoch, _)| *epoch).fold(last_deleted, u64::max),
        is_retired: root.is_retired(ingester) || root.has_lost_log(ingester),
        is_writer: root.writer(ingester).is_some(),
        needs_listing,
        has_data,
        name: tenant,
        blocks,
        committed,
        recent_blocks,
        absent,
    })
}

#[cfg(test)]
mod tests {
    use std::sync::atomic::{AtomicUsize, Ordering::SeqCst};

    use flamestore_clock::ManualClock;
    use flamestore_objstore::BucketOperation;
    use flamestore_objstore_testing::{Faulty, Verdict};
    use futures::FutureExt;

    use super::*;

    #[tokio::test]
    async fn tenants_are_loaded_concurrently_up_to_the_limit() {
        let bucket = Bucket::in_memory();
        for tenant in 0..100 {
            bucket.put(&format!("tenant-{tenant}/blocks/readme"), "x".into()).await.unwrap();
        }
        let calls = Arc::new(AtomicUsize::new(0));
        let max_calls = Arc::new(AtomicUsize::new(0));
        let delay = {
            let calls = calls.clone();
            let max_calls = max_calls.clone();
            move |_: BucketOperation| {
                let calls = calls.clone();
                let max_calls = max_calls.clone();
                async move {
                    max_calls.fetch_max(calls.fetch_add(1, SeqCst) + 1, SeqCst);
                    for _ in 0..100 {
                        tokio::task::yield_now().await;
                    }
                    calls.fetch_sub(1, SeqCst);
                }
                .boxed()
            }
        };
        let slow = bucket.through(|store| Arc::new(Faulty::by_rule(store, |_, _| Verdict::Pass).delayed(delay)));
        let clock: Arc<dyn Clock> = ManualClock::at_nanos(1);
        let source = Source {
            bucket: &slow,
            cache: &BlockCache::new(1 << 20),
            clock: &clock,
            ingester: "i",
            observer: &(),
            parallel_metas: 1,
            from_epoch: None,
        };
        load(source, Blocks::new()).await.unwrap();
        assert_eq!(max_calls.load(SeqCst), PARALLEL_TENANTS);
    }
}
