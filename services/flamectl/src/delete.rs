//! `flamectl delete` and `flamectl remove-tenant`: delete data on a Flamestore server, and show the receipt.

use std::io::Write;

use clap::{Args, ValueEnum};
use flamestore_index::DeletedHistory;
use flamestore_model::time_text::rfc3339;
use flamestore_model::{MillisRange, TenantId};
use form_urlencoded::Serializer;
use serde::Deserialize;
use serde::de::DeserializeOwned;

use crate::cli::Connection;
use crate::client::Client;
use crate::columns::plain;
use crate::failure::{Exit, Failure};
use crate::output::Output;
use crate::series::labels_alone;

use crate::times;

const PATH: &str = "/api/v1/delete";

/// Delete profiles, or show the progress of a deletion.
///
/// Does not affect profiles that are pushed later. Prints a receipt, which describes when the data is removed from disks
/// and the bucket.
#[derive(Debug, Args)]
#[command(group = clap::ArgGroup::new("what").required(true))]
pub(crate) struct Delete {
    #[arg(
        group = "what",
        requires_all = ["from", "until"],
        help = "Service name, or labels such as {service_name=\"checkout\"}"
    )]
    selector: Option<String>,

    /// Start of the time range: `now-1h`, 2026-02-28T10:00:00Z, or seconds or milliseconds since the epoch.
    #[arg(long, value_name = "TIME", allow_hyphen_values = true, conflicts_with = "receipt")]
    from: Option<String>,

    /// End of the time range, inclusive.
    #[arg(long, value_name = "TIME", allow_hyphen_values = true, conflicts_with = "receipt")]
    until: Option<String>,

    /// Only show what would be deleted.
    #[arg(long, conflicts_with = "receipt")]
    dry_run: bool,

    /// Only show the receipt with this id.
    #[arg(long, value_name = "ID", group = "what")]
    receipt: Option<String>,

    /// Output format.
    #[arg(long, short, value_enum, value_name = "FORM", default_value = "text")]
    output: Form,
}

/// Remove a tenant with all its data.
///
/// Deletes its profiles, debug information, findings, recording rules, settings and ad hoc profiles. The name can be used
/// again at once. Needs the role `admin`. `flamectl delete --tenant NAME --receipt ID` shows the progress.
#[derive(Debug, Args)]
pub(crate) struct RemoveTenant {
    /// The tenant. It replaces --tenant. A server without multi-tenancy has only `anonymous`.
    name: String,

    /// Output format.
    #[arg(long, short, value_enum, value_name = "FORM", default_value = "text")]
    output: Form,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
enum Form {
    /// One field per line.
    Text,
    /// The response of the server.
    Json,
}

#[derive(Debug, Deserialize)]
#[serde(rename_all = "camelCase")]
struct Receipt {
    id: String,
    selector: String,
    #[serde(default)]
    removes_tenant: bool,
    from_ms: i64,
    until_ms: i64,
    profiles: Option<u64>,
    summaries: Option<DeletedHistory>,
    state: String,
    blocks_to_rewrite: u64,
    blocks_to_delete: u64,
    promise: String,
    remains: Vec<Remainder>,
}

#[derive(Debug, Deserialize)]
#[serde(rename_all = "camelCase")]
struct Plan {
    selector: String,
    from_ms: i64,
    until_ms: i64,
    profiles: Option<u64>,
    summaries: Option<DeletedHistory>,
}

#[derive(Debug, Deserialize)]
struct Remainder {
    place: String,
    until: String,
}

pub(crate) fn run(client: &Client, args: &Delete) -> Result<Exit, Failure> {
    let answer = match (&args.receipt, &args.from, &args.until) {
        (Some(id), ..) => client.get(&format!("{PATH}/{id}"))?,
        (None, Some(from), Some(until)) => {
            let range = times::parse_range(("--from", from), ("--until", until), times::now_nanos())?;
            let query = parameters(&labels_alone(args.selector.as_deref())?, range);
            if args.dry_run {
                return show(&client.request(&format!("{PATH}/plan?{query}"))?, args.output, write_plan);
            }
            client.request(&format!("{PATH}?{query}"))?
        }
        _ => return Err(Failure::usage("the time range is missing: use --from and --until")),
    };
    show(&answer, args.output, write_receipt)
}

pub(crate) fn remove_tenant(connection: &Connection, args: &RemoveTenant) -> Result<Exit, Failure> {
    let tenant = TenantId::parse(&args.name).map_err(|fault| Failure::usage(fault.message))?;
    let client = Client::new(&Connection { tenant: Some(args.name.clone()), ..connection.clone() })?;
    let answer = client.request(&format!("/api/v1/tenants/{tenant}/remove"))?;
    // The server refuses a wrong name only if it can tell.
    if serde_json::from_str(&answer).is_ok_and(|it: Receipt| it.profiles == Some(0) && it.summaries.is_none()) {
        note!("flamectl: warning: the tenant {tenant} had no profiles: unless you expect that, check the name");
    }
    show(&answer, args.output, write_receipt)
}

fn show<T: DeserializeOwned>(
    answer: &str,
    form: Form,
    write: fn(&mut Output, &T) -> Result<(), Failure>,
) -> Result<Exit, Failure> {
    let mut out = Output::open(None)?;
    match form {
        Form::Json => writeln!(out, "{answer}")?,
        Form::Text => write(&mut out, &serde_json::from_str(answer).map_err(Failure::bad_answer)?)?,
    }
    out.finish()?;
    Ok(Exit::Done)
}

fn parameters(selector: &str, range: MillisRange) -> String {
    Serializer::new(String::new())
        .append_pair("query", selector)
        .append_pair("from", &rfc3339(range.from_ms))
        .append_pair("until", &rfc3339(range.until_ms))
        .finish()
}

fn write_plan(out: &mut Output, plan: &Plan) -> Result<(), Failure> {
    let range = MillisRange { from_ms: plan.from_ms, until_ms: plan.until_ms };
    writeln!(out, "dry run   nothing was deleted\nselector  {}\ntime      {range}", plan.selector)?;
    write_matches(out, plan.profiles, plan.summaries.as_ref())
}

fn write_matches(out: &mut Output, profiles: Option<u64>, summaries: Option<&DeletedHistory>) -> Result<(), Failure> {
    writeln!(out, "profiles  {}", profiles.map_or("not counted".to_owned(), |count| count.to_string()))?;
    let Some(DeletedHistory { hours, inexact_hours, services, has_more_services }) = summaries else { return Ok(()) };
    let mut names: Vec<String> = services.iter().map(|service| plain(service)).collect();
    names.extend(has_more_services.then(|| "more".to_owned()));
    writeln!(out, "summaries {hours} hours whose profiles have expired, of {}", names.join(", "))?;
    if *inexact_hours > 0 {
        writeln!(
            out,
            "          {inexact_hours} of them cannot tell the matching profiles apart, and lose the others too"
        )?;
    }
    Ok(())
}

fn write_receipt(out: &mut Output, receipt: &Receipt) -> Result<(), Failure> {
    let Receipt { id, selector, state, promise, .. } = receipt;
    let range = MillisRange { from_ms: receipt.from_ms, until_ms: receipt.until_ms };
    let blocks = match (receipt.blocks_to_rewrite, receipt.blocks_to_delete) {
        (0, 0) => String::new(),
        (rewrite, delete) => format!(" ({rewrite} blocks to rewrite, {delete} to delete)"),
    };
    match receipt.removes_tenant {
        true => writeln!(out, "receipt   {id}\nremoves   the whole tenant")?,
        false => writeln!(out, "receipt   {id}\nselector  {selector}\ntime      {range}")?,
    }
    write_matches(out, receipt.profiles, receipt.summaries.as_ref())?;
    writeln!(out, "state     {state}{blocks}")?;
    writeln!(out, "promise   {promise}")?;
    for Remainder { place, until } in &receipt.remains {
        writeln!(out, "remains   {place}, until {until}")?;
    }
    Ok(())
}
