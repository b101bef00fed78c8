//! `flamectl blocks`: shows the blocks of a bucket, with or without a server.

mod export;
mod find;
mod inspect;
mod list;
mod row;
pub(crate) mod storage;
pub(crate) mod store;
mod verify;

use clap::{Args, Subcommand};

use crate::cli::Connection;
use crate::failure::{Exit, Failure};
use storage::StorageArgs;

/// List, inspect, verify and export the blocks that store profiles.
///
/// Reads the bucket directly and never writes to it. Select the bucket with the configuration file of the server
/// (--config.file) or with its storage flags. Without them, `list` sends a request to the server at --url.
#[derive(Debug, Args)]
pub(crate) struct Blocks {
    #[command(flatten)]
    storage: StorageArgs,

    #[command(subcommand)]
    command: BlocksCommand,
}

#[derive(Debug, Subcommand)]
enum BlocksCommand {
    List(list::List),
    Inspect(inspect::Inspect),
    Verify(verify::Verify),
    Export(export::Export),
}

pub(crate) fn run(connection: &Connection, args: &Blocks) -> Result<Exit, Failure> {
    let store = || args.storage.open(connection.tenant.as_deref());
    match &args.command {
        BlocksCommand::List(list) if !args.storage.is_given() => list::run_by_server(connection, list),
        BlocksCommand::List(list) => list::run(&store()?, list),
        BlocksCommand::Inspect(inspect) => inspect::run(&store()?, inspect),
        BlocksCommand::Verify(verify) => verify::run(&store()?, verify),
        BlocksCommand::Export(export) => export::run(&store()?, export),
    }
}
