//! Upgrades, kills and suspends every process of a cluster under load.

use std::path::PathBuf;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::thread;
use std::time::Duration;

use flamestore_tests::history::Past;
use flamestore_tests::kinds::{self, Kind};
use flamestore_tests::load::Load;
use flamestore_tests::member::Member;
use flamestore_tests::programs::binary;
use flamestore_tests::server::DEFAULT_TIMEOUTS;
use flamestore_tests::stores::S3;
use flamestore_tests::{Client, Server, until};
use serde_json::Value;

const ROLES: [(&str, usize); 6] = [
    ("store-gateway", 2),
    ("ingester", 3),
    ("querier", 2),
    ("query-frontend", 2),
    ("distributor", 2),
    ("compactor", 2),
];
/// Delay between pushes, because the whole cluster runs on one machine.
const PAUSE: Duration = Duration::from_millis(20);
/// Time for which processes are suspended.
const SUSPENDED: Duration = Duration::from_secs(30);

const FLAGS: [&str; 7] = [
    DEFAULT_TIMEOUTS,
    "-validation.reject-older-than=0",
    "-ingester.max-head-bytes=300000",
    "-compactor.compaction-interval=2s",
    "-compactor.cleanup-interval=2s",
    "-distributor.ingestion-rate-limit-mb=1000",
    "-distributor.ingestion-burst-size-mb=1000",
];

struct Cluster {
    members: Vec<Member>,
    load: Load,
    /// Requests about older profiles, and their answers, which must never change.
    fixed: Arc<[(Kind, Value)]>,
}

#[test]
#[ignore = "long: takes minutes; needs versitygw"]
fn every_profile_counts_once_while_processes_are_stopped_killed_and_suspended() {
    let Some(store) = S3::start() else { return };
    let mut cluster = Cluster::start(&store, Member::start);
    cluster.restart_each("a restart", Server::stop);
    cluster.restart_each("SIGKILL", |server| {
        server.kill();
    });
    // Each process is suspended once. Those of different roles are suspended together, which is harder and faster.
    for n in 0..ROLES.map(|(_, count)| count).into_iter().max().unwrap_or(0) {
        cluster.run_under_load(&format!("SIGSTOP of process {n} of each role"), |cluster| {
            let suspended: Vec<usize> =
                ROLES.iter().filter_map(|(role, _)| cluster.of_role(role).get(n).copied()).collect();
            suspended.iter().for_each(|index| cluster.members[*index].signal("STOP"));
            thread::sleep(SUSPENDED);
            suspended.iter().for_each(|index| cluster.members[*index].signal("CONT"));
        });
    }
    assert!(cluster.load.acknowledged() > 200, "only {} pushes were acknowledged", cluster.load.acknowledged());
}

#[test]
#[ignore = "run it with `cargo xtask upgrade-test`"]
fn every_profile_counts_once_during_upgrades_and_faults() {
    let other = PathBuf::from(std::env::var_os("FLAMESTORE_OTHER_RELEASE").expect("the program of another revision"));
    let Some(store) = S3::start() else { return };
    let mut cluster =
        Cluster::start(&store, |name, role, flags, others| Member::start_as(other.clone(), name, role, flags, others));
    cluster.fix_answers(kinds::equal_in_releases);
    for (what, program) in [("an upgrade", binary()), ("a downgrade", other)] {
        cluster.restart_each(what, |server| {
            server.stop();
            server.set_program(program.clone());
        });
    }
    cluster.restart_each("SIGKILL and an upgrade", |server| {
        server.kill();
        server.set_program(binary());
    });
    println!("{} pushes were acknowledged and found", cluster.load.acknowledged());
}

impl Cluster {
    fn start(store: &S3, start: impl Fn(&str, &str, &[String], &[Member]) -> Member) -> Cluster {
        let flags: Vec<String> = store.flags().into_iter().chain(FLAGS.map(String::from)).collect();
        let mut members = Vec::new();
        for (role, count) in ROLES {
            for n in 0..count {
                members.push(start(&format!("{role}-{n}"), role, &flags, &members));
            }
        }
        Cluster { members, load: Load::new(), fixed: Arc::default() }
    }

    /// Stores a history, and notes the answer to a request of each kind.
    fn fix_answers(&mut self, kinds_of: fn(&Past) -> Vec<Kind>) {
        let past = Past::start();
        let distributor = &self.clients("distributor")[0];
        let frontend = &self.clients("query-frontend")[0];
        kinds::push_older(&past, distributor);
        kinds::push_newer(&past, distributor);
        let answered = |kind: Kind| (kind.clone(), until(kind.name, || kind.ask(frontend)));
        self.fixed = kinds_of(&past).into_iter().map(answered).collect();
    }

    /// Repeats the fixed requests until `stop` is set. They may fail or be partial, but not differ.
    fn watch_fixed(&self, stop: Arc<AtomicBool>) -> thread::JoinHandle<()> {
        let fixed = self.fixed.clone();
        let clients = self.clients("query-frontend");
        thread::spawn(move || {
            for (kind, expected) in fixed.iter().cycle().take_while(|_| !stop.load(Ordering::Relaxed)) {
                for answer in clients.iter().filter_map(|client| kind.ask(client).ok()) {
                    assert_eq!(kind.without_added_fields(answer, expected), *expected, "{}", kind.name);
                }
            }
        })
    }

    /// Ends and starts one process after the other.
    fn restart_each(&mut self, what: &str, end: impl Fn(&mut Server)) {
        for (role, _) in ROLES {
            self.run_under_load(&format!("{what} of every {role}"), |cluster| {
                for index in cluster.of_role(role) {
                    let others = cluster.gossip_of_others(index);
                    end(&mut cluster.members[index].server);
                    cluster.members[index].start_again(&others);
                }
            });
        }
    }

    /// Runs `happen` while clients push and query. Then checks that queries return all profiles.
    fn run_under_load(&mut self, what: &str, happen: impl FnOnce(&mut Cluster)) {
        println!("{what}");
        let running = self.load.run_with(&self.clients("distributor"), PAUSE);
        let watching = self.load.watch(&self.clients("query-frontend"));
        let stop = Arc::new(AtomicBool::new(false));
        let fixed = self.watch_fixed(stop.clone());
        self.load.exceeds(self.load.acknowledged() + 20);
        happen(self);
        running.end();
        watching.end();
        stop.store(true, Ordering::Relaxed);
        fixed.join().expect("every answer is unchanged");
        for client in self.clients("query-frontend") {
            until(&format!("a complete response after {what}"), || self.load.check(&client));
            for (kind, expected) in self.fixed.iter() {
                let answer = kind.without_added_fields(until(kind.name, || kind.ask(&client)), expected);
                assert_eq!(answer, *expected, "{} after {what}", kind.name);
            }
        }
    }

    fn of_role(&self, role: &str) -> Vec<usize> {
        let is_of_role = |member: &Member| {
            member.name.strip_prefix(role).is_some_and(|rest| rest[1..].chars().all(|c| c.is_ascii_digit()))
        };
        (0..self.members.len()).filter(|index| is_of_role(&self.members[*index])).collect()
    }

    fn clients(&self, role: &str) -> Vec<Client> {
        self.of_role(role).into_iter().map(|index| self.members[index].server.client()).collect()
    }

    fn gossip_of_others(&self, index: usize) -> Vec<String> {
        self.members.iter().enumerate().filter(|(n, _)| *n != index).map(|(_, member)| member.gossip()).collect()
    }
}
