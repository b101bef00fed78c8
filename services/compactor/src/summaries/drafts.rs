//! Starts and ends the drafts of summaries in the index.

use std::collections::BTreeSet;

use flamestore_block::ulid::block_id;
use flamestore_block::{Shard, Ulid};
use flamestore_index::Snapshot;
use flamestore_model::{Fault, Hole, HoleCause, TenantId, TimeRange};
use flamestore_summary::{DIVIDED_VERSION, Draft, Period, SUMMARY_VERSION, SummaryInfo, summary_folder};

use super::{Progress, Run, Wanted};
use crate::index_form::Members;
use crate::lease::TenantLeases;
use crate::run::Compactor;

/// Number of drafts from which no further hours and days are started.
const MAX_DRAFTS: usize = 64;
/// The compactor that starts a whole summary also ends its draft, unless it is killed. The next run then takes over, if the
/// window is still due.
const KEEP_WHOLE_DRAFTS_MS: i64 = 86_400_000;

/// A change of the summaries of one day.
#[derive(Default)]
pub(super) struct Update {
    /// The drafts that end, with or without a summary.
    pub(super) ended: Vec<Draft>,
    pub(super) written: Vec<SummaryInfo>,
    pub(super) dropped: Vec<SummaryInfo>,
    pub(super) holes: Vec<Hole>,
}

/// A draft that is not in the index yet.
struct Planned {
    summary: SummaryInfo,
    ranges: Vec<Shard>,
}

/// The inputs of the plans for the summaries of a day.
#[derive(PartialEq)]
struct PlanInputs {
    summaries: Vec<SummaryInfo>,
    drafts: Vec<Ulid>,
    deletions: Vec<Ulid>,
}

impl PlanInputs {
    fn of(snapshot: &Snapshot, first: &SummaryInfo) -> Self {
        let is_recent = first.period == Period::FiveMinutes;
        let time = if is_recent { first.window() } else { Period::Day.around(first.window().from_nanos) };
        let concerns = |it: &&SummaryInfo| (it.period == Period::FiveMinutes) == is_recent && time.covers(it.window());
        let drafts = snapshot.summary_drafts.iter().map(|draft| &draft.summary);
        PlanInputs {
            summaries: snapshot.all_summaries().filter(concerns).cloned().collect(),
            drafts: drafts.filter(concerns).map(|it| it.ulid).collect(),
            deletions: snapshot.deletions.iter().map(|deletion| deletion.id).collect(),
        }
    }
}

/// Runs `work` with the lease of a job. Returns `None` if another compactor has it.
pub(super) async fn leased<T>(
    compactor: &Compactor,
    tenant: &TenantId,
    job: Ulid,
    work: impl Future<Output = T>,
) -> Option<T> {
    let leases = &compactor.leases;
    let lease = Box::pin(leases.lease(tenant, job, vec![job], &TenantLeases::default())).await?;
    let ended = leases.hold_during(&lease, work).await;
    leases.release(&lease).await;
    Some(ended)
}

impl Run<'_> {
    /// Starts the drafts of some windows of one day, and writes those that are not divided. Returns `None` if the index has
    /// changed, so that other windows may be due.
    pub(super) async fn start(&mut self, lease: Ulid, wanted: &[Wanted]) -> Result<Option<Progress>, Fault> {
        if wanted.is_empty() {
            return Ok(Some(Progress::Done));
        }
        let snapshot = &self.view.snapshot;
        let adds_draft = |it: &Wanted| it.period != Period::FiveMinutes && snapshot.draft_of(it.window).is_none();
        if snapshot.summary_drafts.len() >= MAX_DRAFTS && wanted.iter().all(adds_draft) {
            return Ok(Some(Progress::Waiting));
        }
        let compactor = self.compactor;
        let tenant = self.index.tenant();
        let work = Box::pin(async {
            let planned = Box::pin(self.plan(wanted)).await?;
            if planned.iter().any(|it| it.summary.is_divided()) && self.members() == Members::Unknown {
                return Ok(Some(Progress::Waiting));
            }
            let Some(mut drafts) = Box::pin(self.enter_drafts(&planned)).await? else { return Ok(None) };
            drafts.retain(|draft| !draft.summary.is_divided());
            self.write_whole(drafts).await.map(Some)
        });
        leased(compactor, tenant, lease, work).await.unwrap_or(Ok(Some(Progress::Waiting)))
    }

    /// A day is left for later if it or one of its new hours is divided, because its parts follow from those of its hours.
    async fn plan(&self, wanted: &[Wanted]) -> Result<Vec<Planned>, Fault> {
        let mut planned: Vec<Planned> = Vec::new();
        for window in wanted {
            let follows_hours = window.period == Period::Day && !planned.is_empty();
            if follows_hours && planned.iter().any(|hour| hour.summary.is_divided()) {
                break;
            }
            let ranges = Box::pin(self.ranges_to_write(window)).await?;
            if follows_hours && ranges.is_some() {
                break;
            }
            let version = if ranges.is_some() { DIVIDED_VERSION } else { SUMMARY_VERSION };
            planned.push(Planned { summary: self.new_entry(window, version), ranges: ranges.unwrap_or_default() });
        }
        Ok(planned)
    }

    /// Returns the entry of a draft, whose id is not used again.
    fn new_entry(&self, wanted: &Wanted, version: u32) -> SummaryInfo {
        let base = &self.view.snapshot;
        let numbers = [wanted.period.nanos(), base.seq.cast_signed(), self.compactor.clock.now_nanos()];
        let numbers = numbers.map(i64::to_le_bytes);
        let names =
            [&b"summary"[..], base.tenant.as_bytes(), self.compactor.parts.name.as_bytes(), numbers.as_flattened()];
        SummaryInfo {
            version,
            ulid: Draft::id_of(block_id((wanted.window.from_nanos / 1_000_000) as u64, &names)),
            period: wanted.period,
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
        }
    }

    /// Returns `None` if the plans are outdated.
    async fn enter_drafts(&mut self, planned: &[Planned]) -> Result<Option<Vec<Draft>>, Fault> {
        let Some(first) = planned.first().map(|it| &it.summary) else { return Ok(Some(Vec::new())) };
        let inputs = PlanInputs::of(&self.view.snapshot, first);
        let now_ms = self.compactor.clock.now_millis();
        let edit = |snapshot: &mut Snapshot| {
            if PlanInputs::of(snapshot, first) == inputs {
                planned.iter().for_each(|it| snapshot.start_draft(it.summary.clone(), it.ranges.clone(), now_ms));
            }
            Ok(())
        };
        self.edit(edit).await?;
        Ok(planned.iter().map(|it| self.view.snapshot.open_draft(it.summary.ulid).cloned()).collect())
    }

    /// Ends the drafts that cannot be listed any more, or that nobody needs.
    pub(super) async fn drop_useless_drafts(&mut self) -> Result<(), Fault> {
        let snapshot = &self.view.snapshot;
        let now_ms = self.compactor.clock.now_millis();
        let is_useless = |draft: &&Draft| {
            let summary = &draft.summary;
            let is_over = match summary.period {
                Period::FiveMinutes => summary.window().to_nanos < self.compactor.recent_range().from_nanos,
                // No run would visit a day whose blocks were all deleted.
                Period::Hour | Period::Day => {
                    let day = Period::Day.around(summary.window().from_nanos);
                    self.ages.is_expired(summary.window())
                        || self.compactor.days_in(snapshot, self.ages, day).is_empty()
                }
            };
            let is_abandoned = match summary.is_divided() {
                true => self.ages.joins_parts(),
                false => now_ms.abs_diff(draft.started_ms) > KEEP_WHOLE_DRAFTS_MS.cast_unsigned(),
            };
            is_over || is_abandoned || snapshot.open_draft(draft.id()).is_none()
        };
        let ended = snapshot.summary_drafts.iter().filter(is_useless).cloned().collect();
        self.commit(Update { ended, ..Update::default() }).await
    }

    /// Lists new summaries if all their drafts are still open. Deletes the summaries that are then unused, but not their parts.
    pub(super) async fn commit(&mut self, update: Update) -> Result<(), Fault> {
        let Update { ended, written, dropped, holes } = update;
        if ended.is_empty() && dropped.is_empty() {
            return Ok(());
        }
        let mut replaced = Vec::new();
        let mut discarded = Vec::<Draft>::new();
        let mut is_listed = false;
        let edit = |snapshot: &mut Snapshot| {
            replaced.clear();
            // An earlier try of this edit has succeeded, or a cleanup has found the summary.
            is_listed = written.iter().any(|info| snapshot.all_summaries().any(|listed| listed.ulid == info.ulid));
            if !is_listed && written.iter().all(|info| snapshot.open_draft(Draft::id_of(info.ulid)).is_some()) {
                is_listed = true;
                replaced.extend(written.iter().filter_map(|info| snapshot.finish_draft(info.clone())));
                holes.iter().for_each(|hole| snapshot.add_hole(hole.clone()));
            }
            replaced.extend(snapshot.summaries.extract_if(.., |info| dropped.iter().any(|it| it.ulid == info.ulid)));
            let has_ended = |draft: &mut Draft| ended.iter().any(|it| it.id() == draft.id());
            discarded = snapshot.summary_drafts.extract_if(.., has_ended).collect();
            Ok(())
        };
        self.edit(edit).await?;
        if is_listed {
            self.compactor.report_holes(self.index.tenant(), &holes);
            // An empty summary has no objects, so only the damaged one can show the hole to a rebuilt index.
            let is_lost = |hour| holes.iter().any(|hole| hole.cause == HoleCause::Lost && hole.range == hour);
            let is_empty = |hour: TimeRange| written.iter().any(|info| info.window() == hour && info.is_empty);
            replaced.retain(|info| !(is_lost(info.window()) && is_empty(info.window())));
        } else {
            // The parts of a draft are in use if another compactor has committed it, and are counted below if it ends here.
            let is_known = |id: Ulid| {
                discarded.iter().any(|draft| draft.id() == id)
                    || self.view.snapshot.all_summaries().any(|info| Draft::id_of(info.ulid) == id)
            };
            let is_wasted =
                |info: &&SummaryInfo| !(info.is_empty || (info.is_divided() && is_known(Draft::id_of(info.ulid))));
            self.report_discarded(written.iter().filter(is_wasted).count());
            replaced.extend(written);
        }
        for draft in discarded.iter().filter(|draft| draft.summary.is_divided()) {
            let parts = Box::pin(self.finished_parts(draft)).await?;
            self.report_discarded(parts.values().filter(|meta| meta.part.is_some()).count());
        }
        for info in replaced.iter().filter(|info| !info.is_empty) {
            self.compactor.delete_folder(&summary_folder(self.index.tenant(), info.period, info.ulid), || {}).await?;
        }
        Ok(())
    }

    pub(super) fn report_discarded(&self, jobs: usize) {
        if jobs > 0 {
            self.compactor.metrics.summaries_discarded_total.inc_by(jobs as u64);
            tracing::info!(
                target: "compactor", tenant = %self.index.tenant(), jobs,
                "compactor: work on summaries was discarded, because their profiles have expired, the index was replaced, or \
                 another compactor has done the same"
            );
        }
    }

    async fn edit(&mut self, change: impl FnMut(&mut Snapshot) -> Result<(), Fault>) -> Result<(), Fault> {
        self.view.snapshot = self.compactor.admin.edit(self.index, &self.view, change).await?;
        self.refreshed = Some(self.compactor.clock.monotonic_nanos());
        Ok(())
    }
}
