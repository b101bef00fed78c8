//! Names of generated code, from the perf map that Node.js writes on request.

use std::collections::HashMap;
use std::fs::{self, File};
use std::io::{BufRead, BufReader, Read, Seek, SeekFrom};
use std::path::Path;
use std::sync::Arc;
use std::time::{Duration, UNIX_EPOCH};

use crate::process::{Stat, inner_pid, open_regular};
use crate::stacks::Location;

/// The options with which Node.js writes the map, with an entry for each interpreted function, too.
pub const NODE_OPTIONS: &str = "--perf-basic-prof --interpreted-frames-native-stack";
/// Of a longer map, only the newest entries are read.
const MAX_MAP_BYTES: u64 = 64 << 20;

fn open(pid: u32) -> Option<File> {
    match Stat::of(pid).is_some_and(|stat| !stat.has_exited()) {
        true => open_regular(format!("/proc/{pid}/root/tmp/perf-{}.map", inner_pid(pid))).ok(),
        false => open_regular(format!("/tmp/perf-{pid}.map")).ok(),
    }
}

pub(super) fn has_map(pid: u32) -> bool {
    open(pid).is_some()
}

/// Returns the locations of those sorted addresses that the map of a process has.
pub(super) fn names(pid: u32, addresses: &[u64]) -> HashMap<u64, Arc<Location>> {
    let Some(mut file) = open(pid) else { return HashMap::new() };
    let size = file.metadata().map_or(0, |metadata| metadata.len());
    let _ = file.seek(SeekFrom::Start(size.saturating_sub(MAX_MAP_BYTES)));
    find(BufReader::new(file.take(MAX_MAP_BYTES)), addresses)
}

/// Reads lines of `start size name`. A later line replaces an earlier one, because V8 reuses memory.
fn find(map: impl BufRead, addresses: &[u64]) -> HashMap<u64, Arc<Location>> {
    let mut found = HashMap::new();
    for line in map.split(b'\n').map_while(Result::ok) {
        let line = String::from_utf8_lossy(&line);
        let mut words = line.splitn(3, ' ');
        let mut number = || u64::from_str_radix(words.next()?.trim_start_matches("0x"), 16).ok();
        let (Some(start), Some(size), Some(name)) = (number(), number(), words.next()) else { continue };
        let from = addresses.partition_point(|address| *address < start);
        let mut known = None;
        for address in addresses[from..].iter().take_while(|address| **address - start < size) {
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
    let (line, file) = (parts.next().and_then(|line| line.parse().ok()), parts.next());
    Location::new(if function.is_empty() { "(anonymous)" } else { function }, file.unwrap_or(""), line.unwrap_or(0))
}

/// Removes what [`NODE_OPTIONS`] made processes leave that have run in `dir` since a time and have ended: a log of V8 there, and the
/// map.
pub fn remove_node_files(dir: &Path, since_nanos: i64) {
    // The times of files are coarser than the clock.
    let since = UNIX_EPOCH + Duration::from_nanos(since_nanos.unsigned_abs()).saturating_sub(Duration::from_millis(20));
    for entry in fs::read_dir(dir).into_iter().flatten().flatten() {
        let name = entry.file_name().to_string_lossy().into_owned();
        let middle = name.strip_prefix("isolate-0x").and_then(|rest| rest.strip_suffix("-v8.log"));
        let Some(pid) = middle.and_then(|middle| middle.split_once('-')?.1.parse().ok()) else { continue };
        let is_new = entry.metadata().and_then(|metadata| metadata.modified()).is_ok_and(|time| time >= since);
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
    use super::*;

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
