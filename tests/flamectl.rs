//! Tests the output and the exit codes of `flamectl` with the real server.

use std::io::Write;
use std::process::{Output, Stdio};

use flamestore_tests::Server;
use flamestore_tests::programs::{built, isolated};
use serde_json::Value;

mod bench;
mod blocks;
mod credentials;
mod debuginfo;
mod delete;
mod diff;
mod exits;
mod exports;
pub(crate) mod fake;
mod files;
mod fleet;
mod generated;
mod lines;
mod local;
pub(crate) mod login;
mod push;
mod quantities;
mod query;
mod refusals;
mod regressions;
mod rollouts;
mod short_types;
mod spans;
mod top;

/// The exit code and the output of `flamectl`.
#[derive(Debug)]
pub(crate) struct Ran {
    pub(crate) code: Option<i32>,
    pub(crate) out: Vec<u8>,
    pub(crate) err: String,
}

impl Ran {
    fn of(ended: Output) -> Ran {
        Ran { code: ended.status.code(), out: ended.stdout, err: String::from_utf8_lossy(&ended.stderr).into_owned() }
    }

    /// Returns the standard output. Panics if the command failed.
    #[track_caller]
    pub(crate) fn text(&self) -> &str {
        assert_eq!(self.code, Some(0), "{}", self.err);
        std::str::from_utf8(&self.out).expect("text")
    }

    #[track_caller]
    pub(crate) fn bytes(&self) -> &[u8] {
        assert_eq!(self.code, Some(0), "{}", self.err);
        &self.out
    }

    #[track_caller]
    pub(crate) fn json(&self) -> Value {
        serde_json::from_str(self.text()).expect("JSON")
    }

    /// Checks that the command failed with this exit code and a message that contains `words`.
    #[track_caller]
    pub(crate) fn failed(&self, code: i32, words: &str) {
        assert_eq!(self.code, Some(code), "{self:?}");
        assert!(self.err.contains(words), "{words:?} is missing in {:?}", self.err);
    }
}

/// Runs `flamectl` with a server URL and with `input` as the standard input.
pub(crate) fn run_at(url: &str, args: &[&str], input: &[u8]) -> Ran {
    let mut child = isolated(built("flamectl"))
        .args(args)
        .env("FLAMESTORE_URL", url)
        .stdin(Stdio::piped())
        .stdout(Stdio::piped())
        .stderr(Stdio::piped())
        .spawn()
        .expect("flamectl starts");
    let mut stdin = child.stdin.take().expect("its input");
    // The command may have exited without reading its input.
    let _ = stdin.write_all(input);
    drop(stdin);
    Ran::of(child.wait_with_output().expect("the status of the process"))
}

pub(crate) fn run(server: &Server, args: &[&str]) -> Ran {
    run_at(&format!("http://{}", server.http()), args, b"")
}

/// Pushes folded stacks as a CPU profile of a service. A sample is 10 ms.
#[track_caller]
fn push(server: &Server, service: &str, stacks: &str) {
    let ran = run_at(&format!("http://{}", server.http()), &["push", "-", "--service", service], stacks.as_bytes());
    assert!(ran.text().starts_with("-: stored (folded, "), "{ran:?}");
}
