//! Samples a running program.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::io::{BufRead, BufReader, Lines};
use std::path::{Path, PathBuf};
use std::process::{Child, ChildStdout, Command, Stdio};

use super::programs::{Binary, make, tool};

/// Sampling ends when it has found this many addresses in the binaries.
const ADDRESSES: usize = 10_000;

/// The code of a file in the memory of the process.
pub(super) struct Mapping {
    pub(super) path: PathBuf,
    pub(super) build_id: String,
    pub(super) start: u64,
    pub(super) limit: u64,
    pub(super) file_offset: u64,
    /// The address of `start` in the headers of the file.
    pub(super) virtual_start: u64,
}

pub(super) struct Recording {
    pub(super) mappings: Vec<Mapping>,
    /// The index of the mapping for each address of `stacks`.
    pub(super) addresses: BTreeMap<u64, usize>,
    /// The leaf is first. To keep the profile small, it has only the samples that found a new address.
    pub(super) stacks: Vec<Vec<u64>>,
}

/// A process that ends with the test.
struct Running(Child);

impl Running {
    fn start(command: &mut Command) -> (Running, Lines<BufReader<ChildStdout>>) {
        let mut child = command.stdin(Stdio::null()).stdout(Stdio::piped()).spawn().unwrap();
        let lines = BufReader::new(child.stdout.take().unwrap()).lines();
        (Running(child), lines)
    }
}

impl Drop for Running {
    fn drop(&mut self) {
        let _ = self.0.kill();
        let _ = self.0.wait();
    }
}

impl Recording {
    /// Runs the first binary. The others are its libraries.
    pub(super) fn of_program(binaries: &[Binary]) -> Recording {
        let (program, mut output) = Running::start(&mut Command::new(&binaries[0].stripped));
        assert_eq!(output.next().unwrap().unwrap(), "ready");
        Recording::of_process(program.0.id(), binaries)
    }

    /// Takes addresses all over the functions that match a pattern, at the place where a process has loaded them.
    pub(super) fn of_functions(binary: &Binary, pattern: &str) -> Recording {
        let (program, mut output) = Running::start(&mut Command::new(&binary.stripped));
        assert_eq!(output.next().unwrap().unwrap(), "ready");
        let mappings = Mapping::of_process(program.0.id(), binary.stripped.to_str().unwrap());
        let symbol = regex::Regex::new(&format!(r"(?m)^(\w+) (\w+) [tT] (?:{pattern})")).unwrap();
        let mut addresses = BTreeMap::new();
        for found in symbol.captures_iter(&tool(Command::new("nm").arg("--print-size").arg(&binary.full))) {
            let start = hex(&found[1]) - mappings[0].virtual_start + mappings[0].start;
            addresses.extend((start..start + hex(&found[2])).step_by(29).map(|address| (address, 0)));
        }
        Recording { mappings, stacks: addresses.keys().map(|address| vec![*address]).collect(), addresses }
    }

    pub(super) fn of_process(pid: u32, binaries: &[Binary]) -> Recording {
        let mappings = Mapping::of_process(pid, "");
        let is_counted: Vec<bool> = mappings.iter().map(|m| binaries.iter().any(|binary| m.is_of(binary))).collect();
        let (_sampler, mut lines) = Running::start(Command::new(make("sampler").join("sampler")).arg(pid.to_string()));
        let (mut addresses, mut stacks, mut counted) = (BTreeMap::new(), Vec::new(), BTreeSet::new());
        while counted.len() < ADDRESSES {
            let line = lines.next().unwrap_or_else(|| panic!("sampling ended after {} addresses", counted.len()));
            // Code without frame pointers makes the rest of a stack invalid.
            let locate =
                |address| Some((address, mappings.iter().position(|m| (m.start..m.limit).contains(&address))?));
            let stack: Vec<(u64, usize)> = line.unwrap().split_whitespace().map(hex).map_while(locate).collect();
            let before = counted.len();
            counted.extend(stack.iter().filter(|(_, mapping)| is_counted[*mapping]).map(|(address, _)| *address));
            if counted.len() > before {
                stacks.push(stack.iter().map(|(address, _)| *address).collect());
                addresses.extend(stack);
            }
        }
        Recording { mappings, addresses, stacks }
    }
}

impl Mapping {
    fn of_process(pid: u32, path_suffix: &str) -> Vec<Mapping> {
        let maps = fs::read_to_string(format!("/proc/{pid}/maps")).unwrap();
        maps.lines().filter(|line| line.ends_with(path_suffix)).filter_map(Mapping::parse).collect()
    }

    /// Parses a line of `/proc/PID/maps`, unless it is not the code of a file.
    fn parse(line: &str) -> Option<Mapping> {
        let words: Vec<&str> = line.split_whitespace().collect();
        let path = Path::new(&line[line.find('/').filter(|_| words[1] == "r-xp")?..]);
        let ((start, limit), file_offset) = (words[0].split_once('-')?, hex(words[2]));
        let headers = tool(Command::new("readelf").args(["--notes", "--segments", "--wide"]).arg(path));
        let build_id = headers.split_once("Build ID: ").and_then(|(_, rest)| rest.split_whitespace().next());
        let code = headers.lines().find(|line| line.contains("LOAD") && line.contains(" R E "))?;
        let code: Vec<&str> = code.split_whitespace().collect();
        Some(Mapping {
            path: path.to_owned(),
            build_id: build_id.unwrap_or_default().to_owned(),
            start: hex(start),
            limit: hex(limit),
            file_offset,
            virtual_start: file_offset + hex(code[2]) - hex(code[1]),
        })
    }

    pub(super) fn is_of(&self, binary: &Binary) -> bool {
        self.path.file_name() == binary.stripped.file_name()
    }

    pub(super) fn name(&self) -> &str {
        self.path.file_name().unwrap().to_str().unwrap()
    }

    pub(super) fn to_virtual(&self, address: u64) -> u64 {
        address - self.start + self.virtual_start
    }
}

fn hex(text: &str) -> u64 {
    u64::from_str_radix(text.trim_start_matches("0x"), 16).unwrap()
}
