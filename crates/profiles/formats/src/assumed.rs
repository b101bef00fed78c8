//! The guesses that the server makes if neither a file nor its request has a sample rate, a duration or a clock, and the
//! reasons why a file is inexact.

use flamestore_model::marks::{Mark, Marks};
use flamestore_model::senders::{ASSUMED_CLOCK, ASSUMED_DURATION, ASSUMED_RATE};

const MEASURED_MILLICORES: &str = "measured-millicores=";
const EVENTS: &str = "events";
const CUMULATIVE: &str = "cumulative";

#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Assumed {
    /// The samples per second by which counts became time.
    pub rate_hz: Option<i64>,
    /// The duration is the time of the busiest thread.
    pub duration: bool,
    /// The samples are stored as CPU time, but may be wall time.
    pub clock: bool,
    /// The numbers are too large for samples, so they are stored as events.
    pub events: bool,
    /// The file counts from the start of its process, so only what earlier files lack is stored.
    pub cumulative: bool,
    /// The faults of the profiler that has written the file.
    pub inexact: Marks,
    /// The CPU load that the process has measured itself, if its samples are inexact.
    pub measured_millicores: Option<u64>,
}

impl Assumed {
    pub(crate) fn period(nanos: i64) -> Self {
        Assumed { rate_hz: 1_000_000_000_i64.checked_div(nanos), ..Assumed::default() }
    }

    pub fn include(&mut self, other: Assumed) {
        self.rate_hz = self.rate_hz.or(other.rate_hz);
        self.duration |= other.duration;
        self.clock |= other.clock;
        self.events |= other.events;
        self.cumulative |= other.cumulative;
        self.inexact |= other.inexact;
        self.measured_millicores = self.measured_millicores.or(other.measured_millicores);
    }

    /// Returns a clause with the measured CPU load, if the file has one.
    pub fn measured_load(self) -> Option<String> {
        let cores = self.measured_millicores? as f64 / 1e3;
        Some(format!("the JVM has measured {cores:.2} cores for its whole process (jdk.CPULoad)"))
    }

    /// Returns the value of the label that marks a series. It is empty if nothing was assumed.
    pub(crate) fn label(self) -> String {
        self.words(ASSUMED_RATE)
    }

    /// Returns the value of a header, such as `duration,rate=100`. It is empty if nothing was assumed.
    pub fn to_header(self) -> String {
        let words = self.words(&format!("{ASSUMED_RATE}={}", self.rate_hz.unwrap_or_default()));
        match self.measured_millicores {
            Some(millicores) => format!("{words},{MEASURED_MILLICORES}{millicores}"),
            None => words,
        }
    }

    fn words(self, rate: &str) -> String {
        let all = [
            (self.duration, ASSUMED_DURATION),
            (self.rate_hz.is_some(), rate),
            (self.clock, ASSUMED_CLOCK),
            (self.events, EVENTS),
            (self.cumulative, CUMULATIVE),
        ];
        let guesses = all.into_iter().filter_map(|(is_assumed, word)| is_assumed.then_some(word));
        Vec::from_iter(guesses.chain(self.inexact.iter().map(|mark| mark.id))).join(",")
    }

    pub fn from_header(text: &str) -> Self {
        Assumed {
            rate_hz: text.split(',').find_map(|part| part.strip_prefix("rate=")?.parse().ok()),
            duration: text.split(',').any(|part| part == ASSUMED_DURATION),
            clock: text.split(',').any(|part| part == ASSUMED_CLOCK),
            events: text.split(',').any(|part| part == EVENTS),
            cumulative: text.split(',').any(|part| part == CUMULATIVE),
            inexact: text.split(',').filter_map(Mark::with_id).collect(),
            measured_millicores: text.split(',').find_map(|part| part.strip_prefix(MEASURED_MILLICORES)?.parse().ok()),
        }
    }
}

#[cfg(test)]
mod tests {
    use flamestore_model::senders::ASSUMED_LABEL;

    use super::*;
    use crate::ingest::read;
    use crate::testing::{NOW, sum};
    use crate::{DecodeLimits, IngestParams, IngestRequest, Ingested};

    const SPEEDSCOPE: &str = r#"{"shared":{"frames":[{"name":"a"}]},"profiles":[
        {"type":"sampled","name":"x","unit":"seconds","startValue":0,"endValue":2,"samples":[[0]],"weights":[2]}]}"#;

    const V8_WITHOUT_TIMES: &str = r#"{"nodes":[{"id":1,"callFrame":{"functionName":"a"},"hitCount":2}]}"#;

    const NODE: &str = r#"{"nodes":[{"id":1,"callFrame":{"functionName":"a","url":"a.js"},"hitCount":2}],"endTime":9}"#;

    fn upload(query: &str, body: &'static str) -> Ingested {
        let params = &IngestParams::from_pairs(query.split('&').filter_map(|pair| pair.split_once('=')));
        let caps = DecodeLimits::default();
        read(&IngestRequest { params, content_type: "", content_encoding: "", body: body.into(), now_nanos: NOW, caps })
            .unwrap()
    }

    #[test]
    fn guesses_are_reported_and_marked() {
        for (query, body, header, label) in [
            ("name=a.cpu", "a;b 1", "rate=100", Some("duration,rate")),
            ("name=a.cpu&sampleRate=100", "a;b 1", "", Some("duration")),
            ("name=a.cpu&units=microseconds", "a;b 1", "", Some("duration")),
            ("name=a.alloc_space", "a;b 1", "", Some("duration")),
            ("name=a.cpu{profile_interval=10s}&sampleRate=100", "a;b 1", "", None),
            ("name=a.cpu&from=now-10s&until=now", "a;b 1", "rate=100", None),
            ("name=a.cpu&from=now-10s&until=now&markAssumed=true", "a;b 1", "rate=100", Some("rate")),
            ("name=a.cpu&format=cpuprofile", V8_WITHOUT_TIMES, "rate=1000", Some("rate")),
            ("name=a.cpu", SPEEDSCOPE, "duration", Some("duration")),
            ("name=a.cpu&from=now-10s&until=now", SPEEDSCOPE, "", None),
            ("name=a", "a;b 1", "rate=100,clock", Some("duration,rate,clock")),
            ("name=a.b.cpu&ignoreSuffix=true&sampleRate=100", "a;b 1", "clock", Some("duration,clock")),
            ("name=a&from=now-10s&until=now&markAssumed=true", SPEEDSCOPE, "clock", Some("clock")),
            ("name=a&from=now-10s&until=now", SPEEDSCOPE, "clock", None),
            ("name=a&format=cpuprofile&sampleRate=100", V8_WITHOUT_TIMES, "clock", Some("clock")),
            ("name=a&from=now-10s&until=now", NODE, "v8-clock", Some("v8-clock")),
            ("name=a", "a;b 9000000000", "events", Some("duration")),
            ("name=a.wall", NODE, "", None),
        ] {
            let ingested = upload(query, body);
            assert_eq!(ingested.assumed.to_header(), header, "{query}");
            assert_eq!(Assumed::from_header(header), ingested.assumed);
            assert_eq!(ingested.profiles[0].label(ASSUMED_LABEL), label, "{query}");
        }
    }

    #[test]
    fn the_stacks_of_pytorch_have_microseconds_of_wall_time() {
        let ingested = upload("name=a", "app.py(19):_infer;nn.Module:_Conv2d_0 30000\n");
        assert_eq!((ingested.profiles[0].name(), sum(&ingested.profiles[0])), ("wall", 30_000_000));
    }

    #[test]
    fn the_sampler_of_python_measures_wall_time_at_1000_hz() {
        for (query, name, seconds) in [("name=a", "wall", 2), ("name=a.cpu&sampleRate=500", "process_cpu", 4)] {
            let ingested = upload(query, "tid:700;job.py:price:7 2000\n");
            assert_eq!(ingested.profiles[0].name(), name);
            assert_eq!(sum(&ingested.profiles[0]), seconds * 1_000_000_000);
        }
    }
}
