//! Opens a browser on this machine, which brings the code to a loopback port (RFC 8252).

use std::io::{self, BufRead, BufReader, Read, Write};
use std::net::{Ipv4Addr, TcpListener, TcpStream};
use std::process::{Command, Stdio};
use std::sync::mpsc;
use std::time::Duration;
use std::{env, thread};

use flamestore_auth::ATTEMPT_LIFETIME;

use crate::failure::{Exit, Failure};

/// Browsers also open connections that they never use.
const READ_TIMEOUT: Duration = Duration::from_secs(2);
const MAX_REQUEST_BYTES: u64 = 64 << 10;
const RESPONSE: &str = "HTTP/1.1 200 OK\r\nContent-Type: text/plain\r\nCache-Control: no-store\r\nConnection: close\r\n\r\n\
     You can close this tab. The terminal shows the result of the login.\n";

/// Returns the program that opens a link, if the person sits at this machine.
pub(super) fn opener() -> Option<String> {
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

pub(super) fn fetch_code(opener: &str, link: &str) -> Result<String, Failure> {
    let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, 0)).map_err(no_port)?;
    let link = format!("{link}&listener={}", listener.local_addr().map_err(no_port)?);
    eprintln!("Confirm in the browser. If none opens, open this link on this machine, or use --no-browser:");
    writeln!(io::stdout(), "{link}")?;
    eprintln!("Waiting for the confirmation. Ctrl-C cancels.");

    let mut browser = Command::new(opener);
    browser.arg(link).stdin(Stdio::null()).stdout(Stdio::null()).stderr(Stdio::null());
    // Some openers run until the browser is closed.
    thread::spawn(move || browser.status());

    let (sender, receiver) = mpsc::sync_channel(1);
    thread::spawn(move || sender.send(listener.incoming().map_while(Result::ok).find_map(receive)));
    let code = receiver.recv_timeout(ATTEMPT_LIFETIME).ok().flatten();
    code.ok_or_else(|| Failure::new(Exit::Unreachable, "the browser has sent no confirmation: try --no-browser"))
}

fn no_port(error: io::Error) -> Failure {
    Failure::usage(format!("no port can be opened for the browser ({error}): use --no-browser"))
}

/// Returns the code in a request, if it has one.
fn receive(mut stream: TcpStream) -> Option<String> {
    stream.set_read_timeout(Some(READ_TIMEOUT)).ok()?;
    // Unread headers would reset the connection before the browser has the response.
    let lines = BufReader::new(Read::take(&stream, MAX_REQUEST_BYTES)).lines();
    let head: Vec<String> = lines.map_while(Result::ok).take_while(|line| !line.is_empty()).collect();
    let (code, _) = head.first()?.strip_prefix("GET /?code=")?.split_once(' ')?;
    // The code counts even if the tab is closed by now.
    let _ = stream.write_all(RESPONSE.as_bytes());
    Some(code.to_owned())
}
