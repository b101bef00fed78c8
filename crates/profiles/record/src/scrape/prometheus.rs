//! Asks Prometheus for the requests of each minute.

mod answer;
mod gap;

use std::time::Duration;

use flamestore_model::time::MINUTE_MS;
use flamestore_model::{Fault, RETRY_WINDOW};
use flamestore_tasks::blocking;
use http::StatusCode;
use tokio_util::sync::CancellationToken;

use super::download::{Cut, ScrapedBody};
use super::{Scraper, TIMEOUT};
use crate::problem::{Problem, Reason};
use crate::status::Reporter;
use crate::target::{RequestQuery, address};
use answer::Counts;
use gap::{Gap, Outage};

/// The query runs for this time after the start of a minute, so that a rate over two minutes has that minute in its middle.
const EVALUATED_AFTER_MS: i64 = 3 * MINUTE_MS / 2;
/// It is sent this long after the start of the minute, when Prometheus has all samples up to its time.
const DUE_AFTER_MS: i64 = 3 * MINUTE_MS;
/// A new scraper repeats the minutes that were due within this time, which its predecessor may have missed.
const OVERLAP_MS: i64 = 5 * MINUTE_MS;
/// A minute is given up this long after it was due. Another distributor may have stored it, and the server must still recognise
/// the repetition.
const MAX_LATE_MS: i64 = RETRY_WINDOW.as_millis() as i64 * 2 / 3;
const RETRY: Duration = Duration::from_secs(5);
/// Profiles are pushed in groups of this size, with a pause after each.
const GROUP: usize = 100;
const PAUSE: Duration = Duration::from_millis(100);

/// Thanos and VictoriaMetrics otherwise answer with the data of their remaining nodes. Other stores ignore these parameters.
const ONLY_WHOLE_ANSWERS: [(&str, &str); 2] = [("partial_response", "false"), ("deny_partial_response", "1")];
/// Thanos and VictoriaMetrics report a missing node with the status of a wrong query, and with one of these words.
const OUTAGE_WORDS: [&str; 4] = ["rpc error", "partial", "unavailable", "connection"];
const ACCESS_ADVICE: &str = "give it a tenant with outbound.headers, a token with outbound.credentials_files, or \
    user:password@ in requests_from";

/// The reason why a minute has no counts.
struct NoCounts {
    problem: Problem,
    /// The same query can succeed later.
    may_pass: bool,
}

impl From<Problem> for NoCounts {
    fn from(problem: Problem) -> Self {
        NoCounts { problem, may_pass: false }
    }
}

impl From<Fault> for NoCounts {
    fn from(fault: Fault) -> Self {
        Problem::new(Reason::Profiler, fault.to_string()).into()
    }
}

impl NoCounts {
    /// Describes an answer whose status is not 200.
    fn of_refusal(status: StatusCode, body: &[u8]) -> Self {
        let words = answer::error(body);
        let said = format!("Prometheus answers {status}{}{words}", if words.is_empty() { "" } else { ": " });
        let problem = match status {
            StatusCode::UNAUTHORIZED | StatusCode::FORBIDDEN => {
                Problem::new(Reason::Permission, format!("{said}; {ACCESS_ADVICE}"))
            }
            StatusCode::NOT_FOUND => Problem::new(
                Reason::NotFound,
                format!("{said}; there is no /api/v1/query below this URL: check requests_from"),
            ),
            _ => Problem::new(Reason::Profiler, said),
        };
        let may_pass = match status {
            StatusCode::BAD_REQUEST => false,
            StatusCode::UNPROCESSABLE_ENTITY => OUTAGE_WORDS.iter().any(|word| words.contains(word)),
            _ => true,
        };
        NoCounts { problem, may_pass }
    }
}

/// Returns the start of the oldest minute that was due at most `late_ms` ago.
fn oldest_minute(now_ms: i64, late_ms: i64) -> i64 {
    (now_ms - late_ms - DUE_AFTER_MS + MINUTE_MS - 1).div_euclid(MINUTE_MS) * MINUTE_MS
}

fn url_of(source: &RequestQuery, query: &str, time_ms: i64) -> String {
    let mut parameters = form_urlencoded::Serializer::new(String::new());
    parameters.append_pair("query", query);
    parameters.append_pair("time", &(time_ms / 1000).to_string());
    parameters.extend_pairs(ONLY_WHOLE_ANSWERS);
    format!("{}/api/v1/query?{}", source.url.to_string().trim_end_matches('/'), parameters.finish())
}

impl Scraper {
    pub(super) async fn count_requests(&self, source: &RequestQuery, stop: &CancellationToken) {
        let clock = &self.parts.clock;
        let counting = async {
            let mut minute_ms = oldest_minute(clock.now_millis(), OVERLAP_MS);
            let mut outage = None;
            let mut gap = None;
            loop {
                self.wait_until(minute_ms + DUE_AFTER_MS).await;
                minute_ms = minute_ms.max(oldest_minute(clock.now_millis(), MAX_LATE_MS));
                let ended = match outage {
                    Some(outage) => self.find_gap(source, outage, &mut gap).await,
                    None => self.store_minute(source, minute_ms, gap.as_mut()).await,
                };
                let may_pass = ended.as_ref().is_err_and(|failure| failure.may_pass);
                if let Err(NoCounts { problem, .. }) = ended {
                    self.board.report(Reporter::Target, false, vec![problem]);
                }
                if may_pass {
                    let minute_ms = outage.map_or(minute_ms, |outage| outage.minute_ms);
                    outage = Some(Outage { minute_ms, last_failure_ms: clock.now_millis() });
                    tokio::time::sleep(RETRY).await;
                } else if outage.take().is_none() {
                    minute_ms += MINUTE_MS;
                }
            }
        };
        stop.run_until_cancelled(counting).await;
    }

    async fn wait_until(&self, time_ms: i64) {
        while let Ok(wait_ms @ 1..) = u64::try_from(time_ms - self.parts.clock.now_millis()) {
            tokio::time::sleep(Duration::from_millis(wait_ms).min(RETRY)).await;
        }
    }

    async fn store_minute(&self, source: &RequestQuery, minute_ms: i64, gap: Option<&mut Gap>) -> Result<(), NoCounts> {
        let counts = match gap.filter(|gap| gap.minutes_ms.contains(&minute_ms)) {
            Some(gap) => self.mean_of(source, gap).await?,
            None => self.ask(source, &source.query, minute_ms + EVALUATED_AFTER_MS).await?,
        };
        self.board.report(Reporter::Target, true, counts.problems.clone());
        let source = format!("{}{} {}", address(&source.url), source.url.path(), source.query);
        let profiles = blocking(move || counts.profiles(&source, minute_ms)).await?;
        for group in profiles.chunks(GROUP) {
            group.iter().cloned().for_each(&self.submit);
            tokio::time::sleep(PAUSE).await;
        }
        Ok(())
    }

    async fn ask(&self, source: &RequestQuery, query: &str, time_ms: i64) -> Result<Counts, NoCounts> {
        let url = url_of(source, query, time_ms);
        let mut body = ScrapedBody::new(&self.parts.memory);
        let status = self.parts.fetch.get(&url, TIMEOUT, &mut body).await;
        let fails =
            |may_pass, reason, message: String| Err(NoCounts { problem: Problem::new(reason, message), may_pass });
        match (status, body.cut) {
            (Err(error), _) => fails(true, Reason::NotFound, format!("Prometheus does not answer: {error}")),
            (_, Some(Cut::NoMemory)) => fails(true, Reason::Limit, "no memory is free to receive the counts".into()),
            (_, Some(Cut::TooLarge)) => fails(
                false,
                Reason::Limit,
                format!("the answer has more than {} bytes: sum by fewer labels", body.max_bytes()),
            ),
            (Ok(StatusCode::OK), _) => {
                let labels = self.target.labels.clone();
                blocking(move || answer::read(&body.bytes, &labels)).await?
            }
            (Ok(status), _) => Err(NoCounts::of_refusal(status, &body.bytes)),
        }
    }
}

#[cfg(test)]
mod tests {
    use std::ops::Range;
    use std::sync::Arc;

    use async_trait::async_trait;
    use flamestore_clock::{Clock, ManualClock, SeededRng};
    use flamestore_memory::Budget;
    use parking_lot::Mutex;
    use serde_json::json;

    use super::*;
    use crate::{Board, Fetch, Recorded, ScrapeMemory, ScrapeParts, ScrapeTarget};

    /// Its counter gains a request a second. It does not answer in some minutes.
    struct Prometheus {
        clock: Arc<ManualClock>,
        down: Range<i64>,
        outage: Cause,
    }

    #[derive(Clone, Copy, PartialEq)]
    enum Cause {
        Unreachable,
        /// It lacks a node. It refuses the query if that asks for a whole answer.
        Degraded,
        /// It ignores that wish, and says so in its answer.
        Partial,
        Stopped,
        StoppedDuringDeploy,
        /// It also cannot be reached in this minute.
        StoppedAndLaterUnreachable(i64),
    }

    impl Prometheus {
        /// Like `rate`, it takes the increase from the first to the last sample of a range.
        fn rate(&self, seconds: i64, time: i64) -> Option<f64> {
            let keeps_scraping = matches!(self.outage, Cause::Unreachable | Cause::Degraded | Cause::Partial);
            let is_scraped = |at: &i64| keeps_scraping || !self.down.contains(&(at / 60));
            let samples = Vec::from_iter((time - seconds..time).filter(is_scraped));
            let span = samples.last()? + 1 - samples.first()?;
            let increase = if self.outage == Cause::StoppedDuringDeploy { samples.len() as i64 } else { span };
            Some(increase as f64 / seconds as f64)
        }
    }

    #[async_trait]
    impl Fetch for Prometheus {
        async fn get(&self, url: &str, _: Duration, body: &mut ScrapedBody) -> Result<StatusCode, String> {
            let minute = self.clock.now_millis() / MINUTE_MS;
            if self.down.contains(&minute) && [Cause::Degraded, Cause::Partial].contains(&self.outage) {
                if self.outage == Cause::Degraded && url.ends_with("&partial_response=false&deny_partial_response=1") {
                    body.append(br#"{"error":"proxy Series(): rpc error: code = Aborted"}"#);
                    return Ok(StatusCode::UNPROCESSABLE_ENTITY);
                }
                let result = json!([{"metric": {"service_name": "a"}, "value": [0, "0.5"]}]);
                let is_partial = self.outage == Cause::Partial;
                let answer = json!({"isPartial": is_partial, "data": {"resultType": "vector", "result": result}});
                body.append(answer.to_string().as_bytes());
                return Ok(StatusCode::OK);
            }
            if self.down.contains(&minute) || self.outage == Cause::StoppedAndLaterUnreachable(minute) {
                return Err("refused".into());
            }
            let parameters = Vec::from_iter(form_urlencoded::parse(url.split_once('?').unwrap().1.as_bytes()));
            let seconds = parameters[0].1.trim_matches(|it: char| !it.is_ascii_digit()).parse().unwrap();
            let series = |rate: f64| json!({"metric": {"service_name": "a"}, "value": [0, rate.to_string()]});
            let result = Vec::from_iter(self.rate(seconds, parameters[1].1.parse().unwrap()).map(series));
            body.append(json!({"data": {"resultType": "vector", "result": result}}).to_string().as_bytes());
            Ok(StatusCode::OK)
        }

        fn access_advice(&self) -> &'static str {
            ""
        }
    }

    /// Runs from minute 100 to minute 160, and returns the minutes that were stored. Each must have all its requests.
    async fn stored_minutes(down: Range<i64>, outage: Cause) -> Vec<i64> {
        let clock = ManualClock::at_nanos(100 * MINUTE_MS * 1_000_000);
        let fetch = Arc::new(Prometheus { clock: clock.clone(), down, outage });
        let memory = ScrapeMemory::new(&Budget::new("process", 64 << 20));
        let parts = ScrapeParts { clock: clock.clone(), rng: Arc::new(SeededRng::new(1)), fetch, memory };
        let query = RequestQuery::new("http://prometheus", "rate(calls[120s])".into()).unwrap();
        let stored = Arc::new(Mutex::new(Vec::new()));
        let own = stored.clone();
        let submit = Box::new(move |profile: Recorded| {
            let profile = flamestore_pprof::decode(&profile.pprof, 0).unwrap();
            assert_eq!(profile.values, [60]);
            own.lock().push(profile.time_nanos / 1_000_000 / MINUTE_MS);
        });
        let target = Arc::new(ScrapeTarget::of_requests(query, Vec::new()));
        let scraper = Scraper::new(target, &parts, Arc::new(Board::new(|_| {})), submit);
        let stop = CancellationToken::new();
        let pass_time = async {
            for _ in 0..60 * 6 + 1 {
                tokio::time::sleep(Duration::from_secs(10)).await;
                clock.advance(Duration::from_secs(10));
            }
            tokio::time::sleep(Duration::from_secs(10)).await;
            stop.cancel();
        };
        tokio::join!(scraper.run(&stop), pass_time);
        stored.lock().clone()
    }

    #[tokio::test(start_paused = true)]
    async fn each_minute_is_stored_once_also_after_an_outage() {
        for cause in [Cause::Unreachable, Cause::Degraded, Cause::Partial] {
            assert_eq!(stored_minutes(110..120, cause).await, Vec::from_iter(92..=157));
        }
    }

    #[test]
    fn a_refusal_has_the_words_of_the_store() {
        let NoCounts { problem, may_pass } = NoCounts::of_refusal(StatusCode::UNAUTHORIZED, b"no org id\n");
        assert!(
            may_pass && problem.message.contains("401 Unauthorized: no org id; give it a tenant with outbound.headers")
        );
        assert!(
            !NoCounts::of_refusal(StatusCode::UNPROCESSABLE_ENTITY, br#"{"error":"many-to-many matching"}"#).may_pass
        );
    }

    #[tokio::test(start_paused = true)]
    async fn the_minutes_of_a_stopped_prometheus_get_their_mean() {
        for down in [110..111, 110..120] {
            assert_eq!(stored_minutes(down, Cause::Stopped).await, Vec::from_iter(92..=157));
        }
    }

    #[tokio::test(start_paused = true)]
    async fn a_further_failure_does_not_hide_a_gap() {
        for minute in 121..126 {
            let stored = stored_minutes(110..120, Cause::StoppedAndLaterUnreachable(minute)).await;
            assert_eq!(stored, Vec::from_iter(92..=157), "{minute}");
        }
    }

    #[tokio::test(start_paused = true)]
    async fn a_scraper_that_starts_in_a_gap_stores_no_low_minutes() {
        assert_eq!(stored_minutes(80..110, Cause::Stopped).await, Vec::from_iter(111..=157));
    }

    #[tokio::test(start_paused = true)]
    async fn counters_that_have_lost_requests_leave_a_gap_and_no_low_minutes() {
        let stored = stored_minutes(110..120, Cause::StoppedDuringDeploy).await;
        assert_eq!(stored, Vec::from_iter((92..=107).chain(121..=157)));
    }

    #[tokio::test(start_paused = true)]
    async fn a_minute_is_given_up_before_the_server_would_take_it_twice() {
        assert_eq!(stored_minutes(110..150, Cause::Unreachable).await, Vec::from_iter((92..107).chain(127..=157)));
    }
}
