//! A moving average of a byte rate.

/// Time constant of the exponential decay: after this time, bytes count about a third.
const WINDOW_MS: f64 = 120_000.0;
/// Number of windows without bytes after which a load is idle.
const IDLE_WINDOWS: f64 = 10.0;

/// An exponentially decaying sum of bytes.
#[derive(Debug, Clone, Copy, Default)]
pub(super) struct Load {
    bytes: f64,
    at_ms: i64,
}

impl Load {
    pub(super) fn add(&mut self, bytes: f64, now: i64) {
        *self = Load { bytes: self.bytes_at(now) + bytes, at_ms: now };
    }

    /// Bytes per second.
    pub(super) fn rate(&self, now: i64) -> f64 {
        self.bytes_at(now) / (WINDOW_MS / 1000.0)
    }

    pub(super) fn merge(&mut self, other: &Load, now: i64) {
        self.add(other.bytes_at(now), now);
    }

    /// Subtracts a load that was added before.
    pub(super) fn remove(&mut self, part: &Load) {
        self.bytes = (self.bytes - part.bytes_at(self.at_ms)).max(0.0);
    }

    pub(super) fn is_idle(&self, now: i64) -> bool {
        now.saturating_sub(self.at_ms) as f64 > IDLE_WINDOWS * WINDOW_MS
    }

    fn bytes_at(&self, now: i64) -> f64 {
        self.bytes * (-(now.saturating_sub(self.at_ms).max(0) as f64) / WINDOW_MS).exp()
    }
}
