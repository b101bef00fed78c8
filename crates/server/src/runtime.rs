//! Reloads the runtime files periodically, and reports the result in the log and in metrics.

mod source;

use std::sync::Arc;

use flamestore_config::RuntimeFiles;
use flamestore_config::runtime::Reload;
use flamestore_model::Fault;
use flamestore_tasks::blocking;
use parking_lot::Mutex;

use crate::context::Context;
use source::RuntimeFile;

/// The runtime files, and the overrides that they set.
pub(crate) struct Runtime {
    context: Arc<Context>,
    sources: Vec<RuntimeFile>,
    files: Arc<Mutex<RuntimeFiles>>,
    /// The last logged error. The same error is not logged again.
    logged: Option<String>,
}

impl Runtime {
    /// Reads the files for the first time.
    ///
    /// # Errors
    /// If a file is invalid, because there is no earlier valid version yet.
    pub(crate) async fn start(context: &Arc<Context>) -> Result<Self, Fault> {
        let sources: Vec<_> = context.config.runtime_config.files.iter().cloned().map(RuntimeFile::of).collect();
        for file in sources.iter().filter(|file| file.is_unprotected()) {
            tracing::warn!(%file, "runtime_config.file has no TLS: anybody on the way can change limits and retention");
        }
        context.metrics.limits.set_defaults(context.overrides.defaults().numbers());
        let files = Arc::new(Mutex::new(RuntimeFiles::new(context.overrides.clone())));
        let mut runtime = Runtime { context: context.clone(), sources, files, logged: None };
        if runtime.sources.is_empty() {
            context.metrics.limits.in_step();
        } else {
            let found = runtime.reload().await?;
            runtime.report(Ok(found));
        }
        Ok(runtime)
    }

    /// Reloads the files periodically. If one is invalid, the last valid configuration stays in use.
    pub(crate) async fn run(mut self) {
        while !self.sources.is_empty() {
            tokio::time::sleep(self.context.config.runtime_config.period).await;
            let found = self.reload().await;
            self.report(found);
        }
    }

    async fn reload(&self) -> Result<Reload, Fault> {
        let (timeout, mut texts) = (self.context.config.runtime_config.http_client_timeout, Vec::new());
        for source in &self.sources {
            texts.push((source.to_string(), source.read(&self.context.outbound, timeout).await?));
        }
        let files = self.files.clone();
        blocking(move || files.lock().apply(&texts)).await?
    }

    fn report(&mut self, found: Result<Reload, Fault>) {
        let Context { metrics, overrides, .. } = &*self.context;
        match found {
            Ok(Reload::Unchanged) if self.logged.is_none() => {}
            // An invalid file was changed back to its last valid version.
            Ok(Reload::Unchanged) => {
                self.logged = None;
                metrics.limits.in_step();
                tracing::info!("runtime configuration is valid again");
            }
            Ok(Reload::Replaced { hash }) => {
                self.logged = None;
                let tenants = overrides.tenants();
                let own = tenants.iter().flat_map(|(tenant, limits)| {
                    let differing = limits.differing(overrides.defaults());
                    let differs = move |name: &str| differing.iter().any(|(n, _)| *n == name);
                    let numbers = limits.numbers().into_iter().filter(move |(name, _)| differs(name));
                    numbers.map(|(name, value)| (tenant.as_str(), name, value))
                });
                metrics.limits.reloaded(hash, own);
                tracing::info!(hash = format!("{hash:016x}"), tenants = tenants.len(), "runtime configuration loaded");
            }
            Err(fault) => {
                metrics.limits.reload_failed();
                if self.logged.as_deref() != Some(&*fault.message) {
                    tracing::error!(err = %fault, "runtime configuration refused; the last good one stays in force");
                    self.logged = Some(fault.message.into_owned());
                }
            }
        }
    }
}
