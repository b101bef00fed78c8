//! Profiles a small workload with the Rust SDK. The test checks the CPU time of `spin_for_flamestore`.

use std::env::var;
use std::time::{Duration, Instant};

use pyroscope::backend::{BackendConfig, PprofConfig, pprof_backend};
use pyroscope::pyroscope::PyroscopeAgentBuilder;

const HERTZ: u32 = 100;
/// CPU time of the workload. It is long because a profiler misses a few samples at the start and the end.
const SPIN_NANOS: u64 = 4_000_000_000;

/// The inner loop calls no function. The SDK finds no name for the first instruction of a callee, and such a sample
/// then replaces all samples of the caller in that upload.
#[inline(never)]
fn spin_for_flamestore(until_cpu_nanos: u64) -> u64 {
    let mut n = 0_u64;
    while cpu_nanos() < until_cpu_nanos {
        let end = n + 20_000_000;
        while n < end {
            n += 1;
        }
    }
    n
}

/// Returns the CPU time of the process.
fn cpu_nanos() -> u64 {
    let stat = std::fs::read_to_string("/proc/self/schedstat").expect("schedstat");
    stat.split_whitespace().next().and_then(|ns| ns.parse().ok()).expect("nanoseconds")
}

fn main() -> Result<(), Box<dyn std::error::Error>> {
    #[allow(deprecated, reason = "the test needs no post-quantum algorithms")]
    rustls::crypto::ring::default_provider().install_default().map_err(|_| "rustls has a provider already")?;
    let url = std::env::args().nth(1).ok_or("the server's URL is missing")?;
    let backend = pprof_backend(PprofConfig { sample_rate: HERTZ }, BackendConfig::default());
    let mut builder = PyroscopeAgentBuilder::new(url, "compat.rust", HERTZ, "pyroscope-rs", "2.1.5", backend)
        .tags(vec![
            ("version", var("APP_VERSION").unwrap_or_default().as_str()),
            ("pod", var("HOSTNAME").unwrap_or_default().as_str()),
            ("service_repository", var("GIT_REPOSITORY").unwrap_or_default().as_str()),
            ("service_git_ref", var("GIT_COMMIT").unwrap_or_default().as_str()),
        ])
        .upload_interval(Duration::from_secs(2));
    if let (Ok(user), Ok(password)) = (var("PYROSCOPE_BASIC_AUTH_USER"), var("PYROSCOPE_BASIC_AUTH_PASSWORD")) {
        builder = builder.basic_auth(user, password);
    }
    let agent = builder.build()?.start()?;
    let (add_tag, remove_tag) = agent.tag_wrapper();
    add_tag("phase".into(), "spin".into())?;
    let (began, before) = (Instant::now(), cpu_nanos());
    let n = spin_for_flamestore(before + SPIN_NANOS);
    let (spun, spent) = (cpu_nanos() - before, began.elapsed().as_nanos());
    remove_tag("phase".into(), "spin".into())?;
    agent.stop()?.shutdown();
    eprintln!("{n}");
    println!(r#"{{"cpu_ns":{spun},"wall_ns":{spent}}}"#);
    Ok(())
}
