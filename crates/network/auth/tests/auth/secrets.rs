//! Tokens, passwords, certificates and anonymous access.

use std::time::Duration;

use flamestore_auth::RefusalReason::{
    Expired, ForeignTenant, Malformed, Missing, MissingRole, SeveralHeaders, UnknownToken, WrongPassword,
};
use flamestore_auth::{AccessRole, token_sha256};
use flamestore_model::Kind;
use futures::FutureExt;
use rcgen::{CertificateParams, KeyPair, SanType};

use crate::support::{FILE, Request, Site, basic, bcrypt, bearer, brief, one_writer, sha256, tenants};

fn site() -> Site {
    let (a, b, password) = (sha256("token-a"), sha256("token-b"), bcrypt("pass:wörd"));
    Site::new(&format!(
        "credentials:
  - {{ name: a, roles: [writer], tenants: [a], secrets: [{{{a}}}, {{{password}}}] }}
  - {{ name: b, roles: [editor], tenants: [b, a], secrets: [{{{b}}}] }}
  - {{ name: c, roles: [writer], all_tenants: true, certificates: [Alloy.example, 'spiffe://example.org/alloy'] }}
anonymous: {{ roles: [monitor] }}"
    ))
}

#[tokio::test]
async fn each_header_identifies_its_credential_or_is_refused() {
    let authenticator = site().start();
    let header = |value| Request::default().header("authorization", value);
    for (request, expected) in [
        (bearer("token-a"), Ok("a/token/1")),
        (header("bearer  token-b"), Ok("b/token/1")),
        (basic("a", "token-a"), Ok("a/token/1")),
        (basic("a", "pass:wörd"), Ok("a/password/2")),
        (Request::default(), Ok("anonymous/anonymous/none")),
        (Request::default().header("x-id-token", "ignored without issuers"), Ok("anonymous/anonymous/none")),
        (bearer("token-c"), Err(UnknownToken)),
        (bearer(&token_sha256("token-a")), Err(UnknownToken)),
        (basic("a", "token-b"), Err(WrongPassword)),
        (basic("", "token-a"), Err(WrongPassword)),
        (basic("a", ""), Err(WrongPassword)),
        (basic("b", "pass:wörd"), Err(WrongPassword)),
        (basic("nobody", "pass:wörd"), Err(WrongPassword)),
        (basic("ap", "ass:wörd"), Err(WrongPassword)),
        (header(""), Err(Malformed)),
        (header("Bearer "), Err(Malformed)),
        (header("token-a"), Err(Malformed)),
        (header("Basic !"), Err(Malformed)),
        (header("Basic YQ=="), Err(Malformed)),
        (bearer("token-a").header("authorization", "Bearer token-a"), Err(SeveralHeaders)),
    ] {
        // The second result comes from the cache.
        for _ in 0..2 {
            assert_eq!(brief(request.to(&authenticator).await), expected.map(String::from), "{:?}", request.headers);
        }
    }
}

#[tokio::test]
async fn a_refusal_reveals_neither_the_request_nor_which_names_exist() {
    let authenticator = site().start();
    let known = basic("b", "hunter2").to(&authenticator).await.unwrap_err();
    let unknown = basic("hunter2", "hunter2").to(&authenticator).await.unwrap_err();
    assert_eq!(known.message, unknown.message);
    assert_eq!((known.credential.as_deref(), unknown.credential.as_deref()), (Some("b"), None));
    assert!(!format!("{known:?} {unknown:?}").contains("hunter2"));
}

#[tokio::test]
async fn a_password_is_not_truncated() {
    let longest = "p".repeat(72);
    let authenticator = Site::new(&one_writer(&format!("{{{}}}", bcrypt(&longest)))).start();
    assert!(basic("a", &longest).to(&authenticator).await.is_ok());
    assert_eq!(brief(basic("a", &format!("{longest}x")).to(&authenticator).await), Err(WrongPassword));
}

#[tokio::test]
async fn a_reload_keeps_cached_passwords_only_for_unchanged_hashes() {
    let (old, new) = (bcrypt("old"), bcrypt("new"));
    let site = Site::new(&one_writer(&format!("{{{old}}}")));
    let authenticator = site.start();
    assert!(basic("a", "old").to(&authenticator).await.is_ok());
    assert!(basic("a", "new").to(&authenticator).await.is_err());

    site.write(FILE, one_writer(&format!("{{{new}}}, {{{old}}}")));
    authenticator.reload().unwrap();
    let without_waiting = basic("a", "old").to(&authenticator).now_or_never();
    assert_eq!(without_waiting.map(brief), Some(Ok("a/password/2".into())));
    assert_eq!(brief(basic("a", "new").to(&authenticator).await), Ok("a/password/1".into()));

    site.write(FILE, one_writer(&format!("{{{new}}}")));
    authenticator.reload().unwrap();
    assert_eq!(brief(basic("a", "old").to(&authenticator).await), Err(WrongPassword));
}

#[tokio::test]
async fn secrets_expire_without_a_reload() {
    let (old, password, renewed) = (sha256("old"), bcrypt("password"), sha256("renewed"));
    let end = "expires: 2027-01-02";
    let site = Site::new(&one_writer(&format!(
        "{{{old}, {end}}}, {{{password}, {end}}}, {{{renewed}, {end}}}, {{{renewed}}}"
    )));
    let authenticator = site.start();
    let requests = [bearer("old"), basic("a", "old"), basic("a", "password")];
    site.clock.advance(Duration::from_millis(86_399_999));
    for request in &requests {
        assert!(request.to(&authenticator).await.is_ok());
    }
    site.clock.advance(Duration::from_millis(1));
    for request in &requests {
        assert_eq!(brief(request.to(&authenticator).await), Err(Expired));
    }
    assert_eq!(brief(bearer("renewed").to(&authenticator).await), Ok("a/token/4".into()));
}

#[tokio::test]
async fn a_certificate_counts_by_its_alternative_names_and_after_the_header() {
    let authenticator = site().start();
    let certificate = |name: SanType| {
        let mut params = CertificateParams::default();
        params.distinguished_name.push(rcgen::DnType::CommonName, "alloy.example");
        params.subject_alt_names = vec![name];
        Some(params.self_signed(&KeyPair::generate().unwrap()).unwrap().der().to_vec())
    };
    let dns = |name: &str| certificate(SanType::DnsName(name.try_into().unwrap()));
    let uri = |name: &str| certificate(SanType::URI(name.try_into().unwrap()));
    for (certificate, name) in [
        (dns("ALLOY.example"), "c"),
        (uri("spiffe://example.org/alloy"), "c"),
        (uri("spiffe://example.org/alloy/2"), "anonymous"),
        (uri("alloy.example"), "anonymous"),
        (dns("*.alloy.example"), "anonymous"),
        (Some(b"no certificate".to_vec()), "anonymous"),
    ] {
        assert_eq!(Request { certificate, ..Request::default() }.to(&authenticator).await.unwrap().name(), name);
    }
    let with = |token| Request { certificate: dns("alloy.example"), ..bearer(token) };
    assert_eq!(brief(with("token-a").to(&authenticator).await), Ok("a/token/1".into()));
    assert_eq!(brief(with("wrong").to(&authenticator).await), Err(UnknownToken));
}

#[tokio::test]
async fn roles_and_tenants_are_checked() {
    let authenticator = site().start();
    let (a, b) =
        (bearer("token-a").to(&authenticator).await.unwrap(), bearer("token-b").to(&authenticator).await.unwrap());
    assert_eq!((a.only_tenant(AccessRole::Writer), b.only_tenant(AccessRole::Reader)), (tenants(&["a"]).pop(), None));
    assert_eq!(b.roles(), [AccessRole::Reader, AccessRole::Editor]);
    assert!(b.require_tenants(AccessRole::Reader, &tenants(&["a", "b"])).is_ok());

    let foreign = b.require_tenants(AccessRole::Reader, &tenants(&["a", "c"])).unwrap_err();
    assert_eq!((foreign.reason, foreign.fault().kind), (ForeignTenant, Kind::Forbidden));
    assert_eq!(foreign.message, "the credential b does not have the role reader for the tenant c");
    assert_eq!(a.require_tenants(AccessRole::Reader, &tenants(&["a"])).unwrap_err().reason, MissingRole);

    let anonymous = Request::default().to(&authenticator).await.unwrap();
    assert!(anonymous.require(AccessRole::Monitor).is_ok());
    assert_eq!(anonymous.require(AccessRole::Reader).unwrap_err().fault().kind, Kind::Unauthenticated);
    assert_eq!(brief(Request::default().to(&Site::new("credentials: []").start()).await), Err(Missing));
}
