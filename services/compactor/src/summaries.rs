//! Writes the summaries of a tenant: each hour soon after its end, and each day from its hours.

mod due;
mod hour;
mod recent;

use std::collections::BTreeSet;

use flamestore_block::Ulid;
use flamestore_block::ulid::block_id;
use flamestore_index::{Index, Snapshot, View};
use flamestore_model::selector::visible_series;
use flamestore_model::{Fault, Hole, HoleCause, Kind, Selector, TenantId, TimeRange};
use flamestore_summary::{
    Failure, ListedSummary, Period, SUMMARY_VERSION, ServiceOutcomes, SummaryInfo, SummaryJob, summary_folder,
};

use crate::run::Compactor;
pub(crate) use due::Ages;
use due::Day;

/// The starts of the windows to write. The day follows its hours.
struct Due {
    hours: Vec<i64>,
    day: Option<i64>,
}

/// A change of the summaries of one day.
#[derive(Default)]
struct Update {
    written: Vec<SummaryInfo>,
    dropped: Vec<SummaryInfo>,
    holes: Vec<Hole>,
}

/// The entry of a new summary, whose id is not used again.
fn new_info(base: &Snapshot, period: Period, from_nanos: i64, now_nanos: i64) -> SummaryInfo {
    let numbers = [period.nanos().to_le_bytes(), base.seq.to_le_bytes(), now_nanos.to_le_bytes()];
    let mut info = SummaryInfo {
        version: SUMMARY_VERSION,
        ulid: block_id((from_nanos / 1_000_000) as u64, &[b"summary", base.tenant.as_bytes(), numbers.as_flattened()]),
        period,
        is_empty: false,
        has_addresses: false,
        is_detailed: false,
        deletions: Vec::new(),
        changed: BTreeSet::new(),
        is_outdated: false,
        failure: None,
        is_evicted: None,
        backfilled: BTreeSet::new(),
        expired_ms: None,
        generation: None,
    };
    info.deletions = base.deletions.iter().filter(|deletion| deletion.awaits(&info)).map(|it| it.id).collect();
    info
}

impl Compactor {
    /// Writes the summaries that are due, the newest first, for at most half of the compaction interval.
    pub(crate) async fn summarise(&self, index: &Index, mut view: View) -> Result<(), Fault> {
        let ages = self.ages(index.tenant(), &view.snapshot);
        let started = self.clock.monotonic_nanos();
        let mut last = Ok(());
        if self.days(&view.snapshot, ages).is_empty() {
            return Ok(());
        }
        if view.unlisted > 0 {
            view.snapshot = Box::pin(self.list(index, &view)).await?;
        }
        let has_time = || self.clock.since(started) <= self.config.compaction_interval / 2;
        for (from_nanos, day) in self.days(&view.snapshot, ages).into_iter().rev().take_while(|_| has_time()) {
            last = Box::pin(self.summarise_day(index, &view, from_nanos, day, ages, &has_time)).await.and(last);
        }
        last.inspect_err(|fault| {
            tracing::warn!(
                target: "compactor", tenant = %index.tenant(), %fault,
                "compactor: a summary cannot be written; queries read the samples, and the next run will retry it"
            );
        })
    }

    async fn summarise_day(
        &self,
        index: &Index,
        view: &View,
        from_nanos: i64,
        day: Day,
        ages: Ages,
        has_time: &(dyn Fn() -> bool + Sync),
    ) -> Result<(), Fault> {
        let tenant = index.tenant();
        let now_ms = self.clock.now_millis();
        let mut due = Vec::new();
        for (hour, summary) in day.hours.iter().filter(|(hour, _)| self.settled_ms(Period::Hour, **hour) <= now_ms) {
            let is_current = match summary.as_ref().filter(|summary| ages.is_current(summary)) {
                Some(summary) if summary.is_evicted() => true,
                Some(summary) => self.parts.reads.has_outdated_names(tenant, &summary.info).await.is_ok_and(|it| !it),
                None => false,
            };
            due.extend((!is_current).then_some(*hour));
        }
        let wants_day = (day.needs_summary() || !due.is_empty() || day.needs_details())
            && self.settled_ms(Period::Day, from_nanos) <= now_ms
            && !ages.is_expired(Period::Day.around(from_nanos));
        if due.is_empty() && !wants_day {
            return Ok(());
        }
        let job = block_id((from_nanos / 1_000_000) as u64, &[b"summaries"]);
        let leases = Box::pin(self.leases.tenant_leases(tenant)).await;
        if !leases.is_free(job) {
            return Ok(());
        }
        let Some(lease) = Box::pin(self.leases.lease(tenant, job, vec![job], &leases)).await else { return Ok(()) };
        let work =
            self.update_day(index, view, day, Due { hours: due, day: wants_day.then_some(from_nanos) }, ages, has_time);
        let ended = self.leases.hold_during(&lease, Box::pin(work)).await;
        self.leases.release(&lease).await;
        ended
    }

    async fn update_day(
        &self,
        index: &Index,
        view: &View,
        mut day: Day,
        due: Due,
        ages: Ages,
        has_time: &(dyn Fn() -> bool + Sync),
    ) -> Result<(), Fault> {
        let tenant = index.tenant();
        let base = &view.snapshot;
        let mut update = Update::default();
        let mut last = Ok(());
        for hour in due.hours.iter().rev().take_while(|_| has_time()) {
            let earlier = day.hours.get(hour).cloned().flatten();
            match Box::pin(self.summarise_hour(tenant, base, *hour, earlier, ages)).await {
                Ok((info, holes)) => {
                    update.written.push(info.clone());
                    update.holes.extend(holes);
                    let evicted_until_nanos = (info.is_evicted == Some(true)).then(|| info.window().to_nanos);
                    day.hours.insert(*hour, Some(ListedSummary { info, hidden: Vec::new(), evicted_until_nanos }));
                }
                Err(fault) => last = Err(fault),
            }
        }
        if let Some(from_nanos) = due.day.filter(|_| update.written.len() == due.hours.len()) {
            last = Box::pin(self.join_hours(tenant, base, from_nanos, day, ages, &mut update)).await;
        }
        Box::pin(self.commit_summaries(index, view, update)).await.and(last)
    }

    /// Writes the summary of a day. If hours are damaged, it writes these again instead, and fails.
    async fn join_hours(
        &self,
        tenant: &TenantId,
        base: &Snapshot,
        from_nanos: i64,
        day: Day,
        ages: Ages,
        update: &mut Update,
    ) -> Result<(), Fault> {
        let hours: Vec<ListedSummary> = day.hours.into_values().flatten().collect();
        let mut info = new_info(base, Period::Day, from_nanos, self.clock.now_nanos());
        info.is_evicted = Some(hours.iter().any(ListedSummary::is_evicted));
        info.is_outdated = hours.iter().any(|hour| hour.info.is_outdated);
        hours.iter().flat_map(|hour| &hour.info.changed).for_each(|service| info.mark_changed(service));
        let now_ms = self.clock.now_millis();
        info.failure = (!info.is_unchanged()).then_some(Failure { since_ms: now_ms, tried_ms: Some(now_ms) });
        info.is_detailed = info.is_evicted == Some(false);
        let mut job =
            SummaryJob { visible: self.visible_series(tenant), ..SummaryJob::of_summaries(info, hours.clone()) };
        if job.info.is_detailed {
            (job.blocks_of_day, _) = Box::pin(self.open_blocks(tenant, base, job.info.inputs())).await?;
        }
        let fault = match self.write_summary(tenant, job, |_| Vec::new()).await {
            Ok((info, _)) => {
                update.written.push(info);
                return Ok(());
            }
            Err(fault) if fault.is_data_loss() => fault,
            Err(fault) => return Err(fault),
        };
        update.dropped.extend(day.summary.map(|summary| summary.info));
        for hour in hours {
            let copy = SummaryJob::of_summaries(hour.info.clone(), vec![hour.clone()]);
            if Box::pin(self.parts.reads.summarise(tenant, copy)).await.is_err_and(|fault| fault.is_data_loss()) {
                let from_nanos = hour.info.window().from_nanos;
                let (info, holes) = Box::pin(self.summarise_hour(tenant, base, from_nanos, Some(hour), ages)).await?;
                update.written.push(info);
                update.holes.extend(holes);
            }
        }
        Err(fault)
    }

    fn visible_series(&self, tenant: &TenantId) -> Selector {
        visible_series(self.admin.parts.overrides.of(tenant).include_stripped_profiles)
    }

    async fn write_summary(
        &self,
        tenant: &TenantId,
        job: SummaryJob,
        holes: impl FnOnce(&ServiceOutcomes) -> Vec<Hole>,
    ) -> Result<(SummaryInfo, ServiceOutcomes), Fault> {
        let started = self.clock.monotonic_nanos();
        let (written, outcome) = Box::pin(self.parts.reads.summarise(tenant, job)).await?;
        let info = written.upload(&self.bucket, tenant, holes(&outcome)).await?;
        if !info.is_empty {
            let summary = summary_folder(tenant, info.period, info.ulid);
            let took = self.clock.since(started);
            tracing::info!(target: "compactor", summary, seconds = took.as_secs_f64(), "compactor: summary written");
        }
        Ok((info, outcome))
    }

    /// Changes the summaries of a day, unless they or their blocks have changed in the meantime. Deletes the unused objects.
    async fn commit_summaries(&self, index: &Index, view: &View, update: Update) -> Result<(), Fault> {
        let Update { written, dropped, holes } = update;
        let Some(any) = written.iter().chain(&dropped).next() else { return Ok(()) };
        let mut replaced = Vec::new();
        let day = Period::Day.around(any.window().from_nanos);
        let edit = |snapshot: &mut Snapshot| {
            replaced.clear();
            if written.iter().any(|info| snapshot.all_summaries().any(|listed| listed.ulid == info.ulid)) {
                return Ok(());
            }
            let of_day = |snapshot: &Snapshot| {
                Vec::from_iter(snapshot.summaries.iter().filter(|it| it.window().overlaps(day)).cloned())
            };
            let has_same_blocks =
                |info: &SummaryInfo| blocks_in(snapshot, info.inputs()) == blocks_in(&view.snapshot, info.inputs());
            let is_of_day = any.period != Period::FiveMinutes;
            if (is_of_day && of_day(snapshot) != of_day(&view.snapshot)) || !written.iter().all(has_same_blocks) {
                return Err(Fault::new(
                    Kind::Conflict,
                    "the blocks or summaries of a day have changed in the meantime",
                ));
            }
            replaced.extend(written.iter().filter_map(|info| snapshot.enter_summary(info.clone())));
            replaced.extend(snapshot.summaries.extract_if(.., |info| dropped.iter().any(|it| it.ulid == info.ulid)));
            holes.iter().for_each(|hole| snapshot.add_hole(hole.clone()));
            Ok(())
        };
        let (unused, ended) = match self.admin.edit(index, view, edit).await {
            Ok(_) => {
                self.report_holes(index.tenant(), &holes);
                // An empty summary has no objects, so only the damaged one can show the hole to a rebuilt index.
                let is_lost = |hour| holes.iter().any(|hole| hole.cause == HoleCause::Lost && hole.range == hour);
                let is_empty = |hour| written.iter().any(|info| info.window() == hour && info.is_empty);
                replaced.retain(|info| !(is_lost(info.window()) && is_empty(info.window())));
                (replaced, Ok(()))
            }
            Err(fault) if fault.kind == Kind::Conflict => (written, Ok(())),
            // The edit may have been written.
            Err(fault) => (Vec::new(), Err(fault)),
        };
        for info in unused.iter().filter(|info| !info.is_empty) {
            self.delete_folder(&summary_folder(index.tenant(), info.period, info.ulid), || {}).await?;
        }
        ended
    }
}

fn blocks_in(snapshot: &Snapshot, range: TimeRange) -> Vec<Ulid> {
    snapshot.blocks.iter().filter(|block| block.range().overlaps(range)).map(|block| block.ulid).collect()
}
