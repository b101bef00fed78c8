//! The list of ids, `<tenant>/index/live-<20 digits>.json.zst`: the blocks and summaries of a snapshot with manifests, for readers
//! such as SQL that take one object. It has the keys of a snapshot that they use. Flamestore never reads it.
//!
//! It may be older than the index. A cleanup deletes no block until it has replaced it, and a reader adds the blocks that were
//! flushed since.

use std::collections::BTreeMap;
use std::sync::Arc;

use flamestore_block::Ulid;
use flamestore_model::Fault;
use flamestore_summary::{Part, Period, SUMMARY_VERSION, SummaryInfo};
use serde::Serialize;

use crate::encoding::encode;
use crate::snapshot::Snapshot;
use crate::store::{Index, SUFFIX};

const PREFIX: &str = "live-";

/// Parses the name of a list in the folder of the index.
pub(crate) fn parse(name: &str) -> Option<u64> {
    name.strip_prefix(PREFIX)?.strip_suffix(SUFFIX)?.parse().ok()
}

#[derive(Serialize)]
struct LiveIds<'a> {
    seq: u64,
    blocks: Vec<Id>,
    dead: Vec<Id>,
    summaries: Vec<Summary<'a>>,
}

/// An entry whose `ulid` is a folder with files, below that of its period.
#[derive(Serialize)]
#[serde(untagged)]
enum Summary<'a> {
    Listed(&'a SummaryInfo),
    Part { version: u32, ulid: String, period: Period },
}

/// The parts of divided summaries, by their ids.
pub type PartsOfSummaries = BTreeMap<Ulid, Arc<[Part]>>;

fn summaries<'a>(snapshot: &'a Snapshot, divided: &PartsOfSummaries) -> Vec<Summary<'a>> {
    let mut entries = Vec::new();
    for info in &snapshot.summaries {
        let Some(parts) = divided.get(&info.ulid) else {
            entries.push(Summary::Listed(info));
            continue;
        };
        for part in parts.iter() {
            let ulid = format!("parts/{}/{}", part.draft, part.ulid);
            entries.push(Summary::Part { version: SUMMARY_VERSION, ulid, period: info.period });
        }
    }
    entries
}

#[derive(Serialize)]
struct Id {
    ulid: Ulid,
}

impl Index {
    fn live_ids_key(&self, seq: u64) -> String {
        format!("{}/{PREFIX}{seq:020}{SUFFIX}", self.folder())
    }

    /// Writes the list of ids for a snapshot of version 4, and deletes the outdated lists. Call this before deleting the dead
    /// blocks of the snapshot. The list has the parts of the `divided` summaries in their place.
    pub async fn publish_live_ids(&self, snapshot: &Snapshot, divided: &PartsOfSummaries) -> Result<(), Fault> {
        let objects = self.bucket().list_files(&self.folder()).await?;
        let numbers = Vec::from_iter(objects.iter().filter_map(|object| parse(object.name())));
        if snapshot.open_from_nanos.is_some() && !numbers.contains(&snapshot.seq) {
            let ids = LiveIds {
                seq: snapshot.seq,
                blocks: snapshot.blocks.iter().map(|meta| Id { ulid: meta.ulid }).collect(),
                dead: snapshot.dead.iter().map(|dead| Id { ulid: dead.ulid }).collect(),
                summaries: summaries(snapshot, divided),
            };
            self.bucket().put(&self.live_ids_key(snapshot.seq), encode(&ids)?.into()).await?;
        }
        for seq in numbers {
            // A higher number without a snapshot is from before a restore.
            if seq < snapshot.seq || (seq > snapshot.seq && self.stamp(seq).await?.is_none()) {
                self.bucket().delete(&self.live_ids_key(seq)).await?;
            }
        }
        Ok(())
    }
}
