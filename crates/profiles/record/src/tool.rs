//! Runs a profiler as a child process, without a shell.

use std::collections::BTreeSet;
use std::io::{self, Read};
use std::os::unix::process::CommandExt;
use std::process::{Child, Command, Stdio};
use std::sync::Arc;
use std::thread::{self, JoinHandle};
use std::time::Duration;

use nix::sys::signal::{Signal, kill};
use nix::unistd::Pid;
use parking_lot::Mutex;

use crate::problem::{Problem, Reason};
use crate::recorder::spawn;

const MAX_MESSAGE_BYTES: usize = 8 << 10;
const POLL: Duration = Duration::from_millis(5);
/// The time that a profiler has to start or to end.
pub(crate) const PATIENCE: Duration = Duration::from_secs(10);

/// The process groups of the profilers of all targets.
static GROUPS: Mutex<BTreeSet<u32>> = Mutex::new(BTreeSet::new());

pub(crate) fn is_tool_group(group: u32) -> bool {
    GROUPS.lock().contains(&group)
}

/// Dropping it kills the profiler.
pub(crate) struct Tool {
    pub(crate) child: Child,
    messages: Arc<Mutex<Vec<u8>>>,
    listener: Option<JoinHandle<()>>,
}

impl Tool {
    /// `install` tells how to get the program.
    pub(crate) fn start(command: &mut Command, install: &str) -> Result<Tool, Problem> {
        let name = command.get_program().to_string_lossy().into_owned();
        // In a group of its own, it does not get the Ctrl-C of the terminal before its last samples are read.
        command.process_group(0).env("LC_ALL", "C").env_remove("RUST_BACKTRACE");
        command.stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(Stdio::piped());
        // The lock keeps a search from finding the profiler before its group is known.
        let mut groups = GROUPS.lock();
        let child = command.spawn();
        groups.extend(child.iter().map(Child::id));
        drop(groups);
        let child = child.map_err(|error| match error.kind() {
            // The search of PATH fails with the second one if a folder in it is closed to the user.
            io::ErrorKind::NotFound | io::ErrorKind::PermissionDenied => {
                Problem::new(Reason::Tool, format!("{name} is not in PATH: {install}"))
            }
            _ => Problem::io(&format!("start {name}"), &error),
        })?;
        let mut tool = Tool { child, messages: Arc::default(), listener: None };
        let stderr = tool.child.stderr.take();
        let messages = tool.messages.clone();
        let listen = move || {
            let (Some(mut stderr), mut buffer) = (stderr, [0; 1024]) else { return };
            while let Ok(count @ 1..) = stderr.read(&mut buffer) {
                let mut messages = messages.lock();
                let room = MAX_MESSAGE_BYTES - messages.len();
                messages.extend_from_slice(&buffer[..count.min(room)]);
            }
        };
        tool.listener = Some(spawn("record-stderr", listen).map_err(|error| Problem::io("start a thread", &error))?);
        Ok(tool)
    }

    /// Reads the standard output in a thread.
    pub(crate) fn read<T: Default + Send + 'static>(
        &mut self,
        read: impl FnOnce(&mut dyn Read) -> T + Send + 'static,
    ) -> Result<JoinHandle<T>, Problem> {
        let stdout = self.child.stdout.take();
        spawn("record-stdout", move || stdout.map(|mut stdout| read(&mut stdout)).unwrap_or_default())
            .map_err(|error| Problem::io("start a thread", &error))
    }

    /// The start of the standard error.
    pub(crate) fn messages(&self) -> String {
        String::from_utf8_lossy(&self.messages.lock()).into_owned()
    }

    pub(crate) fn is_running(&mut self) -> bool {
        matches!(self.child.try_wait(), Ok(None))
    }

    pub(crate) fn interrupt(&mut self) {
        if self.is_running() {
            let _ = kill(Pid::from_raw(self.child.id().cast_signed()), Signal::SIGINT);
        }
    }

    /// Closes the input, and waits for the end and the last messages. Kills a profiler that takes too long.
    pub(crate) fn end(&mut self) {
        drop(self.child.stdin.take());
        wait_for(PATIENCE, || !self.is_running());
        let _ = self.child.kill();
        wait_for(Duration::from_secs(1), || self.listener.as_ref().is_none_or(JoinHandle::is_finished));
    }

    /// Waits until the messages have a text. Returns false if the profiler ends first, or takes too long.
    pub(crate) fn says(&mut self, text: &str) -> bool {
        wait_for(PATIENCE, || self.messages().contains(text) || !self.is_running()) && self.is_running()
    }
}

impl Drop for Tool {
    fn drop(&mut self) {
        let _ = self.child.kill();
        let _ = self.child.wait();
        GROUPS.lock().remove(&self.child.id());
    }
}

/// Returns whether the condition came true in time.
pub(crate) fn wait_for(timeout: Duration, mut condition: impl FnMut() -> bool) -> bool {
    (0..timeout.as_millis() / POLL.as_millis()).any(|_| {
        condition() || {
            thread::sleep(POLL);
            false
        }
    })
}

/// Returns the start of a profiler's messages as one line, without the id of the process.
pub(crate) fn summary(messages: &str, pid: u32) -> String {
    let words: Vec<&str> = messages.split_whitespace().collect();
    match words.join(" ").replace(&pid.to_string(), "PID") {
        none if none.is_empty() => "it ended without a message".into(),
        line => line.chars().take(300).collect(),
    }
}
