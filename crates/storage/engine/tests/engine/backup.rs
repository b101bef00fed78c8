//! Restores a bucket and a data folder that were backed up at different times.

use flamestore_objstore::Bucket;
use futures::TryStreamExt;

use crate::support::{Disk, Model, Spec, runtime, shared_fail_points};

async fn copy(from: &Bucket) -> Bucket {
    let to = Bucket::in_memory();
    for object in from.list("").try_collect::<Vec<_>>().await.unwrap() {
        to.put(&object.key, from.get(&object.key).await.unwrap()).await.unwrap();
    }
    to
}

#[test]
fn profiles_flushed_after_the_bucket_backup_are_replayed_from_the_log() {
    let _shared = shared_fail_points();
    runtime().block_on(async {
        let mut disk = Disk::in_memory();
        let mut model = Model::default();
        let engine = disk.start().await;
        model.push(&engine, Spec::simple(1)).await.unwrap();
        engine.flush().await.unwrap();
        let older = copy(&disk.bucket).await;
        for value in [20, 300] {
            model.push(&engine, Spec::simple(value)).await.unwrap();
            engine.flush().await.unwrap();
        }
        drop(engine);
        disk.bucket = older;
        for when in ["restored", "started again"] {
            let engine = disk.start().await;
            model.check(&engine, when).await;
            engine.flush().await.unwrap();
            model.check(&engine, when).await;
        }
    });
}
