//! Tests the limit of open files, and bodies that are refused before they are sent.

use std::io::{BufRead, BufReader, Write};
use std::net::TcpStream;
use std::os::unix::fs::PermissionsExt;

use flamestore_tests::Server;
use flamestore_tests::programs::binary;

/// Starts a server after a command of the shell.
fn start_after(command: &str) -> (Server, tempfile::TempDir) {
    let dir = tempfile::tempdir().unwrap();
    let script = dir.path().join("flamestore");
    std::fs::write(&script, format!("#!/bin/sh\n{command}\nexec '{}' \"$@\"\n", binary().display())).unwrap();
    std::fs::set_permissions(&script, std::fs::Permissions::from_mode(0o700)).unwrap();
    let mut server = Server::start(&[]);
    server.stop();
    server.set_program(script);
    server.start_again();
    (server, dir)
}

/// Returns the first line of the response, and the open connection.
fn send(server: &Server, request: &str) -> (String, TcpStream) {
    let mut stream = TcpStream::connect(server.http()).unwrap();
    stream.write_all(request.as_bytes()).unwrap();
    let mut status = String::new();
    BufReader::new(&stream).read_line(&mut status).unwrap();
    (status, stream)
}

#[test]
fn the_soft_limit_is_raised_and_senders_cannot_use_up_the_hard_one() {
    let (server, _dir) = start_after("ulimit -Sn 64; ulimit -Hn 200");
    assert!(server.log().contains("the limit of open files is low"));
    assert!(server.client().get("/metrics").unwrap().contains("\nprocess_max_fds 200"));
    let mut kept = Vec::new();
    for pod in 0..300 {
        let path = format!("/ingest?name=shop.cpu%7Bpod=p{pod}%7D&format=folded");
        let (status, stream) =
            send(&server, &format!("POST {path} HTTP/1.1\r\nHost: x\r\nContent-Length: 7\r\n\r\nmain 1\n"));
        assert!(status.starts_with("HTTP/1.1 200"), "sender {pod}: {status}");
        kept.push(stream);
    }
    server.client().get("/ready").unwrap();
}

#[test]
fn each_route_refuses_a_declared_size_before_the_body_is_sent() {
    let server = Server::start(&[]);
    for (path, content_type) in [
        ("/ingest?name=shop.cpu", "text/plain"),
        ("/api/v1/import", "application/proto"),
        ("/push.v1.PusherService/Push", "application/proto"),
        ("/v1development/profiles", "application/x-protobuf"),
    ] {
        let headers =
            format!("Host: x\r\nContent-Type: {content_type}\r\nContent-Length: {}\r\nExpect: 100-continue", 300 << 20);
        let (status, _) = send(&server, &format!("POST {path} HTTP/1.1\r\n{headers}\r\n\r\n"));
        assert!(status.starts_with("HTTP/1.1 4"), "{path}: {status}");
    }
}
