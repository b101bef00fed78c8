//! JWTs, their keys and their grants.

use std::sync::Arc;
use std::time::Duration;

use base64::Engine;
use base64::prelude::BASE64_URL_SAFE_NO_PAD;
use flamestore_auth::RefusalReason::{self, Expired, InvalidJwt, KeysUnavailable, NoGrant, UnknownToken};
use flamestore_auth::{AccessRole, AuthSettings, Authenticator, CallIssuer, IssuerResponse, TenantScope};
use futures::future::join_all;
use parking_lot::Mutex;
use ring::hmac;
use ring::rand::SystemRandom;
use ring::signature::{self, EcdsaKeyPair, Ed25519KeyPair, KeyPair};
use serde_json::{Value, json};

use crate::support::{FILE, NOW, Request, Site, bearer, brief, tenants};

pub(crate) const ISSUER: &str = "https://login.example.org";

fn encoded(bytes: impl AsRef<[u8]>) -> String {
    BASE64_URL_SAFE_NO_PAD.encode(bytes)
}

/// Returns `base` with the keys of `changes`. A null removes its key.
pub(crate) fn with(mut base: Value, changes: &Value) -> Value {
    let object = base.as_object_mut().unwrap();
    object.extend(changes.as_object().unwrap().clone());
    object.retain(|_, value| !value.is_null());
    base
}

type Sign = Box<dyn Fn(&[u8]) -> Vec<u8>>;

pub(crate) struct Signer {
    header: Value,
    pub jwk: Value,
    sign: Sign,
}

impl Signer {
    pub(crate) fn new(algorithm: &str, id: &str) -> Signer {
        let random = SystemRandom::new();
        let (jwk, sign): (Value, Sign) = if algorithm == "EdDSA" {
            let pair = Ed25519KeyPair::from_pkcs8(Ed25519KeyPair::generate_pkcs8(&random).unwrap().as_ref()).unwrap();
            let jwk = json!({"kty": "OKP", "crv": "Ed25519", "kid": id, "x": encoded(pair.public_key())});
            (jwk, Box::new(move |message| pair.sign(message).as_ref().to_vec()))
        } else {
            let (curve, scheme) = match algorithm {
                "ES256" => ("P-256", &signature::ECDSA_P256_SHA256_FIXED_SIGNING),
                _ => ("P-384", &signature::ECDSA_P384_SHA384_FIXED_SIGNING),
            };
            let private = EcdsaKeyPair::generate_pkcs8(scheme, &random).unwrap();
            let pair = EcdsaKeyPair::from_pkcs8(scheme, private.as_ref(), &random).unwrap();
            let point = &pair.public_key().as_ref()[1..];
            let (x, y) = point.split_at(point.len() / 2);
            let jwk = json!({"kty": "EC", "crv": curve, "kid": id, "x": encoded(x), "y": encoded(y)});
            (jwk, Box::new(move |message| pair.sign(&random, message).unwrap().as_ref().to_vec()))
        };
        Signer { header: json!({"alg": algorithm, "kid": id}), jwk, sign }
    }

    fn token_with_header(&self, header: &Value, claims: &Value) -> String {
        let valid = json!({"iss": ISSUER, "aud": "grafana", "exp": NOW + 1_000_000, "sub": "ada", "groups": ["perf"]});
        let parts = [with(self.header.clone(), header), with(valid, claims)];
        let signed = parts.map(|part| encoded(part.to_string())).join(".");
        format!("{signed}.{}", encoded((self.sign)(signed.as_bytes())))
    }

    /// Returns a valid token with these changes of its claims.
    pub(crate) fn token(&self, claims: &Value) -> String {
        self.token_with_header(&json!({}), claims)
    }

    async fn is_accepted_by(&self, authenticator: &Authenticator) -> Result<(), RefusalReason> {
        result(&self.token(&json!({})), authenticator).await
    }
}

async fn result(token: &str, authenticator: &Authenticator) -> Result<(), RefusalReason> {
    brief(bearer(token).to(authenticator).await).map(drop)
}

fn file(keys: &str) -> String {
    format!(
        "issuers:
  - issuer: {ISSUER}
    audiences: [grafana, flamestore]
    keys: {keys}
    grants:
      - {{ claim: groups, has: perf, roles: [reader], tenants: [a] }}
      - {{ claim: kubernetes.io.namespace, has: shop, roles: [writer], tenants: [b] }}
      - {{ claim: scope, has: edit, roles: [editor], tenants: [c] }}
      - {{ claim: operator, has: true, roles: [monitor] }}"
    )
}

fn trusting(keys: &[&Value]) -> Authenticator {
    let site = Site::new(&file("keys.json"));
    site.write("keys.json", json!({ "keys": keys }).to_string());
    site.start()
}

#[tokio::test]
async fn each_algorithm_accepts_only_its_own_signature() {
    // OpenSSL signed these tokens. Its private key was not kept.
    let rsa: Value = serde_json::from_str(include_str!("rsa.json")).unwrap();
    let signers = ["ES256", "ES384", "EdDSA"].map(|algorithm| Signer::new(algorithm, algorithm));
    let shared = json!({"kty": "oct", "k": "c2VjcmV0"});
    let authenticator = trusting(&[&shared, &rsa["key"], &signers[0].jwk, &signers[1].jwk, &signers[2].jwk]);
    let mut tokens: Vec<String> = serde_json::from_value(rsa["tokens"].clone()).unwrap();
    tokens.extend(signers.iter().map(|signer| signer.token(&json!({}))));
    assert_eq!(tokens.len(), 9);
    let other = signers[0].token(&json!({"sub": "eve"}));
    for token in tokens {
        let principal = bearer(&token).to(&authenticator).await.unwrap();
        assert_eq!((principal.name(), principal.subject(), principal.secret()), (ISSUER, Some("ada"), "jwt"));
        let changed = token.replace(token.split('.').nth(1).unwrap(), other.split('.').nth(1).unwrap());
        assert_eq!(result(&changed, &authenticator).await, Err(InvalidJwt));
    }
}

#[tokio::test]
async fn the_header_cannot_choose_another_algorithm_or_key() {
    let signer = Signer::new("ES256", "k");
    let stranger = Signer::new("ES256", "k");
    let authenticator = trusting(&[&signer.jwk]);
    let public = hmac::Key::new(hmac::HMAC_SHA256, signer.jwk.to_string().as_bytes());
    let forger =
        |algorithm: &str, sign: Sign| Signer { header: json!({"alg": algorithm, "kid": "k"}), jwk: json!({}), sign };
    let same = json!({});
    for token in [
        forger("none", Box::new(|_| Vec::new())).token(&same),
        forger("HS256", Box::new(move |message| hmac::sign(&public, message).as_ref().to_vec())).token(&same),
        signer.token_with_header(&json!({"alg": "ES384"}), &same),
        signer.token_with_header(&json!({"alg": "RS256"}), &same),
        signer.token_with_header(&json!({"kid": "other"}), &same),
        signer.token_with_header(&json!({"crit": ["b64"]}), &same),
        stranger.token_with_header(&json!({"jwk": stranger.jwk}), &same),
    ] {
        assert_eq!(result(&token, &authenticator).await, Err(InvalidJwt), "{token}");
    }
    assert_eq!(result(&signer.token_with_header(&json!({"kid": null}), &same), &authenticator).await, Ok(()));
    for restriction in [json!({"use": "enc"}), json!({"alg": "ES384"}), json!({"key_ops": ["encrypt"]})] {
        let restricted = trusting(&[&stranger.jwk, &with(signer.jwk.clone(), &restriction)]);
        assert_eq!(signer.is_accepted_by(&restricted).await, Err(InvalidJwt), "{restriction}");
    }
}

#[tokio::test]
async fn issuer_audience_and_times_are_checked() {
    let signer = Signer::new("EdDSA", "k");
    let authenticator = trusting(&[&signer.jwk]);
    for (claims, expected) in [
        (json!({"aud": ["other", "flamestore"]}), Ok(())),
        (json!({"exp": NOW - 59, "nbf": NOW + 60, "sub": null}), Ok(())),
        (json!({"iss": format!("{ISSUER}/")}), Err(InvalidJwt)),
        (json!({"iss": null}), Err(InvalidJwt)),
        (json!({"aud": "other"}), Err(InvalidJwt)),
        (json!({"aud": []}), Err(InvalidJwt)),
        (json!({"aud": null}), Err(InvalidJwt)),
        (json!({"exp": NOW - 60}), Err(Expired)),
        (json!({"exp": null}), Err(InvalidJwt)),
        (json!({"exp": "never"}), Err(InvalidJwt)),
        (json!({"nbf": NOW + 61}), Err(InvalidJwt)),
        (json!({"nbf": "now"}), Err(InvalidJwt)),
        (json!({"groups": ["performance"]}), Err(NoGrant)),
        (json!({"groups": "perf other"}), Err(NoGrant)),
    ] {
        assert_eq!(result(&signer.token(&claims), &authenticator).await, expected, "{claims}");
    }
}

#[tokio::test]
async fn grants_add_up_for_each_tenant_apart() {
    let signer = Signer::new("EdDSA", "k");
    let claims =
        json!({"kubernetes.io": {"namespace": "shop"}, "scope": "openid edit", "operator": true, "sub": "a\nb"});
    let principal = bearer(&signer.token(&claims)).to(&trusting(&[&signer.jwk])).await.unwrap();
    assert_eq!(
        principal.roles(),
        [AccessRole::Writer, AccessRole::Uploader, AccessRole::Reader, AccessRole::Editor, AccessRole::Monitor]
    );
    assert_eq!(principal.tenants(AccessRole::Reader), TenantScope::Only(tenants(&["a", "c"])));
    assert_eq!(principal.only_tenant(AccessRole::Writer), tenants(&["b"]).pop());
    assert!(principal.require_tenants(AccessRole::Writer, &tenants(&["a"])).is_err());
    assert_eq!(principal.subject(), Some("ab"));
}

#[tokio::test]
async fn the_id_token_counts_if_the_access_token_does_not() {
    let signer = Signer::new("EdDSA", "k");
    let authenticator = trusting(&[&signer.jwk]);
    let id_token = signer.token(&json!({"sub": "id"}));
    for (request, subject) in [
        (bearer("opaque"), "id"),
        (bearer(&signer.token(&json!({"aud": "account"}))), "id"),
        (Request::default(), "id"),
        (bearer(&signer.token(&json!({"sub": "access"}))), "access"),
    ] {
        let principal = request.header("x-id-token", &id_token).to(&authenticator).await.unwrap();
        assert_eq!(principal.subject(), Some(subject));
    }
    assert_eq!(result("opaque", &authenticator).await, Err(UnknownToken));
    assert_eq!(brief(bearer("opaque").header("x-id-token", "a.b.c").to(&authenticator).await), Err(InvalidJwt));
}

/// The published key of an issuer, and the number of requests for it. Without a key, the issuer is down.
#[derive(Default)]
struct Published {
    key: Option<Value>,
    fetches: usize,
}

fn fetching(key: Option<&Signer>) -> (Site, Authenticator, Arc<Mutex<Published>>) {
    let site = Site::new(&file("https://login.example.org/keys"));
    let published = Arc::new(Mutex::new(Published { key: key.map(|signer| signer.jwk.clone()), fetches: 0 }));
    let shared = Arc::clone(&published);
    let call: CallIssuer = Arc::new(move |request| {
        assert_eq!(request.url, "https://login.example.org/keys");
        let mut published = shared.lock();
        published.fetches += 1;
        let keys = published.key.as_ref().map(|key| json!({"keys": [key]}).to_string().into_bytes());
        Box::pin(async {
            keys.map(|body| IssuerResponse { status: http::StatusCode::OK, body }).ok_or("down".to_owned())
        })
    });
    let authenticator = Authenticator::load(AuthSettings { call, ..site.settings() }).unwrap();
    (site, authenticator, published)
}

#[tokio::test]
async fn unknown_keys_are_fetched_at_a_limited_rate() {
    let [old, new, stranger] = ["old", "new", "stranger"].map(|id| Signer::new("EdDSA", id));
    let (site, authenticator, published) = fetching(Some(&old));
    assert_eq!(join_all((0..20).map(|_| old.is_accepted_by(&authenticator))).await, [Ok(()); 20]);
    site.write(FILE, file("https://login.example.org/keys # changed"));
    assert_eq!(authenticator.reload(), Ok(true));
    assert_eq!(old.is_accepted_by(&authenticator).await, Ok(()));
    assert_eq!(published.lock().fetches, 1);

    published.lock().key = Some(new.jwk.clone());
    assert_eq!(new.is_accepted_by(&authenticator).await, Ok(()));
    for fetches in [2, 3] {
        for signer in [&old, &stranger, &stranger] {
            assert_eq!(signer.is_accepted_by(&authenticator).await, Err(InvalidJwt));
        }
        assert_eq!(published.lock().fetches, fetches);
        site.clock.advance(Duration::from_secs(10));
    }
}

#[tokio::test]
async fn a_withdrawn_key_stops_working_after_the_refresh() {
    let [old, new] = ["old", "new"].map(|id| Signer::new("EdDSA", id));
    let (site, authenticator, published) = fetching(Some(&old));
    assert_eq!(old.is_accepted_by(&authenticator).await, Ok(()));
    published.lock().key = Some(new.jwk.clone());
    site.clock.advance(Duration::from_secs(15 * 60));
    // This request starts the refresh, and does not wait for it.
    assert_eq!(old.is_accepted_by(&authenticator).await, Ok(()));
    for _ in 0..10_000 {
        if published.lock().fetches == 2 {
            break;
        }
        tokio::time::sleep(Duration::from_millis(1)).await;
    }
    assert_eq!(published.lock().fetches, 2);
    assert_eq!(new.is_accepted_by(&authenticator).await, Ok(()));
    assert_eq!(old.is_accepted_by(&authenticator).await, Err(InvalidJwt));
}

#[tokio::test]
async fn an_issuer_that_is_down_causes_retries_and_its_keys_last_a_day() {
    let [known, new] = ["known", "new"].map(|id| Signer::new("EdDSA", id));
    let (site, authenticator, published) = fetching(None);
    for _ in 0..3 {
        let refusal = bearer(&known.token(&json!({}))).header("x-id-token", "x").to(&authenticator).await.unwrap_err();
        assert_eq!((refusal.reason, refusal.detail.as_deref()), (KeysUnavailable, Some("down")));
        assert!(refusal.fault().kind.invites_retry());
    }
    assert_eq!(published.lock().fetches, 1);

    published.lock().key = Some(known.jwk.clone());
    site.clock.advance(Duration::from_secs(2));
    assert_eq!(known.is_accepted_by(&authenticator).await, Ok(()));

    published.lock().key = None;
    site.clock.advance(Duration::from_secs(24 * 3600 - 1));
    assert_eq!(new.is_accepted_by(&authenticator).await, Err(KeysUnavailable));
    assert_eq!(known.is_accepted_by(&authenticator).await, Ok(()));
    site.clock.advance(Duration::from_secs(1));
    assert_eq!(known.is_accepted_by(&authenticator).await, Err(KeysUnavailable));
}
