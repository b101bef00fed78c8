//! The CPU time of checking the credentials of one request, in a file with 1,000 credentials.

use std::fmt::Write as _;
use std::sync::Arc;

use base64::Engine;
use base64::prelude::BASE64_STANDARD;
use divan::Bencher;
use flamestore_auth::{AccessRole, AuthSettings, Authenticator, Presented, new_token, token_sha256};
use flamestore_clock::SystemClock;
use flamestore_model::TenantId;
use futures::FutureExt;
use http::HeaderMap;
use http::header::AUTHORIZATION;

fn main() {
    divan::main();
}

/// Measures the check of secret, role and tenant. `header` gets the token, and `is_valid` is the expected result.
fn check(bencher: Bencher, header: fn(&str) -> String, is_valid: bool) {
    let token = new_token().unwrap();
    let password = bcrypt::hash("password", 10).unwrap();
    let mut text = "credentials:\n".to_owned();
    let mut add = |name: &str, secrets: &str| {
        writeln!(text, "- {{name: {name}, roles: [writer], tenants: [{name}], secrets: [{secrets}]}}").unwrap();
    };
    add("shop", &format!("{{sha256: {}}}, {{bcrypt: {password}}}", token_sha256(&token)));
    for i in 1..1000 {
        add(&format!("team-{i}"), &format!("{{sha256: {}}}", token_sha256(&i.to_string())));
    }
    let file = tempfile::NamedTempFile::new().unwrap();
    std::fs::write(&file, text).unwrap();
    let authenticator = Authenticator::load(AuthSettings {
        file: file.path().into(),
        session_key_file: None,
        external_url: String::new(),
        multitenancy: true,
        clock: Arc::new(SystemClock::default()),
        call: Arc::new(|_| Box::pin(async { Err("no issuers".into()) })),
    })
    .unwrap();

    let headers = HeaderMap::from_iter([(AUTHORIZATION, header(&token).parse().unwrap())]);
    let request = Presented { headers: &headers, certificate: None, session: None, address: None };
    let tenants = [TenantId::parse("shop").unwrap()];
    // The first request fills the cache of passwords.
    let first = tokio::runtime::Runtime::new().unwrap().block_on(authenticator.authenticate(request));
    assert_eq!(first.is_ok(), is_valid);
    bencher.bench_local(|| {
        let principal = authenticator.authenticate(divan::black_box(request)).now_or_never().expect("no waiting");
        principal.and_then(|principal| principal.require_tenants(AccessRole::Writer, &tenants))
    });
}

fn basic(password: &str) -> String {
    format!("Basic {}", BASE64_STANDARD.encode(format!("shop:{password}")))
}

#[divan::bench]
fn bearer_token(bencher: Bencher) {
    check(bencher, |token| format!("Bearer {token}"), true);
}

#[divan::bench]
fn basic_token(bencher: Bencher) {
    check(bencher, basic, true);
}

#[divan::bench]
fn cached_password(bencher: Bencher) {
    check(bencher, |_| basic("password"), true);
}

#[divan::bench]
fn repeated_wrong_password(bencher: Bencher) {
    check(bencher, |_| basic("wrong"), false);
}
