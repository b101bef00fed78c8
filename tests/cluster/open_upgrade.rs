//! Upgrades an open cluster of 0.7 by the steps of the changelog. Its members and clients are beyond loopback.

use std::fs;
use std::path::{Path, PathBuf};

use flamestore_auth::token_sha256;
use flamestore_tests::load::Load;
use flamestore_tests::member::{Member, shared_directory};
use flamestore_tests::network::{OUTSIDE, in_own_network};
use flamestore_tests::programs::binary;
use flamestore_tests::{Client, until};
use serde_json::json;

use super::security::{ROLES, secret_flag, under_load, wait_for_each_other};
use super::support::now;

const TOKEN: &str = "the-token-of-the-admin-in-tests";

struct Cluster {
    members: Vec<Member>,
    load: Load,
}

#[test]
#[ignore = "run it with `cargo xtask upgrade-test`"]
fn an_open_cluster_stays_open_with_one_setting() {
    in_own_network(|| {
        let dir = tempfile::tempdir().unwrap();
        let mut cluster = Cluster::of_previous_release(dir.path());
        under_load(&cluster.load, &cluster.members[1].server.client(), || {
            let (first, others) = cluster.members.split_first_mut().unwrap();
            first.server.stop();
            first.server.set_program(binary());
            let log = first.fail_to_start(&[], others);
            assert!(log.contains("-cluster.secret-file") && log.contains("-auth.open=true"), "{log}");
            first.server.set_program(previous_release());
            first.start_again(&[others[0].gossip()]);
        });
        cluster.restart_each(&["-auth.open=true".into()], |client| client);
    });
}

#[test]
#[ignore = "run it with `cargo xtask upgrade-test`"]
fn an_open_cluster_gets_credentials_and_a_secret() {
    in_own_network(|| {
        let dir = tempfile::tempdir().unwrap();
        let mut cluster = Cluster::of_previous_release(dir.path());
        let file = dir.path().join("credentials.yaml");
        let admin = json!({ "name": "admin", "roles": ["admin"], "secrets": [{ "sha256": token_sha256(TOKEN) }] });
        let anonymous = json!({ "roles": ["admin"], "all_tenants": true });
        fs::write(&file, json!({ "credentials": [admin], "anonymous": anonymous }).to_string()).unwrap();
        let first_stage = [
            format!("-auth.file={}", file.display()),
            "-auth.reload-period=100ms".into(),
            secret_flag(&dir.path().join("secret"), "the secret of the cluster"),
            "-cluster.secret-mode=accept".into(),
        ];
        let with_token = |client: Client| client.bearer(TOKEN);
        cluster.restart_each(&first_stage, |client| client);
        cluster.restart_each(&["-cluster.secret-mode=send".into()], |client| client);
        cluster.restart_each(&["-cluster.secret-mode=require".into()], with_token);

        under_load(&cluster.load, &with_token(cluster.members[0].server.client()), || {
            let next = dir.path().join("next");
            fs::write(&next, json!({ "credentials": [admin] }).to_string()).unwrap();
            fs::rename(&next, &file).unwrap();
            for member in &cluster.members {
                until("the end of anonymous access", || {
                    match member.server.client().push_folded("a", now(), "a 1")? {
                        (401, _) => Ok(()),
                        other => Err(format!("{other:?}")),
                    }
                });
            }
        });
    });
}

#[test]
#[ignore = "run it with `cargo xtask upgrade-test`"]
fn a_distributor_without_credentials_does_not_start_into_the_previous_release() {
    in_own_network(|| {
        let dir = tempfile::tempdir().unwrap();
        let mut flags = shared_directory(&dir.path().join("bucket"));
        flags.push(format!("-server.http-listen-address={OUTSIDE}"));
        let ingesters = [Member::start_as(previous_release(), "ingester", "ingester", &flags, &[])];
        let mut distributor = Member::start_as(previous_release(), "distributor", "distributor", &flags, &ingesters);
        distributor.server.stop();
        distributor.server.set_program(binary());
        let log = distributor.fail_to_start(&[], &ingesters);
        assert!(log.contains("-auth.file") && log.contains("-auth.open=true"), "{log}");
    });
}

pub(super) fn previous_release() -> PathBuf {
    std::env::var_os("FLAMESTORE_OTHER_RELEASE").expect("the program of the previous release").into()
}

impl Cluster {
    fn of_previous_release(dir: &Path) -> Cluster {
        let mut flags = shared_directory(&dir.join("bucket"));
        let addresses = ["server.http-listen-address", "server.grpc-listen-address", "memberlist.bind-addr"];
        flags.extend(addresses.map(|flag| format!("-{flag}={OUTSIDE}")));
        let mut members = Vec::new();
        for name in ["a", "b"] {
            members.push(Member::start_as(previous_release(), name, ROLES, &flags, &members));
        }
        wait_for_each_other(&members);
        Cluster { members, load: Load::new() }
    }

    /// Restarts each member with this version and more flags, while the other one takes the pushes.
    fn restart_each(&mut self, flags: &[String], with_credential: impl Fn(Client) -> Client) {
        let Cluster { members, load } = self;
        for (restarted, other) in [(0, 1), (1, 0)] {
            under_load(load, &with_credential(members[other].server.client()), || {
                let join = [members[other].gossip()];
                members[restarted].server.stop();
                members[restarted].server.set_program(binary());
                members[restarted].add_flags(flags);
                members[restarted].start_again(&join);
                wait_for_each_other(members);
            });
        }
    }
}
