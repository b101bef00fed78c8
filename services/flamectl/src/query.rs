//! `flamectl query`: merges the selected profiles and prints them in one of many formats.

use std::io::{BufRead, BufReader, Read, Write};
use std::path::PathBuf;

use clap::{Args, ColorChoice, ValueEnum};
use flamestore_model::marks::Marks;

use crate::answer::{Functions, Stacks};
use crate::client::Client;
use crate::ending::{self, Ending};
use crate::failure::{Exit, Failure};
use crate::local::{Layout, Loaded, Subject, TakesFiles};
use crate::merged::{Naming, Selection, Weights};
use crate::output::Output;
use crate::paint::Paint;
use crate::progress;
use crate::push::FileOptions;
use crate::sample_filter::SampleFilter;
use crate::series::write_json;
use crate::times::{self, RangeArgs};
use crate::{profile_type, selector};

mod export;
mod json;
pub(crate) mod svg;
pub(crate) mod table;
mod tree;

use export::{Export, Format};

/// Default number of nodes in the tree format.
const TREE_NODES: i64 = 200;
const TABLE_ROWS: usize = 50;
/// By default, tables and trees hide the rows whose total has less of the whole.
pub(crate) const MIN_PERCENT: f64 = 1.0;
/// Buffer size for streaming a response.
const COPY_BYTES: usize = 64 << 10;

/// Show which functions use the most time or memory.
///
/// Merges all selected profiles of the time range. Tables, trees and flame graphs show means over the time with data: a
/// rate such as cores, or a gauge such as the live heap. The table of a gauge starts with its latest total. collapsed,
/// pprof and dot have the total of a rate, and the mean of a gauge.
#[derive(Debug, Args)]
#[command(
    after_help = "Examples:\n  flamectl query checkout --from now-15m\n  flamectl query cpu.pb.gz --file flame.svg"
)]
pub(crate) struct Query {
    #[arg(help = selector::help_with_file())]
    selector: Option<String>,

    /// Further files to add to the first, such as those of the workers of Node.js.
    #[arg(value_name = "FILE")]
    more_files: Vec<String>,

    #[arg(long = "type", value_name = "TYPE", help = profile_type::HELP)]
    profile_type: Option<String>,

    #[command(flatten)]
    range: RangeArgs,

    #[command(flatten)]
    file_options: FileOptions,

    #[command(flatten)]
    samples: SampleFilter,

    /// Output format. Default: that of the ending of --file, or else table.
    #[arg(long, short, value_enum, value_name = "FORM")]
    output: Option<Form>,

    /// Rows of the table. 0 shows all functions. Default: up to 50 that have at least 1 % with their callees.
    #[arg(long, value_name = "ROWS")]
    limit: Option<usize>,

    /// Maximum number of nodes. Smaller nodes are merged into `other`.
    ///
    /// Default: unlimited for collapsed and pprof, for tree up to 200 that have at least 1 %, and the setting of the server for svg and dot. Not
    /// supported with table, json and arrow.
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(i64).range(1..))]
    max_nodes: Option<i64>,

    /// Show the sums of the profiles instead of rates and gauges.
    #[arg(long)]
    sums: bool,

    /// Write to a file instead of standard output.
    #[arg(long, short, value_name = "FILE")]
    file: Option<PathBuf>,
}

/// Output formats.
#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
enum Form {
    /// Every function with its self and total value.
    Table,
    /// The call tree as indented text.
    Tree,
    /// Folded stacks such as `main;work 12`, for flame graph tools.
    Collapsed,
    /// A gzipped pprof for `go tool pprof`. Requires --file or a pipe.
    Pprof,
    /// A call graph for Graphviz.
    Dot,
    /// A flame graph to open in a browser.
    Svg,
    /// Every function, for scripts.
    Json,
    /// Every sample with its time and labels, as an Arrow IPC stream for notebooks. Requires --file or a pipe.
    Arrow,
}

impl TakesFiles for Query {
    fn subject(&self) -> Subject<'_> {
        let arguments = Vec::from_iter(self.selector.iter().chain(&self.more_files).map(String::as_str));
        Subject {
            arguments,
            profile_type: self.profile_type.as_deref(),
            options: &self.file_options,
            has_times: self.range.is_given(),
        }
    }

    fn layout(&self) -> Layout {
        Layout::Merged
    }

    fn select(&mut self, loaded: &[Loaded]) {
        self.selector = Some(loaded[0].selector.clone());
        self.profile_type.clone_from(&loaded[0].profile_type);
        self.range = loaded[0].range_args();
    }
}

impl Query {
    fn form(&self) -> Form {
        let (None, Some(path)) = (self.output, &self.file) else { return self.output.unwrap_or(Form::Table) };
        match Ending::of(path) {
            None | Some(Ending::Text) => Form::Table,
            Some(Ending::Pprof) => Form::Pprof,
            Some(Ending::Svg) => Form::Svg,
            Some(Ending::Collapsed) => Form::Collapsed,
            Some(Ending::Json) => Form::Json,
            Some(Ending::Dot) => Form::Dot,
            Some(Ending::Arrow) => Form::Arrow,
            Some(Ending::Markdown | Ending::Foreign) => {
                ending::warn_of_default(path, "a table", ".txt, .svg, .pb.gz, .folded, .json, .dot and .arrow");
                Form::Table
            }
        }
    }
}

pub(crate) fn run(client: &Client, args: &Query, color: ColorChoice) -> Result<Exit, Failure> {
    let form = args.form();
    let wanted = selector::read(args.selector.as_deref(), args.profile_type.as_deref())?;
    let range = args.range.read(times::now_nanos())?.back_by(wanted.back);
    if args.max_nodes.is_some() && matches!(form, Form::Table | Form::Json) {
        return Err(Failure::usage("table and json do not support --max-nodes: omit it, or use --limit"));
    }
    if args.max_nodes.is_some() && form == Form::Arrow {
        return Err(Failure::usage("arrow has all samples: omit --max-nodes"));
    }
    if args.samples != SampleFilter::default() && form == Form::Arrow {
        return Err(Failure::usage("arrow has all samples: omit --keep, --hide and --id"));
    }
    let file = args.file.as_deref();
    let paint = if file.is_some() { Paint::OFF } else { Paint::for_stdout(color) };
    // Opens the output before the query, so that errors are reported early.
    let mut out = match form {
        Form::Pprof => Output::open_binary(file, "a pprof")?,
        Form::Arrow => Output::open_binary(file, "an Arrow stream")?,
        Form::Table | Form::Tree => Output::open_painted(file)?,
        _ => Output::open(file)?,
    };
    let selection = Selection { samples: args.samples.clone(), ..Selection::of(client, wanted, range)? };
    let weights = selection.weights(args.sums);
    let cut = |max_nodes: Option<i64>| {
        let stacks = stacks(client, selection.cut(client, max_nodes, weights)?)?.with_marks(client)?;
        note_sums(weights, stacks.quantity.is_some());
        note_marks(&selection, stacks.marks);
        Ok::<Stacks, Failure>(stacks)
    };
    let export = |format: Format| Export { selection: &selection, format, max_nodes: args.max_nodes, weights };
    match form {
        Form::Pprof => export(Format::Pprof).write(client, &mut out)?,
        Form::Collapsed => export(Format::Collapsed).write(client, &mut out)?,
        Form::Dot => export(Format::Dot).write(client, &mut out)?,
        Form::Arrow => {
            copy(client, selection.samples(client)?, &mut out)?;
        }
        Form::Table => {
            let functions = functions_or_zero(client, &selection, weights, Naming::Labels)?.with_summary(client)?;
            note_sums(weights, functions.quantity.is_some());
            note_marks(&selection, functions.marks);
            let min_percent = if args.limit.is_none() { MIN_PERCENT } else { 0.0 };
            table::write(&mut out, &functions, args.limit.unwrap_or(TABLE_ROWS), min_percent, paint)?;
            client.write_mark(&mut out)?;
        }
        Form::Json => {
            let tables = |naming: Naming| {
                let unweighted = if args.sums { Weights::Sums } else { Weights::Equal };
                let sums = functions_or_zero(client, &selection, unweighted, naming)?;
                let means = (weights == Weights::Time).then(|| selection.functions(client, weights, naming));
                Ok::<_, Failure>(json::Tables { sums, means: means.transpose()? })
            };
            let mut by_name = tables(Naming::Names)?;
            let labelled = by_name.needs_labels().then(|| tables(Naming::Labels)).transpose()?;
            let has_means = by_name.means.as_ref().is_some_and(|means| means.quantity.is_some());
            note_sums(weights, has_means);
            if !has_means {
                by_name.sums = by_name.sums.with_summary(client)?;
            }
            write_json(&mut out, &client.marked(json::object(&by_name, labelled.as_ref())))?;
        }
        Form::Tree => {
            let min_percent = if args.max_nodes.is_none() { MIN_PERCENT } else { 0.0 };
            tree::write(&mut out, &cut(Some(args.max_nodes.unwrap_or(TREE_NODES)))?, min_percent, paint)?;
            client.write_mark(&mut out)?;
        }
        Form::Svg => {
            let stacks = cut(args.max_nodes)?;
            svg::write(&mut out, &stacks, client.mark().as_deref())?;
        }
    }
    out.finish()?;
    Ok(Exit::Done)
}

/// Returns the functions of a selection. Fails if there are none.
pub(crate) fn functions(
    client: &Client,
    selection: &Selection,
    weights: Weights,
    naming: Naming,
) -> Result<Functions, Failure> {
    let functions = selection.functions(client, weights, naming)?;
    if functions.table.rows.is_empty() { Err(selection.nothing(client)) } else { Ok(functions) }
}

/// Like [`functions`], but a gauge at 0 has an empty table.
fn functions_or_zero(
    client: &Client,
    selection: &Selection,
    weights: Weights,
    naming: Naming,
) -> Result<Functions, Failure> {
    let functions = selection.functions(client, weights, naming)?;
    let has_profiles = !functions.table.rows.is_empty() || selection.gauge_at_zero(client).is_some();
    if has_profiles { Ok(functions) } else { Err(selection.nothing(client)) }
}

fn stacks(client: &Client, found: Stacks) -> Result<Stacks, Failure> {
    if found.tree.is_empty() { Err(found.selection.nothing(client)) } else { Ok(found) }
}

/// Says so if the values are sums although rates or gauges were wanted.
pub(crate) fn note_sums(wanted: Weights, is_weighted: bool) {
    if wanted == Weights::Time && !is_weighted {
        note!(
            "flamectl: the server returns no rates and gauges for this query, so the values are sums of all profiles"
        );
    }
}

pub(crate) fn note_marks(selection: &Selection, marks: Marks) {
    for note in selection.notes(marks) {
        note!("flamectl: {note}");
    }
}

/// Copies a response and returns its length. Errors of the server and of the output have different exit codes.
fn copy(client: &Client, response: impl Read, out: &mut impl Write) -> Result<usize, Failure> {
    let waiting = progress::waiting("asking");
    let mut stream = BufReader::with_capacity(COPY_BYTES, waiting.wrap_read(response));
    let mut line = Vec::new();
    let mut length = 0;
    // The output to a terminal takes only whole characters.
    while stream.read_until(b'\n', &mut line).map_err(|e| client.broken_off(&e))? > 0 {
        length += line.len();
        out.write_all(&line)?;
        line.clear();
    }
    waiting.finish_and_clear();
    Ok(length)
}
