//! Recognises unsupported files, so that error messages can name their format and a supported alternative.

use memchr::memmem;

const PAGE: &str = "an HTML page; send the data that it was made from";
const DRAWING: &str = "an XML or SVG file; send the data that it was drawn from";
const PICTURE: &str = "a picture; send the data that it was drawn from";
const PROGRAM: &str = "a program, not a profile of one";
const GO_TEXT: &str = "the text form of one of Go's profiles; fetch it without `?debug=1`";
const CALLGRIND: &str = "a callgrind file, which has callers but no stacks; record a native program with `perf record -g`, \
                         and send what `perf script` prints";
const PERF_REPORT: &str = "the output of `perf report`; send that of `perf script`";
const FIREFOX: &str = "a profile of samply or the Firefox Profiler; record with `perf record -g`, and send what \
                       `perf script` prints";
const SCALENE: &str = "a report of Scalene; record with `py-spy record -f speedscope`";
const CPROFILE: &str = "a file of Python's cProfile, which has no stacks; estimate them with \
                        `python -m flameprof --format=log`, and push its output with `--type wall --units microseconds`";
const NETTRACE: &str = "a .nettrace file; convert it with `dotnet-trace convert --format speedscope`, or record the program \
                        with `flamectl record`";
const GPROF: &str = "a file of gprof, which has no stacks; convert its flat profile with `gprof -bp` and awk \
                     (docs/reference/formats.md#gprof-and-massif), or record with `perf record -g`";
const MASSIF: &str = "a massif file; convert its peak with awk (docs/reference/formats.md#gprof-and-massif), or record \
                      a heap profile with jemalloc";
const TRACE: &str = "a Chrome trace; record a .cpuprofile with `node --cpu-prof`";
const PYTORCH: &str = "a trace of torch.profiler; profile with `with_stack=True, experimental_config=torch.profiler.\
                       _ExperimentalConfig(verbose=True)`, and push the file of `export_stacks`";
const STACKPROF: &str = "a file of stackprof; record with `raw: true`, and push what `stackprof --stackcollapse` prints. Its \
                         --sample-rate is 1,000,000 divided by the interval, and its --type is wall unless the mode is :cpu";
const VERNIER: &str = "a profile of Vernier for the Firefox Profiler; record with `vernier run --format cpuprofile`";
const XDEBUG: &str = "a file of Xdebug; record with Excimer in the speedscope format, or convert a trace of \
                      `xdebug.trace_format=1` with stackcollapse-xdebug.php of FlameGraph, and push its output with \
                      `--type wall --units microseconds`";
const PYINSTRUMENT: &str = "a session of pyinstrument; save it with `-r speedscope`";
const DTRACE: &str =
    "the output of DTrace; convert it with stackcollapse.pl of FlameGraph, and give the rate of the probe";
const BPFTRACE: &str = "the output of bpftrace; convert it with stackcollapse-bpftrace.pl of FlameGraph, and give the rate \
                        of the probe";
const SAMPLE: &str = "a report of macOS's `sample`; convert it with stackcollapse-sample.awk of FlameGraph, and push its \
                      output with `--type wall --units milliseconds`";
const ASYNC_PROFILER: &str = "a text report of async-profiler; record with `-o jfr` or `-o collapsed`";
const INSTRUMENTS: &str = "a call tree of Instruments; convert it with awk (docs/reference/formats.md#instruments)";

/// Descriptions of files by their first bytes. The case of letters is ignored.
const BEGINNINGS: &[(&[u8], &str)] = &[
    (b"PERFILE2", "a recording of perf; send what `perf script` prints of it"),
    (b"Nettrace", NETTRACE),
    (b"JAVA PROFILE 1.0", "a Java heap dump (hprof), which holds objects and no stacks of a profile"),
    (b"MOJ", "a binary recording of austin; send its text form"),
    (b"go 1.", "an execution trace of Go; fetch /debug/pprof/profile instead"),
    (b"gmon", GPROF),
    (b"Flat profile:", GPROF),
    // The 64-bit numbers 0, 3 and 0.
    (
        b"\0\0\0\0\0\0\0\0\x03\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0",
        "a CPU profile of gperftools; convert it with `go tool pprof -proto PROGRAM FILE`",
    ),
    (b"Analysis of sampling ", SAMPLE),
    (b"Sampling process ", SAMPLE),
    (b"Weight\tSelf Weight\t", INSTRUMENTS),
    (b"Running Time\tSelf", INSTRUMENTS),
    (b"--- Execution profile ---", ASYNC_PROFILER),
    (b"dtrace: ", DTRACE),
    (b"# callgrind format", CALLGRIND),
    (b"goroutine profile: total", GO_TEXT),
    (b"threadcreate profile: total", GO_TEXT),
    (b"--- mutex:", GO_TEXT),
    (b"--- contention:", GO_TEXT),
    (b"PeriodType:", "the text form of a pprof; send the file that it was printed from"),
    (b"<?xml", DRAWING),
    (b"<svg", DRAWING),
    (b"<!doctype svg", DRAWING),
    (b"<!doctype", PAGE),
    (b"<html", PAGE),
    (b"<!--", PAGE),
    (b"PK\x03\x04", "a ZIP archive; send the files in it"),
    (b"7z\xbc\xaf", "a 7z archive; send the files in it"),
    (b"Rar!", "a RAR archive; send the files in it"),
    (b"BZh", "a bzip2 file; send it unpacked or gzipped"),
    (b"\xfd7zXZ", "an xz file; send it unpacked or gzipped"),
    (b"\x89PNG", PICTURE),
    (b"\xff\xd8\xff", PICTURE),
    (b"GIF8", PICTURE),
    (b"RIFF", PICTURE),
    (b"%PDF", "a PDF document"),
    (b"\x7fELF", PROGRAM),
    (b"MZ\x90", PROGRAM),
    (b"\xcf\xfa\xed\xfe", PROGRAM),
    (b"\xca\xfe\xba\xbe", PROGRAM),
    (b"PAR1", "a Parquet file"),
    (b"SQLite format 3", "an SQLite database"),
    (b"-----BEGIN ", "a key or a certificate"),
    (b"@[", BPFTRACE),
    (b"Attaching ", BPFTRACE),
];

/// Descriptions of text files by words in the first [`WORDS_BYTES`].
const WORDS: &[(&[u8], &str)] = &[
    (b"creator: callgrind", CALLGRIND),
    (b"creator: xdebug", XDEBUG),
    (b"\nTRACE START", XDEBUG),
    (b"   FUNCTION:NAME", DTRACE),
    (b"Full thread dump", "a thread dump of a JVM, which says nothing about time"),
    (b"Showing nodes accounting for", "a report of pprof; send the file that it was made from"),
    (b"-----------+---", "a report of pprof; send the file that it was made from"),
    (b"perf.data header info", PERF_REPORT),
    (b"# Overhead", PERF_REPORT),
    (b"\nsnapshot=", MASSIF),
    (b" [running]:\n", "a dump of goroutines, which says nothing about time"),
];

/// Descriptions of JSON files by a name in them. The first that a file has applies.
const NAMES: &[(&[u8], &str)] = &[
    (b"\"deviceProperties\"", PYTORCH),
    (b"\"Ruby/Vernier\"", VERNIER),
    (b"\"missed_samples\"", STACKPROF),
    (b"\"traceEvents\"", TRACE),
    (b"\"ph\"", TRACE),
    (b"\"flamebearer\"", "a rendered flame graph; send the profile that it was made from"),
    (b"\"preprocessedProfileVersion\"", FIREFOX),
    (b"\"stackwalk\"", FIREFOX),
    (b"\"stackTable\"", FIREFOX),
    (b"\"elapsed_time_sec\"", SCALENE),
    (b"\"n_cpu_percent_python\"", SCALENE),
    (b"\"node_fields\"", "a heap snapshot of V8; record a .heapprofile instead"),
    (b"\"root_frame\"", PYINSTRUMENT),
    (b"\"frame_records\"", PYINSTRUMENT),
    (b"\"resourceSpans\"", "a request with traces of OpenTelemetry"),
    (b"\"resourceLogs\"", "a request with logs of OpenTelemetry"),
    (b"\"resourceMetrics\"", "a request with metrics of OpenTelemetry"),
];

/// Position of the magic bytes in the header of a tar archive.
const TAR_MAGIC: std::ops::Range<usize> = 257..262;
/// Number of bytes that are searched for words.
const WORDS_BYTES: usize = 4096;

/// Returns the description of an unsupported file. `head` is its start without leading whitespace.
pub(super) fn file(head: &[u8]) -> Option<&'static str> {
    let begins = |start: &[u8]| head.get(..start.len()).is_some_and(|head| head.eq_ignore_ascii_case(start));
    if let Some((_, what)) = BEGINNINGS.iter().find(|(start, _)| begins(start)) {
        return Some(*what);
    }
    if head.get(TAR_MAGIC) == Some(&b"ustar"[..]) {
        return Some("a tar archive; send the files in it");
    }
    let near = head.get(..WORDS_BYTES.min(head.len())).unwrap_or_default();
    // Files of Python's cProfile start with `{` like a JSON object.
    if let [b'{' | 0xfb, b'(' | b')' | 0xa8 | 0xa9, ..] = near {
        return Some(CPROFILE);
    }
    // A hash of Ruby's Marshal, whose first key is a symbol.
    if let [4, 8, b'{', _, b':', ..] = near {
        return Some(STACKPROF);
    }
    let is_text = !super::is_json(near) && memchr::memchr(0, near).is_none();
    let word = WORDS.iter().find(|(word, _)| is_text && memmem::find(near, word).is_some());
    word.map(|(_, what)| *what)
}

/// The names by which [`json`] recognises files.
pub(super) fn json_names() -> Vec<&'static [u8]> {
    NAMES.iter().map(|(name, _)| *name).collect()
}

/// Returns the description of an unsupported JSON file.
pub(super) fn json(text: &[u8]) -> Option<&'static str> {
    NAMES.iter().find(|(name, _)| memmem::find(text, name).is_some()).map(|(_, what)| *what)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn files_are_called_by_their_name() {
        let tar = [&b"a.folded"[..], &[0; 249], b"ustar\x0000"].concat();
        for (head, what) in [
            (&b"PERFILE2\0"[..], "perf script"),
            (b"<!DOCTYPE html>", "HTML"),
            (b"<!DOCTYPE svg PUBLIC>", "SVG"),
            (b"Nettrace", "speedscope"),
            (b"Flat profile:", "perf record"),
            (b"\x04\x08{\x11:\x0cversion", "stackprof --stackcollapse"),
            (b"version: 1\ncreator: xdebug 3.2.0", "Excimer"),
            (b"CPU     ID                    FUNCTION:NAME\n", "stackcollapse.pl"),
            (b"Analysis of sampling shop (pid 7)", "stackcollapse-sample.awk"),
            (b"Weight\tSelf Weight\t\tSymbol Name", "Instruments"),
            (b"time_unit: i\nsnapshot=0", "jemalloc"),
            (b"<HTML>", "HTML"),
            (b"PK\x03\x04x", "ZIP"),
            (&tar[..], "tar"),
            (b"\x89PNG\r\n", "picture"),
            (b"{(\xda\x04a.py", "cProfile"),
            (b"goroutine profile: total 7\n", "debug=1"),
            (b"goroutine 1 [running]:\nmain.main()\n", "goroutines"),
            (b"2026-01-01\nFull thread dump OpenJDK", "thread dump"),
            (b"version: 1\ncreator: callgrind-3.16\n", "callgrind"),
            (b"go 1.23 trace\0\0\0", "execution trace"),
            (b"#\n# Samples: 4K of event 'cycles'\n#\n# Overhead  Command\n", "perf script"),
            (b"File: server\nShowing nodes accounting for 10s", "report of pprof"),
        ] {
            assert!(file(head).is_some_and(|found| found.contains(what)), "{what}: {:?}", file(head));
        }
        for head in [&b"main;work 12\n"[..], b"{\"a\":1}", b"heap profile: 1: 2 [3: 4] @ heap_v2/1", b""] {
            assert_eq!(file(head), None);
        }
        for (text, what) in [
            (&br#"{"traceEvents":[]}"#[..], "Chrome trace"),
            (br#"{"schemaVersion":1,"deviceProperties":[],"traceEvents":[]}"#, "export_stacks"),
            (br#"{"meta":{"product":"Ruby/Vernier","stackwalk":1}}"#, "--format cpuprofile"),
            (br#"{"version":1.2,"mode":"wall","missed_samples":0}"#, "stackprof --stackcollapse"),
            (br#"[{"name":"a","ph":"X"}]"#, "Chrome trace"),
            (br#"{"snapshot":{"meta":{"node_fields":[]}}}"#, "heap snapshot"),
            (br#"{"meta":{"version":24},"threads":[{"stackTable":{}}]}"#, "Firefox"),
            (br#"{"elapsed_time_sec":2.5,"files":{}}"#, "Scalene"),
            (br#"{"resourceSpans":[]}"#, "traces"),
        ] {
            assert!(json(text).is_some_and(|found| found.contains(what)), "{what}");
        }
        assert_eq!(json(b"{}"), None);
    }
}
