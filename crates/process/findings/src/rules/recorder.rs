//! The periodic job that evaluates the recording rules of a tenant and writes their results.
//!
//! A window is sent first, and then its end is stored as the progress of the rule. So a process that stops in between
//! loses nothing: the window is sent again with the same timestamp, of which the receiver keeps one sample.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use flamestore_analysis::{Caller, Queriers};
use flamestore_limits::recording_rule::RecordingRule;
use flamestore_model::{Fault, FaultId, TenantId};
use flamestore_objstore::Bucket;
use flamestore_objstore::document::{Document, EditLocks, settings_folder};
use flamestore_server::Context;
use parking_lot::Mutex;

use super::query::RuleQuery;
use super::remote_write::{Delivery, RemoteWriter};
use super::windows::{RuleProgress, Schedule};
use super::{rules_document, with_provisioned};
use crate::metrics::RecordingMetrics;
use crate::tenant_job::{self, TenantJob};

/// Evaluates recording rules.
pub struct Recorder {
    context: Arc<Context>,
    queriers: Arc<dyn Queriers>,
    bucket: Bucket,
    locks: EditLocks,
    writer: RemoteWriter,
    /// The tenants for which this process reports a lag.
    reported: Mutex<BTreeSet<TenantId>>,
}

/// The reason why a rule has stopped before its newest window. The next run tries again.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Failure {
    InvalidRule,
    Query,
    Partial,
    RemoteWrite,
    Bucket,
}

impl Failure {
    fn label(self) -> &'static str {
        match self {
            Failure::InvalidRule => "invalid_rule",
            Failure::Query => "query",
            Failure::Partial => "partial",
            Failure::RemoteWrite => "remote_write",
            Failure::Bucket => "bucket",
        }
    }
}

pub(super) fn progress_document<'a>(bucket: &'a Bucket, locks: &'a EditLocks, tenant: &'a TenantId) -> Document<'a> {
    Document {
        bucket,
        locks,
        tenant,
        folder: settings_folder,
        name: "recording-progress",
        what: "the progress of the recording rules",
    }
}

/// Runs the recorder. Without one, logs once that rules have no effect. Never returns.
pub async fn record(context: &Context, recorder: Option<&Recorder>) {
    if let Some(recorder) = recorder {
        tenant_job::run(context, recorder).await;
    }
    let Context { config, overrides, .. } = context;
    // Rules can appear when the limits are reloaded.
    while !config.recording_rules_enabled
        && overrides.defaults().recording_rules.is_empty()
        && overrides.tenants().iter().all(|(_, limits)| limits.recording_rules.is_empty())
    {
        tokio::time::sleep(config.recording.interval).await;
    }
    tracing::warn!(
        "stored recording rules have no effect without remote write: \
         set -compaction-worker.metrics-exporter.remote-write-address, and keep the exporter enabled"
    );
    std::future::pending().await
}

impl Recorder {
    /// Returns `None` if remote write is not configured.
    pub fn new(context: &Arc<Context>, queriers: Arc<dyn Queriers>, bucket: &Bucket) -> Result<Option<Self>, Fault> {
        Ok(RemoteWriter::new(context)?.map(|writer| Recorder {
            context: context.clone(),
            queriers,
            bucket: bucket.clone(),
            locks: EditLocks::default(),
            writer,
            reported: Mutex::default(),
        }))
    }

    /// Stored rules apply only with their API, because they could otherwise be neither seen nor deleted.
    async fn rules(&self, tenant: &TenantId) -> Result<Vec<RecordingRule>, Fault> {
        let stored = match self.context.config.recording_rules_enabled {
            true => rules_document(&self.bucket, &self.locks, tenant).read().await?,
            false => Vec::new(),
        };
        Ok(with_provisioned(stored, &self.context.overrides.of(tenant)).into_iter().map(|(rule, _)| rule).collect())
    }

    /// Writes all due windows in passes, and stores the progress after each pass. Fails only for errors of the bucket.
    async fn record_tenant(&self, tenant: &TenantId) -> Result<(), Fault> {
        let rules = self.rules(tenant).await?;
        if rules.is_empty() && !self.reported.lock().contains(tenant) {
            return Ok(());
        }
        let Context { config, clock, .. } = &*self.context;
        let config = &config.recording;
        let schedule = Schedule::at(clock.now_millis(), config.interval, config.delay, config.max_catch_up);
        let document = progress_document(&self.bucket, &self.locks, tenant);
        let mut stored: RuleProgress = document.read().await?;
        stored.discard_future(tenant, clock.now_millis());
        let mut progress = RuleProgress::default();
        let mut pending = Vec::new();
        for rule in &rules {
            let mut until_ms = stored.written_until_ms.get(&rule.id).copied().unwrap_or(schedule.start_ms());
            self.skipped(tenant, rule, schedule.skip_old(&mut until_ms), "too_old", "recording_rules.max_catch_up");
            progress.written_until_ms.insert(rule.id.clone(), until_ms);
            pending.push(rule);
        }
        loop {
            // The rule that is furthest behind goes first, so that a receiver's rate limit starves none.
            pending.sort_by_key(|rule| progress.written_until_ms.get(&rule.id).copied());
            for rule in std::mem::take(&mut pending) {
                let until_ms = progress.written_until_ms.entry(rule.id.clone()).or_default();
                match self.advance(tenant, rule, schedule, until_ms).await {
                    Ok(()) => pending.extend(schedule.after(*until_ms).map(|_| rule)),
                    Err((failure, fault)) => {
                        tracing::warn!(%tenant, rule = %rule.id, %fault, "a recording rule failed and will be retried");
                        self.count(tenant, failure);
                        if failure == Failure::RemoteWrite {
                            pending.clear();
                            break;
                        }
                    }
                }
            }
            let store = |stored: &mut RuleProgress| {
                stored.discard_future(tenant, clock.now_millis());
                stored.update(&progress);
                Ok(stored.clone())
            };
            progress = document.edit(store).await?;
            if pending.is_empty() {
                break;
            }
        }
        self.report_lag(tenant, progress.written_until_ms.values().map(|ms| schedule.lag_seconds(*ms)).max());
        Ok(())
    }

    /// Evaluates and writes the next windows of a rule. Moves `until_ms` past each finished window.
    async fn advance(
        &self,
        tenant: &TenantId,
        rule: &RecordingRule,
        schedule: Schedule,
        until_ms: &mut i64,
    ) -> Result<(), (Failure, Fault)> {
        let Some(windows) = schedule.after(*until_ms) else { return Ok(()) };
        let mut query = RuleQuery::new(rule).map_err(|fault| (Failure::InvalidRule, fault))?;
        let caller = Caller::in_background(self.queriers.clone(), tenant).reporting_losses();
        let max_series = self.context.overrides.of(tenant).max_recording_rule_series;
        let values = query.evaluate(&caller, &windows, max_series).await.map_err(|fault| match fault.id {
            FaultId::PartialResult => (Failure::Partial, fault),
            _ => (Failure::Query, fault),
        })?;
        for (end_ms, values) in windows.ends_ms.into_iter().zip(values) {
            if let Some(values) = values {
                match self
                    .writer
                    .write(tenant, end_ms, query.samples(&values))
                    .await
                    .map_err(|f| (Failure::RemoteWrite, f))?
                {
                    Delivery::Accepted => {
                        self.context.metrics.get::<RecordingMetrics>().evaluations_total.with([tenant.as_str()]).inc();
                    }
                    Delivery::Rejected(problem) => self.skipped(tenant, rule, 1, "rejected", &problem),
                }
            } else {
                self.skipped(tenant, rule, 1, "too_many_series", "limits.max_recording_rule_series");
            }
            *until_ms = end_ms;
        }
        Ok(())
    }

    fn count(&self, tenant: &TenantId, failure: Failure) {
        self.context.metrics.get::<RecordingMetrics>().failures_total.with([tenant.as_str(), failure.label()]).inc();
    }

    fn skipped(&self, tenant: &TenantId, rule: &RecordingRule, windows: u64, reason: &str, cause: &str) {
        if windows > 0 {
            tracing::warn!(%tenant, rule = %rule.id, windows, reason, cause, "a recording rule has skipped windows");
            self.context
                .metrics
                .get::<RecordingMetrics>()
                .skipped_windows_total
                .with([tenant.as_str(), reason])
                .inc_by(windows);
        }
    }

    /// `None` removes the gauge of a tenant without rules.
    fn report_lag(&self, tenant: &TenantId, seconds: Option<i64>) {
        let metrics = &self.context.metrics.get::<RecordingMetrics>();
        let mut reported = self.reported.lock();
        if let Some(seconds) = seconds {
            reported.insert(tenant.clone());
            metrics.lag_seconds.with([tenant.as_str()]).set(seconds);
        } else if reported.remove(tenant) {
            metrics.lag_seconds.remove([tenant.as_str()]);
        }
    }
}

impl TenantJob for Recorder {
    const NAME: &'static str = "recording_rules";

    fn interval(&self) -> Duration {
        self.context.config.recording.interval
    }

    async fn run(&self, tenant: &TenantId) -> Result<(), Fault> {
        self.record_tenant(tenant).await.inspect_err(|_| self.count(tenant, Failure::Bucket))
    }

    fn keep_only(&self, owned: &BTreeSet<TenantId>) {
        let others: Vec<_> = self.reported.lock().difference(owned).cloned().collect();
        others.iter().for_each(|tenant| self.report_lag(tenant, None));
    }
}
