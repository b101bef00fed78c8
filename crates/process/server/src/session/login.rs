//! The two routes of a login with OpenID Connect. Both answer with a redirect, because a browser navigates to them.
//!
//! Redirects to the UI are relative. So they work behind any proxy, and cannot lead to another site.

use std::collections::HashMap;
use std::sync::Arc;
use std::time::Duration;

use axum::extract::State;
use axum::response::{AppendHeaders, IntoResponse, Response};
use flamestore_auth::{ATTEMPT_LIFETIME, LoginAccount, LoginReply, Provider};
use flamestore_rpc::{LOGIN_COOKIE, plain_response};
use http::StatusCode;
use http::header::{CACHE_CONTROL, LOCATION, REFERRER_POLICY, SET_COOKIE};
use http::request::Parts;
use serde_json::{Value, json};

use super::{Sessions, is_https, no_login};
use crate::own_url::own_url;

/// The ways from each route to the root of the UI.
const FROM_START: &str = "../../";
const FROM_CALLBACK: &str = "../../../";
/// A longer link would not fit into the cookie of the attempt.
const MAX_NEXT_BYTES: usize = 2000;
/// The UI shows the text of this cookie. In the address, any link could put words on the login page.
const PROBLEM_COOKIE: &str = "flamestore_login_problem";
const PROBLEM_LIFETIME: Duration = Duration::from_secs(60);
const PROBLEM_FRAGMENT: &str = "#login-failed";

pub(super) async fn start(State(sessions): State<Arc<Sessions>>, parts: Parts) -> Response {
    let Some(gate) = &sessions.gate else { return plain_response(no_login()) };
    let mut parameters = parameters(&parts);
    let next = parameters.remove("next").filter(|next| is_page(next)).unwrap_or_default();
    let first_provider = || gate.providers().into_iter().next().map(|provider| provider.id);
    let provider = parameters.remove("provider").or_else(first_provider).unwrap_or_default();
    let redirect_uri = format!("{}/api/v1/login/callback", own_url(&sessions.context.config, &parts));
    let wants_another = parameters.get("account").is_some_and(|account| account == "another");
    let account = if wants_another { LoginAccount::Another } else { LoginAccount::Current };
    match gate.start_login(&parts, &provider, &redirect_uri, &next, account).await {
        Ok(started) => redirect(&started.url, [sessions.attempt_cookie(&parts, &started.attempt, ATTEMPT_LIFETIME)]),
        Err(fault) => redirect(
            &format!("{FROM_START}{next}{PROBLEM_FRAGMENT}"),
            [sessions.problem_cookie(&parts, &fault.message)],
        ),
    }
}

/// Unknown parameters are ignored, because providers add their own.
pub(super) async fn finish(State(sessions): State<Arc<Sessions>>, parts: Parts) -> Response {
    let Some(gate) = &sessions.gate else { return plain_response(no_login()) };
    let mut parameters = parameters(&parts);
    let reply = LoginReply {
        state: parameters.remove("state").unwrap_or_default(),
        code: parameters.remove("code").unwrap_or_default(),
        issuer: parameters.remove("iss"),
        error: parameters.remove("error"),
        error_description: parameters.remove("error_description").unwrap_or_default(),
    };
    let finished = gate.finish_login(&parts, &reply).await;
    let page = format!("{FROM_CALLBACK}{}", finished.next);
    let ended_attempt = finished.ends_attempt.then(|| sessions.attempt_cookie(&parts, "", Duration::ZERO));
    let (location, cookie) = match finished.session {
        Ok(session) => {
            let is_https = sessions.is_https_login(&parts);
            (page, sessions.cookie(&parts, is_https, &session.cookie, session.lifetime, sessions.allows_frames))
        }
        Err(refusal) => (page + PROBLEM_FRAGMENT, sessions.problem_cookie(&parts, &refusal.message)),
    };
    redirect(&location, [cookie].into_iter().chain(ended_attempt))
}

impl Sessions {
    /// A login must start at the address at which it ends, or its cookie would not arrive.
    pub(super) fn providers(&self) -> Vec<Value> {
        let external_url = &self.context.config.external_url;
        let separator = if external_url.is_empty() { "" } else { "/" };
        let describe = |Provider { id, name }| json!({ "name": name, "url": format!("{external_url}{separator}api/v1/login?provider={id}") });
        self.gate.iter().flat_map(|gate| gate.providers()).map(describe).collect()
    }

    /// A navigation has no `Origin`, and a proxy need not name the scheme. The provider sends the browser to the own URL.
    fn is_https_login(&self, parts: &Parts) -> bool {
        is_https(parts) || own_url(&self.context.config, parts).starts_with("https://")
    }

    fn attempt_cookie(&self, parts: &Parts, attempt: &str, lifetime: Duration) -> String {
        format!("{LOGIN_COOKIE}={attempt}; {}; HttpOnly", self.lax_attributes(parts, lifetime))
    }

    fn problem_cookie(&self, parts: &Parts, message: &str) -> String {
        let text: String = form_urlencoded::byte_serialize(message.as_bytes()).collect();
        format!("{PROBLEM_COOKIE}={text}; {}", self.lax_attributes(parts, PROBLEM_LIFETIME))
    }

    /// The browser comes back from another site, and would not send a strict cookie.
    fn lax_attributes(&self, parts: &Parts, lifetime: Duration) -> String {
        let secure = if self.is_https_login(parts) { "; Secure" } else { "" };
        format!("Path={}; Max-Age={}; SameSite=Lax{secure}", self.cookie_path(parts), lifetime.as_secs())
    }
}

fn parameters(parts: &Parts) -> HashMap<String, String> {
    form_urlencoded::parse(parts.uri.query().unwrap_or_default().as_bytes()).into_owned().collect()
}

fn redirect(location: &str, cookies: impl IntoIterator<Item = String>) -> Response {
    let headers = [(LOCATION, location), (CACHE_CONTROL, "no-store"), (REFERRER_POLICY, "no-referrer")];
    (StatusCode::SEE_OTHER, headers, AppendHeaders(cookies.into_iter().map(|cookie| (SET_COOKIE, cookie))))
        .into_response()
}

/// Whether a text is the name of a page of the UI, with or without a query.
fn is_page(next: &str) -> bool {
    let (page, query) = next.split_once('?').unwrap_or((next, ""));
    next.len() <= MAX_NEXT_BYTES
        && page.bytes().all(|c| c.is_ascii_lowercase() || c == b'-')
        && query.bytes().all(|c| c.is_ascii_graphic() && !b"#\"\\".contains(&c))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_page_of_the_ui_can_follow_a_login() {
        for next in ["", "?tenant=a", "label-explorer?query=a%7B%7D&to=https://example.org"] {
            assert!(is_page(next), "{next}");
        }
        for next in ["https://example.org", "//example.org", "/\\example.org", "../a", "api/v1/login", "a?b\r\n", "a#b"]
        {
            assert!(!is_page(next), "{next}");
        }
        assert!(!is_page(&format!("explore?{}", "a".repeat(MAX_NEXT_BYTES))));
    }
}
