//! One evaluation of a tenant. A cheap screen looks at each service; only suspects get the full analysis.
//!
//! A service is watched while it has profiles in the last [`RECENT_MS`]. A finding that rechecks cannot decide is analysed
//! that often. The work runs in waves of one request for each querier.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use flamestore_analysis::regressions::{
    AnalyseRequest, Candidate, RECENT_MS, RecheckRequest, RegressionRequest, ScreenOutcome, ScreenRequest, Subject,
};
use flamestore_analysis::{Caller, Queriers};
use flamestore_detect::{BASELINE_MS, PreCheck, Recheck};
use flamestore_model::labels::names::SERVICE_NAME;
use flamestore_model::{Completeness, Fault, FaultId, Matcher, Missing, QuantityKind, Selector, TenantId};
use flamestore_report::current::WatchedServices;
use flamestore_report::regressions::is_lock_time;
use flamestore_server::Context;
use flamestore_tasks::Pacing;
use futures::future::join_all;

use super::demo::DEMO_LABEL;
use super::screens::{Due, Screened, Screens};
use super::state::{Observation, Tracked, has_ended};
use super::subject_key::{SubjectId, SubjectKey, Subjects, by_key};
use crate::link::link;
use crate::metrics::RegressionMetrics;

/// An analysis reports the regressions of this time. It includes the end of a finding since the analysis before.
const ANALYSED_MS: i64 = 3 * RECENT_MS;
/// The newest profiles are left out, because those of some instances are still being recorded.
const SETTLING: Duration = Duration::from_secs(30);
/// Analyses without a suspicion may take the interval divided by this number.
const CATCH_UP_DIVISOR: u32 = 10;
/// An evaluation pauses for other queries for at most the interval divided by this number.
const PAUSE_DIVISOR: u32 = 10;
/// A deployment that may have gained a label is analysed this often, because its screen does not know its baseline.
const RELABELLED_INTERVAL_MS: i64 = 10 * 60_000;
/// Maximum number of services that one request screens.
const BATCH_SERVICES: usize = 100;

/// Maximum number of stored names of services that are not judged.
const MAX_NAMED_SERVICES: usize = 20;

type Batch<'a> = &'a [(&'a SubjectKey, &'a Subject)];

pub(super) struct Evaluation<'a> {
    context: &'a Context,
    queriers: &'a Arc<dyn Queriers>,
    tenant: &'a TenantId,
    interval: Duration,
    until_ms: i64,
    pacing: Pacing,
    pause_left: Duration,
    analysed: Vec<SubjectKey>,
    /// The subjects that only have notices. They get the room that is left, and their failures raise no alert.
    further_measures: BTreeSet<SubjectId>,
    pub observations: Vec<Observation>,
    /// The services with recent profiles. `None` if some may be missing.
    pub services: Option<BTreeSet<String>>,
    /// The first failure that concerns only some services.
    pub failure: Option<Fault>,
}

impl<'a> Evaluation<'a> {
    pub(super) fn new(
        context: &'a Context,
        queriers: &'a Arc<dyn Queriers>,
        tenant: &'a TenantId,
        interval: Duration,
    ) -> Self {
        let until_ms = context.clock.now_millis() - SETTLING.min(interval).as_millis() as i64;
        let pool = queriers.clone();
        let pause_left = interval / PAUSE_DIVISOR;
        let pacing = Pacing::new(move || pool.running() > 0, context.clock.clone());
        let (analysed, observations, failure) = Default::default();
        Evaluation {
            context,
            queriers,
            tenant,
            interval,
            until_ms,
            pacing,
            pause_left,
            analysed,
            further_measures: BTreeSet::new(),
            observations,
            services: None,
            failure,
        }
    }

    pub(super) async fn run(
        &mut self,
        screens: &mut Screens,
        max_screens: usize,
        known: &[Tracked],
    ) -> Result<(), Fault> {
        let (subjects, is_partial) =
            self.subjects(RegressionRequest::everything(self.until_ms - RECENT_MS, self.until_ms)).await?;
        self.further_measures =
            subjects.iter().filter(|(_, it)| it.is_further_measure).map(|(key, _)| key.id()).collect();
        if !is_partial {
            screens.keep_only(&subjects);
        }
        self.notice_baselines(screens, &subjects).await;
        self.add_screens(screens, max_screens, &subjects).await;
        self.analyse_relabelled_soon(screens, &subjects);
        let mut watched: Vec<_> = subjects.iter().filter(|(key, _)| screens.contains(key)).collect();
        watched.sort_by_key(|(key, _)| &key.profile_type);
        let queriers = self.queriers.processes();
        let of_types = watched.chunk_by(|a, b| a.1.profile_type == b.1.profile_type);
        let mut batches: Vec<_> =
            of_types.flat_map(|all| all.chunks(all.len().div_ceil(queriers).min(BATCH_SERVICES))).collect();
        while !batches.is_empty() {
            let wave = batches.split_off(batches.len().saturating_sub(queriers));
            batches.extend(self.screen(wave, screens).await);
        }
        let known_by_key =
            Vec::from_iter(known.iter().map(|it| (SubjectKey::of_finding(&it.regression, &subjects), it)));
        for (key, tracked) in &known_by_key {
            if let Some(screened) = screens.get_mut(key)
                && tracked.is_open()
                && tracked.confirmed_at_ms.max(screened.analysed_ms) < self.until_ms - RECENT_MS
            {
                screened.due.get_or_insert(Due::CatchUp);
            }
        }
        for wave in known_by_key.chunks(queriers) {
            let calls: Vec<_> =
                wave.iter().map(|(key, tracked)| self.observe(key, tracked, &subjects, is_partial)).collect();
            for ((key, _), observed) in wave.iter().zip(join_all(calls).await) {
                let observation = self.note(key, observed).flatten();
                self.observations.extend(observation);
            }
        }
        self.analyse_due(screens, &subjects).await;
        if !is_partial {
            self.observations.push(Observation::Services(self.watched(screens, &subjects, known)));
            self.services = Some(subjects.keys().map(|key| key.service.clone()).collect());
        }
        Ok(())
    }

    /// Returns what has become of a stored finding.
    async fn observe(
        &self,
        key: &SubjectKey,
        tracked: &Tracked,
        subjects: &Subjects,
        is_partial: bool,
    ) -> Result<Option<Observation>, Fault> {
        match subjects.get(key) {
            Some(subject) if tracked.is_open() => self.recheck(subject, tracked).await,
            Some(_) => Ok(None),
            None if !is_partial && self.has_lost_deployment(key, tracked, subjects) => {
                Ok(Some(Observation::Rechecked { id: tracked.regression.id.clone(), result: Recheck::Ended }))
            }
            None => self.check_for_deletion(key, tracked).await,
        }
    }

    /// The series from before a new label are a subject for [`RECENT_MS`]. Only an analysis can tell that they are a baseline.
    fn analyse_relabelled_soon(&self, screens: &mut Screens, subjects: &Subjects) {
        for key in subjects.keys() {
            if let Some(screened) = screens.get_mut(key)
                && screened.added_ms > self.until_ms - RECENT_MS
                && screened.analysed_ms <= self.until_ms - RELABELLED_INTERVAL_MS
                && key.may_be_relabelled(subjects)
            {
                screened.due.get_or_insert(Due::CatchUp);
            }
        }
    }

    /// Returns whether the program of an open finding runs on, but not in its deployment, as after a preview was removed. That
    /// also ends a finding of version 0.7 that no analysis of a deployment has confirmed.
    fn has_lost_deployment(&self, key: &SubjectKey, tracked: &Tracked, subjects: &Subjects) -> bool {
        tracked.is_open()
            && tracked.confirmed_at_ms < self.until_ms - RECENT_MS
            && key.deployments(subjects).next().is_some()
    }

    /// A service is judged if it has a regression, or if one of its rates has a baseline and enough samples. Levels, locks and
    /// further measures count only for a service without other rates.
    fn watched(&self, screens: &Screens, subjects: &Subjects, known: &[Tracked]) -> WatchedServices {
        let is_rate = |subject: &Subject| {
            let is_main = !subject.is_further_measure && !is_lock_time(&subject.profile_type);
            is_main && QuantityKind::of(&subject.profile_type) == QuantityKind::Rate
        };
        let with_rates: BTreeSet<&str> = subjects.values().filter(|it| is_rate(it)).map(|it| &*it.service).collect();
        let mut findings = Vec::from_iter(known.iter().map(|tracked| &tracked.regression));
        for observation in &self.observations {
            if let Observation::Analysis(found) = observation {
                findings.extend(found.iter().filter(|it| !has_ended(it)).map(|it| &it.regression));
            }
        }
        let mut judged: BTreeSet<&str> = findings.iter().filter(|it| !it.is_notice).map(|it| &*it.service).collect();
        for (key, subject) in subjects.iter().filter(|(key, it)| is_rate(it) || !with_rates.contains(&*key.service)) {
            let is_judged = screens.get(key).is_some_and(|screened| {
                screened.judged_from_ms.is_some_and(|from_ms| from_ms <= self.until_ms)
                    && !screened.state.lacks_samples()
            });
            judged.extend(is_judged.then_some(&*subject.service));
        }
        let all: BTreeSet<&str> = subjects.keys().map(|key| &*key.service).collect();
        let waiting: Vec<&str> = all.difference(&judged).copied().collect();
        let deployments = BTreeSet::from_iter(subjects.keys().map(|key| (&key.service, &key.deployment)));
        WatchedServices {
            further_deployments: deployments.len() - all.len(),
            judged: all.len() - waiting.len(),
            not_judged: waiting.len(),
            not_judged_names: waiting.into_iter().take(MAX_NAMED_SERVICES).map(str::to_owned).collect(),
        }
    }

    /// Clears `due`. Until the results are in the bucket, the next evaluation repeats the analyses.
    pub(super) fn mark_as_saved(&self, screens: &mut Screens) {
        for key in &self.analysed {
            if let Some(screened) = screens.get_mut(key) {
                screened.due = None;
            }
        }
    }

    async fn analyse_due(&mut self, screens: &mut Screens, subjects: &Subjects) {
        let mut due: Vec<(Due, &SubjectKey, &Subject)> =
            subjects.iter().filter_map(|(key, subject)| Some((screens.get(key)?.due?, key, subject))).collect();
        due.sort_by_key(|(reason, key, subject)| (subject.is_further_measure, *reason, *key));
        let clock = &self.context.clock;
        let mut catching_up = Duration::ZERO;
        let mut due = due.into_iter();
        loop {
            // A large fleet catches up for hours after a start, which must not delay its notices.
            let may_catch_up = catching_up <= self.interval / CATCH_UP_DIVISOR;
            let allowed = due.by_ref().filter(|(reason, ..)| may_catch_up || *reason == Due::Suspect);
            let wave: Vec<_> = allowed.take(self.queriers.processes()).collect();
            if wave.is_empty() {
                return;
            }
            self.pacing.pause(&mut self.pause_left).await;
            let started = clock.monotonic_nanos();
            let analyses: Vec<_> = wave.iter().map(|(reason, _, subject)| self.analyse(*reason, subject)).collect();
            for ((_, key, _), analysis) in wave.iter().zip(join_all(analyses).await) {
                let Some(screened) = screens.get_mut(key) else { continue };
                let is_too_large = analysis.as_ref().is_err_and(|fault| fault.id == FaultId::MergeTooLarge);
                let candidates = self.note(key, analysis).flatten();
                if let Some(found) = &candidates
                    && (screened.judged_from_ms.is_none() || !found.is_empty())
                {
                    screened.judged_from_ms = Some(self.until_ms);
                }
                if candidates.is_some() || is_too_large {
                    self.observations.extend(candidates.map(Observation::Analysis));
                    self.analysed.push((*key).clone());
                    screened.analysed_ms = self.until_ms;
                } else {
                    screened.due = Some(Due::Retry);
                }
            }
            if wave.iter().any(|(reason, ..)| *reason != Due::Suspect) {
                catching_up += clock.since(started);
            }
        }
    }

    fn note<T>(&mut self, key: &SubjectKey, result: Result<T, Fault>) -> Option<T> {
        let keep = |fault: Fault| {
            let fault = fault.at(format_args!("{} ({})", key.service, key.profile_type));
            if self.further_measures.contains(&key.id()) {
                tracing::warn!(tenant = %self.tenant, %fault, "cannot look for notices");
            } else {
                self.failure.get_or_insert(fault);
            }
        };
        result.map_err(keep).ok()
    }

    /// Each step has its own caller, so that partial data of one service does not affect the others.
    pub(super) fn caller(&self) -> Caller {
        Caller::in_background(self.queriers.clone(), self.tenant)
    }

    /// Returns the subjects that have profiles, and whether some may be missing.
    async fn subjects(&self, mut request: RegressionRequest) -> Result<(Subjects, bool), Fault> {
        let caller = self.caller();
        request.selector.matchers.push(Matcher::equal(DEMO_LABEL, ""));
        let (found, _) = caller.subjects(&request).await?;
        Ok((by_key(found), caller.report.lacks_data()))
    }

    /// Ends the wait of the services that have a baseline by now, also if older profiles were sent later. A large fleet always
    /// has new services, so this lists only as much time as the subjects of a round, and not the whole baseline.
    async fn notice_baselines(&self, screens: &mut Screens, subjects: &Subjects) {
        let waits = |screened: &Screened| screened.judged_from_ms.is_some_and(|from_ms| from_ms > self.until_ms);
        if !subjects.keys().filter_map(|key| screens.get(key)).any(waits) {
            return;
        }
        let old_ms = self.until_ms - PreCheck::JUDGED_HISTORY_MS;
        let with_baseline = self.caller().services_between(old_ms - RECENT_MS, old_ms).await.unwrap_or_default();
        for key in subjects.keys().filter(|key| with_baseline.contains(&key.service)) {
            if let Some(screened) = screens.get_mut(key)
                && waits(screened)
            {
                screened.judged_from_ms = None;
                screened.due.get_or_insert(Due::CatchUp);
            }
        }
    }

    /// Adds a screen for each new subject. One with a history also needs an analysis.
    async fn add_screens(&mut self, screens: &mut Screens, max_screens: usize, subjects: &Subjects) {
        let mut new: Vec<&SubjectKey> = subjects.keys().filter(|key| !screens.contains(key)).collect();
        let new_main = new.iter().filter(|key| !subjects[**key].is_further_measure).count();
        for (key, _) in subjects.iter().filter(|(_, subject)| subject.is_further_measure) {
            if screens.len() + new_main > max_screens {
                screens.remove(key);
            }
        }
        let room = max_screens.saturating_sub(screens.len());
        if new_main > room {
            let message = format!(
                "only {max_screens} of {} profile types of services are watched: raise memory_limit",
                subjects.len() - self.further_measures.len()
            );
            self.failure.get_or_insert(Fault::unavailable(message));
        }
        new.sort_by_cached_key(|key| (subjects[*key].is_further_measure, is_lock_time(&subjects[*key].profile_type)));
        new.truncate(room);
        if new.is_empty() {
            return;
        }
        let with_history = self.services_older_than(PreCheck::SHORT_HISTORY_MS).await;
        let has_history = |key: &SubjectKey| with_history.as_ref().is_none_or(|old| old.contains(&key.service));
        let with_baseline = match new.iter().any(|key| has_history(key)) {
            true => self.services_older_than(PreCheck::JUDGED_HISTORY_MS).await,
            false => None,
        };
        for key in new {
            let has_history = has_history(key);
            let has_baseline = with_baseline.as_ref().is_some_and(|old| old.contains(&key.service));
            let age_ms = if has_history { PreCheck::SHORT_HISTORY_MS } else { 0 };
            let judged_from_ms = (!has_baseline).then_some(self.until_ms + PreCheck::JUDGED_HISTORY_MS - age_ms);
            let due = has_history.then_some(Due::CatchUp);
            screens.insert(key, Screened { due, judged_from_ms, added_ms: self.until_ms, ..Screened::default() });
        }
    }

    /// Returns `None` if some services may be missing.
    async fn services_older_than(&self, age_ms: i64) -> Option<BTreeSet<String>> {
        let caller = self.caller();
        let old = caller.services_between(self.until_ms - ANALYSED_MS - BASELINE_MS, self.until_ms - age_ms).await;
        old.ok().filter(|_| !caller.report.lacks_data())
    }

    /// Screens some batches at the same time. The subjects of a batch have the same profile type. Returns those that
    /// were not reached.
    async fn screen<'b>(&mut self, batches: Vec<Batch<'b>>, screens: &mut Screens) -> Vec<Batch<'b>> {
        self.pacing.pause(&mut self.pause_left).await;
        let caller = self.caller();
        let mut calls = Vec::new();
        for batch in &batches {
            let state = |key: &SubjectKey| screens.get(key).map(|screened| screened.state.clone()).unwrap_or_default();
            let subjects = batch.iter().map(|(key, subject)| ((*subject).clone(), state(key))).collect();
            calls.push(caller.run(ScreenRequest { subjects, until_ms: self.until_ms }));
        }
        let mut rest = Vec::new();
        for (batch, outcomes) in batches.into_iter().zip(join_all(calls).await) {
            let Some(outcomes) = self.note(batch[0].0, outcomes) else { continue };
            rest.extend(batch.get(outcomes.len().max(1)..).filter(|rest| !rest.is_empty()));
            for ((key, _), outcome) in batch.iter().zip(outcomes) {
                match (outcome, screens.get_mut(key)) {
                    (ScreenOutcome::Advanced { state, is_suspect }, Some(screened)) => {
                        screened.state = *state;
                        screened.due = is_suspect.then_some(Due::Suspect).or(screened.due);
                    }
                    (ScreenOutcome::Failed(message), _) => _ = self.note::<()>(key, Err(Fault::unavailable(message))),
                    _ => {}
                }
            }
        }
        rest
    }

    /// Returns `None` if the data is partial.
    async fn analyse(&self, reason: Due, subject: &Subject) -> Result<Option<Vec<Candidate>>, Fault> {
        self.context.metrics.get::<RegressionMetrics>().analyses_total.with([reason.label()]).inc();
        let caller = self.caller();
        let until_ms = self.until_ms;
        let request = AnalyseRequest {
            subject: subject.clone(),
            selector: Selector::default(),
            from_ms: until_ms - ANALYSED_MS,
            until_ms,
            with_notices: true,
        };
        let found = candidates(self.context, &caller, request).await?;
        if_complete(&caller.report.completeness(), found)
    }

    async fn recheck(&self, subject: &Subject, tracked: &Tracked) -> Result<Option<Observation>, Fault> {
        let caller = self.caller();
        let subject = subject.clone();
        let detected = tracked.detected.clone();
        let version_label = tracked.regression.version_label.clone();
        let result = caller.run(RecheckRequest { subject, detected, version_label, until_ms: self.until_ms }).await?;
        if_complete(&caller.report.completeness(), Observation::Rechecked { id: tracked.regression.id.clone(), result })
    }

    /// Distinguishes a service that sends nothing at the moment from one whose profiles were deleted.
    async fn check_for_deletion(&self, key: &SubjectKey, tracked: &Tracked) -> Result<Option<Observation>, Fault> {
        let mut request =
            RegressionRequest::everything(tracked.confirmed_at_ms - 2 * RECENT_MS, tracked.confirmed_at_ms);
        request.selector.matchers.push(Matcher::equal(SERVICE_NAME, &key.service));
        let (then, is_partial) = self.subjects(request).await?;
        // The search that listed a finding may have divided its service in another way than the evaluation.
        let has_profiles =
            |other: &SubjectKey| key.covers(other) || (tracked.is_only_listed && other.service == key.service);
        Ok((!is_partial && !then.keys().any(has_profiles))
            .then(|| Observation::Deleted { id: tracked.regression.id.clone() }))
    }
}

/// Analyses a subject, and returns its regressions as they are stored.
pub(super) async fn candidates(
    context: &Context,
    caller: &Caller,
    request: AnalyseRequest,
) -> Result<Vec<Candidate>, Fault> {
    let is_further_measure = request.subject.is_further_measure;
    let mut candidates = caller.run(request).await?;
    for Candidate { regression, .. } in &mut candidates {
        regression.is_notice |= is_further_measure;
        regression.link = link(&context.config.external_url, regression, &[]);
    }
    Ok(candidates)
}

/// Partial data may be complete at the next evaluation. A truncated tree stays so, and is therefore an error.
fn if_complete<T>(completeness: &Completeness, result: T) -> Result<Option<T>, Fault> {
    if completeness.lacks(&Missing::Stacks) {
        return Err(Fault::of(FaultId::MergeTooLarge, "its stacks do not fit into the memory of a query"));
    }
    Ok(completeness.is_complete().then_some(result))
}
