//! Decides which hours and days of a tenant need a summary, and when.

use std::collections::{BTreeMap, BTreeSet};

use flamestore_block::summary::{ListedSummary, Period, SummaryInfo, summary_range};
use flamestore_index::Snapshot;
use flamestore_model::{TenantId, TimeRange};

use crate::run::Compactor;

/// Smaller tenants need no summaries, unless these should outlast their profiles.
const MIN_PROFILES: u64 = 50_000;
/// A block with a stray profile can span years. Only this many hours before its end are summarised.
const MAX_BLOCK_HOURS: i64 = 32 * 24;
/// Interval at which the names in summaries are compared with debug information, if nothing else happens.
const CHECK_NAMES_MS: i64 = 3_600_000;

/// The times that decide about the summaries of a tenant.
#[derive(Clone, Copy)]
pub(crate) struct Ages {
    /// Profiles before this time may be deleted.
    profiles_from_nanos: i64,
    /// `None` if summaries do not outlast profiles.
    summaries_from_nanos: Option<i64>,
}

impl Ages {
    /// Returns whether a window cannot be summarised again.
    pub(crate) fn is_final(self, window: TimeRange) -> bool {
        window.from_nanos < self.profiles_from_nanos
    }

    pub(crate) fn is_expired(self, window: TimeRange) -> bool {
        self.summaries_from_nanos.map_or(self.is_final(window), |from_nanos| window.to_nanos < from_nanos)
    }

    /// Returns whether the summary of an hour needs no work, apart from its names.
    pub(super) fn is_current(self, ListedSummary { info, hidden, .. }: &ListedSummary) -> bool {
        hidden.is_empty() && (is_unchanged(info) || self.is_final(info.window()))
    }
}

fn is_unchanged(info: &SummaryInfo) -> bool {
    info.is_valid() && info.changed.is_empty()
}

/// The state of one day.
#[derive(Default)]
pub(super) struct Day {
    /// By their start: the hours that have profiles or a summary.
    pub(super) hours: BTreeMap<i64, Option<ListedSummary>>,
    pub(super) summary: Option<ListedSummary>,
}

impl Day {
    pub(super) fn needs_summary(&self) -> bool {
        self.summary.as_ref().is_none_or(|day| !day.hidden.is_empty() || !is_unchanged(&day.info))
    }
}

impl Compactor {
    pub(crate) fn ages(&self, tenant: &TenantId, snapshot: &Snapshot) -> Ages {
        let (limits, now_nanos) = (self.admin.parts.overrides.of(tenant), self.admin.deletion_clock.now_nanos());
        let after_evicted = snapshot.evicted_until_nanos.map_or(0, |nanos| nanos.saturating_add(1));
        Ages {
            profiles_from_nanos: limits.kept_from_nanos(now_nanos).max(after_evicted).max(0),
            summaries_from_nanos: limits.summaries_from_nanos(now_nanos),
        }
    }

    /// Returns the time at which all profiles that a window depends on are expected in blocks.
    pub(super) fn settled_ms(&self, period: Period, from_nanos: i64) -> i64 {
        let inputs = summary_range(period.around(from_nanos));
        (inputs.to_nanos / 1_000_000).saturating_add(self.config.plan.settle.as_millis() as i64)
    }

    pub(super) fn days(&self, snapshot: &Snapshot, ages: Ages) -> BTreeMap<i64, Day> {
        let mut days: BTreeMap<i64, Day> = BTreeMap::new();
        let profiles: u64 = snapshot.blocks.iter().map(|block| block.stats.profiles).sum();
        if profiles < MIN_PROFILES && ages.summaries_from_nanos.is_none() && snapshot.summaries.is_empty() {
            return days;
        }
        let hour_nanos = Period::Hour.nanos();
        let hours = |range: TimeRange| (range.from_nanos / hour_nanos, range.to_nanos / hour_nanos);
        let ranges: BTreeSet<(i64, i64)> = snapshot.blocks.iter().map(|block| hours(block.range())).collect();
        for hour in ranges.into_iter().flat_map(|(first, last)| first.max(last - MAX_BLOCK_HOURS)..=last) {
            let from_nanos = hour * hour_nanos;
            if !ages.is_final(Period::Hour.around(from_nanos)) {
                days.entry(Period::Day.around(from_nanos).from_nanos).or_default().hours.insert(from_nanos, None);
            }
        }
        let all = snapshot.summaries_in(TimeRange { from_nanos: 0, to_nanos: i64::MAX });
        for summary in all.into_iter().filter(|summary| !ages.is_expired(summary.info.window())) {
            let from_nanos = summary.info.window().from_nanos;
            let day = days.entry(Period::Day.around(from_nanos).from_nanos).or_default();
            match summary.info.period {
                Period::Day => day.summary = Some(summary),
                Period::Hour => drop(day.hours.insert(from_nanos, Some(summary))),
            }
        }
        // The last profile of an hour reaches into the next one, so a day needs all its hours.
        for (from_nanos, day) in &mut days {
            let hours = (0..24).map(|hour| from_nanos + hour * hour_nanos);
            let last = day.hours.keys().last().copied().unwrap_or(*from_nanos);
            let is_over = self.settled_ms(Period::Day, *from_nanos) <= self.clock.now_millis();
            for hour in hours.filter(|hour| (is_over || *hour <= last) && !ages.is_final(Period::Hour.around(*hour))) {
                day.hours.entry(hour).or_default();
            }
        }
        days
    }

    /// Returns the time at which the next summary is due, unless the index changes.
    pub(crate) fn next_summary_ms(&self, tenant: &TenantId, snapshot: &Snapshot) -> Option<i64> {
        let (ages, mut due) = (self.ages(tenant, snapshot), Vec::new());
        for (from_nanos, day) in self.days(snapshot, ages) {
            let hours = day.hours.iter().filter(|(_, summary)| !summary.as_ref().is_some_and(|it| ages.is_current(it)));
            due.extend(hours.map(|(hour, _)| self.settled_ms(Period::Hour, *hour)));
            let is_needed = day.needs_summary() && !ages.is_expired(Period::Day.around(from_nanos));
            due.extend(is_needed.then(|| self.settled_ms(Period::Day, from_nanos)));
        }
        let has_addresses = snapshot.summaries.iter().any(|summary| summary.has_addresses);
        due.into_iter().chain(has_addresses.then(|| self.clock.now_millis() + CHECK_NAMES_MS)).min()
    }
}
