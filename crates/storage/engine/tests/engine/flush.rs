//! Flushes of many tenants.

use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering::SeqCst};
use std::time::Duration;

use flamestore_block::upload::MAX_PARALLEL_PUTS;
use flamestore_index::LocalStore;
use flamestore_model::ProfileId;
use flamestore_objstore::BucketOperation;
use flamestore_objstore_testing::{Faulty, Verdict};
use futures::FutureExt;
use tokio::sync::Semaphore;

use crate::support::{Disk, Spec, push, runtime, shared_fail_points, tenant};

#[test]
fn tenants_are_flushed_concurrently() {
    let _shared = shared_fail_points();
    runtime().block_on(async {
        // Puts wait until more of them run than one tenant ever has.
        let puts = Arc::new(AtomicUsize::new(0));
        let gate = Arc::new(Semaphore::new(0));
        let delay = move |op: BucketOperation| {
            let puts = puts.clone();
            let gate = gate.clone();
            async move {
                if matches!(op, BucketOperation::PutCreate) {
                    if puts.fetch_add(1, SeqCst) == MAX_PARALLEL_PUTS {
                        gate.close();
                    }
                    let _ = gate.acquire().await;
                }
            }
            .boxed()
        };
        let mut disk = Disk::in_memory();
        disk.bucket =
            disk.bucket.through(|store| Arc::new(Faulty::by_rule(store, |_, _| Verdict::Pass).delayed(delay)));
        let engine = disk.start().await;
        for t in 0..20 {
            push(&engine, &Spec { tenant: t, ..Spec::simple(1) }, ProfileId::v7(0, u128::from(t) << 50)).await.unwrap();
        }
        tokio::time::timeout(Duration::from_secs(60), engine.flush())
            .await
            .expect("one tenant waits for another")
            .unwrap();
        assert!((0..20).all(|t| engine.block_ids(&tenant(t)).len() == 1));
    });
}
