//! Profiles Python with py-spy. It writes its samples only when it ends, so each interval has at least one run of its own.

mod cost;
mod run;
mod wall;

use std::sync::Arc;

use crate::account::{Account, Seen, Sight, Usage};
use crate::perf::Leaf;
use crate::problem::Problem;
use crate::process::{Process, Runtime};
use crate::recorder::Recording;
use crate::session::{Profiler, Taken};
use crate::stacks::Stacks;
use crate::target::ProfileKind;
use crate::tree::Claim;
use run::Run;

pub(crate) use wall::WallPySpy;

/// py-spy pauses after some intervals in which the process has used fewer cores, and until it has used more.
const IDLE_CORES: f64 = 0.003;
const IDLE_INTERVALS: u32 = 4;

pub(crate) struct PySpy {
    recording: Arc<Recording>,
    process: Process,
    account: Account,
    /// The time before the first run, until it is in a profile. Naming it at once would leave that run unwatched.
    start_up: Option<Usage>,
    /// That of the next run.
    rate: u32,
    /// `None` while the process is idle.
    run: Option<Run>,
    /// The session must start a new profiler.
    has_ended: bool,
    idle_intervals: u32,
    /// The runs of this interval that have ended.
    cpu: Stacks,
}

struct Interpreter;

impl Sight for Interpreter {
    const SEES_NATIVE_CALLS: bool = true;
    const COUNTS_WAITS: bool = true;

    fn is_runtime_code(&self, leaf: Leaf<'_>) -> bool {
        matches!(leaf, Leaf::File(path) if Runtime::of_file(path) == Runtime::Python)
    }
}

impl PySpy {
    pub(crate) fn start(recording: &Arc<Recording>, claim: Claim) -> Result<PySpy, Problem> {
        let process = claim.process;
        let rate = recording.budget.highest_rate();
        let run = Some(Run::start(recording, process, ProfileKind::Cpu, rate)?);
        let mut account = Account::open(recording, claim);
        let start_up = Some(account.cut(false));
        Ok(PySpy {
            recording: recording.clone(),
            process,
            account,
            start_up,
            rate,
            run,
            has_ended: false,
            idle_intervals: 0,
            cpu: Stacks::cpu(),
        })
    }

    fn is_busy(&self, nanos: i64) -> bool {
        nanos as f64 / 1e9 > IDLE_CORES * self.recording.target.interval.as_secs_f64()
    }

    /// Ends the run. The next one, if any, starts before that, so that they leave no gap.
    fn switch(&mut self, has_next: bool, is_last: bool) {
        self.rate = self.run.as_ref().map_or(self.rate, |run| run.next_rate);
        let next =
            has_next.then(|| Run::start(&self.recording, self.process, ProfileKind::Cpu, self.rate).ok()).flatten();
        self.has_ended |= is_last || (has_next && next.is_none());
        let usage = self.account.cut(is_last);
        let ended = std::mem::replace(&mut self.run, next);
        let seen = ended.map_or_else(Seen::default, |run| run.finish(self.process, usage.nanos));
        self.account.divide(&usage, seen, &Interpreter, &mut self.cpu);
        if self.run.is_none() {
            self.recording.budget.leave(self.process.pid);
        }
    }
}

impl Profiler for PySpy {
    fn is_running(&mut self) -> bool {
        self.account.update();
        let is_due = match &mut self.run {
            _ if self.has_ended || !self.process.is_alive() => false,
            None => self.is_busy(self.account.used_nanos),
            Some(run) => {
                if run.sees_process(self.process) {
                    run.visible_nanos = self.account.used_nanos;
                    run.check_cost(&self.recording, self.process)
                } else {
                    // The session pauses between the attempts of a py-spy that keeps failing.
                    self.has_ended = run.is_young(&self.recording);
                    !self.has_ended
                }
            }
        };
        if is_due {
            self.idle_intervals = 0;
            self.switch(true, false);
        }
        !self.has_ended
    }

    fn take(&mut self, is_last: bool) -> Result<Taken, Problem> {
        let is_last = is_last || self.has_ended;
        let is_busy = self.is_busy(self.account.used_nanos + self.cpu.total());
        self.idle_intervals = if is_busy { 0 } else { self.idle_intervals.saturating_add(1) };
        let advice = self.run.as_ref().and_then(|run| self.recording.budget.advice("py-spy", run.rate));
        self.switch(!is_last && self.idle_intervals < IDLE_INTERVALS, is_last);
        if let Some(start_up) = self.start_up.take() {
            self.account.add_start_up(&start_up, &mut self.cpu);
        }
        let mut problems = Vec::from_iter(self.account.take_advice(&self.cpu));
        problems.extend(advice.filter(|_| is_busy));
        Ok(Taken { profiles: vec![(ProfileKind::Cpu, std::mem::replace(&mut self.cpu, Stacks::cpu()))], problems })
    }
}

impl Drop for PySpy {
    fn drop(&mut self) {
        self.recording.budget.leave(self.process.pid);
    }
}
