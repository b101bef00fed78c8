//! `flamectl open`: shows files in the browser, with a private server.

use std::io::{self, Write};
use std::net::{Ipv4Addr, TcpListener, TcpStream};
use std::path::{Path, PathBuf};
use std::{env, thread};

use clap::Args;

use crate::client::Client;
use crate::failure::{Exit, Failure};
use crate::local::{self, Layout, Loaded, PrivateServer, WorkOptions};
use crate::push::FileOptions;
use crate::{browser, links, profile_type};

/// Show a file in the browser, or compare two.
///
/// Takes every format of `push`, of any age, and needs no running server. It starts a private one, which only you can
/// read, and which ends with Ctrl-C. Native code gets its names from the binaries on this machine.
#[derive(Debug, Args)]
#[command(after_help = "Examples:\n  flamectl open cpu.pb.gz\n  flamectl open before.jfr after.jfr")]
pub(crate) struct Open {
    /// One file, or a baseline and a file to compare with it. More files, and the threads of one Node.js process, are added up.
    #[arg(value_name = "FILE", required = true)]
    files: Vec<String>,

    /// Profile type to show. A file without types is read as this one. Default: cpu, or the most useful one.
    #[arg(long = "type", value_name = "TYPE")]
    profile_type: Option<String>,

    #[command(flatten)]
    options: FileOptions,

    #[command(flatten)]
    work: WorkOptions,

    /// Folder with the source code. Default: the current folder.
    #[arg(long, value_name = "DIR")]
    source: Option<PathBuf>,

    /// Port of the server on 127.0.0.1, as for an SSH forward. Default: a free one.
    #[arg(long)]
    port: Option<u16>,

    /// Only print the address.
    #[arg(long)]
    no_browser: bool,
}

pub(crate) fn run(args: &Open) -> Result<Exit, Failure> {
    let server = PrivateServer::start_at(args.port.unwrap_or(0), source_folder(args.source.clone())?.as_deref())?;
    let names = Vec::from_iter(args.files.iter().map(String::as_str));
    let loaded =
        local::load(&server, &names, layout_of(&names), args.profile_type.as_deref(), &args.options, args.work)?;
    let client = server.client()?;
    let last = &loaded[loaded.len() - 1];
    let profile_type = shown_type(&client, last)?;
    let query = |one: &Loaded| links::query(&one.selector, Some(&profile_type));
    let link = match &loaded[..] {
        [before, after] => {
            links::to_comparison(&server.url, [names[0], names[1]], [before, after].map(|one| (query(one), one.range)))
        }
        _ => links::to_graph(&server.url, None, &query(last), last.range.from_ms, Some(last.range.until_ms)),
    };
    Err(show(&server, &link, !args.no_browser))
}

fn layout_of(names: &[&str]) -> Layout {
    let [first, second] = names else { return Layout::Merged };
    match (node_thread(first), node_thread(second)) {
        (Some(one), Some(other)) if one.process == other.process && one.thread != other.thread => Layout::Merged,
        _ => Layout::Sides,
    }
}

struct NodeThread<'a> {
    /// The folder and the id of the process.
    process: (Option<&'a Path>, &'a str),
    thread: &'a str,
}

/// Reads the name that Node.js gives a profile, such as `CPU.20270105.101500.4711.0.001.cpuprofile`.
fn node_thread(name: &str) -> Option<NodeThread<'_>> {
    let path = Path::new(name);
    let parts = Vec::from_iter(path.file_name()?.to_str()?.split('.'));
    let ["CPU" | "Heap", _date, _time, process, thread, _number, _ending] = parts[..] else { return None };
    Some(NodeThread { process: (path.parent(), process), thread })
}

/// Starts a server that has the source text of a folder, by default the current one.
pub(crate) fn start_server(source: Option<PathBuf>) -> Result<PrivateServer, Failure> {
    PrivateServer::start(source_folder(source)?.as_deref())
}

fn source_folder(given: Option<PathBuf>) -> Result<Option<PathBuf>, Failure> {
    let Some(folder) = given else { return Ok(env::current_dir().ok()) };
    folder.canonicalize().map(Some).map_err(|error| Failure::file(&folder.display().to_string(), &error))
}

fn shown_type(client: &Client, loaded: &Loaded) -> Result<String, Failure> {
    let resolved = profile_type::resolve(client, loaded.profile_type.as_deref(), &loaded.selector, loaded.range)?;
    Ok(resolved.short_type.unwrap_or_else(|| resolved.profile_type.to_string()))
}

/// Prints the address of a page and opens it. Returns only if the server fails.
pub(crate) fn show(server: &PrivateServer, link: &str, wants_browser: bool) -> Failure {
    let link = format!("{link}#token={}", server.token);
    // The page is of use also if nobody reads the output.
    let _ = writeln!(io::stdout(), "{link}");
    let opener = browser::opener().filter(|_| wants_browser);
    let is_opened = opener.is_some_and(|opener| open_through_redirect(&opener, link).is_ok());
    let first = if is_opened { "If no browser opens, use this address" } else { "Open this address in a browser" };
    let _ = writeln!(io::stderr(), "flamectl: {first}. Ctrl-C ends the server.");
    server.wait()
}

/// Other users can see the arguments of the browser. So it gets an address that leads to the token only once.
fn open_through_redirect(opener: &str, link: String) -> io::Result<()> {
    let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, 0))?;
    let secret = flamestore_auth::new_token().map_err(|error| io::Error::other(error.to_string()))?;
    browser::open(opener, &format!("http://{}/{secret}", listener.local_addr()?));
    thread::spawn(move || listener.incoming().map_while(Result::ok).find_map(|it| redirect(it, &secret, &link)));
    Ok(())
}

fn redirect(mut stream: TcpStream, secret: &str, link: &str) -> Option<()> {
    let path = browser::requested_path(&stream)?;
    if path.strip_prefix('/') != Some(secret) {
        return None;
    }
    let head = "Cache-Control: no-store\r\nContent-Length: 0\r\nConnection: close";
    write!(stream, "HTTP/1.1 303 See Other\r\nLocation: {link}\r\n{head}\r\n\r\n").ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn two_files_are_compared_unless_they_are_threads_of_one_process() {
        let main = "CPU.20270105.101500.4711.0.001.cpuprofile";
        assert_eq!(layout_of(&[main, "CPU.20270105.101500.4711.1.002.cpuprofile"]), Layout::Merged);
        assert_eq!(layout_of(&[main, "CPU.20270105.101600.4712.0.001.cpuprofile"]), Layout::Sides);
        assert_eq!(layout_of(&["a.jfr", "b.jfr"]), Layout::Sides);
        assert_eq!(layout_of(&["a.jfr", "b.jfr", "c.jfr"]), Layout::Merged);
    }
}
