//! The login with OpenID Connect, with the ID tokens and the times that a real provider does not offer.

use std::collections::HashMap;
use std::sync::Arc;
use std::time::Duration;

use flamestore_auth::RefusalReason::{InvalidJwt, ProviderUnavailable, SessionEnded};
use flamestore_auth::{
    ATTEMPT_LIFETIME, AccessRole, AuthRefusal, AuthSettings, Authenticator, CODE_LIFETIME, CallIssuer, IssuerRequest,
    IssuerResponse, LoginAccount, LoginReply, NewSession, REVOKE_AFTER, token_sha256,
};
use http::StatusCode;
use parking_lot::Mutex;
use serde_json::{Value, json};

use crate::jwt::{ISSUER, Signer, with};
use crate::support::{FILE, NOW, Site, bearer, brief, session};

const SECRET: &str = "secret-of-the-client";
const LOGIN: &str = "client_id: app, client_secret_file: secret, session_lifetime: 8h";
const READER: &str = "{ claim: groups, has: perf, roles: [reader], tenants: [a] }";

fn file(login: &str, grants: &str) -> String {
    format!("issuers:\n  - {{ issuer: '{ISSUER}', login: {{ {login} }}, grants: [{grants}] }}")
}

/// A provider whose responses the test sets.
struct Setup {
    site: Site,
    signer: Signer,
    /// By path. The provider answers 503 for others.
    responses: Arc<Mutex<HashMap<&'static str, Value>>>,
    forms: Arc<Mutex<Vec<String>>>,
}

impl Setup {
    fn new() -> Setup {
        let site = Site::new(&file(LOGIN, READER));
        site.write("secret", SECRET);
        let signer = Signer::new("ES256", "1");
        let responses = HashMap::from([("/keys", json!({"keys": [signer.jwk]}))]);
        let setup = Setup { site, signer, responses: Arc::new(Mutex::new(responses)), forms: Arc::default() };
        setup.describe(&json!({}));
        setup
    }

    fn describe(&self, changes: &Value) {
        let at = |path: &str| format!("{ISSUER}{path}");
        let description = json!({
            "issuer": ISSUER, "authorization_endpoint": at("/page?policy=a"), "token_endpoint": at("/token"),
            "jwks_uri": at("/keys"), "userinfo_endpoint": at("/user"),
        });
        self.responses.lock().insert("/.well-known/openid-configuration", with(description, changes));
    }

    fn process(&self) -> Authenticator {
        let responses = Arc::clone(&self.responses);
        let forms = Arc::clone(&self.forms);
        let call: CallIssuer = Arc::new(move |request: IssuerRequest| {
            forms.lock().extend(request.form);
            let body = responses.lock().get(request.url.trim_start_matches(ISSUER)).map(Value::to_string);
            let status = if body.is_some() { StatusCode::OK } else { StatusCode::SERVICE_UNAVAILABLE };
            Box::pin(async move { Ok(IssuerResponse { status, body: body.unwrap_or_default().into_bytes() }) })
        });
        Authenticator::load(AuthSettings { call, ..self.site.settings() }).unwrap()
    }

    /// Runs a login whose ID token has these changes of its claims. The user takes `delay` at the provider.
    async fn log_in(&self, signer: &Signer, claims: &Value, delay: Duration) -> Result<NewSession, AuthRefusal> {
        let first = self.process();
        let started = first
            .start_login(&first.providers()[0].id, "https://profiles.example/back", "", LoginAccount::Current)
            .await?;
        let query = started.url.split_once('?').unwrap().1;
        let parameters: HashMap<_, _> = form_urlencoded::parse(query.as_bytes()).into_owned().collect();
        assert_eq!([&parameters["policy"], &parameters["code_challenge_method"]], ["a", "S256"]);
        let mut all_claims = json!({"aud": "app", "nonce": parameters["nonce"], "email": "user@example.org"});
        all_claims.as_object_mut().unwrap().extend(claims.as_object().unwrap().clone());
        self.responses.lock().insert("/token", json!({"id_token": signer.token(&all_claims), "access_token": "t"}));
        self.site.clock.advance(delay);
        let reply = LoginReply { state: parameters["state"].clone(), code: "code".into(), ..LoginReply::default() };
        assert_eq!(brief(session(&started.attempt).to(&first).await), Err(SessionEnded));
        assert!(!first.finish_login(Some(&started.attempt), &LoginReply::default()).await.ends_attempt);
        self.process().finish_login(Some(&started.attempt), &reply).await.session
    }

    /// Returns the cookie, the code and the token of one session. Each comes from another process.
    async fn hand_over(&self, delay: Duration) -> [String; 3] {
        let cookie = self.with_claims(json!({})).await.unwrap().cookie;
        self.site.clock.advance(delay);
        let code = self.process().issue_code(&cookie, &token_sha256("verifier"), None).await.unwrap();
        let (_, token) = self.process().redeem_code(&code, "verifier", None).await.unwrap();
        [cookie, code, token]
    }

    async fn with_claims(&self, claims: Value) -> Result<NewSession, AuthRefusal> {
        self.log_in(&self.signer, &claims, Duration::ZERO).await
    }
}

#[track_caller]
fn refused(result: Result<NewSession, AuthRefusal>, words: &str) {
    let message = result.err().expect("a refusal").message;
    assert!(message.contains(words) && !message.contains(SECRET), "{words:?}: {message}");
}

#[tokio::test]
async fn an_id_token_needs_the_right_issuer_audience_nonce_time_and_signature() {
    let setup = Setup::new();
    assert!(setup.with_claims(json!({"aud": ["app", "other"], "azp": "app"})).await.is_ok());
    for (claims, words) in [
        (json!({"iss": "https://other.example"}), "`iss` of the ID token"),
        (json!({"aud": "other"}), "the audience of the ID token"),
        (json!({"aud": ["app", "other"], "azp": "other"}), "the audience of the ID token"),
        (json!({"nonce": "other"}), "`nonce`"),
        (json!({"nonce": null}), "`nonce`"),
        (json!({"exp": NOW - 3600}), "has expired"),
        (json!({"sub": null}), "no `sub`"),
    ] {
        refused(setup.with_claims(claims).await, words);
    }
    refused(setup.log_in(&Signer::new("ES256", "1"), &json!({}), Duration::ZERO).await, "no key of its issuer");
    refused(setup.log_in(&setup.signer, &json!({}), ATTEMPT_LIFETIME).await, "no login in progress");
    let id_token = setup.signer.token(&json!({"aud": "app"}));
    assert_eq!(brief(bearer(&id_token).to(&setup.process()).await), Err(InvalidJwt), "it is no key to the API");
}

#[tokio::test]
async fn a_session_follows_its_grants_and_ends_with_its_lifetime_or_the_secret() {
    let setup = Setup::new();
    let cookie = setup.with_claims(json!({"groups": ["perf", "ops"]})).await.unwrap().cookie;
    let resume = async || session(&cookie).to(&setup.process()).await;
    assert_eq!(resume().await.unwrap().full_name(), format!("user@example.org at {ISSUER}"));

    let other = "{ claim: groups, has: other, roles: [admin], all_tenants: true }";
    setup.site.write(FILE, file(LOGIN, &format!("{other}, {}", READER.replace("reader", "editor"))));
    assert_eq!(resume().await.unwrap().roles(), [AccessRole::Reader, AccessRole::Editor]);
    setup.site.write(FILE, file(LOGIN, other));
    assert_eq!(brief(resume().await), Err(SessionEnded));
    setup.site.write(FILE, file(LOGIN, READER));
    setup.site.write("secret", "another-secret-of-the-client");
    assert_eq!(brief(resume().await), Err(SessionEnded));

    setup.site.write("secret", SECRET);
    setup.site.clock.advance(Duration::from_secs(8 * 3600 - 1));
    assert!(resume().await.is_ok());
    setup.site.clock.advance(Duration::from_secs(1));
    assert_eq!(brief(resume().await), Err(SessionEnded));
}

#[tokio::test]
async fn a_shorter_lifetime_counts_from_the_start_of_a_session() {
    let setup = Setup::new();
    let cookie = setup.with_claims(json!({})).await.unwrap().cookie;
    setup.site.write(FILE, file(&LOGIN.replace("8h", "1h"), READER));
    assert!(session(&cookie).to(&setup.process()).await.is_ok());
    for _ in 0..8 {
        setup.site.clock.advance(Duration::from_secs(3600));
        assert_eq!(brief(session(&cookie).to(&setup.process()).await), Err(SessionEnded));
    }
}

#[tokio::test]
async fn an_emptied_secret_revokes_the_login_and_its_sessions() {
    let setup = Setup::new();
    let cookie = setup.with_claims(json!({})).await.unwrap().cookie;
    let process = setup.process();
    setup.site.write("secret", "");
    assert!(process.reload().is_err() && session(&cookie).to(&process).await.is_ok());
    setup.site.clock.advance(REVOKE_AFTER);
    assert_eq!(process.reload(), Ok(true));
    assert_eq!(brief(session(&cookie).to(&process).await), Err(SessionEnded));
    assert!(process.providers().is_empty() && process.lacks_secrets());
}

#[test]
fn a_short_secret_as_the_only_key_of_sessions_gets_a_warning() {
    let setup = Setup::new();
    assert!(setup.process().warnings().concat().contains("short client secret"));
    setup.site.write("secret", SECRET.repeat(2));
    assert!(setup.process().warnings().is_empty());
}

#[tokio::test]
async fn missing_claims_come_from_the_user_info_of_the_same_user() {
    let setup = Setup::new();
    let without_groups = async || setup.with_claims(json!({"groups": null})).await;
    assert_eq!(without_groups().await.err().unwrap().reason, ProviderUnavailable);
    setup.responses.lock().insert("/user", json!([]));
    refused(without_groups().await, "no claim `groups` (the user may be in no group");
    setup.responses.lock().insert("/user", json!({"sub": "other", "groups": ["perf"]}));
    refused(without_groups().await, "about another user");
    setup.responses.lock().insert("/user", json!({"sub": "ada", "groups": ["perf"]}));
    assert!(without_groups().await.is_ok());
}

#[tokio::test]
async fn the_description_of_the_provider_decides_where_the_secret_goes() {
    let setup = Setup::new();
    let form_has_secret = async || {
        setup.with_claims(json!({})).await.unwrap();
        setup.forms.lock().pop().unwrap().contains(SECRET)
    };
    assert!(!form_has_secret().await);
    setup.describe(&json!({"token_endpoint_auth_methods_supported": ["client_secret_post"]}));
    assert!(form_has_secret().await);
    setup.describe(&json!({"token_endpoint": "http://login.example.org/token"}));
    refused(setup.with_claims(json!({})).await, "not an https URL");
    setup.describe(&json!({"token_endpoint": format!("{ISSUER}/down")}));
    assert_eq!(setup.with_claims(json!({})).await.err().unwrap().reason, ProviderUnavailable);
}

#[test]
fn a_wrong_setting_is_named_at_the_start() {
    for (login, words) in [
        ("client_id: app", "sessions need a key"),
        ("client_id: app, client_secret_file: ./absent", "`login`: `client_secret_file`: "),
        (&LOGIN.replace("8h", "8"), "`session_lifetime` must be"),
        (&format!("client_id: app, client_secret: {SECRET}"), "unknown key `client_secret`"),
    ] {
        let site = Site::new(&file(login, READER));
        site.write("secret", SECRET);
        let error = Authenticator::load(site.settings()).unwrap_err().to_string();
        assert!(error.contains(words) && !error.contains(SECRET), "{error}");
    }
}

#[tokio::test]
async fn an_unverified_address_gets_no_grant_from_any_source() {
    const OPS: &str = "ops@example.org";
    let setup = Setup::new();
    for (claim, id_token, user_info, is_granted) in [
        ("email", json!({"email_verified": true}), None, true),
        ("email", json!({}), Some(json!({})), true),
        ("email", json!({}), Some(json!({"email": OPS})), true),
        ("email", json!({"email_verified": false}), None, false),
        ("email", json!({"email_verified": "false"}), None, false),
        ("email", json!({}), Some(json!({"email_verified": false})), false),
        ("email", json!({"email": null, "email_verified": false}), Some(json!({"email": OPS})), false),
        (
            "email",
            json!({"email": null, "email_verified": true}),
            Some(json!({"email": OPS, "email_verified": false})),
            false,
        ),
        ("upn", json!({"upn": OPS, "email_verified": false}), None, false),
        ("user.email", json!({"user": {"email": OPS, "email_verified": false}}), None, false),
        ("sub", json!({"sub": OPS, "email_verified": false}), None, true),
    ] {
        setup.site.write(FILE, file(LOGIN, &READER.replace("groups", claim).replace("perf", OPS)));
        setup.responses.lock().remove("/user");
        if let Some(user_info) = user_info {
            setup.responses.lock().insert("/user", with(user_info, &json!({"sub": "u"})));
        }
        let mut claims = json!({"sub": "u", "email": OPS});
        claims.as_object_mut().unwrap().extend(id_token.as_object().unwrap().clone());
        let session = setup.with_claims(claims).await;
        assert_eq!(session.is_ok(), is_granted, "{claim}: {id_token}");
        if !is_granted {
            refused(session, "the e-mail address is not verified");
        }
    }
}

#[tokio::test]
async fn an_address_gets_no_grant_while_the_provider_cannot_say_whether_it_is_verified() {
    let setup = Setup::new();
    setup.site.write(FILE, file(LOGIN, &READER.replace("groups", "email").replace("perf", "ops@example.org")));
    setup.responses.lock().remove("/user");
    assert!(setup.with_claims(json!({"sub": "u", "email": "ops@example.org"})).await.is_err());
}

#[tokio::test]
async fn an_unverified_address_in_a_bearer_token_gets_no_grant() {
    let setup = Setup::new();
    let grant = READER.replace("groups", "email").replace("perf", "ops@example.org");
    setup.site.write(
        FILE,
        format!("issuers: [{{ issuer: '{ISSUER}', audiences: [api], keys: '{ISSUER}/keys', grants: [{grant}] }}]"),
    );
    for is_verified in [true, false] {
        let token =
            setup.signer.token(&json!({"aud": "api", "email": "ops@example.org", "email_verified": is_verified}));
        assert_eq!(bearer(&token).to(&setup.process()).await.is_ok(), is_verified);
    }
}

#[tokio::test]
async fn a_refusal_shows_the_groups_that_arrived_or_their_overage() {
    let setup = Setup::new();
    refused(setup.with_claims(json!({"groups": ["/perf", "a"]})).await, r#"`groups` has "/perf", "a""#);
    refused(setup.with_claims(json!({"groups": vec!["group1"; 200]})).await, "(150 more)");
    setup.responses.lock().insert("/user", json!({"sub": "ada"}));
    refused(setup.with_claims(json!({"groups": null, "_claim_names": {"groups": "src1"}})).await, "(overage)");
}

#[tokio::test]
async fn a_token_has_the_rights_and_the_end_of_its_session() {
    let setup = Setup::new();
    let [_, _, token] = setup.hand_over(Duration::from_secs(8 * 3600 - 1)).await;
    assert_eq!(bearer(&token).to(&setup.process()).await.unwrap().roles(), [AccessRole::Reader]);
    setup.site.clock.advance(Duration::from_secs(1));
    assert_eq!(brief(bearer(&token).to(&setup.process()).await), Err(SessionEnded));
}

#[tokio::test]
async fn an_altered_token_and_one_of_another_installation_are_refused() {
    let setup = Setup::new();
    let [cookie, code, token] = setup.hand_over(Duration::ZERO).await;
    let process = setup.process();
    for (position, old) in token.char_indices() {
        let mut altered = token.clone();
        altered.replace_range(position..=position, if old == 'A' { "B" } else { "A" });
        assert!(bearer(&altered).to(&process).await.is_err(), "{position}");
    }
    let other = Setup::new();
    let external_url = "https://staging.example".to_owned();
    let with_url = Authenticator::load(AuthSettings { external_url, ..other.site.settings() }).unwrap();
    let refusal = bearer(&token).to(&with_url).await.unwrap_err();
    assert_eq!(refusal.reason, SessionEnded);
    assert!(refusal.message.contains("another installation"), "{}", refusal.message);
    assert!(refusal.message.contains("session or grant has ended"), "{}", refusal.message);
    assert!(with_url.redeem_code(&code, "verifier", None).await.is_err());
    assert!(session(&cookie).to(&with_url).await.is_ok(), "only the URL differs, and cookies are not bound to it");
    let session_key_file = Some(other.site.write("key", "the-key-of-another-installation"));
    let with_key = Authenticator::load(AuthSettings { session_key_file, ..other.site.settings() }).unwrap();
    assert_eq!(brief(bearer(&token).to(&with_key).await), Err(SessionEnded));
    other.site.write("secret", "the-secret-of-another-installation");
    assert_eq!(brief(bearer(&token).to(&other.process()).await), Err(SessionEnded));
}

#[tokio::test]
async fn a_cookie_a_code_and_a_token_cannot_stand_for_each_other() {
    let setup = Setup::new();
    let [cookie, code, token] = setup.hand_over(Duration::ZERO).await;
    let process = setup.process();
    let (_, code) = code.split_once('.').unwrap();
    for sealed in [code, token.strip_prefix("fsl_").unwrap()] {
        assert_eq!(brief(session(sealed).to(&process).await), Err(SessionEnded));
        assert!(process.issue_code(sealed, &token_sha256("verifier"), None).await.is_err());
    }
    for sealed in [code, cookie.as_str()] {
        assert_eq!(brief(bearer(&format!("fsl_{sealed}")).to(&process).await), Err(SessionEnded));
    }
}

#[tokio::test]
async fn a_code_needs_its_verifier_and_expires() {
    let setup = Setup::new();
    let [_, code, _] = setup.hand_over(Duration::ZERO).await;
    let process = setup.process();
    assert!(process.redeem_code(&code, &token_sha256("verifier"), None).await.is_err());
    setup.site.clock.advance(CODE_LIFETIME);
    assert!(process.redeem_code(&code, "verifier", None).await.is_err());
    assert!(process.redeem_code(&format!("9{code}"), "verifier", None).await.is_err(), "its end is sealed");
}
