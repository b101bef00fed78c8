//! Tests the limits of what a tenant can read from a real Gitea, and the mappings of a repository.

use std::fs;
use std::io::ErrorKind;
use std::net::TcpListener;

use flamestore_tests::Server;
use flamestore_tests::gitea::{File, Gitea};
use serde_json::json;

use super::{absent, get, host_flags, start};

const MAPPINGS: &str = "
version: v1
source_code:
  mappings:
    - { path: [{ prefix: /srv/lib }], language: python, source: { local: { path: ../shared } } }
    - { path: [{ prefix: /srv/out }], language: python, source: { local: { path: ../../bank } } }
    - { function_name: [{ prefix: main. }], language: go, source: { local: { path: cmd } } }
    - function_name: [{ prefix: java/util }]
      language: java
      source: { github: { owner: openjdk, repo: jdk, ref: jdk-17+0, path: src } }
";
const CODE: &str = "package main\n\nfunc main() {}\n";

#[test]
fn source_is_off_until_repositories_are_listed() {
    let server = Server::start(&[]);
    let wanted = [("file", "main.go"), ("repository", "127.0.0.1:1/acme/shop"), ("gitRef", "v1")];
    absent(&get(&server.client(), "source", &wanted), "off", "source_repositories");
    assert_eq!(server.client().try_get("/api/v1/source?gitRef=v1").unwrap().0, 400);
}

#[test]
#[ignore = "needs Gitea"]
fn labels_grant_nothing_and_only_the_profiled_revision_is_shown() {
    let Some(gitea) = Gitea::start() else { return };
    gitea.create("shop");
    let files = [
        File::new("main.go", CODE),
        File::new("huge.go", "// line\n".repeat(2_000)),
        File::new("binary.go", *b"\x7fELF\0\0\n"),
        File::new("pay/.pyroscope.yaml", MAPPINGS),
        File::new("shared/a b+c%2e.py", "shared\n"),
    ];
    let commit = gitea.commit("shop", "release/1", &files);
    gitea.create("bank");
    gitea.commit("bank", "release/1", &[File::new("main.go", "the bank\n")]);
    let unlisted = TcpListener::bind("127.0.0.1:0").unwrap();
    unlisted.set_nonblocking(true).unwrap();

    let [shop, bank] = ["shop", "bank"].map(|name| format!("{}/acme/{name}", gitea.url()));
    let overrides = tempfile::NamedTempFile::new().unwrap();
    let tenants = json!({"shop": {"source_repositories": [shop]}, "bank": {"source_repositories": [bank]}});
    fs::write(&overrides, json!({"overrides": tenants}).to_string()).unwrap();
    let flags = vec![
        format!("-runtime-config.file={}", overrides.path().display()),
        "-auth.multitenancy-enabled=true".into(),
        "-source.max-file-bytes=10000".into(),
        "-log.level=debug".into(),
    ];
    let server = start(&[flags.clone(), host_flags(&gitea)].concat());
    // The first value of a parameter counts.
    let ask = |server: &Server, tenant: &str, changes: &[(&str, &str)]| {
        let usual =
            [("file", "/ci/7/main.go"), ("function", "main.main"), ("repository", &shop), ("gitRef", "release/1")];
        let answer = get(&server.client().tenant(tenant), "source", &[changes, &usual].concat());
        assert!(!answer.to_string().contains(&gitea.token()));
        answer
    };
    let with = |changes: &[(&str, &str)]| ask(&server, "shop", changes);

    let url = format!("{shop}/src/commit/{commit}/main.go");
    let repository = format!("{}/acme/shop", gitea.host());
    let expected = json!({"path": "main.go", "repository": repository, "commit": commit, "url": url, "text": CODE});
    assert_eq!(with(&[("line", "3")])["source"], expected);

    // The owner of the other repository has filled the cache.
    assert_eq!(ask(&server, "bank", &[("repository", &bank), ("function", "")])["source"]["text"], "the bank\n");
    absent(&with(&[("repository", &bank)]), "not-listed", "acme/bank is not in source_repositories");
    absent(&ask(&server, "other", &[]), "off", "");
    for (path, reason) in [("/../bank", "no-label"), ("/%2e%2e/bank", "not-listed"), ("%2f..%2fbank", "not-listed")] {
        absent(&with(&[("repository", &format!("{shop}{path}")), ("function", "")]), reason, "repository");
    }
    let elsewhere = format!("http://{}/acme/shop", unlisted.local_addr().unwrap());
    absent(&with(&[("repository", &elsewhere)]), "not-listed", "the host 127.0.0.1:");
    assert_eq!(unlisted.accept().unwrap_err().kind(), ErrorKind::WouldBlock);

    // The path of a profile only chooses among those of the tree.
    assert_eq!(with(&[("file", "../../bank/raw/main.go"), ("function", "")])["source"], expected);
    absent(
        &with(&[("file", "/srv/lib/../../bank/a.py"), ("rootPath", "pay")]),
        "invalid-path",
        "leaves the repository",
    );
    absent(&with(&[("rootPath", "../bank")]), "invalid-path", "leaves the repository");
    absent(&with(&[("file", "/srv/out/main.go"), ("rootPath", "pay")]), "invalid-path", "leaves the repository");
    absent(&with(&[("file", "huge.go")]), "too-large", "more than 10000 bytes");
    absent(&with(&[("file", "binary.go")]), "binary", "is a binary file");

    for git_ref in ["release/2", "0123abc", "main", "refs/heads/main", "release/1~0", "../../../bank/tags/release/1"] {
        absent(&with(&[("gitRef", git_ref)]), "unknown-revision", "has no commit or tag");
    }
    absent(&with(&[("gitRef", "")]), "no-label", "service_git_ref");
    absent(&with(&[("line", "4")]), "mismatch", "ends with line 3");
    absent(&with(&[("function", "main.serve")]), "mismatch", "has no serve");
    absent(&with(&[("rootPath", "/ci/8")]), "not-found", "not below service_root_path");

    assert_eq!(with(&[("file", "/srv/lib/a b+c%2e.py"), ("rootPath", "pay")])["source"]["text"], "shared\n");
    assert_eq!(with(&[("rootPath", "pay")])["source"], expected, "the mapped folder lacks the file");
    let library = [("file", "java/util/HashMap.java"), ("function", "java.util.HashMap.get"), ("rootPath", "pay")];
    absent(&with(&library), "not-listed", "the host github.com");
    let config = server.client().get("/api/v1/status/config").unwrap();
    assert!(!server.log().contains(&gitea.token()) && !config.contains(&gitea.token()));

    let without_token = start(&[flags, host_flags(&gitea)[..1].to_vec()].concat());
    absent(&ask(&without_token, "shop", &[]), "denied", "the token in outbound.credentials_files");
}
