//! A client has missed the response to a push, and repeats it while the ingester with the first copy has a fault.

use std::time::Duration;

use flamestore_recovery::FOLDER;
use tokio::task::JoinHandle;
use tokio::time::sleep;

use super::cluster::{Cluster, Member, NO_ARCHIVE, SYNC, expect, until};
use super::run;
use crate::environment::Condition;
use crate::hold::{Hold, Request};
use crate::model::Profile;

/// Longer than the interval at which ingesters compare their new ids.
const COMPARISON: Duration = Duration::from_secs(6);

async fn until_duplicate_is_found(ingester: &Member) {
    until("the discovery of the duplicate", async || ingester.wal().stored_twice_total.get() > 0).await;
}

#[test]
fn a_retry_at_the_end_of_a_partition_counts_once() {
    run(async |cluster| {
        cluster.flags.push(SYNC.into());
        let profile = cluster.profile(0);
        let ([first, second], front) = cluster.start_with(&profile).await;
        // Afterwards, the first ingester has compared its ids, and only the second one can find the duplicate.
        sleep(COMPARISON).await;

        first.process.set(Condition { is_deaf: true, is_mute: true, ..Condition::default() }, true);
        // Another push lets the others notice the partition. A retry that is late would ask the first ingester again.
        let other = cluster.profile(0);
        front.push(&other).await;
        let mut archiving = cluster.hold_archive_of(&second);
        let retry = front.begin_push(&profile);
        expect("the second ingester's upload of the retry", archiving.reached()).await;
        assert_eq!([first.logged(), second.logged()], [1, 2]);

        // The second ingester has decided without the first, and acknowledges the retry when both are connected again.
        first.process.set(Condition::default(), false);
        assert!(!retry.is_finished());
        drop(archiving);
        retry.await.unwrap();

        until_duplicate_is_found(&second).await;
        front.whole_answer().await.assert_exact(&[&profile, &other]);
    });
}

#[test]
fn an_answer_with_both_copies_of_a_retry_is_marked_before_the_ingesters_compare_their_ids() {
    run(async |cluster| {
        cluster.flags.push(SYNC.into());
        let profile = cluster.profile(0);
        let ([first, second], front) = cluster.start_with(&profile).await;
        sleep(COMPARISON).await;
        first.process.set(Condition { is_deaf: true, is_mute: true, ..Condition::default() }, true);
        let other = cluster.profile(0);
        front.push(&other).await;
        front.push(&profile).await;
        assert_eq!([first.logged(), second.logged()], [1, 2]);
        front.query().await.assert_exact(&[&profile, &other]);

        first.process.set(Condition::default(), false);
        let mut doubled_answers = 0;
        for _ in 0..100 {
            let answer = front.query().await;
            if answer.counts.get(&profile.number) == Some(&2) {
                assert!(answer.reply.reports_duplicates, "{answer:?}");
                doubled_answers += 1;
            }
            sleep(Duration::from_millis(20)).await;
        }
        assert!(doubled_answers > 0);
    });
}

#[test]
fn a_retry_during_the_takeover_of_a_forgotten_ingester_counts_once() {
    run(async |cluster| {
        cluster.flags.push(SYNC.into());
        let profile = cluster.profile(0);
        let ([first, successor], front) = cluster.start_with(&profile).await;

        let id = first.id();
        let mut commit = cluster.hold({
            let id = id.clone();
            move |request| request.is_commit_of(&id)
        });
        first.kill();
        front.forget(&id).await;
        expect("the commit of the takeover's block", commit.reached()).await;

        // The successor has found no other copy, and its block has the profile.
        front.push(&profile).await;
        assert_eq!(successor.logged(), 1);
        assert_eq!(successor.wal().takeovers_total.get(), 0);
        drop(commit);

        until("the takeover", async || successor.wal().takeovers_total.get() == 1).await;
        until_duplicate_is_found(&successor).await;
        front.whole_answer().await.assert_exact(&[&profile]);
    });
}

/// An ingester starts again with two profiles in its log. A second one has stored the retry of one, and is storing the other.
struct RestartDuringRetry {
    first: Member,
    second: Member,
    front: Member,
    stored: Profile,
    pending: Profile,
    retry: JoinHandle<()>,
    /// Keeps the second ingester from acknowledging the pending retry.
    archiving: Hold,
}

impl RestartDuringRetry {
    /// Returns when the first ingester has learned the state of both profiles.
    async fn begin(cluster: &mut Cluster) -> Self {
        cluster.flags.push(SYNC.into());
        // A push hides its claim after half of this time, which must outlast the start.
        cluster.flags.push("-distributor.push.timeout=20s".into());
        let stored = cluster.profile(0);
        let pending = cluster.profile(0);
        let ([first, second], front) = cluster.start_with(&stored).await;
        front.push(&pending).await;
        assert_eq!([first.logged(), second.logged()], [2, 0]);

        let pod = first.kill();
        front.push(&stored).await;
        let mut archiving = cluster.hold_archive_of(&second);
        let retry = front.begin_push(&pending);
        expect("the second ingester's upload of the retry", archiving.reached()).await;
        assert_eq!(second.logged(), 2);

        let first = cluster.spawn(pod).await;
        until("a lookup of the starting ingester", async || first.process.machine.responses("Lookup") > 0).await;
        assert!(!retry.is_finished());
        RestartDuringRetry { first, second, front, stored, pending, retry, archiving }
    }
}

#[test]
fn a_retry_counts_once_if_its_first_ingester_restarts_while_the_second_stores_it() {
    run(async |cluster| {
        let RestartDuringRetry { first, second, front, stored, pending, retry, archiving } =
            RestartDuringRetry::begin(cluster).await;
        drop(archiving);
        retry.await.unwrap();

        first.until_ready().await;
        front.query().await.assert_exact(&[&stored, &pending]);
        // The replay has left both profiles to the second ingester, so no merge was needed.
        sleep(COMPARISON).await;
        assert_eq!([&first, &second].map(|ingester| ingester.wal().stored_twice_total.get()), [0, 0]);
    });
}

#[test]
fn a_restarting_ingester_keeps_the_last_response_of_a_second_one_that_falls_silent() {
    run(async |cluster| {
        let RestartDuringRetry { first, second, front, stored, pending, retry, archiving } =
            RestartDuringRetry::begin(cluster).await;
        second.process.set(Condition { is_paused: true, ..Condition::default() }, false);

        first.until_ready().await;
        second.process.set(Condition::default(), false);
        drop(archiving);
        retry.await.unwrap();

        until_duplicate_is_found(&first).await;
        front.whole_answer().await.assert_exact(&[&stored, &pending]);
        assert_eq!(first.wal().stored_twice_total.get(), 1, "the replay must restore only the pending profile");
    });
}

#[test]
fn an_ingester_that_is_forgotten_during_a_flush_recognises_retries() {
    run(async |cluster| {
        // With an archive, a successor would save the ids.
        cluster.flags.extend([NO_ARCHIVE.into(), "-ingester.max-head-age=20s".into()]);
        let profile = cluster.profile(0);
        let ([first, second], front) = cluster.start_with(&profile).await;
        let id = first.id();
        let generation = cluster.record_of(&id).await.unwrap().generation;

        let is_id_file = |key: &str| key.starts_with(&format!("{FOLDER}/ids/"));
        let mut saving =
            cluster.hold(move |request| matches!(request, Request::Put(key, _) if is_id_file(key.as_ref())));
        expect("the flush's upload of its ids", saving.reached()).await;
        let keys = cluster.keys().await;
        assert!(keys.iter().any(|key| key.ends_with("/meta.json")), "{keys:?}");
        assert!(!keys.iter().any(|key| is_id_file(key)), "{keys:?}");

        // The ingester finds the end of its log, abandons the flush, and starts again with a new log.
        first.process.set(Condition { is_paused: true, ..Condition::default() }, true);
        front.forget(&id).await;
        first.process.set(Condition::default(), false);
        let has_new_log = async || cluster.record_of(&id).await.is_some_and(|record| record.generation > generation);
        until("the return of the ingester", has_new_log).await;
        front.whole_answer().await.assert_exact(&[&profile]);

        front.push(&profile).await;
        assert_eq!([first.logged(), second.logged()], [1, 0]);
        // Only the saved ids tell another ingester of the profile.
        first.process.stop().await.unwrap();
        front.push(&profile).await;
        assert_eq!(second.logged(), 0);
        front.whole_answer().await.assert_exact(&[&profile]);
    });
}
