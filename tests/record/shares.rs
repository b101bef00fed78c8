//! Time goes to the code that has used it, in programs as people build and start them.

use std::fs;
use std::os::unix::fs::PermissionsExt;
use std::process::Command;

use flamestore_tests::member::{Member, shared_directory};
use flamestore_tests::run::signal;
use flamestore_tests::{Server, tools};
use tempfile::{TempDir, tempdir};

use super::runtimes::has_py_spy;
use super::{Running, WHOLE, cpu, has_perf, native, now_seconds, record, source};
use crate::compat::build;

/// Stacks from the root to the leaf, with their seconds.
#[derive(Debug)]
struct Rows(Vec<(String, f64)>);

impl Rows {
    fn of(server: &Server, selector: &str) -> Rows {
        let output = crate::flamectl::run(server, &["query", selector, "--type=cpu", "-o", "collapsed"]);
        let text = String::from_utf8_lossy(output.bytes());
        let row = |(stack, nanos): (&str, &str)| (stack.to_owned(), nanos.parse::<f64>().unwrap() / 1e9);
        Rows(text.lines().filter_map(|line| line.rsplit_once(' ')).map(row).collect())
    }

    fn seconds(&self, is_wanted: impl Fn(&str) -> bool) -> f64 {
        self.0.iter().filter(|(stack, _)| is_wanted(stack)).map(|(_, seconds)| seconds).sum()
    }

    #[track_caller]
    fn assert_has(&self, text: &str, least: f64, most: f64) {
        let seconds = self.seconds(|stack| stack.contains(text));
        assert!((least..=most).contains(&seconds), "{text} has {seconds} s: {self:?}");
    }
}

const ALL: &str = r#"{service_name="shop"}"#;

fn record_to(server: &Server, dir: &TempDir, options: &[&str]) -> Command {
    record(dir, &[&["--url", server.client().url(), "--service=shop"], options].concat())
}

#[test]
#[ignore = "measures perf; needs a C++ compiler"]
fn a_stripped_daemon_has_whole_stacks_with_one_frame_for_each_function() {
    if !has_perf() {
        return;
    }
    let server = Server::start(&[]);
    let dir = tempdir().unwrap();
    let mut flamectl = record_to(&server, &dir, &["--", "sh", "-c", r#"(sleep 1; "$0" 1; true) &"#]);
    let mut running = Running::start(flamectl.arg(native(&dir, &["-O2", "-s"])));
    assert!(running.wait().success(), "{}", running.errors());
    assert!(running.errors().contains("% without a whole stack"), "{}", running.errors());
    let rows = Rows::of(&server, ALL);
    rows.assert_has("__libc_start_main", 0.8, 1.2);
    let leaves = rows.0.iter().filter(|(stack, seconds)| stack.contains("__libc_start_main") && *seconds > 0.1);
    assert_eq!(leaves.count(), 3, "{rows:?}");
}

#[test]
#[ignore = "measures perf; needs a C++ compiler"]
fn the_workers_of_a_process_are_recorded_with_it() {
    if !has_perf() {
        return;
    }
    let server = Server::start(&[]);
    let dir = tempdir().unwrap();
    // One worker is older than the recording, and ends when the test says so. The other one starts then.
    let script = r#""$0" 60 & echo $! > worker; wait; "$0" 0.5"#;
    let mut master = Command::new("sh");
    let master = Running::program(master.args(["-c", script]).arg(native(&dir, WHOLE)).current_dir(dir.path()));
    let mut running =
        Running::start(&mut record_to(&server, &dir, &["--interval=1s", "--pid", &master.pid().to_string()]));
    running.wait_for_error("recording; see");
    signal(fs::read_to_string(dir.path().join("worker")).unwrap().trim().parse().unwrap(), "KILL");
    assert!(running.wait().success(), "{}", running.errors());
    Rows::of(&server, ALL).assert_has(";main;", 0.55, 61.0);
}

#[test]
#[ignore = "measures perf and py-spy"]
fn python_in_a_container_has_no_time_on_sleeping_threads_and_none_of_native_work() {
    if !has_perf() || !has_py_spy() || !tools::have("PID namespaces", "unshare", &["-pf", "true"]) {
        return;
    }
    let server = Server::start(&[]);
    let dir = tempdir().unwrap();
    let mut flamectl = record_to(&server, &dir, &["--cpu-budget=100", "--", "unshare", "-pf"]);
    assert!(Running::start(flamectl.arg(tools::python()).arg(source("threads.py"))).wait().success());
    let rows = Rows::of(&server, ALL);
    rows.assert_has("price", 0.5, 1.2);
    rows.assert_has("heartbeat", 0.0, 0.05);
    let native = rows.seconds(|stack| stack.starts_with("[native code]") || stack.contains("digest"));
    assert!((0.7..1.7).contains(&native), "{rows:?}");
}

fn path_with_failing_py_spy(dir: &TempDir) -> String {
    path_with_py_spy(dir, "echo 'Error: Unsupported version' >&2\nexit 1")
}

fn path_with_py_spy(dir: &TempDir, script: &str) -> String {
    let program = dir.path().join("py-spy");
    fs::write(&program, format!("#!/bin/sh\n{script}\n")).unwrap();
    fs::set_permissions(&program, PermissionsExt::from_mode(0o755)).unwrap();
    format!("{}:{}", dir.path().display(), std::env::var("PATH").unwrap())
}

#[test]
#[ignore = "needs perf"]
fn a_running_python_is_recorded_to_the_end_although_py_spy_fails() {
    if !has_perf() {
        return;
    }
    let dir = tempdir().unwrap();
    let script = "import time\nprint('started', flush=True)\nwhile True: sum(range(100_000)), time.sleep(0.02)";
    let mut python = Running::program(Command::new(tools::python()).args(["-c", script]));
    let mut flamectl = record(&dir, &["--pid", &python.pid().to_string(), "--duration=8s", "-o", "out.pb.gz"]);
    let started = now_seconds();
    let mut running = Running::start(flamectl.env("PATH", path_with_failing_py_spy(&dir)));
    assert!(running.wait().success(), "{}", running.errors());
    assert!(now_seconds() - started >= 8, "{}", running.errors());
    assert_eq!(python.child.try_wait().unwrap(), None);
}

#[test]
#[ignore = "measures perf"]
fn perf_has_a_python_that_py_spy_cannot_read() {
    if !has_perf() {
        return;
    }
    let server = Server::start(&[]);
    let dir = tempdir().unwrap();
    let path = path_with_failing_py_spy(&dir);
    let mut flamectl = record_to(&server, &dir, &["--"]);
    let mut running = Running::start(flamectl.env("PATH", path).arg(tools::python()).arg(source("threads.py")));
    assert!(running.wait().success() && running.errors().contains("--upgrade py-spy"), "{}", running.errors());
    Rows::of(&server, ALL).assert_has("", 1.8, 2.6);
}

#[test]
#[ignore = "measures perf"]
fn python_that_py_spy_has_missed_is_no_native_code() {
    if !has_perf() {
        return;
    }
    let server = Server::start(&[]);
    let dir = tempdir().unwrap();
    let path = path_with_py_spy(&dir, "echo 'py-spy> Sampling'\nexec sleep 60");
    let mut flamectl = record_to(&server, &dir, &["--"]);
    flamectl.env("PATH", path).arg(tools::python()).arg("-c");
    flamectl.arg("import time\nwhile time.process_time() < 2: sum(range(10_000))");
    assert!(Running::start(&mut flamectl).wait().success());
    let rows = Rows::of(&server, ALL);
    rows.assert_has("[not sampled]", 0.8, 2.2);
    assert!(rows.seconds(|stack| stack.starts_with("[native code]")) < 0.2, "{rows:?}");
}

#[test]
#[ignore = "measures py-spy"]
fn python_that_executes_python_has_the_functions_of_both() {
    if !has_py_spy() {
        return;
    }
    let server = Server::start(&[]);
    let dir = tempdir().unwrap();
    let script = "import os, sys, time
def before():
    while time.process_time() < 0.7: sum(range(10_000))
def after():
    while time.process_time() < 5: sum(range(10_000))
after() if sys.argv[1:] else (before(), os.execv(sys.executable, [sys.executable, 'again.py', 'again']))";
    fs::write(dir.path().join("again.py"), script).unwrap();
    let mut flamectl = record_to(&server, &dir, &["--"]);
    assert!(Running::start(flamectl.arg(tools::python()).arg("again.py")).wait().success());
    let rows = Rows::of(&server, ALL);
    rows.assert_has("before", 0.0, 0.9);
    // Of its 4.3 s, those in which py-spy attaches again have no Python stack.
    rows.assert_has("after", 2.1, 4.5);
    rows.assert_has("", 4.7, 5.3);
}

#[test]
fn a_name_of_short_processes_gets_a_warning() {
    let dir = tempdir().unwrap();
    let name = format!("brief-{}", std::process::id());
    std::os::unix::fs::symlink("/bin/sh", dir.path().join(&name)).unwrap();
    let script = r#"echo started; while "$0" -c 'sleep 0.3; true'; do :; done"#;
    let _parent = Running::program(Command::new("sh").args(["-c", script]).arg(dir.path().join(&name)));
    let running = Running::start(&mut record(&dir, &["-o", "out", "--process-name", &name]));
    running.wait_for_error("the search misses some");
}

#[test]
fn a_server_that_a_command_has_left_does_not_keep_flamectl_running() {
    let dir = tempdir().unwrap();
    let script = "exec 3<&0; cat <&3 & while [ $(cat /proc/$!/comm) != cat ]; do :; done";
    let mut running = Running::start(&mut record(&dir, &["-o", "out", "--", "sh", "-c", script]));
    assert!(running.wait().success() && running.errors().contains("record them with --pid"), "{}", running.errors());
}

fn pools() -> Option<TempDir> {
    let dir = tools::have("javac", "javac", &["-version"]).then(|| tempdir().unwrap())?;
    build(Command::new("javac").arg("-d").arg(dir.path()).arg(source("Pools.java")));
    Some(dir)
}

#[test]
#[ignore = "measures perf and the flight recorder; needs a JDK"]
fn java_has_its_pools_its_roots_and_none_of_the_time_of_native_code() {
    let Some(dir) = pools().filter(|_| has_perf()) else { return };
    let server = Server::start(&[]);
    // In a virtual machine, the first use of the heap can take half of the time, which then belongs to the kernel.
    let options = ["-Xms32m", "-Xmx32m", "-XX:+AlwaysPreTouch", "Pools"];
    let mut java = Running::program(Command::new("java").args(options).current_dir(dir.path()));
    let mut running =
        Running::start(&mut record_to(&server, &dir, &["--pid", &java.pid().to_string(), "--interval=5s"]));
    flamestore_tests::until("a profile of the flight recorder", || {
        let total = cpu(&server, r#"{pyroscope_spy="javaspy"}"#).total;
        if total > 0 { Ok(()) } else { Err(running.errors()) }
    });
    drop(java.child.stdin.take());
    assert!(running.wait().success(), "{}", running.errors());
    let web = Rows::of(&server, r#"{thread_pool="web-exec"}"#);
    web.assert_has("", 0.25, 0.6);
    web.assert_has("Thread.run", 0.1, 0.6);
    // Only Java stacks must be whole. perf cannot unwind a signal handler of the JVM.
    for (stack, _) in web.0.iter().filter(|(stack, _)| stack.contains("Pools.")) {
        assert!(stack.starts_with("java/lang/Thread.run;"), "{stack}");
    }
    let batch = Rows::of(&server, r#"{thread_pool="batch"}"#);
    // It has 0.5 s. With the time of the stub or of the native method, it would have 1 s.
    batch.assert_has("Pools.price", 0.1, 0.8);
    assert!(batch.seconds(|stack| stack.contains("Deflater")) > 0.25, "{batch:?}");
}

#[test]
#[ignore = "measures the flight recorder; needs a JDK"]
fn a_pushed_flight_recording_has_pools_only_up_to_the_limit_of_its_tenant() {
    let Some(dir) = pools() else { return };
    let options = ["-XX:StartFlightRecording=filename=out.jfr,settings=profile", "Pools"];
    build(Command::new("java").args(options).stdin(std::process::Stdio::null()).current_dir(dir.path()));
    let file = fs::read(dir.path().join("out.jfr")).unwrap();
    let totals = ["0", "1", "9"].map(|limit| {
        let server = Server::start(&[&format!("-distributor.max-thread-pools={limit}")]);
        let path = format!("/ingest?name=shop&format=jfr&from={}&until={}", now_seconds() - 10, now_seconds());
        assert_eq!(server.client().post(&path, "binary/octet-stream", &[], &file).unwrap().0, 200);
        ["{}", r#"{thread_pool=~"web-exec|batch"}"#, r#"{thread_pool="other"}"#].map(|it| cpu(&server, it).total)
    });
    let [[all, 0, 0], [with_one, largest, other], [with_nine, both, _]] = totals else { panic!("{totals:?}") };
    assert!([with_one, with_nine, largest + other] == [all; 3] && 0 < largest && largest < both, "{totals:?}");
}

#[test]
fn a_short_cpu_duration_leaves_the_service_to_others() {
    let dir = tempdir().unwrap();
    let (sender, paths) = std::sync::mpsc::channel();
    let service = crate::flamectl::fake::serve(move |path| {
        let _ = sender.send(path.to_owned());
        crate::flamectl::fake::answer("503 Service Unavailable", b"busy")
    });
    let running = Running::start(&mut record(&dir, &["--type=cpu", "--cpu-duration=2s", &service]));
    assert_eq!(paths.recv().unwrap(), "/debug/pprof/profile?seconds=2");
    signal(running.pid(), "TERM");
}

#[test]
fn the_link_of_a_distributor_leads_to_the_ui() {
    let dir = tempdir().unwrap();
    let ui = Server::start(&[]);
    let flags = [shared_directory(dir.path()), vec![format!("-api.external-url={}", ui.client().url())]].concat();
    let distributor = Member::start("d", "distributor,ingester", &flags, &[]);
    let agent = ureq::Agent::from(ureq::Agent::config_builder().max_redirects(0).build());
    let answer = agent.get(format!("{}/explore?query=a&from=1", distributor.server.client().url())).call().unwrap();
    assert_eq!(answer.headers()["location"], format!("{}/explore?query=a&from=1", ui.client().url()));
}
