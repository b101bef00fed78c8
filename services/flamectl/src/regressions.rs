//! `flamectl regressions`: lists what got slower, and can fail a rollout.

use std::thread;
use std::time::Duration;

use clap::{Args, ColorChoice, Subcommand, ValueEnum};
use flamestore_clock::{Clock, SystemClock};
use flamestore_model::labels::names;
use flamestore_model::{Matcher, MillisRange, QueryText, Selector};
use flamestore_report::gate::{DEFAULT_MIN_DURATION, RolloutOutcome};
use flamestore_report::regressions::RegressionReport;
use form_urlencoded::Serializer;
use serde_json::json;

use crate::client::Client;
use crate::columns::plain;
use crate::failure::{Exit, Failure};
use crate::output::Output;
use crate::paint::Paint;
use crate::series::write_json;
use crate::times::{self, RangeArgs};

mod accept;
mod commits;
mod table;

const PATH: &str = "/api/v1/regressions";
/// `--wait` asks about this many times, with pauses within the limits below.
const POLLS: u32 = 30;
const MIN_PAUSE: Duration = Duration::from_millis(200);
const MAX_PAUSE: Duration = Duration::from_secs(60);
/// Agents send their profiles at least this often. An earlier answer may not show a change from just before the command.
const PROFILE_DELAY: Duration = Duration::from_secs(60);

/// List the functions that got slower, or fail a rollout because of them.
///
/// A Flamestore server compares new versions with old ones, finds changes without a deploy, and finds leaks and
/// longer waiting. It reads the time before the range as the baseline.
#[derive(Debug, Args)]
#[command(args_conflicts_with_subcommands = true)]
#[command(after_help = "Example:\n  flamectl regressions --from now-24h")]
pub(crate) struct Regressions {
    #[command(subcommand)]
    action: Option<Action>,

    /// Labels such as {namespace="shop"}, with or without a profile type. Default: all measures of all services.
    selector: Option<String>,

    /// Only this service.
    #[arg(long, value_name = "NAME")]
    service: Option<String>,

    /// Only regressions that this version brought. With --fail, its deploy must be in the time range.
    #[arg(long, value_name = "VERSION")]
    version: Option<String>,

    /// Only functions whose share grew by at least this many percentage points, such as `2%`. Leaks and waiting are always listed.
    #[arg(long, value_name = "PERCENT", default_value = "0", value_parser = parse_share)]
    min_share: f64,

    #[command(flatten)]
    range: RangeArgs,

    /// Exit with 1 if there is a regression, and with 10 if there is too little data to tell.
    #[arg(long)]
    fail: bool,

    /// Longer waiting for a lock fails too. Otherwise it is only listed, unless the selector names its type.
    #[arg(long, requires = "fail")]
    fail_on_locks: bool,

    /// Notices fail too, such as longer waiting, more allocations and leaks of goroutines.
    #[arg(long, requires = "fail")]
    fail_on_notices: bool,

    /// A version or restart that has run for less time cannot pass.
    #[arg(long, value_name = "DURATION", default_value = DEFAULT_MIN_DURATION, value_parser = times::parse_duration)]
    min_duration: Duration,

    /// Ask again for at most this long, while the data is too little or incomplete. A pass counts only after the first minute.
    #[arg(long, value_name = "DURATION", requires = "fail", value_parser = times::parse_duration)]
    wait: Option<Duration>,

    /// Output format.
    #[arg(long, short, value_enum, value_name = "FORM", default_value = "table")]
    output: Form,
}

#[derive(Debug, Subcommand)]
enum Action {
    Accept(accept::Accept),
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
enum Form {
    /// One row for each regression, the most expensive first.
    Table,
    /// The response of the server, with the selected regressions.
    Json,
}

pub(crate) fn run(client: &Client, args: &Regressions, color: ColorChoice) -> Result<Exit, Failure> {
    if let Some(Action::Accept(args)) = &args.action {
        return accept::run(client, args);
    }
    let selector = selector(args)?;
    let from_ms = args.range.read(times::now_nanos())?.from_ms;
    let clock = SystemClock::default();
    let wait = args.wait.unwrap_or_default();
    let started = clock.monotonic_nanos();
    let mut last_reason = String::new();
    loop {
        let until_profiles_arrive = PROFILE_DELAY.min(wait).saturating_sub(clock.since(started));
        // Only the end of the range moves with the time.
        let range = MillisRange { from_ms, ..args.range.read(times::now_nanos())? };
        let answer = fetch(client, args, &selector, range).map(|report| {
            let verdict = if args.fail { check_gate(&report) } else { check_completeness(&report) };
            (report, verdict)
        });
        let left = wait.saturating_sub(clock.since(started));
        match &answer {
            Ok((_, Err(failure))) | Err(failure) if can_pass_later(failure) && !left.is_zero() => {
                if failure.message != last_reason {
                    note!("flamectl: waiting: {failure}");
                    last_reason.clone_from(&failure.message);
                }
                thread::sleep((wait / POLLS).clamp(MIN_PAUSE, MAX_PAUSE).min(left));
            }
            Ok((_, Ok(()))) if !until_profiles_arrive.is_zero() => {
                note!("flamectl: waiting: the newest profiles may not have arrived");
                thread::sleep(until_profiles_arrive);
            }
            _ => {
                let (report, verdict) = answer?;
                for warning in &report.warnings {
                    note!("flamectl: {}", plain(warning));
                }
                let written = write(client, report, args.output, color);
                // A closed pipe must not let a rollout pass.
                return verdict.and(written).map(|()| Exit::Done);
            }
        }
    }
}

fn can_pass_later(failure: &Failure) -> bool {
    matches!(failure.exit, Exit::TooLittleData | Exit::Partial | Exit::Unreachable | Exit::ServerFailed)
}

fn selector(args: &Regressions) -> Result<Selector, Failure> {
    let text = args.selector.as_deref().map(str::trim).filter(|text| !text.is_empty());
    let selector = text.map(QueryText::selector_of).transpose().map_err(Failure::usage)?.unwrap_or_default();
    Ok(args.service.iter().map(|service| Matcher::equal(names::SERVICE_NAME, service)).fold(selector, Selector::and))
}

fn fetch(
    client: &Client,
    args: &Regressions,
    selector: &Selector,
    range: MillisRange,
) -> Result<RegressionReport, Failure> {
    let mut query = Serializer::new(String::new());
    query.append_pair("query", &selector.to_string());
    query.append_pair("from", &range.from_ms.to_string());
    query.append_pair("until", &range.until_ms.to_string());
    query.append_pair("minShare", &args.min_share.to_string());
    if let Some(version) = &args.version {
        query.append_pair("version", version);
    }
    if args.fail {
        query.append_pair("gate", "true");
        query.append_pair("minDuration", &format!("{}ms", args.min_duration.as_millis()));
        query.append_pair("failOnLocks", &args.fail_on_locks.to_string());
        query.append_pair("failOnNotices", &args.fail_on_notices.to_string());
    }
    let text = client.get(&format!("{PATH}?{}", query.finish()))?;
    serde_json::from_str(&text).map_err(Failure::bad_answer)
}

fn check_gate(report: &RegressionReport) -> Result<(), Failure> {
    let gate = report.gate.as_ref().ok_or_else(|| Failure::bad_answer("it lacks the outcome of the gate"))?;
    let exit = match gate.outcome {
        RolloutOutcome::Passes => return Ok(()),
        RolloutOutcome::Fails => Exit::Tripped,
        RolloutOutcome::Partial => Exit::Partial,
        RolloutOutcome::TooLittleData => Exit::TooLittleData,
    };
    Err(Failure::new(exit, plain(&gate.text)))
}

fn check_completeness(report: &RegressionReport) -> Result<(), Failure> {
    report.partial_reason.as_ref().map_or(Ok(()), |reason| Err(Failure::new(Exit::Partial, plain(reason))))
}

fn write(client: &Client, report: RegressionReport, form: Form, color: ColorChoice) -> Result<(), Failure> {
    let mut out = Output::open_painted(None)?;
    match form {
        Form::Table => {
            let report = report.in_one_list();
            let commits = commits::urls(client, &report.regressions);
            table::write(&mut out, &report, client.url(), &commits, Paint::for_stdout(color))?;
        }
        Form::Json => {
            // The exit code and standard error have these.
            let findings = RegressionReport { gate: None, partial_reason: None, warnings: Vec::new(), ..report };
            write_json(&mut out, &json!(findings))?;
        }
    }
    out.finish()
}

/// Parses percentage points into a fraction.
fn parse_share(text: &str) -> Result<f64, String> {
    let percent = text.trim_end_matches("pp").trim_end_matches('%').trim().parse::<f64>().ok();
    let share = percent.filter(|percent| (0.0..=100.0).contains(percent)).map(|percent| percent / 100.0);
    share.ok_or_else(|| format!("{text:?} is not a share: write 0 to 100, such as 2%"))
}
