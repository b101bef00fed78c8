//! A server in a small container, with a record of the profiles that it has acknowledged.

use std::collections::BTreeMap;
use std::os::unix::process::ExitStatusExt;
use std::path::Path;
use std::sync::Mutex;
use std::thread;

use flamestore_clock::{Clock, SystemClock};
use flamestore_tests::client::{CPU, Client, Flame};
use flamestore_tests::run::signal;
use flamestore_tests::server::DEFAULT_TIMEOUTS;
use flamestore_tests::{MemoryGroup, Server, base64, until};
use serde_json::{Value, json};

use super::profiles::{Random, Shape, profile};
use super::watch::Watch;

const SIGKILL: i32 = 9;
const MIB: u64 = 1 << 20;
const NANOS: i64 = 1_000_000_000;
const HOUR: i64 = 3600;
/// Time that the queries cover, up to the newest profile.
const HOURS: i64 = 4;
const FLAGS: &[&str] = &[
    DEFAULT_TIMEOUTS,
    "-distributor.ingestion-rate-limit-mb=1000",
    "-distributor.ingestion-burst-size-mb=1000",
    // All profiles are some hours old.
    "-validation.reject-older-than=0",
];

/// The result of a push.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Pushed {
    Kept,
    /// The server rejected the profile, because it can never have enough memory for it.
    TooLarge,
    /// The server rejected the profile, because it has too little free memory at the moment.
    Busy,
    /// The server ended before it sent a response.
    Unknown,
}

/// A server with a memory limit. It runs in a memory cgroup if the machine allows it.
pub(super) struct Container {
    server: Server,
    mib: u64,
    watch: Watch,
    sent: Mutex<Sent>,
    /// Time of the newest profiles, in seconds since the epoch. It is in a past hour, because only past hours are
    /// compacted.
    newest: i64,
}

/// The pushed profiles. Totals are by service.
#[derive(Default)]
struct Sent {
    /// Number of acknowledged profiles.
    profiles: usize,
    acknowledged: BTreeMap<String, i64>,
    /// Profiles without a response. The server may have stored them.
    unknown: BTreeMap<String, i64>,
}

impl Sent {
    fn acknowledge(&mut self, service: &str, profiles: usize, total: i64) {
        self.profiles += profiles;
        *self.acknowledged.entry(service.to_owned()).or_default() += total;
    }
}

impl Container {
    pub(super) fn start(mib: u64, more: &[&str]) -> Container {
        // Files on a tmpfs, as `/tmp` can be, count as memory that the kernel cannot reclaim.
        let dir = tempfile::tempdir_in(Path::new(env!("CARGO_TARGET_TMPDIR"))).expect("a directory on a disk");
        let (group, flags) = limited(mib, more);
        let all: Vec<&str> = flags.iter().map(String::as_str).collect();
        let server = Server::start_in(dir, group, &all, &[]);
        let watch = Watch::start(server.pid());
        let newest = SystemClock::default().now_millis() / 1000 - 2 * HOUR;
        Container { server, mib, watch, sent: Mutex::default(), newest }
    }

    /// Kills the server, unless [`Container::kill`] has, and starts it again in a new container.
    pub(super) fn restart(&mut self, mib: u64, more: &[&str]) {
        let status = self.server.kill();
        assert_eq!(status.signal(), Some(SIGKILL), "the server ended with {status}:\n{}", self.server.log());
        self.check_kills("until it was killed by the test");
        let (group, flags) = limited(mib, more);
        self.mib = mib;
        self.server.set_group(group);
        self.server.set_flags(flags);
        self.server.start_again();
        self.watch = Watch::start(self.server.pid());
    }

    /// Stops the server, which writes all profiles to a block, and starts it again.
    pub(super) fn flush(&mut self) {
        self.server.stop();
        self.server.start_again();
        self.watch = Watch::start(self.server.pid());
    }

    /// Kills the server while others use it.
    pub(super) fn kill(&self) {
        signal(self.server.pid(), "KILL");
    }

    pub(super) fn client(&self) -> Client {
        self.server.client()
    }

    /// Checks that the server is alive and has stayed within its limit.
    #[track_caller]
    pub(super) fn check(&mut self, row: &str) {
        let (anonymous, mib) = (self.watch.peak_bytes(), self.mib);
        let all = self.server.group().and_then(MemoryGroup::peak_bytes).unwrap_or(0);
        println!("{mib} MiB, {row}: at most {} MiB, {} MiB with the page cache", anonymous / MIB, all / MIB);
        self.check_kills(row);
        let is_limited = self.server.group().is_some();
        assert!(is_limited || anonymous < mib * MIB / 10 * 9, "{mib} MiB, {row}: {anonymous} bytes");
        assert!(!self.server.has_ended(), "{mib} MiB, {row}: the server has ended:\n{}", self.server.log());
    }

    pub(super) fn wait_for_log(&self, text: &str) {
        self.server.wait_for_log(text);
    }

    #[track_caller]
    fn check_kills(&self, row: &str) {
        let kills = self.server.group().map_or(0, MemoryGroup::kills);
        assert_eq!(kills, 0, "{} MiB, {row}: killed by the kernel:\n{}", self.mib, self.server.log());
    }

    /// Pushes a profile once.
    pub(super) fn push(&self, service: &str, shape: Shape, seed: u64) -> Pushed {
        let (body, total) = profile(shape, service, seed, self.newest * NANOS);
        self.push_bytes(service, &body, total)
    }

    fn push_bytes(&self, service: &str, body: &[u8], total: i64) -> Pushed {
        let path = format!("/ingest?name={service}&format=pprof&from={0}&until={0}", self.newest);
        let reply = self.client().post(&path, "application/octet-stream", &[], body);
        let mut sent = self.sent.lock().expect("no push failed");
        match reply {
            Ok((200, _)) => {
                sent.acknowledge(service, 1, total);
                Pushed::Kept
            }
            Ok((413, _)) => Pushed::TooLarge,
            Ok((429 | 503, _)) => Pushed::Busy,
            Ok((status, text)) => panic!("{service}: {status}: {text}"),
            Err(_) => {
                *sent.unknown.entry(service.to_owned()).or_default() += total;
                Pushed::Unknown
            }
        }
    }

    /// Pushes a profile until the server has memory for it.
    pub(super) fn push_until_kept(&self, service: &str, shape: Shape, seed: u64) {
        let (body, total) = profile(shape, service, seed, self.newest * NANOS);
        until("a push that is accepted", || match self.push_bytes(service, &body, total) {
            Pushed::Kept => Ok(()),
            Pushed::Busy => Err("there is no memory".to_owned()),
            refused => panic!("{service}: {refused:?}"),
        });
    }

    /// Pushes small profiles at regular times of all hours, many in each request.
    pub(super) fn push_history(&self, service: &str, profiles: usize) {
        const IN_REQUEST: usize = 100;
        let shape = Shape { stacks: 3, depth: 10, functions: 30, shared: 5 };
        let nanos = HOURS * HOUR * NANOS / profiles as i64;
        let mut random = Random(profiles as u64);
        for first in (0..profiles).step_by(IN_REQUEST) {
            let mut sum = 0;
            let last = profiles.min(first + IN_REQUEST);
            let samples: Vec<Value> = (first..last)
                .map(|i| {
                    let time_nanos = self.newest * NANOS - i as i64 * nanos;
                    let (body, total) = profile(shape, service, random.below(100) as u64, time_nanos);
                    sum += total;
                    json!({"rawProfile": base64(&body)})
                })
                .collect();
            let labels = json!([
                {"name": "service_name", "value": service}, {"name": "__name__", "value": "process_cpu"},
            ]);
            let request = json!({"series": [{"labels": labels, "samples": samples}]}).to_string();
            until("a push that is accepted", || {
                let path = "/push.v1.PusherService/Push";
                let (status, text) = self.client().post(path, "application/json", &[], request.as_bytes())?;
                assert!(matches!(status, 200 | 429 | 503), "{status}: {text}");
                if status == 200 { Ok(()) } else { Err(text) }
            });
            self.sent.lock().expect("no push failed").acknowledge(service, last - first, sum);
        }
    }

    /// Returns the total of a flame graph. Retries while the server has no memory for the query.
    pub(super) fn total(&self, selector: &str) -> i64 {
        let query = json!({"maxNodes": 1000});
        let answer = self.query("SelectMergeStacktraces", selector, query);
        Flame::read(&answer["flamegraph"]).total
    }

    /// Requests a flame graph of all profiles. Returns `false` if the server ended before it sent a response.
    pub(super) fn responds(&self) -> bool {
        self.call("SelectMergeStacktraces", "{}", json!({"maxNodes": 1000})).is_ok()
    }

    /// Calls a method of the querier for all hours. Returns the status and the text of the response.
    fn call(&self, method: &str, selector: &str, mut query: Value) -> Result<(u16, String), String> {
        query["profileTypeID"] = CPU.into();
        query["labelSelector"] = selector.into();
        query["start"] = ((self.newest - HOURS * HOUR) * 1000).into();
        query["end"] = (self.newest * 1000).into();
        let path = format!("/querier.v1.QuerierService/{method}");
        self.client().post(&path, "application/json", &[], query.to_string().as_bytes())
    }

    /// Calls a method of the querier until it succeeds.
    pub(super) fn query(&self, method: &str, selector: &str, query: Value) -> Value {
        until("an answer", || {
            let reply = self.call(method, selector, query.clone());
            let (status, text) = reply.inspect_err(|_| self.check_kills("a query"))?;
            // On a busy machine, a query can take too long.
            assert!(matches!(status, 200 | 429 | 503 | 504), "{method} {selector}: {status}: {text}");
            if status == 200 { Ok(serde_json::from_str(&text).expect("JSON")) } else { Err(text) }
        })
    }

    /// Returns the sum of all acknowledged profiles of the services whose names start with `prefix`.
    pub(super) fn expected(&self, prefix: &str) -> i64 {
        let sent = self.sent.lock().expect("no push failed");
        sent.acknowledged.iter().filter(|(service, _)| service.starts_with(prefix)).map(|(_, total)| total).sum()
    }

    /// Checks that every acknowledged profile is found, and every other one completely or not at all.
    pub(super) fn check_all(&self) {
        let sent = self.sent.lock().expect("no push failed");
        let services: Vec<&String> = sent.acknowledged.keys().chain(sent.unknown.keys()).collect();
        thread::scope(|scope| {
            for part in services.chunks(services.len().div_ceil(2).max(1)) {
                let sent = &sent;
                scope.spawn(move || {
                    for service in part {
                        let found = self.total(&format!("{{service_name=\"{service}\"}}"));
                        let count = |sent: &BTreeMap<String, i64>| sent.get(*service).copied().unwrap_or(0);
                        let (kept, unknown) = (count(&sent.acknowledged), count(&sent.unknown));
                        assert!(found == kept || found == kept + unknown, "{service}: {found}, not {kept}");
                    }
                });
            }
        });
        println!("{} MiB: all {} acknowledged profiles are found", self.mib, sent.profiles);
    }
}

/// Returns the cgroup and the flags of a server with a memory limit.
fn limited(mib: u64, more: &[&str]) -> (Option<MemoryGroup>, Vec<String>) {
    let group = MemoryGroup::create(mib * MIB);
    let mut flags: Vec<String> = FLAGS.iter().chain(more).map(|flag| (*flag).to_owned()).collect();
    if group.is_none() {
        println!("no memory cgroup can be created here: anonymous memory is compared with the limit");
        flags.push(format!("-memory-limit={}", mib * MIB));
    }
    (group, flags)
}
