//! `flamectl push`: sends files of any format, each acknowledged once it is on the server's disk.

use std::fs::File;
use std::io::{self, Read, Write};
use std::path::Path;
use std::time::Duration;

use bytes::Bytes;
use clap::{Args, ValueEnum};
use flamestore_formats::Format;
use flamestore_formats::detect::is_gzip;
use flamestore_formats::without_zstd_or_lz4;
use flamestore_model::labels::names;
use flamestore_model::senders::PYTHON_SPY;
use flamestore_model::time::{HOUR_MS, MILLISECOND_NANOS};
use flamestore_model::{FaultId, MillisRange, TimeRange, shell};
use flamestore_pprof::Profile;

use crate::cli::Connection;
use crate::client::Client;
use crate::failure::{Exit, Failure};
use crate::output::Output;
use crate::{links, progress, times};

mod body;
mod convert;
mod counts;
mod detect;
mod local_file;
mod request;
mod send;
mod stored;

use convert::{Converted, Extent};
pub(crate) use counts::{parse_requests, send_requests};
use detect::Choice;
pub(crate) use local_file::{FileOptions, HEADING as FILES_HEADING, LocalFile};
use request::Request;
pub(crate) use request::parse_label;
use send::Sender;
use stored::Stored;

/// The format is detected from this much of a file. Longer output of `perf script` is converted while it is read.
const START_BYTES: u64 = 64 << 20;
/// Maximum size of a file in another format, in bytes.
const MAX_FILE_BYTES: u64 = 1 << 30;

/// Send profiles to the server.
///
/// Prints a line for each file when the server has stored it on disk, and then the link to the flame graph. If a file is rejected, the others are sent
/// nevertheless, and the exit code is that of the first rejected file.
#[derive(Debug, Clone, Default, Args)]
#[command(after_help = "Example:\n  flamectl push cpu.pb.gz --service checkout --label version=1.5")]
pub(crate) struct Push {
    /// Files, plain or gzipped. `-` is the standard input.
    #[arg(required = true, value_name = "FILE")]
    files: Vec<String>,

    /// Name of the profiled service. OTLP files contain it.
    #[arg(long, conflicts_with = "name")]
    service: Option<String>,

    /// Full name in the syntax of SDKs, `service.cpu{label=value}`, in place of --service and --type.
    #[arg(long)]
    name: Option<String>,

    /// Label of the profiles. Can be repeated.
    #[arg(long = "label", value_name = "NAME=VALUE", value_parser = request::parse_label)]
    labels: Vec<(String, String)>,

    /// Profile type, if a file does not contain it: cpu, wall, off_cpu, alloc_space or another short type. Default: wall for
    /// known profilers of wall time, otherwise cpu. For pprof files of lock contention: block or mutex, if the file name does not contain it.
    #[arg(long = "type", value_name = "TYPE", conflicts_with = "name")]
    profile_type: Option<String>,

    /// Format of the files.
    #[arg(long, value_enum, default_value = "auto")]
    format: Choice,

    /// Start of the profile, in the formats of `query`. Default: --until, the time in the file, or now.
    #[arg(long, value_name = "TIME", allow_hyphen_values = true)]
    from: Option<String>,

    /// End of the profile. With --from, it gives the duration of a file that has none, such as speedscope or folded text.
    #[arg(long, value_name = "TIME", allow_hyphen_values = true)]
    until: Option<String>,

    /// Profiler that wrote the files, such as pyspy or rbspy. The server corrects known errors of some profilers.
    #[arg(long)]
    spy_name: Option<String>,

    /// Samples per second, for files that contain only counts. Default: 100, and 1000 for Python's own sampler.
    #[arg(long, value_name = "HZ", value_parser = request::parse_rate)]
    sample_rate: Option<f64>,

    /// Unit of the numbers in folded text, such as microseconds or cycles, if they are no sample counts.
    #[arg(long)]
    units: Option<String>,

    /// Number of requests or iterations that the file covers. Comparisons then give the cost of each.
    #[arg(long, value_name = "NUMBER", value_parser = parse_requests)]
    requests: Option<i64>,

    /// Total time for retries if the server is busy or a limit is exceeded. 0 disables retries.
    ///
    /// Each file is sent at most five times, with the delay that the server requests. All attempts have the same
    /// `Idempotency-Key`, so the server counts the file once.
    #[arg(long, value_name = "DURATION", default_value = "1m", value_parser = times::parse_duration)]
    retry_for: Duration,

    /// Sent as `aggregationType`, for servers that use it.
    #[arg(long)]
    aggregation: Option<String>,

    /// Output format.
    #[arg(long, short, value_enum, value_name = "FORM", default_value = "text")]
    output: Form,
}

#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, ValueEnum)]
enum Form {
    /// One line for each file.
    #[default]
    Text,
    /// One line of JSON for each file.
    Json,
}

pub(crate) fn run(connection: &Connection, args: &Push) -> Result<Exit, Failure> {
    if args.requests.is_some() && args.files.len() > 1 {
        return Err(Failure::usage("--requests belongs to one file: push each file with its own number"));
    }
    let client = &Client::new(connection)?;
    let mut starts_ms = Vec::new();
    let mut out = Output::open(None)?;
    let bar = progress::bytes(args.files.iter().map(|f| length_of(f)).sum());
    let mut first_failure = None;
    for file in &args.files {
        bar.set_message(file.clone());
        match push_one(&Sender { client, file, retry_for: args.retry_for, bar: &bar }, args) {
            Ok(stored) => {
                starts_ms.push(stored.start_ms);
                let line = match args.output {
                    Form::Text => format!("{file}: {stored}"),
                    Form::Json => stored.to_json(file).to_string(),
                };
                bar.suspend(|| writeln!(out, "{line}").and_then(|()| out.flush()))?;
            }
            Err(failure) => {
                let failure = if failure.exit == Exit::File { failure } else { failure.at(file) };
                let failure = with_way_in(failure, file);
                if failure.exit == Exit::Unreachable || args.files.len() == 1 {
                    return Err(failure);
                }
                bar.suspend(|| note!("flamectl: {failure}"));
                first_failure.get_or_insert(failure.exit);
            }
        }
    }
    bar.finish_and_clear();
    out.finish()?;
    if args.output == Form::Text && !starts_ms.is_empty() {
        let link = link(client.url(), connection.tenant.as_deref(), args, &starts_ms);
        // The files are stored, also if nobody reads this.
        let _ = writeln!(io::stderr(), "flamectl: flame graph: {link}");
    }
    Ok(first_failure.unwrap_or(Exit::Done))
}

/// The server can only name its limit and the clock of the sender.
fn with_way_in(mut failure: Failure, file: &str) -> Failure {
    if failure.message.contains(FaultId::ProfileTooOld.as_str()) {
        let file = if file == "-" { "FILE".to_owned() } else { shell::path(file) };
        let ways = format!("`--from now` stores it at the present time, and `flamectl open {file}` needs no server");
        failure.message = format!("{}; {ways}", failure.message);
    }
    failure
}

/// Without `--service`, the link leads to the list of services.
fn link(url: &str, tenant: Option<&str>, args: &Push, starts_ms: &[i64]) -> String {
    let now_ms = times::now_nanos() / MILLISECOND_NANOS;
    let first_ms = starts_ms.iter().copied().min().unwrap_or(now_ms);
    let last_ms = starts_ms.iter().copied().max().unwrap_or(now_ms);
    let range = MillisRange { from_ms: first_ms - HOUR_MS / 4, until_ms: last_ms + HOUR_MS / 4 };
    let Some(service) = &args.service else { return links::to_services(url, tenant, range) };
    let query = links::query(&links::selector(service, &args.labels).to_string(), args.profile_type.as_deref());
    links::to_graph(url, tenant, &query, range.from_ms, Some(range.until_ms))
}

/// Sends a file. If it exceeds the limits of a profile, its lightest stacks are resampled.
fn push_one(sender: &Sender<'_>, args: &Push) -> Result<Stored, Failure> {
    let name = sender.file;
    let unreadable = |error: io::Error| Failure::file(name, &error);
    // The limit only counts the bytes.
    let mut input = open(name).map_err(unreadable)?.take(u64::MAX);
    let mut bytes = Vec::new();
    input.by_ref().take(START_BYTES).read_to_end(&mut bytes).map_err(unreadable)?;
    let format = args.format.format(name, &bytes)?;
    let is_gzip = is_gzip(&bytes);
    let mut args = args.clone();
    if args.spy_name.is_none() && is_of_py_spy(format, &bytes) {
        args.spy_name = Some(PYTHON_SPY.to_owned());
    }
    let has_more = bytes.len() as u64 == START_BYTES;
    let pprof =
        (format == Format::Pprof).then(|| flamestore_pprof::decode(&bytes, START_BYTES as usize).ok()).flatten();
    if args.requests.is_some() && matches!(format, Format::Otlp | Format::OtlpJson) {
        return Err(Failure::usage("an OTLP file can have several services, so it takes no --requests"));
    }
    // The counts need the time at which the server stores the file.
    if args.requests.is_some() && args.until.is_none() && pprof.as_ref().is_none_or(|pprof| pprof.time_nanos <= 0) {
        args.from.get_or_insert_with(|| "now".to_owned());
    }
    if format == Format::Pprof && covers_only_its_time(name, &args) {
        args.labels.push((names::DELTA.to_owned(), "false".to_owned()));
    }
    let mut request = request::build(&args, name, format, is_gzip, times::now_nanos())?;
    if pprof.as_ref().is_some_and(|pprof| pprof.duration_nanos == 0) {
        request.changes.keep_duration();
    }
    let start_ms = start_nanos(&request, pprof.as_ref()) / MILLISECOND_NANOS;
    let (extent, kept) = if has_more && format == Format::PerfScript {
        let stream = sender.bar.wrap_read(bytes.as_slice().chain(&mut input));
        let converted = Converted::of_perf(name, &request, stream, is_gzip)?;
        (converted.extent(), sender.send_converted(converted)?)
    } else {
        if has_more {
            input.by_ref().take(MAX_FILE_BYTES + 1 - START_BYTES).read_to_end(&mut bytes).map_err(unreadable)?;
        }
        if bytes.len() as u64 > MAX_FILE_BYTES {
            return Err(Failure::new(Exit::File, format!("{name}: the file is larger than {MAX_FILE_BYTES} bytes")));
        }
        let file = Bytes::from(bytes);
        let converted = args.requests.map(|_| Converted::of_file(&request, file.clone())).transpose()?;
        (converted.and_then(|converted| converted.extent()), sender.send_file(&request, format, &file)?)
    };
    if kept.profiles == Some(0) && !kept.assumed.cumulative {
        let why = if kept.left_out.is_empty() { "the file has no stack with a value" } else { &kept.left_out };
        return Err(Failure::nothing(format!("nothing was stored: {why}")));
    }
    if let Some((requests, Extent { labels, duration_nanos })) = args.requests.zip(extent) {
        let from_nanos = start_ms * MILLISECOND_NANOS;
        send_requests(
            sender.client,
            &labels,
            TimeRange { from_nanos, to_nanos: from_nanos + duration_nanos },
            requests,
        )?;
    }
    Ok(Stored { format, file_bytes: u64::MAX - input.limit(), start_ms, kept })
}

/// Returns about the time at which the server stores a file. Only a pprof has a time of its own that counts.
fn start_nanos(request: &Request, pprof: Option<&Profile>) -> i64 {
    let own = pprof.map(|pprof| pprof.time_nanos).filter(|time| *time > 0);
    request.start_nanos.or(own).unwrap_or_else(times::now_nanos)
}

/// Returns whether no other file has a part of its allocations or waits. Datadog's profiler and godeltaprof say that only in
/// the name, as in `delta-mutex.pprof` and `delta_mutex`.
fn covers_only_its_time(path: &str, args: &Push) -> bool {
    let name = path.rsplit(['/', '\\']).next().unwrap_or(path);
    args.requests.is_some() || name.starts_with("delta-") || name.starts_with("delta_")
}

/// The server marks the CPU time of py-spy as approximate, if it knows the sender.
fn is_of_py_spy(format: Format, start: &[u8]) -> bool {
    let has = |text: &[u8]| start.windows(text.len()).any(|part| part == text);
    match format {
        Format::Folded => has(b"<module> (") || has(b" (threading.py:"),
        Format::Speedscope => has(b"\"py-spy@"),
        _ => false,
    }
}

fn open(name: &str) -> io::Result<Box<dyn Read>> {
    if name == "-" {
        return without_zstd_or_lz4(io::stdin().lock());
    }
    without_zstd_or_lz4(io::BufReader::new(File::open(name)?))
}

/// Returns the size of a file for the progress bar, or 0 if it is unknown.
fn length_of(name: &str) -> u64 {
    Path::new(name).metadata().map_or(0, |m| m.len())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_file_that_is_named_as_a_difference_covers_only_its_time() {
        let paths = ["out/delta-mutex.pprof", "delta_mutex.pb.gz", "delta_1/mutex.pb.gz"];
        assert_eq!(paths.map(|path| covers_only_its_time(path, &Push::default())), [true, true, false]);
    }

    #[test]
    fn the_advised_command_has_the_file_as_one_argument() {
        for (file, argument) in [("a.pb", "a.pb"), ("profile (1).pb", "'profile (1).pb'"), ("-a.pb", "./-a.pb")] {
            let message = with_way_in(Failure::usage(FaultId::ProfileTooOld.as_str()), file).message;
            assert!(message.contains(&format!("`flamectl open {argument}`")), "{message}");
        }
    }
}
