//! Deletion of profiles on request. Queries no longer see the profiles at once. Their bytes are deleted after the
//! blocks were rewritten and the deletion delay is over.
//!
//! All profiles acknowledged before the request are flushed first, so a request applies to a fixed list of blocks.
//! Matching profiles that are pushed later are not deleted. Until a block is rewritten, readers skip its deleted
//! profiles.

use flamestore_block::Ulid;
use flamestore_block::ulid::block_id;
use flamestore_index::{Deletion, Index, Request, Snapshot, View, hidden};
use flamestore_model::{Fault, FaultId, Kind, QueryText, Select, Selector, TenantId, TimeRange};
use serde::Serialize;

use crate::admin::Admin;

/// Maximum number of unfinished requests per tenant. Every query has to apply them.
pub const MAX_OPEN_DELETIONS: usize = 100;
/// A request is tried this many times if compactions replace its blocks before it is committed.
const MAX_ATTEMPTS: usize = 5;
/// Time for which finished requests are listed.
const KEEP_RECEIPTS_MS: i64 = 30 * 86_400_000;

/// The state of a deletion request. Times are in Unix milliseconds. The range includes both ends.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct DeletionReceipt {
    pub id: String,
    pub selector: String,
    pub from_ms: i64,
    pub until_ms: i64,
    pub asked_at_ms: i64,
    /// Number of matching profiles. Each sample type of a pprof counts as one. Absent if they were not counted.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub profiles: Option<u64>,
    pub state: DeletionState,
    /// Number of blocks that still have the deleted profiles.
    pub blocks_to_rewrite: usize,
    /// Number of rewritten blocks whose old objects still exist.
    pub blocks_to_delete: usize,
    /// Whether the bucket keeps deleted objects, as old versions or by soft delete. Absent if that is unknown.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub bucket_keeps_deleted: Option<bool>,
    /// A sentence about the bytes of the profiles.
    pub promise: String,
}

/// The progress of a deletion. In every state, queries no longer return the profiles.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
#[serde(rename_all = "snake_case")]
pub enum DeletionState {
    /// The profiles are still in live blocks.
    Hidden,
    /// The live blocks were rewritten. The old blocks are deleted after `deletion_delay`.
    Rewritten,
    /// The profiles were deleted from the bucket.
    Done,
}

impl DeletionState {
    fn of(deletion: &Deletion, snapshot: &Snapshot) -> Self {
        match (deletion.blocks.len(), blocks_to_delete(deletion, snapshot)) {
            (0, 0) => DeletionState::Done,
            (0, _) => DeletionState::Rewritten,
            _ => DeletionState::Hidden,
        }
    }

    /// Says only what the server knows: a store may keep objects that the server has deleted.
    fn promise(self, bucket_keeps_deleted: Option<bool>) -> String {
        let server = match self {
            DeletionState::Done => "the server has deleted the profiles from the bucket",
            _ => {
                "no query returns the profiles; their bytes are deleted from the bucket after the next compaction and \
                 compactor.deletion_delay"
            }
        };
        let bucket = match bucket_keeps_deleted {
            Some(false) => "the bucket keeps no deleted objects; copies of it, such as backups, are not changed",
            Some(true) => {
                "the bucket keeps deleted objects (versioning or soft delete): the bytes can be restored until its own \
                 rules remove them"
            }
            None => {
                "the server cannot see whether the bucket keeps deleted objects: look at its versioning and soft delete"
            }
        };
        format!("{server}; {bucket}")
    }
}

fn blocks_to_delete(deletion: &Deletion, snapshot: &Snapshot) -> usize {
    deletion.replaced.iter().filter(|b| snapshot.is_dead(**b)).count()
}

/// Fails if the tenant cannot have another request. `max_requests` is 0 if only unfinished requests are limited.
fn check_room(stored: &[Deletion], max_requests: u64) -> Result<(), Fault> {
    if stored.iter().filter(|d| !d.blocks.is_empty()).count() >= MAX_OPEN_DELETIONS {
        return Err(Fault::new(
            Kind::Limited,
            format!(
                "{MAX_OPEN_DELETIONS} deletions of this tenant are under way: wait until compaction has done some, or \
                 delete with fewer requests"
            ),
        ));
    }
    if max_requests > 0 && stored.len() as u64 >= max_requests {
        let found = format_args!("there are {} requests to delete profiles", stored.len());
        return Err(Fault::over(FaultId::TooManyDeletions, found, max_requests));
    }
    Ok(())
}

impl DeletionReceipt {
    fn of(deletion: &Deletion, snapshot: &Snapshot, bucket_keeps_deleted: Option<bool>) -> Self {
        let state = DeletionState::of(deletion, snapshot);
        DeletionReceipt {
            id: deletion.id.to_string(),
            selector: deletion.selector.clone(),
            from_ms: deletion.from_nanos / 1_000_000,
            until_ms: deletion.until_nanos / 1_000_000,
            asked_at_ms: deletion.asked_ms,
            profiles: deletion.profiles,
            state,
            blocks_to_rewrite: deletion.blocks.len(),
            blocks_to_delete: blocks_to_delete(deletion, snapshot),
            bucket_keeps_deleted,
            promise: state.promise(bucket_keeps_deleted),
        }
    }
}

impl Admin {
    /// Deletes all matching profiles that were acknowledged so far. The range is in Unix milliseconds and includes both
    /// ends. After this returns, new queries no longer see the profiles.
    pub async fn delete(
        &self,
        tenant: &TenantId,
        selector: &str,
        from_ms: i64,
        until_ms: i64,
    ) -> Result<DeletionReceipt, Fault> {
        let parsed = QueryText::selector_of(selector)?;
        if parsed.matchers.is_empty() {
            return Err(Fault::invalid(
                "query: the selector is empty: to delete everything, use {service_name=~\".+\"}",
            ));
        }
        if from_ms > until_ms {
            return Err(Fault::of(
                FaultId::TimeRangeInvalid,
                format!("from ({from_ms}) is after until ({until_ms}): give both, in milliseconds since the epoch"),
            ));
        }
        let range = TimeRange::from_millis(from_ms, until_ms);
        self.parts.peers.flush(tenant).await?;
        for _ in 0..MAX_ATTEMPTS {
            if let Some(receipt) = Box::pin(self.hide(tenant, &parsed, range)).await? {
                return Ok(receipt);
            }
        }
        Err(Fault::unavailable("blocks were compacted during each attempt to delete from them: send the request again"))
    }

    /// Adds a request to the index. Returns `None` if a compaction has replaced one of its blocks in the meantime.
    async fn hide(
        &self,
        tenant: &TenantId,
        parsed: &Selector,
        range: TimeRange,
    ) -> Result<Option<DeletionReceipt>, Fault> {
        let selector = parsed.to_string();
        let index = self.index(tenant);
        let view = self.view(&index).await?;
        let overlapping: Vec<Ulid> = view.listed().filter(|b| b.range().overlaps(range)).map(|b| b.ulid).collect();
        let asked_ms = self.parts.clock.now_millis();
        let numbers =
            [range.from_nanos.to_le_bytes(), range.to_nanos.to_le_bytes(), self.parts.rng.next_u64().to_le_bytes()];
        let blocks: Vec<u8> = overlapping.iter().flat_map(|b| b.0.to_le_bytes()).collect();
        let id_parts = [b"deletion".as_slice(), numbers.as_flattened(), selector.as_bytes(), &blocks];
        let mut deletion = Deletion {
            id: block_id(u64::try_from(asked_ms).unwrap_or(0), &id_parts),
            listed_in: 0,
            selector: selector.clone(),
            from_nanos: range.from_nanos,
            until_nanos: range.to_nanos,
            asked_ms,
            profiles: self.matching(tenant, &view, parsed, range).await?,
            blocks: overlapping,
            replaced: Vec::new(),
        };
        let max_requests = self.parts.overrides.of(tenant).max_deletion_requests;
        let mut is_outdated = false;
        let edited = self
            .edit(&index, &view, |snapshot| {
                if snapshot.deletions.iter().any(|d| d.id == deletion.id) {
                    return Ok(());
                }
                check_room(&snapshot.deletions, max_requests)?;
                view.list_in(snapshot);
                is_outdated = deletion.blocks.iter().any(|block| snapshot.block(*block).is_none());
                if is_outdated {
                    return Err(Fault::new(Kind::Conflict, "a block was compacted in the meantime"));
                }
                // If a lost block is restored later, the deletion applies to it too.
                let lost = snapshot.lost.iter().filter(|lost| lost.range().overlaps(range));
                deletion.replaced = lost.map(|lost| lost.ulid).collect();
                deletion.listed_in = snapshot.seq + 1;
                snapshot.deletions.push(deletion.clone());
                Ok(())
            })
            .await;
        if is_outdated {
            return Ok(None);
        }
        let edited = edited?;
        index.keep(&Request::of(&deletion, &edited)).await?;
        self.parts.peers.refresh_queriers(tenant).await;
        tracing::info!(
            target: "compactor", %tenant, deletion = %deletion.id, selector, blocks = deletion.blocks.len(),
            profiles = deletion.profiles,
            "compactor: deletion on request: hidden from queries"
        );
        Ok(Some(DeletionReceipt::of(&deletion, &edited, self.parts.bucket.keeps_deleted().await)))
    }

    /// Counts the matching profiles that were not deleted before. Returns `None` if a block cannot be read.
    async fn matching(
        &self,
        tenant: &TenantId,
        view: &View,
        selector: &Selector,
        range: TimeRange,
    ) -> Result<Option<u64>, Fault> {
        let hidden = hidden(&view.snapshot);
        let select = Select { selector: selector.clone(), ..Select::everything(range) };
        let mut profiles = 0;
        for meta in view.listed().filter(|meta| meta.range().overlaps(range)) {
            let block = self.open(tenant, meta)?.hiding(hidden.get(&meta.ulid).cloned().unwrap_or_default());
            match block.cost(&select, true).await {
                Ok(cost) => profiles += cost.profiles,
                Err(fault) if fault.is_data_loss() => return Ok(None),
                Err(fault) => return Err(fault),
            }
        }
        Ok(Some(profiles))
    }

    /// Each request is stored in the index and as a separate object. This restores a request that is missing in one of
    /// them from the other.
    pub async fn keep_requests(&self, index: &Index, view: &View) -> Result<(), Fault> {
        let kept = index.kept().await?;
        let listed = &view.snapshot;
        for deletion in listed.deletions.iter().filter(|d| d.listed_in > 0 && !kept.contains(&d.listed_in)) {
            index.keep(&Request::of(deletion, listed)).await?;
        }
        let mut lost = Vec::new();
        for number in kept.into_iter().filter(|number| listed.deletions.iter().all(|d| d.listed_in != *number)) {
            lost.extend(index.request(number).await?);
        }
        if lost.is_empty() {
            return Ok(());
        }
        let edit = |snapshot: &mut Snapshot| {
            view.list_in(snapshot);
            for request in &lost {
                if snapshot.deletions.iter().all(|d| d.id != request.id) {
                    snapshot.deletions.push(request.clone().over(&snapshot.blocks));
                }
            }
            snapshot.deletions.sort_by_key(|d| (d.asked_ms, d.id));
            Ok(())
        };
        self.edit(index, view, edit).await.map(drop)
    }

    /// The deletion requests of a tenant, newest first.
    pub async fn deletions(&self, tenant: &TenantId) -> Result<Vec<DeletionReceipt>, Fault> {
        let snapshot = self.view(&self.index(tenant)).await?.snapshot;
        if snapshot.deletions.is_empty() {
            return Ok(Vec::new());
        }
        let keeps_deleted = self.parts.bucket.keeps_deleted().await;
        Ok(snapshot.deletions.iter().rev().map(|d| DeletionReceipt::of(d, &snapshot, keeps_deleted)).collect())
    }
}

/// Returns the time at which the next finished request can be removed, if there is any. Returns `None` if a request is
/// not finished.
pub fn next_old(snapshot: &Snapshot) -> Option<Option<i64>> {
    let is_done = |d: &Deletion| DeletionState::of(d, snapshot) == DeletionState::Done;
    let all_done = snapshot.deletions.iter().all(is_done);
    all_done.then(|| snapshot.deletions.iter().map(|d| d.asked_ms.saturating_add(KEEP_RECEIPTS_MS + 1)).min())
}

/// Returns the finished requests that are old enough to be removed from the index.
pub fn expired_requests(snapshot: &Snapshot, now_ms: i64) -> Vec<(Ulid, u64)> {
    // A request that applies to a lost block is kept, because the block may be restored.
    let needed = |d: &Deletion| d.replaced.iter().any(|b| snapshot.is_lost(*b));
    let expired_requests = |d: &&Deletion| {
        d.asked_ms < now_ms - KEEP_RECEIPTS_MS && DeletionState::of(d, snapshot) == DeletionState::Done && !needed(d)
    };
    snapshot.deletions.iter().filter(expired_requests).map(|d| (d.id, d.listed_in)).collect()
}
