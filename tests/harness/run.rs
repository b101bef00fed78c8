//! Runs other programs with a timeout. If a program hangs, the test fails with its output.

use std::fs;
use std::os::unix::process::CommandExt;
use std::path::Path;
use std::process::{Child, Command, ExitStatus, Stdio};
use std::thread;
use std::time::Duration;

use flamestore_clock::{Clock, SystemClock};

const PAUSE: Duration = Duration::from_millis(20);
/// Delays before retries of downloads.
const FETCH_PAUSES: [Duration; 2] = [Duration::from_secs(5), Duration::from_secs(30)];

/// Returns the standard output of `command`. If it fails, or still runs after `limit`, kills it with its children and
/// panics with its whole output.
pub fn run(command: &mut Command, limit: Duration) -> String {
    try_run(command, limit).unwrap_or_else(|why| panic!("{why}"))
}

/// Like [`run`], with two retries, for commands that download packages. Never use it for a check.
pub fn fetch(command: &mut Command, limit: Duration) -> String {
    for pause in FETCH_PAUSES {
        match try_run(command, limit) {
            Ok(said) => return said,
            Err(why) => println!("retrying in {pause:?}: {why}"),
        }
        thread::sleep(pause);
    }
    run(command, limit)
}

/// Sends a signal such as `TERM` to a process.
#[track_caller]
pub fn signal(pid: u32, name: &str) {
    assert!(kill(name, &pid.to_string()), "cannot send {name} to process {pid}");
}

/// Uses the builtin of the shell, because minimal systems have no `kill` program.
fn kill(signal: &str, target: &str) -> bool {
    Command::new("sh").args(["-c", r#"kill -s "$0" -- "$1""#, signal, target]).status().is_ok_and(|s| s.success())
}

fn try_run(command: &mut Command, limit: Duration) -> Result<String, String> {
    let clock = SystemClock::default();
    let until = clock.monotonic_nanos() + limit.as_nanos() as u64;
    run_until(command, limit, |_| clock.monotonic_nanos() >= until)
}

/// Like [`try_run`], but the timeout expires when `is_over` returns true. It gets the path of the file with the
/// standard output.
fn run_until(command: &mut Command, limit: Duration, is_over: impl Fn(&Path) -> bool) -> Result<String, String> {
    let dir = tempfile::tempdir().expect("a directory for the output");
    let (out, err) = (dir.path().join("out"), dir.path().join("err"));
    let mut child = command
        .stdin(Stdio::null())
        .stdout(fs::File::create(&out).expect("a file"))
        .stderr(fs::File::create(&err).expect("a file"))
        .process_group(0)
        .spawn()
        .unwrap_or_else(|e| panic!("{command:?}: {e}"));
    let status = wait(&mut child, || is_over(&out));
    let read = |path: &Path| String::from_utf8_lossy(&fs::read(path).unwrap_or_default()).into_owned();
    let said = read(&out);
    match status {
        Some(status) if status.success() => Ok(said),
        Some(status) => Err(format!("{command:?} ended with {status}:\n{said}\n{}", read(&err))),
        None => Err(format!("{command:?} is still running after {limit:?}:\n{said}\n{}", read(&err))),
    }
}

/// Waits for the end of a process. Returns `None` if it had to be killed.
fn wait(child: &mut Child, is_over: impl Fn() -> bool) -> Option<ExitStatus> {
    while !is_over() {
        if let Some(status) = child.try_wait().expect("the status of the process") {
            return Some(status);
        }
        thread::sleep(PAUSE);
    }
    // Kills the process group, which includes child processes such as compilers.
    kill("KILL", &format!("-{}", child.id()));
    let _ = child.wait();
    None
}

#[cfg(test)]
mod tests {
    use super::*;

    const LONG: Duration = Duration::from_secs(60);

    fn shell(script: &str) -> Command {
        let mut command = Command::new("sh");
        command.args(["-c", script]);
        command
    }

    #[test]
    fn the_standard_output_is_returned() {
        assert_eq!(run(&mut shell("echo out; echo err >&2"), LONG), "out\n");
    }

    #[test]
    #[should_panic(expected = "is in trouble")]
    fn errors_contain_the_output() {
        run(&mut shell("echo it is in trouble >&2; exit 3"), LONG);
    }

    #[test]
    fn a_hanging_program_is_killed_with_its_children() {
        let has_spoken = |out: &Path| fs::metadata(out).is_ok_and(|file| file.len() > 0);
        let why = run_until(&mut shell("echo sleepy; sleep 60 & wait"), LONG, has_spoken).expect_err("it hangs");
        assert!(why.contains("is still running after 60s:\nsleepy"), "{why}");
    }
}
