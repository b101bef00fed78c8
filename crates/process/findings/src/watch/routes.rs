//! Handles `/api/v1/regressions/current` and `/api/v1/regressions/accept`.

use std::sync::Arc;

use axum::extract::{Request, State};
use axum::response::{IntoResponse, Response};
use axum::{Extension, Json};
use flamestore_model::frame::{Frame, function_of, selecting_name};
use flamestore_model::{Fault, Kind, TenantId};
use flamestore_objstore::document::{EditLocks, WriteLimit};
use flamestore_report::current::{AcceptanceReport, CurrentReport, TrackedRegression};
use flamestore_report::regressions::{Regression, RegressionState};
use flamestore_rpc::{Access, AuditDetail, HttpRoutes, Requester, Tenants, plain_response, read_body};
use flamestore_server::Context;
use serde::Deserialize;

use super::advice::is_recent;
use super::demo::{self, StoredDemo};
use super::state::{Findings, Tracked};
use super::{Watch, document};

const MAX_BODY_BYTES: usize = 256 << 10;

pub fn routes(watch: Arc<Watch>) -> HttpRoutes {
    HttpRoutes::new()
        .get("/api/v1/regressions/current", Access::Read, list)
        .post("/api/v1/regressions/accept", Access::Edit, accept)
        .merge(demo::routes())
        .with_state(watch)
}

fn rows(tracked: &[Tracked]) -> Vec<TrackedRegression> {
    tracked.iter().map(row).collect()
}

fn row(tracked: &Tracked) -> TrackedRegression {
    let closed_as = |state| tracked.closed_at_ms.filter(|_| tracked.regression.state == state);
    let mut regression = tracked.regression.clone();
    regression.add_traffic();
    TrackedRegression {
        regression,
        opened_at_ms: tracked.opened_at_ms,
        confirmed_at_ms: tracked.confirmed_at_ms,
        resolved_at_ms: closed_as(RegressionState::Resolved),
        accepted_at_ms: closed_as(RegressionState::Accepted),
        accepted_by: tracked.accepted_by.clone(),
    }
}

/// Without the evaluation, stored findings are outdated and count as absent.
async fn stored(context: &Context, tenant: &TenantId) -> Result<Findings, Fault> {
    if !context.config.regressions.enabled {
        return Ok(Findings::default());
    }
    let bucket = context.bucket()?;
    let locks = EditLocks::default();
    let of_services = document(&bucket, &locks, tenant);
    let of_demo = demo::document(&bucket, &locks, tenant);
    let (mut findings, demo) = tokio::try_join!(of_services.read::<Findings>(), of_demo.read::<StoredDemo>())?;
    demo.add_to(&mut findings, context.clock.now_millis());
    Ok(findings)
}

/// Returns the response of `/api/v1/regressions/current`.
async fn current(context: &Context, tenant: &TenantId) -> Result<CurrentReport, Fault> {
    let findings = stored(context, tenant).await?;
    let (notices, tracked): (Vec<_>, Vec<_>) = findings.listed().cloned().partition(|one| one.regression.is_notice);
    let Findings { evaluated_at_ms, services, advice, .. } = findings;
    Ok(CurrentReport {
        enabled: context.config.regressions.enabled,
        evaluated_at_ms,
        regressions: rows(&tracked),
        notices: rows(&notices),
        services,
        advice: advice.filter(|report| is_recent(report, context.clock.now_millis())),
    })
}

pub async fn stored_findings(context: &Context, tenant: &TenantId) -> Result<Vec<Regression>, Fault> {
    Ok(stored(context, tenant).await?.tracked.into_iter().map(|tracked| tracked.regression).collect())
}

async fn list(State(watch): State<Arc<Watch>>, tenants: Tenants) -> Response {
    match async { current(&watch.context, tenants.single()?).await }.await {
        Ok(findings) => Json(findings).into_response(),
        Err(fault) => plain_response(fault).into_response(),
    }
}

/// Selects the findings that have all given values.
#[derive(Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
struct Acceptance {
    id: Option<String>,
    service: Option<String>,
    profile_type: Option<String>,
    function: Option<String>,
    #[serde(default)]
    undo: bool,
}

impl Acceptance {
    fn parse(json: &[u8]) -> Result<Self, Fault> {
        let expected = "the body must be a JSON object with id or service";
        let json = flamestore_codec::text::decode(json).map_err(|_| Fault::invalid(format!("{expected}, in UTF-8")))?;
        let parsed: Acceptance = serde_json::from_str(&json).map_err(|e| Fault::invalid(format!("{expected}: {e}")))?;
        if parsed.id.is_none() && parsed.service.is_none() { Err(Fault::invalid(expected)) } else { Ok(parsed) }
    }

    fn selects(&self, finding: &Regression) -> bool {
        let wanted = [&self.id, &self.service, &self.profile_type];
        let found = [&finding.id, &finding.service, &finding.profile_type];
        let frame = Frame::at(&finding.function, finding.file.as_deref().unwrap_or_default());
        finding.state != RegressionState::Resolved
            && self.function.as_ref().is_none_or(|name| frame.is_selected_by(&function_of(&selecting_name(name))))
            && wanted.into_iter().zip(found).all(|(wanted, found)| wanted.as_ref().is_none_or(|value| value == found))
    }

    fn apply(&self, findings: &mut Findings, by: Option<&str>, now_ms: i64) -> Vec<Tracked> {
        let mut selected = Vec::new();
        for tracked in findings.tracked.iter_mut().filter(|tracked| self.selects(&tracked.regression)) {
            match self.undo {
                true => tracked.undo_acceptance(now_ms),
                false => tracked.accept(by, now_ms),
            }
            selected.push(tracked.clone());
        }
        if !selected.is_empty() {
            findings.sort();
        }
        selected
    }
}

async fn accept(State(watch): State<Arc<Watch>>, tenants: Tenants, requester: Requester, request: Request) -> Response {
    let (parts, body) = request.into_parts();
    let answer = async {
        let tenant = tenants.single()?;
        let body = read_body(&parts, body, MAX_BODY_BYTES).await?;
        let acceptance = Acceptance::parse(&body)?;
        let now_ms = watch.context.clock.now_millis();
        let bytes_per_hour = watch.context.overrides.of(tenant).max_settings_bytes_per_hour;
        let limit = WriteLimit { bytes_per_hour, now_ms };
        let change = |findings: &mut Findings| acceptance.apply(findings, requester.name().as_deref(), now_ms);
        let mut selected = watch.document(tenant).edit_within(limit, |findings| Ok(change(findings))).await?;
        let change_demo = |demo: &mut StoredDemo| Ok(demo.findings_mut().map(change).unwrap_or_default());
        selected.extend(watch.demo_document(tenant).edit_within(limit, change_demo).await?);
        if selected.is_empty() {
            let message = "no open or accepted finding matches: /api/v1/regressions/current lists those that the \
                           continuous evaluation has found so far";
            return Err(Fault::new(Kind::NotFound, message));
        }
        Ok::<_, Fault>((acceptance.undo, selected))
    };
    match answer.await {
        Ok((undo, selected)) => {
            let ids: Vec<&str> = selected.iter().map(|tracked| tracked.regression.id.as_str()).collect();
            let detail = AuditDetail(format!("{} {}", if undo { "reopened" } else { "accepted" }, ids.join(",")));
            (Extension(detail), Json(AcceptanceReport { regressions: rows(&selected) })).into_response()
        }
        Err(fault) => plain_response(fault).into_response(),
    }
}
