//! Detects the format of a file by its first bytes, then by its name, then by its content.

mod foreign;

use std::io::Read;

use bytes::Bytes;
use flamestore_codec::fields::{FieldValue, Fields};
use flamestore_model::Fault;
use flate2::read::MultiGzDecoder;
use memchr::memmem;

use crate::folded::{self, Shape};
use crate::{heap_text, inflate, perf_script, text};

/// Number of inflated bytes that are examined to detect the format of a file.
const EXAMINED_BYTES: usize = 64 << 10;
/// Number of inflated bytes of a JSON file that are searched for known names if its start has none.
const SEARCHED_BYTES: u64 = 64 << 20;

/// The formats of uploads.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Format {
    Pprof,
    /// Text with one stack and its count per line.
    Folded,
    /// Text with one stack per line, without counts.
    Lines,
    Trie,
    Tree,
    Speedscope,
    Jfr,
    /// The output of `perf script`.
    PerfScript,
    /// V8's CPU profile.
    CpuProfile,
    /// V8's sampled heap.
    HeapProfile,
    /// The heap profiles of gperftools and jemalloc.
    HeapText,
    /// An export request of OpenTelemetry, in protobuf or JSON. It has its own endpoint.
    Otlp,
    OtlpJson,
}

/// The formats that `/ingest` accepts, for messages.
pub const TAKEN: &str = "pprof, folded, lines, jfr, speedscope, trie, tree, perf (perf script), cpuprofile and heapprofile \
                         (V8) and heap (gperftools, jemalloc)";

const WORDS: [(&str, Format); 20] = [
    ("pprof", Format::Pprof),
    ("folded", Format::Folded),
    ("lines", Format::Lines),
    ("trie", Format::Trie),
    ("tree", Format::Tree),
    ("speedscope", Format::Speedscope),
    ("jfr", Format::Jfr),
    ("perf", Format::PerfScript),
    ("cpuprofile", Format::CpuProfile),
    ("heapprofile", Format::HeapProfile),
    ("heap", Format::HeapText),
    ("otlp", Format::Otlp),
    ("otlp", Format::OtlpJson),
    // Synonyms.
    ("groups", Format::Folded),
    ("collapsed", Format::Folded),
    ("perf-script", Format::PerfScript),
    ("perfscript", Format::PerfScript),
    ("gperftools", Format::HeapText),
    ("jemalloc", Format::HeapText),
    ("pb", Format::Pprof),
];

/// Formats by file name extension, without `.gz`.
const ENDINGS: [(&str, Format); 14] = [
    (".pprof", Format::Pprof),
    (".pb", Format::Pprof),
    (".jfr", Format::Jfr),
    (".folded", Format::Folded),
    (".collapsed", Format::Folded),
    (".lines", Format::Lines),
    (".trie", Format::Trie),
    (".tree", Format::Tree),
    (".otlp", Format::Otlp),
    (".speedscope.json", Format::Speedscope),
    (".speedscope", Format::Speedscope),
    (".cpuprofile", Format::CpuProfile),
    (".heapprofile", Format::HeapProfile),
    (".perf", Format::PerfScript),
];

impl Format {
    /// Returns the name of the format in requests and on the command line.
    pub fn word(self) -> &'static str {
        WORDS.iter().find(|(_, format)| *format == self).map_or("", |(word, _)| word)
    }

    /// Parses a format name, ignoring case.
    pub fn parse(word: &str) -> Option<Format> {
        let word = word.trim();
        WORDS.iter().find(|(known, _)| known.eq_ignore_ascii_case(word)).map(|(_, format)| *format)
    }

    /// Returns the format that the ending of a file's name tells.
    pub fn of_name(name: &str) -> Option<Format> {
        let bare = name.trim_end_matches(".gz").trim_end_matches(".zst").to_ascii_lowercase();
        ENDINGS.iter().find(|(ending, _)| bare.ends_with(ending)).map(|(_, format)| *format)
    }

    /// Returns whether files of this format contain the types of their values. Otherwise the type must be part of the
    /// application name.
    pub fn says_its_types(self) -> bool {
        matches!(
            self,
            Format::Pprof | Format::Jfr | Format::HeapProfile | Format::HeapText | Format::Otlp | Format::OtlpJson
        )
    }
}

/// Returns whether a file is compressed with gzip.
pub fn is_gzip(bytes: &[u8]) -> bool {
    inflate::is_gzip(bytes)
}

/// Detects the format of a file, which may be compressed with gzip. `name` may be empty.
///
/// # Errors
/// `Unprocessable`. If the format is known but not supported, the message names it.
pub fn detect(name: &str, bytes: &[u8]) -> Result<Format, Fault> {
    let head = head(bytes);
    if head.trim_ascii().is_empty() {
        return Err(Fault::unprocessable("the file is empty: there is no profile in it"));
    }
    if head.starts_with(b"FLR\0") {
        return Ok(Format::Jfr);
    }
    let is_cut = head.len() >= EXAMINED_BYTES;
    let text = head.trim_ascii_start();
    if let Some(description) = foreign::file(text) {
        return Err(unsupported(description));
    }
    if is_json(text) {
        return match of_json(text) {
            None if is_cut => of_json(&json_names(bytes)),
            found => found,
        }
        .unwrap_or_else(|| {
            let start = first_line(text).unwrap_or_default();
            Err(unsupported(&format!("JSON of a kind that is not known here: {start}")))
        });
    }
    if heap_text::is_start(text) {
        return Ok(Format::HeapText);
    }
    if perf_script::is_start(text) {
        return Ok(Format::PerfScript);
    }
    match Format::of_name(name) {
        // Both kinds of protobuf can end in `.pb`.
        Some(Format::Pprof) => return Ok(of_protobuf(&head).unwrap_or(Format::Pprof)),
        Some(format) => return Ok(format),
        None => {}
    }
    match folded::shape(&head, is_cut) {
        Some(Shape::Counted) => return Ok(Format::Folded),
        Some(Shape::Lines) => return Ok(Format::Lines),
        None => {}
    }
    of_protobuf(&head).ok_or_else(|| {
        let start = first_line(text).map_or(String::new(), |line| format!(" (it begins with {line:?})"));
        Fault::unprocessable(format!(
            "the file{start} is in no format that is known here; these are: {TAKEN}, and otlp"
        ))
    })
}

/// Returns the start of the first line for the error message, if the file is text. Such files are often saved error
/// messages or reports.
fn first_line(text: &[u8]) -> Option<String> {
    const MAX_CHARS: usize = 60;
    let line = text.split(|b| *b == b'\n').next()?.trim_ascii();
    let line = std::str::from_utf8(line).ok().filter(|line| !line.chars().any(char::is_control))?;
    Some(line.chars().take(MAX_CHARS).collect())
}

fn unsupported(description: &str) -> Fault {
    Fault::unprocessable(format!("this is {description}. Formats that are taken: {TAKEN}, and otlp"))
}

/// Returns the first bytes of the file, inflated. Text is converted to UTF-8.
fn head(bytes: &[u8]) -> Bytes {
    let mut head = Vec::new();
    // If the file is truncated, the format is detected from the bytes before the error.
    let _ = inflated(bytes).take(EXAMINED_BYTES as u64).read_to_end(&mut head);
    let head = Bytes::from(head);
    text::to_utf8(&head, 2 * EXAMINED_BYTES).unwrap_or(head)
}

/// Some files are compressed twice.
fn inflated(bytes: &[u8]) -> Box<dyn Read + '_> {
    match (is_gzip(bytes), inflate::is_gzip_twice(bytes)) {
        (false, _) => inflate::without_zstd_or_lz4(bytes).unwrap_or_else(|_| Box::new(bytes)),
        (true, false) => Box::new(MultiGzDecoder::new(bytes)),
        (true, true) => Box::new(MultiGzDecoder::new(MultiGzDecoder::new(bytes))),
    }
}

/// Frames in brackets, such as `[libc.so];main` and `{main};work`, are no JSON.
fn is_json(text: &[u8]) -> bool {
    let (bracket, inner) = text.split_at_checked(1).unwrap_or_default();
    match (bracket, inner.trim_ascii_start().first()) {
        (b"{", first) => matches!(first, None | Some(b'"' | b'}')),
        (b"[", first) => matches!(first, None | Some(b'{' | b']')),
        _ => false,
    }
}

const RESOURCE_PROFILES: [&[u8]; 2] = [b"\"resourceProfiles\"", b"\"resource_profiles\""];
const SPEEDSCOPE: &[u8] = b"speedscope.app/file-format-schema";
const CALL_FRAME: &[u8] = b"\"callFrame\"";
const SELF_SIZE: &[u8] = b"\"selfSize\"";
const SELF_TIME: &[u8] = b"\"selfTime\"";
const HEAD: &[u8] = b"\"head\"";
const NODES: &[u8] = b"\"nodes\"";
const HIT_COUNT: &[u8] = b"\"hitCount\"";
const SHARED: &[u8] = b"\"shared\"";
const PROFILES: &[u8] = b"\"profiles\"";

/// Detects the format of a JSON file by names in it. Returns `None` if no name is known.
fn of_json(text: &[u8]) -> Option<Result<Format, Fault>> {
    let has = |word: &[u8]| memmem::find(text, word).is_some();
    let is_cpu = has(CALL_FRAME) && has(NODES) || has(HEAD) && (has(HIT_COUNT) || has(SELF_TIME));
    Some(Ok(match () {
        () if RESOURCE_PROFILES.iter().any(|name| has(name)) => Format::OtlpJson,
        () if has(SPEEDSCOPE) => Format::Speedscope,
        () if has(SELF_SIZE) && (has(CALL_FRAME) || has(HEAD)) && !has(HIT_COUNT) => Format::HeapProfile,
        () if is_cpu => Format::CpuProfile,
        () if has(CALL_FRAME) && has(HEAD) => Format::HeapProfile,
        () => match foreign::json(text) {
            Some(description) => return Some(Err(unsupported(description))),
            None if has(SHARED) || has(PROFILES) => Format::Speedscope,
            None => return None,
        },
    }))
}

/// Returns the known names of a JSON file whose start has none, because it begins with a long list.
fn json_names(bytes: &[u8]) -> Vec<u8> {
    let of_formats = [SPEEDSCOPE, CALL_FRAME, SELF_SIZE, SELF_TIME, HEAD, NODES, HIT_COUNT, SHARED, PROFILES];
    let mut names: Vec<&[u8]> = [&of_formats[..], &RESOURCE_PROFILES, &foreign::json_names()].concat();
    let longest = names.iter().map(|name| name.len()).max().unwrap_or_default();
    let mut found = Vec::new();
    let mut window = Vec::new();
    let mut file = inflated(bytes).take(SEARCHED_BYTES);
    loop {
        let read = file.by_ref().take(EXAMINED_BYTES as u64).read_to_end(&mut window);
        names.retain(|name| {
            let is_here = memmem::find(&window, name).is_some();
            if is_here {
                found.extend_from_slice(name);
            }
            !is_here
        });
        if !matches!(read, Ok(1..)) {
            return found;
        }
        // A name may continue in the next window.
        window.drain(..window.len().saturating_sub(longest));
    }
}

/// Distinguishes pprof and OTLP. Both start with messages in field 1: a sample type of pprof contains two numbers, and
/// a resource of OTLP contains messages.
fn of_protobuf(head: &[u8]) -> Option<Format> {
    let mut format = None;
    for field in Fields::of(head) {
        // The last field may be truncated.
        let Ok((number, value)) = field else { break };
        match (number, value) {
            (1, FieldValue::Bytes(message)) if format.is_none() => {
                let mut inner = Fields::of(message).peekable();
                inner.peek()?;
                format = Some(match inner.all(|f| matches!(f, Ok((1 | 2, FieldValue::Varint(_))))) {
                    true => Format::Pprof,
                    false if Fields::of(message).all(|f| matches!(f, Ok((1..=3, FieldValue::Bytes(_))))) => {
                        Format::Otlp
                    }
                    false => return None,
                });
            }
            (1..=15, _) => {}
            // Fields of a later revision.
            _ if format.is_some() => {}
            _ => return None,
        }
    }
    format
        .or_else(|| starts_with_long_message(head).then_some(Format::Otlp))
        .or_else(|| starts_with_samples(head).then_some(Format::Pprof))
}

/// Datadog's profilers write the samples and their symbols before the sample types.
fn starts_with_samples(head: &[u8]) -> bool {
    const MIN_FIELDS: usize = 16;
    let is_of_pprof = |field: &_| matches!(field, Ok((2..=6, FieldValue::Bytes(_))));
    Fields::of(head).take(MIN_FIELDS).filter(is_of_pprof).count() == MIN_FIELDS
}

/// The first resource of OTLP, or its dictionary, may be larger than the examined bytes. No field of a pprof is.
fn starts_with_long_message(head: &[u8]) -> bool {
    let is_cut = || Fields::of(head).next().is_some_and(|field| field.is_err());
    head.len() >= EXAMINED_BYTES && (head[0] == 0x0a || (head[0] == 0x12 && is_cut()))
}

#[cfg(test)]
mod tests {
    use flamestore_pprof::encode::PprofWriter;

    use super::*;
    use crate::inflate::tests::gzip;
    use crate::test_messages as write;

    #[test]
    fn a_pprof_may_start_with_more_samples_than_are_examined() {
        let samples = b"\x12\x06\x0a\x01\x01\x12\x01\x07".repeat(EXAMINED_BYTES);
        assert_eq!(detect("", &samples).unwrap(), Format::Pprof);
    }

    fn pprof() -> Vec<u8> {
        let mut pprof = PprofWriter::new();
        pprof.sample_type("cpu", "nanoseconds");
        let location = pprof.frame("main");
        pprof.sample(&[location], &[10], &[]);
        pprof.finish()
    }

    #[test]
    fn the_format_is_detected_by_content_plain_or_gzipped() {
        let attribute = write::bytes(1, [write::bytes(1, "service.name"), write::bytes(2, "")].concat());
        let otlp = write::bytes(1, [write::bytes(1, attribute), write::bytes(2, "")].concat());
        for (bytes, format) in [
            (b"FLR\0\0\x02\0\x01rest".to_vec(), Format::Jfr),
            (br#" {"$schema":"https://www.speedscope.app/file-format-schema.json"}"#.to_vec(), Format::Speedscope),
            (br#"{"shared":{"frames":[]},"profiles":[]}"#.to_vec(), Format::Speedscope),
            (br#"{"resourceProfiles":[]}"#.to_vec(), Format::OtlpJson),
            (br#"{"nodes":[{"id":1,"callFrame":{}}],"samples":[]}"#.to_vec(), Format::CpuProfile),
            (br#"{"head":{"callFrame":{},"selfSize":0}}"#.to_vec(), Format::HeapProfile),
            (br#"{"nodes":[{"id":1,"callFrame":{"functionName":"head"}}]}"#.to_vec(), Format::CpuProfile),
            (br#"{"head":{"callFrame":{},"hitCount":0}}"#.to_vec(), Format::CpuProfile),
            (br#"{"head":{"functionName":"","selfTime":0}}"#.to_vec(), Format::CpuProfile),
            (br#"{"head":{"functionName":"","selfSize":0}}"#.to_vec(), Format::HeapProfile),
            (br#"{"typeId":"CPU","head":{"functionName":"","hitCount":0}}"#.to_vec(), Format::CpuProfile),
            (
                format!(r#"{{"samples":[1{}],"nodes":[{{"callFrame":{{}}}}]}}"#, ",2".repeat(99_999)).into(),
                Format::CpuProfile,
            ),
            (b"[tid=7 main];work 12\n[unknown];[libc.so] 3\n".to_vec(), Format::Folded),
            (b"{main};work 12\n".to_vec(), Format::Folded),
            (b"\xef\xbb\xbfmain;work 12\nmain 3\n\n".to_vec(), Format::Folded),
            (b"\xff\xfem\0 \0\x31\0".to_vec(), Format::Folded),
            (b"main;work\nmain;idle\n".to_vec(), Format::Lines),
            (b"x 1 2.5: cycles:\n\t1 main (x)\n".to_vec(), Format::PerfScript),
            (b"heap profile: 1: 2 [3: 4] @ heap_v2/524288\n".to_vec(), Format::HeapText),
            (b"heap_v2/524288\n  t*: 1: 2 [0: 0]\n".to_vec(), Format::HeapText),
            (pprof(), Format::Pprof),
            (otlp, Format::Otlp),
        ] {
            assert_eq!(detect("-", &bytes).unwrap(), format);
            assert_eq!(detect("x", &gzip(&bytes)).unwrap(), format);
            assert_eq!(detect("x", &gzip(&gzip(&bytes))).unwrap(), format);
        }
    }

    #[test]
    fn the_file_name_decides_if_the_content_is_ambiguous() {
        assert_eq!(detect("a/b.trie.gz", b"\x01\x02").unwrap(), Format::Trie);
        assert_eq!(detect("x.TREE", b"\0\0").unwrap(), Format::Tree);
    }

    #[test]
    fn what_is_in_no_format_is_shown() {
        for (bytes, description) in [
            (&b""[..], "empty"),
            (b"\x01\xff\x02", "the file is in no format"),
            (b"404 page not found\n", "(it begins with \"404 page not found\") is in no format"),
            (br#"{"code":"not_found"}"#, r#"not known here: {"code":"not_found"}"#),
            (br#"{"traceEvents":[]}"#, "Chrome trace"),
        ] {
            let fault = detect("x", bytes).unwrap_err();
            assert!(fault.message.contains(description), "{bytes:?}: {fault}");
        }
    }

    #[test]
    fn format_names_ignore_case() {
        assert_eq!(Format::parse("Folded"), Some(Format::Folded));
        assert_eq!(Format::parse("nosuch"), None);
        for (word, format) in WORDS {
            assert_eq!(Format::parse(format.word()).map(Format::word), Some(format.word()), "{word}");
        }
    }
}
