//! Tests the profiles that the server takes of itself.

use flamestore_pprof::decode;
use flamestore_tests::{Server, raw};

#[test]
fn a_heap_profile_of_a_new_server_has_stacks_in_bytes() {
    let server = Server::start_with(&[], &[("_RJEM_MALLOC_CONF", "prof:true,lg_prof_sample:12")]);
    let request = b"GET /debug/pprof/heap HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\n\r\n";
    let response = raw::exchange(server.http(), request);
    assert_eq!(response.status(), 200, "{}", String::from_utf8_lossy(response.body()));
    let profile = decode(response.body(), 64 << 20).expect("a pprof");
    assert!(profile.samples.len() > 10, "{} samples", profile.samples.len());
}

#[test]
fn a_cpu_profile_needs_no_temporary_directory() {
    let parent = tempfile::tempdir().unwrap();
    let missing = parent.path().join("missing");
    let server = Server::start_with(&[], &[("TMPDIR", missing.to_str().unwrap())]);
    let request = b"GET /debug/pprof/profile?seconds=0.1 HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\n\r\n";
    let response = raw::exchange(server.http(), request);
    assert_eq!(response.status(), 200, "{}", String::from_utf8_lossy(response.body()));
    decode(response.body(), 64 << 20).expect("a pprof");
}
