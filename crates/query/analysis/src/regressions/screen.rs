//! The requests of the continuous evaluation: a cheap screen of many subjects, the analysis of a suspect, and the recheck of
//! a finding.

use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::time::Duration;

use flamestore_contract::Query;
use flamestore_detect::{BASELINE_MS, Evidence, Finding, PreCheck, Recheck, recheck};
use flamestore_flamegraph::TreeLabels;
use flamestore_flamegraph::quantity::near_range;
use flamestore_model::kubernetes::WORKLOAD_LABEL;
use flamestore_model::labels::names::SERVICE_NAME;
use flamestore_model::{Fault, Kind, Matcher, Selector, SeriesPoints, TreeQuery};
use flamestore_plan::Session;
use flamestore_report::regressions::Regression;
use flamestore_verdict::regressions::relevance;
use serde::{Deserialize, Serialize};
use tokio::time::Instant;

use super::history::{ProgramPoints, StoredHistory, history_with, read_history};
use super::rebuilds::Described;
use super::{RegressionRequest, Subject};
use crate::quantities::without_end;
use crate::select::CheckedSelect;

/// The series of this time decide which labels name the versions and instances of a subject.
pub const RECENT_MS: i64 = 3_600_000;

/// A request holds its slot, and has one timeout. So it begins no further subject after this time.
const MAX_SCREEN_TIME: Duration = Duration::from_secs(1);

/// Asks to advance the screens of subjects that have the same profile type. The response has the outcomes of the first ones,
/// at least of one.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct ScreenRequest {
    pub subjects: Vec<(Subject, ScreenState)>,
    pub until_ms: i64,
}

/// What the evaluation keeps of a subject between its rounds.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub struct ScreenState {
    screen: PreCheck,
    /// The label that has the versions of the screen.
    version_label: Option<String>,
}

impl ScreenState {
    /// Returns whether the subject is a rate whose newest profiles have too few samples for an analysis.
    pub fn lacks_samples(&self) -> bool {
        self.screen.lacks_samples()
    }
}

#[derive(Debug, Serialize, Deserialize)]
pub enum ScreenOutcome {
    Advanced {
        state: Box<ScreenState>,
        is_suspect: bool,
    },
    /// Some profiles could not be read.
    Partial,
    Failed(String),
}

/// Asks for the last occurrence of each regression in a range.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct AnalyseRequest {
    pub subject: Subject,
    /// Narrows the profiles of the subject.
    #[serde(default)]
    pub selector: Selector,
    pub from_ms: i64,
    pub until_ms: i64,
    /// Always true. Without it, a querier of version 0.7 leaves notices out.
    #[serde(default)]
    pub with_notices: bool,
}

#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct Candidate {
    /// It has no link.
    pub regression: Regression,
    pub detected: Finding,
    /// The result for the newest profiles alone.
    pub recheck: Recheck,
    /// It is a notice, and so small that an alert for its earlier size ends.
    #[serde(default)]
    pub is_far_below_limit: bool,
}

/// Asks whether the newest profiles still show a regression.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct RecheckRequest {
    pub subject: Subject,
    pub detected: Finding,
    /// The label that has the versions of `detected`.
    pub version_label: Option<String>,
    pub until_ms: i64,
}

/// If the timelines cannot be read together, each is read alone, so that a large or damaged service does not affect the
/// others.
pub(crate) async fn answer_screen(
    session: &Session,
    ScreenRequest { subjects, until_ms }: ScreenRequest,
) -> Result<Vec<ScreenOutcome>, Fault> {
    let from_ms = subjects.iter().map(|(_, state)| state.screen.next_from_ms(until_ms)).min().unwrap_or(until_ms);
    let loaded = points_of(session, &subjects, from_ms, until_ms).await.ok().filter(|_| !session.has_missed_data());
    let mut outcomes = Vec::new();
    let deadline = Instant::now() + MAX_SCREEN_TIME;
    for (subject, state) in subjects {
        let selector = subject.selector();
        let is_of_program = |series: &&SeriesPoints| {
            selector.matches(&series.labels) && subject.may_have_workload(series.labels.get(WORKLOAD_LABEL))
        };
        let of_service = loaded.as_ref().map(|all| all.get(&subject.service).into_iter().flatten());
        let points =
            of_service.map(|all| ProgramPoints { from_ms, until_ms, series: all.filter(is_of_program).collect() });
        let session = session.fork();
        outcomes.push(match advance(&session, &subject, state, points, until_ms).await {
            Ok(_) if session.has_missed_data() => ScreenOutcome::Partial,
            Ok(outcome) => outcome,
            Err(fault) => ScreenOutcome::Failed(fault.to_string()),
        });
        if Instant::now() >= deadline {
            break;
        }
    }
    Ok(outcomes)
}

/// Returns the points by service. Services share the pages of blocks, which a query for each would decode again.
async fn points_of(
    session: &Session,
    subjects: &[(Subject, ScreenState)],
    from_ms: i64,
    until_ms: i64,
) -> Result<BTreeMap<String, Vec<SeriesPoints>>, Fault> {
    let mut by_service: BTreeMap<String, Vec<SeriesPoints>> = BTreeMap::new();
    let Some((first, _)) = subjects.first() else { return Ok(by_service) };
    let services = subjects.iter().map(|(subject, _)| subject.service.as_str());
    let selector = Selector::default().and(Matcher::any_of(SERVICE_NAME, services)?);
    let range = session.limits.readable(from_ms, until_ms).map(|range| near_range(without_end(range)));
    let query = CheckedSelect::new(first.profile_type.clone(), selector).within(range);
    for series in session.read(Query::Points(TreeQuery { timed: true, uncached: true, ..query })).await?.points()?.value
    {
        by_service.entry(series.labels.get(SERVICE_NAME).unwrap_or_default().to_owned()).or_default().push(series);
    }
    Ok(by_service)
}

async fn advance(
    session: &Session,
    subject: &Subject,
    mut state: ScreenState,
    points: Option<ProgramPoints<'_>>,
    until_ms: i64,
) -> Result<ScreenOutcome, Fault> {
    let known_label = state.version_label.as_deref();
    let history = match points {
        Some(points) => history_with(session, subject, points, known_label),
        None => recent_history(session, subject, known_label, until_ms).await?,
    };
    let is_suspect = state.screen.advance(&history, history.measure(), until_ms).await?;
    state.version_label = history.version_label;
    Ok(ScreenOutcome::Advanced { state: Box::new(state), is_suspect })
}

async fn recent_history<'a>(
    session: &'a Session,
    subject: &Subject,
    known_label: Option<&str>,
    until_ms: i64,
) -> Result<StoredHistory<'a>, Fault> {
    read_history(session, subject, &RegressionRequest::everything(until_ms - RECENT_MS, until_ms), 0, known_label).await
}

pub(crate) async fn analyse(session: &Session, request: AnalyseRequest) -> Result<Vec<Candidate>, Fault> {
    let AnalyseRequest { subject, selector, from_ms, until_ms, .. } = request;
    let history =
        read_history(session, &subject, &RegressionRequest { selector, from_ms, until_ms }, BASELINE_MS, None).await?;
    let rebuilds = history.rebuilds(from_ms, until_ms).await?;
    let Described { mut found, notices_error, .. } = history.regressions(rebuilds.as_ref(), from_ms, until_ms).await?;
    // A failed analysis is repeated. That must not delay a finding.
    if let Some(fault) = notices_error.filter(|fault| found.is_empty() && fault.kind != Kind::Invalid) {
        return Err(fault);
    }
    // A notice must not hide an open regression of its function.
    found.sort_by_key(|(detected, one)| (one.is_notice || one.ended_ms.is_some(), Reverse(detected.since_ms)));
    let all = found.iter().map(|(detected, _)| detected);
    let are_far_below_limit = Vec::from_iter(
        all.clone().map(|one| relevance::is_far_below_limit(one, all.clone(), session.limits.min_regression)),
    );
    let mut candidates: Vec<Candidate> = Vec::new();
    for ((detected, regression), is_far_below_limit) in found.into_iter().zip(are_far_below_limit) {
        let source = rebuilds.as_ref().filter(|it| it.version_label == regression.version_label).unwrap_or(&history);
        let repeats = |later: &Regression| later.id == regression.id && !later.has_other_file_than(&regression);
        if !candidates.iter().any(|later| repeats(&later.regression)) {
            let recheck = match detected.ended_ms {
                Some(_) => Recheck::Ended,
                None => source.recheck(&detected, until_ms).await?,
            };
            candidates.push(Candidate { regression, detected, recheck, is_far_below_limit });
        }
    }
    Ok(candidates)
}

pub(crate) async fn answer_recheck(session: &Session, request: RecheckRequest) -> Result<Recheck, Fault> {
    let history = recent_history(session, &request.subject, request.version_label.as_deref(), request.until_ms).await?;
    history.recheck(&request.detected, request.until_ms).await
}

impl StoredHistory<'_> {
    async fn recheck(&self, known: &Finding, until_ms: i64) -> Result<Recheck, Fault> {
        if known.evidence == Evidence::AllRequests {
            return Box::pin(self.recheck_requests(known, until_ms)).await;
        }
        let labels = Vec::from_iter([known.function_label()].into_iter().chain(known.call_label()));
        let mut history = self.clone();
        history.function_labels = TreeLabels::keeping(labels.iter().map(String::as_str));
        let state = recheck(&history, history.measure(), known, until_ms).await?;
        let is_traffic = state == Recheck::Holds && Box::pin(history.is_traffic_now(known, until_ms)).await?;
        Ok(if is_traffic { Recheck::Ended } else { state })
    }
}
