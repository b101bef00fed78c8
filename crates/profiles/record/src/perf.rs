//! Profiles native code and Node.js with one `perf record`, which runs as long as the process and writes to a pipe.

mod binaries;
mod claims;
mod node;
mod stream;

use std::collections::{BTreeMap, HashMap};
use std::fs::File;
use std::io::Write;
use std::process::Command;
use std::sync::Arc;
use std::thread::JoinHandle;

use parking_lot::Mutex;

use crate::perf::node::NODE_OPTIONS;
use crate::perf::stream::{KERNEL, Mapping, Samples, Window};
use crate::problem::{Problem, Reason};
use crate::process::{Process, Runtime, file_name};
use crate::recorder::Recording;
use crate::session::{Profiler, Taken};
use crate::stacks::{Location, PERIOD_NANOS, Stacks};
use crate::target::ProfileKind;
use crate::tool::{Tool, summary};

pub(crate) use binaries::Binaries;
pub(crate) use claims::{Claim, Claims};
pub use node::{add_with_node_options, remove_node_files};

const INSTALL: &str = "install the package linux-perf (Debian), linux-tools-generic (Ubuntu) or perf";
const READY: &str = "flamestore is ready\n";
/// Fewer samples do not show what a program lacks.
const MIN_SAMPLES_FOR_ADVICE: i64 = 30;
/// A smaller difference between the samples and the kernel's account is rounding.
const MIN_GAP_NANOS: i64 = 3 * PERIOD_NANOS;

pub(crate) struct Perf {
    recording: Arc<Recording>,
    process: Process,
    /// Set if descendants are profiled, too.
    claims: Option<Claims>,
    tool: Tool,
    reader: Option<JoinHandle<()>>,
    samples: Arc<Mutex<Samples>>,
    /// The user and the system time of the process at the end of the last interval, and at the last look.
    times_nanos: [(i64, i64); 2],
    /// The part of the kernel's account that is in profiles, or older than the recording.
    settled_nanos: i64,
}

impl Perf {
    pub(crate) fn start(
        recording: &Arc<Recording>,
        process: Process,
        claims: Option<&Claims>,
    ) -> Result<Perf, Problem> {
        // perf misses a thread for good if it starts while perf attaches.
        for _ in 0..2 {
            let threads = process.threads();
            let perf = Perf::attach(recording, process, claims)?;
            if process.threads().iter().all(|thread| threads.contains(thread)) {
                return Ok(perf);
            }
        }
        Perf::attach(recording, process, claims)
    }

    fn attach(recording: &Arc<Recording>, process: Process, claims: Option<&Claims>) -> Result<Perf, Problem> {
        let mut command = Command::new("perf");
        command.args(["record", "--output=-", "--event=cpu-clock", "--call-graph=fp", "--user-callchains"]);
        command.args(["--no-buffering", "--mmap-pages=32", "--no-buildid", "--no-buildid-cache", "--no-bpf-event"]);
        command.arg(format!("--count={PERIOD_NANOS}")).arg(format!("--pid={}", process.pid));
        // perf starts `cat` when it samples, and ends with it. `cat` ends with its input, so also if the recorder is killed.
        command.args(["--", "cat"]).env("PERF_CONFIG", "/dev/null");
        let mut tool = Tool::start(&mut command, INSTALL)?;
        let own = || Arc::new(Mutex::new(Samples::new(process.pid, false)));
        let samples = claims.map_or_else(own, |claims| claims.samples.clone());
        let (shared, parts) = (samples.clone(), recording.parts.clone());
        let reader = Some(tool.read(move |output| stream::read(output, &shared, &parts.binaries))?);
        let _ = tool.child.stdin.as_mut().map(|input| input.write_all(READY.as_bytes()));
        if !tool.says(READY) {
            tool.end();
            return Err(failure(&tool.messages(), process.pid));
        }
        let times_nanos = [process.stat().map_or((0, 0), |stat| (stat.user_nanos, stat.system_nanos)); 2];
        let (recording, claims) = (recording.clone(), claims.cloned());
        let mut perf = Perf { recording, process, claims, tool, reader, samples, times_nanos, settled_nanos: 0 };
        perf.settled_nanos = perf.used_nanos();
        Ok(perf)
    }

    /// Returns the kernel's account of what perf samples.
    fn used_nanos(&self) -> i64 {
        let (user_nanos, system_nanos) = self.times_nanos[1];
        self.claims.as_ref().map_or(user_nanos + system_nanos, Claims::native_nanos)
    }

    /// Returns the time that the samples lack. Each thread begins a new period on each core, so one that ends sooner has no sample.
    fn settle(&mut self, used_nanos: i64, window: &Window) -> i64 {
        self.settled_nanos += window.counts.values().sum::<i64>() * PERIOD_NANOS;
        let gap_nanos = Some(used_nanos - self.settled_nanos).filter(|nanos| *nanos >= MIN_GAP_NANOS).unwrap_or(0);
        self.settled_nanos += gap_nanos;
        gap_nanos
    }

    fn map(&self, window: &Window, pid: u32) -> Option<File> {
        node::open(pid, window.mappings.get(&pid)?, self.recording.parts.clock.now_nanos())
    }

    /// Returns the location of each address of each process. An address outside all code has none.
    fn locations(&self, window: &Window) -> HashMap<(u32, u64), Arc<Location>> {
        let mut addresses: BTreeMap<u32, Vec<u64>> = BTreeMap::new();
        for (pid, stack) in window.counts.keys() {
            addresses.entry(*pid).or_default().extend(stack);
        }
        let mut locations = HashMap::new();
        for (pid, mut addresses) in addresses {
            addresses.sort_unstable();
            addresses.dedup();
            let mut generated = self.map(window, pid).map(|map| node::names(map, &addresses)).unwrap_or_default();
            let mut chunk = None;
            for address in addresses {
                let of_file = |mapping: &Mapping| self.recording.parts.binaries.locate(mapping, address, &mut chunk);
                let location = match address {
                    KERNEL => Some(Location::named("[kernel]")),
                    _ => generated.remove(&address).or_else(|| window.mapping(pid, address).map(of_file)),
                };
                locations.extend(location.map(|location| ((pid, address), location)));
            }
        }
        locations
    }

    fn advice(&mut self, window: &Window, gaps: &Gaps) -> Vec<Problem> {
        let mut problems = Vec::new();
        let is_common = |count: i64| gaps.samples >= MIN_SAMPLES_FOR_ADVICE && 2 * count > gaps.samples;
        if self.process.runtime().ok() == Some(Runtime::Node) && self.map(window, self.process.pid).is_none() {
            let message = format!(
                "JavaScript has no names: start Node.js in a writable directory with NODE_OPTIONS=\"{NODE_OPTIONS}\""
            );
            problems.push(Problem::new(Reason::Names, message));
        } else if is_common(gaps.without_callers) {
            let message = "most stacks lack their callers: build with -fno-omit-frame-pointer, or in Rust with \
                           RUSTFLAGS=\"-C force-frame-pointers=yes\"";
            problems.push(Problem::new(Reason::FramePointers, message));
        }
        for (file, _) in gaps.unnamed.iter().filter(|(_, count)| is_common(**count)) {
            let message = format!(
                "{file} has no names: do not strip it, install its debug package, or run `flamectl debuginfo upload` with \
                 its debug file"
            );
            problems.push(Problem::new(Reason::Names, message));
        }
        let [before, now] = self.times_nanos;
        self.times_nanos[0] = now;
        let (user_nanos, system_nanos) = (now.0 - before.0, now.1 - before.1);
        let lacks_kernel = window.lacks_kernel && self.process.runtime().is_ok_and(Runtime::uses_perf);
        if lacks_kernel && system_nanos > (user_nanos / 9).max(MIN_SAMPLES_FOR_ADVICE * PERIOD_NANOS) {
            let message = "the time in the kernel is missing: record as root or with CAP_PERFMON, or run \
                           `sysctl kernel.perf_event_paranoid=1`";
            problems.push(Problem::new(Reason::Permission, message));
        }
        if window.lost > 0 {
            problems
                .push(Problem::new(Reason::Limit, "samples were lost: the machine is too busy to read them in time"));
        }
        problems
    }
}

/// Numbers of samples, for advice.
#[derive(Default)]
struct Gaps {
    samples: i64,
    without_callers: i64,
    /// By the file of the leaf.
    unnamed: BTreeMap<String, i64>,
}

impl Profiler for Perf {
    fn is_running(&mut self) -> bool {
        if let Some(stat) = self.process.stat() {
            self.times_nanos[1] = (stat.user_nanos, stat.system_nanos);
        }
        self.tool.is_running()
    }

    fn take(&mut self, is_last: bool) -> Result<Taken, Problem> {
        let has_failed = !is_last && !self.tool.is_running();
        let used_nanos = self.used_nanos();
        if is_last || has_failed {
            self.tool.end();
            let _ = self.reader.take().map(JoinHandle::join);
        }
        let window = self.samples.lock().take();
        if has_failed && window.counts.is_empty() {
            return Err(failure(&self.tool.messages().replace(READY, ""), self.process.pid));
        }
        let (locations, mut stacks, mut gaps) = (self.locations(&window), Stacks::cpu(), Gaps::default());
        for ((pid, addresses), count) in &window.counts {
            let own = &addresses[usize::from(addresses.first() == Some(&KERNEL))..];
            // Without frame pointers, the callers are arbitrary numbers.
            let location = |at: &u64| locations.get(&(*pid, *at)).cloned();
            let leaf = addresses.first().and_then(location).unwrap_or_else(|| Location::named("[unknown]"));
            let stack: Vec<_> = [leaf].into_iter().chain(addresses.iter().skip(1).map_while(location)).collect();
            if own.len() == addresses.len() {
                gaps.samples += count;
                gaps.without_callers += if stack.len() < 2 { *count } else { 0 };
            }
            if let Location::Address { file, .. } = &*stack[0] {
                *gaps.unnamed.entry(file_name(file).into()).or_default() += count;
            }
            stacks.add(stack, count * PERIOD_NANOS);
        }
        stacks.add(vec![Location::named("[not sampled]")], self.settle(used_nanos, &window));
        let problems = if window.counts.is_empty() { Vec::new() } else { self.advice(&window, &gaps) };
        // A process that has ended after this interval needs its map for the next one.
        let is_done = |pid: u32| self.claims.is_some() && (is_last || !self.samples.lock().knows(pid));
        for (pid, mappings) in window.mappings.iter().filter(|(pid, _)| is_done(**pid)) {
            node::remove_map(*pid, mappings, self.recording.parts.clock.now_nanos());
        }
        Ok(Taken { profiles: vec![(ProfileKind::Cpu, stacks)], problems })
    }
}

fn failure(messages: &str, pid: u32) -> Problem {
    if ["perf_event_paranoid", "No permission", "Permission"].iter().any(|text| messages.contains(text)) {
        let message = "perf may not sample the process: record as root or with CAP_PERFMON, or as its user after \
                       `sysctl kernel.perf_event_paranoid=2`. A container must allow perf_event_open";
        return Problem::new(Reason::Permission, message);
    }
    if messages.contains("perf not found for kernel") {
        return Problem::new(Reason::Tool, "there is no perf for this kernel: install linux-tools-$(uname -r)");
    }
    Problem::new(Reason::Profiler, format!("perf failed: {}", summary(messages, pid)))
}
