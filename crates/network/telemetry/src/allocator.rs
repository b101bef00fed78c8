//! The allocator of the process, which is jemalloc.

use std::sync::atomic::{AtomicU32, Ordering};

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

/// Returns a function for the start of each thread, which assigns it to one of only as many arenas as there are cores.
///
/// Freed memory serves only the threads of its arena. By default there are four for each core of the machine, and tasks move
/// between all threads, so a query would mostly get new pages from the system.
pub fn share_arenas(cores: usize) -> impl Fn() + Send + Sync {
    let configured: u32 = "opt.narenas\0".name().read().unwrap_or(1);
    let arenas = configured.min(u32::try_from(cores).unwrap_or(u32::MAX)).max(1);
    let threads = AtomicU32::new(0);
    move || {
        // After a failure, the thread keeps the arena that it has.
        let _ = "thread.arena\0".name().write(threads.fetch_add(1, Ordering::Relaxed) % arenas);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn threads_take_the_arenas_of_the_cores_in_turns() {
        let configured: u32 = "opt.narenas\0".name().read().unwrap();
        let assign = share_arenas(2);
        let arena_of_thread = || -> u32 {
            assign();
            "thread.arena\0".name().read().unwrap()
        };
        let arenas = [(); 3].map(|()| std::thread::scope(|scope| scope.spawn(arena_of_thread).join().unwrap()));
        assert_eq!(arenas, [0, 1 % configured, 0]);
    }

    #[test]
    fn new_threads_return_memory_soon() {
        for (limit, expected) in [(Some(128 << 20), SMALL_DECAY_MS), (Some(1 << 30), DECAY_MS), (None, DECAY_MS)] {
            shorten_decay(limit).unwrap();
            let decay: isize = "arenas.dirty_decay_ms\0".name().read().unwrap();
            assert_eq!(decay, expected, "{limit:?}");
        }
    }
}
