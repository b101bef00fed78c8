//! `flamectl refusals`: lists the services whose profiles the server has refused.

use std::io::Write;

use clap::Args;
use flamestore_report::targets::{RefusalRow, TargetsReport};

use crate::client::Client;
use crate::failure::{Exit, Failure};
use crate::output::Output;
use crate::series::Listing;
use crate::top::fetch;
use crate::{columns, times};

/// List the services whose profiles were refused or dropped, and the remedy.
///
/// The list has the last day of your tenants at all distributors, the latest first. A distributor forgets its part when
/// it restarts. If one does not answer, the exit code is 9. The role admin also sees the pushes that had no valid
/// credential or tenant.
#[derive(Debug, Args)]
pub(crate) struct Refusals {
    /// Output format.
    #[arg(long, short, value_enum, value_name = "FORM", default_value = "text")]
    output: Listing,
}

pub(crate) fn run(client: &Client, args: &Refusals) -> Result<Exit, Failure> {
    let (response, report): (_, TargetsReport) = fetch(client, "/api/v1/status/targets")?;
    let Some(as_json) = response.get("refusals") else {
        return Err(Failure::nothing("the server does not list refused profiles: upgrade it"));
    };
    let mut out = Output::open(None)?;
    match args.output {
        Listing::Json => writeln!(out, "{}", columns::escaped(&as_json.to_string(), &[]))?,
        Listing::Text if report.refusals.is_empty() => writeln!(out, "no refusals")?,
        Listing::Text => {
            let titles = ["SERVICE", "TENANT", "PROFILES", "LAST", "REASON", "ERROR AND REMEDY"];
            columns::write(&mut out, titles, &Vec::from_iter(report.refusals.iter().map(cells)))?;
        }
    }
    out.finish()?;
    if report.partial {
        return Err(Failure::new(Exit::Partial, "the list is partial: a distributor does not answer"));
    }
    Ok(Exit::Done)
}

fn cells(row: &RefusalRow) -> [String; 6] {
    let or_dash = |name: &str| if name.is_empty() { "-" } else { name }.to_owned();
    [
        or_dash(&row.service),
        or_dash(&row.tenant),
        row.profiles.to_string(),
        times::shown(row.last_ms),
        row.reason.clone(),
        format!("{}. Remedy: {}", row.message, row.remedy),
    ]
}
