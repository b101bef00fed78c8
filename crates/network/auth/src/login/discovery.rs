//! The endpoints of a provider (OpenID Connect Discovery 1.0).

use std::sync::Arc;
use std::time::Duration;

use flamestore_clock::Clock;
use serde::Deserialize;

use super::{shown, web_host};
use crate::key_cache::KeyCache;
use crate::network::{CallIssuer, IssuerRequest};
use crate::refusal::{AuthRefusal, RefusalReason};
use crate::settings::AuthSettings;

/// A result is used only briefly, so that a user is told of an outage, and is not sent to a provider that is down.
const MAX_AGE: Duration = Duration::from_secs(2);

#[derive(Deserialize)]
pub(super) struct Endpoints {
    issuer: String,
    pub authorization_endpoint: String,
    pub token_endpoint: String,
    pub userinfo_endpoint: Option<String>,
    jwks_uri: String,
    pub scopes_supported: Option<Vec<String>>,
    pub token_endpoint_auth_methods_supported: Option<Vec<String>>,
    prompt_values_supported: Option<Vec<String>>,
}

impl Endpoints {
    /// Some providers refuse `select_account`. Google documents no `login`, and lists no values.
    pub(super) fn prompt_for_another_account(&self) -> &'static str {
        let is_listed = self.prompt_values_supported.iter().flatten().any(|value| value == "select_account");
        if is_listed || self.issuer == "https://accounts.google.com" { "select_account" } else { "login" }
    }
}

pub(super) struct Discovery {
    issuer: String,
    call: CallIssuer,
    clock: Arc<dyn Clock>,
    /// The lock is held during a fetch, so that concurrent logins share it.
    last: tokio::sync::Mutex<Option<Fetched>>,
    keys: parking_lot::Mutex<Option<Arc<KeyCache>>>,
}

struct Fetched {
    at_nanos: u64,
    result: Result<Arc<Endpoints>, AuthRefusal>,
}

impl Discovery {
    pub(super) fn new(issuer: &str, settings: &AuthSettings) -> Self {
        Discovery {
            issuer: issuer.to_owned(),
            call: Arc::clone(&settings.call),
            clock: Arc::clone(&settings.clock),
            last: Default::default(),
            keys: Default::default(),
        }
    }

    pub(super) async fn endpoints(&self) -> Result<Arc<Endpoints>, AuthRefusal> {
        let mut last = self.last.lock().await;
        if let Some(recent) = last.as_ref().filter(|fetched| self.clock.since(fetched.at_nanos) < MAX_AGE) {
            return recent.result.clone();
        }
        let result = self.fetch().await.map(Arc::new);
        *last = Some(Fetched { at_nanos: self.clock.monotonic_nanos(), result: result.clone() });
        result
    }

    pub(super) fn keys(&self, endpoints: &Endpoints) -> Arc<KeyCache> {
        let mut keys = self.keys.lock();
        keys.take_if(|keys| keys.url != endpoints.jwks_uri);
        Arc::clone(keys.get_or_insert_with(|| KeyCache::new(&endpoints.jwks_uri, &self.call, &self.clock)))
    }

    async fn fetch(&self) -> Result<Endpoints, AuthRefusal> {
        let issuer = &self.issuer;
        let url = format!("{}/.well-known/openid-configuration", issuer.trim_end_matches('/'));
        let down = |why: &str| RefusalReason::ProviderUnavailable.because(format!("{issuer} is not available: {why}"));
        let wrong = |why: String| RefusalReason::LoginFailed.because(format!("{why}: check `issuer` in auth.file"));

        let response = (self.call)(IssuerRequest::get(&url)).await.map_err(|why| down(&why))?;
        if response.status.is_client_error() && response.status != http::StatusCode::TOO_MANY_REQUESTS {
            return Err(wrong(format!("{url} answers {}", response.status)));
        }
        let body = response.into_body().map_err(|why| down(&why))?;
        let endpoints: Endpoints = serde_json::from_slice(&body)
            .map_err(|_| wrong(format!("{url} is not the description of an OpenID Connect provider")))?;
        if endpoints.issuer != *issuer {
            return Err(wrong(format!("the provider calls itself {}, not {issuer}", shown(&endpoints.issuer))));
        }
        let required = [&endpoints.authorization_endpoint, &endpoints.token_endpoint, &endpoints.jwks_uri];
        let is_safe = |url: &String| web_host(url).is_some() && (is_https(url) || !is_https(issuer));
        if let Some(url) = required.into_iter().chain(&endpoints.userinfo_endpoint).find(|url| !is_safe(url)) {
            let message = format!("the provider names the endpoint {}, which is not an https URL", shown(url));
            return Err(RefusalReason::LoginFailed.because(message));
        }
        Ok(endpoints)
    }
}

fn is_https(url: &str) -> bool {
    url.starts_with("https://")
}
