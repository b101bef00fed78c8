//! A cluster that does only what a test tells it. It has one tenant, and its methods panic if a step fails.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use flamestore_ingester::WalMetrics;
use flamestore_objstore::Bucket;
use flamestore_recovery::{FOLDER, WriterRecord};
use flamestore_remote::Peer;
use tokio::task::JoinHandle;
use tokio::time::{sleep, timeout};

use crate::client::{Client, Reply};
use crate::environment::World;
use crate::hold::{Hold, Request};
use crate::model::Profile;
use crate::process::{FRONT, INGESTER, Pod, Process, detach};

pub(super) const TENANT: usize = 0;
/// Flags for the mode of the WAL archive.
pub(super) const SYNC: &str = "-ingester.log-copy=sync";
pub(super) const NO_ARCHIVE: &str = "-ingester.log-copy=none";
/// Simulated time after which a step counts as not happening.
const DEADLINE: Duration = Duration::from_secs(150);

pub(super) struct Cluster {
    pub(super) world: Arc<World>,
    /// Further flags for the processes that start from now on.
    pub(super) flags: Vec<String>,
    dir: PathBuf,
    hosts: u8,
    runs: u64,
    profiles: usize,
}

/// A process with the settings to start it again.
pub(super) struct Member {
    pub(super) pod: Pod,
    pub(super) process: Process,
}

/// The response to a query for all profiles.
#[derive(Debug)]
pub(super) struct Answer {
    pub(super) reply: Reply,
    /// How often each profile counts, by its number.
    pub(super) counts: BTreeMap<usize, i64>,
}

impl Cluster {
    pub(super) fn new(seed: u64, dir: &Path) -> Self {
        let flags = [
            "-auth.multitenancy-enabled=true",
            "-querier.max-query-length=0",
            // The world provides the bucket. With the default backend, roles would watch the free space of a real folder.
            "-storage.backend=s3",
            "-storage.s3.bucket-name=simulated",
        ];
        let flags = flags.map(String::from).into();
        Cluster { world: World::new(seed), flags, dir: dir.into(), hosts: 0, runs: 0, profiles: 0 }
    }

    pub(super) fn pod(&mut self, target: &'static str) -> Pod {
        self.hosts += 1;
        let name = format!("pod-{}", self.hosts);
        Pod { dir: self.dir.join(&name), name, target, host: self.hosts }
    }

    /// Starts a process, and returns before its roles have started.
    pub(super) async fn spawn(&mut self, pod: Pod) -> Member {
        self.runs += 1;
        let process = Process::start(&self.world, &pod, &self.flags, self.runs).await.unwrap();
        Member { pod, process }
    }

    pub(super) async fn start(&mut self, pod: Pod) -> Member {
        let member = self.spawn(pod).await;
        member.until_ready().await;
        member
    }

    pub(super) async fn add(&mut self, target: &'static str) -> Member {
        let pod = self.pod(target);
        self.start(pod).await
    }

    /// Starts two ingesters and a front, and pushes a profile. The first ingester of the result has stored it.
    pub(super) async fn start_with(&mut self, profile: &Profile) -> ([Member; 2], Member) {
        let mut ingesters = [self.add(INGESTER).await, self.add(INGESTER).await];
        let front = self.add(FRONT).await;
        front.push(profile).await;
        ingesters.sort_by_key(|ingester| ingester.logged() == 0);
        assert_eq!(ingesters.each_ref().map(Member::logged), [1, 0]);
        (ingesters, front)
    }

    pub(super) fn profile(&mut self, service: u64) -> Profile {
        self.profiles += 1;
        let time_nanos = self.world.clock.now_nanos();
        Profile { number: self.profiles, tenant: TENANT, service, time_nanos, is_large: true, ..Profile::default() }
    }

    pub(super) fn hold(&self, is_wanted: impl Fn(Request) -> bool + Send + 'static) -> Hold {
        self.world.store.holds.next(is_wanted)
    }

    /// Holds the next object that an ingester adds to its WAL archive.
    pub(super) fn hold_archive_of(&self, ingester: &Member) -> Hold {
        let id = ingester.id();
        self.hold(move |request| matches!(request, Request::Put(key, _) if is_in_archive(key.as_ref(), &id)))
    }

    /// The keys in the bucket, sorted.
    pub(super) async fn keys(&self) -> Vec<String> {
        self.world.store.keys().await.into_iter().map(String::from).collect()
    }

    pub(super) async fn record_of(&self, id: &str) -> Option<WriterRecord> {
        let bucket = Bucket::new(self.world.store.clone(), "").unwrap();
        WriterRecord::read(&bucket, id).await.unwrap()
    }
}

/// Whether a key is that of a numbered object in the WAL archive of an ingester.
pub(super) fn is_in_archive(key: &str, ingester: &str) -> bool {
    key.starts_with(&format!("{FOLDER}/logs/{ingester}/")) && key.ends_with(|last: char| last.is_ascii_digit())
}

impl Member {
    pub(super) fn id(&self) -> String {
        self.process.context.me().id
    }

    pub(super) fn client(&self) -> Client {
        Client::of(&self.process)
    }

    pub(super) fn wal(&self) -> Arc<WalMetrics> {
        self.process.context.metrics.get()
    }

    /// The number of profiles that this run of an ingester has written to its log.
    pub(super) fn logged(&self) -> u64 {
        self.wal().records_total.get()
    }

    pub(super) async fn until_ready(&self) {
        let is_ready = async || {
            assert!(!self.process.has_ended(), "{} has ended", self.id());
            self.client().is_ready().await
        };
        until(&format!("the start of {}", self.id()), is_ready).await;
    }

    pub(super) async fn flush(&self) {
        self.process.context.peers.local.flush(None).await.unwrap();
    }

    pub(super) fn kill(self) -> Pod {
        drop(self.process);
        detach(&self.pod.dir);
        self.pod
    }

    /// Pushes a profile in the background. The task panics unless the push is acknowledged.
    pub(super) fn begin_push(&self, profile: &Profile) -> JoinHandle<()> {
        let client = self.client();
        let profile = profile.clone();
        tokio::spawn(async move {
            let reply = client.push(&[profile], DEADLINE).await;
            assert_eq!(reply.status, 200, "{reply:?}");
        })
    }

    pub(super) async fn push(&self, profile: &Profile) {
        self.begin_push(profile).await.unwrap();
    }

    /// Forgets an ingester and ends its log. The first request would wait for a heartbeat of a member that seems healthy.
    pub(super) async fn forget(&self, id: &str) {
        for _ in 0..2 {
            let reply = self.client().forget(id).await;
            assert!(reply.status < 400 && reply.status != 0, "{reply:?}");
        }
    }

    pub(super) async fn query(&self) -> Answer {
        self.query_until(self.process.context.clock.now_millis() + 1).await
    }

    pub(super) async fn query_until(&self, until_ms: i64) -> Answer {
        let (reply, counts) = self.client().query(TENANT, until_ms).await;
        Answer { reply, counts }
    }

    pub(super) async fn query_within(&self, timeout: Duration) -> Answer {
        let until_ms = self.process.context.clock.now_millis() + 1;
        let (reply, counts) = self.client().query_within(TENANT, until_ms, timeout).await;
        Answer { reply, counts }
    }

    /// Waits for an answer that is not partial, and reports neither duplicates nor a loss.
    pub(super) async fn whole_answer(&self) -> Answer {
        let asking = async {
            loop {
                let answer = self.query().await;
                if answer.is_whole() {
                    return answer;
                }
                sleep(Duration::from_secs(1)).await;
            }
        };
        expect("a whole answer", asking).await
    }
}

impl Answer {
    /// Whether the query has failed, or has not reached all members that it needs.
    pub(super) fn is_partial(&self) -> bool {
        self.reply.status != 200 || self.reply.missing.is_some()
    }

    fn is_whole(&self) -> bool {
        !self.is_partial() && !self.reply.reports_duplicates && !self.reply.reports_loss
    }

    /// Asserts that the answer is whole, and has each of these profiles once and no other.
    #[track_caller]
    pub(super) fn assert_exact(&self, profiles: &[&Profile]) {
        assert!(self.is_whole(), "{self:?}");
        assert_eq!(self.counts, profiles.iter().map(|profile| (profile.number, 1)).collect());
    }
}

/// Waits for a step that must happen.
pub(super) async fn expect<T>(step: &str, happens: impl Future<Output = T>) -> T {
    timeout(DEADLINE, happens).await.unwrap_or_else(|_| panic!("{step} has not happened"))
}

pub(super) async fn until(step: &str, has_happened: impl AsyncFn() -> bool) {
    let polling = async {
        while !has_happened().await {
            sleep(Duration::from_millis(20)).await;
        }
    };
    expect(step, polling).await;
}
