//! Divides the entries of an edited snapshot between its root and manifests, and keeps the manifests that have not changed.
//!
//! Any entry may be in the root. So an entry whose manifest was not loaded stays there until an edit loads everything.

use std::collections::BTreeMap;
use std::sync::Arc;

use flamestore_block::{Meta, Ulid};
use flamestore_model::Fault;
use flamestore_summary::{Period, SummaryInfo};

use crate::encoding::encode;
use crate::excerpt::Excerpt;
use crate::manifest::{Content, Manifest, ManifestList, Settled, object_id};
use crate::root::Root;
use crate::snapshot::Snapshot;

/// Consecutive days share a manifest up to this number of entries, so that a small tenant has few. A day is never divided.
const MAX_SHARED_ENTRIES: usize = if cfg!(test) { 8 } else { 1024 };

/// A block or a summary.
trait Entry: PartialEq + Sized {
    const CONTENT: Content;

    /// The start of its day. `None` if it always stays in the root.
    fn day_nanos(&self) -> Option<i64>;
    fn all_in(snapshot: &Snapshot) -> &[Self];
    fn list_in(snapshot: &mut Snapshot) -> &mut Vec<Self>;
}

impl Entry for Meta {
    const CONTENT: Content = Content::Blocks;

    fn day_nanos(&self) -> Option<i64> {
        (self.level > 0).then(|| Period::Day.around(self.min_time_nanos).from_nanos)
    }

    fn all_in(snapshot: &Snapshot) -> &[Self] {
        &snapshot.blocks
    }

    fn list_in(snapshot: &mut Snapshot) -> &mut Vec<Self> {
        &mut snapshot.blocks
    }
}

impl Entry for SummaryInfo {
    const CONTENT: Content = Content::Summaries;

    fn day_nanos(&self) -> Option<i64> {
        Some(Period::Day.around(self.window().from_nanos).from_nanos)
    }

    fn all_in(snapshot: &Snapshot) -> &[Self] {
        &snapshot.summaries
    }

    fn list_in(snapshot: &mut Snapshot) -> &mut Vec<Self> {
        &mut snapshot.summaries
    }
}

impl Snapshot {
    /// Returns the number of entries that would move into manifests if `open_from_nanos` got this value.
    pub fn entries_to_settle(&self, open_from_nanos: i64) -> usize {
        let newly_settled = self.open_from_nanos.unwrap_or(i64::MIN)..open_from_nanos;
        let days = self.blocks.iter().map(Entry::day_nanos).chain(self.summaries.iter().map(Entry::day_nanos));
        days.flatten().filter(|day| newly_settled.contains(day)).count()
    }
}

/// The stored form of an edited snapshot.
pub(crate) struct Divided {
    pub(crate) root: Root,
    pub(crate) list: Option<Arc<ManifestList>>,
    /// The manifests that were loaded and have not changed, and the new ones.
    pub(crate) manifests: BTreeMap<Ulid, Arc<Snapshot>>,
    /// The objects that must exist before the root is written.
    pub(crate) new_objects: Vec<(Ulid, Vec<u8>)>,
}

impl Divided {
    /// `edited` is the changed [join](Excerpt::join) of `stored`. It will be the snapshot with the number `seq`.
    pub(crate) fn new(stored: &Excerpt, edited: Snapshot, seq: u64) -> Result<Self, Fault> {
        let root = Root { open: edited, settled: stored.root.settled };
        let mut divided = Divided { root, list: None, manifests: BTreeMap::new(), new_objects: Vec::new() };
        if stored.root.settled.is_some() && stored.list.is_none() {
            return Ok(divided);
        }
        let mut manifests = divided.settle::<Meta>(stored, seq)?;
        manifests.extend(divided.settle::<SummaryInfo>(stored, seq)?);
        let list = ManifestList { manifests };
        let id = match stored.root.settled {
            _ if list.manifests.is_empty() => None,
            Some(settled) if stored.list.as_deref() == Some(&list) => Some(settled.list),
            _ => Some(divided.add_object(seq, encode(&list)?)),
        };
        divided.root.settled = id.map(|id| Settled::of(id, &list));
        divided.list = id.map(|_| Arc::new(list));
        Ok(divided)
    }

    /// Moves the entries of settled days out of the root. Returns all manifests with such entries.
    fn settle<E: Entry>(&mut self, stored: &Excerpt, seq: u64) -> Result<Vec<Manifest>, Fault> {
        let all_before = stored.list.iter().flat_map(|list| &list.manifests);
        let before = Vec::from_iter(all_before.filter(|manifest| manifest.content == E::CONTENT));
        let open_from_nanos = self.root.open.open_from_nanos.unwrap_or(i64::MIN);
        let place_of = |entry: &E| {
            let day_nanos = entry.day_nanos().filter(|day_nanos| *day_nanos < open_from_nanos)?;
            let at = before.partition_point(|manifest| manifest.first_day_nanos <= day_nanos).saturating_sub(1);
            before.get(at).is_none_or(|manifest| stored.manifests.contains_key(&manifest.id)).then_some(at)
        };
        let mut groups: Vec<Vec<E>> = (0..before.len().max(1)).map(|_| Vec::new()).collect();
        for entry in E::list_in(&mut self.root.open).extract_if(.., |entry| place_of(entry).is_some()) {
            groups[place_of(&entry).unwrap_or_default()].push(entry);
        }
        E::list_in(&mut self.root.open).shrink_to_fit();

        let mut manifests = Vec::new();
        for (at, group) in groups.into_iter().enumerate() {
            if let Some(&manifest) = before.get(at) {
                let loaded = stored.manifests.get(&manifest.id);
                let is_brief = self.root.open.is_brief();
                if loaded.is_none_or(|entries| entries.is_brief() == is_brief && E::all_in(entries) == group) {
                    self.manifests.extend(loaded.map(|entries| (manifest.id, entries.clone())));
                    manifests.push(manifest.clone());
                    continue;
                }
            }
            for (first_day_nanos, entries) in by_days(group) {
                manifests.push(self.add_manifest(seq, first_day_nanos, entries)?);
            }
        }
        Ok(manifests)
    }

    fn add_manifest<E: Entry>(&mut self, seq: u64, first_day_nanos: i64, entries: Vec<E>) -> Result<Manifest, Fault> {
        let mut object = Snapshot::empty(&self.root.open.tenant);
        object.set_brief(self.root.open.is_brief());
        *E::list_in(&mut object) = entries;
        let bytes = object.to_bytes()?;
        // The cache must have what other processes read: sorted entries, which may be brief.
        let object = Snapshot::from_bytes(&bytes)?;
        let id = self.add_object(seq, bytes);
        let manifest = Manifest::of(id, E::CONTENT, first_day_nanos, &object);
        self.manifests.insert(id, Arc::new(object));
        Ok(manifest)
    }

    fn add_object(&mut self, seq: u64, bytes: Vec<u8>) -> Ulid {
        let id = object_id(seq, &bytes);
        self.new_objects.push((id, bytes));
        id
    }
}

/// Returns the entries of each new manifest, with the start of its first day.
fn by_days<E: Entry>(entries: Vec<E>) -> Vec<(i64, Vec<E>)> {
    let mut days = BTreeMap::<i64, Vec<E>>::new();
    for entry in entries {
        days.entry(entry.day_nanos().unwrap_or_default()).or_default().push(entry);
    }
    let mut manifests: Vec<(i64, Vec<E>)> = Vec::new();
    for (day_nanos, entries) in days {
        match manifests.last_mut() {
            Some((_, shared)) if shared.len() + entries.len() <= MAX_SHARED_ENTRIES => shared.extend(entries),
            _ => manifests.push((day_nanos, entries)),
        }
    }
    manifests
}
