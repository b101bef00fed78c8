//! Loads the file of credentials, and gives it access to the issuers of JWTs.

use std::sync::Arc;
use std::time::Duration;

use async_trait::async_trait;
use flamestore_auth::{AuthSettings, Authenticator, IssuerRequest, IssuerResponse, Logouts};
use flamestore_clock::Clock;
use flamestore_config::Config;
use flamestore_model::Fault;
use flamestore_tasks::blocking;

use crate::outbound::{Outbound, bounded_body, too_long};
use crate::reload::Reloadable;

/// Time limit for a request to an issuer.
const ISSUER_TIMEOUT: Duration = Duration::from_secs(5);
const MAX_RESPONSE_BYTES: usize = 1 << 20;

/// Returns `None` without `auth.file`.
///
/// # Errors
/// `Invalid` if the file or one of its secrets is missing or invalid.
pub(crate) fn load(
    config: &Config,
    clock: &Arc<dyn Clock>,
    outbound: Outbound,
    logouts: Arc<dyn Logouts>,
) -> Result<Option<Arc<Authenticator>>, Fault> {
    let Some(file) = config.auth.file.clone() else { return Ok(None) };
    let settings = AuthSettings {
        file,
        session_key_file: config.auth.session_key_file.clone(),
        external_url: config.external_url.clone(),
        multitenancy: config.multitenancy_enabled,
        clock: clock.clone(),
        call: Arc::new(move |request| {
            let outbound = outbound.clone();
            Box::pin(async move { call_issuer(&outbound, request).await.map_err(|e| e.to_string()) })
        }),
    };
    let authenticator = Authenticator::load(settings).map_err(invalid)?.with_logouts(logouts);
    log_warnings(&authenticator);
    Ok(Some(Arc::new(authenticator)))
}

async fn call_issuer(outbound: &Outbound, request: IssuerRequest) -> Result<IssuerResponse, Fault> {
    let destination = outbound.unlogged_destination(&request.url, ISSUER_TIMEOUT)?;
    let mut headers = Vec::from_iter(request.authorization.as_deref().map(|value| ("authorization", value)));
    let response = match request.form {
        Some(form) => {
            headers.extend([("content-type", "application/x-www-form-urlencoded"), ("accept", "application/json")]);
            destination.post(&headers, form).await?
        }
        None => destination.get("", &headers).await?,
    };
    let status = response.status();
    let body = bounded_body(response, MAX_RESPONSE_BYTES).await?.ok_or_else(|| too_long(MAX_RESPONSE_BYTES))?;
    Ok(IssuerResponse { status, body })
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
