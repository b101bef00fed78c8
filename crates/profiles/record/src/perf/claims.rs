//! Divides the CPU time of a command between perf and the profilers of its Python processes and JVMs, so that all of it counts once.

use std::collections::HashMap;
use std::sync::Arc;

use parking_lot::Mutex;

use crate::perf::stream::Samples;
use crate::process::Process;

/// Less time outside of Python and the JVM, as that of a start script, does not need perf.
const MIN_NATIVE_NANOS: i64 = 300_000_000;

/// While a process is claimed, perf leaves out its samples, and the kernel's account of it belongs to its own profiler.
#[derive(Clone)]
pub(crate) struct Claims {
    root: Process,
    /// They outlast a failure of perf.
    pub(super) samples: Arc<Mutex<Samples>>,
}

#[derive(Default)]
pub(super) struct Shares {
    /// A process that executes another runtime has two claims for a moment.
    claimed: Vec<Process>,
    /// The time of each process that has been given to a profiler.
    given_nanos: HashMap<u32, i64>,
    /// The time of all claims so far, if there was one.
    claimed_nanos: Option<i64>,
}

impl Shares {
    pub(super) fn is_claimed(&self, pid: u32) -> bool {
        self.claimed.iter().any(|process| process.pid == pid)
    }

    pub(super) fn give(&mut self, pid: u32, nanos: i64) {
        *self.given_nanos.entry(pid).or_default() += nanos;
    }

    pub(super) fn retain(&mut self, exists: impl Fn(u32) -> bool) {
        self.given_nanos.retain(|pid, _| exists(*pid));
    }

    fn update(&mut self, process: Process) {
        let given_nanos = self.given_nanos.get(&process.pid).copied().unwrap_or(0);
        let nanos = process.stat().map_or(0, |stat| (stat.cpu_nanos() - given_nanos).max(0));
        self.give(process.pid, nanos);
        *self.claimed_nanos.get_or_insert(0) += nanos;
    }
}

impl Claims {
    pub(crate) fn new(root: Process) -> Claims {
        Claims { root, samples: Arc::new(Mutex::new(Samples::new(root.pid, true))) }
    }

    pub(crate) fn claim(&self, process: Process) -> Claim {
        let mut samples = self.samples.lock();
        samples.discard(process.pid);
        samples.shares.claimed.push(process);
        let earlier_nanos = samples.shares.given_nanos.get(&process.pid).copied().unwrap_or(0);
        samples.shares.update(process);
        Claim { claims: self.clone(), process, earlier_nanos }
    }

    pub(crate) fn has_any(&self) -> bool {
        self.samples.lock().shares.claimed_nanos.is_some()
    }

    /// Returns the kernel's account of the command and its descendants, without the claims.
    pub(super) fn native_nanos(&self) -> i64 {
        // Parents are read first, so a child that ends meanwhile is missing until the next call, and never counts twice.
        let stats = self.root.tree().into_iter().filter_map(Process::stat);
        let all_nanos: i64 = stats.map(|stat| stat.cpu_nanos() + stat.children_nanos).sum();
        let shares = &mut self.samples.lock().shares;
        shares.claimed.clone().into_iter().for_each(|process| shares.update(process));
        all_nanos - shares.claimed_nanos.unwrap_or(0)
    }

    pub(crate) fn needs_perf(&self) -> bool {
        let native_nanos = self.native_nanos();
        self.samples.lock().shares.claimed_nanos.is_none_or(|nanos| native_nanos > MIN_NATIVE_NANOS.max(nanos / 20))
    }
}

/// Dropping it gives the process back to perf.
pub(crate) struct Claim {
    claims: Claims,
    process: Process,
    /// The time of the process that other profilers have reported.
    pub(crate) earlier_nanos: i64,
}

impl Claim {
    /// Must be called often, because the account disappears with the process.
    pub(crate) fn update(&self) {
        self.claims.samples.lock().shares.update(self.process);
    }
}

impl Drop for Claim {
    fn drop(&mut self) {
        let claimed = &mut self.claims.samples.lock().shares.claimed;
        if let Some(at) = claimed.iter().position(|process| *process == self.process) {
            claimed.remove(at);
        }
    }
}
