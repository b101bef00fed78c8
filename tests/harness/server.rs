//! Runs a real server process with separate directories and ports.

use std::fs::{self, File};
use std::net::SocketAddr;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, ExitStatus, Stdio};
use std::thread;
use std::time::Duration;

use tempfile::TempDir;
use ureq::tls::TlsConfig;

use crate::cgroup::MemoryGroup;
use crate::client::Client;
use crate::programs::binary;
use crate::run::signal;
use crate::until;

/// Flags that make a server listen on free loopback ports.
pub const LOOPBACK: [&str; 4] = [
    "-server.http-listen-address=127.0.0.1",
    "-server.http-listen-port=0",
    "-server.grpc-listen-address=127.0.0.1",
    "-server.grpc-listen-port=0",
];

/// Timeouts that a slow machine does not reach. They replace those of a configuration file, so a test of a timeout
/// sets its flag.
const LONG_TIMEOUTS: [&str; 5] = [
    "-distributor.push.timeout=1m",
    "-querier.timeout=5m",
    "-server.http-read-header-timeout=5m",
    "-server.http-read-timeout=5m",
    "-server.http-write-timeout=5m",
];
/// With this among its flags, a server keeps the timeouts of the product. It is for tests of overload and of stalled
/// processes, and does not reach the server.
pub const DEFAULT_TIMEOUTS: &str = "-test.default-timeouts";

/// Time limit for a server to report its address and to be ready: two minutes, for busy machines.
const START_TRIES: u32 = 2400;
const START_PAUSE: Duration = Duration::from_millis(50);

/// A running `flamestore`. Dropping it kills the process and removes its data.
pub struct Server {
    dir: TempDir,
    program: PathBuf,
    flags: Vec<String>,
    environment: Vec<(String, String)>,
    child: Child,
    http: SocketAddr,
    grpc: SocketAddr,
    has_tls: bool,
    starts: u32,
    /// This field is dropped after the process has ended, because a group in use cannot be removed.
    group: Option<MemoryGroup>,
}

impl Server {
    /// Starts a server with a new directory and free ports. Returns when it is ready.
    pub fn start(flags: &[&str]) -> Server {
        Self::start_with(flags, &[])
    }

    pub fn start_with(flags: &[&str], environment: &[(&str, &str)]) -> Server {
        Self::start_in(tempfile::tempdir().expect("a directory for the server"), None, flags, environment)
    }

    /// Starts a server with this directory. If there is a group, each of its processes runs in it.
    pub fn start_in(dir: TempDir, group: Option<MemoryGroup>, flags: &[&str], environment: &[(&str, &str)]) -> Server {
        Self::start_program(binary(), dir, group, flags, environment)
    }

    pub fn start_program(
        program: PathBuf,
        dir: TempDir,
        group: Option<MemoryGroup>,
        flags: &[&str],
        environment: &[(&str, &str)],
    ) -> Server {
        let flags: Vec<String> = flags.iter().map(|f| (*f).to_owned()).collect();
        let environment: Vec<_> = environment.iter().map(|(k, v)| ((*k).to_owned(), (*v).to_owned())).collect();
        let child = spawn(command(&program, group.as_ref()), dir.path(), &flags, &environment, 0);
        let unset = SocketAddr::from(([127, 0, 0, 1], 0));
        let mut server = Server {
            dir,
            program,
            flags,
            environment,
            child,
            http: unset,
            grpc: unset,
            has_tls: false,
            starts: 1,
            group,
        };
        server.wait_until_ready();
        server
    }

    /// Returns a client of the HTTP port. If that has TLS, the client accepts any certificate.
    pub fn client(&self) -> Client {
        match self.has_tls {
            true => Client::over_tls(
                &format!("https://{}", self.http),
                TlsConfig::builder().disable_verification(true).build(),
            ),
            false => Client::new(&format!("http://{}", self.http)),
        }
    }

    pub fn admin(&self) -> Option<SocketAddr> {
        logged_address(&self.log(), "admin port", "admin")
    }

    /// Returns the addresses of the separate ports for OTLP.
    pub fn otlp(&self) -> Vec<SocketAddr> {
        self.log().lines().filter_map(|line| logged_address(line, "listening for OTLP", "otlp")).collect()
    }

    pub fn http(&self) -> SocketAddr {
        self.http
    }

    pub fn grpc(&self) -> SocketAddr {
        self.grpc
    }

    pub fn bucket(&self) -> PathBuf {
        self.dir.path().join("bucket")
    }

    pub fn local(&self) -> PathBuf {
        self.dir.path().join("local")
    }

    pub fn group(&self) -> Option<&MemoryGroup> {
        self.group.as_ref()
    }

    pub fn pid(&self) -> u32 {
        self.child.id()
    }

    /// Returns a memory figure of the process in bytes: `VmRSS` is the current size, `VmHWM` the peak.
    pub fn memory_bytes(&self, field: &str) -> u64 {
        let status = fs::read_to_string(format!("/proc/{}/status", self.pid())).expect("the server's status");
        let line = status.lines().find_map(|l| l.strip_prefix(field)?.strip_prefix(':')).expect(field);
        line.trim().trim_end_matches(" kB").parse::<u64>().expect("kB") * 1024
    }

    /// Kills the process with SIGKILL. Returns another status if it had already ended for another reason.
    pub fn kill(&mut self) -> ExitStatus {
        self.child.kill().expect("cannot kill the server");
        self.child.wait().expect("the server's end can be waited for")
    }

    /// Kills the process and deletes its data folder.
    pub fn lose_disk(&mut self) {
        self.kill();
        fs::remove_dir_all(self.local()).expect("the data folder");
    }

    /// Stops the process with SIGTERM and waits for its end.
    pub fn stop(&mut self) {
        signal(self.pid(), "TERM");
        let status = self.child.wait().expect("the server's end can be waited for");
        assert!(status.success(), "the server ended with {status}:\n{}", self.log());
    }

    /// Whether the process has ended.
    pub fn has_ended(&mut self) -> bool {
        matches!(self.child.try_wait(), Ok(Some(_)))
    }

    /// Restarts the process with the same data, on new ports. It uses the flags and the program that were set last.
    pub fn start_again(&mut self) {
        self.start_again_with(&[]);
    }

    pub fn start_again_with(&mut self, environment: &[(&str, &str)]) {
        self.environment = environment.iter().map(|(k, v)| ((*k).to_owned(), (*v).to_owned())).collect();
        let command = command(&self.program, self.group.as_ref());
        self.child = spawn(command, self.dir.path(), &self.flags, &self.environment, self.starts);
        self.starts += 1;
        self.wait_until_ready();
    }

    /// Restarts the process, which must refuse to start. Returns its log.
    pub fn fail_to_start(&mut self) -> String {
        let command = command(&self.program, self.group.as_ref());
        self.child = spawn(command, self.dir.path(), &self.flags, &self.environment, self.starts);
        self.starts += 1;
        until("the end of the process", || self.has_ended().then_some(()).ok_or_else(|| self.log()));
        assert!(!self.child.wait().expect("a status").success(), "{}", self.log());
        self.log()
    }

    /// Sets the program for the next start.
    pub fn set_program(&mut self, program: PathBuf) {
        self.program = program;
    }

    /// Sets the memory cgroup for the next start. The process must have ended.
    pub fn set_group(&mut self, group: Option<MemoryGroup>) {
        self.group = group;
    }

    /// Replaces the flags for the next start.
    pub fn set_flags(&mut self, flags: Vec<String>) {
        self.flags = flags;
    }

    /// Returns the log since the last start.
    pub fn log(&self) -> String {
        fs::read_to_string(log_path(self.dir.path(), self.starts - 1)).unwrap_or_default()
    }

    /// Waits for a text in the log. The server writes its log in the background, so a line can follow its effect.
    #[track_caller]
    pub fn wait_for_log(&self, text: &str) {
        until(&format!("{text:?} in the log"), || self.log().contains(text).then_some(()).ok_or_else(|| self.log()));
    }

    fn wait_until_ready(&mut self) {
        for _ in 0..START_TRIES {
            let log = self.log();
            let listening = |key| logged_address(&log, "listening", key);
            if let (Some(http), Some(grpc)) = (listening("http"), listening("grpc")) {
                self.http = http;
                self.grpc = grpc;
                self.has_tls = log.contains(" http_tls=true");
                // The HTTP port may require a client certificate.
                let probe = self.admin().map_or_else(|| self.client(), |admin| Client::new(&format!("http://{admin}")));
                // Tests read the lines of the start, which are all in the log before this one.
                if log.contains("msg=\"ready\"") && probe.get("/ready").is_ok_and(|body| body.trim() == "ready") {
                    return;
                }
            }
            assert!(!self.has_ended(), "the server ended instead of starting:\n{}", self.log());
            thread::sleep(START_PAUSE);
        }
        panic!("the server is not ready after {:?}:\n{}", START_PAUSE * START_TRIES, self.log());
    }
}

impl Drop for Server {
    fn drop(&mut self) {
        let _ = self.child.kill();
        let _ = self.child.wait();
    }
}

/// Returns the address for a key such as `http` in the first log line with this message.
fn logged_address(log: &str, message: &str, key: &str) -> Option<SocketAddr> {
    let line =
        log.lines().find(|l| l.contains(&format!("msg={message}")) || l.contains(&format!("msg=\"{message}")))?;
    let rest = line.split_once(&format!(" {key}="))?.1;
    rest.split([' ', '"']).find(|w| !w.is_empty())?.parse().ok()
}

fn log_path(dir: &Path, start: u32) -> PathBuf {
    dir.join(format!("log.{start}"))
}

fn command(program: &Path, group: Option<&MemoryGroup>) -> Command {
    group.map_or_else(|| Command::new(program), |group| group.command(program))
}

fn spawn(mut command: Command, dir: &Path, flags: &[String], environment: &[(String, String)], start: u32) -> Child {
    let log = File::create(log_path(dir, start)).expect("a log file");
    if !flags.iter().any(|flag| flag == DEFAULT_TIMEOUTS) {
        command.args(LONG_TIMEOUTS);
    }
    command
        .args(LOOPBACK)
        .arg("-storage.backend=filesystem")
        .arg(format!("-storage.filesystem.dir={}", dir.join("bucket").display()))
        .arg(format!("-pyroscopedb.data-path={}", dir.join("local").display()))
        .args(flags.iter().filter(|flag| *flag != DEFAULT_TIMEOUTS))
        .envs(environment.iter().cloned())
        .stdin(Stdio::null())
        .stdout(log.try_clone().expect("a second handle of the log"))
        .stderr(log)
        .spawn()
        .expect("the server starts")
}
