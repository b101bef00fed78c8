//! Ingesters that were removed from the writers by another process.
//!
//! Queries and deletions no longer wait for such an ingester. If it returns with profiles, the deletions that it has
//! missed apply to its blocks. It removes its entry when all of them are listed.

use flamestore_block::Origin;
use flamestore_model::{Fault, TimeRange};
use futures::{StreamExt, TryStreamExt};
use serde::{Deserialize, Serialize};

use crate::losses::LostPart;
use crate::root::Root;
use crate::snapshot::Snapshot;
use crate::store::Index;
use crate::writers::{PARALLEL_TENANTS, Writer};

/// Time after which an entry may be removed. Deletions then apply to the ingester by its epochs alone.
const KEEP_MS: i64 = 30 * 86_400_000;

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Retired {
    pub ingester: String,
    /// As in its last entry as a writer. 0 in entries of versions up to 0.2.
    #[serde(default)]
    pub from_epoch: u64,
    /// The number of the first snapshot without this writer.
    pub removed_in: u64,
    pub removed_ms: i64,
    /// All profiles that it has acknowledged are in listed blocks.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_complete: bool,
}

impl Snapshot {
    pub fn is_retired(&self, ingester: &str) -> bool {
        self.retired.iter().any(|retired| retired.ingester == ingester)
    }

    pub fn end_retirement(&mut self, ingester: &str) {
        self.retired.retain(|retired| retired.ingester != ingester);
        self.end_loss(&LostPart::Log(ingester.to_owned()));
    }

    fn retire(&mut self, Writer { ingester, from_epoch, from_nanos }: Writer, is_complete: bool, now_ms: i64) {
        self.remove_writer(&ingester);
        if !is_complete {
            let range = TimeRange { from_nanos: from_nanos.unwrap_or(0), to_nanos: now_ms.saturating_mul(1_000_000) };
            self.add_loss(LostPart::Log(ingester.clone()), range);
        }
        self.retired.retain(|retired| now_ms.saturating_sub(retired.removed_ms) < KEEP_MS);
        if !self.is_retired(&ingester) {
            let removed_in = self.seq + 1;
            self.retired.push(Retired { ingester, from_epoch, removed_in, removed_ms: now_ms, is_complete });
        }
    }
}

/// Returns the part of an epoch that a flushed block has: 0, unless a replay has split the epoch. `None` if another
/// ingester has received the profiles.
pub fn part_of(origin: &Origin, ingester: &str) -> Option<u32> {
    match origin.ingester.strip_prefix(ingester)? {
        "" => Some(0),
        part => part.strip_prefix('.')?.parse().ok(),
    }
}

/// Lists the flushed blocks of an ingester and removes it from the writers. An entry that has changed since it was read
/// stays, because the ingester has then returned. `is_complete` becomes [`Retired::is_complete`].
pub async fn retire(registrations: Vec<(Index, Writer)>, is_complete: bool) -> Result<(), Fault> {
    let edits = futures::stream::iter(registrations).map(|(index, writer)| async move {
        let remove = |root: &mut Root| {
            if root.writer(&writer.ingester).is_some_and(|now| now.from_epoch == writer.from_epoch) {
                root.open.retire(writer.clone(), is_complete, index.clock().now_millis());
            }
        };
        index.list_flushed_of(&writer.ingester, writer.from_epoch, remove).await.map(drop)
    });
    edits.buffer_unordered(PARALLEL_TENANTS).try_collect().await
}
