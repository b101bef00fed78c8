//! `flamectl login` and `flamectl logout`. `docs/adr/0033-login-and-source.md` has the reasons for the design.

mod browser;
pub(crate) mod stored;

use std::io::{self, BufRead, Read, Write};

use clap::Args;
use flamestore_auth::{new_token, token_sha256};
use http::StatusCode;
use serde::Deserialize;
use serde_json::{Value, json};

use self::stored::TokenFile;
use crate::client::Client;
use crate::columns::plain;
use crate::failure::{Exit, Failure};
use crate::times;

const MAX_CODE_BYTES: u64 = 8 << 10;

/// Log in through the browser.
///
/// Keeps a token with the rights of the browser's session, until that session ends. All commands send it to this URL,
/// unless they are given a token or a password. Its file is in FLAMESTORE_LOGINS, or else in `flamectl/logins` below
/// XDG_CONFIG_HOME or `~/.config`.
#[derive(Debug, Args)]
pub(crate) struct Login {
    /// Print a link for a browser on any machine, and ask for the code that it shows. This is the default with SSH, and
    /// without a desktop.
    #[arg(long)]
    no_browser: bool,
}

#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
struct Issued {
    token: String,
    name: String,
    ends_at_ms: Option<i64>,
}

pub(crate) fn log_in(client: &Client, args: &Login) -> Result<Exit, Failure> {
    let url = client.url();
    let file = token_file(url)?;
    let session = client.get("/api/v1/session").map_err(|failure| match failure.status {
        // This route needs no credential, so the request has missed it.
        Some(StatusCode::UNAUTHORIZED) if client.given_credential().is_none() => {
            Failure::new(Exit::Refused, format!("{url} offers no login (401): check the URL and its path prefix"))
        }
        _ => failure,
    })?;
    let session: Value = serde_json::from_str(&session).map_err(Failure::bad_answer)?;
    if session["authEnabled"].as_bool() != Some(true) {
        note!("{url} needs no login.");
        return Ok(Exit::Done);
    }

    let verifier = new_token().map_err(Failure::usage)?;
    let link = format!("{url}/?flamectl={}", token_sha256(&verifier));
    let code = match crate::browser::opener() {
        Some(opener) if !args.no_browser => browser::fetch_code(&opener, &link)?,
        _ => ask_for_code(&link)?,
    };
    let issued: Issued = client.post_json("/api/v1/login/token", &json!({ "code": code, "verifier": verifier }))?;
    file.write(&issued.token)?;

    let until = issued.ends_at_ms.map(|ms| format!(", until {}", times::shown(ms))).unwrap_or_default();
    note!("Logged in to {url} as {}{until}.", plain(&issued.name));
    if let Some(source) = client.given_credential() {
        note!("flamectl: to use this login, remove {source}");
    }
    Ok(Exit::Done)
}

pub(crate) fn log_out(client: &Client) -> Result<Exit, Failure> {
    let url = client.url();
    let file = token_file(url)?;
    if let Some(Err(failure)) = file.read().map(|token| client.end_session(&token)) {
        note!("flamectl: warning: a copy of the token works until its session ends: {}", failure.message);
    }
    if file.remove()? {
        note!("Logged out of {url}.");
    } else {
        note!("There is no login for {url}.");
    }
    Ok(Exit::Done)
}

fn token_file(url: &str) -> Result<TokenFile, Failure> {
    TokenFile::of(url).ok_or_else(|| Failure::usage("a login needs a folder: set HOME or FLAMESTORE_LOGINS"))
}

fn ask_for_code(link: &str) -> Result<String, Failure> {
    note!("Open this link in a browser on any machine, and confirm there:");
    writeln!(io::stdout(), "{link}")?;
    eprint!("Paste the code: ");
    read_code(io::stdin().lock())
}

/// Returns the first line that is not blank, without the whitespace that copying can add.
fn read_code(input: impl BufRead) -> Result<String, Failure> {
    for line in Read::take(input, MAX_CODE_BYTES).lines() {
        let code: String = line.map_err(|e| Failure::file("-", &e))?.split_whitespace().collect();
        if !code.is_empty() {
            return Ok(code);
        }
    }
    Err(Failure::usage("no code was given"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn whitespace_in_and_before_a_pasted_code_is_ignored() {
        assert_eq!(read_code("\n \r\n ab c\td \r\n".as_bytes()), Ok("abcd".to_owned()));
        assert_eq!(read_code("\n \n".as_bytes()), Err(Failure::usage("no code was given")));
    }
}
