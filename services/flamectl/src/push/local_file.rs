//! Reads what a private server must know of a file before it is pushed: its duration and its binaries.

use std::collections::BTreeSet;
use std::io::Read;
use std::time::Duration;

use clap::Args;
use flamestore_formats::detect::is_gzip;
use flamestore_formats::{Assumed, Format};
use flamestore_model::senders::USUAL_DURATION_MS;
use flamestore_model::time::MILLISECOND_NANOS;
use flamestore_pprof::counters::{Counters, vdso_address};
use flamestore_report::runs::RunKind;
use indicatif::ProgressBar;

use super::convert::Converted;
use super::detect::Choice;
use super::send::Sender;
use super::stored::READ_AS_EVENTS;
use super::{MAX_FILE_BYTES, Push, START_BYTES, open, push_one, request};
use crate::client::Client;
use crate::debuginfo::{UnnamedBinary, unnamed_binaries};
use crate::failure::Failure;
use crate::run_note::RunNote;
use crate::times;

const DIFF_BASE_LABEL: &str = "pprof::base";
/// The start of the comment in a pprof that was saved from a partial answer.
const INCOMPLETE: &[u8] = b"incomplete: lacks ";
/// The benchmark tools of Node.js run for a fixed time. Only the paths of their frames name them.
const FOLDERS_OF_FIXED_TIME: [&str; 3] = ["node_modules/tinybench/", "node_modules/mitata/", "node_modules/benchmark/"];
pub(crate) const HEADING: &str = "Options for files";

/// The facts that a file may lack.
#[derive(Debug, Clone, Default, Args)]
pub(crate) struct FileOptions {
    /// Format of the files, as for `push`.
    #[arg(long, value_enum, default_value = "auto", help_heading = HEADING, hide_possible_values = true)]
    format: Choice,

    /// Samples per second, for files that contain only counts. Default: 100, and 1000 for Python's own sampler.
    #[arg(long, value_name = "HZ", value_parser = request::parse_rate, help_heading = HEADING)]
    sample_rate: Option<f64>,

    /// Unit of the numbers in folded text, such as microseconds or cycles, if they are no sample counts.
    #[arg(long, help_heading = HEADING)]
    units: Option<String>,
}

pub(crate) struct LocalFile {
    /// As the user has given it. `path` differs for a pipe.
    pub(crate) name: String,
    path: String,
    format: Format,
    args: Push,
    pub(crate) duration_ms: i64,
    /// The sample type that a pprof asks to be shown first.
    pub(crate) default_sample_type: String,
    pub(crate) binaries: BTreeSet<UnnamedBinary>,
    pub(crate) assumed: Assumed,
    pub(crate) note: Option<RunNote>,
    has_fixed_time: bool,
    snapshot: Option<GoSnapshot>,
    /// Whether `pprof -diff_base` has written it.
    is_difference: bool,
    is_incomplete: bool,
}

/// The state of a Go process when it wrote a file. One of goroutines has no counters.
struct GoSnapshot {
    time_nanos: i64,
    vdso_address: Option<u64>,
    counters: Counters,
}

impl LocalFile {
    /// A file without types is read as `profile_type`, which is a word or a whole id.
    pub(crate) fn read(
        name: &str,
        path: String,
        profile_type: Option<&str>,
        options: &FileOptions,
    ) -> Result<LocalFile, Failure> {
        let unreadable = |error| Failure::file(name, &error);
        let mut input = open(&path).map_err(unreadable)?;
        let mut bytes = Vec::new();
        input.by_ref().take(START_BYTES).read_to_end(&mut bytes).map_err(unreadable)?;
        let format = options.format.format(name, &bytes).map_err(|failure| failure.at(name))?;
        let word = if format.says_its_types() {
            let name = profile_type.and_then(|id| id.split(':').next());
            name.filter(|name| format == Format::Pprof && matches!(*name, "block" | "mutex"))
        } else {
            profile_type.map(|id| id.split(':').nth(1).unwrap_or(id))
        };
        let args = Push {
            profile_type: word.map(str::to_owned),
            format: options.format,
            sample_rate: options.sample_rate,
            units: options.units.clone(),
            ..Push::default()
        };
        let mut file = LocalFile {
            name: name.to_owned(),
            path,
            format,
            args,
            duration_ms: 0,
            default_sample_type: String::new(),
            binaries: BTreeSet::new(),
            assumed: Assumed::default(),
            note: None,
            has_fixed_time: false,
            snapshot: None,
            is_difference: false,
            is_incomplete: false,
        };
        if file.is_otlp() {
            file.args.profile_type = None;
            return Ok(file);
        }
        let args = Push { service: Some("file".to_owned()), ..file.args.clone() };
        let is_gzip = is_gzip(&bytes);
        let request = request::build(&args, name, format, is_gzip, times::now_nanos())?;
        let converted = if format == Format::PerfScript {
            Converted::of_perf(name, &request, bytes.as_slice().chain(input), is_gzip)
        } else {
            input.take(MAX_FILE_BYTES - START_BYTES).read_to_end(&mut bytes).map_err(unreadable)?;
            Converted::of_file(&request, bytes.into())
        };
        let converted = converted.map_err(|failure| failure.at(name))?;
        file.assumed = converted.assumed;
        for mut profile in converted.profiles.into_values() {
            file.duration_ms = file.duration_ms.max(profile.duration_nanos / MILLISECOND_NANOS);
            profile.str(profile.default_sample_type).clone_into(&mut file.default_sample_type);
            file.binaries.extend(unnamed_binaries(&profile));
            file.is_difference |= profile.labels.iter().any(|label| profile.str(label.key) == DIFF_BASE_LABEL);
            file.is_incomplete |= profile.text.windows(INCOMPLETE.len()).any(|text| text == INCOMPLETE);
            file.note = file.note.or_else(|| RunNote::find(&profile.text));
            let mut paths = profile.functions.iter().map(|function| profile.str(function.filename));
            file.has_fixed_time |= paths.any(|path| FOLDERS_OF_FIXED_TIME.iter().any(|folder| path.contains(folder)));
            let is_of_goroutines = profile.sample_types.iter().any(|column| profile.str(column.kind) == "goroutine");
            let is_snapshot = file.assumed.cumulative || (is_of_goroutines && profile.duration_nanos == 0);
            file.snapshot = is_snapshot.then(|| GoSnapshot {
                time_nanos: profile.time_nanos,
                vdso_address: vdso_address(&profile),
                counters: Counters::of(&mut profile),
            });
        }
        if file.duration_ms == 0 {
            file.duration_ms = USUAL_DURATION_MS;
        }
        Ok(file)
    }

    /// Such a file has its own services, labels and times.
    pub(crate) fn is_otlp(&self) -> bool {
        matches!(self.format, Format::Otlp | Format::OtlpJson)
    }

    /// Returns the time of a file that has the state of a Go process.
    pub(crate) fn snapshot_nanos(&self) -> Option<i64> {
        self.snapshot.as_ref().map(|snapshot| snapshot.time_nanos)
    }

    /// Returns whether it is a later file of the same kind and the same Go process.
    pub(crate) fn continues(&self, other: &LocalFile) -> bool {
        self.snapshot.as_ref().zip(other.snapshot.as_ref()).is_some_and(|(own, earlier)| {
            own.time_nanos > earlier.time_nanos
                && self.assumed.cumulative == other.assumed.cumulative
                && own.vdso_address == earlier.vdso_address
                && own.counters.continue_from(&earlier.counters)
        })
    }

    /// A file is a whole run, unless it says otherwise.
    pub(crate) fn run_kind(&self) -> RunKind {
        match self.note.as_ref().map_or(RunKind::Whole, |note| note.kind) {
            RunKind::Whole if self.has_fixed_time => RunKind::FixedTime,
            kind => kind,
        }
    }

    pub(crate) fn base_name(&self) -> &str {
        self.name.rsplit('/').next().unwrap_or_default()
    }

    /// Sets the number of requests that is pushed with the file.
    pub(crate) fn set_requests(&mut self, requests: i64) {
        self.args.requests = Some(requests);
    }

    /// Returns notes about what was assumed or left out.
    pub(crate) fn push(
        &self,
        client: &Client,
        service: &str,
        labels: Vec<(String, String)>,
        from_ms: i64,
    ) -> Result<Vec<String>, Failure> {
        let mut args = self.args.clone();
        if !self.is_otlp() {
            args.service = Some(service.to_owned());
            args.labels.extend(labels);
            args.from = Some(from_ms.to_string());
        }
        let sender =
            Sender { client, file: &self.path, retry_for: Duration::from_secs(60), bar: &ProgressBar::hidden() };
        let name = &self.name;
        let kept = push_one(&sender, &args).map_err(|failure| failure.at(name))?.kept;
        let rate =
            kept.assumed.rate_hz.map(|hz| format!("{name} has no rate, so {hz} Hz is assumed: see --sample-rate"));
        let events = kept.assumed.events.then(|| format!("{name}: {READ_AS_EVENTS}"));
        let left_out = (!kept.left_out.is_empty()).then(|| format!("{name}: left out: {}", kept.left_out));
        let load = kept.assumed.measured_load().map(|load| format!("{name}: {load}"));
        let difference = self.is_difference.then(|| {
            format!("{name} is a difference, and only its second side is shown: use `flamectl diff BEFORE AFTER`")
        });
        let incomplete =
            self.is_incomplete.then(|| format!("{name} is incomplete: it was saved from a partial answer"));
        Ok(rate.into_iter().chain(events).chain(difference).chain(incomplete).chain(load).chain(left_out).collect())
    }
}
