//! Records further runs of both sides with `flamectl record`, and merges the profiles of each.

use std::path::PathBuf;
use std::time::Duration;
use std::{env, fs};

use flamestore_pprof::encode::encode_profile;
use flamestore_pprof::{Profile, StrRef};
use flamestore_record::Stacks;
use indicatif::ProgressBar;

use super::runner::{Runner, last_lines};
use super::scale;
use super::side::{self, SHELL, Side};
use super::timings::{Row, Timings};
use super::worktrees::Checkout;
use crate::failure::{Exit, Failure};
use crate::progress;

/// These runs are not timed, so the profiler may cost much. `--duration` only ends the recording of a daemon.
const RECORD: [&str; 5] = ["record", "--sample-rate", "499", "--duration", "1s"];

pub(super) struct Profiles {
    /// They stand for the same work.
    pub(super) pprofs: [Vec<u8>; 2],
    /// Whether the timed runs have proven the change to which they are scaled.
    pub(super) is_measured: bool,
    /// Of each side.
    pub(super) runs: u32,
    /// The folder with the source code, unless it is the current one.
    pub(super) source: Option<PathBuf>,
}

pub(super) fn record(
    runner: &Runner<'_>,
    sides: &[Side; 2],
    timings: &Timings,
    time: Duration,
    bar: &ProgressBar,
) -> Result<Profiles, Failure> {
    let started = runner.clock().monotonic_nanos();
    let mut sums = [Stacks::default(), Stacks::default()];
    let mut runs = 0;
    while runs == 0 || runner.clock().since(started) < time {
        progress::advance(bar, runner.clock().since(started), time, "profiling".to_owned());
        let recorded = side::in_turn(sides, runs, |side| record_once(runner, side))?;
        sums.iter_mut().zip(recorded).for_each(|(sum, stacks)| sum.merge(stacks));
        runs += 1;
    }
    let mut profiles = [decoded(&sums[0], &sides[0])?, decoded(&sums[1], &sides[1])?];
    scale::to_measured(&mut profiles, timings);
    let source = sides[1].checkout.as_ref().map(|checkout| checkout.original.clone());
    let is_measured = timings.of_profiles().iter().any(Row::has_changed);
    Ok(Profiles { pprofs: profiles.each_ref().map(encode_profile), is_measured, runs, source })
}

fn record_once(runner: &Runner<'_>, side: &Side) -> Result<Stacks, Failure> {
    let file = runner.folder().join("run.pb.gz");
    let _ = fs::remove_file(&file);
    let mut command = side.program(env::current_exe().map_err(|error| Failure::file("flamectl", &error))?);
    command.args(RECORD).arg("--output").arg(&file).arg("--").args(words(&side.command));
    let finished = side.run(runner, &mut command)?;
    let pprof = fs::read(&file).map_err(|_| {
        let own = finished.errors.lines().filter_map(|line| line.strip_prefix("flamectl: "));
        Failure::nothing(format!("`flamectl record` says:{}", last_lines(&Vec::from_iter(own).join("\n"))))
    })?;
    Stacks::decode(&pprof).map_err(|fault| Failure::new(Exit::File, fault.to_string()))
}

/// `record` profiles a JVM from its start only if that is its program. So a plain call of `java` gets no shell.
fn words(command: &str) -> Vec<&str> {
    let words = Vec::from_iter(command.split(' ').filter(|word| !word.is_empty()));
    let is_plain = |c: char| c.is_alphanumeric() || " _-+=.,:/@%".contains(c);
    let is_java = words.first().is_some_and(|it| !it.contains('=') && it.rsplit('/').next() == Some("java"));
    if is_java && command.chars().all(is_plain) { words } else { vec![SHELL, "-c", command] }
}

fn decoded(stacks: &Stacks, side: &Side) -> Result<Profile, Failure> {
    let mut profile =
        flamestore_pprof::decode(&stacks.encode(), 0).map_err(|fault| Failure::new(Exit::File, fault.to_string()))?;
    if let Some(checkout) = &side.checkout {
        move_to_original(&mut profile, checkout);
    }
    Ok(profile)
}

/// A function must have the same path on both sides, and the worktrees are gone when somebody reads it.
fn move_to_original(profile: &mut Profile, checkout: &Checkout) {
    let root = checkout.root.to_string_lossy();
    let original = checkout.original.to_string_lossy();
    let mut functions = std::mem::take(&mut profile.functions);
    let mut mappings = std::mem::take(&mut profile.mappings);
    let of_functions = functions.iter_mut().flat_map(|it| [&mut it.name, &mut it.system_name, &mut it.filename]);
    let texts: Vec<&mut StrRef> = of_functions.chain(mappings.iter_mut().map(|it| &mut it.filename)).collect();
    for text in texts {
        if profile.str(*text).contains(&*root) {
            let moved = profile.str(*text).replace(&*root, &original);
            *text = profile.add_text(&moved);
        }
    }
    profile.functions = functions;
    profile.mappings = mappings;
}
