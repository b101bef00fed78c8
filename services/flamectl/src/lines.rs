//! `flamectl lines`: shows the cost of each line of a function, with the source text from the server or a local checkout.

mod listing;
mod revision;
mod served;
mod source_text;
mod texts;

use std::path::PathBuf;

use clap::{Args, ColorChoice, ValueEnum};
use serde::Deserialize;
use serde_json::{Value, json};

use crate::client::Client;
use crate::columns::plain;
use crate::failure::{Exit, Failure};
use crate::function_args::FunctionArgs;
use crate::local::{Loaded, Subject, TakesFiles};
use crate::merged::{Naming, Selection, Weights};
use crate::output::Output;
use crate::paint::Paint;
use crate::query;
use crate::sample_filter::SampleFilter;
use crate::series::write_json;
use listing::Listing;
use texts::Text;

const PATH: &str = "/api/v1/lines";

/// Show the cost of each line of a function, with its source text.
///
/// Values are the sums of the selected profiles. Each build has its own listing. The text is that of the profiled
/// revision if the server may read the repository. Otherwise it comes from a local checkout; a warning says if that has
/// another revision than the label service_git_ref. Needs a Flamestore server.
#[derive(Debug, Args)]
#[command(after_help = "Example:\n  flamectl lines cpu.pb.gz main.price")]
pub(crate) struct Lines {
    #[command(flatten)]
    subject: FunctionArgs,

    #[command(flatten)]
    samples: SampleFilter,

    /// Folder with the source code. Files are found by the end of their paths, and only inside this folder. Default: the
    /// text from the server, or else the current folder.
    #[arg(long, value_name = "DIR")]
    source: Option<PathBuf>,

    /// Lines of source text before and after each line with a cost.
    #[arg(long, value_name = "LINES", default_value_t = 3)]
    context: u16,

    /// Output format.
    #[arg(long, short, value_enum, value_name = "FORM", default_value = "table")]
    output: Form,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
enum Form {
    /// The lines with their values and their text.
    Table,
    /// The response of the server.
    Json,
}

#[derive(Debug, Default, Deserialize)]
#[serde(default, rename_all = "camelCase")]
struct Report {
    function: String,
    unit: String,
    total: i64,
    builds: Vec<Build>,
    omitted_builds: usize,
    has_lines: bool,
    functions_only: bool,
}

impl Report {
    /// Turns the sums of a gauge's snapshots into their mean.
    fn scale_to(&mut self, mean: f64) {
        let factor = mean / self.total.max(1) as f64;
        let scale = |value: &mut i64| *value = (*value as f64 * factor).round() as i64;
        scale(&mut self.total);
        for build in &mut self.builds {
            let lines = build.files.iter_mut().flat_map(|file| &mut file.lines);
            let of_lines = lines.flat_map(|line| [&mut line.own, &mut line.total]);
            of_lines.chain([&mut build.own, &mut build.total]).for_each(scale);
        }
    }
}

#[derive(Debug, Default, Deserialize)]
#[serde(default, rename_all = "camelCase")]
struct Build {
    service: String,
    version: String,
    build_ids: Vec<String>,
    repository: String,
    git_ref: String,
    root_path: String,
    #[serde(rename = "self")]
    own: i64,
    total: i64,
    files: Vec<SourceFile>,
    omitted_lines: usize,
    /// For each file, its text or the reason why it has none.
    #[serde(skip)]
    texts: Vec<Result<Text, String>>,
}

#[derive(Debug, Default, Deserialize)]
#[serde(default, rename_all = "camelCase")]
struct SourceFile {
    file: String,
    /// The path in the repository, if the server knows it.
    path: String,
    external: bool,
    start_line: i64,
    url: String,
    lines: Vec<SourceLine>,
}

impl SourceFile {
    /// Returns the last line with a cost, or 0.
    fn last_line(&self) -> usize {
        self.lines.last().map_or(0, |last| usize::try_from(last.line).unwrap_or(0))
    }
}

#[derive(Debug, Default, Deserialize)]
#[serde(default)]
struct SourceLine {
    line: i64,
    #[serde(rename = "self")]
    own: i64,
    total: i64,
}

impl TakesFiles for Lines {
    fn subject(&self) -> Subject<'_> {
        self.subject.subject()
    }

    fn select(&mut self, loaded: &[Loaded]) {
        self.subject.select(loaded);
    }
}

pub(crate) fn run(client: &Client, args: &Lines, color: ColorChoice) -> Result<Exit, Failure> {
    let (wanted, range) = args.subject.read()?;
    if let Some(folder) = &args.source {
        std::fs::read_dir(folder).map_err(|e| Failure::file(&folder.display().to_string(), &e))?;
    }
    let selection = Selection { samples: args.samples.clone(), ..Selection::of(client, wanted, range)? };
    let (mut response, mut report) = fetch(client, &selection, &args.subject.function)?;
    if report.builds.is_empty() {
        let naming = if matches!(args.output, Form::Json) { Naming::Names } else { Naming::Labels };
        let name = query::functions(client, &selection, Weights::Equal, naming)?.whole_name(&args.subject.function)?;
        (response, report) = fetch(client, &selection, &name)?;
    }
    let mut out = Output::open_painted(None)?;
    match args.output {
        Form::Json => write_json(&mut out, &client.marked(response))?,
        Form::Table => {
            // Flamestore 0.7, and a server with `querier.sum_gauges`, give the sums of the snapshots.
            if selection.profile_type.is_gauge() {
                let quantity = selection.functions(client, Weights::Time, Naming::Names)?.quantity;
                query::note_sums(Weights::Time, quantity.is_some());
                quantity.inspect(|quantity| report.scale_to(quantity.mean));
            }
            let warnings = texts::add(client, &mut report, args.source.as_deref())?;
            let listing = Listing { report: &report, context: args.context.into(), paint: Paint::for_stdout(color) };
            listing.write(&mut out, &selection)?;
            for warning in warnings {
                note!("flamectl: warning: {}", plain(&warning));
            }
        }
    }
    out.finish()?;
    if report.functions_only {
        let message =
            "the selection is too large for the server to keep all lines: use a shorter range, or more labels";
        return Err(Failure::new(Exit::Partial, message));
    }
    if !report.has_lines {
        return Err(Failure::nothing(format!("the profiles have no line numbers for {}", plain(&report.function))));
    }
    Ok(Exit::Done)
}

fn fetch(client: &Client, selection: &Selection, function: &str) -> Result<(Value, Report), Failure> {
    let mut wanted = selection.json();
    selection.samples.add_to(&mut wanted);
    let response: Value = client.post_json(PATH, &json!({"selection": wanted, "function": function}))?;
    let report = Report::deserialize(&response).map_err(Failure::bad_answer)?;
    Ok((response, report))
}
