//! Records the holes in the history of a tenant, so that queries and alerts can tell of them.

use std::collections::BTreeSet;

use flamestore_block::Meta;
use flamestore_model::labels::names::SERVICE_NAME;
use flamestore_model::{Hole, HoleCause, Selector, TimeRange};
use flamestore_summary::{Period, SummaryInfo};

use crate::snapshot::Snapshot;

/// A block with a stray profile can span years. Only this many hours before its end are summarised.
const MAX_BLOCK_HOURS: i64 = 32 * 24;

/// Returns the hours of a block that need a summary.
pub fn hours_of(block: TimeRange) -> impl Iterator<Item = TimeRange> {
    let hour_nanos = Period::Hour.nanos();
    let first = block.from_nanos / hour_nanos;
    let last = block.to_nanos / hour_nanos;
    (first.max(last - MAX_BLOCK_HOURS)..=last).map(move |hour| Period::Hour.around(hour * hour_nanos))
}

impl Snapshot {
    pub fn summary_of_hour(&self, hour: TimeRange) -> Option<&SummaryInfo> {
        let key = |info: &SummaryInfo| (info.window().from_nanos, info.period);
        self.summaries.binary_search_by_key(&(hour.from_nanos, Period::Hour), key).ok().map(|at| &self.summaries[at])
    }

    pub fn lost_summary(&self, hour: TimeRange) -> Option<&Hole> {
        self.holes.iter().find(|hole| hole.cause == HoleCause::Lost && hole.range == hour)
    }

    /// The recorded holes, and one for all evicted profiles while a rebuilt index may lack their summaries.
    pub fn holes_for_queries(&self) -> Vec<Hole> {
        let until_nanos = self.summaries_unlisted_since.and(self.evicted_until_nanos);
        let unlisted = until_nanos.map(|to_nanos| TimeRange { from_nanos: 0, to_nanos });
        self.holes.iter().cloned().chain(unlisted.map(|range| Hole::of_any_service(range, HoleCause::Lost))).collect()
    }

    pub fn add_hole(&mut self, hole: Hole) {
        let key = |hole: &Hole| (hole.range.from_nanos, hole.cause);
        match self.holes.binary_search_by_key(&key(&hole), key) {
            Ok(at) => self.holes[at].widen(&hole),
            Err(at) => self.holes.insert(at, hole),
        }
    }

    pub(crate) fn remove_holes(&mut self, cause: HoleCause, range: TimeRange) {
        self.holes.retain(|hole| hole.cause != cause || !hole.range.overlaps(range));
    }

    /// Removes the services that a request deletes completely from the holes in its range.
    pub fn delete_from_holes(&mut self, selector: &Selector, range: TimeRange) {
        if selector.matchers.iter().any(|matcher| matcher.name != SERVICE_NAME) {
            return;
        }
        self.holes.retain_mut(|hole| {
            if hole.services.is_empty() || !range.covers(hole.range) {
                return true;
            }
            hole.services.retain(|service| !selector.admits(SERVICE_NAME, service));
            !hole.services.is_empty()
        });
    }

    /// Records that the summaries of a block's time are now its only copy, and what they lack of it.
    pub(crate) fn record_eviction(&mut self, block: &Meta) {
        self.evicted_until_nanos = self.evicted_until_nanos.max(Some(block.max_time_nanos));
        self.set_evicted(block.range());
        self.recent_summaries.retain(|summary| !summary.window().overlaps(block.range()));
        for hour in hours_of(block.range()) {
            let in_hour = block.datasets.iter().filter(|dataset| dataset.range().overlaps(hour));
            let in_hour: BTreeSet<String> = in_hour.map(|dataset| dataset.service_name.clone()).collect();
            let lacking = match self.summary_of_hour(hour).filter(|summary| !summary.is_outdated) {
                Some(summary) if block.is_brief() => summary.changed.clone(),
                Some(summary) => &summary.changed & &in_hour,
                None if block.is_brief() => {
                    self.add_hole(Hole::of_any_service(hour, HoleCause::Unsummarised));
                    continue;
                }
                None => in_hour,
            };
            if !lacking.is_empty() {
                self.add_hole(Hole::new(hour, HoleCause::Unsummarised, lacking));
            }
        }
    }

    /// Takes [`Snapshot::record_eviction`] back for the hours after `gone_until_nanos`.
    pub(crate) fn undo_eviction(&mut self, block: &Meta, gone_until_nanos: Option<i64>) {
        let before_block = block.max_time_nanos.checked_sub(1);
        self.evicted_until_nanos = gone_until_nanos.or(self.evicted_until_nanos.min(before_block));
        let last_gone_hour = gone_until_nanos.map(|nanos| Period::Hour.around(nanos));
        let from_nanos = last_gone_hour.map_or(i64::MIN, |hour| hour.to_nanos.saturating_add(1));
        let restored = block.range().cut(TimeRange { from_nanos, ..TimeRange::ALL });
        if restored.is_empty() {
            return;
        }
        self.void_drafts(restored);
        for summary in &mut self.summaries {
            if summary.window().overlaps(restored) && summary.window().from_nanos >= from_nanos {
                summary.is_evicted = Some(false);
                summary.backfilled.clear();
            }
        }
        // The summaries of these hours are written again from their blocks.
        self.holes.retain(|hole| !hole.range.overlaps(restored));
    }

    /// Records that the summaries of a range are the only copy of some profiles.
    pub fn set_evicted(&mut self, range: TimeRange) {
        self.void_drafts(range);
        for summary in self.summaries.iter_mut().filter(|summary| summary.window().overlaps(range)) {
            summary.is_evicted = Some(true);
            summary.backfilled.clear();
        }
    }
}
