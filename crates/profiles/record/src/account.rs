//! Divides the CPU time of a Python process or a JVM, thread by thread.
//!
//! py-spy and the flight recorder sample by the wall clock, and are blind to some code.
//! A thread's samples get only as much of its time as they can stand for. The samples of perf get the rest, and what
//! these do not explain either has no stack.

use std::collections::HashMap;
use std::sync::Arc;

use flamestore_symtab::Quality;

use crate::perf::{Leaf, Sampled, Window, stacks_of};
use crate::problem::{Problem, Reason};
use crate::process::Scheduled;
use crate::recorder::Recording;
use crate::stacks::{Location, Row, Stacks, frames};
use crate::threads::{ThreadUse, Threads};
use crate::tree::Claim;

/// Threads with less time, or with time for fewer samples, are settled together.
const MIN_THREAD_NANOS: i64 = 300_000_000;
const MIN_THREAD_PERIODS: i64 = 5;
/// Reading the DWARF of a runtime takes about this long, so less native time gets no lines and no inlined calls.
const MIN_NANOS_FOR_DWARF: i64 = 1_000_000_000;

/// The samples of py-spy or of the flight recorder. Each has the value of its period.
#[derive(Default)]
pub(crate) struct Seen {
    /// By the id that a thread has in its container, if the profiler knows that.
    pub(crate) by_thread: HashMap<Option<u32>, Stacks>,
    pub(crate) period_nanos: i64,
    /// The part of the CPU time in which the profiler had lost the process.
    pub(crate) blind_share: f64,
    /// The profiler also samples a thread in a native call that has released the GIL.
    pub(crate) has_all_calls: bool,
}

/// The code that a profiler sees.
pub(crate) trait Sight {
    /// Whether native code counts for the function that has called it.
    const SEES_NATIVE_CALLS: bool;
    /// Whether it also takes samples while a thread waits for a core. The flight recorder waits with the thread.
    const COUNTS_WAITS: bool;

    /// Whether this is the interpreter, or compiled code of the program.
    fn is_runtime_code(&self, leaf: Leaf<'_>) -> bool;

    /// Returns the stack for all time of a thread that runs no code of the program.
    fn stack_of_thread(&self, _name: &str) -> Option<Vec<Arc<Location>>> {
        None
    }
}

pub(crate) struct Account {
    recording: Arc<Recording>,
    claim: Claim,
    threads: Threads,
    /// The time since the last cut, at the last look.
    pub(crate) used_nanos: i64,
    /// The time that has no stack because perf had no samples at all.
    unseen_nanos: i64,
    /// The labels of the threads of the last interval. A thread that runs only native code has no samples that tell them.
    labels: HashMap<u32, Vec<(String, String)>>,
}

/// The measurements between two cuts.
pub(crate) struct Usage {
    pub(crate) nanos: i64,
    threads: Vec<ThreadUse>,
    window: Window,
}

impl Account {
    pub(crate) fn open(recording: &Arc<Recording>, claim: Claim) -> Account {
        Account {
            recording: recording.clone(),
            threads: Threads::new(claim.process),
            claim,
            used_nanos: 0,
            unseen_nanos: 0,
            labels: HashMap::new(),
        }
    }

    /// Must be called in every tick.
    pub(crate) fn update(&mut self) {
        let nanos = self.claim.update();
        if std::mem::replace(&mut self.used_nanos, nanos) != nanos {
            self.threads.tick();
        }
    }

    /// The last cut gives the process back to perf.
    pub(crate) fn cut(&mut self, is_last: bool) -> Usage {
        let threads = self.threads.take();
        self.claim.update();
        self.used_nanos = 0;
        let nanos = self.claim.take_nanos();
        let window = self.claim.take_samples(self.recording.parts.clock.now_nanos());
        if is_last {
            self.claim.release();
        }
        Usage { nanos, threads, window }
    }

    /// Adds the time from before the profiler had attached.
    pub(crate) fn add_start_up(&self, usage: &Usage, cpu: &mut Stacks) {
        let samples: Vec<_> = usage.window.samples().collect();
        let left = self.add_native(&samples, usage.nanos, frames::START_UP, |_| Vec::new(), cpu);
        cpu.add(vec![Location::named(frames::START_UP)], left);
    }

    pub(crate) fn divide<S: Sight>(&mut self, usage: &Usage, mut seen: Seen, sight: &S, cpu: &mut Stacks) {
        let mut labels = HashMap::new();
        for thread in &usage.threads {
            let known = seen.labels_of(thread.inner_id).or_else(|| self.labels.remove(&thread.id));
            labels.insert(thread.id, known.unwrap_or_default());
        }
        let labels_of = |thread: u32| labels.get(&thread).cloned().unwrap_or_default();
        let mut sampled = HashMap::<u32, Vec<Sampled<'_>>>::new();
        usage.window.samples().for_each(|sample| sampled.entry(sample.thread()).or_default().push(sample));

        let has_ids = !seen.by_thread.contains_key(&None);
        // py-spy can also attach, and then end without a sample.
        let has_missed_all = seen.by_thread.is_empty();
        let min_nanos = MIN_THREAD_NANOS.max(MIN_THREAD_PERIODS * seen.period_nanos);
        let mut groups = Vec::new();
        let mut rest = Group { used_nanos: usage.nanos, ..Group::default() };
        for thread in &usage.threads {
            let used_nanos = thread.time.run_nanos;
            if let Some(stack) = sight.stack_of_thread(&thread.name) {
                cpu.add(stack, used_nanos);
                sampled.remove(&thread.id);
            } else if has_ids && used_nanos >= min_nanos {
                let seen = seen.by_thread.remove(&Some(thread.inner_id)).unwrap_or_default();
                let sampled = sampled.remove(&thread.id).unwrap_or_default();
                groups.push(Group { thread: thread.id, used_nanos, time: thread.time, seen, sampled });
            } else {
                rest.time.run_nanos += thread.time.run_nanos;
                rest.time.wait_nanos += thread.time.wait_nanos;
                continue;
            }
            rest.used_nanos -= used_nanos;
        }
        seen.by_thread.into_values().for_each(|stacks| rest.seen.add_all(stacks));
        rest.sampled = sampled.into_values().flatten().collect();

        for mut group in groups.into_iter().chain([rest]).filter(|group| group.used_nanos > 0) {
            let blind_nanos = (group.used_nanos as f64 * seen.blind_share) as i64;
            let seen_nanos = group.seen_nanos(seen.period_nanos, sight).min(group.used_nanos - blind_nanos);
            if seen.has_all_calls && (seen_nanos > 0 || has_missed_all) {
                // The time that the profiler has missed, as on a busy machine, is no more in native calls than elsewhere.
                group.sampled.retain(|sample| !sample.frames().any(|frame| sight.is_runtime_code(frame)));
            } else if seen_nanos > 0 {
                group.sampled.retain(|sample| !sight.is_runtime_code(sample.leaf()));
            }
            group.seen.scale_to(seen_nanos);
            cpu.add_all(group.seen);
            let left =
                self.add_native(&group.sampled, group.used_nanos - seen_nanos, frames::NATIVE_CODE, labels_of, cpu);
            self.unseen_nanos += if usage.window.samples().next().is_none() { left } else { 0 };
            cpu.add_row(
                Row { stack: vec![Location::named(frames::NOT_SAMPLED)], labels: labels_of(group.thread) },
                &[left],
            );
        }
        self.labels = labels;
    }

    /// Tells if much of an interval lacks the stacks of perf.
    pub(crate) fn take_advice(&mut self, cpu: &Stacks) -> Option<Problem> {
        let is_much = std::mem::take(&mut self.unseen_nanos) > MIN_THREAD_NANOS.max(cpu.total() / 10);
        let message = "much time is in code that only perf can see: install perf, and permit it to sample the process";
        is_much.then(|| Problem::new(Reason::Profiler, message))
    }

    /// Gives the samples of perf at most `nanos`, below the frame `root`. Returns the time that is left.
    fn add_native(
        &self,
        samples: &[Sampled<'_>],
        nanos: i64,
        root: &str,
        labels_of: impl Fn(u32) -> Vec<(String, String)>,
        cpu: &mut Stacks,
    ) -> i64 {
        if nanos <= 0 {
            return 0;
        }
        let wanted = if nanos < MIN_NANOS_FOR_DWARF { Quality::GoTable } else { Quality::Dwarf };
        let root = Location::named(root);
        let mut native = Stacks::cpu();
        for (sample, mut stack) in samples.iter().zip(stacks_of(samples, &self.recording.parts.binaries, wanted)) {
            stack.push(root.clone());
            native.add_row(Row { stack, labels: labels_of(sample.thread()) }, &[sample.nanos]);
        }
        let given_nanos = native.total().min(nanos);
        native.scale_to(given_nanos);
        cpu.add_all(native);
        nanos - given_nanos
    }
}

impl Seen {
    fn labels_of(&self, inner_id: u32) -> Option<Vec<(String, String)>> {
        let row = self.by_thread.get(&Some(inner_id)).and_then(|stacks| stacks.rows.keys().next());
        row.map(|row| row.labels.clone())
    }
}

/// A thread, or the rest of the process.
#[derive(Default)]
struct Group<'a> {
    /// 0 for the rest.
    thread: u32,
    used_nanos: i64,
    /// That of its known threads.
    time: Scheduled,
    seen: Stacks,
    sampled: Vec<Sampled<'a>>,
}

impl Group<'_> {
    fn seen_nanos<S: Sight>(&self, period_nanos: i64, sight: &S) -> i64 {
        let nanos_where = |is_runtime_code: bool| {
            let samples = self.sampled.iter().filter(|it| sight.is_runtime_code(it.leaf()) == is_runtime_code);
            samples.map(|sample| sample.nanos).sum::<i64>()
        };
        let Scheduled { run_nanos, wait_nanos } = self.time;
        let evidence = Evidence {
            room_nanos: self.used_nanos - if S::SEES_NATIVE_CALLS { 0 } else { nanos_where(false) },
            wall_nanos: self.seen.total(),
            period_nanos,
            running_share: if S::COUNTS_WAITS && run_nanos > 0 {
                run_nanos as f64 / (run_nanos + wait_nanos) as f64
            } else {
                1.0
            },
            // The interpreter also runs code that py-spy is blind to. Compiled Java code does not.
            sure_nanos: nanos_where(true).min(if S::SEES_NATIVE_CALLS { self.seen.total() } else { i64::MAX }),
        };
        evidence.seen_nanos()
    }
}

struct Evidence {
    /// The CPU time that the profiler may have seen.
    room_nanos: i64,
    /// The periods of its samples.
    wall_nanos: i64,
    period_nanos: i64,
    /// The part of their time in which the threads had a core when they wanted one.
    running_share: f64,
    /// The CPU time that perf has found in code which the profiler sees.
    sure_nanos: i64,
}

impl Evidence {
    /// Returns the CPU time that the samples stand for. They get all if less than two standard deviations are missing.
    fn seen_nanos(&self) -> i64 {
        if self.wall_nanos == 0 {
            return 0;
        }
        let estimate = (self.wall_nanos as f64 * self.running_share).max(self.sure_nanos as f64);
        let deviation = estimate / (self.wall_nanos as f64 / self.period_nanos as f64).sqrt();
        if estimate + 2.0 * deviation >= self.room_nanos as f64 { self.room_nanos.max(0) } else { estimate as i64 }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn samples_get_only_the_time_that_they_can_stand_for() {
        for (wall_nanos, running_share, sure_nanos, expected, case) in [
            (960, 1.0, 0, 1000, "chance"),
            (3000, 0.33, 0, 1000, "the thread has waited for a core"),
            (200, 1.0, 0, 200, "the profiler was blind for most of the time"),
            (400, 0.5, 0, 200, "both"),
            (200, 1.0, 990, 1000, "the profiler has skipped the thread, but perf has seen the same code"),
            (0, 1.0, 990, 0, "no samples"),
        ] {
            let evidence = Evidence { room_nanos: 1000, wall_nanos, period_nanos: 1, running_share, sure_nanos };
            assert_eq!(evidence.seen_nanos(), expected, "{case}");
        }
    }
}
