//! Loads the file of credentials, and gives it access to the keys of JWT issuers.

use std::sync::Arc;
use std::time::Duration;

use async_trait::async_trait;
use flamestore_auth::{AuthSettings, Authenticator};
use flamestore_clock::Clock;
use flamestore_config::Config;
use flamestore_model::Fault;
use flamestore_tasks::blocking;

use crate::outbound::Outbound;
use crate::reload::Reloadable;

/// Time limit for fetching the keys of an issuer.
const KEYS_TIMEOUT: Duration = Duration::from_secs(5);
const MAX_KEYS_BYTES: usize = 1 << 20;

/// Returns `None` without `auth.file`.
///
/// # Errors
/// `Invalid` if the file or one of its secrets is missing or invalid.
pub(crate) fn load(
    config: &Config,
    clock: &Arc<dyn Clock>,
    outbound: Outbound,
) -> Result<Option<Arc<Authenticator>>, Fault> {
    let Some(file) = config.auth.file.clone() else { return Ok(None) };
    let settings = AuthSettings {
        file,
        session_key_file: config.auth.session_key_file.clone(),
        multitenancy: config.multitenancy_enabled,
        clock: clock.clone(),
        fetch: Arc::new(move |url: &str| {
            let (outbound, url) = (outbound.clone(), url.to_owned());
            Box::pin(async move { outbound.fetch(&url, KEYS_TIMEOUT, MAX_KEYS_BYTES).await.map_err(|e| e.to_string()) })
        }),
    };
    let authenticator = Authenticator::load(settings).map_err(invalid)?;
    log_warnings(&authenticator);
    Ok(Some(Arc::new(authenticator)))
}

#[async_trait]
impl Reloadable for Authenticator {
    async fn reload(self: Arc<Self>) -> Result<bool, Fault> {
        let authenticator = self.clone();
        let changed = blocking(move || Authenticator::reload(&authenticator)).await?.map_err(invalid)?;
        if changed {
            log_warnings(&self);
        }
        Ok(changed)
    }

    fn is_complete(&self) -> bool {
        !self.lacks_secrets()
    }
}

fn invalid(error: impl std::fmt::Display) -> Fault {
    Fault::invalid(format!("auth.file: {error}"))
}

fn log_warnings(authenticator: &Authenticator) {
    for warning in authenticator.warnings() {
        tracing::warn!("auth.file: {warning}");
    }
}
