//! Answers a command about files. A [private server](PrivateServer) gets them, so no analysis exists twice. See ADR 42.

mod files;
mod processes;
mod server;
mod work;

use std::path::Path;

use flamestore_formats::Format;

use crate::cli::Connection;
use crate::client::Client;
use crate::failure::{Exit, Failure};
use crate::push::FileOptions;
use crate::times::RangeArgs;

pub(crate) use files::{Layout, Loaded, load};
pub(crate) use server::{PrivateServer, find_program};
pub(crate) use work::WorkOptions;

/// An argument with one of these endings, or with that of a format, is a file if it exists.
const OTHER_ENDINGS: &str = "binpb csv data gz heap json jsonl out pgo prof script txt zst";

/// The arguments of a command that takes files in place of selectors.
pub(crate) trait TakesFiles {
    fn subject(&self) -> Subject<'_>;

    fn work(&self) -> WorkOptions {
        WorkOptions::default()
    }

    fn layout(&self) -> Layout {
        Layout::Sides
    }

    /// Replaces the files by their selectors and times in the private server.
    fn select(&mut self, loaded: &[Loaded]);
}

pub(crate) struct Subject<'a> {
    /// The selectors or the files.
    pub(crate) arguments: Vec<&'a str>,
    pub(crate) profile_type: Option<&'a str>,
    pub(crate) options: &'a FileOptions,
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
    let Subject { arguments, profile_type, options, has_times } = args.subject();
    let layout = args.layout();
    let Some(file) = arguments.iter().find(|argument| is_file(argument)) else {
        if let (Layout::Merged, [_, second, ..]) = (layout, &arguments[..]) {
            return Err(Failure::usage(format!(
                "unexpected argument {second:?}: give one selector in quotes, or files"
            )));
        }
        return run(&Client::new(connection)?, &args).map_err(|mut failure| {
            let hint = arguments.iter().copied().find_map(hint);
            if let (Some(hint), Exit::Unreachable | Exit::Nothing) = (hint, failure.exit) {
                failure.message = format!("{}; {hint}", failure.message);
            }
            failure
        });
    };
    if let Some(other) = arguments.iter().find(|argument| !is_file(argument) && !Path::new(argument).is_file()) {
        let advice = if layout == Layout::Sides { "compare" } else { "merge" };
        return Err(Failure::new(Exit::File, format!("there is no file {other}: {advice} {file} with a second file")));
    }
    if has_times {
        return Err(Failure::usage(format!("{file} is read as a whole: omit the options for times")));
    }
    let server = PrivateServer::start(None)?;
    let loaded = load(&server, &arguments, layout, profile_type, options, args.work())?;
    let mut client = server.client()?;
    client.files.extend(loaded.iter().map(|one| (one.selector.clone(), one.clone())));
    args.select(&loaded);
    run(&client, &args)
}

/// `shop/web` is a service, and so is `/web`, the name of a container, unless there is such a file.
fn is_file(argument: &str) -> bool {
    let path = Path::new(argument);
    argument == "-"
        || ["./", "../"].iter().any(|start| argument.starts_with(start))
        || ((path.is_absolute() || has_ending(argument)) && path.exists() && !path.is_dir())
}

fn has_ending(argument: &str) -> bool {
    let is_other = |ending: &str| OTHER_ENDINGS.split(' ').any(|it| it.eq_ignore_ascii_case(ending));
    Format::of_name(argument).is_some() || argument.rsplit_once('.').is_some_and(|(_, ending)| is_other(ending))
}

/// Returns what to tell if an argument may have been meant as a file, and the server has nothing for it.
fn hint(argument: &str) -> Option<String> {
    if Path::new(argument).is_file() {
        return Some(format!("for the file {argument}, write ./{argument}"));
    }
    has_ending(argument).then(|| format!("there is no file {argument}, so it was taken for a service"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn files_are_told_from_services() {
        for file in ["./web", "../a/b", "-", "/dev/null"] {
            assert!(is_file(file), "{file}");
        }
        for service in ["checkout", "shop/web", "/no-such-container", "/tmp", "shop.jfr", "Cargo.toml", "{a=\"b\"}"] {
            assert!(!is_file(service), "{service}");
        }
        assert!(has_ending("Run.JFR"));
        assert_eq!(hint("Cargo.toml").unwrap(), "for the file Cargo.toml, write ./Cargo.toml");
    }
}
