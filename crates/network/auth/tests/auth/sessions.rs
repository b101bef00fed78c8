//! Session cookies.

use std::time::Duration;

use base64::Engine;
use base64::prelude::BASE64_URL_SAFE_NO_PAD;
use flamestore_auth::RefusalReason::{SessionEnded, UnknownToken, WrongPassword};
use flamestore_auth::{AccessRole, AuthSettings, Authenticator, SESSION_LIFETIME};

use crate::support::{FILE, Site, bcrypt, brief, one_writer, session, sha256};

fn site() -> Site {
    Site::new(&one_writer(&format!("{{{}}}, {{{}}}", sha256("the-token"), bcrypt("the-password"))))
}

async fn login(authenticator: &Authenticator, name: &str, secret: &str) -> String {
    authenticator.login(name, secret, None).await.unwrap().1
}

#[tokio::test]
async fn a_session_works_in_another_process_for_twelve_hours() {
    for (name, secret, expected) in
        [("", "the-token", "a/session/1"), ("a", "the-token", "a/session/1"), ("a", "the-password", "a/session/2")]
    {
        let site = site();
        let (cookie, other) = (login(&site.start(), name, secret).await, site.start());
        assert!(!String::from_utf8_lossy(&BASE64_URL_SAFE_NO_PAD.decode(&cookie).unwrap()).contains(secret));
        site.clock.advance(SESSION_LIFETIME - Duration::from_millis(1));
        assert_eq!(brief(session(&cookie).to(&other).await), Ok(expected.into()));
        site.clock.advance(Duration::from_millis(1));
        assert_eq!(brief(session(&cookie).to(&other).await), Err(SessionEnded));
    }
}

#[tokio::test]
async fn a_login_needs_the_right_secret() {
    let authenticator = site().start();
    for (name, secret, reason) in
        [("a", "wrong", WrongPassword), ("b", "the-token", WrongPassword), ("", "the-password", UnknownToken)]
    {
        assert_eq!(authenticator.login(name, secret, None).await.unwrap_err().reason, reason);
    }
}

#[tokio::test]
async fn a_session_follows_its_credential_and_ends_with_its_secret() {
    let (first, second) = (sha256("first"), sha256("second"));
    let site = Site::new(&one_writer(&format!("{{{first}}}, {{{second}}}")));
    let authenticator = site.start();
    let cookies = [login(&authenticator, "", "first").await, login(&authenticator, "", "second").await];

    site.write(FILE, one_writer(&format!("{{{second}, expires: 2027-01-01T01:00:00Z}}")).replace("writer", "reader"));
    authenticator.reload().unwrap();
    assert_eq!(brief(session(&cookies[0]).to(&authenticator).await), Err(SessionEnded));
    assert_eq!(session(&cookies[1]).to(&authenticator).await.unwrap().roles(), [AccessRole::Reader]);
    site.clock.advance(Duration::from_secs(3600));
    assert_eq!(brief(session(&cookies[1]).to(&authenticator).await), Err(SessionEnded));
}

#[tokio::test]
async fn a_changed_or_shortened_cookie_is_refused() {
    let authenticator = site().start();
    let bytes = BASE64_URL_SAFE_NO_PAD.decode(login(&authenticator, "", "the-token").await).unwrap();
    for i in 0..bytes.len() {
        let mut changed = bytes.clone();
        changed[i] ^= 1;
        for cookie in [&changed[..], &bytes[..i]] {
            let outcome = session(&BASE64_URL_SAFE_NO_PAD.encode(cookie)).to(&authenticator).await;
            assert_eq!(brief(outcome), Err(SessionEnded), "byte {i}");
        }
    }
}

#[tokio::test]
async fn a_new_session_key_ends_all_sessions() {
    let site = site();
    let start = |key: &str| {
        Authenticator::load(AuthSettings { session_key_file: Some(site.write("key", key)), ..site.settings() })
    };
    let authenticator = start("the first key of sessions").unwrap();
    let cookie = login(&authenticator, "", "the-token").await;
    assert!(session(&cookie).to(&start("the first key of sessions\r\n").unwrap()).await.is_ok());
    assert!(session(&cookie).to(&site.start()).await.is_err());
    assert!(start("short").unwrap_err().to_string().ends_with("key: the session key must have at least 16 bytes"));

    site.write("key", "the second key of sessions");
    assert_eq!(authenticator.reload(), Ok(true));
    assert_eq!(brief(session(&cookie).to(&authenticator).await), Err(SessionEnded));
}

#[tokio::test]
async fn a_session_from_a_clock_that_was_ahead_ends_with_the_correction() {
    let site = site();
    let (authenticator, ahead) = (site.start(), Duration::from_secs(86_400));
    site.clock.jump_ahead(ahead);
    let cookie = login(&authenticator, "", "the-token").await;
    site.clock.jump_back(ahead);
    assert_eq!(brief(session(&cookie).to(&authenticator).await), Err(SessionEnded));
}
