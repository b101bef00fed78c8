//! Passes on the output of a benchmark tool, and reads the times of its iterations from it.

use std::io::{self, Read, Write};
use std::process::ChildStdout;
use std::sync::{Arc, Mutex, PoisonError};
use std::thread::{self, JoinHandle};

use flamestore_report::runs::RunKind;

use super::{HELPERS_END, POLL};
use crate::harness;
use crate::run_note::RunNote;

/// At least this much of the end of the output is kept.
const KEPT_BYTES: usize = 4 << 20;
const CHUNK_BYTES: usize = 64 << 10;
const NAMES_OF_BENCHMARKS: [&str; 3] = ["bench", "jmh", "pytest"];

/// Other commands keep their own output, which may be a terminal.
pub(super) fn may_be_benchmark(command: &[String]) -> bool {
    let words = command.iter().flat_map(|word| word.split_whitespace());
    let mut names = words.filter_map(|word| word.rsplit('/').next()).map(str::to_lowercase);
    names.any(|name| NAMES_OF_BENCHMARKS.iter().any(|part| name.contains(part)))
}

pub(super) struct Printed {
    /// It is locked while a chunk is passed on.
    kept: Arc<Mutex<Vec<u8>>>,
    copying: JoinHandle<io::Result<()>>,
}

impl Printed {
    pub(super) fn pass_on(output: ChildStdout) -> Printed {
        let kept = Arc::new(Mutex::new(Vec::new()));
        let own = kept.clone();
        Printed { kept, copying: thread::spawn(move || copy(output, &own)) }
    }

    /// Waits for the end of the output, unless a process in the background keeps it open.
    pub(super) fn add_to(self, note: &mut RunNote) {
        let lock = || self.kept.lock().unwrap_or_else(PoisonError::into_inner);
        for _ in 0..HELPERS_END.as_millis() / POLL.as_millis() {
            if self.copying.is_finished() {
                break;
            }
            // A slow reader of the output must get all of it.
            drop(lock());
            thread::sleep(POLL);
        }
        let output = String::from_utf8_lossy(&lock()).into_owned();
        let benchmarks = harness::read(&output);
        if note.kind == RunKind::Whole && benchmarks.is_empty() && harness::line_with_speed(&output).is_some() {
            note.kind = RunKind::FixedTime;
        }
        note.iteration_nanos =
            benchmarks.into_iter().filter(|one| one.nanos.is_finite()).map(|one| (one.name, one.nanos)).collect();
    }
}

/// After an error, the command finds its output closed, as it would without flamectl.
fn copy(mut output: ChildStdout, kept: &Mutex<Vec<u8>>) -> io::Result<()> {
    let mut buffer = vec![0; CHUNK_BYTES];
    loop {
        let length = match output.read(&mut buffer) {
            Ok(0) => return Ok(()),
            Err(error) if error.kind() == io::ErrorKind::Interrupted => continue,
            length => length?,
        };
        let mut kept = kept.lock().unwrap_or_else(PoisonError::into_inner);
        if kept.len() > 2 * KEPT_BYTES {
            kept.drain(..KEPT_BYTES);
        }
        kept.extend_from_slice(&buffer[..length]);
        let mut out = io::stdout().lock();
        out.write_all(&buffer[..length])?;
        out.flush()?;
    }
}
