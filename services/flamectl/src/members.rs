//! `flamectl members`: lists the processes of the cluster.

use std::io::Write;

use clap::Args;
use serde::Deserialize;

use crate::client::Client;
use crate::columns;
use crate::failure::{Exit, Failure};
use crate::output::Output;
use crate::series::Listing;
use crate::top::fetch;

/// List the processes of the cluster, and which of them are unhealthy or have withdrawn.
///
/// This needs the role admin. If the server has an admin port, give its address as --url.
#[derive(Debug, Args)]
pub(crate) struct Members {
    /// Output format.
    #[arg(long, short, value_enum, value_name = "FORM", default_value = "text")]
    output: Listing,
}

#[derive(Deserialize)]
struct Answer {
    shards: Vec<Member>,
}

#[derive(Deserialize)]
struct Member {
    id: String,
    state: String,
    healthy: bool,
    #[serde(default)]
    withdrawn: bool,
    roles: Vec<String>,
    zone: String,
    version: String,
    http_address: String,
}

pub(crate) fn run(client: &Client, args: &Members) -> Result<Exit, Failure> {
    let (response, Answer { shards: members }) = fetch(client, "/memberlist?format=json")?;
    let mut out = Output::open(None)?;
    match args.output {
        Listing::Json => writeln!(out, "{}", columns::escaped(&response["shards"].to_string(), &[]))?,
        Listing::Text => {
            let titles = ["MEMBER", "STATE", "ADDRESS", "ZONE", "VERSION", "ROLES"];
            columns::write(&mut out, titles, &Vec::from_iter(members.iter().map(cells)))?;
        }
    }
    out.finish()?;
    if members.iter().any(Member::is_withdrawn) {
        note!("flamectl: /ready and the log of a withdrawn member have its reason");
    }
    Ok(Exit::Done)
}

impl Member {
    /// The last record of an unhealthy member may be outdated.
    fn is_withdrawn(&self) -> bool {
        self.healthy && self.withdrawn
    }
}

fn cells(member: &Member) -> [String; 6] {
    [
        member.id.clone(),
        if member.is_withdrawn() { "withdrawn".to_owned() } else { member.state.to_lowercase() },
        member.http_address.clone(),
        member.zone.clone(),
        member.version.clone(),
        member.roles.join(","),
    ]
}
