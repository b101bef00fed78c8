//! Names of generated code, from the perf maps that Node.js and .NET write on request.

use std::collections::HashMap;
use std::env;
use std::ffi::OsString;
use std::fs::{self, File, Metadata};
use std::io::{BufRead, BufReader, Read, Seek, SeekFrom};
use std::ops::Range;
use std::os::unix::fs::MetadataExt;
use std::path::Path;
use std::process::Command;
use std::sync::Arc;

use flamestore_clock::SystemClock;

use crate::process::{self, Process, Runtime, Stat, file_name, inner_pid, open_regular};
use crate::stacks::Location;

/// The options with which Node.js writes the map, with an entry for each interpreted function, too. In Node.js 24, but
/// not in 20, they also start V8's log, in the working directory, or on the standard output if that is not writable.
pub(super) const NODE_OPTIONS: &str = "--perf-basic-prof-only-functions --interpreted-frames-native-stack";
/// The variables with which .NET writes the map. Without the second, perf takes compiled code for a part of a file.
pub(super) const DOTNET_VARIABLES: [(&str, &str); 2] =
    [("DOTNET_PerfMapEnabled", "3"), ("DOTNET_EnableWriteXorExecute", "0")];
/// Of a longer map, only the newest entries are read.
const MAX_MAP_BYTES: u64 = 64 << 20;
/// The times of files and processes are coarser than the clock.
const SLACK_NANOS: i128 = 50_000_000;

/// Appends a command to the arguments of `launcher`, so that Node.js and .NET write their maps but nothing to their output.
pub fn add_with_map_options(launcher: &mut Command, program: &OsString, arguments: &[OsString]) {
    launcher.arg(program);
    launcher.envs(DOTNET_VARIABLES.into_iter().filter(|(name, _)| env::var_os(name).is_none()));
    if tempfile::tempfile_in(".").is_ok() {
        // Any command may lead to Node.js.
        let mut options = OsString::from(NODE_OPTIONS);
        env::var_os("NODE_OPTIONS").iter().for_each(|own| options.extend([" ".as_ref(), own.as_os_str()]));
        launcher.env("NODE_OPTIONS", options);
    } else if Runtime::of_program(file_name(&program.to_string_lossy())) == Runtime::Node {
        // The variable does not allow these. `+` is a temporary file without a name.
        launcher.args(NODE_OPTIONS.split(' ')).args(["--logfile=+", "--no-logfile-per-isolate"]);
    }
    launcher.args(arguments);
}

/// A process with its user, noted while it runs.
#[derive(Clone, Copy)]
pub(super) struct Owner {
    process: Process,
    user: u32,
}

impl Owner {
    pub(super) fn of(pid: u32) -> Option<Owner> {
        Some(Owner { process: Process::find(pid)?.0, user: process::status(pid, "Uid")?.parse().ok()? })
    }
}

/// Opens the map of a process. A file of another user, or from before the process, is not its map.
pub(super) fn open(Owner { process, user }: Owner, now_nanos: i64) -> Option<File> {
    let pid = process.pid;
    let start_nanos = i128::from(now_nanos) - process.age()?.as_nanos().cast_signed();
    let path = match Process::find(pid) {
        Some(_) => format!("/proc/{pid}/root/tmp/perf-{}.map", inner_pid(pid)),
        None => format!("/tmp/perf-{pid}.map"),
    };
    let file = open_regular(path).ok()?;
    let metadata = file.metadata().ok()?;
    // A server may have given up root after its start.
    ([user, 0].contains(&metadata.uid()) && has_changed_since(&metadata, start_nanos)).then_some(file)
}

fn has_changed_since(file: &Metadata, nanos: i128) -> bool {
    file.modified().is_ok_and(|time| i128::from(SystemClock::nanos_at(time)) + SLACK_NANOS >= nanos)
}

/// Removes the map that [`add_with_map_options`] has caused, if the process has ended.
pub(super) fn remove_map(owner: Owner, now_nanos: i64) {
    let pid = owner.process.pid;
    if Process::find(pid).is_none() && open(owner, now_nanos).is_some() {
        let _ = fs::remove_file(format!("/tmp/perf-{pid}.map"));
    }
}

/// Returns the locations of those sorted addresses that a map has.
pub(super) fn names(mut file: &File, addresses: &[u64]) -> HashMap<u64, Arc<Location>> {
    let size = file.metadata().map_or(0, |metadata| metadata.len());
    let _ = file.seek(SeekFrom::Start(size.saturating_sub(MAX_MAP_BYTES)));
    find(BufReader::new(file.take(MAX_MAP_BYTES)), addresses)
}

/// Reads a line of `start size name`.
pub(crate) fn map_entry(line: &str) -> Option<(Range<u64>, &str)> {
    let mut words = line.splitn(3, ' ');
    let mut number = || u64::from_str_radix(words.next()?.trim_start_matches("0x"), 16).ok();
    let start = number()?;
    Some((start..start.checked_add(number()?)?, words.next()?))
}

/// A later line replaces an earlier one, because V8 reuses memory.
fn find(map: impl BufRead, addresses: &[u64]) -> HashMap<u64, Arc<Location>> {
    let mut found = HashMap::new();
    for line in map.split(b'\n').map_while(Result::ok) {
        let line = String::from_utf8_lossy(&line);
        let Some((code, name)) = map_entry(&line) else { continue };
        let from = addresses.partition_point(|address| *address < code.start);
        let mut known = None;
        for address in addresses[from..].iter().take_while(|address| **address < code.end) {
            found.insert(*address, known.get_or_insert_with(|| location(name)).clone());
        }
    }
    found
}

/// Reads a name like `JS:*add /app/cart.js:7:12`. The sign is the tier of the compiler, which must not split a function.
fn location(name: &str) -> Arc<Location> {
    let kinds = ["JS:", "LazyCompile:", "Function:", "InterpretedFunction:", "Script:", "Eval:"];
    let Some(rest) = kinds.iter().find_map(|kind| name.strip_prefix(kind)) else { return Location::named(name) };
    let rest = rest.trim_start_matches(['~', '^', '+', '*', '\'', '?']);
    let at = [" /", " file://"].iter().find_map(|start| rest.find(start)).or_else(|| rest.rfind(' '));
    let (function, place) = at.map_or((rest, ""), |at| (&rest[..at], &rest[at + 1..]));
    let mut parts = place.trim_start_matches("file://").rsplitn(3, ':').skip(1);
    let line = parts.next().and_then(|line| line.parse().ok());
    let file = parts.next();
    Location::new(if function.is_empty() { "(anonymous)" } else { function }, file.unwrap_or(""), line.unwrap_or(0))
}

/// Removes what the options made processes leave that have run in `dir` since a time and have ended: a log of V8 there, and the
/// map.
pub fn remove_node_files(dir: &Path, since_nanos: i64) {
    for entry in fs::read_dir(dir).into_iter().flatten().flatten() {
        let name = entry.file_name().to_string_lossy().into_owned();
        let middle = name.strip_prefix("isolate-0x").and_then(|rest| rest.strip_suffix("-v8.log"));
        let Some(pid) = middle.and_then(|middle| middle.split_once('-')?.1.parse().ok()) else { continue };
        let is_new = entry.metadata().is_ok_and(|metadata| has_changed_since(&metadata, since_nanos.into()));
        // With `--prof`, the user has asked for the log.
        let has_ticks = || {
            let lines = open_regular(entry.path()).into_iter().flat_map(|file| BufReader::new(file).split(b'\n'));
            lines.map_while(Result::ok).any(|line| line.starts_with(b"tick,"))
        };
        if is_new && Stat::of(pid).is_none() && !has_ticks() {
            let _ = fs::remove_file(entry.path());
            let _ = fs::remove_file(format!("/tmp/perf-{pid}.map"));
        }
    }
}

#[cfg(test)]
mod tests {
    use flamestore_clock::Clock;

    use super::*;

    #[test]
    fn a_map_from_before_the_process_is_not_its_own() {
        let pid = std::process::id();
        let now_nanos = SystemClock::default().now_nanos();
        let owner = Owner::of(pid).unwrap();
        let path = format!("/tmp/perf-{pid}.map");
        let file = File::create(&path).unwrap();
        let is_new_own = open(owner, now_nanos).is_some();
        file.set_modified(std::time::UNIX_EPOCH).unwrap();
        let is_old_own = open(owner, now_nanos).is_some();
        fs::remove_file(path).unwrap();
        assert!(is_new_own && !is_old_own);
    }

    #[test]
    fn the_newest_entry_names_an_address_without_its_tier() {
        let map = "100 20 JS:~old /a.js:1:2\n110 10 JS:*get size /my app/b.js:7:12\n200 8 Builtin:Call\nbad\n\
                   300 8 JS:^ node:internal/main:3:1\n";
        let found = find(map.as_bytes(), &[0x100, 0x11f, 0x120, 0x200, 0x300]);
        let wanted = [
            (0x100, Location::new("old", "/a.js", 1)),
            (0x11f, Location::new("get size", "/my app/b.js", 7)),
            (0x200, Location::named("Builtin:Call")),
            (0x300, Location::new("(anonymous)", "node:internal/main", 3)),
        ];
        assert_eq!(found, HashMap::from(wanted));
    }
}
