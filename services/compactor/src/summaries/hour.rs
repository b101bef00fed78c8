//! Computes the summary of one hour from its blocks and its earlier summary, and finds what it lacks.

use flamestore_block::Shard;
use flamestore_block::meta::META_FILE;
use flamestore_model::{Fault, Hole, HoleCause, TimeRange};
use flamestore_summary::{Failure, ListedSummary, ServiceOutcomes, SummaryInfo, SummaryJob, summary_folder};

use super::Run;
use super::job::Built;

impl Run<'_> {
    /// Returns the listed summary of an hour or a day.
    pub(super) fn listed(&self, window: TimeRange) -> Option<ListedSummary> {
        self.view.snapshot.summaries_in(window).into_iter().find(|summary| summary.info.window() == window)
    }

    /// Fails only for reasons that can pass.
    pub(super) async fn build_hour(&self, mut info: SummaryInfo, services: &Shard) -> Result<Built, Fault> {
        let window = info.window();
        let earlier = self.listed(window);
        follow_earlier(&mut info, earlier.as_ref());
        let is_evicted = earlier.as_ref().is_some_and(ListedSummary::is_evicted);
        if let Some(earlier) = earlier.as_ref().filter(|_| is_evicted) {
            // The bucket may have its successor.
            let key = format!("{}/{META_FILE}", summary_folder(self.index.tenant(), info.period, earlier.info.ulid));
            if self.compactor.bucket.head(&key).await?.is_none() {
                return Err(Fault::unavailable(format!(
                    "{key} is missing, and the next cleanup will repair the index"
                )));
            }
            info.backfilled.extend(earlier.info.backfilled.iter().filter(|it| services.has(it)).cloned());
        }
        let (blocks, are_all_open) = Box::pin(self.open_blocks(info.inputs(), services)).await?;
        // The earlier summary may be the only copy of a lost block.
        let lost = &self.view.snapshot.lost;
        let is_lost = self.ages.keeps_history() && lost.iter().any(|lost| lost.range().overlaps(window));
        let lacks_block = is_lost || !are_all_open;
        info.backfilled.retain(|_| !lacks_block);
        let mut job = SummaryJob {
            info,
            services: services.clone(),
            earlier: Vec::from_iter(earlier.clone()),
            blocks,
            blocks_of_day: Vec::new(),
            has_all_blocks: !is_evicted && !lacks_block,
            salvages: is_evicted,
            visible: self.visible_series(),
        };
        let mut holes = Vec::new();
        let (files, outcomes) = match self.compute(job.clone()).await {
            Err(fault) if fault.is_data_loss() && earlier.is_some() => {
                holes.extend(is_evicted.then(|| Hole::of_any_service(window, HoleCause::Lost)));
                job.earlier.clear();
                self.compute(job.clone()).await?
            }
            computed => computed?,
        };
        holes.extend(holes_of(window, &outcomes, lacks_block));
        let mut entry = files.info().clone();
        if lacks_block {
            let earlier = job.earlier.first().map(|summary| &summary.info);
            entry.is_outdated |= earlier.is_none_or(|earlier| !earlier.is_valid());
            let changed = earlier.iter().flat_map(|earlier| &earlier.changed);
            changed.filter(|service| services.has(service)).for_each(|service| entry.mark_changed(service));
        }
        if is_evicted && !lacks_block {
            add_backfilled(&mut entry, outcomes.new);
        }
        note_failure(&mut entry, earlier.as_ref(), self.compactor.clock.now_millis());
        Ok(Built { files, entry, holes })
    }

    /// Completes the entry of a divided hour. `new` has the entries of the parts for the `ranges` that were written.
    pub(super) fn join_parts_of_hour(&self, entry: &mut SummaryInfo, ranges: &[Shard], new: &[&SummaryInfo]) {
        let earlier = self.listed(entry.window());
        follow_earlier(entry, earlier.as_ref());
        let backfilled = earlier.iter().filter(|it| it.is_evicted()).flat_map(|it| &it.info.backfilled);
        add_backfilled(entry, backfilled.filter(|service| !ranges.iter().any(|range| range.has(service))).cloned());
        for part in new {
            entry.add_changes(part);
            add_backfilled(entry, part.backfilled.iter().cloned());
        }
        note_failure(entry, earlier.as_ref(), self.compactor.clock.now_millis());
    }
}

fn follow_earlier(info: &mut SummaryInfo, earlier: Option<&ListedSummary>) {
    if let Some(earlier) = earlier.map(|earlier| &earlier.info) {
        let next = earlier.generation.unwrap_or(0).saturating_add(1);
        info.generation = if earlier.is_unchanged() { earlier.generation } else { Some(next) };
    }
    info.is_evicted = Some(earlier.is_some_and(ListedSummary::is_evicted));
}

fn add_backfilled(entry: &mut SummaryInfo, services: impl IntoIterator<Item = String>) {
    let room = SummaryInfo::MAX_BACKFILLED.saturating_sub(entry.backfilled.len());
    entry.backfilled.extend(services.into_iter().take(room));
}

fn note_failure(entry: &mut SummaryInfo, earlier: Option<&ListedSummary>, now_ms: i64) {
    if !entry.is_unchanged() {
        let since_ms = earlier.and_then(|earlier| earlier.info.failure).map_or(now_ms, |failure| failure.since_ms);
        entry.failure = Some(Failure { since_ms, tried_ms: Some(now_ms) });
    }
}

/// While a block is missing, its services stay changed and are tried again, so late profiles leave no hole yet.
fn holes_of(window: TimeRange, outcomes: &ServiceOutcomes, lacks_block: bool) -> impl Iterator<Item = Hole> {
    let ServiceOutcomes { damaged, late, deleted, has_lost_part, .. } = outcomes;
    let late = (!lacks_block).then_some((HoleCause::Late, late));
    let causes = late.into_iter().chain([(HoleCause::Deletion, deleted), (HoleCause::Lost, damaged)]);
    causes
        .filter(|(_, services)| !services.is_empty())
        .map(move |(cause, services)| Hole::new(window, cause, services.clone()))
        .chain(has_lost_part.then(|| Hole::of_any_service(window, HoleCause::Lost)))
}
