//! The buckets of histograms.

use prometheus_client::metrics::histogram::{Histogram, NativeHistogramConfig, exponential_buckets_range};

/// Classic buckets as given, and native ones beside them.
fn both(buckets: impl IntoIterator<Item = f64>) -> Histogram {
    let native =
        NativeHistogramConfig::new(1.1).max_buckets(50).min_reset_duration(std::time::Duration::from_secs(3600));
    Histogram::new_classic_and_native(buckets, native)
}

/// Seconds of requests: 5 ms to 100 s.
pub fn request_seconds() -> Histogram {
    both([0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1.0, 2.5, 5.0, 10.0, 25.0, 50.0, 100.0])
}

/// Seconds of things that should be quick: 100 µs to 10 s.
pub fn quick_seconds() -> Histogram {
    both([0.0001, 0.00025, 0.0005, 0.001, 0.0025, 0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1.0, 2.5, 5.0, 10.0])
}

/// Seconds of background work: 50 ms to half an hour.
pub fn work_seconds() -> Histogram {
    both([0.05, 0.1, 0.25, 0.5, 1.0, 2.5, 5.0, 10.0, 30.0, 60.0, 120.0, 300.0, 600.0, 1800.0])
}

/// Seconds of time that a block covers: 5 minutes to a day.
pub fn span_seconds() -> Histogram {
    both([300.0, 900.0, 1800.0, 3600.0, 7200.0, 10_800.0, 21_600.0, 43_200.0, 86_400.0])
}

/// Bytes of a profile: 30 steps from 10 KiB to 15 MiB.
pub fn profile_bytes() -> Histogram {
    both(exponential_buckets_range(10.0 * 1024.0, 15.0 * 1024.0 * 1024.0, 30))
}

/// Bytes of messages: 1 MiB to 250 MiB.
pub fn message_bytes() -> Histogram {
    both([1.0, 2.5, 5.0, 10.0, 25.0, 50.0, 100.0, 250.0].map(|mib| mib * 1_048_576.0))
}

/// Bytes of blocks and objects: 64 KiB to 4 GiB.
pub fn object_bytes() -> Histogram {
    both(exponential_buckets_range(65_536.0, 4_294_967_296.0, 17))
}

/// Numbers of things: 1 to about 4 million, by fours.
pub fn numbers() -> Histogram {
    both((0..12).map(|i| f64::from(4_u32.pow(i))))
}
