//! A set of label values that stops growing, and forgets those that are not used.

use std::collections::{HashMap, HashSet};
use std::sync::atomic::{AtomicU64, AtomicUsize, Ordering::Relaxed};
use std::sync::{Arc, Once};
use std::time::Duration;

use foldhash::fast::RandomState;
use parking_lot::RwLock;

/// Replaces all values after the set is full.
pub const OTHER: &str = "other";

/// Keeps the first `max` distinct values; further ones become [`OTHER`].
#[derive(Debug)]
pub(super) struct BoundedNames {
    max: AtomicUsize,
    /// The Unix seconds at which each value was last used.
    seen: RwLock<HashMap<Arc<str>, AtomicU64, RandomState>>,
    other: Arc<str>,
    now: AtomicU64,
    /// Logged when the first value becomes [`OTHER`].
    warning: Option<(Once, &'static str)>,
}

impl BoundedNames {
    pub(super) fn new(max: usize) -> Self {
        BoundedNames { max: max.into(), seen: RwLock::default(), other: OTHER.into(), now: 0.into(), warning: None }
    }

    pub(super) fn warning_once(self, text: &'static str) -> Self {
        BoundedNames { warning: Some((Once::new(), text)), ..self }
    }

    pub(super) fn max(&self) -> usize {
        self.max.load(Relaxed)
    }

    pub(super) fn set_max(&self, max: usize) {
        self.max.store(max, Relaxed);
    }

    pub(super) fn admit(&self, name: &str) -> Arc<str> {
        let (seen, now) = (self.seen.read(), self.now.load(Relaxed));
        if let Some((known, last_use)) = seen.get_key_value(name) {
            // A store at each use would pass the cache line from core to core.
            if last_use.load(Relaxed) != now {
                last_use.store(now, Relaxed);
            }
            return Arc::clone(known);
        }
        if seen.len() >= self.max() {
            if let Some((once, text)) = &self.warning {
                once.call_once(|| tracing::warn!(limit = self.max(), "{text}"));
            }
            return Arc::clone(&self.other);
        }
        drop(seen);
        let mut seen = self.seen.write();
        if seen.len() >= self.max() && !seen.contains_key(name) {
            return Arc::clone(&self.other);
        }
        let name: Arc<str> = name.into();
        seen.insert(Arc::clone(&name), now.into());
        name
    }

    /// Sets the time, and gives back the place of the values that were not used for `idle`.
    pub(super) fn forget_idle(&self, now_seconds: u64, idle: Duration) -> HashSet<Arc<str>> {
        self.now.store(now_seconds, Relaxed);
        let is_idle = |last_use: &AtomicU64| {
            // Used before any time was told.
            let _ = last_use.compare_exchange(0, now_seconds, Relaxed, Relaxed);
            last_use.load(Relaxed).saturating_add(idle.as_secs()) <= now_seconds
        };
        if !self.seen.read().values().any(is_idle) {
            return HashSet::new();
        }
        self.seen.write().extract_if(|_, last_use| is_idle(last_use)).map(|(name, _)| name).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_after_the_bound_become_other_and_known_ones_stay() {
        let names = BoundedNames::new(2);
        let admitted: Vec<_> = ["a", "b", "c", "a", "d"].iter().map(|n| names.admit(n).to_string()).collect();
        assert_eq!(admitted, ["a", "b", "other", "a", "other"]);
    }

    #[test]
    fn names_that_are_not_used_make_room() {
        const IDLE: Duration = Duration::from_secs(60);
        let names = BoundedNames::new(2);
        names.admit("a");
        names.admit("b");
        assert!(names.forget_idle(1000, IDLE).is_empty());
        names.forget_idle(1030, IDLE);
        names.admit("a");
        assert_eq!(&*names.admit("c"), "other");
        assert_eq!(names.forget_idle(1060, IDLE), HashSet::from(["b".into()]));
        assert_eq!(&*names.admit("c"), "c");
    }
}
