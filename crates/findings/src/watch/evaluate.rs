//! One evaluation of a tenant. A cheap screen looks at each service; only suspects get the full analysis.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use flamestore_detect::{BASELINE_MS, Recheck, Screen, recheck};
use flamestore_model::{Fault, TenantId};
use flamestore_rpc::QueryReport;

use super::state::{Observation, Sighting, Tracked};
use flamestore_analysis::frontend::{Analyzer, Caller};
use flamestore_analysis::regressions::{LoadedPoints, RegressionRequest, Subject};

/// A service is watched while it has profiles in this time. A finding that rechecks cannot decide is analysed this often.
const RECENT_MS: i64 = 3_600_000;
/// An analysis reports the regressions of this time. It includes the end of a finding since the analysis before.
const ANALYSED_MS: i64 = 3 * RECENT_MS;
/// The newest profiles are left out, because those of some instances are still being recorded.
const SETTLING: Duration = Duration::from_secs(30);
/// Analyses without a suspicion may take the interval divided by this number.
const CATCH_UP_DIVISOR: u32 = 10;
/// An evaluation pauses for other queries for at most the interval divided by this number.
const PAUSE_DIVISOR: u32 = 10;
const PAUSE_STEP: Duration = Duration::from_millis(20);
/// Maximum number of services whose timelines are read with one query.
const BATCH_SERVICES: usize = 100;

/// A service and the id of a profile type.
type SubjectKey = (String, String);

/// The screens of a tenant. They are only in memory: a new owner analyses each service's history once instead.
pub(super) type Screens = BTreeMap<SubjectKey, Screened>;

#[derive(Default)]
pub(super) struct Screened {
    screen: Screen,
    /// The label that has the versions of the screen.
    version_label: Option<String>,
    due: Option<Due>,
    analysed_ms: i64,
}

/// The reason for a full analysis, the most urgent first.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Due {
    Suspect,
    /// The service has a history from before its screen, or a finding that rechecks cannot decide.
    CatchUp,
    /// The last analysis failed or had partial data.
    Retry,
}

impl Due {
    fn label(self) -> &'static str {
        match self {
            Due::Suspect => "suspect",
            Due::CatchUp => "catch_up",
            Due::Retry => "retry",
        }
    }
}

pub(super) struct Evaluation<'a> {
    frontend: &'a Analyzer,
    tenant: &'a TenantId,
    interval: Duration,
    until_ms: i64,
    paused: Duration,
    analysed: BTreeSet<SubjectKey>,
    pub observations: Vec<Observation>,
    /// The first failure that concerns only some services.
    pub failure: Option<Fault>,
}

impl<'a> Evaluation<'a> {
    pub(super) fn new(frontend: &'a Analyzer, tenant: &'a TenantId, interval: Duration) -> Self {
        let until_ms = frontend.now_ms() - SETTLING.min(interval).as_millis() as i64;
        let (paused, analysed, observations) = Default::default();
        Evaluation { frontend, tenant, interval, until_ms, paused, analysed, observations, failure: None }
    }

    pub(super) async fn run(
        &mut self,
        screens: &mut Screens,
        max_screens: usize,
        known: &[Tracked],
    ) -> Result<(), Fault> {
        let (subjects, is_partial) = self.subjects(self.until_ms - RECENT_MS, self.until_ms).await?;
        screens.retain(|key, _| is_partial || subjects.contains_key(key));
        self.add_screens(screens, max_screens, &subjects).await;
        let mut watched: Vec<_> = subjects.iter().filter(|(key, _)| screens.contains_key(*key)).collect();
        watched.sort_by_key(|((_, profile_type), _)| profile_type);
        for of_type in watched.chunk_by(|a, b| a.1.profile_type == b.1.profile_type) {
            for batch in of_type.chunks(BATCH_SERVICES) {
                self.screen_batch(batch, screens).await;
            }
        }
        for tracked in known {
            let key = (tracked.regression.service.clone(), tracked.regression.profile_type.clone());
            if let Some(screened) = screens.get_mut(&key)
                && tracked.is_open()
                && tracked.confirmed_at_ms.max(screened.analysed_ms) < self.until_ms - RECENT_MS
            {
                screened.due.get_or_insert(Due::CatchUp);
            }
            let observed = match subjects.get(&key) {
                Some(subject) if tracked.is_open() => self.recheck(subject, tracked).await,
                Some(_) => continue,
                None => self.check_for_deletion(&key, tracked).await,
            };
            let observation = self.note(&key, observed).flatten();
            self.observations.extend(observation);
        }
        self.analyse_due(screens, &subjects).await;
        Ok(())
    }

    /// Ends the duty to analyse. Until the results are in the bucket, the next evaluation repeats the analyses.
    pub(super) fn mark_as_saved(&self, screens: &mut Screens) {
        screens
            .iter_mut()
            .filter(|(key, _)| self.analysed.contains(*key))
            .for_each(|(_, screened)| screened.due = None);
    }

    async fn analyse_due(&mut self, screens: &mut Screens, subjects: &BTreeMap<SubjectKey, Subject>) {
        let mut due: Vec<(Due, SubjectKey)> =
            screens.iter().filter_map(|(key, screened)| Some((screened.due?, key.clone()))).collect();
        due.sort();
        let clock = self.frontend.context.clock.clone();
        let mut catching_up = Duration::ZERO;
        for (reason, key) in due {
            let (Some(subject), Some(screened)) = (subjects.get(&key), screens.get_mut(&key)) else { continue };
            if catching_up > self.interval / CATCH_UP_DIVISOR {
                return;
            }
            self.pause_for_queries().await;
            let started = clock.monotonic_nanos();
            self.frontend.context.metrics.regressions.analyses_total.with([reason.label()]).inc();
            let analysis = self.analyse(subject).await;
            match self.note(&key, analysis).flatten() {
                Some(sightings) => {
                    self.observations.push(Observation::Analysis(sightings));
                    self.analysed.insert(key);
                    screened.analysed_ms = self.until_ms;
                }
                None => screened.due = Some(Due::Retry),
            }
            if reason != Due::Suspect {
                catching_up += clock.since(started);
            }
        }
    }

    /// Leaves the cores to the queries of users, who wait for them.
    async fn pause_for_queries(&mut self) {
        while self.frontend.context.queue.running() > 0 && self.paused < self.interval / PAUSE_DIVISOR {
            tokio::time::sleep(PAUSE_STEP).await;
            self.paused += PAUSE_STEP;
        }
    }

    fn note<T>(&mut self, (service, profile_type): &SubjectKey, result: Result<T, Fault>) -> Option<T> {
        let keep = |fault: Fault| _ = self.failure.get_or_insert(fault.at(format_args!("{service} ({profile_type})")));
        result.map_err(keep).ok()
    }

    /// Each step has its own caller, so that partial data of one service does not affect the others.
    fn caller(&self) -> Caller {
        Caller { tenants: vec![self.tenant.clone()], utf8_names: true, report: QueryReport::default() }
    }

    /// Returns the subjects with profiles in a range, and whether some may be missing.
    async fn subjects(&self, from_ms: i64, until_ms: i64) -> Result<(BTreeMap<SubjectKey, Subject>, bool), Fault> {
        let caller = self.caller();
        let found = self.frontend.subjects(&caller, &RegressionRequest::everything(from_ms, until_ms)).await?;
        let keyed =
            found.into_iter().map(|subject| ((subject.service.clone(), subject.profile_type.to_string()), subject));
        Ok((keyed.collect(), caller.report.is_partial()))
    }

    /// Adds a screen for each new subject. One with a history also needs an analysis.
    async fn add_screens(
        &mut self,
        screens: &mut Screens,
        max_screens: usize,
        subjects: &BTreeMap<SubjectKey, Subject>,
    ) {
        let mut new: Vec<&SubjectKey> = subjects.keys().filter(|key| !screens.contains_key(*key)).collect();
        let room = max_screens.saturating_sub(screens.len());
        if new.len() > room {
            let message = format!("only {max_screens} of {} profile types of services are watched", subjects.len());
            self.failure.get_or_insert(Fault::unavailable(message));
            new.truncate(room);
        }
        if new.is_empty() {
            return;
        }
        let (caller, from_ms) = (self.caller(), self.until_ms - ANALYSED_MS - BASELINE_MS);
        let old = self.frontend.services_between(&caller, from_ms, self.until_ms - Screen::SHORT_HISTORY_MS).await;
        let old = old.ok().filter(|_| !caller.report.is_partial());
        for key in new {
            let has_history = old.as_ref().is_none_or(|old| old.contains(&key.0));
            screens.insert(key.clone(), Screened { due: has_history.then_some(Due::CatchUp), ..Screened::default() });
        }
    }

    /// Screens subjects of one profile type. If their timelines cannot be read together, each is read alone, so that a
    /// large or damaged service does not affect the others.
    async fn screen_batch(&mut self, batch: &[(&SubjectKey, &Subject)], screens: &mut Screens) {
        let starts = batch.iter().filter_map(|(key, _)| Some(screens.get(*key)?.screen.next_from_ms(self.until_ms)));
        let Some(from_ms) = starts.min() else { return };
        self.pause_for_queries().await;
        let (caller, subjects) = (self.caller(), batch.iter().map(|(_, subject)| *subject).collect::<Vec<_>>());
        let points = self.frontend.points_of(&caller, &subjects, from_ms, self.until_ms).await;
        let mut points = points.ok().filter(|_| !caller.report.is_partial()).into_iter().flatten();
        for (key, subject) in batch {
            let (loaded, Some(screened)) = (points.next(), screens.get_mut(*key)) else { continue };
            self.pause_for_queries().await;
            let result = self.screen(subject, screened, loaded).await;
            self.note(key, result);
        }
    }

    async fn screen(
        &self,
        subject: &Subject,
        screened: &mut Screened,
        points: Option<LoadedPoints>,
    ) -> Result<(), Fault> {
        let (frontend, caller) = (self.frontend, self.caller());
        let history = match points {
            Some(points) => frontend.history_with(&caller, subject, points, screened.version_label.as_ref()).await?,
            None => frontend.history(&caller, subject, self.until_ms - RECENT_MS, self.until_ms).await?,
        };
        let mut screen = screened.screen.clone();
        let is_suspect = screen.advance(&history, history.measure(), self.until_ms).await?;
        if !history.is_partial() {
            (screened.screen, screened.due) = (screen, if is_suspect { Some(Due::Suspect) } else { screened.due });
            screened.version_label.clone_from(&history.version_label);
        }
        Ok(())
    }

    /// Returns `None` if the data is partial.
    async fn analyse(&self, subject: &Subject) -> Result<Option<Vec<Sighting>>, Fault> {
        let (caller, from_ms) = (self.caller(), self.until_ms - ANALYSED_MS);
        let history = self.frontend.history(&caller, subject, from_ms - BASELINE_MS, self.until_ms).await?;
        let mut found = history.detect(from_ms, self.until_ms).await?.regressions;
        // Only the last occurrence of a regression counts.
        found.sort_by_key(|detected| std::cmp::Reverse(detected.since_ms));
        let mut sightings: Vec<Sighting> = Vec::new();
        for detected in found {
            let regression = history.describe(&detected);
            if sightings.iter().all(|later| later.regression.id != regression.id) {
                let recheck = match detected.ended_ms {
                    Some(_) => Recheck::Ended,
                    None => recheck(&history, history.measure(), &detected, self.until_ms).await?,
                };
                sightings.push(Sighting { regression, detected, recheck });
            }
        }
        Ok((!history.is_partial()).then_some(sightings))
    }

    async fn recheck(&self, subject: &Subject, tracked: &Tracked) -> Result<Option<Observation>, Fault> {
        let caller = self.caller();
        let history = self.frontend.history(&caller, subject, self.until_ms - RECENT_MS, self.until_ms).await?;
        let result = recheck(&history, history.measure(), &tracked.detected, self.until_ms).await?;
        Ok((!history.is_partial()).then(|| Observation::Rechecked { id: tracked.regression.id.clone(), result }))
    }

    /// Distinguishes a service that sends nothing at the moment from one whose profiles were deleted.
    async fn check_for_deletion(&self, key: &SubjectKey, tracked: &Tracked) -> Result<Option<Observation>, Fault> {
        let (then, is_partial) =
            self.subjects(tracked.confirmed_at_ms - 2 * RECENT_MS, tracked.confirmed_at_ms).await?;
        Ok((!is_partial && !then.contains_key(key)).then(|| Observation::Deleted { id: tracked.regression.id.clone() }))
    }
}
