//! `flamectl top`: lists the most expensive functions, libraries, services or label values of a fleet.

use std::io::{self, Write};

use clap::{Args, ValueEnum};
use flamestore_model::MillisRange;
use flamestore_model::labels::names::SERVICE_NAME;
use flamestore_model::measure::{Column, Gauge, Measure};
use flamestore_report::costs::{CostReport, CostRow};
use flamestore_report::wording::gauge_of;
use form_urlencoded::Serializer;
use serde::de::DeserializeOwned;
use serde_json::Value;

use crate::client::Client;
use crate::columns::{self, plain};
use crate::failure::{Exit, Failure};
use crate::latest::Latest;
use crate::merged::Selection;
use crate::output::Output;
use crate::selector;
use crate::selector::Wanted;
use crate::series::write_json;
use crate::times::{self, RangeArgs};

/// List what costs most in all services: functions, libraries, services, or the values of a label.
///
/// Costs are rates or gauges, such as cores and bytes. CPU time adds up over all languages. Needs a Flamestore server.
#[derive(Debug, Args)]
#[command(after_help = "Example:\n  flamectl top --by service --from now-7d")]
pub(crate) struct Top {
    #[arg(help = selector::HELP)]
    selector: Option<String>,

    /// Profile type: cpu, wall, inuse_space, alloc_space, goroutines, mutex, block, off_cpu, or a full id. Default: cpu.
    #[arg(long = "type", value_name = "TYPE")]
    profile_type: Option<String>,

    /// `function`, `library`, `service`, or the name of a label.
    #[arg(long, value_name = "ROWS", default_value = "function")]
    by: String,

    /// Count only this function.
    #[arg(long, value_name = "NAME")]
    function: Option<String>,

    /// Count only the functions of this library.
    #[arg(long, value_name = "NAME")]
    library: Option<String>,

    #[command(flatten)]
    range: RangeArgs,

    /// Read all stacks at the ends of the range, instead of estimating some. With hundreds of services, this can take minutes.
    #[arg(long)]
    exact: bool,

    /// Also show the change since the range this much earlier, such as `7d`.
    #[arg(long, value_name = "DURATION")]
    compare: Option<String>,

    /// The column to sort by. `total` includes callees.
    #[arg(long, value_name = "COLUMN", default_value = "self", value_parser = ["self", "total"])]
    sort: String,

    /// Number of rows.
    #[arg(long, short = 'n', value_name = "ROWS", default_value_t = 30)]
    limit: usize,

    /// Output format.
    #[arg(long, short, value_enum, value_name = "FORM", default_value = "table")]
    output: Form,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
pub(crate) enum Form {
    /// The most expensive row first.
    Table,
    /// The response of the server.
    Json,
}

impl Top {
    /// Returns the label whose values are the rows.
    fn label(&self) -> Option<&str> {
        match &*self.by {
            "function" | "library" => None,
            "service" => Some(SERVICE_NAME),
            label => Some(label),
        }
    }
}

pub(crate) fn run(client: &Client, args: &Top) -> Result<Exit, Failure> {
    let wanted = selector::read(args.selector.as_deref(), args.profile_type.as_deref())?;
    let range = args.range.read(times::now_nanos())?.back_by(wanted.back);
    let optional = [("function", &args.function), ("library", &args.library), ("compare", &args.compare)];
    let query = text_query(wanted.clone(), range)
        .extend_pairs([("by", &args.by), ("sort", &args.sort), ("limit", &args.limit.to_string())])
        .extend_pairs((!args.exact).then_some(("round", "true")))
        .extend_pairs(optional.into_iter().filter_map(|(name, value)| Some((name, value.as_ref()?))))
        .finish();
    let (response, report): (_, CostReport) = fetch(client, &format!("/api/v1/costs?{query}"))?;
    if let Some(note) = report.estimate_note() {
        note!("flamectl: {note}");
    }
    for left_out in &report.left_out {
        note!("flamectl: warning: {}", plain(&left_out.note()));
    }
    let mut out = Output::open(None)?;
    match args.output {
        Form::Json => write_json(&mut out, &client.marked(response))?,
        Form::Table if report.rows.is_empty() => {}
        Form::Table => {
            let latest = fetch_latest(client, args, &report, wanted, range)?;
            let lead = latest.as_ref().map(|it| format!("latest {}, mean ", gauge_of(&report.unit).show(it.total)));
            let lead = lead.unwrap_or_default();
            writeln!(out, "{lead}{} from {range}{}", report.show_total(), report.marks.clause())?;
            for note in report.marks.notes() {
                note!("flamectl: {note}");
            }
            if let Some(note) = report.short_data_note((range.until_ms - range.from_ms) as f64 / 1e3) {
                note!("flamectl: {note}");
            }
            let title = args.by.to_uppercase();
            match latest.filter(|_| args.label().is_some()) {
                Some(latest) => write_latest_rows(&mut out, &report, &latest, &title)?,
                None => write_rows(&mut out, &report, &title)?,
            }
        }
    }
    out.finish()?;
    if report.rows.is_empty() { Err(Failure::nothing(format!("nothing matches from {range}"))) } else { Ok(Exit::Done) }
}

/// Returns the latest values of a gauge in the unit of the report, unless that counts only some functions.
fn fetch_latest(
    client: &Client,
    args: &Top,
    report: &CostReport,
    wanted: Wanted,
    range: MillisRange,
) -> Result<Option<Latest>, Failure> {
    if !matches!(gauge_of(&report.unit), Gauge::Level(_)) || args.function.is_some() || args.library.is_some() {
        return Ok(None);
    }
    // Summaries outlast the profiles, whose type is then unknown.
    let Ok((selection, _)) = Selection::without_warning(client, wanted, range) else { return Ok(None) };
    let Some(mut latest) = Latest::fetch(client, &selection, args.label())? else { return Ok(None) };
    let measure = selection.measure();
    let factor = measure.unit_bytes().or(measure.unit_seconds()).unwrap_or(1.0);
    latest.total *= factor;
    latest.groups.values_mut().for_each(|value| *value *= factor);
    Ok(Some(latest))
}

/// Returns the parameters that select the profiles of a report.
pub(crate) fn text_query(wanted: Wanted, range: MillisRange) -> Serializer<'static, String> {
    let mut query = Serializer::new(String::new());
    query
        .append_pair("query", &(wanted.type_word.unwrap_or_default() + &wanted.labels))
        .extend_pairs([("from", range.from_ms), ("until", range.until_ms)].map(|(name, ms)| (name, ms.to_string())));
    query
}

/// Returns a report as the server sent it, and decoded.
pub(crate) fn fetch<T: DeserializeOwned>(client: &Client, path: &str) -> Result<(Value, T), Failure> {
    let response: Value = serde_json::from_str(&client.get(path)?).map_err(Failure::bad_answer)?;
    let report = T::deserialize(&response).map_err(Failure::bad_answer)?;
    Ok((response, report))
}

/// Writes the services or the values of a label with their gauge. The share, the change and the price are those of the mean.
fn write_latest_rows(out: &mut impl Write, report: &CostReport, latest: &Latest, title: &str) -> io::Result<()> {
    let latest_of = |row: &CostRow| latest.groups.get(&row.name).copied();
    let values = report.rows.iter().flat_map(|row| [Some(row.cost.total), latest_of(row)]).flatten();
    let column = Column::of(gauge_of(&report.unit), values);
    let cells = |row: &CostRow| {
        let mean = row.cost.total;
        let note = report.running_note(row).map(|note| format!("  ({note})"));
        [
            latest_of(row).map_or("-".to_owned(), |value| column.show(value)),
            format!("{}{}{}", estimate_sign(row), column.show(mean), report.price_of(mean).unwrap_or_default()),
            share(report, mean),
            row.earlier.map_or("-".to_owned(), |earlier| column.difference(earlier.total, mean)),
            name_of(row) + &note.unwrap_or_default(),
        ]
    };
    columns::write(out, ["LATEST", "MEAN", "MEAN %", "CHANGE", title], &Vec::from_iter(report.rows.iter().map(cells)))
}

fn name_of(row: &CostRow) -> String {
    if row.name.is_empty() { "(unknown)".to_owned() } else { row.full_name() }
}

fn estimate_sign(row: &CostRow) -> &'static str {
    if row.is_estimate { "~" } else { "" }
}

fn share(report: &CostReport, cost: f64) -> String {
    format!("{:.1}%", 100.0 * cost / report.total.max(f64::MIN_POSITIVE))
}

/// All rows have the unit of the total: an amount if the whole selection is a short run, and otherwise a rate or a level.
fn write_rows(out: &mut impl Write, report: &CostReport, title: &str) -> io::Result<()> {
    let gauge = match gauge_of(&report.unit) {
        Gauge::Cores(seconds) if report.is_short_run => Gauge::Level(Measure::Time(seconds)),
        Gauge::Rate(measure) if report.is_short_run => Gauge::Level(measure),
        gauge => gauge,
    };
    let factor = if report.is_short_run { report.seconds } else { 1.0 };
    let costs =
        report.rows.iter().flat_map(|row| [row.cost.own, row.cost.total, row.earlier.unwrap_or_default().total]);
    let column = Column::of(gauge, costs.map(|cost| cost * factor));
    let cells = |row: &CostRow| {
        let name = name_of(row);
        let library = row.library.as_ref().filter(|library| !name.contains(&**library));
        let run = if row.is_short_run && !report.is_short_run {
            format!("  ({} in one short run)", report.show_of(row, row.cost.total))
        } else {
            report.running_note(row).map(|note| format!("  ({note})")).unwrap_or_default()
        };
        let show = |cost: f64| {
            let price = report.price_of(cost).filter(|_| !row.is_short_run);
            format!("{}{}{}", estimate_sign(row), column.show(cost * factor), price.unwrap_or_default())
        };
        [
            show(row.cost.own),
            share(report, row.cost.own),
            show(row.cost.total),
            row.earlier
                .map_or("-".to_owned(), |earlier| column.difference(earlier.total * factor, row.cost.total * factor)),
            row.kind_text(),
            library.map_or(name.to_owned(), |library| format!("{name}  ({library})")) + &run,
        ]
    };
    columns::write(
        out,
        ["SELF", "SELF %", "TOTAL", "CHANGE", "KIND", title],
        &Vec::from_iter(report.rows.iter().map(cells)),
    )
}
