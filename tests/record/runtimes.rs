//! An unchanged program of each runtime shows its functions, its known split and the CPU time of the kernel's account.

use std::ffi::OsStr;
use std::fs;
use std::os::unix::fs::PermissionsExt;
use std::process::Command;

use flamestore_tests::run::signal;
use flamestore_tests::{Server, tools, until};
use tempfile::{TempDir, tempdir};

use super::{Running, WHOLE, cpu, has_perf, native, now_seconds, processes_with, record, source, total, written};
use crate::compat::build;

const FUNCTIONS: [&str; 3] = ["half", "third", "fifth"];

/// Starts to record a command that runs for some CPU seconds.
fn start(server: &Server, dir: &TempDir, command: &[&OsStr], seconds: &str) -> Running {
    let mut flamectl = record(dir, &["--url", server.client().url(), "--service", "split", "--interval=2s"]);
    // With the default budget, py-spy takes fewer samples on a slow machine.
    flamectl.args(["--cpu-budget=100", "--"]);
    Running::program(flamectl.args(command).arg(seconds))
}

/// Records a command until all its functions have arrived. `file` is its source.
fn check_functions(dir: &TempDir, command: &[&OsStr], file: &str) {
    let server = Server::start(&[]);
    let mut running = start(&server, dir, command, "120");
    until("the functions", || {
        let flame = cpu(&server, r#"{service_name="split"}"#);
        let has_all = FUNCTIONS.iter().all(|function| total(&flame.totals, function) > 0);
        if has_all { Ok(()) } else { Err(format!("{flame:?}\n{}", running.errors())) }
    });
    signal(running.pid(), "TERM");
    running.wait();
    check_lines(&server, file);
}

/// Records a command for some CPU seconds, in several intervals, and checks the shares and the total.
fn check(dir: &TempDir, command: &[&OsStr], seconds: &str, file: &str) -> Server {
    let server = Server::start(&[]);
    let mut running = start(&server, dir, command, seconds);
    let account: f64 = running.line().parse().unwrap();
    assert!(running.wait().success(), "{}", running.errors());
    let errors = running.errors();
    assert!(
        running.messages().iter().all(|line| line.contains("/explore?query=")) && errors.contains("flame graph: "),
        "{errors}"
    );

    let flame = cpu(&server, r#"{service_name="split", host!="", instance!=""}"#);
    let totals = FUNCTIONS.map(|function| total(&flame.totals, function) as f64);
    let shares = totals.map(|total| 100.0 * total / totals.iter().sum::<f64>());
    println!("{file}: {shares:.1?} %, {:.3} of the account", flame.total as f64 / account);
    assert!(shares.iter().zip([50.0, 30.0, 20.0]).all(|(share, known)| (share - known).abs() < 5.0), "{flame:?}");
    assert!((flame.total as f64 / account - 1.0).abs() < 0.1, "{account}: {flame:?}");
    assert!(totals.iter().sum::<f64>() > 0.8 * seconds.parse::<f64>().unwrap() * 1e9, "{flame:?}");
    check_lines(&server, file);
    server
}

fn check_lines(server: &Server, file: &str) {
    // The decoder of the flight recorder has lines, but no files.
    let pprof = crate::flamectl::run(server, &["query", "split", "-o", "pprof"]);
    let profile = flamestore_pprof::decode(pprof.bytes(), 0).unwrap();
    let text = fs::read_to_string(source(file)).unwrap();
    let is_in_half = |line: &&flamestore_pprof::Line| {
        let function = &profile.functions[line.function as usize];
        let has_file = profile.str(function.filename).ends_with(file) || file.ends_with(".java");
        has_file && profile.str(function.name).contains("half")
    };
    let lines: Vec<_> = profile.lines.iter().filter(is_in_half).map(|line| line.line as usize).collect();
    let is_right =
        |line: &usize| ["half", "spin(5)"].iter().any(|code| text.lines().nth(line - 1).unwrap().contains(code));
    assert!(lines.iter().filter(|line| **line > 0).any(is_right), "{lines:?}");
}

#[test]
#[ignore = "needs perf and a C++ compiler"]
fn perf_gives_the_functions_of_cpp() {
    let dir = tempdir().unwrap();
    if has_perf() {
        check_functions(&dir, &[native(&dir, WHOLE).as_ref()], "split.cpp");
    }
}

#[test]
#[ignore = "needs perf, Node.js and the real time"]
fn perf_gives_the_functions_of_node() {
    if has_perf() && tools::have("node", "node", &["--version"]) {
        let script = source("split.js");
        let command = ["node".as_ref(), "--no-turbo-inlining".as_ref(), script.as_ref()];
        check_functions(&tempdir().unwrap(), &command, "split.js");
    }
}

#[test]
#[ignore = "needs py-spy"]
fn py_spy_gives_the_functions_of_python() {
    if has_py_spy() {
        check_functions(&tempdir().unwrap(), &[tools::python().as_ref(), source("split.py").as_ref()], "split.py");
    }
}

#[test]
#[ignore = "needs a JDK and the real time"]
fn the_flight_recorder_gives_the_functions_of_java() {
    let Some(dir) = java() else { return };
    check_functions(&dir, &["java".as_ref(), "Split".as_ref()], "Split.java");
}

#[test]
#[ignore = "measures the first seconds of a JVM; needs a JDK"]
fn a_jvm_is_recorded_from_its_first_method_and_leaves_no_file() {
    let dir = tempdir().unwrap();
    if !tools::have("javac", "javac", &["-version"]) {
        return;
    }
    build(Command::new("javac").arg("-d").arg(dir.path()).arg(source("Brief.java")));
    // The first recording ends with the JVM, and then with its interval.
    for sleep_millis in ["0", "4000"] {
        let ran = record(&dir, &["-o", "out", "--interval=2s", "--", "java", "Brief", sleep_millis]).output().unwrap();
        assert!(ran.status.success(), "{ran:?}");
        let (_, functions) = written(&dir);
        assert!(functions.contains("Brief.first"), "{functions}");
        assert!(!functions.contains("[start-up]"), "{functions}");
        let printed = String::from_utf8(ran.stdout).unwrap();
        let [folder] = Vec::from_iter(printed.lines())[..] else { panic!("{printed}") };
        assert!(folder.starts_with("/tmp/flamestore-") && !fs::exists(folder).unwrap(), "{printed}");
    }
}

#[test]
#[ignore = "measures the first seconds of a JVM; needs a JDK"]
fn a_short_run_of_javac_is_recorded_from_its_start() {
    let dir = tempdir().unwrap();
    if !tools::have("javac", "javac", &["-version"]) {
        return;
    }
    let sources = ["Brief.java", "BriefProcessor.java"].map(source);
    build(Command::new("javac").arg("-d").arg(dir.path()).args(sources));
    let javac = ["-o", "out", "--", "javac", "-cp", ".", "-processor", "BriefProcessor", "-proc:only"];
    let ran = record(&dir, &javac).arg(source("Brief.java")).output().unwrap();
    // The JVM has the recording in its options.
    assert!(ran.status.success() && ran.stdout.starts_with(b"/tmp/flamestore-"), "{ran:?}");
    let (_, functions) = written(&dir);
    assert!(functions.contains("Brief.first"), "{functions}");
}

#[test]
#[ignore = "measures perf; needs a C++ compiler"]
fn cpp_has_its_split_and_its_time() {
    let dir = tempdir().unwrap();
    if has_perf() {
        check(&dir, &[native(&dir, WHOLE).as_ref()], "4", "split.cpp");
    }
}

#[test]
#[ignore = "measures perf"]
fn rust_has_its_split_and_its_time() {
    let dir = tempdir().unwrap();
    if has_perf() {
        let options = ["--edition=2024", "-g", "-O", "--out-dir"];
        build(Command::new("rustc").args(options).arg(dir.path()).arg(source("split.rs")));
        check(&dir, &["./split".as_ref()], "4", "split.rs");
    }
}

#[test]
#[ignore = "measures perf; needs Go"]
fn go_has_its_split_and_its_time() {
    let dir = tempdir().unwrap();
    if has_perf() && tools::have("go", "go", &["version"]) {
        build(Command::new("go").args(["build", "-o", "split"]).arg(source("split.go")).current_dir(dir.path()));
        check(&dir, &["./split".as_ref()], "4", "split.go");
    }
}

#[test]
#[ignore = "measures perf; needs Node.js"]
fn node_has_its_split_and_its_time_and_leaves_no_file() {
    let dir = tempdir().unwrap();
    if has_perf() && tools::have("node", "node", &["--version"]) {
        // The map does not have inlined functions.
        check(&dir, &["node".as_ref(), "--no-turbo-inlining".as_ref(), source("split.js").as_ref()], "4", "split.js");
        assert_eq!(fs::read_dir(dir.path()).unwrap().count(), 0);
        // Not even root can write to /proc.
        let mut flamectl = record(&dir, &["--", "node", "-p", "process.pid"]);
        let mut running = Running::start(flamectl.current_dir("/proc"));
        let pid: u32 = running.line().parse().unwrap();
        assert!(running.line().is_empty() && running.wait().success());
        assert!(!fs::exists(format!("/tmp/perf-{pid}.map")).unwrap());
    }
}

/// The first profile converts the symbols of Node.js, which takes longer than the rest of the program.
#[test]
#[ignore = "measures perf; needs Node.js"]
fn a_program_that_ends_while_a_profile_is_named_keeps_its_last_samples() {
    if !has_perf() || !tools::have("node", "node", &["--version"]) {
        return;
    }
    let server = Server::start(&[]);
    let dir = tempdir().unwrap();
    let mut flamectl = record(&dir, &["--url", server.client().url(), "--service", "split", "--interval=1s", "--"]);
    let mut running = Running::program(flamectl.arg("node").arg(source("split.js")).arg("1.5"));
    let account: f64 = running.line().parse().unwrap();
    assert!(running.wait().success(), "{}", running.errors());
    let flame = cpu(&server, r#"{service_name="split"}"#);
    assert!((flame.total as f64 / account - 1.0).abs() < 0.2, "{account}: {}", flame.total);
}

pub(super) fn has_py_spy() -> bool {
    tools::have("py-spy", "py-spy", &["--version"])
}

#[test]
#[ignore = "measures py-spy"]
fn python_below_a_shell_has_its_split_and_its_time() {
    if has_py_spy() {
        let python = tools::python();
        let script = source("split.py");
        let command = ["sh".as_ref(), "-c".as_ref(), r#""$0" "$@"; true"#.as_ref(), python.as_ref(), script.as_ref()];
        // py-spy samples at random times. With 2,000 samples, 5 points are 4.5 standard deviations.
        check(&tempdir().unwrap(), &command, "20", "split.py");
    }
}

#[test]
#[ignore = "measures perf and py-spy; needs a C++ compiler"]
fn python_that_forks_and_executes_a_native_program_counts_once() {
    let dir = tempdir().unwrap();
    if !has_perf() || !has_py_spy() {
        return;
    }
    // The child begins late, when searches are rare, so perf has reported a part of it before it is found.
    let script = "import os, sys, time
time.sleep(2)
if os.fork() == 0:
    while time.process_time() < 1.5: sum(range(10_000))
    os._exit(0)
os.wait()
print(int(sum(os.times()[2:4]) * 1e9), flush=True)
os.execv(sys.argv[1], [sys.argv[1], '1'])";
    let mut flamectl = record(&dir, &["-o", "out", "--interval=1s", "--"]);
    let mut running = Running::start(flamectl.arg(tools::python()).args(["-c", script]).arg(native(&dir, WHOLE)));
    let account: i64 = (0..3).filter_map(|_| running.line().parse::<i64>().ok()).sum();
    assert!(running.wait().success(), "{}", running.errors());
    let (total, functions) = written(&dir);
    assert!((total - account).abs() < account / 10, "{total} of {account}");
    assert!(functions.contains("half"), "{functions}");
}

#[test]
#[ignore = "measures perf; needs a C++ compiler"]
fn a_native_program_counts_while_the_profiler_of_its_predecessor_ends() {
    let dir = tempdir().unwrap();
    if !has_perf() {
        return;
    }
    // On a busy machine, py-spy can be as slow.
    let slow = dir.path().join("py-spy");
    fs::write(&slow, "#!/bin/sh\ntrap '' INT\nexec sleep 3\n").unwrap();
    fs::set_permissions(&slow, PermissionsExt::from_mode(0o755)).unwrap();
    let path = format!("{}:{}", dir.path().display(), std::env::var("PATH").unwrap());
    let script = "import os, sys, time; time.sleep(0.5); os.execv(sys.argv[1], [sys.argv[1], '2'])";
    let mut flamectl = record(&dir, &["-o", "out", "--interval=1s", "--"]);
    flamectl.env("PATH", path).arg(tools::python()).args(["-c", script]).arg(native(&dir, WHOLE));
    let mut running = Running::program(&mut flamectl);
    let account: i64 = running.line().parse().unwrap();
    assert!(running.wait().success(), "{}", running.errors());
    let (total, functions) = written(&dir);
    assert!((total - account).abs() < account / 4, "{total} of {account}");
    assert!(functions.contains("half"), "{functions}");
}

fn java() -> Option<TempDir> {
    let dir = tools::have("javac", "javac", &["-version"]).then(|| tempdir().unwrap())?;
    build(Command::new("javac").arg("-d").arg(dir.path()).arg(source("Split.java")));
    Some(dir)
}

#[test]
#[ignore = "measures the flight recorder; needs a JDK"]
fn java_has_its_split_its_time_and_its_allocations() {
    let Some(dir) = java() else { return };
    // The start of the JVM must be less than a fifth also on a slow machine.
    let server = check(&dir, &["java".as_ref(), "Split".as_ref()], "24", "Split.java");
    let allocations = "memory:alloc_sample_bytes:bytes:space:bytes";
    let flame = server.client().merged(allocations, "{}", now_seconds() - 600, now_seconds() + 60);
    assert!(total(&flame.totals, "spin") > 0, "{flame:?}");
}

/// Kills flamectl while it records a process, and waits until `has_profiler` is false for the id of the process.
fn survives_sigkill(dir: &TempDir, program: &mut Command, has_profiler: impl Fn(u32) -> bool) {
    let mut program = Running::program(program.arg("600").current_dir(dir.path()));
    let pid = program.pid();
    let flamectl = Running::start(&mut record(dir, &["--pid", &pid.to_string(), "--interval=1s"]));
    flamectl.wait_for_error("profiles wait for the server");
    signal(flamectl.pid(), "STOP");
    assert!(has_profiler(pid));
    signal(flamectl.pid(), "KILL");
    until("the end of the profiler", || if has_profiler(pid) { Err(String::new()) } else { Ok(()) });
    assert_eq!(program.child.try_wait().unwrap(), None);
}

fn has_tool(pid: u32) -> bool {
    !processes_with(&format!("--pid={pid}")).is_empty()
}

#[test]
#[ignore = "needs perf and a C++ compiler"]
fn perf_ends_after_sigkill_and_the_program_does_not() {
    let dir = tempdir().unwrap();
    if has_perf() {
        survives_sigkill(&dir, &mut Command::new(native(&dir, WHOLE)), has_tool);
    }
}

#[test]
#[ignore = "long: repeats the test of perf; needs py-spy"]
fn py_spy_ends_after_sigkill_and_the_program_does_not() {
    if has_py_spy() {
        survives_sigkill(&tempdir().unwrap(), Command::new(tools::python()).arg(source("split.py")), has_tool);
    }
}

#[test]
#[ignore = "long: repeats the test of perf; needs a JDK"]
fn the_flight_recording_ends_after_sigkill_and_the_program_does_not() {
    let Some(dir) = java() else { return };
    let files = std::cell::RefCell::new(Vec::new());
    survives_sigkill(&dir, Command::new("java").arg("Split"), |pid| {
        let listed = Command::new("jcmd").args([&pid.to_string(), "JFR.check"]).output().unwrap();
        let listed = String::from_utf8_lossy(&listed.stdout);
        let name = listed.split_whitespace().find_map(|word| word.strip_prefix("name=flamestore-"));
        files.borrow_mut().extend(name.map(|name| format!("/tmp/flamestore-{name}.jfr")));
        listed.lines().any(|line| line.contains("flamestore-") && line.contains("running"))
    });
    files.take().into_iter().for_each(|file| drop(fs::remove_file(file)));
}

#[test]
#[ignore = "needs a C++ compiler"]
fn a_program_that_is_only_named_java_gets_no_signal() {
    let dir = tempdir().unwrap();
    fs::rename(native(&dir, WHOLE), dir.path().join("java")).unwrap();
    let mut program = Running::program(Command::new(dir.path().join("java")).arg("600"));
    let flamectl = Running::start(&mut record(&dir, &["--pid", &program.pid().to_string()]));
    flamectl.wait_for_error("no HotSpot JVM");
    assert_eq!(program.child.try_wait().unwrap(), None);
}
