//! Writes the summaries of a tenant: each hour soon after its end, and each day from its hours.
//!
//! One compactor starts a [`Draft`] for each window of a day that is due. It writes those that are small enough at once. The
//! others are divided into parts by ranges of services, and every compactor writes some of these.

mod day;
mod drafts;
mod due;
mod hour;
mod job;
mod parts;
mod queue;
mod ranges;
mod recent;
mod whole;

use std::time::Duration;

use flamestore_block::ulid::block_id;
use flamestore_block::{Shard, Ulid};
use flamestore_index::{Index, View};
use flamestore_model::{Fault, TimeRange};
use flamestore_summary::{Draft, ListedSummary, Period};

use crate::run::Compactor;
pub(crate) use due::Ages;
use due::Day;
pub(crate) use queue::{MergeRound, SummaryQueue};

/// A day needs a step for its hours and one for itself. Each is repeated if the index has changed before its start.
const MAX_STEPS: usize = 6;

/// The hours on which a run works. A day follows in both cases, once its hours are current.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Scope {
    /// Those that have a draft. Otherwise compactors that help each other would start again for each late profile.
    Started,
    Due,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Progress {
    Done,
    /// Other compactors have the remaining work.
    Waiting,
    OutOfTime,
}

/// A window that needs a new summary.
struct Wanted {
    period: Period,
    window: TimeRange,
    /// The services whose sections cannot be read.
    damaged: Option<Shard>,
}

impl Wanted {
    fn new(period: Period, from_nanos: i64) -> Self {
        Wanted { period, window: period.around(from_nanos), damaged: None }
    }
}

/// The work of this compactor on the summaries of one tenant.
struct Run<'a> {
    compactor: &'a Compactor,
    index: &'a Index,
    /// Its snapshot is the newest that the run has seen.
    view: View,
    ages: Ages,
    /// The monotonic times of the start, and of the last time that the run has read the index.
    started: u64,
    refreshed: Option<u64>,
    /// It starts no further job after this time.
    max_time: Duration,
    /// Number of summaries and parts that it has computed.
    jobs: usize,
}

impl<'a> Run<'a> {
    fn new(compactor: &'a Compactor, index: &'a Index, view: View, max_time: Duration) -> Self {
        let ages = compactor.ages(index.tenant(), &view.snapshot);
        Run {
            compactor,
            index,
            view,
            ages,
            started: compactor.clock.monotonic_nanos(),
            refreshed: None,
            max_time,
            jobs: 0,
        }
    }

    fn has_time(&self) -> bool {
        self.jobs == 0 || self.compactor.clock.since(self.started) <= self.max_time
    }

    /// Lists the newest flushes, and ends the drafts that are of no use.
    async fn prepare(&mut self) -> Result<(), Fault> {
        if self.view.unlisted > 0 {
            self.view.snapshot = Box::pin(self.compactor.list(self.index, &self.view)).await?;
        }
        Box::pin(self.drop_useless_drafts()).await
    }

    /// Writes the hours and days that are due, the newest first.
    async fn summarise(&mut self, scope: Scope) -> Result<Progress, Fault> {
        self.prepare().await?;
        let planned_seq = self.view.snapshot.seq;
        let mut progress = Progress::Done;
        let mut failed = None;
        for (from_nanos, day) in self.compactor.days(&self.view.snapshot, self.ages).into_iter().rev() {
            let window = Period::Day.around(from_nanos);
            let wanted = self.wanted(window, &day, scope).await;
            if wanted.is_empty() && self.divided_drafts(window).is_empty() {
                continue;
            }
            if !self.has_time() {
                progress = Progress::OutOfTime;
                break;
            }
            let wanted =
                if self.view.snapshot.seq == planned_seq { wanted } else { self.wanted_now(window, scope).await };
            match Box::pin(self.summarise_day(window, wanted, scope)).await {
                Ok(of_day) => progress = progress.max(of_day),
                Err(fault) => failed = Some(fault),
            }
        }
        failed.map_or(Ok(progress), Err)
    }

    async fn summarise_day(
        &mut self,
        day: TimeRange,
        mut wanted: Vec<Wanted>,
        mut scope: Scope,
    ) -> Result<Progress, Fault> {
        for _ in 0..MAX_STEPS {
            let started = Box::pin(self.start_in_day(day, &wanted)).await;
            if matches!(started, Ok(None)) {
                wanted = self.wanted_now(day, scope).await;
                continue;
            }
            let of_parts = Box::pin(self.write_drafts(self.divided_drafts(day))).await;
            let progress = started?.unwrap_or(Progress::Done).max(of_parts?);
            if progress != Progress::Done {
                return Ok(progress);
            }
            scope = Scope::Started;
            wanted = self.wanted_now(day, scope).await;
            if wanted.is_empty() && self.divided_drafts(day).is_empty() {
                return Ok(Progress::Done);
            }
        }
        Ok(Progress::Waiting)
    }

    /// Runs [`Self::start`] with the lease of a day, which version 0.7 takes too. Repairs the hours that it finds damaged.
    async fn start_in_day(&mut self, day: TimeRange, wanted: &[Wanted]) -> Result<Option<Progress>, Fault> {
        let started = Box::pin(self.start(lease_of_day(day), wanted)).await;
        if started.as_ref().is_err_and(Fault::is_data_loss) && wanted.iter().any(|it| it.period == Period::Day) {
            Box::pin(self.repair_hours(day, &Shard::default())).await?;
        }
        started
    }

    /// Returns the drafts of a day and its hours that consist of parts.
    fn divided_drafts(&self, day: TimeRange) -> Vec<Draft> {
        let snapshot = &self.view.snapshot;
        let is_wanted = |draft: &&Draft| {
            let summary = &draft.summary;
            summary.is_divided()
                && summary.period != Period::FiveMinutes
                && day.covers(summary.window())
                && snapshot.open_draft(draft.id()).is_some()
        };
        snapshot.summary_drafts.iter().filter(is_wanted).cloned().collect()
    }

    async fn wanted_now(&self, window: TimeRange, scope: Scope) -> Vec<Wanted> {
        match self.compactor.days_in(&self.view.snapshot, self.ages, window).remove(&window.from_nanos) {
            Some(day) => self.wanted(window, &day, scope).await,
            None => Vec::new(),
        }
    }

    /// Returns the hours of a day that need a draft, the newest first, and then the day itself if it needs one.
    async fn wanted(&self, window: TimeRange, day: &Day, scope: Scope) -> Vec<Wanted> {
        let snapshot = &self.view.snapshot;
        let in_parts = self.divided_drafts(window);
        let is_in_parts = |window| in_parts.iter().any(|draft| draft.summary.window() == window);
        // A new hour would discard the work on the day. The changes are marked in both, and follow afterwards.
        if is_in_parts(window) {
            return Vec::new();
        }
        let now_ms = self.compactor.clock.now_millis();
        let is_settled = |period, from_nanos| self.compactor.settled_ms(period, from_nanos) <= now_ms;
        let mut wanted = Vec::new();
        let mut awaits_hours = !in_parts.is_empty();
        for (from_nanos, summary) in day.hours.iter().rev() {
            let hour = Wanted::new(Period::Hour, *from_nanos);
            if !is_settled(Period::Hour, *from_nanos) || is_in_parts(hour.window) {
                continue;
            }
            let is_started = snapshot.draft_of(hour.window).is_some();
            if !is_started && self.is_current(summary.as_ref(), scope).await {
                continue;
            }
            if is_started || scope == Scope::Due {
                wanted.push(hour);
            } else {
                awaits_hours = true;
            }
        }
        let is_needed = !wanted.is_empty() || day.needs_summary(self.ages) || snapshot.draft_of(window).is_some();
        if is_needed && !awaits_hours && is_settled(Period::Day, window.from_nanos) && !self.ages.is_expired(window) {
            wanted.push(Wanted::new(Period::Day, window.from_nanos));
        }
        wanted
    }

    /// Returns whether the summary of an hour needs no work.
    async fn is_current(&self, hour: Option<&ListedSummary>, scope: Scope) -> bool {
        let Some(hour) = hour.filter(|hour| self.ages.is_current(hour)) else { return false };
        if hour.is_evicted() || !hour.info.has_addresses || scope == Scope::Started {
            return true;
        }
        let summaries = self.compactor.parts.reads.summaries(self.index.tenant());
        let now_nanos = self.compactor.clock.now_nanos();
        summaries.has_outdated_names(&hour.info, &Shard::default(), now_nanos).await.is_ok_and(|it| !it)
    }
}

fn lease_of_day(day: TimeRange) -> Ulid {
    block_id((day.from_nanos / 1_000_000) as u64, &[b"summaries"])
}
