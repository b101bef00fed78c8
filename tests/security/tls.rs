//! TLS of the ports, its reloading, and the admin port.

use std::fs;
use std::io::{Read, Write};
use std::net::TcpStream;
use std::time::Duration;

use flamestore_tests::certificates::{TestCa, TestCertificate, trusting};
use flamestore_tests::load::Load;
use flamestore_tests::ports::ReservedPort;
use flamestore_tests::run::signal;
use flamestore_tests::{Client, Server, until};

const ADMIN_PORT: [&str; 2] = ["-admin-server.mode=additional", "-admin-server.http-listen-port=0"];

fn start(flags: &[Vec<String>], more: &[&str]) -> Server {
    Server::start(&flags.iter().flatten().map(String::as_str).chain(more.iter().copied()).collect::<Vec<_>>())
}

fn wait_for_metric(server: &Server, line: &str) {
    let admin = Client::new(&format!("http://{}", server.admin().expect("an admin port")));
    until(line, || admin.get("/metrics")?.lines().any(|found| found == line).then_some(()).ok_or_else(String::new));
}

#[test]
fn every_port_serves_tls_and_tells_plain_clients_so() {
    let (public, internal, otlp) = (TestCa::new("public"), TestCa::new("internal"), ReservedPort::reserve());
    let (dir, certificate) = (tempfile::tempdir().unwrap(), public.server());
    let file = serde_json::json!({
        "server": { "http_tls_config": { "cert": certificate.cert_pem, "key": certificate.key_pem } },
        "distributor": { "receivers": { "otlp": { "protocols": { "http": { "endpoint": otlp.addr().to_string() } } } } },
    });
    fs::write(dir.path().join("config.yaml"), file.to_string()).unwrap();
    let file = format!("-config.file={}", dir.path().join("config.yaml").display());
    let server = start(&[internal.server().flags("grpc")], &[&file]);

    let export = |client: Client| client.post("/v1development/profiles", "application/x-protobuf", &[], &[]);
    for (address, ca, other) in
        [(server.http(), &public, &internal), (server.grpc(), &internal, &public), (otlp.addr(), &public, &internal)]
    {
        let plain = export(Client::new(&format!("http://{address}")));
        assert_eq!(plain, Ok((400, "this port needs TLS: use https://\n".into())));
        let refused = export(other.client(address, None)).unwrap_err();
        assert!(refused.contains("UnknownIssuer"), "{refused}");
        let (status, body) = export(ca.client(address, None)).unwrap();
        assert_eq!(status, 200, "{body}");
    }
    server.wait_for_log("refused a client without TLS");
    let key_line = certificate.key_pem.lines().nth(1).unwrap();
    assert!(!server.client().get("/config").unwrap().contains(key_line) && !server.log().contains(key_line));
}

#[test]
fn a_stalled_tls_handshake_blocks_nobody_and_is_closed() {
    let ca = TestCa::new("ca");
    let server = start(&[ca.server().flags("http")], &["-server.http-read-header-timeout=2s"]);
    let mut stalled = TcpStream::connect(server.http()).unwrap();
    stalled.write_all(&[0x16, 3, 1]).unwrap();
    ca.client(server.http(), None).get("/ready").unwrap();
    stalled.set_read_timeout(Some(Duration::from_secs(60))).unwrap();
    assert_eq!(stalled.read(&mut [0]).unwrap(), 0);
}

#[test]
fn certificates_and_cas_are_replaced_under_load() {
    let (old, new) = (TestCa::new("old"), TestCa::new("new"));
    let (live, next) = (old.server(), new.server());
    let (old_client, new_client) = (old.issue(&["old.example"]), new.issue(&["new.example"]));
    let flags = [live.flags("http"), old.client_auth_flags("http", "RequireAndVerifyClientCert")];
    let server = start(&flags, &[&ADMIN_PORT[..], &["-auth.reload-period=50ms"]].concat());
    let url = format!("https://{}", server.http());
    let client = |identity: Option<&TestCertificate>| Client::over_tls(&url, trusting(&[&old, &new], identity));
    let is_ready = |client: &Client| client.get("/ready").map(drop);
    assert!(is_ready(&client(None)).is_err() && is_ready(&client(Some(&new_client))).is_err());
    // The certificates of tests end on 4096-01-01.
    wait_for_metric(&server, "flamestore_tls_certificate_expiry_timestamp_seconds{source=\"http_tls\"} 67090118400");

    let (load, pause) = (Load::new(), Duration::from_millis(10));
    let kept_open = client(Some(&old_client));
    let running = load.run_with(std::slice::from_ref(&kept_open), pause);
    fs::write(&old.path, [&*old.pem, &new.pem].concat()).unwrap();
    until("the new client CA", || is_ready(&client(Some(&new_client))));

    fs::write(&live.cert_path, &next.cert_pem).unwrap();
    server.wait_for_log("is not the key of the first certificate");
    wait_for_metric(&server, "flamestore_auth_last_reload_successful{source=\"http_tls\"} 0");
    is_ready(&old.client(server.http(), Some(&old_client))).unwrap();
    fs::write(&live.key_path, &next.key_pem).unwrap();
    until("the new certificate", || is_ready(&new.client(server.http(), Some(&old_client))));
    wait_for_metric(&server, "flamestore_auth_last_reload_successful{source=\"http_tls\"} 1");
    load.exceeds(load.acknowledged() + 10);
    running.end();

    let running = load.run_with(&[client(Some(&new_client))], pause);
    is_ready(&kept_open).unwrap();
    fs::write(&old.path, &new.pem).unwrap();
    for _ in 0..5 {
        // The client has up to four open connections.
        until("the end of the old client CA", || is_ready(&kept_open).err().ok_or_else(String::new));
    }
    load.exceeds(load.acknowledged() + 10);
    running.end();
    assert_eq!(load.refused(), 0);
    load.compare(&client(Some(&new_client)), "after the replacement");
}

#[test]
fn sighup_reloads_certificates() {
    let (old, new) = (TestCa::new("old"), TestCa::new("new"));
    let (live, next) = (old.server(), new.server());
    let server = start(&[live.flags("http")], &["-auth.reload-period=1h", "-server.http-tls-allow-plaintext"]);
    fs::rename(&next.cert_path, &live.cert_path).and_then(|()| fs::rename(&next.key_path, &live.key_path)).unwrap();
    old.client(server.http(), None).get("/ready").unwrap();
    signal(server.pid(), "HUP");
    until("the new certificate", || new.client(server.http(), None).get("/ready"));
    Client::new(&format!("http://{}", server.http())).get("/ready").unwrap();
}

#[test]
fn a_missing_certificate_or_a_used_admin_port_stops_the_start() {
    let (ca, used) = (TestCa::new("ca"), std::net::TcpListener::bind("127.0.0.1:0").unwrap());
    let certificate = ca.server();
    let mut server = start(&[certificate.flags("grpc")], &[]);
    server.kill();
    fs::remove_file(&certificate.key_path).unwrap();
    let log = server.fail_to_start();
    assert!(
        log.contains(&format!("grpc_tls_config.key_file: {} cannot be read", certificate.key_path.display())),
        "{log}"
    );
    let port = format!("-admin-server.http-listen-port={}", used.local_addr().unwrap().port());
    server.set_flags(vec![ADMIN_PORT[0].into(), port]);
    let log = server.fail_to_start();
    assert!(log.contains("for admin_server"), "{log}");
}
