//! Keeps commits, trees and files in a fixed amount of memory. Concurrent requests for one of them share its download.

use std::any::Any;
use std::sync::Arc;
use std::time::Duration;

use flamestore_clock::Clock;
use quick_cache::sync::{Cache, DefaultLifecycle};
use quick_cache::{DefaultHashBuilder, OptionsBuilder, Weighter};

use crate::answer::{Absence, AbsenceReason};

/// The lifetime of a failure. It spares the host when a page asks again, and lets a remedy work soon.
pub(crate) const FAILURE_LIFETIME: Duration = Duration::from_secs(5);
/// The memory of an entry besides its key and its value.
const ENTRY_BYTES: usize = 512;
const USUAL_ENTRY_BYTES: u64 = 16 << 10;

pub(crate) trait Cached: Any + Send + Sync {
    fn bytes(&self) -> usize;

    /// The content of a commit never changes, so by default only a lack of room removes a value.
    fn lifetime(&self) -> Duration {
        Duration::MAX
    }
}

#[derive(Clone)]
struct Entry {
    value: Result<Arc<dyn Any + Send + Sync>, Absence>,
    bytes: usize,
    loaded_nanos: u64,
    lifetime: Duration,
}

#[derive(Clone)]
struct EntryBytes;

impl Weighter<String, Entry> for EntryBytes {
    fn weight(&self, key: &String, entry: &Entry) -> u64 {
        (ENTRY_BYTES + key.len() + entry.bytes) as u64
    }
}

pub(crate) struct SourceCache {
    entries: Cache<String, Entry, EntryBytes>,
    clock: Arc<dyn Clock>,
}

impl SourceCache {
    pub(crate) fn new(max_bytes: u64, clock: Arc<dyn Clock>) -> Self {
        // With one shard, a tree can take most of the room.
        let options = OptionsBuilder::new()
            .shards(1)
            .estimated_items_capacity((max_bytes / USUAL_ENTRY_BYTES).clamp(1, 1 << 16) as usize)
            .weight_capacity(max_bytes)
            .build()
            .expect("both required options are set");
        let entries =
            Cache::with_options(options, EntryBytes, DefaultHashBuilder::default(), DefaultLifecycle::default());
        SourceCache { entries, clock }
    }

    /// The caller must have checked that its tenant may read what the key names.
    pub(crate) async fn get<T: Cached>(
        &self,
        key: String,
        load: impl Future<Output = Result<T, Absence>>,
    ) -> Result<Arc<T>, Absence> {
        self.entries.remove_if(&key, |entry| self.clock.since(entry.loaded_nanos) >= entry.lifetime);
        let entry = match self.entries.get_value_or_guard_async(&key).await {
            Ok(entry) => entry,
            Err(guard) => {
                let entry = self.entry(load.await);
                // This fails only if the key was removed meanwhile.
                let _ = guard.insert(entry.clone());
                entry
            }
        };
        entry.value?.downcast().map_err(|_| AbsenceReason::Unavailable.because("the cache has a value of another kind"))
    }

    /// Like [`SourceCache::get`]. While the host cannot be asked, it returns the last value if that is younger than `max_age`.
    pub(crate) async fn get_or_last<T: Cached + Clone>(
        &self,
        key: String,
        max_age: Duration,
        load: impl Future<Output = Result<T, Absence>>,
    ) -> Result<Arc<T>, Absence> {
        let last_key = format!("last {key}");
        let load_and_keep = async {
            let value = load.await?;
            self.entries.insert(last_key.clone(), Entry { lifetime: max_age, ..self.entry(Ok(value.clone())) });
            Ok(value)
        };
        match self.get(key, load_and_keep).await {
            Ok(value) => Ok(value),
            Err(absence) if absence.reason.is_temporary() => {
                let last = self.get(last_key, std::future::ready(Err(absence.clone()))).await;
                last.or(Err(absence))
            }
            Err(absence) => {
                self.entries.remove(&last_key);
                Err(absence)
            }
        }
    }

    fn entry<T: Cached>(&self, loaded: Result<T, Absence>) -> Entry {
        Entry {
            bytes: loaded.as_ref().map_or_else(|absence| absence.message.len(), T::bytes),
            lifetime: loaded.as_ref().map_or(FAILURE_LIFETIME, T::lifetime),
            loaded_nanos: self.clock.monotonic_nanos(),
            value: loaded.map(|value| Arc::new(value) as _),
        }
    }
}

#[cfg(test)]
mod tests {
    use flamestore_clock::ManualClock;

    use super::*;

    struct Sized(usize);

    impl Cached for Sized {
        fn bytes(&self) -> usize {
            self.0
        }
    }

    #[tokio::test]
    async fn values_stay_within_the_size_and_failures_expire() {
        let clock = ManualClock::at_nanos(0);
        let cache = SourceCache::new(100_000, clock.clone());
        let failed = async { Err::<Sized, _>(AbsenceReason::Unavailable.because("down")) };
        assert!(cache.get("a".into(), failed).await.is_err());
        assert!(cache.get("a".into(), async { Ok(Sized(1)) }).await.is_err());
        clock.advance(FAILURE_LIFETIME);
        assert_eq!(cache.get("a".into(), async { Ok(Sized(2)) }).await.unwrap().0, 2);
        assert_eq!(cache.get("a".into(), async { Ok(Sized(3)) }).await.unwrap().0, 2);
        for size in (10_000..200_000).step_by(5_000) {
            assert_eq!(cache.get(size.to_string(), async { Ok(Sized(size)) }).await.unwrap().0, size);
            assert!(cache.entries.weight() <= 100_000);
        }
    }
}
