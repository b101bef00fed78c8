//! A process starts on a data folder or a bucket that another one has used, or still uses.

use std::time::Duration;

use tokio::time::sleep;

use super::cluster::{NO_ARCHIVE, SYNC, TENANT, expect, is_in_archive, until};
use super::run;
use crate::environment::Condition;
use crate::hold::Request;
use crate::process::{FRONT, INGESTER, Pod, SINGLE, copy_folder, detach};

#[test]
fn deletions_apply_to_an_ingester_that_has_lost_its_name_to_a_copy() {
    run(async |cluster| {
        // With an archive, the copy would get the later profiles too.
        cluster.flags.push(NO_ARCHIVE.into());
        let original = cluster.add(INGESTER).await;
        let front = cluster.add(FRONT).await;
        let name = original.id();
        let copied = cluster.profile(1);
        front.push(&copied).await;
        let pod = cluster.pod(INGESTER);
        copy_folder(&original.pod.dir, &pod.dir);
        let deleted = cluster.profile(0);
        let kept = cluster.profile(1);
        front.push(&deleted).await;
        front.push(&kept).await;

        original.process.set(Condition { is_paused: true, ..Condition::default() }, true);
        let copy = cluster.start(pod).await;
        assert_eq!(copy.id(), name);
        // The deletion cannot reach the later profiles, which only the disk of the original has.
        front.whole_answer().await.assert_exact(&[&copied]);
        let reply = front.client().delete(TENANT, Some(deleted.service), cluster.world.clock.now_millis()).await;
        assert_eq!(reply.status, 202, "{reply:?}");

        original.process.set(Condition::default(), false);
        until("the exit of the original", async || original.process.has_ended()).await;
        let fault = original.process.stop().await.unwrap_err();
        assert!(fault.to_string().contains("from a copy of this data folder"), "{fault}");
        detach(&original.pod.dir);
        let returned = cluster.start(original.pod).await;
        assert_ne!(returned.id(), name);
        front.whole_answer().await.assert_exact(&[&copied, &kept]);
    });
}

#[test]
fn answers_are_whole_or_marked_while_an_ingester_starts_on_the_disk_of_a_killed_single_process() {
    /// Longer than the time for which a querier keeps its list of single processes.
    const PAUSE: Duration = Duration::from_millis(1500);
    run(async |cluster| {
        cluster.flags.push(SYNC.into());
        let single = cluster.add(SINGLE).await;
        let profile = cluster.profile(0);
        single.push(&profile).await;
        let name = single.id();
        let pod = Pod { target: INGESTER, ..single.kill() };
        // A front is not ready without an ingester, but it answers queries.
        let front_pod = cluster.pod(FRONT);
        let front = cluster.spawn(front_pod).await;
        until("the start of the front", async || front.query().await.reply.status == 200).await;
        assert!(cluster.record_of(&name).await.unwrap().is_standalone);

        // A query runs before each write of the start. Only the record of the single process tells queriers of its log.
        let is_put = |request: Request| matches!(request, Request::Put(..));
        let ingester = cluster.spawn(pod).await;
        let mut write = cluster.hold(is_put);
        assert_eq!(ingester.id(), name);
        let mut marked_with_record = 0;
        let mut whole_without_record = 0;
        let stepping = async {
            loop {
                let key = write.reached().await;
                sleep(PAUSE).await;
                let has_record = cluster.record_of(&name).await.is_some_and(|record| record.is_standalone);
                let answer = front.query().await;
                let has_profile = answer.counts.get(&profile.number) == Some(&1);
                assert!(has_profile || answer.is_partial(), "before the put of {key}: {answer:?}");
                marked_with_record += usize::from(has_record && !has_profile);
                whole_without_record += usize::from(!has_record && !answer.is_partial());
                write = cluster.hold(is_put);
            }
        };
        tokio::select! {
            () = ingester.until_ready() => {}
            () = stepping => {}
        }
        drop(write);
        assert!(marked_with_record > 0, "no query has met the log of the single process");
        assert!(
            whole_without_record > 0,
            "no query has run between the removal of the record and the end of the start"
        );
        front.whole_answer().await.assert_exact(&[&profile]);
    });
}

#[test]
fn a_single_process_starts_beside_a_cluster_whose_flush_deletes_the_object_that_it_has_listed() {
    run(async |cluster| {
        cluster.flags.push(SYNC.into());
        let ingester = cluster.add(INGESTER).await;
        let front = cluster.add(FRONT).await;
        let earlier = cluster.profile(0);
        front.push(&earlier).await;
        let id = ingester.id();
        let last = cluster.keys().await.into_iter().rfind(|key| is_in_archive(key, &id)).unwrap();

        let mut read = cluster.hold({
            let last = last.clone();
            move |request| matches!(request, Request::Get(key) if key.as_ref() == last)
        });
        let pod = cluster.pod(SINGLE);
        let single = cluster.spawn(pod).await;
        expect("the single process's read of the last object", read.reached()).await;
        let later = cluster.profile(0);
        front.push(&later).await;
        ingester.flush().await;
        until("the deletion of the object", async || !cluster.keys().await.contains(&last)).await;
        drop(read);

        single.until_ready().await;
        assert_eq!(single.wal().takeovers_total.get(), 0);
        let answer = single.query().await;
        assert!(answer.reply.missing.is_some(), "{answer:?}");
        single.process.stop().await.unwrap();
        front.whole_answer().await.assert_exact(&[&earlier, &later]);
    });
}
