//! Runs one test in a process of its own.

use std::io::{self, Read, Seek};
use std::process::{Child, ExitStatus, Stdio};
use std::thread;
use std::time::{Duration, Instant};

use super::{Test, Tier, start_time};
use crate::shell::command;

/// Time limits that only a hanging test reaches.
const QUICK_LIMIT: Duration = Duration::from_secs(15 * 60);
const LIMIT: Duration = Duration::from_secs(60 * 60);
const POLL_INTERVAL: Duration = Duration::from_millis(10);

#[derive(Debug, PartialEq, Eq)]
pub(super) enum Status {
    Passed,
    Skipped(String),
    Failed(String),
}

pub(super) struct Outcome<'a> {
    pub(super) test: &'a Test,
    pub(super) status: Status,
    pub(super) output: String,
    pub(super) duration: Duration,
}

pub(super) fn run<'a>(test: &'a Test, environment: &[(&str, &str)]) -> Outcome<'a> {
    #[expect(clippy::disallowed_methods, reason = "measures another process")]
    let start = Instant::now();
    let (status, output) =
        execute(test, environment, start).unwrap_or_else(|e| (Status::Failed(e.to_string()), String::new()));
    Outcome { test, status, output, duration: start.elapsed() }
}

fn execute(test: &Test, environment: &[(&str, &str)], start: Instant) -> io::Result<(Status, String)> {
    // A pipe would stay open as long as any process that the test leaves behind.
    let mut file = tempfile::tempfile()?;
    let mut child = command(&test.program.path)
        .args(["--exact", &test.name, "--include-ignored", "--nocapture", "--quiet"])
        .current_dir(&test.program.package)
        .envs(environment.iter().copied())
        .envs(start_time::variable(test))
        // Keeps flamectl away from the logins in the home folder.
        .env("FLAMESTORE_LOGINS", "/dev/null/logins")
        .stdin(Stdio::null())
        .stdout(file.try_clone()?)
        .stderr(file.try_clone()?)
        .spawn()?;
    let exit = wait(&mut child, start, if test.tier() == Tier::Quick { QUICK_LIMIT } else { LIMIT })?;
    let mut bytes = Vec::new();
    file.rewind()?;
    file.read_to_end(&mut bytes)?;
    let output = String::from_utf8_lossy(&bytes).into_owned();
    Ok((status(exit, &output), output))
}

/// Returns `None` if the process was killed at the time limit.
fn wait(child: &mut Child, start: Instant, limit: Duration) -> io::Result<Option<ExitStatus>> {
    while start.elapsed() < limit {
        if let Some(exit) = child.try_wait()? {
            return Ok(Some(exit));
        }
        thread::sleep(POLL_INTERVAL);
    }
    child.kill()?;
    child.wait()?;
    Ok(None)
}

fn status(exit: Option<ExitStatus>, output: &str) -> Status {
    match exit {
        None => Status::Failed("timeout".into()),
        Some(exit) if !exit.success() => Status::Failed(exit.to_string()),
        Some(_) if !output.contains("test result: ok. 1 passed") => Status::Failed("the test did not finish".into()),
        Some(_) => match output.lines().find_map(|line| line.strip_prefix("skipped: ")) {
            Some(reason) => Status::Skipped(reason.to_owned()),
            None => Status::Passed,
        },
    }
}

#[cfg(test)]
mod tests {
    use std::os::unix::process::ExitStatusExt;

    use super::*;

    #[test]
    fn a_test_passes_only_if_it_ran_to_its_end() {
        let (success, killed) = (Some(ExitStatus::from_raw(0)), Some(ExitStatus::from_raw(9)));
        let passed = "test result: ok. 1 passed; 0 failed";
        assert_eq!(status(success, passed), Status::Passed);
        assert_eq!(status(success, &format!("skipped: no Go\n{passed}")), Status::Skipped("no Go".into()));
        for (exit, output) in [(killed, passed), (None, passed), (success, "test result: ok. 0 passed")] {
            assert!(matches!(status(exit, output), Status::Failed(_)), "{exit:?} {output}");
        }
    }
}
