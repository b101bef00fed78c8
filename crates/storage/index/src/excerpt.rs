//! Loads a snapshot with only those manifests that a reader or an edit needs.

use std::collections::BTreeMap;
use std::sync::Arc;

use flamestore_block::{Meta, Origin, Ulid};
use flamestore_model::{Fault, TimeRange};
use flamestore_summary::ListedSummary;
use futures::{StreamExt, TryStreamExt};

use crate::manifest::{Content, Decoded, Manifest, ManifestList, PARALLEL_MANIFESTS, Settled};
use crate::retired::part_of;
use crate::root::Root;
use crate::snapshot::Snapshot;
use crate::store::Index;
use crate::summaries::sort_summaries;

/// The entries that an [`Excerpt`] must have.
#[derive(Debug, Clone, Default)]
pub struct Need {
    /// The blocks that overlap any of these ranges.
    pub blocks: Vec<TimeRange>,
    /// For each of these times, the blocks with the first and the last profile from then on.
    pub bounds_from_nanos: Vec<i64>,
    /// The summaries that depend on profiles in any of these ranges.
    pub summaries: Vec<TimeRange>,
    /// For each of these, the flushes of its ingester from its epoch on.
    pub flushes_from: Vec<Origin>,
}

impl Need {
    /// The blocks and the summaries of a time.
    pub(crate) fn within(range: TimeRange) -> Self {
        Need { blocks: vec![range], summaries: vec![range], ..Need::default() }
    }

    pub(crate) fn everything() -> Self {
        Need::within(TimeRange::ALL)
    }

    /// The entries that [`Snapshot::list_new`] reads and changes.
    pub(crate) fn to_list(flushed: &[Meta]) -> Self {
        Need {
            summaries: flushed.iter().map(Meta::range).collect(),
            flushes_from: flushed.iter().map(|meta| meta.origin.clone()).collect(),
            ..Need::default()
        }
    }

    fn reaches(&self, settled: Settled) -> bool {
        let starts = self.blocks.iter().chain(&self.summaries).map(|range| &range.from_nanos);
        starts.chain(&self.bounds_from_nanos).any(|from_nanos| *from_nanos <= settled.until_nanos)
            || self.flushes_from.iter().any(|first| first.epoch <= settled.last_epoch)
    }

    fn select(&self, root: &Root, list: &ManifestList) -> Vec<Ulid> {
        let mut ids = Vec::from_iter(list.manifests.iter().filter(|it| self.has(it)).map(|it| it.id));
        for from_nanos in &self.bounds_from_nanos {
            ids.extend(with_bounds(root, list, *from_nanos));
        }
        ids.sort_unstable();
        ids.dedup();
        ids
    }

    fn has(&self, manifest: &Manifest) -> bool {
        let ranges = match manifest.content {
            Content::Blocks => &self.blocks,
            Content::Summaries => &self.summaries,
        };
        let is_needed = |last: &Origin| {
            self.flushes_from.iter().any(|first| first.epoch <= last.epoch && part_of(last, &first.ingester).is_some())
        };
        ranges.iter().any(|range| range.overlaps(manifest.range)) || manifest.last_flushes.iter().any(is_needed)
    }
}

/// Returns the manifests that may have the first or the last profile from a time on.
fn with_bounds(root: &Root, list: &ManifestList, from_nanos: i64) -> Vec<Ulid> {
    let all = list.manifests.iter().filter(|it| it.content == Content::Blocks && it.range.to_nanos >= from_nanos);
    // Deleted profiles do not count, so the bounds may be in any block.
    if root.deletions().iter().any(|deletion| !deletion.blocks.is_empty()) {
        return all.map(|it| it.id).collect();
    }
    let (cut, later): (Vec<_>, Vec<_>) = all.partition(|it| it.range.from_nanos < from_nanos);
    let first = later.iter().min_by_key(|it| it.range.from_nanos);
    let last = later.iter().max_by_key(|it| it.range.to_nanos);
    cut.iter().chain(first).chain(last).map(|it| it.id).collect()
}

/// A snapshot with at least the entries of a [`Need`]. Any other entry may be absent although the index has it.
#[derive(Debug, Clone)]
pub struct Excerpt {
    pub root: Arc<Root>,
    /// `None` if there is no list, or if it was not needed.
    pub(crate) list: Option<Arc<ManifestList>>,
    pub(crate) manifests: BTreeMap<Ulid, Arc<Snapshot>>,
}

impl From<Snapshot> for Excerpt {
    fn from(whole: Snapshot) -> Self {
        Excerpt::without_manifests(Arc::new(whole.into()))
    }
}

impl Excerpt {
    pub(crate) fn without_manifests(root: Arc<Root>) -> Self {
        Excerpt { root, list: None, manifests: BTreeMap::new() }
    }

    fn objects(&self) -> impl Iterator<Item = &Snapshot> {
        self.manifests.values().map(Arc::as_ref).chain([&self.root.open])
    }

    /// The live blocks, in an order that depends only on the snapshot.
    pub fn blocks(&self) -> impl Iterator<Item = &Meta> {
        self.objects().flat_map(|object| &object.blocks)
    }

    /// See [`Snapshot::origins`].
    pub fn origins(&self) -> impl Iterator<Item = &Origin> {
        self.objects().flat_map(Snapshot::origins)
    }

    /// The epochs of an ingester whose profiles are in listed blocks, or in blocks that were deleted or lost. They can be
    /// repeated.
    pub fn epochs_since(&self, ingester: &str, first: u64) -> impl Iterator<Item = u64> {
        self.origins().filter(move |origin| origin.epoch >= first && origin.ingester == ingester).map(|it| it.epoch)
    }

    /// See [`Snapshot::summaries_in`].
    pub fn summaries_in(&self, range: TimeRange) -> Vec<ListedSummary> {
        let mut found = Vec::from_iter(self.objects().flat_map(|it| self.root.open.listed(&it.summaries, range)));
        sort_summaries(&mut found, |summary| &summary.info);
        found
    }

    /// See [`Snapshot::recent_summaries_in`].
    pub fn recent_summaries_in(&self, range: TimeRange) -> Vec<ListedSummary> {
        self.root.open.recent_summaries_in(range)
    }

    /// Copies the loaded entries into one snapshot. It is whole only if all were needed.
    pub(crate) fn join(self) -> Snapshot {
        let mut joined = Arc::unwrap_or_clone(self.root).open;
        if self.manifests.is_empty() {
            return joined;
        }
        joined.blocks.reserve_exact(self.manifests.values().map(|entries| entries.blocks.len()).sum());
        for entries in self.manifests.values() {
            joined.blocks.extend_from_slice(&entries.blocks);
            joined.summaries.extend_from_slice(&entries.summaries);
        }
        joined.blocks.sort_by_cached_key(|meta| meta.ulid);
        sort_summaries(&mut joined.summaries, |info| info);
        joined
    }
}

impl Index {
    /// Adds the manifests that are needed to a snapshot. Fails with a [loss of data](Fault::is_data_loss) if one is damaged or
    /// missing; [`Index::view`] then rebuilds the index.
    pub async fn excerpt(&self, root: Arc<Root>, need: &Need) -> Result<Excerpt, Fault> {
        let Some(settled) = root.settled.filter(|settled| need.reaches(*settled)) else {
            return Ok(Excerpt::without_manifests(root));
        };
        let list = Box::pin(self.read_list(settled.list)).await?;
        let read = |id: Ulid| async move { Ok::<_, Fault>((id, self.read_manifest(id).await?)) };
        let reads = futures::stream::iter(need.select(&root, &list)).map(read);
        let manifests = reads.buffer_unordered(PARALLEL_MANIFESTS).try_collect().await?;
        Ok(Excerpt { root, list: Some(list), manifests })
    }

    /// Like [`Index::excerpt`] while the bucket is away. It lacks the manifests that are not in the cache.
    pub fn cached_excerpt(&self, root: Arc<Root>, need: &Need) -> Excerpt {
        let Some(Decoded::List(list)) = root.settled.and_then(|settled| self.cached(settled.list)) else {
            return Excerpt::without_manifests(root);
        };
        let cached = |id: Ulid| match self.cached(id)? {
            Decoded::Manifest(entries) => Some((id, entries)),
            Decoded::List(_) => None,
        };
        let manifests = need.select(&root, &list).into_iter().filter_map(cached).collect();
        Excerpt { root, list: Some(list), manifests }
    }

    /// Returns a snapshot without the entries of damaged and missing manifests.
    pub(crate) async fn salvage(&self, root: Root) -> Result<Snapshot, Fault> {
        let mut found = Excerpt::without_manifests(Arc::new(root));
        let Some(settled) = found.root.settled else { return Ok(found.join()) };
        let list = match self.read_list(settled.list).await {
            Err(fault) if fault.is_data_loss() => return Ok(found.join()),
            list => list?,
        };
        let read = |id: Ulid| async move {
            match self.read_manifest(id).await {
                Err(fault) if fault.is_data_loss() => Ok(None),
                entries => Ok::<_, Fault>(Some((id, entries?))),
            }
        };
        let ids: Vec<Ulid> = list.manifests.iter().map(|manifest| manifest.id).collect();
        let reads = futures::stream::iter(ids).map(read).buffer_unordered(PARALLEL_MANIFESTS);
        found.manifests = reads.try_collect::<Vec<_>>().await?.into_iter().flatten().collect();
        Ok(found.join())
    }
}
