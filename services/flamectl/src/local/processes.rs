//! Gives merged files their labels and times. Successive files of a Go process become one series, so that the server counts their
//! allocations once, and does not add up their live heaps or goroutines.

use flamestore_model::senders::INTERVAL_LABEL;

use crate::push::LocalFile;

/// The time for which a single profile without a duration stands in a query.
const LONE_PROFILE_MS: i64 = 15_000;
/// Queries take no interval from profiles that follow each other much faster.
const MIN_STEP_MS: i64 = 1000;

/// The place of a file in the private server.
pub(super) struct Placed<'a> {
    pub(super) file: &'a LocalFile,
    pub(super) labels: Vec<(String, String)>,
    /// From the start of the first file.
    pub(super) offset_ms: i64,
}

/// Returns the files in the order of their pushes. Those of each process are spread over the same time, so that processes add up.
pub(super) fn place(files: &[LocalFile]) -> Vec<Placed<'_>> {
    let processes = by_process(files);
    let most_files = processes.iter().map(Vec::len).max().unwrap_or(0);
    let span_ms = LONE_PROFILE_MS.max(most_files as i64 * MIN_STEP_MS);
    let mut placed = Vec::new();
    for (number, process) in processes.iter().enumerate() {
        let mut labels = Vec::new();
        if files.len() > 1 {
            // Without it, equal files would count as one and its retry.
            labels.push(("file".to_owned(), format!("{}: {}", number + 1, process[0].base_name())));
        }
        if span_ms > LONE_PROFILE_MS && process.len() == 1 && process[0].snapshot_nanos().is_some() {
            labels.push((INTERVAL_LABEL.to_owned(), format!("{span_ms}ms")));
        }
        for (at, &file) in process.iter().enumerate() {
            placed.push(Placed { file, labels: labels.clone(), offset_ms: span_ms * at as i64 / process.len() as i64 });
        }
    }
    placed
}

/// Returns the files of each process, the oldest first.
fn by_process(files: &[LocalFile]) -> Vec<Vec<&LocalFile>> {
    let mut by_time = Vec::from_iter(files);
    by_time.sort_by_key(|file| file.snapshot_nanos());
    let mut processes: Vec<Vec<&LocalFile>> = Vec::new();
    for file in by_time {
        match processes.iter().position(|process| process.last().is_some_and(|last| file.continues(last))) {
            Some(at) => processes[at].push(file),
            None => processes.push(vec![file]),
        }
    }
    processes
}
