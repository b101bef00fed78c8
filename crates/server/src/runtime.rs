//! Reloads the runtime files periodically, and reports the result in the log and in metrics.

use std::sync::Arc;
use std::time::Duration;

use flamestore_config::RuntimeFiles;
use flamestore_config::config::RuntimeConfigSection;
use flamestore_config::runtime::Reload;
use flamestore_limits::Overrides;
use flamestore_model::Fault;
use flamestore_telemetry::Metrics;

/// The runtime files, and the overrides that they set.
pub(crate) struct Runtime {
    files: RuntimeFiles,
    period: Duration,
    overrides: Arc<Overrides>,
    metrics: Arc<Metrics>,
    /// The last logged error. The same error is not logged again.
    logged: Option<String>,
}

impl Runtime {
    /// Reads the files for the first time.
    ///
    /// # Errors
    /// If a file is invalid, because there is no earlier valid version yet.
    pub(crate) fn start(
        settings: RuntimeConfigSection,
        overrides: Arc<Overrides>,
        metrics: Arc<Metrics>,
    ) -> Result<Self, Fault> {
        let RuntimeConfigSection { files, period, http_client_timeout } = settings;
        let files = RuntimeFiles::new(files, http_client_timeout, overrides.clone());
        for file in files.unprotected() {
            tracing::warn!(%file, "runtime_config.file has no TLS: anybody on the way can change limits and retention");
        }
        metrics.limits.set_defaults(overrides.defaults().numbers());
        let mut runtime = Runtime { files, period, overrides, metrics, logged: None };
        if runtime.files.is_empty() {
            runtime.metrics.limits.in_step();
        } else {
            let found = runtime.files.reload()?;
            runtime.report(Ok(found));
        }
        Ok(runtime)
    }

    /// Reloads the files periodically. If one is invalid, the last valid configuration stays in use.
    pub(crate) async fn run(mut self) {
        while !self.files.is_empty() {
            tokio::time::sleep(self.period).await;
            let reloaded = tokio::task::spawn_blocking(move || (self.files.reload(), self)).await;
            let Ok((found, this)) = reloaded else { return };
            self = this;
            self.report(found);
        }
    }

    fn report(&mut self, found: Result<Reload, Fault>) {
        match found {
            Ok(Reload::Unchanged) if self.logged.is_none() => {}
            // An invalid file was changed back to its last valid version.
            Ok(Reload::Unchanged) => {
                self.logged = None;
                self.metrics.limits.in_step();
                tracing::info!("runtime configuration is valid again");
            }
            Ok(Reload::Replaced { hash }) => {
                self.logged = None;
                let tenants = self.overrides.tenants();
                let own = tenants.iter().flat_map(|(tenant, limits)| {
                    let differing = limits.differing(self.overrides.defaults());
                    let differs = move |name: &str| differing.iter().any(|(n, _)| *n == name);
                    let numbers = limits.numbers().into_iter().filter(move |(name, _)| differs(name));
                    numbers.map(|(name, value)| (tenant.as_str(), name, value))
                });
                self.metrics.limits.reloaded(hash, own);
                tracing::info!(hash = format!("{hash:016x}"), tenants = tenants.len(), "runtime configuration loaded");
            }
            Err(fault) => {
                self.metrics.limits.reload_failed();
                if self.logged.as_deref() != Some(&*fault.message) {
                    tracing::error!(err = %fault, "runtime configuration refused; the last good one stays in force");
                    self.logged = Some(fault.message.into_owned());
                }
            }
        }
    }
}
