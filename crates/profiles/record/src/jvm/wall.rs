//! The wall time of a JVM, from thread dumps. The flight recorder reports a wait only when it ends, and only a long one.

use std::cmp::Reverse;
use std::sync::Arc;
use std::thread::JoinHandle;
use std::time::Duration;

use flamestore_formats::OTHER_POOLS;
use flamestore_model::senders::THREAD_POOL_LABEL;
use parking_lot::Mutex;

use crate::jvm::dump::Dumper;
use crate::jvm::{Jvm, MAX_THREAD_POOLS};
use crate::problem::Problem;
use crate::recorder::{Recording, spawn};
use crate::session::{Profiler, Taken};
use crate::stacks::Stacks;
use crate::stop::Stop;
use crate::target::ProfileKind;
use crate::tool::wait_for;

/// The rate follows the median time of this many dumps, because one may have waited for a collection or another command.
const TIMED_DUMPS: usize = 5;

pub(crate) struct ThreadDumps {
    recording: Arc<Recording>,
    tally: Arc<Mutex<Tally>>,
    stop: Stop,
    sampler: Option<JoinHandle<Option<Problem>>>,
}

struct Tally {
    wall: Stacks,
    /// The numbers of threads in the latest dump.
    threads: Stacks,
    /// By the monotonic clock.
    counted_until: u64,
    rate: u32,
}

impl Tally {
    /// Gives the time since the last call to each thread of the latest dump.
    fn count_until(&mut self, nanos: u64) {
        let elapsed_nanos = nanos.saturating_sub(self.counted_until);
        self.counted_until += elapsed_nanos;
        let mut times = self.threads.clone();
        times.scale_to(self.threads.total().saturating_mul(elapsed_nanos.cast_signed()));
        self.wall.merge(times);
    }
}

impl ThreadDumps {
    pub(crate) fn start(recording: &Arc<Recording>, jvm: Jvm) -> Result<ThreadDumps, Problem> {
        let mut dumper = Dumper::default();
        let tally = Arc::new(Mutex::new(Tally {
            wall: Stacks::wall(),
            threads: dumper.dump(&jvm, &*recording.parts.rng)?,
            counted_until: recording.parts.clock.monotonic_nanos(),
            rate: recording.budget.highest_rate(),
        }));
        let stop = Stop::default();
        let sampler = Sampler { recording: recording.clone(), jvm, dumper, tally: tally.clone(), stop: stop.clone() };
        let thread =
            spawn("record-dumps", move || sampler.run()).map_err(|error| Problem::io("start a thread", &error))?;
        Ok(ThreadDumps { recording: recording.clone(), tally, stop, sampler: Some(thread) })
    }
}

impl Profiler for ThreadDumps {
    fn is_running(&mut self) -> bool {
        self.sampler.as_ref().is_some_and(|sampler| !sampler.is_finished())
    }

    fn take(&mut self, _is_last: bool) -> Result<Taken, Problem> {
        let ended = self.sampler.take_if(|sampler| sampler.is_finished());
        let mut problems = Vec::from_iter(ended.and_then(|sampler| sampler.join().ok()).flatten());
        let mut tally = self.tally.lock();
        tally.count_until(self.recording.parts.clock.monotonic_nanos());
        problems.extend(self.recording.budget.advice("the recorder of wall time", tally.rate));
        let wall = std::mem::replace(&mut tally.wall, Stacks::wall());
        Ok(Taken { profiles: vec![(ProfileKind::Wall, with_largest_pools(wall))], problems })
    }
}

impl Drop for ThreadDumps {
    fn drop(&mut self) {
        self.stop.set();
        // The sampler may still have to remove a file.
        let _ = self.sampler.take().map(JoinHandle::join);
    }
}

struct Sampler {
    recording: Arc<Recording>,
    jvm: Jvm,
    dumper: Dumper,
    tally: Arc<Mutex<Tally>>,
    stop: Stop,
}

impl Sampler {
    fn run(mut self) -> Option<Problem> {
        let failure = self.sample().err();
        self.recording.budget.leave(self.jvm.process.pid);
        // A JVM that is shutting down fails, too.
        failure.filter(|_| !wait_for(Duration::from_secs(1), || !self.jvm.process.is_alive()))
    }

    fn sample(&mut self) -> Result<(), Problem> {
        let Recording { budget, parts, .. } = &*self.recording;
        let shortest_period = Duration::from_secs(1) / budget.highest_rate();
        let mut times = [Duration::ZERO; TIMED_DUMPS];
        let mut pause = shortest_period;
        while !self.stop.wait(pause) {
            let started = parts.clock.monotonic_nanos();
            let threads = self.dumper.dump(&self.jvm, &*parts.rng)?;
            let mut tally = self.tally.lock();
            // A dump stands for the time before it. The time after it depends on its cost, and so on what it has seen.
            tally.threads = threads;
            tally.count_until(started);

            let took = parts.clock.since(started);
            times.rotate_right(1);
            times[0] = took;
            // A dump stops all threads, so the allowance must not grow with the cores that they use.
            let allowance = self.recording.allowance(self.jvm.process.pid, 0.0);
            let period = median(times).div_f64(allowance).max(shortest_period).max(took);
            tally.rate = period.as_secs_f64().recip() as u32;
            // Random pauses do not keep step with timers of the program.
            pause = period.mul_f64(0.5 + parts.rng.next_u64() as f64 / u64::MAX as f64);
        }
        Ok(())
    }
}

fn median(mut times: [Duration; TIMED_DUMPS]) -> Duration {
    times.sort_unstable();
    times[TIMED_DUMPS / 2]
}

fn with_largest_pools(wall: Stacks) -> Stacks {
    let mut pools = Vec::from_iter(wall.split_by(THREAD_POOL_LABEL));
    // Pools of one size have the same time, and the same ones must keep their names in each profile.
    pools.sort_by_cached_key(|(name, stacks)| (Reverse(stacks.total()), name.clone()));
    let mut all = Stacks::wall();
    for (rank, (name, stacks)) in pools.into_iter().enumerate() {
        let name = name.as_deref().filter(|_| rank < MAX_THREAD_POOLS).unwrap_or(OTHER_POOLS);
        for (mut row, values) in stacks.rows {
            row.labels.push((THREAD_POOL_LABEL.to_owned(), name.to_owned()));
            all.add_row(row, &values);
        }
    }
    all
}
