//! `flamectl growth`: finds leaks.

use std::io::{self, Write};
use std::num::NonZeroUsize;

use clap::Args;
use flamestore_report::growth::GrowthReport;

use crate::client::Client;
use crate::columns::{self, plain};
use crate::failure::{Exit, Failure};
use crate::output::Output;
use crate::selector;
use crate::series::write_json;
use crate::times::{self, RangeArgs};
use crate::top::{Form, fetch, text_query};

/// Find leaks: list the functions of one service by the growth of their memory.
///
/// Growth is measured within each process, so restarts do not hide it. Exits with 10 if the profiles cannot show a leak.
/// Needs a Flamestore server.
#[derive(Debug, Args)]
pub(crate) struct Growth {
    #[arg(help = selector::HELP)]
    selector: String,

    /// Profile type of a gauge: inuse_space, inuse_objects, goroutines, or a full id. Default: inuse_space.
    #[arg(long = "type", value_name = "TYPE")]
    profile_type: Option<String>,

    #[command(flatten)]
    range: RangeArgs,

    /// Number of rows.
    #[arg(long, short = 'n', value_name = "ROWS", default_value = "10")]
    limit: NonZeroUsize,

    /// Output format.
    #[arg(long, short, value_enum, value_name = "FORM", default_value = "table")]
    output: Form,
}

pub(crate) fn run(client: &Client, args: &Growth) -> Result<Exit, Failure> {
    let wanted = selector::read(Some(args.selector.as_str()), args.profile_type.as_deref())?;
    let range = args.range.read(times::now_nanos())?.back_by(wanted.back);
    let query = text_query(wanted, range).append_pair("limit", &args.limit.to_string()).finish();
    let (response, report): (_, GrowthReport) = fetch(client, &format!("/api/v1/growth?{query}"))?;
    let not_judged = report.why_not_judged();
    let mut out = Output::open(None)?;
    match args.output {
        Form::Json => write_json(&mut out, &client.marked(response))?,
        Form::Table if not_judged.is_some() => {}
        Form::Table => write(&mut out, &report)?,
    }
    out.finish()?;
    match not_judged {
        Some(reason) => Err(Failure::new(Exit::TooLittleData, format!("not judged from {range}: {}", plain(reason)))),
        None => Ok(Exit::Done),
    }
}

fn write(out: &mut impl Write, report: &GrowthReport) -> io::Result<()> {
    let titles = GrowthReport::COLUMNS.map(str::to_uppercase);
    columns::write(out, titles.each_ref().map(String::as_str), &report.cells())?;
    if report.matched > report.rows.len() {
        writeln!(out, "… and {} more; raise --limit", report.matched - report.rows.len())?;
    }
    report.notes().iter().try_for_each(|note| writeln!(out, "{}", plain(note)))
}
