//! The values of `--format`, and the detection of the format.

use clap::ValueEnum;
use flamestore_formats::{Format, detect};

use crate::failure::Failure;

/// The values of `--format`.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, ValueEnum)]
pub(crate) enum Choice {
    /// Find out from the file
    #[default]
    Auto,
    /// Go's and everybody's protobuf
    Pprof,
    /// Stacks with a count: `main;work 12`
    Folded,
    /// Stacks without a count
    Lines,
    /// Java Flight Recorder
    Jfr,
    /// Of py-spy and others, in JSON
    Speedscope,
    /// The output of `perf script`
    Perf,
    /// V8's .cpuprofile
    Cpuprofile,
    /// V8's .heapprofile
    Heapprofile,
    /// Heap profiles of gperftools and jemalloc
    Heap,
    /// Pyroscope's prefix tree
    Trie,
    /// Pyroscope's call tree
    Tree,
    /// OpenTelemetry's export request, in protobuf or JSON
    Otlp,
}

impl Choice {
    /// Returns the selected format, or detects it.
    pub(crate) fn format(self, name: &str, bytes: &[u8]) -> Result<Format, Failure> {
        let found = || detect::detect(name, bytes).map_err(|fault| Failure::usage(fault.message));
        Ok(match self {
            Choice::Auto => found()?,
            // An OTLP file can be protobuf or JSON.
            Choice::Otlp => found().ok().filter(|found| *found == Format::OtlpJson).unwrap_or(Format::Otlp),
            Choice::Pprof => Format::Pprof,
            Choice::Folded => Format::Folded,
            Choice::Lines => Format::Lines,
            Choice::Jfr => Format::Jfr,
            Choice::Speedscope => Format::Speedscope,
            Choice::Perf => Format::PerfScript,
            Choice::Cpuprofile => Format::CpuProfile,
            Choice::Heapprofile => Format::HeapProfile,
            Choice::Heap => Format::HeapText,
            Choice::Trie => Format::Trie,
            Choice::Tree => Format::Tree,
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_chosen_format_is_not_doubted_and_otlp_is_told_from_its_json() {
        let json = br#"{"resourceProfiles":[]}"#;
        assert_eq!(Choice::Lines.format("x.folded", b"a;b 1").unwrap(), Format::Lines);
        assert_eq!(Choice::Otlp.format("x", json).unwrap(), Format::OtlpJson);
        assert_eq!(Choice::Otlp.format("x", b"\x0a\x00").unwrap(), Format::Otlp);
        assert_eq!(Choice::Auto.format("x", json).unwrap(), Format::OtlpJson);
        assert!(Choice::Auto.format("x", b"").unwrap_err().message.contains("empty"));
    }
}
