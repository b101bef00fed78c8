//! Writes the parts of divided summaries, together with other compactors.
//!
//! Each attempt at a part has a folder of its own, and its `meta.json` marks it as finished. The compactor that finds all
//! ranges finished commits the summary. Leases only avoid duplicate work.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use flamestore_block::Ulid;
use flamestore_block::ulid::block_id;
use flamestore_model::{Fault, Kind};
use flamestore_summary::{
    Draft, NewPart, Part, Period, SUMMARY_VERSION, SummaryInfo, SummaryMeta, draft_folder, ranges_overlap,
    summary_folder,
};
use futures::{StreamExt, TryStreamExt};

use super::drafts::{Update, leased};
use super::job::Built;
use super::{Progress, Run};

/// The last bits of the id of a part are the index of its range in the draft.
const NUMBER_MASK: u128 = (1 << 24) - 1;
/// A job reads the index again if its snapshot is older. It then gets the merged blocks, which are cheaper to read.
const MAX_SNAPSHOT_AGE: Duration = Duration::from_secs(60);
/// Number of `meta.json` objects that are read concurrently.
const PARALLEL_METAS: usize = 16;

/// The `meta.json` of a part for each range that has one, by the index of the range.
pub(super) type Finished = BTreeMap<usize, SummaryMeta>;

fn number_of(part: Ulid) -> usize {
    (part.0 & NUMBER_MASK) as usize
}

impl Run<'_> {
    pub(super) async fn write_drafts(&mut self, drafts: Vec<Draft>) -> Result<Progress, Fault> {
        let mut progress = Progress::Done;
        let mut failed = None;
        for draft in &drafts {
            match Box::pin(self.write_parts(draft)).await {
                Ok(of_draft) => progress = progress.max(of_draft),
                Err(fault) => failed = Some(fault),
            }
        }
        failed.map_or(Ok(progress), Err)
    }

    /// Writes the parts that no other compactor has taken, and commits the summary if that was all.
    async fn write_parts(&mut self, draft: &Draft) -> Result<Progress, Fault> {
        let compactor = self.compactor;
        let tenant = self.index.tenant();
        let started = compactor.clock.monotonic_nanos();
        let jobs_before = self.jobs;
        let mut finished = self.finished_parts(draft).await?;
        let mut failed = None;
        for (number, range) in draft.ranges.iter().enumerate() {
            if finished.contains_key(&number) {
                continue;
            }
            if !self.has_time() {
                return failed.map_or(Ok(Progress::OutOfTime), Err);
            }
            let job = block_id(draft.id().unix_ms(), &[&draft.id().0.to_le_bytes(), &(number as u64).to_le_bytes()]);
            match leased(compactor, tenant, job, Box::pin(self.write_part(draft, number, &mut finished))).await {
                Some(Err(fault)) if fault.is_data_loss() && draft.summary.period == Period::Day => {
                    Box::pin(self.repair_hours(draft.summary.window(), range)).await?;
                    return Err(fault);
                }
                Some(Err(fault)) => failed = Some(fault),
                Some(Ok(())) | None => {}
            }
            if !self.is_open(draft) {
                break;
            }
        }
        if let Some(fault) = failed {
            return Err(fault);
        }
        if finished.len() < draft.ranges.len() {
            self.add_finished(draft, &mut finished).await?;
        }
        if self.is_open(draft) {
            if finished.len() < draft.ranges.len() {
                return Ok(Progress::Waiting);
            }
            Box::pin(self.commit_parts(draft, &finished, started)).await?;
        }
        match self.summary_of(draft) {
            Some(summary) => Box::pin(self.delete_other_attempts(draft, &summary)).await?,
            // The compactor that has ended the draft has counted the earlier parts.
            None if self.is_missing(draft) && finished.len() < draft.ranges.len() => {
                self.report_discarded(usize::from(self.jobs > jobs_before));
            }
            None => Box::pin(self.drop_useless_drafts()).await?,
        }
        Ok(Progress::Done)
    }

    fn is_open(&self, draft: &Draft) -> bool {
        self.view.snapshot.open_draft(draft.id()).is_some()
    }

    fn is_missing(&self, draft: &Draft) -> bool {
        self.view.snapshot.summary_drafts.iter().all(|listed| listed.id() != draft.id())
    }

    fn summary_of(&self, draft: &Draft) -> Option<SummaryInfo> {
        self.view.snapshot.all_summaries().find(|info| Draft::id_of(info.ulid) == draft.id()).cloned()
    }

    /// Does nothing if another compactor has finished the part or ended the draft.
    async fn write_part(&mut self, draft: &Draft, number: usize, finished: &mut Finished) -> Result<(), Fault> {
        self.add_finished(draft, finished).await?;
        if finished.contains_key(&number) {
            return Ok(());
        }
        let clock = &self.compactor.clock;
        if self.refreshed.is_none_or(|refreshed| clock.since(refreshed) > MAX_SNAPSHOT_AGE) {
            self.refreshed = Some(clock.monotonic_nanos());
            let latest = self.index.latest().await?.snapshot?;
            // A listing may be outdated.
            if latest.seq >= self.view.snapshot.seq {
                self.view.snapshot = latest;
            }
        }
        if !self.is_open(draft) {
            return Ok(());
        }
        let range = draft.ranges[number].clone();
        let ulid = Ulid((self.unique_id(draft, number).0 & !NUMBER_MASK) | number as u128);
        let info = SummaryInfo { version: SUMMARY_VERSION, ulid, ..draft.attempt(ulid) };
        let Built { files, entry, holes } = self.build(info, &range, &[]).await?;
        let mut sources = None;
        if entry.period == Period::Day {
            let hours = self.hours_of_day(entry.window(), &[]);
            sources = Box::pin(self.store().sources(&hours, std::slice::from_ref(&range))).await?.pop();
        }
        let new = NewPart { draft: draft.id(), range, sources, entry, holes };
        finished.insert(number, Box::pin(files.upload_part(&self.compactor.bucket, self.index.tenant(), new)).await?);
        Ok(())
    }

    pub(super) async fn finished_parts(&self, draft: &Draft) -> Result<Finished, Fault> {
        let mut finished = Finished::new();
        self.add_finished(draft, &mut finished).await?;
        Ok(finished)
    }

    async fn add_finished(&self, draft: &Draft, finished: &mut Finished) -> Result<(), Fault> {
        let mut attempts = self.attempts(draft).await?;
        attempts.retain(|id| number_of(*id) < draft.ranges.len() && !finished.contains_key(&number_of(*id)));
        for meta in self.read_attempts(draft, &attempts).await? {
            finished.entry(number_of(meta.summary.ulid)).or_insert(meta);
        }
        Ok(())
    }

    fn folder_of(&self, draft: &Draft) -> String {
        draft_folder(self.index.tenant(), draft.summary.period, draft.id())
    }

    async fn attempts(&self, draft: &Draft) -> Result<BTreeSet<Ulid>, Fault> {
        self.compactor.folders_in(&self.folder_of(draft)).await
    }

    /// Returns the `meta.json` of the attempts that are finished.
    async fn read_attempts(&self, draft: &Draft, attempts: &BTreeSet<Ulid>) -> Result<Vec<SummaryMeta>, Fault> {
        let bucket = &self.compactor.bucket;
        let read = |folder: String| async move {
            match SummaryMeta::read(bucket, &folder).await {
                Err(fault) if fault.is_data_loss() => Ok(None),
                meta => meta.map(Some),
            }
        };
        let folders = Vec::from_iter(attempts.iter().map(|id| format!("{}/{id}", self.folder_of(draft))));
        let metas: Vec<_> = futures::stream::iter(folders).map(read).buffered(PARALLEL_METAS).try_collect().await?;
        Ok(metas.into_iter().flatten().collect())
    }

    /// Writes the `meta.json` that names the new parts and the kept ones, and lists it.
    async fn commit_parts(&mut self, draft: &Draft, finished: &Finished, started: u64) -> Result<(), Fault> {
        let ended = vec![draft.clone()];
        let mut parts = match self.kept_parts(draft).await {
            // The next draft writes all ranges. The summary is also gone if another compactor has just committed this one.
            Err(fault) if fault.is_data_loss() => {
                self.commit(Update { ended, ..Update::default() }).await?;
                let lost =
                    || Fault::new(Kind::Conflict, "the parts that a summary keeps cannot be found").caused_by(fault);
                return self.summary_of(draft).map(drop).ok_or_else(lost);
            }
            kept => kept?,
        };
        parts.extend(finished.values().filter_map(|meta| meta.part.clone()));
        parts.sort_by(|a, b| a.range.cmp(&b.range));
        let mut entry = draft.attempt(self.unique_id(draft, draft.ranges.len()));
        let new = Vec::from_iter(finished.values().map(|meta| &meta.summary));
        match entry.period {
            Period::Hour => self.join_parts_of_hour(&mut entry, &draft.ranges, &new),
            Period::Day => {
                let hours = self.hours_of_day(entry.window(), &[]);
                self.follow_hours(&mut entry, &hours);
            }
            Period::FiveMinutes => {
                entry.is_evicted = Some(false);
                new.iter().for_each(|part| entry.add_changes(part));
            }
        }
        entry.has_addresses = parts.iter().any(|part| part.has_addresses);
        let holes = Vec::from_iter(finished.values().flat_map(|meta| meta.holes.iter().cloned()));
        if parts.is_empty() {
            entry = SummaryInfo { version: SUMMARY_VERSION, is_empty: true, ..entry };
        } else {
            let meta = SummaryMeta::of_parts(entry.clone(), self.with_known_holes(entry.window(), &holes), parts);
            meta.write(&self.compactor.bucket, &summary_folder(self.index.tenant(), entry.period, entry.ulid)).await?;
        }
        self.report_written(&entry, started);
        self.commit(Update { ended, written: vec![entry], dropped: Vec::new(), holes }).await
    }

    async fn kept_parts(&self, draft: &Draft) -> Result<Vec<Part>, Fault> {
        let ranges = &draft.ranges;
        let has_all_names = ranges.first().is_some_and(|first| first.from.is_empty())
            && ranges.last().is_some_and(|last| last.until.is_none())
            && ranges.windows(2).all(|pair| pair[0].until.as_ref() == Some(&pair[1].from));
        let Some(earlier) = self.listed(draft.summary.window()).filter(|_| !has_all_names) else {
            return Ok(Vec::new());
        };
        let parts = Box::pin(self.store().parts(&earlier.info)).await?;
        Ok(parts
            .iter()
            .filter(|part| !ranges.iter().any(|range| ranges_overlap(range, &part.range)))
            .cloned()
            .collect())
    }

    /// Deletes the attempts that the summary of a draft does not name: unfinished, empty and duplicate ones.
    async fn delete_other_attempts(&self, draft: &Draft, summary: &SummaryInfo) -> Result<(), Fault> {
        let parts = Box::pin(self.store().parts(summary)).await?;
        let mut others = self.attempts(draft).await?;
        others.retain(|id| parts.iter().all(|part| part.ulid != *id));
        let duplicates = self.read_attempts(draft, &others).await?.iter().filter(|meta| meta.part.is_some()).count();
        let folder = self.folder_of(draft);
        self.compactor.delete_folders(others.iter().map(|id| format!("{folder}/{id}")).collect()).await?;
        self.compactor.bucket.remove_folder(&folder).await;
        self.report_discarded(duplicates);
        Ok(())
    }
}
