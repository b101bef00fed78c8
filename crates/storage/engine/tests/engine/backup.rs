//! Restores a bucket and a data folder that were backed up at different times.

use std::fs;
use std::path::{Path, PathBuf};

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

#[test]
fn a_log_that_was_replayed_in_parts_restores_each_profile_once() {
    let _shared = shared_fail_points();
    for has_parts in [false, true] {
        runtime().block_on(async {
            let mut disk = Disk::in_memory();
            let mut model = Model::default();
            let engine = disk.start().await;
            for (tenant, value) in [(1, 1), (0, 20), (0, 300)] {
                model.push(&engine, Spec { tenant, ..Spec::simple(value) }).await.unwrap();
            }
            drop(engine);
            let without_parts = copy(&disk.bucket).await;
            let log = read_files(&disk.data_dir().join("data/wal"));

            // Each record but the last becomes a part.
            let engine = disk.engine_with(|config| config.max_replay_head_bytes = 1);
            engine.start().await.unwrap();
            assert_eq!(engine.stats().blocks, 2);
            let with_parts = copy(&disk.bucket).await;
            engine.flush().await.unwrap();
            drop(engine);

            // The backup has copied the log before the flush, and the other files after it.
            for (path, content) in log {
                fs::write(path, content).unwrap();
            }
            disk.bucket = if has_parts { with_parts } else { without_parts };
            let lacking = if has_parts { 1 } else { 3 };
            for (when, absent_blocks) in [("restored", lacking), ("started again", 0)] {
                let engine = disk.engine_with(|_| {});
                assert_eq!(engine.start().await.unwrap().absent_blocks, absent_blocks, "{when}");
                model.check(&engine, when).await;
                engine.flush().await.unwrap();
            }
        });
    }
}

fn read_files(dir: &Path) -> Vec<(PathBuf, Vec<u8>)> {
    let paths = fs::read_dir(dir).unwrap().map(|entry| entry.unwrap().path());
    paths.map(|path| (path.clone(), fs::read(path).unwrap())).collect()
}
