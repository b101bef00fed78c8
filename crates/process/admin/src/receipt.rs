//! The receipt of a deletion request: its progress, and the places that may still have its profiles.

use std::time::Duration;

use flamestore_block::Ulid;
use flamestore_index::snapshot::KEEP_LOST_MS;
use flamestore_index::{Dead, DeletedHistory, Deletion, Snapshot, View};
use flamestore_model::Fault;
use flamestore_model::time_text::rfc3339;
use flamestore_recovery::{LogFolder, WriterRecord};
use serde::Serialize;

use crate::admin::Admin;
use crate::remove::is_removal;

/// The state of a deletion request. Times are in Unix milliseconds. The range includes both ends.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct DeletionReceipt {
    pub id: String,
    pub selector: String,
    /// The request has removed the whole tenant.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub removes_tenant: bool,
    pub from_ms: i64,
    pub until_ms: i64,
    pub asked_at_ms: i64,
    /// Number of matching profiles. Each sample type of a pprof counts as one. Absent if they were not counted.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub profiles: Option<u64>,
    /// The data that the request deletes from summaries whose profiles are gone.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub summaries: Option<DeletedHistory>,
    pub state: DeletionState,
    /// Number of blocks that still have the deleted profiles.
    pub blocks_to_rewrite: usize,
    /// Number of replaced blocks whose objects still exist.
    pub blocks_to_delete: usize,
    /// Whether the bucket keeps deleted objects, as old versions or by soft delete. Absent if that is unknown.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub bucket_keeps_deleted: Option<bool>,
    /// A sentence about the bytes of the profiles.
    pub promise: String,
    /// The places that may have a part of the profiles after the state `done`.
    pub remains: Vec<Remainder>,
}

/// The result of a dry run of a deletion. The fields are those of its receipt.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct DeletionPlan {
    pub selector: String,
    pub from_ms: i64,
    pub until_ms: i64,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub profiles: Option<u64>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub summaries: Option<DeletedHistory>,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct Remainder {
    pub place: String,
    /// A time or an event.
    pub until: String,
}

/// The progress of a deletion. In every state, queries no longer return the profiles.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
#[serde(rename_all = "snake_case")]
pub enum DeletionState {
    /// The profiles are still in live blocks.
    Hidden,
    /// The live blocks were rewritten. Old blocks and leftovers are deleted after `deletion_delay`.
    Rewritten,
    /// The profiles were deleted from the bucket.
    Done,
}

impl DeletionState {
    pub(crate) fn of(deletion: &Deletion, snapshot: &Snapshot) -> Self {
        if !deletion.blocks.is_empty() {
            DeletionState::Hidden
        } else if deletion.awaits_cleanup() || blocks_to_delete(deletion, snapshot) > 0 {
            DeletionState::Rewritten
        } else {
            DeletionState::Done
        }
    }

    /// Says only what the server knows: a store may keep objects that the server has deleted.
    fn promise(self, bucket_keeps_deleted: Option<bool>) -> String {
        let server = match self {
            DeletionState::Done => "the server has deleted the profiles from the bucket, except as listed in `remains`",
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

/// Also counts all blocks that were dead before the request, because the index does not know their time ranges.
pub(crate) fn blocks_to_delete(deletion: &Deletion, snapshot: &Snapshot) -> usize {
    let was_dead = |dead: &&Dead| deletion.awaits_cleanup() && dead.marked_ms <= deletion.asked_ms;
    let earlier = snapshot.dead.iter().filter(was_dead).filter(|dead| !deletion.replaced.contains(&dead.ulid));
    earlier.count() + deletion.replaced.iter().filter(|block| snapshot.is_dead(**block)).count()
}

/// The copies of profiles that an index snapshot does not show.
pub(crate) struct Copies {
    bucket_keeps_deleted: Option<bool>,
    /// Blocks whose `meta.json` cannot be read.
    unreadable: Vec<Ulid>,
    /// The logs of single processes in the bucket, each with its first unflushed epoch. `None` if they cannot be read.
    logs: Option<Vec<(String, u64)>>,
    /// The interval at which disk caches drop deleted blocks. `None` if the bucket needs no disk cache.
    disk_cache_interval: Option<Duration>,
}

impl Admin {
    pub(crate) async fn copies(&self, view: &View) -> Copies {
        Copies {
            bucket_keeps_deleted: self.parts.bucket.keeps_deleted().await,
            unreadable: view.unreadable.iter().map(|(block, _)| *block).collect(),
            logs: self.unflushed_logs().await.ok(),
            disk_cache_interval: self.parts.bucket.is_remote().then_some(self.config.cleanup_interval),
        }
    }

    /// A request flushes the ingesters of a cluster, but no other single process.
    pub(crate) async fn unflushed_logs(&self) -> Result<Vec<(String, u64)>, Fault> {
        let bucket = &self.parts.bucket;
        let mut logs = Vec::new();
        for writer in WriterRecord::all(bucket).await?.into_iter().filter(|writer| writer.is_standalone) {
            let (_, last) = LogFolder::new(bucket.clone(), &writer.name, writer.generation).last().await?;
            logs.extend((!last.is_flushed()).then_some((writer.name, last.flushed_below)));
        }
        Ok(logs)
    }
}

impl Copies {
    pub(crate) fn receipt(&self, deletion: &Deletion, snapshot: &Snapshot) -> DeletionReceipt {
        let state = DeletionState::of(deletion, snapshot);
        DeletionReceipt {
            id: deletion.id.to_string(),
            selector: deletion.selector.clone(),
            removes_tenant: is_removal(deletion),
            from_ms: deletion.from_nanos / 1_000_000,
            until_ms: deletion.until_nanos / 1_000_000,
            asked_at_ms: deletion.asked_ms,
            profiles: deletion.profiles,
            summaries: deletion.summaries.clone(),
            state,
            blocks_to_rewrite: deletion.blocks.len(),
            blocks_to_delete: blocks_to_delete(deletion, snapshot),
            bucket_keeps_deleted: self.bucket_keeps_deleted,
            promise: state.promise(self.bucket_keeps_deleted),
            remains: self.remains(deletion, snapshot),
        }
    }

    fn remains(&self, deletion: &Deletion, snapshot: &Snapshot) -> Vec<Remainder> {
        let mut remains = Vec::new();
        let mut add = |place: &str, until: &str| remains.push(Remainder { place: place.into(), until: until.into() });
        for lost in snapshot.lost.iter().filter(|lost| deletion.replaced.contains(&lost.ulid)) {
            add(&format!("the objects of the lost block {}", lost.ulid), &rfc3339(lost.lost_ms + KEEP_LOST_MS));
        }
        for block in self.unreadable.iter().filter(|block| deletion.may_concern(**block)) {
            add(&format!("block {block}, whose meta.json is damaged"), "you repair or delete it");
        }
        for retired in snapshot.retired.iter().filter(|retired| retired.removed_in < deletion.listed_in) {
            add(&format!("the disk of ingester {}, if it still exists", retired.ingester), "the ingester starts again");
        }
        match &self.logs {
            Some(logs) => logs.iter().filter(|(_, epoch)| *epoch < deletion.before_epoch).for_each(|(name, _)| {
                add(&format!("the log of the single process {name}"), "it is flushed or taken over");
            }),
            None => add("the logs of other single processes", "they are flushed or taken over"),
        }
        if let Some(interval) = self.disk_cache_interval {
            let at = deletion.done_ms.map(|done_ms| rfc3339(done_ms.saturating_add(interval.as_millis() as i64)));
            add("disk caches", at.as_deref().unwrap_or("compactor.cleanup_interval after the state done"));
        }
        add("caches in memory", "their entries are evicted or the process restarts");
        add("names in old versions of the index", "an hour after the state done");
        if !is_removal(deletion) {
            add("names in findings", "the findings have ended, and their old versions have expired");
        }
        remains
    }
}
