//! Upgrades, kills and suspends every process of a cluster under load.

use std::thread;
use std::time::Duration;

use flamestore_tests::load::Load;
use flamestore_tests::member::{Member, Release};
use flamestore_tests::stores::S3;
use flamestore_tests::{Client, until};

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

const FLAGS: [&str; 5] = [
    "-ingester.max-head-bytes=300000",
    "-compactor.compaction-interval=2s",
    "-compactor.cleanup-interval=2s",
    "-distributor.ingestion-rate-limit-mb=1000",
    "-distributor.ingestion-burst-size-mb=1000",
];

struct Cluster {
    members: Vec<Member>,
    load: Load,
}

#[test]
#[ignore = "needs versitygw"]
fn every_profile_counts_once_during_upgrades_and_faults() {
    let Some(store) = S3::start() else { return };
    let flags: Vec<String> = store.flags().into_iter().chain(FLAGS.map(String::from)).collect();
    let mut cluster = Cluster { members: Vec::new(), load: Load::new() };
    for (role, count) in ROLES {
        for n in 0..count {
            let member = Member::start(&format!("{role}-{n}"), role, &flags, &cluster.members);
            cluster.members.push(member);
        }
    }
    let (this, other) = (Release::this(), Release::other());
    for (role, _) in ROLES {
        cluster.run_under_load(&format!("an upgrade of every {role}"), |cluster| {
            for index in cluster.of_role(role) {
                let others = cluster.gossip_of_others(index);
                cluster.members[index].server.stop();
                cluster.members[index].start_again_as(&other, &others);
            }
        });
    }
    for (role, _) in ROLES {
        cluster.run_under_load(&format!("SIGKILL and a downgrade of every {role}"), |cluster| {
            for index in cluster.of_role(role) {
                let others = cluster.gossip_of_others(index);
                cluster.members[index].server.kill();
                cluster.members[index].start_again_as(&this, &others);
            }
        });
    }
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

impl Cluster {
    /// Runs `happen` while clients push and query. Then checks that queries return all profiles.
    fn run_under_load(&mut self, what: &str, happen: impl FnOnce(&mut Cluster)) {
        println!("{what}");
        let running = self.load.run_with(&self.clients("distributor"), PAUSE);
        let watching = self.load.watch(&self.clients("query-frontend"));
        self.load.exceeds(self.load.acknowledged() + 20);
        happen(self);
        running.end();
        watching.end();
        for client in self.clients("query-frontend") {
            until(&format!("a complete response after {what}"), || self.load.check(&client));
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
