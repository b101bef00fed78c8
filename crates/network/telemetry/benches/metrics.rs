//! The cost of looking up and counting one series. A push does that about twenty times.

use divan::{Bencher, black_box};
use flamestore_telemetry::Metrics;
use flamestore_telemetry::metrics::{TENANT, metrics, profile_name};

metrics! {
    struct Pushes("distributor") {
        /// Size of a profile.
        bytes: Histogram[profile_name("type"), TENANT] = "received_bytes", profile_bytes;
    }
}

fn main() {
    divan::main();
}

#[divan::bench]
fn observe(bencher: Bencher) {
    let pushes = Metrics::default().get::<Pushes>();
    bencher.bench_local(|| pushes.bytes.with(black_box(["process_cpu", "anonymous"])).observe(20_000.0));
}

#[divan::bench]
fn scrape(bencher: Bencher) {
    let metrics = Metrics::default();
    for i in 0..50 {
        metrics.get::<Pushes>().bytes.with([&format!("n{i}"), "anonymous"]).observe(0.0);
    }
    bencher.bench_local(|| metrics.expose(None).body.len());
}
