//! Tests a server whose standard error is not read, for example because of a blocked log driver.

use std::io::{BufRead, BufReader};
use std::process::{Child, ChildStderr, Command, Stdio};

use flamestore_clock::{Clock, SystemClock};
use flamestore_tests::client::Client;
use flamestore_tests::programs::binary;
use flamestore_tests::run::signal;
use flamestore_tests::server::LOOPBACK;
use flamestore_tests::until;
use tempfile::TempDir;

/// Number of rejected requests between two checks. Each of them writes a log line.
const REJECTED_REQUESTS: usize = 200;

struct ServerWithUnreadLog {
    child: Child,
    client: Client,
    /// Kept open, but not read after the start.
    _log: BufReader<ChildStderr>,
    _dir: TempDir,
}

impl ServerWithUnreadLog {
    fn start() -> Self {
        let dir = tempfile::tempdir().expect("a directory");
        let mut child = Command::new(binary())
            .args(LOOPBACK)
            .args(["-log.level=debug", "-storage.backend=filesystem"])
            .arg(format!("-storage.filesystem.dir={}", dir.path().join("bucket").display()))
            .arg(format!("-pyroscopedb.data-path={}", dir.path().join("local").display()))
            .stdin(Stdio::null())
            .stdout(Stdio::null())
            .stderr(Stdio::piped())
            .spawn()
            .expect("the server starts");
        let mut log = BufReader::new(child.stderr.take().expect("its standard error"));
        let address = loop {
            let mut line = String::new();
            assert_ne!(log.read_line(&mut line).expect("a line"), 0, "the server ended instead of starting");
            if let Some((_, rest)) = line.split_once(" http=").filter(|_| line.contains("listening")) {
                break rest.split([' ', '"']).find(|word| !word.is_empty()).expect("an address").to_owned();
            }
        };
        ServerWithUnreadLog { child, client: Client::new(&format!("http://{address}")), _log: log, _dir: dir }
    }
}

impl Drop for ServerWithUnreadLog {
    fn drop(&mut self) {
        let _ = self.child.kill();
        let _ = self.child.wait();
    }
}

#[test]
fn an_unread_log_does_not_block_the_server() {
    let mut server = ServerWithUnreadLog::start();
    let ready = |client: &Client| client.get("/ready").map(|text| text.trim().to_owned());
    until("ready", || ready(&server.client).and_then(|text| if text == "ready" { Ok(()) } else { Err(text) }));
    let long = "x".repeat(4000);
    until("lost lines", || {
        for _ in 0..REJECTED_REQUESTS {
            let refused = server.client.try_get(&format!("/pyroscope/render?query=%7B{long}&from=now-1h"))?;
            assert_eq!(refused.0, 400, "{refused:?}");
        }
        let metrics = server.client.get("/metrics")?;
        let lost = metrics.lines().find_map(|line| line.strip_prefix("flamestore_log_dropped_lines_total "));
        let lost = lost.expect("a counter").parse::<f64>().expect("a number");
        if lost > 0.0 { Ok(()) } else { Err(format!("{lost} lines")) }
    });
    assert_eq!(ready(&server.client).expect("an answer"), "ready");
    let now = SystemClock::default().now_millis() / 1000;
    let pushed = server.client.push_folded("unread", now, "main;work 3\n").expect("an answer");
    assert_eq!(pushed.0, 200, "{pushed:?}");
    signal(server.child.id(), "TERM");
    let ended = until("the exit of the server", || server.child.try_wait().expect("a status").ok_or_else(String::new));
    assert!(ended.success(), "{ended}");
}
