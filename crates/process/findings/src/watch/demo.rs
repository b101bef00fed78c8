//! Handles `/api/v1/demo`: the demo that the web UI loads, and its findings.
//!
//! The demo's 40 minutes arrive at once, so they are analysed when the last profile has arrived, and not in rounds. A tenant
//! has at most one demo. All browsers that load it get the same id and time, so they send the same profiles, which are
//! stored once. Its findings are listed with the others, but have their own document, from which no alerts are sent.

use std::sync::Arc;

use axum::Json;
use axum::extract::rejection::QueryRejection;
use axum::extract::{Query, State};
use axum::response::{IntoResponse, Response};
use flamestore_analysis::Caller;
use flamestore_analysis::regressions::{AnalyseRequest, RECENT_MS, RegressionRequest};
use flamestore_model::{Fault, Kind, Matcher, Selector, TenantId};
use flamestore_objstore::Bucket;
use flamestore_objstore::document::{Document, EditLocks, settings_folder};
use flamestore_report::current::WatchedServices;
use flamestore_rpc::{Access, HttpRoutes, Tenants, plain_response};
use futures::stream::{self, StreamExt, TryStreamExt};
use serde::{Deserialize, Serialize};

use super::Watch;
use super::evaluate::candidates;
use super::state::{Findings, Observation};

/// Each profile of the demo has this label. Its value is the id of the demo.
pub const DEMO_LABEL: &str = "flamestore_demo";
const MINUTE_MS: i64 = 60_000;
/// The time that its profiles cover. The web UI has the same number.
const LENGTH_MS: i64 = 40 * MINUTE_MS;
/// A demo whose first profile has not arrived after this time is forgotten.
const MAX_START_MS: i64 = 5 * MINUTE_MS;
/// Any writer can send profiles with the label, so their analysis needs a bound.
const MAX_SUBJECTS: usize = 32;

/// The document of a tenant. `docs/internals/findings-format.md` describes it.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
pub(super) struct StoredDemo {
    demo: Option<Demo>,
}

#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
struct Demo {
    /// The time at which its load began. It is also its id.
    started_at_ms: i64,
    /// The end of its profiles.
    until_ms: i64,
    /// `None` until all profiles have arrived.
    findings: Option<Findings>,
}

#[derive(Serialize)]
struct DemoReport {
    #[serde(skip_serializing_if = "Option::is_none")]
    demo: Option<DemoState>,
}

#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
struct DemoState {
    id: String,
    until_ms: i64,
    is_loaded: bool,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct StartParameters {
    until: i64,
}

pub(super) fn document<'a>(bucket: &'a Bucket, locks: &'a EditLocks, tenant: &'a TenantId) -> Document<'a> {
    Document { bucket, locks, tenant, folder: settings_folder, name: "demo", what: "the state of the demo" }
}

impl Demo {
    fn profiles(&self) -> RegressionRequest {
        let selector = Selector::default().and(Matcher::equal(DEMO_LABEL, self.started_at_ms.to_string()));
        RegressionRequest { selector, from_ms: self.until_ms - RECENT_MS, until_ms: self.until_ms }
    }

    fn state(&self) -> DemoState {
        DemoState { id: self.started_at_ms.to_string(), until_ms: self.until_ms, is_loaded: self.findings.is_some() }
    }
}

impl StoredDemo {
    pub(super) fn findings_mut(&mut self) -> Option<&mut Findings> {
        self.demo.as_mut()?.findings.as_mut()
    }

    /// Adds the findings to those of the other services. Like these, the demo's services count while they have recent profiles.
    pub(super) fn add_to(self, all: &mut Findings, now_ms: i64) {
        let Some(Demo { until_ms, findings: Some(mut findings), .. }) = self.demo else { return };
        findings.end_acceptances(now_ms);
        if now_ms - until_ms < RECENT_MS {
            all.evaluated_at_ms = all.evaluated_at_ms.max(findings.evaluated_at_ms);
            all.services.get_or_insert_default().judged += findings.services.map_or(0, |services| services.judged);
        }
        all.tracked.extend(findings.tracked.into_iter().filter(|tracked| !tracked.has_expired(now_ms)));
        all.sort();
    }
}

impl Watch {
    pub(super) fn demo_document<'a>(&'a self, tenant: &'a TenantId) -> Document<'a> {
        document(&self.bucket, &self.locks, tenant)
    }

    /// Forgets a demo whose profiles were deleted, have expired, or have never arrived.
    pub(super) async fn forget_empty_demo(&self, tenant: &TenantId) -> Result<(), Fault> {
        let document = self.demo_document(tenant);
        let Some(demo) = document.read::<StoredDemo>().await?.demo else { return Ok(()) };
        if demo.findings.is_none() && self.context.clock.now_millis() - demo.started_at_ms < MAX_START_MS {
            return Ok(());
        }
        let caller = Caller::new(self.queriers.clone(), std::slice::from_ref(tenant));
        let (subjects, _) = caller.subjects(&demo.profiles()).await?;
        if !subjects.is_empty() || caller.report.lacks_data() {
            return Ok(());
        }
        let forget = |stored: &mut StoredDemo| {
            // Another browser may have started a new one meanwhile.
            stored.demo.take_if(|current| current.started_at_ms == demo.started_at_ms);
            Ok(())
        };
        document.edit(forget).await?;
        document.delete_outdated().await
    }

    /// An unfinished demo is replaced once a new one would not overlap it, because its rest may be too old to be accepted.
    async fn start_demo(&self, tenant: &TenantId, asked_until_ms: i64) -> Result<Demo, Fault> {
        let started_at_ms = self.context.clock.now_millis();
        if asked_until_ms < RECENT_MS {
            return Err(Fault::invalid(format!("until={asked_until_ms} is no time in Unix milliseconds")));
        }
        // The clock of a browser may be ahead.
        let is_ahead = asked_until_ms > started_at_ms;
        let until_ms = if is_ahead { started_at_ms / MINUTE_MS * MINUTE_MS } else { asked_until_ms };
        self.forget_empty_demo(tenant).await?;
        let new = Demo { started_at_ms, until_ms, findings: None };
        let keep_first = |stored: &mut StoredDemo| {
            stored.demo.take_if(|old| old.findings.is_none() && old.until_ms + LENGTH_MS <= until_ms);
            Ok(stored.demo.get_or_insert_with(|| new.clone()).clone())
        };
        self.demo_document(tenant).edit(keep_first).await
    }

    async fn finish_demo(&self, tenant: &TenantId) -> Result<Demo, Fault> {
        let document = self.demo_document(tenant);
        let demo = document.read::<StoredDemo>().await?.demo.ok_or_else(no_demo)?;
        if demo.findings.is_some() {
            return Ok(demo);
        }
        let findings = self.analyse_demo(tenant, &demo).await?;
        let store = |stored: &mut StoredDemo| {
            let same = stored.demo.as_mut().filter(|it| it.started_at_ms == demo.started_at_ms).ok_or_else(no_demo)?;
            same.findings.get_or_insert_with(|| findings.clone());
            Ok(same.clone())
        };
        document.edit(store).await
    }

    async fn analyse_demo(&self, tenant: &TenantId, demo: &Demo) -> Result<Findings, Fault> {
        let caller = Caller::new(self.queriers.clone(), std::slice::from_ref(tenant));
        let profiles = demo.profiles();
        let (mut subjects, _) = caller.subjects(&profiles).await?;
        subjects.truncate(MAX_SUBJECTS);
        let judged = subjects.chunk_by(|a, b| a.service == b.service).count();
        let mut analyses = Vec::new();
        for subject in subjects {
            let RegressionRequest { selector, from_ms, until_ms } = profiles.clone();
            let request = AnalyseRequest { subject, selector, from_ms, until_ms, with_notices: true };
            analyses.push(candidates(&self.context, &caller, request));
        }
        let found: Vec<_> = stream::iter(analyses).buffered(self.queriers.slots().max(1)).try_collect().await?;
        if judged == 0 || caller.report.lacks_data() {
            return Err(Fault::unavailable("not all profiles of the demo can be read: try again in a moment"));
        }
        let mut observations = Vec::from_iter(found.into_iter().map(Observation::Analysis));
        observations.push(Observation::Services(WatchedServices { judged, ..WatchedServices::default() }));
        let mut findings = Findings::default();
        findings.apply(&observations, self.context.clock.now_millis());
        Ok(findings)
    }
}

fn no_demo() -> Fault {
    Fault::new(Kind::NotFound, "no demo is being loaded: it may have been removed meanwhile")
}

pub(super) fn routes() -> HttpRoutes<Arc<Watch>> {
    HttpRoutes::new()
        .get("/api/v1/demo", Access::Read, show)
        .post("/api/v1/demo", Access::Write, start)
        .delete("/api/v1/demo", Access::Manage, forget)
        .post("/api/v1/demo/findings", Access::Write, finish)
}

fn answer(demo: Result<Option<Demo>, Fault>) -> Response {
    match demo {
        Ok(demo) => Json(DemoReport { demo: demo.as_ref().map(Demo::state) }).into_response(),
        Err(fault) => plain_response(fault).into_response(),
    }
}

async fn show(State(watch): State<Arc<Watch>>, tenants: Tenants) -> Response {
    let stored = async { watch.demo_document(tenants.single()?).read::<StoredDemo>().await };
    answer(stored.await.map(|stored| stored.demo))
}

async fn start(
    State(watch): State<Arc<Watch>>,
    tenants: Tenants,
    parameters: Result<Query<StartParameters>, QueryRejection>,
) -> Response {
    let started = async {
        let Query(StartParameters { until }) = parameters.map_err(|e| Fault::invalid(e.body_text()))?;
        watch.start_demo(tenants.single()?, until).await
    };
    answer(started.await.map(Some))
}

async fn finish(State(watch): State<Arc<Watch>>, tenants: Tenants) -> Response {
    answer(async { watch.finish_demo(tenants.single()?).await }.await.map(Some))
}

async fn forget(State(watch): State<Arc<Watch>>, tenants: Tenants) -> Response {
    answer(async { watch.demo_document(tenants.single()?).delete().await }.await.map(|()| None))
}

#[cfg(test)]
mod tests {
    use serde_json::Value;

    use super::*;

    #[test]
    fn a_stored_demo_of_version_1_can_be_read() {
        let sample = include_str!("../../../../../tests/golden/findings/demo-1.json");
        let stored: StoredDemo =
            serde_json::from_value(serde_json::from_str::<Value>(sample).unwrap()["value"].take()).unwrap();
        let findings = stored.demo.unwrap().findings.unwrap();
        assert_eq!(Vec::from_iter(findings.tracked.iter().map(|it| &*it.regression.service)), ["demo-catalog"]);
    }
}
