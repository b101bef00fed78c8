//! Sends diagnostic commands to HotSpot through its attach socket. `jcmd` does the same, but is a JVM that must start each time.

use std::fs::{self, File, Permissions};
use std::io::{self, Read, Write};
use std::os::fd::AsRawFd;
use std::os::unix::fs::{FileTypeExt, MetadataExt, PermissionsExt};
use std::os::unix::net::UnixStream;
use std::path::PathBuf;
use std::time::Duration;

use nix::sys::signal::{Signal, kill};
use nix::unistd::Pid;

use crate::problem::{Problem, Reason};
use crate::process::{self, Process, open_regular};
use crate::tool::{summary, wait_for};

const SOCKET_TIMEOUT: Duration = Duration::from_secs(5);
const COMMAND_TIMEOUT: Duration = Duration::from_secs(20);
/// The limit of an answer, and of a file that a command has written.
const MAX_ANSWER_BYTES: u64 = 32 << 20;

pub(crate) struct Jvm {
    pub(super) process: Process,
    /// Its `/tmp`. The handle outlasts the process, so the last recording can be read in a container, too.
    tmp: File,
    /// Its id in its container.
    pub(super) inner_pid: u32,
    user: u32,
}

/// Removes its file when it is dropped.
pub(super) struct Created(PathBuf);

impl Drop for Created {
    fn drop(&mut self) {
        let _ = fs::remove_file(&self.0);
    }
}

impl Jvm {
    pub(crate) fn open(process: Process) -> Result<Jvm, Problem> {
        let failed = |error| Problem::io("open /tmp of the JVM", &error);
        Ok(Jvm {
            process,
            tmp: File::open(process.path("root/tmp/.")).map_err(failed)?,
            inner_pid: process::inner_pid(process.pid),
            user: fs::metadata(process.path("")).map_err(failed)?.uid(),
        })
    }

    /// Makes it accept commands. A JVM that does not open its socket prints its threads instead, so `was_ignored` keeps it from
    /// being asked again.
    pub(crate) fn attach(&self, was_ignored: &mut bool) -> Result<(), Problem> {
        let Jvm { process, inner_pid, .. } = *self;
        if self.connect().is_ok() {
            return Ok(());
        }
        let options = [process.list("cmdline"), process.list("environ")].concat();
        if *was_ignored || options.iter().any(|option| option.contains("-XX:+DisableAttachMechanism")) {
            return Err(Problem::new(
                Reason::Permission,
                "the JVM does not open its attach socket: remove -XX:+DisableAttachMechanism",
            ));
        }
        // With this file, SIGQUIT makes HotSpot open its socket. It would end any other process, and a JVM that is still starting.
        let _request = self.create(&format!(".attach_pid{inner_pid}"), "")?;
        if !self.handles_sigquit() {
            return Err(Problem::new(Reason::Profiler, "the process is no HotSpot JVM, or has not started it yet"));
        }
        let asked = kill(Pid::from_raw(process.pid.cast_signed()), Signal::SIGQUIT);
        asked.map_err(|errno| Problem::io("signal the JVM", &errno.into()))?;
        *was_ignored = !wait_for(SOCKET_TIMEOUT, || self.connect().is_ok() || !process.is_alive());
        Ok(())
    }

    pub(super) fn handles_sigquit(&self) -> bool {
        let process = self.process;
        let caught = process::status(process.pid, "SigCgt").and_then(|mask| u64::from_str_radix(&mask, 16).ok());
        // With -Xrs the handler is that of the program, and the JVM opens its socket unasked.
        caught.is_some_and(|mask| mask >> (Signal::SIGQUIT as u32 - 1) & 1 == 1)
            && !process.list("cmdline").iter().any(|option| option == "-Xrs")
            && self.has_thread(|name| name == "Signal Dispatch")
            && self.has_thread(|name| name == "VM Periodic Tas")
            && process.is_alive()
    }

    pub(super) fn has_thread(&self, is_wanted: impl Fn(&str) -> bool) -> bool {
        self.process.threads().into_iter().filter_map(|id| self.process.thread(id)).any(|stat| is_wanted(&stat.name))
    }

    /// Returns our path of a file in `/tmp` of the JVM.
    pub(super) fn tmp(&self, name: &str) -> PathBuf {
        PathBuf::from(format!("/proc/self/fd/{}/{name}", self.tmp.as_raw_fd()))
    }

    pub(super) fn create(&self, name: &str, text: &str) -> Result<Created, Problem> {
        let created = Created(self.tmp(name));
        let _ = fs::remove_file(&created.0);
        let write = |mut file: File| {
            file.set_permissions(Permissions::from_mode(0o644))?;
            file.write_all(text.as_bytes())
        };
        File::create_new(&created.0)
            .and_then(write)
            .map_err(|error| Problem::io("write to /tmp of the JVM", &error))?;
        Ok(created)
    }

    /// Reads and removes a file in `/tmp` of the JVM.
    pub(super) fn take_file(&self, name: &str) -> io::Result<Vec<u8>> {
        let file = Created(self.tmp(name));
        let mut bytes = Vec::new();
        open_regular(&file.0)?.take(MAX_ANSWER_BYTES).read_to_end(&mut bytes)?;
        Ok(bytes)
    }

    /// Like [`Jvm::take_file`], for a file in a folder of whose name only the start is known.
    pub(super) fn take_file_in(&self, folder: &str, start: &str) -> io::Result<Vec<u8>> {
        let mut names = fs::read_dir(self.tmp(folder))?.filter_map(|entry| entry.ok()?.file_name().into_string().ok());
        let name = names.find(|name| name.starts_with(start)).ok_or(io::ErrorKind::NotFound)?;
        self.take_file(&format!("{folder}/{name}"))
    }

    fn connect(&self) -> io::Result<UnixStream> {
        let path = self.tmp(&format!(".java_pid{}", self.inner_pid));
        let socket = fs::symlink_metadata(&path)?;
        if !socket.file_type().is_socket() || socket.uid() != self.user {
            return Err(io::Error::other("its socket belongs to another user"));
        }
        UnixStream::connect(path)
    }

    /// Returns what the command prints.
    pub(super) fn command(&self, line: &str) -> Result<String, Problem> {
        let exchange = |mut socket: UnixStream| {
            socket.set_read_timeout(Some(COMMAND_TIMEOUT))?;
            // The version of the protocol, the operation, and its three arguments.
            socket.write_all(["1", "jcmd", line, "", "", ""].join("\0").as_bytes())?;
            let mut answer = Vec::new();
            socket.take(MAX_ANSWER_BYTES).read_to_end(&mut answer)?;
            Ok(String::from_utf8_lossy(&answer).into_owned())
        };
        let answer = self.connect().and_then(exchange).map_err(|error| Problem::io("attach to the JVM", &error))?;
        // The first line is a status.
        Ok(answer.split_once('\n').map_or("", |(_, text)| text).to_owned())
    }

    pub(super) fn summary(&self, answer: &str) -> String {
        summary(answer, self.process.pid)
    }
}
