use std::path::PathBuf;
use std::sync::Arc;

use base64::Engine;
use base64::prelude::BASE64_STANDARD;
use flamestore_auth::{
    AuthRefusal, AuthSettings, Authenticator, CallIssuer, Presented, Principal, RefusalReason, token_sha256,
};
use flamestore_clock::ManualClock;
use flamestore_model::TenantId;
use http::HeaderMap;
use tempfile::TempDir;

/// 2027-01-01T00:00:00Z, in seconds.
pub(crate) const NOW: i64 = 1_798_761_600;
pub(crate) const FILE: &str = "credentials.yaml";

/// A directory with credentials, and a clock.
pub(crate) struct Site {
    dir: TempDir,
    pub clock: Arc<ManualClock>,
}

impl Site {
    pub(crate) fn new(credentials: &str) -> Site {
        let site = Site { dir: tempfile::tempdir().unwrap(), clock: ManualClock::at_nanos(NOW * 1_000_000_000) };
        site.write(FILE, credentials);
        site
    }

    pub(crate) fn write(&self, name: &str, content: impl AsRef<[u8]>) -> PathBuf {
        let path = self.dir.path().join(name);
        std::fs::write(&path, content).unwrap();
        path
    }

    pub(crate) fn settings(&self) -> AuthSettings {
        let file = self.dir.path().join(FILE);
        let call: CallIssuer = Arc::new(|_| Box::pin(async { Err("no network".into()) }));
        AuthSettings {
            file,
            session_key_file: None,
            external_url: String::new(),
            multitenancy: true,
            clock: self.clock.clone(),
            call,
        }
    }

    #[track_caller]
    pub(crate) fn start(&self) -> Authenticator {
        Authenticator::load(self.settings()).unwrap()
    }
}

/// Returns a file with the credential `a`, a writer of the tenant `a`.
pub(crate) fn one_writer(secrets: &str) -> String {
    format!("credentials:\n  - name: a\n    roles: [writer]\n    tenants: [a]\n    secrets: [{secrets}]\n")
}

pub(crate) fn sha256(token: &str) -> String {
    format!("sha256: {}", token_sha256(token))
}

pub(crate) fn bcrypt(password: &str) -> String {
    format!("bcrypt: {}", bcrypt::hash(password, 4).unwrap())
}

pub(crate) fn tenants(names: &[&str]) -> Vec<TenantId> {
    names.iter().map(|name| TenantId::parse(name).unwrap()).collect()
}

pub(crate) type Outcome = Result<Principal, AuthRefusal>;

/// Returns `name/method/secret` of a principal, or the reason of a refusal.
pub(crate) fn brief(outcome: Outcome) -> Result<String, RefusalReason> {
    outcome.map(|p| format!("{}/{}/{}", p.name(), p.method().as_str(), p.secret())).map_err(|refusal| refusal.reason)
}

#[derive(Default)]
pub(crate) struct Request {
    pub headers: HeaderMap,
    pub certificate: Option<Vec<u8>>,
    pub session: Option<String>,
}

impl Request {
    pub(crate) fn header(mut self, name: &'static str, value: &str) -> Self {
        self.headers.append(name, value.parse().unwrap());
        self
    }

    pub(crate) async fn to(&self, authenticator: &Authenticator) -> Outcome {
        let certificate = self.certificate.as_deref();
        let session = self.session.as_deref();
        authenticator.authenticate(Presented { headers: &self.headers, certificate, session, address: None }).await
    }
}

pub(crate) fn bearer(token: &str) -> Request {
    Request::default().header("authorization", &format!("Bearer {token}"))
}

pub(crate) fn basic(name: &str, password: &str) -> Request {
    let pair = BASE64_STANDARD.encode(format!("{name}:{password}"));
    Request::default().header("authorization", &format!("Basic {pair}"))
}

pub(crate) fn session(cookie: &str) -> Request {
    Request { session: Some(cookie.to_owned()), ..Request::default() }
}
