//! The ids of the flushed profiles of ingesters that cannot be asked, read from the bucket.

use std::collections::HashSet;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use flamestore_clock::Clock;
use flamestore_model::ProfileId;
use flamestore_objstore::Bucket;
use flamestore_recovery::{IdFiles, RecentIds};
use parking_lot::Mutex;
use tokio::sync::watch;

/// Maximum time for which pushes wait for the bucket.
const MAX_WAIT: Duration = Duration::from_secs(1);
const RETRY_DELAY: Duration = Duration::from_secs(2);

pub(super) struct AbsentIds {
    files: IdFiles,
    ids: Mutex<RecentIds>,
    /// The ids that were loaded since they were last taken, at most `max_new`.
    new: Mutex<Vec<ProfileId>>,
    max_new: usize,
    /// Increases when other ingesters become absent.
    wanted_version: AtomicU64,
    loaded_version: watch::Sender<u64>,
    /// The keys of the loaded files. `None` while a task is loading.
    loaded: Mutex<Option<HashSet<String>>>,
    /// Monotonic time at which the ids became outdated.
    outdated_since: Mutex<Option<u64>>,
}

impl AbsentIds {
    pub(super) fn new(bucket: Bucket, clock: Arc<dyn Clock>, max_ids: usize, max_new: usize) -> Arc<Self> {
        Arc::new(AbsentIds {
            ids: Mutex::new(RecentIds::new(max_ids, clock.clone())),
            files: IdFiles { bucket, clock },
            new: Mutex::default(),
            max_new,
            wanted_version: 1.into(),
            loaded_version: watch::Sender::new(0),
            loaded: Mutex::new(Some(HashSet::new())),
            outdated_since: Mutex::default(),
        })
    }

    pub(super) fn invalidate(&self) {
        self.wanted_version.fetch_add(1, Ordering::AcqRel);
    }

    pub(super) fn contains(&self, id: ProfileId) -> bool {
        let mut ids = self.ids.lock();
        ids.expire();
        ids.contains(id)
    }

    pub(super) fn take_new(&self) -> Vec<ProfileId> {
        std::mem::take(&mut self.new.lock())
    }

    /// Loads the files of all ingesters that are not `present`, if that is necessary. Returns false if it takes too
    /// long; the load then continues in the background.
    pub(super) async fn load(self: &Arc<Self>, present: impl Fn() -> HashSet<String>) -> bool {
        let (wanted, mut loaded) = (self.wanted_version.load(Ordering::Acquire), self.loaded_version.subscribe());
        while *loaded.borrow_and_update() < wanted {
            let since = *self.outdated_since.lock().get_or_insert_with(|| self.files.clock.monotonic_nanos());
            let keys = self.loaded.lock().take();
            if let Some(keys) = keys {
                tokio::spawn(self.clone().load_files(self.wanted_version.load(Ordering::Acquire), present(), keys));
            }
            let wait = MAX_WAIT.saturating_sub(self.files.clock.since(since));
            if wait.is_zero() || tokio::time::timeout(wait, loaded.changed()).await.is_err() {
                return false;
            }
        }
        true
    }

    async fn load_files(self: Arc<Self>, version: u64, present: HashSet<String>, mut keys: HashSet<String>) {
        let add = |ids: &[ProfileId]| {
            let mut known = self.ids.lock();
            ids.iter().for_each(|id| known.insert(*id));
            let mut new = self.new.lock();
            let room = self.max_new - new.len();
            new.extend(ids.iter().filter(|id| id.series().is_some()).take(room));
        };
        let result = self.files.load(|writer| !present.contains(writer), &mut keys, add).await;
        match &result {
            Ok(()) => *self.outdated_since.lock() = None,
            Err(fault) => {
                tracing::debug!(%fault, "cannot read the profile ids of other ingesters; will retry");
                tokio::time::sleep(RETRY_DELAY).await;
            }
        }
        *self.loaded.lock() = Some(keys);
        self.loaded_version.send_modify(|loaded| *loaded = if result.is_ok() { version } else { *loaded });
    }
}
