//! `flamectl debuginfo missing`: lists the binaries whose frames have no names.

use std::io::{self, Write};

use clap::Args;
use flamestore_model::measure::percent;
use serde::Deserialize;
use serde_json::{Value, json};

use super::{Form, or_dash};
use crate::client::Client;
use crate::failure::{Exit, Failure};
use crate::merged::Selection;
use crate::output::Output;
use crate::series::write_json;
use crate::times::{self, RangeArgs};
use crate::{columns, profile_type, selector};

const PATH: &str = "/api/v1/debuginfo/missing";

/// List the binaries whose frames have no names, the most expensive first.
///
/// Needs a Flamestore server.
#[derive(Debug, Args)]
pub(crate) struct Missing {
    #[arg(help = selector::HELP)]
    selector: Option<String>,

    #[arg(long = "type", value_name = "TYPE", help = profile_type::HELP)]
    profile_type: Option<String>,

    #[command(flatten)]
    range: RangeArgs,

    /// Output format.
    #[arg(long, short, value_enum, value_name = "FORM", default_value = "table")]
    output: Form,
}

#[derive(Debug, Default, Deserialize)]
#[serde(default, rename_all = "camelCase")]
struct Report {
    total: i64,
    unnamed_self: i64,
    unnamed_total: i64,
    uploads_enabled: bool,
    functions_only: bool,
    binaries: Vec<Binary>,
    omitted_binaries: usize,
}

#[derive(Debug, Default, Deserialize)]
#[serde(default, rename_all = "camelCase")]
struct Binary {
    build_id: String,
    name: String,
    #[serde(rename = "self")]
    own: i64,
    total: i64,
    stored: String,
}

pub(super) fn run(client: &Client, args: &Missing) -> Result<Exit, Failure> {
    let wanted = selector::read(args.selector.as_deref(), args.profile_type.as_deref())?;
    let range = args.range.read(times::now_nanos())?.back_by(wanted.back);
    let selection = Selection::of(client, wanted, range)?;
    let response: Value = client.post_json(PATH, &json!({"selection": selection.json()}))?;
    let report = Report::deserialize(&response).map_err(Failure::bad_answer)?;
    if report.total == 0 {
        return Err(selection.nothing(client));
    }
    let mut out = Output::open(None)?;
    match args.output {
        Form::Json => write_json(&mut out, &response)?,
        Form::Table => write(&mut out, &report)?,
    }
    out.finish()?;
    if report.functions_only {
        let message = "the selection is too large for the server to keep all binaries: use a shorter range";
        return Err(Failure::new(Exit::Partial, message));
    }
    Ok(Exit::Done)
}

fn write(out: &mut impl Write, report: &Report) -> io::Result<()> {
    if report.unnamed_total == 0 {
        return writeln!(out, "All frames have names");
    }
    let share = |value: i64| format!("{:.2}%", percent(value, report.total));
    let (own, total) = (share(report.unnamed_self), share(report.unnamed_total));
    writeln!(out, "{own} of the total ends in a frame without a name, and {total} has such a frame\n")?;
    let row = |Binary { build_id, name, own, total, stored }: &Binary| {
        [share(*own), share(*total), or_dash(build_id), or_dash(stored), or_dash(name)]
    };
    let rows: Vec<_> = report.binaries.iter().map(row).collect();
    columns::write(out, ["SELF", "TOTAL", "BUILD ID", "STORED", "BINARY"], &rows)?;
    if report.omitted_binaries > 0 {
        writeln!(out, "… and {} more", report.omitted_binaries)?;
    }
    writeln!(out)?;
    let any = |is: fn(&Binary) -> bool| report.binaries.iter().any(is);
    for (applies, advice) in [
        (!report.uploads_enabled, "Uploads are disabled on the server (debug-info.enabled)."),
        (
            report.uploads_enabled && any(|binary| !binary.build_id.is_empty()),
            "Upload the unstripped files with `flamectl debuginfo upload FILE...`.",
        ),
        (any(|binary| !binary.stored.is_empty()), "A stored file lacks these addresses; --force replaces it."),
        (
            any(|binary| binary.build_id.is_empty()),
            "Names need a build id: link with -Wl,--build-id. The text format of heap profiles has none: add names with jeprof.",
        ),
    ] {
        if applies {
            writeln!(out, "{advice}")?;
        }
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::golden;

    #[test]
    fn the_table_is_as_it_was() {
        let report = json!({
            "total": 200, "unnamedSelf": 91, "unnamedTotal": 150, "uploadsEnabled": true, "omittedBinaries": 2,
            "binaries": [
                {"buildId": "0a1b2c3d4e5f", "name": "shop", "self": 80, "total": 150},
                {"buildId": "ffee", "name": "libc.so.6", "self": 10, "total": 12, "stored": "dynamic-symbols"},
                {"name": "old\u{1b}", "self": 1, "total": 1},
            ],
        });
        let mut out = Vec::new();
        write(&mut out, &serde_json::from_value(report).unwrap()).unwrap();
        golden::check("missing.table", &String::from_utf8(out).unwrap());
    }
}
