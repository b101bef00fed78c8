//! The code and the threads of a JVM that its flight recorder does not sample.

use std::fs;
use std::io::{BufRead, BufReader, Read};
use std::ops::Range;
use std::sync::Arc;

use crate::account::Sight;
use crate::jvm::Jvm;
use crate::perf::{Leaf, map_entry};
use crate::process::open_regular;
use crate::stacks::{Location, frames};

/// The frames of the JVM's own threads, and the starts of their names.
const OWN_THREADS: [(&str, &[&str]); 3] = [
    (frames::GARBAGE_COLLECTION, &["GC Thread", "G1 ", "ZWorker", "ZDirector", "ZDriver", "XWorker", "Shenandoah"]),
    (frames::COMPILATION, &["C1 Compiler", "C2 Compiler", "JVMCI", "Sweeper thread"]),
    (
        frames::JVM_THREADS,
        &["VM Thread", "VM Periodic", "JFR ", "Attach Listener", "Service Thread", "Monitor Deflati"],
    ),
];
/// From this version on, the time in a stub counts for the method that has called it.
const FIRST_THAT_SEES_STUBS: u32 = 25;
const MAX_MAP_BYTES: u64 = 64 << 20;
const MAX_STUBS: usize = 64;

pub(super) struct JavaCode {
    /// The routines for copies of arrays, hashes and ciphers, which the JVM generates when it starts.
    stubs: Vec<Range<u64>>,
    /// The default collector of small containers has no threads of its own.
    collects_in_vm_thread: bool,
}

impl JavaCode {
    pub(super) fn of(jvm: &Jvm) -> JavaCode {
        let collects_in_vm_thread = jvm.command("VM.flags").unwrap_or_default().contains("+UseSerialGC");
        let answer = jvm.command("VM.version").unwrap_or_default();
        let version =
            answer.split_once("JDK ").and_then(|(_, rest)| rest.split(['.', '\n']).next()?.parse::<u32>().ok());
        if version.is_some_and(|version| version >= FIRST_THAT_SEES_STUBS) {
            return JavaCode { stubs: Vec::new(), collects_in_vm_thread };
        }
        let path = jvm.tmp(&format!("perf-{}.map", jvm.inner_pid));
        let is_own = !path.exists();
        if is_own {
            let _ = jvm.command("Compiler.perfmap");
        }
        let lines = open_regular(&path).into_iter().flat_map(|file| BufReader::new(file.take(MAX_MAP_BYTES)).lines());
        let stub = |line: String| map_entry(&line).filter(|(_, name)| name.starts_with("StubRoutines")).map(|it| it.0);
        let stubs = lines.map_while(Result::ok).filter_map(stub).take(MAX_STUBS).collect();
        if is_own {
            let _ = fs::remove_file(path);
        }
        JavaCode { stubs, collects_in_vm_thread }
    }
}

impl Sight for JavaCode {
    const SEES_NATIVE_CALLS: bool = false;
    const COUNTS_WAITS: bool = false;

    fn is_runtime_code(&self, leaf: Leaf<'_>) -> bool {
        matches!(leaf, Leaf::Generated(address) if self.stubs.iter().all(|stub| !stub.contains(&address)))
    }

    fn stack_of_thread(&self, name: &str) -> Option<Vec<Arc<Location>>> {
        let (frame, _) = OWN_THREADS.iter().find(|(_, names)| names.iter().any(|start| name.starts_with(start)))?;
        let frame = if self.collects_in_vm_thread && name == "VM Thread" { frames::GARBAGE_COLLECTION } else { frame };
        Some(vec![Location::named(frame), Location::named(frames::JVM)])
    }
}
