//! Tests the standard `OTEL_*` variables, which platforms set for all programs alike.

use std::io::{BufRead, BufReader, Write};
use std::net::TcpListener;
use std::thread;

use flamestore_tests::{Server, until};

const ENDPOINT: &str = "OTEL_EXPORTER_OTLP_ENDPOINT";
const PROTOCOL: &str = "OTEL_EXPORTER_OTLP_PROTOCOL";

#[test]
fn unsupported_variables_cause_a_warning_and_the_server_starts() {
    let receiver = TcpListener::bind("127.0.0.1:0").unwrap();
    let address = receiver.local_addr().unwrap();
    let (http, https) = (format!("http://{address}"), format!("https://{address}"));
    for (url, protocol, cause) in [
        (&https, "grpc", "needs the protocol http/protobuf"),
        (&http, "thrift", "the protocol is grpc or http/protobuf"),
    ] {
        let log = Server::start_with(&[], &[(ENDPOINT, url), (PROTOCOL, protocol)]).log();
        assert!(log.contains("tracing is off") && log.contains(cause), "{protocol}: {log}");
    }
}

#[test]
fn spans_are_sent_as_plain_protobuf_if_the_variables_ask_for_json_and_gzip() {
    let receiver = TcpListener::bind("127.0.0.1:0").unwrap();
    let url = format!("http://{}", receiver.local_addr().unwrap());
    let variables = [(ENDPOINT, url.as_str()), (PROTOCOL, "http/json"), ("OTEL_EXPORTER_OTLP_COMPRESSION", "gzip")];
    let mut server = Server::start_with(&[], &variables);
    let head = thread::spawn(move || {
        let (mut stream, _) = receiver.accept().unwrap();
        let lines = BufReader::new(&stream).lines().map(Result::unwrap);
        let head: Vec<String> = lines.take_while(|line| !line.is_empty()).collect();
        stream.write_all(b"HTTP/1.1 200 OK\r\nContent-Length: 0\r\n\r\n").unwrap();
        head
    });
    server.client().get("/version").unwrap();
    server.stop();
    until("a request with spans", || head.is_finished().then_some(()).ok_or_else(|| server.log()));
    let head = head.join().unwrap();
    assert_eq!(head[0], "POST /v1/traces HTTP/1.1");
    assert!(head.iter().any(|line| line == "content-type: application/x-protobuf"), "{head:?}");
    assert!(!head.iter().any(|line| line.starts_with("content-encoding")), "{head:?}");
}
