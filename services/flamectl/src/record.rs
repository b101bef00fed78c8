//! `flamectl record`: profiles a command, running processes or a URL.

mod command;
mod destination;
mod kept;
mod printed;
mod sink;
mod system;

use std::ffi::OsString;
use std::io::Write;
use std::os::unix::process::ExitStatusExt;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::thread;
use std::time::Duration;

use clap::{ArgGroup, Args};
use flamestore_clock::{Clock, SeededRng, SystemClock};
use flamestore_model::labels::names::SERVICE_NAME;
use flamestore_model::{MillisRange, TenantId};
use flamestore_record::{
    DEFAULT_CPU_BUDGET, Problem, ProfileKind, Reason, RecorderParts, Stat, Status, Target, TargetRecorder,
    TargetSource, remove_node_files, script_of,
};
use flamestore_report::runs::{RUN_LABEL, RunKind};

use crate::cli::Connection;
use crate::client::{Client, scrape};
use crate::columns::escaped;
use crate::failure::{Exit, Failure};
use crate::record::command::{Launched, Signals};
use crate::record::destination::Destination;
use crate::run_note::RunNote;
use crate::{push, times};

pub(crate) use command::{Exec, exec};
pub(crate) use sink::push_request;
pub(crate) use system::{adopt_orphans, ignored_signals};

const SCRIPT_LABEL: &str = "script";
const POLL: Duration = Duration::from_millis(50);
/// A command that succeeds within this time and leaves a process of its own name behind has become a daemon.
const MAX_DAEMON_START: Duration = Duration::from_secs(5);
/// The helpers of a command have this long to end after it.
const HELPERS_END: Duration = Duration::from_millis(500);

/// Profile a program without changing it.
///
/// Uses perf for native code, Node.js and .NET, py-spy for Python, and the flight recorder for a JVM. Pushes a profile in each
/// interval, and prints the link to the flame graph. A command keeps its input, output, signals and exit code, and its
/// descendants are profiled with it. Other targets are recorded until Ctrl-C. What cannot be delivered is saved in the
/// current folder.
#[derive(Debug, Args)]
#[command(
    after_help = "Examples:\n  flamectl record --open -- python3 shop.py\n  flamectl record --pid 4711 -o cpu.pb.gz"
)]
#[command(group(ArgGroup::new("target").required(true).args(["command", "pid", "process_name", "pprof_url"])))]
pub(crate) struct Record {
    /// URL of a Go service with net/http/pprof, such as http://localhost:6060/debug/pprof.
    #[arg(value_name = "PPROF_URL")]
    pprof_url: Option<String>,

    /// Command to run, after `--`.
    #[arg(last = true, value_name = "COMMAND")]
    command: Vec<OsString>,

    /// Running process, with its descendants.
    #[arg(long)]
    pid: Option<u32>,

    /// All processes with this name, also later ones: that of the program, or of the script, module or JAR that it runs.
    #[arg(long, value_name = "NAME")]
    process_name: Option<String>,

    /// Name of the service. Default: that of the program, or the host of the URL.
    #[arg(long)]
    service: Option<String>,

    /// Label of the profiles. Can be repeated, and replaces host, instance or version.
    #[arg(long = "label", value_name = "NAME=VALUE", value_parser = push::parse_label)]
    labels: Vec<(String, String)>,

    /// Profile types: cpu, wall, memory, goroutines, mutex, block. Default: all that the program gives except wall, or cpu with --output.
    #[arg(long = "type", value_name = "TYPE", value_delimiter = ',')]
    kinds: Vec<ProfileKind>,

    /// Time that one profile covers, from 1s to 1m.
    #[arg(long, value_name = "DURATION", default_value = "15s", value_parser = times::parse_duration)]
    interval: Duration,

    /// CPU time that recording may take, in percent of a core, or of what the program uses if that is more.
    #[arg(long, value_name = "PERCENT", default_value_t = DEFAULT_CPU_BUDGET, value_parser = parse_percent)]
    cpu_budget: f64,

    /// Samples per second, from 1 to 1000. More than 99 raise --cpu-budget in proportion. Default: up to 99.
    #[arg(long, alias = "rate", value_name = "HZ", conflicts_with = "pprof_url")]
    sample_rate: Option<u32>,

    /// Length of the CPU profile of a URL in each interval. A shorter one leaves time for `go tool pprof`.
    #[arg(long, value_name = "DURATION", conflicts_with_all = ["command", "pid", "process_name"], value_parser = times::parse_duration)]
    cpu_duration: Option<Duration>,

    /// End the recording of a process, a daemon or a URL after this time.
    #[arg(long, value_name = "DURATION", value_parser = times::parse_duration)]
    duration: Option<Duration>,

    /// Number of requests or iterations in the recording. Comparisons then give the cost of each.
    #[arg(long, value_name = "NUMBER", value_parser = push::parse_requests, conflicts_with = "open")]
    requests: Option<i64>,

    /// Write the whole recording to one file, and use no server. It is a pprof, unless its name ends in .svg or .folded.
    ///
    /// A pprof also has the name of the program, --requests, and the iterations and times of a benchmark, for `flamectl diff`.
    #[arg(long, short, value_name = "FILE")]
    output: Option<PathBuf>,

    /// Show the recording in the browser when it has ended, as `flamectl open` does, and use no other server.
    #[arg(long)]
    open: bool,
}

pub(crate) fn run(connection: &Connection, args: &Record) -> Result<Exit, Failure> {
    let mut target = target(args)?;
    let (destination, sink) = Destination::new(connection, args, &target)?;
    let labels_of_counts = [&target.labels[..], &[(SERVICE_NAME.to_owned(), target.service.clone())]].concat();
    let words = words(args);
    let mut note = RunNote { requests: args.requests, ..RunNote::of_command(&words) };
    if target.labels.iter().all(|(name, _)| name != RUN_LABEL) {
        target.labels.push(kind_while_running(&note).label());
    }
    let summary = sink::Summary::default();
    let sink = summary.beside(sink);
    let fetch = scrape::fetcher(connection)?;
    let clock = Arc::new(SystemClock::default());
    let from_ms = clock.now_millis();
    let started = clock.monotonic_nanos();
    let mut signals = Signals::listen(!args.command.is_empty())?;
    let reads_output = args.output.is_some() && printed::may_be_benchmark(&words);
    let mut launched = Launched::prepare(&args.command, &target, reads_output)?;
    if let Some(launched) = &launched {
        target.source = TargetSource::Tree(launched.pid());
    }
    let parts = RecorderParts::new(clock.clone(), Arc::new(SeededRng::from_system()), fetch, std::env::temp_dir());
    let recorder = TargetRecorder::start(target, parts, sink, |problem: &Problem| say(&problem.message))?;

    let kept = destination.kept.clone();
    let own_summary = summary.clone();
    recorder.keep_dropped(move |profile| {
        own_summary.add(profile);
        // The recorder has reported a profile that cannot be read.
        let _ = kept.add(profile);
    });

    let mut live_link = destination.link(from_ms, None);
    let mut show_link = || {
        if let Some(link) = live_link.take_if(|_| recorder.status().pushed > 0) {
            say(&format!("recording; see {link}"));
        }
    };
    let mut is_daemon = false;
    if let Some(launched) = &mut launched {
        launched.run(&mut signals, || {
            show_link();
            // The search also waits for orphans that have ended. A script may be polling their ids.
            if system::has_ended_child() {
                recorder.pids();
            }
        })?;
        is_daemon = clock.since(started) <= MAX_DAEMON_START && has_become_daemon(launched, &recorder)?;
    }
    let mut daemon = None;
    while (launched.is_none() || is_daemon) && !signals.has_any() && !is_over(&recorder, &mut daemon) {
        if args.duration.is_some_and(|duration| clock.since(started) >= duration) {
            break;
        }
        show_link();
        thread::sleep(POLL);
    }
    let has_root_ended = match recorder.target().source {
        TargetSource::Pid(pid) => has_ended(pid),
        _ => launched.is_some() && !is_daemon,
    };
    if let Some(pid) = has_root_ended.then(|| left_behind(&recorder).first().copied()).flatten() {
        say(&format!("the program has left processes in the background: record them with --pid {pid}"));
    }

    if let Some(printed) = launched.as_mut().and_then(|launched| launched.printed.take()) {
        printed.add_to(&mut note);
    }

    let status = finish(Arc::new(recorder), connection.timeout + args.interval, &mut signals);
    summary.lines().iter().for_each(|line| say(line));
    let range = MillisRange { from_ms, until_ms: clock.now_millis() };
    let counts = if args.output.is_none() { args.requests.zip(summary.time()) } else { None };
    let deliver = |has_finished: bool| {
        let kind = if has_finished { note.kind } else { RunKind::Service };
        let exit = destination.finish(&status, range, &RunNote { kind, ..note })?;
        if let Some((requests, time)) = counts {
            push::send_requests(&Client::new(connection)?, &labels_of_counts, time, requests)?;
        }
        Ok(exit)
    };
    let Some(mut launched) = launched else { return deliver(false) };
    let ended = launched.wait();
    let is_killed = ended.as_ref().is_ok_and(|status| status.signal().is_some());
    let has_finished = !(is_daemon || is_killed || launched.is_interrupted);
    // This removes the files of a JVM, which the exit below would not.
    drop(launched);
    remove_node_files(Path::new("."), from_ms * 1_000_000);
    // With --open, Ctrl-C ends flamectl later, and decides its exit code.
    if let Some(status) = ended.as_ref().ok().filter(|status| args.open && !status.success()) {
        say(&format!("the command has failed: {status}"));
    }
    let outcome = deliver(has_finished);
    let ended = ended?;
    // The next step of a script would read a file that is missing or old.
    if ended.success() && outcome.as_ref().is_err_and(|failure| failure.exit == Exit::File) {
        return outcome;
    }
    // A command that could not start has said so.
    let is_news = |failure: &&Failure| failure.exit != Exit::Nothing || !matches!(ended.code(), Some(126 | 127));
    outcome.as_ref().err().filter(is_news).inspect(|failure| say(&failure.message));
    command::exit_like(ended)
}

fn words(args: &Record) -> Vec<String> {
    args.command.iter().map(|word| word.to_string_lossy().into_owned()).collect()
}

/// Only a benchmark is known to end. Another command can be a service.
fn kind_while_running(note: &RunNote) -> RunKind {
    match note.kind {
        _ if note.command.is_empty() => RunKind::Service,
        RunKind::Whole => RunKind::Command,
        kind => kind,
    }
}

fn parse_percent(text: &str) -> Result<f64, String> {
    text.trim_end_matches(['%', ' ']).parse().map_err(|_| "it must be a number, such as 2.5".into())
}

fn has_ended(pid: u32) -> bool {
    Stat::of(pid).is_none_or(|stat| stat.has_exited())
}

/// Returns the descendants of a program that outlast it.
fn left_behind(recorder: &TargetRecorder) -> Vec<u32> {
    if recorder.pids().is_empty() {
        return Vec::new();
    }
    thread::sleep(HELPERS_END);
    recorder.pids()
}

/// Other processes that a command has left, such as the server of a build tool, must not keep flamectl from ending.
fn has_become_daemon(launched: &mut Launched, recorder: &TargetRecorder) -> Result<bool, Failure> {
    let name = |pid: u32| Stat::of(pid).map(|stat| stat.name);
    let own_name = name(launched.pid());
    let is_copy = |pid: &u32| name(*pid) == own_name;
    let Some(pid) = recorder.pids().into_iter().find(is_copy) else { return Ok(false) };
    let is_daemon = launched.wait()?.success();
    if is_daemon {
        say(&format!("the command has become the daemon {pid}; recording it until it ends, Ctrl-C or --duration"));
    }
    Ok(is_daemon)
}

/// By default, all scripts of an interpreter have its name as their service, so a label tells them apart.
fn labels(args: &Record) -> Vec<(String, String)> {
    let mut labels = args.labels.clone();
    let command = words(args);
    if args.service.is_none() && labels.iter().all(|(name, _)| name != SCRIPT_LABEL) {
        labels.extend(script_of(&command).map(|script| (SCRIPT_LABEL.to_owned(), script.to_owned())));
    }
    labels
}

/// For a command, the source is set when it has started.
fn target(args: &Record) -> Result<Target, Failure> {
    let (source, name) = match (args.pid, &args.process_name, &args.pprof_url) {
        (Some(pid), ..) => {
            TargetSource::Pid(pid).check_system().map_err(Failure::usage)?;
            let stat = Stat::of(pid).ok_or_else(|| Failure::nothing(format!("there is no process {pid}")))?;
            (TargetSource::Pid(pid), stat.name)
        }
        (_, Some(name), _) => (TargetSource::Name(name.clone()), name.clone()),
        (.., Some(url)) => {
            let source = TargetSource::url(url)
                .map_err(|why| Failure::usage(format!("{why}; a command needs `--` before it")))?;
            let host =
                if let TargetSource::Url(url) = &source { url.host().unwrap_or_default() } else { "" }.to_owned();
            (source, host)
        }
        _ => {
            let name = args.command.first().and_then(|program| Path::new(program).file_name()).unwrap_or_default();
            (TargetSource::Tree(0), name.to_string_lossy().into_owned())
        }
    };
    let kinds = match (&args.output, &args.kinds[..]) {
        (Some(_), []) => vec![ProfileKind::Cpu],
        (Some(_), [_, _, ..]) => return Err(Failure::usage("--output holds one profile type: choose it with --type")),
        (_, kinds) => kinds.to_vec(),
    };
    let mut target = Target {
        service: args.service.clone().unwrap_or(name),
        // The client sends the tenant.
        tenant: TenantId::anonymous(),
        source,
        kinds,
        labels: labels(args),
        interval: args.interval,
        cpu_budget: args.cpu_budget,
        sample_rate: args.sample_rate,
        cpu_duration: args.cpu_duration,
    };
    target.check().map_err(Failure::usage)?;
    if let (TargetSource::Url(_), Some(duration)) = (&target.source, args.duration) {
        // A request cannot be cut short, so the intervals must fit as well as whole seconds can.
        let seconds = duration.as_secs().max(1);
        let intervals = seconds.div_ceil(args.interval.as_secs().max(1));
        let cpu_seconds = args.cpu_duration.map_or(0, |duration| duration.as_secs().min(seconds));
        target.interval = Duration::from_secs(seconds.div_ceil(intervals).max(cpu_seconds));
    }
    Ok(target)
}

/// Whether a single process or a daemon has ended, or a single target lacks what the user must provide first. `daemon` keeps one
/// of its processes, which spares a search.
fn is_over(recorder: &TargetRecorder, daemon: &mut Option<u32>) -> bool {
    let is_hopeless = || {
        let Status { instances, is_starting, pushed, problems, .. } = recorder.status();
        let is_lasting = |why: &Problem| matches!(why.reason, Reason::Tool | Reason::Permission | Reason::ProfileType);
        instances == 0 && !is_starting && pushed == 0 && problems.iter().any(is_lasting)
    };
    match recorder.target().source {
        TargetSource::Pid(pid) => has_ended(pid) || is_hopeless(),
        TargetSource::Url(_) => is_hopeless(),
        TargetSource::Name(_) | TargetSource::Prometheus(_) => false,
        TargetSource::Tree(_) => {
            *daemon = daemon.filter(|pid| !has_ended(*pid)).or_else(|| recorder.pids().first().copied());
            daemon.is_none()
        }
    }
}

/// Waits for the last profiles, unless another signal arrives.
fn finish(recorder: Arc<TargetRecorder>, patience: Duration, signals: &mut Signals) -> Status {
    let own = recorder.clone();
    let finishing = thread::spawn(move || own.finish(patience));
    // A terminal and a wrapper such as `timeout` may both have sent the first signal.
    for poll in 0.. {
        if finishing.is_finished() || (signals.has_any() && poll > 10) {
            break;
        }
        if poll == 60 {
            say("waiting for the last profile; Ctrl-C stops waiting");
        }
        thread::sleep(POLL);
    }
    recorder.finish(Duration::ZERO)
}

/// The standard output belongs to the command. A closed standard error must not end the recording.
fn say(message: &str) {
    let _ = std::io::stderr().write_all(format!("flamectl: {}\n", escaped(message, &[])).as_bytes());
}
