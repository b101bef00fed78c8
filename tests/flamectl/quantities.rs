//! Tests the rates and levels that `flamectl` shows.

use crate::flamectl::fleet::{Fleet, words};
use crate::flamectl::run;

#[test]
fn one_core_is_one_core_in_every_range() {
    let fleet = Fleet::start();
    fleet.push("app.cpu", 0..10, "main;work 4500\nmain;idle 1500\n");
    for minutes in [0..10, 3..4, -20..30] {
        let table = words(&fleet.run(minutes, &["query", "app"]));
        assert!(
            table.contains(", mean 1.00 cores") && table.contains("0.75 cores 75.00% 0.75 cores 75.00% work\n"),
            "{table}"
        );
    }
    assert!(words(&fleet.run(-20..30, &["query", "app"])).contains("data for 20% of the range, total 10.0 min"));
    // A range within a profile has the rate of this profile.
    let [from, until] = [20, 35].map(|seconds| (fleet.time(3) + seconds).to_string());
    let tree = words(&run(&fleet.server, &["query", "app", "-o", "tree", "--from", &from, "--until", &until]));
    assert!(tree.contains("1.00 cores 100.00% 0.00 cores total\n"), "{tree}");
    let watched = words(&run(&fleet.server, &["watch", "app", "--window", "3h", "--count", "1"]));
    assert!(watched.contains("0.25 cores 25.00% idle\n"), "{watched}");
}

#[test]
fn ten_pods_with_100_mib_have_1000_mib() {
    let fleet = Fleet::start();
    for pod in 0..10 {
        fleet.push(&format!("app.inuse_space{{pod={pod}}}"), 0..5, "main;cache 78643200\nmain;queue 26214400\n");
    }
    let query = |more: &[&str]| fleet.run(0..5, &[&["query", "app", "--type", "inuse_space"], more].concat());
    let table = words(&query(&[]));
    assert!(table.contains("mean 1000 MiB (10 instances with 100 MiB each), 3 functions"), "{table}");
    assert!(table.contains("750 MiB 75.00% 750 MiB 75.00% cache\n"), "{table}");
    assert!(query(&["-o", "svg"]).text().contains("<title>queue: 250 MiB (25.00 %)"));
    assert!(words(&query(&["--sums"])).contains("total 4.88 GiB"));

    let json = query(&["-o", "json"]).json();
    let mib = |value: &serde_json::Value| (value.as_f64().unwrap() / 1_048_576.0).round();
    assert_eq!((mib(&json["total"]), mib(&json["functions"][0]["self"])), (1000.0, 750.0));
    assert_eq!((mib(&json["quantity"]["mean"]), mib(&json["functions"][0]["selfMean"])), (1000.0, 750.0));
    assert_eq!((json["quantity"]["kind"].as_str(), mib(&json["quantity"]["perInstance"])), (Some("level"), 100.0));
}

#[test]
fn a_gauge_leads_with_its_latest_value() {
    let fleet = Fleet::start();
    fleet.push("app.inuse_space", 0..8, "main;cache 104857600\n");
    fleet.push("app.inuse_space", 8..10, "main;cache 629145600\n");
    let table = words(&fleet.run(0..10, &["query", "app", "--type", "inuse_space"]));
    assert!(table.contains(", latest 600 MiB, mean 200 MiB, "), "{table}");
    let top = words(&fleet.run(0..10, &["top", "--type", "inuse_space", "--by", "service"]));
    assert!(top.starts_with("latest 600 MiB, mean 200 MiB from "), "{top}");
    assert!(top.ends_with("LATEST MEAN MEAN % CHANGE SERVICE\n600 MiB 200 MiB 100.0% - app\n"), "{top}");
    // Neither a long range nor a long silence at its end blurs the value.
    let long = words(&fleet.run(-2000..40, &["query", "app", "--type", "inuse_space"]));
    assert!(long.contains(", latest 600 MiB, mean 200 MiB, "), "{long}");
}

#[test]
fn a_nearly_idle_service_in_go_may_be_undercounted() {
    let fleet = Fleet::start();
    fleet.push("app.cpu", 0..10, "main;work 30\n");
    fleet.push("app.goroutines", 0..10, "main 3\n");
    let table = fleet.run(0..10, &["query", "app"]);
    assert!(words(&table).contains("[May be undercounted]") && table.err.contains("nearly idle"), "{table:?}");
}

#[test]
fn the_processes_of_a_short_run_are_no_instances() {
    let fleet = Fleet::start();
    fleet.push("build.cpu{process=make}", 4..5, "make 600\n");
    fleet.push("build.cpu{process=cc}", 4..5, "cc 6000\n");
    let table = words(&fleet.run(0..10, &["query", "build"]));
    assert!(table.contains("mean 1.10 cores in one short run"), "{table}");
}

#[test]
fn inexact_figures_are_marked() {
    let fleet = Fleet::start();
    fleet.push("app.inuse_space{otel.scope.name=com.grafana.pyroscope/python}", 0..5, "main;cache 1024\n");
    fleet.push("other.inuse_space", 0..10, "main;cache 1024\n");
    for (command, clause) in [("query", "[Sampled heap]"), ("top", "[Sampled heap, Data for a part of the range]")] {
        let marked = fleet.run(0..10, &[command, "app", "--type", "inuse_space"]);
        assert_eq!(marked.code, Some(0), "{marked:?}");
        assert!(words(&marked).contains(clause) && marked.err.contains("uses more memory"), "{marked:?}");
        let exact = fleet.run(0..10, &[command, "other", "--type", "inuse_space"]);
        assert!(words(&exact).contains("cache") && !words(&exact).contains('['), "{exact:?}");
    }
}
