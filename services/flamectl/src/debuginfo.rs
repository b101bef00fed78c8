//! `flamectl debuginfo`: manages the files from which the server names native code.

mod companions;
mod local;
mod missing;
mod stored;
mod upload;

use clap::{Args, Subcommand, ValueEnum};

use crate::client::Client;
use crate::failure::{Exit, Failure};

pub(crate) use local::{UnnamedBinary, unnamed_binaries, upload_local};

const SERVICE: &str = "debuginfo.v1alpha1.DebuginfoService";

/// Upload, list and delete the debug information that names native code.
///
/// With it, frames such as `shop+0x114c` get functions, files and lines, also in profiles that are already stored.
#[derive(Debug, Args)]
pub(crate) struct Debuginfo {
    #[command(subcommand)]
    action: Action,
}

#[derive(Debug, Subcommand)]
enum Action {
    Upload(upload::UploadFiles),
    List(stored::List),
    Delete(stored::Delete),
    Missing(missing::Missing),
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
enum Form {
    /// One line for each file.
    Table,
    /// For scripts.
    Json,
}

pub(crate) fn run(client: &Client, args: &Debuginfo) -> Result<Exit, Failure> {
    match &args.action {
        Action::Upload(args) => upload::run(client, args),
        Action::List(args) => stored::list(client, args),
        Action::Delete(args) => stored::delete(client, args),
        Action::Missing(args) => missing::run(client, args),
    }
}

/// Returns a cell for a text that may be unknown.
fn or_dash(text: &str) -> String {
    if text.is_empty() { "-" } else { text }.to_owned()
}
