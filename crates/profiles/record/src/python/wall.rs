//! The wall time of Python. The output of `py-spy --idle` does not tell which threads ran, so CPU time has another py-spy.

use std::sync::Arc;

use crate::problem::Problem;
use crate::process::Process;
use crate::python::run::Run;
use crate::recorder::Recording;
use crate::session::{Profiler, Taken};
use crate::stacks::Stacks;
use crate::target::ProfileKind;

pub(crate) struct WallPySpy {
    recording: Arc<Recording>,
    process: Process,
    /// `None` if the session must start a new profiler.
    run: Option<Run>,
    /// The runs of this interval that have ended.
    wall: Stacks,
}

impl WallPySpy {
    pub(crate) fn start(recording: &Arc<Recording>, process: Process) -> Result<WallPySpy, Problem> {
        let run = Run::start(recording, process, ProfileKind::Wall, recording.budget.highest_rate())?;
        Ok(WallPySpy { recording: recording.clone(), process, run: Some(run), wall: Stacks::wall() })
    }

    /// Ends the run. It stands for the time until the next one samples.
    fn switch(&mut self, has_next: bool) {
        let Some(ended) = self.run.take() else { return };
        if has_next {
            self.run = Run::start(&self.recording, self.process, ProfileKind::Wall, ended.next_rate).ok();
        }
        let elapsed = self.recording.parts.clock.since(ended.started);
        self.wall.add_all(ended.finish_wall(elapsed));
    }
}

impl Profiler for WallPySpy {
    fn is_running(&mut self) -> bool {
        let Some(run) = &mut self.run else { return false };
        if !run.sees_process(self.process) {
            let has_next = !run.is_young(&self.recording) && self.process.is_alive();
            self.switch(has_next);
        } else if run.check_cost(&self.recording, self.process) {
            self.switch(true);
        }
        self.run.is_some()
    }

    fn take(&mut self, is_last: bool) -> Result<Taken, Problem> {
        let advice = self.run.as_ref().and_then(|run| self.recording.budget.advice("py-spy", run.rate));
        self.switch(!is_last);
        let wall = std::mem::replace(&mut self.wall, Stacks::wall());
        Ok(Taken { profiles: vec![(ProfileKind::Wall, wall)], problems: Vec::from_iter(advice) })
    }
}

impl Drop for WallPySpy {
    fn drop(&mut self) {
        self.recording.budget.leave(self.process.pid);
    }
}
