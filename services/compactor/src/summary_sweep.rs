//! Deletes summaries that have expired or were replaced, and repairs their list in the index.

mod parts;

use std::collections::BTreeSet;

use flamestore_block::meta::META_FILE;
use flamestore_block::{Shard, Ulid};
use flamestore_contract::DeletedPart;
use flamestore_index::{Deletion, Index, Snapshot, View};
use flamestore_model::{Fault, Hole, HoleCause, Kind, TenantId, TimeRange};
use flamestore_summary::{Draft, ListedSummary, Period, SummaryInfo, SummaryMeta, summary_folder};
use futures::{StreamExt, TryStreamExt};

use crate::run::Compactor;
use crate::summaries::Ages;
use crate::sweep::PARALLEL_FOLDERS;
pub(crate) use parts::CheckedDrafts;

/// Number of folders that are deleted after one read of the index.
const BATCH_FOLDERS: usize = 256;

/// The folder of a summary, or that with the parts of a draft.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct Folder {
    period: Period,
    ulid: Ulid,
}

impl Folder {
    fn of(info: &SummaryInfo) -> Self {
        Folder { period: info.period, ulid: info.ulid }
    }

    fn of_summary(self, tenant: &TenantId) -> String {
        summary_folder(tenant, self.period, self.ulid)
    }
}

/// The folders in the bucket.
#[derive(Default)]
struct Folders {
    summaries: BTreeSet<Folder>,
    drafts: BTreeSet<Folder>,
}

/// The summaries that the index does not list, by outcome.
#[derive(Default)]
struct Unlisted {
    adopted: Vec<SummaryMeta>,
    leftovers: Vec<Folder>,
    /// The hours whose only copy may have been a damaged summary.
    damaged: Vec<TimeRange>,
}

impl Compactor {
    /// Returns the number of unlisted summaries that are too new to be deleted, and of others that a deletion waits for.
    pub(crate) async fn sweep_summaries(&self, index: &Index, view: &View) -> Result<usize, Fault> {
        let tenant = index.tenant();
        let listed = &view.snapshot;
        let ages = self.ages(tenant, listed);
        let now_ms = self.admin.deletion_clock.now_millis();
        let delay_ms = self.config.admin.deletion_delay.as_millis() as i64;
        // A wrong clock or setting can be corrected within the delay.
        let expired_ms =
            |info: &SummaryInfo| ages.is_expired(info.window()).then(|| info.expired_ms.unwrap_or(now_ms).min(now_ms));
        let is_due = |info: &&SummaryInfo| expired_ms(info).is_some_and(|ms| ms.saturating_add(delay_ms) <= now_ms);
        let expired: Vec<&SummaryInfo> = listed.summaries.iter().filter(is_due).collect();
        let folders = self.summary_folders(tenant).await?;
        let vanished = self.vanished(tenant, listed, &folders.summaries).await?;
        let Unlisted { adopted, leftovers, mut damaged } =
            Box::pin(self.examine_unlisted(tenant, listed, &folders.summaries, &vanished, ages)).await?;
        damaged.retain(|hour| listed.lost_summary(*hour).is_none());
        let is_deleted = |info: &&SummaryInfo| listed.deletions.iter().any(|deletion| deletion.awaits(info));
        let is_useless =
            |info: &&SummaryInfo| is_deleted(info) || info.window().to_nanos < self.recent_range().from_nanos;
        // Their objects are leftovers in the next cleanup, when no query reads them any more.
        let useless: Vec<&SummaryInfo> = listed.recent_summaries.iter().filter(is_useless).collect();
        let mut holes = Vec::new();
        let mut recovered = 0;
        let edit = |snapshot: &mut Snapshot| {
            // A compactor may have replaced a summary in the meantime.
            let is_listed = |summary: &&ListedSummary| snapshot.summaries.iter().any(|it| it.ulid == summary.info.ulid);
            let lost = vanished.iter().filter(is_listed).filter(|it| it.info.period == Period::Hour && it.is_evicted());
            let lost = lost.map(|summary| (summary.info.window(), summary.info.generation));
            let hole = |(hour, generation)| Hole { generation, ..Hole::of_any_service(hour, HoleCause::Lost) };
            holes = lost.chain(damaged.iter().map(|hour| (*hour, None))).map(hole).collect();
            let is_closed = |hole: &Hole| {
                adopted.iter().any(|it| it.summary.window() == hole.range && it.summary.generation >= hole.generation)
            };
            holes.retain(|hole| !is_closed(hole) && !ages.is_expired(hole.range));
            holes.iter().for_each(|hole| snapshot.add_hole(hole.clone()));
            let gone = || expired.iter().chain(&useless).copied().chain(vanished.iter().map(|summary| &summary.info));
            for list in [&mut snapshot.summaries, &mut snapshot.recent_summaries] {
                list.retain(|info| gone().all(|gone| gone.ulid != info.ulid));
            }
            recovered = 0;
            for meta in &adopted {
                let ulid_of_hour = |index: &Snapshot| index.summary_of_hour(meta.summary.window()).map(|it| it.ulid);
                // Only the commit adds the changes that a draft has collected.
                let is_being_written = snapshot.open_draft(Draft::id_of(meta.summary.ulid)).is_some();
                if !is_being_written && ulid_of_hour(snapshot).is_none_or(|ulid| Some(ulid) == ulid_of_hour(listed)) {
                    snapshot.adopt_summary(meta);
                    recovered += 1;
                }
            }
            // A later rebuild may have lost other summaries.
            if recovered == adopted.len() && snapshot.summaries_unlisted_since == listed.summaries_unlisted_since {
                snapshot.summaries_unlisted_since = None;
            }
            snapshot.summaries.iter_mut().for_each(|info| info.expired_ms = expired_ms(info));
            snapshot.holes.retain(|hole| !ages.is_expired(hole.range));
            Ok(())
        };
        let has_new_marks = listed.summaries.iter().any(|info| info.expired_ms != expired_ms(info));
        let has_old_holes = listed.holes.iter().any(|hole| ages.is_expired(hole.range));
        let is_same = expired.is_empty() && vanished.is_empty() && adopted.is_empty() && damaged.is_empty();
        let mut edited = None;
        let is_rebuilt = listed.summaries_unlisted_since.is_some();
        if is_rebuilt || has_new_marks || has_old_holes || !is_same || !useless.is_empty() {
            edited = Some(self.admin.edit(index, view, edit).await?);
        }
        self.report_holes(tenant, &holes);
        self.report_recovered(tenant, recovered);
        if has_new_marks {
            self.report_sudden_expiry(tenant, listed, ages);
        }
        let with_objects = expired.into_iter().filter(|info| !info.is_empty);
        let expired_folders = Vec::from_iter(with_objects.map(|info| Folder::of(info).of_summary(tenant)));
        self.delete_folders(expired_folders).await?;
        let mut kept = 0;
        for batch in leftovers.chunks(BATCH_FOLDERS) {
            kept += Box::pin(self.sweep_leftovers(index, batch)).await?;
        }
        let snapshot = edited.as_ref().unwrap_or(listed);
        kept += Box::pin(self.sweep_parts(index, snapshot, folders.drafts, &folders.summaries)).await?;
        // An adopted summary may have replaced one that is now a leftover. A deletion must also wait for the useless ones, and
        // for the drafts that are older than it. The parts that it replaces go only in the next cleanup.
        let divided = listed.summaries.iter().filter(|info| info.is_divided());
        let drafts = listed.summary_drafts.iter().map(|draft| &draft.summary);
        Ok(kept + adopted.len() + useless.into_iter().chain(drafts).chain(divided).filter(is_deleted).count())
    }

    async fn summary_folders(&self, tenant: &TenantId) -> Result<Folders, Fault> {
        let mut found = Folders::default();
        for period in Period::ALL {
            let names = self.bucket.list_dirs(&format!("{tenant}/{}", period.folder())).await?;
            let ids = names.iter().filter_map(|name| Ulid::parse(name));
            found.summaries.extend(ids.map(|ulid| Folder { period, ulid }));
            if names.iter().any(|name| format!("{}/{name}", period.folder()) == period.parts_folder()) {
                let ids = self.folders_in(&format!("{tenant}/{}", period.parts_folder())).await?;
                found.drafts.extend(ids.into_iter().map(|ulid| Folder { period, ulid }));
            }
        }
        Ok(found)
    }

    pub(crate) async fn folders_in(&self, parent: &str) -> Result<BTreeSet<Ulid>, Fault> {
        Ok(self.bucket.list_dirs(parent).await?.iter().filter_map(|name| Ulid::parse(name)).collect())
    }

    pub(crate) async fn delete_folders(&self, folders: Vec<String>) -> Result<(), Fault> {
        let deletions = Vec::from_iter(folders.iter().map(|folder| self.delete_folder(folder, || {})));
        futures::stream::iter(deletions).buffer_unordered(PARALLEL_FOLDERS).try_collect().await
    }

    /// An upload writes the `meta.json` last, and a deletion removes it first.
    async fn is_whole(&self, tenant: &TenantId, summary: Folder) -> Result<bool, Fault> {
        Ok(self.bucket.head(&format!("{}/{META_FILE}", summary.of_summary(tenant))).await?.is_some())
    }

    /// Returns the summaries that are listed, but not in the bucket.
    async fn vanished(
        &self,
        tenant: &TenantId,
        index: &Snapshot,
        found: &BTreeSet<Folder>,
    ) -> Result<Vec<ListedSummary>, Fault> {
        let mut unseen = [index.summaries_in(TimeRange::ALL), index.recent_summaries_in(TimeRange::ALL)].concat();
        unseen.retain(|summary| !summary.info.is_empty && !found.contains(&Folder::of(&summary.info)));
        // A listing may be outdated.
        let checks = Vec::from_iter(unseen.iter().map(|summary| self.is_whole(tenant, Folder::of(&summary.info))));
        let are_whole: Vec<bool> = futures::stream::iter(checks).buffered(PARALLEL_FOLDERS).try_collect().await?;
        Ok(unseen.into_iter().zip(are_whole).filter(|(_, is_whole)| !is_whole).map(|(summary, _)| summary).collect())
    }

    async fn examine_unlisted(
        &self,
        tenant: &TenantId,
        index: &Snapshot,
        found: &BTreeSet<Folder>,
        vanished: &[ListedSummary],
        ages: Ages,
    ) -> Result<Unlisted, Fault> {
        let listed = BTreeSet::from_iter(index.all_summaries().map(Folder::of));
        let unlisted = Vec::from_iter(found.difference(&listed).copied());
        let windows = unlisted.chunk_by(|a, b| a.period == b.period && a.ulid.unix_ms() == b.ulid.unix_ms());
        let checks =
            Vec::from_iter(windows.map(|same| Box::pin(self.examine_window(tenant, index, same, vanished, ages))));
        let mut checks = futures::stream::iter(checks).buffered(PARALLEL_FOLDERS);
        let mut all = Unlisted::default();
        while let Some(Unlisted { adopted, leftovers, damaged }) = checks.try_next().await? {
            all.adopted.extend(adopted);
            all.leftovers.extend(leftovers);
            all.damaged.extend(damaged);
        }
        Ok(all)
    }

    /// Examines the unlisted summaries of one window. At most one of them is adopted.
    async fn examine_window(
        &self,
        tenant: &TenantId,
        index: &Snapshot,
        folders: &[Folder],
        vanished: &[ListedSummary],
        ages: Ages,
    ) -> Result<Unlisted, Fault> {
        let mut found = Unlisted::default();
        for &folder in folders {
            let hour = Period::Hour.window_of(folder.ulid);
            let present =
                index.summary_of_hour(hour).filter(|it| vanished.iter().all(|gone| gone.info.ulid != it.ulid));
            // Two compactors have committed the same draft, and the other one was first.
            let is_duplicate = present.is_some_and(|it| Draft::id_of(it.ulid) == Draft::id_of(folder.ulid));
            let has_vanished = vanished.iter().any(|gone| gone.info.window() == hour);
            let is_being_written = !has_vanished && index.open_draft(Draft::id_of(folder.ulid)).is_some();
            let is_needed =
                folder.period == Period::Hour && found.adopted.is_empty() && !is_duplicate && !is_being_written;
            if !is_needed || !self.is_whole(tenant, folder).await? {
                found.leftovers.push(folder);
                continue;
            }
            match Box::pin(self.only_copy(tenant, index, vanished, ages, folder.ulid)).await {
                Ok(Some(meta)) => found.adopted.push(meta),
                Ok(None) => found.leftovers.push(folder),
                Err(fault) if fault.is_data_loss() => {
                    // The summary may have been the only copy, unless it is just being deleted.
                    let is_loss =
                        self.is_whole(tenant, folder).await? && ages.keeps_history() && !ages.is_expired(hour);
                    found.damaged.extend(is_loss.then_some(hour));
                    // It shows the hole to a rebuilt index.
                    found.leftovers.extend((!is_loss).then_some(folder));
                }
                Err(fault) => return Err(fault),
            }
        }
        Ok(found)
    }

    /// Returns an unlisted hour if it has data that neither blocks nor the listed summary have. That happens
    /// after a restore, and if the index was rebuilt or written by version 0.2.
    async fn only_copy(
        &self,
        tenant: &TenantId,
        index: &Snapshot,
        vanished: &[ListedSummary],
        ages: Ages,
        ulid: Ulid,
    ) -> Result<Option<SummaryMeta>, Fault> {
        let window = Period::Hour.window_of(ulid);
        let listed = index.summaries_in(window).into_iter().find(|summary| summary.info.period == Period::Hour);
        let has_vanished = vanished.iter().any(|summary| summary.info.window() == window);
        let was_lost = index.lost_summary(window).is_some();
        let was_evicted = was_lost || listed.as_ref().is_some_and(ListedSummary::is_evicted);
        if listed.is_some() && !has_vanished && !was_lost && (was_evicted || !ages.keeps_history()) {
            return Ok(None);
        }
        let mut meta = SummaryMeta::read(&self.bucket, &summary_folder(tenant, Period::Hour, ulid)).await?;
        let info = &mut meta.summary;
        info.is_evicted = Some(true);
        info.backfilled.clear();
        let present = listed.as_ref().filter(|_| was_lost && !has_vanished).map(|summary| &summary.info);
        let blocks: Vec<_> = index.blocks.iter().filter(|it| it.range().overlaps(info.inputs())).cloned().collect();
        let deletions: Vec<_> =
            index.deletions.iter().filter(|it| it.awaits(info)).filter_map(Deletion::hidden).collect();
        // Nothing else can have its data, so its parts need not be read. A damaged one then costs only its own services.
        let is_alone = (listed.is_none() || has_vanished) && blocks.is_empty() && (deletions.is_empty() || was_evicted);
        if info.is_divided() && is_alone {
            return Ok(Some(meta));
        }
        let sections = match Box::pin(self.admin.summary_sections(tenant, info, &Shard::default())).await {
            // Another compactor was first with its draft, and has deleted the attempts that it did not use.
            Err(fault) if fault.kind == Kind::NotFound && info.is_divided() && listed.is_some() && !has_vanished => {
                return Ok(None);
            }
            sections => sections?,
        };
        let services: BTreeSet<String> = sections.iter().map(|section| section.service.to_string()).collect();
        if let Some(present) = present
            && !self.closes_hole(tenant, index, present, &services, info.generation).await?
        {
            return Ok(None);
        }
        let blocks = self.admin.with_details(tenant, &blocks).await?;
        let datasets = || blocks.iter().flat_map(|block| block.datasets.iter());
        let mut is_only_here = false;
        for section in sections.iter() {
            let of_service = datasets().filter(|dataset| *dataset.service_name == *section.service);
            let stored = of_service.map(|dataset| dataset.range()).reduce(TimeRange::span);
            let mut is_explained = stored.is_some_and(|stored| section.times.is_none_or(|times| stored.covers(times)));
            for request in &deletions {
                is_explained |=
                    DeletedPart::of(section, window, &request.selector, request.range)? != DeletedPart::Nothing;
            }
            is_only_here |= !is_explained;
        }
        for dataset in datasets().filter(|dataset| dataset.range().overlaps(window)) {
            if !services.contains(&dataset.service_name) {
                info.mark_changed(&dataset.service_name);
            }
        }
        Ok((was_evicted || is_only_here).then_some(meta))
    }

    /// Returns whether `found` has all services of the `present` summary of their hour, and those that it has lost. A summary
    /// that was only replaced must not close the hole.
    async fn closes_hole(
        &self,
        tenant: &TenantId,
        index: &Snapshot,
        present: &SummaryInfo,
        found: &BTreeSet<String>,
        generation: Option<u32>,
    ) -> Result<bool, Fault> {
        let kept = match Box::pin(self.admin.summary_sections(tenant, present, &Shard::default())).await {
            Ok(sections) => sections.iter().map(|section| section.service.to_string()).collect(),
            // An empty summary has no objects.
            Err(fault) if fault.is_data_loss() => BTreeSet::new(),
            Err(fault) => return Err(fault),
        };
        let has_lost = |hole: &Hole| match hole.services.is_empty() {
            true if hole.generation > present.generation => generation >= hole.generation,
            true => found.len() > kept.len(),
            false => found.is_superset(&hole.services),
        };
        Ok(found.is_superset(&kept) && index.lost_summary(present.window()).is_some_and(has_lost))
    }

    /// Deletes the summaries that no compactor may still list. Returns the number of the others.
    async fn sweep_leftovers(&self, index: &Index, leftovers: &[Folder]) -> Result<usize, Fault> {
        let tenant = index.tenant();
        let paths = Vec::from_iter(leftovers.iter().map(|folder| folder.of_summary(tenant)));
        let reads = Vec::from_iter(paths.iter().map(|path| self.last_written_in(path)));
        let written: Vec<Option<i64>> = futures::stream::iter(reads).buffered(PARALLEL_FOLDERS).try_collect().await?;
        let abandoned_ms = self.abandoned_before_ms(tenant).await;
        let latest = index.latest().await?.snapshot;
        let is_unused = |id: Ulid| {
            latest.as_ref().is_ok_and(|latest| {
                latest.all_summaries().all(|info| info.ulid != id) && latest.open_draft(Draft::id_of(id)).is_none()
            })
        };
        let mut abandoned = Vec::new();
        let mut kept = 0;
        for ((folder, path), written_ms) in leftovers.iter().zip(paths).zip(written) {
            match written_ms {
                // In a local directory, an upload creates the folder before its first object.
                None => self.bucket.remove_folder(&path).await,
                Some(ms) if ms < abandoned_ms && is_unused(folder.ulid) => abandoned.push(path),
                Some(_) => kept += 1,
            }
        }
        self.delete_folders(abandoned).await?;
        Ok(kept)
    }

    /// Returns the time before which an upload has ended if nobody may still commit it.
    async fn abandoned_before_ms(&self, tenant: &TenantId) -> i64 {
        let delay_ms = self.upload_delay(tenant).await.as_millis() as i64;
        self.admin.deletion_clock.now_millis().saturating_sub(delay_ms)
    }

    /// Summaries expire hour by hour, so a new mark on one that is a day overdue suggests a changed setting.
    fn report_sudden_expiry(&self, tenant: &TenantId, before_marks: &Snapshot, ages: Ages) {
        let is_sudden = |summary: &&ListedSummary| {
            let day_later = summary.info.window().moved_back(-Period::Day.nanos() / 1_000_000);
            let is_history = summary.info.period == Period::Hour && summary.is_evicted() && !summary.info.is_empty;
            is_history && summary.info.expired_ms.is_none() && ages.is_expired(day_later)
        };
        let hours = before_marks.summaries_in(TimeRange::ALL).iter().filter(is_sudden).count();
        if hours > 0 {
            tracing::warn!(
                target: "compactor", %tenant, hours,
                "compactor: summaries that are the only copy of their time have expired, and will be deleted after \
                 compactor.deletion_delay: to keep them, set a longer summary_retention_period"
            );
        }
    }

    fn report_recovered(&self, tenant: &TenantId, hours: usize) {
        if hours > 0 {
            self.metrics.recovered_summaries_total.inc_by(hours as u64);
            tracing::warn!(
                target: "compactor", %tenant, hours,
                "compactor: listed summaries that the index had lost; answers lacked them until now. If all snapshots \
                 of the index were lost, expired hours without a summary are no longer marked as holes"
            );
        }
    }

    pub(crate) fn report_holes(&self, tenant: &TenantId, holes: &[Hole]) {
        for Hole { range, cause, services, .. } in holes {
            let hour = flamestore_model::time_text::rfc3339(range.from_nanos / 1_000_000);
            tracing::warn!(
                target: "compactor", %tenant, hour, ?cause, ?services,
                "compactor: the summaries lack data whose profiles are gone; answers for this hour are partial"
            );
        }
    }
}
