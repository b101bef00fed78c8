//! `flamectl mcp`: relays JSON-RPC messages between the standard streams and `/mcp` of the server, which has the tools.

use std::io::{self, BufRead, Read, Write};
use std::sync::{Mutex, OnceLock, PoisonError};
use std::thread;

use serde_json::{Value, json};

use crate::cli::Connection;
use crate::client::Client;
use crate::failure::{Exit, Failure};

/// Number of messages in progress. Agents call tools in parallel, and a slow call must not delay a ping.
const WORKERS: usize = 8;
const MAX_LINE_BYTES: u64 = 1 << 20;
/// Since version 2026-07-28, each request names the version of the protocol here.
const VERSION_IN_REQUEST: &str = "/params/_meta/io.modelcontextprotocol~1protocolVersion";

/// Error codes of JSON-RPC.
const PARSE_ERROR: i64 = -32700;
const INTERNAL_ERROR: i64 = -32603;

pub(crate) fn run(connection: &Connection) -> Result<Exit, Failure> {
    let clients = (0..WORKERS).map(|_| Client::new(connection)).collect::<Result<Vec<_>, _>>()?;
    let (input, version) = (&Mutex::new(io::BufReader::new(io::stdin())), &OnceLock::new());
    let work = move |mut client: Client| -> Result<(), Failure> {
        loop {
            let line = read_line(&mut *input.lock().unwrap_or_else(PoisonError::into_inner));
            let Some(line) = line.map_err(|e| Failure::file("-", &e))? else { return Ok(()) };
            client.reload_login(connection)?;
            if let Some(reply) = relay(&client, &line, version) {
                writeln!(io::stdout().lock(), "{reply}")?;
            }
        }
    };
    thread::scope(|scope| {
        let workers: Vec<_> = clients.into_iter().map(|client| scope.spawn(move || work(client))).collect();
        workers.into_iter().try_for_each(|worker| worker.join().unwrap_or_else(|e| std::panic::resume_unwind(e)))
    })?;
    Ok(Exit::Done)
}

/// Returns `None` at the end of the input. The rest of a line that is too long is dropped.
fn read_line(input: &mut impl BufRead) -> io::Result<Option<Vec<u8>>> {
    let mut line = Vec::new();
    if input.by_ref().take(MAX_LINE_BYTES).read_until(b'\n', &mut line)? as u64 == MAX_LINE_BYTES
        && !line.ends_with(b"\n")
    {
        input.skip_until(b'\n')?;
    }
    Ok(Some(line).filter(|line| !line.is_empty()))
}

/// Returns the reply to a line, if it needs one. `version` is the one that `initialize` has negotiated.
fn relay(client: &Client, line: &[u8], version: &OnceLock<String>) -> Option<Value> {
    let line = line.strip_prefix("\u{feff}".as_bytes()).unwrap_or(line).trim_ascii();
    let message: Value = match serde_json::from_slice(line) {
        Ok(message) => message,
        Err(_) if line.is_empty() => return None,
        Err(e) => return Some(error(&Value::Null, PARSE_ERROR, &format!("a line must be JSON of at most 1 MiB: {e}"))),
    };
    let method = message["method"].as_str();
    let is_initialize = method == Some("initialize");
    let negotiated = version.get().map(String::as_str).filter(|_| !is_initialize);
    let headers = [
        ("MCP-Protocol-Version", message.pointer(VERSION_IN_REQUEST).and_then(Value::as_str).or(negotiated)),
        ("Mcp-Method", method),
        ("Mcp-Name", message["params"]["name"].as_str()),
    ];
    let is_sendable = |value: &&str| value.bytes().all(|byte| byte.is_ascii_graphic());
    let headers: Vec<_> =
        headers.iter().filter_map(|(name, value)| Some((*name, value.filter(is_sendable)?))).collect();
    let id = message.get("id");
    match client.post_mcp(&headers, line) {
        Ok(Some(reply)) => {
            if let Some(negotiated) = reply["result"]["protocolVersion"].as_str().filter(|_| is_initialize) {
                version.get_or_init(|| negotiated.to_owned());
            }
            Some(reply)
        }
        Ok(None) => None,
        Err(failure) => {
            note!("flamectl: {failure}");
            id.filter(|_| method.is_some()).map(|id| error(id, INTERNAL_ERROR, &failure.message))
        }
    }
}

fn error(id: &Value, code: i64, message: &str) -> Value {
    json!({"jsonrpc": "2.0", "id": id, "error": {"code": code, "message": message}})
}
