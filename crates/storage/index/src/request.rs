//! Stores each deletion request as a separate object, so that it survives a damaged index.
//!
//! The object `<tenant>/deletions/<20 digits>.json` is named by the number of the first snapshot that lists the
//! request. It contains the request, and the snapshots contain its progress. It is written after the first snapshot,
//! before the API responds, and deleted before the request is removed from the index. So if an object exists but the
//! index does not list its request, the index has lost the request and must restore it.

use std::collections::{BTreeMap, BTreeSet, HashSet};

use bytes::Bytes;
use flamestore_block::{Meta, Origin, Ulid};
use flamestore_model::Fault;
use flamestore_objstore::{Put, sealed};
use futures::TryStreamExt;
use serde::{Deserialize, Serialize};

use crate::deletion::{DeletedHistory, Deletion};
use crate::snapshot::Snapshot;
use crate::store::Index;

const VERSION: u32 = 1;
const SUFFIX: &str = ".json";

/// The stored form of a deletion request.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Request {
    version: u32,
    pub id: Ulid,
    /// The number of the first snapshot that lists the request.
    listed_in: u64,
    selector: String,
    /// The time range includes both ends.
    from_nanos: i64,
    until_nanos: i64,
    asked_ms: i64,
    #[serde(default)]
    before_epoch: u64,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    profiles: Option<u64>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    summaries: Option<DeletedHistory>,
    /// The blocks with matching profiles at the time of the request.
    blocks: Vec<Ulid>,
    /// The origins of these blocks: the epochs by ingester.
    origins: BTreeMap<String, BTreeSet<u64>>,
}

impl Request {
    /// Converts a deletion to its stored form. `listed` must have the blocks of the deletion, and not as brief entries.
    pub fn of(deletion: &Deletion, listed: &Snapshot) -> Self {
        let mut origins: BTreeMap<String, BTreeSet<u64>> = BTreeMap::new();
        let replaced: BTreeSet<&Ulid> = deletion.replaced.iter().collect();
        let of_lost = listed.lost.iter().filter(|lost| replaced.contains(&lost.ulid)).flat_map(|lost| &lost.origins);
        // A live block with the origins of a dead one has its profiles, and the request may not apply to it.
        let live: HashSet<&Origin> = listed.blocks.iter().flat_map(Meta::origins).collect();
        let of_dead = listed.dead.iter().filter(|dead| replaced.contains(&dead.ulid)).flat_map(|dead| &dead.origins);
        let of_blocks = deletion.blocks.iter().filter_map(|id| listed.block(*id)).flat_map(Meta::origins);
        for origin in of_blocks.chain(of_lost).chain(of_dead.filter(|origin| !live.contains(origin))) {
            origins.entry(origin.ingester.clone()).or_default().insert(origin.epoch);
        }
        Request {
            version: VERSION,
            id: deletion.id,
            listed_in: deletion.listed_in,
            selector: deletion.selector.clone(),
            from_nanos: deletion.from_nanos,
            until_nanos: deletion.until_nanos,
            asked_ms: deletion.asked_ms,
            before_epoch: deletion.before_epoch,
            profiles: deletion.profiles,
            summaries: deletion.summaries.clone(),
            blocks: deletion.blocks.iter().chain(&deletion.replaced).copied().collect(),
            origins,
        }
    }

    /// Converts the stored form to a deletion, whose progress is derived from the live blocks. A block may still have
    /// profiles to delete if it has an origin of the request and its `meta.json` does not list the request as applied.
    pub fn over(self, live: &[Meta]) -> Deletion {
        let may_have_deleted = |meta: &&Meta| {
            let of_it = |o: Origin| self.origins.get(&o.ingester).is_some_and(|e| e.contains(&o.epoch));
            // A block of a split has only one origin for all its sources.
            let has_source = !meta.origins().iter().any(Origin::is_flush)
                && meta.sources.iter().any(|source| self.blocks.contains(source));
            !meta.deletions.contains(&self.id)
                && (has_source
                    || self.blocks.contains(&meta.ulid)
                    || meta.origins().iter().flat_map(Origin::with_ancestors).any(of_it))
        };
        let blocks: Vec<Ulid> = live.iter().filter(may_have_deleted).map(|meta| meta.ulid).collect();
        Deletion {
            id: self.id,
            listed_in: self.listed_in,
            selector: self.selector,
            from_nanos: self.from_nanos,
            until_nanos: self.until_nanos,
            asked_ms: self.asked_ms,
            before_epoch: self.before_epoch,
            profiles: self.profiles,
            summaries: self.summaries,
            replaced: self.blocks.into_iter().filter(|id| !blocks.contains(id)).collect(),
            blocks,
            done_ms: None,
        }
    }
}

impl Index {
    fn requests_folder(&self) -> String {
        format!("{}/deletions", self.tenant())
    }

    fn request_key(&self, listed_in: u64) -> String {
        format!("{}/{listed_in:020}{SUFFIX}", self.requests_folder())
    }

    /// Stores a request, unless it is already stored. If another request is stored under the same number, it belonged
    /// to an index that was removed, and is overwritten.
    pub async fn keep(&self, request: &Request) -> Result<(), Fault> {
        let json = serde_json::to_vec(request)
            .map_err(|e| Fault::internal("a deletion request cannot be encoded").caused_by(e))?;
        let key = self.request_key(request.listed_in);
        let json = Bytes::from(sealed::seal(json));
        let is_there = self.bucket().put_create(&key, json.clone()).await? == Put::AlreadyExists;
        if is_there && self.request(request.listed_in).await?.is_none_or(|found| found.id != request.id) {
            self.bucket().put(&key, json).await?;
        }
        Ok(())
    }

    /// Returns the numbers of the stored requests, according to a bucket listing.
    pub async fn kept(&self) -> Result<BTreeSet<u64>, Fault> {
        let mut numbers = BTreeSet::new();
        let mut listed = self.bucket().list(&self.requests_folder());
        while let Some(object) = listed.try_next().await? {
            let name = object.key.rsplit('/').next().and_then(|name| name.strip_suffix(SUFFIX));
            numbers.extend(name.filter(|name| name.len() == 20).and_then(|name| name.parse::<u64>().ok()));
        }
        Ok(numbers)
    }

    /// Reads a stored request. Returns `None` if it does not exist. A damaged one is reported and counts as missing.
    pub async fn request(&self, listed_in: u64) -> Result<Option<Request>, Fault> {
        let key = self.request_key(listed_in);
        match self.bucket().understand(&key, sealed::open::<Request>).await? {
            Some(Ok(request)) => Ok(Some(request).filter(|r| r.listed_in == listed_in && r.version == VERSION)),
            Some(Err(fault)) => {
                self.bucket().damaged(&key, &fault.at(&key));
                Ok(None)
            }
            None => Ok(None),
        }
    }

    /// Deletes a stored request. Call this before removing the request from the index. Otherwise it would be restored.
    pub async fn forget(&self, listed_in: u64) -> Result<(), Fault> {
        self.bucket().delete(&self.request_key(listed_in)).await
    }
}

#[cfg(test)]
mod tests {
    use flamestore_clock::ManualClock;
    use flamestore_model::TenantId;
    use flamestore_objstore::Bucket;

    use super::*;
    use crate::snapshot::Why;
    use crate::view::tests::{compacted, meta};

    fn deletion(blocks: &[&Meta]) -> (Deletion, Snapshot) {
        let mut listed = Snapshot::empty("t");
        blocks.iter().for_each(|meta| listed.add(Meta::clone(meta)));
        let deletion = Deletion {
            id: Ulid(99),
            listed_in: 7,
            selector: "{a=\"b\"}".into(),
            from_nanos: 1,
            until_nanos: 5,
            asked_ms: 7,
            before_epoch: 3,
            profiles: Some(12),
            summaries: None,
            blocks: blocks.iter().map(|meta| meta.ulid).collect(),
            replaced: vec![],
            done_ms: None,
        };
        (deletion, listed)
    }

    #[test]
    fn a_request_applies_to_compacted_blocks_unless_they_were_written_without_its_profiles() {
        let a = meta(1, 0);
        let b = meta(2, 0);
        let c = meta(3, 0);
        let (asked, listed) = deletion(&[&a, &b]);
        let request = Request::of(&asked, &listed);
        assert_eq!(request.clone().over(&[a.clone(), b.clone(), c.clone()]), asked);
        let ab = compacted(10, 1, &[&a, &b]);
        let unaware = request.clone().over(&[c.clone(), ab.clone()]);
        assert_eq!((unaware.blocks, unaware.replaced), (vec![Ulid(10)], vec![Ulid(1), Ulid(2)]));
        let without = Meta { deletions: vec![Ulid(99)], ..ab };
        assert_eq!(request.over(&[c, without]).blocks, []);
    }

    #[test]
    fn a_request_applies_to_dead_blocks_but_not_to_the_block_that_has_replaced_them() {
        let merged = meta(1, 0);
        let expired = meta(2, 0);
        let later = meta(3, 0);
        let (asked, mut listed) = deletion(&[&merged, &expired]);
        listed.kill(merged.ulid, Why::Compaction, 0);
        listed.kill(expired.ulid, Why::Retention, 0);
        listed.add(compacted(10, 1, &[&merged]));
        let request = Request::of(&Deletion { replaced: asked.blocks.clone(), blocks: vec![], ..asked }, &listed);
        assert_eq!(request.over(&[compacted(11, 2, &[&merged, &later]), expired]).blocks, [Ulid(2)]);
    }

    #[tokio::test]
    async fn stored_requests_can_be_read_until_deleted_and_damage_is_detected() {
        let bucket = Bucket::in_memory();
        let index = Index::new(bucket.clone(), TenantId::parse("t").unwrap(), ManualClock::at_nanos(1));
        let (asked, listed) = deletion(&[&meta(1, 0)]);
        let request = Request::of(&asked, &listed);
        for _ in 0..2 {
            index.keep(&request).await.unwrap();
        }
        assert_eq!(index.kept().await.unwrap(), BTreeSet::from([7]));
        assert_eq!(index.request(7).await.unwrap(), Some(request));
        let key = index.request_key(7);
        let mut bytes = bucket.get(&key).await.unwrap().to_vec();
        bytes[20] ^= 1;
        bucket.put(&key, bytes.into()).await.unwrap();
        assert_eq!(index.request(7).await.unwrap(), None);
        index.forget(7).await.unwrap();
        assert_eq!((index.kept().await.unwrap().len(), index.request(7).await.unwrap()), (0, None));
    }
}
