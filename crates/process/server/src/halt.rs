//! Halts the process at a fail point, so that a crash test can kill it exactly there. `FLAMESTORE_HALT_AT=<fail
//! point>:<n>` skips the first n hits.

use std::sync::atomic::{AtomicU64, Ordering};

use flamestore_model::Fault;

const VARIABLE: &str = "FLAMESTORE_HALT_AT";

/// Activates the fail point if the environment variable is set.
pub(crate) fn arm() -> Result<(), Fault> {
    let Ok(text) = std::env::var(VARIABLE) else { return Ok(()) };
    let wrong = || Fault::invalid(format!("{VARIABLE}={text:?}: write <fail point>:<number of hits to skip>"));
    let (point, skipped) = text.split_once(':').ok_or_else(wrong)?;
    let left = AtomicU64::new(skipped.parse().map_err(|_| wrong())?);
    let name = point.to_owned();
    let halt = move || {
        if left.fetch_update(Ordering::Relaxed, Ordering::Relaxed, |n| n.checked_sub(1)).is_ok() {
            return;
        }
        eprintln!("halted at fail point {name}");
        loop {
            std::thread::park();
        }
    };
    fail::cfg_callback(point, halt).map_err(Fault::invalid)
}
