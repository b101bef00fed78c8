//! Deletes the parts that no summary names any more.
//!
//! A part stays while the index has its draft, or while a summary in the bucket names it. That includes the summaries that
//! the index does not list, because a cleanup may list them again.

use std::collections::{BTreeMap, BTreeSet, HashMap};

use flamestore_block::Ulid;
use flamestore_contract::SharedLabels;
use flamestore_index::{Deletion, Index, Snapshot};
use flamestore_model::{Fault, Kind, TenantId, TimeRange};
use flamestore_summary::{
    Draft, Period, SummaryInfo, SummaryMeta, SummaryReader, draft_folder, summary_folder, summary_range,
};
use futures::{StreamExt, TryStreamExt};
use parking_lot::Mutex;

use super::{BATCH_FOLDERS, Folder};
use crate::run::Compactor;
use crate::sweep::PARALLEL_FOLDERS;

/// The folders of drafts that had only parts of the listed summary in the last cleanup, each with the id of that summary.
#[derive(Default)]
pub(crate) struct CheckedDrafts(Mutex<HashMap<TenantId, BTreeMap<Folder, Ulid>>>);

/// The summaries of a tenant, by the start of their window.
struct Summaries<'a> {
    index: &'a Snapshot,
    listed: BTreeMap<(Period, u64), &'a SummaryInfo>,
    in_bucket: &'a BTreeSet<Folder>,
}

enum Checked {
    /// The listed summary with this id names all parts of the folder.
    Named(Ulid),
    /// The next cleanup must look again. It tells whether deleted profiles may be left.
    Again { is_awaited: bool },
}

impl<'a> Summaries<'a> {
    fn new(index: &'a Snapshot, in_bucket: &'a BTreeSet<Folder>) -> Self {
        let listed = index.all_summaries().map(|info| ((info.period, info.ulid.unix_ms()), info)).collect();
        Summaries { index, listed, in_bucket }
    }

    fn listed(&self, folder: Folder) -> Option<&'a SummaryInfo> {
        self.listed.get(&(folder.period, folder.ulid.unix_ms())).copied()
    }

    fn is_being_written(&self, folder: Folder) -> bool {
        self.index.summary_drafts.iter().any(|draft| draft.id() == folder.ulid)
    }

    /// Returns whether the listed summary was made from this draft.
    fn is_listed(&self, folder: Folder) -> bool {
        self.listed(folder).is_some_and(|it| it.is_divided() && Draft::id_of(it.ulid) == folder.ulid)
    }

    /// Returns the summaries that may name parts in the folder of a draft.
    fn of_window(&self, folder: Folder) -> BTreeSet<Ulid> {
        let start_ms = folder.ulid.unix_ms();
        let from = |ms| Folder { ulid: Ulid::new(ms, 0), ..folder };
        let found = self.in_bucket.range(from(start_ms)..from(start_ms + 1)).map(|it| it.ulid);
        found.chain(self.listed(folder).filter(|info| info.is_divided()).map(|info| info.ulid)).collect()
    }

    fn has_deletion(&self, window: TimeRange) -> bool {
        let inputs = summary_range(window);
        self.index.deletions.iter().any(|deletion| deletion.range().overlaps(inputs))
    }
}

impl Compactor {
    /// `drafts` are the folders with parts, and `summaries` those of summaries. Both were listed before this call. Returns
    /// the number of folders that may still have deleted profiles.
    pub(super) async fn sweep_parts(
        &self,
        index: &Index,
        snapshot: &Snapshot,
        drafts: BTreeSet<Folder>,
        summaries: &BTreeSet<Folder>,
    ) -> Result<usize, Fault> {
        let tenant = index.tenant();
        let known = Summaries::new(snapshot, summaries);
        let mut checked = self.checked_drafts.0.lock().remove(tenant).unwrap_or_default();
        checked.retain(|folder, id| drafts.contains(folder) && known.listed(*folder).is_some_and(|it| it.ulid == *id));
        let unchecked = drafts.into_iter().filter(|it| !known.is_being_written(*it) && !checked.contains_key(it));
        // The folder of a listed summary has unused attempts only if its compactor was killed, and these lack the same
        // deletions as its parts. So a start spreads these checks over several cleanups, the newest first.
        let (mut of_listed, mut unknown): (Vec<Folder>, Vec<Folder>) = unchecked.partition(|it| known.is_listed(*it));
        of_listed.sort_by_key(|folder| folder.ulid);
        unknown.extend(of_listed.into_iter().rev().take(BATCH_FOLDERS));
        let mut awaited = 0;
        for batch in unknown.chunks(BATCH_FOLDERS) {
            let abandoned_ms = self.abandoned_before_ms(tenant).await;
            // A folder exists only after its draft. So this snapshot has the draft, or else what became of it.
            let latest = index.latest().await?.snapshot?;
            let summaries = Summaries::new(&latest, summaries);
            let unused = Vec::from_iter(batch.iter().copied().filter(|folder| !summaries.is_being_written(*folder)));
            let sweeps =
                Vec::from_iter(unused.iter().map(|it| self.sweep_draft(tenant, *it, &summaries, abandoned_ms)));
            let found: Vec<Checked> = futures::stream::iter(sweeps).buffered(PARALLEL_FOLDERS).try_collect().await?;
            for (folder, found) in unused.into_iter().zip(found) {
                match found {
                    Checked::Named(summary) => drop(checked.insert(folder, summary)),
                    Checked::Again { is_awaited } => awaited += usize::from(is_awaited),
                }
            }
        }
        if !checked.is_empty() {
            self.checked_drafts.0.lock().insert(tenant.clone(), checked);
        }
        Ok(awaited)
    }

    async fn sweep_draft(
        &self,
        tenant: &TenantId,
        draft: Folder,
        summaries: &Summaries<'_>,
        abandoned_ms: i64,
    ) -> Result<Checked, Fault> {
        let window = draft.period.window_of(draft.ulid);
        let has_deletion = summaries.has_deletion(window);
        // A summary that is lost or damaged may be restored from a backup, and it is unknown which parts it names.
        let mut awaits_restore = summaries.index.lost_summary(window).is_some();
        if awaits_restore && !has_deletion {
            return Ok(Checked::Again { is_awaited: false });
        }
        let listed = summaries.listed(draft).map(|info| info.ulid);
        let folder = draft_folder(tenant, draft.period, draft.ulid);
        let mut unnamed = self.folders_in(&folder).await?;
        let mut is_named_by_others = false;
        // The listed summary goes first.
        let mut ids = Vec::from_iter(summaries.of_window(draft));
        ids.sort_by_key(|id| Some(*id) != listed);
        for id in ids {
            let parts = match SummaryMeta::read(&self.bucket, &summary_folder(tenant, draft.period, id)).await {
                Err(fault) if fault.kind == Kind::NotFound && Some(id) != listed => continue,
                // It was just replaced.
                Err(fault) if fault.kind == Kind::NotFound => return Ok(Checked::Again { is_awaited: has_deletion }),
                // A deletion waits for this summary, and replaces it.
                Err(fault) if fault.is_data_loss() && Some(id) == listed => {
                    return Ok(Checked::Again { is_awaited: false });
                }
                Err(fault) if fault.is_data_loss() => {
                    awaits_restore = true;
                    continue;
                }
                meta => meta?.parts,
            };
            for part in parts {
                is_named_by_others |= unnamed.remove(&part.ulid) && Some(id) != listed;
            }
        }
        let mut has_new_parts = false;
        for id in unnamed {
            let part = format!("{folder}/{id}");
            if awaits_restore && !(has_deletion && Box::pin(self.has_deleted(tenant, &part, summaries.index)).await?) {
                continue;
            }
            match self.last_written_in(&part).await? {
                Some(ms) if ms >= abandoned_ms => has_new_parts = true,
                _ => self.delete_folder(&part, || {}).await?,
            }
        }
        self.bucket.remove_folder(&folder).await;
        Ok(match listed {
            Some(listed) if !has_new_parts && !is_named_by_others && !awaits_restore => Checked::Named(listed),
            _ => Checked::Again { is_awaited: has_new_parts && has_deletion },
        })
    }

    /// Returns whether the part in a folder may have profiles of a deletion request. That holds for a damaged one.
    async fn has_deleted(&self, tenant: &TenantId, folder: &str, index: &Snapshot) -> Result<bool, Fault> {
        let check = async {
            let SummaryMeta { summary, part, .. } = SummaryMeta::read(&self.bucket, folder).await?;
            let Some(part) = part else { return Ok(false) };
            let requests = index.deletions.iter().filter(|it| it.awaits(&summary)).filter_map(Deletion::hidden);
            let requests = Vec::from_iter(requests.filter(|request| part.range.admits(&request.selector)));
            if requests.is_empty() {
                return Ok(false);
            }
            let cache = &self.parts.reads.cache;
            let reader = SummaryReader::open_part(&self.bucket, tenant, summary.period, &part, cache).await?;
            for section in reader.sections().await?.iter() {
                let labels = SharedLabels::parse(&section.labels)?;
                if requests.iter().any(|request| labels.matches(&request.selector) != Some(false)) {
                    return Ok(true);
                }
            }
            Ok::<_, Fault>(false)
        };
        match check.await {
            Err(fault) if fault.is_data_loss() => Ok(true),
            checked => checked,
        }
    }
}
