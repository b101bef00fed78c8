//! Tests reads from the copy of the log of a store that keeps running.

use std::sync::Arc;

use flamestore_contract::{Query, Unlisted, produce, whole};
use flamestore_engine::{CopyMode, Engine, Recovery};
use flamestore_index::Index;
use flamestore_model::{Fault, FaultId, ProfileId};
use flamestore_recovery::{LogFolder, WriterRecord};

use crate::support::{Disk, Spec, everything, push, query, runtime, shared_fail_points, tenant};

/// Runs a test with an owner whose log is copied, and another store.
fn with_two_stores(max_head_bytes: usize, test: impl AsyncFnOnce(&Disk, &Engine, &Arc<Engine>)) {
    let _shared = shared_fail_points();
    runtime().block_on(async {
        let disk = Disk::in_memory();
        let in_cluster = || Recovery {
            mode: CopyMode::Sync,
            copy_interval: Default::default(),
            process: WriterRecord { is_sync: true, ..WriterRecord::default() },
            ..Recovery::default()
        };
        let owner = disk.copying("owner", |_| {}).with_recovery(in_cluster());
        std::fs::create_dir(disk.data_dir().join("other")).unwrap();
        std::fs::write(disk.data_dir().join("other/ingester-id"), "other").unwrap();
        let other = Arc::new(disk.copying("other", |config| config.max_head_bytes = max_head_bytes));
        owner.start().await.unwrap();
        other.start().await.unwrap();
        tokio::select! {
            () = test(&disk, &owner, &other) => {}
            ended = owner.run(std::future::pending()) => panic!("{ended:?}"),
            ended = other.run(std::future::pending()) => panic!("{ended:?}"),
        }
    });
}

async fn push_value(engine: &Engine, value: i64) {
    push(engine, &Spec::simple(value), ProfileId::of_content(1, value as u128)).await.unwrap();
}

/// Returns the total, or `None` if the answer is partial.
async fn total_of_copy(stand_in: &Arc<Engine>, owner: &Engine, listed_epochs: &[u64]) -> Result<Option<i64>, Fault> {
    let unlisted = &Unlisted { snapshot: 0, from_epoch: 0, listed_epochs: listed_epochs.to_vec() };
    let queries = &[Query::Tree(query(None, 0, everything()))];
    let name = &owner.name().unwrap();
    let mut parts = produce(|out| async move { stand_in.read_copy(&tenant(0), name, unlisted, queries, &out).await });
    let answer = whole(&queries[0], &mut parts, usize::MAX).await?.tree()?;
    Ok((!answer.is_partial()).then(|| answer.value.total()))
}

#[test]
fn a_stand_in_with_any_memory_follows_pushes_and_flushes() {
    for max_head_bytes in [1, usize::MAX] {
        with_two_stores(max_head_bytes, async |disk, owner, other| {
            for (values, total) in [([1, 2], 3), ([4, 8], 15)] {
                for value in values {
                    push_value(owner, value).await;
                }
                assert_eq!(total_of_copy(other, owner, &[]).await.unwrap(), Some(total));
            }
            owner.flush().await.unwrap();
            push_value(owner, 16).await;
            assert_eq!(total_of_copy(other, owner, &[]).await.unwrap_err().id, FaultId::IndexMoved);
            let index = Index::new(disk.bucket.clone(), tenant(0), disk.clock.clone());
            let whole = flamestore_index::Excerpt::from(index.latest().await.unwrap().snapshot.unwrap());
            let listed = Vec::from_iter(whole.epochs_since(&owner.name().unwrap(), 0));
            assert_eq!(total_of_copy(other, owner, &listed).await.unwrap(), Some(16));
        });
    }
}

#[test]
fn a_retry_that_is_stored_after_the_replay_counts_once() {
    with_two_stores(usize::MAX, async |_, owner, other| {
        push_value(owner, 1).await;
        push_value(owner, 2).await;
        assert_eq!(total_of_copy(other, owner, &[]).await.unwrap(), Some(3));
        push_value(other, 2).await;
        assert_eq!(total_of_copy(other, owner, &[]).await.unwrap(), Some(1));
    });
}

#[test]
fn a_damaged_or_missing_object_of_the_copy_makes_the_answer_partial() {
    for content in [Some("damaged"), None] {
        with_two_stores(usize::MAX, async |disk, owner, other| {
            for value in [1, 2, 4] {
                push_value(owner, value).await;
            }
            let record = WriterRecord::read(&disk.bucket, &owner.name().unwrap()).await.unwrap().unwrap();
            let folder = LogFolder::new(disk.bucket.clone(), &record.name, record.generation);
            folder.delete(vec![2]).await.unwrap();
            if let Some(content) = content {
                folder.create(2, content.into()).await.unwrap();
            }
            assert_eq!(total_of_copy(other, owner, &[]).await.unwrap(), None, "{content:?}");
        });
    }
}
