//! Wall time agrees with the clock of a program that waits for three quarters of its time.

use std::io::Write;
use std::process::Command;

use flamestore_tests::client::Flame;
use flamestore_tests::run::signal;
use flamestore_tests::{Server, tools, until};
use tempfile::tempdir;

use super::runtimes::has_py_spy;
use super::{Running, cpu, now_seconds, record, source, total};
use crate::compat::build;

fn wall(server: &Server, selector: &str) -> Flame {
    server.client().merged("wall:wall:nanoseconds:wall:nanoseconds", selector, now_seconds() - 600, now_seconds() + 60)
}

/// Both steps of the program outlast an interval, so chance affects only the intervals in which they begin and end.
fn check(command: &mut Command) -> Server {
    let server = Server::start(&[]);
    let dir = tempdir().unwrap();
    let mut program = Running::program(command);
    let mut recorder = record(&dir, &["--url", server.client().url(), "--interval=1s", "--cpu-budget=100"]);
    let mut flamectl = Running::start(recorder.args(["--type=wall", "--pid"]).arg(program.pid().to_string()));
    until("a wall profile", || if wall(&server, "{}").total > 0 { Ok(()) } else { Err(flamectl.errors()) });
    program.child.stdin.as_mut().unwrap().write_all(b"\n").unwrap();
    let waited: f64 = program.line().parse().unwrap();
    let worked: f64 = program.line().parse().unwrap();
    signal(flamectl.pid(), "TERM");
    assert!(flamectl.wait().success() && !flamectl.errors().contains("gives no"), "{}", flamectl.errors());

    let flame = wall(&server, "{}");
    let [fetch, price] = ["fetch", "price"].map(|function| total(&flame.totals, function) as f64);
    assert!((fetch / (fetch + price) - waited / (waited + worked)).abs() < 0.05, "{waited}, {worked}: {flame:?}");
    assert!(((fetch + price) / (waited + worked) - 1.0).abs() < 0.15, "{waited}, {worked}: {flame:?}");
    server
}

#[test]
#[ignore = "measures py-spy"]
fn python_has_its_wait() {
    if has_py_spy() {
        check(Command::new(tools::python()).arg(source("waits.py")));
    }
}

#[test]
#[ignore = "needs py-spy"]
fn cpu_time_and_wall_time_are_recorded_together() {
    if !has_py_spy() {
        return;
    }
    let server = Server::start(&[]);
    let dir = tempdir().unwrap();
    let program = Running::program(Command::new(tools::python()).arg(source("split.py")).arg("600"));
    let mut recorder = record(&dir, &["--url", server.client().url(), "--interval=1s", "--type=cpu,wall", "--pid"]);
    let flamectl = Running::start(recorder.arg(program.pid().to_string()));
    until("a function in both types", || {
        let flames = [cpu(&server, "{}"), wall(&server, "{}")];
        if flames.iter().all(|flame| total(&flame.totals, "half") > 0) { Ok(()) } else { Err(flamectl.errors()) }
    });
}

#[test]
#[ignore = "measures the flight recorder; needs a JDK"]
fn java_has_its_wait_and_none_of_the_threads_of_the_jvm() {
    if tools::have("javac", "javac", &["-version"]) {
        let dir = tempdir().unwrap();
        build(Command::new("javac").arg("-d").arg(dir.path()).arg(source("Waits.java")));
        let server = check(Command::new("java").arg("Waits").current_dir(dir.path()));
        assert_eq!(wall(&server, r#"{thread_pool!="main"}"#).total, 0);
        assert_eq!(cpu(&server, "{}").total, 0);
    }
}

#[test]
fn other_programs_are_told_what_to_use_instead() {
    let dir = tempdir().unwrap();
    let native = Running::program(Command::new("sh").args(["-c", "echo started; read line"]));
    let pid = format!("--pid={}", native.pid());
    for (target, advice) in [(pid.as_str(), "off-CPU"), ("http://127.0.0.1:1", "goroutines")] {
        let mut flamectl = Running::start(&mut record(&dir, &["--type=wall", target]));
        assert!(!flamectl.wait().success() && flamectl.errors().contains(advice), "{}", flamectl.errors());
    }
}
