//! Runs a third-party server as a process that ends with the test.

use std::fs::File;
use std::net::{SocketAddr, TcpStream};
use std::path::Path;
use std::process::{Child, Command, Stdio};
use std::thread;
use std::time::Duration;

use tempfile::TempDir;

use crate::ports::ReservedPort;

/// Time limit for a server to listen. Keycloak builds itself at its first start, which takes minutes on a busy machine.
const START_TRIES: u32 = 6000;
const START_PAUSE: Duration = Duration::from_millis(100);

/// A running server with a separate directory.
pub struct Process {
    child: Child,
    port: ReservedPort,
    dir: TempDir,
}

impl Process {
    /// Starts a server. `command` gets its address and directory. Returns when the server accepts connections.
    pub fn start(command: impl Fn(SocketAddr, &TempDir) -> Command) -> Process {
        let dir = tempfile::tempdir().expect("a directory for the store");
        let port = ReservedPort::reserve();
        let addr = port.addr();
        let log = File::create(dir.path().join("log")).expect("a log file");
        let child = command(addr, &dir)
            .stdin(Stdio::null())
            .stdout(log.try_clone().expect("a second handle of the log"))
            .stderr(log)
            .spawn()
            .expect("the store starts");
        let mut process = Process { child, port, dir };
        for _ in 0..START_TRIES {
            if TcpStream::connect(addr).is_ok() {
                return process;
            }
            let ended = process.child.try_wait().ok().flatten();
            assert!(ended.is_none(), "the store ended with {ended:?}:\n{}", process.log());
            thread::sleep(START_PAUSE);
        }
        panic!("the store does not listen after {:?}:\n{}", START_PAUSE * START_TRIES, process.log());
    }

    pub fn addr(&self) -> SocketAddr {
        self.port.addr()
    }

    pub fn dir(&self) -> &Path {
        self.dir.path()
    }

    fn log(&self) -> String {
        std::fs::read_to_string(self.dir.path().join("log")).unwrap_or_default()
    }
}

impl Drop for Process {
    fn drop(&mut self) {
        let _ = self.child.kill();
        let _ = self.child.wait();
    }
}
