//! Searches for regressions and for waste on request. Regressions take one request to the queriers for each service and profile type.

mod stored;

use std::time::Duration;

use flamestore_analysis::Caller;
use flamestore_analysis::advice::AdviceRequest;
use flamestore_analysis::regressions::{DeploysRequest, ExamineRequest, RegressionRequest, Subject};
use flamestore_model::{Fault, FaultId};
use flamestore_report::advice::AdviceReport;
use flamestore_report::regressions::{CheckStatus, DeployReport, Regression, RegressionReport, is_lock_time};
use flamestore_server::Context;
use futures::stream::{self, StreamExt};
use tokio::time::{Instant, timeout_at};

use crate::link::{link, link_to_stacks};
pub use stored::add_stored_findings;
pub(crate) use stored::is_selected;
use stored::mark_accepted;

/// The part of the query timeout that the services get. The rest is left for the response.
const TIMEOUT_PART: f64 = 0.8;
/// The time for a search if queries have no timeout.
const MAX_BUDGET: Duration = Duration::from_secs(3600);
pub(crate) const OUT_OF_TIME: &str = "the time ran out (querier.timeout): select fewer services, or a shorter range";

/// Returns the regressions that were in effect in a range. Services that fail, or that the time does not suffice for, are
/// listed as skipped.
pub async fn regressions(
    context: &Context,
    caller: &Caller,
    request: &RegressionRequest,
) -> Result<RegressionReport, Fault> {
    let deadline = deadline(context);
    let (subjects, unexamined_types) = caller.subjects(request).await?;
    // Locks and further measures come last. Beside other types, only their own entries say that they are incomplete.
    let has_only_locks = subjects.iter().all(|it| it.is_further_measure || is_lock_time(&it.profile_type));
    let mut ordered: Vec<_> = subjects.iter().enumerate().collect();
    ordered.sort_by_key(|(_, subject)| (subject.is_further_measure, is_lock_time(&subject.profile_type)));
    let mut calls = Vec::new();
    for (index, subject) in ordered {
        // One profile type of a service is enough to find its deploys.
        let before = subjects[..index].last();
        let lists_deploys = before.is_none_or(|it| it.program() != subject.program());
        calls.push(async move {
            let examine = ExamineRequest { request: request.clone(), subject: subject.clone(), lists_deploys };
            (subject, within(deadline, caller.run(examine)).await)
        });
    }
    let mut results = stream::iter(calls).buffer_unordered(concurrent_services(caller));
    let mut report = RegressionReport {
        from_ms: request.from_ms,
        until_ms: request.until_ms,
        unexamined_types,
        ..Default::default()
    };
    while let Some((subject, examined)) = results.next().await {
        let is_required = !subject.is_further_measure && (has_only_locks || !is_lock_time(&subject.profile_type));
        let skipped = |reason: String| RegressionReport {
            services: vec![subject.check(CheckStatus::Skipped, Some(reason))],
            partial: true,
            ..RegressionReport::default()
        };
        let mut one = match examined {
            Some(Ok(one)) => one,
            // The tenant has asked for errors in place of partial answers.
            Some(Err(fault)) if is_required && fault.id == FaultId::PartialResult => return Err(fault),
            Some(Err(fault)) => skipped(fault.message.to_string()),
            None => skipped(OUT_OF_TIME.to_owned()),
        };
        one.partial &= is_required;
        report.extend(if subject.is_further_measure { one.into_notices() } else { one });
    }
    report.partial |= caller.report.lacks_data();
    report.remove_echoes();
    report.sort();
    add_links(context, caller, request, &mut report.regressions);
    add_links(context, caller, request, &mut report.notices);
    report.regressions.iter_mut().chain(&mut report.notices).for_each(Regression::add_traffic);
    mark_accepted(context, caller, &mut report).await;
    report.link_causes();
    Ok(report)
}

/// Returns the advice with its links.
pub async fn advice(context: &Context, caller: &Caller, request: AdviceRequest) -> Result<AdviceReport, Fault> {
    let mut report = caller.run(request).await?;
    let mut parameters = vec![("from", report.from_ms.to_string()), ("until", report.until_ms.to_string())];
    parameters.extend(tenant_parameter(context, caller));
    for item in &mut report.advice {
        item.link = link_to_stacks(&context.config.external_url, item, &parameters);
    }
    Ok(report)
}

/// Returns the deploys in a range by time.
pub async fn deploys(context: &Context, caller: &Caller, request: &RegressionRequest) -> Result<DeployReport, Fault> {
    let deadline = deadline(context);
    let subjects = caller.subjects_with_versions(request).await?;
    let per_call = subjects.len().div_ceil(concurrent_services(caller)).clamp(1, DeploysRequest::MAX_SUBJECTS);
    let list = |some: &[Subject]| {
        let asked = DeploysRequest { request: request.clone(), subject: some[0].clone(), further: some[1..].to_vec() };
        within(deadline, caller.run(asked))
    };
    let calls = Vec::from_iter(subjects.chunks(per_call).map(list));
    let mut results = stream::iter(calls).buffer_unordered(concurrent_services(caller));
    let mut report = RegressionReport::default();
    let mut is_late = false;
    while let Some(listed) = results.next().await {
        is_late |= listed.is_none();
        report.deploys.extend(listed.transpose()?.unwrap_or_default());
    }
    report.sort();
    Ok(DeployReport { deploys: report.deploys, partial: is_late || caller.report.lacks_data() })
}

pub(crate) fn deadline(context: &Context) -> Instant {
    let timeout = Some(context.config.querier.timeout).filter(|timeout| !timeout.is_zero());
    Instant::now() + timeout.map_or(MAX_BUDGET, |timeout| timeout.mul_f64(TIMEOUT_PART).min(MAX_BUDGET))
}

/// Each service takes a slot of a querier. One slot is left for other requests.
pub(crate) fn concurrent_services(caller: &Caller) -> usize {
    caller.queriers.slots().saturating_sub(1).max(1)
}

/// Returns `None` if the work is not done by the deadline. After the deadline, it is not started.
pub(crate) async fn within<T>(deadline: Instant, work: impl Future<Output = T>) -> Option<T> {
    if Instant::now() >= deadline {
        return None;
    }
    timeout_at(deadline, work).await.ok()
}

fn add_links(context: &Context, caller: &Caller, request: &RegressionRequest, regressions: &mut [Regression]) {
    let mut parameters = vec![("from", request.from_ms.to_string()), ("until", request.until_ms.to_string())];
    if !request.selector.matchers.is_empty() {
        parameters.push(("query", request.selector.to_string()));
    }
    parameters.extend(tenant_parameter(context, caller));
    for regression in regressions {
        regression.link = link(&context.config.external_url, regression, &parameters);
    }
}

fn tenant_parameter(context: &Context, caller: &Caller) -> Option<(&'static str, String)> {
    let tenants: Vec<String> = caller.limits.tenants().iter().map(ToString::to_string).collect();
    context.config.multitenancy_enabled.then(|| ("tenant", tenants.join("|")))
}
