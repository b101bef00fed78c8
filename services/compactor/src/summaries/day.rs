//! Computes the summary of a day from its hours, and repairs the hours that cannot be read.

use flamestore_block::Shard;
use flamestore_model::{Fault, TimeRange};
use flamestore_summary::{Failure, ListedSummary, Period, SummaryInfo, SummaryJob};

use super::drafts::Update;
use super::job::Built;
use super::{Run, Wanted, lease_of_day};

impl Run<'_> {
    /// Returns the hours from which a day is made, sorted by time. `new` take the place of listed ones.
    pub(super) fn hours_of_day(&self, day: TimeRange, new: &[SummaryInfo]) -> Vec<ListedSummary> {
        let mut hours = self.view.snapshot.summaries_in(day);
        hours.retain(|it| it.info.period == Period::Hour && !self.ages.is_expired(it.info.window()));
        hours.retain(|hour| new.iter().all(|info| info.window() != hour.info.window()));
        // These deletions came after the draft of the day, so the index applies them to the day itself.
        hours.iter_mut().for_each(|hour| hour.hidden.clear());
        for info in new {
            let evicted_until_nanos = (info.is_evicted == Some(true)).then(|| info.window().to_nanos);
            hours.push(ListedSummary { info: info.clone(), hidden: Vec::new(), evicted_until_nanos });
        }
        hours.sort_by_key(|hour| hour.info.ulid);
        hours
    }

    /// Sets what the entry of a day takes over from its hours.
    pub(super) fn follow_hours(&self, info: &mut SummaryInfo, hours: &[ListedSummary]) {
        info.is_detailed = gets_details(hours);
        info.is_evicted = Some(!info.is_detailed);
        hours.iter().for_each(|hour| info.add_changes(&hour.info));
        let now_ms = self.compactor.clock.now_millis();
        info.failure = (!info.is_unchanged()).then_some(Failure { since_ms: now_ms, tried_ms: Some(now_ms) });
    }

    pub(super) async fn build_day(
        &self,
        mut info: SummaryInfo,
        services: &Shard,
        new_hours: &[SummaryInfo],
    ) -> Result<Built, Fault> {
        let hours = self.hours_of_day(info.window(), new_hours);
        self.follow_hours(&mut info, &hours);
        let mut job =
            SummaryJob { visible: self.visible_series(), ..SummaryJob::of_summaries(info, services.clone(), hours) };
        if job.info.is_detailed {
            (job.blocks_of_day, _) = Box::pin(self.open_blocks(job.info.inputs(), services)).await?;
        }
        Ok(Built::without_holes(self.compute(job).await?.0))
    }

    /// Drops a day that cannot be made from its hours, and starts the hours again in which some services are damaged.
    pub(super) async fn repair_hours(&mut self, day: TimeRange, services: &Shard) -> Result<(), Fault> {
        let mut wanted = Vec::new();
        for hour in self.hours_of_day(day, &[]) {
            let window = hour.info.window();
            let copy = SummaryJob::of_summaries(hour.info.clone(), services.clone(), vec![hour]);
            if self.compute(copy).await.is_err_and(|fault| fault.is_data_loss()) {
                wanted.push(Wanted { period: Period::Hour, window, damaged: Some(services.clone()) });
            }
        }
        let dropped = Vec::from_iter(self.listed(day).map(|summary| summary.info));
        let ended = Vec::from_iter(self.view.snapshot.draft_of(day).cloned());
        Box::pin(self.commit(Update { ended, dropped, ..Update::default() })).await?;
        Box::pin(self.start(lease_of_day(day), &wanted)).await.map(drop)
    }
}

/// Minutes and trees need all blocks of the day.
pub(super) fn gets_details(hours: &[ListedSummary]) -> bool {
    !hours.iter().any(ListedSummary::is_evicted)
}
