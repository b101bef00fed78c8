//! Sends CPU profiles to the server that its argument names.

mod rank;

use std::time::{Duration, Instant};

use pyroscope::backend::{BackendConfig, PprofConfig, pprof_backend};
use pyroscope::pyroscope::PyroscopeAgentBuilder;

fn main() -> Result<(), Box<dyn std::error::Error>> {
    rustls::crypto::ring::default_provider().install_default().map_err(|_| "rustls has a provider already")?;
    let url = std::env::args().nth(1).ok_or("the server's URL is missing")?;
    let backend = pprof_backend(PprofConfig { sample_rate: 100 }, BackendConfig::default());
    let agent = PyroscopeAgentBuilder::new(url, "search", 100, "pyroscope-rs", "2.1.5", backend).build()?.start()?;
    let start = Instant::now();
    while start.elapsed() < Duration::from_secs(1) {
        std::hint::black_box(rank::score(10_000));
    }
    agent.stop()?.shutdown();
    Ok(())
}
