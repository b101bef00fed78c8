//! The comment in which `flamectl record` tells a later comparison what it has recorded.

use std::collections::BTreeMap;
use std::io::{self, Read, Write};

use flamestore_record::script_of;
use flamestore_report::runs::RunKind;
use flate2::Compression;
use flate2::read::MultiGzDecoder;
use flate2::write::GzEncoder;
use prost::Message;
use serde::{Deserialize, Serialize};

/// The comment is this, and then JSON.
const START: &str = "flamectl record: ";
/// The options of Go's benchmarks that decide the amount of work.
const GO_OPTIONS: [&str; 3] = ["bench", "benchtime", "count"];

#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub(crate) struct RunNote {
    pub(crate) kind: RunKind,
    /// The program, its script and its options for benchmarks. Other arguments can be secrets, and files are passed on.
    #[serde(default)]
    pub(crate) command: Vec<String>,
    /// The number of `--requests`.
    pub(crate) requests: Option<i64>,
    /// The iterations that the command asks of each benchmark.
    pub(crate) iterations: Option<i64>,
    /// The time of an iteration of each benchmark, as its tool has printed it.
    #[serde(default)]
    pub(crate) iteration_nanos: BTreeMap<String, f64>,
}

/// The fields of `profile.proto` that a comment needs.
#[derive(Message)]
struct Comments {
    #[prost(bytes = "vec", repeated, tag = "6")]
    string_table: Vec<Vec<u8>>,
    #[prost(int64, repeated, tag = "13")]
    comment: Vec<i64>,
}

impl RunNote {
    /// Describes a command that runs to its end.
    pub(crate) fn of_command(words: &[String]) -> RunNote {
        let options = go_options(words);
        let number = |text: &str| text.parse::<i64>().ok().filter(|number| *number > 0);
        let of_round = options.get("benchtime").and_then(|value| number(value.strip_suffix('x')?));
        let rounds = options.get("count").and_then(|value| number(value)).unwrap_or(1);
        let iterations = of_round.map(|iterations| iterations.saturating_mul(rounds));
        let kind = match iterations {
            Some(_) => RunKind::FixedWork,
            None if options.contains_key("bench") => RunKind::FixedTime,
            None => RunKind::Whole,
        };
        let program = words.first().and_then(|path| path.rsplit('/').next());
        let mut command = Vec::from_iter(program.into_iter().chain(script_of(words)).map(str::to_owned));
        if kind != RunKind::Whole {
            command.extend(options.iter().map(|(name, value)| format!("-test.{name}={value}")));
        }
        RunNote { kind, command, requests: None, iterations, iteration_nanos: BTreeMap::new() }
    }

    /// Finds the note in an uncompressed pprof.
    pub(crate) fn find(pprof: &[u8]) -> Option<RunNote> {
        let at = pprof.windows(START.len()).position(|text| text == START.as_bytes())?;
        serde_json::Deserializer::from_slice(&pprof[at + START.len()..]).into_iter().next()?.ok()
    }

    /// Both the argument and the result are compressed.
    pub(crate) fn added_to(&self, pprof: &[u8]) -> io::Result<Vec<u8>> {
        let mut plain = Vec::new();
        MultiGzDecoder::new(pprof).read_to_end(&mut plain)?;
        let index = Comments::decode(plain.as_slice()).map_err(io::Error::other)?.string_table.len();
        let text = format!("{START}{}", serde_json::to_string(self)?);
        // Repeated fields at the end of a message extend the earlier ones.
        plain.extend(Comments { string_table: vec![text.into_bytes()], comment: vec![index as i64] }.encode_to_vec());
        let mut gzip = GzEncoder::new(Vec::new(), Compression::default());
        gzip.write_all(&plain)?;
        gzip.finish()
    }
}

/// Returns the last value of each of [`GO_OPTIONS`], also from the script of `sh -c`.
fn go_options(words: &[String]) -> BTreeMap<&str, &str> {
    let words = Vec::from_iter(words.iter().flat_map(|word| word.split_whitespace()));
    let mut options = BTreeMap::new();
    for (at, &word) in words.iter().enumerate() {
        let starts = ["--test.", "-test.", "-"];
        let Some(option) = starts.into_iter().find_map(|start| word.strip_prefix(start)) else { continue };
        let (name, value) = option.split_once('=').unwrap_or((option, words.get(at + 1).copied().unwrap_or_default()));
        if GO_OPTIONS.contains(&name) {
            options.insert(name, value.trim_matches(['\'', '"', ';']));
        }
    }
    options
}

#[cfg(test)]
mod tests {
    use flamestore_pprof::encode::PprofWriter;

    use super::*;

    fn note(command: &str) -> RunNote {
        RunNote::of_command(&Vec::from_iter(command.split(' ').map(str::to_owned)))
    }

    #[test]
    fn the_options_of_a_go_benchmark_tell_what_ends_it() {
        for (command, kind, iterations) in [
            ("./bench -test.bench=. -test.benchtime=300x", RunKind::FixedWork, Some(300)),
            ("go test -bench . -benchtime 300x -count 2", RunKind::FixedWork, Some(600)),
            ("./bench -test.bench=. -test.benchtime=3s", RunKind::FixedTime, None),
            ("./bench -test.bench .", RunKind::FixedTime, None),
            ("python3 shop.py --bench", RunKind::Whole, None),
        ] {
            let note = note(command);
            assert_eq!((note.kind, note.iterations), (kind, iterations), "{command}");
        }
    }

    #[test]
    fn a_file_gets_no_argument_that_can_be_a_secret() {
        assert_eq!(note("/usr/bin/python3 app/shop.py --password hush -phush").command, ["python3", "shop.py"]);
        assert_eq!(note("./bench -token=hush -test.benchtime=3x").command, ["bench", "-test.benchtime=3x"]);
    }

    #[test]
    fn a_pprof_keeps_its_samples_beside_the_note() {
        let mut pprof = PprofWriter::new();
        pprof.sample_type("cpu", "nanoseconds");
        let frame = pprof.frame("work");
        pprof.sample(&[frame], &[3], &[]);
        let mut gzip = GzEncoder::new(Vec::new(), Compression::fast());
        gzip.write_all(&pprof.finish()).unwrap();
        let note = RunNote { requests: Some(7), ..note("node shop.js") };
        let profile = flamestore_pprof::decode(&note.added_to(&gzip.finish().unwrap()).unwrap(), 0).unwrap();
        assert_eq!(RunNote::find(&profile.text), Some(note));
        assert_eq!(profile.values, [3]);
    }
}
