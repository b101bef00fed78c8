//! A credentials file, an issuer of JWTs, and the headers of each kind of credential.

use std::fs;

use flamestore_auth::token_sha256;
use flamestore_clock::{Clock, SystemClock};
use flamestore_tests::{Client, Server, base64};
use ring::rand::SystemRandom;
use ring::signature::{Ed25519KeyPair, KeyPair};
use serde_json::{Value, json};
use tempfile::TempDir;

use super::wire::{Headers, header};

pub(super) const SESSION: &str = "/api/v1/session";
pub(super) const ISSUER: &str = "https://login.example";
pub(super) const ROLES: [&str; 7] = ["writer", "uploader", "reader", "editor", "manager", "monitor", "admin"];

pub(super) fn now() -> i64 {
    SystemClock::default().now_millis() / 1000
}

pub(super) fn token(name: &str) -> String {
    format!("token-of-{name}-0123456789abcdef")
}

pub(super) fn password(name: &str) -> String {
    format!("pass: wörd of {name}")
}

/// Returns the entry of a credential whose secret is its [`token`]. Without tenants it has all.
pub(super) fn credential(name: &str, role: &str, tenants: &[&str]) -> Value {
    let mut entry = json!({ "name": name, "roles": [role], "secrets": [{ "sha256": token_sha256(&token(name)) }] });
    match (role, tenants) {
        ("monitor", _) => {}
        (_, []) => entry["all_tenants"] = json!(true),
        _ => entry["tenants"] = json!(tenants),
    }
    entry
}

/// Adds the [`password`] of a credential as another secret.
pub(super) fn with_password(mut entry: Value) -> Value {
    let hash = bcrypt::hash(password(entry["name"].as_str().unwrap()), 4).unwrap();
    entry["secrets"].as_array_mut().unwrap().push(json!({ "bcrypt": hash }));
    entry
}

pub(super) fn bearer(token: &str) -> Headers {
    vec![("authorization", format!("Bearer {token}"))]
}

pub(super) fn basic(name: &str, secret: &str) -> Headers {
    vec![("authorization", format!("Basic {}", base64(format!("{name}:{secret}").as_bytes())))]
}

pub(super) fn log_in(client: &Client, name: &str, secret: &str) -> http::Response<Vec<u8>> {
    let form = json!({ "name": name, "secret": secret }).to_string();
    client.exchange(SESSION, "application/json", &[], form.as_bytes()).unwrap()
}

/// Returns the value of `Cookie` after a login.
pub(super) fn cookie(login: &http::Response<Vec<u8>>) -> String {
    assert_eq!(login.status(), 200, "{}", String::from_utf8_lossy(login.body()));
    header(login, "set-cookie").split(';').next().unwrap().to_owned()
}

/// A directory with a credentials file and the keys of an issuer.
pub(super) struct AuthFiles {
    dir: TempDir,
    key: Ed25519KeyPair,
}

impl AuthFiles {
    pub(super) fn new(content: &Value) -> AuthFiles {
        let pkcs8 = Ed25519KeyPair::generate_pkcs8(&SystemRandom::new()).unwrap();
        let files =
            AuthFiles { dir: tempfile::tempdir().unwrap(), key: Ed25519KeyPair::from_pkcs8(pkcs8.as_ref()).unwrap() };
        files.write("keys.json", &files.keys());
        files.set(content);
        files
    }

    pub(super) fn keys(&self) -> String {
        let key =
            json!({ "kty": "OKP", "crv": "Ed25519", "kid": "1", "x": base64_url(self.key.public_key().as_ref()) });
        json!({ "keys": [key] }).to_string()
    }

    pub(super) fn set(&self, content: &Value) {
        self.write("credentials.yaml", &content.to_string());
    }

    /// Replaces a file atomically. Returns its path.
    pub(super) fn write(&self, name: &str, text: &str) -> String {
        let (new, path) = (self.dir.path().join("new"), self.dir.path().join(name));
        fs::write(&new, text).and_then(|()| fs::rename(&new, &path)).unwrap();
        path.display().to_string()
    }

    /// Returns the flags for credentials and multi-tenancy.
    pub(super) fn flags(&self) -> Vec<String> {
        let file = self.dir.path().join("credentials.yaml");
        vec![format!("-auth.file={}", file.display()), "-auth.multitenancy-enabled=true".into()]
    }

    pub(super) fn start(&self, more: &[&str]) -> Server {
        Server::start(&self.flags().iter().map(String::as_str).chain(more.iter().copied()).collect::<Vec<_>>())
    }

    /// Returns a JWT of [`ISSUER`] for the audience `flamestore`.
    pub(super) fn jwt(&self, groups: &[&str], expires: i64) -> String {
        let claims = json!({ "iss": ISSUER, "aud": "flamestore", "sub": "alice", "exp": expires, "groups": groups });
        let parts = [json!({ "alg": "EdDSA", "kid": "1" }), claims].map(|part| base64_url(part.to_string().as_bytes()));
        let signed = parts.join(".");
        format!("{signed}.{}", base64_url(self.key.sign(signed.as_bytes()).as_ref()))
    }
}

/// Returns the entry of [`ISSUER`]. Each credential becomes a grant for the group with its name.
pub(super) fn issuer(keys: &str, credentials: &[Value]) -> Value {
    let grant = |entry: &Value| {
        let mut grant = json!({ "claim": "groups", "has": entry["name"], "roles": entry["roles"] });
        for key in ["tenants", "all_tenants"].into_iter().filter(|key| !entry[key].is_null()) {
            grant[key] = entry[key].clone();
        }
        grant
    };
    let grants: Vec<Value> = credentials.iter().map(grant).collect();
    json!({ "issuer": ISSUER, "audiences": ["flamestore"], "keys": keys, "grants": grants })
}

fn base64_url(bytes: &[u8]) -> String {
    base64(bytes).replace('+', "-").replace('/', "_").replace('=', "")
}

/// Returns the value of a series, or 0 if it does not exist.
pub(super) fn metric(client: &Client, series: &str) -> i64 {
    let metrics = client.get("/metrics").unwrap();
    metrics.lines().find_map(|line| line.strip_prefix(series)?.trim().parse().ok()).unwrap_or(0)
}
