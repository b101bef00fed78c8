//! Scrapes the endpoints of Go's `net/http/pprof`, or [`prometheus`]. Each endpoint has a loop of its own, and none needs a thread.

mod download;
mod endpoints;
mod prometheus;

use std::sync::Arc;
use std::time::Duration;

use flamestore_clock::{Clock, Rng};
use flamestore_model::senders::INTERVAL_LABEL;
use flamestore_model::{Fault, FaultId};
use flamestore_pprof::declared_bytes;
use flamestore_tasks::blocking;
use futures::future::join_all;
use http::StatusCode;
use parking_lot::Mutex;
use tokio::time::{Instant, sleep_until};
use tokio_util::sync::CancellationToken;

use crate::backlog::Recorded;
use crate::counters::Counters;
use crate::problem::{Problem, Reason};
use crate::stacks::Stacks;
use crate::status::{Board, Reporter};
use download::{Cut, DECODED, Held};
pub use download::{Fetch, ScrapeMemory, ScrapedBody};
pub use endpoints::{ProfileEndpoint, ScrapeTarget};

/// The time for an answer, after that of the measurement.
const TIMEOUT: Duration = Duration::from_secs(15);
/// The same after the scraper has been stopped.
const LAST_TIMEOUT: Duration = Duration::from_secs(3);
/// A measurement that is younger than this is given up when the scraper stops.
const JUST_STARTED: Duration = Duration::from_millis(500);
/// The first pause after a failure, so that little of a restarted process is missed. It doubles up to the interval.
const RETRY: Duration = Duration::from_secs(1);
/// Maximum wait for the memory to decode a profile.
const MAX_WAIT: Duration = Duration::from_secs(60);
/// Small profiles reserve this much, which bounds the number of threads that decode.
const MIN_DECODING_BYTES: usize = 4 << 20;
/// The start of a container is known only to the second.
const MIN_FIRST_NANOS: i64 = 1_000_000_000;

/// The dependencies that the scrapers of a process share.
#[derive(Clone)]
pub struct ScrapeParts {
    pub clock: Arc<dyn Clock>,
    pub rng: Arc<dyn Rng>,
    pub fetch: Arc<dyn Fetch>,
    pub memory: ScrapeMemory,
}

pub struct Scraper {
    target: Arc<ScrapeTarget>,
    parts: ScrapeParts,
    pub board: Arc<Board>,
    submit: Box<dyn Fn(Recorded) + Send + Sync>,
    /// Gets the reason if a profile was served, but cannot be submitted.
    pub refused: Box<dyn Fn(Fault) + Send + Sync>,
    /// The time before the first measurement. It spreads the targets of a process over their interval.
    pub phase: Duration,
    /// The start of the process, if nobody has scraped it before. Otherwise the first snapshot is only the base of the next.
    pub started_nanos: Option<i64>,
    /// Changes with each restart of the process, as the id of a container does. It may stay empty.
    pub run_id: Mutex<String>,
    /// Ends all requests, because the address may belong to another process. Responses that have arrived are still stored.
    pub abandoned: CancellationToken,
}

/// The last snapshot of an endpoint.
struct Base {
    counters: Counters,
    time_nanos: i64,
    run_id: String,
    /// The counters have shown a restart, so the next `run_id` tells of the same restart.
    awaits_run_id: bool,
    held: Held,
    /// The end of the last attempt to take the next one.
    tried: Instant,
}

/// `None` if the service has answered that it lacks an optional type, or the scrape was given up.
type Scraped<T> = Result<Option<T>, Problem>;

impl Scraper {
    pub fn new(
        target: Arc<ScrapeTarget>,
        parts: &ScrapeParts,
        board: Arc<Board>,
        submit: Box<dyn Fn(Recorded) + Send + Sync>,
    ) -> Self {
        Scraper {
            target,
            parts: ScrapeParts { memory: parts.memory.for_target(), ..parts.clone() },
            board,
            submit,
            refused: Box::new(drop),
            phase: Duration::ZERO,
            started_nanos: None,
            run_id: Mutex::default(),
            abandoned: CancellationToken::new(),
        }
    }

    /// After `stop`, running measurements finish, and a last snapshot is taken.
    pub async fn run(&self, stop: &CancellationToken) {
        if let Some(source) = &self.target.requests {
            return self.count_requests(source, stop).await;
        }
        let endpoints = &self.target.endpoints;
        let results = &Mutex::new(vec![Ok(None); endpoints.len()]);
        let loops = endpoints.iter().enumerate().map(|(at, endpoint)| async move {
            let report = |result: Scraped<Option<Problem>>| {
                let mut results = results.lock();
                results[at] = result;
                let has_answered = results.iter().any(|result| matches!(result, Ok(Some(_))));
                let problems = results.iter().filter_map(|it| it.clone().map_or_else(Some, Option::flatten));
                self.board.report(Reporter::Target, has_answered, problems.collect());
            };
            self.repeat(endpoint, stop, &report).await;
        });
        join_all(loops).await;
    }

    /// `report` gets the result of each scrape. A profile can come with advice.
    async fn repeat(
        &self,
        endpoint: &ProfileEndpoint,
        stop: &CancellationToken,
        report: &(dyn Fn(Scraped<Option<Problem>>) + Sync),
    ) {
        let interval = self.target.interval;
        let mut due = Instant::now() + self.phase;
        let mut retry = RETRY;
        let mut base = self.started_nanos.map(|nanos| self.base_at_start(nanos));
        if endpoint.measures.is_some() {
            stop.run_until_cancelled(sleep_until(due)).await;
            due += interval;
        } else if self.phase < interval / 2 {
            due += interval;
        }
        loop {
            let is_last = stop.is_cancelled();
            let result = match endpoint.measures {
                Some(_) if is_last => return,
                Some(_) => self.measure(endpoint, stop).await,
                None => self.snapshot(endpoint, &mut base, stop).await,
            };
            // Go refuses a second CPU profile, so an error may pass as soon as an outage does.
            let may_pass = result.as_ref().is_err_and(|it| matches!(it.reason, Reason::NotFound | Reason::Profiler));
            report(result);
            if is_last {
                return;
            }
            let now = Instant::now();
            let next = if may_pass { now + retry } else { due.max(now) };
            retry = if may_pass { (retry * 2).min(interval) } else { RETRY };
            due = next + interval;
            stop.run_until_cancelled(sleep_until(next)).await;
        }
    }

    fn base_at_start(&self, started_nanos: i64) -> Base {
        Base {
            counters: Counters::default(),
            time_nanos: started_nanos.min(self.parts.clock.now_nanos() - MIN_FIRST_NANOS),
            run_id: self.run_id.lock().clone(),
            awaits_run_id: false,
            held: self.parts.memory.snapshots.empty(),
            tried: Instant::now() + self.phase,
        }
    }

    async fn measure(&self, endpoint: &ProfileEndpoint, stop: &CancellationToken) -> Scraped<Option<Problem>> {
        let clock = &self.parts.clock;
        let start_nanos = clock.now_nanos();
        let started = clock.monotonic_nanos();
        let Some(body) = self.download(endpoint, stop).await? else { return Ok(None) };
        let took_nanos = clock.monotonic_nanos().saturating_sub(started).cast_signed();
        let place = move |stacks: &mut Stacks| {
            // The clock of the service may be wrong, but it knows how long it has sampled.
            stacks.start_nanos = start_nanos;
            if !(1..=2 * took_nanos).contains(&stacks.duration_nanos) {
                stacks.duration_nanos = took_nanos;
            }
            (true, ())
        };
        self.convert(endpoint, body, place).await.map(|()| Some(None))
    }

    async fn snapshot(
        &self,
        endpoint: &ProfileEndpoint,
        base: &mut Option<Base>,
        stop: &CancellationToken,
    ) -> Scraped<Option<Problem>> {
        let run_id = self.run_id.lock().clone();
        let interval = self.target.interval;
        let body = self.download(endpoint, stop).await;
        // While this process was paused, another one may have scraped the target.
        base.take_if(|base| base.tried.elapsed() > interval + 2 * TIMEOUT);
        base.iter_mut().for_each(|base| base.tried = Instant::now());
        let Some(body) = body? else { return Ok(None) };
        let time_nanos = self.parts.clock.now_nanos();
        let has_restarted = base.as_ref().is_some_and(|base| base.run_id != run_id && !base.awaits_run_id);
        let before = base.as_ref().filter(|_| !has_restarted).map(|base| base.counters.clone());
        let from_nanos = base.as_ref().map(|base| base.time_nanos.min(time_nanos));
        let subtract = move |stacks: &mut Stacks| {
            let is_empty = stacks.is_empty();
            let counters = Counters::of(stacks);
            let is_first = before.as_ref().is_some_and(|before| !counters.continue_from(before));
            let before = before.filter(|_| !is_first && !stacks.cumulative_columns().is_empty());
            before.iter().for_each(|before| before.subtract_from(stacks));
            // After an outage the gain has more than one interval, which its duration must tell. Without a gain, nothing
            // shows that the process has run all the time.
            let interval_nanos = i64::try_from(interval.as_nanos()).unwrap_or_default();
            stacks.start_nanos = match from_nanos.unwrap_or(time_nanos) {
                from if before.is_none() && time_nanos - from > 2 * interval_nanos => time_nanos - interval_nanos,
                from => from,
            };
            stacks.duration_nanos = time_nanos - stacks.start_nanos;
            (from_nanos.is_some(), (counters, is_first, is_empty))
        };
        let (counters, is_first, is_empty) = self.convert(endpoint, body, subtract).await?;
        let awaits_run_id = is_first || base.as_ref().is_some_and(|base| base.awaits_run_id && base.run_id == run_id);

        let mut held = base.take().map_or_else(|| self.parts.memory.snapshots.empty(), |base| base.held);
        if !held.resize(counters.bytes()) {
            let message = format!("{} has too many stacks for the memory of this process", endpoint.name());
            return Err(Problem::new(Reason::Limit, message));
        }
        *base = Some(Base { counters, time_nanos, run_id, awaits_run_id, held, tried: Instant::now() });
        let advice = endpoint.needs_call.filter(|_| is_empty && !endpoint.is_optional).map(|function| {
            let name = endpoint.name().trim_start_matches('/');
            Problem::new(Reason::ProfileType, format!("the {name} profile is empty: the service must call {function}"))
        });
        Ok(Some(advice))
    }

    /// Decodes a profile, and lets `edit` change it. It is submitted if that returns true.
    async fn convert<T: Send + 'static>(
        &self,
        endpoint: &ProfileEndpoint,
        body: ScrapedBody,
        edit: impl FnOnce(&mut Stacks) -> (bool, T) + Send + 'static,
    ) -> Result<T, Problem> {
        let ScrapeMemory { max_pprof_bytes, decoding, .. } = &self.parts.memory;
        let max_bytes = declared_bytes(&body.bytes).max(MIN_DECODING_BYTES / DECODED).min(*max_pprof_bytes);
        let reserved = decoding.reserve((max_bytes * DECODED).min(decoding.max_bytes()), MAX_WAIT).await;
        let reserved = reserved
            .ok_or_else(|| self.refuse(FaultId::MemoryFull, "no memory is free to decode the profile".into()))?;
        let target = self.target.clone();
        let own_labels = endpoint.labels.clone();
        let interval = target.interval_label(endpoint);
        let rng = self.parts.rng.clone();
        let work = move || {
            let _reserved = reserved;
            let mut stacks = Stacks::decode_within(&body.bytes, max_bytes)?;
            let (submits, result) = edit(&mut stacks);
            let labels = target.labels.iter().map(|(name, value)| (name.as_str(), value.as_str()));
            let labels = labels.chain(own_labels).chain(interval.as_deref().map(|text| (INTERVAL_LABEL, text)));
            Ok((submits.then(|| Recorded::of(&stacks, labels, &*rng)).flatten(), result))
        };
        match blocking(work).await.flatten() {
            Ok((profile, result)) => {
                profile.into_iter().for_each(&self.submit);
                Ok(result)
            }
            Err(fault) if fault.id == FaultId::ProfileTooLarge => Err(self.too_large(endpoint)),
            Err(fault) => {
                Err(self.refuse(FaultId::ProfileNotPprof, format!("{} is no pprof: {fault}", endpoint.name())))
            }
        }
    }

    fn too_large(&self, endpoint: &ProfileEndpoint) -> Problem {
        let max_bytes = self.parts.memory.max_pprof_bytes;
        let message = format!("{} has more than {max_bytes} bytes, or repeats long texts too often", endpoint.name());
        self.refuse(FaultId::TooLarge, message)
    }

    /// Reports a lost profile, and returns the problem of its target.
    fn refuse(&self, id: FaultId, message: String) -> Problem {
        (self.refused)(Fault::of(id, message.clone()));
        Problem::new(if id == FaultId::ProfileNotPprof { Reason::Profiler } else { Reason::Limit }, message)
    }

    async fn download(&self, endpoint: &ProfileEndpoint, stop: &CancellationToken) -> Scraped<ScrapedBody> {
        let measurement = endpoint.measures.unwrap_or_default();
        let started = Instant::now();
        let measured = started + measurement;
        let overdue = async {
            stop.cancelled().await;
            if started.elapsed() < JUST_STARTED && endpoint.measures.is_some() {
                return false;
            }
            sleep_until(measured.max(Instant::now()) + LAST_TIMEOUT).await;
            true
        };
        let url = endpoint.url_with_seconds();
        let mut body = ScrapedBody::new(&self.parts.memory);
        let status = tokio::select! {
            biased;
            () = self.abandoned.cancelled() => return Ok(None),
            status = self.parts.fetch.get(&url, measurement + TIMEOUT, &mut body) => status,
            is_late = overdue => match is_late {
                true => Err("the recording has ended first".into()),
                false => return Ok(None),
            },
        };
        let name = endpoint.name();
        let (reason, message) = match status {
            Ok(_) if matches!(body.cut, Some(Cut::TooLarge)) => return Err(self.too_large(endpoint)),
            Ok(_) if body.cut.is_some() => {
                return Err(self.refuse(FaultId::MemoryFull, format!("no memory is free to receive {name}")));
            }
            Ok(StatusCode::OK) if body.bytes.trim_ascii_start().starts_with(b"<") => {
                (Reason::Profiler, format!("{name} answers with HTML, such as a login page: check the URL"))
            }
            Ok(StatusCode::OK) => return Ok(Some(body)),
            Ok(StatusCode::NOT_FOUND) if endpoint.is_optional => return Ok(None),
            Ok(StatusCode::NOT_FOUND) => {
                (Reason::ProfileType, format!("there is no {name}: check the URL, and import net/http/pprof"))
            }
            Ok(status @ (StatusCode::UNAUTHORIZED | StatusCode::FORBIDDEN)) => {
                (Reason::Permission, format!("the service answers {status}: {}", self.parts.fetch.access_advice()))
            }
            Ok(status) => {
                let start = String::from_utf8_lossy(&body.bytes[..body.bytes.len().min(200)]);
                (Reason::Profiler, format!("{name} answers {status}: {}", start.lines().next().unwrap_or_default()))
            }
            Err(error) => (Reason::NotFound, format!("the service does not answer: {error}")),
        };
        Err(Problem::new(reason, message))
    }
}
