//! The session of a user who has logged in at a provider.
//!
//! The cookie names the grants that matched, and not their roles. So a change of the file applies to running sessions.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};

use super::flow::{NewSession, no_randomness};
use super::{Login, MAX_LIFETIME, shown};
use crate::credentials::Credentials;
use crate::issuer::Grant;
use crate::jwt::Jwt;
use crate::principal::{AuthMethod, Permission, Principal, User};
use crate::refusal::{AuthRefusal, RefusalReason};
use crate::secret::Verifier;
use crate::session::{MAX_SKEW, Opened, SealedCookie};

/// The start of the name in the cookie of a session.
const SESSION: &str = "login:";
/// More grants would not fit into a cookie.
const MAX_GRANTS: usize = 160;
/// The message of a failure must fit into a cookie, in which a byte can take three.
const MAX_RECEIVED_BYTES: usize = 500;
const NAME_CLAIMS: [&str; 3] = ["preferred_username", "email", "name"];

#[derive(Serialize, Deserialize)]
struct Content {
    subject: String,
    name: String,
    grants: BTreeSet<String>,
    /// A shorter `session_lifetime` also applies to running sessions.
    start_ms: i64,
}

impl<'a> Login<'a> {
    /// `user_info_problem` says why the claims may be incomplete.
    pub(super) fn new_session(
        &self,
        jwt: &Jwt<'_>,
        user_info_problem: Option<String>,
    ) -> Result<NewSession, AuthRefusal> {
        let subject = jwt.subject().filter(|subject| !subject.is_empty());
        let subject = subject.ok_or_else(|| RefusalReason::LoginFailed.because("the ID token has no `sub`"))?;
        let name = NAME_CLAIMS.iter().find_map(|claim| jwt.text(claim).filter(|name| !name.is_empty()));
        let name = shown(name.unwrap_or(&subject));
        let grants: BTreeSet<String> = self.issuer.matching(jwt).map(|grant| grant.id.clone()).collect();
        if grants.len() > MAX_GRANTS {
            let message = format!("the claims of {name} match more than the {MAX_GRANTS} grants that a session holds");
            return Err(RefusalReason::LoginFailed.because(message));
        }
        let content = Content { subject, name, grants, start_ms: self.now_ms };
        let lifetime = self.client.lifetime;
        let Some(principal) = self.principal(&content, self.now_ms.saturating_add(lifetime.as_millis() as i64)) else {
            return Err(self.no_grant(jwt, &content.name, user_info_problem));
        };
        Ok(NewSession {
            principal,
            cookie: self.seal(SESSION, &content, lifetime)?,
            lifetime,
            grants: self.issuer.matching(jwt).map(Grant::condition).collect(),
            warning: self.overage(jwt),
        })
    }

    fn no_grant(&self, jwt: &Jwt<'_>, name: &str, user_info_problem: Option<String>) -> AuthRefusal {
        let mut message = format!("{name} has no access to this server, because no grant in auth.file matches");
        if self.issuer.withholds_grant(jwt) {
            message += "; the provider says that the e-mail address is not verified";
        }
        let (present, mut absent): (BTreeSet<&str>, BTreeSet<&str>) =
            self.issuer.claims().partition(|claim| jwt.has_claim(claim));
        for claim in &present {
            let values = listed(&jwt.values(claim), MAX_RECEIVED_BYTES / present.len());
            message += &format!("; the claim `{claim}` has {values}");
        }
        if let Some(overage) = self.overage(jwt) {
            message += &format!("; {overage}");
        }
        absent.retain(|claim| !jwt.has_overage(claim));
        if !absent.is_empty() {
            message += &format!("; the provider has sent no claim `{}`", Vec::from_iter(absent).join("` or `"));
            message += " (the user may be in no group, or the client may lack a scope)";
        }
        if let Some(problem) = user_info_problem {
            message += &format!("; its UserInfo endpoint has failed: {problem}");
        }
        RefusalReason::NoGrant.because(message)
    }

    fn overage(&self, jwt: &Jwt<'_>) -> Option<String> {
        let claim = self.issuer.claims().find(|claim| jwt.has_overage(claim))?;
        Some(format!(
            "the provider has left out the claim `{claim}`, as Entra ID does above 200 groups (overage): let it send only \
             the groups that are assigned to the application, or grant by app roles"
        ))
    }

    /// Returns the login that a session names, without a check of the session.
    pub(crate) fn of_session(credentials: &'a Credentials, cookie: &SealedCookie, now_ms: i64) -> Option<Self> {
        Login::find(credentials, cookie.name.strip_prefix(SESSION)?, now_ms)
    }

    pub(crate) fn cookie_key(&self) -> &Verifier {
        &self.client.cookie_key
    }

    /// Returns `None` if the cookie is of another kind, or if its session has ended or has no grant left.
    pub(crate) fn resume(
        credentials: &'a Credentials,
        cookie: &SealedCookie,
        now_ms: i64,
    ) -> Option<Opened<Principal>> {
        let login = Login::of_session(credentials, cookie, now_ms)?;
        let Opened { content, id } = login.open::<Content>(cookie, MAX_LIFETIME)?;
        let end_ms = id.end_ms.min(content.start_ms.saturating_add(login.client.lifetime.as_millis() as i64));
        let has_started = content.start_ms.saturating_sub(now_ms) <= MAX_SKEW.as_millis() as i64;
        if !has_started || now_ms >= end_ms {
            return None;
        }
        Some(Opened { content: login.principal(&content, end_ms)?, id })
    }

    fn principal(&self, content: &Content, end_ms: i64) -> Option<Principal> {
        let grants = self.issuer.grants.iter().filter(|grant| content.grants.contains(&grant.id));
        let permissions: Arc<[Permission]> = grants.map(|grant| grant.permission.clone()).collect();
        (!permissions.is_empty()).then(|| Principal {
            subject: Some(content.subject.as_str().into()),
            user: Some(User { name: content.name.as_str().into(), session_end_ms: end_ms }),
            ..Principal::new(Arc::clone(&self.issuer.name), AuthMethod::Session, permissions)
        })
    }

    pub(super) fn seal(&self, kind: &str, content: &impl Serialize, lifetime: Duration) -> Result<String, AuthRefusal> {
        let name = format!("{kind}{}", self.client.provider.id);
        let bytes = serde_json::to_vec(content).unwrap_or_default();
        let cookie = self.credentials.sessions.seal(&name, &self.client.cookie_key, &bytes, self.now_ms, lifetime);
        cookie.ok_or_else(no_randomness)
    }

    pub(super) fn open<T: DeserializeOwned>(&self, cookie: &SealedCookie, lifetime: Duration) -> Option<Opened<T>> {
        let opened = self.credentials.sessions.open(cookie, &self.client.cookie_key, self.now_ms, lifetime)?;
        Some(Opened { content: serde_json::from_slice(&opened.content).ok()?, id: opened.id })
    }
}

/// Lists the first values, and counts the others.
fn listed(values: &[String], max_bytes: usize) -> String {
    if values.is_empty() {
        return "no value".to_owned();
    }
    let mut text = String::new();
    for (position, value) in values.iter().enumerate() {
        if text.len() + value.len() > max_bytes {
            return format!("{text}… ({} more)", values.len() - position);
        }
        text += &format!("{}, ", shown(value));
    }
    text.trim_end_matches(", ").to_owned()
}
