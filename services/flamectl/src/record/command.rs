//! Runs the command of `flamectl record`, with its signals and its exit code.
//!
//! The command starts as a copy of flamectl that waits for SIGCONT, and executes the program when perf is attached. So even a
//! short program is profiled from its first instruction. The copy does not stop itself: the kernel hangs up on a process group
//! with a stopped member if the shell of that group exits.

use std::ffi::OsString;
use std::io;
use std::os::unix::process::{CommandExt, ExitStatusExt};
use std::process::{Child, Command, ExitStatus, Stdio, exit};
use std::thread;
use std::time::Duration;

use clap::Args;
use flamestore_record::{FirstRecording, Stat, Target, add_with_map_options};
use nix::sys::signal::{SigSet, Signal, kill};
use nix::unistd::Pid;
use signal_hook::consts::{SIGHUP, SIGINT, SIGKILL, SIGPIPE, SIGQUIT, SIGTERM, SIGUSR1, SIGUSR2, SIGWINCH};
use signal_hook::iterator::SignalsInfo;
use signal_hook::iterator::exfiltrator::WithRawSiginfo;
use signal_hook::low_level::emulate_default_handler;

use super::printed::Printed;
use super::system::{OWN_PROGRAM, adopt_orphans, ignored_signals, is_from_kernel};
use super::{POLL, say};
use crate::failure::Failure;

/// Lets the waiting copy execute the command.
const START: Signal = Signal::SIGCONT;
const REQUESTS_TO_END: [i32; 4] = [SIGHUP, SIGINT, SIGQUIT, SIGTERM];

/// Execute a command after SIGCONT, which the caller has blocked.
#[derive(Debug, Args)]
pub(crate) struct Exec {
    #[arg(last = true, required = true)]
    command: Vec<OsString>,
}

/// If the program cannot be executed, the exit codes are those of a shell.
pub(crate) fn exec(Exec { command }: &Exec) -> ! {
    let start = SigSet::from_iter([START]);
    let _ = start.wait();
    let _ = start.thread_unblock();
    let error = Command::new(&command[0]).args(&command[1..]).exec();
    say(&format!("cannot run {}: {error}", command[0].display()));
    exit(if error.kind() == io::ErrorKind::NotFound { 127 } else { 126 })
}

pub(super) struct Signals(SignalsInfo<WithRawSiginfo>);

impl Signals {
    /// Signals that are ignored, as after `nohup`, stay so: a command inherits that. Without a command, SIGINT and SIGTERM
    /// always end the recording.
    pub(super) fn listen(for_command: bool) -> io::Result<Signals> {
        let ignored = ignored_signals();
        let is_heeded = |signal: &i32| ignored >> (signal - 1) & 1 == 0;
        let signals: Vec<i32> = match for_command {
            true => {
                [SIGHUP, SIGINT, SIGQUIT, SIGTERM, SIGUSR1, SIGUSR2, SIGWINCH].into_iter().filter(is_heeded).collect()
            }
            false => [SIGHUP].into_iter().filter(is_heeded).chain([SIGINT, SIGTERM]).collect(),
        };
        SignalsInfo::new(signals).map(Signals)
    }

    /// Whether a request to end has arrived since the last call.
    pub(super) fn has_any(&mut self) -> bool {
        self.0.pending().filter(|info| REQUESTS_TO_END.contains(&info.si_signo)).count() > 0
    }
}

pub(super) struct Launched {
    child: Child,
    pub(super) printed: Option<Printed>,
    /// Whether flamectl was asked to end while the command ran.
    pub(super) is_interrupted: bool,
    _first_recording: Option<FirstRecording>,
}

impl Launched {
    /// Returns a process that waits for [`Launched::run`], or `None` if the command is empty.
    pub(super) fn prepare(
        command: &[OsString],
        target: &Target,
        reads_output: bool,
    ) -> Result<Option<Launched>, Failure> {
        let Some((program, arguments)) = command.split_first() else { return Ok(None) };
        // The processes of a daemon then stay descendants of flamectl.
        adopt_orphans();
        let mut copy = Command::new(OWN_PROGRAM);
        let first_recording = FirstRecording::of(program, arguments, target);
        let options = first_recording.iter().flat_map(|recording| &recording.options);
        let arguments = Vec::from_iter(options.chain(arguments).cloned());
        add_with_map_options(copy.arg0("flamectl").args(["record-exec", "--"]), program, &arguments);
        if reads_output {
            copy.stdout(Stdio::piped());
        }
        // The copy inherits the mask, so it cannot miss the signal.
        let start = SigSet::from_iter([START]);
        let _ = start.thread_block();
        let child = copy.spawn();
        let _ = start.thread_unblock();
        let mut child = child.map_err(|error| Failure::file(OWN_PROGRAM, &error))?;
        while Stat::of(child.id()).is_some_and(|stat| matches!(stat.state, 'R' | 'D')) {
            thread::sleep(Duration::from_millis(1));
        }
        let printed = child.stdout.take().map(Printed::pass_on);
        Ok(Some(Launched { child, printed, is_interrupted: false, _first_recording: first_recording }))
    }

    pub(super) fn pid(&self) -> u32 {
        self.child.id()
    }

    /// Lets the command run to its end, and calls `meanwhile` often. The kernel keeps its CPU time until [`Launched::wait`].
    pub(super) fn run(&mut self, signals: &mut Signals, mut meanwhile: impl FnMut()) -> io::Result<()> {
        let pid = Pid::from_raw(self.pid().cast_signed());
        kill(pid, START)?;
        loop {
            for info in signals.0.pending() {
                self.is_interrupted |= REQUESTS_TO_END.contains(&info.si_signo);
                // The terminal has sent its keys and its size to the command, too. Its hangup reaches only the leader of a session.
                if !is_from_kernel(&info) || info.si_signo == SIGHUP {
                    let _ = kill(pid, Signal::try_from(info.si_signo).ok());
                }
            }
            let has_exited = Stat::of(self.pid()).map(|stat| stat.has_exited());
            if has_exited == Some(true) || (has_exited.is_none() && self.child.try_wait()?.is_some()) {
                return Ok(());
            }
            meanwhile();
            thread::sleep(POLL);
        }
    }

    pub(super) fn wait(&mut self) -> io::Result<ExitStatus> {
        self.child.wait()
    }
}

/// Ends flamectl as the command has ended, but without a core file of its own.
pub(super) fn exit_like(status: ExitStatus) -> ! {
    let signal = status.signal().unwrap_or_default();
    if [SIGHUP, SIGINT, SIGKILL, SIGPIPE, SIGTERM, SIGUSR1, SIGUSR2].contains(&signal) {
        let _ = emulate_default_handler(signal);
    }
    exit(status.code().unwrap_or(128 + signal))
}

impl Drop for Launched {
    /// After a failure of flamectl, no waiting copy must remain.
    fn drop(&mut self) {
        let _ = self.child.kill();
    }
}
