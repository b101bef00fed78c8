//! `flamectl pgo`: writes the profile for Go's profile-guided optimisation.

use std::io::Write;
use std::path::PathBuf;

use clap::Args;
use flamestore_model::ProfileType;
use flamestore_proto::types::v1::GoPgo;
use flate2::Compression;
use flate2::write::GzEncoder;

use crate::client::Client;
use crate::failure::{Exit, Failure};
use crate::merged::Selection;
use crate::output::Output;
use crate::sample_filter::SampleFilter;
use crate::selector;
use crate::times::{self, RangeArgs};

/// The type of Go's CPU profiles.
const CPU: &str = "process_cpu:cpu:nanoseconds:cpu:nanoseconds";
/// The compiler weighs calls by the last two locations of each stack. The others make the file easier to inspect.
const KEEP_LOCATIONS: u32 = 5;

/// Write a default.pgo for Go's profile-guided optimisation.
///
/// Merges the CPU profiles of a Go service. `go build` uses the file if it is in the directory of the main package. An
/// existing file is replaced only if the command succeeds.
#[derive(Debug, Args)]
#[command(mut_arg("from", |from| from.default_value("now-24h")))]
pub(crate) struct Pgo {
    #[arg(help = "Service name, or labels such as {service_name=\"checkout\",env=\"prod\"}")]
    selector: String,

    #[command(flatten)]
    range: RangeArgs,

    /// The file to write.
    #[arg(long, short, value_name = "FILE", default_value = "default.pgo")]
    file: PathBuf,
}

pub(crate) fn run(client: &Client, args: &Pgo) -> Result<Exit, Failure> {
    let wanted = selector::read(Some(&args.selector), None)?;
    if let Some(word) = wanted.type_word.filter(|word| word != "cpu" && word != CPU) {
        return Err(Failure::usage(format!("the Go compiler reads only CPU profiles: omit the type {word:?}")));
    }
    let range = args.range.read(times::now_nanos())?.back_by(wanted.back);
    let profile_type = ProfileType::parse(CPU).map_err(Failure::usage)?;
    let selection = Selection {
        profile_type,
        short_type: None,
        labels: wanted.labels,
        range,
        samples: SampleFilter::default(),
        file: None,
    };
    let mut out = Output::open(Some(&args.file))?;

    let pprof = selection.for_go_pgo(client, GoPgo { keep_locations: KEEP_LOCATIONS, aggregate_callees: true })?;
    // `main` adds the reason, and the exit code for partial answers.
    if client.completeness().lacks_data() {
        return Err(Failure::nothing(format!("{} was not written", args.file.display())));
    }
    let profile = (!pprof.is_empty()).then(|| flamestore_pprof::decode(&pprof, 0)).transpose();
    let Some(profile) = profile.map_err(Failure::bad_answer)?.filter(|profile| !profile.samples.is_empty()) else {
        return Err(selection.nothing(client));
    };
    // The compiler identifies a call by its distance from the first line of the caller.
    if !profile.functions.iter().any(|f| f.start_line > 0 && profile.str(f.filename).ends_with(".go")) {
        return Err(Failure::nothing(format!(
            "the CPU profiles of {} have no Go functions with start lines: they must come from the profiler of Go 1.20 \
             or later, and their merge must fit into querier.max_query_bytes",
            selection.labels
        )));
    }
    let mut gzip = GzEncoder::new(&mut out, Compression::default());
    gzip.write_all(&pprof)?;
    gzip.finish()?;
    out.finish()?;

    let stacks = profile.samples.len();
    let total = (0..stacks).filter_map(|row| profile.values_of(row).first().copied()).fold(0, i64::saturating_add);
    let file = args.file.display();
    let total = selection.measure().show(total);
    let plural = if stacks == 1 { "" } else { "s" };
    note!("{file}: {total} of CPU time in {stacks} stack{plural} of {} from {range}", selection.labels);
    Ok(Exit::Done)
}
