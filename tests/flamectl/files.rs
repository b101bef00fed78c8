//! Tests that a saved file holds what the table of the same command shows.

use std::fs;
use std::path::Path;

use flamestore_pprof::encode::PprofWriter;
use flamestore_tests::gzip::gunzip;
use flamestore_tests::{Server, files};

use crate::flamectl::fake::{answer, serve};
use crate::flamectl::fleet::{Fleet, words};
use crate::flamectl::{Ran, push, run, run_at};

const MIB: i64 = 1 << 20;
const SECOND: i64 = 1_000_000_000;

fn text(path: &Path) -> &str {
    path.to_str().expect("UTF-8")
}

fn total_of_pprof(ran: &Ran) -> i64 {
    flamestore_pprof::decode(&gunzip(ran.bytes()), 0).expect("a pprof").values.iter().sum()
}

#[test]
fn a_saved_heap_is_its_mean_and_sums_need_their_option() {
    let fleet = Fleet::start();
    let dir = tempfile::tempdir().unwrap();
    fleet.push("app.inuse_space", 0..30, &format!("main;cache {}\nmain;queue {}\n", 60 * MIB, 20 * MIB));
    fleet.push("app.inuse_space", 30..40, &format!("main;cache {}\nmain;queue {}\n", 140 * MIB, 20 * MIB));
    let query = |more: &[&str]| fleet.run(0..40, &[&["query", "app", "--type", "inuse_space"], more].concat());
    assert!(words(&query(&[])).contains("mean 100 MiB"));

    assert_eq!(query(&["-o", "collapsed"]).text(), format!("main;cache {}\nmain;queue {}\n", 80 * MIB, 20 * MIB));
    assert!(query(&["-o", "dot"]).text().contains("of 100MB total"));
    let file = dir.path().join("heap.pb.gz");
    query(&["--file", text(&file)]).text();
    let read_back = words(&run(&fleet.server, &["query", text(&file)]));
    assert!(read_back.contains("mean 100 MiB") && read_back.contains("80.00% cache\n"), "{read_back}");

    assert_eq!(total_of_pprof(&query(&["-o", "pprof", "--sums"])), 4000 * MIB);
    assert!(query(&["-o", "collapsed", "--sums"]).text().ends_with(&format!("main;queue {}\n", 800 * MIB)));
    assert_eq!(query(&["-o", "json", "--sums"]).json()["total"], 4000 * MIB);
    let calls = words(&fleet.run(0..40, &["calls", "app", "queue", "--type", "inuse_space", "--sums"]));
    assert!(calls.contains("queue: 800 MiB with callees"), "{calls}");
}

#[test]
fn a_heap_that_is_always_zero_has_a_table_but_no_stacks() {
    let fleet = Fleet::start();
    fleet.push("app.inuse_space", 0..10, "main;cache 0\n");
    let query = |more: &[&str]| fleet.run(0..10, &[&["query", "app", "--type", "inuse_space"], more].concat());
    let table = words(&query(&[]));
    assert!(table.contains("mean 0 B"), "{table}");
    assert_eq!(query(&["-o", "json"]).json()["quantity"]["mean"].as_f64(), Some(0.0));
    query(&["-o", "tree"]).failed(7, "so it has no stacks");
}

#[test]
fn a_comparison_of_heaps_over_unequal_times_has_their_means() {
    let fleet = Fleet::start();
    fleet.push("app.inuse_space", 0..20, &format!("main;cache {}\n", 100 * MIB));
    fleet.push("app.inuse_space", 20..25, &format!("main;cache {}\n", 150 * MIB));
    let [from, until] = [0, 20].map(|minute| fleet.time(minute).to_string());
    let args = ["diff", "app", "--type", "inuse_space", "--left-from", &from, "--left-until", &until, "-o"];
    let diff = |form: &str| fleet.run(20..25, &[&args[..], &[form]].concat());
    let json = diff("json").json();
    assert_eq!([&json["left"]["total"], &json["right"]["total"]], [100 * MIB, 150 * MIB]);
    assert!(words(&diff("sums")).contains("total 750 MiB"));
}

#[test]
fn a_condition_on_a_gauge_warns_of_unequal_sides_only_if_it_compares_sums() {
    for (flags, code) in [(&[][..], 0), (&["-querier.sum-gauges=true"], 1)] {
        let fleet = Fleet::start_with(flags);
        fleet.push("app.inuse_space", 0..25, &format!("main;cache {}\n", 100 * MIB));
        let [from, until] = [0, 5].map(|minute| fleet.time(minute).to_string());
        let left = ["--left-from", &from, "--left-until", &until];
        let ran = fleet
            .run(5..25, &[&["diff", "app", "--type", "inuse_space", "--fail-if", "total>10%"], &left[..]].concat());
        assert_eq!((ran.code, ran.err.contains("compares sums")), (Some(code), code == 1), "{ran:?}");
    }
}

#[test]
fn a_range_within_a_profile_is_saved_with_its_share() {
    let fleet = Fleet::start();
    fleet.push("app.cpu", 0..3, "main;work 4500\nmain;idle 1500\n");
    let [from, until] = [20, 24].map(|seconds| (fleet.time(1) + seconds).to_string());
    let query = |form: &str| run(&fleet.server, &["query", "app", "-o", form, "--from", &from, "--until", &until]);
    assert!(words(&query("table")).contains("mean 1.00 cores, total 4.00 s"));
    assert_eq!(query("collapsed").text(), "main;idle 1000000000\nmain;work 3000000000\n");
    let profile = flamestore_pprof::decode(&gunzip(query("pprof").bytes()), 0).unwrap();
    assert_eq!(profile.values.iter().sum::<i64>(), 4 * SECOND);
    assert_eq!([profile.time_nanos, profile.duration_nanos], [(fleet.time(1) + 20) * SECOND, 4 * SECOND]);
}

#[test]
fn a_saved_rate_is_read_back_with_its_mean_and_its_total() {
    let fleet = Fleet::start();
    let dir = tempfile::tempdir().unwrap();
    fleet.push("app.cpu", 0..90, "main;work 3000\n");
    let file = dir.path().join("cpu.pb.gz");
    // The first range has time without data, and the second one is longer than any profile that the server spreads.
    for (minutes, total) in [(-10..10, "total 5.00 min"), (0..90, "total 45.0 min")] {
        let shown = words(&fleet.run(minutes.clone(), &["query", "app"]));
        fleet.run(minutes, &["query", "app", "--file", text(&file)]).text();
        for table in [shown, words(&run(&fleet.server, &["query", text(&file)]))] {
            assert!(table.contains("mean 0.500 cores") && table.contains(total) && !table.contains('['), "{table}");
        }
    }
}

#[test]
fn sums_and_files_keep_the_caveats() {
    let fleet = Fleet::start();
    fleet.push("app.inuse_space{otel.scope.name=com.grafana.pyroscope/python}", 0..10, "main;cache 1024\n");
    let commands = [
        "query app --sums",
        "query app --sums -o tree",
        "query app --sums -o svg",
        "query app --sums -o json",
        "query app --sums -o collapsed",
        "query app -o pprof",
        "calls app cache --sums",
        "diff app --offset 5m -o sums",
    ];
    for command in commands {
        let ran = fleet.run(5..10, &Vec::from_iter(command.split(' ').chain(["--type", "inuse_space"])));
        let all = String::from_utf8_lossy(ran.bytes()).into_owned() + &ran.err;
        assert!(all.contains("Sampled heap"), "{command}: {ran:?}");
    }
}

#[test]
fn every_file_of_a_partial_answer_says_so() {
    let mut server = Server::start(&["-compactor.block-cleanup-enabled=false"]);
    let dir = tempfile::tempdir().unwrap();
    push(&server, "app", "main;work 7\n");
    server.stop();
    for file in files(&server.bucket()).iter().filter(|file| file.extension().is_some_and(|it| it == "parquet")) {
        fs::write(file, "").unwrap();
    }
    server.start_again();
    push(&server, "app", "main;work 3\n");
    push(&server, "other", "main;work 5\n");

    let saved = |command: &str, name: &str| {
        let file = dir.path().join(name);
        run(&server, &Vec::from_iter(command.split(' ').chain(["--file", text(&file)]))).failed(9, "a block");
        let bytes = fs::read(&file).unwrap();
        String::from_utf8_lossy(&if name.ends_with(".gz") { gunzip(&bytes) } else { bytes }).into_owned()
    };
    for name in ["a.txt", "a.json", "a.svg", "a.dot", "a.pb.gz"] {
        let content = saved("query app", name);
        assert!(content.contains("incomplete") && content.contains("lacks a block"), "{name}: {content}");
    }
    assert!(saved("query app -o tree", "tree.txt").ends_with("\n[incomplete: lacks a block]\n"));
    assert_eq!(saved("query app", "a.folded"), "[incomplete: lacks a block];main;work 30000000\n");
    for name in ["diff.txt", "diff.json", "diff.md"] {
        assert!(saved("diff app other", name).contains("lacks a block"), "{name}");
    }
    let read_back = run(&server, &["query", text(&dir.path().join("a.pb.gz"))]);
    assert!(read_back.err.contains("a.pb.gz is incomplete"), "{read_back:?}");
}

#[test]
fn a_server_without_exports_gives_sums_and_flamectl_says_so() {
    let mut pprof = PprofWriter::new();
    pprof.sample_type("cpu", "nanoseconds");
    let main = pprof.frame("main");
    pprof.sample(&[main], &[30], &[]);
    let pprof = pprof.finish();
    let url = serve(move |path| match path.ends_with("/SelectMergeProfile") {
        true => answer("200 OK", &pprof),
        false => answer("404 Not Found", b""),
    });
    let query = |form: &str| run_at(&url, &["query", "process_cpu:cpu:nanoseconds:cpu:nanoseconds", "-o", form], b"");
    let folded = query("collapsed");
    assert!(folded.text() == "main 30\n" && folded.err.contains("the values are sums"), "{folded:?}");
    assert_eq!(total_of_pprof(&query("pprof")), 30);
}
