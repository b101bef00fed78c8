//! `flamectl advice`: lists well-known waste.

use std::io::{self, Write};

use clap::{Args, ColorChoice};
use flamestore_model::MillisRange;
use flamestore_report::advice::AdviceReport;

use crate::client::Client;
use crate::columns::{Lines, plain};
use crate::failure::{Exit, Failure};
use crate::local::{Loaded, Subject, TakesFiles};
use crate::output::Output;
use crate::paint::Paint;
use crate::push::FileOptions;
use crate::selector;
use crate::series::write_json;
use crate::times::{self, RangeArgs};
use crate::top::{Form, fetch, text_query};

/// List well-known waste of CPU time, with its cost, the own function that causes it, and the usual remedy.
///
/// It needs no baseline. Without a selector, it covers all services. Needs a Flamestore server.
#[derive(Debug, Args)]
#[command(after_help = "Examples:\n  flamectl advice --from now-24h\n  flamectl advice cpu.pb.gz")]
pub(crate) struct Advice {
    #[arg(help = selector::help_with_file())]
    selector: Option<String>,

    #[command(flatten)]
    range: RangeArgs,

    #[command(flatten)]
    file_options: FileOptions,

    /// Number of rows.
    #[arg(long, short = 'n', value_name = "ROWS", default_value_t = 30)]
    limit: usize,

    /// Output format.
    #[arg(long, short, value_enum, value_name = "FORM", default_value = "table")]
    output: Form,

    #[arg(skip)]
    is_of_file: bool,
}

impl TakesFiles for Advice {
    fn subject(&self) -> Subject<'_> {
        let arguments = Vec::from_iter(self.selector.as_deref());
        Subject { arguments, profile_type: None, options: &self.file_options, has_times: self.range.is_given() }
    }

    fn select(&mut self, loaded: &[Loaded]) {
        self.selector = Some(loaded[0].selector.clone());
        self.range = loaded[0].range_args();
        self.is_of_file = true;
    }
}

pub(crate) fn run(client: &Client, args: &Advice, color: ColorChoice) -> Result<Exit, Failure> {
    let wanted = selector::read(args.selector.as_deref(), None)?;
    let range = args.range.read(times::now_nanos())?.back_by(wanted.back);
    let query = text_query(wanted, range)
        .append_pair("limit", &args.limit.to_string())
        .extend_pairs(args.is_of_file.then_some(("whole", "true")))
        .finish();
    // A private server has ended before anybody could follow a link.
    let url = (!args.is_of_file).then(|| client.url());
    let (response, report): (_, AdviceReport) = fetch(client, &format!("/api/v1/advice?{query}"))?;
    let mut out = Output::open(None)?;
    match args.output {
        Form::Json => write_json(&mut out, &client.marked(response))?,
        Form::Table if report.services == 0 => {}
        Form::Table => write(&mut out, &report, url, Paint::for_stdout(color))?,
    }
    out.finish()?;
    if report.services == 0 {
        return Err(Failure::nothing(format!("there are no CPU profiles from {range}")));
    }
    Ok(Exit::Done)
}

fn write(out: &mut impl Write, report: &AdviceReport, url: Option<&str>, paint: Paint) -> io::Result<()> {
    let titles = AdviceReport::COLUMNS.map(str::to_uppercase);
    let lines = Lines::of(titles.each_ref().map(String::as_str), &report.cells());
    if report.advice.is_empty() {
        writeln!(out, "No advice from {}", MillisRange { from_ms: report.from_ms, until_ms: report.until_ms })?;
    } else {
        writeln!(out, "{}", paint.head(&lines.head))?;
    }
    for (item, line) in report.advice.iter().zip(&lines.rows) {
        writeln!(out, "{line}")?;
        writeln!(out, "{}", plain(&format!("  {}. {}", item.title, item.remedy)))?;
        if let Some(url) = url {
            let server = if item.link.starts_with('/') { url } else { "" };
            writeln!(out, "{}", paint.faint(&plain(&format!("  {server}{}", item.link))))?;
        }
    }
    if report.matched > report.advice.len() {
        writeln!(
            out,
            "{}",
            paint.faint(&format!("… and {} more; raise --limit", report.matched - report.advice.len()))
        )?;
    }
    report.notes().iter().try_for_each(|note| writeln!(out, "{}", paint.faint(&plain(note))))
}
