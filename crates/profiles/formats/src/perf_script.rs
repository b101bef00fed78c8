//! Reads the output of `perf script`.
//!
//! The format follows the manual page perf-script(1) and actual output. Each event starts with a line that has the
//! command, process, time, period and event name. One indented line per frame follows, the leaf first, and then an
//! empty line. Time and period may be missing. Without `perf record -g`, the only frame is on the first line.
//! With `2>&1`, the messages of perf are between any of these lines.

mod demangled;
pub(crate) mod parts;
mod sampling;

use std::borrow::Cow;

use flamestore_model::Fault;
use flamestore_model::frame::synthetic;
use flamestore_model::senders::PERF_EVENT;

use crate::assumed::Assumed;
use crate::caps::DecodeLimits;
use crate::ingest::{Lasted, Upload};
use crate::ingested::{Ingested, Notes};
use crate::perf_script::demangled::Demangled;
use crate::perf_script::sampling::{Quantity, Sampling};
use crate::stacks::{NodeId, StackFrame, Stacks};
use crate::suffix::{self, TreeType};

/// Maximum number of event types of one recording. Usual recordings have a few.
const MAX_EVENTS: usize = 256;
/// Maximum number of lines with messages before the first event, if the format is detected.
const MAX_FIRST_MESSAGES: usize = 1000;
/// The name of events without a name.
const NAMELESS: &str = "samples";

/// The samples of one event type.
struct Event<W> {
    name: String,
    /// Returns the value of a sample from its period.
    value: W,
    stacks: Stacks,
}

/// The first line of an event.
#[derive(Debug, PartialEq, Eq)]
struct Header<'a> {
    command: &'a str,
    /// The thread and the processor, as far as they are printed.
    thread: &'a str,
    /// The time of the sample.
    nanos: Option<i64>,
    /// The period of the sample, in the unit of the event.
    period: Option<i64>,
    event: &'a str,
    /// The frame on the same line, if any.
    frame: Option<&'a str>,
}

/// Returns whether text starts like the output of `perf script`. Its header may be long. After messages, an event needs a time
/// and a frame, because lines of logs can look like events.
pub(crate) fn is_start(text: &[u8]) -> bool {
    let lines = text.split(|b| *b == b'\n').filter(|line| !line.starts_with(b"#") && !line.trim_ascii().is_empty());
    let lines = lines.take(MAX_FIRST_MESSAGES).map(|line| line.get(..4096).unwrap_or(line));
    let mut lines = lines.take_while(|line| !line.contains(&0)).map(String::from_utf8_lossy).peekable();
    if lines.peek().is_some_and(|first| header(first).is_some()) {
        return true;
    }
    while let Some(line) = lines.next() {
        if may_be_header(&line)
            && let Some(header) = header(&line)
            && header.nanos.is_some()
            && (header.frame.is_some() || lines.peek().is_some_and(|next| frame(next).is_some()))
        {
            return true;
        }
    }
    false
}

/// Converts each event type to a profile. If the application name has a type that is no time, samples are counted.
///
/// Other lines are skipped and counted. Errors: `Unprocessable` if there are only such lines, or if they are the majority from
/// the first event on.
pub(crate) fn read(upload: &Upload<'_>, text: &[u8], out: &mut Ingested) -> Result<(), Fault> {
    let text = String::from_utf8_lossy(text);
    let (service, named) = upload.service_and_type()?;
    let sampling = Sampling::read(&text);
    let weight = |event: &str| {
        (named.sample_unit == "nanoseconds").then(|| sampling.weight(event, upload.requested_period_nanos))
    };
    let events = events(&text, &upload.caps, &mut out.notes, |event| {
        let weight = weight(event);
        move |period| weight.map_or(1, |weight| weight.of_sample(period))
    })?;
    let is_alone = events.len() == 1 && !upload.counts_only;
    for mut event in events {
        let tree_type: TreeType = match weight(&event.name).map(|weight| weight.quantity) {
            Some(Quantity::Events) => suffix::events(),
            Some(Quantity::OffCpuTime) => suffix::plain("off_cpu", "off_cpu", "nanoseconds"),
            Some(Quantity::CpuTime) | None => named,
        };
        if tree_type.is_cpu_time() {
            out.notes.add_idle(event.stacks.remove_idle_task());
        }
        let mut labels = upload.labels_with_service(tree_type.name, service);
        if !is_alone || tree_type != named {
            labels.push((PERF_EVENT.to_owned(), sampling.name(&event.name).to_owned()));
        }
        if weight(&event.name).is_some_and(|weight| weight.is_assumed) {
            upload.assume(Assumed::period(upload.period_nanos), &mut labels, out);
        }
        upload.push_tree(&event.stacks, tree_type, labels, Lasted::AtLeast(sampling.span_nanos()), out)?;
    }
    Ok(())
}

/// Reads the events, grouped by type, in order of first occurrence. `values` is called once with the name of each.
fn events<W: Fn(Option<i64>) -> i64>(
    text: &str,
    caps: &DecodeLimits,
    notes: &mut Notes,
    values: impl Fn(&str) -> W,
) -> Result<Vec<Event<W>>, Fault> {
    let mut events: Vec<Event<W>> = Vec::new();
    let mut names = Demangled::new(caps.max_inflated_bytes);
    let mut open: Option<Sample<'_>> = None;
    let mut tally = LineTally::default();
    for (number, line) in text.lines().enumerate().filter(|(_, line)| !line.starts_with('#')) {
        if line.trim().is_empty() {
            close(&mut events, &mut names, open.take());
            continue;
        }
        if line.starts_with([' ', '\t'])
            && let Some(sample) = open.as_mut().filter(|sample| !sample.is_whole)
            && !(may_be_header(line) && header(line).is_some())
        {
            tally.read += 1;
            sample.lacks_addresses |= sample.frames.is_empty() && frame(line).is_none();
            match if sample.lacks_addresses { frame_without_address(line) } else { frame(line) } {
                Some(frame) => sample.frames.push(frame),
                None => notes.lines_without_count += u64::from(!is_source_line(line)),
            }
            continue;
        }
        if let Some(record) = record(line) {
            close(&mut events, &mut names, open.take());
            notes.samples_lost += lost(record);
            continue;
        }
        // The frames of the open sample can continue after a message.
        let Some(header) = header(line) else {
            tally.skip(number, line);
            continue;
        };
        tally.read += 1;
        close(&mut events, &mut names, open.take());
        let event = match events.iter().position(|known| known.name == header.event) {
            Some(known) => known,
            None if events.len() == MAX_EVENTS => {
                return Err(Fault::unprocessable(format!(
                    "perf script: there are more than {MAX_EVENTS} kinds of event"
                )));
            }
            None => {
                events.push(Event {
                    name: header.event.to_owned(),
                    value: values(header.event),
                    stacks: Stacks::new(caps, 1),
                });
                events.len() - 1
            }
        };
        open = Some(Sample {
            event,
            value: events.get(event).map_or(0, |event| (event.value)(header.period)),
            command: header.command.to_owned(),
            frames: header.frame.and_then(frame).into_iter().collect(),
            is_whole: header.frame.is_some(),
            lacks_addresses: false,
        });
    }
    notes.lines_without_count += tally.skipped()?;
    match open {
        // Its callers are missing, so its value would go to a wrong stack.
        Some(sample) if !sample.is_whole && ends_in_a_frame(text) => notes.samples_cut += 1,
        open => close(&mut events, &mut names, open),
    }
    Ok(events)
}

/// The numbers of lines that are events or frames, and of the others.
#[derive(Default)]
struct LineTally<'a> {
    read: u64,
    skipped_at_start: u64,
    skipped_later: u64,
    /// The last skipped line, and its index.
    example: (&'a str, usize),
}

impl<'a> LineTally<'a> {
    fn skip(&mut self, index: usize, line: &'a str) {
        self.example = (line, index);
        if self.read == 0 {
            self.skipped_at_start += 1;
        } else {
            self.skipped_later += 1;
        }
    }

    fn skipped(&self) -> Result<u64, Fault> {
        let skipped = self.skipped_at_start + self.skipped_later;
        if skipped == 0 || (self.read > 0 && self.skipped_later <= self.read) {
            return Ok(skipped);
        }
        let (line, index) = self.example;
        let shown: String = line.trim().chars().take(60).collect();
        Err(Fault::unprocessable(format!(
            "perf script: most lines are neither events nor frames, such as line {}: {shown:?}: send what `perf script` prints \
             without -F, and without its standard error",
            index + 1
        )))
    }
}

/// Returns whether the text ends in the middle of a frame: the frame before it has a binary, and it has none.
fn ends_in_a_frame(text: &str) -> bool {
    let mut lines = text.rsplit('\n');
    let last = lines.next().unwrap_or_default();
    let before = lines.next().unwrap_or_default();
    let has_binary = |line: &str| line.trim_end().ends_with(')');
    last.starts_with([' ', '\t']) && !has_binary(last) && !is_source_line(last) && has_binary(before)
}

struct Frame<'a> {
    name: Cow<'a, str>,
    /// Empty if it is unknown, or if the name has it.
    binary: &'a str,
}

struct Sample<'a> {
    event: usize,
    value: i64,
    command: String,
    /// Frames, the leaf first.
    frames: Vec<Frame<'a>>,
    /// Whether the frame was on the line of the event, so that no further frames follow.
    is_whole: bool,
    /// Whether `-F` left the addresses out.
    lacks_addresses: bool,
}

/// Adds a sample, with its command as the root frame.
fn close<W>(events: &mut [Event<W>], names: &mut Demangled, sample: Option<Sample<'_>>) {
    let Some(sample) = sample else { return };
    let Some(Event { stacks, .. }) = events.get_mut(sample.event) else { return };
    let mut callers: Vec<NodeId> = Vec::with_capacity(sample.frames.len() + 1);
    let command = Frame { name: sample.command.into(), binary: "" };
    for Frame { name, binary } in std::iter::once(&command).chain(sample.frames.iter().rev()) {
        let source = stacks.source("", binary, 0);
        let node = stacks.under(&callers, StackFrame { name: names.of(name).as_bytes(), source });
        callers.push(node);
    }
    if let Some(leaf) = callers.last() {
        stacks.add(*leaf, sample.value);
    }
}

/// A fast check before parsing. Most lines are frames, which seldom have a word that ends with a colon.
fn may_be_header(line: &str) -> bool {
    line.contains(": ") || line.trim_end().ends_with(':')
}

/// Returns the text of a record about the recording itself, such as `PERF_RECORD_MMAP2 …`, which perf can print between
/// events.
fn record(line: &str) -> Option<&str> {
    line.split_once(" PERF_RECORD_").map(|(_, record)| record)
}

/// Returns the number of lost samples in `LOST lost 12` or `LOST_SAMPLES lost 12`.
fn lost(record: &str) -> u64 {
    let words = record.split_whitespace().skip_while(|word| *word != "lost");
    words.skip(1).find_map(|number| number.parse().ok()).filter(|_| record.starts_with("LOST")).unwrap_or(0)
}

/// Parses `command pid[/tid] [cpu] time: period event: frame`. CPU, time, period and frame are optional.
fn header(line: &str) -> Option<Header<'_>> {
    let is_time = |word: &str| word.strip_suffix(':').is_some_and(|t| t.contains('.') && t.parse::<f64>().is_ok());
    let is_number = |word: &str| !word.is_empty() && word.bytes().all(|c| c.is_ascii_digit());
    let is_pid = |word: &str| {
        word.starts_with(|c: char| c.is_ascii_digit())
            && word.bytes().all(|c| c.is_ascii_digit() || c == b'/' || c == b'-')
    };
    let words: Vec<&str> = line.split_whitespace().take(64).collect();
    let time = words.iter().position(|word| is_time(word));
    // The event is the first word with a colon after the time, or after the process if there is no time.
    let mut numbers =
        words.get(..time.unwrap_or(words.len()))?.iter().enumerate().skip(1).filter(|(_, word)| is_pid(word));
    // Commands may contain numbers, and without a time, the period may follow the process.
    let process = match time {
        Some(_) => numbers.next_back(),
        None => numbers.clone().find(|(_, word)| word.contains('/')).or_else(|| numbers.next()),
    };
    let first = time.map(|at| at + 1).or(process.map(|(at, _)| at + 1))?;
    let event = words.iter().enumerate().skip(first).find(|(_, word)| word.ends_with(':')).map(|(at, _)| at);
    // Only the processor and the period may be between process and event.
    let between = words.get(first..event.unwrap_or(words.len()))?;
    if time.is_none() && (event.is_none() || !between.iter().all(|w| is_number(w) || w.starts_with('['))) {
        return None;
    }
    let period = between.last().filter(|word| is_number(word)).and_then(|word| word.parse().ok());
    let command_end = match process {
        Some((at, _)) => at,
        None => words.iter().position(|word| word.starts_with('[')).or(time)?,
    };
    if command_end == 0 {
        return None;
    }
    // Taken from the original line, so that blanks in the command are kept.
    let start_of = |word: &str| word.as_ptr() as usize - line.as_ptr() as usize;
    let command = line.get(..words.get(command_end).map(|word| start_of(word))?)?.trim();
    let event_word = event.and_then(|at| words.get(at));
    let rest = event_word.and_then(|word| line.get(start_of(word) + word.len()..)).map(str::trim);
    let name = event_word.map_or(NAMELESS, |word| word.trim_end_matches(':'));
    let thread = time.and_then(|time| line.get(start_of(words.get(command_end)?)..start_of(words.get(time)?)));
    Some(Header {
        command,
        thread: thread.unwrap_or_default().trim(),
        nanos: time.and_then(|time| nanos(words.get(time)?)),
        period,
        event: if name.is_empty() { NAMELESS } else { name },
        frame: rest.filter(|rest| frame(rest).is_some()),
    })
}

/// Parses the time of a sample, `6544038.708352:`.
fn nanos(time: &str) -> Option<i64> {
    let (seconds, fraction) = time.trim_end_matches(':').split_once('.')?;
    let scale = 10u32.pow(9u32.checked_sub(u32::try_from(fraction.len()).ok()?)?);
    let nanos = i64::from(fraction.parse::<u32>().ok()? * scale);
    Some(i64::from(seconds.parse::<u32>().ok()?) * 1_000_000_000 + nanos)
}

/// Returns whether the line is a source position like `  file.c:12`, which `-F +srcline` prints after a frame.
fn is_source_line(line: &str) -> bool {
    line.trim().rsplit_once(':').is_some_and(|(_, number)| number.bytes().all(|b| b.is_ascii_digit()))
}

/// Reads a line `address symbol+0xoffset (binary)`. A frame without a symbol is named `binary+0xaddress`.
fn frame(line: &str) -> Option<Frame<'_>> {
    let (address, rest) = line.trim().split_once(char::is_whitespace)?;
    let address = address.trim_start_matches("0x");
    if address.is_empty() || !address.bytes().all(|c| c.is_ascii_hexdigit()) {
        return None;
    }
    let (symbol, binary) = symbol_and_binary(rest);
    let unnamed = || format!("{}+0x{address}", file_name(binary).unwrap_or("unknown"));
    Some(named(symbol, binary).unwrap_or_else(|| Frame { name: unnamed().into(), binary: "" }))
}

/// Reads a line `symbol (binary)`, as printed without the address. A frame without a symbol is named after its binary.
fn frame_without_address(line: &str) -> Option<Frame<'_>> {
    let (symbol, binary) = symbol_and_binary(line);
    let unnamed = Frame { name: file_name(binary).unwrap_or(synthetic::UNKNOWN).into(), binary: "" };
    (!is_source_line(line)).then(|| named(symbol, binary).unwrap_or(unnamed))
}

/// Returns `None` if there is no symbol.
fn named<'a>(symbol: &'a str, binary: &'a str) -> Option<Frame<'a>> {
    // The symbols of a JIT compiler come from files whose names differ for each process.
    let is_binary = binary != "[unknown]" && !binary.ends_with(".map") && !binary.contains("/jitted-");
    (!symbol.is_empty()).then_some(Frame { name: symbol.into(), binary: if is_binary { binary } else { "" } })
}

fn file_name(path: &str) -> Option<&str> {
    path.rsplit('/').next().filter(|name| !name.is_empty())
}

/// Splits `symbol+0xoffset (/path/to/binary)`. Unknown parts are empty.
fn symbol_and_binary(text: &str) -> (&str, &str) {
    let text = text.trim();
    let (symbol, binary) = match start_of_last_brackets(text) {
        Some(start) => (text.get(..start).unwrap_or_default(), text.get(start + 1..text.len() - 1).unwrap_or_default()),
        None => (text, ""),
    };
    let symbol = without_offset(symbol.trim_end());
    let binary = without_offset(binary.strip_suffix(" (deleted)").unwrap_or(binary));
    (if symbol == "[unknown]" { "" } else { symbol }, binary)
}

/// The position of the bracket that the last character closes, if a space precedes it. Names and paths may have brackets
/// too, as in `f(int) (/bin/server (deleted))`.
fn start_of_last_brackets(text: &str) -> Option<usize> {
    let mut depth = 0usize;
    for (at, byte) in text.bytes().enumerate().rev().take_while(|_| text.ends_with(')')) {
        match byte {
            b')' => depth += 1,
            b'(' => depth = depth.saturating_sub(1),
            _ => continue,
        }
        if depth == 0 {
            return (at == 0 || text.as_bytes().get(at - 1) == Some(&b' ')).then_some(at);
        }
    }
    None
}

fn without_offset(name: &str) -> &str {
    match name.rsplit_once("+0x") {
        Some((name, offset)) if offset.bytes().all(|c| c.is_ascii_hexdigit()) => name,
        _ => name,
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    const TEXT: &str = "\
# captured on: Sat Nov 21 2026
my server 12688/12764 [003] 6544038.708352:     250000 cycles:u:
\t    7f2a1c01 std::sort(int*, int*)+0x12 (/usr/lib/libwork.so.1)
\t    00401136 main (/usr/bin/server)

swapper     0 [000]  12.5: cpu-clock:
        ffffffff8104f45a native_write_msr ([kernel.kallsyms])
            7f00 [unknown] (/usr/lib/libc.so.6)

my server 12688 [003] 6544039.0: cycles:u:
            401136 main+0x4 (/usr/bin/server)
              main.c:12
";

    /// The name of the event, and its stacks with their values.
    type Event = (String, Vec<(String, i64)>);

    fn events(text: &str) -> Result<Vec<Event>, Fault> {
        let events = super::events(text, &DecodeLimits::default(), &mut Notes::default(), |_| {
            |period: Option<i64>| period.unwrap_or(1)
        })?;
        Ok(events.into_iter().map(|event| (event.name, event.stacks.folded())).collect())
    }

    fn expected(name: &str, stacks: &[(&str, i64)]) -> (String, Vec<(String, i64)>) {
        (name.to_owned(), stacks.iter().map(|(stack, value)| (stack.to_string(), *value)).collect())
    }

    #[test]
    fn event_types_and_frame_names_are_read() {
        assert!(is_start(TEXT.as_bytes()));
        let of_cycles = [("my server;main", 1), ("my server;main;std::sort(int*, int*)", 250_000)];
        assert_eq!(
            events(TEXT).unwrap(),
            [
                expected("cycles:u", &of_cycles),
                expected("cpu-clock", &[("swapper;libc.so.6+0x7f00;native_write_msr", 1)]),
            ]
        );
    }

    #[test]
    fn named_frames_keep_their_binaries() {
        let text = "node 1 1.5: 7 cpu-clock:\n\t1 vfs_read ([kernel.kallsyms])\n\t2 read+0x4 (/lib/libc.so.6)\n\
                    \t3 Builtin:Call (/tmp/perf-1.map)\n\t4 [unknown] (/bin/node)\n";
        let ingested = crate::testing::ingest_text("svc", "perf", text).unwrap();
        assert_eq!(
            crate::testing::sources(&ingested.profiles[0]),
            ["node||0|", "node+0x4||0|", "Builtin:Call||0|", "read||0|/lib/libc.so.6", "vfs_read||0|[kernel.kallsyms]"]
        );
    }

    #[test]
    fn a_frame_may_be_on_the_line_of_the_event() {
        let text = "          server 12746  1540.466059:   10101010 cpu-clock:ppp:            401136 parse+0x51 (/usr/bin/server)\n\
                    \x20         server 12746  1540.476161:   10101010 cpu-clock:ppp:            402210 render+0x19 (/usr/bin/server)\n";
        let stacks = [("server;parse", 10_101_010), ("server;render", 10_101_010)];
        assert_eq!(events(text).unwrap(), [expected("cpu-clock:ppp", &stacks)]);
    }

    #[test]
    fn a_sample_in_which_the_text_ends_is_reported() {
        let whole = "x 1 1.5: 7 cpu-clock:\n\t1 work (x)\n\t2 main (x)";
        for (text, expected) in
            [(format!("{whole}\n\n{whole}"), (14, 0)), (format!("{whole}\n\n{whole}\n\t3 sta"), (7, 1))]
        {
            let ingested = crate::testing::ingest_text("svc", "perf", &text).unwrap();
            assert_eq!((crate::testing::sum(&ingested.profiles[0]), ingested.notes.samples_cut), expected);
        }
    }

    #[test]
    fn the_header_may_be_long() {
        assert!(is_start(format!("{}{TEXT}", "# cpu pmu capabilities: branches=32\n".repeat(500)).as_bytes()));
    }

    #[test]
    fn the_fields_of_a_frame_may_be_chosen() {
        for (line, name) in [
            ("401136 f(int, int)+0x51 (/usr/bin/server)", "f(int, int)"),
            ("401136 f(int)+0x51 (/usr/bin/server (deleted))", "f(int)"),
            ("401136 [unknown] (/memfd:doublemapper (deleted))", "memfd:doublemapper+0x401136"),
            ("401136 [unknown] (/usr/bin/server+0x1136)", "server+0x401136"),
            ("401136 f (/opt/My App (x86)/server)", "f"),
            ("401136 std::function<void (int)>::operator()", "std::function<void (int)>::operator()"),
            ("401136 (/usr/bin/server)", "server+0x401136"),
            ("401136 f", "f"),
        ] {
            assert_eq!(frame(line).unwrap().name, name, "{line}");
        }
        let text = "server 12 15.4: cycles: \n\t parse(int, int)\n\t [unknown]\n  main.c:3\n\t main (/bin/server)\n\n";
        assert_eq!(events(text).unwrap(), [expected("cycles", &[("server;main;[unknown];parse(int, int)", 1)])]);
    }

    #[test]
    fn times_may_be_missing() {
        let text = "server 15294 cpu-clock: \n\t  401136 leaf (/usr/bin/server)\n\t  401200 main (/usr/bin/server)\n\n\
                    server 15294 [001] 77 cycles: \n\t  401200 main (/usr/bin/server)\n";
        assert_eq!(
            events(text).unwrap(),
            [expected("cpu-clock", &[("server;main;leaf", 1)]), expected("cycles", &[("server;main", 77)])]
        );
    }

    #[test]
    fn commands_may_contain_numbers() {
        let frame = "\t  401200 main (/usr/bin/server)\n\n";
        for header in ["worker 12 15294 [001] 7.5: 77 cycles:", "worker 12 15294/15299 77 cycles:"] {
            assert_eq!(events(&format!("{header}\n{frame}")).unwrap(), [expected("cycles", &[("worker 12;main", 77)])]);
        }
    }

    #[test]
    fn records_are_no_samples_and_say_what_was_lost() {
        let text = "server 12 1.5: PERF_RECORD_COMM: server:12/12\nserver 12 1.5: 7 cycles:\n\t1 main (x)\n\n\
                    server 12 1.6: PERF_RECORD_LOST lost 12\nserver 12 1.7: PERF_RECORD_MMAP2 12/12: [0x1(0x2) @ 0]: r-xp /x\n";
        let mut notes = Notes::default();
        let events = super::events(text, &DecodeLimits::default(), &mut notes, |_| |_| 1).unwrap();
        assert_eq!(
            events.iter().map(|event| event.stacks.folded()).collect::<Vec<_>>(),
            [[("server;main".to_owned(), 1)]]
        );
        assert_eq!(notes.samples_lost, 12);
    }

    #[test]
    fn other_text_is_not_detected_and_an_invalid_line_is_reported() {
        for text in ["", "hello", "a;b 3\n", "# only a comment\n", "{}", "12.5: cycles:\n", "\t401136 main (x)\n"] {
            assert!(!is_start(text.as_bytes()), "{text:?}");
        }
        assert!(!is_start(b"started\nshop 12 1.5: warning: the disk is full\nstopped\n"));
        let fault = events(&format!("{TEXT}\n{}", "nonsense\n".repeat(10))).unwrap_err();
        assert!(fault.message.contains("line 23"), "{fault}");
        assert!(events("nonsense\n").is_err());
    }

    #[test]
    fn messages_of_perf_are_skipped_and_counted_wherever_they_are() {
        let first =
            "build id event received for /opt/sim: 8b3d33f3 [20]\n  size                             128\n".repeat(20);
        let message = "no symbols found in /usr/bin/dash, maybe install a debug package?\n";
        let event = "sim 42 100.5: 7 cpu-clock: \n\t  1234 work+0x14 (/opt/sim)\n";
        let caller = "\t  1100 main+0x20 (/opt/sim)\n\n";
        let text = [&first, event, caller, message, event, message, caller].concat();
        let ingested = crate::testing::ingest_text("svc", "", &text).unwrap();
        assert!(crate::testing::folded(&ingested.profiles[0]).ends_with(" sim;main;work 14"));
        assert_eq!(ingested.notes.lines_without_count, 42);
    }

    proptest! {
        #[test]
        fn no_text_panics(text in "([a-f0-9]{0,4}|[:.\\[\\]()+/ \t\n]|é|cycles:){0,40}") {
            let _ = events(&text);
        }
    }
}
