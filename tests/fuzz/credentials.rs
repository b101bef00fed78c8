//! JWTs, key sets, session cookies and login codes. No changed example may be accepted in place of a valid one.

use std::sync::{Arc, LazyLock};

use base64::Engine;
use base64::prelude::BASE64_URL_SAFE_NO_PAD as BASE64;
use flamestore_auth::{AuthSettings, Authenticator, ID_TOKEN_HEADER, Principal, token_sha256};
use flamestore_clock::ManualClock;
use flamestore_rpc::{AccessObserver, Gate, RefusedRequest};
use ring::signature::Ed25519KeyPair;
use serde_json::{Value, json};

const NOW_SECONDS: i64 = 1_795_000_000;
const KEYS: &[u8] = include_bytes!("seeds/key_set/keys.json");
const VALID_JWT: &[u8] = include_bytes!("seeds/jwt/valid");
const FORGED_JWTS: [&[u8]; 2] = [include_bytes!("seeds/jwt/es256"), include_bytes!("seeds/jwt/rs256")];
const VALID_COOKIE: &[u8] = include_bytes!("seeds/cookie/valid");

/// The private part of the first of `KEYS`.
static SIGNER: LazyLock<Ed25519KeyPair> =
    LazyLock::new(|| Ed25519KeyPair::from_seed_unchecked(&[7; 32]).expect("a key"));

static GATE: LazyLock<Gate> = LazyLock::new(|| {
    let gate = gate(KEYS).expect("valid credentials");
    assert!(accepts(&gate, ID_TOKEN_HEADER, VALID_JWT) && accepts(&gate, "cookie", VALID_COOKIE));
    gate
});

struct Silent;

impl AccessObserver for Silent {
    fn admitted(&self, _: &Principal) {}
    fn refused(&self, _: &RefusedRequest<'_>) {}
    fn refused_peer(&self, _: &RefusedRequest<'_>) {}
}

fn gate(keys: &[u8]) -> Option<Gate> {
    let dir = tempfile::tempdir_in("/dev/shm").or_else(|_| tempfile::tempdir()).expect("a folder");
    let grants = [("groups", "perf"), ("scope", "read"), ("kubernetes.io.namespace", "shop")];
    let grants = grants.map(|(claim, has)| json!({ "claim": claim, "has": has, "roles": ["reader"] }));
    let credentials = json!({
        "credentials": [{ "name": "a", "roles": ["reader"], "secrets": [{ "sha256": token_sha256("token") }] }],
        "issuers": [{ "issuer": "idp", "audiences": ["app"], "keys": "keys", "grants": grants }],
    });
    let file = dir.path().join("credentials");
    std::fs::write(&file, credentials.to_string()).and(std::fs::write(dir.path().join("keys"), keys)).expect("files");
    let authenticator = Authenticator::load(AuthSettings {
        file,
        session_key_file: None,
        external_url: String::new(),
        multitenancy: false,
        clock: ManualClock::at_nanos(NOW_SECONDS * 1_000_000_000),
        call: Arc::new(|_| unreachable!("the keys are in a file")),
    });
    Some(Gate::new(Arc::new(authenticator.ok()?), Arc::new(Silent)))
}

/// Each line is a value of the header.
fn accepts(gate: &Gate, header: &str, lines: &[u8]) -> bool {
    let request =
        lines.split(|b| *b == b'\n').fold(http::Request::get("/"), |request, line| request.header(header, line));
    request.body(()).is_ok_and(|request| futures::executor::block_on(gate.identify(&request.into_parts().0)).is_ok())
}

fn contains(bytes: &[u8], part: &[u8]) -> bool {
    bytes.windows(part.len()).any(|window| window == part)
}

pub(super) fn jwt(bytes: &[u8]) {
    assert!(!accepts(&GATE, ID_TOKEN_HEADER, bytes) || contains(bytes, VALID_JWT));
}

/// The first line is the header, and the rest are the claims. They get a right signature, so that grants are reached.
pub(super) fn signed_jwt(bytes: &[u8]) {
    let (header, claims) = bytes.split_at(bytes.iter().position(|b| *b == b'\n').unwrap_or(0));
    let signed = format!("{}.{}", BASE64.encode(header), BASE64.encode(claims));
    let bearer = format!("Bearer {signed}.{}", BASE64.encode(SIGNER.sign(signed.as_bytes())));
    if accepts(&GATE, "authorization", bearer.as_bytes()) {
        let claims: Value = serde_json::from_slice(claims).expect("accepted claims are JSON");
        let audiences = claims["aud"].as_array().map_or(std::slice::from_ref(&claims["aud"]), Vec::as_slice);
        assert!(claims["iss"] == "idp" && audiences.contains(&json!("app")));
        assert!(claims["exp"].as_f64().is_some_and(|end| end > NOW_SECONDS as f64 - 60.0));
        assert!(claims["nbf"].as_f64().is_none_or(|start| start <= NOW_SECONDS as f64 + 60.0));
    }
}

pub(super) fn key_set(bytes: &[u8]) {
    let Some(gate) = gate(bytes) else { return };
    accepts(&gate, ID_TOKEN_HEADER, VALID_JWT);
    assert!(!FORGED_JWTS.iter().any(|jwt| accepts(&gate, ID_TOKEN_HEADER, jwt)));
}

pub(super) fn cookie(bytes: &[u8]) {
    assert!(!accepts(&GATE, "cookie", bytes) || contains(bytes, VALID_COOKIE));
}

/// The example has the content of a valid cookie, which must open neither as a code nor as a token of `flamectl login`.
pub(super) fn login_code(bytes: &[u8]) {
    let Ok(code) = str::from_utf8(bytes) else { return };
    let (parts, ()) = http::Request::new(()).into_parts();
    assert!(futures::executor::block_on(GATE.redeem_code(&parts, code, "verifier", async { Ok(true) })).is_err());
    let sealed = code.split_once('.').map_or(code, |(_, sealed)| sealed);
    let bearer = format!("Bearer fsl_{}", sealed.replace('\n', ""));
    assert!(!accepts(&GATE, "authorization", bearer.as_bytes()));
}
