//! The profiles of a target that the server has not acknowledged yet.

use std::collections::VecDeque;
use std::io::Write;
use std::sync::Arc;
use std::time::Duration;

use flamestore_clock::Rng;
use flamestore_model::labels::names;
use flate2::Compression;
use flate2::write::GzEncoder;
use parking_lot::{Condvar, Mutex};

use crate::stacks::Stacks;
use crate::status::Board;

const MAX_BYTES: usize = 8 << 20;
/// The memory of a profile besides its file.
const PROFILE_BYTES: usize = 1024;
const FIRST_WAIT: Duration = Duration::from_millis(250);
const MAX_WAIT: Duration = Duration::from_secs(15);
/// After the recording has ended, this many attempts may fail.
const LAST_ATTEMPTS: u32 = 4;

#[derive(Debug, Clone)]
pub struct Recorded {
    /// The same in each attempt, so that the server counts the profile once.
    pub id: String,
    pub labels: Vec<(String, String)>,
    /// Compressed with gzip.
    pub pprof: Vec<u8>,
}

impl Recorded {
    /// Returns `None` for an empty profile.
    pub(crate) fn of<'a>(
        stacks: &Stacks,
        labels: impl Iterator<Item = (&'a str, &'a str)>,
        rng: &dyn Rng,
    ) -> Option<Self> {
        if stacks.is_empty() {
            return None;
        }
        let labels = labels.chain([(names::DELTA, "false")]).filter(|(_, value)| !value.is_empty());
        let mut gzip = GzEncoder::new(Vec::new(), Compression::fast());
        // A write to memory cannot fail.
        let pprof = gzip.write_all(&stacks.encode()).and_then(|()| gzip.finish()).ok()?;
        Some(Recorded {
            id: format!("{:032x}", rng.next_u128()),
            labels: labels.map(|(name, value)| (name.to_owned(), value.to_owned())).collect(),
            pprof,
        })
    }

    pub fn bytes(&self) -> usize {
        self.pprof.len() + PROFILE_BYTES
    }
}

#[derive(Debug)]
pub struct Refusal {
    pub message: String,
    /// Whether the same push may succeed later.
    pub is_temporary: bool,
}

/// The pauses between the attempts to push a profile.
pub struct PushPauses(Duration);

impl Default for PushPauses {
    fn default() -> Self {
        PushPauses(FIRST_WAIT)
    }
}

impl PushPauses {
    /// Recorders that have lost the same server must not return together, so the pause is partly random.
    pub fn next(&mut self, rng: &dyn Rng) -> Duration {
        let longest = self.0;
        self.0 = (longest * 2).min(MAX_WAIT);
        longest / 2 + longest * (rng.next_u64() % 500) as u32 / 1000
    }
}

/// Stores one profile. It may block.
pub type Sink = Box<dyn FnMut(&Recorded) -> Result<(), Refusal> + Send>;

type Keeper = Box<dyn Fn(&Recorded) + Send>;

#[derive(Default)]
pub(crate) struct Backlog {
    queue: Mutex<Queue>,
    changed: Condvar,
}

#[derive(Default)]
struct Queue {
    /// The first one is being pushed.
    profiles: VecDeque<Arc<Recorded>>,
    bytes: usize,
    is_closed: bool,
    /// Gets each profile that is given up.
    keep_dropped: Option<Keeper>,
}

impl Queue {
    fn remove(&mut self, at: usize) -> u64 {
        self.profiles.remove(at).map_or(0, |profile| {
            self.bytes -= profile.bytes();
            1
        })
    }

    fn give_up(&mut self, at: usize) -> u64 {
        if let (Some(keep), Some(profile)) = (&self.keep_dropped, self.profiles.get(at)) {
            keep(profile);
        }
        self.remove(at)
    }

    fn clear(&mut self) -> u64 {
        (0..self.profiles.len()).map(|_| self.give_up(0)).sum()
    }
}

impl Backlog {
    pub(crate) fn keep_dropped(&self, keep: Keeper) {
        self.queue.lock().keep_dropped = Some(keep);
    }

    /// Drops the oldest waiting profiles if there is no room.
    pub(crate) fn add(&self, profile: Recorded, board: &Board) {
        let mut queue = self.queue.lock();
        while queue.bytes + profile.bytes() > MAX_BYTES && queue.profiles.len() > 1 {
            board.count(0, queue.give_up(1));
        }
        queue.bytes += profile.bytes();
        queue.profiles.push_back(Arc::new(profile));
        self.changed.notify_all();
    }

    /// Pushes the profiles in order, until the backlog is closed and empty.
    pub(crate) fn send(&self, mut sink: Sink, board: &Board, rng: &dyn Rng) {
        let mut pauses = PushPauses::default();
        let mut attempts_left = LAST_ATTEMPTS;
        while let Some(profile) = self.first() {
            let outcome = sink(&profile);
            board.report_push(outcome.as_ref().err());
            let mut queue = self.queue.lock();
            match outcome {
                Ok(()) => {
                    board.count(queue.remove(0), 0);
                    pauses = PushPauses::default();
                }
                Err(refusal) if !refusal.is_temporary => board.count(0, queue.give_up(0)),
                Err(_) if queue.is_closed && attempts_left == 1 => board.count(0, queue.clear()),
                Err(_) if queue.is_closed => {
                    attempts_left -= 1;
                    self.changed.wait_for(&mut queue, FIRST_WAIT * (1 << (LAST_ATTEMPTS - attempts_left - 1)));
                }
                Err(_) => {
                    self.changed.wait_while_for(&mut queue, |queue| !queue.is_closed, pauses.next(rng));
                }
            }
            self.changed.notify_all();
        }
    }

    fn first(&self) -> Option<Arc<Recorded>> {
        let mut queue = self.queue.lock();
        self.changed.wait_while(&mut queue, |queue| queue.profiles.is_empty() && !queue.is_closed);
        queue.profiles.front().cloned()
    }

    /// Waits until everything is pushed, and drops what remains after `patience`.
    pub(crate) fn close(&self, patience: Duration, board: &Board) {
        let mut queue = self.queue.lock();
        queue.is_closed = true;
        self.changed.notify_all();
        self.changed.wait_while_for(&mut queue, |queue| !queue.profiles.is_empty(), patience);
        board.count(0, queue.clear());
    }
}

#[cfg(test)]
mod tests {
    use std::sync::mpsc;

    use flamestore_clock::SeededRng;

    use super::*;

    /// Adds profiles of 1 MiB while the server is away, and returns the ids of all attempts.
    fn attempts(count: usize, answer: fn(usize) -> Result<(), bool>) -> (Vec<usize>, u64, u64) {
        let backlog = Backlog::default();
        let board = Board::new(|_| {});
        for id in 0..count {
            let pprof = vec![0; (1 << 20) - PROFILE_BYTES];
            backlog.add(Recorded { id: id.to_string(), labels: Vec::new(), pprof }, &board);
        }
        backlog.queue.lock().is_closed = true;
        let (ids, seen) = mpsc::channel();
        let mut attempt = 0;
        let sink = move |profile: &Recorded| {
            ids.send(profile.id.parse().unwrap()).unwrap();
            attempt += 1;
            answer(attempt).map_err(|is_temporary| Refusal { message: "no".into(), is_temporary })
        };
        backlog.send(Box::new(sink), &board, &SeededRng::new(1));
        (seen.iter().collect(), board.status().pushed, board.status().dropped)
    }

    #[test]
    fn a_full_backlog_drops_the_oldest_waiting_profiles_and_counts_them() {
        assert_eq!(attempts(11, |_| Ok(())), (vec![0, 4, 5, 6, 7, 8, 9, 10], 8, 3));
    }

    #[test]
    fn only_a_temporary_refusal_is_repeated_and_with_the_same_id() {
        let answer = |attempt| if attempt < 3 { Err(attempt == 1) } else { Ok(()) };
        assert_eq!(attempts(2, answer), (vec![0, 0, 1], 1, 1));
    }

    #[test]
    fn a_closed_backlog_gives_up() {
        assert_eq!(attempts(3, |_| Err(true)), (vec![0; 4], 0, 3));
    }
}
