//! The secret of a cluster and TLS between its processes.

use std::fs;
use std::net::{SocketAddr, TcpStream};
use std::path::Path;
use std::sync::atomic::{AtomicBool, Ordering};
use std::thread;
use std::time::Duration;

use flamestore_tests::certificates::TestCa;
use flamestore_tests::load::Load;
use flamestore_tests::member::{Member, shared_directory};
use flamestore_tests::network::{OUTSIDE, in_own_network};
use flamestore_tests::{Client, until};

use super::support::{is, metric, now, push, total};

pub(super) const ROLES: &str = "distributor,ingester,querier,query-frontend,store-gateway";
const OLD: &str = "the old secret of the cluster";
const NEW: &str = "the new secret of the cluster";
const PAUSE: Duration = Duration::from_millis(50);

pub(super) fn secret_flag(file: &Path, secrets: &str) -> String {
    fs::write(file, secrets).unwrap();
    format!("-cluster.secret-file={}", file.display())
}

/// Returns the flags for calls with certificates on both sides.
fn tls_flags(ca: &TestCa) -> Vec<String> {
    let certificate = ca.issue(&["flamestore"]);
    let mut flags = [certificate.flags("grpc"), ca.client_auth_flags("grpc", "RequireAndVerifyClientCert")].concat();
    flags.extend([
        "-ingester.client.tls-server-name=flamestore".to_owned(),
        format!("-ingester.client.tls-ca-path={}", ca.path.display()),
        format!("-ingester.client.tls-cert-path={}", certificate.cert_path.display()),
        format!("-ingester.client.tls-key-path={}", certificate.key_path.display()),
    ]);
    flags
}

pub(super) fn wait_for_each_other(members: &[Member]) {
    for member in members {
        let client = member.server.client();
        until("all ingesters", || is(2, metric(&client, "pyroscope_distributor_ingester_clients")));
    }
}

#[test]
fn a_process_without_the_cluster_secret_cannot_join_or_call() {
    let dir = tempfile::tempdir().unwrap();
    let ca = TestCa::new("cluster");
    let mut flags = [shared_directory(&dir.path().join("bucket")), tls_flags(&ca)].concat();
    flags.extend([secret_flag(&dir.path().join("secret"), OLD), "-ingester.client.tls-enabled".into()]);
    let mut members = vec![Member::start("ingester-0", "ingester", &flags, &[])];
    members.push(Member::start("front-0", "distributor,query-frontend,querier,store-gateway", &flags, &members));
    let front = members[1].server.client();
    push(&front, "shop", 3);
    assert_eq!(total(&front, "shop"), Ok(3));

    let mut stranger = members.pop().unwrap();
    stranger.server.kill();
    for (flag, reason) in [
        (secret_flag(&dir.path().join("other"), NEW), "its secret is not in cluster.secret_file"),
        ("-cluster.secret-file=".into(), "it is encrypted, and this process has no cluster.secret_file"),
    ] {
        let once = ["-memberlist.abort-if-join-fails".into(), "-memberlist.max-join-retries=1".into(), flag];
        let log = stranger.fail_to_start(&once, &members);
        assert!(log.contains("cannot join") && log.contains(reason), "{log}");
    }
    members[0].server.wait_for_log("refused gossip");

    // A certificate of the cluster's CA does not make a member.
    let user = ca.issue(&["flamestore"]);
    let url = format!("https://{}", members[0].server.grpc());
    let identity = ca.trust(Some(&user)).client_cert().cloned();
    let client = Client::over_tls(
        &url,
        ureq::tls::TlsConfig::builder().disable_verification(true).client_cert(identity).build(),
    );
    let response = client.exchange("/flamestore.internal.v1.Store/Flush", "application/grpc", &[], &[0; 5]).unwrap();
    assert_eq!(response.headers()["grpc-status"], "16", "{response:?}");
    members[0].server.wait_for_log("refused an internal call");
}

#[test]
fn an_ingester_with_a_certificate_of_another_ca_withdraws() {
    let dir = tempfile::tempdir().unwrap();
    let ca = TestCa::new("cluster");
    let mut flags = [shared_directory(dir.path()), tls_flags(&ca)].concat();
    flags.push("-ingester.client.tls-enabled".into());
    let other_ca = TestCa::new("other");
    // It is ready as long as it is the only ingester.
    let wrong = [Member::start(
        "wrong",
        "ingester",
        &[flags.clone(), other_ca.issue(&["flamestore"]).flags("grpc")].concat(),
        &[],
    )];
    let _right = Member::start("right", "ingester", &flags, &wrong);
    until("the withdrawal", || match wrong[0].server.client().try_get("/ready")? {
        (503, text) if text.contains("do not trust its certificate") => Ok(()),
        other => Err(format!("{other:?}")),
    });
}

#[test]
#[ignore = "needs ip and network namespaces"]
fn a_cluster_without_a_secret_stays_on_its_machine() {
    in_own_network(|| {
        let dir = tempfile::tempdir().unwrap();
        let file = dir.path().join("credentials.yaml");
        fs::write(&file, "anonymous: { roles: [admin], all_tenants: true }").unwrap();
        let mut flags = shared_directory(&dir.path().join("bucket"));
        flags.push(format!("-auth.file={}", file.display()));
        flags.extend(["-memberlist.bind-addr=0.0.0.0".into(), "-server.grpc-listen-address=0.0.0.0".into()]);
        let mut members = vec![Member::start("a", ROLES, &flags, &[])];
        members.push(Member::start("b", ROLES, &flags, &members));
        wait_for_each_other(&members);
        push(&members[0].server.client(), "shop", 3);
        assert_eq!(total(&members[1].server.client(), "shop"), Ok(3));

        let gossip: SocketAddr = members[0].gossip().parse().unwrap();
        assert!(TcpStream::connect((OUTSIDE, gossip.port())).is_err());
        let stranger = Client::new(&format!("http://{OUTSIDE}:{}", members[0].server.grpc().port()));
        let response = stranger.exchange("/flamestore.internal.v1.Store/Flush", "application/grpc", &[], &[0; 5]);
        assert_eq!(response.unwrap().headers()["grpc-status"], "7");

        members[1].server.stop();
        let join = [format!("-memberlist.join={OUTSIDE}:{}", gossip.port())];
        let log = members[1].fail_to_start(&join, &[]);
        assert!(log.contains("-cluster.secret-file") && log.contains("-auth.open=true"), "{log}");
    });
}

#[test]
#[ignore = "needs ip and network namespaces"]
fn a_distributor_of_a_cluster_with_a_secret_needs_credentials_or_a_choice() {
    in_own_network(|| {
        let dir = tempfile::tempdir().unwrap();
        let flags = [secret_flag(&dir.path().join("secret"), OLD)];
        let ingesters = [Member::start("ingester", "ingester", &flags, &[])];
        let mut distributor = Member::start("distributor", "distributor", &flags, &ingesters);
        distributor.server.stop();
        let log = distributor.fail_to_start(&[format!("-server.http-listen-address={OUTSIDE}")], &ingesters);
        assert!(log.contains("-auth.file") && log.contains("-auth.open=true"), "{log}");
    });
}

/// Runs `change` while a client pushes and queries. No push may be refused, and no response may be partial.
pub(super) fn under_load(load: &Load, client: &Client, change: impl FnOnce()) {
    let running = load.run_with(std::slice::from_ref(client), PAUSE);
    let stop = AtomicBool::new(false);
    thread::scope(|scope| {
        scope.spawn(|| {
            while !stop.load(Ordering::Relaxed) {
                client.whole_cpu("{}", now() - 3600, now() + 1).unwrap();
                thread::sleep(4 * PAUSE);
            }
        });
        let changed = std::panic::catch_unwind(std::panic::AssertUnwindSafe(|| {
            change();
            load.exceeds(load.acknowledged() + 20);
        }));
        stop.store(true, Ordering::Relaxed);
        changed.unwrap();
    });
    running.end();
    assert_eq!(load.refused(), 0);
    load.compare(client, "after a change");
}

#[test]
#[ignore = "long: restarts a cluster several times"]
fn a_running_cluster_turns_on_its_secret_and_tls_and_rotates_the_secret() {
    let dir = tempfile::tempdir().unwrap();
    let ca = TestCa::new("cluster");
    let load = Load::new();
    let mut flags = shared_directory(&dir.path().join("bucket"));
    flags.push("-auth.reload-period=100ms".into());
    let mut members = vec![Member::start("a", ROLES, &flags, &[])];
    members.push(Member::start("b", ROLES, &flags, &members));
    wait_for_each_other(&members);

    let secret = dir.path().join("secret");
    for member in &mut members {
        member.add_flags(&[tls_flags(&ca), vec![secret_flag(&secret, OLD)]].concat());
    }
    for (mode, allows_plaintext, calls_with_tls) in
        [("accept", true, false), ("send", true, true), ("require", false, true)]
    {
        for (restarted, other) in [(0, 1), (1, 0)] {
            println!("{mode}: restarting member {restarted}");
            under_load(&load, &members[other].server.client(), || {
                let join = [members[other].gossip()];
                members[restarted].server.stop();
                members[restarted].add_flags(&[
                    format!("-cluster.secret-mode={mode}"),
                    format!("-server.grpc-tls-allow-plaintext={allows_plaintext}"),
                    format!("-ingester.client.tls-enabled={calls_with_tls}"),
                ]);
                members[restarted].start_again(&join);
                wait_for_each_other(&members);
            });
        }
    }

    for (step, secrets) in [format!("{OLD}\n{NEW}"), format!("{NEW}\n{OLD}"), NEW.into()].iter().enumerate() {
        under_load(&load, &members[step % 2].server.client(), || {
            fs::write(dir.path().join("next"), secrets)
                .and_then(|()| fs::rename(dir.path().join("next"), &secret))
                .unwrap();
            for member in &members {
                until("the reload", || {
                    is(step as i64 + 1, Ok(member.server.log().matches("msg=\"reloaded\"").count() as i64))
                });
            }
        });
    }
    for member in &members {
        assert!(!member.server.log().contains("refused"), "{}", member.server.log());
    }
}
