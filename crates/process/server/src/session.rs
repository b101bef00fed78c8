//! The session of the UI at `/api/v1/session`: GET describes the caller, POST logs in, and DELETE logs out.

mod handover;
mod login;
mod logouts;
mod metadata;
mod used_codes;

use std::sync::Arc;
use std::time::Duration;

use axum::Json;
use axum::body::Body;
use axum::extract::{Request, State};
use axum::response::{AppendHeaders, IntoResponse, Response};
use flamestore_auth::{AccessRole, AuthMethod, Principal, SESSION_LIFETIME, TenantScope};
use flamestore_model::{Fault, Kind};
use flamestore_objstore::Bucket;
use flamestore_rpc::{
    Access, Connection, Gate, HttpRoutes, PathPrefix, SESSION_COOKIE, challenge, plain_response, read_body,
};
use http::header::{CACHE_CONTROL, ORIGIN, SET_COOKIE};
use http::request::Parts;
use http::{StatusCode, Uri};
use serde_json::{Value, json};

pub(crate) use self::logouts::SharedLogouts;
use crate::context::Context;

const PATH: &str = "/api/v1/session";
/// Anybody can send a login, so its body is small.
const MAX_LOGIN_BYTES: usize = 8 << 10;

struct Sessions {
    context: Arc<Context>,
    gate: Option<Gate>,
    multitenancy: bool,
    /// The path of `api.base-url`, if it has one.
    base_path: Option<String>,
    /// Whether pages of other origins may show the UI in a frame.
    allows_frames: bool,
    /// The used codes of a process without a bucket.
    own_codes: Bucket,
}

pub(crate) fn routes(context: Arc<Context>, gate: Option<Gate>) -> HttpRoutes {
    let config = &context.config;
    let sessions = Sessions {
        gate,
        multitenancy: config.multitenancy_enabled,
        base_path: base_path(&config.base_url),
        allows_frames: !config.frame_ancestors.is_empty(),
        own_codes: Bucket::in_memory(),
        context,
    };
    HttpRoutes::new()
        .get(PATH, Access::Public, show)
        .post(PATH, Access::Public, log_in)
        .delete(PATH, Access::Public, log_out)
        .get("/api/v1/login", Access::Public, login::start)
        .get("/api/v1/login/callback", Access::Public, login::finish)
        .post("/api/v1/login/code", Access::Public, handover::code)
        .post("/api/v1/login/token", Access::Public, handover::token)
        .get("/.well-known/oauth-protected-resource/mcp", Access::Public, metadata::show)
        .with_state(Arc::new(sessions))
}

async fn show(State(sessions): State<Arc<Sessions>>, parts: Parts) -> Response {
    let Some(gate) = &sessions.gate else { return sessions.describe(None) };
    match gate.identify(&parts).await {
        Err(refusal) if refusal.kind() == Kind::Unavailable => plain_response(refusal.fault()),
        found => sessions.describe(found.ok().as_ref()),
    }
}

async fn log_in(State(sessions): State<Arc<Sessions>>, request: Request) -> Response {
    let (parts, body) = request.into_parts();
    let checked = async {
        let gate = sessions.required_gate()?;
        let form = read_form(&parts, body).await?;
        let secret =
            form["secret"].as_str().ok_or_else(|| Fault::invalid("a login needs JSON with name and secret"))?;
        gate.log_in(&parts, form["name"].as_str().unwrap_or(""), secret).await
    };
    match checked.await {
        Ok((principal, session)) => {
            let cookie = sessions.cookie(&parts, is_https(&parts), &session, SESSION_LIFETIME, sessions.allows_frames);
            ([(SET_COOKIE, cookie)], sessions.describe(Some(&principal))).into_response()
        }
        Err(fault) => refused(fault),
    }
}

/// Invalid JSON counts as empty, because the message of the parser could quote a secret.
async fn read_form(parts: &Parts, body: Body) -> Result<Value, Fault> {
    let body = read_body(parts, body, MAX_LOGIN_BYTES).await?;
    Ok(serde_json::from_slice(&body).unwrap_or_default())
}

fn no_login() -> Fault {
    Fault::invalid("there is no login without auth.file")
}

fn refused(fault: Fault) -> Response {
    let mut response = plain_response(fault);
    challenge(&mut response, false);
    response
}

async fn log_out(State(sessions): State<Arc<Sessions>>, parts: Parts) -> Response {
    // Browsers keep a partitioned cookie beside a plain one, and the setting may have changed since the login.
    let end = |for_frames| sessions.cookie(&parts, is_https(&parts), "", Duration::ZERO, for_frames);
    let ended = [false, true].map(|for_frames| (SET_COOKIE, end(for_frames)));
    let logged_out = match &sessions.gate {
        Some(gate) => gate.log_out(&parts).await,
        None => Ok(()),
    };
    let response = match logged_out {
        Ok(()) => StatusCode::NO_CONTENT.into_response(),
        Err(fault) => plain_response(Fault::unavailable(format!(
            "the logout cannot be recorded, so a copy of this session works until its end: {}",
            fault.message
        ))),
    };
    (AppendHeaders(ended), response).into_response()
}

impl Sessions {
    fn required_gate(&self) -> Result<&Gate, Fault> {
        self.gate.as_ref().ok_or_else(no_login)
    }

    fn describe(&self, principal: Option<&Principal>) -> Response {
        let (roles, scope) = match principal {
            Some(principal) => (principal.roles(), principal.tenants(shown_role(principal))),
            None if self.gate.is_none() => (AccessRole::ALL.to_vec(), TenantScope::All),
            None if self.multitenancy => (Vec::new(), TenantScope::Only(Vec::new())),
            None => (Vec::new(), TenantScope::All),
        };
        let tenants: Vec<&str> = match &scope {
            TenantScope::Only(tenants) if self.multitenancy => tenants.iter().map(|id| id.as_str()).collect(),
            _ => Vec::new(),
        };
        let method = principal.and_then(|principal| match principal.method() {
            AuthMethod::Session => Some("session"),
            AuthMethod::Certificate => Some("certificate"),
            AuthMethod::Token | AuthMethod::Password | AuthMethod::Jwt => Some("header"),
            AuthMethod::Anonymous => None,
        });
        let user = principal.and_then(Principal::user);
        let name = principal.filter(|_| method.is_some()).map(|known| known.subject().unwrap_or(known.name()));
        let name = user.map(|user| &*user.name).or(name);
        let mut description = json!({
            "authEnabled": self.gate.is_some(),
            "authenticated": method.is_some(),
            "method": method,
            "name": name,
            "roles": roles.into_iter().map(AccessRole::as_str).collect::<Vec<_>>(),
            "tenants": tenants,
            "allTenants": !self.multitenancy || matches!(scope, TenantScope::All),
            "multitenancy": self.multitenancy,
        });
        if let Some(user) = user {
            description["endsAtMs"] = user.session_end_ms.into();
        }
        let providers = self.providers();
        if !providers.is_empty() {
            description["providers"] = providers.into();
        }
        ([(CACHE_CONTROL, "no-store")], Json(description)).into_response()
    }

    /// The path keeps cookies from other applications on the same host.
    fn cookie_path<'a>(&'a self, parts: &'a Parts) -> &'a str {
        let prefix = parts.extensions.get::<PathPrefix>().map(|prefix| &*prefix.0);
        self.base_path.as_deref().or(prefix).unwrap_or("/")
    }

    /// Returns the value of `Set-Cookie`.
    fn cookie(&self, parts: &Parts, is_https: bool, session: &str, lifetime: Duration, for_frames: bool) -> String {
        let path = self.cookie_path(parts);
        // Browsers send this header, and accept a secure cookie, with HTTPS and on loopback addresses.
        let accepts_secure = is_https || parts.headers.contains_key("sec-fetch-site");
        let same_site = if for_frames && accepts_secure {
            // Each site that has a frame gets a session of its own, so no other site can use it.
            "None; Secure; Partitioned"
        } else if is_https {
            "Strict; Secure"
        } else {
            "Strict"
        };
        let seconds = lifetime.as_secs();
        format!("{SESSION_COOKIE}={session}; Path={path}; Max-Age={seconds}; HttpOnly; SameSite={same_site}")
    }
}

/// Returns the role whose tenants the UI offers.
fn shown_role(principal: &Principal) -> AccessRole {
    if principal.has(AccessRole::Reader) { AccessRole::Reader } else { AccessRole::Uploader }
}

/// Whether the browser uses HTTPS, to this server or to a proxy.
fn is_https(parts: &Parts) -> bool {
    let says_so = |name: &str| parts.headers.get(name).is_some_and(|value| value.as_bytes().starts_with(b"https"));
    parts.extensions.get::<Connection>().is_some_and(|connection| connection.is_tls)
        || says_so(ORIGIN.as_str())
        || says_so("x-forwarded-proto")
}

/// Returns the path of a base URL, which is an absolute URL or only a path.
fn base_path(base_url: &str) -> Option<String> {
    let url: Uri = base_url.parse().ok()?;
    Some(url.path().to_owned()).filter(|path| path.starts_with('/') && !path.contains(';'))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_base_url_can_be_absolute() {
        let paths = ["/a/b", "https://example.org/a", "https://example.org", "", "/a;b"].map(base_path);
        assert_eq!(paths.each_ref().map(Option::as_deref), [Some("/a/b"), Some("/a"), Some("/"), None, None]);
    }
}
