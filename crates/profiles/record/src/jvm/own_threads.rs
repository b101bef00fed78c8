//! The CPU time of the threads of a JVM that run no Java code, which the flight recorder does not sample.

use std::collections::{BTreeMap, HashMap};
use std::sync::Arc;

use crate::process::Process;
use crate::stacks::Location;

/// The starts of their names, and their frames.
const GROUPS: [(&str, &[&str]); 3] = [
    ("[garbage collection]", &["GC Thread", "G1 ", "ZWorker", "ZDirector", "ZDriver", "XWorker", "Shenandoah"]),
    ("[compilation]", &["C1 Compiler", "C2 Compiler", "JVMCI", "Sweeper thread"]),
    ("[runtime]", &["VM Thread", "VM Periodic", "JFR ", "Attach Listener", "Service Thread", "Monitor Deflati"]),
];
const TICKS_PER_UPDATE: u32 = 5;

pub(super) struct OwnThreads {
    process: Process,
    /// The group of each thread with its time, or `None` for a thread of the program.
    known: HashMap<u32, Option<(&'static str, i64)>>,
    used_nanos: BTreeMap<&'static str, i64>,
    ticks: u32,
}

impl OwnThreads {
    pub(super) fn open(process: Process) -> Self {
        let mut threads = OwnThreads { process, known: HashMap::new(), used_nanos: BTreeMap::new(), ticks: 0 };
        threads.take();
        threads
    }

    pub(super) fn tick(&mut self) {
        self.ticks = (self.ticks + 1) % TICKS_PER_UPDATE;
        if self.ticks == 0 {
            self.update();
        }
    }

    fn update(&mut self) {
        let before = std::mem::take(&mut self.known);
        for id in self.process.threads() {
            let known = before.get(&id).copied();
            let stat = if known == Some(None) { None } else { self.process.thread(id) };
            let own = stat.and_then(|stat| {
                let (group, _) = GROUPS.iter().find(|(_, names)| names.iter().any(|n| stat.name.starts_with(n)))?;
                let earlier_nanos = known.flatten().map_or(0, |(_, nanos)| nanos);
                *self.used_nanos.entry(group).or_default() += (stat.cpu_nanos() - earlier_nanos).max(0);
                Some((*group, stat.cpu_nanos()))
            });
            self.known.insert(id, own);
        }
    }

    /// Returns a stack and the nanoseconds since the last call, for each group.
    pub(super) fn take(&mut self) -> Vec<(Vec<Arc<Location>>, i64)> {
        self.update();
        let row = |(group, nanos)| (vec![Location::named(group), Location::named("[JVM]")], nanos);
        std::mem::take(&mut self.used_nanos).into_iter().map(row).collect()
    }
}
