//! Applies the overrides in the runtime files, and shows the limits as metrics.

mod source;

use std::sync::Arc;

use async_trait::async_trait;
use flamestore_config::RuntimeFiles;
use flamestore_config::runtime::{Reload, short_retention, warnings};
use flamestore_model::Fault;
use flamestore_tasks::try_blocking;
use flamestore_telemetry::metrics::{TENANT, metrics};
use parking_lot::Mutex;

use crate::context::Context;
use crate::reload::{Reloadable, Watched};
use source::RuntimeFile;

metrics! {
    pub(crate) struct RuntimeMetrics("limits") {
        /// Limits of tenants without overrides.
        defaults: GaugeF64["limit_name"] = "pyroscope_limits_defaults";
        /// Per-tenant limit overrides.
        overrides: GaugeF64["limit_name", TENANT] = "pyroscope_limits_overrides";
        /// 1 if the last reload of the runtime configuration succeeded, or if there is none.
        last_reload_successful: Gauge = "runtime_config_last_reload_successful";
        /// Hash of the active runtime configuration in a label; the value is always 1.
        runtime_config_hash: Gauge["hash"] = "runtime_config_hash";
    }
}

struct Runtime {
    context: Arc<Context>,
    metrics: Arc<RuntimeMetrics>,
    sources: Vec<RuntimeFile>,
    files: Mutex<RuntimeFiles>,
}

/// Reads the files for the first time.
///
/// # Errors
/// If a file is invalid, because there is no earlier valid version yet.
pub(crate) async fn load(context: &Arc<Context>) -> Result<Watched, Fault> {
    let sources: Vec<_> = context.config.runtime_config.files.iter().cloned().map(RuntimeFile::of).collect();
    for file in sources.iter().filter(|file| file.is_unprotected()) {
        tracing::warn!(%file, "runtime_config.file has no TLS: anybody on the way can change limits and retention");
    }
    if let Some(warning) = short_retention(context.overrides.defaults()) {
        tracing::warn!("limits: {warning}");
    }
    let metrics = context.metrics.get::<RuntimeMetrics>();
    for (name, value) in context.overrides.defaults().numbers() {
        metrics.defaults.with([name]).set(value);
    }
    let is_valid = metrics.last_reload_successful.clone();
    let files = RuntimeFiles::new(context.overrides.clone(), context.config.multitenancy_enabled);
    let runtime = Arc::new(Runtime { context: context.clone(), metrics, sources, files: Mutex::new(files) });
    runtime.clone().reload().await?;
    Ok(Watched::new("runtime_config", runtime, is_valid))
}

#[async_trait]
impl Reloadable for Runtime {
    async fn reload(self: Arc<Self>) -> Result<bool, Fault> {
        if self.sources.is_empty() {
            return Ok(false);
        }
        let (timeout, mut texts) = (self.context.config.runtime_config.http_client_timeout, Vec::new());
        for source in &self.sources {
            texts.push((source.to_string(), source.read(&self.context.outbound, timeout).await?));
        }
        try_blocking(move || self.apply(&texts)).await
    }
}

impl Runtime {
    /// Returns whether the texts have changed.
    fn apply(&self, texts: &[(String, String)]) -> Result<bool, Fault> {
        let had_tenants = !self.context.overrides.tenants().is_empty();
        let Reload::Replaced { hash } = self.files.lock().apply(texts)? else { return Ok(false) };
        let (metrics, overrides) = (&self.metrics, &self.context.overrides);
        let tenants = overrides.tenants();
        if tenants.is_empty() && (had_tenants || texts.iter().all(|(_, text)| text.trim().is_empty())) {
            tracing::warn!(
                "runtime_config.file is empty: all tenants have the default limits, including the default retention"
            );
        }
        for warning in warnings(overrides, self.context.config.multitenancy_enabled) {
            tracing::warn!("{warning}");
        }
        metrics.runtime_config_hash.clear();
        metrics.runtime_config_hash.with([&format!("{hash:016x}")]).set(1);
        metrics.overrides.clear();
        for (tenant, limits) in &tenants {
            let differing = limits.differing(overrides.defaults());
            for (name, value) in limits.numbers() {
                if differing.iter().any(|(other, _)| *other == name) {
                    metrics.overrides.with([name, tenant.as_str()]).set(value);
                }
            }
        }
        tracing::info!(hash = format!("{hash:016x}"), tenants = tenants.len(), "runtime configuration loaded");
        Ok(true)
    }
}
