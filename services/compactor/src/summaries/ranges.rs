//! Chooses the ranges of services for which a summary gets new parts.
//!
//! A range is cut only when it has grown too large. Otherwise a window keeps its ranges, a new hour takes those of the newest
//! one, and a day those of its hours. So a change of one service concerns one part of each window.

use std::collections::BTreeMap;
use std::sync::Arc;

use flamestore_block::Shard;
use flamestore_model::{Fault, TimeRange};
use flamestore_summary::{ListedSummary, Part, Period, SummaryInfo, SummaryStore, ranges_of, ranges_overlap};

use super::day::gets_details;
use super::{Run, Wanted};
use crate::index_form::Members;

/// A service with more samples counts as several.
const SAMPLES_PER_HOUR: f64 = 2_000_000.0;
/// A range is cut when it has this many times the size of a new part.
const MAX_GROWTH: f64 = 1.5;

/// The work that each service needs, as a multiple of that of a usual one.
type Weights = BTreeMap<String, f64>;

impl Run<'_> {
    /// Returns `None` if the summary is not divided.
    pub(super) async fn ranges_to_write(&self, wanted: &Wanted) -> Result<Option<Vec<Shard>>, Fault> {
        if self.ages.joins_parts() {
            return Ok(None);
        }
        let earlier = self.listed(wanted.window);
        // Version 0.7 cannot read parts.
        let is_divided = earlier.as_ref().is_some_and(|earlier| earlier.info.is_divided());
        if !is_divided && self.members() == Members::WithOld {
            return Ok(None);
        }
        let outdated = match (wanted.period, &earlier) {
            (Period::Day, _) => Box::pin(self.outdated_of_day(wanted.window, earlier.as_ref())).await?,
            (_, Some(hour)) => Box::pin(self.outdated_of_hour(hour, wanted.damaged.as_ref())).await?,
            (_, None) => None,
        };
        let Some(outdated) = outdated else { return Box::pin(self.first_ranges(wanted, earlier.as_ref())).await };
        let mut ranges = Vec::new();
        for range in outdated {
            ranges.extend(self.cut(&range, &self.weights(wanted.window, &range).await?));
        }
        Ok(Some(ranges))
    }

    /// Returns what is known about the processes that read the summaries. Writers in the index show that there are others.
    pub(super) fn members(&self) -> Members {
        let name = &self.compactor.parts.name;
        let has_others = self.view.snapshot.writers.iter().any(|writer| writer.ingester != *name);
        match (self.compactor.parts.members)() {
            Members::Unknown if !has_others => Members::Alone,
            // This process is cut off, so they may have any version.
            Members::Alone if has_others => Members::WithOld,
            members => members,
        }
    }

    /// Divides a window that has no parts to follow.
    async fn first_ranges(
        &self,
        wanted: &Wanted,
        earlier: Option<&ListedSummary>,
    ) -> Result<Option<Vec<Shard>>, Fault> {
        let mut weights = self.weights(wanted.window, &Shard::default()).await?;
        // A merged block spans hours in which most of its services have no profiles.
        if let Some(empty) = earlier.map(|it| &it.info).filter(|info| info.is_empty && !info.is_outdated) {
            weights.retain(|service, _| empty.changed.contains(service));
        }
        let fresh = self.cut(&Shard::default(), &weights);
        if fresh.len() == 1 {
            return Ok(None);
        }
        let is_similar = |info: &&SummaryInfo| info.period == wanted.period && info.is_divided();
        let newest = self.view.snapshot.all_summaries().filter(is_similar).last();
        let parts = self.parts_of(newest).await?;
        let known = Vec::from_iter(ranges_of(&parts).iter().flat_map(|range| self.cut(range, &weights)));
        Ok(Some(if known.len() <= 2 * fresh.len() { known } else { fresh }))
    }

    /// Returns `None` if the hour has no parts.
    async fn outdated_of_hour(
        &self,
        hour: &ListedSummary,
        damaged: Option<&Shard>,
    ) -> Result<Option<Vec<Shard>>, Fault> {
        let parts = self.parts_of(Some(&hour.info)).await?;
        if parts.is_empty() {
            return Ok(None);
        }
        let store = self.store();
        let now_nanos = self.compactor.clock.now_nanos();
        let mut outdated = Vec::new();
        for range in ranges_of(&parts) {
            let mut is_outdated = hour.info.is_outdated
                || hour.info.changed.iter().any(|service| range.has(service))
                || damaged.is_some_and(|damaged| ranges_overlap(damaged, &range));
            if !is_outdated && let Some(part) = parts.iter().find(|part| part.range == range) {
                is_outdated = Box::pin(store.is_part_outdated(hour, part, now_nanos)).await?;
            }
            outdated.extend(is_outdated.then_some(range));
        }
        Ok(Some(outdated))
    }

    /// Returns `None` if neither the day nor its hours have parts.
    async fn outdated_of_day(
        &self,
        day: TimeRange,
        earlier: Option<&ListedSummary>,
    ) -> Result<Option<Vec<Shard>>, Fault> {
        let hours = self.hours_of_day(day, &[]);
        let is_usable = |info: &&SummaryInfo| info.is_detailed || !gets_details(&hours);
        let parts = self.parts_of(earlier.map(|it| &it.info).filter(is_usable)).await?;
        if parts.is_empty() {
            let mut most = parts;
            for hour in &hours {
                let parts = self.parts_of(Some(&hour.info)).await?;
                if parts.len() >= most.len() {
                    most = parts;
                }
            }
            return Ok((!most.is_empty()).then(|| ranges_of(&most)));
        }
        let ranges = ranges_of(&parts);
        let sources = match Box::pin(self.store().sources(&hours, &ranges)).await {
            // The jobs find the damaged hour, and repair it.
            Err(fault) if fault.is_data_loss() => return Ok(Some(ranges)),
            sources => sources?,
        };
        let mut outdated = Vec::new();
        for (range, sources) in ranges.into_iter().zip(sources) {
            let is_kept = parts.iter().any(|part| part.range == range && part.sources == Some(sources));
            outdated.extend((!is_kept).then_some(range));
        }
        Ok(Some(outdated))
    }

    pub(super) fn store(&self) -> SummaryStore {
        self.compactor.parts.reads.summaries(self.index.tenant())
    }

    /// A summary whose `meta.json` is damaged has no parts that could be kept.
    async fn parts_of(&self, summary: Option<&SummaryInfo>) -> Result<Arc<[Part]>, Fault> {
        let Some(info) = summary.filter(|info| info.is_divided()) else { return Ok(Arc::default()) };
        match Box::pin(self.store().parts(info)).await {
            Err(fault) if fault.is_data_loss() => Ok(Arc::default()),
            parts => parts,
        }
    }

    async fn weights(&self, window: TimeRange, services: &Shard) -> Result<Weights, Fault> {
        let (blocks, _) = Box::pin(self.open_blocks(window, services)).await?;
        let usual_samples = SAMPLES_PER_HOUR * window.nanos() as f64 / Period::Hour.nanos() as f64;
        let mut weights = Weights::new();
        for dataset in blocks.iter().flat_map(|block| block.meta().datasets.iter()) {
            if services.has(&dataset.service_name) && dataset.range().overlaps(window) {
                let samples = dataset.rows.samples.count as f64 * dataset.range().share_in(window);
                *weights.entry(dataset.service_name.clone()).or_default() += samples / usual_samples;
            }
        }
        weights.values_mut().for_each(|weight| *weight = weight.max(1.0));
        Ok(weights)
    }

    fn cut(&self, range: &Shard, weights: &Weights) -> Vec<Shard> {
        cut(range, weights, self.compactor.config.summary_part_services as f64)
    }
}

/// Cuts a range that is too large into ranges of about equal weight, which is at most about `part_weight`.
fn cut(range: &Shard, weights: &Weights, part_weight: f64) -> Vec<Shard> {
    let inside = || weights.range(range.from.clone()..).take_while(|(service, _)| range.has(service));
    let total: f64 = inside().map(|(_, weight)| weight).sum();
    if total <= part_weight * MAX_GROWTH {
        return vec![range.clone()];
    }
    let share = total / (total / part_weight).ceil();
    let mut cuts = Vec::new();
    let mut before = 0.0;
    let mut last_number = None;
    for (service, weight) in inside() {
        // A service belongs to the part that has its middle.
        let number = ((before + weight / 2.0) / share) as usize;
        if last_number.is_some_and(|last| number > last) {
            cuts.push(service.clone());
        }
        last_number = Some(number);
        before += weight;
    }
    range.cut(&cuts)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn sizes(weights: impl IntoIterator<Item = f64>) -> Vec<usize> {
        let weights: Weights = weights.into_iter().enumerate().map(|(n, weight)| (format!("{n:05}"), weight)).collect();
        let size = |range: &Shard| weights.keys().filter(|service| range.has(service)).count();
        cut(&Shard::default(), &weights, 64.0).iter().map(size).collect()
    }

    #[test]
    fn a_range_is_cut_evenly_once_it_is_too_large() {
        assert_eq!(sizes([]), [0]);
        assert_eq!(sizes([1.0; 96]), [96]);
        assert_eq!(sizes([1.0; 120]), [60, 60]);
        let fleet = sizes(vec![1.0; 10_000]);
        assert!(fleet.len() == 157 && fleet.iter().all(|size| (63..=64).contains(size)), "{fleet:?}");
    }

    #[test]
    fn a_large_service_gets_a_range_of_its_own() {
        assert_eq!(sizes([500.0]), [1]);
        assert_eq!(sizes([1.0, 1.0, 500.0, 1.0]), [2, 1, 1]);
    }
}
