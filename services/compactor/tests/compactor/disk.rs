//! A simulated file system of a fixed size.

use std::path::PathBuf;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering::SeqCst};
use std::time::Duration;

use flamestore_bucket_config::{DiskRules, Resource, Space};
use flamestore_compactor::{CompactorConfig, Disk};
use flamestore_model::Fault;
use flamestore_objstore::BucketOperation;
use flamestore_objstore_testing::Verdict;
use futures::{FutureExt, TryStreamExt};
use object_store::memory::InMemory;
use object_store::path::Path;
use object_store::{ObjectMeta, ObjectStore, ObjectStoreExt};

const TOTAL: u64 = 1 << 40;

/// Counts the bytes of the objects in a store and of other files.
pub(crate) struct FakeDisk {
    store: Arc<InMemory>,
    of_others: AtomicU64,
    /// Whether those files belong to another program. Otherwise they stand for further profiles.
    are_others_foreign: AtomicBool,
    /// Whether deleted objects still use space, as with a file system snapshot.
    keeps_deleted: AtomicBool,
    in_snapshots: AtomicU64,
    /// Maximum number of objects. 0: there is none.
    max_files: AtomicU64,
}

impl FakeDisk {
    pub(crate) fn new() -> Arc<Self> {
        let store = Arc::default();
        let (keeps_deleted, in_snapshots) = (AtomicBool::new(false), AtomicU64::new(0));
        let (of_others, max_files) = (AtomicU64::new(0), AtomicU64::new(0));
        Arc::new(FakeDisk {
            store,
            of_others,
            are_others_foreign: false.into(),
            keeps_deleted,
            in_snapshots,
            max_files,
        })
    }

    pub(crate) fn store(&self) -> Arc<InMemory> {
        self.store.clone()
    }

    fn objects(&self) -> Vec<ObjectMeta> {
        self.store.list(None).try_collect().now_or_never().expect("in memory").unwrap()
    }

    fn of_objects(&self) -> u64 {
        self.objects().iter().map(|o| o.size).sum()
    }

    /// Limits the number of objects, so that `free` more can be created.
    pub(crate) fn limit_files(&self, free: u64) {
        self.max_files.store(self.objects().len() as u64 + free, SeqCst);
    }

    fn files(&self) -> Space {
        let total = self.max_files.load(SeqCst);
        Space { total, free: total.saturating_sub(self.objects().len() as u64) }
    }

    fn free(&self) -> u64 {
        let used = self.of_objects() + self.in_snapshots.load(SeqCst) + self.of_others.load(SeqCst);
        TOTAL.saturating_sub(used)
    }

    /// Adds other files until only `free` bytes are free.
    pub(crate) fn fill_up_to(&self, free: u64) {
        let used = self.of_objects() + self.in_snapshots.load(SeqCst);
        self.of_others.store((TOTAL - free).saturating_sub(used), SeqCst);
    }

    /// Like `fill_up_to`, with the files of another program.
    pub(crate) fn fill_with_foreign_files(&self, free: u64) {
        self.are_others_foreign.store(true, SeqCst);
        self.fill_up_to(free);
    }

    /// From now on deleted objects still use space.
    pub(crate) fn take_snapshot(&self) {
        self.keeps_deleted.store(true, SeqCst);
    }

    pub(crate) fn drop_snapshots(&self) {
        self.keeps_deleted.store(false, SeqCst);
        self.in_snapshots.store(0, SeqCst);
    }

    /// Decides whether a call succeeds, before it is done. The write that fills the disk is the last one that succeeds.
    pub(crate) fn verdict(&self, op: BucketOperation, path: &Path) -> Verdict {
        match op {
            BucketOperation::Delete if self.keeps_deleted.load(SeqCst) => {
                let there = self.store.head(path).now_or_never().expect("in memory");
                self.in_snapshots.fetch_add(there.map_or(0, |o| o.size), SeqCst);
                Verdict::Pass
            }
            BucketOperation::Put | BucketOperation::PutCreate if self.free() == 0 => Verdict::FailBefore,
            BucketOperation::Put | BucketOperation::PutCreate => match self.files() {
                Space { total: 1.., free: 0 } => Verdict::FailBefore,
                _ => Verdict::Pass,
            },
            _ => Verdict::Pass,
        }
    }
}

impl Disk for FakeDisk {
    fn space(&self, _: &std::path::Path, resource: Resource) -> Result<Space, Fault> {
        Ok(match resource {
            Resource::Bytes => Space { total: TOTAL, free: self.free() },
            Resource::Files => self.files(),
        })
    }

    fn used_by(&self, _: &std::path::Path, _: Vec<PathBuf>, resource: Resource) -> u64 {
        match resource {
            Resource::Bytes if self.are_others_foreign.load(SeqCst) => self.of_objects(),
            Resource::Bytes => self.of_objects() + self.of_others.load(SeqCst),
            Resource::Files => self.objects().len() as u64,
        }
    }
}

/// Requires one free byte, so only the newest block is always kept.
pub(crate) fn one_byte_free(config: &mut CompactorConfig) {
    config.disk = Some(free(1));
}

pub(crate) fn free(min_free_bytes: u64) -> DiskRules {
    DiskRules {
        dir: "/".into(),
        log_dir: "/".into(),
        min_free_bytes,
        min_free_share: 0.5,
        flush_bytes: 0,
        settle: Duration::ZERO,
    }
}
