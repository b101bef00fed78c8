//! The command of one side, and the folder in which it runs.

use std::ffi::OsStr;
use std::process::Command;
use std::time::Duration;

use super::cargo;
use super::runner::{Finished, KEPT_BYTES, Runner, Timeout, last_lines};
use super::timings::Run;
use super::worktrees::{Checkout, GIT_VARIABLES};
use crate::failure::Failure;
use crate::harness;

pub(super) const SHELL: &str = "/bin/sh";

pub(super) struct Side {
    pub(super) command: String,
    /// Without it, the command runs in the current folder.
    pub(super) checkout: Option<Checkout>,
    timeout: Duration,
    /// Whether the user has said that the command does not run for a fixed time.
    has_fixed_work: bool,
}

impl Side {
    pub(super) fn new(command: &str, timeout: Duration, has_fixed_work: bool) -> Side {
        Side { command: command.to_owned(), checkout: None, timeout, has_fixed_work }
    }

    pub(super) fn name(&self) -> String {
        self.checkout.as_ref().map_or(&self.command, |checkout| &checkout.name).clone()
    }

    pub(super) fn build(&self, runner: &Runner<'_>, build: &str, time: Duration) -> Result<(), Failure> {
        let what = format!("the build of {}", self.name());
        runner.run(self.program(SHELL).args(["-c", build]), &what, Timeout { time, option: "--build-timeout" })?;
        Ok(())
    }

    pub(super) fn time(&self, runner: &Runner<'_>) -> Result<Run, Failure> {
        let Finished { wall, cpu, output, .. } = self.run(runner, self.program(SHELL).args(["-c", &self.command]))?;
        let benchmarks = harness::read(&output);
        if benchmarks.is_empty() {
            self.refuse_harness(&output)?;
        }
        if !benchmarks.is_empty() && output.len() >= KEPT_BYTES {
            let message = format!("{} prints more than 8 MiB, so benchmarks may be missing", self.what());
            return Err(Failure::usage(message));
        }
        Ok(Run { wall, cpu, benchmarks })
    }

    /// A harness runs for a fixed time, so the time of its command would hide every change. That is an error, because a
    /// job may let an undecided gate pass, and this one would be undecided every time.
    fn refuse_harness(&self, output: &str) -> Result<(), Failure> {
        let what = self.what();
        if harness::has_run(output) || harness::is_started_by(&self.command) {
            let remedy = "Check its filter. If it does fixed work with another harness, start it from a script";
            let message = format!("{what} has printed no time of a benchmark. {remedy}{}", last_lines(output));
            return Err(Failure::nothing(message));
        }
        if !self.has_fixed_work
            && let Some(line) = harness::line_with_speed(output)
        {
            let message = format!(
                "{what} cannot be judged, because it prints a speed, and so may run for a fixed time, in which slower code only \
                 does fewer iterations. Give it a fixed number of iterations, and add --same-work{}",
                last_lines(&line)
            );
            return Err(Failure::nothing(message));
        }
        Ok(())
    }

    pub(super) fn run(&self, runner: &Runner<'_>, command: &mut Command) -> Result<Finished, Failure> {
        runner.run(command, &self.what(), Timeout { time: self.timeout, option: "--run-timeout" })
    }

    /// Returns a command with the folder and the environment of this side.
    pub(super) fn program(&self, program: impl AsRef<OsStr>) -> Command {
        let mut command = Command::new(program);
        if let Some(checkout) = &self.checkout {
            command.current_dir(&checkout.current).env("PWD", &checkout.current);
            for name in GIT_VARIABLES.into_iter().chain(cargo::VARIABLES) {
                command.env_remove(name);
            }
            command.envs(checkout.variables.iter().cloned());
        }
        command
    }

    fn what(&self) -> String {
        let place = self.checkout.as_ref().map(|checkout| format!(" in {}", checkout.name));
        format!("`{}`{}", self.command, place.unwrap_or_default())
    }
}

/// Runs both sides, and returns their results in the order of the sides. They take turns to be first, so that neither gains
/// from a warm cache or a drift of the machine.
pub(super) fn in_turn<T>(
    [before, after]: &[Side; 2],
    pair: u32,
    mut run: impl FnMut(&Side) -> Result<T, Failure>,
) -> Result<[T; 2], Failure> {
    if pair.is_multiple_of(2) {
        return Ok([run(before)?, run(after)?]);
    }
    let of_after = run(after)?;
    Ok([run(before)?, of_after])
}
