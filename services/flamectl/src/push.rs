//! `flamectl push`: sends files of any format, each acknowledged once it is on the server's disk.

use std::fs::File;
use std::io::{self, Read, Write};
use std::path::Path;
use std::time::Duration;

use clap::Args;
use flamestore_formats::Format;
use flamestore_formats::detect::is_gzip;
use flamestore_model::measure::Measure;
use indicatif::ProgressBar;

use crate::client::{Client, Upload};
use crate::failure::{Exit, Failure};
use crate::output::Output;
use crate::progress;
use crate::times;

mod body;
mod detect;
mod request;

use detect::Choice;
pub(crate) use request::parse_label;

/// Maximum size of a file, in bytes. It is larger than the limit of any server.
const MAX_FILE_BYTES: u64 = 1 << 30;

/// Send profiles to the server.
///
/// Prints a line for each file when the server has stored it on disk. If a file is rejected, the others are sent
/// nevertheless, and the exit code is that of the first rejected file.
#[derive(Debug, Args)]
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

    /// Profile type, if a file does not contain it: cpu, wall, alloc_space, inuse_objects, … Default: cpu. For pprof files of
    /// lock contention: block or mutex, if the file name does not contain it.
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

    /// Samples per second, for files that contain only counts. Default: 100.
    #[arg(long, value_name = "HZ", value_parser = request::parse_rate)]
    sample_rate: Option<f64>,

    /// Sent as `units`, for servers that use it.
    #[arg(long)]
    units: Option<String>,

    /// Total time for retries if the server is busy or a limit is exceeded. 0 disables retries.
    ///
    /// Each file is sent at most five times, with the delay that the server requests. All attempts have the same
    /// `Idempotency-Key`, so the server counts the file once.
    #[arg(long, value_name = "DURATION", default_value = "1m", value_parser = times::parse_duration)]
    retry_for: Duration,

    /// Sent as `aggregationType`, for servers that use it.
    #[arg(long)]
    aggregation: Option<String>,
}

/// A file in memory.
struct Loaded<'a> {
    name: &'a str,
    bytes: Vec<u8>,
}

pub(crate) fn run(client: &Client, args: &Push) -> Result<Exit, Failure> {
    let mut out = Output::open(None)?;
    let bar = progress::bytes(args.files.iter().map(|f| length_of(f)).sum());
    let mut first_failure = None;
    for file in &args.files {
        bar.set_message(file.clone());
        match load(file).and_then(|loaded| push_one(client, args, loaded, &bar)) {
            Ok(words) => bar.suspend(|| writeln!(out, "{file}: {words}").and_then(|()| out.flush()))?,
            Err(failure) => {
                let failure = if failure.exit == Exit::File { failure } else { failure.at(file) };
                if failure.exit == Exit::Unreachable || args.files.len() == 1 {
                    return Err(failure);
                }
                bar.suspend(|| eprintln!("flamectl: {failure}"));
                first_failure.get_or_insert(failure.exit);
            }
        }
    }
    bar.finish_and_clear();
    out.finish()?;
    Ok(first_failure.unwrap_or(Exit::Done))
}

/// Sends a file. Returns the line to print.
fn push_one(client: &Client, args: &Push, loaded: Loaded<'_>, bar: &ProgressBar) -> Result<String, Failure> {
    let format = args.format.format(loaded.name, &loaded.bytes)?;
    let request = request::build(args, loaded.name, format, is_gzip(&loaded.bytes), times::now_nanos())?;
    if format == Format::Speedscope && (args.from.is_none() || args.until.is_none()) {
        let hint = "has no duration, so that of its busiest thread is used: for right rates and comparisons, give --from and --until";
        bar.suspend(|| eprintln!("flamectl: {} {hint}", loaded.name));
    }
    let file_length = loaded.bytes.len();
    let bytes = request.changes.apply(loaded.bytes)?;
    let length = bytes.len() as u64;
    let upload = Upload {
        path: &request.path,
        content_type: request.content_type,
        gzip: request.says_gzip,
        length,
        is_large: false,
    };
    let before = bar.position();
    let body = || {
        bar.set_position(before);
        bar.wrap_read(bytes.as_slice())
    };
    let waits = |why: &Failure, wait: Duration| {
        let seconds = wait.as_secs_f64();
        bar.suspend(|| eprintln!("flamectl: {}: {why}; trying again in {seconds:.1} s", loaded.name));
    };
    let kept = client.push(&upload, args.retry_for, body, waits)?;
    if kept.profiles == Some(0) {
        let why = if kept.left_out.is_empty() { "the file has no stack with a value" } else { &kept.left_out };
        return Err(Failure::nothing(format!("nothing was stored: {why}")));
    }
    let left_out = if kept.left_out.is_empty() { String::new() } else { format!("; left out: {}", kept.left_out) };
    let length = Measure::BYTES.show(i64::try_from(file_length).unwrap_or(i64::MAX));
    Ok(format!("stored ({}, {length}){left_out}", format.word()))
}

fn load(name: &str) -> Result<Loaded<'_>, Failure> {
    let read = |from: &mut dyn Read| {
        let mut bytes = Vec::new();
        from.take(MAX_FILE_BYTES + 1).read_to_end(&mut bytes).map(|_| bytes)
    };
    let bytes = match name {
        "-" => read(&mut io::stdin().lock()),
        path => File::open(path).and_then(|mut file| read(&mut file)),
    };
    let bytes = bytes.map_err(|e| Failure::file(name, &e))?;
    if bytes.len() as u64 > MAX_FILE_BYTES {
        return Err(Failure::new(Exit::File, format!("{name}: the file is larger than {MAX_FILE_BYTES} bytes")));
    }
    Ok(Loaded { name, bytes })
}

/// Returns the size of a file for the progress bar, or 0 if it is unknown.
fn length_of(name: &str) -> u64 {
    Path::new(name).metadata().map_or(0, |m| m.len())
}
