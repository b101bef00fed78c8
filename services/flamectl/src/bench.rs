//! `flamectl bench`: times two commands, or two versions of one, and explains the difference with their profiles.
//!
//! The [timed runs](timings) have no profiler, and alone decide whether something has changed. Further runs are
//! [recorded](profiles), and only name the cause.

mod cargo;
mod gate;
mod interval;
mod profiles;
mod report;
mod runner;
mod scale;
mod side;
mod timings;
mod worktrees;

use std::fs;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use clap::{Args, ColorChoice};
use flamestore_clock::{Clock, SystemClock};
use flamestore_report::condition::GateCondition;
use indicatif::ProgressBar;

use crate::diff::{self, SameWork, verdict};
use crate::failure::{Exit, Failure};
use crate::local::{self, PrivateServer};
use crate::output::Output;
use crate::paint::Paint;
use crate::{open, progress, times};
use gate::Gate;
use profiles::Profiles;
use report::{Form, Results};
use runner::{Interrupt, Runner};
use side::Side;
use timings::{Commands, Timings};
use worktrees::Worktrees;

const DEFAULT_MAX_TIME: Duration = Duration::from_secs(60);
const DEFAULT_MAX_TIME_OF_GATE: Duration = Duration::from_secs(120);
/// Without `--max-time`, a gate that would be undecided goes on until this time.
const MAX_TIME_OF_NOISY_GATE: Duration = Duration::from_secs(300);
/// Without `--max-time`, slow commands get this many runs. Fewer give a very wide interval.
const RUNS_OF_SLOW_COMMANDS: u32 = 10;
const EXAMPLES: &str = "Examples:
  flamectl bench 'python3 old.py' 'python3 new.py'
  flamectl bench --against main --build 'go test -c -o bench' './bench -test.bench=.' --fail-if 'regression>5%'";

/// Time two commands, or the working tree against a revision, and name the cause.
///
/// Warms up, and alternates the runs until the result is certain or the time is up. Reports the change with an interval,
/// with a row for each benchmark of `go test -bench`, JMH, pytest-benchmark and criterion. If something has changed, it
/// profiles further runs, and names the function and the line. Needs no running server.
#[derive(Debug, Args)]
#[command(after_help = EXAMPLES)]
pub(crate) struct Bench {
    /// Command of the baseline, as one argument for `sh -c`. With --against, the command of both sides.
    #[arg(value_name = "BEFORE")]
    before: String,

    /// Command to compare with the baseline.
    #[arg(value_name = "AFTER", required_unless_present = "against")]
    after: Option<String>,

    /// Revision of git that is the baseline. It and a copy of the working tree get temporary worktrees.
    #[arg(long, value_name = "REVISION")]
    against: Option<String>,

    /// Command that builds each worktree once. Files that git ignores are not there, so it must also install dependencies.
    #[arg(long, value_name = "COMMAND", requires = "against")]
    build: Option<String>,

    /// Exit with 1 if this condition is true, such as 'regression>5%'. Can be repeated.
    ///
    /// `regression`, `cost` and `total` test the measured time of the command, or of each benchmark. The other conditions of
    /// `diff` test the profiles.
    #[arg(long, value_name = "CONDITION", value_parser = GateCondition::parse)]
    fail_if: Vec<GateCondition>,

    /// The commands do a fixed amount of work, although they print a speed that flamectl cannot read. Compare their whole times.
    #[arg(long)]
    same_work: bool,

    /// Runs of each side that do not count.
    #[arg(long, value_name = "RUNS", default_value_t = 1)]
    warmup: u32,

    /// Start no further pair of timed runs after this time. Default: 1m, 2m with --fail-if, or 5m while that is undecided,
    /// but not before 10 pairs.
    #[arg(long, value_name = "DURATION", value_parser = times::parse_duration)]
    max_time: Option<Duration>,

    /// Start no further pair of profiled runs after this time. With 0, nothing is profiled.
    #[arg(long, value_name = "DURATION", default_value = "10s", value_parser = times::parse_duration)]
    profile_time: Duration,

    /// End with an error if one run takes longer.
    #[arg(long, value_name = "DURATION", default_value = "10m", value_parser = times::parse_duration)]
    run_timeout: Duration,

    /// End with an error if one build takes longer.
    #[arg(long, value_name = "DURATION", default_value = "1h", value_parser = times::parse_duration)]
    build_timeout: Duration,

    /// Output format. Default: that of the ending of --file, or else table.
    #[arg(long, short, value_enum, value_name = "FORM")]
    output: Option<Form>,

    /// Rows of the table of functions. 0 shows all.
    #[arg(long, value_name = "ROWS", default_value_t = 10)]
    limit: usize,

    /// Write to a file instead of standard output.
    #[arg(long, short, value_name = "FILE")]
    file: Option<PathBuf>,

    /// Then show the profiles in the browser, as `flamectl open` does.
    #[arg(long)]
    open: bool,
}

/// The results, which outlast the commands and their folders.
struct Measured {
    names: [String; 2],
    timings: Timings,
    /// `None` if they were not needed.
    profiles: Option<Result<Profiles, Failure>>,
}

struct Explained {
    server: PrivateServer,
    comparison: SameWork,
    runs: u32,
}

pub(crate) fn run(args: &Bench, color: ColorChoice) -> Result<Exit, Failure> {
    let interrupt = Interrupt::listen()?;
    let result = compare(args, &interrupt, color);
    interrupt.exit_if_received();
    result
}

fn compare(args: &Bench, interrupt: &Interrupt, color: ColorChoice) -> Result<Exit, Failure> {
    let gate = Gate::new(&args.fail_if)?;
    let needs_profiles = args.open || !gate.of_profiles().is_empty();
    if needs_profiles {
        if args.profile_time.is_zero() {
            return Err(Failure::usage("--open and conditions on functions need profiles: omit --profile-time 0"));
        }
        local::find_program()?;
    }
    let mut out = Output::open_painted(args.file.as_deref())?;
    let Measured { names, timings, profiles } = measure(args, &gate, needs_profiles, interrupt)?;
    interrupt.check()?;
    let (explained, unexplained) = match profiles.map(|profiles| explain(&profiles?, &gate, args.limit)) {
        Some(Ok(explained)) => (Some(explained), None),
        Some(Err(failure)) => (None, Some(failure.at("the profiles are missing"))),
        None => (None, None),
    };
    let comparison = explained.as_ref().map(|it| &it.comparison);
    let verdicts = gate.verdicts(&timings, comparison);
    let profiled_runs = explained.as_ref().map_or(0, |it| it.runs);
    let results = Results { names: &names, timings: &timings, comparison, profiled_runs, verdicts: &verdicts };
    let form = args.output.unwrap_or_else(|| Form::of_file(args.file.as_deref()));
    let paint = if args.file.is_some() { Paint::OFF } else { Paint::for_stdout(color) };
    let written = results.write(&mut out, form, args.limit, paint).and_then(|()| out.finish());
    // A reader that has closed the pipe must not turn a failed gate into a success.
    written.or_else(|failure| if failure.exit == Exit::Done { Ok(()) } else { Err(failure) })?;
    if args.file.is_some() || form != Form::Table {
        let _ = verdict::write(&mut std::io::stderr(), &verdicts, Paint::OFF);
    }
    if let Some(failure) = unexplained {
        if needs_profiles && !verdicts.iter().any(verdict::holds) {
            return Err(if args.open { failure } else { Failure::new(Exit::Partial, failure.message) });
        }
        note!("flamectl: warning: {failure}");
    }
    if let Some(Explained { server, comparison, .. }) = explained.filter(|_| args.open) {
        return Err(open::show(&server, &comparison.link(&server, [&names[0], &names[1]]), true));
    }
    verdict::exit(&verdicts)
}

fn measure(args: &Bench, gate: &Gate<'_>, needs_profiles: bool, interrupt: &Interrupt) -> Result<Measured, Failure> {
    let runner = Runner::new(Arc::new(SystemClock::default()), interrupt)?;
    let bar = progress::steps();
    let commands = [&args.before, args.after.as_ref().unwrap_or(&args.before)];
    let mut sides = commands.map(|command| Side::new(command, args.run_timeout, args.same_work));
    let mut worktrees = None;
    if let Some(revision) = &args.against {
        bar.set_message("checking out");
        let worktrees = worktrees.insert(Worktrees::create(&runner, revision, args.build_timeout)?);
        for (side, checkout) in sides.iter_mut().zip(&worktrees.checkouts) {
            side.checkout = Some(checkout.clone());
        }
    }
    if let Some(build) = &args.build {
        for side in &sides {
            bar.set_message(format!("building {}", side.name()));
            side.build(&runner, build, args.build_timeout)?;
        }
    }
    bar.set_message("warming up");
    for _ in 0..args.warmup {
        for side in &sides {
            side.time(&runner)?;
        }
    }
    let timings = repeat(args, gate, &sides, &runner, &bar)?;
    let mut profiles = None;
    if needs_profiles || (timings.has_changed() && !args.profile_time.is_zero()) {
        let result = report::before_profiles(&timings, &gate.verdicts(&timings, None));
        bar.suspend(|| note!("flamectl: {result}"));
        profiles = Some(profiles::record(&runner, &sides, &timings, args.profile_time, &bar));
    }
    drop(worktrees);
    Ok(Measured { names: sides.each_ref().map(Side::name), timings, profiles })
}

/// Times pairs of runs until the result is certain, or the time is up.
fn repeat(
    args: &Bench,
    gate: &Gate<'_>,
    sides: &[Side; 2],
    runner: &Runner<'_>,
    bar: &ProgressBar,
) -> Result<Timings, Failure> {
    let min_runs = if args.max_time.is_some() { 1 } else { RUNS_OF_SLOW_COMMANDS };
    let clock: &dyn Clock = runner.clock();
    let started = clock.monotonic_nanos();
    bar.set_message("timing");
    let commands = if sides[0].command == sides[1].command { Commands::Equal } else { Commands::Different };
    let mut timings = Timings::new(side::in_turn(sides, 0, |side| side.time(runner))?, commands)?;
    while !gate.is_certain(&timings) {
        let spent = clock.since(started);
        let max_time = match args.max_time {
            Some(max_time) => max_time,
            None if args.fail_if.is_empty() => DEFAULT_MAX_TIME,
            None if spent >= DEFAULT_MAX_TIME_OF_GATE && gate.is_too_noisy(&timings) => MAX_TIME_OF_NOISY_GATE,
            None => DEFAULT_MAX_TIME_OF_GATE,
        };
        if spent >= max_time && timings.runs >= min_runs {
            break;
        }
        let expected = max_time.max(spent * min_runs / timings.runs);
        progress::advance(bar, spent, expected, report::progress(&timings));
        timings.add(&side::in_turn(sides, timings.runs, |side| side.time(runner))?)?;
    }
    Ok(timings)
}

fn explain(profiles: &Profiles, gate: &Gate<'_>, limit: usize) -> Result<Explained, Failure> {
    let server = open::start_server(profiles.source.clone())?;
    let paths = ["before.pb", "after.pb"].map(|name| server.folder.join(name).display().to_string());
    for (path, pprof) in paths.iter().zip(&profiles.pprofs) {
        fs::write(path, pprof).map_err(|error| Failure::file(path, &error))?;
    }
    let comparison =
        diff::of_same_work(&server, [&paths[0], &paths[1]], profiles.is_measured, &gate.of_profiles(), limit)?;
    Ok(Explained { server, comparison, runs: profiles.runs })
}
