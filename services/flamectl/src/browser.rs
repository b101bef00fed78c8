//! Opens the browser of this machine, and reads its requests to a loopback port.

use std::io::{BufRead, BufReader, Read};
use std::net::TcpStream;
use std::process::{Command, Stdio};
use std::time::Duration;
use std::{env, thread};

/// Browsers also open connections that they never use.
const READ_TIMEOUT: Duration = Duration::from_secs(2);
const MAX_REQUEST_BYTES: u64 = 64 << 10;

/// Returns the program that opens a link, if the person sits at this machine.
pub(crate) fn opener() -> Option<String> {
    if variable("SSH_CONNECTION").is_some() {
        None
    } else if let Some(program) = variable("BROWSER") {
        Some(program)
    } else if env::consts::OS == "macos" {
        Some("open".to_owned())
    } else {
        variable("DISPLAY").or_else(|| variable("WAYLAND_DISPLAY")).map(|_| "xdg-open".to_owned())
    }
}

fn variable(name: &str) -> Option<String> {
    env::var(name).ok().filter(|value| !value.is_empty())
}

pub(crate) fn open(opener: &str, link: &str) {
    let mut browser = Command::new(opener);
    browser.arg(link).stdin(Stdio::null()).stdout(Stdio::null()).stderr(Stdio::null());
    // Some openers run until the browser is closed.
    thread::spawn(move || browser.status());
}

/// Returns the path and the query of a GET.
pub(crate) fn requested_path(stream: &TcpStream) -> Option<String> {
    stream.set_read_timeout(Some(READ_TIMEOUT)).ok()?;
    // Unread headers would reset the connection before the browser has the response.
    let lines = BufReader::new(stream.take(MAX_REQUEST_BYTES)).lines();
    let head: Vec<String> = lines.map_while(Result::ok).take_while(|line| !line.is_empty()).collect();
    let (path, _) = head.first()?.strip_prefix("GET ")?.split_once(' ')?;
    Some(path.to_owned())
}
