//! Arguments that all commands share, and the list of commands.

use std::path::PathBuf;
use std::time::Duration;

use clap::{Args, ColorChoice, Parser, Subcommand};

use crate::{
    advice, bench, blocks, calls, completions, debuginfo, delete, diff, endpoints, growth, import, labels, lines,
    login, losses, man, members, open, pgo, push, query, record, refusals, regressions, series, spans, targets, times,
    token, top, types, watch,
};

/// Record, open, push, query and compare profiles.
///
/// Works with any server that has the API of Grafana Pyroscope.
#[derive(Debug, Parser)]
#[command(name = "flamectl", version, after_help = crate::reference::exit_codes(), max_term_width = 110)]
#[command(help_template = crate::help::template())]
pub(crate) struct Cli {
    #[command(flatten)]
    pub(crate) connection: Connection,

    /// When to use colours. With `auto`, on terminals, unless NO_COLOR is set.
    #[arg(long, global = true, value_name = "WHEN", default_value = "auto", help_heading = "Global options")]
    pub(crate) color: ColorChoice,

    #[command(subcommand)]
    pub(crate) command: Command,
}

/// Address of the server, and credentials.
#[derive(Debug, Clone, Args)]
#[command(next_help_heading = "Global options")]
pub(crate) struct Connection {
    /// URL of the server, including the path prefix of a proxy.
    #[arg(
        long,
        global = true,
        env = "FLAMESTORE_URL",
        hide_env_values = true,
        default_value = "http://127.0.0.1:4040"
    )]
    pub(crate) url: String,

    /// Tenant, sent as X-Scope-OrgID. Queries accept several: `a|b`.
    #[arg(long, global = true, env = "FLAMESTORE_TENANT")]
    pub(crate) tenant: Option<String>,

    /// Token, sent as `Authorization: Bearer`. Other users of the machine can see arguments: prefer the environment variable.
    #[arg(long, global = true, env = "FLAMESTORE_TOKEN", hide_env_values = true)]
    pub(crate) token: Option<String>,

    /// Credentials, sent as `Authorization: Basic`.
    #[arg(long, global = true, env = "FLAMESTORE_BASIC_AUTH", hide_env_values = true, value_name = "USER:PASSWORD")]
    pub(crate) basic_auth: Option<String>,

    /// PEM file with the trusted CA certificates for https. Default: those of the system.
    #[arg(long, global = true, env = "FLAMESTORE_TLS_CA", value_name = "FILE")]
    pub(crate) tls_ca: Option<PathBuf>,

    /// PEM file with a client certificate and its chain, for https.
    #[arg(long, global = true, env = "FLAMESTORE_TLS_CERT", hide_env_values = true, value_name = "FILE")]
    pub(crate) tls_cert: Option<PathBuf>,

    /// PEM file with the private key of the client certificate.
    #[arg(long, global = true, env = "FLAMESTORE_TLS_KEY", hide_env_values = true, value_name = "FILE")]
    pub(crate) tls_key: Option<PathBuf>,

    /// Timeout of a request: `500ms`, `30s`, `5m`.
    #[arg(long, global = true, default_value = "1m", value_name = "DURATION", value_parser = times::parse_duration)]
    pub(crate) timeout: Duration,

    /// flamectl has started the server itself.
    #[arg(skip)]
    pub(crate) is_private: bool,
}

#[derive(Debug, Subcommand)]
pub(crate) enum Command {
    Record(record::Record),
    #[command(hide = true)]
    RecordExec(record::Exec),
    Open(open::Open),
    Push(push::Push),
    Query(query::Query),
    Top(top::Top),
    Advice(advice::Advice),
    Calls(calls::Calls),
    Endpoints(endpoints::Endpoints),
    Spans(spans::Spans),
    Lines(lines::Lines),
    Diff(diff::Diff),
    Bench(bench::Bench),
    Growth(growth::Growth),
    Regressions(regressions::Regressions),
    Pgo(pgo::Pgo),
    Series(series::Series),
    Labels(labels::Labels),
    Types(types::Types),
    Watch(watch::Watch),
    Debuginfo(debuginfo::Debuginfo),
    Blocks(blocks::Blocks),
    Import(import::Import),
    Delete(delete::Delete),
    RemoveTenant(delete::RemoveTenant),
    Targets(targets::Targets),
    Refusals(refusals::Refusals),
    Members(members::Members),
    Losses(losses::Losses),
    Login(login::Login),
    /// End the session of `flamectl login` for this URL, also in the browser, and delete its token.
    Logout,
    Token(token::Token),
    /// Serve the tools for coding agents on standard input and output.
    ///
    /// Relays the Model Context Protocol to /mcp of the server, with the URL, tenant, credentials and certificates of
    /// the global options. An agent starts this command itself.
    Mcp,
    /// Check whether the server is ready.
    ///
    /// Prints `ready` and exits with 0. If the server is not ready, prints the reason and exits with 5.
    Ready,
    /// Print the versions of this program and of the server.
    Version,
    Completions(completions::Completions),
    Man(man::Man),
    /// Print all commands and options as Markdown.
    #[command(hide = true)]
    Reference,
}

#[cfg(test)]
mod tests {
    use clap::CommandFactory;

    use super::*;

    #[test]
    fn the_arguments_are_put_together_soundly() {
        Cli::command().debug_assert();
    }

    #[test]
    fn a_timeout_has_a_unit() {
        let cli = Cli::try_parse_from(["flamectl", "ready", "--timeout", "1500ms"]).unwrap();
        assert_eq!(cli.connection.timeout, Duration::from_millis(1500));
    }
}
