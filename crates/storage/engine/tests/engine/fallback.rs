//! Tests pushes that wait for the WAL archive while the bucket works. Time is paused, so all durations are exact.

use std::fs::File;
use std::io;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering::SeqCst};
use std::time::Duration;

use flamestore_clock::{Clock, ManualClock};
use flamestore_contract::Ingester;
use flamestore_engine::{CopyMode, Engine, Recovery};
use flamestore_model::ProfileId;
use flamestore_objstore::{Bucket, BucketOperation};
use flamestore_objstore_testing::{Faulty, Verdict};
use flamestore_recovery::{LogFolder, WriterRecord};
use flamestore_wal::LogDisk;
use futures::FutureExt;
use object_store::memory::InMemory;
use tokio::sync::watch;

use crate::support::{Disk, Spec, shared_fail_points, tenant};

const INTERVAL: Duration = Duration::from_millis(500);
const MAX_LAG: Duration = Duration::from_secs(2);
const BURST_UPLOADS: u32 = 5;
const TICK: Duration = Duration::from_millis(10);

struct InstantDisk;

impl LogDisk for InstantDisk {
    fn sync(&self, _: &File) -> io::Result<()> {
        Ok(())
    }

    /// The paused clock does not advance while a blocking task runs.
    fn begin_append(&self) -> Option<Box<dyn Send>> {
        let (running, finished) = std::sync::mpsc::channel::<()>();
        tokio::task::spawn_blocking(move || finished.recv());
        Some(Box::new(running))
    }
}

struct Setup {
    disk: Disk,
    engine: Engine,
    /// Uploads to the archive get no response while this is true.
    stalls: watch::Sender<bool>,
    pushes: AtomicU64,
}

impl Setup {
    fn new() -> Self {
        let stalls = watch::Sender::new(false);
        let stalling = stalls.clone();
        let delay = move |operation| {
            let mut stalls = stalling.subscribe();
            async move { drop(stalls.wait_for(|stalls| !stalls || operation != BucketOperation::PutCreate).await) }
                .boxed()
        };
        let store = Faulty::by_rule(Arc::new(InMemory::new()), |_, _| Verdict::Pass).delayed(delay);
        let mut disk = Disk::in_memory();
        disk.bucket = Bucket::new(Arc::new(store), "").unwrap();
        let mode = CopyMode::SyncWithFallback { max_lag: MAX_LAG, burst_uploads: BURST_UPLOADS };
        let recovery = Recovery { mode, copy_interval: INTERVAL, disk: Arc::new(InstantDisk), ..Recovery::default() };
        let engine = disk.copying("one", |_| {}).with_recovery(recovery);
        Setup { disk, engine, stalls, pushes: 0.into() }
    }

    /// Returns the time until the acknowledgement, in whole tenths of a second.
    async fn push(&self, is_imported: bool) -> Duration {
        let id = ProfileId::v7(0, u128::from(self.pushes.fetch_add(1, SeqCst)) << 50);
        let mut profile = Spec::simple(1).pushed(id);
        profile.is_imported = is_imported;
        let started = self.disk.clock.monotonic_nanos();
        self.engine.push(&tenant(0), vec![profile]).await.remove(0).unwrap();
        Duration::from_millis((self.disk.clock.since(started).as_millis() as u64 + 50) / 100 * 100)
    }

    async fn writer(&self) -> WriterRecord {
        WriterRecord::read(&self.disk.bucket, &self.engine.name().unwrap()).await.unwrap().unwrap()
    }

    async fn records_only_on_disk(&self) -> u64 {
        let writer = self.writer().await;
        let (_, last) = LogFolder::new(self.disk.bucket.clone(), &writer.name, writer.generation).last().await.unwrap();
        self.pushes.load(SeqCst) - last.last_lsn
    }
}

async fn follow_paused_time(clock: &ManualClock) {
    loop {
        tokio::time::sleep(TICK).await;
        clock.advance(TICK);
    }
}

fn run(steps: impl AsyncFnOnce(&Setup)) {
    let _shared = shared_fail_points();
    let runtime = tokio::runtime::Builder::new_current_thread().enable_time().start_paused(true).build().unwrap();
    runtime.block_on(async {
        let setup = Setup::new();
        setup.engine.start().await.unwrap();
        tokio::select! {
            biased;
            () = follow_paused_time(&setup.disk.clock) => unreachable!(),
            _ = setup.engine.run(std::future::pending()) => unreachable!(),
            () = steps(&setup) => {}
        }
    });
}

#[test]
fn a_serial_sender_waits_for_uploads_but_for_intervals_only_after_a_burst() {
    run(async |setup| {
        let mut waits = Vec::new();
        for _ in 0..9 {
            waits.push(setup.push(false).await);
            assert_eq!(setup.records_only_on_disk().await, 0);
        }
        assert_eq!(waits, [&[Duration::ZERO; 6][..], &[INTERVAL; 3]].concat());
    });
}

#[test]
fn only_the_first_push_of_a_stall_waits_and_pushes_wait_again_when_the_archive_has_caught_up() {
    run(async |setup| {
        setup.push(false).await;
        for _ in 0..2 {
            setup.stalls.send_replace(true);
            assert_eq!(setup.push(false).await, MAX_LAG);
            for pause_seconds in [0, 1, 30] {
                tokio::time::sleep(Duration::from_secs(pause_seconds)).await;
                assert_eq!(setup.push(false).await, Duration::ZERO);
            }
            assert_eq!(setup.records_only_on_disk().await, 4);
            setup.stalls.send_replace(false);
            tokio::time::sleep(2 * INTERVAL).await;
            setup.push(false).await;
            assert_eq!(setup.records_only_on_disk().await, 0);
        }
    });
}

#[test]
fn an_import_does_not_wait_for_the_bucket() {
    run(async |setup| {
        setup.push(false).await;
        setup.stalls.send_replace(true);
        for _ in 0..3 {
            assert_eq!(setup.push(true).await, Duration::ZERO);
        }
    });
}

#[test]
fn after_a_fallback_neither_a_claim_nor_the_record_says_that_the_archive_is_whole() {
    run(async |setup| {
        setup.push(false).await;
        setup.stalls.send_replace(true);
        setup.push(false).await;
        assert_eq!(setup.engine.claim_copied_lsn(), None);
        assert!(!setup.writer().await.is_sync);
    });
}
