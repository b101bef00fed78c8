//! Replaces 300 members under load, as autoscalers and spot nodes do over months.
//!
//! Each role has one lasting process, in which leaks would show, and one that is replaced in every round.

use std::ops::Range;
use std::time::Duration;
use std::{fs, thread};

use flamestore_tests::load::Load;
use flamestore_tests::member::{Member, shared_directory};
use flamestore_tests::server::DEFAULT_TIMEOUTS;
use flamestore_tests::{Client, until};
use serde_json::Value;

use super::support::{at, is, total};

const ROLES: [&str; 6] = ["store-gateway", "ingester", "querier", "query-frontend", "distributor", "compactor"];
const ROUNDS: usize = 50;
/// The rounds before the first measurement, in which caches and pools fill.
const WARM_ROUNDS: usize = 15;
const PAUSE: Duration = Duration::from_millis(500);
const PUSHES_PER_ROUND: usize = 8;
/// With this timeout, dead members expire after 200 s instead of ten minutes.
const FLAGS: [&str; 5] = [
    DEFAULT_TIMEOUTS,
    "-ingester.log-copy=sync",
    "-ingester.heartbeat-period=4s",
    "-ring.heartbeat-timeout=20s",
    "-memberlist.left-ingesters-timeout=2m",
];
/// The stored profiles and their caches grow too.
const MEMORY_SLACK_BYTES: u64 = 16 << 20;

struct Churn {
    flags: Vec<String>,
    lasting: Vec<Member>,
    passing: Vec<Member>,
    load: Load,
}

#[derive(Debug)]
struct Usage {
    memory_bytes: u64,
    sockets: usize,
}

#[test]
#[ignore = "long: takes a quarter of an hour"]
fn three_hundred_replaced_members_leave_nothing_behind() {
    let bucket = tempfile::tempdir().unwrap();
    let mut churn = Churn::start([shared_directory(bucket.path()), FLAGS.map(String::from).to_vec()].concat());
    let warm = churn.run(0..WARM_ROUNDS);
    let last = churn.run(WARM_ROUNDS..ROUNDS);
    for ((role, before), after) in ROLES.iter().zip(warm).zip(last) {
        assert!(after.memory_bytes <= before.memory_bytes + MEMORY_SLACK_BYTES, "{role}: {before:?}, {after:?}");
        // Connections to the living are opened on demand.
        assert!(after.sockets <= before.sockets + ROLES.len(), "{role}: {before:?}, {after:?}");
    }
    for member in churn.passing.into_iter().chain(churn.lasting) {
        end(member, false);
    }
}

impl Churn {
    fn start(flags: Vec<String>) -> Self {
        let seed = [start_member("seed", "ingester", &flags, &[])];
        let lasting_flags = [&flags[..], &["-ingester.availability-zone=lasting".into()]].concat();
        let lasting = start_each_role("lasting", &lasting_flags, &seed);
        let passing = start_each_role("first", &flags, &lasting);
        seed.into_iter().for_each(|member| end(member, false));
        Churn { flags, lasting, passing, load: Load::new() }
    }

    /// Runs the rounds, waits until the cluster has healed, and measures the lasting processes.
    fn run(&mut self, rounds: Range<usize>) -> Vec<Usage> {
        rounds.for_each(|round| self.replace_each_role(round));
        for member in self.lasting.iter().chain(&self.passing) {
            until("only the living", || {
                thread::sleep(PAUSE);
                is(2 * ROLES.len() as i64, known_members(member))
            });
        }
        for frontend in self.clients("query-frontend") {
            until("each profile once", || self.load.check(&frontend));
        }
        let usage = Vec::from_iter(self.lasting.iter().map(usage_of));
        println!("{} pushes acknowledged, {} not; {usage:?}", self.load.acknowledged(), self.load.refused());
        usage
    }

    fn replace_each_role(&mut self, round: usize) {
        let distributors = self.clients("distributor");
        let frontends = self.clients("query-frontend");
        let enough = self.load.acknowledged() + PUSHES_PER_ROUND;
        let running = self.load.run_with(&distributors, PAUSE);
        let new = start_each_role(&round.to_string(), &self.flags, &self.lasting[..1]);
        self.load.exceeds(enough);
        let old = std::mem::replace(&mut self.passing, new);
        thread::scope(|scope| {
            for frontend in &frontends {
                // This query may fail with its process.
                scope.spawn(move || total(frontend, "crash"));
            }
            for (position, member) in old.into_iter().enumerate() {
                scope.spawn(move || end(member, (round + position).is_multiple_of(2)));
            }
        });
        until("a complete answer", || total(&frontends[0], "crash"));
        running.end();
    }

    fn clients(&mut self, role: &str) -> [Client; 2] {
        [&mut self.lasting, &mut self.passing].map(|members| at(members, role).server.client())
    }
}

fn start_each_role(suffix: &str, flags: &[String], others: &[Member]) -> Vec<Member> {
    thread::scope(|scope| {
        let starting = ROLES.map(|role| scope.spawn(move || start_member(suffix, role, flags, others)));
        starting.map(|thread| thread.join().unwrap()).into()
    })
}

fn start_member(suffix: &str, role: &str, flags: &[String], others: &[Member]) -> Member {
    let mut flags = flags.to_vec();
    // All profiles go to ingesters that are replaced. The lasting one only stands in and takes over.
    if role == "distributor" {
        flags.push("-distributor.excluded-zones=lasting".into());
    }
    Member::start_with(&format!("{role}-{suffix}"), role, &flags, &[], others)
}

/// Ends a process, and deletes its disk.
fn end(mut member: Member, is_killed: bool) {
    assert!(!member.server.has_ended(), "{}", member.server.log());
    if is_killed {
        member.server.kill();
    } else {
        member.server.stop();
    }
    let log = member.server.log();
    assert!(!log.contains("panicked"), "{log}");
}

fn known_members(member: &Member) -> Result<i64, String> {
    let page: Value = serde_json::from_str(&member.server.client().get("/memberlist?format=json")?).unwrap();
    Ok(page["shards"].as_array().unwrap().len() as i64)
}

fn usage_of(member: &Member) -> Usage {
    let files = fs::read_dir(format!("/proc/{}/fd", member.server.pid())).unwrap();
    let targets = files.filter_map(|file| fs::read_link(file.ok()?.path()).ok());
    Usage {
        memory_bytes: member.server.memory_bytes("RssAnon"),
        sockets: targets.filter(|target| target.to_string_lossy().starts_with("socket:")).count(),
    }
}
