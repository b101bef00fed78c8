//! Looks for regressions continuously, keeps the findings of each tenant in the bucket, and reports them to Alertmanager
//! and as metrics. `docs/using/regressions.md` describes the behaviour.

mod accept;
mod advice;
mod alerts;
mod demo;
mod evaluate;
mod gauges;
mod routes;
mod screens;
mod state;
mod subject_key;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use flamestore_analysis::Queriers;
use flamestore_memory::Reservation;
use flamestore_model::{Fault, TenantId};
use flamestore_objstore::Bucket;
use flamestore_objstore::document::{Document, EditLocks, settings_folder};
use flamestore_server::Context;
use parking_lot::Mutex;
use tokio::sync::Notify;

use crate::metrics::RegressionMetrics;
use crate::tenant_job::{self, TenantJob};
pub use advice::MAX_SERVICES_WITHOUT_STORED_ADVICE;
use alerts::Alertmanagers;
pub use demo::DEMO_LABEL;
use evaluate::Evaluation;
use gauges::Gauges;
pub use routes::routes;
pub(crate) use routes::stored_findings;
use screens::{Screens, budgeted_bytes, max_screens};
pub(crate) use state::apply_acceptance;
use state::{AlsoAlerting, Findings, Observation, Tracked};

/// Maximum interval at which alerts are sent again.
const RESEND_EVERY: Duration = Duration::from_secs(60);

pub struct Watch {
    context: Arc<Context>,
    queriers: Arc<dyn Queriers>,
    bucket: Bucket,
    locks: EditLocks,
    alertmanagers: Alertmanagers,
    screens: Mutex<BTreeMap<TenantId, Screens>>,
    screens_memory: Mutex<Reservation>,
    /// The last known alerts, one for each incident, for the tenants of this process. They are reported while the bucket fails, too.
    known: Mutex<BTreeMap<TenantId, Arc<[Tracked]>>>,
    changed: Notify,
}

fn document<'a>(bucket: &'a Bucket, locks: &'a EditLocks, tenant: &'a TenantId) -> Document<'a> {
    Document { bucket, locks, tenant, folder: settings_folder, name: "regressions", what: "the findings" }
}

impl Watch {
    pub fn new(context: Arc<Context>, queriers: Arc<dyn Queriers>) -> Result<Self, Fault> {
        Ok(Watch {
            bucket: context.bucket()?,
            locks: EditLocks::default(),
            alertmanagers: Alertmanagers::new(&context.config, &context.outbound)?,
            screens: Mutex::default(),
            screens_memory: Mutex::new(context.memory.budget.empty()),
            known: Mutex::default(),
            changed: Notify::new(),
            context,
            queriers,
        })
    }

    /// Works until the future is dropped. Returns at once if the evaluation is switched off.
    pub async fn work(&self) {
        if self.context.config.regressions.enabled {
            tokio::join!(tenant_job::run(&self.context, self), self.report());
        }
    }

    fn document<'a>(&'a self, tenant: &'a TenantId) -> Document<'a> {
        document(&self.bucket, &self.locks, tenant)
    }

    fn count_screens(&self) -> usize {
        self.screens.lock().values().map(Screens::len).sum()
    }

    fn update_screens_memory(&self) {
        let bytes = budgeted_bytes(self.count_screens());
        self.screens_memory.lock().set(bytes);
    }

    fn also_alerting(&self) -> AlsoAlerting {
        let config = &self.context.config.regressions;
        AlsoAlerting { locks: config.alert_on_locks, notices: config.alert_on_notices }
    }

    fn remember(&self, tenant: &TenantId, findings: &Findings) {
        let alerting = findings.alerting(self.also_alerting());
        self.known.lock().insert(tenant.clone(), alerting);
    }

    /// Reports independently of the evaluation, so that a slow or failing one lets no alert expire.
    async fn report(&self) {
        let context = &self.context;
        let mut gauges = Gauges::default();
        loop {
            if tokio::time::timeout(self.interval().min(RESEND_EVERY), self.changed.notified()).await.is_err() {
                // A hanging bucket must not delay the alerts.
                drop(tokio::time::timeout(RESEND_EVERY / 2, self.reload()).await);
            }
            let known = self.known.lock().clone();
            gauges.show(&context.metrics.get::<RegressionMetrics>(), &known);
            self.alertmanagers
                .send(&context.metrics.get::<RegressionMetrics>(), &known, self.context.clock.now_millis())
                .await;
        }
    }

    /// Reads the findings again, because users can accept them through any query-frontend.
    async fn reload(&self) {
        let known = self.known.lock().clone();
        for (tenant, before) in known.iter().filter(|(_, tracked)| !tracked.is_empty()) {
            // The evaluation logs failures of the bucket.
            let Ok(findings) = self.document(tenant).read::<Findings>().await else { continue };
            if let Some(now) = self.known.lock().get_mut(tenant).filter(|now| Arc::ptr_eq(now, before)) {
                *now = findings.alerting(self.also_alerting());
            }
        }
    }

    async fn evaluate(&self, tenant: &TenantId, screens: &mut Screens, max_screens: usize) -> Result<(), Fault> {
        let document = self.document(tenant);
        let before: Findings = document.read().await?;
        if !before.tracked.is_empty() && !self.known.lock().contains_key(tenant) {
            self.remember(tenant, &before);
            self.changed.notify_one();
        }
        let mut evaluation = Evaluation::new(&self.context, &self.queriers, tenant, self.interval());
        // A finding whose acceptance has ended is rechecked before it alerts again.
        let mut known = before.clone();
        let started_ms = self.context.clock.now_millis();
        known.end_acceptances(started_ms);
        evaluation.run(screens, max_screens, &known.tracked).await?;
        if screens.is_empty() && before.tracked.is_empty() && evaluation.failure.is_none() {
            // The tenant is idle, or the folder has another purpose.
            self.known.lock().remove(tenant);
            return if before == Findings::default() { Ok(()) } else { document.delete().await };
        }
        let now_ms = self.context.clock.now_millis();
        if let Some(services) = &evaluation.services {
            let advice = advice::updated(&self.context, &evaluation.caller(), &before, services, now_ms).await;
            evaluation.observations.push(Observation::Advice(advice));
        }
        let apply = |findings: &mut Findings| {
            // The tenant may have been removed during the evaluation.
            if findings.evaluated_at_ms.is_some() || before.evaluated_at_ms.is_none() {
                findings.end_acceptances(started_ms);
                findings.apply(&evaluation.observations, now_ms);
                findings.name_alerts(self.also_alerting());
            }
            Ok(findings.clone())
        };
        let after = document.edit(apply).await?;
        evaluation.mark_as_saved(screens);
        self.remember(tenant, &after);
        for finding in after.tracked.iter().map(|tracked| &tracked.regression) {
            if !before
                .tracked
                .iter()
                .any(|old| old.regression.id == finding.id && old.regression.state == finding.state)
            {
                tracing::info!(%tenant, id = finding.id, state = ?finding.state, summary = finding.summary, "regression");
                self.changed.notify_one();
            }
        }
        evaluation.failure.map_or(Ok(()), Err)
    }
}

impl TenantJob for Watch {
    const NAME: &'static str = "regressions";

    fn interval(&self) -> Duration {
        self.context.config.regressions.evaluation_interval
    }

    async fn run(&self, tenant: &TenantId) -> Result<(), Fault> {
        let mut screens = self.screens.lock().remove(tenant).unwrap_or_default();
        let max_screens = max_screens(self.context.memory.budget.whole_bytes(), self.count_screens());
        let result = self.evaluate(tenant, &mut screens, max_screens).await;
        self.screens.lock().insert(tenant.clone(), screens);
        self.update_screens_memory();
        result.and(self.forget_empty_demo(tenant).await)
    }

    fn keep_only(&self, owned: &BTreeSet<TenantId>) {
        self.screens.lock().retain(|tenant, _| owned.contains(tenant));
        self.update_screens_memory();
        self.known.lock().retain(|tenant, _| owned.contains(tenant));
    }
}
