//! `flamectl spans`: lists the most expensive spans, or finds an id.

use clap::Args;
use flamestore_report::spans::SpanReport;

use crate::client::Client;
use crate::failure::{Exit, Failure};
use crate::output::Output;
use crate::series::write_json;
use crate::times::{self, RangeArgs};
use crate::top::{Form, fetch, text_query};
use crate::{columns, selector};

/// List the most expensive spans, or find a trace, span or profile in all services and profile types.
///
/// Values are the sums of the samples. `flamectl query --id` shows their functions. Needs a Flamestore server.
#[derive(Debug, Args)]
pub(crate) struct Spans {
    #[arg(help = selector::HELP)]
    selector: Option<String>,

    /// The id of a trace, a span or a profile.
    #[arg(long)]
    id: Option<String>,

    /// Profile type: cpu, wall, alloc_space, mutex, block, or a full id. Default: cpu, and all with --id.
    #[arg(long = "type", value_name = "TYPE")]
    profile_type: Option<String>,

    #[command(flatten)]
    range: RangeArgs,

    /// Number of rows.
    #[arg(long, short = 'n', value_name = "ROWS", default_value_t = 30)]
    limit: usize,

    /// Output format.
    #[arg(long, short, value_enum, value_name = "FORM", default_value = "table")]
    output: Form,
}

pub(crate) fn run(client: &Client, args: &Spans) -> Result<Exit, Failure> {
    let wanted = selector::read(args.selector.as_deref(), args.profile_type.as_deref())?;
    let range = args.range.read(times::now_nanos())?.back_by(wanted.back);
    let query = text_query(wanted, range)
        .append_pair("limit", &args.limit.to_string())
        .extend_pairs(args.id.as_ref().map(|id| ("id", id)))
        .finish();
    let (response, report): (_, SpanReport) = fetch(client, &format!("/api/v1/spans?{query}"))?;
    let mut out = Output::open(None)?;
    match args.output {
        Form::Json => write_json(&mut out, &response)?,
        Form::Table if report.rows.is_empty() => {}
        Form::Table => {
            let titles = SpanReport::COLUMNS.map(str::to_uppercase);
            columns::write(&mut out, titles.each_ref().map(String::as_str), &report.cells())?;
        }
    }
    out.finish()?;
    if report.rows.is_empty() {
        let what = if args.id.is_some() { "this id" } else { "a span id" };
        return Err(Failure::nothing(format!("no sample has {what} from {range}")));
    }
    Ok(Exit::Done)
}
