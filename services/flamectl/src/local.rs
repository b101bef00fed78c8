//! Answers a command about files. A [private server](PrivateServer) gets them, so no analysis exists twice. See ADR 42.

mod files;
mod server;

use std::path::Path;

use crate::cli::Connection;
use crate::client::Client;
use crate::failure::Failure;
use crate::push::FileOptions;
use crate::times::RangeArgs;

pub(crate) use files::{Loaded, load};
pub(crate) use server::{PrivateServer, find_program};

/// No service has a name with one of these endings.
const PROFILE_ENDINGS: [&str; 9] =
    [".pb.gz", ".pprof", ".jfr", ".cpuprofile", ".heapprofile", ".folded", ".collapsed", ".speedscope.json", ".binpb"];
/// A name with one of these is a file only if it exists.
const OTHER_ENDINGS: [&str; 13] =
    ["pb", "gz", "prof", "pgo", "out", "txt", "json", "jsonl", "csv", "heap", "perf", "script", "otlp"];

/// The arguments of a command that takes files in place of selectors.
pub(crate) trait TakesFiles {
    fn subject(&self) -> Subject<'_>;

    /// Replaces the files by their selectors and times in the private server.
    fn select(&mut self, loaded: &[Loaded]);
}

pub(crate) struct Subject<'a> {
    /// The selectors or the files.
    pub(crate) arguments: Vec<&'a str>,
    pub(crate) profile_type: Option<&'a str>,
    pub(crate) has_times: bool,
}

impl Loaded {
    pub(crate) fn range_args(&self) -> RangeArgs {
        RangeArgs { from: self.range.from_ms.to_string(), until: self.range.until_ms.to_string() }
    }
}

/// Runs a command with the server of the user, or with a private one if it names files.
pub(crate) fn with_server<A: TakesFiles, T>(
    connection: &Connection,
    mut args: A,
    run: impl FnOnce(&Client, &A) -> Result<T, Failure>,
) -> Result<T, Failure> {
    let Subject { arguments, profile_type, has_times } = args.subject();
    let Some(file) = arguments.iter().find(|argument| is_file(argument)) else {
        return run(&Client::new(connection)?, &args);
    };
    if let Some(other) = arguments.iter().find(|argument| !is_file(argument) && !Path::new(argument).is_file()) {
        return Err(Failure::usage(format!("{file} is a file, and {other} is none: give two files or two selectors")));
    }
    if has_times {
        return Err(Failure::usage(format!("{file} is read as a whole: omit the options for times")));
    }
    let server = PrivateServer::start(None)?;
    let options = FileOptions { profile_type: profile_type.map(str::to_owned), ..FileOptions::default() };
    let loaded = load(&server, &arguments, &options)?;
    args.select(&loaded);
    run(&server.client()?, &args)
}

/// `shop/web` is a service, and so is `/web`, the name of a container, unless there is such a file.
fn is_file(argument: &str) -> bool {
    let path = Path::new(argument);
    let lower = argument.to_ascii_lowercase();
    let has_ending = lower.rsplit_once('.').is_some_and(|(_, ending)| OTHER_ENDINGS.contains(&ending));
    argument == "-"
        || ["./", "../"].iter().any(|start| argument.starts_with(start))
        || (PROFILE_ENDINGS.iter().any(|ending| lower.ends_with(ending)) && !argument.contains('{'))
        || ((path.is_absolute() || has_ending) && path.exists() && !path.is_dir())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn files_are_told_from_services() {
        for file in ["./web", "../a/b", "cpu.pb.gz", "Run.JFR", "-", "/dev/null"] {
            assert!(is_file(file), "{file}");
        }
        for service in ["checkout", "shop/web", "/no-such-container", "/tmp", "rates.json", "Cargo.toml", "{a=\"b\"}"] {
            assert!(!is_file(service), "{service}");
        }
    }
}
