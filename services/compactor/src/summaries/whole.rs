//! Writes the summaries that are not divided.

use flamestore_block::Shard;
use flamestore_model::{Fault, Hole, TimeRange};
use flamestore_summary::{Draft, Period, SummaryInfo, summary_folder};

use super::drafts::Update;
use super::job::Built;
use super::{Progress, Run};

impl Run<'_> {
    /// Writes some drafts of one day in their order, and commits them together. The day needs all hours before it.
    pub(super) async fn write_whole(&mut self, drafts: Vec<Draft>) -> Result<Progress, Fault> {
        let mut update = Update::default();
        let mut ended = Ok(Progress::Done);
        for draft in &drafts {
            if ended.is_err() && draft.summary.period == Period::Day {
                break;
            }
            // The day must not wait for the next run, because its hours have just outdated it.
            if !self.has_time() && draft.summary.period != Period::Day {
                ended = ended.map(|_| Progress::OutOfTime);
                break;
            }
            if let Err(fault) = Box::pin(self.write_one(draft, &mut update)).await {
                ended = Err(fault);
            }
        }
        update.ended = drafts;
        Box::pin(self.commit(update)).await.and(ended)
    }

    async fn write_one(&mut self, draft: &Draft, update: &mut Update) -> Result<(), Fault> {
        let started = self.compactor.clock.monotonic_nanos();
        let info = draft.attempt(self.unique_id(draft, 0));
        let Built { files, entry, holes } = self.build(info, &Shard::default(), &update.written).await?;
        let all_holes = self.with_known_holes(entry.window(), &holes);
        files.upload(&self.compactor.bucket, self.index.tenant(), all_holes).await?;
        self.report_written(&entry, started);
        update.written.push(entry);
        update.holes.extend(holes);
        Ok(())
    }

    /// Returns the holes that the `meta.json` of a summary keeps for a rebuilt index.
    pub(super) fn with_known_holes(&self, window: TimeRange, new: &[Hole]) -> Vec<Hole> {
        self.view.snapshot.holes.iter().filter(|hole| hole.range == window).chain(new).cloned().collect()
    }

    pub(super) fn report_written(&self, info: &SummaryInfo, started: u64) {
        if !info.is_empty {
            let summary = summary_folder(self.index.tenant(), info.period, info.ulid);
            let seconds = self.compactor.clock.since(started).as_secs_f64();
            tracing::info!(target: "compactor", summary, seconds, "compactor: summary written");
        }
    }
}
