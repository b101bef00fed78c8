//! Reloads credentials, certificates and secrets periodically and on SIGHUP.

use std::sync::Arc;
use std::time::Duration;

use flamestore_auth::REVOKE_AFTER;
use flamestore_model::Fault;
use flamestore_telemetry::Metrics;
use tokio::signal::unix::Signal;

/// State that is read from files.
pub(crate) trait Reloadable: Send + Sync {
    /// Reads the files again, and returns whether they have changed. After an error the last valid state stays in use.
    /// This call blocks.
    fn reload(&self) -> Result<bool, Fault>;

    /// Returns false if the last reload has left out a missing file.
    fn is_complete(&self) -> bool {
        true
    }
}

/// Reloads each source, which is named in logs and metrics. A period of zero leaves only the signal, and the
/// repetition of a failed reload.
pub(crate) async fn run(
    sources: Vec<(&'static str, Arc<dyn Reloadable>)>,
    period: Duration,
    metrics: Arc<Metrics>,
    mut hangup: Option<Signal>,
) {
    let gauge = |source| metrics.auth.last_reload_successful.with([source]);
    sources.iter().for_each(|(source, _)| _ = gauge(*source).set(1));
    // The same error is logged only once.
    let mut errors: Vec<Option<String>> = vec![None; sources.len()];
    while !sources.is_empty() {
        let period = if errors.iter().any(Option::is_some) && period.is_zero() { REVOKE_AFTER } else { period };
        tokio::select! {
            () = tokio::time::sleep(period), if !period.is_zero() => {}
            Some(()) = async { hangup.as_mut()?.recv().await } => {}
            else => return,
        }
        for ((source, files), logged) in sources.iter().zip(&mut errors) {
            let (source, reloading) = (*source, files.clone());
            let reloaded = tokio::task::spawn_blocking(move || reloading.reload()).await;
            let reloaded = reloaded.unwrap_or_else(|e| Err(Fault::internal("the reload was aborted").caused_by(e)));
            gauge(source).set((reloaded.is_ok() && files.is_complete()).into());
            match &reloaded {
                Ok(changed) if *changed || logged.is_some() => tracing::info!(source, "reloaded"),
                Err(fault) if logged.as_deref() != Some(&*fault.message) => {
                    let err: &(dyn std::error::Error + 'static) = fault;
                    tracing::error!(source, err, "reload failed; the last valid version stays in use");
                }
                _ => {}
            }
            *logged = reloaded.err().map(|fault| fault.message.into_owned());
        }
    }
}
