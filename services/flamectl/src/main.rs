//! `flamectl`, the command line of Flamestore. It pushes, queries and compares profiles.
//!
//! Each command has a file. [`query`] and [`diff`] also have a file for each output format. Only [`client`] sends
//! requests to the server, and only [`blocks`], [`token`] and [`record`] work without a server.

mod advice;
mod answer;
mod blocks;
mod calls;
mod cli;
mod client;
mod columns;
mod completions;
mod debuginfo;
mod delete;
mod diff;
mod endpoints;
mod failure;
mod function_args;
mod growth;
mod import;
mod labels;
mod lines;
mod login;
mod man;
mod mcp;
mod merged;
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
mod regressions;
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
use flamestore_model::Missing;

use crate::cli::{Cli, Command};
use crate::client::Client;
use crate::failure::{Exit, Failure};

fn main() -> ExitCode {
    // If the arguments are invalid, clap prints a message and exits with code 2.
    let cli = Cli::parse();
    match run(cli) {
        Ok(exit) => exit.into(),
        Err(failure) => {
            if !failure.message.is_empty() {
                eprintln!("flamectl: {failure}");
            }
            failure.exit.into()
        }
    }
}

fn run(cli: Cli) -> Result<Exit, Failure> {
    let client = || Client::new(&cli.connection);
    let color = cli.color;
    match &cli.command {
        Command::Record(args) => record::run(&cli.connection, args),
        Command::RecordExec(args) => record::exec(args),
        Command::Push(args) => push::run(&client()?, args),
        Command::Query(args) => read(&client()?, |client| query::run(client, args, color)),
        Command::Top(args) => read(&client()?, |client| top::run(client, args)),
        Command::Calls(args) => read(&client()?, |client| calls::run(client, args)),
        Command::Advice(args) => read(&client()?, |client| advice::run(client, args, color)),
        Command::Endpoints(args) => read(&client()?, |client| endpoints::run(client, args)),
        Command::Spans(args) => read(&client()?, |client| spans::run(client, args)),
        Command::Lines(args) => read(&client()?, |client| lines::run(client, args, color)),
        Command::Pgo(args) => read(&client()?, |client| pgo::run(client, args)),
        Command::Diff(args) => read(&client()?, |client| diff::run(client, args, color)),
        Command::Growth(args) => read(&client()?, |client| growth::run(client, args)),
        Command::Regressions(args) => regressions::run(&client()?, args, color),
        Command::Series(args) => read(&client()?, |client| series::run(client, args)),
        Command::Labels(args) => read(&client()?, |client| labels::run(client, args)),
        Command::Types(args) => read(&client()?, |client| types::run(client, args)),
        Command::Targets(args) => targets::run(&client()?, args),
        Command::Watch(args) => read(&client()?, |client| watch::run(client, args, color)),
        Command::Delete(args) => delete::run(&client()?, args),
        Command::RemoveTenant(args) => delete::remove_tenant(&cli.connection, args),
        Command::Debuginfo(args) => read(&client()?, |client| debuginfo::run(client, args)),
        Command::Blocks(args) => blocks::run(&cli.connection, args),
        Command::Import(args) => import::run(&cli.connection, args),
        Command::Login(args) => login::log_in(&client()?, args),
        Command::Logout => login::log_out(&client()?),
        Command::Token(args) => token::run(cli.connection.tenant.as_deref(), args),
        Command::Mcp => mcp::run(&cli.connection),
        Command::Ready => status::ready(&cli.connection),
        Command::Version => status::version(&client()?),
        Command::Completions(args) => completions::run(args),
        Command::Man(args) => man::run(args),
        Command::Reference => reference::run(),
    }
}

/// Runs a command that queries the server. Returns a different exit code if a response was partial.
fn read(client: &Client, run: impl FnOnce(&Client) -> Result<Exit, Failure>) -> Result<Exit, Failure> {
    let ended = run(client);
    client.note_truncation();
    let missing = client.completeness();
    if missing.is_complete() {
        return ended;
    }
    let advice = if missing.lacks(&Missing::Block) { " (see `flamectl blocks list`)" } else { "" };
    let partial = format!("the answer is partial: the server cannot read {missing}{advice}");
    match ended {
        Ok(_) => Err(Failure::new(Exit::Partial, partial)),
        Err(Failure { exit: Exit::Nothing | Exit::TooLittleData, message, .. }) => {
            Err(Failure::new(Exit::Partial, format!("{message}; {partial}")))
        }
        failed => failed,
    }
}
