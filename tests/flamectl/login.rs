//! Tests `flamectl login` and `logout`. The tests of `auth` have expired, altered and foreign tokens.

use std::fs;
use std::io::{BufRead, BufReader, Read, Write};
use std::net::TcpStream;
use std::os::unix::fs::PermissionsExt;
use std::path::Path;
use std::process::{Child, Command, Stdio};

use flamestore_tests::programs::{built, isolated};
use flamestore_tests::{Client, Server};
use serde_json::{Value, json};

const SECRET: &str = "the-secret-of-the-reader";

/// Returns flamectl with its logins in `config_dir`.
pub(crate) fn command(url: &str, config_dir: &Path) -> Command {
    let mut command = isolated(built("flamectl"));
    command.env("FLAMESTORE_URL", url).env("XDG_CONFIG_HOME", config_dir);
    command
}

/// Logs in as from an SSH session. `confirm` turns the challenge into the code.
pub(crate) fn log_in(url: &str, config_dir: &Path, confirm: impl FnOnce(&str) -> String) {
    let (mut child, challenge) = start(command(url, config_dir).args(["login", "--no-browser"]));
    writeln!(child.stdin.take().unwrap(), "{}", confirm(&challenge)).unwrap();
    assert!(child.wait().unwrap().success());
}

/// Returns the process, and its link from the challenge on.
fn start(login: &mut Command) -> (Child, String) {
    let mut child = login.stdin(Stdio::piped()).stdout(Stdio::piped()).spawn().unwrap();
    let mut link = String::new();
    BufReader::new(child.stdout.take().unwrap()).read_line(&mut link).unwrap();
    (child, link.trim().split_once("/?flamectl=").expect("a link").1.to_owned())
}

fn post(client: &Client, route: &str, form: &Value) -> http::Response<Vec<u8>> {
    client.exchange(&format!("/pre/api/v1/{route}"), "application/json", &[], form.to_string().as_bytes()).unwrap()
}

fn confirmed(browser: &Client, form: &Value, field: &str) -> String {
    let answer: Value = serde_json::from_slice(post(browser, "login/code", form).body()).unwrap();
    answer[field].as_str().expect("a confirmation").to_owned()
}

/// Returns a server below a prefix, and a browser with a session.
fn start_server(dir: &Path) -> (Server, Client) {
    let file = dir.join("credentials.yaml");
    fs::write(dir.join("secret"), SECRET).unwrap();
    fs::write(&file, "credentials: [{name: ann, roles: [reader], secrets: [{file: secret}]}]").unwrap();
    let server = Server::start(&[&format!("-auth.file={}", file.display()), "-server.path-prefix=/pre"]);
    let login = post(&server.client(), "session", &json!({ "secret": SECRET }));
    let (cookie, _) = login.headers()["set-cookie"].to_str().unwrap().split_once(';').unwrap();
    let browser = server.client().with_header("cookie", cookie);
    (server, browser)
}

fn is_logged_in(url: &str, config_dir: &Path) -> bool {
    let output = command(url, config_dir).arg("version").output().unwrap();
    assert!(
        output.status.success() || String::from_utf8_lossy(&output.stderr).contains("no credentials"),
        "{output:?}"
    );
    output.status.success()
}

#[test]
fn a_pasted_code_gives_a_private_token_for_one_url_until_the_logout() {
    let temporary = tempfile::tempdir().unwrap();
    let dir = temporary.path();
    let (server, browser) = start_server(dir);
    let (other, _) = start_server(dir);
    let url = format!("http://{}/pre", server.http());
    log_in(&url, dir, |challenge| confirmed(&browser, &json!({ "challenge": challenge }), "code"));
    assert!(is_logged_in(&url, dir));
    assert!(!is_logged_in(&format!("http://{}/pre", other.http()), dir));
    server.wait_for_log("credential=ann client=flamectl");
    let mut relay = command(&url, dir).arg("mcp").stdin(Stdio::piped()).stdout(Stdio::piped()).spawn().unwrap();
    writeln!(relay.stdin.take().unwrap(), "{}", json!({"jsonrpc": "2.0", "id": 1, "method": "tools/list"})).unwrap();
    let reply: Value = serde_json::from_slice(&relay.wait_with_output().unwrap().stdout).unwrap();
    assert!(reply["result"]["tools"].is_array(), "{reply}");

    let file = fs::read_dir(dir.join("flamectl/logins")).unwrap().next().unwrap().unwrap().path();
    assert_eq!(fs::metadata(&file).unwrap().permissions().mode() & 0o777, 0o600);
    let token = fs::read_to_string(&file).unwrap();
    let holder = other.client().bearer(&token);
    assert!(holder.get("/pre/api/v1/blocks").is_ok());
    assert_eq!(post(&holder, "login/code", &json!({ "challenge": "0".repeat(64) })).status(), 401);
    assert_eq!(post(&holder, "session", &json!({ "secret": token })).status(), 401);

    assert!(command(&url, dir).arg("logout").status().unwrap().success());
    assert!(!file.exists() && !is_logged_in(&url, dir));
}

#[test]
fn a_login_at_the_address_of_a_page_points_to_the_url() {
    let dir = tempfile::tempdir().unwrap();
    let (server, _) = start_server(dir.path());
    let url = format!("http://{}/pre/explore", server.http());
    let output = command(&url, dir.path()).arg("login").output().unwrap();
    assert!(String::from_utf8_lossy(&output.stderr).contains("check the URL and its path prefix"), "{output:?}");
}

#[test]
fn only_the_ui_gets_a_code_and_only_for_the_own_machine() {
    let dir = tempfile::tempdir().unwrap();
    let (server, browser) = start_server(dir.path());
    let url = format!("http://{}/pre", server.http());
    let (mut child, link) = start(command(&url, dir.path()).arg("login").env("BROWSER", "/usr/bin/true"));
    let (challenge, listener) = link.split_once("&listener=").unwrap();
    let form = json!({ "challenge": challenge, "listener": listener });
    let redirect = confirmed(&browser, &form, "redirect");
    let path = redirect.strip_prefix(&format!("http://{listener}")).unwrap();
    let mut stream = TcpStream::connect(listener).unwrap();
    stream.write_all(format!("GET {path} HTTP/1.1\r\n\r\n").as_bytes()).unwrap();
    stream.read_to_end(&mut Vec::new()).unwrap();
    assert!(child.wait().unwrap().success() && is_logged_in(&url, dir.path()));

    let elsewhere = json!({ "challenge": challenge, "listener": "other.example:80" });
    assert_eq!(post(&browser, "login/code", &elsewhere).status(), 400);
    assert_eq!(post(&browser.with_header("sec-fetch-site", "same-site"), "login/code", &form).status(), 403);
}
