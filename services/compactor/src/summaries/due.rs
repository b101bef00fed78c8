//! Decides which hours and days of a tenant need a summary, and when.

use std::collections::{BTreeMap, HashSet};

use flamestore_index::{Snapshot, hours_of};
use flamestore_model::{TenantId, TimeRange};
use flamestore_summary::{Failure, ListedSummary, Period, summary_range};

use crate::run::Compactor;

/// Smaller tenants need no summaries, unless these should outlast their profiles.
const MIN_PROFILES: u64 = 50_000;
/// Interval at which the names in summaries are compared with debug information, if nothing else happens.
const CHECK_NAMES_MS: i64 = 3_600_000;
/// Interval at which a service that has failed in a summary is tried again. A restart does so at once.
const RETRY_MS: i64 = 12 * 3_600_000;

/// The times that decide about the summaries of a tenant.
#[derive(Clone, Copy)]
pub(crate) struct Ages {
    /// Profiles before this time may be deleted.
    profiles_from_nanos: i64,
    /// `None` if summaries do not outlast profiles.
    summaries_from_nanos: Option<i64>,
    /// Failures before this time are tried again.
    retry_before_ms: i64,
    joins_parts: bool,
}

impl Ages {
    pub(crate) fn keeps_history(self) -> bool {
        self.summaries_from_nanos.is_some()
    }

    /// Returns whether divided summaries are written again as whole ones.
    pub(super) fn joins_parts(self) -> bool {
        self.joins_parts
    }

    pub(crate) fn is_expired(self, window: TimeRange) -> bool {
        match self.summaries_from_nanos {
            Some(from_nanos) => window.to_nanos < from_nanos,
            None => window.from_nanos < self.profiles_from_nanos,
        }
    }

    /// Returns whether the summary of an hour needs no work now, apart from its names.
    pub(super) fn is_current(self, hour: &ListedSummary) -> bool {
        let has_just_failed = last_failure(hour).is_some_and(|(_, tried_ms)| tried_ms >= self.retry_before_ms);
        (is_complete(hour) || has_just_failed) && !(self.joins_parts && hour.info.is_divided())
    }
}

/// Returns whether the summary of an hour has all that its blocks can give.
fn is_complete(hour: &ListedSummary) -> bool {
    hour.hidden.is_empty() && hour.info.is_unchanged() && (hour.info.has_current_version() || hour.is_evicted())
}

/// Returns the times of the first and the last attempt, if nothing has changed since a summary failed.
fn last_failure(ListedSummary { info, hidden, .. }: &ListedSummary) -> Option<(i64, i64)> {
    let Failure { since_ms, tried_ms } = info.failure.filter(|_| hidden.is_empty())?;
    Some((since_ms, tried_ms?))
}

/// The state of one day.
#[derive(Default)]
pub(super) struct Day {
    /// By their start: the hours that have profiles or a summary.
    pub(super) hours: BTreeMap<i64, Option<ListedSummary>>,
    pub(super) summary: Option<ListedSummary>,
}

impl Day {
    pub(super) fn needs_summary(&self, ages: Ages) -> bool {
        let Some(day) = &self.summary else { return true };
        let has_all_hours = day.hidden.is_empty() && day.info.is_valid() && day.info.is_unchanged();
        let is_current = has_all_hours || last_failure(day).is_some();
        let lacks_details = !day.info.is_detailed && !day.info.is_empty && !day.is_evicted();
        !is_current || lacks_details || (ages.joins_parts && day.info.is_divided())
    }
}

impl Compactor {
    pub(crate) fn ages(&self, tenant: &TenantId, snapshot: &Snapshot) -> Ages {
        let limits = self.admin.parts.overrides.of(tenant);
        let now_nanos = self.admin.deletion_clock.now_nanos();
        let after_evicted = snapshot.evicted_until_nanos.map_or(0, |nanos| nanos.saturating_add(1));
        let now_ms = self.clock.now_millis();
        Ages {
            profiles_from_nanos: limits.kept_from_nanos(now_nanos).max(after_evicted).max(0),
            summaries_from_nanos: limits.summaries_from_nanos(now_nanos),
            retry_before_ms: self.started_ms.clamp(now_ms.saturating_sub(RETRY_MS), now_ms),
            joins_parts: self.config.summary_part_services == 0,
        }
    }

    /// Returns the time from which retention must keep the blocks, because summaries that outlast them still lack their
    /// profiles. A summary that fails is waited for during the deletion delay.
    pub(crate) fn awaited_from_nanos(&self, tenant: &TenantId, snapshot: &Snapshot) -> i64 {
        let ages = self.ages(tenant, snapshot);
        if !ages.keeps_history() {
            return i64::MAX;
        }
        let given_up_ms = self.clock.now_millis().saturating_sub(self.config.admin.deletion_delay.as_millis() as i64);
        let is_settled = |hour: &ListedSummary| {
            is_complete(hour) || last_failure(hour).is_some_and(|(since_ms, _)| since_ms <= given_up_ms)
        };
        let mut hours = self.days(snapshot, ages).into_values().flat_map(|day| day.hours);
        let awaited = hours.find(|(_, summary)| !summary.as_ref().is_some_and(is_settled));
        awaited.map_or(i64::MAX, |(from_nanos, _)| summary_range(Period::Hour.around(from_nanos)).from_nanos)
    }

    /// Returns the time at which all profiles that a window depends on are expected in blocks.
    pub(super) fn settled_ms(&self, period: Period, from_nanos: i64) -> i64 {
        let inputs = summary_range(period.around(from_nanos));
        (inputs.to_nanos / 1_000_000).saturating_add(self.config.plan.settle.as_millis() as i64)
    }

    pub(super) fn needs_summaries(&self, snapshot: &Snapshot, ages: Ages) -> bool {
        let profiles = || snapshot.blocks.iter().map(|block| block.stats.profiles).sum::<u64>();
        ages.keeps_history() || !snapshot.summaries.is_empty() || profiles() >= MIN_PROFILES
    }

    pub(super) fn days(&self, snapshot: &Snapshot, ages: Ages) -> BTreeMap<i64, Day> {
        self.days_in(snapshot, ages, TimeRange::ALL)
    }

    /// `range` must consist of whole days.
    pub(super) fn days_in(&self, snapshot: &Snapshot, ages: Ages, range: TimeRange) -> BTreeMap<i64, Day> {
        let mut days: BTreeMap<i64, Day> = BTreeMap::new();
        if !self.needs_summaries(snapshot, ages) {
            return days;
        }
        let hour_nanos = Period::Hour.nanos();
        let blocks = snapshot.blocks.iter().filter(|block| block.range().overlaps(range));
        let with_blocks: HashSet<TimeRange> = blocks.flat_map(|block| hours_of(block.range())).collect();
        for hour in with_blocks.into_iter().filter(|hour| hour.overlaps(range) && !ages.is_expired(*hour)) {
            days.entry(Period::Day.around(hour.from_nanos).from_nanos).or_default().hours.insert(hour.from_nanos, None);
        }
        let all = snapshot.summaries_in(range);
        for summary in all.into_iter().filter(|summary| !ages.is_expired(summary.info.window())) {
            let from_nanos = summary.info.window().from_nanos;
            let day = days.entry(Period::Day.around(from_nanos).from_nanos).or_default();
            match summary.info.period {
                Period::Day => day.summary = Some(summary),
                Period::Hour => drop(day.hours.insert(from_nanos, Some(summary))),
                Period::FiveMinutes => {}
            }
        }
        // The last profile of an hour reaches into the next one, so a day needs all its hours.
        for (from_nanos, day) in &mut days {
            let hours = (0..24).map(|hour| from_nanos + hour * hour_nanos);
            let last = day.hours.keys().last().copied().unwrap_or(*from_nanos);
            let is_over = self.settled_ms(Period::Day, *from_nanos) <= self.clock.now_millis();
            for hour in hours.filter(|hour| (is_over || *hour <= last) && !ages.is_expired(Period::Hour.around(*hour)))
            {
                // An empty hour would replace the day, which may still have the data of a lost one.
                if snapshot.lost_summary(Period::Hour.around(hour)).is_none() {
                    day.hours.entry(hour).or_default();
                }
            }
        }
        days
    }

    /// Returns the time at which the next summary is due, unless the index changes.
    pub(crate) fn next_summary_ms(&self, tenant: &TenantId, snapshot: &Snapshot) -> Option<i64> {
        let ages = self.ages(tenant, snapshot);
        let mut due = Vec::from_iter(snapshot.summary_drafts.first().map(|_| self.clock.now_millis()));
        for (from_nanos, day) in self.days(snapshot, ages) {
            let hours = day.hours.iter().filter(|(_, summary)| !summary.as_ref().is_some_and(|it| ages.is_current(it)));
            due.extend(hours.map(|(hour, _)| self.settled_ms(Period::Hour, *hour)));
            let failures = day.hours.values().flatten().filter_map(last_failure);
            due.extend(failures.map(|(_, tried_ms)| tried_ms.saturating_add(RETRY_MS + 1)));
            let is_needed = day.needs_summary(ages) && !ages.is_expired(Period::Day.around(from_nanos));
            due.extend(is_needed.then(|| self.settled_ms(Period::Day, from_nanos)));
        }
        let has_addresses = snapshot.summaries.iter().any(|summary| summary.has_addresses);
        due.into_iter().chain(has_addresses.then(|| self.clock.now_millis() + CHECK_NAMES_MS)).min()
    }
}
