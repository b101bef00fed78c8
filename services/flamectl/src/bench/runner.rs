//! Runs one command at a time, and ends all processes that it has started. It owns the folder for temporary files.

use std::fs::{self, Permissions};
use std::io::{self, Read};
use std::os::unix::fs::PermissionsExt;
use std::os::unix::process::CommandExt;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::mpsc::{self, Receiver, RecvTimeoutError};
use std::time::Duration;
use std::{env, thread};

use flamestore_clock::Clock;
use nix::sys::signal::{Signal, kill, killpg};
use nix::sys::wait::{WaitPidFlag, waitpid};
use nix::unistd::Pid;
use signal_hook::consts::{SIGHUP, SIGINT, SIGQUIT, SIGTERM};
use signal_hook::low_level::emulate_default_handler;
use wait4::{ResUse, Wait4};

use crate::failure::{Exit, Failure};
use crate::record::{adopt_orphans, ignored_signals};

const POLL: Duration = Duration::from_millis(50);
/// A command has this long to clean up after SIGTERM, and its pipes have this long to close.
const GRACE: Duration = Duration::from_secs(3);
/// At least this much of the end of an output is kept.
pub(super) const KEPT_BYTES: usize = 8 << 20;
const QUOTED_LINES: usize = 15;
const QUOTED_LINE_CHARS: usize = 300;

/// A signal that asks flamectl to end. Commands have their own process groups, so they do not get it from the terminal.
pub(super) struct Interrupt(Arc<AtomicUsize>);

impl Interrupt {
    pub(super) fn listen() -> io::Result<Interrupt> {
        let received = Arc::new(AtomicUsize::new(0));
        let is_after_nohup = ignored_signals() >> (SIGHUP - 1) & 1 == 1;
        for signal in [SIGINT, SIGQUIT, SIGTERM].into_iter().chain((!is_after_nohup).then_some(SIGHUP)) {
            signal_hook::flag::register_usize(signal, received.clone(), signal as usize)?;
        }
        Ok(Interrupt(received))
    }

    pub(super) fn check(&self) -> Result<(), Failure> {
        match self.0.load(Ordering::SeqCst) {
            0 => Ok(()),
            _ => Err(Failure::new(Exit::Command, "interrupted")),
        }
    }

    /// A shell stops its script only if the program has ended by the signal.
    pub(super) fn exit_if_received(&self) {
        if self.check().is_err() {
            note!("flamectl: interrupted; the commands have been ended, and their folders removed");
            let _ = emulate_default_handler(self.0.load(Ordering::SeqCst) as i32);
        }
    }
}

/// A command that has succeeded.
pub(super) struct Finished {
    pub(super) wall: Duration,
    /// It includes the processes for which the command has waited.
    pub(super) cpu: Duration,
    pub(super) output: String,
    pub(super) errors: String,
}

/// The longest time of a command, and the option that sets it.
#[derive(Clone, Copy)]
pub(super) struct Timeout {
    pub(super) time: Duration,
    pub(super) option: &'static str,
}

struct Exited {
    usage: io::Result<ResUse>,
    wall: Duration,
}

pub(super) struct Runner<'a> {
    clock: Arc<dyn Clock>,
    pub(super) interrupt: &'a Interrupt,
    folder: PathBuf,
    /// The children that flamectl had at its start, such as the `tee` of `> >(tee log)`.
    inherited: Vec<Pid>,
}

impl<'a> Runner<'a> {
    pub(super) fn new(clock: Arc<dyn Clock>, interrupt: &'a Interrupt) -> Result<Self, Failure> {
        let create = || {
            let mut builder = tempfile::Builder::new();
            builder.prefix("flamectl-bench-").permissions(Permissions::from_mode(0o700));
            let folder = builder.tempdir_in(env::temp_dir().canonicalize()?)?;
            fs::create_dir(folder.path().join("tmp"))?;
            Ok::<_, io::Error>(folder.keep())
        };
        let temporary = format!("the folder for temporary files, {} (TMPDIR)", env::temp_dir().display());
        let folder = create().map_err(|error| Failure::file(&temporary, &error))?;
        // A process that leaves its group then still becomes a child of flamectl.
        adopt_orphans();
        Ok(Runner { clock, interrupt, folder, inherited: children() })
    }

    pub(super) fn clock(&self) -> &dyn Clock {
        &*self.clock
    }

    pub(super) fn folder(&self) -> &Path {
        &self.folder
    }

    /// Fails unless the command succeeds in time. `what` names it in the message.
    pub(super) fn run(&self, command: &mut Command, what: &str, timeout: Timeout) -> Result<Finished, Failure> {
        self.interrupt.check()?;
        // A command that is killed cannot remove its own temporary files.
        command.env("TMPDIR", self.folder.join("tmp"));
        command.process_group(0).stdin(Stdio::null()).stdout(Stdio::piped()).stderr(Stdio::piped());
        let failed = |why: String| Failure::new(Exit::Command, format!("{what} {why}"));
        let started = self.clock.monotonic_nanos();
        let mut child = command.spawn().map_err(|error| failed(format!("cannot start: {error}")))?;
        let leader = Pid::from_raw(child.id().cast_signed());
        let pipes = [child.stdout.take().map(read_end), child.stderr.take().map(read_end)];
        let exit = self.await_exit(child, started);
        let exited = self.watch(leader, &exit, started, timeout.time);
        if exited.is_none() {
            let _ = killpg(leader, Signal::SIGTERM);
            let _ = exit.recv_timeout(GRACE);
        }
        let _ = killpg(leader, Signal::SIGKILL);
        self.end_orphans();
        self.interrupt.check()?;

        let [output, errors] = pipes.map(|pipe| pipe.and_then(|it| it.recv_timeout(GRACE).ok()).unwrap_or_default());
        let why = match exited {
            Some(Exited { usage: Ok(ResUse { status, rusage }), wall }) if status.success() => {
                return Ok(Finished { wall, cpu: rusage.utime + rusage.stime, output, errors });
            }
            Some(Exited { usage: Ok(ResUse { status, .. }), .. }) => format!("has failed ({status})"),
            Some(Exited { usage: Err(error), .. }) => format!("cannot be awaited: {error}"),
            None => format!("has not ended within {:?} ({})", timeout.time, timeout.option),
        };
        Err(failed(format!("{why}{}{}", last_lines(&output), last_lines(&errors))))
    }

    /// A thread that blocks gets the time of the exit more exactly than a poll.
    fn await_exit(&self, child: Child, started: u64) -> Receiver<Exited> {
        let (sender, receiver) = mpsc::sync_channel(1);
        let clock = self.clock.clone();
        thread::spawn(move || {
            let usage = child.wait4();
            let _ = sender.send(Exited { usage, wall: clock.since(started) });
        });
        receiver
    }

    /// Returns `None` after the timeout or an interrupt.
    fn watch(&self, leader: Pid, exit: &Receiver<Exited>, started: u64, timeout: Duration) -> Option<Exited> {
        while self.interrupt.check().is_ok() && self.clock.since(started) < timeout {
            match exit.recv_timeout(POLL) {
                Err(RecvTimeoutError::Timeout) => {}
                exited => return exited.ok(),
            }
            // A script may wait until the id of a server that it has stopped is gone.
            for orphan in children().into_iter().filter(|pid| *pid != leader) {
                let _ = waitpid(orphan, Some(WaitPidFlag::WNOHANG));
            }
        }
        None
    }

    /// They would disturb the next run. The children of each become children of flamectl in turn.
    fn end_orphans(&self) {
        let is_killed = |pid: &Pid| !self.inherited.contains(pid) && kill(*pid, Signal::SIGKILL).is_ok();
        while let Some(orphan) = children().into_iter().find(is_killed) {
            let _ = waitpid(orphan, None);
        }
    }
}

impl Drop for Runner<'_> {
    fn drop(&mut self) {
        remove_folder(&self.folder);
    }
}

/// Go, for example, makes the folders of its modules read-only.
pub(super) fn remove_folder(folder: &Path) {
    if fs::remove_dir_all(folder).is_ok() || !folder.exists() {
        return;
    }
    let _ = Command::new("chmod").args(["-R", "u+rwX"]).arg(folder).output();
    if let Err(error) = fs::remove_dir_all(folder) {
        note!("flamectl: warning: {} cannot be removed: {error}", folder.display());
    }
}

/// The list is empty without Linux's `/proc`.
fn children() -> Vec<Pid> {
    let threads = fs::read_dir("/proc/self/task").into_iter().flatten().flatten();
    let lists = String::from_iter(threads.filter_map(|it| fs::read_to_string(it.path().join("children")).ok()));
    lists.split_whitespace().filter_map(|pid| pid.parse().ok()).map(Pid::from_raw).collect()
}

/// Reads a pipe in a thread, and sends the end of its text.
fn read_end(mut pipe: impl Read + Send + 'static) -> Receiver<String> {
    let (sender, receiver) = mpsc::sync_channel(1);
    thread::spawn(move || {
        let mut kept = Vec::new();
        while pipe.by_ref().take(KEPT_BYTES as u64).read_to_end(&mut kept).is_ok_and(|bytes| bytes == KEPT_BYTES) {
            kept.drain(..kept.len() - KEPT_BYTES);
        }
        let _ = sender.send(String::from_utf8_lossy(&kept).into_owned());
    });
    receiver
}

/// Returns the end of an output, with each line indented on a new one.
pub(super) fn last_lines(text: &str) -> String {
    let lines = Vec::from_iter(text.trim_end().lines().rev().take(QUOTED_LINES));
    let indented = |line: &&str| String::from_iter("\n  ".chars().chain(line.chars().take(QUOTED_LINE_CHARS)));
    lines.iter().rev().map(indented).collect()
}
