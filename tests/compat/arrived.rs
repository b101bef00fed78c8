//! Compares the stored profiles with the reports of the clients.

use std::collections::BTreeSet;
use std::ops::RangeInclusive;

use flamestore_clock::{Clock, SystemClock};
use flamestore_tests::Server;
use flamestore_tests::client::{Flame, total_with};
use serde_json::{Value, json};

use super::number;

/// Range of the queries.
const RANGE_SECONDS: i64 = 3600;

fn now_seconds() -> i64 {
    SystemClock::default().now_nanos() / 1_000_000_000
}

/// Returns the ids of all profile types.
pub(super) fn types(server: &Server) -> BTreeSet<String> {
    let now = now_seconds();
    let range = json!({"start": (now - RANGE_SECONDS) * 1000, "end": (now + 60) * 1000});
    let answer = server.client().call("querier.v1.QuerierService/ProfileTypes", &range);
    let types = answer["profileTypes"].as_array().into_iter().flatten();
    types.filter_map(|t| t["ID"].as_str()).map(str::to_owned).collect()
}

/// Returns all values of a label.
pub(super) fn label_values(server: &Server, name: &str) -> Vec<String> {
    let now = now_seconds();
    let request = json!({"name": name, "start": (now - RANGE_SECONDS) * 1000, "end": (now + 60) * 1000});
    let answer = server.client().call("querier.v1.QuerierService/LabelValues", &request);
    answer["names"].as_array().into_iter().flatten().filter_map(Value::as_str).map(str::to_owned).collect()
}

/// Returns a `FlameGraph` message and its sums. Checks that the total equals the sum of the self values.
fn read(server: &Server, profile_type: &str, selector: &str) -> (Value, Flame) {
    let now = now_seconds();
    let graph = server.client().graph(profile_type, selector, now - RANGE_SECONDS, now + 60);
    let flame = Flame::read(&graph);
    assert_eq!(flame.self_values.values().sum::<i64>(), flame.total, "{profile_type} {selector}");
    (graph, flame)
}

pub(super) fn flame(server: &Server, profile_type: &str, selector: &str) -> Flame {
    let (_, flame) = read(server, profile_type, selector);
    flame
}

/// The strictness of a test of a live profiler.
#[derive(Clone, Copy)]
pub(super) enum Expect {
    /// Each function arrives, with any value. This holds on a busy machine too.
    Functions,
    /// Each function has the amount that the client has reported.
    Amounts,
}

impl Expect {
    /// Checks the total of the stacks that have a function whose name contains `function`.
    pub(super) fn check(
        self,
        server: &Server,
        profile_type: &str,
        selector: &str,
        function: &str,
        amount: RangeInclusive<i64>,
    ) {
        let expected = match self {
            Expect::Functions => 1..=i64::MAX,
            Expect::Amounts => amount,
        };
        let (graph, flame) = read(server, profile_type, selector);
        let found = total_with(&graph, function);
        assert!(
            expected.contains(&found),
            "{profile_type} {selector}: {function} has {found} of {}, expected {expected:?}; types {:?}",
            flame.total,
            types(server),
        );
        assert!(flame.total >= found, "{profile_type}: a total of {} below {found}", flame.total);
    }
}

/// Returns the expected range of CPU time for profilers that also count time in which a thread waits for a busy core.
pub(super) fn running(did: &Value) -> RangeInclusive<i64> {
    let (low, high) = (about(number(did, "cpu_ns")), about(number(did, "wall_ns")));
    *low.start()..=*high.end()
}

/// Returns the expected range of a value from a sampling profiler. It misses some samples at the start and the end, and
/// slightly overestimates waiting time.
pub(super) fn about(value: i64) -> RangeInclusive<i64> {
    value / 2..=value + value / 4
}
