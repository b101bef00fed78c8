//! `flamectl endpoints`: lists the cost of each span name.

use clap::Args;
use flamestore_report::endpoints::EndpointReport;

use crate::client::Client;
use crate::failure::{Exit, Failure};
use crate::output::Output;
use crate::series::write_json;
use crate::times::{self, RangeArgs};
use crate::top::{Form, fetch, text_query};
use crate::{columns, selector};

/// List each span name of each service, with its cost, its change and its most expensive request.
///
/// `flamectl query --id` shows the functions of a request. Needs a Flamestore server.
#[derive(Debug, Args)]
pub(crate) struct Endpoints {
    #[arg(help = selector::HELP)]
    selector: Option<String>,

    /// Profile type: cpu, wall, alloc_space, mutex, block, or a full id. Default: cpu.
    #[arg(long = "type", value_name = "TYPE")]
    profile_type: Option<String>,

    #[command(flatten)]
    range: RangeArgs,

    /// Show the change since the range this much earlier, such as `7d`. Default: the range just before.
    #[arg(long, value_name = "DURATION")]
    compare: Option<String>,

    /// Number of rows.
    #[arg(long, short = 'n', value_name = "ROWS", default_value_t = 30)]
    limit: usize,

    /// Output format.
    #[arg(long, short, value_enum, value_name = "FORM", default_value = "table")]
    output: Form,
}

pub(crate) fn run(client: &Client, args: &Endpoints) -> Result<Exit, Failure> {
    let wanted = selector::read(args.selector.as_deref(), args.profile_type.as_deref())?;
    let range = args.range.read(times::now_nanos())?.back_by(wanted.back);
    let query = text_query(wanted, range)
        .append_pair("limit", &args.limit.to_string())
        .extend_pairs(args.compare.as_ref().map(|offset| ("compare", offset)))
        .finish();
    let (response, report): (_, EndpointReport) = fetch(client, &format!("/api/v1/endpoints?{query}"))?;
    if report.omitted_services > 0 {
        note!("flamectl: {} cheaper services are left out: select them", report.omitted_services);
    }
    let mut out = Output::open(None)?;
    match args.output {
        Form::Json => write_json(&mut out, &client.marked(response))?,
        Form::Table if report.rows.is_empty() => {}
        Form::Table => {
            for note in report.note().into_iter().chain(report.marks.notes()) {
                note!("{note}");
            }
            let titles = report.columns().map(str::to_uppercase);
            columns::write(&mut out, titles.each_ref().map(String::as_str), &report.cells())?;
        }
    }
    out.finish()?;
    if report.rows.is_empty() {
        return Err(Failure::nothing(format!("no sample has the label span_name from {range}")));
    }
    Ok(Exit::Done)
}
