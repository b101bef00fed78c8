//! Exit codes and error messages.

use std::fmt;
use std::io;
use std::process::ExitCode;

use http::StatusCode;

use crate::columns::escaped;

pub(crate) const OLDER_SERVER: &str = "the server is older than flamectl: upgrade the server first";

/// Exit codes, which scripts can rely on.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Exit {
    Done = 0,
    Tripped = 1,
    Usage = 2,
    Refused = 3,
    Unreachable = 4,
    ServerFailed = 5,
    File = 6,
    Nothing = 7,
    Damaged = 8,
    Partial = 9,
    TooLittleData = 10,
    Command = 11,
}

/// All exit codes and their meanings, for the help, the man page and the reference.
pub(crate) const EXITS: &[(Exit, &str)] = &[
    (Exit::Done, "success"),
    (Exit::Tripped, "diff, bench: a --fail-if condition is true; regressions --fail: there is a regression"),
    (Exit::Usage, "invalid arguments"),
    (Exit::Refused, "the server or the bucket rejected the request (HTTP 4xx, 501): change it before you try again"),
    (Exit::Unreachable, "the server or the bucket is unreachable or did not respond in time"),
    (Exit::ServerFailed, "the server failed or is not ready (HTTP 5xx): try again"),
    (Exit::File, "a local file cannot be read or written; debuginfo upload: it is not ELF, or has no build id"),
    (Exit::Nothing, "nothing matches; lines: no line numbers; record, push, debuginfo upload: no profiles or names"),
    (Exit::Damaged, "blocks, import: the bucket has damaged objects"),
    (Exit::Partial, "the server could not read all data, or --fail-if could not be judged: the result is incomplete"),
    (Exit::TooLittleData, "regressions --fail, growth: there is too little data to tell"),
    (Exit::Command, "bench: a command, a build or git has failed, or has not ended in time"),
];

impl From<Exit> for ExitCode {
    fn from(exit: Exit) -> Self {
        ExitCode::from(exit as u8)
    }
}

/// The reason why a command failed.
#[derive(Debug, PartialEq, Eq)]
pub(crate) struct Failure {
    pub(crate) exit: Exit,
    /// The message for the user. Empty if the output was closed.
    pub(crate) message: String,
    /// Set if the server has answered with an error.
    pub(crate) status: Option<StatusCode>,
}

impl Failure {
    pub(crate) fn new(exit: Exit, message: impl Into<String>) -> Self {
        Failure { exit, message: message.into(), status: None }
    }

    pub(crate) fn usage(message: impl fmt::Display) -> Self {
        Failure::new(Exit::Usage, message.to_string())
    }

    /// Returns the failure for an invalid response.
    pub(crate) fn bad_answer(why: impl fmt::Display) -> Self {
        Failure::new(Exit::ServerFailed, format!("the response of the server is invalid: {why}"))
    }

    pub(crate) fn nothing(message: impl Into<String>) -> Self {
        Failure::new(Exit::Nothing, message)
    }

    /// Returns the failure for an I/O error. `path` can be `-`.
    pub(crate) fn file(path: &str, error: &io::Error) -> Self {
        Failure::new(Exit::File, format!("{path}: {error}"))
    }

    /// Whether the server answered with an error. Pyroscope does that for the requests that only Flamestore has.
    pub(crate) fn is_answer(&self) -> bool {
        matches!(self.exit, Exit::Refused | Exit::ServerFailed)
    }

    /// Adds a prefix to the message.
    #[must_use]
    pub(crate) fn at(mut self, place: impl fmt::Display) -> Self {
        self.message = format!("{place}: {}", self.message);
        self
    }
}

impl fmt::Display for Failure {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        // Messages quote names and responses.
        f.write_str(&escaped(&self.message, &['\n', '\t']))
    }
}

/// Converts an error of writing the output. If the reader closed the pipe, as in `flamectl … | head`, the message is
/// empty.
impl From<io::Error> for Failure {
    fn from(error: io::Error) -> Self {
        match error.kind() {
            io::ErrorKind::BrokenPipe => Failure::new(Exit::Done, ""),
            _ => Failure::new(Exit::File, format!("the output cannot be written: {error}")),
        }
    }
}
