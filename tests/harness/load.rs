//! Pushes profiles in the background, records which ones are acknowledged, and compares them with query results.

use std::collections::BTreeMap;
use std::sync::atomic::{AtomicBool, AtomicI64, Ordering};
use std::sync::{Arc, Mutex, MutexGuard};
use std::thread::{self, JoinHandle};
use std::time::Duration;

use flamestore_clock::{Clock, SystemClock};

use crate::client::{Client, folded};
use crate::until;

const PUSHERS: usize = 4;
/// Delay between the queries of a watcher.
const WATCH_PAUSE: Duration = Duration::from_millis(300);
/// Value of one sample of folded stacks at the default rate of 100 Hz.
const NANOS_PER_SAMPLE: i64 = 10_000_000;
/// All pushed values, by function name. Each push has a unique function name.
#[derive(Default)]
struct Sent {
    /// Pushes with status 200.
    acknowledged: BTreeMap<String, i64>,
    /// Pushes without a response or with status 503. They are stored once or not at all.
    unacknowledged: BTreeMap<String, i64>,
}

/// All profiles pushed to a server or cluster, across restarts.
pub struct Load {
    sent: Arc<Mutex<Sent>>,
    serial: Arc<AtomicI64>,
    start: i64,
}

/// Background pushes. [`Running::end`] stops them.
pub struct Running {
    stop: Arc<AtomicBool>,
    pushers: Vec<JoinHandle<()>>,
}

impl Load {
    #[expect(clippy::new_without_default, reason = "the start time is not a default value")]
    pub fn new() -> Load {
        Load { sent: Arc::default(), serial: Arc::new(AtomicI64::new(1)), start: now() }
    }

    /// Starts pushing to the servers, without a pause.
    pub fn run(&self, clients: &[Client]) -> Running {
        self.run_with(clients, Duration::ZERO)
    }

    /// Like [`Load::run`], with a pause after each push.
    pub fn run_with(&self, clients: &[Client], pause: Duration) -> Running {
        let stop = Arc::new(AtomicBool::new(false));
        let pusher = |client: &Client| {
            let (client, sent, serial, stop) = (client.clone(), self.sent.clone(), self.serial.clone(), stop.clone());
            thread::spawn(move || push_until(&client, &sent, &serial, &stop, pause))
        };
        Running { pushers: clients.iter().cycle().take(PUSHERS).map(pusher).collect(), stop }
    }

    pub fn acknowledged(&self) -> usize {
        self.sent().acknowledged.len()
    }

    /// Returns the number of pushes without a response or with status 503.
    pub fn refused(&self) -> usize {
        self.sent().unacknowledged.len()
    }

    /// Waits until more than `pushes` pushes are acknowledged.
    pub fn exceeds(&self, pushes: usize) {
        until("an acknowledged push", || (self.acknowledged() > pushes).then_some(()).ok_or_else(String::new));
    }

    /// Checks that a query returns every acknowledged push exactly once, and every other push at most once.
    #[track_caller]
    pub fn compare(&self, client: &Client, when: &str) {
        if let Err(why) = self.check(client) {
            panic!("{when}: {why}");
        }
    }

    /// Like [`Load::compare`], but returns an error instead of panicking. Stop the pushes before.
    pub fn check(&self, client: &Client) -> Result<(), String> {
        let sent = self.sent();
        let flame = client.whole_cpu(r#"{service_name="crash"}"#, self.start - 1, now() + 1)?;
        let mut expected = sent.acknowledged.clone();
        for (name, value) in &sent.unacknowledged {
            match flame.self_values.get(name) {
                Some(answered) if answered != value => {
                    return Err(format!("unacknowledged push {name} has the value {answered} instead of {value}"));
                }
                Some(_) => drop(expected.insert(name.clone(), *value)),
                None => {}
            }
        }
        for (name, value) in &expected {
            let answered = flame.self_values.get(name);
            if answered != Some(value) {
                return Err(format!("push {name} was acknowledged with {value}, but queries return {answered:?}"));
            }
        }
        let (total, count) = (expected.values().sum::<i64>(), expected.len());
        if (flame.total, flame.self_values.len()) != (total, count) {
            return Err(format!(
                "total {} of {} functions instead of {total} of {count}",
                flame.total,
                flame.self_values.len()
            ));
        }
        Ok(())
    }

    /// Starts queries that run while others push. [`Watching::end`] stops them. Each response must have the correct
    /// value of every push that it contains. If it is not partial, it must contain every push that was acknowledged
    /// before the query.
    pub fn watch(&self, clients: &[Client]) -> Watching {
        let stop = Arc::new(AtomicBool::new(false));
        let watcher = |client: &Client| {
            let (client, sent, stop, start) = (client.clone(), self.sent.clone(), stop.clone(), self.start);
            thread::spawn(move || {
                let mut answers = 0;
                while !stop.load(Ordering::Relaxed) {
                    answers += usize::from(check_response(&client, &sent, start));
                    thread::sleep(WATCH_PAUSE);
                }
                answers
            })
        };
        Watching { watchers: clients.iter().map(watcher).collect(), stop }
    }

    fn sent(&self) -> MutexGuard<'_, Sent> {
        self.sent.lock().expect("no pusher failed")
    }
}

/// Background queries. [`Watching::end`] stops them.
pub struct Watching {
    stop: Arc<AtomicBool>,
    watchers: Vec<JoinHandle<usize>>,
}

impl Watching {
    /// Returns the number of responses. Panics if one of them was wrong.
    #[track_caller]
    pub fn end(self) -> usize {
        self.stop.store(true, Ordering::Relaxed);
        self.watchers.into_iter().map(|watcher| watcher.join().expect("every response is correct")).sum()
    }
}

impl Running {
    /// Stops the pushes. Stop the server first, so that pushes in progress end.
    pub fn end(self) {
        self.stop.store(true, Ordering::Relaxed);
        for pusher in self.pushers {
            pusher.join().expect("a pusher");
        }
    }
}

fn now() -> i64 {
    SystemClock::default().now_nanos() / 1_000_000_000
}

/// Returns the number of samples of push `n`.
fn count_of(n: i64) -> i64 {
    n % 97 + 1
}

/// Runs a query and checks the response. Returns false if the query failed.
fn check_response(client: &Client, sent: &Mutex<Sent>, start: i64) -> bool {
    let before = sent.lock().expect("no pusher failed").acknowledged.clone();
    let Ok((flame, missing)) = client.found_cpu(r#"{service_name="crash"}"#, start - 1, now() + 1) else {
        return false;
    };
    for (name, value) in &flame.self_values {
        let n: i64 = name.trim_start_matches("fn").parse().expect("the function name of a push");
        assert_eq!(*value, count_of(n) * NANOS_PER_SAMPLE, "{name}, in a response without {missing:?}");
    }
    if missing.is_none() {
        let lost: Vec<_> = before.keys().filter(|name| !flame.self_values.contains_key(*name)).collect();
        assert!(lost.is_empty(), "a complete response has no {lost:?}");
    }
    true
}

fn push_until(client: &Client, sent: &Mutex<Sent>, serial: &AtomicI64, stop: &AtomicBool, pause: Duration) {
    while !stop.load(Ordering::Relaxed) {
        let n = serial.fetch_add(1, Ordering::Relaxed);
        let name = format!("fn{n}");
        let count = count_of(n);
        // All pushes have the same labels and many have the same timestamp. The server must not merge them.
        let reply = client.push_folded("crash", now(), &folded(&["main", "work", &name], count));
        let mut sent = sent.lock().expect("no pusher failed");
        match reply {
            Ok((200, _)) => sent.acknowledged.insert(name, count * NANOS_PER_SAMPLE),
            Ok((503, _)) | Err(_) => sent.unacknowledged.insert(name, count * NANOS_PER_SAMPLE),
            Ok(other) => panic!("push {n}: {other:?}"),
        };
        drop(sent);
        thread::sleep(pause);
    }
}
