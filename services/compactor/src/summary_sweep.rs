//! Deletes summaries that have expired or were replaced, and repairs their list in the index.

use std::collections::BTreeSet;

use flamestore_block::Ulid;
use flamestore_block::meta::META_FILE;
use flamestore_contract::DeletedPart;
use flamestore_index::{Deletion, Index, Snapshot, View};
use flamestore_model::{Fault, Hole, HoleCause, TenantId, TimeRange};
use flamestore_summary::{ListedSummary, Period, SummaryInfo, SummaryMeta, summary_folder};

use crate::run::Compactor;
use crate::summaries::Ages;

/// The differences between the summaries of the index and those of the bucket.
#[derive(Default)]
struct Differences {
    /// Listed, but not in the bucket.
    vanished: Vec<ListedSummary>,
    unlisted: Vec<(Period, Ulid)>,
}

impl Compactor {
    /// Returns the number of unlisted summaries that are too new to be deleted.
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
        let Differences { vanished, unlisted } = self.differences(tenant, listed).await?;
        let mut adopted = Vec::<SummaryMeta>::new();
        let mut leftovers = Vec::new();
        let mut damaged = Vec::new();
        for (period, ulid) in unlisted {
            let is_needed =
                period == Period::Hour && adopted.iter().all(|it| it.summary.window() != period.window_of(ulid));
            let folder = summary_folder(tenant, period, ulid);
            // An upload writes the `meta.json` last, and a deletion removes it first.
            let is_whole = async || Ok::<_, Fault>(self.bucket.head(&format!("{folder}/{META_FILE}")).await?.is_some());
            if !is_needed || !is_whole().await? {
                leftovers.push(folder);
                continue;
            }
            match Box::pin(self.only_copy(tenant, listed, &vanished, ages, ulid)).await {
                Ok(Some(meta)) => adopted.push(meta),
                Ok(None) => leftovers.push(folder),
                Err(fault) if fault.is_data_loss() => {
                    // The summary may have been the only copy, unless it is just being deleted.
                    let hour = period.window_of(ulid);
                    let is_loss = is_whole().await? && ages.keeps_history() && !ages.is_expired(hour);
                    damaged.extend(is_loss.then_some(hour));
                    // It shows the hole to a rebuilt index.
                    leftovers.extend((!is_loss).then_some(folder));
                }
                Err(fault) => return Err(fault),
            }
        }
        damaged.retain(|hour| listed.lost_summary(*hour).is_none());
        let is_deleted = |info: &&SummaryInfo| listed.deletions.iter().any(|deletion| deletion.awaits(info));
        let is_useless =
            |info: &&SummaryInfo| is_deleted(info) || info.window().to_nanos < self.recent_range().from_nanos;
        // Their objects are leftovers in the next cleanup, when no query reads them any more.
        let useless: Vec<&SummaryInfo> = listed.recent_summaries.iter().filter(is_useless).collect();
        let mut holes = Vec::new();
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
            for meta in &adopted {
                let ulid_of_hour = |index: &Snapshot| index.summary_of_hour(meta.summary.window()).map(|it| it.ulid);
                if ulid_of_hour(snapshot).is_none_or(|ulid| Some(ulid) == ulid_of_hour(listed)) {
                    snapshot.adopt_summary(meta);
                }
            }
            snapshot.summaries.iter_mut().for_each(|info| info.expired_ms = expired_ms(info));
            snapshot.holes.retain(|hole| !ages.is_expired(hole.range));
            Ok(())
        };
        let has_new_marks = listed.summaries.iter().any(|info| info.expired_ms != expired_ms(info));
        let has_old_holes = listed.holes.iter().any(|hole| ages.is_expired(hole.range));
        let is_same = expired.is_empty() && vanished.is_empty() && adopted.is_empty() && damaged.is_empty();
        if has_new_marks || has_old_holes || !is_same || !useless.is_empty() {
            self.admin.edit(index, view, edit).await?;
        }
        self.report_holes(tenant, &holes);
        self.report_recovered(tenant, adopted.len());
        if has_new_marks {
            self.report_sudden_expiry(tenant, listed, ages);
        }
        for info in expired.into_iter().filter(|info| !info.is_empty) {
            self.delete_folder(&summary_folder(tenant, info.period, info.ulid), || {}).await?;
        }
        let mut kept = 0;
        for folder in &leftovers {
            match self.last_written_in(folder).await? {
                // In a local directory, an upload creates the folder before its first object.
                None => self.bucket.remove_folder(folder).await,
                Some(ms) if self.is_abandoned(index, folder, ms).await? => self.delete_folder(folder, || {}).await?,
                Some(_) => kept += 1,
            }
        }
        // An adopted summary may have replaced one that is now a leftover. A deletion must also wait for the useless ones.
        Ok(kept + adopted.len() + useless.into_iter().filter(is_deleted).count())
    }

    async fn differences(&self, tenant: &TenantId, index: &Snapshot) -> Result<Differences, Fault> {
        let mut found = Differences::default();
        for period in Period::ALL {
            let names = self.bucket.list_dirs(&format!("{tenant}/{}", period.folder())).await?;
            let mut folders: BTreeSet<Ulid> = names.iter().filter_map(|name| Ulid::parse(name)).collect();
            let listed =
                index.summaries_in(TimeRange::ALL).into_iter().chain(index.recent_summaries_in(TimeRange::ALL));
            for summary in listed.filter(|it| it.info.period == period) {
                // A listing may be outdated.
                let is_unseen = !folders.remove(&summary.info.ulid) && !summary.info.is_empty;
                let meta_key = || format!("{}/{META_FILE}", summary_folder(tenant, period, summary.info.ulid));
                if is_unseen && self.bucket.head(&meta_key()).await?.is_none() {
                    found.vanished.push(summary);
                }
            }
            found.unlisted.extend(folders.into_iter().map(|ulid| (period, ulid)));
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
        let sections = self.admin.open_summary(tenant, info).await?.sections().await?;
        let services: BTreeSet<String> = sections.iter().map(|section| section.service.to_string()).collect();
        let present = listed.as_ref().filter(|_| was_lost && !has_vanished).map(|summary| &summary.info);
        if let Some(present) = present
            && !self.closes_hole(tenant, index, present, &services, info.generation).await?
        {
            return Ok(None);
        }
        let blocks: Vec<_> = index.blocks.iter().filter(|it| it.range().overlaps(info.inputs())).cloned().collect();
        let blocks = self.admin.with_details(tenant, &blocks).await?;
        let datasets = || blocks.iter().flat_map(|block| block.datasets.iter());
        let deletions: Vec<_> =
            index.deletions.iter().filter(|it| it.awaits(info)).filter_map(Deletion::hidden).collect();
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
        info.is_evicted = Some(true);
        info.backfilled.clear();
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
        let read = async { self.admin.open_summary(tenant, present).await?.sections().await };
        let kept = match read.await {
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

    /// Returns whether no compactor may still list a summary.
    async fn is_abandoned(&self, index: &Index, folder: &str, written_ms: i64) -> Result<bool, Fault> {
        let delay = self.upload_delay(index.tenant()).await.as_millis() as i64;
        if written_ms.saturating_add(delay) >= self.admin.deletion_clock.now_millis() {
            return Ok(false);
        }
        let is_it = |info: &SummaryInfo| summary_folder(index.tenant(), info.period, info.ulid) == folder;
        Ok(index.latest().await?.snapshot.is_ok_and(|latest| !latest.all_summaries().any(is_it)))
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
