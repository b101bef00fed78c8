//! Tests the offset with which `cargo xtask test` starts the programs at a fixed time of day.

use std::env;

use flamestore_clock::{Clock, SystemClock, TEST_OFFSET_VARIABLE};
use flamestore_tests::Server;

const WEEK_SECONDS: i64 = 7 * 24 * 3600;

#[test]
fn only_a_server_with_debug_assertions_moves_its_clock() {
    let own_offset_ms: i64 = env::var(TEST_OFFSET_VARIABLE).map_or(0, |text| text.parse().unwrap());
    let offset_ms = (own_offset_ms - WEEK_SECONDS * 1000).to_string();
    let server = Server::start_with(&[], &[(TEST_OFFSET_VARIABLE, &offset_ms)]);
    let client = server.client();
    // A profile without a time gets that of the server.
    assert_eq!(client.post("/ingest?name=shop&format=folded", "text/plain", &[], b"main 1\n").unwrap().0, 200);

    let now = SystemClock::default().now_millis() / 1000;
    let expected = if cfg!(debug_assertions) { now - WEEK_SECONDS } else { now };
    assert_eq!(client.cpu("{}", expected - 3600, expected + 60).total, 10_000_000);
}

#[test]
fn a_server_ignores_an_offset_that_is_no_number() {
    let server = Server::start_with(&[], &[(TEST_OFFSET_VARIABLE, "1h")]);
    assert_eq!(server.client().post("/ingest?name=shop&format=folded", "text/plain", &[], b"main 1\n").unwrap().0, 200);
}

#[test]
#[ignore = "needs cargo xtask test as its runner"]
fn cargo_xtask_test_starts_a_test_at_its_fixed_time() {
    let minute_of_day = SystemClock::default().now_millis() / 60_000 % (24 * 60);
    assert_eq!(minute_of_day, 13 * 60 + 21);
}
