//! Tests the server in small containers: large profiles, queries over them, compaction, and
//! restarts at any time.

use std::thread;
use std::time::Duration;

use flamestore_clock::{Clock, SystemClock};
use serde_json::json;

use super::container::{Container, Pushed};
use super::profiles::{Random, Shape};

/// Stacks that have nothing in common need the most memory: up to 45 MB for this profile.
const BUSHY: Shape = Shape { stacks: 14_000, depth: 100, functions: 1000, shared: 0 };
/// Stacks like those of most programs, with few different callers.
pub(super) const USUAL: Shape = Shape { shared: 90, ..BUSHY };
/// Stacks of generated code, with new names in each profile.
const GENERATED: Shape = Shape { stacks: 1000, depth: 20, functions: 1000, shared: 5 };
const SMALL: Shape = Shape { stacks: 1500, depth: 50, functions: 1000, shared: 0 };

/// Minimum size of a container that accepts the profile above.
const LARGE_MIB: u64 = 256;

const CLIENTS: usize = 8;
const KILLS: usize = 2;
const HEATMAP_TYPE: &str = "HEATMAP_QUERY_TYPE_INDIVIDUAL";
/// Maximum time from the first push until the server is killed.
const LATEST_KILL_MS: usize = 3000;

#[test]
#[ignore = "long: takes a minute"]
fn a_container_of_128_mib_is_never_killed() {
    run_all(128);
}

#[test]
#[ignore = "long: repeats the test of 128 MiB"]
fn a_container_of_256_mib_is_never_killed() {
    run_all(256);
}

#[test]
#[ignore = "long: repeats the test of 128 MiB"]
fn a_container_of_512_mib_is_never_killed() {
    run_all(512);
}

fn run_all(mib: u64) {
    let mut container = Container::start(mib, &[]);
    push_large(&container, mib);
    container.check("8 clients push large profiles");
    ask_at_once(&container, 1, "large");
    container.check("one flame graph");
    ask_at_once(&container, 4, "large");
    container.check("four flame graphs at once");
    profile_the_server(&container);
    container.check("a profile of the server");
    at_once(CLIENTS, |client| container.push_history(&format!("history{client}"), 400));
    load_dashboard(&container);
    container.check("a dashboard");
    // The next profiles are in another block, so that there is something to compact.
    container.flush();
    at_once(CLIENTS, |client| container.push_until_kept(&format!("generated{client}"), GENERATED, 0));
    ask_at_once(&container, 1, "generated");
    container.check("generated names");
    let seed = SystemClock::default().now_nanos() as u64;
    let mut random = Random(seed);
    for kill in 0..KILLS {
        let moment = Duration::from_millis(random.below(LATEST_KILL_MS) as u64);
        println!("seed {seed}: killed after {moment:?}");
        kill_under_load(&container, kill, moment);
        container.restart(mib, &[]);
        container.check("a restart after a kill");
    }
    container.restart(mib, &["-compactor.compaction-interval=200ms"]);
    container.wait_for_log("blocks compacted");
    container.check("compaction");
    container.check_all();
    container.check("all profiles");
}

/// Calls `work` in `count` threads, with the number of the thread.
fn at_once(count: usize, work: impl Fn(usize) + Sync) {
    thread::scope(|scope| {
        for n in 0..count {
            let work = &work;
            scope.spawn(move || work(n));
        }
    });
}

/// Each client pushes one profile until the server has memory for it. Large profiles with too little in common never
/// fit into a small container.
fn push_large(container: &Container, mib: u64) {
    at_once(CLIENTS, |client| {
        let service = format!("large{client}");
        let seed = client as u64;
        if client == 0 {
            let stacks = if mib < LARGE_MIB { 5_000 } else { BUSHY.stacks };
            container.push_until_kept(&service, Shape { stacks, ..BUSHY }, seed);
        } else {
            container.push_until_kept(&service, USUAL, seed);
        }
    });
    if mib < LARGE_MIB {
        let pushed = container.push("refused", BUSHY, 0);
        assert_eq!(pushed, Pushed::TooLarge);
    }
}

fn ask_at_once(container: &Container, count: usize, prefix: &str) {
    let selector = format!("{{service_name=~\"{prefix}.*\"}}");
    let expected = container.expected(prefix);
    at_once(count, |_| assert_eq!(container.total(&selector), expected, "{selector}"));
}

/// Requests a CPU profile of the server. This needs 128 MiB, so small containers can respond with 503.
fn profile_the_server(container: &Container) {
    let url = format!("{}/debug/pprof/profile?seconds=1", container.client().url());
    match ureq::get(&url).call() {
        Ok(mut profile) => assert!(!profile.body_mut().read_to_vec().expect("a profile").is_empty()),
        Err(refusal) => assert!(matches!(refusal, ureq::Error::StatusCode(503)), "{refusal}"),
    }
}

/// Runs the queries of a dashboard concurrently: series, heatmaps and flame graphs.
fn load_dashboard(container: &Container) {
    at_once(CLIENTS, |panel| {
        let group_by = if panel % 2 == 0 { json!([]) } else { json!(["service_name"]) };
        let answer = container.query("SelectSeries", "{}", json!({"groupBy": group_by, "step": 60}));
        assert!(!answer["series"].as_array().expect("series").is_empty());
        let answer = container.query("SelectHeatmap", "{}", json!({"queryType": HEATMAP_TYPE, "step": 60}));
        assert!(!answer["series"].as_array().expect("series").is_empty());
        ask_at_once(container, 1, &format!("history{panel}"));
    });
}

/// Kills the server while clients push and query.
fn kill_under_load(container: &Container, kill: usize, moment: Duration) {
    thread::scope(|scope| {
        for client in 0..4 {
            scope.spawn(move || {
                let push = |i| container.push(&format!("kill{kill}-{client}-{i}"), SMALL, i);
                (0..).map(push).take_while(|pushed| *pushed != Pushed::Unknown).for_each(drop);
            });
        }
        scope.spawn(|| while container.responds() {});
        thread::sleep(moment);
        container.kill();
    });
}
