//! Tests the login of the UI.

use flamestore_tests::certificates::TestCa;
use flamestore_tests::run::signal;
use flamestore_tests::{Client, Server};
use serde_json::{Value, json};

use super::support::{AuthFiles, ISSUER, SESSION, cookie, credential, issuer, log_in, password, token, with_password};
use super::wire::{Protocol, Wire, header};

fn files() -> AuthFiles {
    AuthFiles::new(&json!({ "credentials": [with_password(credential("alice", "editor", &["b", "a"]))] }))
}

fn who(client: &Client) -> Value {
    serde_json::from_str(&client.get(SESSION).unwrap()).unwrap()
}

fn attributes(login: &http::Response<Vec<u8>>) -> &str {
    header(login, "set-cookie").split_once("; ").unwrap().1
}

#[test]
fn a_session_lasts_until_its_secret_is_removed() {
    let files = files();
    let server = files.start(&[]);
    let nobody = json!({
        "authEnabled": true, "authenticated": false, "method": null, "name": null,
        "roles": [], "tenants": [], "allTenants": false, "multitenancy": true,
    });
    assert_eq!(who(&server.client()), nobody);
    let wrong = log_in(&server.client(), "alice", "wrong");
    assert_eq!((wrong.status().as_u16(), header(&wrong, "set-cookie")), (401, ""));
    assert_eq!(header(&wrong, "www-authenticate"), "Bearer realm=\"flamestore\"");

    let login = log_in(&server.client(), "alice", &password("alice"));
    assert_eq!(attributes(&login), "Path=/; Max-Age=43200; HttpOnly; SameSite=Strict");
    let browser = server.client().with_header("cookie", &cookie(&login));
    let alice = json!({
        "authEnabled": true, "authenticated": true, "method": "session", "name": "alice",
        "roles": ["reader", "editor"], "tenants": ["a", "b"], "allTenants": false, "multitenancy": true,
    });
    assert_eq!([who(&browser), serde_json::from_slice(login.body()).unwrap()], [alice.clone(), alice]);

    // Another port of the same host is the same site, so the browser sends the cookie.
    let other_page = browser.clone().tenant("a").with_header("sec-fetch-site", "same-site");
    assert_eq!(other_page.delete("/api/v1/adhoc/01KAJ939G0V1D0K20BV89T4VFT").unwrap().0, 403);
    assert_eq!(log_in(&other_page, "alice", &password("alice")).status(), 403);
    let logout = Wire::plain(server.http()).call(Protocol::Http("DELETE"), SESSION, &vec![]);
    assert_eq!(header(&logout, "set-cookie"), "flamestore_session=; Path=/; Max-Age=0; HttpOnly; SameSite=Strict");

    let by_token = server.client().with_header("cookie", &cookie(&log_in(&server.client(), "", &token("alice"))));
    files.set(&json!({ "credentials": [credential("alice", "editor", &["a"])] }));
    signal(server.pid(), "HUP");
    server.wait_for_log("msg=\"reloaded\"");
    assert_eq!((who(&browser), browser.try_get("/api/v1/blocks").unwrap().0), (nobody, 401));
    assert_eq!(who(&by_token)["tenants"], json!(["a"]));
}

#[test]
fn listed_origins_may_frame_the_ui_and_get_a_session_of_their_own() {
    let files = files();
    let server = files.start(&["-ui.frame-ancestors=https://portal.example.org,https://*.example.com"]);
    let page = Wire::plain(server.http()).call(Protocol::Http("GET"), "/", &vec![]);
    let ancestors = "frame-ancestors 'self' https://portal.example.org https://*.example.com";
    assert!(header(&page, "content-security-policy").ends_with(ancestors));
    assert_eq!(header(&page, "x-frame-options"), "");
    let login = log_in(&server.client().with_header("x-forwarded-proto", "https"), "", &token("alice"));
    assert_eq!(attributes(&login), "Path=/; Max-Age=43200; HttpOnly; SameSite=None; Secure; Partitioned");
    // A browser would drop a secure cookie here.
    assert!(attributes(&log_in(&server.client(), "", &token("alice"))).ends_with("SameSite=Strict"));
}

#[test]
fn the_cookie_follows_the_path_and_the_scheme_of_the_browser() {
    let (files, ca) = (files(), TestCa::new("session"));
    let certificate = ca.server();
    let flags = [certificate.flags("http"), vec!["-server.path-prefix=/pre".into()]].concat();
    let server = files.start(&flags.iter().map(String::as_str).collect::<Vec<_>>());
    let form = json!({ "secret": token("alice") }).to_string();
    let login = server.client().exchange(&format!("/pre{SESSION}"), "application/json", &[], form.as_bytes()).unwrap();
    assert_eq!(attributes(&login), "Path=/pre; Max-Age=43200; HttpOnly; SameSite=Strict; Secure");

    let server = files.start(&["-api.base-url=/tools/profiles/"]);
    let login = log_in(&server.client().with_header("x-forwarded-proto", "https"), "", &token("alice"));
    assert_eq!(attributes(&login), "Path=/tools/profiles; Max-Age=43200; HttpOnly; SameSite=Strict; Secure");
}

#[test]
fn without_a_file_everybody_has_all_roles() {
    let server = Server::start(&[]);
    let found = who(&server.client());
    assert_eq!([&found["authEnabled"], &found["allTenants"], &found["multitenancy"]], [false, true, false]);
    assert_eq!(found["roles"].as_array().unwrap().len(), 7);
}

#[test]
fn a_refused_client_of_mcp_is_led_to_the_provider() {
    let files = files();
    let provider = issuer(&files.write("keys.json", &files.keys()), &[credential("perf", "reader", &["a"])]);
    files.set(&json!({ "issuers": [provider] }));
    let server = files.start(&["-server.path-prefix=/pre"]);
    let path = "/pre/.well-known/oauth-protected-resource/mcp";
    let refused = server.client().exchange("/pre/mcp", "application/json", &[], b"{}").unwrap();
    let bearer = format!("Bearer realm=\"flamestore\", resource_metadata=\"http://{}{path}\"", server.http());
    assert_eq!(header(&refused, "www-authenticate"), bearer);
    let metadata: Value = serde_json::from_str(&server.client().get(path).unwrap()).unwrap();
    assert_eq!(metadata["resource"], format!("http://{}/pre/mcp", server.http()));
    assert_eq!(metadata["authorization_servers"], json!([ISSUER]));
}
