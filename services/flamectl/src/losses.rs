//! `flamectl losses`: lists the times whose answers are partial because data is gone, and accepts them.

use std::io::Write;

use clap::Args;
use serde::Deserialize;

use crate::client::Client;
use crate::failure::{Exit, Failure};
use crate::output::Output;
use crate::series::Listing;
use crate::{columns, times};

const PATH: &str = "/api/v1/losses";

/// List the times of which profiles or summaries are lost.
///
/// Queries over these times are partial, until the data returns or you accept the losses. If there are losses, the
/// exit code is 9.
#[derive(Debug, Args)]
pub(crate) struct Losses {
    /// Accept all losses of the tenant, so that answers are no longer marked. This cannot be undone.
    #[arg(long)]
    accept: bool,

    /// Output format.
    #[arg(long, short, value_enum, value_name = "FORM", default_value = "text")]
    output: Listing,
}

#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
struct Loss {
    kind: String,
    name: String,
    from_ms: i64,
    until_ms: i64,
    #[serde(default)]
    services: Vec<String>,
}

pub(crate) fn run(client: &Client, args: &Losses) -> Result<Exit, Failure> {
    let response = if args.accept { client.request(&format!("{PATH}/accept"))? } else { client.get(PATH)? };
    let response: serde_json::Value = serde_json::from_str(&response).map_err(Failure::bad_answer)?;
    let losses = Vec::<Loss>::deserialize(&response["losses"]).map_err(Failure::bad_answer)?;
    let mut out = Output::open(None)?;
    match args.output {
        Listing::Json => writeln!(out, "{}", columns::escaped(&response["losses"].to_string(), &[]))?,
        Listing::Text if losses.is_empty() => writeln!(out, "no losses")?,
        Listing::Text => {
            let titles = ["FROM", "UNTIL", "KIND", "NAME", "SERVICES"];
            columns::write(&mut out, titles, &Vec::from_iter(losses.iter().map(cells)))?;
        }
    }
    out.finish()?;
    if losses.is_empty() {
        return Ok(Exit::Done);
    }
    if args.accept {
        note!("flamectl: these losses are accepted: answers now lack their profiles without a warning");
        return Ok(Exit::Done);
    }
    if losses.iter().any(|loss| loss.kind == "space") {
        note!(
            "flamectl: profiles are deleted for space before their retention ends: add space, or shorten the retention"
        );
    }
    if losses.iter().any(|loss| loss.kind != "space") {
        note!(
            "flamectl: a loss ends when its disk, block or summary is restored; if that is not possible, use --accept"
        );
    }
    Ok(Exit::Partial)
}

fn cells(loss: &Loss) -> [String; 5] {
    let services = if loss.services.is_empty() { "any".to_owned() } else { loss.services.join(", ") };
    [times::shown(loss.from_ms), times::shown(loss.until_ms), loss.kind.clone(), loss.name.clone(), services]
}
