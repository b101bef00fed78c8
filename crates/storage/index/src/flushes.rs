//! Finds the flushes of one ingester of a cluster, without a listing of all blocks.

use std::collections::{BTreeSet, HashSet};
use std::sync::Arc;

use flamestore_block::{Meta, Origin, Ulid};
use flamestore_model::Fault;
use futures::TryStreamExt;

use crate::excerpt::{Excerpt, Need};
use crate::retired::part_of;
use crate::root::Root;
use crate::store::Index;
use crate::writers::PARALLEL_METAS;

/// The search begins this long before the last edit. An ingester that a restored snapshot does not name may have flushed since.
const BEFORE_EDIT_MS: i64 = 3_600_000;
/// The search lists every object of a block. For a longer time, the folders of all blocks are fewer.
const MAX_SEARCH_MS: u64 = 86_400_000;

impl Index {
    /// Returns the latest snapshot with the flushes of an ingester from `from_epoch` on, as if that ingester had listed all its
    /// blocks. It also looks for the blocks in `known`.
    ///
    /// Returns `None` if the caller needs a [view](Index::view): the index has no manifests or no writers, something is
    /// damaged, or the ingester has listed nothing for a day.
    pub async fn flushes_of(
        &self,
        ingester: &str,
        from_epoch: u64,
        known: &BTreeSet<Ulid>,
    ) -> Result<Option<Excerpt>, Fault> {
        let Ok(root) = self.latest_root().await? else { return Ok(None) };
        let Some(unlisted_from_ms) = unlisted_from_ms(&root, ingester) else { return Ok(None) };
        let mut candidates = self.blocks_since(unlisted_from_ms).await?;
        candidates.extend(known);
        candidates.retain(|block| !root.knows_flushed(*block));
        let mut unlisted = Vec::new();
        for (_, read) in self.read_metas(candidates, PARALLEL_METAS).await? {
            let Ok(meta) = read else { return Ok(None) };
            unlisted.extend(meta.filter(|meta| is_flushed_by(meta, ingester)));
        }

        let epoch = unlisted.iter().map(|meta| meta.origin.epoch).fold(from_epoch, u64::min);
        let need = Need { flushes_from: vec![Origin { ingester: ingester.to_owned(), epoch }], ..Need::default() };
        let mut found = match self.excerpt(Arc::new(root), &need).await {
            Err(fault) if fault.is_data_loss() => return Ok(None),
            found => found?,
        };
        let listed: HashSet<&Origin> = found.origins().filter(|origin| origin.epoch >= epoch).collect();
        unlisted.retain(|meta| !listed.contains(&meta.origin));
        Arc::make_mut(&mut found.root).open.list_new(&unlisted);
        Ok(Some(found))
    }

    /// Lists the flushed blocks of an ingester that cannot do that itself, and applies `change` in the same edit. Returns the
    /// epochs of its flushes from `from_epoch` on.
    pub async fn list_flushed_of(
        &self,
        ingester: &str,
        from_epoch: u64,
        change: impl FnMut(&mut Root),
    ) -> Result<Vec<u64>, Fault> {
        // Only the entry of a writer tells how old its unlisted blocks can be.
        let found = match Box::pin(self.flushes_of(ingester, from_epoch, &BTreeSet::new())).await? {
            Some(found) if found.root.writer(ingester).is_some() => found,
            _ => self.view(PARALLEL_METAS).await?.snapshot.into(),
        };
        let flushed = Vec::from_iter(found.blocks().filter(|meta| is_flushed_by(meta, ingester)).cloned());
        let edited = self.list_flushed(&flushed, change).await?;
        let origins = found.origins().chain(edited.origins());
        let origins = origins.filter(|origin| origin.epoch >= from_epoch && part_of(origin, ingester).is_some());
        Ok(origins.map(|origin| origin.epoch).collect())
    }

    /// Returns the blocks whose ids have a time from `from_ms` on. That of a flushed block is its epoch.
    async fn blocks_since(&self, from_ms: u64) -> Result<BTreeSet<Ulid>, Fault> {
        let folder = format!("{}/blocks", self.tenant());
        let mut objects = self.bucket().list_after(&folder, Some(&format!("{folder}/{}", Ulid::new(from_ms, 0))));
        let mut blocks = BTreeSet::new();
        while let Some(object) = objects.try_next().await? {
            blocks.extend(object.key.rsplit('/').nth(1).and_then(Ulid::parse));
        }
        Ok(blocks)
    }
}

fn is_flushed_by(meta: &Meta, ingester: &str) -> bool {
    meta.level == 0 && part_of(&meta.origin, ingester).is_some()
}

/// Returns the first epoch that the unlisted blocks of an ingester can have, if that is recent.
fn unlisted_from_ms(root: &Root, ingester: &str) -> Option<u64> {
    // A single process may have left blocks of any age.
    if root.writers().is_empty() {
        return None;
    }
    let as_writer = root.writer(ingester).map(|writer| writer.from_epoch);
    let as_retired = root.retired().iter().filter(|it| it.ingester == ingester).map(|it| it.from_epoch);
    let before_edit = u64::try_from(root.written_ms().saturating_sub(BEFORE_EDIT_MS)).unwrap_or(0);
    let from_ms = as_retired.chain(as_writer).fold(before_edit, u64::min);
    (root.settled.is_some() && before_edit - from_ms <= MAX_SEARCH_MS).then_some(from_ms)
}
