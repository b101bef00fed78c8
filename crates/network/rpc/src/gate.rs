//! Checks the credential, the role and the tenants of a request before its body is read. Every protocol passes here.

mod audit;
mod requester;

use std::net::SocketAddr;
use std::sync::Arc;

use axum::body::Body;
use flamestore_auth::{
    AccessRole, AuthRefusal, Authenticator, DATADOG_KEY_HEADER, FinishedLogin, ID_TOKEN_HEADER, LoginAccount,
    LoginReply, Presented, Principal, Provider, RefusalReason, StartedLogin,
};
use flamestore_model::{Fault, FaultId, Kind};
use http::header::{AUTHORIZATION, CACHE_CONTROL, COOKIE, USER_AGENT, VARY, WWW_AUTHENTICATE};
use http::request::Parts;
use http::{HeaderMap, HeaderValue, Response};

pub use self::audit::AuditDetail;
use self::audit::{Audit, log_login};
pub use self::requester::Requester;
use crate::errors::ERROR_HEADER;
use crate::routes::Access;
use crate::tenant::{TENANT_HEADER, Tenancy, Tenants};

/// Name of the cookie with the session of the UI.
pub const SESSION_COOKIE: &str = "flamestore_session";

/// Name of the cookie with a login that waits for its provider.
pub const LOGIN_COOKIE: &str = "flamestore_login";

const BEARER: HeaderValue = HeaderValue::from_static("Bearer realm=\"flamestore\"");
const BASIC: HeaderValue = HeaderValue::from_static("Basic realm=\"flamestore\", charset=\"UTF-8\"");
/// The request headers that select the credential and the tenants.
const VARIES: HeaderValue = HeaderValue::from_static("Authorization, Cookie, X-Id-Token, X-Scope-OrgID");
/// The reason for a request with a valid credential whose tenant header is missing or invalid.
const NO_TENANT: &str = "no_tenant";

/// The connection of a request. The listeners attach it as an extension.
#[derive(Debug, Clone)]
pub struct Connection {
    pub address: SocketAddr,
    pub is_tls: bool,
    /// The client's certificate in DER, after TLS has verified it.
    pub certificate: Option<Arc<[u8]>>,
}

/// A refused request. It contains no secret.
#[derive(Debug, Clone, Copy)]
pub struct RefusedRequest<'a> {
    /// The name of the credential, if it is in the file.
    pub credential: Option<&'a str>,
    pub reason: &'static str,
    /// The error that the client gets.
    pub message: &'a str,
    /// Details for the operator.
    pub detail: Option<&'a str>,
    pub access: Access,
    /// The metric label of the route.
    pub route: &'a str,
    pub address: Option<SocketAddr>,
    pub user_agent: Option<&'a HeaderValue>,
}

/// Receives the decisions. The methods are called for every request, so they must be fast.
pub trait AccessObserver: Send + Sync + 'static {
    fn admitted(&self, principal: &Principal);
    /// A credential is missing, wrong or not enough.
    fn refused(&self, request: &RefusedRequest<'_>);
    /// The [`Guard`](crate::Guard) has refused a request, and will refuse all that are like it.
    fn refused_peer(&self, request: &RefusedRequest<'_>);
}

/// Returns the URL of the server for a request, without a slash at its end.
type OwnUrl = Arc<dyn Fn(&Parts) -> String + Send + Sync>;

/// The check of credentials, shared by all ports.
#[derive(Clone)]
pub struct Gate {
    authenticator: Arc<Authenticator>,
    observer: Arc<dyn AccessObserver>,
    own_url: Option<OwnUrl>,
}

impl Gate {
    pub fn new(authenticator: Arc<Authenticator>, observer: Arc<dyn AccessObserver>) -> Self {
        Gate { authenticator, observer, own_url: None }
    }

    /// Lets a refusal name the address of the metadata of RFC 9728.
    #[must_use]
    pub fn with_own_url(self, own_url: impl Fn(&Parts) -> String + Send + Sync + 'static) -> Self {
        Gate { own_url: Some(Arc::new(own_url)), ..self }
    }

    /// Finds the credential of a request. An ended session counts as none.
    ///
    /// # Errors
    /// If the request has no valid credential, or if it cannot be checked now.
    pub async fn identify(&self, parts: &Parts) -> Result<Principal, AuthRefusal> {
        let presented = presented(parts);
        match self.authenticator.authenticate(presented).await {
            Err(ended) if ended.reason == RefusalReason::SessionEnded => {
                self.authenticator.authenticate(Presented { session: None, ..presented }).await.map_err(|_| ended)
            }
            found => found,
        }
    }

    /// Checks the name and the secret of a login. Returns the value of the session cookie.
    ///
    /// # Errors
    /// If they are wrong, or if they cannot be checked now.
    pub async fn log_in(&self, parts: &Parts, name: &str, secret: &str) -> Result<(Principal, String), Fault> {
        let visit = Visit::of(parts, Access::Public, "login".into());
        let found = self.authenticator.login(name, secret, visit.address.map(|address| address.ip())).await;
        let (principal, session) = found.map_err(|refusal| self.refuse(&visit, &refusal))?;
        self.observer.admitted(&principal);
        log_login(&principal, "browser", None, visit.address);
        Ok((principal, session))
    }

    /// Ends the sessions of a request's cookie and of its token, if it has them.
    ///
    /// # Errors
    /// If the other processes cannot be told.
    pub async fn log_out(&self, parts: &Parts) -> Result<(), Fault> {
        self.authenticator.log_out(presented(parts)).await
    }

    /// Returns a code for `flamectl login`. Only the cookie counts, so a token cannot get another one.
    ///
    /// # Errors
    /// If the request has no running session.
    pub async fn issue_code(&self, parts: &Parts, challenge: &str) -> Result<String, Fault> {
        let visit = Visit::of(parts, Access::Public, "login".into());
        let session = cookie(&parts.headers, SESSION_COOKIE).unwrap_or_default();
        let code = self.authenticator.issue_code(session, challenge, visit.address.map(|address| address.ip())).await;
        code.map_err(|refusal| self.refuse(&visit, &refusal))
    }

    /// Returns the token for a code. `use_up` is awaited if the code is valid, and returns whether this is its first use.
    ///
    /// # Errors
    /// If the code is invalid or used, or is not for this verifier.
    pub async fn redeem_code(
        &self,
        parts: &Parts,
        code: &str,
        verifier: &str,
        use_up: impl Future<Output = Result<bool, Fault>>,
    ) -> Result<(Principal, String), Fault> {
        let visit = Visit::of(parts, Access::Public, "login".into());
        let found = self.authenticator.redeem_code(code, verifier, visit.address.map(|address| address.ip())).await;
        let (principal, token) = found.map_err(|refusal| self.refuse(&visit, &refusal))?;
        if !use_up.await? {
            let used = RefusalReason::LoginFailed.because("the code was used already: run `flamectl login` again");
            return Err(self.refuse(&visit, &used));
        }
        self.observer.admitted(&principal);
        log_login(&principal, "flamectl", None, visit.address);
        Ok((principal, token))
    }

    pub fn authorization_servers(&self) -> Vec<String> {
        self.authenticator.authorization_servers()
    }

    pub async fn scopes(&self) -> Vec<String> {
        self.authenticator.scopes().await
    }

    /// Like [`challenge`], but leads a client of MCP to its provider. Such clients read only the first scheme.
    pub(crate) fn challenge(&self, parts: &Parts, response: &mut Response<Body>, with_basic: bool) {
        match self.bearer_with_metadata(parts) {
            Some(bearer) if response.status() == http::StatusCode::UNAUTHORIZED => {
                for scheme in [bearer].into_iter().chain(with_basic.then_some(BASIC)) {
                    response.headers_mut().append(WWW_AUTHENTICATE, scheme);
                }
            }
            _ => challenge(response, with_basic),
        }
    }

    fn bearer_with_metadata(&self, parts: &Parts) -> Option<HeaderValue> {
        if !parts.uri.path().trim_end_matches('/').ends_with("/mcp") || self.authorization_servers().is_empty() {
            return None;
        }
        let own_url = self.own_url.as_ref()?;
        let metadata = format!("{}/.well-known/oauth-protected-resource/mcp", own_url(parts));
        HeaderValue::from_str(&format!("Bearer realm=\"flamestore\", resource_metadata=\"{metadata}\"")).ok()
    }

    pub fn providers(&self) -> Vec<Provider> {
        self.authenticator.providers()
    }

    /// Starts a login with OpenID Connect, as [`Authenticator::start_login`] does.
    ///
    /// # Errors
    /// If the provider is unknown, wrongly configured or down.
    pub async fn start_login(
        &self,
        parts: &Parts,
        provider: &str,
        redirect_uri: &str,
        next: &str,
        account: LoginAccount,
    ) -> Result<StartedLogin, Fault> {
        let started = self.authenticator.start_login(provider, redirect_uri, next, account).await;
        started.map_err(|refusal| self.refuse(&Visit::of(parts, Access::Public, "login".into()), &refusal))
    }

    pub async fn finish_login(&self, parts: &Parts, reply: &LoginReply) -> FinishedLogin {
        let finished = self.authenticator.finish_login(cookie(&parts.headers, LOGIN_COOKIE), reply).await;
        let visit = Visit::of(parts, Access::Public, "login".into());
        match &finished.session {
            Ok(session) => {
                self.observer.admitted(&session.principal);
                log_login(&session.principal, "browser", Some(&session.grants.join(", ")), visit.address);
                if let Some(detail) = session.warning.as_deref() {
                    let user = session.principal.full_name();
                    tracing::warn!(user = user.as_str(), detail, "a login may lack grants");
                }
            }
            Err(refusal) => _ = self.refuse(&visit, refusal),
        }
        finished
    }

    /// Checks a request, and attaches its tenants and its [`Requester`]. Removes its secrets, so that no handler can
    /// log or forward them.
    pub(crate) async fn admit(
        &self,
        tenancy: Tenancy,
        access: Access,
        route: Arc<str>,
        parts: &mut Parts,
    ) -> Result<Admission<'_>, Fault> {
        let visit = Visit::of(parts, access, route);
        let checked = self.identify(parts).await.and_then(|principal| {
            access.role().map_or(Ok(()), |role| principal.require(role))?;
            let tenants = tenants(&principal, access, tenancy, &parts.headers)?;
            Ok((principal, tenants))
        });
        let (principal, tenants) = checked.map_err(|refusal| self.refuse(&visit, &refusal))?;
        self.observer.admitted(&principal);
        for name in [AUTHORIZATION.as_str(), COOKIE.as_str(), DATADOG_KEY_HEADER, ID_TOKEN_HEADER] {
            parts.headers.remove(name);
        }
        let is_change = matches!(access, Access::Edit | Access::Manage | Access::Admin) && !parts.method.is_safe();
        let audit = is_change.then(|| Audit::start(&principal, tenants.as_ref().ok(), parts, visit.address));
        Tenants::attach(tenants, &mut parts.extensions);
        parts.extensions.insert(Requester::new(Some(principal.clone()), access, tenancy));
        Ok(Admission { gate: self, principal, visit, audit, is_cacheable: parts.method.is_safe() })
    }

    fn refuse(&self, visit: &Visit, refusal: &AuthRefusal) -> Fault {
        let request = visit.refused(refusal.credential.as_deref(), refusal.reason.as_str(), &refusal.message);
        self.observer.refused(&RefusedRequest { detail: refusal.detail.as_deref(), ..request });
        refusal.fault()
    }
}

fn presented(parts: &Parts) -> Presented<'_> {
    let connection = parts.extensions.get::<Connection>();
    Presented {
        headers: &parts.headers,
        certificate: connection.and_then(|connection| connection.certificate.as_deref()),
        session: cookie(&parts.headers, SESSION_COOKIE),
        address: connection.map(|connection| connection.address.ip()),
    }
}

/// The facts about a request that the log of refusals needs.
struct Visit {
    access: Access,
    route: Arc<str>,
    address: Option<SocketAddr>,
    user_agent: Option<HeaderValue>,
}

impl Visit {
    fn of(parts: &Parts, access: Access, route: Arc<str>) -> Self {
        let address = parts.extensions.get::<Connection>().map(|connection| connection.address);
        Visit { access, route, address, user_agent: parts.headers.get(USER_AGENT).cloned() }
    }

    fn refused<'a>(
        &'a self,
        credential: Option<&'a str>,
        reason: &'static str,
        message: &'a str,
    ) -> RefusedRequest<'a> {
        RefusedRequest {
            credential,
            reason,
            message,
            detail: None,
            access: self.access,
            route: &self.route,
            address: self.address,
            user_agent: self.user_agent.as_ref(),
        }
    }
}

/// A request that has passed the check and is being handled.
pub(crate) struct Admission<'a> {
    gate: &'a Gate,
    principal: Principal,
    visit: Visit,
    audit: Option<Audit>,
    is_cacheable: bool,
}

impl Admission<'_> {
    /// Records the result, and keeps shared caches from storing the response.
    pub(crate) fn finish(self, response: &mut Response<Body>) {
        if response.headers().get(ERROR_HEADER).is_some_and(|id| id == FaultId::NoTenant.as_str()) {
            let message = "the header X-Scope-OrgID must name one valid tenant";
            self.gate.observer.refused(&self.visit.refused(Some(self.principal.name()), NO_TENANT, message));
        }
        if let Some(audit) = self.audit {
            audit.finish(response);
        }
        if self.is_cacheable {
            let headers = response.headers_mut();
            headers.append(CACHE_CONTROL, HeaderValue::from_static("private"));
            headers.append(VARY, VARIES);
        }
    }
}

/// Returns the tenants of a request. The inner error is for a request without valid tenants. The handler reports it if
/// it needs a tenant.
fn tenants(
    principal: &Principal,
    access: Access,
    tenancy: Tenancy,
    headers: &HeaderMap,
) -> Result<Result<Tenants, Fault>, AuthRefusal> {
    let named = tenancy.read(headers);
    let role = match access.role() {
        Some(role) => Some(role).filter(|role| role.has_tenants()),
        None => any_role(principal, named.as_ref().ok()),
    };
    match (role, named) {
        (Some(role), Ok(named)) => principal.require_tenants(role, named.all()).map(|()| Ok(named)),
        (Some(role), Err(fault)) if headers.get_all(TENANT_HEADER).iter().all(HeaderValue::is_empty) => {
            Ok(principal.only_tenant(role).map(Tenants::one).ok_or(fault))
        }
        (None, Ok(_)) if tenancy == Tenancy::Several => {
            Ok(Err(Fault::new(Kind::Unauthenticated, "the role monitor has no tenants")))
        }
        (_, named) => Ok(named),
    }
}

/// Returns the role whose tenants count on a route for any role. Every role with tenants includes one of these two.
fn any_role(principal: &Principal, named: Option<&Tenants>) -> Option<AccessRole> {
    let held = || [AccessRole::Reader, AccessRole::Uploader].into_iter().filter(|role| principal.has(*role));
    let covers = |role: &AccessRole| named.is_some_and(|named| principal.require_tenants(*role, named.all()).is_ok());
    held().find(covers).or_else(|| held().next())
}

/// Returns the value of a cookie. Browsers send the cookie with the longest path first.
fn cookie<'a>(headers: &'a HeaderMap, name: &str) -> Option<&'a str> {
    // Cookies of other applications on this host can contain any bytes.
    let cookies = headers.get_all(COOKIE).into_iter().flat_map(|line| line.as_bytes().split(|byte| *byte == b';'));
    let mut cookies = cookies.filter_map(|cookie| str::from_utf8(cookie.trim_ascii()).ok());
    cookies.find_map(|cookie| cookie.strip_prefix(name)?.strip_prefix('=')).filter(|value| !value.is_empty())
}

/// Adds the authentication schemes to a response with status 401. `Basic` makes a browser open its own dialog.
pub fn challenge(response: &mut Response<Body>, with_basic: bool) {
    if response.status() == http::StatusCode::UNAUTHORIZED {
        for scheme in with_basic.then_some(BASIC).into_iter().chain([BEARER]) {
            response.headers_mut().append(WWW_AUTHENTICATE, scheme);
        }
    }
}

/// Whether a browser has sent the request. Over plain HTTP, only its name shows that.
pub(crate) fn is_browser(headers: &HeaderMap) -> bool {
    headers.contains_key("sec-fetch-site")
        || headers.get(USER_AGENT).is_some_and(|agent| agent.as_bytes().starts_with(b"Mozilla/"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_session_is_found_among_other_cookies() {
        let found = |lines: &[&[u8]]| {
            let lines = lines.iter().map(|line| (COOKIE, HeaderValue::from_bytes(line).unwrap()));
            cookie(&HeaderMap::from_iter(lines), SESSION_COOKIE).map(str::to_owned)
        };
        assert_eq!(found(&[b"a=\xff; flamestore_session=one;flamestore_session=two"]).as_deref(), Some("one"));
        assert_eq!(found(&[b"a=b", b"flamestore_session=one"]).as_deref(), Some("one"));
        assert_eq!(found(&[b"flamestore_session_2=a; my_flamestore_session=b; flamestore_session="]), None);
    }
}
