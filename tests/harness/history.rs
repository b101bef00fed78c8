//! Pushes hours of a service's past, with the stacks of a real Go program.

use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::ops::Range;
use std::sync::LazyLock;

use flamestore_clock::{Clock, Rng, SeededRng, SystemClock};
use serde_json::Value;

use crate::Client;

/// The flags with which a server accepts a history.
pub const FLAGS: [&str; 3] = [
    "-validation.reject-older-than=0",
    "-distributor.ingestion-rate-limit-mb=1000",
    "-distributor.ingestion-burst-size-mb=1000",
];
/// The function that gets slower. It has 6.3 % of the program.
pub const CAUSE: &str = "encoding/xml.(*Encoder).Encode";
/// The own code that calls [`CAUSE`].
pub const CALLER: &str = "main.handler.func3";
/// The length of a history, and that of a profile, in minutes.
pub const END: i64 = 240;
const INTERVAL: i64 = 5;
const PODS: i64 = 3;
/// The samples of one core in one profile.
const SAMPLES: f64 = 100.0 * 60.0 * INTERVAL as f64;
/// The number of stacks that are kept, and that of their frames.
const STACKS: usize = 120;
const DEPTH: usize = 8;

/// The heaviest stacks of a web application, with their shares.
static PROGRAM: LazyLock<Vec<(String, f64)>> = LazyLock::new(|| {
    let profile = flamestore_pprof::decode(include_bytes!("../bench/corpus/webapp/cpu.pb.gz"), 0).expect("a profile");
    let mut stacks: BTreeMap<String, i64> = BTreeMap::new();
    for (row, sample) in profile.samples.iter().enumerate() {
        let locations = profile.locations_of(sample).iter().map(|location| &profile.locations[*location as usize]);
        let lines = locations.flat_map(|l| &profile.lines[l.first_line as usize..l.end_line as usize]);
        let names: Vec<_> =
            lines.rev().map(|line| profile.str(profile.functions[line.function as usize].name)).collect();
        *stacks.entry(names.join(";")).or_default() += profile.values_of(row)[0];
    }
    let mut stacks: Vec<_> = stacks.into_iter().collect();
    stacks.sort_by_key(|(_, samples)| Reverse(*samples));
    stacks.truncate(STACKS);
    let total: i64 = stacks.iter().map(|(_, samples)| samples).sum();
    let mut shares: BTreeMap<String, f64> = BTreeMap::new();
    for (stack, samples) in stacks {
        let outer: Vec<_> = stack.split(';').take(DEPTH).collect();
        *shares.entry(outer.join(";")).or_default() += samples as f64 / total as f64;
    }
    shares.into_iter().collect()
});

/// The work of a pod.
#[derive(Clone, Copy)]
pub struct Work {
    /// The cores that the original program needs.
    pub load: f64,
    /// The additional work of [`CAUSE`], as a part of the original program.
    pub extra: f64,
}

pub const USUAL: Work = Work { load: 1.0, extra: 0.0 };
pub const SLOWER: Work = Work { load: 1.0, extra: 0.1 };

/// Four hours that ended a few minutes ago.
pub struct Past {
    /// Minute 0, in seconds since the epoch.
    start: i64,
    rng: SeededRng,
}

impl Past {
    pub fn start() -> Past {
        let now = SystemClock::default().now_millis() / 1000;
        Past { start: now / 300 * 300 - 60 * END, rng: SeededRng::new(1) }
    }

    /// Returns a past that pushes the same profiles as this one did from its start.
    pub fn again(&self) -> Past {
        Past { start: self.start, rng: SeededRng::new(1) }
    }

    pub fn time_ms(&self, minute: i64) -> i64 {
        (self.start + 60 * minute) * 1000
    }

    /// Pushes the CPU profiles of three pods. `version` has labels such as `version=1`, or is empty. It can name the pods
    /// itself, with `#` for their numbers.
    pub fn push(&self, client: &Client, service: &str, version: &str, minutes: Range<i64>, work: Work) {
        let caller = &PROGRAM.iter().find(|(stack, _)| stack.contains(CAUSE)).expect("the function").0;
        let cause = &caller[..caller.find(CAUSE).expect("the function") + CAUSE.len()];
        let extra = [(cause.to_owned(), work.extra)];
        let line = |(stack, share): &(String, f64)| format!("{stack} {}\n", self.sampled(share * work.load * SAMPLES));
        self.push_each(client, &format!("{service}.cpu"), version, minutes, |_| {
            PROGRAM.iter().chain(&extra).map(line).collect()
        });
    }

    /// Pushes the folded stacks that a function returns for each minute. `name` is as in `app.cpu`.
    pub fn push_each(
        &self,
        client: &Client,
        name: &str,
        version: &str,
        minutes: Range<i64>,
        stacks: impl Fn(i64) -> String,
    ) {
        let units = match name.rsplit('.').next() {
            Some("cpu" | "wall") => "sampleRate=100",
            Some("goroutines") => "units=goroutines",
            _ => "units=bytes",
        };
        for minute in minutes.step_by(INTERVAL as usize) {
            for pod in 0..PODS {
                let labels = if version.is_empty() {
                    format!("pod={pod}")
                } else if version.contains('#') {
                    version.replace('#', &pod.to_string())
                } else {
                    format!("pod={}-{pod},{version}", version.replace(['=', ','], "-"))
                };
                let name: String = form_urlencoded::byte_serialize(format!("{name}{{{labels}}}").as_bytes()).collect();
                let [from, until] = [minute, minute + INTERVAL].map(|minute| self.time_ms(minute) / 1000);
                let path = format!("/ingest?name={name}&format=folded&from={from}&until={until}&{units}");
                let (status, text) =
                    client.post(&path, "text/plain", &[], stacks(minute).as_bytes()).expect("an answer");
                assert_eq!(status, 200, "{text}");
            }
        }
    }

    /// Gets `/api/v1/ROUTE` for a range of minutes.
    #[track_caller]
    pub fn get(&self, client: &Client, route: &str, minutes: Range<i64>, query: &str) -> Value {
        let query: String = form_urlencoded::byte_serialize(query.as_bytes()).collect();
        let from = self.time_ms(minutes.start);
        let until = self.time_ms(minutes.end);
        let text = client.get(&format!("/api/v1/{route}?from={from}&until={until}&query={query}")).expect("an answer");
        serde_json::from_str(&text).expect("JSON")
    }

    /// Returns a count with the variance that sampling causes.
    fn sampled(&self, mean: f64) -> i64 {
        let uniform = self.rng.next_u64() as f64 / u64::MAX as f64 - 0.5;
        (mean + uniform * (12.0 * mean).sqrt()).round().max(0.0) as i64
    }
}
