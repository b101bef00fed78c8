//! Finds regressions in stored profiles.
//!
//! [`subjects`] lists the services and profile types to examine. For each, [`history`] feeds the detection with
//! ordinary queries, and [`describe`] turns its results into the response. [`screen`] has the requests of the continuous
//! evaluation. Nothing is kept between requests. The rules are in the crate `verdict`.

mod changed_code;
mod changes;
mod deployments;
mod deploys;
mod describe;
pub(crate) mod growth;
mod history;
mod rebuilds;
mod requests;
pub(crate) mod screen;
mod subjects;

use flamestore_detect::{BASELINE_MS, HistoryScope};
use flamestore_flamegraph::quantity::{Quantities, QuantityOptions};
use flamestore_model::labels::names::SPAN_NAME;
use flamestore_model::marks::Mark;
use flamestore_model::measure::Gauge;
use flamestore_model::{Fault, Selector};
use flamestore_plan::{MAX_MERGES, Session};
use flamestore_report::regressions::{CheckStatus, DeployMark, Regression, RegressionReport, ServiceCheck};
use flamestore_report::wording::cost_unit;
use flamestore_verdict::regressions::status::{Examination, ExaminationResult};
use futures::future::try_join_all;
use serde::{Deserialize, Serialize};

pub use flamestore_verdict::regressions::deployments::{DeploymentKey, differ_in_missing_labels};
pub use growth::GrowthRequest;
use history::{StoredHistory, history_of_versions, read_history};
use rebuilds::Described;
pub use screen::{AnalyseRequest, Candidate, RECENT_MS, RecheckRequest, ScreenOutcome, ScreenRequest, ScreenState};
pub use subjects::Subject;

/// The cost of a check is that of this time at the end of its range, so a gate sees which deployment has the traffic now.
const LATEST_COST_MS: i64 = 2 * 60_000;

#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct RegressionRequest {
    /// It can name a profile type. Conditions on a version select findings, and do not hide their baseline.
    pub selector: Selector,
    pub from_ms: i64,
    pub until_ms: i64,
}

impl RegressionRequest {
    pub fn everything(from_ms: i64, until_ms: i64) -> Self {
        RegressionRequest { selector: Selector::default(), from_ms, until_ms }
    }
}

/// Asks for the regressions of one subject that were in effect in a range. They have no links.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct ExamineRequest {
    pub request: RegressionRequest,
    pub subject: Subject,
    pub lists_deploys: bool,
}

/// Asks for the deploys of some subjects. They are read at the same time, because each mostly waits for the bucket.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct DeploysRequest {
    pub request: RegressionRequest,
    pub subject: Subject,
    pub further: Vec<Subject>,
}

impl DeploysRequest {
    pub const MAX_SUBJECTS: usize = MAX_MERGES;
}

async fn totals(history: &StoredHistory<'_>, from_ms: i64, until_ms: i64) -> Result<Quantities, Fault> {
    let (from_ms, until_ms) = history.stored_part(from_ms, until_ms);
    let scope = HistoryScope { from_ms, until_ms, ..HistoryScope::default() };
    history.quantities(&scope, QuantityOptions::default()).await
}

pub(crate) async fn answer_deploys(
    session: &Session,
    DeploysRequest { mut request, subject, further }: DeploysRequest,
) -> Result<Vec<DeployMark>, Fault> {
    // All endpoints of a process have its version, and summaries do not have the versions of each.
    request.selector.matchers.retain(|matcher| matcher.name != SPAN_NAME);
    let of_each = [&subject].into_iter().chain(&further).map(|one| Box::pin(deploys_of(session, one, &request)));
    Ok(try_join_all(Vec::from_iter(of_each)).await?.concat())
}

async fn deploys_of(
    session: &Session,
    subject: &Subject,
    request: &RegressionRequest,
) -> Result<Vec<DeployMark>, Fault> {
    let history = history_of_versions(session, subject, request, deploys::LOOKBACK_MS).await?;
    if history.is_part_of_another {
        return Ok(Vec::new());
    }
    let rebuilds = history.rebuilds(request.from_ms, request.until_ms).await?;
    history.deploys(rebuilds.as_ref(), request.from_ms, request.until_ms).await
}

pub(crate) async fn examine(session: &Session, examined: ExamineRequest) -> Result<RegressionReport, Fault> {
    let ExamineRequest { request, subject, lists_deploys } = examined;
    let from_ms = request.from_ms;
    let until_ms = request.until_ms;
    let history = read_history(session, &subject, &request, BASELINE_MS, None).await?;
    if history.is_part_of_another {
        return Ok(RegressionReport { from_ms, until_ms, ..RegressionReport::default() });
    }
    let is_selected = |label: &Option<String>, version: &Option<String>| match (label, version) {
        (Some(label), Some(version)) => request.selector.admits(label, version),
        _ => true,
    };
    let rebuilds = history.rebuilds(from_ms, until_ms).await?;
    let selected = rebuilds.as_ref().filter(|images| is_selected(&history.version_label, &images.digests.tag));
    let mut described = history.regressions(selected, from_ms, until_ms).await?;
    described.found.retain(|(_, one)| is_selected(&one.version_label, &one.version));
    described
        .traffic
        .retain(|remark| !subject.is_further_measure && is_selected(&remark.version_label, &remark.version));
    let Described {
        found,
        young,
        sufficiency,
        deploy_age_ms,
        has_more_episodes,
        notices_error,
        load_change,
        traffic: remarks,
    } = described;
    let assumes_restart = found.iter().any(|(finding, _)| finding.leak().is_some_and(|leak| leak.assumes_restart));
    let all_have_requests = load_change.is_none() && found.iter().all(|(_, one)| one.requests.is_some());
    let mut all: Vec<Regression> = Vec::new();
    for (_, mut regression) in found {
        regression.avoid_id_of_namesake(&all);
        all.push(regression);
    }
    let (notices, regressions): (Vec<Regression>, Vec<Regression>) = all.into_iter().partition(|one| one.is_notice);
    let deploys = if lists_deploys { history.deploys(rebuilds.as_ref(), from_ms, until_ms).await? } else { Vec::new() };

    let of_range = totals(&history, from_ms, until_ms).await?;
    let mut cost = None;
    if history.deployment.selector.is_some() {
        // The newest profile may not have arrived.
        let latest_from_ms = until_ms.min(session.limits.now_ms) - LATEST_COST_MS - of_range.longest_profile_ms;
        let (scale, _) = cost_unit(Gauge::of_type(&subject.profile_type));
        cost = Some(scale * totals(&history, latest_from_ms, until_ms).await?.total.summary.mean);
    }
    // Refused profiles are often the most expensive ones, so the others prove nothing.
    let has_refusals = of_range.total.summary.marks.contains(Mark::REFUSED_PROFILES);
    let partial = has_refusals || !session.report.completeness().is_complete();
    let has_undivided_counts = !all_have_requests && history.has_undivided_counts(from_ms, until_ms).await?;
    let ExaminationResult { status, reason, lack, traffic } = Examination {
        method: history.measure().method,
        sufficiency,
        young_step: young.first(),
        has_unread_profiles: session.has_missed_data(),
        has_cut_stacks: session.report.completeness().lacks(&flamestore_model::Missing::Stacks),
        has_refused_profiles: has_refusals,
        may_miss_leak: history.misses_leaks && regressions.is_empty(),
        assumes_restart,
        has_more_episodes,
        mixes_workloads: history.mixes_workloads,
        mixes_deployments: history.mixes_deployments,
        has_undivided_counts,
        versions: history.versions,
        load_change: if subject.is_further_measure { None } else { load_change.as_ref() },
        remarks: &remarks,
    }
    .outcome();
    let check =
        |status, reason| ServiceCheck { deployment: history.deployment.clone(), ..subject.check(status, reason) };
    let services = vec![ServiceCheck { sufficiency: lack, deploy_age_ms, traffic, cost, ..check(status, reason) }];
    let skipped_notices = notices_error
        .map(|fault| check(CheckStatus::Skipped, Some(format!("the search for notices failed: {}", fault.message))));
    Ok(RegressionReport {
        from_ms,
        until_ms,
        regressions,
        notices,
        services,
        notice_services: Vec::from_iter(skipped_notices),
        deploys,
        partial,
        ..RegressionReport::default()
    })
}
