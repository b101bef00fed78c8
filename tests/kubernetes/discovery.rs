//! Follows real programs through the events of a cluster.

use std::collections::BTreeSet;
use std::process::Command;
use std::thread::sleep;
use std::time::Duration;

use flamestore_tests::client::CPU;
use flamestore_tests::member::{Member, shared_directory};
use flamestore_tests::programs::built;
use flamestore_tests::run::run;
use flamestore_tests::{Client, Server, until};
use serde_json::{Value, json};

use super::api_server::ApiServer;
use super::pods::RunningPod;
use super::{allocated, is_near, now_seconds, status, targets};

const SERVICE: &str = r#"{service_name="shop/cart"}"#;
const STEP_MEBIBYTES: u64 = 50;

struct Fleet {
    api: ApiServer,
    client: Client,
    flags: Vec<String>,
    /// The first has all roles but the distributor.
    members: Vec<Member>,
    pods: Vec<RunningPod>,
    /// The MiB that all programs have allocated on request, and that ended ones have allocated steadily.
    at_once: u64,
    steadily: u64,
}

impl Fleet {
    fn add_distributor(&mut self) {
        let name = format!("distributor-{}", self.members.len());
        let member = Member::start_with(&name, "distributor", &self.flags, &self.api.environment(), &self.members);
        self.members.push(member);
    }

    /// Waits until each pod has exactly one scraper, and its programs then allocate. Each byte must be stored once.
    #[track_caller]
    fn check(&mut self, event: &str) {
        let mut expected: Vec<String> = self.pods.iter().map(|pod| format!("shop/{}", pod.record.name)).collect();
        expected.sort();
        let mut first_seen = None;
        until(event, || {
            let rows = targets(&self.client);
            let mut found: Vec<&str> = rows.iter().filter_map(|row| row["pod"].as_str()).collect();
            found.sort_unstable();
            let places: Vec<Value> = rows.iter().map(|row| json!([row["pod"], row["distributor"]])).collect();
            let pushed: Vec<u64> = rows.iter().map(|row| row["pushed"].as_u64().unwrap()).collect();
            // Targets that stay for two rounds of both their types are not about to move.
            first_seen.take_if(|(seen, _): &mut (Vec<Value>, Vec<u64>)| *seen != places);
            let (_, before) = first_seen.get_or_insert((places, pushed.clone()));
            let is_steady = pushed.iter().zip(before).all(|(now, before)| *now >= *before + 4);
            if found == expected && is_steady { Ok(()) } else { Err(format!("{rows:?}")) }
        });
        let before = allocated(&self.client, SERVICE, "main.atOnce");
        assert!((before - self.at_once as f64).abs() < 5.0, "{event}: {before} MiB instead of {}", self.at_once);
        self.pods.iter_mut().for_each(|pod| _ = pod.program.tell(&STEP_MEBIBYTES.to_string()));
        let step = STEP_MEBIBYTES * self.pods.len() as u64;
        self.at_once += step;
        until(event, || is_near(allocated(&self.client, SERVICE, "main.atOnce") - before, step));
    }

    fn distributors_in_use(&self) -> usize {
        BTreeSet::from_iter(targets(&self.client).iter().map(|row| row["distributor"].to_string())).len()
    }
}

#[test]
#[ignore = "long: takes a minute; needs kube-apiserver, etcd, Helm and Go"]
fn allocations_count_once_through_the_events_of_a_cluster() {
    let Some(api) = ApiServer::start(&[]) else { return };
    let bucket = tempfile::tempdir().unwrap();
    let flags =
        [shared_directory(bucket.path()), api.discovery_flags(), vec!["-discovery.interval=1s".into()]].concat();
    let store = Member::start("store", "ingester,querier,query-frontend,store-gateway", &flags, &[]);
    let client = store.server.client();
    let mut fleet = Fleet { api, client, flags, members: vec![store], pods: Vec::new(), at_once: 0, steadily: 0 };
    fleet.add_distributor();
    fleet.members[1].server.wait_for_log("discovery has listed the pods");
    fleet.pods.extend((1..=6).map(|number| RunningPod::start(&fleet.api, number, "1", false)));
    fleet.check("the start");

    for number in [7, 8] {
        fleet.pods.push(RunningPod::start(&fleet.api, number, "2", false));
        let RunningPod { record, mut program } = fleet.pods.remove(0);
        fleet.steadily += program.tell("stop");
        record.delete(&fleet.api);
    }
    let mut restarting = fleet.pods.remove(0);
    fleet.steadily += restarting.program.tell("stop");
    fleet.pods.push(restarting.restart(&fleet.api));
    fleet.check("a rollout and the restart of a container");

    fleet.add_distributor();
    fleet.add_distributor();
    fleet.check("three distributors");
    fleet.members[1].server.stop();
    fleet.check("two distributors");

    fleet.api.rotate_token();
    fleet.api.stop();
    until("the outage", || {
        let problems = status(&fleet.client)["problems"].to_string();
        if problems.contains("cannot ask the API server") { Ok(()) } else { Err(problems) }
    });
    // It knows no pods, so it must take none.
    fleet.add_distributor();
    fleet.check("an outage of the API server");
    assert!(fleet.distributors_in_use() <= 2);
    fleet.members[4].server.stop();

    fleet.api.start_again();
    fleet.pods.push(RunningPod::start(&fleet.api, 9, "2", false));
    fleet.check("an expired watch and a new token");
    for member in &fleet.members[2..4] {
        until("a second list", || {
            let log = member.server.log();
            if log.matches("discovery has listed the pods").count() > 1 { Ok(()) } else { Err(log) }
        });
    }

    let steadily = fleet.steadily + fleet.pods.iter_mut().map(|pod| pod.program.tell("stop")).sum::<u64>();
    fleet.check("the end");
    let found = allocated(&fleet.client, SERVICE, "main.steadily");
    println!("{found:.0} of {steadily} MiB that were allocated steadily are stored");
    is_near(found, steadily).unwrap();

    let labels = r#"{service_name="shop/cart",namespace="shop",pod="cart-9",container="cart",image_tag="2",app_kubernetes_io_name="cart"}"#;
    let goroutines = "goroutine:goroutine:count:goroutine:count";
    assert!(fleet.client.merged(goroutines, labels, now_seconds() - 60, now_seconds()).total > 0);
    let mut flamectl = Command::new(built("flamectl"));
    let listed = run(flamectl.args(["targets", "--url", fleet.client.url()]), Duration::from_secs(60));
    assert_eq!(
        listed.lines().filter(|line| line.starts_with("shop/cart ") && line.ends_with(" ok")).count(),
        7,
        "{listed}"
    );
}

#[test]
#[ignore = "long: waits for a baseline and a finding in real time; needs kube-apiserver, etcd, Helm and Go"]
fn a_slower_image_gives_a_finding_with_its_tag() {
    let Some(api) = ApiServer::start(&[]) else { return };
    let flags = api.discovery_flags();
    let environment = api.environment();
    let environment = environment.each_ref().map(|(name, value)| (*name, value.as_str()));
    let server = Server::start_with(&Vec::from_iter(flags.iter().map(String::as_str)), &environment);
    let from = now_seconds();
    let old = [1, 2].map(|number| RunningPod::start(&api, number, "1", true));
    sleep(Duration::from_secs(180));
    let _new = [3, 4].map(|number| RunningPod::start(&api, number, "2", true));
    old.into_iter().for_each(|pod| pod.record.delete(&api));
    for _ in 0..120 {
        sleep(Duration::from_secs(10));
        let report = server.client().get(&format!("/api/v1/regressions?from={from}&until=now")).unwrap();
        let report: Value = serde_json::from_str(&report).unwrap();
        if let Some(found) = report["regressions"].as_array().unwrap().iter().find(|it| it["profileType"] == CPU) {
            println!("after {} s: {}", now_seconds() - from, found["summary"]);
            let fields = ["service", "function", "versionLabel", "previousVersion", "version"].map(|name| &found[name]);
            return assert_eq!(fields, ["shop/cart", "main.encode", "image_tag", "1", "2"]);
        }
    }
    panic!("no finding after 20 minutes");
}
