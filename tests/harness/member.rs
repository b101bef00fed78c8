//! Processes of a cluster on this machine with a shared bucket.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

use tempfile::TempDir;

use crate::programs::{binary, built};
use crate::server::Server;

/// A process with one or more roles.
pub struct Member {
    pub name: String,
    pub server: Server,
    flags: Vec<String>,
}

impl Member {
    /// Starts a process that joins the other ones. Returns when it is ready. A single role runs as its own program, in
    /// a folder without the other programs.
    pub fn start(name: &str, roles: &str, flags: &[String], others: &[Member]) -> Member {
        if roles == "all" || roles.contains(',') {
            return Self::start_as(binary(), name, roles, flags, others);
        }
        let dir = tempfile::tempdir().expect("a directory");
        let file = format!("flamestore-{roles}");
        let program = dir.path().join(&file);
        if fs::hard_link(built(&file), &program).is_err() {
            // A copy by this process could still be open in the child of another test, and could then not be started.
            assert!(Command::new("cp").arg(built(&file)).arg(&program).status().expect("cp runs").success());
        }
        Self::start_in(dir, program, name, flags.to_vec(), &[], others)
    }

    /// Starts a `flamestore` program with `-target`.
    pub fn start_as(program: PathBuf, name: &str, roles: &str, flags: &[String], others: &[Member]) -> Member {
        let flags = [flags, &[format!("-target={roles}")]].concat();
        Self::start_in(tempfile::tempdir().expect("a directory"), program, name, flags, &[], others)
    }

    /// Starts `flamestore` with `-target` and with variables.
    pub fn start_with(
        name: &str,
        roles: &str,
        flags: &[String],
        environment: &[(&str, String)],
        others: &[Member],
    ) -> Member {
        let flags = [flags, &[format!("-target={roles}")]].concat();
        let environment = Vec::from_iter(environment.iter().map(|(name, value)| (*name, value.as_str())));
        Self::start_in(tempfile::tempdir().expect("a directory"), binary(), name, flags, &environment, others)
    }

    fn start_in(
        dir: TempDir,
        program: PathBuf,
        name: &str,
        mut flags: Vec<String>,
        environment: &[(&str, &str)],
        others: &[Member],
    ) -> Member {
        // Members retry the addresses of dead ones. Without a label, they would join a test that has got such a port.
        flags.insert(0, format!("-memberlist.cluster-label=test-{}", std::process::id()));
        if !flags.iter().any(|flag| flag.starts_with("-memberlist.bind-addr=")) {
            flags.push("-memberlist.bind-addr=127.0.0.1".into());
        }
        flags.push("-memberlist.bind-port=0".into());
        flags.push(format!("-memberlist.nodename={name}"));
        let all = with_join(&flags, others);
        let server =
            Server::start_program(program, dir, None, &all.iter().map(String::as_str).collect::<Vec<_>>(), environment);
        Member { name: name.to_owned(), server, flags }
    }

    /// Restarts the process with its data.
    pub fn start_again(&mut self, others: &[String]) {
        self.server.set_flags(with_addresses(&self.flags, others));
        self.server.start_again();
    }

    /// Adds flags for all later starts. They replace earlier values.
    pub fn add_flags(&mut self, more: &[String]) {
        self.flags.extend_from_slice(more);
    }

    /// Restarts the process with more flags. It must refuse to start. Returns its log.
    pub fn fail_to_start(&mut self, more: &[String], others: &[Member]) -> String {
        self.server.set_flags(with_join(&[&self.flags, more].concat(), others));
        self.server.fail_to_start()
    }

    /// Returns the gossip address of the process.
    pub fn gossip(&self) -> String {
        let log = self.server.log();
        let line = log.lines().find(|line| line.contains("gossip started")).expect("the address of gossip");
        let rest = line.split_once(" address=").expect("an address").1;
        rest.split([' ', '"']).next().expect("an address").to_owned()
    }

    /// Sends a signal with the given name.
    pub fn signal(&self, signal: &str) {
        crate::run::signal(self.server.pid(), signal);
    }
}

fn with_join(flags: &[String], others: &[Member]) -> Vec<String> {
    with_addresses(flags, &others.iter().map(Member::gossip).collect::<Vec<_>>())
}

fn with_addresses(flags: &[String], others: &[String]) -> Vec<String> {
    flags.iter().cloned().chain(others.iter().map(|address| format!("-memberlist.join={address}"))).collect()
}

/// Returns flags with which all processes use a directory as the bucket.
pub fn shared_directory(dir: &Path) -> Vec<String> {
    vec![format!("-storage.filesystem.dir={}", dir.display())]
}
