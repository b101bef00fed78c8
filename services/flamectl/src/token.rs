//! `flamectl token`: creates a credential, or another secret of one. It needs no server.

use std::fs::File;
use std::io::{Read, Seek, Write};
use std::path::{Path, PathBuf};

use clap::builder::{PossibleValuesParser, TypedValueParser};
use clap::{Args, ValueEnum};
use flamestore_auth::{
    AccessRole, CredentialsError, NewCredential, NewSecret, TenantScope, new_token, parse_expiry, token_sha256,
};
use flamestore_model::{TenantId, time_text};
use serde_json::json;

use crate::failure::{Exit, Failure};
use crate::output::Output;
use crate::times;

/// Create a credential with a random token.
///
/// Prints the token once, and the entry for the server's credentials file, which has only the hash of the token. With
/// multi-tenancy, name the tenants with --tenant, separated by commas, or use --all-tenants.
#[derive(Debug, Args)]
pub(crate) struct Token {
    /// Name of the credential. It is also the user of Basic authentication.
    name: String,

    /// Roles, separated by commas.
    #[arg(
        long = "role",
        value_name = "ROLE",
        value_delimiter = ',',
        required_unless_present = "rotate",
        value_parser = PossibleValuesParser::new(AccessRole::ALL.map(AccessRole::as_str)).try_map(|role| role.parse::<AccessRole>())
    )]
    roles: Vec<AccessRole>,

    /// Allow all tenants.
    #[arg(long)]
    all_tenants: bool,

    /// End of the token: a duration such as `90d`, a date, which means its start in UTC, or 2027-03-01T12:00:00Z.
    #[arg(long, value_name = "TIME")]
    expires: Option<String>,

    /// Credentials file to add the entry to. It is created if it is missing, and keeps its comments and permissions.
    #[arg(long, value_name = "FILE")]
    file: Option<PathBuf>,

    /// Add a token to an existing credential. Its roles, tenants and other secrets stay.
    #[arg(long, conflicts_with_all = ["roles", "all_tenants"])]
    rotate: bool,

    /// Output format.
    #[arg(long, short, value_enum, value_name = "FORM", default_value = "text", requires_if("token", "file"))]
    output: Form,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
enum Form {
    /// The token and the entry.
    #[value(alias = "table")]
    Text,
    /// An object with name, token, sha256, expires and entry.
    Json,
    /// Only the token. This needs --file.
    Token,
}

pub(crate) fn run(tenants: Option<&str>, args: &Token) -> Result<Exit, Failure> {
    let expires = args.expires.as_deref().map(|text| expiry(text, times::now_nanos() / 1_000_000)).transpose()?;
    let token = new_token().map_err(|error| Failure::new(Exit::File, error.to_string()))?;
    let sha256 = token_sha256(&token);
    let secret = NewSecret { sha256: sha256.clone(), expires: expires.clone() };
    let name = &args.name;
    let (entry, list) = if args.rotate {
        if let Some(path) = &args.file {
            edit(path, false, |text| secret.add_to(text, name))?;
        }
        (secret.entry(), format!("the secrets of {name}"))
    } else {
        let tenants = scope(tenants, args.all_tenants)?;
        let credential = NewCredential { name: name.clone(), roles: args.roles.clone(), tenants, secret };
        let entry = credential.entry().map_err(Failure::usage)?;
        if let Some(path) = &args.file {
            edit(path, true, |text| credential.add_to(text))?;
        }
        (entry, "the credentials".to_owned())
    };

    let mut out = Output::open(None)?;
    match args.output {
        Form::Token => writeln!(out, "{token}")?,
        Form::Json => {
            writeln!(
                out,
                "{}",
                json!({"name": name, "token": token, "sha256": sha256, "expires": expires, "entry": entry})
            )?;
        }
        Form::Text => {
            writeln!(out, "The token of {name} is shown only this once:\n\n  {token}\n")?;
            match &args.file {
                Some(path) => writeln!(out, "This was added to {list} in {}:\n", path.display())?,
                None => writeln!(out, "Add this to {list} in the server's auth.file:\n")?,
            }
            for line in entry.lines() {
                writeln!(out, "  {line}")?;
            }
        }
    }
    out.finish()?;
    Ok(Exit::Done)
}

fn scope(tenants: Option<&str>, all_tenants: bool) -> Result<Option<TenantScope>, Failure> {
    match (tenants.filter(|text| !text.is_empty()), all_tenants) {
        (Some(_), true) => Err(Failure::usage("--all-tenants excludes --tenant and FLAMESTORE_TENANT")),
        (Some(text), false) => match TenantId::parse_many(&text.replace(',', "|")) {
            Ok(tenants) => Ok(Some(TenantScope::Only(tenants))),
            Err(fault) => Err(Failure::usage(fault).at("--tenant")),
        },
        (None, _) => Ok(all_tenants.then_some(TenantScope::All)),
    }
}

/// Returns the value of `expires` in the file.
fn expiry(text: &str, now_ms: i64) -> Result<String, Failure> {
    let after_duration = || {
        let duration = time_text::parse_duration(text).filter(|_| text.ends_with(char::is_alphabetic))?;
        now_ms.checked_add(duration.as_millis().try_into().ok()?)
    };
    match parse_expiry(text).ok().or_else(after_duration) {
        Some(end_ms) if end_ms > now_ms => Ok(times::shown(end_ms)),
        Some(_) => Err(Failure::usage(format!("--expires {text:?} is not in the future"))),
        None => Err(Failure::usage(format!(
            "--expires {text:?} is not a time: write 90d, 2027-03-01 or 2027-03-01T12:00:00Z"
        ))),
    }
}

/// Changes a file under a lock. It is written in place, because a new file would lose its owner and its bind mounts.
fn edit(
    path: &Path,
    create: bool,
    change: impl FnOnce(&str) -> Result<String, CredentialsError>,
) -> Result<(), Failure> {
    let name = path.display().to_string();
    let failed = |error| Failure::file(&name, &error);
    let mut file = File::options().read(true).write(true).create(create).truncate(false).open(path).map_err(failed)?;
    let mut old = Vec::new();
    file.lock().and_then(|()| file.read_to_end(&mut old)).map_err(failed)?;
    let text = flamestore_codec::text::decode(&old).map_err(|error| Failure::usage(error).at(&name))?;
    let new = change(&text).map_err(|error| Failure::usage(error).at(&name))?;
    let mut write = |bytes: &[u8]| {
        file.rewind()?;
        file.write_all(bytes)?;
        file.set_len(bytes.len() as u64)?;
        file.sync_all()
    };
    write(new.as_bytes()).map_err(|error| {
        // The old content still fits on a full disk. The first error is the one to report.
        let _ = write(&old);
        failed(error)
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_expiry_is_a_duration_or_a_time_in_the_future() {
        const NEW_YEAR: i64 = 1_798_761_600_000;
        for (text, end) in [
            ("90d", "2027-04-01T00:00:00Z"),
            ("1h30m", "2027-01-01T01:30:00Z"),
            ("2027-03-01", "2027-03-01T00:00:00Z"),
            ("2027-03-01T12:00:00+02:00", "2027-03-01T10:00:00Z"),
        ] {
            assert_eq!(expiry(text, NEW_YEAR).unwrap(), end);
        }
        for text in ["2027-01-01", "0d", "90", "2028", "soon", "2027-02-30"] {
            assert_eq!(expiry(text, NEW_YEAR).unwrap_err().exit, Exit::Usage, "{text}");
        }
    }
}
