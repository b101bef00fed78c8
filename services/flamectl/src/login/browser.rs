//! Opens a browser on this machine, which brings the code to a loopback port (RFC 8252).

use std::io::{self, Write};
use std::net::{Ipv4Addr, TcpListener, TcpStream};
use std::sync::mpsc;
use std::thread;

use flamestore_auth::ATTEMPT_LIFETIME;

use crate::browser;
use crate::failure::{Exit, Failure};

const RESPONSE: &str = "HTTP/1.1 200 OK\r\nContent-Type: text/plain\r\nCache-Control: no-store\r\nConnection: close\r\n\r\n\
     You can close this tab. The terminal shows the result of the login.\n";

pub(super) fn fetch_code(opener: &str, link: &str) -> Result<String, Failure> {
    let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, 0)).map_err(no_port)?;
    let link = format!("{link}&listener={}", listener.local_addr().map_err(no_port)?);
    note!("Confirm in the browser. If none opens, open this link on this machine, or use --no-browser:");
    writeln!(io::stdout(), "{link}")?;
    note!("Waiting for the confirmation. Ctrl-C cancels.");

    browser::open(opener, &link);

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
    let code = browser::requested_path(&stream)?.strip_prefix("/?code=")?.to_owned();
    // The code counts even if the tab is closed by now.
    let _ = stream.write_all(RESPONSE.as_bytes());
    Some(code)
}
