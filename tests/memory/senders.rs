//! Tests a distributor in a small container, under ten times the usual connections, unfinished uploads and size of upload.

use std::io::{ErrorKind, Read, Write};
use std::net::{SocketAddr, TcpStream};
use std::process::Command;
use std::thread;

use flamestore_clock::{Clock, SystemClock};
use flamestore_tests::member::{Member, shared_directory};
use flamestore_tests::{Client, MemoryGroup, until};

use super::profiles::{Shape, profile};
use super::uploads::{PUSH, Upload, in_each_format};
use super::watch::Watch;

const MIB: usize = 1 << 20;
/// The sizing gives a distributor 1,500 pods.
const CONNECTIONS: usize = 15_000;
const UNFINISHED: usize = 5000;
const UNFINISHED_BYTES: usize = 60_000;
/// Ten times the default limit of a profile.
const OVERSIZED_BYTES: usize = 40 * MIB;
/// About 100 kB.
const QUIET: Shape = Shape { stacks: 1000, depth: 40, functions: 500, shared: 30 };
const NOISY: &str = "noisy";

#[test]
#[ignore = "long: takes several minutes"]
fn a_distributor_of_128_mib_survives_its_senders_and_serves_a_quiet_tenant() {
    survive(128, 3 * MIB);
}

#[test]
#[ignore = "long: repeats the test of 128 MiB"]
fn a_distributor_of_512_mib_survives_its_senders_and_serves_a_quiet_tenant() {
    survive(512, 15 * MIB);
}

/// `largest_bytes` is just below the largest upload that the distributor decodes.
fn survive(mib: usize, largest_bytes: usize) {
    // The soft limit of open files can be too low for the connections of this test.
    drop(Command::new("prlimit").args([format!("--pid={}", std::process::id()), "--nofile=10000:".into()]).status());
    let dir = tempfile::tempdir().expect("a directory");
    let mut flags = shared_directory(dir.path());
    flags.extend(["-auth.multitenancy-enabled=true".into(), "-distributor.ingestion-rate-limit-mb=-1".into()]);
    let others = [Member::start("others-0", "ingester,querier,query-frontend,store-gateway", &flags, &[])];
    flags.push(format!("-memory-limit={}", mib * MIB));
    let mut distributor = Member::start("distributor-0", "distributor", &flags, &others);
    distributor.server.stop();
    distributor.server.set_group(MemoryGroup::create((mib * MIB) as u64));
    distributor.start_again(&[others[0].gossip()]);

    let (largest, oversized) = (in_each_format(largest_bytes), in_each_format(OVERSIZED_BYTES));
    let server = &mut distributor.server;
    let (address, client, watch) = (server.http(), server.client(), Watch::start(server.pid()));
    let (noisy, quiet) = (server.client().tenant(NOISY), server.client().tenant("quiet"));
    let started = SystemClock::default().now_millis() / 1000;
    let (mut pushes, mut total) = (0, 0);
    thread::scope(|scope| {
        let mut senders = vec![scope.spawn(|| connect(address)), scope.spawn(|| leave_unfinished(address, &largest))];
        for upload in largest.iter().chain(&oversized) {
            let noisy = &noisy;
            senders.push(scope.spawn(move || {
                // A full port can close the connection of a refused upload before its response is read.
                drop(until("a response", || send(noisy, upload).and_then(without_overload)));
                Vec::new()
            }));
        }
        while senders.iter().any(|sender| !sender.is_finished()) {
            let (body, value) = profile(QUIET, "quiet", 0, started * 1_000_000_000 + pushes);
            let reply = quiet.post("/ingest?name=quiet&format=pprof", "application/octet-stream", &[], &body);
            assert!(matches!(reply, Ok((200, _))), "push {pushes}: {reply:?}; {} MiB", watch.peak_bytes() >> 20);
            client.get("/ready").expect("the distributor is ready");
            pushes += 1;
            total += value;
        }
    });
    // The profiles of the push service are decoded by the ingester, which has more memory.
    for upload in oversized.iter().filter(|upload| upload.path != PUSH) {
        assert_eq!(until("a refusal", || send(&noisy, upload).and_then(without_overload)), "too-large-for-memory");
    }

    let peak = watch.peak_bytes() as usize;
    let in_group = server.group().is_some();
    println!("{mib} MiB: at most {} MiB, beside {pushes} quiet pushes; in a cgroup: {in_group}", peak / MIB);
    assert_eq!(server.group().map_or(0, MemoryGroup::kills), 0);
    assert!(peak < mib * MIB / 10 * 9 && !server.has_ended(), "{peak} bytes");
    let stored = others[0].server.client().tenant("quiet").cpu(r#"{service_name="quiet"}"#, started - 60, started + 60);
    assert_eq!(stored.total, total);
}

/// Returns the id of the error, which is empty after a success.
fn send(client: &Client, upload: &Upload) -> Result<String, String> {
    let Upload { path, content_type, encoding, body } = upload;
    let response = client.exchange(path, content_type, &[("Content-Encoding", encoding)], body)?;
    assert_ne!(response.status(), 500, "{path}");
    Ok(response.headers().get("x-flamestore-error").map_or("", |id| id.to_str().expect("text")).to_owned())
}

fn without_overload(id: String) -> Result<String, String> {
    if ["overloaded", "memory-full"].contains(&id.as_str()) { Err(id) } else { Ok(id) }
}

/// Each sender gets a response, and keeps its connection unless the server ends it.
fn connect(address: SocketAddr) -> Vec<TcpStream> {
    let request = post("/ingest?name=shop&format=pprof", "application/octet-stream", 20_000, &[0xff; 20_000]);
    let mut open = Vec::new();
    for _ in 0..CONNECTIONS {
        let mut stream = TcpStream::connect(address).expect("a connection");
        let mut response = [0; 1024];
        if let Ok(length) = stream.write_all(&request).and_then(|()| stream.read(&mut response))
            && length > 0
            && !String::from_utf8_lossy(&response).contains("connection: close")
        {
            open.push(stream);
        }
        if open.len() > 3000 {
            open.remove(0);
        }
    }
    open
}

/// Starts uploads of each format over HTTP/1.1, and calls of gRPC over HTTP/2. Leaves them open until they get a response.
fn leave_unfinished(address: SocketAddr, uploads: &[Upload]) -> Vec<TcpStream> {
    let over_http_1 = |upload: &Upload| {
        let start = &upload.body[..UNFINISHED_BYTES.min(upload.body.len() - 1)];
        post(upload.path, upload.content_type, upload.body.len(), start)
    };
    let mut starts = Vec::from_iter(uploads.iter().map(over_http_1));
    starts.push(grpc_start());
    let mut open = Vec::new();
    for (n, start) in starts.iter().cycle().take(UNFINISHED).enumerate() {
        let mut stream = TcpStream::connect(address).expect("a connection");
        drop(stream.write_all(start));
        stream.set_nonblocking(true).expect("a non-blocking socket");
        open.push(stream);
        if n % 500 == 0 {
            open.retain(is_open);
        }
    }
    open
}

/// Discards what the server has sent.
fn is_open(mut stream: &TcpStream) -> bool {
    matches!(std::io::copy(&mut stream, &mut std::io::sink()), Err(e) if e.kind() == ErrorKind::WouldBlock)
}

fn post(path: &str, content_type: &str, length: usize, start: &[u8]) -> Vec<u8> {
    let head = format!(
        "POST {path} HTTP/1.1\r\nHost: localhost\r\nX-Scope-OrgID: {NOISY}\r\nContent-Type: {content_type}\r\n\
         Content-Length: {length}\r\n\r\n"
    );
    [head.as_bytes(), start].concat()
}

/// The start of a connection with a push of 1 MiB, by RFC 9113.
fn grpc_start() -> Vec<u8> {
    const DATA: u8 = 0;
    const HEADERS: u8 = 1;
    const SETTINGS: u8 = 4;
    const END_HEADERS: u8 = 4;
    let frame = |kind: u8, flags: u8, stream: u32, payload: &[u8]| {
        [&(payload.len() as u32).to_be_bytes()[1..], &[kind, flags], &stream.to_be_bytes(), payload].concat()
    };
    let literal = |(name, value): (&str, &str)| {
        [&[0, name.len() as u8][..], name.as_bytes(), &[value.len() as u8], value.as_bytes()].concat()
    };
    let headers = [
        (":method", "POST"),
        (":scheme", "http"),
        (":authority", "localhost"),
        (":path", PUSH),
        ("content-type", "application/grpc"),
        ("x-scope-orgid", NOISY),
    ];
    let message = [&[0][..], &(MIB as u32).to_be_bytes(), &[0; UNFINISHED_BYTES]].concat();
    let mut start = b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n".to_vec();
    start.extend(frame(SETTINGS, 0, 0, &[]));
    start.extend(frame(HEADERS, END_HEADERS, 1, &headers.map(literal).concat()));
    start.extend(message.chunks(16 << 10).flat_map(|data| frame(DATA, 0, 1, data)));
    start
}
