//! The text of Austin, a sampler for Python. It looks like folded text, but its numbers are not counts of samples.
//!
//! | `# mode:` | after the stack |
//! |---|---|
//! | `wall`, or no header | microseconds |
//! | `cpu` | microseconds in which the thread was not idle |
//! | `memory` | the change of resident memory in bytes |
//! | `full` | `microseconds,idle,bytes`; before version 3, `microseconds allocated released` |

use flamestore_model::Fault;
use flamestore_model::time::MICROSECOND_NANOS;

use crate::ingest::{Lasted, Upload};
use crate::ingested::Ingested;
use crate::stacks::Stacks;
use crate::suffix::{self, TreeType};

/// Returns whether text starts with Austin's header, or with its frames for process and thread.
pub(crate) fn is_start(text: &[u8]) -> bool {
    let lines = || text.split(|b| *b == b'\n').map(<[u8]>::trim_ascii).filter(|line| !line.is_empty());
    let has = |key: &[u8]| lines().take_while(|line| line.starts_with(b"#")).any(|line| line.starts_with(key));
    let first = lines().find(|line| !line.starts_with(b"#")).unwrap_or_default();
    let mut frames = first.split(|b| matches!(b, b';' | b' '));
    let mut is_id = |letter: &[u8]| {
        let id = frames.next().and_then(|frame| frame.strip_prefix(letter)).unwrap_or_default();
        id.iter().any(u8::is_ascii_digit) && id.iter().all(|b| b.is_ascii_hexdigit() || matches!(b, b':' | b'x'))
    };
    has(b"# austin:") && has(b"# mode:") || is_id(b"P") && is_id(b"T")
}

/// Reads the samples. The type in the application name applies if it fits their unit and the file has only one value.
///
/// Errors: `Unprocessable` for an unknown mode.
pub(crate) fn read(upload: &Upload<'_>, text: &[u8], out: &mut Ingested) -> Result<(), Fault> {
    let text = String::from_utf8_lossy(text);
    let header = |key: &str| text.lines().find_map(|line| line.strip_prefix(key)).map(str::trim);
    let mode = header("# mode:");
    let named = upload.named_type();
    let [mut wall, mut cpu, mut allocated] = [(); 3].map(|()| Stacks::new(&upload.caps, 1));
    let is_memory = match mode {
        Some("wall" | "cpu" | "full") => false,
        Some("memory") => true,
        None => named.is_some_and(|named| named.sample_unit == "bytes"),
        Some(other) => {
            let shown: String = other.chars().take(40).collect();
            return Err(Fault::unprocessable(format!("Austin: the mode {shown:?} is not wall, cpu, memory or full")));
        }
    };
    let (mut is_full, mut frames) = (false, Vec::new());
    for line in text.lines().map(str::trim).filter(|line| !line.is_empty() && !line.starts_with('#')) {
        let Some((stack, metrics)) = split(line) else {
            out.notes.lines_without_count += 1;
            continue;
        };
        frames.clear();
        frames.extend(stack.split(';').map(str::as_bytes));
        let add = |stacks: &mut Stacks, value: i64| {
            if value > 0 {
                let node = stacks.stack(frames.iter().copied());
                stacks.add(node, value);
            }
        };
        match metrics {
            // A negative change is released memory, which is no allocation.
            Metrics::One(bytes) if is_memory => add(&mut allocated, bytes),
            Metrics::One(micros) if mode == Some("cpu") => add(&mut cpu, micros.saturating_mul(MICROSECOND_NANOS)),
            Metrics::One(micros) => add(&mut wall, micros.saturating_mul(MICROSECOND_NANOS)),
            Metrics::Full { micros, is_running, bytes } => {
                is_full = true;
                let nanos = micros.saturating_mul(MICROSECOND_NANOS);
                add(&mut wall, nanos);
                add(&mut cpu, if is_running { nanos } else { 0 });
                add(&mut allocated, bytes);
            }
        }
    }
    let micros = header("# duration:").and_then(|micros| micros.parse::<i64>().ok()).unwrap_or(0);
    let lasted = Lasted::Exactly(micros.saturating_mul(MICROSECOND_NANOS));
    for (stacks, own) in [
        (wall, suffix::wall(upload.period_nanos)),
        (cpu, suffix::cpu(upload.period_nanos)),
        (allocated, suffix::plain("memory", "alloc_space", "bytes")),
    ] {
        let fits = |named: &TreeType| !is_full && named.sample_unit == own.sample_unit;
        let tree_type = named.filter(fits).unwrap_or(own);
        let labels = upload.labels_with_service(tree_type.name, upload.service());
        upload.push_tree(&stacks, tree_type, labels, lasted, out)?;
    }
    Ok(())
}

enum Metrics {
    One(i64),
    Full { micros: i64, is_running: bool, bytes: i64 },
}

/// Splits a line into its stack and its numbers.
fn split(line: &str) -> Option<(&str, Metrics)> {
    fn last_number(text: &str, separator: char) -> Option<(&str, i64)> {
        let (before, number) = text.rsplit_once(separator)?;
        Some((before, number.parse().ok()?))
    }
    if let Some((rest, bytes)) = last_number(line, ',') {
        let (rest, idle) = last_number(rest, ',')?;
        let (stack, micros) = last_number(rest, ' ')?;
        return Some((stack, Metrics::Full { micros, is_running: idle == 0, bytes }));
    }
    let (stack, last) = last_number(line, ' ')?;
    Some(match last_number(stack, ' ').and_then(|(rest, bytes)| Some((last_number(rest, ' ')?, bytes))) {
        Some(((stack, micros), bytes)) => (stack, Metrics::Full { micros, is_running: false, bytes }),
        None => (stack, Metrics::One(last)),
    })
}

#[cfg(test)]
mod tests {
    use crate::testing::{duration, folded, ingest_text};

    const WALL: &str = "svc wall:wall:nanoseconds:cpu:nanoseconds";
    const CPU: &str = "svc process_cpu:cpu:nanoseconds:cpu:nanoseconds";
    const ALLOCATED: &str = "svc memory:alloc_space:bytes::";

    fn read(name: &str, mode: &str, lines: &str) -> Vec<String> {
        let head = if mode.is_empty() { String::new() } else { format!("# austin: 3.6.0\n# mode: {mode}\n\n") };
        ingest_text(name, "", &format!("{head}{lines}")).unwrap().profiles.iter().map(folded).collect()
    }

    #[test]
    fn the_mode_decides_what_the_numbers_are() {
        let times = "P7;T0:9;a.py:f:1 150\nP7;T0:9;a.py:f:1 100\n";
        assert_eq!(read("svc", "wall", times), [format!("{WALL} P7;T0:9;a.py:f:1 250000")]);
        assert_eq!(read("svc", "cpu", times), [format!("{CPU} P7;T0:9;a.py:f:1 250000")]);
        assert_eq!(read("svc.cpu", "wall", times), [format!("{CPU} P7;T0:9;a.py:f:1 250000")]);
        assert_eq!(read("svc.cpu", "memory", "P7;T9;f 4096\nP7;T9;g -4096\n"), [format!("{ALLOCATED} P7;T9;f 4096")]);
        assert_eq!(
            read("svc.cpu", "full", "P7;T9;f 100,0,4096\nP7;T9;f 200,1,-8\n"),
            [format!("{WALL} P7;T9;f 300000"), format!("{CPU} P7;T9;f 100000"), format!("{ALLOCATED} P7;T9;f 4096")]
        );
        assert!(ingest_text("svc", "", "# austin: 9\n# mode: gpu\nP1;T1 5").unwrap_err().message.contains("\"gpu\""));
    }

    #[test]
    fn older_versions_have_no_header() {
        assert_eq!(read("svc", "", "P7;T7f0a;f (a.py);L3 150\n"), [format!("{WALL} P7;T7f0a;f (a.py);L3 150000")]);
        assert_eq!(read("svc.alloc_space", "", "P7;T9;f 150\n"), [format!("{ALLOCATED} P7;T9;f 150")]);
        let full = [format!("{WALL} P7;T9;f 150000"), format!("{ALLOCATED} P7;T9;f 64")];
        assert_eq!(read("svc", "", "P7;T9;f 150 64 0\n"), full);
        assert_eq!(read("svc", "", "Pad;Tab 3\n"), [format!("{CPU} Pad;Tab 30000000")]);
    }

    #[test]
    fn the_last_lines_have_the_duration() {
        let ingested = ingest_text("svc", "folded", "P7;T9;f 150\nP7;T9;g\n\n# duration: 2500000\n").unwrap();
        assert_eq!((duration(&ingested.profiles[0]), ingested.notes.lines_without_count), (2_500_000_000, 1));
    }
}
