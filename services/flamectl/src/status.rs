//! `flamectl ready` and `flamectl version`: readiness and version of the server.

use std::io::Write;

use serde_json::Value;

use crate::cli::Connection;
use crate::client::Client;
use crate::failure::{Exit, Failure};
use crate::output::Output;

const BUILD_INFO: &str = "/api/v1/status/buildinfo";
/// The answer of a port with TLS to plain HTTP.
const NEEDS_TLS: &str = "this port needs TLS";

/// The health check of a container runs this with the default URL, whether the port has TLS or not.
pub(crate) fn ready(connection: &Connection) -> Result<Exit, Failure> {
    let text = match Client::new(connection)?.get("/ready") {
        Err(failure) if failure.message.contains(NEEDS_TLS) => {
            Client::for_local_probe(connection)?.ok_or(failure)?.get("/ready")?
        }
        answer => answer?,
    };
    say(text.trim())?;
    Ok(Exit::Done)
}

pub(crate) fn version(client: &Client) -> Result<Exit, Failure> {
    say(concat!("flamectl ", env!("CARGO_PKG_VERSION")))?;
    let page: Value = serde_json::from_str(&client.get(BUILD_INFO)?).map_err(Failure::bad_answer)?;
    let word = |key: &str| page["data"][key].as_str().unwrap_or("unknown");
    say(&format!("server {} (revision {}) at {}", word("version"), word("revision"), client.url()))?;
    Ok(Exit::Done)
}

fn say(line: &str) -> Result<(), Failure> {
    let mut out = Output::open(None)?;
    writeln!(out, "{line}")?;
    out.finish()
}
