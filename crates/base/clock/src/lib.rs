//! Time and randomness as parameters, so that a simulation can control them.
//!
//! The only crate that may read the wall clock or the system's randomness (`clippy.toml` refuses the raw calls elsewhere).

use std::collections::hash_map::RandomState;
use std::fmt;
use std::hash::{BuildHasher, Hasher};
use std::sync::Arc;
use std::time::{Duration, Instant, SystemTime, UNIX_EPOCH};

use parking_lot::Mutex;

/// The wall clock and a monotonic clock.
pub trait Clock: Send + Sync + fmt::Debug {
    /// Nanoseconds since the Unix epoch.
    fn now_nanos(&self) -> i64;
    /// Nanoseconds of a monotonic clock; only differences are meaningful.
    fn monotonic_nanos(&self) -> u64;

    /// The time since an earlier value of [`Clock::monotonic_nanos`].
    fn since(&self, started_nanos: u64) -> Duration {
        Duration::from_nanos(self.monotonic_nanos().saturating_sub(started_nanos))
    }

    fn now_millis(&self) -> i64 {
        self.now_nanos() / 1_000_000
    }
}

/// The machine's clock.
///
/// In a build with debug assertions, [`TEST_OFFSET_VARIABLE`] moves its time of day.
#[derive(Debug)]
pub struct SystemClock {
    start: Instant,
}

/// The environment variable with the milliseconds that tests add to the wall clock. A release build ignores it.
pub const TEST_OFFSET_VARIABLE: &str = "FLAMESTORE_TEST_CLOCK_OFFSET_MS";

impl SystemClock {
    /// Converts the time of a file or an object to nanoseconds since the Unix epoch, as [`Clock::now_nanos`] has them.
    pub fn nanos_at(time: SystemTime) -> i64 {
        time.duration_since(UNIX_EPOCH).map_or(0, nanos).saturating_add(test_offset_nanos())
    }
}

#[cfg(debug_assertions)]
fn test_offset_nanos() -> i64 {
    static OFFSET_MS: std::sync::LazyLock<i64> = std::sync::LazyLock::new(|| {
        // A panic would hang the process, because its log line needs the time.
        std::env::var(TEST_OFFSET_VARIABLE).map_or(0, |text| text.parse().unwrap_or(0))
    });
    OFFSET_MS.saturating_mul(1_000_000)
}

#[cfg(not(debug_assertions))]
fn test_offset_nanos() -> i64 {
    0
}

impl Default for SystemClock {
    #[allow(clippy::disallowed_methods)]
    fn default() -> Self {
        SystemClock { start: Instant::now() }
    }
}

impl Clock for SystemClock {
    #[allow(clippy::disallowed_methods)]
    fn now_nanos(&self) -> i64 {
        Self::nanos_at(SystemTime::now())
    }

    fn monotonic_nanos(&self) -> u64 {
        u64::try_from(self.start.elapsed().as_nanos()).unwrap_or(u64::MAX)
    }
}

/// A clock that only tests advance.
#[derive(Debug)]
pub struct ManualClock {
    monotonic: Mutex<i64>,
    /// Difference of the wall clock to the monotonic one.
    offset: Mutex<i64>,
}

impl ManualClock {
    pub fn at_nanos(now: i64) -> Arc<Self> {
        Arc::new(ManualClock { monotonic: Mutex::new(now), offset: Mutex::new(0) })
    }

    pub fn advance(&self, by: Duration) {
        *self.monotonic.lock() += nanos(by);
    }

    /// Sets the wall clock forward although no time has passed.
    pub fn jump_ahead(&self, by: Duration) {
        *self.offset.lock() += nanos(by);
    }

    /// Sets the wall clock back.
    pub fn jump_back(&self, by: Duration) {
        *self.offset.lock() -= nanos(by);
    }
}

fn nanos(duration: Duration) -> i64 {
    i64::try_from(duration.as_nanos()).unwrap_or(i64::MAX)
}

impl Clock for ManualClock {
    fn now_nanos(&self) -> i64 {
        *self.monotonic.lock() + *self.offset.lock()
    }

    fn monotonic_nanos(&self) -> u64 {
        u64::try_from(*self.monotonic.lock()).unwrap_or(0)
    }
}

/// Random bits (not for secrets).
pub trait Rng: Send + Sync + fmt::Debug {
    fn next_u64(&self) -> u64;

    fn next_u128(&self) -> u128 {
        (u128::from(self.next_u64()) << 64) | u128::from(self.next_u64())
    }
}

/// SplitMix64 (Steele, Lea, Flood 2014): every seed gives a full-period sequence.
#[derive(Debug)]
pub struct SeededRng(Mutex<u64>);

impl SeededRng {
    pub fn new(seed: u64) -> Self {
        SeededRng(Mutex::new(seed))
    }

    /// Seeded by the system.
    pub fn from_system() -> Self {
        // `RandomState` is the standard library's source of system randomness.
        let seed = RandomState::new().build_hasher().finish();
        Self::new(seed)
    }
}

impl Rng for SeededRng {
    fn next_u64(&self) -> u64 {
        let mut state = self.0.lock();
        *state = state.wrapping_add(0x9e37_79b9_7f4a_7c15);
        let mut z = *state;
        z = (z ^ (z >> 30)).wrapping_mul(0xbf58_476d_1ce4_e5b9);
        z = (z ^ (z >> 27)).wrapping_mul(0x94d0_49bb_1331_11eb);
        z ^ (z >> 31)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_same_seed_gives_the_same_bits() {
        let (a, b) = (SeededRng::new(7), SeededRng::new(7));
        assert_eq!((a.next_u64(), a.next_u128()), (b.next_u64(), b.next_u128()));
        assert_ne!(a.next_u64(), SeededRng::new(8).next_u64());
    }

    #[test]
    fn a_manual_clock_moves_only_when_told() {
        let c = ManualClock::at_nanos(5);
        assert_eq!(c.now_nanos(), 5);
        c.advance(Duration::from_nanos(2));
        assert_eq!((c.now_nanos(), c.monotonic_nanos()), (7, 7));
        c.jump_ahead(Duration::from_nanos(3));
        c.jump_back(Duration::from_nanos(1));
        assert_eq!((c.now_nanos(), c.monotonic_nanos()), (9, 7));
    }
}
