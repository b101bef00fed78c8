//! Tests the profiling of pods: discovery with a real API server, shared URLs, and profiles with the labels of eBPF agents.

mod api_server;
mod clusters;
mod discovery;
mod labels;
mod pods;
mod teams;
mod untrusted;
mod urls;

use flamestore_clock::{Clock, SystemClock};
use flamestore_tests::Client;
use serde_json::Value;

const ALLOCATED: &str = "memory:alloc_space:bytes:space:bytes";

fn now_seconds() -> i64 {
    SystemClock::default().now_millis() / 1000
}

/// Returns the MiB that a function has allocated in the last hour.
fn allocated(client: &Client, selector: &str, function: &str) -> f64 {
    let flame = client.merged(ALLOCATED, selector, now_seconds() - 3600, now_seconds() + 1);
    flame.totals.get(function).copied().unwrap_or(0) as f64 / f64::from(1 << 20)
}

fn is_near(found: f64, expected: u64) -> Result<(), String> {
    if (found / expected as f64 - 1.0).abs() <= 0.05 { Ok(()) } else { Err(format!("{found} instead of {expected}")) }
}

fn status(client: &Client) -> Value {
    serde_json::from_str(&client.get("/api/v1/status/targets").unwrap()).unwrap()
}

fn targets(client: &Client) -> Vec<Value> {
    status(client)["targets"].as_array().unwrap().clone()
}
