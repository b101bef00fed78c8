//! The queue between the threads that log and the one thread that writes, so that a log that is not read delays no
//! request.

use std::io::{self, Write};
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use parking_lot::{Condvar, Mutex};
use tracing_subscriber::fmt::MakeWriter;

/// Limit of queued bytes. The writer thread can hold as many again.
const MAX_QUEUED_BYTES: usize = 1 << 20;
/// A larger buffer is freed once it has been written.
const MAX_IDLE_BYTES: usize = 64 << 10;
/// The pause of the writer thread before it tries a terminal or pipe again that takes nothing without blocking.
const RETRY_AFTER: Duration = Duration::from_millis(20);

/// Lines dropped by the log of this process since it started. A static, as the log itself is global.
static DROPPED_LINES: AtomicU64 = AtomicU64::new(0);

/// Log lines that were dropped since the process started, because the log was not read or not writable.
pub fn dropped_lines() -> u64 {
    DROPPED_LINES.load(Ordering::Relaxed)
}

/// Takes whole lines without ever blocking on the output. Cheap to clone.
#[derive(Debug, Clone)]
pub(super) struct Queue(Arc<Shared>);

#[derive(Debug, Default)]
struct Shared {
    state: Mutex<State>,
    /// There is something to write, or the queue was closed.
    wake: Condvar,
    /// Everything queued has been written.
    idle: Condvar,
}

#[derive(Debug, Default)]
struct State {
    lines: Vec<u8>,
    /// Lines dropped since the writer thread last took the queue: all of them came after those in `lines`.
    dropped: u64,
    writing: bool,
    closed: bool,
}

impl Queue {
    pub(super) fn new() -> Self {
        Queue(Arc::default())
    }

    fn push(&self, line: &[u8]) {
        let mut state = self.0.state.lock();
        // After the first dropped line all are dropped until the writer takes the queue, so that the gap is in one place.
        if state.dropped > 0 || state.lines.len() + line.len() > MAX_QUEUED_BYTES {
            state.dropped += 1;
            DROPPED_LINES.fetch_add(1, Ordering::Relaxed);
            return;
        }
        state.lines.extend_from_slice(line);
        drop(state);
        self.0.wake.notify_one();
    }

    /// Writes what is queued until the queue is closed and empty. `notice` is the line that stands for dropped ones.
    pub(super) fn write_to(&self, mut out: impl Write, notice: impl Fn(u64) -> String) {
        let mut batch = Vec::new();
        while let Some(dropped) = self.take(&mut batch) {
            if dropped > 0 {
                batch.extend_from_slice(notice(dropped).as_bytes());
            }
            let written = write_all(&mut out, &batch);
            if written < batch.len() {
                let lost = batch[written..].iter().filter(|byte| **byte == b'\n').count();
                DROPPED_LINES.fetch_add(lost as u64, Ordering::Relaxed);
            }
            batch.clear();
            batch.shrink_to(MAX_IDLE_BYTES);
        }
    }

    /// Waits for lines and moves them to `batch`; returns how many were dropped after them. `None`: the queue is closed.
    fn take(&self, batch: &mut Vec<u8>) -> Option<u64> {
        let mut state = self.0.state.lock();
        state.writing = false;
        while state.lines.is_empty() && state.dropped == 0 {
            self.0.idle.notify_all();
            if state.closed {
                return None;
            }
            self.0.wake.wait(&mut state);
        }
        state.writing = true;
        std::mem::swap(&mut state.lines, batch);
        Some(std::mem::take(&mut state.dropped))
    }

    /// Ends the writer thread once everything is written; waits for that, but no longer than `max_wait`.
    pub(super) fn close(&self, max_wait: Duration) {
        let mut state = self.0.state.lock();
        state.closed = true;
        self.0.wake.notify_one();
        let unfinished = |state: &mut State| state.writing || !state.lines.is_empty() || state.dropped > 0;
        self.0.idle.wait_while_for(&mut state, unfinished, max_wait);
    }
}

impl<'a> MakeWriter<'a> for Queue {
    type Writer = Queue;

    fn make_writer(&'a self) -> Queue {
        self.clone()
    }
}

/// Each call is one whole line: that is how events are written.
impl Write for Queue {
    fn write(&mut self, line: &[u8]) -> io::Result<usize> {
        self.push(line);
        Ok(line.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

/// Returns how many bytes were written before an error that waiting does not repair.
fn write_all(out: &mut impl Write, bytes: &[u8]) -> usize {
    let mut written = 0;
    while written < bytes.len() {
        match out.write(&bytes[written..]) {
            Ok(0) => break,
            Ok(n) => written += n,
            Err(e) if e.kind() == io::ErrorKind::Interrupted => {}
            Err(e) if e.kind() == io::ErrorKind::WouldBlock => std::thread::sleep(RETRY_AFTER),
            Err(_) => break,
        }
    }
    written
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::sync::mpsc::{Receiver, Sender, channel};

    const LATE: Duration = Duration::from_secs(60);

    /// An output that takes a write only when it is told to, and says what it took.
    struct Slow {
        go: Receiver<()>,
        took: Sender<String>,
    }

    impl Write for Slow {
        fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
            self.go.recv().map_err(|_| io::ErrorKind::BrokenPipe)?;
            let _ = self.took.send(String::from_utf8_lossy(bytes).into_owned());
            Ok(bytes.len())
        }

        fn flush(&mut self) -> io::Result<()> {
            Ok(())
        }
    }

    #[test]
    fn an_output_that_takes_nothing_blocks_nobody_and_the_gap_is_told_where_it_is() {
        let queue = Queue::new();
        let ((go, gone), (sender, took)) = (channel(), channel());
        let writer = {
            let queue = queue.clone();
            std::thread::spawn(move || queue.write_to(Slow { go: gone, took: sender }, |n| format!("dropped {n}\n")))
        };
        queue.push(b"first\n");
        // The writer thread holds the first line now, and waits for its output.
        while !queue.0.state.lock().writing {
            std::thread::yield_now();
        }
        let long = [b"x".repeat(MAX_QUEUED_BYTES / 4 - 1), b"\n".to_vec()].concat();
        (0..10).for_each(|_| queue.push(&long));
        queue.push(b"also dropped\n");
        assert_eq!(queue.0.state.lock().dropped, 7);
        assert!(dropped_lines() >= 7);
        go.send(()).unwrap();
        assert_eq!(took.recv_timeout(LATE).unwrap(), "first\n");
        go.send(()).unwrap();
        let batch = took.recv_timeout(LATE).unwrap();
        assert_eq!(batch.len(), MAX_QUEUED_BYTES + "dropped 7\n".len());
        assert!(batch.ends_with("x\ndropped 7\n"));
        queue.push(b"last\n");
        go.send(()).unwrap();
        assert_eq!(took.recv_timeout(LATE).unwrap(), "last\n");
        queue.close(LATE);
        writer.join().unwrap();
    }

    #[test]
    fn closing_waits_for_the_last_line_but_not_for_ever() {
        let queue = Queue::new();
        let ((go, gone), (sender, took)) = (channel(), channel());
        let slow = Slow { go: gone, took: sender };
        let writer = {
            let queue = queue.clone();
            std::thread::spawn(move || queue.write_to(slow, |_| String::new()))
        };
        queue.push(b"last\n");
        queue.close(Duration::from_millis(1));
        assert!(took.try_recv().is_err(), "nothing was written, and closing came back");
        go.send(()).unwrap();
        queue.close(LATE);
        assert_eq!(took.recv_timeout(LATE).unwrap(), "last\n");
        writer.join().unwrap();
    }
}
