//! Reloads credentials, certificates, secrets and runtime files, and reports the result in the log and in metrics.

use std::sync::Arc;
use std::time::Duration;

use async_trait::async_trait;
use flamestore_model::Fault;
use flamestore_tasks::catching_panic;
use flamestore_telemetry::metrics::{Gauge, metrics};
use tokio::signal::unix::Signal;

metrics! {
    pub(crate) struct ReloadMetrics("auth") {
        /// 1 if the files of credentials, certificates or the cluster secret were valid at the last reload.
        last_reload_successful: Gauge["source"] = "flamestore_auth_last_reload_successful";
        /// Time at which the first certificate in the chain of a port or of calls to other members expires.
        certificate_expiry: Gauge["source"] = "flamestore_tls_certificate_expiry_timestamp_seconds";
    }
}

/// State that is read from files.
#[async_trait]
pub(crate) trait Reloadable: Send + Sync {
    /// Reads the files again, and returns whether they have changed. After an error the last valid state stays in use.
    async fn reload(self: Arc<Self>) -> Result<bool, Fault>;

    /// Returns false if the last reload has left out a missing file.
    fn is_complete(&self) -> bool {
        true
    }
}

/// Files that were loaded at the start.
pub(crate) struct Watched {
    /// The name in the log.
    source: &'static str,
    files: Arc<dyn Reloadable>,
    is_valid: Gauge,
    /// The same error is logged only once.
    last_error: Option<String>,
}

impl Watched {
    pub(crate) fn new(source: &'static str, files: Arc<dyn Reloadable>, is_valid: Gauge) -> Self {
        is_valid.set(1);
        Watched { source, files, is_valid, last_error: None }
    }

    async fn reload(&mut self) {
        let source = self.source;
        let reloaded = catching_panic(self.files.clone().reload()).await;
        self.is_valid.set((reloaded.is_ok() && self.files.is_complete()).into());
        match &reloaded {
            Ok(changed) if *changed || self.last_error.is_some() => tracing::info!(source, "reloaded"),
            Err(fault) if self.last_error.as_deref() != Some(&*fault.message) => {
                let err: &(dyn std::error::Error + 'static) = fault;
                tracing::error!(source, err, "reload failed; the last valid version stays in use");
            }
            _ => {}
        }
        self.last_error = reloaded.err().map(|fault| fault.message.into_owned());
    }
}

impl ReloadMetrics {
    pub(crate) fn watch(&self, source: &'static str, files: Arc<dyn Reloadable>) -> Watched {
        Watched::new(source, files, self.last_reload_successful.with([source]))
    }
}

/// Reloads all files after each period, and at each signal.
pub(crate) async fn run(mut all: Vec<Watched>, period: Duration, mut hangup: Option<Signal>) {
    while !all.is_empty() {
        tokio::select! {
            () = tokio::time::sleep(period) => {}
            Some(()) = async { hangup.as_mut()?.recv().await } => {}
        }
        for files in &mut all {
            files.reload().await;
        }
    }
}
