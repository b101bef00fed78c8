//! Profiles Python with py-spy. It writes its samples only when it ends, so each interval has its own run.

use std::collections::HashMap;
use std::io::{BufRead, BufReader, Read};
use std::process::Command;
use std::sync::Arc;
use std::thread::JoinHandle;
use std::time::Duration;

use crate::account::Account;
use crate::problem::{Problem, Reason};
use crate::process::{Process, Runtime};
use crate::session::{Profiler, Taken};
use crate::stacks::{Location, Stacks};
use crate::target::ProfileKind;
use crate::tool::{Tool, summary};

const MAX_OUTPUT_BYTES: u64 = 64 << 20;
/// If the recorder is killed, py-spy ends this long after the interval.
const GRACE: Duration = Duration::from_secs(5);

pub(crate) struct PySpy {
    process: Process,
    interval: Duration,
    account: Account,
    run: Option<(Tool, JoinHandle<Stacks>)>,
}

impl PySpy {
    pub(crate) fn start(process: Process, interval: Duration) -> Result<PySpy, Problem> {
        let run = Some(run(process, interval)?);
        Ok(PySpy { process, interval, account: Account::open(process), run })
    }
}

fn run(process: Process, interval: Duration) -> Result<(Tool, JoinHandle<Stacks>), Problem> {
    let mut command = Command::new("py-spy");
    command.args(["record", "--nonblocking", "--rate=99", "--format=raw", "--full-filenames", "--output=/dev/stdout"]);
    command.arg(format!("--pid={}", process.pid)).arg(format!("--duration={}", (interval + GRACE).as_secs()));
    let mut tool = Tool::start(&mut command, "install it with `pip install py-spy`")?;
    let samples = tool.read(read)?;
    Ok((tool, samples))
}

impl Profiler for PySpy {
    fn is_running(&mut self) -> bool {
        self.account.update();
        self.run.as_mut().is_some_and(|(tool, _)| tool.is_running())
    }

    fn take(&mut self, is_last: bool) -> Result<Taken, Problem> {
        let has_failed = !self.is_running();
        let next = if is_last || has_failed { None } else { Some(run(self.process, self.interval)?) };
        let Some((mut tool, samples)) = std::mem::replace(&mut self.run, next) else { return Ok(Taken::default()) };
        tool.interrupt();
        tool.end();
        let mut samples = samples.join().unwrap_or_default();
        // py-spy also fails if the process has executed another program.
        let has_left = self.process.runtime().is_ok_and(|runtime| runtime != Runtime::Python);
        if samples.is_empty() && has_failed && self.process.is_alive() && !has_left {
            return Err(failure(&tool.messages(), self.process.pid));
        }
        self.account.settle(&mut samples, 0);
        Ok(Taken { profiles: vec![(ProfileKind::Cpu, samples)], problems: Vec::new() })
    }
}

fn failure(messages: &str, pid: u32) -> Problem {
    let lower = messages.to_lowercase();
    if lower.contains("permission denied") || lower.contains("operation not permitted") {
        let message = "py-spy may not read the process: record as root or with CAP_SYS_PTRACE, or as its user after \
                       `sysctl kernel.yama.ptrace_scope=0`";
        return Problem::new(Reason::Permission, message);
    }
    Problem::new(Reason::Profiler, format!("py-spy failed: {}", summary(messages, pid)))
}

/// Reads lines like `main (app.py:7);work (app.py:3) 12`, which stand between the messages of py-spy.
fn read(output: &mut dyn Read) -> Stacks {
    let (mut stacks, mut locations) = (Stacks::cpu(), HashMap::<String, Arc<Location>>::new());
    for line in BufReader::new(output.take(MAX_OUTPUT_BYTES)).split(b'\n').map_while(Result::ok) {
        let line = String::from_utf8_lossy(&line);
        let Some((stack, count)) = line.rsplit_once(' ').filter(|_| !line.starts_with("py-spy>")) else { continue };
        let Ok(count) = count.parse::<u32>() else { continue };
        let known = |frame: &str| locations.entry(frame.to_owned()).or_insert_with(|| location(frame)).clone();
        stacks.add(stack.rsplit(';').map(known).collect(), count.into());
    }
    stacks
}

fn location(frame: &str) -> Arc<Location> {
    let Some((function, place)) = frame.strip_suffix(')').and_then(|frame| frame.split_once(" (")) else {
        return Location::named(if frame.is_empty() { "[no Python frame]" } else { frame });
    };
    let with_line = place.rsplit_once(':').and_then(|(file, line)| Some((file, line.parse().ok()?)));
    let (file, line) = with_line.unwrap_or((place, 0));
    Location::new(function, file, line)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn messages_are_no_samples_and_frames_have_files_and_lines() {
        let output = "py-spy> Sampling\n\n<module> (/a (b)/x.py:6);f (<string>) 192\npy-spy> Samples: 192 Errors: 3\n";
        let mut wanted = Stacks::cpu();
        wanted.add(vec![Location::new("f", "<string>", 0), Location::new("<module>", "/a (b)/x.py", 6)], 192);
        assert_eq!(read(&mut output.as_bytes()).encode(), wanted.encode());
    }
}
