//! The allocator of the process, which is jemalloc.

use tikv_jemalloc_ctl::{Access, AsName, Result, background_thread};

use crate::system::HAS_ALLOCATOR_THREADS;

const DEFAULT_DECAY_MS: isize = 10_000;
/// Time until freed pages are returned. With the default, a process can hold twice the memory that it uses.
const DECAY_MS: isize = 1000;
/// The same in small containers. Queries then need up to a tenth more CPU, because they soon need the same pages again.
const SMALL_DECAY_MS: isize = 100;
const SMALL_BYTES: u64 = 512 << 20;

/// Makes the allocator return freed memory to the system soon, also while the process is idle. Settings of the variable
/// `_RJEM_MALLOC_CONF` stay as they are. Call this before other threads start.
///
/// `limit_bytes` is the memory limit of the process.
pub fn return_freed_memory(limit_bytes: Option<u64>) {
    if let Err(error) = shorten_decay(limit_bytes) {
        tracing::warn!(%error, "the allocator returns freed memory late");
    }
}

fn shorten_decay(limit_bytes: Option<u64>) -> Result<()> {
    if HAS_ALLOCATOR_THREADS {
        background_thread::write(true)?;
    }
    let configured: isize = "opt.dirty_decay_ms\0".name().read()?;
    if configured == DEFAULT_DECAY_MS {
        let is_small = limit_bytes.is_some_and(|bytes| bytes <= SMALL_BYTES);
        let decay = if is_small { SMALL_DECAY_MS } else { DECAY_MS };
        // The first arena exists already, and threads create the others.
        "arena.0.dirty_decay_ms\0".name().write(decay)?;
        "arenas.dirty_decay_ms\0".name().write(decay)?;
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn new_threads_return_memory_soon() {
        for (limit, expected) in [(Some(128 << 20), SMALL_DECAY_MS), (Some(1 << 30), DECAY_MS), (None, DECAY_MS)] {
            shorten_decay(limit).unwrap();
            let decay: isize = "arenas.dirty_decay_ms\0".name().read().unwrap();
            assert_eq!(decay, expected, "{limit:?}");
        }
    }
}
