//! The summaries of a tenant, and the changes of blocks that they do not have.

use std::collections::HashSet;

use flamestore_block::{Meta, Origin};
use flamestore_model::{HoleCause, TimeRange};
use flamestore_summary::{ListedSummary, Period, SummaryInfo, SummaryMeta};

use crate::deletion::Deletion;
use crate::snapshot::Snapshot;

impl Deletion {
    /// Returns whether a summary may still have profiles of this request.
    pub fn awaits(&self, summary: &SummaryInfo) -> bool {
        !summary.is_empty && self.range().overlaps(summary.inputs()) && !summary.deletions.contains(&self.id)
    }
}

/// Sorts by time, and a day before its first hour.
pub(crate) fn sort_summaries<T>(summaries: &mut [T], info: impl Fn(&T) -> &SummaryInfo) {
    summaries.sort_by_key(|summary| (info(summary).ulid.unix_ms(), info(summary).period));
}

impl Snapshot {
    /// Returns the hours and days that overlap a range.
    pub fn summaries_in(&self, range: TimeRange) -> Vec<ListedSummary> {
        self.listed(&self.summaries, range)
    }

    /// The same for summaries of five minutes.
    pub fn recent_summaries_in(&self, range: TimeRange) -> Vec<ListedSummary> {
        self.listed(&self.recent_summaries, range)
    }

    pub fn all_summaries(&self) -> impl Iterator<Item = &SummaryInfo> {
        self.summaries.iter().chain(&self.recent_summaries)
    }

    pub(crate) fn listed(&self, summaries: &[SummaryInfo], range: TimeRange) -> Vec<ListedSummary> {
        let listed = |info: &SummaryInfo| ListedSummary {
            hidden: self.deletions.iter().filter(|it| it.awaits(info)).filter_map(Deletion::hidden).collect(),
            evicted_until_nanos: self.evicted_until_of(info),
            info: info.clone(),
        };
        summaries.iter().filter(|info| info.window().overlaps(range)).map(listed).collect()
    }

    fn evicted_until_of(&self, summary: &SummaryInfo) -> Option<i64> {
        let window = summary.window();
        let of_tenant = self.evicted_until_nanos.filter(|nanos| *nanos >= window.from_nanos);
        match summary.is_evicted {
            _ if summary.is_empty => None,
            Some(false) => None,
            Some(true) => of_tenant.or(Some(window.to_nanos)),
            None => of_tenant,
        }
    }

    /// Lists a summary. Returns the one that it replaces. A new hour outdates its day.
    pub fn enter_summary(&mut self, new: SummaryInfo) -> Option<SummaryInfo> {
        let list = if new.period == Period::FiveMinutes { &mut self.recent_summaries } else { &mut self.summaries };
        let days = list.iter_mut().filter(|day| day.period == Period::Day && day.window().covers(new.window()));
        days.for_each(|day| (day.is_outdated, day.failure) = (true, None));
        let key = |info: &SummaryInfo| (info.ulid.unix_ms(), info.period);
        match list.binary_search_by_key(&key(&new), key) {
            Ok(at) => return Some(std::mem::replace(&mut list[at], new)),
            Err(at) => list.insert(at, new),
        }
        None
    }

    /// Lists a summary that the index had lost.
    pub fn adopt_summary(&mut self, SummaryMeta { summary: found, holes, .. }: &SummaryMeta) {
        self.deletions.iter_mut().filter(|it| it.awaits(found)).for_each(|deletion| deletion.done_ms = None);
        if self.lost_summary(found.window()).is_some_and(|hole| hole.generation <= found.generation) {
            self.remove_holes(HoleCause::Lost, found.window());
        }
        holes.iter().for_each(|hole| self.add_hole(hole.clone()));
        self.enter_summary(found.clone());
    }

    /// Marks the summaries that a rebuilt index has kept for the flushes that came after `older`. They may be compacted by
    /// now, as in a backup. Earlier flushes that it does not know were in its damaged manifests.
    pub(crate) fn outdate_summaries_since(&mut self, older: &Snapshot, live: &[Meta]) {
        let known: HashSet<&Origin> = older.origins().collect();
        let recent_from_ms = older.written_ms.saturating_sub(Period::Day.nanos() / 1_000_000);
        for block in live {
            let may_be_later = |origin: &Origin| block.level == 0 || origin.epoch as i64 >= recent_from_ms;
            if block.origins().iter().any(|origin| origin.is_flush() && may_be_later(origin) && !known.contains(origin))
            {
                self.outdate_summaries(block);
            }
        }
    }

    /// Marks the services of a block that appears or disappears in the summaries of its time.
    pub(crate) fn outdate_summaries(&mut self, block: &Meta) {
        let drafts = self.summary_drafts.iter_mut().map(|draft| &mut draft.summary);
        let all = self.summaries.iter_mut().chain(&mut self.recent_summaries).chain(drafts);
        for summary in all.filter(|summary| summary.inputs().overlaps(block.range())) {
            summary.is_outdated |= block.is_brief();
            summary.failure.iter_mut().for_each(|failure| failure.tried_ms = None);
            let inputs = summary.inputs();
            let changed = block.datasets.iter().filter(|dataset| dataset.range().overlaps(inputs));
            changed.for_each(|dataset| summary.mark_changed(&dataset.service_name));
        }
    }
}
