//! Samples all processes of a tree with one `perf record`, which runs as long as they do and writes to a pipe.

mod advice;
mod binaries;
mod image;
mod map;
mod samples;
mod stream;
mod unwind;
mod window;

use std::io::Write;
use std::process::Command;
use std::sync::{Arc, mpsc};
use std::thread::JoinHandle;
use std::time::Duration;

use flamestore_symtab::Quality;

use crate::perf::map::Owner;
use crate::perf::stream::Record;
use crate::perf::unwind::COPIED_BYTES;
use crate::problem::{Problem, Reason};
use crate::process::{Process, Stat};
use crate::recorder::{Recording, spawn};
use crate::session::{Profiler, Taken};
use crate::stacks::{Location, Stacks, frames};
use crate::target::ProfileKind;
use crate::tool::{PATIENCE, Tool, summary, wait_for};
use crate::tree::{CpuTime, ProcessTree, Reach};

pub(crate) use binaries::Binaries;
pub(crate) use map::map_entry;
pub use map::{add_with_map_options, remove_node_files};
pub(crate) use samples::Samples;
pub use samples::sampled_nanos;
pub(crate) use window::{Leaf, Sampled, Window, stacks_of};

const INSTALL: &str = "install the package linux-perf (Debian), linux-tools-generic (Ubuntu) or perf";
const READY: &str = "flamestore is ready\n";
/// A smaller difference between the samples and the kernel's account is rounding.
const MIN_GAP_PERIODS: i64 = 3;
/// The samples can be this far ahead of the account. Beyond that, the account has lost a child that nobody has waited for.
const MAX_LEAD_NANOS: i64 = 300_000_000;
/// The pages of the buffer of each core. The second size is for users who may lock little memory.
const PAGES: [u32; 2] = [128, 32];
const NO_LOCKED_MEMORY: &str = "mapping pages";
/// The time that a large process may take to free its memory.
const MAX_EXIT: Duration = Duration::from_secs(2);
/// Records wait here while a file is read or an interval is named.
const MAX_WAITING_RECORDS: usize = 256;

pub(crate) struct Perf {
    recording: Arc<Recording>,
    tree: Arc<ProcessTree>,
    tool: Tool,
    reader: Option<JoinHandle<()>>,
    /// The time of a new process before perf was attached.
    start_up_nanos: i64,
    /// The part of the kernel's account that is in no profile yet.
    unsampled_nanos: i64,
}

impl Perf {
    pub(crate) fn start(recording: &Arc<Recording>, tree: &Arc<ProcessTree>, is_new: bool) -> Result<Perf, Problem> {
        let threads = |processes: &[Process]| Vec::from_iter(processes.iter().flat_map(|process| process.threads()));
        let mut attempts = 3;
        let mut perf = loop {
            let processes = tree.refresh();
            let before = threads(&processes);
            let perf = Perf::attach(recording, tree, &processes, PAGES[0]).or_else(|why| match why.reason {
                Reason::Limit => Perf::attach(recording, tree, &processes, PAGES[1]),
                _ => Err(why),
            })?;
            attempts -= 1;
            // perf misses a thread for good if it starts while perf attaches.
            if attempts == 0 || threads(&tree.refresh()).iter().all(|thread| before.contains(thread)) {
                break perf;
            }
        };
        let earlier = tree.take_unclaimed();
        perf.start_up_nanos = if is_new { earlier.nanos } else { 0 };
        drop(perf.take_samples());
        tree.set_sampled(true);
        Ok(perf)
    }

    fn attach(
        recording: &Arc<Recording>,
        tree: &Arc<ProcessTree>,
        processes: &[Process],
        pages: u32,
    ) -> Result<Perf, Problem> {
        if processes.is_empty() {
            return Err(Problem::new(Reason::Profiler, "the process has ended"));
        }
        let mut command = Command::new("perf");
        command.args(["record", "--output=-", "--user-callchains", "--no-buffering"]);
        command.args(["--no-buildid", "--no-buildid-cache", "--no-bpf-event"]);
        // Each event costs a file for each thread and core, so only those that are needed are opened. A command may run anything.
        let needs = |is_go| tree.reach == Reach::Command || processes.iter().any(|process| process.is_go() == is_go);
        if needs(true) {
            command.arg("--event=cpu-clock/call-graph=fp/");
        }
        if needs(false) {
            command.arg(format!("--event=cpu-clock/call-graph=dwarf,stack-size={COPIED_BYTES}/"));
        }
        tree.samples.lock().forget_events();
        let pids: Vec<String> = processes.iter().map(|process| process.pid.to_string()).collect();
        command.arg(format!("--count={}", recording.budget.shortest_period_nanos()));
        command.arg(format!("--mmap-pages={pages}")).arg(format!("--pid={}", pids.join(",")));
        // perf starts `cat` when it samples, and ends with it. `cat` ends with its input, so also if the recorder is killed.
        command.args(["--", "cat"]).env("PERF_CONFIG", "/dev/null");
        let mut tool = Tool::start(&mut command, INSTALL)?;
        let reader = Some(read(&mut tool, recording, tree)?);
        let _ = tool.child.stdin.as_mut().map(|input| input.write_all(READY.as_bytes()));
        if !tool.says(READY) {
            tool.end();
            return Err(failure(&tool.messages(), tree.root.pid));
        }
        Ok(Perf {
            recording: recording.clone(),
            tree: tree.clone(),
            tool,
            reader,
            start_up_nanos: 0,
            unsampled_nanos: 0,
        })
    }

    fn take_samples(&self) -> Window {
        let claimed = self.tree.claimed();
        let now_nanos = self.recording.parts.clock.now_nanos();
        self.tree.samples.lock().take(|pid| !claimed.contains(&pid), |pid| Stat::of(pid).is_some(), now_nanos)
    }

    /// Returns the time that the samples lack. Each thread begins a new period on each core, so one that ends sooner has no sample.
    fn settle(&mut self, used_nanos: i64, sampled_nanos: i64) -> i64 {
        self.unsampled_nanos = (self.unsampled_nanos + used_nanos - sampled_nanos).max(-MAX_LEAD_NANOS);
        let is_gap = self.unsampled_nanos >= MIN_GAP_PERIODS * self.recording.budget.shortest_period_nanos();
        if is_gap { std::mem::take(&mut self.unsampled_nanos) } else { 0 }
    }

    /// A process that ends after this interval needs its map for the next one.
    fn remove_maps(&self, window: &Window, is_last: bool) {
        let images =
            window.images.iter().filter(|image| image.runtime.writes_perf_map() && (is_last || image.has_ended));
        for owner in images.filter_map(|image| image.owner) {
            map::remove_map(owner, self.recording.parts.clock.now_nanos());
        }
    }
}

/// Starts a thread that reads the pipe, and one that unwinds. Returns the second one, which ends last.
fn read(tool: &mut Tool, recording: &Recording, tree: &Arc<ProcessTree>) -> Result<JoinHandle<()>, Problem> {
    let (sender, receiver) = mpsc::sync_channel(MAX_WAITING_RECORDS);
    let parts = recording.parts.clone();
    let only = (tree.reach == Reach::Process).then_some(tree.root.pid);
    tool.read(move |output| {
        stream::read(output, |time, mut record| {
            if only.zip(record.pid()).is_some_and(|(only, pid)| pid != only) {
                return;
            }
            // The process may end at any moment.
            if let Record::Mapping { pid, mapping } = &mut record {
                mapping.binary = parts.binaries.open(*pid, mapping);
                mapping.owner = Owner::of(*pid);
            }
            let _ = sender.send((time, record));
        });
    })?;
    let clock = recording.parts.clock.clone();
    let tree = tree.clone();
    let unwind = move || receiver.iter().for_each(|(time, it)| tree.samples.lock().add(time, it, clock.now_nanos()));
    spawn("record-unwind", unwind).map_err(|error| Problem::io("start a thread", &error))
}

impl Profiler for Perf {
    fn is_running(&mut self) -> bool {
        self.tool.is_running()
    }

    fn take(&mut self, is_last: bool) -> Result<Taken, Problem> {
        // perf ends by itself while its last process is still exiting.
        let is_running = self.tool.is_running();
        let is_last = is_last || (!is_running && wait_for(MAX_EXIT, || !self.tree.is_alive()));
        let has_failed = !is_last && !is_running;
        if is_last {
            // A profiler that is still starting may give its process back.
            wait_for(PATIENCE, || self.tree.claimed().is_empty());
        }
        let CpuTime { nanos, system_nanos } = self.tree.take_unclaimed();
        if is_last || has_failed {
            self.tool.end();
            let _ = self.reader.take().map(JoinHandle::join);
        }
        let window = self.take_samples();
        let samples: Vec<_> = window.samples().collect();
        if has_failed && samples.is_empty() {
            return Err(failure(&self.tool.messages().replace(READY, ""), self.tree.root.pid));
        }
        let stacks = stacks_of(&samples, &self.recording.parts.binaries, Quality::Dwarf);
        let mut problems = advice::of_stacks(&samples, &stacks);
        if window.lacks_kernel && system_nanos > (nanos / 10).max(advice::MIN_NANOS) {
            let message = "the time in the kernel is missing: record as root or with CAP_PERFMON, or run \
                           `sysctl kernel.perf_event_paranoid=1`";
            problems.push(Problem::new(Reason::Permission, message));
        }
        if window.has_losses {
            let message = "samples were lost: the machine is too busy to read them in time";
            problems.push(Problem::new(Reason::Limit, message));
        }

        let mut cpu = Stacks::cpu();
        samples.iter().zip(stacks).for_each(|(sample, stack)| cpu.add(stack, sample.nanos));
        let gap_nanos = self.settle(nanos, cpu.total());
        cpu.add(vec![Location::named(frames::NOT_SAMPLED)], gap_nanos);
        cpu.add(vec![Location::named(frames::START_UP)], std::mem::take(&mut self.start_up_nanos));
        if self.tree.reach == Reach::Command {
            self.remove_maps(&window, is_last);
        }
        Ok(Taken { profiles: vec![(ProfileKind::Cpu, cpu)], problems })
    }
}

impl Drop for Perf {
    fn drop(&mut self) {
        self.tree.set_sampled(false);
    }
}

fn failure(messages: &str, pid: u32) -> Problem {
    if messages.contains(NO_LOCKED_MEMORY) {
        let message = "perf may not lock the memory for its buffers: raise `ulimit -l` or kernel.perf_event_mlock_kb";
        return Problem::new(Reason::Limit, message);
    }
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
