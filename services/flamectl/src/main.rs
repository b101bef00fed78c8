//! `flamectl`, the command line of Flamestore. It pushes, queries and compares profiles.
//!
//! Each command has a file. [`query`] and [`diff`] also have a file for each output format. Only [`client`] sends
//! requests to the server, and [`local`] starts a private one for the commands that get files.

/// Like `eprintln`, which panics if standard error is a closed pipe, and so replaces the exit code.
macro_rules! note {
    ($($text:tt)*) => {{
        let _ = std::io::Write::write_fmt(&mut std::io::stderr(), format_args!("{}\n", format_args!($($text)*)));
    }};
}

mod advice;
mod answer;
mod bench;
mod blocks;
mod browser;
mod calls;
mod cli;
mod client;
mod columns;
mod completions;
mod debuginfo;
mod delete;
mod diff;
mod ending;
mod endpoints;
mod failure;
mod function_args;
mod growth;
mod harness;
mod help;
mod import;
mod labels;
mod latest;
mod lines;
mod links;
mod local;
mod login;
mod losses;
mod man;
mod mcp;
mod members;
mod merged;
mod open;
mod output;
mod paint;
mod pgo;
mod profile_type;
mod progress;
mod push;
mod quantity;
mod query;
mod record;
mod reference;
mod refusals;
mod regressions;
mod run_note;
mod sample_filter;
mod selector;
mod series;
mod shown;
mod spans;
mod status;
mod targets;
mod times;
mod token;
mod top;
mod types;
mod watch;

#[cfg(test)]
mod golden;

use std::process::ExitCode;

use clap::Parser;
use clap::error::{ContextKind, ContextValue, ErrorKind};
use flamestore_model::Missing;

use crate::cli::{Cli, Command, Connection};
use crate::client::Client;
use crate::failure::{Exit, Failure};
use crate::local::TakesFiles;

fn main() -> ExitCode {
    // If the arguments are invalid, clap prints a message and exits with code 2.
    let cli = Cli::try_parse().unwrap_or_else(|error| with_tip(error).exit());
    match run(cli) {
        Ok(exit) => exit.into(),
        Err(failure) => {
            if !failure.message.is_empty() {
                note!("flamectl: {failure}");
            }
            failure.exit.into()
        }
    }
}

/// The program and the arguments of `record python3 shop.py` look like a URL and an unknown argument.
fn with_tip(mut error: clap::Error) -> clap::Error {
    let arguments = Vec::from_iter(std::env::args_os());
    let has = |word: &str| arguments.iter().any(|argument| argument == word);
    if error.kind() == ErrorKind::UnknownArgument && has("record") && !has("--") {
        let tip = "a command needs `--` before it: flamectl record -- python3 shop.py";
        error.insert(ContextKind::Suggested, ContextValue::StyledStrs(vec![tip.into()]));
    }
    error
}

fn run(cli: Cli) -> Result<Exit, Failure> {
    let client = || Client::new(&cli.connection);
    let color = cli.color;
    match cli.command {
        Command::Record(ref args) => record::run(&cli.connection, args),
        Command::RecordExec(ref args) => record::exec(args),
        Command::Open(ref args) => open::run(args),
        Command::Push(ref args) => push::run(&cli.connection, args),
        Command::Query(args) => read_files_too(&cli.connection, args, |client, args| query::run(client, args, color)),
        Command::Top(ref args) => read(&client()?, |client| top::run(client, args)),
        Command::Calls(args) => read_files_too(&cli.connection, args, calls::run),
        Command::Advice(args) => read_files_too(&cli.connection, args, |client, args| advice::run(client, args, color)),
        Command::Endpoints(ref args) => read(&client()?, |client| endpoints::run(client, args)),
        Command::Spans(ref args) => read(&client()?, |client| spans::run(client, args)),
        Command::Lines(args) => read_files_too(&cli.connection, args, |client, args| lines::run(client, args, color)),
        Command::Pgo(ref args) => read(&client()?, |client| pgo::run(client, args)),
        Command::Diff(args) => read_files_too(&cli.connection, args, |client, args| diff::run(client, args, color)),
        Command::Bench(ref args) => bench::run(args, color),
        Command::Growth(ref args) => read(&client()?, |client| growth::run(client, args)),
        Command::Regressions(ref args) => regressions::run(&client()?, args, color),
        Command::Series(ref args) => read(&client()?, |client| series::run(client, args)),
        Command::Labels(ref args) => read(&client()?, |client| labels::run(client, args)),
        Command::Types(ref args) => read(&client()?, |client| types::run(client, args)),
        Command::Refusals(ref args) => refusals::run(&client()?, args),
        Command::Targets(ref args) => targets::run(&client()?, args),
        Command::Members(ref args) => members::run(&client()?, args),
        Command::Losses(ref args) => losses::run(&client()?, args),
        Command::Watch(ref args) => read(&client()?, |client| watch::run(client, args, color)),
        Command::Delete(ref args) => delete::run(&client()?, args),
        Command::RemoveTenant(ref args) => delete::remove_tenant(&cli.connection, args),
        Command::Debuginfo(ref args) => read(&client()?, |client| debuginfo::run(client, args)),
        Command::Blocks(ref args) => blocks::run(&cli.connection, args),
        Command::Import(ref args) => import::run(&cli.connection, args),
        Command::Login(ref args) => login::log_in(&client()?, args),
        Command::Logout => login::log_out(&client()?),
        Command::Token(ref args) => token::run(cli.connection.tenant.as_deref(), args),
        Command::Mcp => mcp::run(&cli.connection),
        Command::Ready => status::ready(&cli.connection),
        Command::Version => status::version(&client()?),
        Command::Completions(ref args) => completions::run(args),
        Command::Man(ref args) => man::run(args),
        Command::Reference => reference::run(),
    }
}

/// Like [`read`], for a command that also takes files.
fn read_files_too<A: TakesFiles>(
    connection: &Connection,
    args: A,
    run: impl FnOnce(&Client, &A) -> Result<Exit, Failure>,
) -> Result<Exit, Failure> {
    local::with_server(connection, args, |client, args| read(client, |client| run(client, args)))
}

/// Runs a command that queries the server. Returns a different exit code if a response was partial.
fn read(client: &Client, run: impl FnOnce(&Client) -> Result<Exit, Failure>) -> Result<Exit, Failure> {
    let ended = run(client);
    client.note_truncation();
    let missing = client.completeness();
    if missing.is_complete() {
        return ended;
    }
    let advice = if missing.lacks(&Missing::Block) {
        " (see `flamectl blocks list`)"
    } else if missing.iter().any(|part| part.kind() == "lost" || *part == Missing::History) {
        " (`flamectl losses` lists what is gone)"
    } else {
        ""
    };
    let partial = format!("the answer is partial: the server cannot read {missing}{advice}");
    match ended {
        Ok(_) => Err(Failure::new(Exit::Partial, partial)),
        Err(Failure { exit: Exit::Nothing | Exit::TooLittleData, message, .. }) => {
            Err(Failure::new(Exit::Partial, format!("{message}; {partial}")))
        }
        failed => failed,
    }
}
