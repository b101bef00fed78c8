//! Starts servers with the credentials that the chart, the script for compose and the manual create.

use std::collections::BTreeSet;
use std::fs;
use std::os::unix::fs::PermissionsExt;
use std::path::Path;
use std::process::Command;
use std::time::Duration;

use flamestore_tests::certificates::TestCa;
use flamestore_tests::member::{Member, shared_directory};
use flamestore_tests::programs::{binary, built};
use flamestore_tests::run::run;
use flamestore_tests::{Client, Server, until};
use serde_json::{Value, json};

use super::installations::decoded;
use super::installed::Installed;
use super::values::Rendered;
use super::{checkout, has, now_seconds, read};

const LIMIT: Duration = Duration::from_secs(120);
const AUTH_MOUNT: &str = "/etc/flamestore-auth";

/// Checks the access of each token in the folder, and of a client without one.
fn check_roles(client: impl Fn() -> Client, tokens: &Path) {
    let statuses = |client: Client| {
        let get = |path| client.try_get(path).unwrap().0;
        let push = client.push_folded("shop", now_seconds(), "main 1\n").unwrap().0;
        [push, get("/pyroscope/render?query=shop&from=now-1h&until=now"), get("/metrics"), get("/config")]
    };
    assert_eq!(statuses(client()), [401; 4]);
    for (name, expected) in [
        ("writer", [200, 403, 403, 403]),
        ("grafana", [403, 200, 403, 403]),
        ("monitor", [403, 403, 200, 403]),
        ("admin", [200; 4]),
        ("cluster", [401; 4]),
    ] {
        let token = fs::read_to_string(tokens.join(name)).unwrap();
        assert_eq!(statuses(client().basic(name, token.trim())), expected, "{name}");
    }
}

#[test]
#[ignore = "needs curl"]
fn the_recipe_for_a_laptop_works_as_written() {
    if !has("curl") {
        return;
    }
    let page = read("docs/operations/security.md");
    let recipe = page.split("\n## ").find(|section| section.starts_with("On a laptop")).unwrap();
    let blocks: Vec<&str> = recipe.split("```sh\n").skip(1).filter_map(|rest| rest.split("```").next()).collect();
    let [create, start, use_it] = blocks[..] else { panic!("{blocks:?}") };
    let home = tempfile::tempdir().unwrap();
    let path = format!("{}:{}", built("flamectl").parent().unwrap().display(), std::env::var("PATH").unwrap());
    let shell = |script: &str, url: &str| {
        let mut shell = Command::new("sh");
        shell.args(["-ec", &script.replace("http://localhost:4040", url)]).current_dir(&home);
        run(shell.env("PATH", &path).env("FLAMESTORE_URL", url), LIMIT)
    };
    shell(create, "http://localhost:4040");
    let mut server = Command::new(binary());
    server.args(start.split_whitespace().skip(1)).current_dir(&home);
    let (_server, url) = Installed::spawn(&mut server, &home.path().join("log"));
    let client = Client::new(&url);
    until("readiness", || client.get("/ready"));
    let printed = shell(use_it, &url);
    assert!(printed.contains("work") && printed.contains("\n401\n"), "{printed}");
}

#[test]
fn the_script_for_compose_creates_credentials_and_keeps_them() {
    let home = tempfile::tempdir().unwrap();
    let path = |name: &str| home.path().join(name);
    let text = |name: &str| fs::read_to_string(path(name)).unwrap();
    fs::copy(checkout("deploy/compose/create-credentials"), path("script")).unwrap();
    let create = || run(Command::new("sh").arg(path("script")), LIMIT);
    fs::write(path(".env"), "FLAMESTORE_LISTEN=0.0.0.0").unwrap();
    create();
    let variables = text(".env");
    let writer = text("secrets/auth/writer");
    let grafana = text("secrets/auth/grafana");
    assert!(variables.starts_with("FLAMESTORE_LISTEN=0.0.0.0\n"), "{variables}");
    let mode = |name| fs::metadata(path(name)).unwrap().permissions().mode() & 0o777;
    assert_eq!([".env", "secrets", "secrets/auth", "secrets/auth/monitor"].map(mode), [0o600, 0o700, 0o755, 0o644]);

    // A second run replaces only the deleted token.
    let edited = text("secrets/auth/credentials.yaml") + "# edited\n";
    fs::write(path("secrets/auth/credentials.yaml"), &edited).unwrap();
    fs::remove_file(path("secrets/auth/grafana")).unwrap();
    create();
    assert_eq!((text("secrets/auth/writer"), text("secrets/auth/credentials.yaml")), (writer, edited));
    assert_ne!(text("secrets/auth/grafana"), grafana);
    assert_eq!(text(".env"), variables.replace(&grafana, &text("secrets/auth/grafana")));

    let flags = variables.lines().find_map(|line| line.strip_prefix("FLAMESTORE_AUTH_FLAGS=")).unwrap();
    let flags = flags.trim_matches('\'').replace(AUTH_MOUNT, path("secrets/auth").to_str().unwrap());
    let server = Server::start(&flags.split(' ').collect::<Vec<_>>());
    check_roles(|| server.client(), &path("secrets/auth"));

    assert!(variables.contains(&format!("\nGRAFANA_PASSWORD={}", text("secrets/grafana-password"))), "{variables}");
    run(Command::new("sh").arg(path("script")).arg("--open"), LIMIT);
    assert!(text(".env").contains("\nFLAMESTORE_AUTH_FLAGS='-auth.open=true'\n"));
}

/// Writes the keys of all rendered Secrets to a folder, as the projected volume does.
fn mount_secrets(rendered: &Rendered, folder: &Path) {
    for (key, value) in rendered.all("Secret").iter().flat_map(|secret| secret["data"].as_object().unwrap()) {
        fs::write(folder.join(key), decoded(value.as_str().unwrap())).unwrap();
    }
}

fn cluster_values(auth: &Value, tls: &Value) -> Value {
    let config = json!({"multitenancy_enabled": true, "storage": {"backend": "s3"}});
    json!({"auth": auth, "tls": tls, "pyroscope": {"replicaCount": 2, "structuredConfig": config}})
}

/// The volumes of a release. All its pods run on this machine.
struct Release {
    folder: tempfile::TempDir,
    ca: TestCa,
}

impl Release {
    /// Mounts the Secrets, and issues the certificate as cert-manager would.
    fn install(rendered: &Rendered) -> Release {
        let folder = tempfile::tempdir().unwrap();
        let ca = TestCa::new("release");
        mount_secrets(rendered, folder.path());
        let names = rendered.all("Certificate").into_iter().find_map(|object| object["spec"]["dnsNames"].as_array());
        let certificate = ca.issue(&names.unwrap().iter().map(|name| name.as_str().unwrap()).collect::<Vec<_>>());
        for (key, pem) in [("tls.crt", &certificate.cert_pem), ("tls.key", &certificate.key_pem), ("ca.crt", &ca.pem)] {
            fs::write(folder.path().join(key), pem).unwrap();
        }
        Release { folder, ca }
    }

    /// Starts a process with the pod's flags for credentials and TLS.
    fn start(&self, name: &str, role: &str, rendered: &Rendered, others: &[Member]) -> Member {
        let folder = self.folder.path().to_str().unwrap();
        let args = rendered.container("all")["args"].as_array().unwrap().iter().map(|arg| arg.as_str().unwrap());
        let mut flags: Vec<String> = args
            .filter(|arg| ["-auth.", "-cluster.", "tls-"].iter().any(|part| arg.contains(part)))
            .map(|arg| arg.replace(AUTH_MOUNT, folder).replace("/etc/flamestore-tls", folder))
            .collect();
        flags.extend(shared_directory(&self.folder.path().join("bucket")));
        flags.push("-auth.multitenancy-enabled".into());
        Member::start(name, role, &flags, others)
    }

    /// Runs a container of `helm test` against a process, and returns its output.
    fn run_test_container(&self, container: &Value, member: &Member) -> String {
        let file = |name: &str| self.folder.path().join(name).display().to_string();
        fs::write(file("stacks"), "main;work 30\n").unwrap();
        let mut flamectl = Command::new(built("flamectl"));
        let args = container["command"].as_array().unwrap()[1..].iter();
        flamectl.args(args.map(|arg| arg.as_str().unwrap().replace("/profile/", &file(""))));
        for variable in container["env"].as_array().unwrap() {
            let value = match variable["valueFrom"]["secretKeyRef"]["key"].as_str() {
                Some(key) => fs::read_to_string(file(key)).unwrap(),
                None => variable["value"].as_str().unwrap().replace("/tls/", &file("")),
            };
            let address = format!("localhost:{}", member.server.http().port());
            flamectl.env(variable["name"].as_str().unwrap(), value.replace("flamestore.default.svc:4040", &address));
        }
        run(&mut flamectl, LIMIT)
    }
}

#[test]
#[ignore = "needs Helm"]
fn the_pods_of_the_chart_form_a_cluster_with_its_credentials_and_certificate() {
    if !has("helm") {
        return;
    }
    let auth = json!({"enabled": true, "tenants": ["team-a"]});
    let rendered = Rendered::of(&cluster_values(&auth, &json!({"enabled": true})));
    let release = Release::install(&rendered);
    let mut members = vec![release.start("store", "ingester,store-gateway", &rendered, &[])];
    members.push(release.start("front", "distributor,querier,query-frontend", &rendered, &members));

    let test = &rendered.all("Pod")[0]["spec"];
    release.run_test_container(&test["initContainers"][0], &members[1]);
    assert!(release.run_test_container(&test["containers"][0], &members[1]).contains("work"));
    let url = format!("https://localhost:{}", members[1].server.http().port());
    let client = |tenant| Client::over_tls(&url, release.ca.trust(None)).tenant(tenant);
    check_roles(|| client("team-a"), release.folder.path());
    let writer = fs::read_to_string(release.folder.path().join("writer")).unwrap();
    assert_eq!(client("team-b").bearer(&writer).push_folded("shop", now_seconds(), "main 1\n").unwrap().0, 403);
}

#[test]
#[ignore = "needs Helm"]
fn pods_of_neighbouring_stages_call_each_other_and_admit_anonymous_clients() {
    if !has("helm") {
        return;
    }
    let stages = ["disabled", "accept", "send", "require"].map(|stage| {
        let auth = json!({"enabled": true, "cluster": stage, "anonymous": {"roles": ["admin"], "all_tenants": true}});
        Rendered::of(&cluster_values(&auth, &json!({"enabled": true, "cluster": stage, "public": "accept"})))
    });
    for (old, new) in [(0, 1), (1, 0), (1, 2), (2, 1), (2, 3), (3, 2)] {
        let release = Release::install(&stages[0]);
        let store = [release.start("store", "ingester", &stages[old], &[])];
        let front = release.start("front", "distributor", &stages[new], &store);
        let client = Client::new(&format!("http://{}", front.server.http())).tenant("team-a");
        let (status, text) = client.push_folded("shop", now_seconds(), "main 1\n").unwrap();
        assert_eq!(status, 200, "from stage {new} to {old}: {text}");
    }
}

#[test]
#[ignore = "needs Helm"]
fn a_token_of_the_chart_is_replaced_as_its_readme_says() {
    if !has("helm") {
        return;
    }
    let mut values = super::values::example("Replace a token");
    values["auth"]["enabled"] = true.into();
    let folder = tempfile::tempdir().unwrap();
    mount_secrets(&Rendered::of(&values), folder.path());
    let keys = ["writer", "grafana", "monitor", "admin", "cluster"];
    let tokens = keys.map(|key| fs::read_to_string(folder.path().join(key)).unwrap());
    assert_eq!(BTreeSet::from_iter(&tokens).len(), keys.len());

    let old = &tokens[0];
    let new = "0123456789abcdef0123456789abcdef";
    fs::write(folder.path().join("writer-next"), new).unwrap();
    let file = format!("-auth.file={}", folder.path().join("credentials.yaml").display());
    let server = Server::start(&[&file, "-auth.reload-period=1s"]);
    let push = |token| server.client().basic("writer", token).push_folded("shop", now_seconds(), "main 1\n").unwrap().0;
    assert_eq!([push(old), push(new)], [200, 200]);
    fs::write(folder.path().join("writer"), new).unwrap();
    until("the end of the old token", || if push(old) == 401 { Ok(()) } else { Err("it is accepted".to_owned()) });
    assert_eq!(push(new), 200);
}

#[test]
#[ignore = "needs Helm"]
fn with_existing_secrets_the_chart_creates_no_token_and_no_certificate() {
    if !has("helm") {
        return;
    }
    let existing = |name| json!({"enabled": true, "existingSecret": name});
    let values = json!({"auth": existing("my-tokens"), "tls": existing("my-tls"), "serviceMonitor": {"enabled": true}});
    let rendered = Rendered::of(&values);
    assert_eq!(rendered, Rendered::of(&values), "Argo CD would see a difference");
    assert!(rendered.all("Certificate").is_empty() && rendered.all("Issuer").is_empty());
    for user in [rendered.pod("all"), rendered.all("Pod")[0], rendered.all("ServiceMonitor")[0]] {
        let text = user.to_string();
        assert!(text.contains("\"my-tokens\"") && text.contains("\"my-tls\""), "{text}");
    }
}
