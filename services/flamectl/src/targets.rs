//! `flamectl targets`: lists the programs and pods that the server profiles.

use std::io::Write;

use clap::Args;
use flamestore_report::targets::{RefusedPeer, TargetRow, TargetsReport};

use crate::client::Client;
use crate::columns;
use crate::failure::{Exit, Failure};
use crate::output::Output;
use crate::series::Listing;
use crate::top::fetch;

/// List the pods, URLs and processes that the server profiles, and why one fails.
///
/// The list has the targets of your tenants at all distributors, those with problems first. If a distributor
/// does not answer, the exit code is 9. The role admin also sees the addresses that the server has refused in the
/// last day.
#[derive(Debug, Args)]
pub(crate) struct Targets {
    /// Output format.
    #[arg(long, short, value_enum, value_name = "FORM", default_value = "text")]
    output: Listing,
}

pub(crate) fn run(client: &Client, args: &Targets) -> Result<Exit, Failure> {
    let (response, mut report): (_, TargetsReport) = fetch(client, "/api/v1/status/targets")?;
    let mut out = Output::open(None)?;
    match args.output {
        Listing::Json => writeln!(out, "{}", columns::escaped(&response.to_string(), &[]))?,
        Listing::Text if report.targets.is_empty() => {
            note!("flamectl: there are no targets: they come from discovery.enabled and pyroscope.scrape_profiles");
        }
        Listing::Text => {
            report.targets.sort_by_key(|row| row.problems.is_empty());
            let titles = ["SERVICE", "POD", "TARGET", "DISTRIBUTOR", "PROFILES", "DROPPED", "STATE"];
            columns::write(&mut out, titles, &Vec::from_iter(report.targets.iter().map(cells)))?;
        }
    }
    out.finish()?;
    for note in report.ignored.iter().chain(&report.problems) {
        note!("flamectl: {}", columns::plain(note));
    }
    for RefusedPeer { address, requests, message, .. } in &report.refused {
        note!(
            "flamectl: {}",
            columns::plain(&format!("requests of {address} are refused ({requests} so far): {message}"))
        );
    }
    if !report.refusals.is_empty() {
        note!("flamectl: some profiles were refused or dropped: see `flamectl refusals`");
    }
    Ok(if report.partial { Exit::Partial } else { Exit::Done })
}

fn cells(row: &TargetRow) -> [String; 7] {
    let state = match (&row.problems[..], row.instances) {
        ([], 0) => "starting".to_owned(),
        ([], _) => "ok".to_owned(),
        (problems, _) => Vec::from_iter(problems.iter().map(|problem| problem.message.as_str())).join("; "),
    };
    [
        row.service.clone(),
        row.pod.clone().unwrap_or_default(),
        row.target.clone(),
        row.distributor.clone(),
        row.pushed.to_string(),
        row.dropped.to_string(),
        state,
    ]
}
