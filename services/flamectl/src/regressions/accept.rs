//! `flamectl regressions accept`.

use std::io::Write;

use clap::Args;
use flamestore_report::regressions::Regression;
use serde::Deserialize;
use serde_json::json;

use super::PATH;
use crate::client::Client;
use crate::columns::plain;
use crate::failure::{Exit, Failure};
use crate::output::Output;
use crate::times::{self, RangeArgs};

/// Accept findings as the new normal, which ends their alerts and lets their rollouts pass.
///
/// It accepts the stored findings, and those that `flamectl regressions` lists with the same selector and time range.
#[derive(Debug, Args)]
#[command(
    after_help = "Example:\n  flamectl regressions accept --service checkout --reason 'TLS for all calls' --end 30d"
)]
pub(super) struct Accept {
    /// The labels with which the findings were listed, such as {environment="staging"}.
    selector: Option<String>,

    /// The findings of this service.
    #[arg(long, value_name = "NAME", required_unless_present = "id")]
    service: Option<String>,

    /// The finding with this id, as in an alert, and the other causes of its incident.
    #[arg(long, value_name = "ID")]
    id: Option<String>,

    /// Only the findings of this version, also after its rollback.
    #[arg(long, value_name = "VERSION")]
    version: Option<String>,

    /// Only the findings of this function.
    #[arg(long, value_name = "NAME")]
    function: Option<String>,

    /// Why the cost is accepted: one line of at most 500 characters.
    #[arg(long, value_name = "TEXT", conflicts_with = "undo")]
    reason: Option<String>,

    /// The person who accepts it. The server adds the name of the credential.
    #[arg(long, value_name = "NAME", conflicts_with = "undo")]
    author: Option<String>,

    /// When the findings open again: a duration such as 7d, or a time such as 2030-02-28. Default: never.
    #[arg(long, value_name = "WHEN", conflicts_with = "undo")]
    end: Option<String>,

    /// Open accepted findings again.
    #[arg(long)]
    undo: bool,

    #[command(flatten)]
    range: RangeArgs,
}

#[derive(Deserialize)]
struct Changed {
    regressions: Vec<Regression>,
}

pub(super) fn run(client: &Client, args: &Accept) -> Result<Exit, Failure> {
    let fields = [
        ("query", &args.selector),
        ("service", &args.service),
        ("id", &args.id),
        ("version", &args.version),
        ("function", &args.function),
        ("reason", &args.reason),
        ("author", &args.author),
        ("end", &args.end),
    ];
    let mut request = json!({"undo": args.undo});
    for (name, value) in fields {
        if let Some(value) = value {
            request[name] = json!(value);
        }
    }
    if args.range.is_given() {
        let range = args.range.read(times::now_nanos())?;
        request["from"] = json!(range.from_ms.to_string());
        request["until"] = json!(range.until_ms.to_string());
    }
    let changed: Changed = client.post_json(&format!("{PATH}/accept"), &request)?;
    let mut out = Output::open(None)?;
    for regression in &changed.regressions {
        writeln!(out, "{}: {}", regression.state.word(), plain(&regression.summary))?;
        if let Some(acceptance) = regression.acceptance.as_ref().filter(|terms| **terms != Default::default()) {
            writeln!(out, "  {}", plain(&acceptance.words()))?;
        }
    }
    out.finish()?;
    Ok(Exit::Done)
}
