//! Tests that a logout ends the session, and not only the cookie of one browser.

use std::fs;

use flamestore_auth::token_sha256;
use flamestore_tests::member::{Member, shared_directory};
use flamestore_tests::{Client, Server, files, until};
use serde_json::{Value, json};

use super::support::{AuthFiles, SESSION, cookie, credential, log_in, token};

fn auth_files() -> AuthFiles {
    AuthFiles::new(&json!({ "credentials": [credential("alice", "admin", &[])] }))
}

fn new_cookie(server: &Server) -> String {
    cookie(&log_in(&server.client(), "", &token("alice")))
}

fn browser(server: &Server, cookie: &str) -> Client {
    server.client().with_header("cookie", cookie)
}

fn status(client: &Client) -> u16 {
    client.try_get("/config").unwrap().0
}

/// Returns the token that `flamectl login` gets from the session of a browser.
fn token_of_flamectl(browser: &Client) -> String {
    let post = |path: &str, form: Value| {
        let (status, body) = browser.post(path, "application/json", &[], form.to_string().as_bytes()).unwrap();
        assert_eq!(status, 200, "{body}");
        serde_json::from_str::<Value>(&body).unwrap()
    };
    let code = post("/api/v1/login/code", json!({ "challenge": token_sha256("verifier") }));
    let issued = post("/api/v1/login/token", json!({ "code": code["code"], "verifier": "verifier" }));
    issued["token"].as_str().unwrap().to_owned()
}

#[test]
fn a_logout_ends_the_cookie_and_the_token_of_one_session() {
    let auth = auth_files();
    let mut server = auth.start(&[]);
    let cookies = [(); 3].map(|()| new_cookie(&server));
    let tokens = cookies.each_ref().map(|cookie| token_of_flamectl(&browser(&server, cookie)));
    let records = server.bucket().join("recovery@flamestore/ended-sessions");
    fs::create_dir_all(&records).and_then(|()| fs::write(records.join("1000-00"), "")).unwrap();

    assert_eq!(browser(&server, &cookies[0]).delete(SESSION).unwrap().0, 204);
    assert_eq!(server.client().bearer(&tokens[1]).delete(SESSION).unwrap().0, 204);
    // A permanent token has no session, and a repeated logout changes nothing.
    assert_eq!(browser(&server, &cookies[0]).bearer(&token("alice")).delete(SESSION).unwrap().0, 204);
    assert_eq!(files(&records).len(), 2, "the record of a session of 1970 is deleted");

    for _ in ["before a restart", "after it"] {
        assert_eq!(cookies.each_ref().map(|cookie| status(&browser(&server, cookie))), [401, 401, 200]);
        assert_eq!(tokens.each_ref().map(|token| status(&server.client().bearer(token))), [401, 401, 200]);
        assert_eq!(status(&server.client().bearer(&token("alice"))), 200);
        server.kill();
        server.start_again();
    }
}

#[test]
fn a_logout_that_cannot_be_recorded_says_so() {
    let auth = auth_files();
    let server = auth.start(&[]);
    fs::write(server.bucket().join("recovery@flamestore/ended-sessions"), "no folder").unwrap();
    let browser = browser(&server, &new_cookie(&server));
    assert_eq!(status(&browser), 200);
    let (code, message) = browser.delete(SESSION).unwrap();
    assert!(code == 503 && message.contains("a copy of this session works"), "{code} {message}");
    assert_eq!(status(&browser), 401);
}

/// The distributor does not use the bucket.
fn start_cluster(auth: &AuthFiles, bucket: &std::path::Path) -> Vec<Member> {
    let flags = [auth.flags(), shared_directory(bucket)].concat();
    let mut members = vec![Member::start("ingester-0", "ingester", &flags, &[])];
    members.push(Member::start("distributor-0", "distributor", &auth.flags(), &members));
    members
}

#[test]
fn a_logout_at_one_member_holds_at_the_others() {
    let auth = auth_files();
    let bucket = tempfile::tempdir().unwrap();
    let members = start_cluster(&auth, bucket.path());
    for (first, second) in [(&members[0].server, &members[1].server), (&members[1].server, &members[0].server)] {
        let cookie = new_cookie(first);
        assert_eq!(browser(first, &cookie).delete(SESSION).unwrap().0, 204);
        assert_eq!(status(&browser(second, &cookie)), 401);
        assert_eq!(status(&browser(second, &new_cookie(first))), 200);
    }
}

#[test]
#[ignore = "long: waits until a member checks the session again"]
fn a_member_that_has_seen_the_session_learns_of_its_end() {
    let auth = auth_files();
    let bucket = tempfile::tempdir().unwrap();
    let members = start_cluster(&auth, bucket.path());
    let cookie = new_cookie(&members[0].server);
    let copy = browser(&members[1].server, &cookie);
    assert_eq!(status(&copy), 200);
    assert_eq!(browser(&members[0].server, &cookie).delete(SESSION).unwrap().0, 204);
    until("the end of the copy", || (status(&copy) == 401).then_some(()).ok_or_else(String::new));
}
