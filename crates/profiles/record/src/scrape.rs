//! Scrapes the endpoints of Go's `net/http/pprof`.

use std::collections::HashMap;
use std::sync::mpsc::{self, RecvTimeoutError};
use std::time::Duration;

use flamestore_model::labels::names;
use http::{StatusCode, Uri};

use crate::problem::{Problem, Reason};
use crate::recorder::{Recording, spawn};
use crate::stacks::{MAX_PPROF_BYTES, Stacks};
use crate::status::Reporter;
use crate::target::{ProfileKind, address};

/// The time for an answer, after that of the measurement.
const TIMEOUT: Duration = Duration::from_secs(15);
/// The same after the recording has been stopped.
const LAST_TIMEOUT: Duration = Duration::from_secs(3);
const POLL: Duration = Duration::from_millis(100);
/// A service that is away is tried this often, so that little of its next process is missed.
const RETRY: Duration = Duration::from_secs(1);
/// The profiles that describe a moment, with their endpoints and the function that enables them.
const SNAPSHOTS: [(ProfileKind, &str, &str); 4] = [
    (ProfileKind::Memory, "heap", ""),
    (ProfileKind::Goroutines, "goroutine", ""),
    (ProfileKind::Mutex, "mutex", "runtime.SetMutexProfileFraction"),
    (ProfileKind::Block, "block", "runtime.SetBlockProfileRate"),
];

/// Gets a URL within a time. It may stop reading when the body is longer than the given bytes. The error must not repeat the URL.
pub type Fetch = Box<dyn Fn(&str, Duration, usize) -> Result<(StatusCode, Vec<u8>), String> + Send + Sync>;

struct Scraper<'a> {
    recording: &'a Recording,
    url: &'a Uri,
    /// The last snapshots, with the time of each.
    before: HashMap<ProfileKind, Stacks>,
    problems: Vec<Problem>,
    has_answered: bool,
    /// Whether the last request had no answer.
    is_away: bool,
}

/// Runs until the recording stops.
pub(crate) fn run(recording: &Recording, url: &Uri) {
    let (clock, interval) = (&recording.parts.clock, recording.target.interval);
    let mut scraper =
        Scraper { recording, url, before: HashMap::new(), problems: Vec::new(), has_answered: false, is_away: false };
    scraper.snapshots();
    scraper.report();
    while !recording.stop.wait(Duration::ZERO) {
        let started = clock.monotonic_nanos();
        scraper.problems.clear();
        scraper.is_away = false;
        if recording.target.wants(ProfileKind::Cpu) {
            scraper.cpu();
        }
        recording.stop.wait(if scraper.is_away { RETRY } else { interval }.saturating_sub(clock.since(started)));
        scraper.snapshots();
        scraper.report();
    }
}

impl Scraper<'_> {
    fn report(&mut self) {
        self.recording.board.report(Reporter::Target, std::mem::take(&mut self.has_answered), self.problems.clone());
    }

    fn cpu(&mut self) {
        let (clock, seconds) = (&self.recording.parts.clock, self.recording.target.interval.as_secs());
        let (start_nanos, started) = (clock.now_nanos(), clock.monotonic_nanos());
        let path = format!("profile?seconds={seconds}");
        let Some(mut stacks) = self.get(ProfileKind::Cpu, &path, Duration::from_secs(seconds)) else { return };
        // The clock of the service may be wrong, but it knows how long it has sampled.
        stacks.start_nanos = start_nanos;
        if stacks.duration_nanos <= 0 {
            stacks.duration_nanos = clock.monotonic_nanos().saturating_sub(started).cast_signed();
        }
        self.submit(ProfileKind::Cpu, &stacks);
    }

    fn snapshots(&mut self) {
        let Recording { target, parts, .. } = self.recording;
        let mut has_answered = false;
        for (kind, path, switch) in SNAPSHOTS.into_iter().filter(|(kind, ..)| target.wants(*kind)) {
            let now = self.get(kind, path, Duration::ZERO);
            has_answered |= !self.is_away;
            let Some(mut now) = now else {
                if self.is_away && (!has_answered || self.recording.stop.wait(Duration::ZERO)) {
                    break;
                } else {
                    continue;
                }
            };
            now.start_nanos = parts.clock.now_nanos();
            if now.is_empty() && !switch.is_empty() && !target.kinds.is_empty() {
                let message = format!("the {path} profile is empty: the service must call {switch}");
                self.problems.push(Problem::new(Reason::ProfileType, message));
            }
            let before = self.before.get(&kind);
            let mut gain = now.since(before);
            // After an outage the gain has more than one interval, which its duration must tell.
            gain.start_nanos = before.map_or(now.start_nanos, |before| before.start_nanos.min(now.start_nanos));
            gain.duration_nanos = now.start_nanos - gain.start_nanos;
            // The first snapshot is only the base of the next one.
            if before.is_some() {
                self.submit(kind, &gain);
            }
            self.before.insert(kind, now);
        }
    }

    fn submit(&self, kind: ProfileKind, stacks: &Stacks) {
        let host = self.url.host().unwrap_or_default();
        self.recording.submit(kind, stacks, &[("host", host), ("instance", address(self.url)), (names::SPY, "gospy")]);
    }

    /// The request has a thread of its own, so that a service that hangs does not delay the end of the recording.
    fn fetch(&self, path: &str, measurement: Duration) -> Result<(StatusCode, Vec<u8>), String> {
        let Recording { parts, stop, .. } = self.recording;
        let (own, url, (sender, answer)) = (parts.clone(), format!("{}/{path}", self.url), mpsc::channel());
        let request = move || drop(sender.send((own.fetch)(&url, measurement + TIMEOUT, MAX_PPROF_BYTES)));
        spawn("record-fetch", request).map_err(|error| error.to_string())?;
        let (started, mut overdue) = (parts.clock.monotonic_nanos(), Duration::ZERO);
        while overdue < LAST_TIMEOUT {
            match answer.recv_timeout(POLL) {
                Ok(answer) => return answer,
                Err(RecvTimeoutError::Disconnected) => break,
                Err(_) if stop.wait(Duration::ZERO) && parts.clock.since(started) > measurement => overdue += POLL,
                Err(_) => {}
            }
        }
        Err("the recording has ended first".into())
    }

    /// Notes the problem if there is no profile.
    fn get(&mut self, kind: ProfileKind, path: &str, measurement: Duration) -> Option<Stacks> {
        let name = path.split('?').next().unwrap_or(path);
        let answer = self.fetch(path, measurement);
        self.is_away = answer.is_err();
        let (reason, message) = match answer {
            Ok((_, body)) if body.len() > MAX_PPROF_BYTES => {
                (Reason::Limit, format!("/{name} has more than {MAX_PPROF_BYTES} bytes"))
            }
            Ok((StatusCode::OK, body)) if body.trim_ascii_start().starts_with(b"<") => {
                (Reason::Profiler, format!("/{name} answers with HTML, such as a login page: check the URL"))
            }
            Ok((StatusCode::OK, body)) => match Stacks::decode(&body) {
                Ok(stacks) => {
                    self.has_answered = true;
                    return Some(stacks);
                }
                Err(fault) => (Reason::Profiler, format!("/{name} is no pprof: {fault}")),
            },
            Ok((StatusCode::NOT_FOUND, _)) if kind != ProfileKind::Cpu && self.recording.target.kinds.is_empty() => {
                return None;
            }
            Ok((StatusCode::NOT_FOUND, _)) => {
                (Reason::ProfileType, format!("there is no /{name}: check the URL, and import net/http/pprof"))
            }
            Ok((status @ (StatusCode::UNAUTHORIZED | StatusCode::FORBIDDEN), _)) => {
                (Reason::Permission, format!("the service answers {status}: add user:password@ to the URL"))
            }
            Ok((status, body)) => {
                let line: String =
                    String::from_utf8_lossy(&body).chars().take_while(|c| *c != '\n').take(200).collect();
                (Reason::Profiler, format!("/{name} answers {status}: {line}"))
            }
            Err(error) => (Reason::NotFound, format!("the service does not answer: {error}")),
        };
        self.problems.push(Problem::new(reason, message));
        None
    }
}
