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

/// List the processes of the cluster, and which of them are unhealthy, have withdrawn or cannot use the bucket.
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
    #[serde(default)]
    lacks_bucket: bool,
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
    if members.iter().any(Member::is_without_bucket) {
        note!("flamectl: the log of a member without its bucket has the error of the store");
    }
    Ok(Exit::Done)
}

impl Member {
    /// The last record of an unhealthy member may be outdated.
    fn is_withdrawn(&self) -> bool {
        self.healthy && self.withdrawn
    }

    fn is_without_bucket(&self) -> bool {
        self.healthy && self.lacks_bucket
    }

    fn shown_state(&self) -> String {
        if self.is_withdrawn() {
            "withdrawn".to_owned()
        } else if self.is_without_bucket() {
            "no-bucket".to_owned()
        } else {
            self.state.to_lowercase()
        }
    }
}

fn cells(member: &Member) -> [String; 6] {
    [
        member.id.clone(),
        member.shown_state(),
        member.http_address.clone(),
        member.zone.clone(),
        member.version.clone(),
        member.roles.join(","),
    ]
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn a_member_without_its_bucket_is_shown_as_such_unless_it_has_a_worse_fault() {
        for (state, withdrawn, lacks_bucket, shown) in [
            ("ACTIVE", false, false, "active"),
            ("ACTIVE", false, true, "no-bucket"),
            ("ACTIVE", true, true, "withdrawn"),
            ("UNHEALTHY", true, true, "unhealthy"),
        ] {
            let member = json!({
                "id": "a", "state": state, "healthy": state == "ACTIVE", "withdrawn": withdrawn, "lacks_bucket": lacks_bucket,
                "roles": [], "zone": "", "version": "", "http_address": "",
            });
            assert_eq!(cells(&serde_json::from_value(member).unwrap())[1], shown);
        }
    }
}
