//! Two machines with a link between them. Each is a network namespace that reaches nothing else.

use std::ffi::OsStr;
use std::io::Read;
use std::process::{Child, Command, Stdio};

use flamestore_tests::programs::isolated;
use flamestore_tests::tools;

pub(super) const SERVER: &str = "192.0.2.1";
pub(super) const NEIGHBOUR: &str = "192.0.2.2";

/// A process that is killed on drop.
pub(super) struct Process(pub(super) Child);

impl Drop for Process {
    fn drop(&mut self) {
        let _ = self.0.kill();
        let _ = self.0.wait();
    }
}

/// A process that holds the namespace.
pub(super) struct Machine(Process);

impl Machine {
    /// Returns the machines with the addresses `SERVER` and `NEIGHBOUR`. If a tool is missing, the test counts as skipped.
    pub(super) fn pair() -> Option<(Machine, Machine)> {
        let may_isolate = tools::have("the permission to create namespaces", "unshare", &["--net", "ip", "link"]);
        if !may_isolate || !super::has("curl") {
            return None;
        }
        let server = Machine::new();
        let neighbour = Machine::new();
        server.shell(&format!("ip link add wire type veth peer name wire netns {}", neighbour.pid()));
        for (machine, address) in [(&server, SERVER), (&neighbour, NEIGHBOUR)] {
            machine.shell(&format!("ip address add {address}/24 dev wire"));
            machine.shell("ip link set lo up && ip link set wire up && ip route add default dev wire");
        }
        Some((server, neighbour))
    }

    fn new() -> Machine {
        let mut holder = Command::new("unshare");
        holder.args(["--net", "sh", "-c", "echo && exec cat"]).stdin(Stdio::piped()).stdout(Stdio::piped());
        let mut holder = Process(holder.spawn().unwrap());
        holder.0.stdout.take().unwrap().read_exact(&mut [0]).expect("the namespace exists");
        Machine(holder)
    }

    fn pid(&self) -> u32 {
        self.0.0.id()
    }

    pub(super) fn command(&self, program: impl AsRef<OsStr>) -> Command {
        let mut command = isolated("nsenter");
        command.env("PATH", std::env::var_os("PATH").unwrap());
        command.arg(format!("--net=/proc/{}/ns/net", self.pid())).arg(program);
        command
    }

    fn shell(&self, script: &str) -> String {
        let output = self.command("sh").args(["-ec", script]).output().unwrap();
        assert!(output.status.success(), "{script}: {output:?}");
        String::from_utf8(output.stdout).unwrap()
    }

    /// Returns the ports on which a process listens for TCP, at any address.
    pub(super) fn listening_ports(&self) -> Vec<u16> {
        let table = self.shell("ss --no-header --listening --tcp --numeric");
        let addresses = table.lines().map(|line| line.split_whitespace().nth(3).unwrap());
        addresses.map(|address| address.rsplit(':').next().unwrap().parse().unwrap()).collect()
    }

    /// Returns the output of curl, also if the request fails.
    pub(super) fn curl(&self, args: &[impl AsRef<OsStr>]) -> String {
        let output = self.command("timeout").args(["300", "curl", "--silent"]).args(args).output().unwrap();
        String::from_utf8_lossy(&output.stdout).into_owned()
    }
}
