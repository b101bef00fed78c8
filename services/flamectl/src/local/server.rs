//! Starts a server on loopback that only this user can read, and that leaves nothing behind.

use std::fs::{self, File, Permissions};
use std::io::{self, BufRead, BufReader};
use std::net::SocketAddr;
use std::os::unix::fs::PermissionsExt;
use std::os::unix::process::CommandExt;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;
use std::{env, thread};

use flamestore_auth::{new_token, token_sha256};
use signal_hook::consts::{SIGHUP, SIGINT, SIGTERM};
use signal_hook::iterator::Signals;
use signal_hook::low_level::emulate_default_handler;
use tempfile::TempDir;

use crate::cli::Connection;
use crate::client::Client;
use crate::failure::{Exit, Failure};
use crate::record::ignored_signals;

const PROGRAM: &str = "flamestore";
const FOLDER_PREFIX: &str = "flamectl-server-";
/// flamectl holds a lock on this file while it uses the folder.
const LOCK_FILE: &str = "lock";
const LOG_FILE: &str = "log";
const READY_POLL: Duration = Duration::from_millis(5);
const END_POLL: Duration = Duration::from_millis(500);
const MAX_READY_POLLS: u32 = 12_000;
/// A large file has only this machine to wait for.
const TIMEOUT: Duration = Duration::from_secs(600);

/// The limits that protect a shared server are off. Paths are relative to the folder.
const FLAGS: [&str; 20] = [
    "-server.attached=true",
    "-server.http-listen-address=127.0.0.1",
    "-server.grpc-listen-address=127.0.0.1",
    "-server.grpc-listen-port=0",
    "-auth.file=credentials.yaml",
    "-log.level=warn",
    "-pyroscopedb.data-path=data",
    "-pyroscopedb.retention-policy-disable=true",
    "-storage.backend=filesystem",
    "-storage.filesystem.dir=bucket",
    "-ingester.log-copy=none",
    "-regressions.enabled=false",
    "-retention-period=0",
    "-source.max-file-bytes=16777216",
    "-validation.reject-older-than=0",
    "-validation.reject-newer-than=0",
    "-validation.max-profile-size-bytes=67108864",
    "-validation.max-profile-stacktrace-samples=1000000",
    "-distributor.push.timeout=10m",
    "-querier.timeout=10m",
];

/// It ends with this value, or with a signal that ends flamectl.
pub(crate) struct PrivateServer {
    /// `None` after a signal.
    running: Arc<Mutex<Option<Running>>>,
    pub(crate) folder: PathBuf,
    pub(crate) url: String,
    pub(crate) token: String,
}

struct Running {
    /// The server ends when its input closes, so also if flamectl is killed.
    child: Child,
    _folder: TempDir,
    _lock: File,
}

impl Drop for Running {
    fn drop(&mut self) {
        let _ = self.child.kill();
        let _ = self.child.wait();
    }
}

/// Returns the server beside flamectl, or else the one on the path.
pub(crate) fn find_program() -> Result<PathBuf, Failure> {
    let beside = env::current_exe().ok().map(|own| own.with_file_name(PROGRAM));
    let path = env::var_os("PATH").unwrap_or_default();
    let on_path = env::split_paths(&path).filter(|folder| folder.is_absolute()).map(|folder| folder.join(PROGRAM));
    beside.into_iter().chain(on_path).find(|program| program.is_file()).ok_or_else(|| {
        let message = "files need the program flamestore, beside flamectl or on the path: the release archive has both";
        Failure::new(Exit::File, message)
    })
}

impl PrivateServer {
    /// The server reads source text from `source_folder`.
    pub(crate) fn start(source_folder: Option<&Path>) -> Result<PrivateServer, Failure> {
        PrivateServer::start_at(0, source_folder)
    }

    /// With the port 0, the system chooses one.
    pub(crate) fn start_at(port: u16, source_folder: Option<&Path>) -> Result<PrivateServer, Failure> {
        let program = find_program()?;
        remove_abandoned_folders();
        let token = new_token().map_err(|error| Failure::new(Exit::File, error.to_string()))?;
        let temporary = format!("the folder for temporary files, {} (TMPDIR)", env::temp_dir().display());
        let (folder, lock) = create_folder(&token).map_err(|error| Failure::file(&temporary, &error))?;
        let path = folder.path().to_owned();
        // Under such a path, the web UI keeps the token for this port. A cookie would go to all ports of the machine.
        let prefix = format!("/local-{}", std::process::id());
        let mut command = Command::new(&program);
        command.args(FLAGS).args([format!("-server.path-prefix={prefix}"), format!("-api.base-url={prefix}")]);
        command.arg(format!("-server.http-listen-port={port}"));
        if let Some(folder) = source_folder {
            command.arg(format!("-source.local-dir={}", folder.display())).arg("-source.installed-libraries=true");
        }
        for (name, _) in env::vars_os().filter(|(name, _)| name.to_string_lossy().starts_with("OTEL_")) {
            command.env_remove(name);
        }
        let log = File::create(path.join(LOG_FILE)).map_err(|error| Failure::file(&temporary, &error))?;
        command.current_dir(&path).process_group(0).stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(log);
        let mut child = command.spawn().map_err(|error| Failure::file(&program.display().to_string(), &error))?;
        let output = child.stdout.take();
        let running = Arc::new(Mutex::new(Some(Running { child, _folder: folder, _lock: lock })));
        let mut server = PrivateServer { running, folder: path, url: String::new(), token };
        server.end_with_signals()?;

        let line = output.and_then(|output| BufReader::new(output).lines().next()?.ok());
        let address: SocketAddr = line.and_then(|line| line.parse().ok()).ok_or_else(|| server.failure())?;
        server.url = format!("http://{address}{prefix}");
        server.wait_until_ready()?;
        Ok(server)
    }

    /// The client ignores the URL, the credentials and the proxy of the user.
    pub(crate) fn client(&self) -> Result<Client, Failure> {
        Client::new(&Connection {
            url: self.url.clone(),
            tenant: None,
            token: Some(self.token.clone()),
            basic_auth: None,
            tls_ca: None,
            tls_cert: None,
            tls_key: None,
            timeout: TIMEOUT,
            is_private: true,
        })
    }

    /// Returns only if the server fails. Otherwise a signal ends flamectl.
    pub(crate) fn wait(&self) -> Failure {
        while self.is_running() {
            thread::sleep(END_POLL);
        }
        self.failure()
    }

    fn end_with_signals(&self) -> io::Result<()> {
        let is_after_nohup = ignored_signals() >> (SIGHUP - 1) & 1 == 1;
        let mut signals = Signals::new([SIGINT, SIGTERM].into_iter().chain((!is_after_nohup).then_some(SIGHUP)))?;
        let running = self.running.clone();
        thread::spawn(move || {
            for signal in signals.forever() {
                // The lock stays held, so that the main thread reports no failure meanwhile.
                let mut running = lock(&running);
                drop(running.take());
                let _ = emulate_default_handler(signal);
            }
        });
        Ok(())
    }

    fn wait_until_ready(&self) -> Result<(), Failure> {
        let client = self.client()?;
        for _ in 0..MAX_READY_POLLS {
            if client.get("/ready").is_ok() {
                return Ok(());
            }
            if !self.is_running() {
                break;
            }
            thread::sleep(READY_POLL);
        }
        Err(self.failure())
    }

    fn is_running(&self) -> bool {
        lock(&self.running).as_mut().is_some_and(|running| matches!(running.child.try_wait(), Ok(None)))
    }

    fn failure(&self) -> Failure {
        let log = fs::read_to_string(self.folder.join(LOG_FILE)).unwrap_or_default();
        let why = match log.trim() {
            "" => "it has given no reason",
            text if text.contains("server.attached") => "it is older than flamectl",
            text => &text[text.ceil_char_boundary(text.len().saturating_sub(1000))..],
        };
        Failure::new(Exit::ServerFailed, format!("the program {PROGRAM} has failed: {why}"))
    }
}

impl Drop for PrivateServer {
    fn drop(&mut self) {
        drop(lock(&self.running).take());
    }
}

fn lock(running: &Mutex<Option<Running>>) -> MutexGuard<'_, Option<Running>> {
    running.lock().unwrap_or_else(PoisonError::into_inner)
}

fn create_folder(token: &str) -> io::Result<(TempDir, File)> {
    let folder = tempfile::Builder::new().prefix(FOLDER_PREFIX).permissions(Permissions::from_mode(0o700)).tempdir()?;
    // The file gets its name only when it is locked, so that no other start takes the folder for abandoned.
    let unnamed = folder.path().join("new-lock");
    let lock = File::create(&unnamed)?;
    lock.lock()?;
    fs::rename(unnamed, folder.path().join(LOCK_FILE))?;
    let sha256 = token_sha256(token);
    let credentials =
        format!("credentials: [{{ name: local, roles: [admin], secrets: [{{ sha256: \"{sha256}\" }}] }}]");
    fs::write(folder.path().join("credentials.yaml"), credentials)?;
    Ok((folder, lock))
}

/// A flamectl that was killed has left its folder.
fn remove_abandoned_folders() {
    let entries = fs::read_dir(env::temp_dir()).into_iter().flatten().flatten();
    for entry in entries.filter(|entry| entry.file_name().to_string_lossy().starts_with(FOLDER_PREFIX)) {
        let lock_file = entry.path().join(LOCK_FILE);
        if lock_file.is_file() && File::open(lock_file).is_ok_and(|lock| lock.try_lock().is_ok()) {
            let _ = fs::remove_dir_all(entry.path());
        }
    }
}
