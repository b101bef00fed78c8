//! Tests `flamectl token`, and the commands with tokens, passwords and client certificates.

use std::fs;
use std::os::unix::fs::PermissionsExt;
use std::process::Command;

use flamestore_tests::Server;
use flamestore_tests::certificates::TestCa;
use flamestore_tests::ports::ReservedPort;
use flamestore_tests::programs::built;

use crate::flamectl::fake::{answer, serve};
use crate::flamectl::{Ran, run, run_at};

fn token(args: &[&str]) -> Ran {
    run_at("", &[&["token"], args].concat(), b"")
}

#[test]
fn created_and_rotated_tokens_open_the_server_for_their_roles_and_tenants() {
    let dir = tempfile::tempdir().unwrap();
    let path = dir.path().join("credentials.yaml");
    let file = path.to_str().unwrap();
    let create = |args: &[&str]| token(&[args, &["--file", file, "-o", "token"]].concat()).text().trim().to_owned();
    let writer = create(&["app", "--role", "writer", "--tenant", "a", "--expires", "90d"]);
    fs::write(&path, format!("# ours\n{}# the end\n", fs::read_to_string(&path).unwrap())).unwrap();
    fs::set_permissions(&path, fs::Permissions::from_mode(0o640)).unwrap();
    let reader = create(&["me", "--role", "reader,monitor", "--tenant", "a,b"]);
    let rotated = create(&["app", "--rotate"]);

    let text = fs::read_to_string(&path).unwrap();
    assert!(text.starts_with("# ours\n") && text.ends_with("# the end\n") && !text.contains("fst_"), "{text}");
    assert_eq!(fs::metadata(&path).unwrap().permissions().mode() & 0o777, 0o640);
    token(&["app", "--role", "admin", "--all-tenants", "--file", file]).failed(2, "--rotate");
    token(&["other", "--rotate", "--file", file]).failed(2, "no credential other");
    token(&["other", "--role", "reader", "--file", file]).failed(2, "use --tenant or --all-tenants");
    assert_eq!(fs::read_to_string(&path).unwrap(), text);

    let server = Server::start(&["-auth.multitenancy-enabled=true", &format!("-auth.file={file}")]);
    let url = format!("http://{}", server.http());
    let with_password = format!("http://app:{rotated}@{}", server.http());
    let push = ["push", "-", "--service", "shop"];
    run_at(&url, &[&push[..], &["--token", &format!("{writer}\r\n")]].concat(), b"a;b 1\n").text();
    run_at(&with_password, &push, b"a;b 2\n").text();
    let query = ["query", "shop", "-o", "collapsed", "--tenant", "a", "--basic-auth", &format!("me:{reader}")];
    assert_eq!(run(&server, &query).text(), "a;b 30000000\n");
    assert_eq!(run(&server, &[&query[..], &["--token", ""]].concat()).text(), "a;b 30000000\n");
    run(&server, &[&query[..], &["--token", &reader]].concat()).failed(2, "give only one of");

    run(&server, &["types"]).failed(3, "set FLAMESTORE_TOKEN");
    run(&server, &["types", "--token", "wrong"]).failed(3, "(no-credential); check --token or FLAMESTORE_TOKEN");
    run(&server, &["types", "--token", &reader]).failed(3, "check --tenant");
    run(&server, &["types", "--token", &writer]).failed(3, "(403): the credential app does not have the role reader");
    run(&server, &["types", "--token", &reader, "--tenant", "c"]).failed(3, "for the tenant c; use another");
}

#[test]
fn a_token_is_printed_with_its_entry() {
    let created = token(&["app", "--role", "writer", "--all-tenants", "--expires", "2200-01-01", "-o", "json"]).json();
    let secret = created["token"].as_str().unwrap();
    let hash = created["sha256"].as_str().unwrap();
    assert!(secret.starts_with("fst_") && secret.len() == 68, "{secret}");
    let item = format!("- {{ sha256: \"{hash}\", expires: \"2200-01-01T00:00:00Z\" }}");
    assert_eq!(
        created["entry"],
        format!("- name: app\n  roles: [writer]\n  all_tenants: true\n  secrets:\n    {item}\n")
    );

    let printed = token(&["app", "--role", "writer"]);
    assert!(printed.text().contains("\n  - name: app\n") && !printed.text().contains(secret), "{printed:?}");
    assert_eq!(printed.text().matches("fst_").count(), 1);
    for (args, words) in [
        (&["app"][..], "--role"),
        (&["app", "--role", "viewer"], "possible values"),
        (&["a:b", "--role", "reader"], "the name of a credential"),
        (&["app", "--role", "reader", "-o", "token"], "--file"),
        (&["app", "--role", "reader", "--tenant", "a", "--all-tenants"], "excludes"),
    ] {
        token(args).failed(2, words);
    }
}

#[test]
fn a_client_certificate_is_a_credential() {
    let dir = tempfile::tempdir().unwrap();
    let ca = TestCa::new("flamectl");
    let file = dir.path().join("credentials.yaml");
    fs::write(&file, "credentials: [{name: ci, roles: [reader], certificates: [ci.example]}]").unwrap();
    let own = ca.server();
    let ci = ca.issue(&["ci.example"]);
    let mut flags = [own.flags("http"), ca.client_auth_flags("http", "VerifyClientCertIfGiven")].concat();
    flags.push(format!("-auth.file={}", file.display()));
    let server = Server::start(&flags.iter().map(String::as_str).collect::<Vec<_>>());

    let url = format!("https://{}", server.http());
    let types = |args: &[&str]| run_at(&url, &[&["types", "--tls-ca", ca.path.to_str().unwrap()], args].concat(), b"");
    let [cert, key, other_key] = [&ci.cert_path, &ci.key_path, &own.key_path].map(|path| path.to_str().unwrap());
    fs::write(key, format!("\u{feff}{}", ci.key_pem.replace('\n', "\r\n"))).unwrap();
    assert_eq!(types(&["--tls-cert", cert, "--tls-key", key]).text(), "");
    types(&[]).failed(3, "--tls-cert");
    types(&["--tls-cert", cert]).failed(2, "--tls-cert needs --tls-key");
    types(&["--tls-cert", cert, "--tls-key", cert]).failed(6, "no private key");
    types(&["--tls-cert", cert, "--tls-key", other_key]).failed(6, "the key does not fit");
    let other_ca = TestCa::new("other");
    run_at(&url, &["ready", "--tls-ca", other_ca.path.to_str().unwrap()], b"").failed(4, "with --tls-ca");

    // Only the health check switches to TLS by itself.
    assert_eq!(run(&server, &["ready"]).text(), "ready\n");
    run(&server, &["types"]).failed(3, "use https://");
}

#[test]
fn a_self_signed_certificate_is_its_own_ca() {
    let dir = tempfile::tempdir().unwrap();
    let own = TestCa::self_signed(dir.path());
    let server = Server::start(&own.flags("http").iter().map(String::as_str).collect::<Vec<_>>());
    let url = format!("https://{}", server.http());
    let args = ["ready", "--tls-ca", own.cert_path.to_str().unwrap()];
    assert_eq!(run_at(&url, &args, b"").text(), "ready\n");
    run_at(&url, &["ready"], b"").failed(4, "with --tls-ca");
    run_at(&url.replace("127.0.0.1", "localhost"), &args, b"").failed(4, "not valid for name");
}

#[test]
fn errors_and_help_show_no_secret() {
    let port = ReservedPort::reserve();
    let url = format!("http://me:hunter2@{}", port.addr());
    let echo = serve(|_| answer("401 Unauthorized", b"invalid header: Bearer hunter2"));
    let help = Command::new(built("flamectl"))
        .args(["push", "--help"])
        .envs(["URL", "TOKEN", "BASIC_AUTH", "TLS_CERT", "TLS_KEY"].map(|name| (format!("FLAMESTORE_{name}"), &url)))
        .output()
        .unwrap();
    for (text, expected) in [
        (String::from_utf8(help.stdout).unwrap(), "FLAMESTORE_TLS_KEY"),
        (run_at(&url, &["ready"], b"").err, "cannot be reached"),
        (run_at(&url, &["ready", "--token", "hunter2\nhunter2"], b"").err, "one line"),
        (run_at(&url, &["ready", "--tls-ca=-----BEGIN hunter2"], b"").err, "the path of a file"),
        (run_at(&echo, &["ready", "--token", "hunter2"], b"").err, "Bearer ********"),
    ] {
        assert!(text.contains(expected) && !text.contains("hunter2"), "{text}");
    }
}
