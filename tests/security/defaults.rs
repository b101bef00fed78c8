//! Tests a server that has no settings for security.

use std::fs;
use std::net::{SocketAddr, TcpStream};

use flamestore_tests::network::{OUTSIDE, in_own_network};
use flamestore_tests::{Client, Server, folded};
use serde_json::{Value, json};

use super::support::{AuthFiles, credential, metric, now, token};

const ALL_INTERFACES: [&str; 2] = ["-server.http-listen-address=0.0.0.0", "-server.grpc-listen-address="];
const DELETE_ALL: &str = "/api/v1/delete?query=shop&from=0&until=now";

fn from_outside(port: SocketAddr) -> Client {
    Client::new(&format!("http://{OUTSIDE}:{}", port.port()))
}

fn push(client: &Client) -> (u16, String) {
    client.push_folded("shop", now(), &folded(&["main"], 3)).unwrap()
}

fn samples(client: &Client) -> i64 {
    client.cpu("{}", now() - 3600, now() + 1).total / 10_000_000
}

/// Returns the address, the reason and the number of requests of each row on Status.
fn refused(client: &Client) -> Value {
    let report: Value = serde_json::from_str(&client.get("/api/v1/status/targets").unwrap()).unwrap();
    let rows = report["refused"].as_array().unwrap().iter();
    rows.map(|row| json!([row["address"], row["reason"], row["requests"]])).collect()
}

fn owned(flags: &[&str]) -> Vec<String> {
    flags.iter().map(|flag| (*flag).to_owned()).collect()
}

#[test]
#[ignore = "needs ip and network namespaces"]
fn another_machine_is_refused_on_every_port_and_named_once() {
    in_own_network(|| {
        let more = [
            "-admin-server.mode=additional",
            "-admin-server.http-listen-address=0.0.0.0",
            "-admin-server.http-listen-port=0",
        ];
        let mut server = Server::start(&[&ALL_INTERFACES[..], &more].concat());
        assert_eq!(push(&server.client()).0, 200);
        for port in [server.http(), server.grpc(), server.admin().unwrap()] {
            let neighbour = from_outside(port).with_header("x-forwarded-for", "127.0.0.1");
            let (status, message) = push(&neighbour);
            assert!(status == 403 && message.contains("auth.file") && message.contains("auth.open"), "{message}");
            assert_eq!(neighbour.post(DELETE_ALL, "text/plain", &[], b"").unwrap().0, 403);
            assert_eq!(neighbour.try_get("/metrics").unwrap().0, 403);
            assert_eq!(neighbour.try_get("/ready").unwrap().0, 200);
        }
        assert_eq!(samples(&server.client()), 3);
        assert_eq!(refused(&server.client()), json!([[OUTSIDE, "not_loopback", 9]]));
        let series = r#"flamestore_auth_refused_total{credential="unknown",reason="not_loopback",role="writer"}"#;
        assert_eq!(metric(&server.client(), series), 2);
        server.stop();
        assert_eq!(server.log().matches(&format!("address={OUTSIDE}:")).count(), 1, "{}", server.log());

        server.set_flags(owned(&[&ALL_INTERFACES[..], &["-auth.open=true"]].concat()));
        server.start_again();
        assert_eq!(push(&from_outside(server.http())).0, 200);
        assert_eq!(samples(&from_outside(server.grpc()).with_header("host", "profiles.example")), 6);
    });
}

#[test]
#[ignore = "needs ip and network namespaces"]
fn the_grpc_port_of_one_process_follows_the_address_of_http() {
    in_own_network(|| {
        let server = Server::start(&["-server.grpc-listen-address=", "-auth.open=true"]);
        assert!(TcpStream::connect(server.grpc()).is_ok());
        assert!(TcpStream::connect((OUTSIDE, server.grpc().port())).is_err());
    });
}

#[test]
#[ignore = "needs ip and network namespaces"]
fn the_data_of_an_earlier_release_demands_a_choice() {
    in_own_network(|| {
        let files = AuthFiles::new(&json!({ "credentials": [credential("admin", "admin", &[])] }));
        for end in [Server::stop, |server: &mut Server| _ = server.kill()] {
            let mut server = Server::start(&ALL_INTERFACES);
            assert_eq!(push(&server.client()).0, 200);
            end(&mut server);
            // Its own data is no reason to stop.
            server.start_again();
            end(&mut server);

            fs::remove_file(server.bucket().join("recovery@flamestore/created-by")).unwrap();
            let log = server.fail_to_start();
            let choices = ["-auth.file", "-auth.open=true", "-server.http-listen-address=127.0.0.1"];
            assert!(choices.iter().all(|choice| log.contains(choice)), "{log}");

            for choice in [owned(&choices[1..2]), owned(&choices[2..]), files.flags()[..1].to_vec()] {
                server.set_flags([owned(&ALL_INTERFACES), choice].concat());
                server.start_again();
                assert_eq!(samples(&server.client().bearer(&token("admin"))), 3);
                end(&mut server);
            }
        }
    });
}

#[test]
#[ignore = "needs ip and network namespaces"]
fn a_bucket_of_an_earlier_release_demands_a_choice_also_without_its_disk() {
    in_own_network(|| {
        let mut server = Server::start(&ALL_INTERFACES);
        assert_eq!(push(&server.client()).0, 200);
        server.stop();
        fs::remove_dir_all(server.local()).unwrap();
        fs::remove_dir_all(server.bucket().join("recovery@flamestore")).unwrap();
        assert!(server.fail_to_start().contains("-auth.open=true"));
    });
}

#[test]
fn a_page_under_a_foreign_name_is_refused() {
    let server = Server::start(&["-api.external-url=https://profiles.example"]);
    assert_eq!(push(&server.client()).0, 200);
    let page = server.client().with_header("host", "shop.example").with_header("origin", "http://shop.example");
    assert_eq!(page.try_get("/pyroscope/render?query=shop").unwrap().0, 403);
    assert_eq!(page.post(DELETE_ALL, "text/plain", &[], b"").unwrap().0, 403);
    assert_eq!(page.try_get("/ready").unwrap().0, 200);
    for host in ["localhost:4040", "profiles.example"] {
        assert_eq!(samples(&server.client().with_header("host", host)), 3);
    }
    assert_eq!(refused(&server.client()), json!([["127.0.0.1", "foreign_host", 2]]));
}

#[test]
fn a_named_tenant_is_refused_until_the_operator_has_chosen() {
    let mut server = Server::start(&[]);
    assert_eq!(push(&server.client().tenant("anonymous")).0, 200);
    let team = server.client().tenant("team-a");
    let (status, message) = push(&team);
    assert!(status == 403 && message.contains("-auth.multitenancy-enabled=true"), "{status} {message}");
    assert_eq!(team.post(DELETE_ALL, "text/plain", &[], b"").unwrap().0, 403);
    assert_eq!(team.try_get("/pyroscope/render?query=shop").unwrap().0, 403);
    assert_eq!(samples(&server.client()), 3);
    assert_eq!(refused(&server.client()), json!([["127.0.0.1", "single_tenant", 3]]));

    server.stop();
    server.set_flags(owned(&["-discovery.tenant=team-a"]));
    assert!(server.fail_to_start().contains("discovery.tenant is team-a"));

    server.set_flags(owned(&["-auth.multitenancy-enabled=false"]));
    server.start_again();
    assert_eq!(push(&server.client().tenant("team-a")).0, 200);
    assert_eq!(samples(&server.client().tenant("team-b")), 6);
}

#[test]
fn only_an_admin_sees_the_senders_without_a_credential() {
    let credentials = [credential("admin", "admin", &[]), credential("reader", "reader", &["a"])];
    let server = AuthFiles::new(&json!({ "credentials": credentials })).start(&[]);
    assert_eq!(push(&server.client().tenant("a")).0, 401);
    assert_eq!(server.client().try_get("/config").unwrap().0, 401);
    assert_eq!(refused(&server.client().bearer(&token("admin"))), json!([["127.0.0.1", "missing", 1]]));
    assert_eq!(refused(&server.client().bearer(&token("reader"))), json!([]));
}
