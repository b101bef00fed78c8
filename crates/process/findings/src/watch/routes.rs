//! Has the routes of the findings, and handles `/api/v1/regressions/current`.

use std::sync::Arc;

use axum::Json;
use axum::extract::State;
use axum::response::{IntoResponse, Response};
use flamestore_model::{Fault, TenantId};
use flamestore_objstore::document::EditLocks;
use flamestore_report::current::{CurrentReport, TrackedRegression};
use flamestore_report::regressions::{Regression, RegressionState, link_causes};
use flamestore_rpc::{Access, HttpRoutes, Tenants, plain_response};
use flamestore_server::Context;

use super::accept::accept;
use super::advice::is_recent;
use super::demo::{self, StoredDemo};
use super::state::{Findings, Tracked};
use super::{Watch, document};

pub fn routes(watch: Arc<Watch>) -> HttpRoutes {
    HttpRoutes::new()
        .get("/api/v1/regressions/current", Access::Read, list)
        .post("/api/v1/regressions/accept", Access::Edit, accept)
        .merge(demo::routes())
        .with_state(watch)
}

pub(super) fn rows<'a>(tracked: impl IntoIterator<Item = &'a Tracked>) -> Vec<TrackedRegression> {
    let mut rows = Vec::from_iter(tracked.into_iter().map(row));
    link_causes(rows.iter_mut().map(|row| &mut row.regression));
    rows
}

fn row(tracked: &Tracked) -> TrackedRegression {
    let closed_as = |state| if tracked.regression.state == state { tracked.closed_at_ms } else { None };
    TrackedRegression {
        regression: shown(tracked),
        opened_at_ms: tracked.opened_at_ms,
        confirmed_at_ms: tracked.confirmed_at_ms,
        resolved_at_ms: closed_as(RegressionState::Resolved),
        accepted_at_ms: closed_as(RegressionState::Accepted),
        accepted_by: tracked.accepted_by.clone(),
        former_functions: tracked.former_functions.clone(),
    }
}

/// Returns the finding with the fields that only responses have.
fn shown(tracked: &Tracked) -> Regression {
    let mut regression = tracked.regression.clone();
    regression.add_traffic();
    regression.acceptance = tracked.is_accepted().then(|| tracked.terms());
    regression
}

/// Without the evaluation, stored findings are outdated, and only their acceptances count.
pub(super) async fn stored(context: &Context, tenant: &TenantId) -> Result<Findings, Fault> {
    let now_ms = context.clock.now_millis();
    let bucket = context.bucket()?;
    let locks = EditLocks::default();
    let of_services = document(&bucket, &locks, tenant);
    let of_demo = demo::document(&bucket, &locks, tenant);
    let (mut findings, demo) = tokio::try_join!(of_services.read::<Findings>(), of_demo.read::<StoredDemo>())?;
    if !context.config.regressions.enabled {
        findings.tracked.retain(|one| one.acceptance(now_ms).is_some() && !one.has_expired(now_ms));
        return Ok(Findings { tracked: findings.tracked, ..Findings::default() });
    }
    demo.add_to(&mut findings, now_ms);
    Ok(findings)
}

/// Returns the response of `/api/v1/regressions/current`.
async fn current(context: &Context, tenant: &TenantId) -> Result<CurrentReport, Fault> {
    let findings = stored(context, tenant).await?;
    let (notices, regressions) = rows(findings.listed()).into_iter().partition(|one| one.regression.is_notice);
    let Findings { evaluated_at_ms, services, advice, .. } = findings;
    Ok(CurrentReport {
        enabled: context.config.regressions.enabled,
        evaluated_at_ms,
        regressions,
        notices,
        services,
        advice: advice.filter(|report| is_recent(report, context.clock.now_millis())),
    })
}

/// A finding whose acceptance has ended is left out until the next evaluation has checked whether it still holds.
pub(crate) async fn stored_findings(context: &Context, tenant: &TenantId) -> Result<Vec<Regression>, Fault> {
    let now_ms = context.clock.now_millis();
    let findings = stored(context, tenant).await?;
    Ok(findings.tracked.iter().filter(|one| !one.has_acceptance_ended(now_ms)).map(shown).collect())
}

async fn list(State(watch): State<Arc<Watch>>, tenants: Tenants) -> Response {
    match async { current(&watch.context, tenants.single()?).await }.await {
        Ok(findings) => Json(findings).into_response(),
        Err(fault) => plain_response(fault).into_response(),
    }
}
