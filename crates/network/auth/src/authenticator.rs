//! The order in which the credentials of a request are checked.

mod handover;

use std::collections::HashMap;
use std::fmt;
use std::net::IpAddr;
use std::sync::Arc;
use std::time::Duration;

use arc_swap::ArcSwap;
use flamestore_model::Fault;
use parking_lot::Mutex;

pub use self::handover::CODE_LIFETIME;
use self::handover::TOKEN_PREFIX;
use crate::credentials::{Credential, Credentials};
use crate::error::CredentialsError;
use crate::issuer::Issuer;
use crate::jwt::{Jwt, invalid};
use crate::login::{FinishedLogin, Login, LoginAccount, LoginReply, Provider, StartedLogin};
use crate::logout::Logouts;
use crate::passwords::{Attempt, Passwords};
use crate::presented::{Authorization, Presented};
use crate::principal::{AuthMethod, Principal};
use crate::refusal::{AuthRefusal, RefusalReason};
use crate::secret::{MAX_TOKEN_BYTES, Secret, Verifier, sha256};
use crate::session::{Opened, Purpose, SESSION_LIFETIME, SealedCookie};
use crate::settings::AuthSettings;

/// A secret is revoked if its file is empty or absent for this long. A file that is being replaced is so for a moment.
pub const REVOKE_AFTER: Duration = Duration::from_secs(5);

/// Checks requests against the last valid content of the credentials file.
pub struct Authenticator {
    settings: AuthSettings,
    credentials: ArcSwap<Credentials>,
    /// The monotonic times since which files of secrets are empty or absent. The lock also keeps a slow reload from
    /// replacing the result of a later one.
    blank_since: Mutex<HashMap<String, u64>>,
    passwords: Arc<Passwords>,
    logouts: Option<Arc<dyn Logouts>>,
}

impl fmt::Debug for Authenticator {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Authenticator").field("file", &self.settings.file).finish_non_exhaustive()
    }
}

/// Issuers with a login come first.
fn authorization_servers(credentials: &Credentials) -> Vec<&Issuer> {
    let mut issuers: Vec<_> = credentials.issuers.iter().filter(|issuer| issuer.is_authorization_server()).collect();
    issuers.sort_by_key(|issuer| issuer.login.is_none());
    issuers
}

impl Authenticator {
    /// Reads the credentials file and the files that it names. This blocks.
    ///
    /// # Errors
    /// A file is missing or invalid.
    pub fn load(settings: AuthSettings) -> Result<Self, CredentialsError> {
        let loaded = Credentials::load(&settings, &Credentials::default())?;
        if let Some(error) = loaded.blank_files.values().next() {
            return Err(error.clone());
        }
        let credentials = ArcSwap::from_pointee(loaded);
        let passwords = Passwords::new()?;
        Ok(Authenticator { settings, credentials, blank_since: Mutex::default(), passwords, logouts: None })
    }

    /// Lets [`Authenticator::log_out`] end sessions.
    #[must_use]
    pub fn with_logouts(self, logouts: Arc<dyn Logouts>) -> Self {
        Authenticator { logouts: Some(logouts), ..self }
    }

    /// Reads all files again, and returns whether their content has changed. This blocks.
    ///
    /// # Errors
    /// A file is missing or invalid. The previous credentials then stay in force. The empty or absent file of a secret is
    /// an error only for [`REVOKE_AFTER`]; then the secret is left out.
    pub fn reload(&self) -> Result<bool, CredentialsError> {
        let mut blank_since = self.blank_since.lock();
        let clock = &self.settings.clock;
        let previous = self.credentials.load_full();
        let loaded = Credentials::load(&self.settings, &previous)?;
        let since = |path: &String| blank_since.get(path).copied().unwrap_or_else(|| clock.monotonic_nanos());
        *blank_since = loaded.blank_files.keys().map(|path| (path.clone(), since(path))).collect();
        if let Some((_, error)) =
            loaded.blank_files.iter().find(|(path, _)| clock.since(blank_since[*path]) < REVOKE_AFTER)
        {
            return Err(error.clone());
        }
        let has_changed = loaded.fingerprint != previous.fingerprint;
        if has_changed {
            self.credentials.store(Arc::new(loaded));
        }
        Ok(has_changed)
    }

    /// Returns whether a secret is revoked because its file is empty or absent. A start would fail.
    pub fn lacks_secrets(&self) -> bool {
        !self.credentials.load().blank_files.is_empty()
    }

    /// Returns the problems that do not make the file invalid.
    pub fn warnings(&self) -> Vec<String> {
        self.credentials.load().warnings.clone()
    }

    /// Identifies the sender of a request. The first of these counts: `Authorization`, `X-Id-Token`, a certificate that
    /// the file names, the session, and anonymous access.
    ///
    /// # Errors
    /// The credentials are missing or wrong, or cannot be checked now. Wrong credentials never get anonymous access.
    pub async fn authenticate(&self, request: Presented<'_>) -> Result<Principal, AuthRefusal> {
        let credentials = self.credentials.load_full();
        let check = self.check(&credentials, request.address);
        let id_token = || if credentials.issuers.is_empty() { Ok(None) } else { request.id_token() };
        match request.authorization()? {
            Some(Authorization::Basic { name, password }) => {
                return Ok(check.basic(&name, &password).await?.principal());
            }
            Some(Authorization::Bearer(token)) => {
                if let Some(found) = check.token(token) {
                    return Ok(found.unexpired(check.now_ms)?.principal());
                }
                return match token.strip_prefix(TOKEN_PREFIX.as_bytes()) {
                    Some(sealed) => check.session_token(sealed, self.token_purpose()).await,
                    None => check.bearer_jwt(token, id_token()?).await,
                };
            }
            None => {}
        }
        if let Some(token) = id_token()? {
            return check.id_token(token).await;
        }
        if let Some(credential) =
            request.certificate_names().iter().find_map(|name| credentials.by_certificate.get(name))
        {
            return Ok(credential.principal(AuthMethod::Certificate, None));
        }
        if let Some(cookie) = request.session {
            return check.session(cookie, Purpose::Cookie).await;
        }
        credentials.anonymous.clone().ok_or_else(|| {
            let note = if request.certificate.is_some() { "; no credential names the client certificate" } else { "" };
            RefusalReason::Missing.because(format!("no credentials: send a token, or a name and a password{note}"))
        })
    }

    /// Starts a session, and returns the value of its cookie. With a token, the name may be empty.
    ///
    /// # Errors
    /// The secret is wrong or expired, or cannot be checked now.
    pub async fn login(
        &self,
        name: &str,
        secret: &str,
        address: Option<IpAddr>,
    ) -> Result<(Principal, String), AuthRefusal> {
        let credentials = self.credentials.load_full();
        let check = self.check(&credentials, address);
        let secret = secret.as_bytes();
        if secret.len() > MAX_TOKEN_BYTES {
            return Err(RefusalReason::Malformed.because(format!("the secret has more than {MAX_TOKEN_BYTES} bytes")));
        }
        let found = match name {
            "" => check.token(secret).ok_or_else(unknown_token)?.unexpired(check.now_ms)?,
            name => check.basic(name, secret).await?,
        };
        let cookie = credentials.sessions.seal(
            &found.credential.name,
            &found.secret.verifier,
            secret,
            check.now_ms,
            SESSION_LIFETIME,
        );
        let cookie = cookie.ok_or_else(|| RefusalReason::Busy.because("the session cannot be started: try again"))?;
        Ok((found.credential.principal(AuthMethod::Session, Some(found.secret)), cookie))
    }

    /// Ends the session of the cookie, and that of a token of `flamectl login`. Other credentials have no session.
    ///
    /// # Errors
    /// A session cannot be checked now, or its end cannot be recorded.
    pub async fn log_out(&self, request: Presented<'_>) -> Result<(), Fault> {
        let Some(logouts) = &self.logouts else { return Ok(()) };
        let credentials = self.credentials.load_full();
        let check = self.check(&credentials, request.address);
        let token = match request.authorization() {
            Ok(Some(Authorization::Bearer(token))) => {
                str::from_utf8(token).unwrap_or_default().strip_prefix(TOKEN_PREFIX)
            }
            _ => None,
        };
        for (sealed, purpose) in [(request.session, Purpose::Cookie), (token, self.token_purpose())] {
            let Some(sealed) = sealed else { continue };
            match check.open(sealed, purpose).await {
                Ok(session) => logouts.add(session.id).await?,
                Err(refusal) if refusal.reason == RefusalReason::SessionEnded => {}
                Err(refusal) => return Err(refusal.fault()),
            }
        }
        Ok(())
    }

    /// Returns the providers for a login with OpenID Connect.
    pub fn providers(&self) -> Vec<Provider> {
        let credentials = self.credentials.load();
        credentials.issuers.iter().filter_map(|issuer| Some(issuer.login.as_ref()?.provider.clone())).collect()
    }

    /// Returns the issuers at which a client can get a JWT. Clients take the first one.
    pub fn authorization_servers(&self) -> Vec<String> {
        authorization_servers(&self.credentials.load()).into_iter().map(|issuer| issuer.name.to_string()).collect()
    }

    /// Returns the scopes for which a client should ask the first of these issuers.
    pub async fn scopes(&self) -> Vec<String> {
        let credentials = self.credentials.load_full();
        match authorization_servers(&credentials).first() {
            Some(issuer) => issuer.scopes().await,
            None => Vec::new(),
        }
    }

    /// Starts a login at a provider, which sends the browser back to `redirect_uri`. The end of the login returns `next`.
    ///
    /// # Errors
    /// The provider is unknown, wrongly configured or down.
    pub async fn start_login(
        &self,
        provider: &str,
        redirect_uri: &str,
        next: &str,
        account: LoginAccount,
    ) -> Result<StartedLogin, AuthRefusal> {
        let credentials = self.credentials.load_full();
        let login = Login::find(&credentials, provider, self.settings.clock.now_millis());
        let login = login.ok_or_else(|| RefusalReason::LoginFailed.because("auth.file has no such provider"))?;
        login.start(redirect_uri, next, account).await.map_err(|refusal| login.refused(refusal))
    }

    /// Checks the reply of a provider. `attempt` is the cookie of the start, which any process may have made.
    pub async fn finish_login(&self, attempt: Option<&str>, reply: &LoginReply) -> FinishedLogin {
        let credentials = self.credentials.load_full();
        Login::finish(&credentials, attempt, reply, self.settings.clock.now_millis()).await
    }

    fn check<'a>(&'a self, credentials: &'a Credentials, address: Option<IpAddr>) -> Check<'a> {
        let now_ms = self.settings.clock.now_millis();
        Check { credentials, passwords: &self.passwords, logouts: self.logouts.as_deref(), address, now_ms }
    }
}

fn unknown_token() -> AuthRefusal {
    RefusalReason::UnknownToken.because("unknown token")
}

/// A secret that the caller knows.
#[derive(Clone, Copy)]
struct Found<'a> {
    credential: &'a Credential,
    secret: &'a Secret,
}

impl Found<'_> {
    fn unexpired(self, now_ms: i64) -> Result<Self, AuthRefusal> {
        if !self.secret.has_expired(now_ms) {
            return Ok(self);
        }
        let name = &self.credential.name;
        Err(RefusalReason::Expired.because(format!("this secret of the credential {name} has expired")).of(name))
    }

    fn principal(self) -> Principal {
        let method = if self.secret.password_hash().is_some() { AuthMethod::Password } else { AuthMethod::Token };
        self.credential.principal(method, Some(self.secret))
    }
}

/// The check of one request, with one version of the credentials and one time.
struct Check<'a> {
    credentials: &'a Credentials,
    passwords: &'a Arc<Passwords>,
    logouts: Option<&'a dyn Logouts>,
    address: Option<IpAddr>,
    now_ms: i64,
}

impl<'a> Check<'a> {
    /// The time of the lookup depends only on the hash, which reveals nothing about a token.
    fn token(&self, token: &[u8]) -> Option<Found<'a>> {
        let hash = sha256(token);
        let credential = self.credentials.by_token.get(&hash)?;
        let equal = credential.secrets.iter().filter(|secret| secret.verifier == Verifier::Token(hash));
        Some(Found { credential, secret: equal.min_by_key(|secret| secret.has_expired(self.now_ms))? })
    }

    async fn basic(&self, name: &str, password: &[u8]) -> Result<Found<'a>, AuthRefusal> {
        if let Some(found) = self.token(password).filter(|found| *found.credential.name == *name) {
            return found.unexpired(self.now_ms);
        }
        let named = self.credentials.by_name.get(name);
        let refusal = match self.password(name, password).await {
            Ok(Some(found)) => return found.unexpired(self.now_ms),
            Ok(None) => RefusalReason::WrongPassword.because("wrong name or password"),
            Err(busy) => busy,
        };
        Err(AuthRefusal { credential: named.map(|credential| Arc::clone(&credential.name)), ..refusal })
    }

    /// A name without a password is checked against the hashes of another name, so that the time does not reveal names.
    async fn password(&self, name: &str, password: &[u8]) -> Result<Option<Found<'a>>, AuthRefusal> {
        let own = self.credentials.by_name.get(name).filter(|credential| credential.has_password());
        let Some(credential) = own.or_else(|| self.passwords.pick(name, &self.credentials.with_password)) else {
            return Ok(None);
        };
        let attempt = |hash| Attempt { name, password, hash, is_decoy: own.is_none(), address: self.address };
        let hashes = credential.secrets.iter().filter_map(|secret| Some((secret, attempt(secret.password_hash()?))));
        let mut attempts: Vec<_> = hashes.collect();
        // The cached hash is first, so that a known password never waits for the check of another hash.
        attempts.sort_by_cached_key(|(secret, attempt)| {
            (secret.has_expired(self.now_ms), !self.passwords.is_known(*attempt))
        });
        for (secret, attempt) in attempts {
            if self.passwords.check(attempt).await? {
                return Ok(Some(Found { credential, secret }));
            }
        }
        Ok(None)
    }

    /// Grafana's access token may be opaque, or meant for another audience. Its ID token counts then.
    async fn bearer_jwt(&self, token: &[u8], id_token: Option<&[u8]>) -> Result<Principal, AuthRefusal> {
        let verified = match Jwt::parse(token) {
            Some(jwt) => self.jwt(&jwt).await,
            None => Err(unknown_token()),
        };
        match (verified, id_token) {
            (Err(first), Some(id_token)) => self
                .id_token(id_token)
                .await
                .map_err(|second| if first.kind().invites_retry() { first } else { second }),
            (verified, _) => verified,
        }
    }

    async fn id_token(&self, token: &[u8]) -> Result<Principal, AuthRefusal> {
        self.jwt(&Jwt::parse(token).ok_or_else(|| invalid("X-Id-Token is not a signed JWT"))?).await
    }

    async fn jwt(&self, jwt: &Jwt<'_>) -> Result<Principal, AuthRefusal> {
        let issuer = self.credentials.issuers.iter().find(|issuer| Some(&*issuer.name) == jwt.issuer());
        let issuer = issuer.ok_or_else(|| invalid("`iss` is none of the issuers in the credentials file"))?;
        issuer.verify(jwt, self.now_ms).await.map_err(|refusal| refusal.of(&issuer.name))
    }

    async fn session(&self, cookie: &str, purpose: Purpose) -> Result<Principal, AuthRefusal> {
        let Opened { content: principal, id } = self.open(cookie, purpose).await?;
        if let Some(logouts) = self.logouts
            && logouts.contains(id).await
        {
            return Err(RefusalReason::SessionEnded
                .because("the session was logged out: log in again")
                .of(&principal.name));
        }
        Ok(principal)
    }

    /// Checks a session, except whether it was logged out.
    async fn open(&self, cookie: &str, purpose: Purpose) -> Result<Opened<Principal>, AuthRefusal> {
        // A token of another installation cannot be told from one whose secret was replaced: neither decrypts.
        let message = match purpose {
            Purpose::Token { .. } => {
                "the token is of another installation, or its session or grant has ended: check the URL, or log in again"
            }
            Purpose::Cookie | Purpose::Code { .. } => "the session has ended: log in again",
        };
        let ended = || RefusalReason::SessionEnded.because(message);
        let cookie = SealedCookie::parse_as(cookie, purpose).ok_or_else(ended)?;
        if let Some(session) = Login::resume(self.credentials, &cookie, self.now_ms) {
            return Ok(session);
        }
        let credential = self.credentials.by_name.get(cookie.name.as_str()).ok_or_else(ended)?;
        for secret in credential.secrets.iter().filter(|secret| !secret.has_expired(self.now_ms)) {
            let opened = self.credentials.sessions.open(&cookie, &secret.verifier, self.now_ms, SESSION_LIFETIME);
            let Some(Opened { content: sent, id }) = opened else { continue };
            let is_right = match &secret.verifier {
                Verifier::Token(hash) => sha256(&sent) == *hash,
                Verifier::Password(hash) => {
                    let name = &*credential.name;
                    let address = self.address;
                    self.passwords.check(Attempt { name, password: &sent, hash, is_decoy: false, address }).await?
                }
            };
            if is_right {
                return Ok(Opened { content: credential.principal(AuthMethod::Session, Some(secret)), id });
            }
        }
        Err(ended().of(&credential.name))
    }
}

#[cfg(test)]
mod tests {
    use flamestore_clock::ManualClock;

    use super::*;
    use crate::secret::token_sha256;

    #[tokio::test]
    async fn the_hashes_in_the_file_do_not_suffice_to_make_a_session() {
        let file = tempfile::NamedTempFile::new().unwrap();
        let token = token_sha256("right");
        let password = bcrypt::hash("right", 4).unwrap();
        let secrets = format!("[{{sha256: {token}}}, {{bcrypt: {password}}}]");
        std::fs::write(&file, format!("credentials: [{{name: a, roles: [admin], secrets: {secrets}}}]")).unwrap();
        let authenticator = Authenticator::load(AuthSettings {
            file: file.path().into(),
            session_key_file: None,
            external_url: String::new(),
            multitenancy: false,
            clock: ManualClock::at_nanos(0),
            call: Arc::new(|_| Box::pin(async { Err(String::new()) })),
        })
        .unwrap();
        let credentials = authenticator.credentials.load_full();
        for secret in &credentials.by_name["a"].secrets {
            for sent in ["right", "guess", &token, &password] {
                let cookie =
                    credentials.sessions.seal("a", &secret.verifier, sent.as_bytes(), 0, SESSION_LIFETIME).unwrap();
                let session = authenticator.check(&credentials, None).session(&cookie, Purpose::Cookie).await;
                assert_eq!(session.is_ok(), sent == "right", "{sent}");
            }
        }
    }
}
