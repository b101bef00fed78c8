//! Tests signals to a server that is stopping.

use std::io::Write;
use std::net::TcpStream;

use flamestore_clock::{Clock, SystemClock};
use flamestore_tests::run::signal;
use flamestore_tests::{Server, until};

#[test]
fn a_second_signal_stops_the_server_immediately_without_data_loss() {
    // Only the second signal can end the wait for the incomplete request.
    let mut server = Server::start(&["-server.graceful-shutdown-timeout=1h", "-server.http-read-timeout=1h"]);
    let clock = SystemClock::default();
    let now = clock.now_millis() / 1000;
    let (status, text) = server.client().push_folded("svc", now - 10, "main;work 5\n").expect("an answer");
    assert_eq!(status, 200, "{text}");
    let mut slow = TcpStream::connect(server.http()).expect("a connection");
    let head = "POST /ingest?name=slow HTTP/1.1\r\nhost: x\r\ncontent-length: 100\r\n\r\nbegun";
    slow.write_all(head.as_bytes()).expect("an incomplete request");
    let under_way = "pyroscope_inflight_requests{method=\"POST\",route=\"ingest\"} 1";
    until("the request", || {
        let metrics = server.client().get("/metrics").expect("metrics");
        if metrics.lines().any(|line| line == under_way) { Ok(()) } else { Err(metrics) }
    });
    signal(server.pid(), "TERM");
    server.wait_for_log("msg=\"stopping\"");
    assert!(!server.has_ended(), "the server must wait for the request in progress:\n{}", server.log());
    server.stop();
    assert!(server.log().contains("stopped at once"), "{}", server.log());
    server.start_again();
    let found = server.client().cpu("{service_name=\"svc\"}", now - 60, now + 60);
    assert_eq!(found.self_values.get("work"), Some(&50_000_000), "{found:?}");
}

#[test]
fn the_server_reports_not_ready_before_it_rejects_requests() {
    let mut server = Server::start(&["-shutdown-delay=1h"]);
    let client = server.client();
    client.get("/ready").expect("ready");
    signal(server.pid(), "TERM");
    let text = until("the stop", || match client.try_get("/ready") {
        Ok((503, text)) => Ok(text),
        other => Err(format!("{other:?}")),
    });
    assert_eq!(text, "process: stopping\n");
    let now = SystemClock::default().now_millis() / 1000;
    let (status, text) = client.push_folded("svc", now - 10, "main;work 5\n").expect("an answer");
    assert_eq!(status, 200, "requests must still succeed until load balancers react: {text}");
    server.stop();
}
