//! Tests takeovers: by stores with less memory than the lost one had, and from incomplete copies.

use std::sync::atomic::Ordering::SeqCst;
use std::time::Duration;

use flamestore_engine::{CopyMode, Recovery};
use flamestore_index::Index;
use flamestore_recovery::{LogFolder, WriterRecord};

use crate::support::{Disk, Model, Spec, runtime, shared_fail_points, tenant};

#[test]
fn successors_with_any_memory_write_one_block_for_each_tenant_of_an_epoch() {
    let _shared = shared_fail_points();
    // The first successor fails after some puts, and a second one with other memory completes the takeover.
    for (first_bytes, puts, second_bytes) in [(1, 0, 1), (1, 14, usize::MAX), (usize::MAX, 14, 20_000)] {
        runtime().block_on(async {
            let (disk, mut model) = (Disk::in_memory(), Model::default());
            let lost = disk.copying("lost", |_| {});
            lost.start().await.unwrap();
            let push = async {
                for n in 0..10 {
                    let samples = vec![(vec![1, n], 1, 2), (vec![n, 4], 3, 4)];
                    let spec = Spec { tenant: n % 2, service: n % 3, pod: n % 4, second: n.into(), samples };
                    model.push(&lost, spec).await.unwrap();
                }
            };
            tokio::select! {
                () = push => {}
                _ = lost.run(std::future::pending()) => unreachable!(),
            }
            let writer = WriterRecord::read(&disk.bucket, &lost.name().unwrap()).await.unwrap().unwrap();
            let successor = |bytes| disk.copying("new", |config| config.max_replay_head_bytes = bytes);
            disk.puts_left.store(puts, SeqCst);
            successor(first_bytes).take_over(&writer, None).await.unwrap_err();
            disk.heal();
            let second = successor(second_bytes);
            second.take_over(&writer, None).await.unwrap();
            second.start().await.unwrap();
            model.check(&second, &format!("{first_bytes} and {second_bytes} bytes")).await;
            for tenant in [0, 1].map(tenant) {
                let live = Index::new(disk.bucket.clone(), tenant, disk.clock.clone()).view(1).await.unwrap().live;
                assert!(matches!(&live[..], [one] if one.level == 0 && one.origin.ingester == writer.name), "{live:?}");
            }
            assert!(!disk.data_dir().join("new/takeover").exists());
        });
    }
}

#[test]
fn a_copy_that_lacks_its_first_unflushed_object_leaves_a_loss() {
    let _shared = shared_fail_points();
    for (flushes, missing) in [(0, 0), (0, 1), (1, 0), (1, 1)] {
        runtime().block_on(async {
            let (disk, mut model) = (Disk::in_memory(), Model::default());
            let lost = disk.copying("lost", |_| {});
            lost.start().await.unwrap();
            let push = async {
                for _ in 0..flushes {
                    model.push(&lost, Spec::simple(1)).await.unwrap();
                    lost.flush().await.unwrap();
                }
                for second in 2..5 {
                    model.push(&lost, Spec::simple(second)).await.unwrap();
                }
            };
            tokio::select! {
                () = push => {}
                _ = lost.run(std::future::pending()) => unreachable!(),
            }
            let writer = WriterRecord::read(&disk.bucket, &lost.name().unwrap()).await.unwrap().unwrap();
            let folder = LogFolder::new(disk.bucket.clone(), &writer.name, writer.generation);
            // Each of the last three pushes has an object.
            let numbers = folder.numbers().await.unwrap();
            folder.delete(numbers[numbers.len() - 3..][..missing].to_vec()).await.unwrap();
            let taken_over = disk.copying("new", |_| {}).take_over(&writer, None).await.unwrap();
            let view = Index::new(disk.bucket.clone(), tenant(0), disk.clock.clone()).view(1).await.unwrap();
            assert_eq!(
                (taken_over.profiles, view.snapshot.losses.len()),
                (3 - missing as u64, missing),
                "after {flushes} flushes"
            );
        });
    }
}

#[test]
fn a_single_process_with_an_async_copy_loses_no_first_push_after_its_start_or_a_flush() {
    let _shared = shared_fail_points();
    for flushes in 0..2 {
        runtime().block_on(async {
            let (disk, mut model) = (Disk::in_memory(), Model::default());
            let recovery = Recovery { mode: CopyMode::Async, copy_interval: Default::default(), ..Recovery::default() };
            let lost = disk.copying("lost", |_| {}).with_recovery(recovery);
            lost.start().await.unwrap();
            let push = async {
                for _ in 0..flushes {
                    model.push(&lost, Spec::simple(1)).await.unwrap();
                    lost.flush().await.unwrap();
                }
                model.push(&lost, Spec::simple(2)).await.unwrap();
            };
            tokio::select! {
                biased;
                () = push => {}
                _ = lost.run(std::future::pending()) => unreachable!(),
            }
            let writer = WriterRecord::read(&disk.bucket, &lost.name().unwrap()).await.unwrap().unwrap();
            let taken_over = disk.copying("new", |_| {}).take_over(&writer, None).await.unwrap();
            assert_eq!(taken_over.profiles, 1, "after {flushes} flushes");
        });
    }
}

#[test]
fn the_stored_claim_of_an_idle_ingester_ends_before_its_next_push_is_acknowledged() {
    let _shared = shared_fail_points();
    runtime().block_on(async {
        let (disk, mut model) = (Disk::in_memory(), Model::default());
        let recovery = Recovery { mode: CopyMode::Async, process: WriterRecord::default(), ..Recovery::default() };
        let lost = disk.copying("lost", |_| {}).with_recovery(recovery);
        lost.start().await.unwrap();
        let writer = WriterRecord::read(&disk.bucket, &lost.name().unwrap()).await.unwrap().unwrap();
        let folder = LogFolder::new(disk.bucket.clone(), &writer.name, writer.generation);
        let pause = || tokio::time::sleep(Duration::from_millis(10));
        let push = async {
            model.push(&lost, Spec::simple(1)).await.unwrap();
            while folder.idle_lsn().await.unwrap().is_none() {
                pause().await;
            }
            // The upload that reports the flush has no new record, so the claim in the bucket still fits the copy.
            lost.flush().await.unwrap();
            while !folder.last().await.unwrap().1.is_flushed() {
                pause().await;
            }
            disk.clock.advance(Duration::from_secs(2));
            model.push(&lost, Spec::simple(2)).await.unwrap();
        };
        tokio::select! {
            biased;
            () = push => {}
            _ = lost.run(std::future::pending()) => unreachable!(),
        }
        let claim = folder.idle_lsn().await.unwrap();
        assert_eq!(disk.copying("new", |_| {}).take_over(&writer, claim).await.unwrap().profiles, 1);
    });
}
