//! Pushes a recording, and compares the exported profiles with the reference.

use std::collections::HashMap;
use std::process::Command;

use flamestore_clock::{Clock, SystemClock};
use flamestore_pprof::{Line, Profile, decode};
use flamestore_tests::client::CPU;
use flamestore_tests::programs::built;
use flamestore_tests::protobuf::{field, number};
use flamestore_tests::{Client, until};

use super::agents::{Agent, PERIOD_NANOS};
use super::programs::{Binary, Language, tool};
use super::recording::Recording;
use super::reference::{self, Frame};

const MIN_AGREEMENT_PERCENT: f64 = 99.9;
const SHOWN_DIFFERENCES: usize = 10;

/// The frames for each build id and offset in the file.
type Frames = HashMap<(String, u64), Vec<Frame>>;

/// The detail that a form of debug information has for an address.
#[derive(Clone, Copy)]
pub(super) enum Detail {
    /// The function that was compiled there.
    Function,
    /// Also the inlined calls and the lines.
    Frames,
}

pub(super) struct Trial<'a> {
    binaries: &'a [Binary],
    recording: Recording,
    expected: Frames,
    time_nanos: i64,
}

impl<'a> Trial<'a> {
    pub(super) fn of_program(binaries: &'a [Binary]) -> Self {
        Trial::new(binaries, Recording::of_program(binaries))
    }

    pub(super) fn new(binaries: &'a [Binary], recording: Recording) -> Self {
        let mut expected = Frames::new();
        for binary in binaries {
            let mapping = recording.mappings.iter().find(|mapping| mapping.is_of(binary)).unwrap();
            let sampled = || recording.addresses.range(mapping.start..mapping.limit).map(|(address, _)| *address);
            let addresses: Vec<u64> = sampled().map(|address| mapping.to_virtual(address)).collect();
            let keys = sampled().map(|at| (mapping.build_id.clone(), at - mapping.start + mapping.file_offset));
            expected.extend(keys.zip(reference::frames(binary, &addresses)));
        }
        let unknown = expected.values().filter(|frames| frames.is_empty()).count();
        assert!(unknown < expected.len() / 20, "llvm-symbolizer has no names for {unknown} addresses");
        Trial { binaries, recording, expected, time_nanos: SystemClock::default().now_nanos() }
    }

    pub(super) fn build_ids(&self) -> impl Iterator<Item = &str> {
        let mappings = self.recording.mappings.iter();
        mappings.filter(|m| self.binaries.iter().any(|binary| m.is_of(binary))).map(|m| m.build_id.as_str())
    }

    pub(super) fn push(&self, client: &Client) {
        for agent in Agent::ALL {
            agent.push(client, &self.service(agent), &self.recording, self.time_nanos);
        }
    }

    pub(super) fn upload(&self, client: &Client) {
        let mut flamectl = Command::new(built("flamectl"));
        flamectl.args(["--url", client.url(), "debuginfo", "upload"]);
        tool(flamectl.args(self.binaries.iter().map(|binary| &binary.uploaded)));
    }

    /// Also fills the caches with results that an upload must replace.
    pub(super) fn check_unnamed(&self, client: &Client) {
        for agent in Agent::ALL {
            let found = self.export(client, agent).unwrap();
            assert!(!self.build_ids().any(|build_id| has_names(&found, build_id)), "{agent:?}");
        }
    }

    pub(super) fn check_names(&self, client: &Client) {
        for agent in Agent::ALL {
            let found = until("names for each binary", || {
                let found = self.export(client, agent)?;
                let is_complete = self.build_ids().all(|build_id| has_names(&found, build_id));
                is_complete.then_some(found).ok_or_else(|| format!("{} lacks names", self.service(agent)))
            });
            self.compare(agent, &found);
        }
    }

    /// The number of addresses from all agents.
    pub(super) fn addresses(&self) -> usize {
        Agent::ALL.len() * self.expected.len()
    }

    /// Returns the function of each address without a name. The names must be there at once, as in a single process.
    pub(super) fn check_no_wrong_names(&self, client: &Client, detail: Detail) -> Vec<&str> {
        let mut absent = Vec::new();
        for agent in Agent::ALL {
            let found = self.export(client, agent).unwrap();
            let service = self.service(agent);
            for (key, expected) in &self.expected {
                let function = expected.last().unwrap().function.as_str();
                match (&found[key][..], detail) {
                    ([], _) => absent.push(function),
                    (frames, Detail::Frames) => assert_eq!(frames, expected, "{service}"),
                    ([.., outermost], Detail::Function) => assert_eq!(outermost.function, function, "{service}"),
                }
            }
        }
        absent
    }

    fn compare(&self, agent: Agent, found: &Frames) {
        let different: Vec<_> = self.expected.iter().filter(|(key, frames)| found.get(*key) != Some(*frames)).collect();
        for (key, frames) in different.iter().take(SHOWN_DIFFERENCES) {
            let found = found.get(*key).map_or(&[][..], Vec::as_slice);
            let equal = frames.iter().zip(found).take_while(|(a, b)| a == b).count();
            let expected = frames.get(equal);
            let found = found.get(equal);
            println!("offset {:#x}, frame {equal}:\n  expected {expected:?}\n  found    {found:?}", key.1);
        }
        let count = |has: fn(&[Frame]) -> bool| self.expected.values().filter(|frames| has(frames)).count();
        let with_lines = count(|all| all.iter().any(|f| f.line > 0));
        let inlined = count(|all| all.len() > 1);
        let all = self.expected.len();
        let equal = self.expected.len() - different.len();
        let percent = 100.0 * equal as f64 / all as f64;
        let service = self.service(agent);
        println!("{service}: {equal} of {all} agree ({percent:.2} %); {with_lines} have lines, {inlined} are inlined");
        assert!(percent >= MIN_AGREEMENT_PERCENT, "{service}");
    }

    fn service(&self, agent: Agent) -> String {
        format!("{}-{agent:?}", self.binaries[0].stripped.file_name().unwrap().display())
    }

    /// Exports the profile of an agent, and checks its total.
    fn export(&self, client: &Client, agent: Agent) -> Result<Frames, String> {
        let selector = format!("{{service_name={:?}}}", self.service(agent));
        let at = self.time_nanos as u64 / 1_000_000;
        let range = [number(3, at - 60_000), number(4, at + 60_000)].concat();
        let request = [field(1, CPU.as_bytes()), field(2, selector.as_bytes()), range].concat();
        let path = "/querier.v1.QuerierService/SelectMergeProfile";
        let response = client.exchange(path, "application/proto", &[], &request)?;
        if response.status() != 200 || response.headers().contains_key("x-flamestore-partial") {
            return Err(format!("{}: {:?}", response.status(), response.headers()));
        }
        let profile = decode(response.body(), 0).unwrap();
        assert_eq!(profile.values.iter().sum::<i64>(), self.recording.stacks.len() as i64 * PERIOD_NANOS, "{selector}");
        Ok(frames_of(&profile, self.binaries[0].language))
    }
}

fn has_names(found: &Frames, build_id: &str) -> bool {
    found.iter().any(|(key, frames)| key.0 == build_id && !frames.is_empty())
}

fn frames_of(profile: &Profile, language: Language) -> Frames {
    let frame = |line: &Line| {
        let function = &profile.functions[line.function as usize];
        let name = profile.str(function.name);
        let file = profile.str(function.filename);
        let function = match language {
            Language::Cpp => reference::without_parameters(name),
            // Up to Go 1.20, the table has this in place of the shapes that DWARF has.
            Language::Go => name.replace("[...]", ""),
            Language::Rust => name.to_owned(),
        };
        // LLVM has no names for stubs.
        (!name.ends_with("@plt")).then(|| Frame::new(function, file, line.line))
    };
    let entries = profile.locations.iter().filter_map(|location| {
        let mapping = profile.mappings.get(location.mapping as usize)?;
        let offset = location.address.checked_sub(mapping.memory_start)? + mapping.file_offset;
        let lines = &profile.lines[location.first_line as usize..location.end_line as usize];
        Some(((profile.str(mapping.build_id).to_owned(), offset), lines.iter().filter_map(frame).collect()))
    });
    entries.collect()
}
